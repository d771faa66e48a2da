//! The difference between two configurations. `mqtt-bridge plan` shows it, and a reload applies it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use bridge_core::{BindingKey, Name, StateStore, StoreError};
use bridge_dlq_admin::{PlannedBinding, PlannedSession, ReloadPlan};
use bridge_runtime::{AppliedBinding, AppliedConfig, BindingSpec, OnRemoved, RouteSpec};
use bridge_transport_kit::Side;

use crate::applied;
use crate::config::Config;
use crate::handover::{PlannedHandover, planned_at_start};
use crate::sessions::{keeps, roles, wanted};

/// The name of the fields that a transport adds to a binding.
const TRANSPORT_SETTINGS: &str = "settings of its transport";

/// All differences between two configurations.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ConfigDiff {
    /// Changed fields that need a restart. If there are any, a reload changes nothing.
    pub restart: Vec<&'static str>,
    /// Changed fields outside of sessions and routes that a reload applies.
    pub(crate) settings: Vec<&'static str>,
    pub(crate) sessions: BTreeMap<Name, SessionChange>,
    pub(crate) bindings: BTreeMap<BindingKey, BindingChange>,
    handovers: BTreeSet<PlannedHandover>,
}

/// What a reload does with a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SessionChange {
    Connects,
    Reconnects,
    /// It reconnects, and reads as another consumer group.
    ChangesGroup,
    Closes,
    /// It keeps its connection, and changes its subscriptions.
    Subscribes,
}

/// What a reload does with a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BindingChange {
    Added,
    /// The changed fields of the binding or of its route.
    Changed(Vec<&'static str>),
    /// It takes over the queue of this binding.
    Renamed(BindingKey),
    /// Its `renamed_from` names a binding that the record does not know.
    RenamedFromUnknown(BindingKey),
    Removed(OnRemoved),
}

impl SessionChange {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Connects => "connects",
            Self::Reconnects | Self::ChangesGroup => "reconnects",
            Self::Closes => "closes",
            Self::Subscribes => "subscribes",
        }
    }
}

impl BindingChange {
    pub(crate) const fn as_str(&self) -> &'static str {
        match self {
            Self::Added => "added",
            Self::Changed(_) => "changed",
            Self::Renamed(_) | Self::RenamedFromUnknown(_) => "renamed",
            Self::Removed(_) => "removed",
        }
    }

    /// What happens to the waiting messages of a removed binding, as a value of `on_removed` in the
    /// configuration.
    const fn on_removed(&self) -> Option<&'static str> {
        match self {
            Self::Removed(OnRemoved::Keep) => Some("keep"),
            Self::Removed(OnRemoved::Drain) => Some("drain"),
            Self::Removed(OnRemoved::DeadLetter) => Some("dead_letter"),
            _ => None,
        }
    }
}

