//! Sources with their own limit for deliveries, while dead letters cannot be written (I19, I20).
//!
//! The tests of the memory transport use tokio's paused time, which only advances when all tasks
//! wait. So a round takes microseconds.

mod parts;
mod redis;

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, DeadLetterInfo, DeliveryStore as _, MessageId, MessageStage, Placement, PutTarget,
    Reason, Source, StoredMessage,
};
use bridge_testkit::memory_broker::{MemoryBroker, MemoryBrokerOptions};

use self::parts::{
    NoDeadLetterStore, PausedClock, Reluctant, Running, Unmarked, asking, message, name, outage,
    outage_with_queue,
};

const ROUNDS: u64 = 10_000;
/// The rounds of the gate. Without its owner, the broker would give a message up after three.
const FEW_ROUNDS: u64 = 200;
const STALE_AFTER: Duration = Duration::from_secs(30);
const BUDGET: Duration = Duration::from_secs(60);

fn broker() -> MemoryBroker {
    let options = MemoryBrokerOptions {
        stale_after: STALE_AFTER,
        max_deliveries: NonZeroU32::new(3).unwrap(),
        ..MemoryBrokerOptions::default()
    };
    MemoryBroker::new(options, Arc::new(PausedClock::new()))
}

/// Starts a runtime on the live path from `source` to a destination that refuses all messages.
async fn refused_by_all(source: Arc<dyn Source>, store: &Arc<NoDeadLetterStore>) -> Running {
    let running = Running::start(source, store.clone());
    running.sink.answer_with(0x99);
    while !running.is_live() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    running
}

/// Whether the source still has the message, in flight or waiting, and has not given it up.
fn is_held(broker: &MemoryBroker) -> bool {
    let stats = broker.stats(&name("reader"), &asking("#").filter);
    stats.is_some_and(|s| s.held.entries == 1 && s.dead_letters == 0 && s.owned)
}

