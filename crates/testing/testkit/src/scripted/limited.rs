//! A broker that enforces limits without announcing them, as cloud services do.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::{BrokerConnection, ScriptedBroker};
use crate::codec::{
    ProtocolLevel, RawAck, RawAckKind, RawConnAck, RawConnect, RawPacket, RawPublish, RawSubAck,
    RawSubscribe,
};

const SECOND: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(5);

/// What a [`LimitedBroker`] allows. It never allows QoS 2, or a second connection.
#[derive(Debug, Clone, Copy)]
pub struct EnforcedLimits {
    /// The only version that the broker speaks, if it does not speak both.
    pub protocol: Option<ProtocolLevel>,
    /// The only client id that may connect, if there is such a rule.
    pub client_id: Option<&'static str>,
    /// Messages in any second.
    pub rate: usize,
    /// Bytes of messages in any second.
    pub bandwidth: usize,
    /// Whether a message above these rates is discarded in silence. Otherwise it ends the connection.
    pub discards: bool,
    /// The largest PUBLISH packet.
    pub packet_size: usize,
    /// Topic filters of a connection.
    pub filters: usize,
    /// Topic filters in one SUBSCRIBE.
    pub filters_per_subscribe: usize,
    /// SUBSCRIBE and UNSUBSCRIBE packets in any second.
    pub subscribe_rate: usize,
    /// The shortest time between two CONNECT packets.
    pub connect_interval: Duration,
}

impl EnforcedLimits {
    /// No limits.
    pub const NONE: Self = Self {
        protocol: None,
        client_id: None,
        rate: usize::MAX,
        bandwidth: usize::MAX,
        discards: false,
        packet_size: usize::MAX,
        filters: usize::MAX,
        filters_per_subscribe: usize::MAX,
        subscribe_rate: usize::MAX,
        connect_interval: Duration::ZERO,
    };
}

/// A scripted broker that records each violation of its limits. It does not forward messages.
#[derive(Debug)]
pub struct LimitedBroker {
    /// The broker, with its port and the received packets.
    pub broker: ScriptedBroker,
    state: Arc<Mutex<LimitedState>>,
}

#[derive(Debug)]
struct LimitedState {
    limits: EnforcedLimits,
    /// The latest times at which the broker was running, the oldest first. On a busy machine it reads
    /// packets late, and must not blame the client for that.
    ticks: [Instant; 3],
    messages: LastSecond,
    requests: LastSecond,
    last_connect: Option<Instant>,
    filters: BTreeSet<String>,
    accepted: Vec<(Instant, RawPublish)>,
    violations: Vec<String>,
}

/// The packets of the last second: their earliest possible arrival, and their size.
#[derive(Debug, Default)]
struct LastSecond {
    packets: VecDeque<(Instant, usize)>,
    bytes: usize,
}

impl LimitedBroker {
    /// Starts a broker with these limits.
    pub async fn start(limits: EnforcedLimits) -> Self {
        let state = Arc::new(Mutex::new(LimitedState {
            limits,
            ticks: [Instant::now(); 3],
            messages: LastSecond::default(),
            requests: LastSecond::default(),
            last_connect: None,
            filters: BTreeSet::new(),
            accepted: Vec::new(),
            violations: Vec::new(),
        }));
        let ticking = Arc::downgrade(&state);
        tokio::spawn(async move {
            while let Some(state) = ticking.upgrade() {
                sleep(TICK).await;
                let ticks = &mut state.lock().ticks;
                *ticks = [ticks[1], ticks[2], Instant::now()];
            }
        });
        let shared = Arc::clone(&state);
        let script = move |connection| serve(connection, Arc::clone(&shared));
        let broker = ScriptedBroker::start(script).await;
        Self { broker, state }
    }

    /// The accepted messages, with the time of each.
    pub fn accepted(&self) -> Vec<(Instant, RawPublish)> {
        self.state.lock().accepted.clone()
    }

    /// How many messages were accepted.
    pub fn accepted_count(&self) -> usize {
        self.state.lock().accepted.len()
    }

    /// The filters of the current connection.
    pub fn filters(&self) -> BTreeSet<String> {
        self.state.lock().filters.clone()
    }

    /// The limits that clients have exceeded so far.
    pub fn violations(&self) -> Vec<String> {
        self.state.lock().violations.clone()
    }
}

async fn serve(mut connection: BrokerConnection, state: Arc<Mutex<LimitedState>>) {
    while let Some(packet) = connection.read_packet().await {
        let protocol = connection.protocol();
        let answer = state
            .lock()
            .answer(packet, protocol, connection.has_company());
        match answer {
            Ok(Some(packet)) => connection.send_packet(&packet).await,
            Ok(None) => {}
            Err(violation) => return state.lock().violations.push(violation.to_owned()),
        }
    }
}

