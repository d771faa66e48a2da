//! Worlds with a two-way route. A topic is written by a client at the plant, which is
//! the source, by a client in the cloud, or by both.

use std::time::Duration;

use bridge_runtime::DeliveryMode;
use bridge_testkit::codec::RawPublish;
use bridge_testkit::{ProtocolLevel, SeededRng};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{DESTINATIONS, Draw, Fault, Plan, SOURCE, Trouble};
use crate::broker::{BrokerRefusal, OverlapCopies, Rule, SAVE_INTERVAL, Which, matches};
use crate::network::Direction;

/// The seeds from this one on give worlds with a two-way route.
pub const TWO_WAY: u64 = 7_000_000_000;
/// The host of the broker in the cloud.
pub const CLOUD: &str = DESTINATIONS[0];
/// The filters of the route. Each list takes at least the topics of the one before.
const FILTERS: [&[&str]; 4] = [&["t/+/a"], &["t/+/a", "t/+/b"], &["t/+/+"], &["t/#"]];
/// The last levels of the topics. The level before is the host of the writer.
const LEVELS: [&str; 3] = ["a", "b", "c"];
/// In the plan, this follows the host of the writer if the other broker has a writer too. At the brokers, both are
/// replaced with `both`.
const SHARED: &str = "-both";

/// The first version of the route.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TwoWaySetup {
    /// The index of its filters.
    pub width: usize,
    /// Whether the topics have a prefix in the cloud.
    pub has_prefix: bool,
    /// Whether the route has `ordered_by` with the session of the cloud.
    pub is_ordered: bool,
    /// What both brokers send if several subscriptions match a message.
    pub overlap: OverlapCopies,
}

/// An edit of the file, as `docs/src/changes.md` asks for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TwoWayEdit {
    /// The route gets wider filters.
    Widen,
    /// A second route copies the topics of the plant to a third broker.
    AddRoute,
    /// The route gets another name.
    RenameRoute,
    /// Both sessions get other names.
    RenameSessions,
    /// All routes are retired, and used again when the fault ends.
    Retire,
    /// The same, but the sessions return with other client ids.
    NewClientIds,
}

/// One version of the configuration file.
#[derive(Debug, Clone)]
pub struct TwoWayFile {
    setup: TwoWaySetup,
    protocols: [ProtocolLevel; 2],
    is_ephemeral: bool,
    mode: DeliveryMode,
    has_second_route: bool,
    /// How many retirements have begun and not ended.
    retirements: u32,
    /// The numbers at the ends of the names.
    route_version: u32,
    session_version: u32,
    client_version: u32,
}

impl TwoWaySetup {
    /// The broker at which a topic of the plan is written.
    pub fn writer_of(topic: &str) -> &'static str {
        if topic.split(['/', '-']).nth(1) == Some(CLOUD) {
            CLOUD
        } else {
            SOURCE
        }
    }

    /// The name that a topic of the plan has at the broker `host`.
    pub fn topic_at(self, host: &str, topic: &str) -> String {
        let topic = topic.replace(&format!("{}{SHARED}", Self::writer_of(topic)), "both");
        format!("{}{topic}", if host == CLOUD { self.prefix() } else { "" })
    }

    /// Whether clients at both brokers write a topic of the plan.
    pub fn is_shared(topic: &str) -> bool {
        topic.contains(SHARED)
    }

    const fn prefix(self) -> &'static str {
        if self.has_prefix { "p/" } else { "" }
    }
}

impl TwoWayFile {
    /// The first version; `None` in another kind of world.
    pub fn of(plan: &Plan) -> Option<Self> {
        Some(Self {
            setup: plan.two_way?,
            protocols: [plan.source_protocol, plan.protocols[0]],
            is_ephemeral: plan.ephemeral,
            mode: plan.mode,
            has_second_route: false,
            retirements: 0,
            route_version: 0,
            session_version: 0,
            client_version: 0,
        })
    }

    /// Begins or ends an edit. Most edits do nothing at their end.
    pub fn edit(&mut self, edit: TwoWayEdit, begins: bool) {
        match (edit, begins) {
            (TwoWayEdit::Widen, true) => {
                self.setup.width = (self.setup.width + 1).min(FILTERS.len() - 1);
            }
            (TwoWayEdit::AddRoute, true) => self.has_second_route = true,
            (TwoWayEdit::RenameRoute, true) => self.route_version += 1,
            (TwoWayEdit::RenameSessions, true) => self.session_version += 1,
            (TwoWayEdit::Retire | TwoWayEdit::NewClientIds, true) => self.retirements += 1,
            (TwoWayEdit::Retire | TwoWayEdit::NewClientIds, false) => {
                self.retirements -= 1;
                self.client_version += u32::from(edit == TwoWayEdit::NewClientIds);
            }
            (_, false) => {}
        }
    }

