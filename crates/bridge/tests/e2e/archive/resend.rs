//! `resend`: originals go through the present steps to one binding.

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    BindingLedger, Installation, MessageCollector, Mosquitto, RawClient, RawPublish, TestConfig,
    numbered, wait_for,
};

use super::{ARCHIVE, assert_says, command, order, output};
use crate::setup::{BRIDGE, Line, TIMEOUT, publish, until, values_below};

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
    let mut bodies = Vec::from_iter(app.accepted().into_iter().map(|(_, body)| body));
    bodies.sort();
    assert_eq!(bodies, [r#"{"nr":1,"temp":90}"#, r#"{"nr":2,"temp":20}"#]);
    assert_says(
        &output(&installation, "find --where .order==1").await,
        &["dead letter", "delivered", "resent"],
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

    output(
        &line.installation,
        "dead-letters delete --reason step_failed --yes",
    )
    .await;
    wait_for("the reason is gone", TIMEOUT, async || {
        let status = command(&line.installation, &["status"]).await.out;
        (status.contains("not_authorized") && !status.contains("step_failed")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_new_binding_gets_yesterday_and_no_other_binding_gets_anything() {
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
async fn a_resend_never_replaces_a_newer_retained_value() {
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
    let mut live = RawClient::connect(line.destination.port(), "live")
        .await
        .unwrap();
    live.subscribe(&[("live/#", 1)]).await.unwrap();

    output(
        &line.installation,
        "resend --binding out old/# --yes --detach",
    )
    .await;
    for round in 0..3 {
        resent.until((round + 1) * COUNT / 5, 4 * TIMEOUT).await;
        line.publish([RawPublish::new("live/1", round.to_string())])
            .await;
        while live.recv(TIMEOUT).await.unwrap().text() != round.to_string() {}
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