impl ConfigDiff {
    /// What changes from `old` to `new`.
    pub fn between(old: &Config, new: &Config) -> Self {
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
            ("journal", old.journal != new.journal),
            ("trail", old.trail != new.trail || old.audit != new.audit),
            ("admin", listener(old) != listener(new)),
            (
                "lease",
                // A shared queue has its own lease.
                old.lease != new.lease && old.shared_queue() == new.shared_queue(),
            ),
            ("monitor", old.monitor != new.monitor),
            ("threads", old.threads != new.threads),
        ];
        let settings = [
            (
                "admin.tokens",
                admins.is_some_and(|(old, new)| old.tokens != new.tokens),
            ),
            ("drain_timeout", old.drain_timeout != new.drain_timeout),
            ("reload", old.reload != new.reload),
            ("log_level", old.log_level != new.log_level),
        ];
        Self {
            restart: changed(&restart),
            settings: changed(&settings),
            sessions: sessions(old, new),
            bindings: bindings(old, new),
            handovers: PlannedHandover::between(old, new),
        }
    }

    /// What a start with `new` changes: from the file `old`, and from the record `applied`. The record
    /// knows less about each binding than a file, but it is what the bridge has last run.
    pub fn since(applied: &AppliedConfig, old: &Config, new: &Config) -> Self {
        let difference = Self::between(old, new);
        if applied.bindings.is_empty() {
            let applied = applied.reconcile(&applied::wanted(old), &|_| false);
            return difference.with_renames(&applied, new);
        }
        difference.with_record(applied, new)
    }

    /// Adds the handovers that a start with `new` begins or continues, according to the record in `state`.
    ///
    /// # Errors
    /// The store has failed or has not answered.
    pub async fn with_recorded_sessions(
        mut self,
        state: &Arc<dyn StateStore>,
        applied: &AppliedConfig,
        new: &Config,
    ) -> Result<Self, StoreError> {
        let planned = planned_at_start(state, applied, new).await?;
        self.handovers.extend(planned);
        Ok(self)
    }

    fn with_record(mut self, applied: &AppliedConfig, new: &Config) -> Self {
        let wanted = applied::wanted(new);
        for name in applied.sessions.keys().chain(wanted.sessions.keys()) {
            let change = match (applied.sessions.get(name), wanted.sessions.get(name)) {
                (None, _) => SessionChange::Connects,
                (_, None) => SessionChange::Closes,
                (old, new) if old != new => SessionChange::Reconnects,
                _ if filters(applied, name) != filters(&wanted, name) => SessionChange::Subscribes,
                _ => continue,
            };
            if let Ok(name) = Name::parse(name) {
                self.sessions.entry(name).or_insert(change);
            }
        }
        for key in applied.bindings.keys().chain(wanted.bindings.keys()) {
            let old = applied.bindings.get(key).filter(|old| !old.is_removed);
            let change = match (old, wanted.bindings.get(key)) {
                (Some(old), Some(new)) => BindingChange::Changed(recorded_fields(old, new)),
                (Some(old), None) => BindingChange::Removed(old.on_removed()),
                (None, Some(_)) => BindingChange::Added,
                (None, None) => continue,
            };
            if let (Ok(key), false) = (key.parse(), change == BindingChange::Changed(Vec::new())) {
                self.bindings.entry(key).or_insert(change);
            }
        }
        self.with_renames(applied, new)
    }

    /// Shows each binding that takes over a queue as renamed, and not as added or removed. A removed
    /// binding whose topics others take is shown as drained.
    pub(crate) fn with_renames(mut self, applied: &AppliedConfig, new: &Config) -> Self {
        let wanted = applied::wanted(new);
        let next = applied.reconcile(&wanted, &|_| false);
        for (key, change) in &mut self.bindings {
            let recorded = next.bindings.get(&key.to_string());
            if let BindingChange::Removed(then) = change
                && recorded.is_some_and(AppliedBinding::is_superseded)
            {
                *then = OnRemoved::Drain;
            }
        }
        for (old, new) in applied.renames(&wanted) {
            let (Ok(former), Ok(key)) = (old.parse(), new.parse()) else {
                continue;
            };
            if applied.knows(&old) {
                self.bindings.remove(&former);
                self.bindings.insert(key, BindingChange::Renamed(former));
            } else if !matches!(self.bindings.get(&key), Some(BindingChange::Renamed(_))) {
                self.bindings
                    .insert(key, BindingChange::RenamedFromUnknown(former));
            }
        }
        self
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
                // A handover says whether the client id or the URL has changed.
                self.handovers.retain(|it| it.from != name && it.to != name);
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
                let change = self.bindings.entry(key);
                if let BindingChange::Changed(fields) =
                    change.or_insert(BindingChange::Changed(Vec::new()))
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

    /// Whether nothing changes.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The differences as text and as fields for programs. `waiting` returns how many messages wait
    /// at a binding.
    pub fn planned(&self, waiting: &dyn Fn(&BindingKey) -> u64) -> ReloadPlan {
        let waiting = |key: &BindingKey| match self.bindings.get(key) {
            // After the reload, both names stand for the same messages.
            Some(BindingChange::Renamed(former) | BindingChange::RenamedFromUnknown(former)) => {
                waiting(former)
            }
            _ => waiting(key),
        };
        let settings = self.settings.iter();
        let settings = settings.map(|field| format!("{field}: changes"));
        let sessions = self.sessions.iter();
        let sessions = sessions.map(|(name, change)| format!("session {name}: {change}"));
        let handovers = self.handovers.iter().filter(|it| {
            it.from != it.to || self.sessions.get(&it.from) != Some(&SessionChange::ChangesGroup)
        });
        let sessions = sessions.chain(handovers.map(ToString::to_string));
        let bindings = self.bindings.iter().map(|(key, change)| {
            let waits = match waiting(key) {
                0 => String::new(),
                1 => " (1 message waits)".to_owned(),
                count => format!(" ({count} messages wait)"),
            };
            format!("binding {key}: {change}{waits}")
        });
        let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        ReloadPlan {
            restart: texts(&self.restart),
            unchecked: Vec::new(),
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
                .iter()
                .map(|(key, change)| PlannedBinding {
                    route: key.route.to_string(),
                    binding: key.binding.to_string(),
                    change: change.as_str().to_owned(),
                    fields: match change {
                        BindingChange::Changed(fields) => texts(fields),
                        _ => Vec::new(),
                    },
                    renamed_from: match change {
                        BindingChange::Renamed(former)
                        | BindingChange::RenamedFromUnknown(former) => Some(former.to_string()),
                        _ => None,
                    },
                    on_removed: change.on_removed().map(str::to_owned),
                    waiting: waiting(key),
                })
                .collect(),
        }
    }
}

