//! Records the client ids for which brokers keep subscriptions, and reports those that the file no
//! longer has, and those whose replica is away. The bridge connects with a client id from this record
//! only if it is that of an [absent member](absent) of its group (I33).

mod absent;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{
    BoxFuture, Clock, Document, DocumentFault, Name, Permit, StateStore, StoreError, Timestamp,
    TopicFilter,
};
use bridge_runtime::{ConditionType, Symptom};
use bridge_transport_kit::Roles;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

pub(crate) use self::absent::AbsentMember;
use self::absent::DrainProgress;
use crate::cluster::lease::{term, term_changed};
use crate::config::Config;
use crate::sessions::{Sessions, roles};

static DOCUMENT: Document<Vec<RecordedClient>> = Document::json("client-ids.json", 1);
/// How long a call to the store may take, and the time until the next one.
const INTERVAL: Duration = Duration::from_secs(5);
/// The time until a failed call is repeated. New filters wait for it: see [`AfterClientIds`].
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// In a shared record, a replica has this long to say that it uses a client id. Then it is away.
const CLAIM_TIME: Duration = Duration::from_secs(15);

/// Keeps the record up to date while [`Self::run`] is awaited.
#[derive(Debug)]
pub(crate) struct ClientIdRecorder {
    state: Arc<dyn StateStore>,
    lease_state: Option<Arc<dyn StateStore>>,
    permit: Option<Arc<dyn Permit>>,
    input: watch::Sender<RecorderInput>,
    symptoms: watch::Sender<Vec<Symptom>>,
    /// Notified after each successful update of the record.
    saved: Notify,
    /// The entries of the latest update, each with the time since which this replica has seen it unchanged.
    seen: Mutex<Vec<(RecordedClient, Instant)>>,
    is_behind: Arc<AtomicBool>,
}

/// A shared store as a reader sees it: it takes no write while the record of client ids is behind.
/// A reader records each filter before it subscribes, so its client id is then recorded too.
#[derive(Debug)]
pub(crate) struct AfterClientIds {
    pub(crate) store: Arc<dyn StateStore>,
    /// See [`Sessions::client_ids_are_behind`].
    pub(crate) is_behind: Arc<AtomicBool>,
}

#[derive(Debug, Clone)]
struct RecorderInput {
    config: Arc<Config>,
    /// The changes that the record may not have yet: client ids, and whether they have subscriptions.
    unsaved: Vec<(RecordedClient, bool)>,
    /// The clients that this replica has drained with `config`, each with the term of the lease.
    drained: Vec<(RecordedClient, u64)>,
}

/// The session of a source at its broker.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct RecordedClient {
    bridge: String,
    /// The id of the session.
    session: String,
    client_id: String,
    base_client_id: String,
    servers: Vec<String>,
    /// How long the broker keeps the session; `None` if it is ephemeral.
    expiry: Option<Duration>,
    is_exclusive: bool,
    /// Since when no replica is known to use it, in milliseconds since 1970.
    unused_since: Option<u64>,
    /// The topic filters, if the client is a member of a `$share` group with a shared queue.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    filters: BTreeSet<String>,
    /// Set when another member has begun to drain the session.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    drain: Option<DrainProgress>,
}

// === impl ClientIdRecorder ===

impl ClientIdRecorder {
    pub(crate) fn new(config: &Config, sessions: &Sessions) -> Self {
        Self {
            state: sessions.state.clone(),
            lease_state: sessions.lease_state.clone(),
            permit: sessions.exclusive_permit.clone(),
            input: watch::Sender::new(RecorderInput {
                config: Arc::new(config.clone()),
                unsaved: Vec::new(),
                drained: Vec::new(),
            }),
            symptoms: watch::Sender::default(),
            saved: Notify::new(),
            seen: Mutex::default(),
            is_behind: sessions.client_ids_are_behind.clone(),
        }
    }

