//! Records which filters the brokers keep for a client id.
//!
//! A broker that keeps a session also keeps its subscriptions, including those of an earlier
//! configuration, and offers no way to list them. So the reader saves each filter before it
//! subscribes, and removes it when the broker has ended the subscription: the record contains at
//! least the filters that a broker may have.
//!
//! Each filter has an audience: the receivers of its messages, as in
//! [`DesiredSubscriptions::audiences`](crate::DesiredSubscriptions::audiences).
//!
//! The record is one JSON document for each client id: `{ broker: { filter: audience } }`. While the
//! bridge is stopped, one more entry has the note of [`restart`](super::restart).

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Document, StateStore, StoreError, Stored, TopicFilter};
use bridge_transport_kit::SessionState;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::warn;

use crate::filter_record::{FiltersByBroker, document_of};
use crate::{DesiredSubscriptions, SessionConfig, SessionKind};

/// How long a subscription waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it waits for the store of the other session mode, which rarely has a record.
const OTHER_STORE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often a store that has failed is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The beginning of the key of the note that a stop leaves.
const AT_STOP: &str = "at stop";
/// The end of the audience of a subscription that has No Local at the broker.
pub(super) const NO_LOCAL: &str = "\nno_local";
/// The end of the audience of a two-way filter that may still get replays which look like new messages.
pub(super) const REPLAYING: &str = "\nreplaying";

/// Filters with their audiences.
pub(in crate::receive) type FilterAudiences = BTreeMap<String, String>;

/// What a write does with the filters that the record already has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Recorded {
    Replace,
    Keep,
}

/// The known filters of one session.
#[derive(Debug)]
pub(in crate::receive) struct KnownFilters {
    config: Arc<SessionConfig>,
    state: SessionState,
    document: Document<FiltersByBroker>,
    cache: Mutex<FilterCache>,
    /// Wakes [`Self::keep_adding`].
    changed: Notify,
}

#[derive(Debug, Default)]
struct FilterCache {
    by_broker: FiltersByBroker,
    /// The filters that the store is known to have.
    stored: FiltersByBroker,
    /// Nobody else can have changed the record since it was loaded.
    is_current: bool,
    /// The brokers whose filters have changed since the last successful write.
    unsaved: BTreeSet<String>,
    /// A subscription waits for a write.
    is_awaited: bool,
    next_retry: Option<Instant>,
    logged_unread: bool,
    logged_unsaved: bool,
}

impl KnownFilters {
    pub(in crate::receive) fn new(config: Arc<SessionConfig>, state: SessionState) -> Self {
        Self {
            document: document_of(&config),
            config,
            state,
            cache: Mutex::default(),
            changed: Notify::new(),
        }
    }

    /// The key of the note that a stop leaves, in place of a broker.
    pub(in crate::receive) fn note_key(&self) -> String {
        format!("{AT_STOP} {}", self.config.name)
    }

    /// The store of the session.
    pub(in crate::receive) fn store(&self) -> &dyn StateStore {
        &*self.state.own
    }

    /// Another replica may have changed the record.
    pub(in crate::receive) fn mark_outdated(&self) {
        let mut cache = self.cache();
        cache.is_current = false;
        cache.stored.clear();
    }

    /// Reads the record, unless it is current. If the store fails, the next call tries again.
    pub(in crate::receive) async fn load(&self) {
        if self.cache().is_current {
            return;
        }
        let loaded = self.read(&*self.state.own, STORE_TIMEOUT).await;
        // An ephemeral session rarely has a record, and must not wait for the store again.
        let is_final = self.config.kind == SessionKind::Ephemeral;
        self.cache().is_current = is_final || loaded.is_ok();
        match loaded {
            Ok(Stored::Missing) => self.adopt().await,
            // The filters that this process knows are all that is left.
            Ok(Stored::Unreadable) => {}
            Ok(Stored::Found(mut by_broker)) => {
                let mut cache = self.cache();
                cache.stored.clone_from(&by_broker);
                // The broker may also have the filters that were requested while the store failed.
                for broker in &cache.unsaved {
                    let ours = cache.by_broker.get(broker).cloned().unwrap_or_default();
                    by_broker.entry(broker.clone()).or_default().extend(ours);
                }
                cache.by_broker = by_broker;
            }
            Err(error) => self.log_forgotten(&error),
        }
    }

