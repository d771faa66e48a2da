//! Redrives while connections break and the bridge is killed.

mod checker;
mod concurrent;
mod job;
mod offline;
mod removed_binding;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bridge_testkit::{Mosquitto, RawPublish};

use self::checker::Sent;
use crate::fixture::{Fixture, GRANTING, SHORT_DEFERRAL, json_of, until_acknowledged};

/// How many messages to the destination may be unanswered.
const WINDOW: usize = 8;

/// A fixture with an uplink and with dead letters, whose destination accepts them now.
struct Redrive {
    env: Fixture<Mosquitto, Arc<Mosquitto>>,
    /// The length of the destination's log at each kill.
    killed: Vec<usize>,
}

impl Redrive {
    /// A bridge with `count` dead letters, each with its own topic.
    async fn with_dead_letters(count: usize) -> Self {
        let source = Mosquitto::start().await;
        let destination = Mosquitto::builder().acl("topic read #\n").start().await;
        // Messages beyond the window go through the queue, where refused messages are deferred first.
        let builder = Fixture::builder(|it| {
            it.cloud(format!("max_in_flight: {WINDOW}"))
                .binding(SHORT_DEFERRAL)
        });
        let builder = builder.with_admin().with_uplink();
        let env = builder.between(source, Arc::new(destination)).await;
        let messages = (0..count).map(|n| RawPublish::new(format!("t/{n}"), n.to_string()));
        env.publish(messages).await;
        env.until("all are dead letters", |ledger| {
            ledger.dead_letters == count as u64
        })
        .await;
        // After a kill, the source sends unacknowledged messages again.
        until_acknowledged(&env.source, "bridge-plant", count).await;
        env.destination.reload(GRANTING).await;
        Self {
            env,
            killed: Vec::new(),
        }
    }

    /// The topic of each dead letter, by its id.
    async fn dead_letters(&self) -> BTreeMap<String, String> {
        let (mut all, mut cursor) = (BTreeMap::new(), String::new());
        loop {
            let path = format!("/dead-letters?limit=1000{cursor}");
            let page = self.env.admin().get(&path).await;
            for item in page["items"].as_array().unwrap() {
                let text = |field: &str| item[field].as_str().unwrap().to_owned();
                all.insert(text("id"), text("topic"));
            }
            let Some(next) = page["next"].as_str() else {
                return all;
            };
            cursor = format!("&cursor={next}");
        }
    }

    /// Kills the bridge and says how many dead letters there are then. None of them was ever sent
    /// to the destination: what moves is on disk before it goes anywhere.
    async fn kill(&mut self) -> u64 {
        self.env.bridge.kill().await;
        self.killed.push(self.env.destination.log().len());
        let command = "dead-letters list DATA --limit 1000000";
        let list = json_of(&self.env.installation, command).await;
        let letters = list["dead_letters"].as_array().unwrap().iter();
        let dead: BTreeSet<_> = letters.map(|l| l["topic"].as_str().unwrap()).collect();
        let sent = self.sent();
        let both: Vec<_> = sent.topics().intersection(&dead).copied().collect();
        assert_eq!(both, [""; 0], "sent, and dead letters all the same");
        dead.len() as u64
    }

    /// How long the journal is.
    fn journal_bytes(&self) -> u64 {
        let folder = self.env.installation.data_dir().join("journal");
        let files = std::fs::read_dir(folder).unwrap();
        // A file that was deleted while the list is read does not count.
        let lengths = files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len()));
        lengths.sum()
    }

    fn sent(&self) -> Sent {
        Sent::read(&self.env.destination.log(), "bridge-cloud")
    }

    /// Waits until all is delivered, and sees that it came, and once but for what the faults
    /// excuse.
    async fn all_came(&self, count: usize) {
        let ledger = self.env.until("all is delivered", |ledger| {
            ledger.is_drained() && ledger.dead_letters == 0
        });
        let ledger = ledger.await;
        let lost = ledger.dropped + ledger.deleted + ledger.left;
        assert_eq!((ledger.received, lost), (0, 0), "{ledger}");
        let sent = self.sent();
        let expected: BTreeSet<_> = (0..count).map(|n| format!("t/{n}")).collect();
        let came: BTreeSet<_> = sent.topics().into_iter().map(str::to_owned).collect();
        let missing: Vec<_> = expected.difference(&came).collect();
        assert!(missing.is_empty(), "{missing:?} never came");
        assert_eq!(came.len(), count, "more came than was there");
        sent.every_repetition_has_a_cause(&self.killed, WINDOW);
        println!("{count} came, {} of them again", sent.again());
    }
}

/// The number in an environment variable, or `ordinary` if it is not set.
fn size(variable: &str, ordinary: usize) -> usize {
    let text = std::env::var(variable).ok();
    text.map_or(ordinary, |text| text.parse().expect("a whole number"))
}
