//! Counts the bytes on a TLS connection, beside the bridge of Mosquitto. `docs/src/lines.md` has the
//! figures; `--nocapture` prints them.

use bridge_testkit::{
    CertificateAuthority, Mosquitto, Proxy, RawPublish, SeededRng, TestConfig, wait_for,
};

use super::bundles;
use crate::fixture::{Bridge, TIMEOUT, publish, subscriber};

const DEVICES: u64 = 100;
const ROUNDS: u64 = 30;

/// One reading of each device in each round. Each value is drawn anew with a chance of one in `every`.
/// Returns the number of these changes too.
fn readings(every: u64) -> (Vec<RawPublish>, usize) {
    let (mut rng, mut changes) = (SeededRng::new(7), 0);
    let mut values = vec![String::new(); 100];
    let mut readings = Vec::new();
    for round in 0..ROUNDS {
        for (device, values) in (0..DEVICES).zip(&mut values) {
            if round == 0 || rng.below(every) == 0 {
                let mut decimal =
                    |min, span| format!("{}.{:02}", min + rng.below(span), rng.below(100));
                let drawn = [
                    decimal(15, 20),
                    decimal(30, 40),
                    decimal(990, 40),
                    decimal(3, 1),
                ];
                let [temp, humidity, pressure, battery] = drawn;
                let rssi = 40 + rng.below(50);
                *values = format!(
                    r#""temp":{temp},"humidity":{humidity},"pressure":{pressure},"battery":{battery},"rssi":-{rssi}"#
                );
                changes += 1;
            }
            let ts = 1_798_000_000_000 + round * 10_000 + device * 100 + rng.below(100);
            let topic = format!("sensors/hall-{}/device-{device:03}", device % 4);
            readings.push(RawPublish::new(topic, format!(r#"{{"ts":{ts},{values}}}"#)));
        }
    }
    (readings, changes)
}

/// A broker with TLS behind a proxy that counts bytes.
struct MeteredLine {
    authority: CertificateAuthority,
    cloud: Mosquitto,
    proxy: Proxy,
}

impl MeteredLine {
    async fn start() -> Self {
        let authority = CertificateAuthority::new();
        let cloud = Mosquitto::builder().terse().tls(&authority.server());
        let cloud = cloud.start().await;
        Self {
            proxy: Proxy::start(cloud.tls_port()).await,
            authority,
            cloud,
        }
    }

    /// Both directions, with the handshakes.
    fn bytes(&self) -> usize {
        self.proxy.bytes().iter().sum()
    }
}

async fn through_mosquitto(readings: &[RawPublish]) -> usize {
    let line = MeteredLine::start().await;
    let mut subscriber = subscriber(line.cloud.port()).await;
    let (port, ca) = (line.proxy.port(), line.authority.certificate());
    let connection = format!(
        "connection line\naddress localhost:{port}\nbridge_cafile {}\ntopic sensors/# out 1",
        ca.display()
    );
    let plant = Mosquitto::builder().terse().config_line(connection);
    let plant = plant.start().await;
    // The bridge of Mosquitto publishes its state when it is connected.
    let state = subscriber.subscribe(&[("$SYS/broker/connection/+/state", 0)]);
    state.await.unwrap();
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "1");
    publish(plant.port(), readings.to_vec()).await;
    subscriber.collect(readings.len(), TIMEOUT).await.unwrap();
    line.bytes()
}

/// `passing` is the number of readings that `steps` let pass.
async fn in_bundles(readings: &[RawPublish], steps: &str, passing: usize) -> usize {
    let (line, plant) = (MeteredLine::start().await, Mosquitto::start().await);
    let url = format!("mqtts://localhost:{}", line.proxy.port());
    let ca = line.authority.certificate();
    let config = TestConfig::between(plant.url(), url)
        .cloud(format!("tls: {{ ca_file: {} }}", ca.display()))
        .route(steps)
        .binding("batch: { max_messages: 100, linger: 3s }");
    let bridge = Bridge::start(&config).await;
    let mut subscriber = subscriber(line.cloud.port()).await;
    publish(plant.port(), readings.to_vec()).await;
    let bundles = bundles(&mut subscriber, passing).await;
    assert_eq!(bundles.concat().len(), passing);
    assert!(bundles.iter().all(|messages| messages.len() <= 100));
    wait_for("the session has counted each byte", TIMEOUT, async || {
        let sent = bridge
            .of_session("bridge_session_sent_bytes_total", "cloud")
            .await;
        let received = bridge
            .of_session("bridge_session_received_bytes_total", "cloud")
            .await;
        let delivered = bridge.metric("bridge_delivered_total", &[]).await;
        let are_equal = line.proxy.bytes().map(|bytes| bytes as u64) == [sent, received];
        (are_equal && delivered == Some(passing as u64)).then_some(())
    })
    .await;
    line.bytes()
}

/// Asserts that bundles need at most one `part` of the bytes.
async fn compare(readings: &[RawPublish], steps: &str, passing: usize, part: usize) {
    let both = tokio::join!(
        through_mosquitto(readings),
        in_bundles(readings, steps, passing)
    );
    let (mosquitto, bundled) = both;
    let payloads: usize = readings.iter().map(|it| it.payload.len()).sum();
    println!("{passing} pass: payloads {payloads}, Mosquitto {mosquitto}, bundles {bundled} bytes");
    assert!(bundled * part <= mosquitto, "{bundled} of {mosquitto}");
}

#[tokio::test]
#[ignore = "long suite: it measures the bytes on a line"]
async fn varied_readings_in_bundles_need_a_fifth_of_the_bytes_of_mosquittos_bridge() {
    let (readings, changes) = readings(1);
    compare(&readings, "", changes, 5).await;
}

#[tokio::test]
#[ignore = "long suite: it measures the bytes on a line"]
async fn readings_that_mostly_repeat_need_a_tenth_with_on_change() {
    let (readings, changes) = readings(5);
    compare(
        &readings,
        "steps: [{ on_change: { ignore: [.ts] } }]",
        changes,
        10,
    )
    .await;
}
