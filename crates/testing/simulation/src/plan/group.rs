//! Worlds with a `$share` group that grows, shrinks and restarts. The members have stable names,
//! persistent sessions and the shared queue.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::{ProtocolLevel, RawPublish, SeededRng};
use serde::{Deserialize, Serialize};

use super::{DESTINATIONS, Draw, Fault, Plan, ROUTES, SOURCE, Trouble, load};
use crate::broker::{BrokerRefusal, NOT_AUTHORIZED, Rule, Which};
use crate::network::{DATABASE, Reach};

/// The first seed of these worlds.
pub const GROUPING: u64 = 6_000_000_000;
/// For how long messages are published.
const SPAN: Duration = Duration::from_secs(180);
/// The destination that has the faults.
const EAST: &str = DESTINATIONS[0];

/// The group of a world.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct GroupSetup {
    /// How many members there are. They have the numbers from 0 on.
    pub members: u32,
    /// The setting `store.postgres.member_timeout`.
    #[serde(with = "crate::duration")]
    pub member_timeout: Duration,
}

/// The faults of one member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberFault {
    /// Its first process starts only now.
    Joins,
    /// Its process ends, or is halted.
    Away(Exit, Return),
    /// It runs, but cannot reach this host, or the [`DATABASE`].
    CutOff(&'static str, Reach),
    /// The same, forever.
    CutOffForGood(&'static str, Reach),
}

/// How a member goes away.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Exit {
    /// By an orderly stop, without `leave`.
    Stop,
    /// By a kill during a write.
    Kill,
    /// Its process is halted, and keeps its connections. It continues when the member returns.
    Halt,
}

