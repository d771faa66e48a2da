//! Worlds under load: a steady publisher, a source with the defaults of Mosquitto, a bridge with
//! its own defaults, and one bottleneck.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnExpired, OnFull};
use bridge_testkit::codec::RawPublish;
use bridge_testkit::{ProtocolLevel, SeededRng};
use serde::{Deserialize, Serialize};

use super::{BINDINGS, Binding, DESTINATIONS, Draw, Fault, Plan, ROUTES, SOURCE, Trouble};
use crate::broker::{BrokerRefusal, DEFAULT_WINDOW, Rule, Which};
use crate::network::{Direction, Link};

/// One of this many seeds gives a world under load.
const EVERY: u64 = 8;
/// The destination behind the bottleneck. The other destination is healthy.
pub const CONGESTED: &str = DESTINATIONS[0];
/// `max_queued_messages` of Mosquitto.
const DEFAULT_QUEUE: usize = 1000;
/// `receive_maximum` of the bridge.
const RECEIVE_MAXIMUM: u16 = 256;
/// The number of the one message that is large or gets no answer.
const SPECIAL: u32 = 100;

/// What holds up the messages of a world under load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Bottleneck {
    /// Nothing: the destination is healthy and near.
    None,
    /// The destination takes half the rate of the publisher.
    Slow,
    /// The destination is halted for 20 s.
    Halted,
    /// The connection to the destination is half open. New connections work.
    HalfOpen,
    /// The connection to the source is half open. New connections work.
    HalfOpenSource,
    /// A round trip to the destination takes 200 ms.
    Far,
    /// The line to the destination carries 128 kbit/s.
    Narrow,
    /// One message of 1 MB has to pass a line of 256 kbit/s.
    LargeMessage,
    /// The destination takes 100 messages a second, and answers the others with 0x97.
    RateLimit,
    /// The destination does not answer one message.
    Unanswered,
    /// The destination closes the connection at one message that is larger than all others.
    ClosesAtSize,
    /// The destination closes the connection at one message a second, each with a new topic.
    ClosesAtTopics,
}

// === impl Bottleneck ===

impl Bottleneck {
    const ALL: [Self; 12] = [
        Self::None,
        Self::Slow,
        Self::Halted,
        Self::HalfOpen,
        Self::HalfOpenSource,
        Self::Far,
        Self::Narrow,
        Self::LargeMessage,
        Self::RateLimit,
        Self::Unanswered,
        Self::ClosesAtSize,
        Self::ClosesAtTopics,
    ];

    /// The bottleneck of a seed, if its world is under load. The bottlenecks take turns, so any 96
    /// seeds in a row have all of them.
    pub fn of(seed: u64) -> Option<Self> {
        let turn = usize::try_from(seed / EVERY % Self::ALL.len() as u64).ok()?;
        (seed % EVERY == EVERY - 1).then(|| Self::ALL[turn])
    }

    /// Whether the destination accepts every message, on a single connection.
    pub const fn only_delays(self) -> bool {
        matches!(
            self,
            Self::None | Self::Slow | Self::Far | Self::Narrow | Self::LargeMessage
        )
    }

    /// The messages per second, and their number. There are just enough messages to overflow the
    /// queue of a source that has to wait.
    fn traffic(self, draw: &mut Draw) -> (u32, u32) {
        match self {
            Self::None | Self::ClosesAtSize => (100, 300),
            Self::ClosesAtTopics => (20, 800),
            Self::HalfOpenSource => (50, 1200),
            Self::Slow => (draw.pick(&[100, 1000]), 3000),
            Self::Far | Self::RateLimit => (draw.pick(&[500, 1000]), 2000),
            _ => (draw.pick(&[100, 1000]), 1800),
        }
    }

    fn link(self) -> Link {
        let (latency, bandwidth) = match self {
            Self::None => (0, None),
            Self::Far => (100, None),
            Self::ClosesAtTopics => (50, None),
            Self::Narrow => (20, Some(128_000)),
            Self::LargeMessage => (20, Some(256_000)),
            _ => (1, None),
        };
        let latency = Duration::from_millis(latency);
        Link { latency, bandwidth }
    }

    /// The faults. `interval` is the time between two messages.
    fn faults(self, interval: Duration) -> Vec<Fault> {
        let half_open = |host| {
            let ways = [Direction::ToBroker, Direction::ToBridge];
            ways.map(|way| Trouble::Held(host, way)).to_vec()
        };
        let rule = |which, refusal| Rule { which, refusal };
        let closes = |which| Trouble::DeniedForGood(CONGESTED, rule(which, BrokerRefusal::Close));
        let special = Which::Number(SPECIAL.into());
        let troubles = match self {
            Self::None | Self::Far | Self::Narrow | Self::LargeMessage => Vec::new(),
            Self::Slow => vec![Trouble::Throttled(CONGESTED, interval * 2)],
            Self::Halted => vec![Trouble::BrokerHalted(CONGESTED)],
            Self::HalfOpen => half_open(CONGESTED),
            Self::HalfOpenSource => half_open(SOURCE),
            Self::RateLimit => vec![Trouble::RateLimit(CONGESTED, 100)],
            Self::Unanswered => vec![Trouble::Denied(
                CONGESTED,
                rule(special, BrokerRefusal::NoAnswer),
            )],
            Self::ClosesAtSize => vec![closes(special)],
            Self::ClosesAtTopics => vec![closes(Which::Topic("denied".to_owned()))],
        };
        let at = interval * (SPECIAL - 10);
        let lasts = Duration::from_secs(if self == Self::Halted { 20 } else { 90 });
        let fault = |trouble| Fault { at, lasts, trouble };
        troubles.into_iter().map(fault).collect()
    }

