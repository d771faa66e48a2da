//! The difference between two configurations. `mqtt-bridge plan` shows it, and a reload applies it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bridge_core::{BindingKey, Name, Subscription};
use bridge_dlq_admin::{PlannedBinding, PlannedSession, ReloadPlan};
use bridge_runtime::{BindingSpec, RouteSpec};
use bridge_transport::SessionConfig;
use bridge_transport_kit::Side;

use crate::config::{Config, RoutedBinding};
use crate::sessions::{keeps, roles, wanted};

/// The name of the fields that a transport adds to a binding.
const TRANSPORT_SETTINGS: &str = "settings of its transport";

/// All differences between two configurations.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct ConfigDiff {
    /// Changed fields that need a restart. If there are any, a reload changes nothing.
    restart: Vec<&'static str>,
    /// Changed fields outside of sessions and routes that a reload applies.
    settings: Vec<&'static str>,
    sessions: BTreeMap<Name, SessionChange>,
    /// By the keys of their queues, each with its name.
    bindings: BTreeMap<BindingKey, (BindingKey, BindingChange)>,
    /// The sessions whose secrets count as changed.
    assumed: BTreeSet<Name>,
}

/// What a reload does with a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SessionChange {
    Connects,
    Reconnects,
    /// It reconnects, and reads as another consumer group.
    ChangesGroup,
    /// It reconnects, and leaves a persistent session at the broker.
    ChangesClientId,
    Closes,
    /// It keeps its connection, and changes its subscriptions.
    Subscribes,
    /// The same, and no route takes some of its topics any more.
    Unsubscribes,
}

/// What a reload does with a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
enum BindingChange {
    Added,
    /// The changed fields of the binding or of its route.
    Changed(Vec<&'static str>),
    Removed,
}

impl SessionChange {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Connects => "connects",
            Self::Reconnects | Self::ChangesGroup | Self::ChangesClientId => "reconnects",
            Self::Closes => "closes",
            Self::Subscribes | Self::Unsubscribes => "subscribes",
        }
    }
}

impl BindingChange {
    const fn as_str(&self) -> &'static str {
        match self {
            Self::Added => "added",
            Self::Changed(_) => "changed",
            Self::Removed => "removed",
        }
    }
}

impl ConfigDiff {
    /// What changes from `old` to `new`.
    pub(crate) fn between(old: &Config, new: &Config) -> Self {
        let listener = |config: &Config| {
            let admin = config.admin.as_ref();
            admin.map(|admin| (admin.listen, admin.tls.clone()))
        };
        let admins = old.admin.as_ref().zip(new.admin.as_ref());
        let restart = [
            ("bridge.id", old.bridge_id != new.bridge_id),
            ("data_dir", old.data_dir != new.data_dir),
            ("limits", old.limits != new.limits),
            ("store", old.store != new.store),
            ("trail", old.trail != new.trail || old.audit != new.audit),
            ("archive", old.archive != new.archive),
            ("admin", listener(old) != listener(new)),
            (
                "lease",
                // A shared queue has its own lease.
                old.lease != new.lease && old.shared_queue() == new.shared_queue(),
            ),
            ("monitor", old.monitor != new.monitor),
            ("threads", old.threads != new.threads),
            ("connections", changes_connections(old, new)),
        ];
        let settings = [
            (
                "admin.tokens",
                admins.is_some_and(|(old, new)| old.tokens != new.tokens),
            ),
            ("drain_timeout", old.drain_timeout != new.drain_timeout),
            ("reload", old.reload != new.reload),
            ("tables", old.tables.content != new.tables.content),
            ("removed", old.removed != new.removed),
            ("log_level", old.log_level != new.log_level),
        ];
        Self {
            restart: changed(&restart),
            settings: changed(&settings),
            sessions: sessions(old, new),
            bindings: bindings(old, new),
            assumed: BTreeSet::new(),
        }
    }