    /// Whether a second route copies the topics of the plant to a third broker.
    pub const fn has_second_route(&self) -> bool {
        self.has_second_route
    }

    /// Whether the route takes this topic of the plan.
    pub fn takes(&self, topic: &str) -> bool {
        let mut filters = FILTERS[self.setup.width].iter();
        filters.any(|filter| matches(filter, topic))
    }

    /// The text of the file. The real parser turns it into two routes, with No Local and the bridge bit.
    pub fn text(&self) -> String {
        let Self {
            route_version,
            session_version,
            client_version,
            ..
        } = self;
        let session = |host: &str, protocol| {
            let protocol = match protocol {
                ProtocolLevel::V311 => "3.1.1",
                ProtocolLevel::V5 => "5",
            };
            let mode = if self.is_ephemeral {
                "ephemeral"
            } else {
                "persistent"
            };
            let save_interval = if host == DESTINATIONS[1] {
                format!(", save_interval: {SAVE_INTERVAL:?}")
            } else {
                String::new()
            };
            format!(
                "  {host}{session_version}: {{ id: {host}, url: 'mqtt://{host}', protocol: {protocol}, \
                 client_id: {host}{client_version}, session_mode: {mode}{save_interval} }}\n"
            )
        };
        let delivery = match self.mode {
            DeliveryMode::StoreAndForward => "store_and_forward",
            DeliveryMode::Outbox => "outbox",
        };
        let ordered = format!("direction: both, ordered_by: {CLOUD}{session_version}, ");
        let route = |name: &str, id: &str, to: &str, prefix: &str| {
            let (direction, no_local) = match (to == CLOUD, self.setup.is_ordered) {
                (true, true) => (ordered.as_str(), ""),
                (true, false) => ("direction: both, ", ""),
                (false, _) => ("", ", no_local: true"),
            };
            format!(
                "  {name}: {{ {direction}retired: {}, delivery: {delivery}, \
                 from: {{ session: {SOURCE}{session_version}, topics: {:?}{no_local} }}, \
                 bindings: {{ out: {{ id: {id}/out, session: {to}{session_version}{prefix} }} }} }}\n",
                self.retirements > 0,
                FILTERS[self.setup.width]
            )
        };
        let prefix = match self.setup.prefix() {
            "" => String::new(),
            prefix => format!(", add_prefix: {prefix}"),
        };
        let mut sessions = session(SOURCE, self.protocols[0]) + &session(CLOUD, self.protocols[1]);
        let name = format!("sync{route_version}");
        let mut routes = route(&name, "sync", CLOUD, &prefix);
        if self.has_second_route {
            sessions += &session(DESTINATIONS[1], ProtocolLevel::V5);
            routes += &route("copy", "copy", DESTINATIONS[1], "");
        }
        format!("bridge: {{ id: bridge }}\ndata_dir: /data\nsessions:\n{sessions}routes:\n{routes}")
    }
}

impl Plan {
    /// A world with a two-way route.
    pub(super) fn with_two_way(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let span = Duration::from_secs(20) + draw.duration(Duration::from_secs(300));
        let protocols = [ProtocolLevel::V5, ProtocolLevel::V5, ProtocolLevel::V311];
        let protocols = [draw.pick(&protocols), draw.pick(&protocols)];
        let shared = draw.one_in(3);
        let pair = shared && draw.one_in(2);
        let faults = (0..draw.between(1, 4)).flat_map(|_| draw.two_way_faults(protocols, span));
        let mut faults: Vec<_> = faults.collect();
        if shared {
            draw.database_faults(&mut faults, span);
        }
        faults.extend(Draw(SeededRng::new(!seed)).older_saves(span));
        faults.sort_by_key(|fault| fault.at);
        let overlaps = [
            OverlapCopies::One,
            OverlapCopies::Each,
            OverlapCopies::Each,
            OverlapCopies::Unmarked,
        ];
        let setup = TwoWaySetup {
            width: draw.pick(&[0, 0, 1, 2, 3]),
            has_prefix: draw.one_in(2),
            overlap: draw.pick(&overlaps),
            is_ordered: protocols[1] == ProtocolLevel::V5 && draw.one_in(5),
        };
        let end = faults.iter().map(|fault| fault.at + fault.lasts).max();
        Self {
            seed,
            bottleneck: None,
            mode: draw.pick(&[DeliveryMode::StoreAndForward, DeliveryMode::Outbox]),
            source_protocol: protocols[0],
            receive_maximum: 1000,
            ephemeral: !pair && draw.one_in(6),
            source_limit: 100_000,
            protocols: [protocols[1]; 2],
            connections: None,
            last_packet_id: None,
            max_packet_size: None,
            links: [].into(),
            bindings: Vec::new(),
            pair,
            spare: false,
            unfenced: false,
            shared,
            longest_sync: Duration::from_millis(10),
            segment_bytes: 64 << 10,
            cache_limit: None,
            has_steps: false,
            disk_budget: None,
            messages: draw.two_way_messages(span.max(end.unwrap_or_default())),
            faults,
            way_back: None,
            two_way: Some(setup),
            changes: None,
            server: None,
            meters: None,
            group: None,
        }
    }
}

