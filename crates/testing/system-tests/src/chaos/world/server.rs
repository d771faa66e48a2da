//! A real server, the lines to it, and their faults.

use bridge_testkit::systems::{
    ApacheKafka, JetStream, Nginx, RabbitmqServer, RedisServer, SeaweedFs, SystemUnderTest as _,
};
use bridge_testkit::{CutMode, Mosquitto, Postgres, ProtocolLevel, Proxy, RawClient};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::clients::{self, HistoryWriter, SourceClient};
use crate::chaos::history::{DENIED_TOPIC, ObservedMessage};
use crate::chaos::plan::{ChaosPlan, FaultKind, TimedFault};
use crate::chaos::profile::{Node, Profile};

/// A server with its clients. Publisher and receiver are beside it, and meet no fault of a line.
pub(super) struct ServerNode {
    node: Node,
    program: ServerProgram,
    /// Whether a killed Mosquitto returns to its last save.
    keeps_its_save: bool,
    /// The line of the bridge, and then that of the plain subscriber. Both have the same faults.
    lines: Vec<Proxy>,
    /// How many faults keep the lines from accepting connections.
    outages: u32,
    subscribers: JoinSet<()>,
    publisher: JoinSet<()>,
    sizes: Option<mpsc::Sender<usize>>,
    plain_subscriber_absent: watch::Sender<bool>,
}

enum ServerProgram {
    Mosquitto(Box<Mosquitto>),
    Nginx(Box<Nginx>),
    Kafka(Box<ApacheKafka>),
    Redis(Box<RedisServer>),
    Postgres(Box<Postgres>),
    Rabbitmq(Box<RabbitmqServer>),
    Nats(Box<JetStream>),
    SeaweedFs(Box<SeaweedFs>),
}

impl ServerNode {
    pub(super) async fn start(node: Node, plan: &ChaosPlan, history: &HistoryWriter) -> Self {
        let (program, line) = ServerProgram::start(node, plan).await;
        let mut lines = vec![line];
        if let ServerProgram::Mosquitto(broker) = &program {
            lines.push(Proxy::start(broker.port()).await);
            let protocol = match plan.profile {
                Profile::Mqtt311 => ProtocolLevel::V311,
                _ => ProtocolLevel::V5,
            };
            lines[0].observe_packets(protocol, clients::transfer_recorder(node, history.clone()));
        }
        for line in lines.iter().filter(|_| node == Node::Cloud) {
            line.delay(plan.latency / 2);
        }
        Self {
            node,
            program,
            keeps_its_save: (plan.profile, node) == (Profile::Gateway, Node::Plant),
            lines,
            outages: 0,
            subscribers: JoinSet::new(),
            publisher: JoinSet::new(),
            sizes: None,
            plain_subscriber_absent: watch::Sender::new(false),
        }
    }

    /// The port for the bridge.
    pub(super) fn port(&self) -> u16 {
        self.lines[0].port()
    }

    pub(super) async fn start_receiver(&mut self, history: &HistoryWriter) {
        if let ServerProgram::Mosquitto(broker) = &self.program {
            self.subscribers
                .spawn(clients::receiver(self.node, broker.port(), history.clone()).await);
        }
    }

    /// `http_source` is the port at which the bridge takes requests.
    pub(super) async fn start_publisher(
        &mut self,
        plan: &ChaosPlan,
        http_source: u16,
        history: &HistoryWriter,
    ) {
        let client = match &self.program {
            ServerProgram::Mosquitto(broker) => {
                let source = (self.lines[1].port(), plan.profile.qos());
                let absent = self.plain_subscriber_absent.subscribe();
                let subscriber =
                    clients::plain_subscriber(self.node, source, history.clone(), absent);
                self.subscribers.spawn(subscriber.await);
                SourceClient::Mqtt(broker.port(), None)
            }
            ServerProgram::Nginx(_) => SourceClient::Http(http_source),
            ServerProgram::Kafka(kafka) => SourceClient::Script(kafka.producer("commands")),
            ServerProgram::Redis(redis) => SourceClient::Redis(redis.port()),
            ServerProgram::Rabbitmq(it) => SourceClient::Script(it.client().producer("commands")),
            ServerProgram::Nats(it) => SourceClient::Script(it.client().producer("commands")),
            ServerProgram::Postgres(_) | ServerProgram::SeaweedFs(_) => unreachable!("no source"),
        };
        let (sender, sizes) = mpsc::channel(plan.faults.len() + 1);
        self.sizes = Some(sender);
        self.publisher
            .spawn(client.publish(self.node, plan.clone(), history.clone(), sizes));
    }

    pub(super) async fn stop_publisher(&mut self) {
        self.sizes = None;
        std::mem::take(&mut self.publisher).join_all().await;
    }

    pub(super) fn set_plain_subscriber_absent(&self, absent: bool) {
        self.plain_subscriber_absent
            .send_if_modified(|was| std::mem::replace(was, absent) != absent);
    }

    pub(super) fn cut(&self, how: CutMode) {
        self.lines.iter().for_each(|line| line.cut(how));
    }