    pub(crate) fn set_config(&self, config: Arc<Config>) {
        self.input.send_modify(|input| {
            // One call to the store may have lasted for as long as the old file was in use.
            input.unsaved.extend(self.in_use(&input.config));
            // A former lease holder may have saved a drained client late, when the store came back.
            for (client, drained_in) in input.drained.drain(..) {
                if term(self.permit.as_ref()) == Some(drained_in) {
                    input.unsaved.push((client, false));
                }
            }
            input.config = config;
        });
    }

    /// The broker has neither subscriptions nor messages for this session any more. The future only
    /// waits until the record says so. Before that, a later process would report the session as left behind.
    pub(crate) fn forget(&self, session: &Name) -> impl Future<Output = ()> {
        let client = RecordedClient::of(&self.input.borrow().config, session);
        let change = client.clone().map(|client| (client, false));
        self.input.send_modify(|input| {
            input.drained.extend(client.zip(term(self.permit.as_ref())));
            input.unsaved.extend(change.clone());
        });
        async move {
            loop {
                let saved = self.saved.notified();
                if change
                    .as_ref()
                    .is_none_or(|it| !self.input.borrow().unsaved.contains(it))
                {
                    return;
                }
                saved.await;
            }
        }
    }

    /// The sessions that were left behind.
    pub(crate) fn symptoms(&self) -> Vec<Symptom> {
        self.symptoms.borrow().clone()
    }

    /// Never returns.
    pub(crate) async fn run(self: Arc<Self>, clock: Arc<dyn Clock>) {
        let (mut changes, mut has_failed) = (self.input.subscribe(), false);
        let mut works_since = Instant::now();
        loop {
            // These stay until they are saved, even if the file changes or the lease ends first.
            self.input.send_if_modified(|input| {
                let in_use = self.in_use(&input.config);
                input.unsaved.retain(|it| !in_use.contains(it));
                input.unsaved.extend(in_use);
                false
            });
            let (input, seen) = (
                changes.borrow_and_update().clone(),
                term(self.permit.as_ref()),
            );
            // While the store was away, no replica could say that it runs.
            let reports_away = works_since.elapsed() >= CLAIM_TIME;
            let saved = timeout(INTERVAL, self.update(&input, clock.wall(), reports_away)).await;
            let saved = saved.unwrap_or_else(|_| {
                self.is_behind.store(true, Ordering::Relaxed);
                Err(StoreError::Unanswered { after: INTERVAL })
            });
            match &saved {
                Ok(()) => {
                    self.input.send_if_modified(|now| {
                        now.unsaved.drain(..input.unsaved.len());
                        false
                    });
                    self.saved.notify_waiters();
                }
                Err(_) if has_failed => {}
                Err(error) => warn!(
                    event = "client_ids_not_recorded",
                    %error,
                    "cannot read or write {DOCUMENT}; retrying; until then, a session that is left behind may not be reported"
                ),
            }
            has_failed = saved.is_err();
            if has_failed {
                works_since = Instant::now();
                self.seen.lock().clear();
            }
            let may_change =
                has_failed || input.config.shared_queue().is_some() || !self.symptoms().is_empty();
            let pause = if has_failed { RETRY_INTERVAL } else { INTERVAL };
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = term_changed(self.permit.as_ref(), seen) => {}
                () = sleep(pause), if may_change => {}
            }
        }
    }

    /// `reports_away` is false until the other replicas have had the time to claim their client ids.
    async fn update(
        &self,
        input: &RecorderInput,
        now: Timestamp,
        reports_away: bool,
    ) -> Result<(), StoreError> {
        let config = &input.config;
        let needs_lease_store = term(self.permit.as_ref()).is_some()
            || input.unsaved.iter().any(|(it, _)| it.is_exclusive);
        let of_lease = self.lease_state.iter().filter(|_| needs_lease_store);
        let stores: Vec<_> = of_lease
            .map(|it| (it, true))
            .chain([(&self.state, false)])
            .collect();
        let (mut symptoms, mut result, mut is_behind) = (Vec::new(), Ok(()), false);
        for (store, is_of_lease) in stores {
            let mut left = Vec::new();
            let update = DOCUMENT.update(&**store, |stored| {
                let mut all = stored.or_if_unreadable(|| {
                    if is_of_lease {
                        Vec::new()
                    } else {
                        self.known_members()
                    }
                });
                for (client, has_subscriptions) in &input.unsaved {
                    let belongs_here =
                        is_of_lease == (client.is_exclusive && self.lease_state.is_some());
                    if belongs_here || !has_subscriptions {
                        all.retain(|it| !(it.is_like(client) && it.client_id == client.client_id));
                        all.extend(has_subscriptions.then(|| client.clone()));
                    }
                }
                left = left_behind(&mut all, config, now);
                let away = members_away(&mut all, config, now);
                left.extend(away.into_iter().filter(|_| reports_away));
                all.sort_by_key(|it| (it.client_id.clone(), it.session.clone()));
                ((!all.is_empty()).then(|| all.clone()), all)
            });
            let updated = update.await.map(|all| {
                if !is_of_lease {
                    self.observe(all);
                }
            });
            is_behind |= updated.is_err() && (is_of_lease || config.shared_queue().is_some());
            result = updated.and(result);
            symptoms.append(&mut left);
        }
        self.is_behind.store(is_behind, Ordering::Relaxed);
        if result.is_ok() || !symptoms.is_empty() {
            self.symptoms.send_replace(symptoms);
        }
        result
    }

    /// The client ids with which this replica subscribes, and whether their brokers keep this.
    fn in_use(&self, config: &Config) -> Vec<(RecordedClient, bool)> {
        let names = config.sessions.keys();
        let names = names.filter(|name| config.routes.iter().any(|it| it.subscribes_at(name)));
        let clients = names.filter_map(|name| RecordedClient::of(config, name));
        let clients = clients.filter(|it| !it.is_exclusive || term(self.permit.as_ref()).is_some());
        clients
            .map(|it| (it.clone(), it.expiry.is_some()))
            .collect()
    }
}

