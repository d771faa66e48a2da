//! The plan of a world: its settings, messages and faults, all generated from a seed.

mod changes;
mod edit;
mod exactly_once;
mod group;
mod layout;
mod load;
pub(crate) mod meters;
pub(crate) mod scenario;
mod server;
mod states;
mod steps;
mod two_way;
mod way_back;
mod without;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnExpired, OnFull};
use bridge_testkit::codec::{RawProperty, RawPublish};
use bridge_testkit::{ProtocolLevel, SeededRng};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::broker::{BrokerRefusal, Rule, Which};
use crate::network::{Direction, Link, Reach};
pub use changes::{Activation, CHANGING, ChangeSetup, FirstRoute, Rollout};
pub use edit::Edit;
pub use exactly_once::EXACTLY_ONCE;
pub use group::{Exit, GROUPING, GroupSetup, MemberFault, Return};
pub use layout::{Layout, LayoutBinding, LayoutQueue, LayoutRoute, LayoutSession, TOPICS};
pub use load::{Bottleneck, CONGESTED};
pub use meters::{METERING, MeterJob, MeterSetup};
pub use scenario::InvalidScenario;
pub use server::{BATCHING, ServerFault, ServerSetup};
pub use states::STATES;
pub use steps::{FILTERED, PARTS, STEPPING, set_steps};
pub use two_way::{CLOUD, TWO_WAY, TwoWayEdit, TwoWayFile, TwoWaySetup};
pub use way_back::{BACK, WAY_BACK, WayBack};
pub use without::{InvalidWithout, Without};

/// How long the bridge gets to subscribe before the first message.
pub(crate) const BEFORE: Duration = Duration::from_secs(5);
/// The host of the source broker.
pub const SOURCE: &str = "source";
/// The hosts of the destination brokers.
pub const DESTINATIONS: [&str; 2] = ["east", "west"];
/// The names of the routes. The first one takes `t/#`. Only a world under load may have the second
/// one, which takes `u/#`.
pub const ROUTES: [&str; 2] = ["route", "other"];
/// The names of the bindings.
pub const BINDINGS: [&str; 3] = ["one", "two", "three"];

/// How many messages are published after all faults have ended. No broker refuses them. If a broker
/// closes the connection because of a message, the bridge can only find out which one if it also
/// sends other messages.
const WITNESSES: u64 = 200;
/// The number of the first of these messages.
const FIRST_WITNESS: u64 = 1_000_000;
/// The part of a small disk budget that is for the reserve and the open segments.
const JOURNAL_OVERHEAD: u64 = 3 << 19;

