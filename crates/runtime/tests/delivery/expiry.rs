//! Messages that wait too long, and a clock that is corrected meanwhile.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, ClockHistory, ManualClock, Timestamp};
use bridge_runtime::{DeliveryMode, OnExpired, OnFull};
use bridge_runtime_fixture::Setup;

const START: Timestamp = Timestamp::from_millis(1_764_486_000_000);

#[tokio::test(start_paused = true)]
async fn a_clock_that_is_corrected_by_hours_expires_nothing() {
    let clock = Arc::new(ManualClock::new(START));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .start();
    for _ in 0..100 {
        fixture.source.arrive_with("t", |message| {
            message.properties.message_expiry = Some(3_600);
        });
    }
    fixture.acknowledges(100).await;
    clock.advance(Duration::from_secs(5));
    clock.set_wall(START.after(Duration::from_secs(6 * 3_600)));
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted().len(), 100);
    let left = fixture.sink().messages()[0].properties.message_expiry;
    assert_eq!(left, Some(3_595));
}

/// A clock that stands still, and knows these earlier jumps.
#[derive(Debug)]
struct Restarted(Timestamp, ClockHistory);

impl Clock for Restarted {
    fn wall(&self) -> Timestamp {
        self.0
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn history(&self) -> &ClockHistory {
        &self.1
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_after_a_correction_of_the_clock_expires_nothing() {
    let after = |seconds| START.after(Duration::from_secs(seconds));
    let setup = || {
        Setup::new(DeliveryMode::StoreAndForward)
            .adjust(|spec| spec.queue.max_age = Some(Duration::from_secs(3_600)))
    };
    let fixture = setup().clock(&Arc::new(ManualClock::new(START))).start();
    for _ in 0..100 {
        fixture.source.arrive_with("t", |message| {
            message.properties.message_expiry = Some(3_600);
        });
    }
    fixture.acknowledges(100).await;
    let (_, data, _) = fixture.stop().await;

    let history = ClockHistory::new(None);
    for now in [after(5), after(6 * 3_600 + 5)] {
        history.observe(|| (now, Duration::ZERO), || 0);
    }
    let clock = Arc::new(Restarted(after(6 * 3_600 + 60), history));
    let fixture = setup().clock(&clock).data(data).start();
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted().len(), 100);
    let left = fixture.sink().messages()[0].properties.message_expiry;
    assert_eq!(left, Some(3_540), "the time without a bridge counts");
}

#[tokio::test(start_paused = true)]
async fn a_message_older_than_max_age_expires() {
    let hour = Duration::from_secs(3_600);
    let clock = Arc::new(ManualClock::new(START));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(move |spec| {
            spec.queue.max_age = Some(hour);
            spec.on_expired = OnExpired::DeadLetter;
        })
        .clock(&clock)
        .start();
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(2).await;
    clock.advance(hour / 2);
    fixture.source.arrive_many(1, "t");
    fixture.acknowledges(3).await;
    clock.advance(hour * 2 / 3);
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 2)).await;
    assert_eq!(fixture.sink().accepted(), [2]);
    assert_eq!(fixture.sink().messages()[0].properties.message_expiry, None);
}

#[tokio::test(start_paused = true)]
async fn messages_older_than_max_age_make_room_for_new_ones() {
    for on_full in [OnFull::DropNewest, OnFull::Backpressure, OnFull::DropOldest] {
        let clock = Arc::new(ManualClock::new(START));
        let hour = Duration::from_secs(3_600);
        let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(move |spec| {
            spec.queue.max_entries = 3;
            spec.queue.on_full = on_full;
            spec.queue.max_age = Some(hour);
        });
        let fixture = setup.clock(&clock).start();
        fixture.source.arrive_many(3, "t");
        fixture.acknowledges(3).await;
        clock.advance(hour * 2);
        // The destination is away during the whole test.
        fixture.source.arrive_many(3, "t");
        fixture.acknowledges(6).await;
        fixture.sink().connect();
        fixture.waits(0, (0, 0, 0)).await;
        assert_eq!(fixture.sink().accepted(), [3, 4, 5], "{on_full:?}");
        let expired = fixture.metric("dropped_total", 0, Some(("policy", "expired")));
        assert_eq!(expired, 3, "{on_full:?}");
    }
}
