//! Remedies that change the bridge are followed word for word, under traffic, and no message is lost.
//!
//! `edits` has those of `queue_orphaned`, and `exclusive` that of `queue_unattended`. Most other remedies
//! repair a server or a line, which `chaos` does at the end of each fault.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use bridge_testkit::{
    Behaviour, ClientOptions, PublishReply, RawPublish, ScriptedBroker, wait_for,
};

use super::editing::{Brokers, By, File, Replica};
use super::logins::{Logins, QUOTA_EXCEEDED};
use super::sources::{MOVE, MOVED, check};
use super::traffic::ALLOW_ALL;
use crate::fixture::{TIMEOUT, eventually, publish, run};

/// Only the clients of the test may publish, because they have no login.
const DENY_THE_BRIDGE: &str = "topic readwrite #";

/// Starts a bridge with these further `lines`, and publishes while `steps` run. Afterwards, nothing may
/// be missing, and the `conditions` have to be over.
async fn under_traffic(
    logins: Logins,
    lines: &str,
    conditions: &[&str],
    steps: impl AsyncFnOnce(&mut Brokers, &mut Replica, File),
) {
    let file = File::with_one_route().with_own_logins().edit(lines);
    let (mut brokers, mut bridge, mut traffic) = Brokers::running_with(logins, &file).await;
    traffic
        .during(async || steps(&mut brokers, &mut bridge, file).await)
        .await;
    check(&brokers, &bridge, &mut traffic).await;
    bridge.until_no_condition(conditions).await;
}

/// The check has to leave the login of the running bridge alone.
async fn check_connect(bridge: &Replica, expected: &str) {
    let path = bridge.installation.config_path();
    let said = run(&["check", "--connect", path.to_str().unwrap()], &[], b"").await;
    assert!(said.all().contains(expected), "{}", said.all());
}

async fn a_session_is_down(logins: Logins) {
    let over = [
        "source_down",
        "destination_down",
        "source_loss",
        "client_id_taken",
    ];
    under_traffic(logins, "", &over, async |brokers, bridge, _| {
        brokers.close_lines().await;
        bridge.until_queued("r", 10).await;
        brokers.close_gate().await;
        for kind in ["source_down", "destination_down"] {
            bridge
                .until_advice(kind, &["mqtt-bridge reconnect SESSION"])
                .await;
        }
        check_connect(bridge, "refused").await;
        brokers.gate.accept().await;
        brokers.open_lines().await;
        check_connect(bridge, "--force-login").await;
        bridge.run("reconnect cloud").await;
    })
    .await;
}

async fn a_binding_is_paused(logins: Logins) {
    under_traffic(logins, "", &["binding_paused"], async |_, bridge, _| {
        bridge.run("bindings pause r/out").await;
        bridge
            .until_advice("binding_paused", &["bindings resume ROUTE/BINDING"])
            .await;
        bridge.until_queued("r", 10).await;
        bridge.run("bindings resume r/out").await;
    })
    .await;
}

async fn a_queue_is_full(logins: Logins) {
    let (limit, over) = (
        "routes.r.bindings.out.queue.max_entries",
        ["queue_full", "source_held_up"],
    );
    under_traffic(
        logins,
        &format!("{limit}: 10"),
        &over,
        async |brokers, bridge, file| {
            brokers.close_lines().await;
            bridge
                .until_advice("queue_full", &["raise the limits in `queue`"])
                .await;
            bridge
                .apply(By::Reload, &file.edit(&format!("{limit}: 100000")))
                .await;
            bridge.until_no_condition(&over).await;
            brokers.open_lines().await;
        },
    )
    .await;
}

async fn a_destination_is_slow(logins: Logins) {
    let window = "routes.r.bindings.out.max_in_flight";
    under_traffic(
        logins,
        &format!("{window}: 1"),
        &["queue_growing"],
        async |brokers, bridge, file| {
            brokers.cloud.line.delay(Duration::from_millis(800));
            bridge
                .until_advice("queue_growing", &["raise `max_in_flight`"])
                .await;
            bridge
                .apply(By::Reload, &file.edit(&format!("{window}: 20")))
                .await;
            bridge.until_no_condition(&["queue_growing"]).await;
            brokers.cloud.line.delay(Duration::ZERO);
        },
    )
    .await;
}

async fn a_destination_refuses(logins: Logins) {
    let limit = "routes.r.bindings.out.dead_letters.max_entries";
    let lines = format!(
        "{limit}: 3
         routes.r.bindings.out.dead_letters.on_full: hold
         routes.r.bindings.out.deferred: {{ window: 1s, retry_interval: 1s }}"
    );
    let over = [
        "dead_letters_full",
        "destination_refusing",
        "dead_letters",
        "messages_deferred",
    ];
    under_traffic(logins, &lines, &over, async |brokers, bridge, file| {
        brokers.cloud.broker.reload(DENY_THE_BRIDGE).await;
        bridge
            .until_advice("dead_letters_full", &["raise the limits in `dead_letters`"])
            .await;
        bridge
            .apply(By::Reload, &file.edit(&format!("{limit}: 100000")))
            .await;
        bridge.until_no_condition(&["dead_letters_full"]).await;
        bridge
            .until_advice("destination_refusing", &["access rules", "redrive"])
            .await;
        brokers.cloud.broker.reload(ALLOW_ALL).await;
        bridge
            .until_no_condition(&["destination_refusing", "messages_deferred"])
            .await;
        bridge.until_advice("dead_letters", &["redrive"]).await;
        bridge.run("dead-letters redrive --all --yes").await;
    })
    .await;
}

