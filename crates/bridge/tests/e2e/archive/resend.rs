//! `resend`: originals go through the present steps to one binding.

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    BindingLedger, Installation, MessageCollector, Mosquitto, RawClient, RawPublish, TestConfig,
    numbered, wait_for,
};

use super::{ARCHIVE, assert_says, command, order, output};
use crate::fixture::{BRIDGE, Line, TIMEOUT, publish, until, values_below};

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
    let installation = Installation::with(|monitor| {
        format!(
            "bridge: {{ id: test }}
data_dir: data
{ARCHIVE}
monitor: {{ listen: '127.0.0.1:{monitor}' }}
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
        )
    });
    let bridge = installation.bridge(BRIDGE).start().await;
    let without_temp = RawPublish::new("orders/old", r#"{"order":3}"#);
    publish(source.port(), [order(1, 90), order(2, 20), without_temp]).await;
    until(&bridge, "all are refused", |it| it.dead_letters == 3).await;
    installation.edit(|text| text.replace(".ordr", ".order"));
    output(&installation, "reload").await;

    // A redrive sends the same results, and offers the resend.
    let redriven = command(
        &installation,
        &["dead-letters", "redrive", "--all", "--yes", "--wait", "20s"],
    )
    .await;
    let offer = "mqtt-bridge resend --binding all/out --reason rejected";
    assert_says(
        &redriven.all(),
        &[offer, "the parts that were delivered come again"],
    );
    until(&bridge, "all are refused again", |it| {
        it.dead_letters == 3 && it.is_drained()
    })
    .await;
    let dry_run = output(
        &installation,
        "resend --binding all/out --reason rejected --dry-run",
    )
    .await;
    assert_says(&dry_run, &[r#"{"nr":1,"temp":90}"#]);
    assert_eq!(app.accepted().len(), 0);

    let resent = command(
        &installation,
        &[
            "resend",
            "--binding",
            "all/out",
            "--reason",
            "rejected",
            "--yes",
        ],
    )
    .await;
    assert_says(&resent.all(), &["2 delivered", "1 refused again"]);
    let advice = resent
        .err
        .lines()
        .find_map(|it| it.strip_prefix("  mqtt-bridge "))
        .unwrap();
    output(&installation, &format!("{advice} --yes")).await;
    until(&bridge, "only the new one is left", |it| {
        it.dead_letters == 1
    })
    .await;
    let mut bodies = app
        .accepted()
        .into_iter()
        .map(|(_, body)| body)
        .collect::<Vec<_>>();
    bodies.sort();
    assert_eq!(bodies, [r#"{"nr":1,"temp":90}"#, r#"{"nr":2,"temp":20}"#]);
    assert_says(
        &output(&installation, "find --where .order==1").await,
        &["dead letter", "resent: delivered"],
    );
    assert_says(&output(&installation, "actions").await, &["resend"]);
}

#[tokio::test]
async fn status_counts_dead_letters_by_reason_and_forgets_a_reason_that_has_none_left() {
    let destination = Mosquitto::builder()
        .acl("topic readwrite big/#\n")
        .config_line("max_packet_size 200");
    let (source, destination) = tokio::join!(Mosquitto::start(), destination.start());
    let line = Line::between(source, destination, |config| {
        config
            .route("steps: [{ transform: '.text' }]")
            .binding("deferred: { window: 1s, retry_interval: 1s }")
    })
    .await;
    let large = format!(r#"{{"text":"{}"}}"#, "x".repeat(300));
    let kinds = [
        (12, "denied/1", r#"{"text":"a"}"#),
        (6, "big/1", &large),
        (2, "bad/1", "no JSON"),
    ];
    for (count, topic, payload) in kinds {
        line.publish(vec![RawPublish::new(topic, payload.to_owned()); count])
            .await;
    }
    until(&line.bridge, "all are dead letters", |it| {
        it.dead_letters == 20
    })
    .await;
    let status = command(&line.installation, &["status"]).await.out;
    assert_says(
        &status,
        &[
            "12 not_authorized",
            "6 packet_too_large",
            "2 step_failed",
            "denied/1",
        ],
    );
    let redriven = output(
        &line.installation,
        "dead-letters redrive --reason packet_too_large --dry-run",
    )
    .await;
    assert_says(&redriven, &["no original was kept"]);

    output(&line.installation, "delete --reason step_failed --yes").await;
    wait_for("the reason is gone", TIMEOUT, async || {
        let status = command(&line.installation, &["status"]).await.out;
        (status.contains("not_authorized") && !status.contains("step_failed")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_resend_to_a_new_binding_reaches_no_other_binding() {
    let line = Line::start(|config| config.topics(&["t/#"]).top(ARCHIVE)).await;
    let old = MessageCollector::start(line.destination.port(), "t/#").await;
    line.publish((0..50).map(|number| numbered("t/1", number, 64)))
        .await;
    line.drained(50).await;
    let other = Mosquitto::start().await;
    let new = MessageCollector::start(other.port(), "t/#").await;
    let session = format!(
        "sessions:\n  other: {{ url: '{}', client_id: other }}\n",
        other.url()
    );
    (line.installation)
        .edit(|text| text.replace("sessions:\n", &session) + "      new: { session: other }\n");
    output(&line.installation, "reload").await;

    output(
        &line.installation,
        "resend --binding all/new --since 1h --rate 200/s --yes",
    )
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
    let mut line = Line::start(|config| config.top(ARCHIVE)).await;
    let value = |text: &'static str| RawPublish::new("state/door", text).retained();
    line.publish([value("old"), value("new")]).await;
    line.drained(2).await;
    for _ in 0..2 {
        output(&line.installation, "resend --binding out --text old --yes").await;
        assert_eq!(
            values_below(line.destination.port(), "state/").await,
            ["door=new"]
        );
        line.bridge.sigterm();
        line.bridge.wait().await;
        line.bridge.relaunch();
        line.bridge.ready().await;
    }
}

#[tokio::test]
async fn a_resend_leaves_the_state_of_live_steps_alone() {
    let line = Line::start(|config| {
        config
            .top(ARCHIVE)
            .route("steps: [{ on_change: { value: .temp } }]")
    })
    .await;
    let mut receiver = line.subscriber().await;
    line.publish([order(1, 20), order(2, 90)]).await;
    line.drained(2).await;
    output(
        &line.installation,
        "resend --binding out --where .order==1 --yes",
    )
    .await;
    // The live step still knows 90.
    line.publish([order(3, 90), order(4, 20)]).await;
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
async fn a_resend_of_100_000_messages_survives_kills_while_live_messages_flow() {
    const COUNT: u64 = 100_000;
    let broker = || {
        Mosquitto::builder()
            .terse()
            .max_queued_messages(1_000_000)
            .start()
    };
    let (source, destination) = tokio::join!(broker(), broker());
    let config = |it: TestConfig| it.topics(&["old/#", "live/#"]).top(ARCHIVE);
    let mut line = Line::between(source, destination, config).await;
    line.publish((0..COUNT).map(|number| numbered("old/1", number, 64)))
        .await;
    let has_all = |it: &BindingLedger| it.delivered >= COUNT && it.is_drained();
    BindingLedger::until(
        &line.bridge,
        ("all", "out"),
        "all is delivered",
        4 * TIMEOUT,
        has_all,
    )
    .await;
    let resent = MessageCollector::start(line.destination.port(), "old/#").await;
    let mut reader = RawClient::connect(line.destination.port(), "live")
        .await
        .unwrap();
    reader.subscribe(&[("live/#", 1)]).await.unwrap();

    output(
        &line.installation,
        "resend --binding out old/# --yes --detach",
    )
    .await;
    for round in 0..3 {
        resent.until((round + 1) * COUNT / 5, 4 * TIMEOUT).await;
        line.publish([RawPublish::new("live/1", round.to_string())])
            .await;
        while reader.recv(TIMEOUT).await.unwrap().text() != round.to_string() {}
        assert!(
            resent.distinct() < COUNT,
            "the live message has waited for the resend"
        );
        line.bridge.kill().await;
        line.bridge.relaunch();
        line.bridge.ready().await;
    }
    resent.until(COUNT, 4 * TIMEOUT).await;
    let again = resent.tally().duplicates();
    assert!(again < COUNT / 3, "{again} came twice");
    println!("{again} came twice");
}

#[tokio::test]
async fn a_dead_letter_that_was_redriven_twice_still_has_its_original() {
    let destination = Mosquitto::builder().config_line("max_packet_size 150");
    let (source, destination) = tokio::join!(Mosquitto::start(), destination.start());
    let line = Line::between(source, destination, |config| config.top(ARCHIVE)).await;
    let mut receiver = line.subscriber().await;
    let payload = format!(r#"{{"order":1,"note":"{}"}}"#, "x".repeat(200));
    line.publish([RawPublish::new("t", payload)]).await;
    until(&line.bridge, "it is refused", |it| it.dead_letters == 1).await;
    for _ in 0..3 {
        let redriven = command(
            &line.installation,
            &["dead-letters", "redrive", "--all", "--yes", "--wait", "20s"],
        )
        .await;
        assert_says(&redriven.all(), &["refused"]);
    }
    (line.installation).edit(|text| {
        text.replace(
            "    bindings:",
            "    steps: [{ transform: '{order}' }]\n    bindings:",
        )
    });
    output(&line.installation, "reload").await;

    output(
        &line.installation,
        "resend --binding out --state dead_letter --yes",
    )
    .await;

    assert_eq!(
        receiver.recv(TIMEOUT).await.unwrap().text(),
        r#"{"order":1}"#
    );
}

#[tokio::test]
async fn a_resend_that_selects_nothing_or_is_not_confirmed_is_no_success() {
    let line = Line::start(|config| config.top(ARCHIVE)).await;
    line.publish([order(4711, 90), order(47110, 90)]).await;
    line.drained(2).await;
    for (selection, expected) in [
        ("other/# --yes", ["exit 1", "the one at the source"]),
        ("--since 1m --until 5m --yes", ["exit 2", "earlier than"]),
        ("all~out~99 --yes", ["exit 1", "not_found 1"]),
        ("--text 4711", ["exit 2", "Send 2 messages to all/out"]),
    ] {
        let args: Vec<_> = ["resend", "--binding", "out"]
            .into_iter()
            .chain(selection.split(' '))
            .collect();
        assert_says(&command(&line.installation, &args).await.all(), &expected);
    }
    assert_eq!(line.drained(2).await.delivered, 2);
}

#[tokio::test]
async fn a_resend_replaces_no_value_that_its_binding_has_never_seen() {
    let line = Line::start(|config| {
        config
            .topics(&["w/#"])
            .top(ARCHIVE)
            .route("direction: both")
    })
    .await;
    let other = "  other:\n    from: { session: plant, topics: [other] }\n    bindings: { out: { session: cloud, topic: copy/w/1 } }\n";
    let value = |topic: &str, text: &'static str| RawPublish::new(topic, text).retained();
    let has = async |prefix: &str, expected: &[&str]| {
        let is_there = async || {
            (values_below(line.destination.port(), prefix).await == expected).then_some(())
        };
        wait_for(&format!("{expected:?}"), TIMEOUT, is_there).await;
    };
    line.publish([
        value("w/1", "old"),
        value("w/gone", "old"),
        value("w/gone", ""),
        value("w/kept", "old"),
    ])
    .await;
    has("w/", &["1=old", "kept=old"]).await;
    // The newer value comes from the other side.
    publish(line.destination.port(), [value("w/1", "new")]).await;
    wait_for("it has crossed", TIMEOUT, async || {
        values_below(line.source.port(), "w/")
            .await
            .contains(&"1=new".to_owned())
            .then_some(())
    })
    .await;
    output(
        &line.installation,
        "resend --binding all/out --text old --yes",
    )
    .await;
    assert_eq!(
        values_below(line.destination.port(), "w/").await,
        ["1=new", "kept=old"]
    );

    // A new binding has seen no deletion, and no value of another route.
    let copy = "  copy:\n    from: { session: plant, topics: ['w/#'], retained_replays: skip }\n    bindings: { out: { session: cloud, add_prefix: copy/ } }\n";
    line.installation
        .edit(|text| format!("{text}{other}{copy}"));
    output(&line.installation, "reload").await;
    line.publish([value("other", "newest")]).await;
    has("copy/w/", &["1=newest"]).await;
    output(
        &line.installation,
        "resend --binding copy/out --text old --yes",
    )
    .await;
    assert_eq!(
        values_below(line.destination.port(), "copy/w/").await,
        ["1=newest", "kept=old"]
    );
}

#[tokio::test]
#[ignore = "long suite: it resends for 6 s at a fixed rate"]
async fn a_rename_and_a_stop_neither_end_a_resend_nor_repeat_a_message() {
    const COUNT: u64 = 600;
    let mut line = Line::start(|config| config.top(ARCHIVE)).await;
    line.publish((0..COUNT).map(|number| numbered("t", number, 64)))
        .await;
    line.drained(COUNT).await;
    let resent = MessageCollector::start(line.destination.port(), "t/#").await;
    output(
        &line.installation,
        "resend --binding out --all --rate 100/s --yes --detach",
    )
    .await;

    resent.until(50, TIMEOUT).await;
    (line.installation)
        .edit(|text| text.replace("      out:\n", "      renamed:\n        id: all/out\n"));
    output(&line.installation, "reload").await;
    resent.until(250, TIMEOUT).await;
    line.bridge.sigterm();
    line.bridge.wait().await;
    line.bridge.relaunch();

    resent.until(COUNT, TIMEOUT).await;
    assert_eq!(resent.tally().duplicates(), 0);
}

#[tokio::test]
async fn a_huge_message_does_not_empty_the_archive_and_a_resend_counts_it() {
    let line = Line::start(|config| config.top("archive: { max_bytes: 1 MiB }")).await;
    line.publish([order(1, 90), RawPublish::new("t", vec![0; 600_000])])
        .await;
    line.drained(2).await;
    let said = command(
        &line.installation,
        &["resend", "--binding", "out", "--all", "--yes"],
    )
    .await;
    assert_says(&said.all(), &["exit 1", "1 delivered", "not_archived 1"]);
}

#[tokio::test]
async fn a_route_that_unpacks_gets_only_what_came_in_bundles() {
    let line = Line::start(|config| config.topics(&["t/#"]).top(ARCHIVE)).await;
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
        line.source.url()
    );
    line.installation
        .edit(|text| text.replace("sessions:\n", &own) + routes);
    output(&line.installation, "reload").await;
    wait_for("all routes have subscribed", TIMEOUT, async || {
        let status = command(&line.installation, &["status"]).await.out;
        (status.matches("subscribed").count() == 3).then_some(())
    })
    .await;
    publish(
        line.destination.port(),
        [RawPublish::new("loose", "in a bundle")],
    )
    .await;
    line.publish([RawPublish::new("t/plain", "by itself")])
        .await;
    for (route, payload) in [("unpack", "in a bundle"), ("plain", "by itself")] {
        BindingLedger::until(&line.bridge, (route, "out"), route, TIMEOUT, |it| {
            it.delivered == 1
        })
        .await;
        let dry_run = output(
            &line.installation,
            &format!("resend --binding {route}/out --all --dry-run"),
        )
        .await;
        assert_says(&dry_run, &["1 of 1 would be resent", payload]);
    }
}