/// An error with the name of a limit, unless the client keeps to it.
const fn require(is_kept: bool, limit: &'static str) -> Result<(), &'static str> {
    if is_kept { Ok(()) } else { Err(limit) }
}

impl LimitedState {
    /// The answer to a packet. An error ends the connection.
    fn answer(
        &mut self,
        packet: RawPacket,
        protocol: ProtocolLevel,
        has_company: bool,
    ) -> Result<Option<RawPacket>, &'static str> {
        Ok(match packet {
            RawPacket::Connect(connect) => {
                require(!has_company, "one connection")?;
                Some(self.connect(&connect)?)
            }
            RawPacket::Publish(publish) => self.publish(publish, protocol)?,
            RawPacket::Subscribe(subscribe) => Some(self.subscribe(subscribe)?),
            RawPacket::Unsubscribe(unsubscribe) => {
                self.request()?;
                self.filters
                    .retain(|one| !unsubscribe.filters.contains(one));
                Some(RawPacket::UnsubAck(RawSubAck {
                    id: unsubscribe.id,
                    codes: vec![0; unsubscribe.filters.len()],
                    ..RawSubAck::default()
                }))
            }
            RawPacket::PingReq => Some(RawPacket::PingResp),
            _ => None,
        })
    }

    fn connect(&mut self, connect: &RawConnect) -> Result<RawPacket, &'static str> {
        let limits = self.limits;
        let last = self.last_connect.replace(self.ticks[0]);
        let has_waited = last.is_none_or(|last| last.elapsed() >= limits.connect_interval);
        require(has_waited, "connect interval")?;
        let (protocol, client_id) = (limits.protocol, limits.client_id);
        require(
            protocol.is_none_or(|only| only == connect.protocol),
            "protocol",
        )?;
        require(
            client_id.is_none_or(|only| only == connect.client_id),
            "client id",
        )?;
        self.filters.clear();
        Ok(RawPacket::ConnAck(RawConnAck::default()))
    }

    fn publish(
        &mut self,
        publish: RawPublish,
        protocol: ProtocolLevel,
    ) -> Result<Option<RawPacket>, &'static str> {
        let mut packet = Vec::new();
        publish.put_as(&mut packet, protocol);
        require(packet.len() <= self.limits.packet_size, "packet size")?;
        require(publish.qos < 2, "QoS of a message")?;
        let (count, bytes) = self.messages.add(self.ticks[0], packet.len());
        match require(count <= self.limits.rate, "rate")
            .and(require(bytes <= self.limits.bandwidth, "bandwidth"))
        {
            Err(violation) if self.limits.discards => {
                self.messages.packets.pop_back();
                self.messages.bytes -= packet.len();
                self.violations.push(violation.to_owned());
                return Ok(None);
            }
            result => result?,
        }
        let ack = RawAck::new(RawAckKind::PubAck, publish.id, 0);
        let ack = (publish.qos == 1).then_some(RawPacket::Ack(ack));
        self.accepted.push((Instant::now(), publish));
        Ok(ack)
    }

    fn subscribe(&mut self, subscribe: RawSubscribe) -> Result<RawPacket, &'static str> {
        self.request()?;
        let (filters, options): (Vec<_>, Vec<_>) = subscribe.filters.into_iter().unzip();
        let codes: Vec<u8> = options.iter().map(|options| options & 0x03).collect();
        require(!codes.contains(&2), "QoS of a subscription")?;
        require(
            codes.len() <= self.limits.filters_per_subscribe,
            "filters in a SUBSCRIBE",
        )?;
        self.filters.extend(filters);
        require(self.filters.len() <= self.limits.filters, "filters")?;
        Ok(RawPacket::SubAck(RawSubAck {
            id: subscribe.id,
            codes,
            ..RawSubAck::default()
        }))
    }

    fn request(&mut self) -> Result<(), &'static str> {
        let (count, _) = self.requests.add(self.ticks[0], 0);
        require(count <= self.limits.subscribe_rate, "subscribe rate")
    }
}

impl LastSecond {
    /// Adds a packet. Returns the number and the bytes of the packets that have certainly arrived
    /// within the last second, with this one.
    fn add(&mut self, earliest: Instant, size: usize) -> (usize, usize) {
        let now = Instant::now();
        while let Some((at, size)) = self.packets.front()
            && *at + SECOND <= now
        {
            self.bytes -= size;
            self.packets.pop_front();
        }
        self.packets.push_back((earliest, size));
        self.bytes += size;
        (self.packets.len(), self.bytes)
    }
}
