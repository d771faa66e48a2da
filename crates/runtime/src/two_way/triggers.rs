//! Finds out when a pair has to be compared.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{LinkState, RetainedKey, SourceState, Timestamp, TopicFilter, digest_of};
use bridge_retained::{
    BrokerScope, BySide, ComparisonReason, MissingSessions, PairScope, PairSide, has_crossed,
};
use tokio::time::{sleep, timeout};

use super::{BrokerPair, PairedBroker};
use crate::{ReplayPolicy, RouteSpec};

/// How often the pair is looked at while something is due, and otherwise.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_INTERVAL: Duration = Duration::from_secs(2);
/// For this long after a missing session, a binding may still adopt messages from before the loss.
const ADOPTION_TIME: Duration = Duration::from_secs(600);

/// What a comparison has to cover. The records have that of the last finished one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Coverage {
    /// A digest of the latest missing session, and of the filters without a subscription.
    sessions: BySide<u64>,
    /// A digest of the routes.
    routes: u64,
}

/// What the loop remembers between two looks.
#[derive(Debug, Default)]
struct Watch {
    adoptions: u64,
    /// When a comparison has last repaired the loss of a session.
    restored_at: BySide<Option<Duration>>,
    /// The brokers whose restore has missed adopted messages.
    restores_again: BySide<bool>,
    /// What the last comparison has covered, if it has left out the topics of deferred messages.
    postponed: Option<Coverage>,
    /// Topics may differ because of deferred messages.
    awaits_deferred: bool,
    /// The numbers of deferred messages and of dead letters at the last look.
    deferred: u64,
    dead_letters: u64,
    /// Suspects, and the time by which their messages had arrived.
    suspects: Option<(BTreeSet<BySide<u64>>, Timestamp)>,
}

impl BrokerPair {
    /// Never returns.
    pub(super) async fn compare_when_due(&self) {
        let mut watch = Watch {
            adoptions: self.adoptions(),
            ..Watch::default()
        };
        loop {
            self.watch_lanes(&mut watch);
            let is_connected = self.is_connected();
            let delay = is_connected.then(|| self.delay(&watch)).flatten();
            if delay == Some(Duration::ZERO) {
                self.compare_once(&mut watch).await;
                continue;
            }
            sleep(POLL_INTERVAL).await;
            // A session tells when it connects, but not when it has subscribed.
            let is_up = |it: &PairedBroker| it.source.state() != SourceState::Down;
            let is_starting = self.brokers.iter().all(is_up) && !is_connected;
            if watch.suspects.is_none() && !is_starting {
                let idle = delay.unwrap_or(IDLE_INTERVAL).min(IDLE_INTERVAL);
                // Both a change and the end of the wait lead to the next look.
                let _ = timeout(idle, self.changed.notified()).await;
            }
        }
    }

    pub(super) fn request(&self, reason: ComparisonReason) {
        self.state.lock().schedule.request(reason);
    }

    /// How long the next comparison has to wait; `None` if none is needed.
    fn delay(&self, watch: &Watch) -> Option<Duration> {
        let covered = watch.postponed.unwrap_or_else(|| self.recorded_coverage());
        let is_lost = self.coverage() != covered || watch.restores_again.iter().any(|it| *it);
        let routes = || self.brokers.iter().flat_map(|it| &it.direction.bindings);
        let is_routine_wanted =
            routes().any(|(it, _)| it.retained_replays != ReplayPolicy::Forward);
        let is_undamped = routes().any(|(it, _)| it.retained_replays == ReplayPolicy::Always);
        let has_overflowed = self.has_overflowed();
        let schedule = &mut self.state.lock().schedule;
        if is_lost {
            schedule.request(ComparisonReason::Loss);
        }
        if is_undamped && schedule.withdraw(ComparisonReason::Gap) {
            schedule.request(ComparisonReason::Always);
        }
        if has_overflowed || !is_routine_wanted {
            schedule.withdraw(ComparisonReason::Gap);
            schedule.withdraw(ComparisonReason::Alternation);
        }
        if has_overflowed && watch.postponed.is_none() {
            schedule.withdraw(ComparisonReason::Difference);
        }
        schedule.delay(self.clock.monotonic())
    }

    async fn compare_once(&self, watch: &mut Watch) {
        let (coverage, recorded) = (self.coverage(), self.recorded_coverage());
        let scope = PairScope {
            brokers: BySide::new(|side| BrokerScope {
                session: self.brokers[side].session,
                has_lost_session: coverage.sessions[side] != recorded.sessions[side]
                    || watch.restores_again[side],
                restores: self.brokers[side].sink.restores_retained(),
                ..BrokerScope::default()
            }),
            is_edited: coverage.routes != recorded.routes,
        };
        self.state.lock().schedule.begin();
        let outcome = self.compare(scope).await;
        let now = self.clock.monotonic();
        let messages = outcome.as_ref().map(|it| it.messages);
        self.state.lock().schedule.end(messages, now);
        let Some(outcome) = outcome else { return };
        for side in PairSide::BOTH {
            if scope.brokers[side].has_lost_session && !watch.restores_again[side] {
                watch.restored_at[side] = Some(now);
            }
        }
        watch.restores_again = BySide::default();
        watch.postponed = outcome.has_postponed.then_some(coverage);
        watch.awaits_deferred = outcome.has_postponed;
        if !outcome.has_postponed {
            self.record_coverage(coverage);
        }
    }