    /// Whether the record has been read. If not, a resumed session may have any subscription.
    pub(in crate::receive) fn is_current(&self) -> bool {
        self.cache().is_current
    }

    /// Repeats a read or a write that has failed. Completes only when the record has been read late,
    /// or when it has got a filter that was not [permitted](Self::permits).
    ///
    /// The caller may drop the future and call again, however often: that does not delay the next attempt.
    pub(in crate::receive) async fn retry(&self) {
        loop {
            let due = {
                let mut cache = self.cache();
                let has_work = !cache.is_current || !cache.unsaved.is_empty() || cache.is_awaited;
                let first = || Instant::now() + RETRY_INTERVAL;
                has_work.then(|| *cache.next_retry.get_or_insert_with(first))
            };
            let Some(due) = due else {
                return pending().await;
            };
            sleep_until(due).await;
            let is_done = if self.is_current() {
                self.save_all(FiltersByBroker::new()).await
                    && std::mem::take(&mut self.cache().is_awaited)
            } else {
                self.load().await;
                self.is_current()
            };
            self.cache().next_retry = None;
            if is_done {
                return;
            }
        }
    }

    /// Whether the reader may subscribe to a filter that was given to [`Self::save`]. If not,
    /// [`Self::retry`] completes when it may.
    ///
    /// With a shared store, the filter has to be recorded first. Otherwise no other replica and no
    /// later process could end the subscription. With a local disk the reader does not wait,
    /// because a full disk must not prevent a subscription.
    pub(in crate::receive) fn permits(&self, broker: &str, filter: &str) -> bool {
        let mut cache = self.cache();
        let stored = cache.stored.get(broker);
        if !self.state.is_shared || stored.is_some_and(|stored| stored.contains_key(filter)) {
            return true;
        }
        cache.unsaved.insert(broker.to_owned());
        cache.is_awaited = true;
        false
    }

    /// The subscriptions with No Local that have to end, but that a shared store still has as wanted.
    /// [`Self::retry`] completes when they may end.
    ///
    /// Another replica would take such a subscription for an existing one. If it wants the filter, it would
    /// not expect the replays, and would return the bridge's own retained messages.
    pub(in crate::receive) fn unrecorded_ends(&self, broker: &str) -> Vec<TopicFilter> {
        let (present, mut cache) = (self.at(broker), self.cache());
        let stored = cache.stored.get(broker).filter(|_| self.state.is_shared);
        let ends = stored.into_iter().flatten().filter(|(filter, audience)| {
            audience.contains(NO_LOCAL) && present.get(*filter).is_some_and(String::is_empty)
        });
        let ends: Vec<_> = ends.filter_map(|(it, _)| it.parse().ok()).collect();
        cache.is_awaited |= !ends.is_empty();
        ends
    }

    /// Completes when a shared store has each [`REPLAYING`] mark. Without it, the next process would take a
    /// replay that is still unacknowledged for a published message.
    pub(in crate::receive) async fn until_replays_are_recorded(&self, broker: &str) {
        let is_missing = || {
            let (present, cache) = (self.at(broker), self.cache());
            let stored = |filter| cache.stored.get(broker)?.get(filter);
            present.iter().any(|(filter, audience)| {
                audience.ends_with(REPLAYING)
                    && stored(filter).is_some_and(|it| !it.ends_with(REPLAYING))
            })
        };
        while self.state.is_shared && is_missing() {
            sleep(RETRY_INTERVAL).await;
            self.save_all(FiltersByBroker::new()).await;
        }
    }

    /// Adds unsaved filters to the record while no connection runs [`Self::retry`]. Never completes.
    ///
    /// A new connection or another replica may write at the same time. So this removes nothing, and
    /// the changes still count as unsaved.
    pub(in crate::receive) async fn keep_adding(&self, is_down: impl Fn() -> bool) {
        loop {
            self.changed.notified().await;
            loop {
                sleep(RETRY_INTERVAL).await;
                let (store, unsaved) = (&*self.state.own, self.unsaved());
                if unsaved.values().all(BTreeMap::is_empty) {
                    break;
                }
                if is_down() && self.write(store, &unsaved, Recorded::Keep).await {
                    break;
                }
            }
        }
    }

    fn unsaved(&self) -> FiltersByBroker {
        let brokers = self.cache().unsaved.clone().into_iter();
        brokers.map(|key| (key.clone(), self.at(&key))).collect()
    }

