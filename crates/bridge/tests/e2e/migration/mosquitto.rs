//! The same traffic runs through Mosquitto's bridge, and through ours after `mqtt-bridge import`.
//! Each test names all differences, and `docs/src/mosquitto-bridge.md` explains the main ones.

mod comparison;
mod restarts;
mod switch;

use std::collections::BTreeMap;

use bridge_testkit::{ClientOptions, Mosquitto, Nats, ProtocolLevel, RawPublish, wait_for};

use self::comparison::{BridgeCase, BridgedBrokers, run_result_of};
use crate::fixture::{TIMEOUT, eventually, publish, subscriber};

/// How often each thing was seen, such as `remote1 gets a/1: local outage q1, with QoS 1`.
type Observations = BTreeMap<String, usize>;

/// Publishes to each topic at each broker. The payload says where, when and how.
async fn publish_everywhere(
    bridged: &mut BridgedBrokers,
    case: &BridgeCase,
    phase: &str,
    kinds: &[(u8, bool)],
) {
    for (broker, topics) in bridged.brokers.iter_mut().zip(case.topics) {
        for topic in *topics {
            for &(qos, retain) in kinds {
                let kind = if retain { "retained" } else { "plain" };
                let payload = format!("{} {phase} {kind} q{qos}", broker.name);
                broker
                    .publish(RawPublish {
                        retain,
                        ..RawPublish::new(*topic, payload).qos(qos)
                    })
                    .await;
            }
        }
    }
}

/// Returns what was seen, and what `import` has printed.
async fn observe(case: &BridgeCase, is_imported: bool) -> (Observations, String) {
    const PLAIN: [(u8, bool); 3] = [(0, false), (1, false), (2, false)];
    let mut bridged = BridgedBrokers::start(case, is_imported).await;
    publish_everywhere(&mut bridged, case, "before", &[(1, true)]).await;
    bridged.connect().await;
    until_states(&bridged, case, "1").await;
    publish_everywhere(
        &mut bridged,
        case,
        "live",
        &[&PLAIN[..], &[(1, true)]].concat(),
    )
    .await;
    bridged.settle().await;
    let mut all = Observations::new();
    record(&mut bridged, &mut all, "first retains", true).await;
    bridged.disconnect().await;
    until_states(&bridged, case, "0").await;
    publish_everywhere(
        &mut bridged,
        case,
        "outage",
        &[&PLAIN[..], &[(0, true)]].concat(),
    )
    .await;
    bridged.until_received().await;
    bridged.connect().await;
    until_states(&bridged, case, "1").await;
    publish_everywhere(&mut bridged, case, "after", &PLAIN).await;
    bridged.settle().await;
    record(&mut bridged, &mut all, "retains", !case.two_way).await;
    for broker in bridged
        .brokers
        .iter()
        .filter(|_| case.two_way && is_imported)
    {
        for value in broker.retained_values().await {
            if !value.text().contains("outage") {
                all.insert(
                    format!("{} retains an old value of {}", broker.name, value.topic),
                    1,
                );
            }
        }
    }
    (all, bridged.report())
}

/// Waits until the local broker has this state for each connection that publishes one.
async fn until_states(bridged: &BridgedBrokers, case: &BridgeCase, state: &str) {
    let notifying = case
        .connections
        .iter()
        .filter(|it| !it.contains("notifications false"))
        .count();
    wait_for(state, TIMEOUT, async || {
        let values = bridged.brokers[0].retained_values().await;
        let states = values
            .iter()
            .filter(|it| it.topic.ends_with("state") && it.text() == state);
        (states.count() >= notifying).then_some(())
    })
    .await;
}

/// Adds the messages that have arrived and, `with_retained`, the retained messages and values.
async fn record(
    bridged: &mut BridgedBrokers,
    all: &mut Observations,
    retains: &str,
    with_retained: bool,
) {
    for broker in &mut bridged.brokers {
        let name = &broker.name;
        for message in broker.seen.drain(..) {
            let (topic, text, qos) = (&message.topic, message.text(), message.qos);
            if text.contains("plain") {
                let flag = if message.retain { ", retained" } else { "" };
                *all.entry(format!("{name} gets {topic}: {text}, with QoS {qos}{flag}"))
                    .or_default() += 1;
            } else if with_retained {
                // Mosquitto sends all retained messages again with each connection.
                all.insert(format!("{name} gets {topic}: {text}"), 1);
            }
        }
        if with_retained {
            for value in broker.retained_values().await {
                all.insert(
                    format!("{name} {retains} {}: {}", value.topic, value.text()),
                    1,
                );
            }
        }
    }
}

