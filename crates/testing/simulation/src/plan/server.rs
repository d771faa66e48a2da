//! Worlds whose bindings send to a server that takes batches and parallel requests.

use std::time::Duration;

use bridge_core::BatchLimits;
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_testkit::SeededRng;
use bridge_testkit::codec::RawPublish;
use serde::{Deserialize, Serialize};

use super::{BINDINGS, DESTINATIONS, Draw, Fault, Plan, SOURCE, Trouble};

/// The first seed of these worlds.
pub const BATCHING: u64 = 3_000_000_000;

/// The server, and how the bindings send to it.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ServerSetup {
    /// Whether the server takes requests in parallel.
    pub is_parallel: bool,
    /// The setting `batch`.
    #[serde(with = "super::scenario::batch")]
    pub batch: Option<BatchLimits>,
    /// Whether all messages of a binding have one address.
    pub fixed_address: bool,
    /// The longest time for a request. The shortest is half of it.
    #[serde(with = "crate::duration")]
    pub latency: Duration,
    /// The server is overloaded with more requests at a time.
    pub capacity: usize,
    /// Whether the bridge has to keep up with all topics but the first.
    pub keeps_up: bool,
}

/// What a server does wrong for some time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServerFault {
    /// It cannot be reached.
    Away,
    /// It refuses the login.
    Login,
    /// No address exists.
    Missing,
    /// The address of the first topic does not exist.
    OneMissing,
    /// It fails on every request.
    Failing,
    /// It fails on some requests, before or after it has stored their messages.
    Flaky {
        /// Whether it stores them.
        stores: bool,
    },
    /// It is overloaded, and may say for how many seconds.
    Overloaded(Option<u64>),
}

impl Plan {
    pub(super) fn with_server(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        // The settings of the source and of the store are those of an ordinary world.
        let mut plan = Self::of(seed % BATCHING / 8 * 8 % super::WAY_BACK);
        let keeps_up = seed.is_multiple_of(16);
        let batch = BatchLimits {
            max_messages: draw.pick(&[2, 20, 1_000]),
            max_bytes: draw.pick(&[1_024, 1 << 19]),
            linger: Duration::from_millis(draw.pick(&[0, 10, 500])),
        };
        let mut server = ServerSetup {
            is_parallel: !draw.one_in(4),
            batch: draw.one_in(2).then_some(batch),
            fixed_address: draw.one_in(2),
            latency: Duration::from_millis(draw.pick(&[2, 100, 400])),
            capacity: draw.pick(&[3, 1_000, 1_000]),
            keeps_up,
        };
        let (mut topics, mut count) = (draw.pick(&[1, 2, 5, 40]), draw.between(1, 600));
        let mut span = draw.pick(&[100, 10_000, 100_000]);
        if keeps_up {
            // 500 messages a second from 100 topics, and more from the first than it can send.
            (server.is_parallel, server.batch, server.capacity) = (true, None, 1_000);
            (server.latency, topics, count, span) = (Duration::from_millis(100), 100, 4_500, 6_000);
            (plan.mode, plan.receive_maximum) = (DeliveryMode::StoreAndForward, 1_000);
            plan.bindings.truncate(1);
        }
        let mut bad = draw.pick(&[0, 1, 3]);
        let message = |number| {
            let is_hot = keeps_up && number % 3 == 0;
            let topic = if is_hot { 0 } else { draw.0.below(topics) };
            let is_bad = bad > 0 && (is_hot || !keeps_up) && draw.one_in(count / 4 + 1);
            bad -= u64::from(is_bad);
            let kind = if is_bad {
                draw.pick(&["rejected", "failing"])
            } else {
                "good"
            };
            let publish = RawPublish::new(format!("t/{topic}"), format!("{number} {kind}"));
            (Duration::from_millis(number * span / count), publish)
        };
        plan.messages = (0..count).map(message).collect();
        let faults = if keeps_up { 0 } else { draw.between(0, 4) };
        plan.faults = (0..faults).map(|_| draw.server_fault(span)).collect();
        plan.faults.sort_by_key(|fault| fault.at);
        for binding in &mut plan.bindings {
            binding.max_in_flight = if keeps_up {
                1_000
            } else {
                draw.pick(&[1, 50, 1_000, 1_000])
            };
            (binding.max_entries, binding.on_full) = (10_000, OnFull::Backpressure);
            (binding.max_deferred, binding.max_dead_letters) = (10_000, 10_000);
        }
        Self {
            seed,
            pair: false,
            ephemeral: false,
            source_limit: 100_000,
            server: Some(server),
            ..plan
        }
    }
}

impl Draw {
    fn server_fault(&mut self, span: u64) -> Fault {
        let of_server = [
            ServerFault::Away,
            ServerFault::Login,
            ServerFault::Missing,
            ServerFault::OneMissing,
            ServerFault::Failing,
            ServerFault::Flaky {
                stores: self.one_in(2),
            },
            ServerFault::Overloaded(self.pick(&[None, Some(3)])),
        ];
        let others = [
            Trouble::Kill,
            Trouble::Stop,
            Trouble::Cut(SOURCE),
            Trouble::Paused(BINDINGS[0]),
            Trouble::BindingChanges(BINDINGS[0]),
            Trouble::SessionChanges(DESTINATIONS[0]),
        ];
        Fault {
            at: Duration::from_millis(self.0.below(span)),
            lasts: Duration::from_millis(self.pick(&[50, 5_000, 120_000])),
            trouble: if self.one_in(3) {
                self.pick(&others)
            } else {
                Trouble::Server(self.pick(&of_server))
            },
        }
    }
}
