//! Worlds in which retained states of QoS 0 and 1 change just before each fault, and during it (I44).

use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::codec::RawPublish;
use bridge_testkit::{ProtocolLevel, SeededRng};

use super::{BINDINGS, Binding, DESTINATIONS, Draw, Fault, Plan, SOURCE, Trouble};

/// The first seed of these worlds.
pub const STATES: u64 = 9_000_000_000;

impl Plan {
    pub(super) fn with_states(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let is_pair = draw.one_in(3);
        let names = &BINDINGS[..draw.pick(&[1, 1, 2])];
        let binding = |name: &&'static str| Binding {
            max_entries: draw.pick(&[5, 10_000, 10_000]),
            on_full: OnFull::Backpressure,
            qos: None,
            ..draw.binding(name, &DESTINATIONS)
        };
        let bindings: Vec<_> = names.iter().map(binding).collect();
        let (mut faults, mut times, mut at) = (Vec::new(), Vec::new(), Duration::ZERO);
        for _ in 0..draw.between(2, 8) {
            let destination = bindings[0].host;
            let host = draw.pick(&[SOURCE, destination]);
            let fault = Fault {
                at: at + draw.time_within(Duration::from_millis(120)),
                lasts: draw.duration(Duration::from_secs(20)),
                trouble: match draw.between(0, 5) {
                    0 => Trouble::OlderSave(destination),
                    1 => Trouble::Restart(destination, false),
                    _ => draw.interruption(host, is_pair),
                },
            };
            let count = draw.pick(&[1, 3, 10, 40]);
            times.extend((0..count).map(|_| at + draw.time_within(Duration::from_millis(60))));
            times.extend((0..count).map(|_| fault.at + draw.time_within(fault.lasts)));
            at = fault.at + fault.lasts + draw.duration(Duration::from_secs(30));
            faults.push(fault);
        }
        times.sort_unstable();
        let has_switches = draw.one_in(2);
        // A read-back covers at most 32 topics.
        let topics = draw.pick(&[1, 5, 30, 100]);
        let message = |(number, at)| {
            let state = if has_switches {
                draw.between(0, 1)
            } else {
                number
            };
            let topic = format!("t/{}", draw.between(1, topics));
            let publish = RawPublish::new(topic, format!("{state} "));
            (at, publish.qos(draw.pick(&[0, 1])).retained())
        };
        let messages = (0_u64..).zip(times).map(message).collect();
        let mut protocol = || draw.pick(&[ProtocolLevel::V5, ProtocolLevel::V311]);
        Self {
            seed,
            source_protocol: protocol(),
            protocols: [protocol(), protocol()],
            bottleneck: None,
            mode: draw.pick(&[DeliveryMode::StoreAndForward, DeliveryMode::Outbox]),
            receive_maximum: draw.pick(&[1, 10, 1000]),
            ephemeral: !is_pair && draw.one_in(4),
            source_limit: 100_000,
            max_packet_size: None,
            pair: is_pair,
            shared: is_pair,
            spare: false,
            longest_sync: Duration::from_millis(if is_pair { 10 } else { 20 }),
            segment_bytes: 16 << 10,
            disk_budget: None,
            messages,
            bindings,
            faults,
            ..Self::with_enough_memory(0)
        }
    }

    /// Whether each message is a retained state, so that the judge compares the brokers at the end.
    pub const fn has_states(&self) -> bool {
        self.seed >= STATES
    }
}
