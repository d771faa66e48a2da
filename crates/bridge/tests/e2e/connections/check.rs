//! `mqtt-bridge check --connect`, and a loop across several bridges.

mod capabilities;

use bridge_testkit::{Installation, Mosquitto, PortLease, RawPublish, TestConfig, wait_for};
use serde_json::Value;

use crate::fixture::{BRIDGE, TIMEOUT, assert_no_more, publish, subscriber};

async fn check(config: &TestConfig, options: &[&str]) -> (bool, Value) {
    let installation = Installation::new(config);
    let mut program = std::process::Command::new(BRIDGE);
    program
        .args(["check", "--json", "--connect"])
        .args(options)
        .arg(installation.config_path());
    let output = tokio::task::spawn_blocking(move || program.output());
    let output = output.await.unwrap().unwrap();
    let answer = serde_json::from_slice(&output.stdout);
    let answer = answer.unwrap_or_else(|error| panic!("{error}: {output:?}"));
    (output.status.success(), answer)
}

#[tokio::test]
async fn a_check_asks_the_brokers_and_says_what_to_change_there() {
    let acl = "topic read allowed/#\ntopic read $SYS/#\ntopic write good/#\n";
    let source = Mosquitto::builder().acl(acl).start().await;
    let destination = Mosquitto::builder().acl(acl).start().await;
    let config = TestConfig::between(source.url(), destination.url())
        .topics(&["allowed/#", "$share/group/allowed/+"])
        .binding("topic: \"good/{topic}\"");
    let (fine, answer) = check(&config, &["--publish"]).await;
    assert!(fine, "{answer}");
    let [cloud, plant] = [0, 1].map(|at| &answer["brokers"][at]);
    assert_eq!(
        (&cloud["session"], &plant["session"]),
        (&"cloud".into(), &"plant".into())
    );
    for broker in [cloud, plant] {
        assert_eq!(broker["connected"], true, "{broker}");
        assert!(broker["steps"].as_array().unwrap().len() >= 3, "{broker}");
        assert_eq!(broker["limits"]["maximum_qos"], 2, "{broker}");
    }
    assert_eq!(plant["reads"].as_array().unwrap().len(), 2, "{plant}");
    let advice = plant["advice"][0].as_str().unwrap();
    assert!(advice.contains("max_queued_messages"), "{advice}");
    assert_eq!(cloud["publishes"][0]["granted"], true, "{cloud}");

    let denied = TestConfig::between(source.url(), destination.url())
        .topics(&["allowed/#"])
        .binding("topic: \"bad/{topic}\"");
    let (fine, answer) = check(&denied, &["--publish"]).await;
    let topic = &answer["brokers"][0]["publishes"][0];
    assert!(!fine && topic["why"] == "not_authorized", "{answer}");
    let (fine, answer) = check(&denied, &[]).await;
    assert!(
        fine && answer["brokers"][0]["publishes"][0]["granted"].is_null(),
        "{answer}"
    );

    let nobody = PortLease::take();
    let away = TestConfig::between(source.url(), format!("mqtt://127.0.0.1:{}", nobody.port()));
    let (fine, answer) = check(&away, &[]).await;
    assert!(!fine);
    let why = answer["brokers"][0]["why_not"].as_str().unwrap();
    assert!(why.contains("Connection refused"), "{why}");
}

#[tokio::test]
async fn a_message_loop_across_several_bridges_ends() {
    let [east, west] = [Mosquitto::start().await, Mosquitto::start().await];
    let mut subscriber = subscriber(east.port()).await;
    let mut bridges = Vec::new();
    for (from, to) in [(&east, &west), (&west, &east)] {
        let config = TestConfig::between(from.url(), to.url()).binding("max_hops: 6");
        let installation = Installation::new(&config);
        let bridge = installation.bridge(BRIDGE).start().await;
        bridges.push((bridge, installation));
    }
    publish(east.port(), [RawPublish::new("t", "x")]).await;
    let came = subscriber.collect(4, TIMEOUT).await.unwrap();
    assert!(came.iter().all(|message| message.topic == "t"));
    wait_for("the message is a dead letter", TIMEOUT, async || {
        let metrics = bridges[0].0.metrics().await;
        let reason = [("reason", "too_many_hops")];
        (metrics.whole("bridge_queue_dead_lettered_total", &reason) == Some(1)).then_some(())
    })
    .await;
    // It has come as it was sent, and after 2, 4 and 6 bridges.
    assert_no_more(east.port(), &mut subscriber).await;
}