/// Compares the two bridges. `crossing` is one message that both must have carried.
async fn compare(case: BridgeCase, crossing: &str, differences: &[&str]) {
    let ((theirs, _), (ours, report)) = tokio::join!(observe(&case, false), observe(&case, true));
    assert!(
        theirs.keys().any(|seen| seen.starts_with(crossing)),
        "{theirs:#?}"
    );
    let mut found = Vec::new();
    for seen in theirs
        .keys()
        .chain(ours.keys().filter(|seen| !theirs.contains_key(*seen)))
    {
        match [&theirs, &ours].map(|all| all.get(seen).copied().unwrap_or(0)) {
            [theirs, ours] if theirs == ours => {}
            [1, 0] => found.push(format!("only Mosquitto: {seen}")),
            [0, 1] => found.push(format!("only we: {seen}")),
            [theirs, ours] => {
                found.push(format!("Mosquitto {theirs} times, we {ours} times: {seen}"));
            }
        }
    }
    found.sort();
    assert!(found == differences, "the differences are {found:#?}");
    for difference in found {
        assert!(
            difference.starts_with("only we: "),
            "{difference}\n{report}"
        );
    }
}

fn two_way(case: BridgeCase) -> BridgeCase {
    BridgeCase {
        two_way: true,
        ..case
    }
}

/// A case with one connection.
macro_rules! one {
    ($options:literal, $local:expr, $remote:expr) => {
        BridgeCase {
            connections: &[concat!("notifications false\n", $options)],
            topics: &[&$local, &$remote],
            ..BridgeCase::default()
        }
    };
}

#[tokio::test]
async fn out_does_not_send_qos_0_after_an_outage() {
    let case = one!(
        "topic s/# out 2\ntopic low/+ out 1\ntopic default",
        ["s/1", "low/1", "default", "other"],
        ["s/2"]
    );
    compare(
        case,
        "remote1 gets s/1: local outage plain q2, with QoS 2",
        &[],
    )
    .await;
}

#[tokio::test]
async fn queue_qos0_messages_sends_qos_0_after_an_outage() {
    let broker = "queue_qos0_messages true";
    let case = BridgeCase {
        broker,
        ..one!("topic s/# out 1", ["s/1"], [])
    };
    compare(case, "remote1 gets s/1: local outage plain q0", &[]).await;
}

#[tokio::test]
async fn in_with_prefixes() {
    let case = one!(
        "topic c/# in 2 here/ plants/7/\ntopic N/# in 0 solar/",
        ["here/c/2"],
        ["plants/7/c/1", "N/1", "c/3"]
    );
    compare(case, "local gets here/c/1: remote1 outage plain q1", &[]).await;
}

#[tokio::test]
async fn both_on_mqtt_3_1_1() {
    let case = one!("topic # both 2", ["a/1"], ["a/2"]);
    compare(
        two_way(case),
        "local gets a/2: remote1 outage plain q2",
        &[],
    )
    .await;
}

#[tokio::test]
async fn both_with_the_default_qos_0() {
    let case = one!("topic # both", ["a/1"], ["a/2"]);
    compare(
        two_way(case),
        "local gets a/2: remote1 after plain q2, with QoS 0",
        &[],
    )
    .await;
}

#[tokio::test]
async fn both_with_prefixes_on_mqtt_5() {
    let case = one!(
        "bridge_protocol_version mqttv50\ntopic # both 1 l/ r/",
        ["l/1", "r/3"],
        ["r/2", "l/4"]
    );
    let differences = [
        "only we: local gets l/2: remote1 outage plain q1, with QoS 1",
        "only we: local gets l/2: remote1 outage plain q2, with QoS 1",
    ];
    compare(
        two_way(case),
        "local gets l/2: remote1 after plain q2, with QoS 1",
        &differences,
    )
    .await;
}

#[tokio::test]
async fn empty_patterns_and_prefixes_that_are_no_whole_levels() {
    let case = one!(
        "topic \"\" out 1 door v1/me/telemetry\ntopic \"\" both 1 here there\ntopic t/+ out 1 a- b_\ntopic /# in 1 x y/z",
        ["door", "a-t/1"],
        ["there", "y/z/1"]
    );
    compare(
        two_way(case),
        "remote1 gets b_t/1: local outage plain q1",
        &[],
    )
    .await;
}

#[tokio::test]
async fn the_first_of_overlapping_lines_decides() {
    let case = one!(
        "topic # out 1\ntopic s/+/alarm out 1 \"\" first/\ntopic s/line1/# out 1 \"\" second/",
        ["s/line1/alarm", "s/line1/t", "other"],
        []
    );
    compare(
        case,
        "remote1 gets first/s/line1/alarm: local live plain q1",
        &[],
    )
    .await;
}

#[tokio::test]
async fn tls_with_a_client_certificate_and_logins() {
    let options = one!(
        "bridge_tls_version tlsv1.3\ntopic up/# out 1\ntopic down/# in 1",
        ["up/1"],
        ["down/1"]
    );
    let case = BridgeCase {
        secure: true,
        ..options
    };
    compare(case, "local gets down/1: remote1 outage plain q1", &[]).await;
}

#[tokio::test]
async fn notifications_reach_both_brokers() {
    let case = BridgeCase {
        connections: &[
            "clientid edge\ntopic a out 1",
            "notification_topic state\ntopic a out 1",
        ],
        topics: &[&["a"]],
        ..BridgeCase::default()
    };
    compare(
        case,
        "remote1 gets $SYS/broker/connection/edge/state: 0",
        &[],
    )
    .await;
}

