//! The section `sessions`: the scheme of each URL says which transport reads the session.

use std::collections::{BTreeMap, BTreeSet};

use bridge_config::{Cursor, Schema, did_you_mean, listed};
use bridge_core::Name;
use bridge_runtime::BindingSection;
use bridge_transport_kit::{BridgeContext, ConfiguredSession, SessionSection, TransportProvider};
use schemars::JsonSchema;
use serde::Deserialize;

/// The transports that are cargo features: the beginning of their schemes, and the feature.
const FEATURES: [(&str, &str); 9] = [
    ("amqp", "amqp"),
    ("file", "objects"),
    ("http", "http"),
    ("kafka", "kafka"),
    ("nats", "nats"),
    ("postgres", "postgres"),
    ("postgresql", "postgres"),
    ("redis", "redis"),
    ("s3", "objects"),
];

/// The fields that the sessions of all transports have.
#[derive(Default, Deserialize, JsonSchema)]
struct SessionChangeSection {
    /// The identity of the session, to which queues and the default consumer group belong; after a
    /// rename, set it to the old name; the default is the present name.
    id: Option<String>,
    /// `true`: all routes that read from this session and all bindings that send to it are retired.
    retired: bool,
}

/// A transport, with all fields of its sessions and of its bindings.
pub(super) struct TransportSchemas {
    pub(super) transport: &'static dyn TransportProvider,
    pub(super) session: Schema,
    pub(super) binding: Schema,
}

/// The sessions of the file, before their transports read them.
pub(super) struct SessionTable<'a> {
    section: Cursor<'a>,
    transports: &'a [TransportSchemas],
    /// The transport for a scheme that is unknown. It reports what is wrong with the URL.
    pub(super) fallback: &'a TransportSchemas,
    /// The sessions in the order of the file. One without a transport cannot be read.
    sessions: Vec<(Option<&'a TransportSchemas>, SessionSection<'a>)>,
    by_name: BTreeMap<Name, usize>,
    pub(super) retired: BTreeSet<Name>,
}

impl TransportSchemas {
    pub(super) fn of(transport: &'static dyn TransportProvider) -> Self {
        let scheme = transport.schemes().first().copied().unwrap_or_default();
        let binding = Schema::of::<BindingSection>().and(&transport.binding_schema());
        Self {
            transport,
            session: transport
                .session_schema()
                .and(&Schema::of::<SessionChangeSection>())
                .with_title(scheme),
            binding: binding.with_title(scheme),
        }
    }
}

impl<'a> SessionTable<'a> {
    /// Finds the transport of each session, and checks the keys of the session.
    pub(super) fn open(section: &Cursor<'a>, transports: &'a [TransportSchemas]) -> Option<Self> {
        let fallback = transports.last()?;
        let (mut sessions, mut by_name) = (Vec::new(), BTreeMap::new());
        let (mut retired, mut by_id) = (BTreeSet::new(), BTreeMap::new());
        for (name, section) in section.sections("session", &fallback.session) {
            let url = section.at("url").item(0).peek();
            let scheme = url
                .split_once("://")
                .unwrap_or_default()
                .0
                .to_ascii_lowercase();
            let known = transports
                .iter()
                .find(|known| known.transport.schemes().contains(&&*scheme));
            let feature = FEATURES.iter().find(|(name, _)| {
                let rest = scheme.strip_prefix(name);
                matches!(rest, Some("" | "s" | "+pubsub" | "s+pubsub"))
            });
            let transport = match (known, feature) {
                (None, Some((_, feature))) => section.key("url").reject(
                    "this program was built without the transport for this URL",
                    &bridge_config::feature_remedy(feature),
                ),
                _ => Some(known.unwrap_or(fallback)),
            };
            by_name.insert(name.clone(), sessions.len());
            let transport = transport.filter(|transport| section.check_keys(&transport.session));
            let fields: SessionChangeSection = transport
                .and_then(|_| section.parse_part())
                .unwrap_or_default();
            retired.extend(fields.retired.then(|| name.clone()));
            let id = fields
                .id
                .and_then(|id| section.at("id").name(&id))
                .unwrap_or_else(|| name.clone());
            if let Some(other) = by_id
                .insert(id.clone(), name.clone())
                .filter(|it| *it != name)
            {
                section.error(
                    format_args!("the sessions `{other}` and `{name}` have the same id"),
                    "give the new one an `id` that no session has had",
                );
            }
            let session = SessionSection {
                id,
                name,
                section,
                sources: Vec::new(),
                published_qos: None,
                two_way: false,
                is_mirrored: false,
            };
            sessions.push((transport, session));
        }
        Some(Self {
            section: section.clone(),
            transports,
            fallback,
            sessions,
            by_name,
            retired,
        })
    }

