//! Turns fields into a [`Config`]: checks names, references, and rules between fields.

mod admin;
mod binding;
mod credentials;
mod envelope;
mod identity;
mod lease;
mod other;
mod place;
mod reach;
mod route;
mod session;
mod tls;
mod together;
mod url;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use bridge_core::Name;
use bridge_runtime::RouteSpec;
use bridge_trail::TrailRetention;
use bridge_transport::SessionConfig;
use bridge_transport_kit::{BatchSession, Roles, Session, Transport};

use super::fields;
use super::loops;
use super::nearest::nearest;
use super::problem::{Doubt, Problem};
use super::reader::{Found, Map, Reader, Text};
use super::report::Diagnostic;
use super::source::Source;
use super::transports::{self, Transports, UrlKind};
use super::yaml::Node;
use super::{AdminAccess, Config, Host, JournalOptions, Lease, Mode};

/// Returns the configuration that `root` describes, and every problem. The configuration is `None`
/// if there is an error.
///
/// Relative paths begin at `folder`, the folder of the file.
pub(super) fn config(
    root: &Node,
    source: &Source,
    folder: &Path,
    host: &dyn Host,
    transports: &Transports,
) -> (Option<Config>, Vec<Diagnostic>) {
    let mut reader = Reader::new(source, host, transports);
    let config = reader
        .root(root, &fields::ROOT)
        .and_then(|root| check_all(&mut reader, &root, folder));
    let problems = reader.into_problems();
    let usable = problems.iter().all(|p| p.problem.is_warning());
    (config.filter(|_| usable), problems)
}

