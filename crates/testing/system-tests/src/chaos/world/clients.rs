//! The publishers, the receivers, and the plain subscriber that the bridge is compared with.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use bridge_testkit::{
    ClientOptions, ForwardedPacket, RawAckKind, RawClient, RawPacket, RawProperty, RawPublish, http,
};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::process::Child;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use crate::chaos::history::{ObservedMessage, PublishRecord, RunHistory, number_in, payload};
use crate::chaos::plan::ChaosPlan;
use crate::chaos::profile::{Node, SECOND_SOURCE, name};

/// Retain Handling 2 in the options of a subscription (MQTT 5 §3.8.3.1).
const NO_RETAINED_VALUES: u8 = 0x20;
/// Messages a second of a publisher that waits for each answer: all but MQTT.
const COMMAND_RATE: u32 = 10;
/// The shortest time between two batches of a publisher.
const TICK: Duration = Duration::from_millis(20);
/// The plain subscriber gives up a silent connection after this time. The book promises about 7 s.
const SILENCE: Duration = Duration::from_secs(9);
/// The plain subscriber waits this long before it connects again: as long as the bridge may.
const RETRY: Duration = Duration::from_secs(2);

/// The history while it is written, and its clock.
#[derive(Debug, Clone, Default)]
pub(super) struct HistoryWriter {
    began: Arc<OnceLock<Instant>>,
    history: Arc<Mutex<RunHistory>>,
}

/// A client that publishes at a source.
pub(super) enum SourceClient {
    Mqtt(u16, Option<Box<RawClient>>),
    Http(u16),
    Redis(u16),
    /// Reads one payload from each line, and answers with `y` if the broker has it.
    Script(Child),
}

impl HistoryWriter {
    pub(super) fn start_clock(&self) {
        self.began.set(Instant::now()).unwrap();
    }

    /// Zero until the clock starts.
    pub(super) fn now(&self) -> Duration {
        self.began.get().map_or(Duration::ZERO, Instant::elapsed)
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, RunHistory> {
        self.history.lock().unwrap()
    }
}

impl SourceClient {
    /// Publishes until `sizes` is closed. Each of the `sizes` is that of the next message, in bytes.
    pub(super) async fn publish(
        mut self,
        node: Node,
        plan: ChaosPlan,
        history: HistoryWriter,
        mut sizes: mpsc::Receiver<usize>,
    ) {
        let is_mqtt = matches!(self, Self::Mqtt(..));
        let rate = if is_mqtt { plan.rate } else { COMMAND_RATE };
        let mut ticks = interval(TICK.max(Duration::from_secs(1) / rate));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let (mut due, began) = (0, Instant::now());
        let place = name(&node);
        while !sizes.is_closed() {
            ticks.tick().await;
            // Late answers must not lower the rate. After an outage, the publisher does not catch up.
            let until_now = began.elapsed().as_millis() * u128::from(rate) / 1_000;
            let behind = until_now - std::mem::replace(&mut due, until_now);
            let most = if is_mqtt { rate.div_ceil(2) } else { 1 };
            let batch = u32::try_from(behind).unwrap().min(most);
            if batch == 0 {
                continue;
            }
            let first = history.lock().server(node).published.len();
            let message = |number: usize| {
                let retain = number % 10 == 5 && plan.profile.carries_retained();
                let topic = match number % 10 {
                    _ if !is_mqtt => "commands".to_owned(),
                    // Each topic is used for two seconds, so later traffic repairs no wrong value.
                    _ if retain => format!("data/{place}/state/{}", number / (2 * rate as usize)),
                    9 => format!("data/{place}/secret"),
                    device => format!("data/{place}/{device}"),
                };
                let payload = payload(number, sizes.try_recv().unwrap_or(16));
                PublishRecord {
                    at: history.now(),
                    topic,
                    payload,
                    retain,
                    acknowledged: false,
                }
            };
            let mut messages: Vec<_> = (first..first + batch as usize).map(message).collect();
            // A failure leaves the messages unacknowledged, which is all that the judge needs.
            let _ = self.send(&mut messages, plan.profile.qos()).await;
            history.lock().server(node).published.append(&mut messages);
        }
    }

