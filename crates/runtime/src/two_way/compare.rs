//! Carries out one [`Comparison`](bridge_retained::Comparison).

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, DeliveryStore, FetchPurpose, Message, MessageIds, QoS, REPAIR_PROPERTY, Receipt,
    RetainedError, RetainedKey, RetainedRequest, StoreError, StoredMessage, Timestamp, Topic,
};
use bridge_retained::{
    BySide, ComparisonReason, ComparisonResult, PairScope, PairSide, USUAL_QUEUE_LIMIT,
};
use futures_util::future::join;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::{BrokerPair, MAX_NAMES, PairedBroker, RunningComparison};
use crate::delivery::binding::{dispatch, in_one_order};
use crate::settlement::{self, Urgency};
use crate::telemetry::ages::ClockReading;

/// How often a comparison looks whether the bindings have sent their messages.
const QUEUE_CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// A comparison that waits so long for a backlog is logged.
const LONG_WAIT: Duration = Duration::from_secs(30);
/// How long a comparison waits for the store, before it asks again.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// A comparison that has come to its end.
#[derive(Debug, Default)]
pub(super) struct ComparisonOutcome {
    /// How many messages its first fetch has brought.
    pub(super) messages: u64,
    /// Deferred messages have kept it from repairing all topics.
    pub(super) has_postponed: bool,
}

/// The result of a fetch.
#[derive(Debug, Clone, Copy, Default)]
struct FetchedMessages {
    count: u64,
    may_be_incomplete: bool,
}

impl BrokerPair {
    /// Returns `None` if the comparison has to be repeated.
    pub(super) async fn compare(&self, scope: PairScope) -> Option<ComparisonOutcome> {
        self.state.lock().is_interrupted = false;
        let interrupted = async {
            while !self.state.lock().is_interrupted {
                self.changed.notified().await;
            }
        };
        let result = tokio::select! {
            biased;
            () = interrupted => Err(RetainedError::Interrupted),
            result = self.fetch_and_repair(scope) => result,
        };
        self.state.lock().end_fetches();
        for broker in self.brokers.iter() {
            broker.source.retained().end_comparison();
        }
        match result {
            Ok(outcome) => {
                self.state.lock().has_lost_repairs = false;
                if self.deferred() == 0 {
                    self.state.lock().end_repairs();
                }
                Some(outcome)
            }
            // Its condition asks for a resync. Another fetch could cost new messages again.
            Err(error @ RetainedError::Incomplete { .. }) if self.has_overflowed() => {
                self.log_failure(&error);
                self.state.lock().end_repairs();
                Some(ComparisonOutcome::default())
            }
            Err(RetainedError::Disconnected | RetainedError::Interrupted) => None,
            Err(error) => {
                self.log_failure(&error);
                None
            }
        }
    }

    fn log_failure(&self, error: &RetainedError) {
        warn!(
            event = "retained_not_restored",
            source = %self.brokers[PairSide::From].name,
            destination = %self.brokers[PairSide::To].name,
            %error,
            "cannot compare the retained messages of the two brokers, so one of them may have old ones"
        );
    }

    async fn fetch_and_repair(
        &self,
        mut scope: PairScope,
    ) -> Result<ComparisonOutcome, RetainedError> {
        self.until_store_answers().await;
        self.until_caught_up().await?;
        let unseen = BySide::new(|side| self.brokers[side].unseen_filters());
        self.state.lock().begin(RunningComparison {
            id: format!("{:016x}", rand::random::<u64>()),
            unseen,
            ..RunningComparison::default()
        });
        self.until_sent().await?;
        let has_postponed = self.leave_out_deferred();

        let turn = self.fetch_turn.lock().await;
        if let Some(running) = &mut self.state.lock().running {
            running.comparison.begin_fetch();
        }
        let fetch = |side: PairSide| {
            let broker = &self.brokers[side];
            broker.fetch(broker.followers.clone())
        };
        let (from, to) = join(fetch(PairSide::From), fetch(PairSide::To)).await;
        let fetched = BySide::at(PairSide::From, from?, to?);
        for side in PairSide::BOTH {
            let broker = &mut scope.brokers[side];
            broker.may_be_incomplete = fetched[side].may_be_incomplete;
            broker.is_cut_off = broker.may_be_incomplete && self.brokers[side].has_overflowed();
        }
        let (result, has_chosen) = self.decide(&scope).ok_or(RetainedError::Interrupted)?;

        for side in PairSide::BOTH.into_iter().filter(|it| has_chosen[*it]) {
            self.brokers[side].fetch(Arc::default()).await?;
        }
        self.state.lock().end_fetches();
        drop(turn);
        let repairs = self.send_deletions().ok_or(RetainedError::Interrupted)?;
        self.log(&result, repairs, has_chosen);
        if repairs.iter().any(|it| *it > 0) {
            self.until_sent().await?;
        }
        for key in &result.perhaps_hidden {
            let now = self.clock.wall();
            self.records
                .update(*key, now, |state| state.is_hidden = true);
            // If the broker shows these topics now, it had lost them.
            self.request(ComparisonReason::Difference);
        }
        Ok(ComparisonOutcome {
            messages: fetched.iter().map(|it| it.count).sum(),
            has_postponed,
        })
    }

