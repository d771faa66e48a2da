//! The line is cut, each broker restarts, and our bridge is killed. Wherever it then does worse than
//! Mosquitto's bridge, `import` must have said so.

use super::comparison::{BridgeCase, BridgedBrokers};
use super::{Observations, publish_everywhere, record};

/// The last retained message has QoS 0, which no broker keeps for an absent client.
const KINDS: [(u8, bool); 5] = [(0, false), (1, false), (2, false), (1, true), (0, true)];

async fn observe(case: &BridgeCase, is_imported: bool) -> (Observations, String) {
    let mut bridged = BridgedBrokers::start(case, is_imported).await;
    bridged.connect().await;
    let mut all = Observations::new();
    for phase in [
        "live",
        "cut",
        "remote-restart",
        "local-restart",
        "kill",
        "end",
    ] {
        if phase == "cut" || phase.ends_with("restart") {
            bridged.disconnect().await;
        }
        match (phase, bridged.process()) {
            // The worst case: the publishers are back before our bridge.
            ("local-restart", Some(bridge)) => bridge.pause(),
            ("kill", Some(bridge)) => drop(bridge.kill().await),
            _ => {}
        }
        if phase.ends_with("restart") {
            bridged.brokers[usize::from(phase == "remote-restart")]
                .restart()
                .await;
        }
        publish_everywhere(&mut bridged, case, phase, &KINDS).await;
        match (phase, bridged.process()) {
            ("local-restart", Some(bridge)) => bridge.resume(),
            ("kill", Some(bridge)) => bridge.relaunch(),
            _ => {}
        }
        bridged.connect().await;
        let mut seen = Observations::new();
        record(&mut bridged, &mut seen, "retains", true).await;
        // It is no merit of Mosquitto to repeat or to keep the value of an earlier phase.
        seen.retain(|what, _| what.contains("plain") || what.contains(&format!(" {phase} ")));
        for (what, times) in seen {
            *all.entry(what).or_default() += times;
        }
    }
    (all, bridged.report())
}

/// The words with which `import` announces that this observation can be missing.
fn warning_of(missing: &str) -> Option<&'static str> {
    let has = |text| missing.contains(text);
    let was_away = has(" kill ") || has(": local local-restart ");
    if has("retained q0") {
        None
    } else if was_away && (has("plain q0") || has("zero/")) {
        Some("messages of QoS 0 are lost")
    } else if has(": local local-restart ") {
        Some("without `persistence true`")
    } else {
        has(": remote1 kill ").then_some("also loses incoming messages")
    }
}

async fn assert_never_silently_worse(connections: &'static [&'static str], persistence: bool) {
    let case = BridgeCase {
        connections,
        persistence,
        topics: &[
            &["l/up/1", "l/both/1", "zero/1"],
            &["r/down/2", "r/both/2", "zero/2"],
        ],
        ..BridgeCase::default()
    };
    let ((theirs, _), (ours, report)) = tokio::join!(observe(&case, false), observe(&case, true));
    assert!(theirs.len() > 100, "{theirs:#?}");
    let missing = theirs.keys().filter(|seen| !ours.contains_key(*seen));
    let missing = missing.map(|seen| (seen, warning_of(seen)));
    let doubled = ours
        .iter()
        .filter(|(seen, times)| *times > theirs.get(*seen).unwrap_or(&1));
    // The messages of this phase are the last ones before the kill.
    let doubled = doubled.map(|(seen, _)| {
        (
            seen,
            seen.contains("local-restart").then_some("can arrive twice"),
        )
    });
    let silent: Vec<_> = missing
        .chain(doubled)
        .filter(|(_, warning)| !warning.is_some_and(|warning| report.contains(warning)))
        .map(|(seen, _)| format!("{seen}: {:?} times", ours.get(seen)))
        .collect();
    assert!(
        silent.is_empty(),
        "worse without a warning: {silent:#?}\n{report}"
    );
}

macro_rules! connection {
    ($options:literal) => {
        &[concat!(
            "notifications false\ntopic up/# out 2 l/ r/\ntopic down/# in 2 l/ r/\ntopic both/# both 1 l/ r/\n\
             topic zero/# both\n",
            $options
        )]
    };
}

#[tokio::test]
async fn never_silently_worse_on_mqtt_3_1_1() {
    assert_never_silently_worse(connection!(""), true).await;
}

#[tokio::test]
async fn never_silently_worse_on_mqtt_5_without_persistence() {
    assert_never_silently_worse(connection!("bridge_protocol_version mqttv50"), false).await;
}

#[tokio::test]
async fn never_silently_worse_with_a_clean_session() {
    assert_never_silently_worse(connection!("cleansession true"), true).await;
}
