//! The defaults of a session, with stock brokers (I43).

use bridge_testkit::{Mosquitto, Proxy, RawPublish, TestConfig};

use crate::fixture::{Bridge, Fixture, TIMEOUT, assert_says, publish, subscriber, take_down};

const EPHEMERAL: &str = "session_mode: ephemeral";
const MISSING: [(&str, &str); 1] = [("type", "choice_missing")];

#[tokio::test]
async fn i43_an_open_choice_fails_check_and_each_start_without_data() {
    let config = TestConfig::between("mqtt://127.0.0.1:1", "mqtt://127.0.0.1:2");
    let mut bridge = Bridge::builder(&config.plant("client_id_suffix: nonce")).spawn();
    for _ in 0..2 {
        assert!(!bridge.wait().await.success());
        assert_says(&bridge.stderr(), &["client_id_suffix", EPHEMERAL]);
        bridge.relaunch();
    }
    let checked = bridge.ask("check").await;
    assert_eq!(checked.code, 1);
    assert_says(&checked.out, &["error: a source with a suffix", EPHEMERAL]);
}

#[tokio::test]
async fn i43_a_bridge_with_data_delivers_with_an_open_choice_but_reloads_none() {
    let mut env = Fixture::start(|it| it.plant("client_id_suffix: nonce").plant(EPHEMERAL)).await;
    env.replace(EPHEMERAL, "# no mode");
    env.until_logged("config_not_applied", 1).await;
    let forced = env.ask("reload --force").await;
    assert_eq!(forced.code, 1);
    assert_says(&forced.all(), &["has to name its `session_mode`"]);

    env.restart().await;
    env.until_status("leaves a choice open").await;
    env.until_metric("bridge_conditions", &MISSING, 1).await;
    let mut arrived = env.subscriber().await;
    env.publish([RawPublish::new("a", "1")]).await;
    assert_eq!(arrived.recv(TIMEOUT).await.unwrap().payload.as_ref(), b"1");

    env.replace("# no mode", EPHEMERAL);
    env.until_readyz("full", 200).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
async fn i43_a_new_replica_starts_with_an_open_choice_if_its_database_knows_the_bridge() {
    let database = bridge_testkit::Postgres::start().await;
    let (source, destination) = (Mosquitto::start().await, Mosquitto::start().await);
    let (url, password) = (database.url(), database.password_file());
    let config = TestConfig::between(source.url(), destination.url())
        .top(format!(
            "store: {{ postgres: {{ url: '{url}', password_file: '{}' }} }}",
            password.display()
        ))
        .plant("client_id_suffix: nonce");
    let refused = Bridge::builder(&config).fails_to_start().await;
    assert_says(&refused, &["has to name its `session_mode`"]);
    let mut earlier = Bridge::start(&config.clone().plant(EPHEMERAL)).await;
    publish(source.port(), [RawPublish::new("a", "1")]).await;
    earlier.drained(1).await;
    earlier.stop().await;
    let replica = Bridge::builder(&config)
        .ready_at("subscribed")
        .start()
        .await;
    replica.until_metric("bridge_conditions", &MISSING, 1).await;
}

#[tokio::test]
async fn i43_a_source_reads_both_of_its_brokers_after_the_first_was_away() {
    let stock = || Mosquitto::builder().stock().start();
    let (first, second, destination) = tokio::join!(stock(), stock(), stock());
    let mut line = Proxy::start(first.port()).await;
    let urls = format!("['mqtt://127.0.0.1:{}', '{}']", line.port(), second.url());
    let bridge = Bridge::start(&TestConfig::between(urls, destination.url())).await;
    let mut arrived = subscriber(destination.port()).await;
    let mut crosses = async |broker: &Mosquitto, payload: &'static str| {
        publish(broker.port(), [RawPublish::new("a", payload)]).await;
        let came = arrived.recv(TIMEOUT).await.unwrap();
        assert_eq!(came.payload.as_ref(), payload.as_bytes());
    };
    take_down(&mut line).await;
    bridge
        .until_metric("bridge_session_connects_total", &[("session", "plant")], 2)
        .await;
    bridge.until_readyz("subscribed", 200).await;
    crosses(&second, "during the outage").await;
    line.accept().await;
    crosses(&first, "from a publisher that has returned").await;
    crosses(&second, "from a publisher that has stayed").await;
}