    /// A deferred message may still change its topic. Returns whether there is one.
    fn leave_out_deferred(&self) -> bool {
        let mut topics = Vec::new();
        for side in PairSide::BOTH {
            let session = self.brokers[side].session;
            for binding in &self.brokers[side.other()].lanes {
                let key = |topic: &Topic| (side, RetainedKey::in_session(session, topic).topic);
                topics.extend(binding.lock().deferred_keys().map(key));
            }
        }
        if let Some(running) = &mut self.state.lock().running {
            for (side, topic) in &topics {
                running.comparison.written(*side, *topic);
            }
        }
        !topics.is_empty()
    }

    /// Chooses the repairs. Also returns which sides need the second fetch.
    fn decide(&self, scope: &PairScope) -> Option<(ComparisonResult, BySide<bool>)> {
        let state = &mut *self.state.lock();
        let comparison = &mut state.running.as_mut()?.comparison;
        let mut known = std::mem::take(&mut state.differing);
        let has_enough = known.values().flatten().count() >= MAX_NAMES;
        let is_named =
            |side, topic| (known.get(&(side, topic))).is_some_and(|it| has_enough || it.is_some());
        let mut result = comparison.decide(scope, &self.records, self.clock.wall(), is_named);
        let differing = std::mem::take(&mut result.differing).into_iter();
        state.differing = differing
            .map(|it| (it, known.remove(&it).flatten()))
            .collect();
        state.names = state.differing.values().flatten().count();
        Some((result, BySide::new(|side| comparison.has_chosen(side))))
    }

    /// A broker replays no deletion, so these repairs are made here. Returns the number of all repairs at each side.
    fn send_deletions(&self) -> Option<BySide<u64>> {
        let (id, deletions, repairs) = {
            let mut state = self.state.lock();
            let running = state.running.as_mut()?;
            let deletions = std::mem::take(&mut running.deletions);
            (running.id.clone(), deletions, running.repairs)
        };
        let ids = MessageIds::new(rand::random());
        for (side, topic) in deletions {
            if let Some(back) = self.brokers[side].direction.crossing(&topic) {
                self.send_deletion(&self.brokers[side.other()], back.topic, &id, &ids);
            }
        }
        Some(repairs)
    }

    /// Gives the bindings of `writer` the deletion of its `topic` once more.
    fn send_deletion(&self, writer: &PairedBroker, topic: Topic, id: &str, ids: &MessageIds) {
        let mut routes = writer.direction.bindings.iter().zip(&*writer.repairers);
        let key = routes.find_map(|((route, _), key)| route.matches(&topic).then_some(key));
        let lanes = writer.lanes.iter().filter(|it| Some(&it.key()) == key);
        let mut lanes: Vec<_> = lanes.cloned().collect();
        in_one_order(&mut lanes);
        // The semaphore is closed only when the session has ended.
        let Ok(share) = writer.unsettled.clone().try_acquire_many_owned(0) else {
            return;
        };
        let mut message = Message::new(topic, "");
        (message.qos, message.retain) = (QoS::AtLeastOnce, true);
        message.properties.user_properties.push(REPAIR_PROPERTY, id);
        let now = ClockReading::of(&*self.clock);
        let id = self.clock.history().stamp(ids.next(now.wall));
        let stored = StoredMessage::new(id, writer.name.clone(), now.wall, message);
        let tokens = settlement::tokens(Receipt::NONE, share, lanes.len(), &Urgency::None);
        dispatch(&Arc::new(stored), &lanes, tokens, now);
    }

