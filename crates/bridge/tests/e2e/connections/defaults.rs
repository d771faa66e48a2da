//! The defaults of a session, with stock brokers (I43).

use bridge_testkit::{
    Aedes, ClientOptions, Mosquitto, ProtocolLevel, Proxy, Rabbitmq, RawPublish, TestConfig,
    numbered,
};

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

#[tokio::test]
async fn i43_what_a_stock_destination_drops_from_a_backlog_is_a_condition() {
    let mut env = overflowing_a_subscriber(|it| it).await;
    let status = env
        .until_status("has dropped messages during a backlog")
        .await;
    assert!(!status.contains("source plant has dropped"), "{status}");
    let name = "bridge_session_destination_dropped_total";
    env.until_metric(name, &[("session", "cloud")], 1_000).await;
    env.stop().await;
}

/// The broker at `port` closes the connection of a client that subscribes to `$SYS`.
async fn the_close_costs_one_reconnect(port: u16) {
    let url = format!("mqtt://127.0.0.1:{port}");
    let config = TestConfig::between(&url, &url)
        .topics(&["in/#"])
        .plant("protocol: 3.1.1")
        .cloud("protocol: 3.1.1")
        .binding("add_prefix: out/");
    let builder = Bridge::builder(&config).replace("qos: 2", "qos: 1");
    let mut bridge = builder.start().await;
    let client = ClientOptions::new("client").protocol(ProtocolLevel::V311);
    let mut client = client.connect(port).await.unwrap();
    client.subscribe(&[("out/#", 1)]).await.unwrap();
    // The first start has the close, and the second one remembers it.
    for connects in [2, 1] {
        client.publish(numbered("in", connects, 16)).await.unwrap();
        client.recv(TIMEOUT).await.unwrap();
        bridge.drained(1).await;
        for session in ["plant", "cloud"] {
            assert_eq!(bridge.connects(session).await, connects, "{session}");
        }
        assert_eq!(bridge.metric("bridge_conditions", &[]).await, Some(0));
        bridge.restart().await;
    }
    assert_eq!(bridge.logged("session_connection_lost"), 0);
    bridge.assert_no_collision();
}

#[tokio::test]
#[ignore = "long suite: it needs aedes"]
async fn i43_aedes_that_closes_at_the_drop_counter_is_asked_once() {
    let broker = Aedes::denying("$SYS").await;
    the_close_costs_one_reconnect(broker.port()).await;
}

#[tokio::test]
#[ignore = "long suite: it needs RabbitMQ 4"]
async fn i43_rabbitmq_that_closes_at_the_drop_counter_is_asked_once() {
    let broker = Rabbitmq::conda_denying(".SYS").await;
    the_close_costs_one_reconnect(broker.port()).await;
}

/// Lets a backlog of 2,000 messages meet a subscriber that is away, for which the destination keeps 1,000.
pub(crate) async fn overflowing_a_subscriber(config: fn(TestConfig) -> TestConfig) -> Fixture {
    let source = Mosquitto::builder().terse().max_queued_messages(10_000);
    let destination = Mosquitto::builder()
        .stock()
        .terse()
        .config_line("sys_interval 1");
    let (source, destination) = tokio::join!(source.start(), destination.start());
    let away = ClientOptions::new("away").resumed(std::time::Duration::from_hours(1));
    let mut away = away.connect(destination.port()).await.unwrap();
    away.subscribe(&[("#", 1)]).await.unwrap();
    away.disconnect().await.unwrap();
    let builder = Fixture::builder(config).with_uplink();
    let mut env = builder.between(source, destination).await;
    take_down(env.uplink_mut()).await;
    env.publish((0..2_000).map(|number| numbered("t", number, 64)))
        .await;
    env.queued(2_000).await;
    env.uplink_mut().accept().await;
    env
}