/// A second destination refuses one message for now, and never takes it. Mosquitto cannot do that.
async fn a_queue_is_blocked(logins: Logins) {
    let behaviour = Behaviour::new().reply(|it| match &*it.publish.topic {
        "t/stuck" => PublishReply::Code(QUOTA_EXCEEDED),
        _ => PublishReply::Code(0),
    });
    let second = ScriptedBroker::behaving(behaviour).await;
    let lines = format!(
        "sessions.second.url: {}
         routes.r.bindings.second.session: second",
        second.url()
    );
    let over = ["queue_blocked", "binding_paused"];
    under_traffic(logins, &lines, &over, async |brokers, bridge, _| {
        publish(brokers.source.port(), [RawPublish::new("t/stuck", "x")]).await;
        bridge
            .until_advice("queue_blocked", &["queue give-up"])
            .await;
        bridge.run("bindings pause r/second").await;
        let entry = wait_for("the message is found", TIMEOUT, async || {
            let found = bridge.json("find t/stuck --state queued").await;
            let all = found["messages"].as_array()?.iter();
            let mut entries = all.filter_map(|it| it["entry"].as_str());
            entries.find(|it| it.contains("second")).map(str::to_owned)
        });
        bridge.run(&format!("queue give-up {}", entry.await)).await;
        bridge.run("bindings resume r/second").await;
        bridge.until_condition("dead_letters", "r/second").await;
        let expected = brokers.events("cloud/t");
        eventually("the other messages arrive", || {
            let all = second.publishes().into_iter().map(|it| it.publish);
            let events = all.filter(|it| it.topic == "t/event");
            let arrived: BTreeSet<u64> = events.map(|it| it.text().parse().unwrap()).collect();
            expected.iter().all(|number| arrived.contains(number))
        })
        .await;
    })
    .await;
}

/// Another client keeps taking over the session of the source, and acknowledges nothing.
async fn a_client_id_is_taken(logins: Logins) {
    let other_client = |name| {
        let options = ClientOptions::new(name).user(name, "secret");
        options.resumed(Duration::from_secs(3_600)).manual_acks()
    };
    under_traffic(logins, "", &["source_down"], async |brokers, bridge, _| {
        let port = brokers.gate.port();
        let take_over = async {
            loop {
                let mut client = other_client("plant").connect(port).await.unwrap();
                client.until_closed(TIMEOUT).await.unwrap();
            }
        };
        // Only some versions of Mosquitto say why they close the connection.
        tokio::select! {
            () = bridge.until_advice("client_id_taken", &["another client id", "another login"]) => {}
            () = bridge.until_advice("connection_unstable", &["give that client a different one"]) => {}
            never = take_over => never,
        }
        let mut renamed = other_client("other").connect(port).await.unwrap();
        bridge.until_ready("full").await;
        renamed.ping().await.unwrap();
    })
    .await;
}

async fn a_file_is_not_in_use(logins: Logins) {
    let over = ["reload_rejected", "reload_waiting"];
    under_traffic(
        logins,
        "reload.watch: true",
        &over,
        async |_, bridge, file| {
            let changed = file.edit("sessions.plant.keep_alive: 29s");
            let path = bridge.write_as("bridge.yaml", &changed);
            bridge
                .until_advice("reload_waiting", &["mqtt-bridge reload"])
                .await;
            bridge.run("reload").await;
            bridge.write(&changed.edit("threads: 3"));
            bridge
                .until_advice("reload_rejected", &["mqtt-bridge plan"])
                .await;
            let needs_restart = 5;
            assert_eq!(
                bridge.ask(&format!("plan {path}")).await.code,
                needs_restart
            );
            bridge.apply(By::Restart, &changed.edit("threads: 3")).await;
        },
    )
    .await;
}

/// The last step of the runbook for a full disk. The operator even takes the newest file for an old one.
async fn the_files_of_the_trail_are_deleted(logins: Logins) {
    under_traffic(logins, "", &[], async |_, bridge, _| {
        let folder = bridge.installation.data_dir().join("trail");
        let file = wait_for("a file of the trail", TIMEOUT, async || {
            let mut all = fs::read_dir(&folder).ok()?.map(|it| it.unwrap().path());
            all.find(|path| path.extension().is_some_and(|it| it == "trail"))
        });
        fs::remove_file(file.await).unwrap();
        wait_for("new messages are found", TIMEOUT, async || {
            let said = bridge.ask("find t/event --state delivered").await;
            said.out.contains("r/out").then_some(())
        })
        .await;
    })
    .await;
}

