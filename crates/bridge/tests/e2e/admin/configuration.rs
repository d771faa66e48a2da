//! The running configuration and its steps, as the API shows them.

use bridge_testkit::{RawPublish, wait_for};
use serde_json::{Value, json};

use crate::fixture::{BridgeBuilder, DESTINATION, Fixture, SOURCE, TIMEOUT, TOKEN};

/// `PATH` stands for a variable with a secret.
const STEPS: &str = r#"[filter: '.v > 1 and "${PATH}" != ""', transform: '{w: (.v | if . > 8 then error("too high") end)}']"#;

async fn start() -> Fixture {
    let yaml = format!(
        "x-shared: &shared hunter-1
sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge, username: hunter-3, password: *shared }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
routes:
  all:
    from: {{ session: plant, topics: ['t/#'], qos: 1 }}
    steps: {STEPS}
    bindings: {{ out: {{ session: cloud, topic: 'up/{{topic}}', headers: {{ site: hunter-2 }} }} }}
"
    );
    let builder = BridgeBuilder::from_yaml(&yaml).with_admin();
    builder.between_persistent_brokers().await
}

#[tokio::test]
async fn the_running_configuration_has_no_secret_and_no_value_of_a_variable() {
    let env = start().await;
    env.replace("up/", "unapplied/");

    let (shown, routes) = (
        env.admin().get("/config").await,
        env.admin().get("/routes").await,
    );

    let route = &shown["configuration"]["routes"]["all"];
    assert_eq!(route["from"]["qos"], 1);
    assert_eq!(route["bindings"]["out"]["topic"], "up/{topic}");
    assert_eq!(
        shown["configuration"]["sessions"]["plant"]["password"],
        "•••"
    );
    let filter = r#".v > 1 and "${PATH}" != """#;
    assert_eq!(route["steps"][0]["filter"], filter);
    assert_eq!(routes["items"][0]["steps"][0]["expression"], filter);
    for secret in ["hunter", TOKEN, &std::env::var("PATH").unwrap()] {
        assert!(!format!("{shown}{routes}").contains(secret), "{shown}");
    }
}

#[tokio::test]
async fn each_step_says_how_many_messages_went_in_were_dropped_and_came_out() {
    let env = start().await;

    let values = [0, 1, 2, 3, 4, 9];
    env.publish(values.map(|v| RawPublish::new("t/a", json!({ "v": v }).to_string())))
        .await;

    let expected = json!([[6, 2, 0, 4], [4, 0, 1, 3]]);
    wait_for("the steps have counted", TIMEOUT, async || {
        let bindings = env.admin().get("/bindings").await;
        let counts = |it: &Value| json!([it["in"], it["dropped"], it["failed"], it["out"]]);
        let steps = bindings["items"][0]["steps"].as_array()?.iter();
        (steps.map(counts).collect::<Value>() == expected).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_message_is_tried_against_the_steps_and_is_not_sent() {
    let env = start().await;
    let explain = async |request: Value| {
        let answer = env
            .admin()
            .ask("POST", "/routes/all/explain", &request.to_string())
            .await;
        (
            answer.status,
            serde_json::from_str::<Value>(&answer.body).unwrap(),
        )
    };
    let of = async |v: u64| {
        let payload = json!({ "v": v }).to_string();
        let request = json!({ "topic": "t/a", "payload": payload, "binding": "all/out" });
        explain(request).await.1["items"][0].clone()
    };

    let (dropped, sent, failed) = (of(1).await, of(2).await, of(9).await);

    assert_eq!(dropped["steps"].as_array().unwrap().len(), 1, "{dropped}");
    assert_eq!(
        (&dropped["steps"][0]["outcome"], &dropped["count"]),
        (&json!("drops"), &json!(0))
    );
    assert_eq!(sent["steps"][1]["results"][0]["payload_text"], r#"{"w":2}"#);
    assert_eq!(sent["destination_topic"], "up/t/a");
    assert!(
        failed["steps"][1]["error"]
            .as_str()
            .unwrap()
            .contains("too high"),
        "{failed}"
    );
    for wrong in [
        json!({ "topic": "other" }),
        json!({ "topic": "t/a", "binding": "none" }),
    ] {
        assert_eq!(explain(wrong).await.0, 422);
    }
    assert_eq!(env.admin().get("/messages").await["items"], json!([]));
}

#[tokio::test]
async fn the_bridge_serves_its_description_in_a_form_that_generators_read() {
    let env = start().await;

    let served = env.admin().get("/openapi.json").await;

    assert_eq!(
        served,
        serde_json::to_value(bridge_dlq_admin::openapi()).unwrap()
    );
    // `openapi-python-client` cannot read the schema of a tuple.
    assert!(!served.to_string().contains("prefixItems"));
}