// === impl AfterClientIds ===

impl StateStore for AfterClientIds {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        self.store.load(name)
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        if self.is_behind.load(Ordering::Relaxed) {
            return Box::pin(async { Err(StoreError::Unanswered { after: INTERVAL }) });
        }
        self.store.replace(name, old, new)
    }

    fn report(&self, fault: DocumentFault) {
        self.store.report(fault);
    }
}

// === impl RecordedClient ===

impl RecordedClient {
    fn of(config: &Config, name: &Name) -> Option<Self> {
        let (identity, info) = (
            config.identities.get(name)?,
            config.sessions.get(name)?.info(Roles::SOURCE),
        );
        let is_member = config.shared_queue().is_some()
            && filters_of(config, name).any(|it| it.share_group().is_some());
        let filters = filters_of(config, name).filter(|_| is_member);
        Some(Self {
            bridge: config.bridge_id.to_string(),
            session: config.session_id(name).to_string(),
            client_id: identity.client_id.clone(),
            base_client_id: identity.base_client_id.clone(),
            servers: info.servers,
            expiry: info.session_expiry,
            is_exclusive: config.is_exclusive(name),
            unused_since: None,
            filters: filters.map(ToString::to_string).collect(),
            drain: None,
        })
    }

    /// Whether both are the same, or the same but for the suffix. The same session id declares the same broker.
    fn is_like(&self, other: &Self) -> bool {
        (self.base_client_id == other.base_client_id || self.client_id == other.client_id)
            && (self.session == other.session
                || self.servers.iter().any(|it| other.servers.contains(it)))
    }
}

/// The topic filters of the routes that take messages from `session`.
fn filters_of<'a>(config: &'a Config, session: &'a Name) -> impl Iterator<Item = &'a TopicFilter> {
    let routes = config.routes.iter();
    let routes = routes.filter(|route| route.subscribes_at(session) || route.drains(session));
    routes
        .flat_map(|route| &route.subscriptions)
        .map(|it| &it.filter)
}