fn check_all(reader: &mut Reader<'_>, root: &Map<'_>, folder: &Path) -> Option<Config> {
    let identity = reader.section(root, &fields::BRIDGE);
    let bridge_id = identity
        .as_ref()
        .and_then(|section| reader.text(section, &fields::BRIDGE_ID))
        .and_then(|id| name(reader, &id));
    let shared_queue = lease::shared_queue(reader, root, folder, identity.as_ref());
    let lease = if root.has(&fields::SHARED_STORE) {
        Ok(None)
    } else {
        lease::check(reader, root, folder, identity.as_ref(), bridge_id.as_ref())
    };
    let data_dir = reader.text(root, &fields::DATA_DIR).and_then(|dir| {
        if dir.value.value.is_empty() {
            reader.report(&dir.at, Problem::EmptyText);
            return None;
        }
        let path = folder.join(&dir.value.value);
        if path.is_file() {
            reader.report(&dir.at, Problem::NotAFolder(dir.value.shown.clone()));
        }
        Some(path)
    });
    let segment_size = reader
        .section_or_default(root, &fields::JOURNAL)
        .and_then(|journal| reader.size(&journal, &fields::SEGMENT_SIZE));
    let trail = trail(reader, root);
    let admin = reader
        .section(root, &fields::ADMIN)
        .and_then(|section| admin::check(reader, &section, folder));
    let monitor = monitor(reader, root);
    let drain_timeout = reader.duration(root, &fields::DRAIN_TIMEOUT);
    let threads = reader.count(root, &fields::THREADS);
    let log_level = reader.choice(root, &fields::LOG_LEVEL);

    let mut kinds = BTreeMap::new();
    let session_maps = reader.named_with(root, &fields::SESSIONS, |reader, name, map| {
        let kind = UrlKind::of(&reader.peek(map, &fields::URL), reader.transports);
        kinds.insert(name, kind);
        match kind {
            UrlKind::Mqtt => Some(fields::SESSION.fields.to_vec()),
            UrlKind::Other(transport, _) => {
                Some(transports::session_fields(transport.description()))
            }
            UrlKind::NotBuilt(feature) => {
                reader.report(&map.key(&fields::URL), Problem::NotBuilt(feature));
                None
            }
        }
    });
    let route_maps = reader.named(root, &fields::ROUTES);
    let sessions: Vec<session::Checked> = session_maps
        .iter()
        .filter(|(name, _)| matches!(kinds.get(name.as_str()), Some(UrlKind::Mqtt)))
        .filter_map(|(name, map)| session::check(reader, name, map, folder))
        .collect();
    let known = Sessions {
        kinds,
        names: Reader::names(root, &fields::SESSIONS),
        checked: sessions.iter().map(|s| &s.config).collect(),
    };
    let routes: Vec<route::Checked> = route_maps
        .iter()
        .filter_map(|(name, map)| route::check(reader, name, map, &known))
        .collect();

    // Which rules apply between sessions depends on how the routes use them.
    let uses = |pick: fn(&route::Checked) -> Vec<Name>| -> BTreeSet<Name> {
        routes.iter().flat_map(pick).collect()
    };
    let read = uses(|route| vec![route.spec.source.clone()]);
    let written = uses(|route| route.spec.bindings.iter().map(|b| b.sink.clone()).collect());
    let complete = routes.len() == Reader::names(root, &fields::ROUTES).len();
    let instance = identity
        .as_ref()
        .map(|section| reader.peek(section, &fields::INSTANCE_ID))
        .filter(|id| !id.is_empty());
    let instance = instance
        .or_else(|| reader.host.hostname().ok())
        .unwrap_or_else(|| reader.host.nonce().digits().to_owned());
    let batch_sessions: BTreeMap<_, _> = session_maps
        .iter()
        .filter_map(|(name, map)| {
            let roles = Roles {
                source: read.contains(name),
                destination: written.contains(name),
            };
            let around = other::SessionContext {
                bridge: bridge_id.as_ref(),
                instance: &instance,
                folder,
                roles,
            };
            Some((name.clone(), other::check(reader, name, map, &around)?))
        })
        .collect();
    together::identities(reader, &sessions, &read, &written);
    if complete {
        for (name, map) in &session_maps {
            if !read.contains(name) && !written.contains(name) {
                reader.report(&map.at, Problem::Doubt(Doubt::UnusedSession));
            }
        }
    }
    let specs: Vec<&RouteSpec> = routes.iter().map(|route| &route.spec).collect();
    together::protocols(reader, &sessions, &specs);
    let asked = routes.iter().filter_map(|route| {
        let at = route.no_local_at.as_ref()?;
        Some((&route.spec.source, at))
    });
    together::no_local(reader, &sessions, &written, asked);
    let shared = routes.iter().filter_map(|route| {
        let at = route.shared_at.as_ref()?;
        Some((&route.spec.source, at))
    });
    let known = shared.clone().map(|(source, _)| source).collect();
    together::shared(reader, &sessions, shared);
    together::one_id(reader, root, &sessions, &known);
    report_loops(reader, &sessions, &batch_sessions, &routes);
    together::exclusive(
        reader,
        root,
        &sessions,
        sessions.len() + batch_sessions.len() == session_maps.len(),
    );

    let shared_queue = shared_queue.ok()?;
    if shared_queue.is_some() && !root.has(&fields::ADMIN) {
        let doubt = Problem::Doubt(Doubt::SharedWithoutAdmin);
        reader.report(&root.key(&fields::SHARED_STORE), doubt);
    }
    let exclusive = sessions.iter().any(|s| s.mode == Mode::Exclusive);
    let lease = match (&shared_queue, &bridge_id) {
        (Some(queue), Some(name)) if exclusive => Some(Lease::beside(queue, name.clone())),
        _ => lease.ok()?,
    };
    let data_dir = data_dir?;
    let identities = sessions.iter().map(|session| {
        let name = &session.config.name;
        let both = read.contains(name) && written.contains(name);
        (name.clone(), session.identity(both))
    });
    let identities = identities.collect();
    let mut all: BTreeMap<Name, Arc<dyn Session>> = BTreeMap::new();
    for session::Checked { mut config, .. } in sessions {
        let filters = format!("{}.filters", config.name);
        config.filters_file = Some(data_dir.join("sessions").join(filters));
        all.insert(config.name.clone(), Arc::new(config));
    }
    for (name, session) in batch_sessions {
        all.insert(name, Arc::new(session));
    }
    Some(Config {
        log_level: log_level?.value,
        bridge_id: bridge_id?,
        data_dir,
        journal: JournalOptions {
            segment_size: segment_size?.value,
        },
        trail: trail?,
        identities,
        sessions: all,
        lease,
        shared_queue,
        routes: routes.into_iter().map(|route| route.spec).collect(),
        admin,
        monitor,
        drain_timeout: drain_timeout?.value,
        threads: usize::try_from(threads?.value).ok()?,
    })
}

/// How much of the trail is kept. The inner `None` means that the trail is off.
#[expect(
    clippy::option_option,
    reason = "the outer option is `None` if the section has an error"
)]
fn trail(reader: &mut Reader<'_>, root: &Map<'_>) -> Option<Option<TrailRetention>> {
    if Reader::is_off(root, &fields::TRAIL) {
        return Some(None);
    }
    let section = reader.section_or_default(root, &fields::TRAIL)?;
    let keep = reader.duration(&section, &fields::TRAIL_KEEP);
    let max_bytes = reader.size(&section, &fields::TRAIL_BYTES);
    Some(Some(TrailRetention {
        keep: keep?.value,
        max_bytes: max_bytes?.value,
    }))
}