impl fmt::Display for SessionChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Connects => "is new and connects",
            Self::Reconnects => "reconnects",
            Self::ChangesGroup => "reconnects as another consumer group; a new group begins at `start`, so it repeats or skips messages",
            Self::Closes => "is no longer used and disconnects",
            Self::Subscribes => "stays connected and changes its subscriptions",
        })
    }
}

impl fmt::Display for BindingChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Added => "is new",
            Self::Changed(fields) => return write!(f, "changes ({})", fields.join(", ")),
            Self::RenamedFromUnknown(former) => return write!(f, "names {former} in renamed_from, but no such binding is recorded; check the name"),
            Self::Renamed(former) => return write!(f, "takes over the queue of {former}"),
            Self::Removed(OnRemoved::Keep) => {
                "is removed; its waiting messages stay on disk until it is added again"
            }
            Self::Removed(OnRemoved::Drain) => "is removed; its waiting messages are still sent",
            Self::Removed(OnRemoved::DeadLetter) => {
                "is removed; its waiting messages become dead letters"
            }
        })
    }
}

fn changed(fields: &[(&'static str, bool)]) -> Vec<&'static str> {
    let changed = fields.iter().filter(|(_, changed)| *changed);
    changed.map(|(field, _)| *field).collect()
}

/// The topic filters of the routes that read from a session.
fn filters<'a>(applied: &'a AppliedConfig, session: &str) -> BTreeSet<&'a String> {
    let bindings = applied.bindings.values();
    let bindings = bindings.filter(|it| !it.is_removed && it.source == session);
    bindings.flat_map(|binding| &binding.filters).collect()
}

fn recorded_fields(old: &AppliedBinding, new: &AppliedBinding) -> Vec<&'static str> {
    changed(&[
        ("from.session", old.source != new.source),
        ("from.topics", old.filters != new.filters),
        ("from.except", old.except != new.except),
        ("session", old.destination != new.destination),
        ("topic", old.topic != new.topic),
        ("on_removed", old.on_removed() != new.on_removed()),
    ])
}

fn is_used(config: &Config, session: &Name) -> bool {
    let roles = roles(config, session);
    roles.source || roles.destination
}

