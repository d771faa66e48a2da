//! Worlds in which each fault meets a burst of QoS 2 messages (I39).
//!
//! A kill waits for one of the next writes, and a cut comes at a random millisecond of its burst. So
//! a few hundred worlds interrupt an exchange at each of its writes and packets.

use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::codec::RawPublish;
use bridge_testkit::{ProtocolLevel, SeededRng};

use super::{BINDINGS, Binding, DESTINATIONS, Draw, Fault, Plan, SOURCE, Trouble};
use crate::network::{Direction, Reach};

/// The first seed of these worlds.
pub const EXACTLY_ONCE: u64 = 8_000_000_000;

impl Plan {
    pub(super) fn with_qos2(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let (is_pair, has_equal_payloads) = (draw.one_in(3), draw.one_in(4));
        let names = &BINDINGS[..draw.pick(&[1, 1, 2, 3])];
        let binding = |name: &&'static str| Binding {
            max_entries: draw.pick(&[5, 10_000, 10_000]),
            on_full: OnFull::Backpressure,
            qos: None,
            ..draw.binding(name, &DESTINATIONS)
        };
        let bindings: Vec<_> = names.iter().map(binding).collect();
        let (mut faults, mut times, mut at) = (Vec::new(), Vec::new(), Duration::ZERO);
        for _ in 0..draw.between(2, 8) {
            let count = draw.pick(&[1, 3, 10, 40]);
            times.extend((0..count).map(|_| at + draw.time_within(Duration::from_millis(60))));
            let host = draw.pick(&[SOURCE, bindings[0].host]);
            let fault = Fault {
                at: at + draw.time_within(Duration::from_millis(120)),
                lasts: draw.duration(Duration::from_secs(20)),
                trouble: draw.interruption(host, is_pair),
            };
            at = fault.at + fault.lasts + draw.duration(Duration::from_secs(30));
            faults.push(fault);
        }
        times.sort_unstable();
        let messages = (0_u64..).zip(times).map(|(number, at)| {
            let number = if has_equal_payloads { 0 } else { number };
            let publish = RawPublish::new(format!("t/{}", number % 3), format!("{number} "));
            (at, publish.qos(2))
        });
        let mut protocol = || draw.pick(&[ProtocolLevel::V5, ProtocolLevel::V311]);
        let plan = Self {
            seed,
            source_protocol: protocol(),
            protocols: [protocol(), protocol()],
            bottleneck: None,
            mode: draw.pick(&[DeliveryMode::StoreAndForward, DeliveryMode::Outbox]),
            receive_maximum: draw.pick(&[1, 10, 1000]),
            last_packet_id: draw.pick(&[None, Some(2), Some(24)]),
            ephemeral: false,
            source_limit: 100_000,
            max_packet_size: None,
            pair: is_pair,
            shared: is_pair,
            spare: false,
            longest_sync: Duration::from_millis(if is_pair { 10 } else { 20 }),
            segment_bytes: 16 << 10,
            disk_budget: None,
            messages: messages.collect(),
            bindings,
            faults,
            ..Self::with_enough_memory(0)
        };
        if !has_equal_payloads && draw.one_in(3) {
            plan.with_way_back(seed)
        } else {
            plan
        }
    }

    /// Whether the messages cannot be told apart, so that a judge can only count them.
    pub fn has_equal_payloads(&self) -> bool {
        let mut payloads = self.messages.iter().map(|(_, it)| &it.payload);
        self.seed >= EXACTLY_ONCE
            && payloads
                .next()
                .is_some_and(|it| payloads.next() == Some(it))
    }
}

impl Draw {
    /// A fault after which brokers and store still have their state.
    pub(super) fn interruption(&mut self, host: &'static str, is_pair: bool) -> Trouble {
        match self.between(0, 13) {
            0..=4 if !is_pair => Trouble::PowerCut(false),
            0 => Trouble::DatabaseAway(self.pick(&[Reach::Refused, Reach::Silent])),
            1 => Trouble::AnswersLost,
            2..=6 => Trouble::Kill,
            7 => Trouble::Stop,
            8 => Trouble::Halt,
            9 => Trouble::Held(host, self.pick(&[Direction::ToBroker, Direction::ToBridge])),
            10 => self.pick(&[
                Trouble::SessionChanges(host),
                Trouble::BindingChanges(BINDINGS[0]),
                Trouble::Paused(BINDINGS[0]),
            ]),
            11 => Trouble::Restart(host, true),
            _ => Trouble::Cut(host),
        }
    }
}