/// Reads only the address of the monitor. Returns the problems of its section if it cannot be used.
pub(super) fn monitor_alone(
    root: &Node,
    source: &Source,
    host: &dyn Host,
) -> Result<Option<SocketAddr>, Vec<Diagnostic>> {
    alone(root, source, host, &fields::MONITOR, monitor)
}

/// Reads only how to reach the admin API. Returns the problems of its section if it cannot be used.
pub(super) fn admin_alone(
    root: &Node,
    source: &Source,
    folder: &Path,
    host: &dyn Host,
) -> Result<Option<AdminAccess>, Vec<Diagnostic>> {
    alone(root, source, host, &fields::ADMIN, |reader, root| {
        let section = reader.section(root, &fields::ADMIN)?;
        admin::access(reader, &section, folder)
    })
}

fn alone<T>(
    root: &Node,
    source: &Source,
    host: &dyn Host,
    field: &fields::Field,
    take: impl FnOnce(&mut Reader<'_>, &Map<'_>) -> Option<T>,
) -> Result<Option<T>, Vec<Diagnostic>> {
    let mut reader = Reader::new(source, host, &[]);
    let taken = reader
        .root(root, &fields::ROOT)
        .and_then(|root| take(&mut reader, &root));
    let mut problems = reader.into_problems();
    problems.retain(|problem| problem.path.split(['.', '[']).next() == Some(field.name));
    if taken.is_none() && !problems.is_empty() {
        Err(problems)
    } else {
        Ok(taken)
    }
}

fn monitor(reader: &mut Reader<'_>, root: &Map<'_>) -> Option<SocketAddr> {
    reader
        .section(root, &fields::MONITOR)
        .and_then(|section| reader.text(&section, &fields::LISTEN))
        .and_then(|listen| address(reader, &listen))
}

fn report_loops(
    reader: &mut Reader<'_>,
    sessions: &[session::Checked],
    others: &BTreeMap<Name, BatchSession>,
    routes: &[route::Checked],
) {
    let brokers: BTreeMap<Name, Vec<String>> = sessions
        .iter()
        .map(|s| (s.config.name.clone(), place::brokers(&s.config.brokers)))
        .chain(
            others
                .iter()
                .map(|(name, other)| (name.clone(), place::servers(&other.settings))),
        )
        .collect();
    let specs: Vec<_> = routes.iter().map(|route| &route.spec).collect();
    for found in loops::find(&specs, &brokers) {
        let place = routes
            .iter()
            .find(|route| route.spec.name == found.closes.route)
            .and_then(|route| route.binding_at(&found.closes.binding));
        if let Some(at) = place {
            reader.report(at, Problem::Loop(found.to_string()));
        }
    }
}

/// The sessions of the file: the names of all, and the MQTT sessions without errors.
struct Sessions<'a> {
    names: Vec<&'a str>,
    kinds: BTreeMap<&'a str, UrlKind>,
    checked: Vec<&'a SessionConfig>,
}

impl Sessions<'_> {
    /// Returns the name of the session that a route refers to. Errors in the session itself are
    /// already reported, and are not reported again here.
    fn resolve(&self, reader: &mut Reader<'_>, reference: &Found<Text>) -> Option<Name> {
        let wanted = reference.value.value.as_str();
        if self.names.contains(&wanted) {
            return Name::parse(wanted).ok();
        }
        let problem = Problem::NoSuchSession {
            name: reference.value.shown.clone(),
            nearest: nearest(wanted, self.names.iter().copied()).map(str::to_owned),
            known: self.names.iter().map(|&name| name.to_owned()).collect(),
        };
        reader.report(&reference.at, problem);
        None
    }

    /// The transport of a session; `None` for MQTT.
    fn transport(&self, name: &Name) -> Option<&'static dyn Transport> {
        match self.kinds.get(name.as_str())? {
            UrlKind::Other(transport, _) => Some(*transport),
            UrlKind::Mqtt | UrlKind::NotBuilt(_) => None,
        }
    }

    fn get(&self, name: &Name) -> Option<&SessionConfig> {
        self.checked.iter().find(|s| s.name == *name).copied()
    }
}

fn name(reader: &mut Reader<'_>, text: &Found<Text>) -> Option<Name> {
    match Name::parse(&text.value.value) {
        Ok(name) => Some(name),
        Err(error) => {
            reader.report(&text.at, Problem::name(&text.value.shown, error));
            None
        }
    }
}

fn address(reader: &mut Reader<'_>, text: &Found<Text>) -> Option<SocketAddr> {
    let address = text.value.value.parse().ok();
    if address.is_none() {
        reader.report(&text.at, Problem::Listen(text.value.shown.clone()));
    }
    address
}
