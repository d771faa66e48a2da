//! The bridge's own events as a source.

use std::fs;

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    Installation, Mosquitto, Proxy, RawClient, RawProperty, RawPublish, numbered, wait_for,
};
use serde_json::Value;

use crate::fixture::{
    BridgeBuilder, TIMEOUT, assert_says, eventually, publish, run, stdout_of, values_below,
};

/// The route `all` goes from `plant` to `cloud`. `rest` has the routes of events.
fn with_events(plant: &Mosquitto, cloud: &Mosquitto, sessions: &str, rest: &str) -> BridgeBuilder {
    BridgeBuilder::from_yaml(&format!(
        "sessions:
  plant: {{ url: '{}', client_id: bridge }}
  cloud: {{ url: '{}', client_id: bridge, reconnect: {{ min: 20ms, max: 200ms }} }}
  events: {{ url: 'bridge://events', announce_after: 0s }}
  {sessions}
routes:
  all:
    from: {{ session: plant, topics: ['t/#'] }}
    bindings: {{ out: {{ session: cloud, deferred: {{ window: 1s, retry_interval: 1s }} }} }}
  {rest}
",
        plant.url(),
        cloud.url()
    ))
}

/// A route from these events to the session `to`.
fn route(events: &str, to: &str) -> String {
    format!(
        "tell: {{ from: {{ session: events, topics: ['{events}'] }}, bindings: {{ out: {{ session: {to} }} }} }}"
    )
}

async fn reader(broker: &Mosquitto, filter: &str) -> RawClient {
    let mut client = RawClient::connect(broker.port(), "reader").await.unwrap();
    client.subscribe(&[(filter, 1)]).await.unwrap();
    client
}

#[tokio::test]
async fn a_program_at_the_local_broker_sees_1_0_1_for_the_uplink_and_0_when_the_bridge_dies() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let local = format!(
        "local: {{ url: '{}', client_id: state, will: {{ topic: sessions/cloud }} }}",
        plant.url()
    );
    let builder = with_events(&plant, &cloud, &local, &route("sessions/cloud", "local"));
    let mut bridge = builder.start().await;
    let is = async |state: &str| {
        wait_for(state, TIMEOUT, async || {
            (values_below(plant.port(), "sessions/").await == [format!("cloud={state}")])
                .then_some(())
        })
        .await;
    };
    is("1").await;
    cloud.stop().await;
    is("0").await;
    cloud.restart().await;
    is("1").await;
    bridge.kill().await;
    is("0").await;
    bridge.relaunch();
    is("1").await;
    bridge.stop().await;
    is("0").await;
}

#[tokio::test]
async fn a_condition_is_one_event_when_it_begins_and_one_when_it_ends() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut told = reader(&plant, "conditions/#").await;
    let builder = with_events(&plant, &cloud, "", &route("conditions/critical/+", "plant"));
    let _bridge = builder.ready_at("full").start().await;
    let mut next = async |state: &str| {
        let event = told.recv(TIMEOUT).await.unwrap();
        let payload: Value = serde_json::from_str(event.text()).unwrap();
        assert_eq!(
            event.topic, "conditions/critical/destination_down",
            "{payload}"
        );
        assert_eq!(
            (&payload["state"], &payload["sessions"][0]),
            (&state.into(), &"cloud".into())
        );
    };
    cloud.stop().await;
    next("began").await;
    cloud.restart().await;
    next("ended").await;
}

/// The next event as `state type`.
async fn next_condition(told: &mut RawClient) -> String {
    let event: Value = serde_json::from_str(told.recv(3 * TIMEOUT).await.unwrap().text()).unwrap();
    ["state", "type"]
        .map(|it| event[it].as_str().unwrap())
        .join(" ")
}

