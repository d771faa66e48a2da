//! A real MQTT session on a line that is narrow, or has gaps.

use std::time::Duration;

use bridge_core::{Message, QoS};
use bridge_runtime::{BindingSpec, CatchUpOrder, ConditionType, KeepPolicy};
use bridge_runtime_fixture::wait_until;
use bridge_testkit::{Behaviour, CutMode, RawPacket, ScriptedBroker};
use tokio::time::{Instant, sleep, timeout};

use crate::long_lines::LongLine;

const SECOND: Duration = Duration::from_secs(1);

/// A connected line of 64 kbit/s.
async fn connected(broker: ScriptedBroker, binding: fn(&mut BindingSpec)) -> LongLine {
    let mut world = LongLine::start(broker, |_| {}, binding).await;
    world.line.bandwidth(Some(64_000));
    world.send_backlog(0..0).await;
    world
}

fn accepting() -> ScriptedBroker {
    ScriptedBroker::behaving_in_memory(Behaviour::new())
}

/// Pads the number in the payload to `size` bytes.
fn of_size(size: usize) -> impl FnOnce(&mut Message) {
    move |message| {
        let mut payload = message.payload.to_vec();
        payload.resize(size, b' ');
        message.payload = payload.into();
    }
}

fn numbers(world: &LongLine) -> Vec<u64> {
    let publishes = world.broker.publishes().into_iter();
    publishes
        .map(|it| it.publish.text().trim().parse().unwrap())
        .collect()
}

/// Sends five messages a second.
async fn stream(world: &LongLine, seconds: u32) {
    for _ in 0..5 * seconds {
        world.fixture.source.arrive("t");
        sleep(SECOND / 5).await;
    }
}

fn at_most_once(binding: &mut BindingSpec) {
    binding.qos = Some(QoS::AtMostOnce);
}

#[tokio::test(start_paused = true)]
async fn i40_with_live_first_a_new_message_waits_for_about_a_second() {
    let world = connected(accepting(), |it| {
        it.catch_up.order = CatchUpOrder::LiveFirst;
    })
    .await;
    for _ in 0..2_000 {
        world.fixture.source.arrive_with("t", of_size(1_000));
    }
    // The first messages of this burst were live too.
    sleep(SECOND * 100).await;
    for _ in 0..10 {
        let (live, began) = (world.fixture.source.arrive("t"), Instant::now());
        wait_until("it arrives", || numbers(&world).contains(&live)).await;
        assert!(began.elapsed() < SECOND * 3 / 2, "{:?}", began.elapsed());
    }
    assert!(world.fixture.depth(0) > 500);
}

