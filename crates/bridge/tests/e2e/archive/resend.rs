//! `resend`: originals go through the present steps to one binding.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    BindingLedger, MessageCollector, Mosquitto, RawClient, RawPublish, TestConfig, numbered,
    wait_for,
};

use super::{ARCHIVE, order};
use crate::fixture::{
    BridgeBuilder, Fixture, SHORT_DEFERRAL, TIMEOUT, assert_says, publish, values_below,
};

#[cfg(feature = "http")]
#[tokio::test]
async fn after_a_transform_is_corrected_a_resend_delivers_what_the_destination_refused() {
    let (source, app) = (Mosquitto::start().await, HttpApp::start().await);
    app.answer(|_, body| {
        if body.contains("null") {
            "400 Bad Request"
        } else {
            "200 OK"
        }
        .to_owned()
    });
    let builder = BridgeBuilder::from_yaml(&format!(
        "{ARCHIVE}
sessions:
  plant: {{ url: '{}', client_id: bridge }}
  app: {{ url: 'http://127.0.0.1:{}' }}
routes:
  all:
    from: {{ session: plant, topics: ['orders/#'] }}
    steps: [{{ transform: '{{nr: .ordr, temp}}' }}]
    bindings: {{ out: {{ session: app }} }}
",
        source.url(),
        app.port()
    ));
    let bridge = builder.start().await;
    let without_temp = RawPublish::new("orders/old", r#"{"order":3}"#);
    publish(source.port(), [order(1, 90), order(2, 20), without_temp]).await;
    bridge
        .until("all are refused", |it| it.dead_letters == 3)
        .await;
    bridge.replace(".ordr", ".order");
    bridge.run("reload").await;

    // A redrive sends the same results, and offers the resend.
    let redriven = bridge
        .ask("dead-letters redrive --all --yes --wait 20s")
        .await;
    let offer = "mqtt-bridge resend --binding all/out --reason rejected";
    assert_says(
        &redriven.all(),
        &[offer, "the parts that were delivered come again"],
    );
    bridge
        .until("all are refused again", |it| {
            it.dead_letters == 3 && it.is_drained()
        })
        .await;
    let dry_run = bridge
        .run("resend --binding all/out --reason rejected --dry-run")
        .await;
    assert_says(&dry_run, &[r#"{"nr":1,"temp":90}"#]);
    assert_eq!(app.accepted().len(), 0);

    let resent = bridge
        .ask("resend --binding all/out --reason rejected --yes")
        .await;
    assert_says(&resent.all(), &["2 delivered", "1 refused again"]);
    let advice = resent
        .err
        .lines()
        .find_map(|it| it.strip_prefix("  mqtt-bridge "))
        .unwrap();
    bridge.run(&format!("{advice} --yes")).await;
    bridge
        .until("only the new one is left", |it| it.dead_letters == 1)
        .await;
    let mut bodies = app
        .accepted()
        .into_iter()
        .map(|(_, body)| body)
        .collect::<Vec<_>>();
    bodies.sort();
    assert_eq!(bodies, [r#"{"nr":1,"temp":90}"#, r#"{"nr":2,"temp":20}"#]);
    assert_says(
        &bridge.run("find --where .order==1").await,
        &["dead letter", "resent: delivered"],
    );
    assert_says(&bridge.run("actions").await, &["resend"]);
}

async fn status_counts_dead_letters_by_reason_and_forgets_a_reason_that_has_none_left(
    deployment: Deployment,
) {
    let destination = Mosquitto::builder()
        .acl("topic readwrite big/#\n")
        .config_line("max_packet_size 200");
    let builder = Fixture::builder(|config| {
        config
            .route("steps: [{ transform: '.text' }]")
            .binding(SHORT_DEFERRAL)
    });
    let env = builder.deployed(deployment).to(destination).await;
    let large = format!(r#"{{"text":"{}"}}"#, "x".repeat(300));
    let kinds = [
        (12, "denied/1", r#"{"text":"a"}"#),
        (6, "big/1", &large),
        (2, "bad/1", "no JSON"),
    ];
    for (count, topic, payload) in kinds {
        env.publish(vec![RawPublish::new(topic, payload.to_owned()); count])
            .await;
    }
    env.until("all are dead letters", |it| it.dead_letters == 20)
        .await;
    let status = env.ask("status").await.out;
    let status = status.split_whitespace().collect::<Vec<_>>().join(" ");
    for (count, reason) in [
        (12, "not_authorized"),
        (6, "packet_too_large"),
        (2, "step_failed"),
    ] {
        assert_says(&status, &[&format!("{count} all/out {reason}"), "denied/1"]);
        // The condition covers only the dead letters of one replica.
        if deployment == Deployment::Single {
            assert_says(&status, &[&format!("{count} {reason}")]);
        }
    }
    let redriven = env
        .run("dead-letters redrive --reason packet_too_large --dry-run")
        .await;
    assert_says(&redriven, &["no original was kept"]);

    env.run("delete --reason step_failed --yes").await;
    wait_for("the reason is gone", TIMEOUT, async || {
        let status = env.ask("status").await.out;
        (status.contains("not_authorized") && !status.contains("step_failed")).then_some(())
    })
    .await;
}
in_both_deployments!(gate_single: status_counts_dead_letters_by_reason_and_forgets_a_reason_that_has_none_left);

#[tokio::test]
async fn a_resend_to_a_new_binding_reaches_no_other_binding() {
    let env = Fixture::start(|config| config.topics(&["t/#"]).top(ARCHIVE)).await;
    let old = MessageCollector::start(env.destination.port(), "t/#").await;
    env.publish((0..50).map(|number| numbered("t/1", number, 64)))
        .await;
    env.drained(50).await;
    let other = Mosquitto::start().await;
    let new = MessageCollector::start(other.port(), "t/#").await;
    let session = format!(
        "sessions:\n  other: {{ url: '{}', client_id: other }}\n",
        other.url()
    );
    env.installation
        .edit(|text| text.replace("sessions:\n", &session) + "      new: { session: other }\n");
    env.run("reload").await;

    env.run("resend --binding all/new --since 1h --rate 200/s --yes")
        .await;

    new.until(50, TIMEOUT).await;
    old.barrier().await;
    assert_eq!(
        (new.tally().out_of_order(), new.tally().duplicates()),
        (0, 0)
    );
    assert_eq!((old.distinct(), old.tally().duplicates()), (50, 0));
}

#[tokio::test]
async fn a_resend_never_replaces_a_newer_retained_message() {
    let mut env = Fixture::start(|config| config.top(ARCHIVE)).await;
    let value = |text: &'static str| RawPublish::new("state/door", text).retained();
    env.publish([value("old"), value("new")]).await;
    env.drained(2).await;
    for _ in 0..2 {
        env.run("resend --binding out --text old --yes").await;
        assert_eq!(
            values_below(env.destination.port(), "state/").await,
            ["door=new"]
        );
        env.bridge.restart().await;
    }
}

#[tokio::test]
async fn a_resend_leaves_the_state_of_running_steps_alone() {
    let env = Fixture::start(|config| {
        config
            .top(ARCHIVE)
            .route("steps: [{ on_change: { value: .temp } }]")
    })
    .await;
    let mut receiver = env.subscriber().await;
    env.publish([order(1, 20), order(2, 90)]).await;
    env.drained(2).await;
    env.run("resend --binding out --where .order==1 --yes")
        .await;
    // The running step still knows 90.
    env.publish([order(3, 90), order(4, 20)]).await;
    let arrived = receiver.collect(4, TIMEOUT).await.unwrap();
    let expected = [order(1, 20), order(2, 90), order(1, 20), order(4, 20)];
    assert!(
        arrived
            .iter()
            .map(RawPublish::text)
            .eq(expected.iter().map(RawPublish::text)),
        "{arrived:?}"
    );
}

#[tokio::test]
#[ignore = "long suite: it sends 100,000 messages twice"]
async fn a_resend_of_100_000_messages_survives_kills_while_new_messages_flow() {
    const COUNT: u64 = 100_000;
    let broker = || {
        Mosquitto::builder()
            .terse()
            .max_queued_messages(1_000_000)
            .start()
    };
    let (source, destination) = tokio::join!(broker(), broker());
    let config = |it: TestConfig| it.topics(&["old/#", "live/#"]).top(ARCHIVE);
    let mut env = Fixture::builder(config).between(source, destination).await;
    env.publish((0..COUNT).map(|number| numbered("old/1", number, 64)))
        .await;
    let has_all = |it: &BindingLedger| it.delivered >= COUNT && it.is_drained();
    BindingLedger::until(
        &env.bridge,
        ("all", "out"),
        "all is delivered",
        4 * TIMEOUT,
        has_all,
    )
    .await;
    let resent = MessageCollector::start(env.destination.port(), "old/#").await;
    let mut reader = RawClient::connect(env.destination.port(), "live")
        .await
        .unwrap();
    reader.subscribe(&[("live/#", 1)]).await.unwrap();

    env.run("resend --binding out old/# --yes --detach").await;
    for round in 0..3 {
        resent.until((round + 1) * COUNT / 5, 4 * TIMEOUT).await;
        env.publish([RawPublish::new("live/1", round.to_string())])
            .await;
        while reader.recv(TIMEOUT).await.unwrap().text() != round.to_string() {}
        assert!(
            resent.distinct() < COUNT,
            "the new message has waited for the resend"
        );
        env.bridge.kill().await;
        env.bridge.start_again().await;
    }
    resent.until(COUNT, 4 * TIMEOUT).await;
    let again = resent.tally().duplicates();
    assert!(again < COUNT / 3, "{again} came twice");
    println!("{again} came twice");
}

#[tokio::test]
async fn a_dead_letter_that_was_redriven_twice_still_has_its_original() {
    let destination = Mosquitto::builder().config_line("max_packet_size 150");
    let env = Fixture::to(destination, |config| config.top(ARCHIVE)).await;
    let mut receiver = env.subscriber().await;
    let payload = format!(r#"{{"order":1,"note":"{}"}}"#, "x".repeat(200));
    env.publish([RawPublish::new("t", payload)]).await;
    env.until("it is refused", |it| it.dead_letters == 1).await;
    for _ in 0..3 {
        let redriven = env.ask("dead-letters redrive --all --yes --wait 20s").await;
        assert_says(&redriven.all(), &["refused"]);
    }
    env.replace(
        "    bindings:",
        "    steps: [{ transform: '{order}' }]\n    bindings:",
    );
    env.run("reload").await;

    env.run("resend --binding out --state dead_letter --yes")
        .await;

    assert_eq!(
        receiver.recv(TIMEOUT).await.unwrap().text(),
        r#"{"order":1}"#
    );
}

async fn a_resend_that_selects_nothing_or_is_not_confirmed_is_no_success(deployment: Deployment) {
    let env = Fixture::start_in(deployment, |config| config.top(ARCHIVE)).await;
    env.publish([order(4711, 90), order(47110, 90)]).await;
    env.drained(2).await;
    for (selection, expected) in [
        ("other/# --yes", ["exit 1", "the one at the source"]),
        ("--since 1m --until 5m --yes", ["exit 2", "earlier than"]),
        ("all~out~99~9c1f03ab --yes", ["exit 1", "not_found 1"]),
        ("--text 4711", ["exit 2", "Send 2 messages to all/out"]),
    ] {
        let said = env.ask(&format!("resend --binding out {selection}")).await;
        assert_says(&said.all(), &expected);
    }
    assert_eq!(env.drained(2).await.delivered, 2);
}
in_both_deployments!(gate_single: a_resend_that_selects_nothing_or_is_not_confirmed_is_no_success);

#[tokio::test]
async fn a_resend_replaces_no_value_that_its_binding_has_never_seen() {
    let env = Fixture::start(|config| {
        config
            .topics(&["w/#"])
            .top(ARCHIVE)
            .route("direction: both")
    })
    .await;
    let other = "  other:\n    from: { session: plant, topics: [other] }\n    bindings: { out: { session: cloud, topic: copy/w/1 } }\n";
    let value = |topic: &str, text: &'static str| RawPublish::new(topic, text).retained();
    let has = async |prefix: &str, expected: &[&str]| {
        let is_there =
            async || (values_below(env.destination.port(), prefix).await == expected).then_some(());
        wait_for(&format!("{expected:?}"), TIMEOUT, is_there).await;
    };
    env.publish([
        value("w/1", "old"),
        value("w/gone", "old"),
        value("w/gone", ""),
        value("w/kept", "old"),
    ])
    .await;
    has("w/", &["1=old", "kept=old"]).await;
    // The newer value comes from the other side.
    publish(env.destination.port(), [value("w/1", "new")]).await;
    wait_for("it has crossed", TIMEOUT, async || {
        values_below(env.source.port(), "w/")
            .await
            .contains(&"1=new".to_owned())
            .then_some(())
    })
    .await;
    env.run("resend --binding all/out --text old --yes").await;
    assert_eq!(
        values_below(env.destination.port(), "w/").await,
        ["1=new", "kept=old"]
    );

    // A new binding has seen no deletion, and no value of another route.
    let copy = "  copy:\n    from: { session: plant, topics: ['w/#'], retained_replays: skip }\n    bindings: { out: { session: cloud, add_prefix: copy/ } }\n";
    env.installation.edit(|text| format!("{text}{other}{copy}"));
    env.run("reload").await;
    env.publish([value("other", "newest")]).await;
    has("copy/w/", &["1=newest"]).await;
    env.run("resend --binding copy/out --text old --yes").await;
    assert_eq!(
        values_below(env.destination.port(), "copy/w/").await,
        ["1=newest", "kept=old"]
    );
}

#[tokio::test]
#[ignore = "long suite: it resends for 6 s at a fixed rate"]
async fn a_rename_and_a_stop_neither_end_a_resend_nor_repeat_a_message() {
    const COUNT: u64 = 600;
    let mut env = Fixture::start(|config| config.top(ARCHIVE)).await;
    env.publish((0..COUNT).map(|number| numbered("t", number, 64)))
        .await;
    env.drained(COUNT).await;
    let resent = MessageCollector::start(env.destination.port(), "t/#").await;
    env.run("resend --binding out --all --rate 100/s --yes --detach")
        .await;

    resent.until(50, TIMEOUT).await;
    env.replace("      out:\n", "      renamed:\n        id: all/out\n");
    env.run("reload").await;
    resent.until(250, TIMEOUT).await;
    env.bridge.stop().await;
    env.bridge.relaunch();

    resent.until(COUNT, TIMEOUT).await;
    assert_eq!(resent.tally().duplicates(), 0);
}

#[tokio::test]
async fn a_huge_message_does_not_empty_the_archive_and_a_resend_counts_it() {
    let env = Fixture::start(|config| config.top("archive: { max_bytes: 1 MiB }")).await;
    env.publish([order(1, 90)]).await;
    env.drained(1).await;
    // This writes the block of the order, so no other message carries the report of the loss.
    env.run("resend --binding out --all --dry-run").await;
    env.publish([RawPublish::new("t", vec![0; 600_000])]).await;
    env.drained(2).await;
    let said = env.ask("resend --binding out --all --yes").await;
    assert_says(&said.all(), &["exit 1", "1 delivered", "not_archived 1"]);
}

#[tokio::test]
async fn a_route_that_unpacks_gets_only_what_came_in_bundles() {
    let env = Fixture::start(|config| config.topics(&["t/#"]).top(ARCHIVE)).await;
    let routes = "  pack:
    from: { session: cloud, topics: [loose] }
    bindings: { out: { session: plant, topic: t/packed, batch: { topic: bundles, linger: 10ms } } }
  unpack:
    from: { session: own, topics: [bundles], unpack: ['t/#'] }
    bindings: { out: { session: cloud } }
  plain:
    from: { session: own, topics: ['t/#'] }
    bindings: { out: { session: cloud, add_prefix: plain/ } }
";
    let own = format!(
        "sessions:\n  own: {{ url: '{}', client_id: own }}\n",
        env.source.url()
    );
    env.installation
        .edit(|text| text.replace("sessions:\n", &own) + routes);
    env.run("reload").await;
    wait_for("all routes have subscribed", TIMEOUT, async || {
        let status = env.ask("status").await.out;
        (status.matches("subscribed").count() == 3).then_some(())
    })
    .await;
    publish(
        env.destination.port(),
        [RawPublish::new("loose", "in a bundle")],
    )
    .await;
    env.publish([RawPublish::new("t/plain", "by itself")]).await;
    for (route, payload) in [("unpack", "in a bundle"), ("plain", "by itself")] {
        env.until_at((route, "out"), route, |it| it.delivered == 1)
            .await;
        let dry_run = env
            .run(&format!("resend --binding {route}/out --all --dry-run"))
            .await;
        assert_says(&dry_run, &["1 of 1 would be resent", payload]);
    }
}
