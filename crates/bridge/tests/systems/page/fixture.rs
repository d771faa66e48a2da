//! A bridge from a plant to a cloud and a historian, with its admin listener.

use std::time::Duration;

use bridge_system_tests::deployment::{Deployment, Peers};
use bridge_testkit::http::{self, Response};
use bridge_testkit::{
    BridgeProcess, ClientOptions, Installation, Mosquitto, PortLease, RawClient, RawPublish,
    wait_for,
};
use serde_json::Value;

/// The admin token.
pub(crate) const TOKEN: &str = "swordfish-0123456789abcdef";
/// The read-only token, which has the role `reader`.
pub(crate) const READ_ONLY: &str = "sunfish-0123456789abcdef";
/// The token of olga, who has the role `operator`.
pub(crate) const OPERATOR: &str = "catfish-0123456789abcdef";
/// The token of victor, who has the role `viewer`.
pub(crate) const VIEWER: &str = "starfish-0123456789abcdef";
/// How long a test waits for something that has to happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
/// The size of a packet that the cloud never accepts.
pub(crate) const TOO_LARGE: usize = 30_000;
/// The cloud accepts only the messages of line 1.
const DENYING: &str = "topic read #\ntopic write plants/7/sensors/line-1/#\n";
const GRANTING: &str = "topic read #\ntopic write #\n";

/// The brokers, and the bridge between them.
pub(crate) struct PageFixture {
    pub(crate) plant: Mosquitto,
    pub(crate) cloud: Mosquitto,
    pub(crate) historian: Mosquitto,
    /// The first process of the bridge.
    pub(crate) bridge: BridgeProcess,
    pub(crate) peers: Peers,
    admin: PortLease,
    pub(crate) installation: Installation,
}

/// The parts of the configuration that a test can change.
pub(crate) struct FixtureOptions<'a> {
    pub(crate) deployment: Deployment,
    /// More fields of the binding to the cloud. Each field begins with a comma.
    pub(crate) cloud: &'a str,
    /// The back-off of all sessions.
    pub(crate) reconnect: &'a str,
    /// More routes, one on each line.
    pub(crate) routes: &'a str,
}

impl Default for FixtureOptions<'_> {
    fn default() -> Self {
        Self {
            deployment: Deployment::Single,
            cloud: "",
            reconnect: "{ min: 20ms, max: 200ms }",
            routes: "",
        }
    }
}

impl PageFixture {
    pub(crate) async fn start(deployment: Deployment) -> Self {
        Self::with_cloud(deployment, "").await
    }

    /// Adds more fields to the binding to the cloud. Each field begins with a comma.
    pub(crate) async fn with_cloud(deployment: Deployment, cloud: &str) -> Self {
        Self::with(FixtureOptions {
            deployment,
            cloud,
            ..FixtureOptions::default()
        })
        .await
    }

