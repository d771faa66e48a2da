//! The admin API of a running bridge, as the engineer on call uses it.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{MessageCollector, Mosquitto, numbered, wait_for};
use serde_json::{Value, json};

use crate::fixture::{
    BridgeBuilder, Fixture, GRANTING, SHORT_DEFERRAL, TIMEOUT, TOKEN, assert_says, publish,
};

const SENT: u64 = 20;

async fn i22_after_the_cause_is_mended_a_redrive_reaches_the_one_binding_that_missed_it(
    deployment: Deployment,
) {
    let source = Mosquitto::start().await;
    let one = Mosquitto::start().await;
    let two = Mosquitto::builder().acl("topic read #\n").start().await;
    let three = Mosquitto::start().await;
    let brokers = [("one", &one), ("two", &two), ("three", &three)];
    let urls = brokers.map(|(name, broker)| (name, broker.url()));
    let builder = BridgeBuilder::fan_out(&source.url(), &urls, SHORT_DEFERRAL)
        .with_admin()
        .deployed(deployment);
    // The audit log is written with every log filter.
    let builder = builder.process(|it| it.args(["--log", "error"]));
    let mut bridge = builder.start().await;
    let admin = bridge.admin();
    let mut collectors = Vec::new();
    for (_, broker) in &brokers {
        collectors.push(MessageCollector::start(broker.port(), "t/#").await);
    }
    let up = async || {
        let sessions = admin.get("/sessions").await;
        let items = sessions["items"].as_array().unwrap().clone();
        let down = |item: &&Value| item["destination"]["state"] == "down";
        (items.iter().filter(down).count() == 0).then_some(())
    };
    wait_for("all destinations are connected", TIMEOUT, up).await;

    publish(source.port(), (0..SENT).map(|n| numbered("t", n, 64))).await;
    for healthy in [&collectors[0], &collectors[2]] {
        healthy.until(SENT, TIMEOUT).await;
    }
    let found = wait_for("all are dead letters of the second", TIMEOUT, async || {
        let page = admin
            .get("/dead-letters?binding=two&reason=not_authorized")
            .await;
        (page["total"] == SENT).then_some(page)
    })
    .await;
    let topic = found["items"][0]["topic"].as_str().unwrap();
    assert!(topic.starts_with("t/"), "{topic}");
    assert_eq!(
        admin.get("/dead-letters").await["total"],
        SENT,
        "and of no other"
    );

    two.reload(GRANTING).await;
    let body = json!({ "filter": { "binding": "two" } }).to_string();
    let response = admin
        .ask("POST", "/dead-letters/redrive?wait=20", &body)
        .await;
    assert_eq!(response.status, 200, "{}", response.body);
    let answer: Value = serde_json::from_str(&response.body).unwrap();
    assert_eq!(
        (&answer["requested"], &answer["moved"]),
        (&SENT.into(), &SENT.into())
    );
    for result in answer["results"].as_array().unwrap() {
        assert_eq!(result["verdict"], "delivered", "{result}");
    }
    collectors[1].until(SENT, TIMEOUT).await;
    for (collector, (name, _)) in collectors.iter().zip(&brokers) {
        collector.barrier().await;
        let tally = collector.tally();
        assert_eq!(
            (tally.duplicates(), tally.missing(SENT)),
            (0, Vec::new()),
            "{name}"
        );
    }
    assert_eq!(admin.get("/dead-letters").await["total"], 0);

    bridge.stop().await;
    assert_says(&bridge.logs(), &["action=\"redrive\""]);
    assert!(
        !(bridge.logs() + &bridge.stdout()).contains(TOKEN),
        "the token is in the log"
    );
}
in_both_deployments!(
    i22_after_the_cause_is_mended_a_redrive_reaches_the_one_binding_that_missed_it
);

async fn i23_a_redrive_that_moves_only_some_answers_207(deployment: Deployment) {
    let env = Fixture::denying_in(deployment).await;
    env.refused(&["t/1", "t/2"]).await;
    env.destination.reload(GRANTING).await;
    let admin = env.admin();
    let letters = admin.get("/dead-letters").await;
    let ids = [0, 1].map(|index| &letters["items"][index]["id"]);
    // The second request names the first dead letter again.
    for (ids, status) in [(&ids[..1], 200), (&ids[..], 207)] {
        let body = json!({ "ids": ids }).to_string();
        let response = admin.ask("POST", "/dead-letters/redrive", &body).await;
        assert_eq!(response.status, status, "{}", response.body);
        let answer: Value = serde_json::from_str(&response.body).unwrap();
        assert_eq!(answer["moved"], 1, "{answer}");
        assert_eq!(answer["results"].as_array().unwrap().len(), ids.len());
    }
}
in_both_deployments!(gate_single: i23_a_redrive_that_moves_only_some_answers_207);