    /// Requests a comparison if the bindings have sent something that the last one could not know.
    fn watch_lanes(&self, watch: &mut Watch) {
        let now = self.clock.monotonic();
        if std::mem::replace(&mut watch.adoptions, self.adoptions()) != watch.adoptions {
            let is_recent = |at: Duration| now < at + ADOPTION_TIME;
            watch.restores_again = BySide::new(|it| watch.restored_at[it].is_some_and(is_recent));
            self.request(ComparisonReason::Difference);
        }
        let deferred = self.deferred();
        let has_fewer_deferred = deferred < std::mem::replace(&mut watch.deferred, deferred);
        if watch.awaits_deferred && deferred == 0 {
            self.request(ComparisonReason::Difference);
        } else if watch.awaits_deferred && has_fewer_deferred {
            self.request(ComparisonReason::Postponed);
        }
        let dead_letters = self.lanes().map(|it| it.usage().dead_letters.entries).sum();
        let is_redriven = dead_letters < std::mem::replace(&mut watch.dead_letters, dead_letters);
        if is_redriven && !self.state.lock().differing.is_empty() {
            self.request(ComparisonReason::Postponed);
        }
        let is_sent = |(_, arrived): &mut (_, Timestamp)| !self.has_messages_from(*arrived);
        if let Some((suspects, _)) = watch.suspects.take_if(is_sent) {
            watch.awaits_deferred |= deferred > 0;
            if suspects.iter().any(|topics| self.has_crossed(topics)) {
                self.request(ComparisonReason::Difference);
            }
        }
        if watch.suspects.is_none() {
            let suspects = std::mem::take(&mut self.state.lock().suspects);
            watch.suspects = (!suspects.is_empty()).then(|| (suspects, self.clock.wall()));
        }
    }

    fn has_crossed(&self, topics: &BySide<u64>) -> bool {
        let record = |side: PairSide| {
            let key = Self::key(&self.brokers[side], topics[side]);
            self.records.get(key).unwrap_or_default().two_way
        };
        has_crossed(record(PairSide::From), record(PairSide::To))
    }

    /// Whether both sessions can publish, and their brokers have answered the subscriptions.
    fn is_connected(&self) -> bool {
        self.brokers.iter().all(|it| {
            let is_answered = match it.source.state() {
                SourceState::Down => false,
                SourceState::Connected => !it.source.connection().refused().is_empty(),
                SourceState::Subscribed => true,
            };
            is_answered && it.sink.link().is_up()
        })
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.brokers.iter().any(PairedBroker::has_overflowed)
    }

    pub(super) fn deferred(&self) -> u64 {
        self.lanes().map(|it| it.usage().deferred.entries).sum()
    }

    fn adoptions(&self) -> u64 {
        let lanes = self.lanes();
        lanes.map(|it| it.adoptions.load(Ordering::Relaxed)).sum()
    }

    fn coverage(&self) -> Coverage {
        let sessions = BySide::new(|side| {
            let broker = &self.brokers[side];
            let missing = MissingSessions::new(self.records.clone(), broker.session).latest();
            let retired = broker
                .routes
                .iter()
                .filter(|it| it.retired && it.is_two_way());
            let retired = retired.flat_map(RouteSpec::filters).cloned();
            let filters = retired.chain(broker.unseen_filters());
            let filters: Vec<_> = filters.map(|it| it.to_string()).collect();
            digest_of(format!("{missing} {}", filters.join(" ")).as_bytes())
        });
        let routes: BTreeSet<_> = (self.brokers.iter())
            .map(|it| format!("{} {}\n", it.session, it.direction.describe()))
            .collect();
        Coverage {
            sessions,
            routes: digest_of(String::from_iter(routes).as_bytes()),
        }
    }

    fn recorded_coverage(&self) -> Coverage {
        Coverage {
            sessions: BySide::new(|side| self.records.mark(self.coverage_key(Some(side)))),
            routes: self.records.mark(self.coverage_key(None)),
        }
    }

    fn record_coverage(&self, coverage: Coverage) {
        let (records, now) = (&self.records, self.clock.wall());
        for side in PairSide::BOTH {
            records.set_mark(self.coverage_key(Some(side)), coverage.sessions[side], now);
        }
        records.set_mark(self.coverage_key(None), coverage.routes, now);
    }

    /// The key for one side, or for the routes. It stays if a rename swaps the sides.
    fn coverage_key(&self, side: Option<PairSide>) -> RetainedKey {
        let session = |side: PairSide| self.brokers[side].session;
        let (from, to) = (session(PairSide::From), session(PairSide::To));
        RetainedKey {
            session: RetainedKey::session_digest(&format!("={} {}", from.min(to), from.max(to))),
            topic: side.map_or(0, session).into(),
        }
    }
}

impl PairedBroker {
    pub(super) fn has_overflowed(&self) -> bool {
        self.source.retained().has_overflowed()
    }

    /// The two-way filters for which the broker shows no retained messages.
    pub(super) fn unseen_filters(&self) -> Vec<TopicFilter> {
        let retains =
            matches!(self.sink.link(), LinkState::Up { limits, .. } if limits.retain_available);
        let refused = self.source.connection().refused();
        let is_unseen = |it: &&TopicFilter| !retains || refused.iter().any(|(by, _)| by.covers(it));
        self.direction
            .filters()
            .filter(is_unseen)
            .cloned()
            .collect()
    }
}