/// Marks the clients that no source of `config` has, and returns their symptoms. Removes those that
/// have expired or that the file gives up.
fn left_behind(all: &mut Vec<RecordedClient>, config: &Config, now: Timestamp) -> Vec<Symptom> {
    let sessions = config.sessions.keys();
    let sessions: Vec<_> = sessions
        .filter_map(|name| Some((RecordedClient::of(config, name)?, roles(config, name))))
        .collect();
    let mut symptoms = Vec::new();
    all.retain_mut(|client| {
        let uses: Vec<_> = sessions
            .iter()
            .filter(|it| it.0.is_like(client))
            .map(|it| it.1)
            .collect();
        let is_member = || {
            config
                .sessions
                .keys()
                .any(|name| client.is_in_group_of(config, name))
        };
        if uses.iter().any(|roles| roles.source) || is_member() {
            client
                .unused_since
                .take_if(|_| config.shared_queue().is_none());
            return true;
        }
        let since = Timestamp::from_millis(*client.unused_since.get_or_insert(now.as_millis()));
        let RecordedClient {
            bridge,
            session,
            client_id,
            base_client_id,
            ..
        } = &*client;
        if [client_id, base_client_id]
            .iter()
            .any(|id| config.removed.contains(*id))
            || Some(now.since(since)) > client.expiry
        {
            return false;
        }
        let cause = if bridge != config.bridge_id.as_str() {
            format!(
                "the bridge {bridge} has used it; if that bridge still runs, \
                 only add the client id to `removed`"
            )
        } else if uses.iter().any(|roles| roles.destination) {
            format!(
                "session {session} only publishes now, and so discards \
                 these messages when it connects"
            )
        } else {
            format!("session {session} has used it, and no route reads with it now")
        };
        let is_certain = config.shared_queue().is_none() || now.since(since) >= CLAIM_TIME;
        if is_certain && !client.is_drained() {
            let broker = client.servers.join(", ");
            let summary =
                format!("the broker {broker} may keep messages for the client id {client_id}");
            symptoms.push(
                Symptom::new(ConditionType::SessionLeftBehind, summary)
                    .because(cause)
                    .since(since),
            );
        }
        true
    });
    symptoms
}

/// Sets `unused_since` for the client ids of other replicas, and clears it for those of this replica.
/// Returns a symptom for each id that has stayed unused for long. Deletes the ids that are listed in `removed`.
///
/// No entry expires, because in MQTT 3.1.1 the broker may keep a session for ever.
fn members_away(all: &mut Vec<RecordedClient>, config: &Config, now: Timestamp) -> Vec<Symptom> {
    let mut symptoms = Vec::new();
    if config.shared_queue().is_none() {
        return symptoms;
    }
    let sources = config.sessions.keys().filter(|it| roles(config, it).source);
    let own: Vec<_> = sources
        .filter_map(|name| Some((name, RecordedClient::of(config, name)?)))
        .collect();
    all.retain_mut(|client| {
        let like = own.iter().find(|(_, it)| it.is_like(client));
        let like = like.or_else(|| own.iter().find(|(name, _)| client.is_in_group_of(config, name)));
        let Some((session, like)) = like.filter(|_| !client.is_exclusive) else {
            return true;
        };
        if like.client_id == client.client_id {
            client.unused_since = None;
            return true;
        }
        let is_renamed = like.base_client_id != client.base_client_id;
        if config.removed.contains(&client.client_id) || (is_renamed && config.removed.contains(&client.base_client_id)) {
            return false;
        }
        let since = Timestamp::from_millis(*client.unused_since.get_or_insert(now.as_millis()));
        if now.since(since) >= CLAIM_TIME && !client.is_drained() {
            let summary = format!(
                "the replica with the client id {} is away",
                client.client_id
            );
            let cause = format!(
                "the broker {} may keep its share of the messages, and no other replica has received them yet",
                client.servers.join(", ")
            );
            let symptom = Symptom::new(ConditionType::MemberAway, summary);
            symptoms.push(symptom.because(cause).since(since).of_session(session));
        }
        true
    });
    symptoms
}