    /// The transport of a session; `None` if its fields are not known.
    pub(super) fn transport(&self, name: &str) -> Option<&'a TransportSchemas> {
        let index = Name::parse(name)
            .ok()
            .and_then(|name| self.by_name.get(&name));
        index.map_or(Some(self.fallback), |index| self.sessions.get(*index)?.0)
    }

    /// The transport of the session of a binding. If there is no such session, it is the transport
    /// that knows most of the binding's fields, so that these are not reported as unknown.
    pub(super) fn transport_of(&self, binding: &Cursor<'_>) -> Option<&'a TransportSchemas> {
        let name = binding.at("session").peek();
        if self.section.has(&name) {
            return self.transport(&name);
        }
        let known = |schemas: &&TransportSchemas| {
            schemas
                .binding
                .fields()
                .filter(|field| binding.has(field))
                .count()
        };
        // Of equal ones this takes the last, which is the fallback.
        self.transports.iter().max_by_key(known)
    }

    /// The id of each session, by its name.
    pub(super) fn ids(&self) -> BTreeMap<Name, Name> {
        self.sessions
            .iter()
            .map(|(_, it)| (it.name.clone(), it.id.clone()))
            .collect()
    }

    /// Whether the protocol of a session has No Local.
    pub(super) fn has_no_local(&self, name: &Name) -> bool {
        let known = self.transport(name.as_str());
        known.is_some_and(|known| known.transport.has_no_local())
    }

    pub(super) fn get_mut(&mut self, name: &Name) -> Option<&mut SessionSection<'a>> {
        Some(&mut self.sessions.get_mut(*self.by_name.get(name)?)?.1)
    }

    /// The session that `field` refers to. Errors in the session itself are not reported again.
    pub(super) fn resolve(&self, field: &Cursor<'_>, wanted: &str) -> Option<Name> {
        let name = Name::parse(wanted).ok();
        if name
            .as_ref()
            .is_some_and(|name| self.by_name.contains_key(name))
        {
            return name;
        }
        let known: Vec<&str> = self.section.keys().collect();
        let remedy = match did_you_mean(wanted, &known) {
            _ if known.contains(&wanted) => return None,
            Some(remedy) => remedy,
            None if known.is_empty() => "add it under `sessions`".to_owned(),
            None => format!(
                "the sessions are {}; or add it under `sessions`",
                listed(&known)
            ),
        };
        field.reject(
            format_args!("there is no session `{}`", field.shown()),
            &remedy,
        )
    }

    /// Warns about the sessions that no route uses.
    pub(super) fn warn_of_unused(&self) {
        // Of two sessions with one name, the routes use the last one.
        let named = self.by_name.values();
        for (transport, session) in named.filter_map(|index| self.sessions.get(*index)) {
            let roles = session.roles();
            if transport.is_some() && !roles.source && !roles.destination {
                let remedy = "remove it, or use it in a route";
                session.section.warn("no route uses this session", remedy);
            }
        }
    }

    /// Lets each transport read its sessions, and returns the valid ones.
    pub(super) fn read(&self, bridge: &BridgeContext<'_>) -> BTreeMap<Name, ConfiguredSession> {
        let read = |known: &TransportSchemas| {
            let sessions = self.sessions.iter();
            let own = sessions.filter(|(its, _)| its.is_some_and(|its| std::ptr::eq(its, known)));
            let own: Vec<_> = own.map(|(_, session)| session).collect();
            known.transport.read_sessions(&own, bridge)
        };
        self.transports.iter().flat_map(read).collect()
    }
}