    pub(crate) async fn with(options: FixtureOptions<'_>) -> Self {
        let FixtureOptions {
            deployment,
            cloud: more,
            reconnect,
            routes,
        } = options;
        let plant = Mosquitto::start().await;
        let cloud = Mosquitto::builder()
            .acl(DENYING)
            .config_line("max_packet_size 20000")
            .start()
            .await;
        let historian = Mosquitto::start().await;
        let admin = PortLease::take();
        let installation = Installation::with(|monitor| {
            format!(
                "bridge: {{ id: plant-7 }}
data_dir: data
monitor: {{ listen: \"127.0.0.1:{monitor}\" }}
admin:
  listen: \"127.0.0.1:{}\"
  token: \"${{ADMIN_TOKEN}}\"
  tokens:
    read-only: {{ role: reader, token_file: read-only }}
    olga: {{ role: operator, token_file: olga }}
    victor: {{ role: viewer, token_file: victor }}
sessions:
  plant: {{ url: \"{}\", client_id: plant-7, reconnect: {reconnect} }}
  cloud: {{ url: \"{}\", client_id: plant-7-up, reconnect: {reconnect} }}
  historian: {{ url: \"{}\", client_id: plant-7-history, reconnect: {reconnect} }}
routes:
  telemetry:
    from: {{ session: plant, topics: [\"sensors/#\"], qos: 1 }}
    bindings:
      cloud: {{ session: cloud, topic: \"plants/7/{{topic}}\"{more} }}
      historian: {{ session: historian }}
  alarms:
    from: {{ session: plant, topics: [\"alarms/#\"], qos: 1 }}
    delivery: outbox
    bindings:
      historian: {{ session: historian, topic: \"alarms/7/{{topic}}\" }}
{routes}",
                admin.port(),
                plant.url(),
                cloud.url(),
                historian.url(),
            )
        });
        let config = installation.config_path();
        for (file, token) in [
            ("read-only", READ_ONLY),
            ("olga", OPERATOR),
            ("victor", VIEWER),
        ] {
            std::fs::write(config.with_file_name(file), token).unwrap();
        }
        let process = installation
            .bridge(crate::PROGRAM)
            .env("ADMIN_TOKEN", TOKEN);
        let (bridge, peers) = deployment
            .start(&installation, process, (admin.port(), TOKEN))
            .await;
        let fixture = Self {
            plant,
            cloud,
            historian,
            bridge,
            peers,
            admin,
            installation,
        };
        fixture.telemetry_is_live().await;
        fixture
    }

    /// Waits until the telemetry bindings use the live path. Messages from a queue would be
    /// deferred before they become dead letters.
    async fn telemetry_is_live(&self) {
        wait_for("the telemetry is live", TIMEOUT, async || {
            let answer = self.ask("GET", "/api/v1/bindings", "").await.ok()?;
            let answer: Value = serde_json::from_str(&answer.body).ok()?;
            let items = answer["items"].as_array()?.iter();
            let mut telemetry = items.filter(|item| item["route"] == "telemetry");
            telemetry.all(|item| item["state"] == "live").then_some(())
        })
        .await;
    }

    /// Sends a request to the admin API with the admin token.
    pub(crate) async fn ask(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> std::io::Result<Response> {
        self.ask_with(TOKEN, method, path, body).await
    }

    /// Sends a request to the admin API with another token.
    pub(crate) async fn ask_with(
        &self,
        token: &str,
        method: &str,
        path: &str,
        body: &str,
    ) -> std::io::Result<Response> {
        let bearer = format!("Bearer {token}");
        let headers = [
            ("authorization", bearer.as_str()),
            ("content-type", "application/json"),
        ];
        http::request(self.admin.port(), method, path, &headers, body).await
    }

    /// The address of the page.
    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}/", self.admin.port())
    }

    /// Publishes at the plant.
    pub(crate) async fn publish(&self, messages: impl IntoIterator<Item = RawPublish>) {
        let client = RawClient::connect(self.plant.port(), "sensor").await;
        let mut client = client.unwrap();
        for message in messages {
            assert!(client.publish(message.qos(1)).await.unwrap() < 0x80);
        }
        client.disconnect().await.unwrap();
    }

    /// From now on, the cloud accepts all topics.
    pub(crate) async fn mend(&self) {
        self.cloud.reload(GRANTING).await;
    }

    /// Waits until the bridge has `count` dead letters.
    pub(crate) async fn dead_letters(&self, count: u64) {
        wait_for("the dead letters", TIMEOUT, async || {
            let there = self
                .peers
                .metric(&self.bridge, "bridge_dead_letters", &[])
                .await;
            (there == Some(count)).then_some(())
        })
        .await;
    }
}

/// A client that is subscribed to all topics of the broker.
pub(crate) async fn subscriber(broker: &Mosquitto) -> RawClient {
    let client = ClientOptions::new("subscriber").connect(broker.port());
    let mut client = client.await.unwrap();
    assert_eq!(client.subscribe(&[("#", 1)]).await.unwrap(), [1]);
    client
}

/// Receives messages until one with the topic `last` arrives. Returns the topics and payloads of
/// the others.
pub(crate) async fn until_topic(client: &mut RawClient, last: &str) -> Vec<(String, String)> {
    let mut came = Vec::new();
    loop {
        let message = client.recv(TIMEOUT).await.unwrap();
        if message.topic == last {
            return came;
        }
        came.push((message.topic.clone(), message.text().to_owned()));
    }
}