/// The new session is a copy of the old one, with the same login.
async fn a_move_does_not_end(logins: Logins) {
    let over = ["retiring", "removable", "session_left_behind"];
    under_traffic(logins, "", &over, async |_, bridge, file| {
        let moving = file.edit(MOVE);
        bridge
            .apply(By::Reload, &moving.edit("sessions.new.username: plant"))
            .await;
        bridge
            .until_advice("retiring", &["give the new session another login"])
            .await;
        bridge.apply(By::Reload, &moving).await;
        bridge
            .until_advice("removable", &["delete the retired parts and `moved_from`"])
            .await;
        bridge
            .apply(
                By::Reload,
                &moving.edit(MOVED).edit("delete sessions.plant"),
            )
            .await;
    })
    .await;
}

/// The client id is changed in place, while messages wait for the old one.
async fn a_session_is_left_behind(logins: Logins) {
    let over = ["retiring", "removable", "session_left_behind"];
    under_traffic(logins, "", &over, async |brokers, bridge, file| {
        brokers.close_gate().await;
        let changed = file.edit("sessions.plant.client_id: next");
        bridge.apply(By::Reload, &changed).await;
        bridge
            .until_advice(
                "session_left_behind",
                &["add a session with this client id", "from.moved_from"],
            )
            .await;
        brokers.gate.accept().await;
        let advised = changed.edit(
            "sessions.old.url: GATE
             sessions.old.client_id: plant
             sessions.old.username: plant
             routes.r.from: { session: plant, moved_from: old, topics: [t/#] }",
        );
        bridge.apply(By::Reload, &advised).await;
        bridge
            .until_advice("retiring", &["give the new session another login"])
            .await;
        let other_login = "sessions.plant.username: next";
        bridge.apply(By::Reload, &advised.edit(other_login)).await;
        bridge.until_condition("removable", "source old").await;
        bridge.apply(By::Reload, &changed.edit(other_login)).await;
    })
    .await;
}

/// Each trial runs in the gate at one kind of broker, and in the long suite at the others.
macro_rules! trials {
    ($($trial:ident,)*) => {$(
        mod $trial {
            use super::Logins;

            #[tokio::test]
            async fn where_the_broker_goes_by_the_user_name() {
                super::$trial(Logins::AreClientIds).await;
            }

            #[tokio::test]
            #[ignore = "long suite: the gate has the same at another broker"]
            async fn where_the_broker_allows_one_connection_for_each_login() {
                super::$trial(Logins::NewerWins).await;
                super::$trial(Logins::OlderWins).await;
            }
        }
    )*};
}

trials! {
    a_session_is_down,
    a_binding_is_paused,
    a_queue_is_full,
    a_destination_refuses,
    a_queue_is_blocked,
    a_file_is_not_in_use,
    the_files_of_the_trail_are_deleted,
    a_move_does_not_end,
    a_session_is_left_behind,
}

/// A broker that refuses the newer connection lets nobody take a session over.
#[tokio::test]
#[ignore = "long suite: it waits for several reconnects"]
async fn another_client_gives_up_the_client_id_of_the_bridge() {
    for logins in [Logins::AreClientIds, Logins::NewerWins] {
        a_client_id_is_taken(logins).await;
    }
}

#[tokio::test]
#[ignore = "long suite: it watches a queue grow for seconds"]
async fn a_larger_window_lets_a_slow_destination_catch_up() {
    for logins in [Logins::AreClientIds, Logins::NewerWins] {
        a_destination_is_slow(logins).await;
    }
}

/// The route skips replays and has no bridge bit, so only its events are compared.
#[tokio::test]
async fn a_route_that_cannot_skip_replays_moves_to_a_session_of_its_own() {
    let from = |sessions| {
        format!("routes.r.from: {{ {sessions}, topics: [t/#], retained_replays: skip }}")
    };
    let first = File::with_one_route().with_own_logins();
    let first = first.edit("sessions.plant.protocol: 3.1.1\nsessions.plant.bridge_bit: true");
    let (brokers, mut bridge, mut traffic) =
        Brokers::running_with(Logins::AreClientIds, &first).await;
    traffic.send(10).await;
    let steps = async || {
        let file = first.edit(&from("session: plant"));
        bridge.apply(By::Kill, &file).await;
        bridge
            .until_advice(
                "replays_unrecognised",
                &["its own login and without `bridge_bit`", "from.moved_from"],
            )
            .await;
        let file = file.edit("sessions.new.url: SOURCE\nsessions.new.protocol: 3.1.1");
        bridge
            .apply(
                By::Reload,
                &file.edit(&from("session: new, moved_from: plant")),
            )
            .await;
        bridge.until_condition("removable", "source plant").await;
        let file = file
            .edit(&from("session: new"))
            .edit("delete sessions.plant");
        bridge.apply(By::Reload, &file).await;
    };
    traffic.during(steps).await;
    brokers.until_arrived(&["cloud/t"], 0..traffic.sent).await;
    bridge.until_no_condition(&["replays_unrecognised"]).await;
}
