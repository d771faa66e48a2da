//! Messages that are not done soon are written, also while they are in flight (I31).

use bridge_core::QoS;
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, wait_until};

/// A binding with a window of 50 whose destination is connected, but answers nothing.
async fn halted(setup: Setup) -> Fixture {
    let fixture = setup.start();
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture
}

#[tokio::test(start_paused = true)]
async fn i31_the_source_does_not_wait_for_a_destination_that_does_not_answer() {
    for qos in [QoS::AtMostOnce, QoS::AtLeastOnce] {
        let fixture = halted(Setup::new(DeliveryMode::StoreAndForward)).await;
        for _ in 0..5_000 {
            fixture.source.arrive_with("t", |message| message.qos = qos);
        }
        fixture.acknowledges(5_000).await;
        assert_eq!((fixture.depth(0), fixture.sink().held()), (5_000, 50));
        assert_eq!(fixture.binding(0).state, "replaying");
        fixture.sink().policy(|_| SinkReply::Accept);
        fixture.sink().release();
        fixture.waits(0, (0, 0, 0)).await;
        assert_eq!(
            fixture.sink().offers(),
            (0..5_000).collect::<Vec<_>>(),
            "each once"
        );
        assert_eq!(fixture.metric("publish_total", 0, None), 5_000);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i10_a_live_offer_stays_live_when_its_message_is_stored_meanwhile() {
    let fixture = halted(Setup::new(DeliveryMode::StoreAndForward)).await;
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    assert_eq!(fixture.waiting(0), (1, 0, 0));
    assert!(!fixture.binding(0).blocked);
    fixture.sink().refuse_held(0x87);
    fixture.waits(0, (0, 0, 1)).await;
    assert_eq!(
        fixture.metric("publish_total", 0, Some(("outcome", "refused"))),
        1
    );
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i13_a_full_queue_drops_no_message_that_is_in_flight() {
    for (on_full, kept) in [(OnFull::DropNewest, 50..60), (OnFull::DropOldest, 190..200)] {
        let fixture = halted(Setup::new(DeliveryMode::StoreAndForward).queue(60, on_full)).await;
        fixture.source.arrive_many(200, "t");
        fixture.acknowledges(200).await;
        fixture.sink().policy(|_| SinkReply::Accept);
        fixture.sink().release();
        fixture.waits(0, (0, 0, 0)).await;
        assert_eq!(
            fixture.sink().accepted(),
            (0..50).chain(kept).collect::<Vec<_>>()
        );
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i14_a_slow_destination_gets_its_messages_while_the_disk_is_full() {
    let fixture = halted(Setup::new(DeliveryMode::StoreAndForward)).await;
    fixture.store.fail(true);
    fixture.source.arrive_many(200, "t");
    wait_until("a write fails", || fixture.store.failed() > 0).await;
    assert!(fixture.source.acknowledged().is_empty());
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.sink().release();
    fixture.acknowledges(200).await;
    assert_eq!(fixture.sink().offers(), (0..200).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}
