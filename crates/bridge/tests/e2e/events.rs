//! The bridge's own events as a source.

use std::fs;

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    Installation, Mosquitto, RawClient, RawProperty, RawPublish, numbered, wait_for, wait_until,
};
use serde_json::Value;

use crate::archive::{assert_says, command, output};
use crate::setup::{BRIDGE, TIMEOUT, publish, until, values_below};

/// The route `all` goes from `plant` to `cloud`. `rest` has the routes of events.
fn installation(plant: &Mosquitto, cloud: &Mosquitto, sessions: &str, rest: &str) -> Installation {
    Installation::with(|monitor| {
        format!(
            "bridge: {{ id: test }}
data_dir: data
monitor: {{ listen: '127.0.0.1:{monitor}' }}
sessions:
  plant: {{ url: '{}', client_id: bridge }}
  cloud: {{ url: '{}', client_id: bridge, reconnect: {{ min: 20ms, max: 200ms }} }}
  events: {{ url: 'bridge://events' }}
  {sessions}
routes:
  all:
    from: {{ session: plant, topics: ['t/#'] }}
    bindings: {{ out: {{ session: cloud, deferred: {{ window: 1s, retry_interval: 1s }} }} }}
  {rest}
",
            plant.url(),
            cloud.url()
        )
    })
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
    let installation = installation(&plant, &cloud, &local, &route("sessions/cloud", "local"));
    let mut bridge = installation.bridge(BRIDGE).start().await;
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
    bridge.sigterm();
    bridge.wait().await;
    is("0").await;
}

#[tokio::test]
async fn a_condition_is_one_event_when_it_begins_and_one_when_it_ends() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let mut told = reader(&plant, "conditions/#").await;
    let installation = installation(&plant, &cloud, "", &route("conditions/critical/+", "plant"));
    let _bridge = installation
        .bridge(BRIDGE)
        .ready_path("/readyz?level=full")
        .start()
        .await;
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

#[tokio::test]
async fn i19_a_dead_letter_is_copied_to_a_topic_and_stays_in_the_store() {
    let cloud = Mosquitto::builder().acl("topic read #\n").start().await;
    let plant = Mosquitto::start().await;
    let mut told = reader(&plant, "dead-letters/#").await;
    let installation = installation(&plant, &cloud, "", &route("dead-letters/#", "plant"));
    let bridge = installation.bridge(BRIDGE).start().await;
    publish(plant.port(), [RawPublish::new("t/1", "21.5")]).await;

    let copy = told.recv(TIMEOUT).await.unwrap();
    assert_eq!(
        (copy.topic.as_str(), copy.text()),
        ("dead-letters/all/out/t/1", "21.5")
    );
    let reason = RawProperty::user("bridge-reason", "not_authorized");
    assert!(copy.properties.contains(&reason), "{copy:?}");
    until(&bridge, "it stays", |it| it.dead_letters == 1).await;
}

#[tokio::test]
async fn events_that_are_refused_cause_no_further_events() {
    let cloud = Mosquitto::builder()
        .acl("topic readwrite t/good\n")
        .start()
        .await;
    let plant = Mosquitto::start().await;
    let refused = route("#", "cloud, deferred: { window: 1s, retry_interval: 1s }");
    let installation = installation(
        &plant,
        &cloud,
        "",
        &refused.replace("'#'", "'dead-letters/#', 'conditions/#'"),
    );
    let bridge = installation.bridge(BRIDGE).start().await;
    publish(plant.port(), [RawPublish::new("t/1", "21.5")]).await;
    let topics = async || {
        let listed = command(
            &installation,
            &["dead-letters", "list", "--route", "tell", "--json"],
        )
        .await
        .json();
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
    until(&bridge, "the others are as before", |it| {
        it.dead_letters == 2
    })
    .await;
}

#[tokio::test]
async fn the_notice_of_a_full_disk_does_not_need_the_disk() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let chat = HttpApp::start().await;
    let session = format!("chat: {{ url: 'http://127.0.0.1:{}' }}", chat.port());
    let installation = installation(
        &plant,
        &cloud,
        &session,
        &route("conditions/critical/+", "chat"),
    );
    let _volume = installation.mount_volume(32).await;
    let _bridge = installation
        .bridge(BRIDGE)
        .ready_path("/readyz?level=full")
        .start()
        .await;
    fs::write(installation.data_dir().join("other"), vec![0; 32 << 20]).unwrap_err();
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
    wait_until("the chat has the notice", TIMEOUT, is_told).await;
}

#[tokio::test]
async fn check_refuses_a_route_that_would_carry_the_copy_of_a_dead_letter_on() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let installation = installation(&plant, &cloud, "", &route("dead-letters/#", "plant"));
    output(&installation, "check --connect").await;
    installation.edit(|text| text.replace("t/#", "#"));
    let said = command(&installation, &["check"]).await;
    assert_says(&said.all(), &["exit 1", "dead letter"]);
}
