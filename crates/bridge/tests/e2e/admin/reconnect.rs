//! `mqtt-bridge reconnect`, with a transport other than MQTT.

use bridge_testkit::systems::{RedisServer, SystemUnderTest as _};
use bridge_testkit::{Installation, PortLease, wait_for, wait_until};

use super::site::{TOKEN, ask};
use crate::fixture::{BRIDGE, TIMEOUT};

#[tokio::test]
async fn a_source_and_a_destination_reconnect_without_waiting_for_their_back_off() {
    let mut redis = RedisServer::start().await;
    redis.kill().await;
    let (admin, port) = (PortLease::take(), redis.port());
    let installation = Installation::with(|monitor| {
        format!(
            "bridge: {{ id: b }}
data_dir: data
monitor: {{ listen: \"127.0.0.1:{monitor}\" }}
admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}
sessions:
  redis: {{ url: \"redis://127.0.0.1:{port}\", group: g, reconnect: {{ min: 1h, max: 1h }} }}
routes:
  all:
    from: {{ session: redis, topics: [in] }}
    bindings:
      out: {{ session: redis, stream: out }}
",
            admin.port()
        )
    });
    std::fs::write(installation.config_path().with_file_name("token"), TOKEN).unwrap();
    let bridge = installation
        .bridge(BRIDGE)
        .ready_path("/livez")
        .start()
        .await;
    wait_until("both connections have failed", TIMEOUT, || {
        bridge.output().matches("session_connect_failed").count() >= 2
    })
    .await;
    redis.restart().await;

    let started = ask(&admin, &installation, "reconnect redis").await;
    let expected = (0, "session redis tries to connect now\n");
    assert_eq!(
        (started.code, started.out.as_str()),
        expected,
        "{}",
        started.all()
    );
    wait_for("both are connected", TIMEOUT, async || {
        let again = ask(&admin, &installation, "reconnect redis --json").await;
        let outcome = again.json()["outcome"].clone();
        assert_ne!(outcome, "started", "one request is enough for both");
        (outcome == "connected").then_some(())
    })
    .await;

    let unknown = ask(&admin, &installation, "reconnect other").await;
    assert_eq!(unknown.code, 1, "{}", unknown.all());
    assert!(unknown.err.contains("no route uses"), "{}", unknown.err);
}