/// When a member starts again. It waits for an event only until the end of its fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Return {
    /// At the end of the fault.
    AtEnd,
    /// This long after another member has begun to adopt its queue.
    AtAdoption(#[serde(with = "crate::duration")] Duration),
    /// This long after another member has connected with its client id.
    AtDrain(#[serde(with = "crate::duration")] Duration),
    /// Never.
    Never,
}

impl Plan {
    /// The faults of one member of the group.
    pub fn faults_of(&self, member: u32) -> impl Iterator<Item = (&Fault, MemberFault)> {
        self.faults.iter().filter_map(move |it| match it.trouble {
            Trouble::Member(of, fault) if of == member => Some((it, fault)),
            _ => None,
        })
    }

    /// A world in which every message can arrive: member 0 runs from the beginning, and at the end it
    /// runs and reaches every host. Four kinds of these worlds take turns.
    pub(super) fn with_group(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let fewest = if seed % 16 == 1 { 1 } else { 2 };
        let mut group = GroupSetup {
            members: u32::try_from(draw.between(fewest, 5)).unwrap_or(1),
            member_timeout: Duration::from_secs(draw.pick(&[15, 30, 30])),
        };
        let count = group.members * draw.pick(&[60, 100]);
        let mut bindings = vec![load::binding(ROUTES[0], 0)];
        bindings.extend(draw.one_in(3).then(|| load::binding(ROUTES[0], 1)));
        let mut faults = match seed % 4 {
            0 => {
                // No member is away for this long, so each one receives only its own share. After its
                // restart, it may store the ten messages of its window a second time.
                group.member_timeout = SPAN;
                bindings[0].max_entries = u64::from(count / group.members) * 5 / 4;
                bindings[0].on_full =
                    draw.pick(&[OnFull::DropOldest, OnFull::DropOldest, OnFull::Backpressure]);
                let outage = draw.pick(&[Trouble::Refused(EAST), Trouble::Silent(EAST)]);
                let mut faults = draw.rolling_restart(group);
                faults.push(fault(Duration::ZERO, SPAN + draw.seconds(0, 90), outage));
                faults
            }
            1 => draw.scaling(group),
            2 => draw.untimely_returns(group),
            _ => draw.cut_members(group),
        };
        for _ in 0..draw.between(0, 2) {
            let trouble = match seed % 4 {
                0 => Trouble::AnswersLost,
                _ => draw.trouble_of_all_members(),
            };
            faults.push(fault(draw.seconds(0, 150), draw.seconds(1, 60), trouble));
        }
        faults.sort_by_key(|fault| fault.at);
        // A refused message of the live path would become a dead letter.
        let defers = faults.iter().any(|it| it.trouble == denied_topic());
        let (source_protocol, receive_maximum) = match seed % 4 {
            0 => (ProtocolLevel::V5, 10),
            _ => draw.pick(&[
                (ProtocolLevel::V5, 10),
                (ProtocolLevel::V5, 256),
                (ProtocolLevel::V311, 256),
            ]),
        };
        // On MQTT 3.1.1, a published message has no retain flag.
        let retains = source_protocol == ProtocolLevel::V5 && draw.one_in(2);
        let message = |number| {
            let mut publish = RawPublish::new(format!("t/{}", number % 7), format!("{number} "));
            publish.retain = retains && number % 7 > 4;
            let at = (SPAN * number / count).as_millis();
            (Duration::from_millis(at.try_into().unwrap_or(0)), publish)
        };
        Self {
            seed,
            bottleneck: None,
            mode: if draw.one_in(4) || defers {
                DeliveryMode::Outbox
            } else {
                DeliveryMode::StoreAndForward
            },
            source_protocol,
            receive_maximum,
            ephemeral: false,
            source_limit: 100_000,
            protocols: [ProtocolLevel::V5, ProtocolLevel::V311],
            connections: None,
            last_packet_id: None,
            max_packet_size: None,
            links: BTreeMap::new(),
            bindings,
            pair: false,
            spare: false,
            unfenced: false,
            shared: true,
            longest_sync: Duration::from_millis(draw.pick(&[2, 10, 50])),
            segment_bytes: 1 << 20,
            cache_limit: None,
            has_steps: false,
            disk_budget: None,
            messages: (0..count).map(message).collect(),
            faults,
            way_back: None,
            two_way: None,
            changes: None,
            server: None,
            meters: None,
            group: Some(group),
        }
    }
}

impl Draw {
    fn seconds(&mut self, least: u64, most: u64) -> Duration {
        Duration::from_millis(self.between(1000 * least, 1000 * most))
    }

    fn away(&mut self, member: u32, returns: Return) -> Trouble {
        let exit = self.pick(&[Exit::Stop, Exit::Kill]);
        Trouble::Member(member, MemberFault::Away(exit, returns))
    }

    /// The members restart one after the other, the last one first, as in a `StatefulSet`.
    fn rolling_restart(&mut self, group: GroupSetup) -> Vec<Fault> {
        let mut at = self.seconds(60, 120);
        let restart = |member| {
            let adoption = Return::AtAdoption(self.duration(Duration::from_secs(2)));
            let returns = self.pick(&[Return::AtEnd, Return::AtEnd, adoption]);
            let restart = fault(at, self.seconds(1, 25), self.away(member, returns));
            at += restart.lasts + self.seconds(0, 5);
            restart
        };
        (0..group.members).rev().map(restart).collect()
    }

    /// The group grows, and then shrinks. Some members return when it grows again.
    fn scaling(&mut self, group: GroupSetup) -> Vec<Fault> {
        let (grows, shrinks) = (self.seconds(5, 40), self.seconds(45, 100));
        let [first, staying] =
            [(); 2].map(|()| self.between(1, u64::from(group.members.max(2)) - 1));
        let mut faults = Vec::new();
        for member in 0..group.members {
            if u64::from(member) >= first {
                let joins = Trouble::Member(member, MemberFault::Joins);
                faults.push(fault(grows + self.seconds(0, 2), Duration::ZERO, joins));
            }
            let returns = if u64::from(member) >= staying {
                self.pick(&[Return::Never, Return::Never, Return::AtEnd])
            } else if group.members == 1 || self.one_in(3) {
                Return::AtEnd
            } else {
                continue;
            };
            let at = shrinks + self.duration(Duration::from_secs(60));
            faults.push(fault(at, self.seconds(5, 90), self.away(member, returns)));
        }
        faults
    }

    /// Members return just when another one takes over their queue or their session.
    fn untimely_returns(&mut self, group: GroupSetup) -> Vec<Fault> {
        let (mut faults, mut at) = (Vec::new(), self.seconds(5, 30));
        if self.one_in(2) {
            faults.push(fault(at / 2, self.seconds(30, 150), Trouble::Refused(EAST)));
        }
        while at < SPAN {
            let member = self.member(0, group);
            let delay = self.duration(Duration::from_secs(12));
            let returns = self.pick(&[Return::AtAdoption(delay / 8), Return::AtDrain(delay)]);
            // The end of the fault is near the time at which the others stop waiting.
            let (returns, lasts) = if self.one_in(4) {
                (Return::AtEnd, group.member_timeout + self.seconds(0, 10))
            } else {
                (returns, group.member_timeout + Duration::from_secs(30))
            };
            let exit = self.pick(&[Exit::Stop, Exit::Kill, Exit::Halt]);
            let away = Trouble::Member(member, MemberFault::Away(exit, returns));
            faults.push(fault(at, lasts, away));
            at += self.seconds(10, 70);
        }
        faults
    }

    /// Members run on without the destination, or without the database.
    fn cut_members(&mut self, group: GroupSetup) -> Vec<Fault> {
        let mut faults = Vec::new();
        if self.one_in(2) {
            // The member that is cut off has deferred messages too.
            faults.push(fault(Duration::ZERO, self.seconds(60, 150), denied_topic()));
        }
        if self.one_in(3) {
            faults.extend(self.rolling_restart(group));
        }
        let kinds = self.pick(&[&[EAST][..], &[DATABASE], &[EAST, DATABASE], &[DATABASE; 2]]);
        for &host in kinds {
            let reach = self.pick(&[Reach::Refused, Reach::Silent]);
            let trouble = if host == DATABASE {
                Trouble::Member(self.member(0, group), MemberFault::CutOff(host, reach))
            } else {
                Trouble::Member(
                    self.member(1, group),
                    MemberFault::CutOffForGood(host, reach),
                )
            };
            faults.push(fault(self.seconds(10, 90), self.seconds(10, 150), trouble));
        }
        faults
    }

    fn member(&mut self, lowest: u64, group: GroupSetup) -> u32 {
        u32::try_from(self.between(lowest, u64::from(group.members) - 1)).unwrap_or(0)
    }

    fn trouble_of_all_members(&mut self) -> Trouble {
        self.pick(&[
            Trouble::AnswersLost,
            Trouble::AnswersLost,
            Trouble::DatabaseAway(Reach::Refused),
            Trouble::DatabaseAway(Reach::Silent),
            Trouble::Slow(EAST, Duration::from_secs(3)),
            Trouble::Cut(SOURCE),
            Trouble::Refused(SOURCE),
            Trouble::Refused(EAST),
            denied_topic(),
        ])
    }
}

const fn fault(at: Duration, lasts: Duration, trouble: Trouble) -> Fault {
    Fault { at, lasts, trouble }
}

fn denied_topic() -> Trouble {
    let rule = Rule {
        which: Which::Topic("0".to_owned()),
        refusal: BrokerRefusal::Code(NOT_AUTHORIZED),
    };
    Trouble::Denied(EAST, rule)
}
