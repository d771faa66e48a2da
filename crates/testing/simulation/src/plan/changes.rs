//! Worlds in which the configuration changes while messages wait in the queue and at the source.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_runtime::DeliveryMode;
use bridge_testkit::codec::RawPublish;
use bridge_testkit::{ProtocolLevel, SeededRng};
use serde::{Deserialize, Serialize};

use super::edit::{Edit, FILTERS};
use super::{BINDINGS, DESTINATIONS, Draw, Fault, Plan, SOURCE, TOPICS, Trouble};
use crate::broker::OverlapCopies;
use crate::network::{Link, Reach};

/// The seeds from this one on give worlds with changes.
pub const CHANGING: u64 = 2_000_000_000;

const SECOND: Duration = Duration::from_secs(1);

/// What a world with changes has in addition to other plans.
#[derive(Debug, Serialize, Deserialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct ChangeSetup {
    /// The routes in the first version of the configuration.
    pub first: Vec<FirstRoute>,
    /// How many messages of a binding may be unanswered at a time.
    pub max_in_flight: u16,
    /// What the source sends for overlapping subscriptions.
    pub overlap: OverlapCopies,
}

/// A route in the first version of the configuration.
#[derive(Debug, Serialize, Deserialize)]
pub struct FirstRoute {
    /// The name of the session that it reads from.
    pub source: &'static str,
    /// Its topic filters.
    #[serde(deserialize_with = "super::scenario::leak")]
    pub filters: &'static [&'static str],
    /// The names of its bindings.
    pub receivers: Vec<&'static str>,
}

/// An edit of the configuration, and its way to the processes. One replica gets it when the fault
/// begins, and the other one when the fault ends. Changes do not overlap in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    /// The edit.
    pub edit: Edit,
    /// Whether the file declares it with `id`, `retired` or `moved_from`.
    pub declared: bool,
    /// Selects what is edited. Any number fits any version, so earlier changes can be omitted.
    pub choice: usize,
    /// Whether the operator first deletes the parts that are `removable`.
    pub cleans_up: bool,
    /// How the replicas get the new file.
    pub by: Activation,
}

/// How a replica gets a new file. A process that ends is started again when the fault ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Activation {
    /// The process reloads it. If it refuses, the operator forces it.
    Reload,
    /// The process is killed this long after it has begun to reload.
    KilledReload(#[serde(with = "crate::duration")] Duration),
    /// The process is stopped.
    Stop,
    /// The process is killed.
    Kill,
}

impl Plan {
    /// A world with changes. The last two bits of the seed choose the journal or the shared queue,
    /// and one process or an exclusive pair. In half of the worlds, all edits are declared.
    pub(super) fn with_changes(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let (shared, pair) = (seed & 1 != 0, seed & 2 != 0);
        let rarity = if seed & 8 == 0 { 6 } else { 2 };
        let first = draw.first_routes();
        let (mut faults, mut times) = (Vec::new(), Vec::new());
        let (mut at, all_declared) = (10 * SECOND, draw.one_in(2));
        for _ in 0..draw.between(1, 5) {
            let declared = all_declared || draw.one_in(2);
            let rollout = draw.rollout(declared);
            let (lasts, trouble) = (draw.duration(60 * SECOND), Trouble::Change(rollout));
            faults.push(Fault { at, lasts, trouble });
            faults.extend(draw.faults_around(at, rarity, shared, pair));
            times.extend(draw.times_around(at));
            if pair {
                times.extend(draw.times_around(at + lasts));
            }
            at += lasts + Duration::from_millis(1) + draw.duration(240 * SECOND);
        }
        faults.sort_by_key(|fault| fault.at);
        times.sort_unstable();
        let protocols = [ProtocolLevel::V311, ProtocolLevel::V5, ProtocolLevel::V5];
        let source_protocol = draw.pick(&protocols);
        let overlap = match source_protocol {
            ProtocolLevel::V5 => draw.pick(&[OverlapCopies::One, OverlapCopies::Each]),
            ProtocolLevel::V311 => OverlapCopies::Unmarked,
        };
        let source = Link {
            latency: Duration::from_millis(draw.pick(&[1, 5, 50])),
            bandwidth: None,
        };
        Self {
            seed,
            bottleneck: None,
            mode: draw.pick(&[DeliveryMode::StoreAndForward, DeliveryMode::Outbox]),
            source_protocol,
            receive_maximum: draw.pick(&[2, 10, 20]),
            ephemeral: false,
            source_limit: 100_000,
            protocols: [draw.pick(&protocols), draw.pick(&protocols)],
            connections: None,
            last_packet_id: None,
            max_packet_size: None,
            links: BTreeMap::from([(SOURCE, source)]),
            bindings: Vec::new(),
            pair,
            spare: false,
            unfenced: false,
            cache_limit: None,
            has_steps: false,
            meters: None,
            group: None,
            shared,
            longest_sync: Duration::from_millis(10),
            segment_bytes: 16 << 10,
            disk_budget: None,
            messages: draw.messages_at(times),
            faults,
            way_back: None,
            two_way: None,
            server: None,
            changes: Some(ChangeSetup {
                first,
                max_in_flight: draw.pick(&[1, 5, 20]),
                overlap,
            }),
        }
    }
}