    pub(super) async fn begin(&mut self, fault: &TimedFault) {
        match fault.kind {
            FaultKind::Kill | FaultKind::Stop => {
                // What the server acknowledges from now on may never reach the receiver. The judge
                // would blame the bridge for that, so these answers get lost too.
                self.lines.iter().for_each(Proxy::stall_answers);
                self.program.end(fault.kind, self.keeps_its_save).await;
                self.close_lines().await;
                self.lines.iter().for_each(Proxy::resume);
            }
            FaultKind::Halt => self.program.set_halted(true),
            FaultKind::Cut => self.close_lines().await,
            FaultKind::HalfOpen => self.cut(CutMode::HalfOpen),
            FaultKind::Narrow => self.set_bandwidth(Some(fault.amount * 1_000)),
            FaultKind::Large => {
                let sizes = self.sizes.as_ref().expect("a publisher");
                sizes.try_send(fault.amount as usize * 1_000).unwrap();
            }
            FaultKind::Deny => {
                let denied = format!("topic deny {DENIED_TOPIC}\ntopic deny +/{DENIED_TOPIC}\n");
                self.set_acl(&acl(&denied)).await;
            }
            FaultKind::Refuse => self.program.set_refusing(true).await,
            FaultKind::Flap => {}
            other => unreachable!("a server has no fault {other:?}"),
        }
    }

    pub(super) async fn end(&mut self, fault: &TimedFault, history: &HistoryWriter) {
        match fault.kind {
            FaultKind::Kill | FaultKind::Stop => {
                self.program.restart().await;
                self.start_receiver(history).await;
                self.open_lines().await;
            }
            FaultKind::Halt => self.program.set_halted(false),
            FaultKind::Cut => self.open_lines().await,
            FaultKind::Narrow => self.set_bandwidth(None),
            FaultKind::Deny => self.set_acl(&acl("")).await,
            FaultKind::Refuse => self.program.set_refusing(false).await,
            _ => {}
        }
    }

    /// Records what the server holds now: its retained messages, or all its messages.
    pub(super) async fn read(&self, history: &HistoryWriter) {
        let receipt = |topic: &str, payload: &str| ObservedMessage {
            at: None,
            topic: topic.to_owned(),
            payload: payload.to_owned(),
        };
        let messages = match &self.program {
            ServerProgram::Mosquitto(broker) => {
                let values = clients::retained_values(broker.port()).await;
                history.lock().server(self.node).retained = values;
                return;
            }
            ServerProgram::Postgres(database) => {
                let rows = database
                    .sql("SELECT address, payload FROM readings ORDER BY n")
                    .await;
                let rows = rows.lines().filter_map(|row| row.split_once('|'));
                let receipts = rows.map(|(topic, payload)| receipt(topic, payload));
                history.lock().server(self.node).receipts = receipts.collect();
                return;
            }
            ServerProgram::Nginx(nginx) => nginx.arrivals_at("readings").await,
            ServerProgram::Kafka(kafka) => kafka.arrivals_at("readings").await,
            ServerProgram::Redis(redis) => redis.arrivals_at("readings").await,
            ServerProgram::Rabbitmq(server) => server.arrivals_at("readings").await,
            ServerProgram::Nats(server) => server.arrivals_at("readings").await,
            ServerProgram::SeaweedFs(server) => server.arrivals_at("readings").await,
        };
        let receipts = messages.iter().map(|message| {
            receipt(
                message.headers.get("address").map_or("", String::as_str),
                &message.payload,
            )
        });
        history.lock().server(self.node).receipts = receipts.collect();
    }

    async fn close_lines(&mut self) {
        self.outages += 1;
        for line in &mut self.lines {
            line.refuse().await;
        }
        self.cut(CutMode::Reset);
    }

    async fn open_lines(&mut self) {
        self.outages -= 1;
        for line in self.lines.iter_mut().filter(|_| self.outages == 0) {
            line.accept().await;
        }
    }

    fn set_bandwidth(&self, bits_per_second: Option<u32>) {
        self.lines
            .iter()
            .for_each(|line| line.bandwidth(bits_per_second));
    }

    async fn set_acl(&self, acl: &str) {
        if let ServerProgram::Mosquitto(broker) = &self.program {
            broker.reload(acl).await;
        }
    }
}

