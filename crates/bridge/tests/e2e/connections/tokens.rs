//! Logins with tokens that expire.

use std::fs;

use bridge_testkit::systems::PythonClient;
use bridge_testkit::{Behaviour, Mosquitto, ScriptedBroker, TestConfig, unsigned_token};

use super::rotation::{cross, until_condition};
use crate::fixture::{Bridge, BridgeBuilder, eventually, subscriber};

const METHOD: &str = "authentication_method: OAUTH2-JWT";

#[tokio::test]
async fn a_new_token_is_sent_on_the_open_connection_and_a_refused_one_falls_back() {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::builder().taking_tokens().start().await;
    let config = TestConfig::between(source.url(), destination.url());
    let builder = Bridge::builder(&config.cloud(METHOD).cloud("token_file: jwt"));
    let file = builder.installation.config_path().with_file_name("jwt");
    fs::write(&file, unsigned_token("bridge", 600)).unwrap();
    let builder = builder
        .with_admin()
        .process(|it| it.args(["--log", "trace"]));
    let bridge = builder.start().await;
    let mut subscriber = subscriber(destination.port()).await;
    cross(&source, &mut subscriber).await;

    fs::write(&file, unsigned_token("bridge", 900)).unwrap();
    let accepted = || destination.log().matches("accepted until").count();
    eventually("the broker has the new token", || accepted() == 2).await;
    cross(&source, &mut subscriber).await;
    assert_eq!(bridge.connects("cloud").await, 1);
    bridge.drained(200).await;

    fs::write(&file, unsigned_token("bridge", -1)).unwrap();
    until_condition(&bridge, true).await;
    cross(&source, &mut subscriber).await;
    fs::write(&file, unsigned_token("bridge", 1_200)).unwrap();
    until_condition(&bridge, false).await;
    assert_eq!(bridge.drained(300).await.dead_letters, 0);
    bridge.assert_no_collision();
    assert!(!bridge.output().contains("eyJ"), "a token is shown");
}

#[tokio::test]
async fn a_method_that_the_broker_does_not_know_is_named() {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::builder().taking_tokens().start().await;
    let config = TestConfig::between(source.url(), destination.url());
    let config = config
        .cloud("authentication_method: K8S-SAT")
        .cloud("token: a");
    let builder = Bridge::builder(&config).with_admin();
    let bridge = builder.process(|it| it.ready_path("/livez")).start().await;
    bridge.until_status("bad_authentication_method").await;
}

#[tokio::test]
#[ignore = "long suite: it needs the SDK of Azure"]
async fn a_sas_token_equals_that_of_the_sdk_of_azure() {
    const KEY: &str = "c2VjcmV0IGtleSBvZiB0aGUgZGV2aWNlIP/+/Q==";
    for device in ["plant-7", "a.b_c:d(e)!f*g'h@i=j$"] {
        let plant = Mosquitto::start().await;
        let hub = ScriptedBroker::behaving(Behaviour::new()).await;
        let builder = BridgeBuilder::from_yaml(&format!(
            r#"sessions:
  plant: {{ url: '{}', client_id: bridge }}
  hub: {{ url: '{}', preset: azure-iot-hub, client_id: "{}", shared_access_key: '{KEY}' }}
routes:
  all:
    from: {{ session: plant, topics: [t] }}
    bindings: {{ out: {{ session: hub, topic: devices/a/messages/events }} }}
"#,
            plant.url(),
            hub.url(),
            device
        ));
        let _bridge = builder.start().await;
        eventually("the bridge connects", || !hub.connects().is_empty()).await;
        let connect = hub.connects().remove(0);
        let user = format!("127.0.0.1/{device}/?api-version=2021-04-12");
        assert_eq!(connect.username, Some(user));
        let token = String::from_utf8(connect.password.unwrap().to_vec()).unwrap();
        let (_, expiry) = token.rsplit_once("&se=").unwrap();
        let sign = format!("sign 127.0.0.1/devices/{device} {KEY} {expiry}");
        assert_eq!(token, PythonClient::AZURE.run(&sign, "").await.trim());
    }
}

#[cfg(all(feature = "amqp", feature = "http"))]
mod real_server {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use bridge_testkit::systems::{HttpApp, RabbitmqServer, SystemUnderTest as _};
    use bridge_testkit::{
        PortLease, RawClient, RawPublish, TokenServer, is_current_token, wait_for,
    };

    use super::*;
    use crate::fixture::TIMEOUT;

    const PER_MINUTE: u64 = 300;

    /// With the queues `numbers` for AMQP and `by_mqtt` for MQTT.
    async fn rabbitmq(issuer: &TokenServer, mqtt: u16) -> RabbitmqServer {
        let config = format!(
            "auth_backends.1 = rabbit_auth_backend_oauth2
auth_backends.2 = internal
auth_oauth2.resource_server_id = rabbitmq
auth_oauth2.signing_keys.only = {}
mqtt.allow_anonymous = false
mqtt.listeners.tcp.default = 127.0.0.1:{mqtt}",
            issuer.public_key().display()
        );
        let plugins = "rabbitmq_mqtt,rabbitmq_auth_backend_oauth2";
        let rabbitmq = RabbitmqServer::start_with(plugins, &config).await;
        for action in ["declare by_mqtt", "bind by_mqtt t"] {
            rabbitmq.client().run(action, "").await;
        }
        rabbitmq
    }

