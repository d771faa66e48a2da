//! Runs a plan with one of the two bridges, or with plain TCP.

use std::cell::RefCell;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, CertificateAuthority, ClientOptions, Installation, LineCounts, Mosquitto,
    PacketLine, Proxy, RawClient, RawPublish, TlsFront, number_of, numbered,
};
use futures_util::future::join_all;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::plan::{LinePlan, MessageStream, OutageKind, StreamDirection};

/// Messages are lost if none has arrived for this long, beside the time that the largest one needs.
/// Both bridges wait at most a minute before they connect again.
const GIVE_UP_AFTER: Duration = Duration::from_secs(90);
/// How long a run goes on after the last message, so that it sees the last copies.
const LAST_COPIES: Duration = Duration::from_secs(3);
/// The subtopic of the messages that show that a stream is bridged.
const PROBE: &str = "probe";

/// What the clients and the line of one bridge have seen. Times count from the start of the plan.
#[derive(Debug, Clone, Default)]
pub(super) struct LineHistory {
    /// For each stream of the plan, its messages in their order.
    pub(super) streams: Vec<Vec<MessageTimes>>,
    /// These include the first connection.
    pub(super) counts: LineCounts,
    pub(super) log: String,
}

#[derive(Debug, Clone, Default)]
pub(super) struct MessageTimes {
    pub(super) published: Duration,
    pub(super) arrivals: Vec<Duration>,
}

/// The cloud's broker, and the way to it.
struct Cloud {
    broker: Mosquitto,
    /// Stands between the load balancer and the broker.
    upstream: Proxy,
    /// The authority and the load balancer, with TLS.
    front: Option<(CertificateAuthority, TlsFront)>,
    line: PacketLine,
    port: u16,
}

/// The gateway's broker, and the bridge beside it unless that is Mosquitto's.
struct Gateway {
    broker: Mosquitto,
    bridge: Option<(BridgeProcess, Installation)>,
}

/// Runs `plan` with the executable `program`, or else with Mosquitto's bridge.
pub(super) async fn play(program: Option<&Path>, plan: &LinePlan) -> LineHistory {
    let mut cloud = Cloud::start(plan).await;
    let gateway = Gateway::start(program, plan, &cloud).await;
    let ports = [gateway.broker.port(), cloud.broker.port()];
    let clients = join_all(plan.streams.iter().map(|stream| connect(stream, ports))).await;
    // A new session fetches the retained messages. Meanwhile each published message crosses the line twice.
    sleep(4 * plan.line.round_trip).await;
    let start = Instant::now();
    let streams: Vec<_> = plan.streams.iter().map(|_| RefCell::default()).collect();
    let (mut publishing, mut receiving) = (Vec::new(), Vec::new());
    for ((stream, (publisher, receiver)), messages) in
        plan.streams.iter().zip(clients).zip(&streams)
    {
        publishing.push(publish(stream, publisher, messages, start));
        receiving.push(receive(receiver, messages, start));
    }
    let running = async {
        tokio::join!(join_all(publishing), cloud.cause_outages(plan, start));
        let count = || {
            let arrived = |it: &RefCell<Vec<MessageTimes>>| {
                it.borrow()
                    .iter()
                    .filter(|it| !it.arrivals.is_empty())
                    .count()
            };
            streams.iter().map(arrived).sum::<usize>()
        };
        let all: usize = streams.iter().map(|it| it.borrow().len()).sum();
        let (mut arrived, mut since) = (count(), Instant::now());
        while arrived < all && since.elapsed() < GIVE_UP_AFTER + 3 * plan.longest_message() {
            sleep(Duration::from_millis(100)).await;
            if std::mem::replace(&mut arrived, count()) != arrived {
                since = Instant::now();
            }
        }
        sleep(LAST_COPIES).await;
    };
    tokio::select! {
        () = running => {}
        _ = join_all(receiving) => {}
    }
    LineHistory {
        streams: streams.into_iter().map(RefCell::into_inner).collect(),
        counts: cloud.line.counts(),
        log: (gateway.bridge.as_ref())
            .map_or_else(|| gateway.broker.log(), |(bridge, _)| bridge.output()),
    }
}