    /// Like [`Self::between`], but a secret that no longer comes from its variable or its file counts
    /// as changed. Otherwise "nothing changes" would confirm a guess of the secret.
    pub(crate) fn without_guesses(old: &Config, new: &Config) -> Self {
        let mut difference = Self::between(old, new);
        for field in old.references.missing_in(&new.references) {
            difference.assume_changed(field, [old, new]);
        }
        difference
    }

    /// The result is the same whether the value of `field` has changed or not.
    fn assume_changed(&mut self, field: &str, configs: [&Config; 2]) -> Option<()> {
        let add = |fields: &mut Vec<&'static str>, field| {
            fields.push(field);
            fields.sort_unstable();
            fields.dedup();
        };
        match *field.split('.').collect::<Vec<_>>() {
            ["sessions", name, ..] => {
                let name = Name::parse(name).ok()?;
                self.assumed.insert(name.clone());
                let is_kept = configs.iter().all(|config| is_used(config, &name));
                if is_kept && self.sessions.get(&name) != Some(&SessionChange::ChangesGroup) {
                    self.sessions.insert(name, SessionChange::Reconnects);
                }
            }
            ["routes", route, "bindings", binding, field, ..] => {
                let key = BindingKey::new(Name::parse(route).ok()?, Name::parse(binding).ok()?);
                // The other fields of a binding are no secrets.
                let name = match field {
                    "headers" => "headers",
                    "path" => "topic",
                    "query" => TRANSPORT_SETTINGS,
                    _ => return None,
                };
                let binding = configs[0].bindings().find(|it| it.name == key)?;
                let change = self.bindings.entry(binding.spec.queue_key.clone());
                if let (_, BindingChange::Changed(fields)) =
                    change.or_insert((key, BindingChange::Changed(Vec::new())))
                {
                    add(fields, name);
                }
            }
            ["admin", field, ..] if field.contains("token") => {
                add(&mut self.settings, "admin.tokens");
            }
            ["lease", ..] => add(&mut self.restart, "lease"),
            ["store", ..] => add(&mut self.restart, "store"),
            _ => {}
        }
        Some(())
    }

    /// Whether the messages of a queue may go to another place, from the binding `old` to `new`.
    pub(crate) fn redirects(
        &self,
        configs: [&Config; 2],
        old: &BindingSpec,
        new: &BindingSpec,
    ) -> bool {
        let sessions = configs[0]
            .sessions
            .get(&old.sink)
            .zip(configs[1].sessions.get(&new.sink));
        let is_address = |field: &&str| ["topic", "headers", TRANSPORT_SETTINGS].contains(field);
        self.assumed.contains(&old.sink)
            || !sessions.is_some_and(|(old, new)| old.has_same_recipient(&**new))
            || matches!(self.bindings.get(&old.queue_key), Some((_, BindingChange::Changed(fields))) if fields.iter().any(is_address))
    }

    /// The differences as text and as fields for programs, without what they mean for messages.
    pub(crate) fn planned(&self) -> ReloadPlan {
        let settings = self.settings.iter();
        let settings = settings.map(|field| format!("{field}: changes"));
        let sessions = self.sessions.iter();
        let sessions = sessions.map(|(name, change)| format!("session {name}: {change}"));
        let bindings = self
            .bindings
            .values()
            .map(|(key, change)| format!("binding {key}: {change}"));
        let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        ReloadPlan {
            restart: texts(&self.restart),
            changes: settings.chain(sessions).chain(bindings).collect(),
            sessions: self
                .sessions
                .iter()
                .map(|(name, change)| PlannedSession {
                    session: name.to_string(),
                    change: change.as_str().to_owned(),
                })
                .collect(),
            bindings: self
                .bindings
                .values()
                .map(|(key, change)| PlannedBinding {
                    route: key.route.to_string(),
                    binding: key.binding.to_string(),
                    change: change.as_str().to_owned(),
                    fields: match change {
                        BindingChange::Changed(fields) => texts(fields),
                        _ => Vec::new(),
                    },
                })
                .collect(),
            ..ReloadPlan::default()
        }
    }
}

