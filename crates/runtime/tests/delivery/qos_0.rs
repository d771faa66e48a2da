//! Messages of QoS 0 on a line with a round trip of 100 ms, to a broker that allows 20 unanswered messages.

use std::time::Duration;

use bridge_core::QoS;
use bridge_runtime::{BindingSpec, ConditionType};
use bridge_runtime_fixture::wait_until;
use bridge_testkit::{Behaviour, CutMode, RawProperty, ScriptedBroker};
use tokio::time::sleep;

use crate::long_lines::LongLine;

fn by_default(binding: &mut BindingSpec) {
    binding.qos = None;
    binding.envelope.raises_qos_0 = true;
}

async fn connected(properties: &[RawProperty], binding: fn(&mut BindingSpec)) -> LongLine {
    let behaviour = Behaviour::new().connack(properties.to_vec());
    let mut world = LongLine::start(
        ScriptedBroker::behaving_in_memory(behaviour),
        |_| {},
        binding,
    )
    .await;
    world.send_backlog(0..0).await;
    world
}

async fn stock(binding: fn(&mut BindingSpec)) -> LongLine {
    connected(&[RawProperty::ReceiveMaximum(20)], binding).await
}

async fn stream(world: &LongLine, per_second: u32, seconds: u32) {
    for _ in 0..10 * seconds {
        for _ in 0..per_second / 10 {
            let source = &world.fixture.source;
            source.arrive_with("t", |message| message.qos = QoS::AtMostOnce);
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// The number and the QoS of each message that the broker has got.
fn received(world: &LongLine) -> Vec<(u64, u8)> {
    let all = world.broker.publishes().into_iter().map(|it| it.publish);
    all.map(|it| (it.text().parse().unwrap(), it.qos)).collect()
}

#[tokio::test(start_paused = true)]
async fn i43_a_cut_loses_no_message_of_qos_0() {
    let world = stock(by_default).await;
    stream(&world, 100, 5).await;
    world.line.stall();
    stream(&world, 100, 5).await;
    world.line.cut(CutMode::Reset);
    world.line.resume();
    stream(&world, 100, 20).await;
    wait_until("all", || received(&world).last() == Some(&(2_999, 1))).await;
    let mut all = received(&world);
    all.sort_unstable();
    all.dedup();
    assert_eq!(all, (0..3_000).map(|n| (n, 1)).collect::<Vec<_>>());
    world.fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i43_qos_0_keeps_up_on_a_long_line_and_gets_its_verdicts_back_when_the_load_falls() {
    let own_window = |binding: &mut BindingSpec| {
        by_default(binding);
        binding.max_in_flight = 10.try_into().unwrap();
    };
    let small_queue = |binding: &mut BindingSpec| {
        by_default(binding);
        binding.queue.max_entries = 100;
    };
    for binding in [by_default, own_window, small_queue] {
        let world = stock(binding).await;
        stream(&world, 1_000, 10).await;
        let arrived = received(&world).len();
        assert!(arrived > 9_500, "{arrived} of 10,000 have arrived");
        let conditions = world.fixture.runtime.overview().check().conditions;
        assert!(
            conditions
                .iter()
                .any(|it| it.kind == ConditionType::Qos0Kept)
        );
        stream(&world, 50, 10).await;
        wait_until("all", || received(&world).len() == 10_500).await;
        let all = received(&world);
        assert!(all.iter().map(|(number, _)| *number).eq(0..10_500));
        assert!(all[10_100..].iter().all(|(_, qos)| *qos == 1));
    }
}

#[tokio::test(start_paused = true)]
async fn i43_a_narrow_line_is_no_reason_for_qos_0() {
    let world = connected(&[], by_default).await;
    world.line.bandwidth(Some(16_000));
    stream(&world, 500, 20).await;
    assert!(world.fixture.depth(0) > 1_000);
    assert!(received(&world).iter().all(|(_, qos)| *qos == 1));
}

#[tokio::test(start_paused = true)]
async fn i43_a_broker_with_only_qos_0_gets_qos_0() {
    let world = connected(&[RawProperty::MaximumQos(0)], by_default).await;
    stream(&world, 10, 1).await;
    wait_until("all", || received(&world).len() == 10).await;
    assert!(received(&world).iter().all(|(_, qos)| *qos == 0));
}
