//! `mqtt-bridge check --connect`.

mod capabilities;

use bridge_testkit::{Installation, Mosquitto, PortLease, TestConfig};
use serde_json::Value;

use crate::fixture::run;

async fn check(config: &TestConfig, options: &[&str]) -> (bool, Value) {
    let installation = Installation::new(config);
    let file = installation.config_path();
    let args = ["check", "--json", "--connect", file.to_str().unwrap()];
    let said = run(&[&args, options].concat(), &[], b"").await;
    (said.code == 0, said.json())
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