#[tokio::test]
async fn a_clean_session_still_keeps_what_goes_out_with_qos_1() {
    let case = one!(
        "cleansession true\ntopic up out 1\ntopic down in 1",
        ["up"],
        ["down"]
    );
    let differences = [
        "only we: remote1 gets up: local outage plain q1, with QoS 1",
        "only we: remote1 gets up: local outage plain q2, with QoS 1",
    ];
    compare(
        case,
        "local gets down: remote1 after plain q1",
        &differences,
    )
    .await;
}

#[tokio::test]
async fn a_cloud_without_bridge_bit_and_without_retained_messages() {
    let case = one!(
        "try_private false\ncleansession true\nlocal_cleansession false\nbridge_outgoing_retain false\n\
         topic s/us out 2 c8y/ \"\"\ntopic s/ds in 1 c8y/ \"\"",
        ["c8y/s/us"],
        ["s/ds"]
    );
    compare(case, "remote1 gets s/us: local outage plain q2", &[]).await;
}

#[tokio::test]
async fn both_without_the_bridge_bit_echoes_once() {
    let case = one!(
        "try_private false\ncleansession true\nlocal_cleansession false\ntopic a/# both 1",
        ["a/1"],
        ["a/2"]
    );
    compare(two_way(case), "local gets a/1: local live plain q1", &[]).await;
}

#[tokio::test]
async fn included_connections_pass_messages_on_to_each_other() {
    let case = BridgeCase {
        connections: &[
            "notifications false\ntopic a/# both 1",
            "notifications false\ntopic a/# both 1 \"\" hub/",
        ],
        included: true,
        two_way: true,
        topics: &[&["a/0"], &["a/1"], &["hub/a/2"]],
        ..BridgeCase::default()
    };
    let differences = [];
    compare(
        case,
        "remote2 gets hub/a/1: remote1 live plain q1",
        &differences,
    )
    .await;
}

#[tokio::test]
async fn a_message_does_not_go_back_through_another_line() {
    let case = one!(
        "bridge_protocol_version mqttv50\ncleansession true\nlocal_cleansession false\n\
         topic # out 1 \"\" up/\ntopic +/down/# in 1",
        ["down/1"],
        ["x/down/2"]
    );
    compare(
        two_way(case),
        "local gets x/down/2: remote1 live plain q1",
        &[],
    )
    .await;
}

#[tokio::test]
async fn upgrade_outgoing_qos_keeps_qos_0() {
    let broker = "upgrade_outgoing_qos true";
    let case = BridgeCase {
        broker,
        ..one!("topic s/# out 1", ["s/1"], [])
    };
    compare(
        case,
        "remote1 gets s/1: local outage plain q0, with QoS 1",
        &[],
    )
    .await;
}

#[tokio::test]
async fn the_configuration_of_init_runs() {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let folder = tempfile::tempdir().unwrap();
    let mut subscriber = subscriber(destination.port()).await;
    let _bridge = run_result_of(&["init", &source.url(), &destination.url()], folder.path()).await;
    eventually("the bridge subscribes", || {
        source.log_without_counter().contains("Sending SUBACK")
    })
    .await;
    publish(source.port(), [RawPublish::new("any/topic", "42")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "any/topic");
}

#[tokio::test]
async fn a_broker_that_refuses_the_bridge_bit_gets_all_messages_and_none_goes_round() {
    let (local, remote) = tokio::join!(Mosquitto::builder().stock().start(), Nats::start());
    let folder = tempfile::tempdir().unwrap();
    let conf = format!(
        "listener {} 127.0.0.1\nallow_anonymous true\nconnection c\naddress 127.0.0.1:{}\nclientid edge\ntopic a/# both 1",
        local.port(),
        remote.port()
    );
    std::fs::write(folder.path().join("mosquitto.conf"), conf).unwrap();
    let (mut bridge, _port) = run_result_of(&["import", "mosquitto.conf"], folder.path()).await;
    bridge.ready().await;
    let far = ClientOptions::new("far").protocol(ProtocolLevel::V311);
    let mut far = far.connect(remote.port()).await.unwrap();
    far.subscribe(&[("a/up", 1)]).await.unwrap();
    let mut near = subscriber(local.port()).await;
    // A message that went round would arrive before those of the second round.
    for round in [0..20, 20..40] {
        let sent: Vec<_> = round.map(|n| n.to_string()).collect();
        publish(
            local.port(),
            sent.iter().map(|n| RawPublish::new("a/up", n.clone())),
        )
        .await;
        let arrived = far.collect(20, TIMEOUT).await.unwrap();
        assert_eq!(
            arrived.iter().map(RawPublish::text).collect::<Vec<_>>(),
            sent
        );
        // Each one comes back once, as with Mosquitto's bridge.
        near.collect(40, TIMEOUT).await.unwrap();
        far.publish(RawPublish::new("a/down", "x")).await.unwrap();
        assert_eq!(near.recv(TIMEOUT).await.unwrap().topic, "a/down");
    }
    assert_eq!(bridge.stderr().matches("bridge_bit_refused").count(), 1);
}
