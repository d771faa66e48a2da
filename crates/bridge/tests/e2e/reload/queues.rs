//! A queue belongs to its ids, and a reload drops no waiting message unasked (I33).

use std::collections::BTreeSet;

use bridge_testkit::{BindingLedger, RawPublish, wait_for};

use super::editing::{Brokers, By, File};
use super::traffic::Traffic;
use crate::fixture::{TIMEOUT, assert_says, publish};

const RENAME: &str = "rename routes.r routes.new
    routes.new.bindings.out.id: r/out";
/// The partner replaces the cloud.
const NEXT: &str = "sessions.partner.url: PARTNER
    routes.r.bindings.next.session: partner
    routes.r.bindings.out.retired: true";
const REMOVAL: &str = "delete routes.r.bindings.out
    delete sessions.cloud";

#[tokio::test]
async fn i33_a_queue_and_its_pause_follow_two_renames_in_order_also_through_a_kill() {
    let file = File::with_one_route();
    let (brokers, mut bridge, mut traffic) = Brokers::running(&file).await;
    bridge.run("bindings pause r/out").await;
    traffic.send(300).await;
    bridge.until_queued("r", 600).await;
    let file = file.edit(RENAME).edit(
        "rename sessions.plant sessions.hall
         sessions.hall.id: plant
         sessions.hall.client_id: plant
         routes.new.from: { session: hall, topics: [t/#] }",
    );
    traffic
        .during(async || bridge.apply(By::Reload, &file).await)
        .await;
    bridge.until_queued("new", 2 * traffic.sent).await;
    let file = file.edit("rename routes.new routes.newest");
    traffic
        .during(async || bridge.apply(By::Kill, &file).await)
        .await;
    bridge.until_condition("binding_paused", "newest/out").await;
    brokers
        .assert_none_arrived("cloud/t", 0..traffic.sent)
        .await;

    traffic
        .during(async || drop(bridge.run("bindings resume newest/out").await))
        .await;
    brokers.until_complete(&bridge, &traffic).await;
    let (mut events, mut seen) = (brokers.events("cloud/t"), BTreeSet::new());
    events.retain(|number| seen.insert(*number));
    assert!(events.is_sorted(), "{events:?}");
}

#[tokio::test]
async fn i33_dead_letters_follow_a_rename_and_keep_their_binding_in_the_file() {
    let file = File::with_one_route().edit("routes.r.bindings.out.topic: \"{topic[5]}\"");
    let (brokers, mut bridge, mut traffic) = Brokers::running(&file).await;
    traffic.send(10).await;
    // The first fetch of retained messages may bring some of the messages a second time.
    let are_dead = |ledger: &BindingLedger| ledger.dead_letters >= 20;
    bridge
        .until_at(("r", "out"), "dead letters", are_dead)
        .await;
    let retired = File::with_one_route().edit(NEXT);
    bridge.apply(By::Reload, &retired).await;
    bridge.refuses(&retired.edit(REMOVAL), &["r/out"]).await;
    let renamed = retired
        .edit(RENAME)
        .edit("routes.new.bindings.next.id: r/next");
    bridge.apply(By::Kill, &renamed).await;
    bridge.run("dead-letters redrive --route new --yes").await;
    brokers.until_complete(&bridge, &traffic).await;
    bridge.until_condition("removable", "binding new/out").await;
}

#[tokio::test]
async fn i33_routes_that_swap_their_names_do_not_swap_their_backlogs() {
    for by in [By::Force, By::Restart] {
        let first = File::with_one_route().edit(
            "sessions.partner.url: PARTNER
             routes.s.from: { session: plant, topics: [u/#] }
             routes.s.bindings.out.session: partner",
        );
        let (mut brokers, mut bridge, _) = Brokers::running(&first).await;
        let mut traffic = Traffic::to(&brokers.source, &["t", "u"]).await;
        brokers.close_lines().await;
        traffic.send(50).await;
        bridge.until_queued("r", 100).await;
        bridge.until_queued("s", 100).await;
        let file = first.edit(
            "rename routes.r routes.spare
             rename routes.s routes.r
             rename routes.spare routes.s",
        );
        bridge.refuses(&file, &["r/out", "s/out"]).await;
        bridge.apply(by, &file).await;
        brokers.open_lines().await;
        traffic.send(10).await;
        for (queue, binding, right, wrong) in [
            ("r/out@cloud@test", "s/out", "cloud/t", "partner/t"),
            ("s/out@partner@test", "r/out", "partner/u", "cloud/u"),
        ] {
            brokers.until_arrived(&[right], 50..60).await;
            bridge.until_condition("queue_orphaned", queue).await;
            bridge
                .run(&format!("queue reassign {queue} --to {binding} --yes"))
                .await;
            brokers.until_arrived(&[right], 0..60).await;
            brokers.assert_none_arrived(wrong, 0..60).await;
        }
        brokers.until_values("cloud/t", &bridge, &traffic).await;
        brokers.until_values("partner/u", &bridge, &traffic).await;
    }
}

#[tokio::test]
async fn i33_a_lower_max_age_drops_waiting_messages_only_with_force() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, _) = Brokers::with_backlog(&first, 250).await;
    let aged = |age| first.edit(&format!("routes.r.bindings.out.queue.max_age: {age}"));
    let plan = format!("plan {}", bridge.write_as("new.yaml", &aged("1s")));
    wait_for("all messages are too old", TIMEOUT, async || {
        bridge
            .ask(&plan)
            .await
            .out
            .contains("drop 500")
            .then_some(())
    })
    .await;
    bridge.refuses(&aged("1s"), &["drop 500"]).await;
    bridge.apply(By::Reload, &aged("1d")).await;
    bridge.until_queued("r", 500).await;

    bridge.apply(By::Force, &aged("1s")).await;
    brokers.open_lines().await;
    let are_dropped = |ledger: &BindingLedger| ledger.dropped == 500;
    bridge.until_at(("r", "out"), "dropped", are_dropped).await;
}

#[tokio::test]
async fn i33_a_refused_reload_leaves_the_bridge_ready_and_is_applied_when_the_queue_is_empty() {
    let first = File::with_one_route().edit("reload.watch: true");
    let (brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    bridge.run("bindings pause r/out").await;
    let backlog = traffic.send(100).await;
    bridge.until_queued("r", 200).await;
    bridge.apply(By::Reload, &first.edit(NEXT)).await;
    bridge.write(&first.edit(NEXT).edit(REMOVAL));
    bridge.until_condition("reload_rejected", "r/out").await;
    let answer = bridge.get("/readyz").await.unwrap();
    assert_eq!(answer.status, 200, "{}", answer.body);

    bridge.run("bindings resume r/out").await;
    bridge
        .until_no_condition(&["reload_rejected", "retiring", "removable", "queue_orphaned"])
        .await;
    brokers.until_arrived(&["cloud/t"], backlog).await;
    assert_eq!(
        bridge.ask("bindings pause r/out").await.code,
        1,
        "the binding is gone"
    );
}

#[tokio::test]
async fn i33_removed_confirms_only_the_ids_that_it_lists_and_deletes_no_message() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, traffic) = Brokers::with_backlog(&first, 50).await;
    let without = first.edit(NEXT).edit(REMOVAL);
    bridge
        .refuses(&without.edit("removed: [r/other]"), &["r/out"])
        .await;
    bridge
        .apply(By::Reload, &without.edit("removed: [r/out]"))
        .await;
    bridge.until_condition("queue_orphaned", "r/out").await;
    brokers.open_lines().await;
    bridge.apply(By::Reload, &first.edit(NEXT)).await;
    brokers.until_complete(&bridge, &traffic).await;
    brokers.assert_none_arrived("partner/t", 0..50).await;
}

#[tokio::test]
async fn i08_a_value_that_is_cleared_during_a_split_stays_cleared() {
    let first = File::with_one_route();
    let (brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    bridge.run("bindings pause r/out").await;
    traffic.send(100).await;
    bridge.until_queued("r", 200).await;
    let split = first.edit(
        "routes.r.retired: true
         routes.part.from: { session: plant, topics: [t/+] }
         routes.part.bindings.out.session: cloud",
    );
    bridge.apply(By::Reload, &split).await;
    traffic.clear_a_value().await;
    brokers
        .until_arrived(&["cloud/t"], traffic.send(1).await)
        .await;
    bridge.run("bindings resume r/out").await;
    bridge.until_condition("removable", "binding r/out").await;
    brokers.until_complete(&bridge, &traffic).await;
}

#[tokio::test]
async fn i33_steps_that_remember_work_beside_a_retired_binding() {
    for step in ["dedupe: { within: 10m }", "on_change: {}"] {
        let first = File::with_one_route().edit(&format!("routes.r.steps: [{{ {step} }}]"));
        let (brokers, mut bridge, _) = Brokers::running(&first).await;
        bridge.apply(By::Reload, &first.edit(NEXT)).await;
        for number in 0..3 {
            let events = [number, number + 1].map(|it| RawPublish::new("t/event", it.to_string()));
            publish(brokers.source.port(), events).await;
            let is_settled = |it: &BindingLedger| it.delivered >= number + 2 && it.is_drained();
            bridge.until_at(("r", "next"), step, is_settled).await;
        }
        brokers.until_arrived(&["partner/t"], 0..4).await;
        assert_eq!(brokers.events("partner/t"), [0, 1, 2, 3], "{step}");
    }
}

#[tokio::test]
async fn a_retired_binding_does_not_make_its_route_look_silent() {
    let first = File::with_one_route().edit("routes.r.expect_every: 1s");
    let (brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    traffic.send(1).await;
    brokers.until_complete(&bridge, &traffic).await;
    bridge.apply(By::Reload, &first.edit(NEXT)).await;
    // The retired binding has been without a message for longer than the new one.
    let silent = bridge.until_condition("route_silent", "r/next").await;
    assert_eq!(silent["bindings"].as_array().unwrap().len(), 1, "{silent}");

    let last_received =
        async || bridge.api("routes").await.unwrap()["items"][0]["last_received"].clone();
    let before = last_received().await;
    assert!(before.is_string(), "{before}");
    traffic.send(1).await;
    wait_for("a later time", TIMEOUT, async || {
        (last_received().await != before).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_question_about_an_orphaned_queue_counts_its_messages_by_either_name() {
    let first = File::with_one_route();
    let (_brokers, mut bridge, _) = Brokers::with_backlog(&first, 10).await;
    bridge
        .apply(By::Force, &first.edit(NEXT).edit(REMOVAL))
        .await;
    bridge.until_condition("queue_orphaned", "r/out").await;
    for name in ["r/out", "r/out@cloud@test"] {
        for command in ["delete --binding", "queue reassign --to r/next"] {
            let said = bridge.ask(&format!("{command} {name}")).await;
            assert_says(&said.err, &["20 waiting messages"]);
        }
    }
}