#[cfg(test)]
#[cfg(feature = "postgres")]
mod tests {
    use super::*;
    use crate::config::tests::good;

    pub(super) const SHARED: &str =
        "store: { postgres: { url: 'postgres://bridge@localhost/bridge' } }";

    /// A file, and its record with this replica and another one.
    pub(super) fn group(top: &str) -> (Config, Vec<RecordedClient>) {
        let config = good(&format!(
            "bridge: {{ id: b }}\ndata_dir: data\n{top}
sessions:
  plant: {{ url: 'mqtt://a', client_id: member }}
routes:
  all: {{ from: {{ session: plant, topics: ['$share/g/a'] }}, bindings: {{ out: {{ session: plant, topic: b }} }} }}"
        ));
        let own = RecordedClient::of(&config, &Name::parse("plant").unwrap()).unwrap();
        let other = RecordedClient {
            client_id: "member-2".to_owned(),
            ..own.clone()
        };
        (config, vec![own, other])
    }

    fn count_away(all: &mut Vec<RecordedClient>, config: &Config, second: u64) -> usize {
        members_away(all, config, Timestamp::from_millis(second * 1_000)).len()
    }

    #[test]
    fn a_member_is_away_when_it_has_not_claimed_its_client_id_in_time() {
        let (config, mut all) = group(SHARED);
        let counts = [0, 14, 15, 100_000_000].map(|at| count_away(&mut all, &config, at));
        assert_eq!(counts, [0, 0, 1, 1]);
    }

    #[test]
    fn a_member_whose_client_id_has_a_variable_is_away_and_not_left_behind() {
        let (config, mut all) = group(SHARED);
        all[1].base_client_id = all[1].client_id.clone();
        assert_eq!([0, 60].map(|at| count_away(&mut all, &config, at)), [0, 1]);
        assert_eq!(
            left_behind(&mut all, &config, Timestamp::from_millis(60_000)),
            []
        );
    }

    #[test]
    fn a_replica_takes_the_mark_from_its_own_client_id() {
        let (config, mut all) = group(SHARED);
        all[0].unused_since = Some(0);
        assert_eq!(count_away(&mut all, &config, 1_000), 0);
        let marks: Vec<_> = all.iter().map(|it| it.unused_since).collect();
        assert_eq!(marks, [None, Some(1_000_000)]);
    }

    #[test]
    fn a_client_id_is_not_left_behind_if_the_file_spells_out_its_suffix() {
        let (config, mut all) = group("");
        all.truncate(1);
        all[0].base_client_id = "mem".to_owned();
        assert_eq!(
            left_behind(&mut all, &config, Timestamp::from_millis(0)),
            []
        );
    }

    #[test]
    fn the_file_can_give_a_member_up() {
        let (config, mut all) = group(&format!("{SHARED}\nremoved: [member-2, member]"));
        count_away(&mut all, &config, 0);
        let ids: Vec<_> = all.iter().map(|it| it.client_id.as_str()).collect();
        assert_eq!(ids, ["member"]);
    }

    #[test]
    fn i33_the_file_can_give_up_all_members_with_an_earlier_client_id() {
        let (config, mut all) = group(&format!("{SHARED}\nremoved: [earlier]"));
        all[1].base_client_id = "earlier".to_owned();
        count_away(&mut all, &config, 0);
        assert_eq!(all.len(), 1);
    }

    #[test]
    fn a_record_in_a_data_folder_knows_nothing_of_other_replicas() {
        let (config, mut all) = group("");
        assert_eq!([0, 60].map(|at| count_away(&mut all, &config, at)), [0, 0]);
    }
}