impl Draw {
    fn first_routes(&mut self) -> Vec<FirstRoute> {
        let [one, two, three] = BINDINGS;
        let routes = self.pick(&[
            vec![vec![one]],
            vec![vec![one, two]],
            vec![vec![one], vec![two]],
            vec![vec![one, two], vec![three]],
        ]);
        let routes = routes.into_iter().map(|receivers| FirstRoute {
            source: self.pick(&["in1", "in2"]),
            // These lists have several topics.
            filters: self.pick(&FILTERS[..9]),
            receivers,
        });
        routes.collect()
    }

    fn rollout(&mut self, declared: bool) -> Rollout {
        let mut edits = vec![
            Edit::RenameBinding,
            Edit::RenameRoute,
            Edit::RenameSession,
            Edit::Remove,
            Edit::Redirect,
            Edit::Split,
            Edit::Narrow,
            Edit::Move,
            Edit::ClientId,
        ];
        edits.extend(if declared {
            [Edit::Add, Edit::Widen, Edit::SwapNames]
        } else {
            [Edit::Revert; 3]
        });
        let killed = Activation::KilledReload(self.duration(4 * SECOND));
        Rollout {
            edit: self.pick(&edits),
            declared,
            choice: usize::try_from(self.0.below(10_000)).unwrap_or(0),
            cleans_up: self.one_in(2),
            by: self.pick(&[
                Activation::Reload,
                Activation::Reload,
                Activation::Reload,
                killed,
                Activation::Stop,
                Activation::Stop,
                Activation::Kill,
            ]),
        }
    }

    /// Faults that leave messages waiting at the time of a change, and a kill soon after it. One
    /// in `rarity` changes meets each fault of the source, the store and the process.
    fn faults_around(
        &mut self,
        change: Duration,
        rarity: u64,
        shared: bool,
        pair: bool,
    ) -> Vec<Fault> {
        let mut troubles = Vec::new();
        for host in DESTINATIONS {
            let slow = Trouble::Throttled(host, SECOND / 10);
            troubles.extend(self.pick(&[None, Some(slow), Some(Trouble::Refused(host))]));
        }
        if self.one_in(rarity) {
            troubles.push(Trouble::Refused(SOURCE));
        }
        if (shared || pair) && self.one_in(rarity) {
            let reach = self.pick(&[Reach::Refused, Reach::Silent]);
            troubles.push(if shared {
                Trouble::DatabaseAway(reach)
            } else {
                Trouble::LeaseAway
            });
        }
        let faults = troubles.into_iter().map(|trouble| {
            let before = SECOND + self.duration(8 * SECOND);
            let lasts = before + self.duration(240 * SECOND);
            let at = change.saturating_sub(before);
            Fault { at, lasts, trouble }
        });
        let mut faults: Vec<_> = faults.collect();
        if self.one_in(rarity) {
            faults.push(Fault {
                at: change + self.duration(30 * SECOND),
                lasts: self.duration(30 * SECOND),
                trouble: Trouble::Kill,
            });
        }
        faults
    }

    /// The times of messages: some long before and after a change, and many close to it. A burst
    /// just before the change still waits at the source then.
    fn times_around(&mut self, change: Duration) -> Vec<Duration> {
        let mut times = Vec::new();
        for _ in 0..30 {
            times.push(change.saturating_sub(self.duration(8 * SECOND)));
            times.push(change + self.duration(30 * SECOND));
        }
        let burst = change.saturating_sub(self.duration(SECOND / 5));
        times.extend(std::iter::repeat_n(burst, self.pick(&[0, 0, 40, 150])));
        times
    }

    /// The last retained message of a topic may come at any time, so that a change can meet it.
    fn messages_at(&mut self, times: Vec<Duration>) -> Vec<(Duration, RawPublish)> {
        let count = times.len() as u64;
        let topics = TOPICS.map(|topic| (topic, self.pick(&[0, 1, 1]) * self.0.below(2 * count)));
        let messages = (0..).zip(times).map(|(number, at): (u64, _)| {
            let (topic, retained_until) = self.pick(&topics);
            let mut publish = RawPublish::new(topic, number.to_string());
            publish.qos = 1;
            publish.retain = number < retained_until;
            (at, publish)
        });
        messages.collect()
    }
}
