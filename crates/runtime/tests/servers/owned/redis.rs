//! The same with a real Redis, in real time.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Backoff, Reason, SystemClock};
use bridge_testkit::systems::{RedisServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::TIMEOUT;
use bridge_testkit::{wait_for, wait_until};
use bridge_transport_kit::{Address, ReceiverSource, SessionSettings, Transport as _};
use bridge_transport_redis::{Redis, RedisOptions};

use crate::owned::parts::{Running, Unmarked, asking, name, outage, outage_with_queue};
use crate::owned::{ROUNDS, refused_by_all};

const PENDING: &str = "XPENDING t reader.reader - + 10";

fn source(redis: &RedisServer, claim_after: Duration) -> ReceiverSource {
    let address = Address {
        host: "127.0.0.1".to_owned(),
        port: redis.port(),
    };
    let mut options: RedisOptions = bridge_config::from_yaml("{}").unwrap();
    options.claim_after = claim_after;
    let settings = SessionSettings {
        backoff: Backoff::try_new(Duration::from_nanos(1), Duration::from_secs(1)).unwrap(),
        ..SessionSettings::new(
            name("reader"),
            &Redis.description().schemes[0],
            address,
            options,
        )
    };
    ReceiverSource::start(
        &Redis,
        settings.into(),
        vec![asking("t").filter],
        Arc::new(SystemClock::new()),
    )
    .unwrap()
}

#[tokio::test]
async fn without_an_owner_redis_gives_up_the_message_and_with_one_it_does_not() {
    let (unowned, owned) = (RedisServer::start().await, RedisServer::start().await);
    let claim_after = Duration::from_millis(100);
    let _first = refused_by_all(
        Arc::new(Unmarked(source(&unowned, claim_after))),
        &Arc::new(outage()),
    )
    .await;
    // This entry is far beyond the limit when the runtime claims it.
    owned.call("XADD t 1 payload poison\nXGROUP CREATE t reader.reader $\nXCLAIM t reader.reader dead 0 1 FORCE RETRYCOUNT 99").await;
    let second = Running::start(
        Arc::new(source(&owned, claim_after)),
        Arc::new(outage_with_queue()),
    );
    unowned.call("XADD t * payload poison").await;
    wait_for("the transport gives up", TIMEOUT, async || {
        (unowned.call("XLEN t:dead").await == 1).then_some(())
    })
    .await;
    wait_until("the runtime has the message", TIMEOUT, || {
        second.open() == 1
    })
    .await;
    assert_eq!(owned.call("XLEN t:dead").await, 0);
    assert_eq!(owned.call(PENDING).await[0][1], "reader");
}

#[tokio::test]
async fn i20_redis_holds_a_message_through_10_000_nacks_and_a_dead_letter_outage() {
    let (redis, store) = (RedisServer::start().await, Arc::new(outage_with_queue()));
    let running = Running::adjusted(
        Arc::new(source(&redis, Duration::from_secs(3))),
        store.clone(),
        |spec| (spec.max_attempts, spec.deferral.window) = (3.try_into().unwrap(), Duration::ZERO),
    );
    running.sink.answer_with(0x97);
    redis.call("XADD t * payload poison").await;
    // The timeout is for a lack of progress, because a busy machine needs longer for all rounds.
    for nacks in (0..=ROUNDS).step_by(1_000) {
        let leaving = async {
            while running.left() < nacks {
                for _ in 0..100 {
                    running.leave();
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
            }
        };
        tokio::time::timeout(TIMEOUT, leaving).await.unwrap();
    }
    running.sink.fail();
    wait_until("the lane counts the attempts", TIMEOUT, || {
        running.counted() == 1
    })
    .await;
    wait_until("the dead letter cannot be written", TIMEOUT, || {
        running.holds_a_dead_letter()
    })
    .await;
    assert_eq!(running.open(), 1);
    assert_eq!(
        redis.call(PENDING).await[0][3],
        1,
        "the entry is pending, and no nack was counted"
    );

    store.fail(false);
    wait_for("the entry is acknowledged", TIMEOUT, async || {
        redis.call(PENDING).await[0].is_null().then_some(())
    })
    .await;
    let dead = running.dead_letters().await;
    let info = dead[0].dead_letter.as_ref().unwrap();
    assert_eq!(
        (dead.len(), info.reason, info.attempts),
        (1, Reason::RetriesExhausted, 3)
    );
    assert_eq!((running.open(), running.counted()), (0, 0));
    assert_eq!(redis.call("XLEN t:dead").await, 0);
}

#[tokio::test]
async fn i19_10_000_redeliveries_by_redis_are_one_message_with_one_counter() {
    let (redis, store) = (RedisServer::start().await, Arc::new(outage_with_queue()));
    // The source claims its own entry again and again, and Redis counts each delivery.
    let source = Arc::new(source(&redis, Duration::ZERO));
    redis.call("XADD t 1 payload poison\nXGROUP CREATE t reader.reader $\nXCLAIM t reader.reader dead 0 1 FORCE").await;
    let running = Running::adjusted(source, store.clone(), |spec| {
        spec.max_attempts = std::num::NonZeroU32::MAX;
    });
    let delivered = async |times| {
        wait_for("Redis delivers the entry again", TIMEOUT, async || {
            redis.call(PENDING).await[0][3]
                .as_u64()
                .filter(|count| *count >= times)
        })
        .await
    };
    // The timeout is for a lack of progress, because a busy machine needs longer for all rounds.
    for times in (0..=ROUNDS).step_by(1_000) {
        delivered(times).await;
    }
    assert_eq!((running.open(), running.counted()), (1, 1));
    running.sink.answer_with(0x99);
    wait_until("the dead letter cannot be written", TIMEOUT, || {
        running.holds_a_dead_letter()
    })
    .await;
    delivered(delivered(0).await + 100).await;
    assert_eq!(running.open(), 1);

    store.fail(false);
    wait_for("the entry is acknowledged", TIMEOUT, async || {
        redis.call(PENDING).await[0].is_null().then_some(())
    })
    .await;
    assert_eq!(
        (
            running.dead_letters().await.len(),
            running.open(),
            running.counted()
        ),
        (1, 0, 0)
    );
    assert_eq!(redis.call("XLEN t:dead").await, 0);
}
