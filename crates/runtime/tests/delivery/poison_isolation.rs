//! A topic that ends connections, while no other messages use the session. So no other message can
//! show whether the connection works.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{ManualClock, Reason, Timestamp, View};
use bridge_runtime::DeliveryMode;
use bridge_runtime_fixture::{Fixture, Setup};

use crate::poison::{close_on_bad, reconnecting_until};

const INTERVAL: Duration = Duration::from_secs(120);
/// The number of the message on which the broker closes the connection.
const BAD: u64 = 5;

/// A binding that has learnt that the broker closes the connection on the topic `bad`. From then on
/// it receives no other topic.
struct Alone {
    fixture: Fixture,
    clock: Arc<ManualClock>,
    closing: Arc<AtomicBool>,
}

impl Alone {
    async fn found_out() -> Self {
        let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)));
        let fixture = Setup::new(DeliveryMode::StoreAndForward)
            .clock(&clock)
            .start();
        let closing = close_on_bad(&fixture);
        fixture.source.arrive_many(5, "good");
        fixture.source.arrive("bad");
        fixture.source.arrive_many(2, "good");
        fixture.acknowledges(8).await;
        let alone = Self {
            fixture,
            clock,
            closing,
        };
        alone.comes_to("found out", (0, 1, 0)).await;
        alone.is_live_again().await;
        alone.fixture.source.arrive("good");
        alone.fixture.acknowledges(9).await;
        // Other messages were accepted before the first attempt, and none after it.
        alone.is_tried_after(INTERVAL).await;
        alone
    }

    fn tries(&self) -> usize {
        let offers = self.fixture.sink().offers();
        offers.into_iter().filter(|n| *n == BAD).count()
    }

    async fn comes_to(&self, what: &str, waiting: (u64, u64, u64)) {
        reconnecting_until(&self.fixture, what, || self.fixture.waiting(0) == waiting).await;
    }

    async fn is_live_again(&self) {
        reconnecting_until(&self.fixture, "live", || {
            self.fixture.binding(0).state == "live"
        })
        .await;
    }

    /// Lets time pass, and adds one more message of the topic, which waits behind the deferred
    /// ones.
    fn passes(&self, time: Duration) {
        self.clock.advance(time);
        self.fixture.source.arrive("bad");
    }

    async fn is_tried_after(&self, time: Duration) {
        let (tries, connections) = (self.tries(), self.fixture.sink().connections());
        self.passes(time);
        reconnecting_until(&self.fixture, "tried", || self.tries() == tries + 1).await;
        // The worker learns only with the next connection that this one has ended.
        reconnecting_until(&self.fixture, "connected", || {
            self.fixture.sink().connections() > connections
        })
        .await;
        self.is_live_again().await;
    }
}

#[tokio::test(start_paused = true)]
async fn i11_a_suspected_topic_is_offered_each_interval_though_nothing_else_is_sent() {
    let alone = Alone::found_out().await;
    for _ in 0..4 {
        alone.is_tried_after(INTERVAL).await;
    }
    alone.closing.store(false, Ordering::SeqCst);
    alone.passes(INTERVAL);
    alone.comes_to("all of it gets through", (0, 0, 0)).await;
    let accepted = alone.fixture.sink().accepted();
    assert_eq!(accepted[accepted.len() - 7..], [5, 9, 10, 11, 12, 13, 14]);
    alone.fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i10_the_window_of_a_suspected_topic_ends_though_nothing_else_is_sent() {
    let alone = Alone::found_out().await;
    // At 120 s the message is refused for the second time. The next two ends of a connection prove
    // nothing yet. From the third on, each one counts as a refusal, and at 960 s the window is
    // over.
    for minutes in [4, 6, 8, 10, 12, 14] {
        alone.is_tried_after(INTERVAL).await;
        assert_eq!(alone.fixture.waiting(0).2, 0, "after {minutes} min");
    }
    alone.is_tried_after(INTERVAL).await;
    reconnecting_until(&alone.fixture, "given up", || {
        alone.fixture.waiting(0).2 == 1
    })
    .await;
    let dead = alone.fixture.view(0, View::DeadLetters).await;
    let info = dead[0].dead_letter.as_ref().unwrap();
    assert_eq!(info.reason, Reason::SuspectedRefusal);
    assert_eq!(info.attempts, 2 + 4 + 1);
    alone.fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_unstable_connections_make_no_dead_letter_without_other_traffic() {
    let alone = Alone::found_out().await;
    for _ in 0..12 {
        // The connection ends by itself, so the next one is still new when the attempt is due.
        alone.clock.advance(INTERVAL * 3 / 4);
        alone.fixture.sink().cut();
        alone.fixture.is_in(0, "link_down").await;
        alone.is_live_again().await;
        alone.is_tried_after(INTERVAL / 4).await;
    }
    assert_eq!(alone.fixture.waiting(0), (0, 14, 0));
    let deferred = alone.fixture.view(0, View::Deferred).await;
    let info = deferred[0].deferred.as_ref().unwrap();
    assert_eq!(info.attempts, 2, "an outage does not count as an attempt");
    alone.closing.store(false, Ordering::SeqCst);
    alone.passes(INTERVAL);
    alone.comes_to("all of it gets through", (0, 0, 0)).await;
    alone.fixture.ledger_balances(0).await;
}