    async fn send(&mut self, messages: &mut [PublishRecord], qos: u8) -> io::Result<()> {
        let text = &messages[0].payload;
        messages[0].acknowledged = match self {
            Self::Mqtt(port, connection) => {
                let mut client = match connection.take() {
                    Some(client) => client,
                    None => Box::new(RawClient::connect(*port, "publisher").await?),
                };
                let packet = |message: &PublishRecord| RawPublish {
                    retain: message.retain,
                    ..RawPublish::new(&message.topic, message.payload.clone()).qos(qos)
                };
                let packets: Vec<_> = messages.iter().map(packet).collect();
                let report = client.publish_all(packets, 20).await;
                for (message, code) in messages.iter_mut().zip(report.codes) {
                    message.acknowledged = code.is_some_and(|code| code < 0x80);
                }
                *connection = report.lost.is_none().then_some(client);
                return Ok(());
            }
            Self::Http(port) => {
                http::request(*port, "POST", "/commands", &[], text)
                    .await?
                    .status
                    == 202
            }
            Self::Redis(port) => {
                let mut stream = BufReader::new(TcpStream::connect(("127.0.0.1", *port)).await?);
                stream
                    .write_all(format!("XADD commands * payload '{text}'\r\n").as_bytes())
                    .await?;
                stream.fill_buf().await?.starts_with(b"$")
            }
            Self::Script(producer) => {
                let input = producer.stdin.as_mut().unwrap();
                input.write_all(format!("{text}\n").as_bytes()).await?;
                producer.stdout.as_mut().unwrap().read_u8().await? == b'y'
            }
        };
        Ok(())
    }
}

/// Subscribes to all new messages of a broker. The returned future records them until the broker ends.
pub(super) async fn receiver(
    node: Node,
    port: u16,
    history: HistoryWriter,
) -> impl Future<Output = ()> {
    // With QoS 0 the broker never repeats a message, so each duplicate is one that it has received.
    let options = ClientOptions::new("receiver").user("receiver", "unchecked");
    let mut client = options.connect(port).await.unwrap();
    client
        .subscribe(&[("#", NO_RETAINED_VALUES)])
        .await
        .unwrap();
    async move {
        while let Ok(messages) = client.recv_batch().await {
            let at = Some(history.now());
            let receipts = messages.into_iter().map(|message| ObservedMessage {
                at,
                payload: String::from_utf8_lossy(&message.payload).into_owned(),
                topic: message.topic,
            });
            history.lock().server(node).receipts.extend(receipts);
        }
    }
}

/// Records which messages of the publisher at `node` pass the line to the bridge, and which of
/// them the bridge acknowledges.
pub(super) fn transfer_recorder(node: Node, history: HistoryWriter) -> impl Fn(ForwardedPacket) {
    let prefix = format!("data/{}/", name(&node));
    let in_flight = Mutex::new(BTreeMap::new());
    let second_connections = Mutex::new(BTreeSet::new());
    move |forwarded| {
        let (now, mut history) = (history.now(), history.lock());
        let transfers = &mut history.server(node).transfers;
        let mut in_flight = in_flight.lock().unwrap();
        let mut second_connections = second_connections.lock().unwrap();
        match (forwarded.is_from_client, forwarded.packet) {
            (true, RawPacket::Connect(it)) if it.client_id.starts_with(SECOND_SOURCE) => {
                second_connections.insert(forwarded.connection);
            }
            (false, RawPacket::Publish(it)) if it.qos > 0 && it.topic.starts_with(&prefix) => {
                let number = number_in(it.text()).expect("a numbered message");
                in_flight.insert((forwarded.connection, it.id), number);
                transfers.entry(number).or_default().sent.push(now);
            }
            (true, RawPacket::Ack(ack))
                if matches!(ack.kind, RawAckKind::PubAck | RawAckKind::PubRec) =>
            {
                if let Some(number) = in_flight.remove(&(forwarded.connection, ack.id)) {
                    let transfer = transfers.entry(number).or_default();
                    transfer.acknowledged.get_or_insert(now);
                    if !second_connections.contains(&forwarded.connection) {
                        transfer.acknowledged_by_first_session.get_or_insert(now);
                    }
                }
            }
            _ => {}
        }
    }
}

/// The retained messages of a broker, by topic.
pub(super) async fn retained_values(port: u16) -> BTreeMap<String, String> {
    let mut client = RawClient::connect(port, "values").await.unwrap();
    client.subscribe(&[("#", 0)]).await.unwrap();
    client.ping().await.unwrap();
    let values = client
        .collect_until_quiet(Duration::from_millis(100))
        .await
        .unwrap();
    let values = values.into_iter().filter(|value| value.retain);
    values
        .map(|value| {
            (
                value.topic,
                String::from_utf8_lossy(&value.payload).into_owned(),
            )
        })
        .collect()
}

/// Subscribes with a persistent session. The returned future records what arrives, and reconnects.
/// It has no connection while `absent` is true.
pub(super) async fn plain_subscriber(
    node: Node,
    (port, qos): (u16, u8),
    history: HistoryWriter,
    mut absent: watch::Receiver<bool>,
) -> impl Future<Output = ()> {
    let connect = move || async move {
        let options = ClientOptions::new("plain").resumed(Duration::from_secs(86_400));
        let mut client = options
            .user("receiver", "unchecked")
            .with(RawProperty::ReceiveMaximum(20))
            .connect(port)
            .await?;
        if !client.connack().session_present {
            let filter = format!("data/{}/#", name(&node));
            client
                .subscribe(&[(&filter, qos | NO_RETAINED_VALUES)])
                .await?;
        }
        io::Result::Ok(client)
    };
    let mut first = Some(connect().await.unwrap());
    // It may be absent for a whole run. Then it has missed all messages, and the history has to show that.
    history.lock().server(node).reference = Some(BTreeSet::new());
    async move {
        while absent.wait_for(|absent| !absent).await.is_ok() {
            let read = async {
                let mut client = match first.take() {
                    Some(client) => client,
                    None => timeout(SILENCE, connect()).await.ok()?.ok()?,
                };
                while let Ok(Ok(messages)) = timeout(SILENCE, client.recv_batch()).await {
                    let mut history = history.lock();
                    let got = history.server(node).reference.get_or_insert_default();
                    got.extend(
                        messages
                            .iter()
                            .filter_map(|message| number_in(message.text())),
                    );
                }
                Some(())
            };
            tokio::select! {
                _ = read => {}
                _ = absent.wait_for(|absent| *absent) => continue,
            }
            sleep(RETRY).await;
        }
    }
}
