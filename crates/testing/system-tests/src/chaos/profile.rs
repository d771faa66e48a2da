//! The ways in which the bridge is set up, and where each message should arrive.

use bridge_testkit::systems::SeaweedFs;
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::chaos::meters;

/// The largest number of messages in a bundle. This carries 100 a second over a line of 600 ms,
/// with room to catch up.
const BUNDLE: u64 = 1_000;
/// The setting `connections` of [`Profile::Connections`].
const CONNECTIONS: u64 = 4;
/// The route and the binding that an operator pauses and edits. An edit adds `-N` to the name of the
/// binding; the history has the name without it.
pub(crate) const OPERATED_BINDING: (&str, &str) = ("up", "cloud");
/// The name and the client id of the session to which the route of that binding moves.
pub(crate) const SECOND_SOURCE: &str = "plant-again";

/// A configuration of the bridge. Every setting that a profile does not need has its default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Profile {
    /// From one Mosquitto to another, with MQTT 5 and QoS 1
    Plain,
    /// The same with MQTT 3.1.1
    Mqtt311,
    /// The same with QoS 2
    Qos2,
    /// The same with `delivery: outbox`
    Outbox,
    /// Two destinations, and a second route that skips retained replays
    FanOut,
    /// The same topics in both directions, on one connection to each broker
    TwoWay,
    /// A filter, `dedupe` and a transform
    Steps,
    /// Bundles to the cloud, from where a second bridge unpacks them to the mirror
    Bundles,
    /// Two replicas with an exclusive source, and their queue in PostgreSQL
    Replicas,
    /// To a server behind nginx, and from an HTTP client
    Http,
    /// To Kafka and back
    Kafka,
    /// To Redis Streams and back
    Redis,
    /// To a table of PostgreSQL
    Postgres,
    /// To a quorum queue of RabbitMQ and back
    Amqp,
    /// To NATS JetStream and back
    Nats,
    /// To objects in SeaweedFS
    S3,
    /// Like plain, and further bindings with `aggregate` and `alarm`
    Meters,
    /// The same with two replicas, and their state in PostgreSQL
    MeterReplicas,
    /// Like plain, with four connections to the destination
    Connections,
    /// Like replicas, with QoS 2
    Qos2Replicas,
    /// Like meters. The bridge and its source lose their power together, and the clock starts behind
    Gateway,
}

/// A process of a run. The bridge reaches each server over a line of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Node {
    Bridge,
    /// The second bridge.
    Peer,
    /// The source, always a Mosquitto.
    Plant,
    /// The destination, and the source of the way back.
    Cloud,
    /// A second destination.
    Mirror,
    /// The queue of the replicas.
    Database,
}

/// The way from a publisher to one receiver.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageFlow {
    pub(crate) from: Node,
    pub(crate) to: Node,
    /// The route and the binding that deliver to the receiver.
    pub(crate) binding: (&'static str, &'static str),
    /// What the binding puts before the topic.
    pub(crate) prefix: &'static str,
    pub(crate) skips_replays: bool,
}

impl Node {
    pub(crate) const fn is_bridge(self) -> bool {
        matches!(self, Self::Bridge | Self::Peer)
    }
}