/// After the outage: checks that the message has become one acknowledged dead letter, and that
/// nothing else is left.
async fn settles_as_one_dead_letter(broker: &MemoryBroker, running: &Running, attempts: u32) {
    tokio::time::sleep(Duration::from_secs(600)).await;
    let dead = running.dead_letters().await;
    let [dead] = &dead[..] else {
        panic!("{} dead letters", dead.len())
    };
    let info = dead.dead_letter.as_ref().unwrap();
    assert_eq!(info.attempts, attempts, "{info:?}");
    let stats = broker.stats(&name("reader"), &asking("#").filter);
    let stats = stats.unwrap();
    assert_eq!((stats.held.entries, stats.in_flight), (0, 0));
    assert_eq!((stats.dead_letters, stats.discarded), (0, 0));
    assert_eq!((running.open(), running.counted()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn i20_a_dead_letter_that_cannot_be_written_holds_its_message() {
    hold_a_dead_letter(FEW_ROUNDS).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "long suite: it needs minutes of CPU without optimisation"]
async fn i20_a_dead_letter_that_cannot_be_written_holds_its_message_for_10_000_rounds() {
    hold_a_dead_letter(ROUNDS).await;
}

async fn hold_a_dead_letter(rounds: u64) {
    let store = Arc::new(outage());
    let broker = broker();
    let source = Arc::new(broker.source(name("reader"), &[asking("#")]));
    let running = refused_by_all(source, &store).await;
    broker.publish(&name("writer"), message("poison"));
    for round in 0..rounds {
        tokio::time::sleep(STALE_AFTER).await;
        broker.sweep();
        assert!(is_held(&broker), "round {round}");
        assert_eq!(running.open(), 1, "round {round}");
        if round % 100 == 0 {
            assert!(running.counted() <= 1, "round {round}");
        }
    }
    assert!(
        store.failed() >= rounds,
        "each round tries to write the dead letter"
    );
    assert_eq!(
        running.sink.offered(),
        1,
        "the message is not sent again after its verdict"
    );
    store.fail(false);
    settles_as_one_dead_letter(&broker, &running, 1).await;
}

#[tokio::test(start_paused = true)]
async fn i19_redeliveries_reach_no_ceiling_and_leave_no_count_behind() {
    redeliver(FEW_ROUNDS).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "long suite: it needs minutes of CPU without optimisation"]
async fn i19_10_000_redeliveries_reach_no_ceiling_and_leave_no_count_behind() {
    redeliver(ROUNDS).await;
}

async fn redeliver(rounds: u64) {
    let store = Arc::new(outage_with_queue());
    let broker = broker();
    let source = Arc::new(broker.source(name("reader"), &[asking("#")]));
    let running = Running::adjusted(source, store.clone(), |spec| {
        spec.max_attempts = NonZeroU32::MAX;
    });
    running.sink.answer_with(0x97);
    broker.publish(&name("writer"), message("poison"));
    for round in 0..rounds {
        tokio::time::sleep(Duration::from_secs(6)).await;
        assert!(is_held(&broker) && running.open() <= 1, "round {round}");
        running.leave();
        if round % 100 == 0 {
            assert!(running.counted() <= 1, "round {round}");
        }
    }
    tokio::time::sleep(BUDGET).await;
    assert!(running.left() >= rounds, "only {} rounds", running.left());
    running.sink.fail();
    tokio::time::sleep(BUDGET * 20).await;
    assert_eq!(running.counted(), 1);
    // Now the destination gives a verdict, but the dead letter cannot be written.
    running.sink.answer_with(0x99);
    tokio::time::sleep(BUDGET * 100).await;
    assert!(is_held(&broker) && running.open() == 1);
    assert!(running.holds_a_dead_letter());
    store.fail(false);
    let dead = async {
        tokio::time::sleep(BUDGET).await;
        running.dead_letters().await
    };
    let attempts = dead.await[0].dead_letter.as_ref().unwrap().attempts;
    settles_as_one_dead_letter(&broker, &running, attempts).await;
}

#[tokio::test(start_paused = true)]
async fn i20_restarts_in_the_outage_neither_lose_nor_double_the_message() {
    let store = Arc::new(outage());
    let broker = broker();
    let reader = || Arc::new(broker.source(name("reader"), &[asking("#")]));
    let mut running = refused_by_all(reader(), &store).await;
    broker.publish(&name("writer"), message("poison"));
    for restart in 0..20 {
        tokio::time::sleep(BUDGET).await;
        assert!(is_held(&broker), "restart {restart}");
        running.stop().await;
        running = refused_by_all(reader(), &store).await;
    }
    store.fail(false);
    settles_as_one_dead_letter(&broker, &running, 1).await;
}

#[tokio::test(start_paused = true)]
async fn without_an_owner_the_broker_gives_up_a_message_that_the_runtime_still_has() {
    let store = Arc::new(outage());
    let broker = broker();
    let source = broker.source(name("reader"), &[asking("#")]);
    let running = refused_by_all(Arc::new(Unmarked(source)), &store).await;
    broker.publish(&name("writer"), message("poison"));
    tokio::time::sleep(STALE_AFTER * 4).await;
    let dead = broker.dead_letters(&name("reader"), &asking("#").filter);
    assert_eq!((dead.len(), dead[0].failures), (1, 3));
    assert!(
        running.open() > 1,
        "the runtime keeps each redelivery as well"
    );
}

#[tokio::test(start_paused = true)]
async fn without_a_runtime_the_broker_gives_up_the_message_in_the_same_outage() {
    let store = outage();
    let broker = broker();
    let source = broker.source(name("reader"), &[asking("#")]);
    broker.publish(&name("writer"), message("poison"));
    let mut deliveries = 0;
    while let Ok(Some(delivery)) = tokio::time::timeout(BUDGET, source.next()).await {
        deliveries += 1;
        let stored = StoredMessage {
            id: MessageId::new(delivery.received, [deliveries; 10]),
            cause: None,
            original: None,
            exchange: None,
            stage: MessageStage::Ready,
            session: name("reader"),
            received: delivery.received,
            message: delivery.message,
        };
        let info = DeadLetterInfo {
            reason: Reason::DestinationFailed,
            reason_string: None,
            first_refusal: delivery.received,
            last_refusal: delivery.received,
            attempts: 1,
        };
        let there = PutTarget {
            binding: "route/binding@writer@test".parse::<BindingKey>().unwrap(),
            placement: Placement::DeadLetter(info),
        };
        store.put(Arc::new(stored), vec![there]).await.unwrap_err();
        delivery.acknowledge.leave();
    }
    assert_eq!(deliveries, 3);
    let dead = broker.dead_letters(&name("reader"), &asking("#").filter);
    assert_eq!((dead.len(), dead[0].failures), (1, 3));
}

#[tokio::test(start_paused = true)]
async fn i19_no_message_is_taken_until_the_mark_has_succeeded() {
    let broker = broker();
    let source = Reluctant(broker.source(name("reader"), &[asking("#")]), 3.into());
    broker.publish(&name("writer"), message("poison"));
    let running = refused_by_all(Arc::new(source), &Arc::new(outage())).await;
    tokio::time::sleep(BUDGET * 10).await;
    assert!(is_held(&broker) && running.open() == 1);
}