impl ServerProgram {
    /// Returns the server, and a line to it.
    async fn start(node: Node, plan: &ChaosPlan) -> (Self, Proxy) {
        let (port, program) = match plan.profile {
            profile if profile.is_mqtt(node) => {
                // Debian's configuration has persistence.
                let mut broker = Mosquitto::builder().stock().persistence(true);
                if plan
                    .faults
                    .iter()
                    .any(|fault| (fault.kind, fault.node) == (FaultKind::Deny, node))
                {
                    broker = broker.acl(acl(""));
                }
                if node != Node::Plant || !plan.stock_source {
                    broker = broker.max_queued_messages(1_000_000);
                }
                if (plan.profile, node) == (Profile::Gateway, Node::Plant) {
                    broker = broker.config_line("autosave_interval 1");
                }
                let broker = broker.start().await;
                (broker.port(), Self::Mosquitto(Box::new(broker)))
            }
            Profile::Http => {
                let nginx = Nginx::start().await;
                (nginx.port(), Self::Nginx(Box::new(nginx)))
            }
            Profile::Redis => {
                let redis = RedisServer::start().await;
                (redis.port(), Self::Redis(Box::new(redis)))
            }
            Profile::Amqp => {
                let server = RabbitmqServer::start().await;
                server.client().run("declare readings", "").await;
                // A flapping line ends more than 20 connections.
                let unlimited = r#"declare commands {"x-delivery-limit":-1}"#;
                server.client().run(unlimited, "").await;
                (server.port(), Self::Rabbitmq(Box::new(server)))
            }
            Profile::Nats => {
                let server = JetStream::start().await;
                server.client().run("stream readings", "").await;
                server.client().run("stream commands", "").await;
                (server.port(), Self::Nats(Box::new(server)))
            }
            Profile::S3 => {
                let server = SeaweedFs::start().await;
                (server.port(), Self::SeaweedFs(Box::new(server)))
            }
            Profile::Kafka => {
                let (kafka, line) = ApacheKafka::behind_proxy().await;
                kafka.client("create readings 1", "").await;
                kafka.client("create commands 1", "").await;
                return (Self::Kafka(Box::new(kafka)), line);
            }
            _ => {
                let mut database = Postgres::start().await;
                database.require_no_password().await;
                let table = "SET ROLE bridge; \
                    CREATE TABLE readings (n bigserial, id uuid UNIQUE, address text, payload text)";
                database.sql(table).await;
                (database.port(), Self::Postgres(Box::new(database)))
            }
        };
        (program, Proxy::start(port).await)
    }

    async fn end(&mut self, how: FaultKind, keeps_its_save: bool) {
        match self {
            Self::Mosquitto(broker) => {
                // After this round trip, the broker has passed on what it had acknowledged before.
                RawClient::connect(broker.port(), "barrier").await.unwrap();
                if how == FaultKind::Kill {
                    broker.kill().await;
                    if !keeps_its_save {
                        broker.delete_saved_data();
                    }
                } else {
                    broker.stop().await;
                }
            }
            Self::Postgres(database) if how == FaultKind::Stop => database.stop().await,
            Self::Postgres(database) => database.kill().await,
            Self::Nginx(nginx) => nginx.kill().await,
            Self::Kafka(kafka) => kafka.kill(0).await,
            Self::Redis(redis) => redis.kill().await,
            Self::Rabbitmq(server) => server.kill().await,
            Self::Nats(server) => server.kill().await,
            Self::SeaweedFs(server) => server.kill().await,
        }
    }

    async fn restart(&mut self) {
        match self {
            Self::Mosquitto(broker) => broker.restart().await,
            Self::Postgres(database) => database.restart().await,
            Self::Nginx(nginx) => nginx.restart().await,
            Self::Kafka(kafka) => kafka.restart(0).await,
            Self::Redis(redis) => redis.restart().await,
            Self::Rabbitmq(server) => server.restart().await,
            Self::Nats(server) => server.restart().await,
            Self::SeaweedFs(server) => server.restart().await,
        }
    }

    async fn set_refusing(&self, refusing: bool) {
        match self {
            Self::Rabbitmq(server) => server.set_full(refusing).await,
            Self::SeaweedFs(server) => server.set_full(refusing).await,
            Self::Nats(server) => {
                // A lower limit would delete messages, so the stream gives up its subject.
                let config = if refusing {
                    r#"{"subjects":["other"]}"#
                } else {
                    "{}"
                };
                (server
                    .client()
                    .run(&format!("stream readings {config}"), ""))
                .await;
            }
            _ => unreachable!("this server cannot refuse"),
        }
    }

    fn set_halted(&self, halted: bool) {
        match self {
            Self::Mosquitto(broker) if halted => broker.pause(),
            Self::Mosquitto(broker) => broker.resume(),
            Self::Postgres(database) if halted => database.pause(),
            Self::Postgres(database) => database.resume(),
            Self::Nginx(nginx) => nginx.set_halted(halted),
            Self::Kafka(kafka) => kafka.set_halted(0, halted),
            Self::Redis(redis) => redis.set_halted(halted),
            Self::Rabbitmq(server) => server.set_halted(halted),
            Self::Nats(server) => server.set_halted(halted),
            Self::SeaweedFs(server) => server.set_halted(halted),
        }
    }
}

/// An ACL that allows everything but what the lines in `denials` deny.
///
/// They do not apply to the receiver. Otherwise a new ACL would hide a message of QoS 2 from it that
/// the broker has accepted before, because Mosquitto passes the message on only after PUBREL.
fn acl(denials: &str) -> String {
    let rules = format!("{denials}topic readwrite #\ntopic read $SYS/#\n");
    format!("{rules}user bridge\n{rules}user receiver\ntopic read #\n")
}