/// How long plain TCP needs for the payloads of the plan's backlogs, if the line has no outage.
pub(super) async fn plain_tcp(plan: &LinePlan) -> Option<Duration> {
    let backlogs = plan.streams.iter().filter(|it| it.interval.is_zero());
    let bytes = backlogs
        .map(|it| it.count as usize * it.size as usize)
        .sum();
    if bytes == 0 || !plan.outages.is_empty() {
        return None;
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let line = PacketLine::start(port, plan.line, 1);
    let (client, server) = tokio::join!(
        TcpStream::connect((line.address(), port)),
        listener.accept()
    );
    let (mut client, (mut server, _)) = (client.unwrap(), server.unwrap());
    let (start, sent, mut received) = (Instant::now(), vec![0; bytes], vec![0; bytes]);
    tokio::try_join!(client.write_all(&sent), server.read_exact(&mut received)).unwrap();
    Some(start.elapsed())
}

impl LineHistory {
    /// One line for each message: its topic, its number, and the seconds of its publishing and arrivals.
    pub(super) fn times(&self, plan: &LinePlan) -> String {
        let mut text = String::new();
        for (stream, messages) in plan.streams.iter().zip(&self.streams) {
            for (number, it) in messages.iter().enumerate() {
                let times = std::iter::once(&it.published).chain(&it.arrivals);
                let times: Vec<_> = times.map(Duration::as_secs_f32).collect();
                writeln!(text, "{} {number} {times:.2?}", stream.topic).unwrap();
            }
        }
        text
    }
}

impl Cloud {
    async fn start(plan: &LinePlan) -> Self {
        let broker = Mosquitto::builder().terse().stock();
        let mut broker = broker.max_queued_messages(1_000_000);
        if plan.is_cloud_prepared {
            broker = broker.max_inflight_messages(1_000);
        }
        let broker = broker.start().await;
        let upstream = Proxy::start(broker.port()).await;
        let mut front = None;
        if plan.has_tls {
            let authority = CertificateAuthority::new();
            let balancer = TlsFront::start(authority.server(), upstream.port()).await;
            front = Some((authority, balancer));
        }
        let port = front.as_ref().map_or(broker.port(), |(_, it)| it.port());
        let line = PacketLine::start(port, plan.line, 1);
        Self {
            broker,
            upstream,
            front,
            line,
            port,
        }
    }

    async fn cause_outages(&mut self, plan: &LinePlan, start: Instant) {
        for outage in &plan.outages {
            sleep_until(start + outage.start).await;
            match outage.kind {
                OutageKind::Gap => self.line.set_down(true),
                OutageKind::NoBroker => {
                    self.upstream.refuse().await;
                    self.upstream.cut(bridge_testkit::CutMode::Reset);
                }
            }
            sleep_until(start + outage.start + outage.length).await;
            match outage.kind {
                OutageKind::Gap => self.line.set_down(false),
                OutageKind::NoBroker => self.upstream.accept().await,
            }
        }
    }
}

impl Gateway {
    async fn start(program: Option<&Path>, plan: &LinePlan, cloud: &Cloud) -> Self {
        let broker = Mosquitto::builder().terse().max_queued_messages(1_000_000);
        let address = format!("{}:{}", cloud.line.address(), cloud.port);
        let authority = cloud.front.as_ref().map(|(it, _)| it.certificate());
        let Some(program) = program else {
            let broker = broker.config_line(mosquitto_bridge(plan, &address, authority.as_deref()));
            let (broker, bridge) = (broker.start().await, None);
            return Self { broker, bridge };
        };
        let broker = broker.start().await;
        let sessions = our_bridge(plan, &broker.url(), &address, authority.as_deref());
        let installation = Installation::with(|port| {
            format!(
                "bridge: {{ id: test }}\ndata_dir: data\nmonitor: {{ listen: '127.0.0.1:{port}' }}\n{sessions}"
            )
        });
        let bridge = Some((installation.bridge(program).start().await, installation));
        Self { broker, bridge }
    }
}

/// The sessions and routes of the bridge.
fn our_bridge(plan: &LinePlan, gateway: &str, cloud: &str, authority: Option<&Path>) -> String {
    let cloud = match authority.map(Path::display) {
        Some(file) => {
            format!("url: 'mqtts://{cloud}', tls: {{ ca_file: '{file}', server_name: localhost }}")
        }
        None => format!("url: 'mqtt://{cloud}'"),
    };
    let mut yaml = format!(
        "sessions:\n  gateway: {{ url: '{gateway}', client_id: bridge }}\n  cloud: {{ {cloud}, client_id: gateway }}\nroutes:\n"
    );
    for MessageStream {
        topic,
        direction,
        qos,
        ..
    } in &plan.streams
    {
        let (from, to) = match direction {
            StreamDirection::Up => ("gateway", "cloud"),
            StreamDirection::Down => ("cloud", "gateway"),
        };
        let from = format!("from: {{ session: {from}, topics: ['{topic}/#'], qos: {qos} }}");
        writeln!(
            yaml,
            "  {topic}: {{ {from}, bindings: {{ out: {{ session: {to} }} }} }}"
        )
        .unwrap();
    }
    yaml
}

/// The lines of `mosquitto.conf`. Like the bridge, Mosquitto uses MQTT 5 and queues QoS 0 in an outage.
fn mosquitto_bridge(plan: &LinePlan, cloud: &str, authority: Option<&Path>) -> String {
    let mut lines = format!(
        "queue_qos0_messages true\nconnection cloud\naddress {cloud}\nremote_clientid gateway\nbridge_protocol_version mqttv50\n"
    );
    if let Some(file) = authority {
        // The certificate does not name the address of the line.
        writeln!(
            lines,
            "bridge_cafile {}\nbridge_insecure true",
            file.display()
        )
        .unwrap();
    }
    for MessageStream {
        topic,
        direction,
        qos,
        ..
    } in &plan.streams
    {
        let direction = match direction {
            StreamDirection::Up => "out",
            StreamDirection::Down => "in",
        };
        writeln!(lines, "topic {topic}/# {direction} {qos}").unwrap();
    }
    lines
}

/// Connects the publisher and the receiver of `stream`, and waits until a message gets from one to the
/// other. `ports` are those of the gateway and of the cloud.
async fn connect(stream: &MessageStream, mut ports: [u16; 2]) -> (RawClient, RawClient) {
    if stream.direction == StreamDirection::Down {
        ports.reverse();
    }
    let client = async |role: &str, port| {
        let options = ClientOptions::new(&format!("{role}-{}", stream.topic)).keep_alive(0);
        options.connect(port).await.unwrap()
    };
    let (mut publisher, mut receiver) = (
        client("publisher", ports[0]).await,
        client("receiver", ports[1]).await,
    );
    receiver
        .subscribe(&[(&format!("{}/#", stream.topic), 1)])
        .await
        .unwrap();
    let end = Instant::now() + GIVE_UP_AFTER;
    loop {
        let probe = RawPublish::new(format!("{}/{PROBE}", stream.topic), "").qos(0);
        assert!(publisher.publish_all([probe], 1).await.lost.is_none());
        let arrived = timeout_at(end, receiver.recv(Duration::from_secs(1))).await;
        if arrived.expect("the bridge connects").is_ok() {
            return (publisher, receiver);
        }
    }
}

async fn publish(
    stream: &MessageStream,
    mut client: RawClient,
    messages: &RefCell<Vec<MessageTimes>>,
    start: Instant,
) {
    // A backlog is published at once, or this client would be slower than a fast line.
    let at_once = if stream.interval.is_zero() {
        stream.count
    } else {
        1
    };
    for first in (0..stream.count).step_by(at_once.max(1) as usize) {
        sleep_until(start + stream.interval * first).await;
        let message = |number: u32| {
            numbered(&stream.topic, number.into(), stream.size as usize).qos(stream.qos)
        };
        let (published, arrivals) = (start.elapsed(), Vec::new());
        let times = MessageTimes {
            published,
            arrivals,
        };
        messages.borrow_mut().extend(vec![times; at_once as usize]);
        let report = client
            .publish_all((first..first + at_once).map(message), 20)
            .await;
        assert!(
            report.lost.is_none(),
            "the local broker takes each message: {report:?}"
        );
    }
}

/// Never returns.
async fn receive(mut client: RawClient, messages: &RefCell<Vec<MessageTimes>>, start: Instant) {
    loop {
        for message in client
            .recv_batch()
            .await
            .expect("the receiver stays connected")
        {
            if !message.topic.ends_with(PROBE) {
                let number = number_of(&message.payload).expect("an intact message");
                messages.borrow_mut()[usize::try_from(number).unwrap()]
                    .arrivals
                    .push(start.elapsed());
            }
        }
    }
}
