//! Checks that the trail of the bridge contains every message that has crossed.

use std::collections::HashMap;
use std::path::Path;
use std::process::Command;

use bridge_core::Timestamp;
use bridge_trail::PayloadDigest;
use serde_json::Value;

use crate::feeder::FeedLoad;
use crate::numbered::numbered;

/// A kill may lose the trail records of the last second and those that are being written. This
/// limit is a little longer.
const LOST_MILLIS: u64 = 3_000;

/// Returns the faults of the trail in the folder `data`. `began` is the start of the bridge, and
/// `killed` are the times at which it was killed. Messages cross in the order of their numbers.
pub(super) fn faults(
    program: &Path,
    data: &Path,
    load: FeedLoad,
    (began, killed): (Timestamp, &[Timestamp]),
) -> Vec<String> {
    let mut export = Command::new(program);
    export.args(["trail", "export", "--data-dir"]).arg(data);
    let exported = export.output().expect("the trail is exported");
    assert!(exported.status.success(), "{exported:?}");
    let mut ended: HashMap<String, String> = HashMap::new();
    for line in String::from_utf8(exported.stdout).expect("text").lines() {
        let record: Value = serde_json::from_str(line).expect("an object on each line");
        let text = |name: &str| record[name].as_str().unwrap_or_default().to_owned();
        assert_eq!(text("outcome"), "delivered");
        ended.insert(text("payload_b3sum_start"), text("ended"));
    }
    let before_kills: Vec<(String, String)> = killed
        .iter()
        .map(|at| {
            let millis = at.as_millis().saturating_sub(LOST_MILLIS);
            (Timestamp::from_millis(millis).to_string(), at.to_string())
        })
        .collect();
    let (mut faults, mut before) = (Vec::new(), began.to_string());
    for number in 0..load.messages {
        let payload = numbered("", number, load.size).payload;
        let digest = PayloadDigest::of(&payload).to_string();
        match ended.get(&digest) {
            Some(at) => before.clone_from(at),
            // All times are texts with the same format, so they can be compared as texts.
            None if before_kills
                .iter()
                .any(|(from, kill)| (from..=kill).contains(&&before)) => {}
            None => faults.push(format!(
                "message {number} is not in the trail; the one before it was delivered at {before}"
            )),
        }
    }
    faults.truncate(5);
    faults
}