    /// Every server refuses a token that has expired, and the source is a broker with tokens too.
    #[tokio::test]
    #[ignore = "long suite: it takes ten minutes"]
    async fn tokens_of_20_s_from_oidc_provider_carry_mqtt_amqp_and_http_through_an_outage_of_a_minute()
     {
        let (mut issuer, mqtt) = (TokenServer::start(20).await, PortLease::take());
        let rabbitmq = rabbitmq(&issuer, mqtt.port()).await;
        let broker = || Mosquitto::builder().conda().terse().taking_tokens().start();
        let (source, destination, app) = (broker().await, broker().await, HttpApp::start().await);
        app.answer(|head, _| {
            let token = head.header("authorization").unwrap_or_default();
            if is_current_token(token) {
                "200 OK"
            } else {
                "401 Unauthorized"
            }
            .to_owned()
        });
        let (oauth2, once) = (issuer.settings(), "max_attempts: 1");
        let builder = BridgeBuilder::from_yaml(&format!(
            "sessions:
  plant: {{ url: '{}', client_id: reader, {METHOD}, {oauth2} }}
  auth: {{ url: '{}', client_id: writer, {METHOD}, {oauth2} }}
  password: {{ url: 'mqtt://127.0.0.1:{}', client_id: writer, username: bridge, {oauth2} }}
  amqp: {{ url: '{}', username: bridge, {oauth2} }}
  http: {{ url: 'http://127.0.0.1:{}', {oauth2} }}
routes:
  all:
    from: {{ session: plant, topics: [t] }}
    bindings:
      auth: {{ session: auth, {once} }}
      password: {{ session: password, {once} }}
      amqp: {{ session: amqp, exchange: '', routing_key: numbers, {once} }}
      http: {{ session: http, {once} }}
",
            source.url(),
            destination.url(),
            mqtt.port(),
            rabbitmq.destination().0,
            app.port()
        ));
        let builder = builder
            .with_admin()
            .process(|it| it.args(["--log", "debug"]));
        let bridge = builder.start().await;
        let mut subscriber = RawClient::connect(destination.port(), "test")
            .await
            .unwrap();
        subscriber.subscribe(&[("t", 0)]).await.unwrap();
        let mut publisher = RawClient::connect(source.port(), "test").await.unwrap();
        let mut pace = tokio::time::interval(Duration::from_millis(60_000 / PER_MINUTE));
        let mut shown = String::new();
        for minute in 0..10 {
            if minute == 4 {
                // Until now, each token was renewed in time.
                assert_eq!(bridge.connects("auth").await, 1, "{}", bridge.output());
                issuer.proxy.refuse().await;
                issuer.proxy.cut(bridge_testkit::CutMode::Reset);
            } else if minute == 5 {
                shown = bridge.admin().get("/conditions").await.to_string();
                assert!(shown.contains("gets no new token"), "{shown}");
                issuer.proxy.accept().await;
            }
            for number in minute * PER_MINUTE..(minute + 1) * PER_MINUTE {
                pace.tick().await;
                publisher
                    .publish(RawPublish::new("t", number.to_string()))
                    .await
                    .unwrap();
            }
        }
        let count = 10 * PER_MINUTE;
        wait_for("all are delivered", TIMEOUT, async || {
            let delivered = bridge.metric("bridge_delivered_total", &[]).await;
            (delivered >= Some(4 * count)).then_some(())
        })
        .await;
        until_condition(&bridge, false).await;
        let mut by_auth = Vec::new();
        while by_auth.last() != Some(&(count - 1).to_string()) {
            by_auth.push(subscriber.recv(TIMEOUT).await.unwrap().text().to_string());
        }
        let queued = async |queue| {
            let arrivals = rabbitmq.arrivals_at(queue).await;
            arrivals.into_iter().map(|it| it.payload).collect()
        };
        let posted = app.accepted().into_iter().map(|(_, body)| body).collect();
        for arrived in [
            by_auth,
            queued("by_mqtt").await,
            queued("numbers").await,
            posted,
        ] {
            let distinct: BTreeSet<_> = arrived.iter().collect();
            println!("{} arrivals of {count} messages", arrived.len());
            assert_eq!(distinct.len() as u64, count);
        }
        for path in ["config", "sessions", "incidents", "actions"] {
            shown += &bridge.admin().get(&format!("/{path}")).await.to_string();
        }
        shown += &(bridge.output() + &bridge.get("/metrics").await.unwrap().body);
        println!("{} tokens", issuer.issued().len());
        assert!(issuer.issued().len() > 5 * 45);
        // Each JWT begins with these letters.
        assert!(!shown.contains("eyJ") && !shown.contains(TokenServer::SECRET));
    }
}

#[tokio::test]
async fn the_same_token_again_needs_no_new_connection() {
    let issuer = bridge_testkit::systems::HttpApp::start().await;
    issuer.answer(|_, _| "200 OK\n\n{\"access_token\":\"same\",\"expires_in\":\"8.0\"}".to_owned());
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let url = format!("token_url: 'http://127.0.0.1:{}'", issuer.port());
    let oauth2 = format!("oauth2: {{ {url}, client_id: me, client_secret: pw }}");
    let config = TestConfig::between(source.url(), destination.url());
    let bridge = Bridge::start(&config.cloud("username: me").cloud(oauth2)).await;
    eventually("its first lifetime is over", || issuer.accepted().len() > 2).await;
    cross(&source, &mut subscriber(destination.port()).await).await;
    assert_eq!(bridge.logged("session_keys_renewed"), 0);
}
