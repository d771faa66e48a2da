//! Sources change while messages wait at their broker (I33).

use std::fs;
use std::process::Command;
use std::time::Duration;

use bridge_testkit::{
    ClientOptions, Mosquitto, Postgres, RawPacket, RawPublish, RawSubAck, ScriptedBroker,
};

use super::editing::{Brokers, By, File, Replica};
use super::logins::Logins;
use super::traffic::Traffic;
use crate::fixture::{BRIDGE, eventually, publish};

pub(super) const MOVE: &str = "sessions.new.url: SOURCE
    routes.r.from: { session: new, moved_from: plant, topics: [t/#] }";
pub(super) const MOVED: &str = "routes.r.from: { session: new, topics: [t/#] }";
/// A second route keeps the session `plant` in use.
const OTHER: &str = "routes.other.from: { session: plant, topics: [u/#] }
    routes.other.bindings.out.session: cloud";

/// Nothing is missing, and new messages arrive once.
pub(super) async fn check(brokers: &Brokers, bridge: &Replica, traffic: &mut Traffic) {
    brokers.until_complete(bridge, traffic).await;
    let numbers = traffic.send(20).await;
    brokers.until_complete(bridge, traffic).await;
    let mut events = brokers.events("cloud/t");
    events.retain(|number| numbers.contains(number));
    assert_eq!(events, numbers.collect::<Vec<_>>());
}

async fn until_moved(bridge: &Replica) {
    bridge.until_condition("removable", "source plant").await;
}

#[tokio::test]
async fn i33_a_route_moves_with_its_backlog_from_a_session_that_stays_busy() {
    for protocol in ["5", "3.1.1\nevery_session.bridge_bit: true"] {
        let first = File::with_one_route().edit(OTHER);
        let first = first.edit(&format!("every_session.protocol: {protocol}"));
        let (mut brokers, mut bridge, _) = Brokers::running(&first).await;
        let mut traffic = Traffic::to(&brokers.source, &["t", "u"]).await;
        brokers.close_gate().await;
        traffic.send(500).await;
        traffic.changing = 2;
        let moved = first.edit(MOVE).edit(MOVED);
        let change = async || {
            bridge.refuses(&moved, &["moved_from: plant"]).await;
            bridge.apply(By::Reload, &first.edit(MOVE)).await;
            bridge.refuses(&moved, &["plant"]).await;
            bridge.apply(By::Reload, &first.edit(MOVE)).await;
            brokers.gate.accept().await;
            until_moved(&bridge).await;
            bridge.apply(By::Reload, &moved).await;
        };
        traffic.during(change).await;
        check(&brokers, &bridge, &mut traffic).await;
        brokers.until_arrived(&["cloud/u"], 0..traffic.sent).await;
    }
}

#[tokio::test]
async fn i33_a_route_is_replaced_only_after_its_move_and_a_restart_says_what_comes_twice() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    brokers.close_gate().await;
    traffic.send(50).await;
    let moving = first.edit(MOVE);
    let replaced = moving.edit(
        "routes.r.retired: true
         routes.part.from: { session: new, moved_from: plant, topics: [t/+] }
         routes.part.bindings.out.session: cloud",
    );
    bridge.apply(By::Reload, &moving).await;
    let words = ["routes r and part would both deliver the backlog of source plant"];
    bridge.refuses(&replaced, &words).await;
    bridge.apply(By::Restart, &replaced).await;
    bridge.until_condition("retiring", "gets it twice").await;

    bridge.apply(By::Restart, &moving).await;
    brokers.gate.accept().await;
    until_moved(&bridge).await;
    bridge.apply(By::Reload, &replaced).await;
    check(&brokers, &bridge, &mut traffic).await;
}

#[tokio::test]
#[ignore = "long suite: a drained session disconnects after ten quiet seconds"]
async fn i33_a_drained_session_disconnects_and_a_revert_connects_it_again() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    let change = async || {
        bridge.apply(By::Reload, &first.edit(MOVE)).await;
        bridge.until_logged("session_closed", 1).await;
    };
    traffic.during(change).await;
    // Nobody is called because the old broker is switched off now.
    brokers.close_gate().await;
    bridge.until_ready("full").await;
    bridge.until_no_condition(&["source_down"]).await;
    let (metrics, old) = (bridge.metrics().await, [("session", "plant")]);
    assert_eq!(metrics.whole("bridge_session_connected", &old), None);
    brokers.gate.accept().await;
    check(&brokers, &bridge, &mut traffic).await;
    assert_eq!(super::connects(&brokers.source, "plant"), 1);

    let back = "routes.r.from: { session: plant, moved_from: new, topics: [t/#] }";
    let revert = async || {
        bridge.apply(By::Reload, &first.edit(MOVE).edit(back)).await;
        bridge.until_condition("removable", "source new").await;
    };
    traffic.during(revert).await;
    check(&brokers, &bridge, &mut traffic).await;
}

