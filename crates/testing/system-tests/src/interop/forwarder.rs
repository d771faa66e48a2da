//! What carries the messages of a trial from one broker to the other: the bridge, or a plain relay.

use std::io;
use std::path::Path;
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, ClientOptions, Installation, PortLease, ProtocolLevel, RawClient, RawProperty,
    RawPublish, http,
};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::interop::broker::TestedBroker;

const TOKEN: &str = "trials-0123456789abcdef";
/// Retain As Published in the options of a subscription (MQTT 5 §3.8.3.1).
const RETAIN_AS_PUBLISHED: u8 = 0x08;
/// How long the relay waits for an answer, before it connects again.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause of the relay before it connects again.
const RETRY: Duration = Duration::from_millis(200);

/// One end of a forwarder.
#[derive(Clone, Copy)]
pub(crate) struct ForwarderEnd<'a> {
    pub(crate) broker: &'a TestedBroker,
    /// The port that leads to the broker.
    pub(crate) port: u16,
}

/// The executable, with its default settings.
pub(crate) struct TrialBridge {
    pub(crate) process: BridgeProcess,
    admin: PortLease,
    _installation: Installation,
}

/// The simplest correct bridge: it acknowledges each message when the destination has answered.
#[derive(Clone)]
pub(crate) struct PlainRelay {
    source: (ClientOptions, u16),
    destination: (ClientOptions, u16),
    filters: Vec<(String, u8)>,
}

impl TrialBridge {
    /// Starts a bridge with the sessions `from` and `to`. It does not wait until they are connected.
    pub(crate) fn start(
        program: &Path,
        ends: [ForwarderEnd<'_>; 2],
        client: &str,
        routes: &Value,
        restore_retained: bool,
    ) -> Self {
        let [from, mut to] = ends.map(|ForwarderEnd { broker, port }| {
            let mut session = json!({
                "url": format!("mqtt://127.0.0.1:{port}"),
                "client_id": broker.client_id(client),
                "protocol": broker.version(),
            });
            if let Some(login) = &broker.login {
                session["username"] = json!(login.username);
                if login.password.is_some() {
                    session["password"] = json!("${BROKER_PASSWORD}");
                }
            }
            session
        });
        to["restore_retained"] = json!(restore_retained);
        let admin = PortLease::take();
        let installation = Installation::with(|monitor| {
            let config = json!({
                "bridge": { "id": "trial" },
                "data_dir": "data",
                "monitor": { "listen": format!("127.0.0.1:{monitor}") },
                "admin": { "listen": format!("127.0.0.1:{}", admin.port()), "token": TOKEN },
                "sessions": { "from": from, "to": to },
                "routes": routes,
            });
            format!("{config:#}")
        });
        let password = ends
            .iter()
            .find_map(|end| end.broker.login.as_ref()?.password.as_deref());
        let builder = installation
            .bridge(program)
            .env("BROKER_PASSWORD", password.unwrap_or_default());
        Self {
            process: builder.spawn(),
            admin,
            _installation: installation,
        }
    }

    /// The types of the present conditions.
    pub(crate) async fn conditions(&self) -> io::Result<Vec<String>> {
        let page: Value = serde_json::from_str(&self.call("GET", "conditions").await?)?;
        let items = page["items"].as_array().into_iter().flatten();
        Ok(items
            .filter_map(|item| Some(item["type"].as_str()?.to_owned()))
            .collect())
    }

    /// Calls the admin API.
    pub(crate) async fn call(&self, method: &str, path: &str) -> io::Result<String> {
        let (bearer, path) = (format!("Bearer {TOKEN}"), format!("/api/v1/{path}"));
        let (port, limit) = (self.admin.port(), Duration::from_secs(60));
        let headers = [("authorization", &*bearer)];
        let response = http::request_within(limit, port, method, &path, &headers, "").await?;
        match response.status {
            200 => Ok(response.body),
            status => Err(io::Error::other(format!(
                "{method} {path}: {status} {}",
                response.body
            ))),
        }
    }
}

impl PlainRelay {
    pub(crate) fn new(
        [from, to]: [ForwarderEnd<'_>; 2],
        client: &str,
        filters: &[String],
        qos: u8,
    ) -> Self {
        let options = match from.broker.protocol {
            ProtocolLevel::V5 => qos | RETAIN_AS_PUBLISHED,
            ProtocolLevel::V311 => qos,
        };
        let source = from.broker.client(client).resumed(Duration::from_secs(300));
        Self {
            source: (source.manual_acks(), from.port),
            destination: (to.broker.client(client), to.port),
            filters: filters
                .iter()
                .map(|filter| (filter.clone(), options))
                .collect(),
        }
    }

    /// Relays until the result is dropped.
    pub(crate) fn spawn(&self) -> JoinSet<()> {
        let (relay, mut task) = (self.clone(), JoinSet::new());
        task.spawn(async move {
            loop {
                // The connection to the source has ended. The trial sees what that has cost.
                let _ = relay.read().await;
                sleep(RETRY).await;
            }
        });
        task
    }

    async fn read(&self) -> io::Result<()> {
        let mut source = self.source.0.clone().connect(self.source.1).await?;
        if !source.connack().session_present {
            for (filter, options) in &self.filters {
                source.subscribe(&[(filter, *options)]).await?;
            }
        }
        let mut destination = None;
        loop {
            for message in source.recv_batch().await? {
                self.forward(&mut destination, &message).await;
                source.ack(&message, 0).await?;
            }
        }
    }

    /// Sends a message until it is answered, or has been on three connections.
    async fn forward(&self, connection: &mut Option<RawClient>, message: &RawPublish) {
        let mut attempts = 0;
        while attempts < 3 {
            let Some(client) = connection else {
                sleep(RETRY).await;
                *connection = self
                    .destination
                    .0
                    .clone()
                    .connect(self.destination.1)
                    .await
                    .ok();
                continue;
            };
            let mut message = RawPublish {
                dup: false,
                ..message.clone()
            };
            message.qos = message.qos.min(maximum_qos(client));
            if let Ok(Ok(_)) = timeout(ANSWER_TIMEOUT, client.publish(message)).await {
                return;
            }
            (*connection, attempts) = (None, attempts + 1);
        }
    }
}

/// The highest QoS that the broker has announced.
fn maximum_qos(client: &RawClient) -> u8 {
    let mut properties = client.connack().properties.iter();
    let announced = properties.find_map(|property| match property {
        RawProperty::MaximumQos(qos) => Some(*qos),
        _ => None,
    });
    announced.unwrap_or(2)
}