    /// The entries of this session. Another session may have the same client id at other brokers.
    async fn read(
        &self,
        store: &dyn StateStore,
        limit: Duration,
    ) -> Result<Stored<FiltersByBroker>, StoreError> {
        let loaded = timeout(limit, self.document.read(store)).await;
        let loaded = loaded.unwrap_or(Err(StoreError::Unanswered { after: limit }))?;
        let Stored::Found(mut all) = loaded else {
            return Ok(loaded);
        };
        let brokers: Vec<_> = self
            .config
            .brokers
            .iter()
            .map(ToString::to_string)
            .collect();
        all.retain(|key, _| brokers.contains(key) || *key == self.note_key());
        if all.is_empty() {
            return Ok(Stored::Missing);
        }
        Ok(Stored::Found(all))
    }

    /// Takes over the record from before a change of the session mode.
    async fn adopt(&self) {
        let Some(other) = &self.state.other else {
            return;
        };
        // Ignore a failure here. The parts of the bridge that depend on this store report it.
        if let Ok(Stored::Found(found)) = self.read(&**other, OTHER_STORE_TIMEOUT).await
            && self.save_all(found.clone()).await
        {
            let ended = found.into_keys().map(|key| (key, FilterAudiences::new()));
            self.write(&**other, &ended.collect(), Recorded::Replace)
                .await;
        }
    }

    pub(in crate::receive) fn is_empty(&self) -> bool {
        self.cache().by_broker.values().all(BTreeMap::is_empty)
    }

    /// The filters for which a broker may still have replays that look like new messages.
    ///
    /// Without a record, these are all `wanted` two-way filters: a full disk may have kept an earlier process
    /// from writing it.
    pub(in crate::receive) fn replaying(&self, wanted: &DesiredSubscriptions) -> Vec<TopicFilter> {
        if self.is_empty() {
            let two_way = wanted
                .subscriptions
                .iter()
                .filter(|it| wanted.is_two_way(it));
            return two_way.map(|it| it.filter.clone()).collect();
        }
        let cache = self.cache();
        let all = cache.by_broker.values().flatten();
        let replaying = all.filter(|(_, audience)| audience.ends_with(REPLAYING));
        replaying.filter_map(|(it, _)| it.parse().ok()).collect()
    }

    /// The filters that the broker may keep for this client.
    pub(in crate::receive) fn at(&self, broker: &str) -> FilterAudiences {
        let cache = self.cache();
        cache.by_broker.get(broker).cloned().unwrap_or_default()
    }

    /// Saves the filters that the broker may keep for this client from now on. Returns when they
    /// are stored.
    ///
    /// If the store fails, the filters are kept in memory for [`Self::retry`], and the error is logged
    /// once.
    pub(in crate::receive) async fn save(&self, broker: &str, filters: FilterAudiences) {
        self.save_all([(broker.to_owned(), filters)].into()).await;
    }

    /// No broker keeps a filter any more.
    pub(in crate::receive) async fn clear(&self) {
        let mut ended = self.cache().by_broker.clone();
        ended.values_mut().for_each(BTreeMap::clear);
        self.save_all(ended).await;
    }

    /// Returns whether the store has all changes.
    async fn save_all(&self, changes: FiltersByBroker) -> bool {
        for (broker, filters) in changes {
            if self.at(&broker) != filters {
                let mut cache = self.cache();
                cache.unsaved.insert(broker.clone());
                cache.by_broker.insert(broker, filters);
                self.changed.notify_one();
            }
        }
        let (store, unsaved) = (&*self.state.own, self.unsaved());
        // A write that fails may still have removed filters.
        for (broker, filters) in &unsaved {
            if let Some(stored) = self.cache().stored.get_mut(broker) {
                stored.retain(|filter, _| filters.contains_key(filter));
            }
        }
        let is_saved = unsaved.is_empty() || self.write(store, &unsaved, Recorded::Replace).await;
        if is_saved {
            let mut cache = self.cache();
            cache.unsaved.clear();
            cache.logged_unsaved = false;
            cache.stored.extend(unsaved);
        }
        is_saved
    }