    fn log(&self, result: &ComparisonResult, repairs: BySide<u64>, has_chosen: BySide<bool>) {
        for side in PairSide::BOTH.into_iter().filter(|it| repairs[*it] > 0) {
            let (source, destination) =
                (&self.brokers[side.other()].name, &self.brokers[side].name);
            let values = repairs[side];
            if result.restored[side] > 0 {
                info!(
                    event = "retained_restored",
                    %source,
                    %destination,
                    values,
                    "the destination lacks retained messages that it has had; the bridge sends them again"
                );
            } else {
                info!(
                    event = "retained_compared",
                    %source,
                    %destination,
                    values,
                    "the destination lacks retained messages, or has older ones; the bridge sends those of the source"
                );
            }
        }
        let (from, to) = (
            &self.brokers[PairSide::From].name,
            &self.brokers[PairSide::To].name,
        );
        if result.overruled > 0 {
            warn!(
                event = "retained_overruled",
                %from,
                %to,
                topics = result.overruled,
                "retained messages have changed during a gap at the broker where no client has written them \
                 before; the bridge takes that for an older save, and replaces them with those of their writer"
            );
        }
        let state = self.state.lock();
        if has_chosen.iter().any(|it| *it) && !state.differing.is_empty() {
            let names = state.differing.values().flatten().map(Topic::as_str);
            warn!(
                event = "retained_differs",
                %from,
                %to,
                count = state.differing.len(),
                topics = ?names.take(100).collect::<Vec<_>>(),
                "the two brokers have different retained messages, and nothing shows which are right; publish \
                 them again, or run `mqtt-bridge resync ROUTE`"
            );
        }
    }

    /// Waits until the bindings have the messages that the brokers have for the sessions now.
    async fn until_caught_up(&self) -> Result<(), RetainedError> {
        let caught_up = |side: PairSide| self.brokers[side].source.connection().caught_up();
        match join(caught_up(PairSide::From), caught_up(PairSide::To)).await {
            (true, true) => Ok(()),
            _ => Err(RetainedError::Interrupted),
        }
    }

    /// Waits until the messages that have arrived so far are answered or deferred.
    async fn until_sent(&self) -> Result<(), RetainedError> {
        let arrived = self.clock.wall();
        self.until_caught_up().await?;
        let sent = async || {
            while self.has_messages_from(arrived) {
                sleep(QUEUE_CHECK_INTERVAL).await;
            }
        };
        if timeout(LONG_WAIT, sent()).await.is_err() {
            warn!(
                event = "retained_restore_waits",
                from = %self.brokers[PairSide::From].name,
                to = %self.brokers[PairSide::To].name,
                "the brokers may have different retained messages, but newer ones may still wait in a \
                 backlog; the bridge goes on when that backlog is sent"
            );
            sent().await;
        }
        Ok(())
    }

    /// Whether a binding has a message that had arrived at this time, and is not deferred.
    pub(super) fn has_messages_from(&self, time: Timestamp) -> bool {
        self.lanes().any(|binding| {
            // A message moves from the memory to the store, so the other order could miss it.
            let is_in_memory = binding
                .lock()
                .in_memory()
                .any(|(it, _)| it.received <= time);
            is_in_memory || binding.usage().oldest.is_some_and(|it| it <= time)
        })
    }

    /// A shared store that is away may have the queue of another replica. A full disk holds up nothing, because the
    /// records have a reserve.
    async fn until_store_answers(&self) {
        let Some(binding) = self.lanes().next() else {
            return;
        };
        loop {
            match timeout(STORE_TIMEOUT, binding.store.flush()).await {
                Ok(Ok(()) | Err(StoreError::Full { .. })) => return,
                Ok(Err(_)) => sleep(STORE_TIMEOUT).await,
                Err(_) => {}
            }
        }
    }
}

impl PairedBroker {
    /// Lets the broker send its two-way topics to the observer. `bindings` get those that have changed.
    async fn fetch(&self, bindings: Arc<[BindingKey]>) -> Result<FetchedMessages, RetainedError> {
        let unseen = self.unseen_filters();
        let filters = self.direction.filters().filter(|it| !unseen.contains(it));
        let request = RetainedRequest {
            filters: filters.cloned().collect(),
            bindings,
            unless_sent_since: None,
            written_since: None,
            purpose: FetchPurpose::Compare,
        };
        if request.filters.is_empty() {
            return Ok(FetchedMessages::default());
        }
        match self.source.retained().fetch_retained(request).await {
            Ok(count) => Ok(FetchedMessages {
                count,
                may_be_incomplete: false,
            }),
            // These replays have passed the queue of the broker, which drops in silence.
            Err(RetainedError::Unrecognised { values }) => Ok(FetchedMessages {
                count: values,
                may_be_incomplete: values >= USUAL_QUEUE_LIMIT,
            }),
            Err(error) => Err(error),
        }
    }
}