impl Profile {
    pub(crate) const fn nodes(self) -> &'static [Node] {
        use Node::{Bridge, Cloud, Database, Mirror, Peer, Plant};
        match self {
            Self::FanOut => &[Bridge, Plant, Cloud, Mirror],
            Self::Bundles => &[Bridge, Peer, Plant, Cloud, Mirror],
            Self::Replicas | Self::MeterReplicas | Self::Qos2Replicas => {
                &[Bridge, Peer, Plant, Cloud, Database]
            }
            _ => &[Bridge, Plant, Cloud],
        }
    }

    /// Whether two replicas share one queue.
    pub const fn has_replicas(self) -> bool {
        matches!(
            self,
            Self::Replicas | Self::MeterReplicas | Self::Qos2Replicas
        )
    }

    pub(crate) const fn has_meters(self) -> bool {
        matches!(self, Self::Meters | Self::MeterReplicas | Self::Gateway)
    }

    pub(crate) const fn is_mqtt(self, node: Node) -> bool {
        match node {
            Node::Plant | Node::Mirror => true,
            Node::Cloud => !matches!(
                self,
                Self::Http
                    | Self::Kafka
                    | Self::Redis
                    | Self::Postgres
                    | Self::Amqp
                    | Self::Nats
                    | Self::S3
            ),
            Node::Bridge | Node::Peer | Node::Database => false,
        }
    }

    /// Whether the protocols on the way can carry the retain flag of a published message. A gateway has no retained
    /// messages, because its broker would return to older ones.
    pub(crate) fn carries_retained(self) -> bool {
        self.is_mqtt(Node::Cloud) && !matches!(self, Self::Mqtt311 | Self::Gateway)
    }

    pub(crate) fn qos(self) -> u8 {
        if matches!(self, Self::Qos2 | Self::Qos2Replicas) {
            2
        } else {
            1
        }
    }

    /// How many messages can be unanswered on the connections to `node`.
    pub(crate) fn window(self, node: Node) -> u64 {
        match (self, node) {
            (Self::Bundles, Node::Cloud) => BUNDLE,
            // The Receive Maximum of Mosquitto.
            (Self::Connections, Node::Cloud) => CONNECTIONS * 20,
            _ if self.is_mqtt(node) => 20,
            // The default of `max_in_flight`.
            _ => 1_000,
        }
    }

    pub(crate) fn flows(self) -> Vec<MessageFlow> {
        let flow = |from, to, binding, prefix| MessageFlow {
            from,
            to,
            binding,
            prefix,
            skips_replays: false,
        };
        let up = flow(Node::Plant, Node::Cloud, ("up", "cloud"), "site/");
        match self {
            Self::FanOut => vec![
                up,
                flow(Node::Plant, Node::Mirror, ("up", "mirror"), "copy/"),
                MessageFlow {
                    skips_replays: true,
                    ..flow(Node::Plant, Node::Mirror, ("events", "mirror"), "events/")
                },
            ],
            Self::TwoWay => vec![
                MessageFlow { prefix: "", ..up },
                flow(Node::Cloud, Node::Plant, ("up-back", "back"), ""),
            ],
            Self::Bundles => vec![flow(
                Node::Plant,
                Node::Mirror,
                ("unpack", "mirror"),
                "site/",
            )],
            Self::Http | Self::Kafka | Self::Redis | Self::Amqp | Self::Nats => {
                vec![
                    up,
                    flow(Node::Cloud, Node::Plant, ("down", "plant"), "down/"),
                ]
            }
            _ => vec![up],
        }
    }

    /// The payload that a receiver should get for message `number`, if any.
    pub(crate) fn expected(self, number: usize, payload: &str) -> Option<String> {
        match self {
            Self::Steps => (number % 7 != 3).then(|| format!(r#"{{"reading":{payload}}}"#)),
            _ => Some(payload.to_owned()),
        }
    }

    /// The sessions and the routes of `bridge`. `port` says where it reaches a server, and for
    /// [`Node::Bridge`] where it listens for HTTP.
    pub(crate) fn config(self, bridge: Node, port: impl Fn(Node) -> u16) -> Value {
        let url = |scheme: &str, node| format!("{scheme}://127.0.0.1:{}", port(node));
        let mqtt = |node| json!({ "url": url("mqtt", node), "client_id": "bridge" });
        let database = |node| format!("postgres://bridge@127.0.0.1:{}/bridge", port(node));
        let binding = |session, prefix| json!({ "session": session, "add_prefix": prefix });
        let down = |session| {
            let from = json!({ "session": session, "topics": ["commands"] });
            json!({ "from": from, "bindings": { "plant": binding("plant", "down/") } })
        };
        let mut config = json!({});
        let mut sessions = json!({ "plant": mqtt(Node::Plant), "cloud": mqtt(Node::Cloud) });
        let mut routes = json!({ "up": {
            "from": { "session": "plant", "topics": ["data/#"] },
            "bindings": { "cloud": binding("cloud", "site/") },
        } });
        let up = &mut routes["up"];
        // Other systems have no topics like MQTT, so the topic travels in a header or a column.
        let address = json!({ "address": "site/{topic}" });
        let other =
            |field: &str| json!({ "session": "cloud", field: "readings", "headers": address });
        if self.qos() == 2 {
            up["from"]["qos"] = json!(2);
        }
        match self {
            Self::Plain | Self::Qos2 | Self::Meters | Self::Gateway => {}
            Self::Mqtt311 => {
                sessions["plant"]["protocol"] = json!("3.1.1");
                sessions["cloud"]["protocol"] = json!("3.1.1");
            }
            Self::Connections => sessions["cloud"]["connections"] = json!(CONNECTIONS),
            Self::Outbox => up["delivery"] = json!("outbox"),
            Self::FanOut => {
                sessions["mirror"] = mqtt(Node::Mirror);
                up["bindings"]["mirror"] = binding("mirror", "copy/");
                routes["events"] = json!({
                    "from": { "session": "plant", "topics": ["data/#"], "retained_replays": "skip" },
                    "bindings": { "mirror": binding("mirror", "events/") },
                });
            }
            Self::TwoWay => {
                // With an ACL, a restarted Mosquitto 2.0 drops the messages of an anonymous session.
                sessions["cloud"]["username"] = json!("bridge");
                up["direction"] = json!("both");
                up["bindings"]["cloud"] = json!({ "session": "cloud" });
            }
            Self::Steps => {
                up["steps"] = json!([
                    { "filter": ".n % 7 != 3" },
                    { "dedupe": { "id": ".n", "within": "10m" } },
                    { "transform": "{reading: .}" },
                ]);
            }
            Self::Bundles if bridge == Node::Peer => {
                sessions = json!({ "cloud": mqtt(Node::Cloud), "mirror": mqtt(Node::Mirror) });
                sessions["cloud"]["client_id"] = json!("peer");
                routes = json!({ "unpack": {
                    "from": { "session": "cloud", "topics": ["bundles"], "unpack": ["site/#"] },
                    "bindings": { "mirror": { "session": "mirror" } },
                } });
            }
            Self::Bundles => {
                up["bindings"]["cloud"]["batch"] =
                    json!({ "topic": "bundles", "max_messages": BUNDLE, "linger": "200ms" });
            }
            Self::Replicas | Self::MeterReplicas | Self::Qos2Replicas => {
                sessions["plant"]["session_mode"] = json!("exclusive");
                sessions["cloud"]["session_mode"] = json!("exclusive");
                config["store"] = json!({ "postgres": { "url": database(Node::Database) } });
            }
            Self::Http => {
                sessions["cloud"] = json!({ "url": url("http", Node::Cloud) + "/app/" });
                sessions["hooks"] = json!({ "url": url("http", Node::Bridge) });
                up["bindings"]["cloud"] = other("path");
                routes["down"] = down("hooks");
            }
            Self::Kafka => {
                sessions["cloud"] = json!({ "url": url("kafka", Node::Cloud) });
                up["bindings"]["cloud"] = other("topic");
                routes["down"] = down("cloud");
            }
            Self::Redis => {
                sessions["cloud"] = json!({ "url": url("redis", Node::Cloud) });
                up["bindings"]["cloud"] = other("stream");
                routes["down"] = down("cloud");
            }
            Self::Amqp => {
                sessions["cloud"] = json!({ "url": url("amqp", Node::Cloud) });
                up["bindings"]["cloud"] = other("routing_key");
                up["bindings"]["cloud"]["exchange"] = json!("");
                up["bindings"]["cloud"]["strict_order"] = json!(true);
                routes["down"] = down("cloud");
            }
            Self::Nats => {
                sessions["cloud"] = json!({ "url": url("nats", Node::Cloud) });
                up["bindings"]["cloud"] = other("subject");
                up["bindings"]["cloud"]["strict_order"] = json!(true);
                routes["down"] = down("cloud");
            }
            Self::S3 => {
                sessions["cloud"] = json!({
                    "url": "s3://test",
                    "endpoint": url("http", Node::Cloud),
                    "access_key_id": "bridge",
                    "secret_access_key": SeaweedFs::SECRET,
                });
                up["bindings"]["cloud"] = other("path");
                // Otherwise each run would take a minute longer.
                up["bindings"]["cloud"]["batch"] = json!({ "linger": "1s", "max_messages": 1_000 });
            }
            Self::Postgres => {
                sessions["cloud"] = json!({ "url": database(Node::Cloud) });
                let columns =
                    json!({ "id": "{id}", "address": "site/{topic}", "payload": "{payload}" });
                up["bindings"]["cloud"] =
                    json!({ "session": "cloud", "table": "readings", "columns": columns });
            }
        }
        for (name, binding) in meters::bindings(self == Self::Gateway)
            .into_iter()
            .filter(|_| self.has_meters())
        {
            routes["up"]["bindings"][name] = binding;
        }
        config["sessions"] = sessions;
        config["routes"] = routes;
        config
    }
}

/// The name of a value in scenarios, in configurations and on the command line.
pub(crate) fn name(value: &impl ValueEnum) -> String {
    value.to_possible_value().unwrap().get_name().to_owned()
}

impl std::fmt::Display for Profile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&name(self))
    }
}