impl Draw {
    /// There are few messages, because each one repairs its topic.
    fn two_way_messages(&mut self, span: Duration) -> Vec<(Duration, RawPublish)> {
        let times = (0..self.between(10, 60)).map(|_| self.time_within(span));
        let mut times: Vec<_> = times.collect();
        times.sort_unstable();
        let (has_shared, has_qos_0) = (self.one_in(3), self.one_in(3));
        let message = |(number, at): (u64, Duration)| {
            let shared = if has_shared && self.one_in(2) {
                SHARED
            } else {
                ""
            };
            let (writer, level) = (self.pick(&[SOURCE, CLOUD]), self.pick(&LEVELS));
            let topic = format!("t/{writer}{shared}/{level}");
            let mut publish = RawPublish::new(topic, format!("{number} "));
            if has_qos_0 && self.one_in(2) {
                publish.qos = 0;
            }
            publish.retain = !self.one_in(4);
            if publish.retain && self.one_in(12) {
                publish.payload = Bytes::new();
            }
            (at, publish)
        };
        (0..).zip(times).map(message).collect()
    }

    /// Crashes of brokers that save only at intervals. Most hit the destination of the one-way route.
    fn older_saves(&mut self, span: Duration) -> Vec<Fault> {
        let (third, lasts) = (DESTINATIONS[1], Duration::from_secs(1));
        let fault = |at, trouble| Fault { at, lasts, trouble };
        let host = match self.between(0, 19) {
            0..=3 => third,
            4 => self.pick(&[SOURCE, CLOUD]),
            _ => return Vec::new(),
        };
        let route = fault(
            Duration::from_secs(2),
            Trouble::TwoWayEdit(TwoWayEdit::AddRoute),
        );
        let crashes = (0..self.between(1, 3))
            .map(|_| fault(self.time_within(span), Trouble::OlderSave(host)));
        crashes.chain((host == third).then_some(route)).collect()
    }

    fn two_way_faults(&mut self, protocols: [ProtocolLevel; 2], span: Duration) -> Vec<Fault> {
        let (at, lasts) = (self.time_within(span), self.duration(span * 4).min(span));
        let (host, protocol) = self.pick(&[(SOURCE, protocols[0]), (CLOUD, protocols[1])]);
        let edit = Trouble::TwoWayEdit(self.pick(&[
            TwoWayEdit::Widen,
            TwoWayEdit::Widen,
            TwoWayEdit::AddRoute,
            TwoWayEdit::RenameRoute,
            TwoWayEdit::RenameSessions,
            TwoWayEdit::Retire,
            TwoWayEdit::NewClientIds,
        ]));
        let fault = |at, lasts, trouble| Fault { at, lasts, trouble };
        let end = self.pick(&[Trouble::Stop, Trouble::Stop, Trouble::Kill]);
        let trouble = match self.between(0, 15) {
            0..=2 => edit,
            // The file changes while no process runs.
            3 | 4 => {
                let second = Duration::from_secs(1);
                return vec![
                    fault(at, lasts + 2 * second, end),
                    fault(at + second, lasts, edit),
                ];
            }
            5 | 6 => end,
            7 => Trouble::PowerCut(false),
            8 => Trouble::DiskFull,
            9 => Trouble::Refused(host),
            10 => self.pick(&[Trouble::Silent(host), Trouble::Cut(host)]),
            11 => Trouble::Held(host, self.pick(&[Direction::ToBroker, Direction::ToBridge])),
            12 | 13 => Trouble::Restart(host, self.one_in(3)),
            // MQTT 3.1.1 cannot refuse a message.
            _ if protocol == ProtocolLevel::V311 => Trouble::Cut(host),
            _ => Trouble::Denied(
                host,
                Rule {
                    which: Which::Topic(self.pick(&LEVELS).to_owned()),
                    refusal: BrokerRefusal::Code(self.pick(&[0x87, 0x99])),
                },
            ),
        };
        vec![fault(at, lasts, trouble)]
    }
}