    const fn payload_bytes(self, number: u32) -> usize {
        match (self, number) {
            (Self::LargeMessage, SPECIAL) => 1_000_000,
            (Self::ClosesAtSize, SPECIAL) => 20_000,
            (Self::ClosesAtSize, 0) => 6000,
            (Self::Narrow, _) => 1000,
            _ => 20,
        }
    }

    pub(super) fn plan(self, seed: u64) -> Plan {
        let mut draw = Draw(SeededRng::new(seed));
        let (rate, count) = self.traffic(&mut draw);
        let interval = Duration::from_secs(1) / rate;
        // The first world with each bottleneck is the plain case: QoS 1, the default mode, no crash.
        let varied = seed >= EVERY * Self::ALL.len() as u64;
        let qos = u8::from(self == Self::HalfOpenSource || !(draw.one_in(4) && varied));
        let mut bindings = vec![binding(ROUTES[0], 0)];
        // A message of QoS 0 gets no reason code, and is lost with its connection.
        bindings[0].qos = (!self.only_delays() || draw.one_in(2)).then_some(1);
        let neighbour = draw.pick(&[None, None, Some(ROUTES[0]), Some(ROUTES[1])]);
        bindings.extend(neighbour.map(|route| binding(route, 1)));
        let topics = draw.pick(&[1, 7]);
        let message = |number| {
            let topic = match number % 20 {
                1 | 11 if neighbour == Some(ROUTES[1]) => "u/0".to_owned(),
                9 if self == Self::ClosesAtTopics => format!("t/{number}/denied"),
                _ => format!("t/{}", number % topics),
            };
            let filler = "x".repeat(self.payload_bytes(number));
            let mut publish = RawPublish::new(topic, format!("{number} {filler}"));
            publish.qos = qos;
            (interval * number, publish)
        };
        let shared = draw.one_in(3);
        let mut faults = self.faults(interval);
        if varied && qos > 0 && !matches!(self, Self::None | Self::HalfOpenSource) && draw.one_in(5)
        {
            faults.push(Fault {
                at: interval * count / 2,
                lasts: Duration::from_millis(100),
                trouble: if shared || draw.one_in(2) {
                    Trouble::Kill
                } else {
                    Trouble::PowerCut(false)
                },
            });
        }
        let (source_protocol, window) = draw.pick(&[
            (ProtocolLevel::V5, RECEIVE_MAXIMUM),
            (ProtocolLevel::V311, DEFAULT_WINDOW),
        ]);
        // A message may have to wait for two syncs. The slow disk still keeps up: both
        // take half the time in which the publisher fills the window of the source.
        let slow_sync = interval * u32::from(window) / 4;
        let protocol = match self {
            Self::RateLimit => ProtocolLevel::V5,
            _ => draw.pick(&[ProtocolLevel::V5, ProtocolLevel::V311]),
        };
        let near = Self::None.link();
        Plan {
            seed,
            bottleneck: Some(self),
            mode: if varied && draw.one_in(8) {
                DeliveryMode::Outbox
            } else {
                DeliveryMode::StoreAndForward
            },
            source_protocol,
            receive_maximum: RECEIVE_MAXIMUM,
            ephemeral: false,
            source_limit: DEFAULT_QUEUE,
            protocols: [protocol, ProtocolLevel::V5],
            connections: None,
            last_packet_id: None,
            max_packet_size: None,
            links: BTreeMap::from([
                (SOURCE, near),
                (CONGESTED, self.link()),
                (DESTINATIONS[1], near),
            ]),
            bindings,
            pair: false,
            spare: false,
            unfenced: false,
            cache_limit: None,
            has_steps: false,
            meters: None,
            group: None,
            way_back: None,
            two_way: None,
            server: None,
            changes: None,
            shared,
            longest_sync: draw.pick(&[Duration::from_millis(2), slow_sync]),
            segment_bytes: 1 << 20,
            disk_budget: None,
            messages: (0..count).map(message).collect(),
            faults,
        }
    }
}

/// A binding with the default settings.
pub(super) const fn binding(route: &'static str, index: usize) -> Binding {
    Binding {
        route,
        name: BINDINGS[index],
        host: DESTINATIONS[index],
        own_session: false,
        max_in_flight: 100,
        max_entries: 1_000_000,
        on_full: OnFull::Backpressure,
        qos: None,
        max_deferred: 1_000_000,
        max_dead_letters: 1_000_000,
        on_expired: OnExpired::Drop,
    }
}