/// The plan of one world.
#[derive(Debug, Serialize, Deserialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct Plan {
    /// Chooses what the plan leaves open, such as the length of each sync.
    pub seed: u64,
    /// What holds up the messages, if the world is under load.
    pub bottleneck: Option<Bottleneck>,
    /// When the source is acknowledged.
    #[serde(with = "scenario::DeliveryModeDef")]
    pub mode: DeliveryMode,
    /// The MQTT version of the source session.
    pub source_protocol: ProtocolLevel,
    /// How many unacknowledged messages the source may send.
    pub receive_maximum: u16,
    /// Whether the source session ends with each connection.
    pub ephemeral: bool,
    /// How many messages the source keeps for the bridge.
    pub source_limit: usize,
    /// The MQTT version for each destination.
    pub protocols: [ProtocolLevel; 2],
    /// The setting `connections` of the destinations. No seed sets this: tests and scenarios do.
    pub connections: Option<u8>,
    /// The brokers begin again with packet id 1 after this one, and not after 65,535.
    pub last_packet_id: Option<u16>,
    /// The Maximum Packet Size that the destinations announce on MQTT 5.
    pub max_packet_size: Option<u32>,
    /// The links that differ from the default, by host.
    pub links: BTreeMap<&'static str, Link>,
    /// The bindings of all routes.
    pub bindings: Vec<Binding>,
    /// Whether two bridges share a lease, so that only one of them is active. A fault of the bridge
    /// then affects either the first or the second one.
    pub pair: bool,
    /// Whether a second replica shares the database, and is not exclusive. It reads nothing, and
    /// sends only what it adopts while the first one is halted.
    pub spare: bool,
    /// Whether the monotonic clock of a halted process stands still, so that fencing has no effect.
    /// No seed sets this: tests use it to show that the judge notices.
    pub unfenced: bool,
    /// Whether the queue is in a database, and not in a journal on the disk of the bridge. A pair
    /// shares this queue.
    pub shared: bool,
    /// The longest duration of a sync of the disk, or of a round trip to the database.
    #[serde(with = "crate::duration")]
    pub longest_sync: Duration,
    /// The highest size of a journal file.
    pub segment_bytes: u64,
    /// The memory of all bindings in bytes, if the world has so little that they evict messages, take
    /// turns with large ones, and can defer only a few.
    pub cache_limit: Option<u64>,
    /// Whether the route and its bindings have steps.
    pub has_steps: bool,
    /// The disk budget of the journal in bytes.
    pub disk_budget: Option<u64>,
    /// The messages, with the times at which they are published at the source. The number of a
    /// message is its index in this list.
    #[serde(with = "scenario::messages")]
    pub messages: Vec<(Duration, RawPublish)>,
    /// The faults.
    pub faults: Vec<Fault>,
    /// The traffic from a destination to the source, on the same connections.
    pub way_back: Option<WayBack>,
    /// Set in a world with a two-way route. It then has no `bindings`.
    pub two_way: Option<TwoWaySetup>,
    /// Set in a world whose configuration changes. It then has no `bindings`.
    pub changes: Option<ChangeSetup>,
    /// Set if all bindings send to a server, and not to brokers.
    pub server: Option<ServerSetup>,
    /// Set if the messages are readings, and the bindings have steps with a durable state.
    pub meters: Option<MeterSetup>,
    /// Set if the bridges are the members of a `$share` group.
    pub group: Option<GroupSetup>,
}

/// One binding.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Binding {
    /// The name of its route.
    pub route: &'static str,
    /// The name of the binding. It is also the first level of its topics at the destination.
    pub name: &'static str,
    /// The host of the destination.
    pub host: &'static str,
    /// Whether the binding has its own session. Otherwise it shares a session with other bindings
    /// to the same host.
    pub own_session: bool,
    /// How many messages may be unanswered at a time.
    pub max_in_flight: u16,
    /// How many messages may wait in the queue.
    pub max_entries: u64,
    /// What happens if the queue is full.
    #[serde(with = "scenario::OnFullDef")]
    pub on_full: OnFull,
    /// The QoS to publish with; `None` keeps that of the message.
    pub qos: Option<u8>,
    /// How many messages may be deferred.
    pub max_deferred: u64,
    /// How many dead letters are kept.
    pub max_dead_letters: u64,
    /// What happens to messages that expire while they wait.
    #[serde(with = "scenario::OnExpiredDef")]
    pub on_expired: OnExpired,
}

/// A fault that lasts for some time.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(bound(deserialize = "'de: 'static"))]
pub struct Fault {
    /// When it begins.
    #[serde(with = "crate::duration")]
    pub at: Duration,
    /// How long it lasts.
    #[serde(with = "crate::duration")]
    pub lasts: Duration,
    /// The kind of the fault.
    pub trouble: Trouble,
}

