//! What somebody without the role `reader` can learn, and which tokens give no role (I43).

use bridge_testkit::{
    Behaviour, Mosquitto, PublishReply, RawAck, RawAckKind, RawConnAck, RawDisconnect, RawPacket,
    RawProperty, RawPublish, ScriptedBroker, TestConfig, http,
};

use crate::fixture::{Bridge, Fixture, assert_says, messages, publish};

const SECRET: &str = "top-secret";

/// Checks the log and the monitor.
async fn assert_hidden(bridge: &Bridge, secret: &str) {
    let ready = bridge.get("/readyz?level=full").await.unwrap().body;
    let metrics = bridge.get("/metrics?detail=full").await.unwrap().body;
    for text in [ready, metrics, bridge.logs()] {
        assert!(!text.contains(secret), "{text}");
    }
}

fn reason(text: &str) -> Vec<RawProperty> {
    vec![RawProperty::ReasonString(format!("” not {text}"))]
}

#[tokio::test]
async fn i43_a_published_token_lets_nobody_in_and_stops_no_delivery() {
    for (token, is_in_file) in [
        ("choose-a-long-password", false),
        ("only-for-first-steps", false),
        ("only-for-this-sample", true),
    ] {
        let field = if is_in_file {
            "token_file: token".to_owned()
        } else {
            format!("token: {token}")
        };
        let builder = Fixture::builder(|config| config).with_admin();
        let mut env = builder.between_persistent_brokers().await;
        env.stop().await;
        std::fs::write(env.token_file(), token).unwrap();
        env.replace("token_file: token", &field);
        env.start_again().await;
        env.publish(messages(&["t/1"])).await;
        env.delivers("all", 1).await;

        let advice = ["published example", "openssl rand"];
        let login = [("Authorization", &*format!("Bearer {token}"))];
        let answer = http::request(env.admin().0, "GET", "/api/v1/conditions", &login, "").await;
        let answer = answer.unwrap();
        assert_eq!(answer.status, 401);
        assert_says(&answer.body, &advice);
        assert_says(&env.logs(), &advice);
        // The user of the bridge still has the socket.
        let status = env.command_with_file("status").output().await.unwrap();
        assert!(status.status.success(), "{status:?}");
    }
}

#[tokio::test]
async fn i43_a_payload_that_a_broker_or_a_step_repeats_is_only_with_its_dead_letter() {
    let refusing = Behaviour::new().reply(|received| {
        let mut ack = RawAck::new(RawAckKind::PubAck, received.publish.id, 0x99);
        ack.properties = reason(SECRET);
        PublishReply::Packet(Box::new(RawPacket::Ack(ack)))
    });
    let (source, destination) =
        tokio::join!(Mosquitto::start(), ScriptedBroker::behaving(refusing));
    for format in ["text", "json"] {
        let config = TestConfig::between(source.url(), destination.url())
            .route(r#"steps: [filter: 'if $topic == "t/step" then error($text) else true end']"#);
        let builder = Bridge::builder(&config).with_admin();
        let builder = builder.process(|it| it.args(["--log-format", format, "--log", "debug"]));
        let bridge = builder.start().await;
        let sent = ["t/step", "t/broker"].map(|topic| RawPublish::new(topic, SECRET));
        publish(source.port(), sent).await;
        bridge
            .until("both are dead letters", |it| it.dead_letters == 2)
            .await;
        let disconnect = RawDisconnect {
            code: 0x99,
            properties: reason(SECRET),
        };
        destination
            .send_packet_to_all(&RawPacket::Disconnect(disconnect))
            .await;
        bridge.until_logged("session_connection_lost", 1).await;

        let letters = bridge.run("dead-letters list --json").await;
        assert_says(&letters, &[&format!("not {SECRET}")]);
        bridge.run(&format!("delete --text {SECRET} --yes")).await;
        bridge.until_logged("messages with text=", 1).await;
        assert_hidden(&bridge, SECRET).await;
    }
}

#[tokio::test]
async fn i43_the_monitor_names_no_device() {
    let env = Fixture::start(|config| config.route("steps: [time: .time]")).await;
    env.publish([RawPublish::new("t/ward-7", r#"{"time": 1}"#)])
        .await;
    assert_says(&env.until_status("wrong clock").await, &["t/ward-7"]);
    let ready = env.until_readyz("live", 200).await;
    assert!(
        ready.contains("wrong clock") && !ready.contains("ward-7"),
        "{ready}"
    );
}

#[tokio::test]
async fn i43_a_password_that_a_broker_repeats_is_in_no_log_and_in_no_check() {
    let refusing = Behaviour::new().connacks(|_| RawConnAck {
        code: 0x86,
        properties: reason("hunter2"),
        ..RawConnAck::default()
    });
    let (source, destination) =
        tokio::join!(Mosquitto::start(), ScriptedBroker::behaving(refusing));
    let config = TestConfig::between(source.url(), destination.url())
        .cloud("username: bridge")
        .cloud("password: hunter2");
    let mut bridge = Bridge::start(&config).await;
    bridge.until_logged("session_connect_failed", 1).await;
    assert_hidden(&bridge, "hunter2").await;
    bridge.stop().await;
    let checked = bridge
        .command_with_file("check --connect")
        .output()
        .await
        .unwrap();
    let said = format!("{checked:?}");
    assert!(
        said.contains("not •••") && !said.contains("hunter2"),
        "{said}"
    );
}
