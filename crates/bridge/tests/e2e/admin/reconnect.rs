//! `mqtt-bridge reconnect`, with a transport other than MQTT.

use bridge_testkit::systems::{RedisServer, SystemUnderTest as _};
use bridge_testkit::wait_for;

use crate::fixture::{BridgeBuilder, TIMEOUT, assert_says};

#[tokio::test]
async fn a_source_and_a_destination_reconnect_without_waiting_for_their_back_off() {
    let mut redis = RedisServer::start().await;
    redis.kill().await;
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:
  redis: {{ url: 'redis://127.0.0.1:{}', group: g, reconnect: {{ min: 1h, max: 1h }} }}
routes:
  all:
    from: {{ session: redis, topics: [in] }}
    bindings:
      out: {{ session: redis, stream: out }}
",
        redis.port()
    ));
    let bridge = builder
        .with_admin()
        .process(|it| it.ready_path("/livez"))
        .start()
        .await;
    bridge.until_logged("session_connect_failed", 2).await;
    redis.restart().await;

    let started = bridge.ask("reconnect redis").await;
    let expected = (0, "session redis tries to connect now\n");
    assert_eq!(
        (started.code, started.out.as_str()),
        expected,
        "{}",
        started.all()
    );
    wait_for("both are connected", TIMEOUT, async || {
        let again = bridge.ask("reconnect redis --json").await;
        let outcome = again.json()["outcome"].clone();
        assert_ne!(outcome, "started", "one request is enough for both");
        (outcome == "connected").then_some(())
    })
    .await;

    let unknown = bridge.ask("reconnect other").await;
    assert_eq!(unknown.code, 1, "{}", unknown.all());
    assert_says(&unknown.err, &["no route uses", "the sessions are redis"]);
}