/// The kinds of faults.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trouble {
    /// Connections to a host are cut, and new ones are refused.
    Refused(&'static str),
    /// Connections to a host are cut, and new ones get no answer.
    Silent(&'static str),
    /// Connections to a host are cut once.
    Cut(&'static str),
    /// On existing connections, data in this direction is held up.
    Held(&'static str, Direction),
    /// A broker restarts. The flag says whether it keeps its sessions and retained messages.
    Restart(&'static str, bool),
    /// A broker crashes, and returns with its sessions and the retained messages of its last save.
    OlderSave(&'static str),
    /// A broker refuses some messages.
    Denied(&'static str, Rule),
    /// A broker refuses some messages forever.
    DeniedForGood(&'static str, Rule),
    /// A broker needs this long to answer.
    Slow(&'static str, #[serde(with = "crate::duration")] Duration),
    /// A broker answers one message after the other, and needs this long for each.
    Throttled(&'static str, #[serde(with = "crate::duration")] Duration),
    /// A broker takes this many messages a second, and answers the others with 0x97.
    RateLimit(&'static str, u32),
    /// A broker is halted: its connections stay open, but it answers neither them nor new ones.
    BrokerHalted(&'static str),
    /// A fault of the server that takes batches.
    Server(ServerFault),
    /// The bridge is killed during a write, and started again at the end.
    Kill,
    /// The bridge is stopped in an orderly way, and started again at the end.
    Stop,
    /// The bridge process is halted, and continues at the end.
    Halt,
    /// The wall clock jumps by this many seconds.
    Jump(i64),
    /// The disk of the bridge is full. If the bridge frees some space, other programs take it at
    /// once.
    DiskFull,
    /// This many syncs fail, and their data is lost if the power is cut.
    SyncsFail(u32),
    /// The machine of the bridge loses power, and starts again at the end. If the flag is set, a
    /// bit in an old file has changed by then.
    PowerCut(bool),
    /// The source saves the messages that wait for the bridge.
    SourceSaves,
    /// The bridge and its source lose their power together, and start again at the end. The source then has the
    /// messages of its last save, and the clock is this many seconds behind.
    GatewayPowerCut(i64),
    /// The source refuses the second filter of the route and loses its sessions. If the flag is
    /// set, it closes the connection instead of sending a reason code.
    Ungranted(bool),
    /// Another client with the same client ids takes over every session at a broker, once.
    TakenOver(&'static str),
    /// The store of the lease cannot be reached.
    LeaseAway,
    /// The database with the queue cannot be reached. It also has the leases.
    DatabaseAway(Reach),
    /// The database loses answers to transactions.
    AnswersLost,
    /// An operator has paused a binding.
    Paused(&'static str),
    /// The configuration of the session to this host changes, and again at the end.
    SessionChanges(&'static str),
    /// The settings of a binding change, and again at the end.
    BindingChanges(&'static str),
    /// The sessions, routes or bindings in the configuration change.
    Change(Rollout),
    /// The file of a world with a two-way route changes. A running process reloads it.
    TwoWayEdit(TwoWayEdit),
    /// A fault of the member of a group that has this number.
    Member(u32, MemberFault),
    /// An operator redrives all dead letters.
    Redrive,
    /// An operator deletes all dead letters.
    Delete,
}

impl Binding {
    /// Whether the route of the binding takes this topic of the source.
    pub fn matches(&self, topic: &str) -> bool {
        topic.starts_with("t/") == (self.route == ROUTES[0])
    }

    /// The labels of its metrics.
    pub const fn labels(&self) -> [(&'static str, &'static str); 2] {
        [("route", self.route), ("binding", self.name)]
    }
}

impl Trouble {
    /// The broker that the fault affects.
    pub const fn host(&self) -> Option<&'static str> {
        match self {
            Self::Refused(host)
            | Self::Silent(host)
            | Self::Cut(host)
            | Self::Held(host, _)
            | Self::Restart(host, _)
            | Self::OlderSave(host)
            | Self::Denied(host, _)
            | Self::DeniedForGood(host, _)
            | Self::Slow(host, _)
            | Self::Throttled(host, _)
            | Self::RateLimit(host, _)
            | Self::BrokerHalted(host)
            | Self::TakenOver(host)
            | Self::SessionChanges(host) => Some(host),
            Self::Ungranted(_) | Self::GatewayPowerCut(_) => Some(SOURCE),
            _ => None,
        }
    }

    /// Whether the process of the bridge ends.
    pub const fn ends_the_process(&self) -> bool {
        matches!(
            self,
            Self::Stop | Self::Kill | Self::PowerCut(_) | Self::GatewayPowerCut(_)
        )
    }

    /// Whether packets from or to this host may be held up on a connection that stays open.
    pub fn silences(&self, host: &str) -> bool {
        match self {
            Self::Held(of, _) | Self::BrokerHalted(of) => *of == host,
            _ => *self == Self::Halt,
        }
    }

    /// Whether a write to the store can fail or hang.
    pub const fn affects_the_store(&self) -> bool {
        matches!(
            self,
            Self::DiskFull
                | Self::SyncsFail(_)
                | Self::DatabaseAway(_)
                | Self::AnswersLost
                | Self::LeaseAway
        )
    }
}

/// Generates random parts of a plan.
struct Draw(SeededRng);

impl Draw {
    fn one_in(&mut self, many: u64) -> bool {
        self.0.below(many) == 0
    }

    fn between(&mut self, least: u64, most: u64) -> u64 {
        least + self.0.below(most - least + 1)
    }

    fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        let index = usize::try_from(self.0.below(from.len() as u64)).unwrap_or(0);
        from[index].clone()
    }

    fn time_within(&mut self, span: Duration) -> Duration {
        let span = u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        Duration::from_millis(self.0.below(span))
    }

    /// Returns a random duration. Short and long ones are equally frequent.
    fn duration(&mut self, longest: Duration) -> Duration {
        let longest = u64::try_from(longest.as_millis()).unwrap_or(u64::MAX);
        let most = longest >> self.0.below(12);
        Duration::from_millis(self.between(most / 2, most))
    }
}

impl Plan {
    /// When the last message is published, or the last fault ends.
    pub fn end(&self) -> Duration {
        let faults = self.faults.iter().map(|fault| fault.at + fault.lasts);
        faults
            .chain(self.messages.last().map(|(at, _)| *at))
            .max()
            .unwrap_or_default()
    }

    /// The plan for this seed.
    pub fn of(seed: u64) -> Self {
        let has_little_memory = !(CHANGING..STEPPING).contains(&seed)
            && seed < TWO_WAY
            && (seed % 8 == 1 || seed % 32 == 3);
        let mut draw = Draw(SeededRng::new(seed.rotate_left(32)));
        Self {
            cache_limit: has_little_memory.then(|| draw.pick(&[8_000, 24_000, 64_000])),
            ..Self::with_enough_memory(seed)
        }
    }

    fn with_enough_memory(seed: u64) -> Self {
        if seed >= STATES {
            return Self::with_states(seed);
        }
        if seed >= EXACTLY_ONCE {
            return Self::with_qos2(seed);
        }
        if seed >= TWO_WAY {
            return Self::with_two_way(seed);
        }
        if seed >= GROUPING {
            return Self::with_group(seed);
        }
        if seed >= METERING {
            return Self::with_meters(seed);
        }
        if seed >= STEPPING {
            return Self::with_steps(seed);
        }
        if seed >= BATCHING {
            return Self::with_server(seed);
        }
        if seed >= CHANGING {
            return Self::with_changes(seed);
        }
        if seed >= WAY_BACK {
            return Self::of(seed % WAY_BACK).with_way_back(seed);
        }
        if let Some(bottleneck) = Bottleneck::of(seed) {
            return bottleneck.plan(seed);
        }
        let mut draw = Draw(SeededRng::new(seed));
        let protocol = |draw: &mut Draw| {
            if draw.one_in(3) {
                ProtocolLevel::V311
            } else {
                ProtocolLevel::V5
            }
        };
        let (mode, small_queue) = match draw.between(0, 7) {
            0..=2 => (DeliveryMode::Outbox, None),
            3 | 4 => (DeliveryMode::StoreAndForward, Some(draw.between(2, 20))),
            _ => (DeliveryMode::StoreAndForward, None),
        };
        let hosts = &DESTINATIONS[..usize::try_from(draw.between(1, 2)).unwrap_or(1)];
        let names = &BINDINGS[..usize::try_from(draw.between(1, 3)).unwrap_or(1)];
        let bindings: Vec<_> = names.iter().map(|name| draw.binding(name, hosts)).collect();
        let topics = draw.between(1, 6);
        let span = Duration::from_secs(10) + draw.duration(Duration::from_secs(900));
        let messages = draw.messages(topics, span);
        let faults = draw.between(0, 6);
        let faults = (0..faults).flat_map(|_| draw.faults(hosts, topics, messages.len(), span));
        let mut faults: Vec<_> = faults.collect();
        // Random faults seldom let a refusal meet both a queue and the live path.
        if seed % 8 == 3 {
            faults = draw.refused_backlog(bindings[0].host, span);
        }
        // Numbers of their own, so that all other choices are the same with both stores.
        let mut draw_store = Draw(SeededRng::new(!seed));
        let shared = draw_store.one_in(3);
        if shared {
            draw_store.database_faults(&mut faults, span);
        }
        faults.sort_by_key(|fault| fault.at);
        let mut plan = Self {
            connections: None,
            last_packet_id: None,
            seed,
            bottleneck: None,
            mode,
            source_protocol: protocol(&mut draw),
            receive_maximum: draw.pick(&[1, 10, 100, 1000]),
            // A bridge with little disk often has no persistent session either.
            ephemeral: draw.one_in(if small_queue.is_some() { 2 } else { 8 }),
            pair: draw.one_in(6),
            spare: false,
            unfenced: false,
            cache_limit: None,
            has_steps: false,
            meters: None,
            group: None,
            shared,
            segment_bytes: draw.pick(&[16 << 10, 64 << 10]),
            disk_budget: (!shared && matches!(seed % 16, 3 | 6))
                .then(|| JOURNAL_OVERHEAD + draw_store.pick(&[16 << 10, 64 << 10, 256 << 10])),
            source_limit: draw.pick(&[10, 100_000, 100_000, 100_000]),
            protocols: [protocol(&mut draw), protocol(&mut draw)],
            max_packet_size: draw.one_in(10).then_some(10_000),
            links: BTreeMap::new(),
            longest_sync: Duration::from_millis(if shared { 10 } else { 20 }),
            bindings,
            messages,
            faults,
            way_back: None,
            two_way: None,
            changes: None,
            server: None,
        };
        if seed % 32 == 18 {
            return draw.halted_beside_a_spare(plan);
        }
        // All queues are small, and let the source wait.
        if let Some(entries) = small_queue {
            for binding in &mut plan.bindings {
                (binding.max_entries, binding.on_full) = (entries, OnFull::Backpressure);
            }
        }
        plan
    }

    /// The same plan without some of its parts.
    #[must_use]
    pub fn without(mut self, without: &Without) -> Self {
        fn rest<T>(all: Vec<T>, without: &[usize]) -> Vec<T> {
            let kept = all.into_iter().enumerate();
            let kept = kept.filter(|(at, _)| !without.contains(at));
            kept.map(|(_, one)| one).collect()
        }
        self.faults = rest(self.faults, &without.faults);
        self.messages = rest(self.messages, &without.messages);
        self.bindings = rest(self.bindings, &without.bindings);
        self
    }

    /// The numbers of the messages that are published after all faults have ended.
    pub fn witnesses(&self) -> Range<u64> {
        let count = match self.bottleneck {
            _ if self.changes.is_some() => TOPICS.len() as u64,
            // Each topic that stays denied needs accepted messages as evidence.
            Some(Bottleneck::ClosesAtTopics) => WITNESSES,
            None if self.refuses_for_good() && self.hides_refusals() => WITNESSES,
            _ => WITNESSES / 20,
        };
        FIRST_WITNESS..FIRST_WITNESS + count
    }

    /// Whether a destination still refuses some messages when all faults have ended.
    pub fn refuses_for_good(&self) -> bool {
        let is_failing = |(_, one): &(_, RawPublish)| one.payload.ends_with(b"failing");
        self.has(|trouble| matches!(trouble, Trouble::DeniedForGood(..)))
            || self.messages.iter().any(is_failing)
    }

    /// Whether a refusal can look like an outage.
    fn hides_refusals(&self) -> bool {
        self.server.is_some()
            || self.has(|trouble| match trouble {
                Trouble::Denied(_, rule) | Trouble::DeniedForGood(_, rule) => !matches!(
                    rule.refusal,
                    BrokerRefusal::Code(_) | BrokerRefusal::Silently
                ),
                _ => false,
            })
    }

    /// The topic of one of these messages.
    pub fn witness_topic(&self, number: u64) -> &'static str {
        match self.changes {
            Some(_) => TOPICS[usize::try_from(number).unwrap_or(0) % TOPICS.len()],
            None => "t/witness",
        }
    }

    /// How many messages are published, including the witnesses.
    pub fn count(&self) -> u64 {
        (self.messages.len() + self.witnesses().count()) as u64
    }

    /// Whether the queue of this binding can become full.
    pub fn may_fill(&self, binding: &Binding) -> bool {
        self.disk_budget.is_some() || binding.max_entries < self.count()
    }

    /// Whether the plan has such a fault.
    pub fn has(&self, such: impl Fn(&Trouble) -> bool) -> bool {
        self.faults.iter().any(|fault| such(&fault.trouble))
    }

    /// The link to a host.
    pub fn link(&self, host: &str) -> Link {
        self.links.get(host).copied().unwrap_or_default()
    }

    /// Whether a connection to this host may stay open for a while although the bridge sends
    /// nothing.
    pub fn silences(&self, host: &str) -> bool {
        self.has(|trouble| trouble.silences(host))
    }
}

impl Draw {
    fn binding(&mut self, name: &'static str, hosts: &[&'static str]) -> Binding {
        Binding {
            route: ROUTES[0],
            name,
            host: self.pick(hosts),
            own_session: self.one_in(2),
            max_in_flight: self.pick(&[1, 5, 50, 1000]),
            max_entries: self.pick(&[5, 50, 10_000, 10_000, 10_000]),
            on_full: self.pick(&[
                OnFull::Backpressure,
                OnFull::Backpressure,
                OnFull::DropOldest,
                OnFull::DropNewest,
            ]),
            qos: self.pick(&[None, None, None, Some(1), Some(2)]),
            max_deferred: self.pick(&[3, 10_000, 10_000, 10_000]),
            max_dead_letters: self.pick(&[3, 10_000, 10_000, 10_000]),
            on_expired: self.pick(&[OnExpired::Drop, OnExpired::DeadLetter]),
        }
    }

    fn messages(&mut self, topics: u64, span: Duration) -> Vec<(Duration, RawPublish)> {
        let count = self.between(1, 200);
        let retains = self.one_in(2);
        let span = u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        let mut times: Vec<_> = (0..count).map(|_| self.0.below(span)).collect();
        times.sort_unstable();
        let numbered = (0..).zip(times);
        let message = |(number, at): (u64, u64)| {
            let size = if self.one_in(10) { 20_000 } else { 20 };
            let mut publish = RawPublish::new(
                format!("t/{}", self.0.below(topics)),
                format!("{number} {}", "x".repeat(size)),
            );
            publish.qos = if self.one_in(4) { 2 } else { 1 };
            publish.retain = retains && self.one_in(3);
            if publish.retain && self.one_in(10) {
                // The message clears the retained message of its topic.
                publish.payload = Bytes::new();
            }
            if self.one_in(20) {
                let seconds = u32::try_from(self.between(1, 3600)).unwrap_or(1);
                publish.properties.push(RawProperty::MessageExpiry(seconds));
            }
            (Duration::from_millis(at), publish)
        };
        numbered.map(message).collect()
    }

    fn faults(
        &mut self,
        hosts: &[&'static str],
        topics: u64,
        messages: usize,
        span: Duration,
    ) -> Vec<Fault> {
        let at = self.time_within(span);
        if self.one_in(2) {
            return self.machine_faults(at);
        }
        let destination = self.pick(hosts);
        let host = if self.one_in(3) { SOURCE } else { destination };
        let trouble = match self.between(0, 24) {
            0 | 19 => Trouble::Refused(host),
            1 | 20 => Trouble::Silent(host),
            2 => Trouble::Cut(host),
            3 => Trouble::Held(host, Direction::ToBroker),
            4 => Trouble::Held(host, Direction::ToBridge),
            5 => Trouble::Restart(host, !self.one_in(3)),
            6..=9 => Trouble::Denied(destination, self.rule(topics, messages)),
            10 => Trouble::DeniedForGood(destination, self.topic_rule(topics)),
            11 => Trouble::Slow(destination, self.duration(Duration::from_secs(15))),
            12 => {
                let seconds = i64::try_from(self.between(1, 12 * 3600)).unwrap_or(1);
                Trouble::Jump(if self.one_in(2) { seconds } else { -seconds })
            }
            13 => Trouble::Ungranted(self.one_in(2)),
            14 => Trouble::Paused(self.pick(&BINDINGS)),
            15 => Trouble::TakenOver(host),
            16 => Trouble::LeaseAway,
            17 => Trouble::Redrive,
            21 | 22 => Trouble::SessionChanges(host),
            23 | 24 => Trouble::BindingChanges(self.pick(&BINDINGS)),
            _ => Trouble::Delete,
        };
        let lasts = self.duration(Duration::from_secs(1800));
        vec![Fault { at, lasts, trouble }]
    }

    /// A broker refuses one topic. It is away at first, so it refuses messages from the queue, and
    /// later live ones. One more thing happens within the window of the deferred messages.
    fn refused_backlog(&mut self, host: &'static str, span: Duration) -> Vec<Fault> {
        let mut rule = self.topic_rule(1);
        rule.refusal = self.pick(&[
            rule.refusal,
            BrokerRefusal::Code(0x87),
            BrokerRefusal::Code(0x99),
        ]);
        let denied = self.pick(&[
            Trouble::Denied(host, rule.clone()),
            Trouble::DeniedForGood(host, rule),
        ]);
        let later = self.pick(&[Trouble::Redrive, Trouble::Stop, Trouble::Cut(host)]);
        let fault = |at, lasts, trouble| Fault { at, lasts, trouble };
        let minute = Duration::from_secs(60);
        vec![
            fault(Duration::ZERO, span / 3, Trouble::Refused(host)),
            fault(Duration::ZERO, span + 10 * minute, denied),
            fault(span + 5 * minute, minute, later),
        ]
    }

    /// A replica with a backlog in memory is halted for longer than its lease. Its connections may
    /// still be open when it continues.
    fn halted_beside_a_spare(&mut self, mut plan: Plan) -> Plan {
        let second = Duration::from_secs(1);
        let fault = |at, lasts, trouble| Fault { at, lasts, trouble };
        let slow = DESTINATIONS.map(|host| Trouble::Throttled(host, second));
        plan.faults = slow
            .map(|slow| fault(Duration::ZERO, 300 * second, slow))
            .into();
        let (at, lasts) = (self.between(2, 10), self.between(20, 90));
        let (at, lasts) = (Duration::from_secs(at), Duration::from_secs(lasts));
        plan.faults.push(fault(at, lasts, Trouble::Halt));
        for (at, _) in &mut plan.messages {
            *at = Duration::ZERO;
        }
        Plan {
            mode: DeliveryMode::StoreAndForward,
            source_limit: 100_000,
            longest_sync: Duration::from_millis(10),
            pair: false,
            spare: true,
            shared: true,
            ..plan
        }
    }

    /// Faults of the machine on which the bridge runs, one soon after the other. Data that a
    /// process leaves behind at the first fault may be lost at the last one.
    fn machine_faults(&mut self, mut at: Duration) -> Vec<Fault> {
        let failing = Trouble::SyncsFail(self.pick(&[1, 1, 1, 5]));
        let mut troubles = self.pick(&[
            vec![Trouble::Stop],
            vec![Trouble::Halt],
            vec![Trouble::DiskFull, Trouble::PowerCut(true)],
            vec![Trouble::Kill, Trouble::PowerCut(false)],
            vec![failing, Trouble::Kill, Trouble::PowerCut(false)],
        ]);
        if self.one_in(4) {
            troubles.truncate(1);
        }
        let fault = |trouble| {
            let lasts = self.duration(Duration::from_secs(1800));
            let fault = Fault { at, lasts, trouble };
            if fault.trouble == Trouble::Kill {
                // The following faults affect the next process.
                at += lasts;
            }
            at += self.duration(Duration::from_secs(10));
            fault
        };
        troubles.into_iter().map(fault).collect()
    }

    /// Replaces the faults of the disk by faults of the database.
    fn database_faults(&mut self, faults: &mut Vec<Fault>, span: Duration) {
        let disk = |fault: &Fault| {
            matches!(
                fault.trouble,
                Trouble::DiskFull | Trouble::SyncsFail(_) | Trouble::PowerCut(_)
            )
        };
        faults.retain(|fault| !disk(fault));
        for _ in 0..self.between(0, 3) {
            faults.push(Fault {
                at: self.time_within(span),
                lasts: self.duration(Duration::from_secs(600)),
                trouble: self.pick(&[
                    Trouble::DatabaseAway(Reach::Refused),
                    Trouble::DatabaseAway(Reach::Silent),
                    Trouble::AnswersLost,
                    Trouble::AnswersLost,
                ]),
            });
        }
    }

    fn rule(&mut self, topics: u64, messages: usize) -> Rule {
        match self.between(0, 4) {
            0 => Rule {
                which: Which::All,
                refusal: BrokerRefusal::Code(0x97),
            },
            1 => Rule {
                which: Which::Number(self.0.below(messages as u64)),
                refusal: BrokerRefusal::NoAnswer,
            },
            _ => self.topic_rule(topics),
        }
    }

    fn topic_rule(&mut self, topics: u64) -> Rule {
        let refusal = self.pick(&[
            BrokerRefusal::Code(0x87),
            BrokerRefusal::Code(0x87),
            BrokerRefusal::Code(0x90),
            BrokerRefusal::Code(0x99),
            BrokerRefusal::Code(0xE5),
            BrokerRefusal::CodeThenClose(0x87),
            BrokerRefusal::Close,
            BrokerRefusal::Silently,
        ]);
        Rule {
            which: Which::Topic(self.0.below(topics).to_string()),
            refusal,
        }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "seed {}: {}{}{:?}, {}the source uses {:?} with receive maximum {}, the destinations use \
             {:?}; {} messages",
            self.seed,
            match (self.pair, self.spare) {
                (true, _) => "an exclusive pair, ",
                (_, true) => "a spare replica, ",
                _ => "",
            },
            if self.shared {
                "the queue is in a database, "
            } else {
                ""
            },
            self.mode,
            if self.ephemeral {
                "no session is kept, "
            } else {
                ""
            },
            self.source_protocol,
            self.receive_maximum,
            self.protocols,
            self.messages.len()
        )?;
        if let Some(bytes) = self.disk_budget {
            writeln!(f, "the disk budget is {bytes} bytes")?;
        }
        if let (Some(bottleneck), Some((span, last))) = (self.bottleneck, self.messages.last()) {
            let (qos, sync) = (last.qos, self.longest_sync);
            writeln!(
                f,
                "  under load for {span:?}: {bottleneck:?}, QoS {qos}, syncs of up to {sync:?}"
            )?;
        }
        if let Some(bytes) = self.cache_limit {
            writeln!(
                f,
                "  the bindings have {bytes} bytes of memory, and more in the first run"
            )?;
        }
        if let Some(size) = self.max_packet_size {
            writeln!(f, "  the destinations take packets of up to {size} bytes")?;
        }
        if let Some(meters) = &self.meters {
            writeln!(f, "  {meters:?}")?;
        }
        if let Some(group) = &self.group {
            writeln!(f, "  {group:?}")?;
        }
        if let Some(file) = TwoWayFile::of(self) {
            writeln!(f, "  {:?}\n{}", self.two_way, file.text())?;
        }
        if let Some(server) = &self.server {
            writeln!(f, "  {server:?}")?;
        }
        if let Some(WayBack { host, messages, .. }) = &self.way_back {
            writeln!(f, "  {} messages go back from {host}", messages.len())?;
        }
        for binding in &self.bindings {
            writeln!(f, "  {binding:?}")?;
        }
        if let Some(setup) = &self.changes {
            let first = Layout::new(&setup.first);
            let (overlap, window) = (setup.overlap, setup.max_in_flight);
            writeln!(
                f,
                "  copies for overlapping filters: {overlap:?}, max_in_flight {window}{first}"
            )?;
        }
        for fault in &self.faults {
            writeln!(
                f,
                "  at {:?} for {:?}: {:?}",
                fault.at, fault.lasts, fault.trouble
            )?;
        }
        Ok(())
    }
}