/// The old broker sends a message each second, long after its backlog has seemed to end.
#[tokio::test]
#[ignore = "long suite: a drained session disconnects after ten quiet seconds"]
async fn i36_a_drained_session_stays_connected_while_late_messages_come() {
    let old = ScriptedBroker::accepting().await;
    let first = File::with_one_route().edit(&format!("sessions.plant.url: {}", old.url()));
    let (brokers, mut bridge, _) = Brokers::running(&first).await;
    bridge.apply(By::Reload, &first.edit(MOVE)).await;
    until_moved(&bridge).await;
    let mut pace = tokio::time::interval(Duration::from_secs(1));
    for id in 1..=15 {
        pace.tick().await;
        let late = RawPublish::new("t/event", id.to_string()).id(id);
        old.send_packet_to_all(&RawPacket::Publish(late)).await;
    }
    brokers.until_arrived(&["cloud/t"], 1..16).await;
    bridge.until_logged("session_closed", 1).await;
}

/// The old broker is another one, so only the old session can bring the late messages.
#[tokio::test]
async fn i36_a_moved_route_takes_a_backlog_that_comes_after_its_guessed_end() {
    let old = Mosquitto::start().await;
    let first = File::with_one_route().edit(&format!(
        "sessions.old.url: {}
         routes.other.from: {{ session: old, topics: [t/#] }}
         routes.other.bindings.out: {{ session: cloud, topic: 'other/{{topic}}' }}",
        old.url()
    ));
    let (brokers, mut bridge, _) = Brokers::running(&first).await;
    let moved = first.edit("routes.r.from: { session: plant, moved_from: old, topics: [t/#] }");
    bridge.apply(By::Reload, &moved).await;
    bridge.until_condition("removable", "a guess").await;
    let late = Traffic::to(&old, &["t"]).await.send(50).await;
    brokers.until_arrived(&["cloud/t"], late).await;
}

#[tokio::test]
async fn i33_a_kill_in_the_middle_of_a_move_loses_nothing() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    brokers.close_gate().await;
    traffic.send(500).await;
    bridge.apply(By::Reload, &first.edit(MOVE)).await;
    brokers.gate.delay(Duration::from_millis(20));
    brokers.gate.accept().await;
    brokers.until_subscribed("plant", "t/#", false).await;
    traffic.send(3).await;
    traffic.changing = 1;
    let change = async || {
        bridge.apply(By::Kill, &first.edit(MOVE)).await;
        until_moved(&bridge).await;
    };
    traffic.during(change).await;
    check(&brokers, &bridge, &mut traffic).await;
}

#[tokio::test]
async fn i33_the_old_session_stays_subscribed_until_the_new_one_can_connect() {
    for mode in ["persistent", "ephemeral"] {
        let first = File::with_one_route().edit("sessions.plant.url: SOURCE");
        let first = first.edit(&format!("every_session.session_mode: {mode}"));
        let (mut brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
        brokers.close_gate().await;
        let file = first.edit(MOVE).edit("sessions.new.url: GATE");
        traffic
            .during(async || bridge.apply(By::Reload, &file).await)
            .await;
        bridge.until_condition("retiring", "source plant").await;
        check(&brokers, &bridge, &mut traffic).await;
        brokers.gate.accept().await;
        traffic.during(async || until_moved(&bridge).await).await;
        check(&brokers, &bridge, &mut traffic).await;
    }
}

#[tokio::test]
async fn i08_a_value_that_is_cleared_during_a_move_stays_cleared() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    brokers.close_gate().await;
    traffic.send(100).await;
    // Unsubscribe for the old session, so that its backlog is sure to end with old values.
    let options = ClientOptions::new("plant").resumed(Duration::from_secs(3600));
    let old = options.manual_acks().connect(brokers.source.port()).await;
    assert_eq!(old.unwrap().unsubscribe(&["t/#"]).await.unwrap(), [0]);
    bridge.apply(By::Reload, &first.edit(MOVE)).await;
    brokers.until_subscribed("new", "t/#", true).await;
    traffic.clear_a_value().await;
    brokers
        .until_arrived(&["cloud/t"], traffic.send(1).await)
        .await;
    brokers.gate.accept().await;
    until_moved(&bridge).await;
    brokers.until_complete(&bridge, &traffic).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i33_a_start_without_the_database_drops_nothing_of_a_route_that_moves() {
    let mut database = Postgres::start().await;
    let first = File::with_one_route().edit(OTHER).shared(&database);
    let first = first.edit("delete every_session");
    let (brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
    bridge.stop().await;
    database.stop().await;
    traffic.send(200).await;
    bridge.start_with(&first.edit(MOVE)).await;
    let has_connected = || super::connects(&brokers.source, "new") > 0;
    eventually("the new session connects", has_connected).await;
    database.restart().await;
    until_moved(&bridge).await;
    check(&brokers, &bridge, &mut traffic).await;
}

#[tokio::test]
async fn i33_a_session_that_becomes_ephemeral_gets_what_waited_for_it() {
    for by in [By::Reload, By::Restart] {
        let first = File::with_one_route();
        let (mut brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
        brokers.close_gate().await;
        traffic.send(300).await;
        bridge
            .apply(by, &first.edit("sessions.plant.session_mode: ephemeral"))
            .await;
        brokers.gate.accept().await;
        brokers.until_complete(&bridge, &traffic).await;
    }
}

#[tokio::test]
async fn i33_a_new_client_id_loses_nothing_where_the_broker_goes_by_the_user_name() {
    let brokers = Brokers::with_logins(Logins::AreClientIds).await;
    let first = File::with_one_route().with_own_logins();
    let mut bridge = brokers.replica(&first).await;
    bridge.until_ready("full").await;
    let mut traffic = Traffic::to(&brokers.source, &["t"]).await;
    traffic.send(300).await;
    let file = first.edit("sessions.plant.client_id: next");
    let change = async || {
        bridge.apply(By::Reload, &file).await;
        bridge.until_condition("session_left_behind", "plant").await;
    };
    traffic.during(change).await;
    check(&brokers, &bridge, &mut traffic).await;
    bridge
        .apply(By::Reload, &file.edit("removed: [plant]"))
        .await;
    bridge
        .until_no_condition(&["session_left_behind", "client_id_taken"])
        .await;
}

/// The broker takes both sessions for one. The test tries the move all the same, and then follows
/// the advice of the book.
#[tokio::test]
async fn i33_a_move_loses_nothing_where_the_broker_goes_by_the_user_name() {
    for protocol in ["5", "3.1.1\nevery_session.bridge_bit: true"] {
        move_with_one_login(protocol).await;
    }
}

async fn move_with_one_login(protocol: &str) {
    let brokers = Brokers::with_logins(Logins::AreClientIds).await;
    let first = File::with_one_route().with_own_logins().edit(&format!(
        "sessions.plant.url: SOURCE
         sessions.plant.username: bridge
         every_session.protocol: {protocol}"
    ));
    let mut bridge = brokers.replica(&first).await;
    bridge.until_ready("full").await;
    let mut traffic = Traffic::to(&brokers.source, &["t"]).await;
    let moving = first.edit(MOVE).edit("sessions.new.username: bridge");
    let path = bridge.write_as("moving.yaml", &moving);
    let said = Command::new(BRIDGE)
        .args(["check", "--config", &path])
        .output()
        .unwrap();
    let said = String::from_utf8([said.stdout, said.stderr].concat()).unwrap();
    assert!(said.contains("the same login at the same broker"), "{said}");

    let corrected = first.edit("sessions.plant.client_id: next\nremoved: [plant, new]");
    let change = async || {
        bridge.apply(By::Reload, &moving).await;
        let has_turns = || super::connects(&brokers.source, "bridge") > 4;
        eventually("the sessions take turns", has_turns).await;
        bridge.until_condition("retiring", "another login").await;
        bridge.apply(By::Reload, &corrected).await;
        bridge.until_ready("full").await;
        bridge.run("resync r").await;
    };
    traffic.during(change).await;
    check(&brokers, &bridge, &mut traffic).await;
}

#[tokio::test]
async fn i33_a_copy_of_the_data_folder_with_other_ids_leaves_production_alone() {
    let first = File::with_one_route();
    let (mut brokers, mut production, mut traffic) = Brokers::with_backlog(&first, 50).await;
    production.stop().await;
    let file = first.edit(
        "bridge.id: staging
         sessions.plant.client_id: staging
         sessions.cloud.client_id: staging-up
         sessions.cloud.url: PARTNER",
    );
    let mut staging = brokers.replica(&file).await;
    staging.stop().await;
    let folders = [&production, &staging].map(|it| it.installation.data_dir());
    fs::remove_dir_all(&folders[1]).unwrap();
    assert!(
        Command::new("cp")
            .arg("-a")
            .args(folders)
            .status()
            .unwrap()
            .success()
    );
    let connects = super::connects(&brokers.source, "plant");
    brokers.open_lines().await;
    staging.start_with(&file).await;
    staging.until_ready("full").await;
    staging
        .until_condition("queue_orphaned", "r/out@cloud@test")
        .await;
    brokers
        .until_arrived(&["partner/t"], traffic.send(150).await)
        .await;
    brokers.assert_none_arrived("partner/t", 0..50).await;
    assert_eq!(super::connects(&brokers.source, "plant"), connects);

    production.start_with(&first).await;
    check(&brokers, &production, &mut traffic).await;
}

#[tokio::test]
async fn i33_a_dropped_filter_is_unsubscribed_and_its_unrouted_backlog_is_a_condition() {
    let file = File::with_one_route();
    let first = file.edit("routes.r.from: { session: plant, topics: [t/#, u/#] }");
    let (brokers, mut bridge, _) = Brokers::running(&first).await;
    let mut traffic = Traffic::to(&brokers.source, &["u", "t"]).await;
    bridge.stop().await;
    traffic.send(100).await;
    bridge.start_with(&file).await;
    brokers.until_subscribed("plant", "u/#", false).await;
    bridge.until_condition("messages_unrouted", "plant").await;
    check(&brokers, &bridge, &mut traffic).await;
    brokers
        .assert_none_arrived("cloud/u", 0..traffic.sent)
        .await;
}

#[tokio::test]
async fn i33_a_retired_route_takes_the_backlog_that_its_narrower_successor_does_not() {
    let first = File::with_one_route().edit("routes.r.from: { session: plant, topics: [+/#] }");
    let (mut brokers, mut bridge, _) = Brokers::running(&first).await;
    let mut traffic = Traffic::to(&brokers.source, &["u", "t"]).await;
    brokers.close_gate().await;
    let backlog = traffic.send(200).await;
    let file = first.edit(
        "routes.r.retired: true
         routes.part.from: { session: plant, topics: [t/#, v/#], except: [v/event] }
         routes.part.bindings.out.session: cloud",
    );
    let change = async || {
        bridge.apply(By::Reload, &file).await;
        brokers.gate.accept().await;
        bridge.until_condition("removable", "binding r/out").await;
        bridge
            .apply(By::Reload, &file.edit("delete routes.r"))
            .await;
    };
    traffic.during(change).await;
    // The file says that this message is dropped, so it is no condition.
    publish(brokers.source.port(), [RawPublish::new("v/event", "0")]).await;
    check(&brokers, &bridge, &mut traffic).await;
    brokers.until_arrived(&["cloud/u"], backlog).await;
    bridge.until_no_condition(&["messages_unrouted"]).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i33_a_replica_with_an_empty_data_folder_ends_the_filters_of_its_predecessor() {
    let (folder, database) = (tempfile::tempdir().unwrap(), Postgres::start().await);
    let lease = format!(
        "lease: {{ store: file, path: \"{}/bridge.lease\" }}
         every_session.session_mode: exclusive",
        folder.path().display()
    );
    let file = File::with_one_route();
    for file in [file.edit(&lease), file.shared(&database)] {
        let first = file.edit("routes.r.from: { session: plant, topics: [t/+] }");
        let (brokers, mut bridge, mut traffic) = Brokers::running(&first).await;
        let change = async || {
            bridge.apply(By::Replacement, &file).await;
            brokers.until_subscribed("plant", "t/+", false).await;
        };
        traffic.during(change).await;
        check(&brokers, &bridge, &mut traffic).await;
    }
}

#[tokio::test]
async fn i33_a_source_whose_broker_refuses_to_unsubscribe_is_not_removable() {
    const NOT_AUTHORIZED: u8 = 0x87;
    let strict = ScriptedBroker::start(|mut client| async move {
        client.accept(&[]).await;
        while let Some(packet) = client.read_packet().await {
            let ack = |id, codes| RawSubAck {
                id,
                properties: Vec::new(),
                codes,
            };
            let answer = match packet {
                RawPacket::Subscribe(it) => {
                    RawPacket::SubAck(ack(it.id, vec![1; it.filters.len()]))
                }
                RawPacket::Unsubscribe(it) => {
                    RawPacket::UnsubAck(ack(it.id, vec![NOT_AUTHORIZED; it.filters.len()]))
                }
                RawPacket::PingReq => RawPacket::PingResp,
                _ => continue,
            };
            client.send_packet(&answer).await;
        }
    })
    .await;
    let first = File::with_one_route().edit(&format!(
        "sessions.strict.url: {}
         routes.s.from: {{ session: strict, topics: [u/#] }}
         routes.s.bindings.out.session: cloud",
        strict.url()
    ));
    let (mut brokers, mut bridge, _) = Brokers::running(&first).await;
    brokers.close_gate().await;
    bridge
        .apply(By::Reload, &first.edit(MOVE).edit("routes.s.retired: true"))
        .await;
    bridge.until_logged("leftover_subscription_kept", 1).await;
    // The other source begins only now, so there was time enough for a drain.
    brokers.gate.accept().await;
    until_moved(&bridge).await;
    bridge.until_condition("retiring", "source strict").await;
}