#[tokio::test(start_paused = true)]
async fn i32_a_large_message_on_a_slow_line_is_no_stalled_destination() {
    let world = connected(accepting(), |_| {}).await;
    for _ in 0..4 {
        world.fixture.source.arrive_with("t", of_size(100_000));
    }
    while world.broker.publish_count() < 4 {
        sleep(SECOND).await;
        let conditions = world.fixture.runtime.overview().check().conditions;
        assert!(
            conditions
                .iter()
                .all(|it| it.kind == ConditionType::CatchingUp),
            "{conditions:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn i32_a_long_transfer_is_named_in_a_condition_also_after_a_quiet_time() {
    let world = connected(accepting(), |_| {}).await;
    let mut conditions = Vec::new();
    for second in 0..615 {
        if second == 600 {
            world.fixture.source.arrive_with("t", of_size(200_000));
        }
        sleep(SECOND).await;
        conditions = world.fixture.runtime.overview().check().conditions;
    }
    assert!(
        (conditions.iter()).any(|it| it.to_string().contains("long transfer")),
        "{conditions:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn qos_0_waits_in_the_queue_during_a_gap_of_the_line_and_none_is_lost() {
    let world = connected(accepting(), at_most_once).await;
    stream(&world, 10).await;
    world.line.stall();
    stream(&world, 15).await;
    assert!(world.fixture.depth(0) >= 60, "{}", world.fixture.depth(0));
    assert!(world.fixture.metric("delivered_total", 0, None) <= 50);
    world.line.resume();
    stream(&world, 10).await;
    world.fixture.ledger_balances(0).await;
    assert_eq!(numbers(&world), (0..175).collect::<Vec<_>>());
    assert_eq!(world.fixture.metric("delivered_total", 0, None), 175);
    assert_eq!(world.broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn i24_qos_0_that_a_dead_line_has_taken_is_unconfirmed_and_not_sent_again() {
    let world = connected(accepting(), at_most_once).await;
    stream(&world, 10).await;
    world.line.cut(CutMode::HalfOpen);
    stream(&world, 50).await;
    world.fixture.ledger_balances(0).await;
    let (arrived, fixture) = (numbers(&world), &world.fixture);
    assert!(arrived.is_sorted_by(|a, b| a < b));
    let delivered = fixture.metric("delivered_total", 0, None);
    let unconfirmed = fixture.metric("dropped_total", 0, Some(("policy", "unconfirmed")));
    assert_eq!(delivered + unconfirmed, 300);
    assert!(
        (delivered..300).contains(&(arrived.len() as u64)) && unconfirmed <= 15,
        "{unconfirmed}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_stop_gets_the_last_messages_of_qos_0_confirmed_at_once() {
    let world = connected(accepting(), at_most_once).await;
    stream(&world, 1).await;
    let (writer, began) = (world.writer.clone(), Instant::now());
    world.fixture.stop().await;
    assert!(began.elapsed() < SECOND, "{:?}", began.elapsed());
    assert_eq!(writer.stats().unconfirmed_qos0, 0);
}

#[tokio::test(start_paused = true)]
async fn i08_a_message_that_expires_while_an_answer_is_overdue_is_not_sent() {
    let world = connected(accepting(), |it| it.queue.max_age = Some(SECOND * 5)).await;
    world.line.stall();
    let written = world.fixture.source.arrive("t");
    sleep(SECOND * 3).await;
    world.fixture.source.arrive_many(3, "t");
    sleep(SECOND * 15).await;
    world.line.resume();
    world.fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(numbers(&world), [written]);
}

#[tokio::test(start_paused = true)]
async fn keys_that_change_faster_than_the_line_carries_them_all_get_their_turn() {
    let bindings: [fn(&mut BindingSpec); 2] = [
        |it| it.queue.keep = KeepPolicy::Newest,
        |it| (it.queue.keep, it.queue.max_entries) = (KeepPolicy::Newest, 1_000),
    ];
    // The lane has all messages of 50 keys in memory, but not those of 700.
    for (binding, keys, size) in [(bindings[0], 50, 1_000), (bindings[1], 700, 60)] {
        let world = connected(accepting(), binding).await;
        for _ in 0..20 {
            for key in 0..keys {
                // Each topic has a retained message and another one.
                (world.fixture.source).arrive_with(&format!("t/{}", key / 2), |it| {
                    it.retain = key % 2 == 1;
                    of_size(size)(it);
                });
            }
            sleep(SECOND * 2).await;
        }
        let mut counts = vec![0; keys];
        for number in numbers(&world) {
            counts[usize::try_from(number).unwrap() % keys] += 1;
        }
        assert!(counts.iter().all(|it| *it >= 3), "{counts:?}");
        world.fixture.waits(0, (0, 0, 0)).await;
        world.fixture.ledger_balances(0).await;
        let last = numbers(&world);
        assert!((19 * keys as u64..20 * keys as u64).all(|it| last.contains(&it)));
    }
}

/// A broker that closes the connection if no complete packet arrives within one and a half keep-alives.
fn enforcing_keep_alive(says_why: bool) -> ScriptedBroker {
    ScriptedBroker::in_memory(move |mut client| async move {
        let limit = SECOND * client.accept(&[]).await.keep_alive.into() * 3 / 2;
        loop {
            match timeout(limit, client.read_packet()).await {
                Ok(Some(RawPacket::Publish(it))) if it.qos > 0 => client.puback(it.id, 0).await,
                Ok(Some(RawPacket::PingReq)) => client.send_packet(&RawPacket::PingResp).await,
                Ok(Some(_)) => {}
                Err(_) if says_why => return client.disconnect(0x8D).await,
                Ok(None) | Err(_) => return client.reset(),
            }
        }
    })
}

#[tokio::test(start_paused = true)]
async fn i36_messages_that_need_longer_than_the_keep_alive_hold_up_no_other_and_the_condition_says_why()
 {
    let bindings: [fn(&mut BindingSpec); 3] = [|_| {}, |_| {}, at_most_once];
    for (says_why, binding) in [true, false, false].into_iter().zip(bindings) {
        let world = connected(enforcing_keep_alive(says_why), binding).await;
        let source = &world.fixture.source;
        source.arrive_with("picture", of_size(2_000_000));
        sleep(SECOND * 150).await;
        for _ in 0..8 {
            source.arrive_with("picture", of_size(2_000_000));
            let (reading, began) = (source.arrive("reading"), Instant::now());
            wait_until("it arrives", || numbers(&world).contains(&reading)).await;
            assert!(began.elapsed() < SECOND);
            sleep(SECOND * 60).await;
        }
        assert_eq!(
            (world.fixture.waiting(0), world.broker.connections()),
            ((0, 9, 0), 3)
        );
        let conditions = world.fixture.runtime.overview().check().conditions;
        let deferred = conditions
            .iter()
            .find(|it| it.kind == ConditionType::MessagesDeferred);
        assert!(deferred.unwrap().to_string().contains("`keep_alive`"));
        // The line is faster now.
        world.line.bandwidth(None);
        sleep(SECOND * 240).await;
        assert_eq!(world.fixture.waiting(0), (0, 0, 0));
    }
}