    async fn write(
        &self,
        store: &dyn StateStore,
        changes: &FiltersByBroker,
        recorded: Recorded,
    ) -> bool {
        let is_current = self.cache().is_current;
        let update = self.document.update(store, |stored| {
            let mut all = stored.or_if_unreadable(|| self.cache().by_broker.clone());
            for (broker, filters) in changes {
                let saved = all.entry(broker.clone()).or_default();
                if recorded == Recorded::Keep {
                    let mut both = filters.clone();
                    both.append(saved);
                    *saved = both;
                    continue;
                }
                // Filters that could not be read stay, so that a later connection ends them.
                saved.retain(|_, _| !is_current);
                saved.extend(filters.clone());
            }
            all.retain(|_, filters| !filters.is_empty());
            ((!all.is_empty()).then_some(all), ())
        });
        let after = STORE_TIMEOUT;
        let written = timeout(after, update).await;
        let written = written.unwrap_or(Err(StoreError::Unanswered { after }));
        if let Err(error) = &written
            && !std::mem::replace(&mut self.cache().logged_unsaved, true)
        {
            warn!(
                event = "filters_not_remembered",
                session = %self.config.name,
                %error,
                "cannot save the list of subscribed filters; retrying; {}",
                if self.state.is_shared {
                    "until then, the session subscribes to no new filter"
                } else {
                    "if the bridge stops before that and starts without one of them, the broker \
                     keeps its subscription"
                }
            );
        }
        written.is_ok()
    }

    fn log_forgotten(&self, error: &StoreError) {
        if std::mem::replace(&mut self.cache().logged_unread, true) {
            return;
        }
        warn!(
            event = "filters_forgotten",
            session = %self.config.name,
            %error,
            "cannot read the list of subscribed filters: until it is read, the broker keeps \
             subscriptions of an earlier configuration"
        );
    }

    fn cache(&self) -> MutexGuard<'_, FilterCache> {
        self.cache.lock()
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Name;

    use super::*;
    use crate::{Address, Brokers, Endpoint};

    const A: &str = "mqtt://a:1";

    fn filters(filters: &[&str]) -> FilterAudiences {
        let filters = filters.iter();
        filters
            .map(|&filter| (filter.to_owned(), format!("of {filter}")))
            .collect()
    }

    fn config(name: &str, host: &str) -> SessionConfig {
        let brokers = Brokers::one(Endpoint::tcp(Address {
            host: host.to_owned(),
            port: 1,
        }));
        SessionConfig::new(Name::parse(name).unwrap(), brokers, "r")
    }

    async fn loaded(config: SessionConfig, state: &SessionState) -> KnownFilters {
        let known = KnownFilters::new(Arc::new(config), state.clone());
        known.load().await;
        known
    }

    #[tokio::test]
    async fn the_record_belongs_to_client_id_and_broker_and_not_to_the_name() {
        let state = SessionState::default();
        let (a, b) = (config("a", "a"), config("b", "b"));
        let (a, b) = (loaded(a, &state).await, loaded(b, &state).await);
        a.save(A, filters(&["b\n/c", "a/#"])).await;
        b.save("mqtt://b:1", filters(&["x"])).await;
        b.clear().await;
        let renamed = loaded(config("renamed", "a"), &state).await;
        assert_eq!(renamed.at(A), filters(&["a/#", "b\n/c"]));
        assert!(loaded(config("b", "b"), &state).await.is_empty());
    }

    #[tokio::test]
    async fn the_record_follows_a_session_that_becomes_exclusive() {
        let before = SessionState::default();
        let known = loaded(config("a", "a"), &before).await;
        known.save(A, filters(&["x"])).await;
        let after = SessionState {
            other: Some(before.own.clone()),
            ..SessionState::default()
        };
        assert_eq!(
            loaded(config("a", "a"), &after).await.at(A),
            filters(&["x"])
        );
        assert!(loaded(config("a", "a"), &before).await.is_empty());
    }

    #[tokio::test]
    async fn i25_a_damaged_record_is_replaced() {
        let state = SessionState::default();
        let document = loaded(config("a", "a"), &state).await.document.to_string();
        let damaged = state.own.replace(&document, None, Some("garbage"));
        assert!(damaged.await.unwrap());
        let known = loaded(config("a", "a"), &state).await;
        known.save(A, filters(&["x"])).await;
        assert_eq!(
            loaded(config("a", "a"), &state).await.at(A),
            filters(&["x"])
        );
    }
}