async fn until_recorded(installation: &Installation, is_recorded: bool) {
    let mut files = String::new();
    wait_for("the record has changed", TIMEOUT, async || {
        let mut find = tokio::process::Command::new("find");
        find.arg(installation.data_dir());
        files = String::from_utf8(find.output().await.unwrap().stdout).unwrap();
        (files.contains("announced-conditions.json\n") == is_recorded).then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: a new process ends old conditions after 20 s"]
async fn a_condition_ends_although_its_repair_includes_a_restart() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut told = reader(&plant, "conditions/#").await;
    let builder = with_events(&plant, &cloud, "", &route("conditions/critical/+", "plant"));
    let mut bridge = builder.start().await;
    cloud.stop().await;
    assert_eq!(next_condition(&mut told).await, "began destination_down");
    until_recorded(&bridge.installation, true).await;
    bridge.kill().await;
    cloud.restart().await;
    bridge.relaunch();
    while next_condition(&mut told).await != "ended destination_down" {}
    until_recorded(&bridge.installation, false).await;
}

#[tokio::test]
#[ignore = "long suite: a replica counts as gone after 30 s"]
async fn a_condition_ends_although_the_replica_that_announced_it_is_gone() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let (mut told, shared) = (
        reader(&plant, "conditions/#").await,
        tempfile::tempdir().unwrap(),
    );
    let replica = |name: &str| {
        let own = format!("own: {{ url: '{}', client_id: {name} }}", plant.url());
        let place = with_events(
            &plant,
            &cloud,
            &own,
            &route("conditions/+/destination_down", "own"),
        );
        let lease = format!(
            "lease: {{ store: file, path: '{}/lease' }}",
            shared.path().display()
        );
        place.installation.edit(|text| {
            let text = text.replace(
                "client_id: bridge",
                "client_id: bridge, session_mode: exclusive",
            );
            format!("{text}{lease}\n")
        });
        place
    };
    let (first, second) = (replica("first"), replica("second"));
    let active = first.ready_at("full");
    let mut active = active.start().await;
    let _standby = second.start().await;
    cloud.stop().await;
    assert_eq!(next_condition(&mut told).await, "began destination_down");
    let is_shared = || {
        let mut grep = std::process::Command::new("grep");
        let found = grep.args(["-rq", "destination_down"]).arg(shared.path());
        found.status().unwrap().success()
    };
    eventually("the record is beside the lease", is_shared).await;
    active.kill().await;
    cloud.restart().await;
    assert_eq!(next_condition(&mut told).await, "ended destination_down");
}

#[tokio::test]
async fn after_an_outage_the_first_status_is_the_present_one() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut line = Proxy::start(cloud.port()).await;
    let (mut local, mut centre) = (
        reader(&plant, "status").await,
        reader(&cloud, "status").await,
    );
    let routes = "tell: { from: { session: events, topics: [status] }, bindings: { near: { session: plant }, far: { session: cloud } } }
  hot: { from: { session: plant, topics: [hot] }, steps: [alarm: { raise: '. > 80', key: '[0] | implode' }], bindings: { out: { session: plant, topic: alarms } } }";
    let builder = with_events(&plant, &cloud, "", routes);
    builder.installation.edit(|text| {
        let text = text.replace("announce_after: 0s", "status_interval: 1s");
        text.replace(&cloud.url(), &line.url())
    });
    line.refuse().await;
    let _bridge = builder.start().await;
    let next = async |reader: &mut RawClient| -> Value {
        serde_json::from_str(reader.recv(TIMEOUT).await.unwrap().text()).unwrap()
    };
    publish(
        plant.port(),
        [("t/1", "1"), ("t/2", "2"), ("hot", "90")].map(|(a, b)| RawPublish::new(a, b)),
    )
    .await;
    let during = wait_for("the status shows the outage", TIMEOUT, async || {
        let status = next(&mut local).await;
        let is_old = status["backlog"]["age_seconds"].as_u64() >= Some(3);
        (is_old && status["alarms"]["raised"] == 1 && status["health"] == "critical")
            .then_some(status)
    })
    .await;
    assert_eq!(during["conditions"][0]["type"], "destination_down");
    assert_eq!(during["backlog"]["messages"], 2);
    let key = during["alarms"]["newest"][0]["key"].as_str().unwrap();
    assert!(!key.is_empty() && !key.contains('\0'), "{key:?}");
    assert_eq!(during["version"], env!("CARGO_PKG_VERSION"));

    line.accept().await;
    let after = next(&mut centre).await;
    assert!(after["time"].as_str() > during["time"].as_str(), "{after}");
    assert!(!after.to_string().contains("destination_down"), "{after}");
    assert_eq!(
        values_below(cloud.port(), "").await.len(),
        1,
        "it is retained"
    );
}