impl fmt::Display for SessionChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Connects => "is new and connects",
            Self::Reconnects => "reconnects",
            Self::ChangesGroup => "reconnects as another consumer group; a new group begins at `start`, so it repeats or skips messages",
            Self::ChangesClientId => "reconnects with another client id, and leaves the messages of the old one at the broker; `from.moved_from` would fetch them",
            Self::Closes => "is no longer used and disconnects",
            Self::Unsubscribes => "stays connected and changes its subscriptions; a route that is retired or has `moved_from` still gets the messages that wait at the broker, but those for any other removed filter become dead letters",
            Self::Subscribes => "stays connected and changes its subscriptions",
        })
    }
}

impl fmt::Display for BindingChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Added => "is new",
            Self::Changed(fields) => return write!(f, "changes ({})", fields.join(", ")),
            Self::Removed => "is removed",
        })
    }
}

fn changed(fields: &[(&'static str, bool)]) -> Vec<&'static str> {
    let changed = fields.iter().filter(|(_, changed)| *changed);
    changed.map(|(field, _)| *field).collect()
}

fn is_used(config: &Config, session: &Name) -> bool {
    let roles = roles(config, session);
    roles.source || roles.destination
}

/// The name of the used session that has this id.
fn with_id<'a>(config: &'a Config, id: &Name) -> Option<&'a Name> {
    config
        .sessions
        .keys()
        .find(|name| config.session_id(name) == id && is_used(config, name))
}

/// Whether a session stays in use, and gets another number of connections.
fn changes_connections(old: &Config, new: &Config) -> bool {
    let count = |config: &Config, id: &Name| {
        let session = config.sessions.get(with_id(config, id)?)?;
        Some(session.downcast_ref::<SessionConfig>()?.connections)
    };
    let mut ids = old.sessions.keys().map(|name| old.session_id(name));
    ids.any(|id| (count(old, id).zip(count(new, id))).is_some_and(|(old, new)| old != new))
}

fn sessions(old: &Config, new: &Config) -> BTreeMap<Name, SessionChange> {
    let names: BTreeSet<&Name> = old.sessions.keys().chain(new.sessions.keys()).collect();
    let change = |name: &Name| {
        if keeps(old, new, name, Side::Reader) && keeps(old, new, name, Side::Writer) {
            return subscriptions(old, new, name);
        }
        // A renamed session is shown once, with its new name.
        if !is_used(new, name) {
            return with_id(new, old.session_id(name))
                .is_none()
                .then_some(SessionChange::Closes);
        }
        let Some(former) =
            with_id(old, new.session_id(name)).or(Some(name).filter(|it| is_used(old, it)))
        else {
            return Some(SessionChange::Connects);
        };
        let reader = |config: &Config, name| {
            let roles = Some(roles(config, name)).filter(|roles| roles.source)?;
            Some(config.sessions.get(name)?.info(roles))
        };
        Some(match reader(old, former).zip(reader(new, name)) {
            Some((old, new)) if old.session_expiry.is_some() && old.reader_id != new.reader_id => {
                SessionChange::ChangesClientId
            }
            Some((old, new)) if old.group != new.group => SessionChange::ChangesGroup,
            _ => SessionChange::Reconnects,
        })
    };
    let changes = names.into_iter();
    changes
        .filter_map(|name| Some((name.clone(), change(name)?)))
        .collect()
}

/// `Subscribes` if the subscriptions of the session change. Called only if its connection stays.
fn subscriptions(old: &Config, new: &Config, name: &Name) -> Option<SessionChange> {
    let [old, new] = [old, new].map(|config| wanted(config, name).subscriptions);
    let changes = old.len() != new.len() || old.iter().any(|asked| !new.contains(asked));
    let is_kept = |asked: &Subscription| new.iter().any(|it| it.filter.covers(&asked.filter));
    changes.then(|| {
        if old.iter().all(is_kept) {
            SessionChange::Subscribes
        } else {
            SessionChange::Unsubscribes
        }
    })
}

/// The names of the fields that differ. Without `..` in the patterns, no new field can be forgotten
/// here.
fn fields(old: &RoutedBinding<'_>, new: &RoutedBinding<'_>) -> Vec<&'static str> {
    let is_renamed = old.name != new.name;
    // A template may contain the name of the route.
    let is_in_topic =
        old.route.name != new.route.name && new.spec.topic.as_str().contains("{route");
    let (old_route, old, new_route, new) = (old.route, old.spec, new.route, new.spec);
    let RouteSpec {
        name: _,
        source,
        moved_from,
        retired: route_retired,
        subscriptions,
        except,
        unpack,
        retained_replays,
        ordered_by,
        mode,
        expect_every,
        trail_key,
        archive,
        source_id: _,
        steps: route_steps,
        bindings: _,
    } = old_route;
    let BindingSpec {
        name: _,
        sink,
        topic,
        qos,
        retain,
        max_in_flight,
        queue,
        deferral,
        dead_letters,
        max_attempts,
        on_expired,
        queue_key: _,
        retired,
        catch_up,
        max_hops,
        envelope,
        response_topics,
        steps,
    } = old;
    changed(&[
        ("name", is_renamed),
        (
            "retired",
            *route_retired != new_route.retired || *retired != new.retired,
        ),
        ("from.moved_from", *moved_from != new_route.moved_from),
        ("from.session", *source != new_route.source),
        ("from.topics", *subscriptions != new_route.subscriptions),
        ("from.except", *except != new_route.except),
        ("from.unpack", *unpack != new_route.unpack),
        (
            "from.retained_replays",
            *retained_replays != new_route.retained_replays,
        ),
        ("ordered_by", *ordered_by != new_route.ordered_by),
        ("delivery", *mode != new_route.mode),
        ("expect_every", *expect_every != new_route.expect_every),
        ("archive", *archive != new_route.archive),
        ("trail_key", *trail_key != new_route.trail_key),
        (
            "steps",
            *route_steps != new_route.steps || *steps != new.steps,
        ),
        ("session", *sink != new.sink),
        ("topic", *topic != new.topic || is_in_topic),
        ("qos", *qos != new.qos),
        ("retain", *retain != new.retain),
        ("max_in_flight", *max_in_flight != new.max_in_flight),
        ("queue", *queue != new.queue),
        ("deferred", *deferral != new.deferral),
        ("dead_letters", *dead_letters != new.dead_letters),
        ("on_expired", *on_expired != new.on_expired),
        ("catch_up", *catch_up != new.catch_up),
        ("max_hops", *max_hops != new.max_hops),
        ("max_attempts", *max_attempts != new.max_attempts),
        ("response topics", *response_topics != new.response_topics),
        ("id_header", envelope.id_header != new.envelope.id_header),
        (
            "mqtt_header",
            envelope.mqtt_header != new.envelope.mqtt_header,
        ),
        ("order_by", envelope.order_by != new.envelope.order_by),
        ("batch", envelope.batch != new.envelope.batch),
        ("headers", envelope.headers != new.envelope.headers),
        (
            "forward_headers",
            envelope.forward_headers != new.envelope.forward_headers,
        ),
        (
            TRANSPORT_SETTINGS,
            envelope.settings != new.envelope.settings
                || envelope.parameters != new.envelope.parameters,
        ),
    ])
}

fn bindings(old: &Config, new: &Config) -> BTreeMap<BindingKey, (BindingKey, BindingChange)> {
    let (before, after) = (old.queues(), new.queues());
    let changes = before.keys().chain(after.keys()).filter_map(|queue| {
        let (binding, change) = match (before.get(queue), after.get(queue)) {
            (Some(old), Some(new)) => (
                new,
                BindingChange::Changed(Some(fields(old, new)).filter(|it| !it.is_empty())?),
            ),
            (None, new) => (new?, BindingChange::Added),
            (old, None) => (old?, BindingChange::Removed),
        };
        Some(((*queue).clone(), (binding.name.clone(), change)))
    });
    changes.collect()
}