fn sessions(old: &Config, new: &Config) -> BTreeMap<Name, SessionChange> {
    let names: BTreeSet<&Name> = old.sessions.keys().chain(new.sessions.keys()).collect();
    let change = |name: &Name| {
        if keeps(old, new, name, Side::Reader) && keeps(old, new, name, Side::Writer) {
            return subscriptions(old, new, name);
        }
        let group = |config: &Config| {
            let roles = Some(roles(config, name)).filter(|roles| roles.source)?;
            config.sessions.get(name)?.info(roles).group
        };
        Some(match group(old).zip(group(new)) {
            _ if !is_used(old, name) => SessionChange::Connects,
            _ if !is_used(new, name) => SessionChange::Closes,
            Some((old, new)) if old != new => SessionChange::ChangesGroup,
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
    let [old, new] = [old, new].map(|config| wanted(config.routes.iter(), name).subscriptions);
    let changes = old.len() != new.len() || old.iter().any(|asked| !new.contains(asked));
    changes.then_some(SessionChange::Subscribes)
}

/// A binding, and its route without the bindings.
type WithRoute<'a> = (&'a BindingSpec, RouteSpec);

fn by_key(config: &Config) -> BTreeMap<BindingKey, WithRoute<'_>> {
    let routes = config.routes.iter().flat_map(|route| {
        let alone = RouteSpec {
            bindings: Vec::new(),
            ..route.clone()
        };
        route.bindings.iter().map(move |spec| {
            let key = BindingKey::new(route.name.clone(), spec.name.clone());
            (key, (spec, alone.clone()))
        })
    });
    routes.collect()
}

/// The names of the fields that differ. Without `..` in the patterns, no new field can be forgotten
/// here.
fn fields((old, old_route): &WithRoute<'_>, (new, new_route): &WithRoute<'_>) -> Vec<&'static str> {
    let RouteSpec {
        name: _,
        source,
        subscriptions,
        except,
        unpack,
        retained_replays,
        mode,
        expect_every,
        trail_key,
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
        on_removed,
        catch_up,
        max_hops,
        envelope,
        response_topics,
        steps,
    } = old;
    changed(&[
        ("from.session", *source != new_route.source),
        ("from.topics", *subscriptions != new_route.subscriptions),
        ("from.except", *except != new_route.except),
        ("from.unpack", *unpack != new_route.unpack),
        (
            "from.retained_replays",
            *retained_replays != new_route.retained_replays,
        ),
        ("delivery", *mode != new_route.mode),
        ("expect_every", *expect_every != new_route.expect_every),
        ("trail_key", *trail_key != new_route.trail_key),
        (
            "steps",
            *route_steps != new_route.steps || *steps != new.steps,
        ),
        ("session", *sink != new.sink),
        ("topic", *topic != new.topic),
        ("qos", *qos != new.qos),
        ("retain", *retain != new.retain),
        ("max_in_flight", *max_in_flight != new.max_in_flight),
        ("queue", *queue != new.queue),
        ("deferred", *deferral != new.deferral),
        ("dead_letters", *dead_letters != new.dead_letters),
        ("on_expired", *on_expired != new.on_expired),
        ("on_removed", *on_removed != new.on_removed),
        ("catch_up", *catch_up != new.catch_up),
        ("max_hops", *max_hops != new.max_hops),
        ("max_attempts", *max_attempts != new.max_attempts),
        ("response topics", *response_topics != new.response_topics),
        ("id_header", envelope.id_header != new.envelope.id_header),
        ("order_by", envelope.order_by != new.envelope.order_by),
        ("batch", envelope.batch != new.envelope.batch),
        ("headers", envelope.headers != new.envelope.headers),
        (
            TRANSPORT_SETTINGS,
            envelope.parameters != new.envelope.parameters,
        ),
    ])
}

fn bindings(old: &Config, new: &Config) -> BTreeMap<BindingKey, BindingChange> {
    let (before, after) = (by_key(old), by_key(new));
    let removed = before.iter().filter(|(key, _)| !after.contains_key(*key));
    let removed =
        removed.map(|(key, (spec, _))| (key.clone(), BindingChange::Removed(spec.on_removed)));
    let others = after.iter().filter_map(|(key, now)| {
        let change = match before.get(key) {
            None => BindingChange::Added,
            Some(known) if known != now => BindingChange::Changed(fields(known, now)),
            Some(_) => return None,
        };
        Some((key.clone(), change))
    });
    removed.chain(others).collect()
}