#[tokio::test]
async fn i19_a_dead_letter_is_copied_to_a_topic_and_stays_in_the_store() {
    let cloud = Mosquitto::builder().acl("topic read #\n").start().await;
    let plant = Mosquitto::start().await;
    let mut told = reader(&plant, "dead-letters/#").await;
    let builder = with_events(&plant, &cloud, "", &route("dead-letters/#", "plant"));
    let bridge = builder.start().await;
    publish(plant.port(), [RawPublish::new("t/1", "21.5")]).await;

    let copy = told.recv(TIMEOUT).await.unwrap();
    assert_eq!(
        (copy.topic.as_str(), copy.text()),
        ("dead-letters/all/out/t/1", "21.5")
    );
    let reason = RawProperty::user("bridge-reason", "not_authorized");
    assert!(copy.properties.contains(&reason), "{copy:?}");
    bridge.until("it stays", |it| it.dead_letters == 1).await;
}

#[tokio::test]
async fn events_that_are_refused_cause_no_further_events() {
    let cloud = Mosquitto::builder()
        .acl("topic readwrite t/good\n")
        .start()
        .await;
    let plant = Mosquitto::start().await;
    let refused = route("#", "cloud, deferred: { window: 1s, retry_interval: 1s }");
    let builder = with_events(
        &plant,
        &cloud,
        "",
        &refused.replace("'#'", "'dead-letters/#', 'conditions/#'"),
    );
    let bridge = builder.start().await;
    publish(plant.port(), [RawPublish::new("t/1", "21.5")]).await;
    let topics = async || {
        let listed = bridge.json("dead-letters list --route tell").await;
        let letters = listed["dead_letters"].as_array().unwrap().iter();
        letters
            .map(|it| it["topic"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    let has = async |topic: &str| {
        wait_for(topic, TIMEOUT, async || {
            topics().await.iter().any(|it| it == topic).then_some(())
        })
        .await;
    };
    has("dead-letters/all/out/t/1").await;
    has("conditions/warning/dead_letters").await;
    // An event about one of these would come before the next one.
    publish(plant.port(), [RawPublish::new("t/2", "21.5")]).await;
    has("dead-letters/all/out/t/2").await;
    let topics = topics().await;
    assert!(!topics.iter().any(|it| it.contains("tell")), "{topics:?}");
    let notices = topics.iter().filter(|it| it.ends_with("/dead_letters"));
    assert_eq!(notices.count(), 1, "{topics:?}");
    bridge
        .until("the others are as before", |it| it.dead_letters == 2)
        .await;
}

#[cfg(feature = "http")]
#[tokio::test]
async fn the_notice_of_a_full_disk_does_not_need_the_disk() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let chat = HttpApp::start().await;
    let session = format!("chat: {{ url: 'http://127.0.0.1:{}' }}", chat.port());
    let builder = with_events(
        &plant,
        &cloud,
        &session,
        &route("conditions/critical/+", "chat"),
    );
    let bridge = builder.on_volume(32).ready_at("full").start().await;
    fs::write(
        bridge.installation.data_dir().join("other"),
        vec![0; 32 << 20],
    )
    .unwrap_err();
    cloud.stop().await;
    publish(
        plant.port(),
        (0..200).map(|number| numbered("t/1", number, 50_000)),
    )
    .await;

    let is_told = || {
        chat.accepted()
            .iter()
            .any(|(_, body)| body.contains("\"disk_full\""))
    };
    eventually("the chat has the notice", is_told).await;
}

#[tokio::test]
async fn check_refuses_a_route_that_would_carry_the_copy_of_a_dead_letter_on() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let builder = with_events(&plant, &cloud, "", &route("dead-letters/#", "plant"));
    stdout_of(&builder.installation, "check --connect FILE").await;
    builder.installation.edit(|text| text.replace("t/#", "#"));
    let file = builder.installation.config_path();
    let said = run(&["check", file.to_str().unwrap()], &[], b"").await;
    assert_says(&said.all(), &["exit 1", "dead letter"]);
}
