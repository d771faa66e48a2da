//! Takes one source session through the stages of a handover.
//!
//! | stage | the old session | the sessions of the heirs | ends when |
//! |---|---|---|---|
//! | catching up | keeps its subscriptions | do not subscribe yet | the backlog has settled |
//! | subscribing | keeps its subscriptions | subscribe, and hold the messages | all are granted |
//! | draining | unsubscribes | hold the messages | the rest has settled |
//! | restoring | | fetch the retained values, if they did not hold all the time | the values have arrived |
//!
//! A broker drops messages if a session holds them for long (I31). Because of the first stage, the
//! other two take only moments. Each wait also has a limit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, BoxFuture, Name, RetainedError, RetainedRequest, SourceState};
use bridge_runtime::{ReplayPolicy, TopicSet};
use bridge_transport_kit::SessionReader;
use futures_util::FutureExt as _;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::record::{Heir, SourceRecord};

/// How long the heirs wait for an old session that is not connected.
const DOWN_LIMIT: Duration = Duration::from_secs(2);
/// How long they hold messages for an old session that holds messages itself.
const HELD_LIMIT: Duration = Duration::from_millis(500);
/// How long they hold messages while the old session delivers.
const HOLD_LIMIT: Duration = Duration::from_secs(5);
/// How long they hold messages while the old session waits for room, which they would need too.
const STALLED_LIMIT: Duration = Duration::from_secs(60);
/// A connected session that receives nothing of its backlog for this long waits for room.
const STALL: Duration = Duration::from_secs(1);
/// How long they wait with their subscriptions while the old session delivers. That costs no message.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(300);
/// The delay before an interrupted fetch of retained values is repeated.
const FETCH_RETRY: Duration = Duration::from_secs(1);

/// The readers of the sessions that routes read from.
pub(super) type Readers = BTreeMap<Name, Arc<dyn SessionReader>>;

/// What a step needs to know.
pub(super) struct StepContext<'a> {
    pub(super) readers: &'a Readers,
    /// The sessions that hold messages as heirs.
    pub(super) held: &'a BTreeSet<Name>,
    /// The time since the last step.
    pub(super) elapsed: Duration,
    pub(super) spawn: &'a dyn Fn(BoxFuture<'static, ()>) -> AbortOnDropHandle<()>,
}

/// The part of a handover that begins anew with each start and each change.
#[derive(Debug, Default)]
pub(super) struct HandoverProgress {
    stage: HandoverStage,
    /// The task that ends with the stage.
    task: Option<AbortOnDropHandle<()>>,
    /// The part of the limit that the heirs have waited.
    waited: f64,
    /// How many messages the old session had received at the last step.
    received: u64,
    /// For how long it has received none.
    idle: Duration,
    /// The heirs that had their subscriptions when `task` began.
    granted: Vec<BindingKey>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) enum HandoverStage {
    /// Includes catching up, as long as the record says so.
    #[default]
    Subscribing,
    Draining,
    Restoring,
    Done,
}

impl HandoverProgress {
    pub(super) const fn stage(&self) -> HandoverStage {
        self.stage
    }

    /// Moves on as far as possible. The caller applies a changed stage or record before the next step.
    /// `reader` is that of the old session, if the bridge has its settings.
    pub(super) fn step(
        &mut self,
        (record, heirs): (&mut SourceRecord, &mut Vec<Heir>),
        reader: Option<&Arc<dyn SessionReader>>,
        context: &StepContext<'_>,
    ) {
        let is_over = self.task.take_if(|task| task.is_finished()).is_some();
        let Some(reader) = reader else {
            (record.caught_up, record.overtaken) = (true, true);
            return;
        };
        let is_confirmed = heirs.iter().all(|heir| is_granted(heir, context.readers));
        let is_waiting = heirs.iter().any(|heir| {
            let reader = context.readers.get(&heir.route.spec.source);
            reader.is_some_and(|reader| reader.state() != SourceState::Down)
        });
        if is_waiting {
            let is_held = !record.is_retired() && context.held.contains(&record.session);
            let limit = self.limit(record, &**reader, is_held, context.elapsed);
            self.waited += context.elapsed.div_duration_f64(limit);
        }
        let await_backlog = || {
            let reader = reader.clone();
            (context.spawn)(async move { reader.backlog_settled().await }.boxed())
        };
        match self.stage {
            HandoverStage::Subscribing if !record.caught_up => {
                if is_over || self.waited >= 1.0 {
                    (record.caught_up, *self) = (true, Self::default());
                } else {
                    self.task.get_or_insert_with(await_backlog);
                }
            }
            HandoverStage::Subscribing if is_confirmed => {
                (self.stage, self.task) = (HandoverStage::Draining, None);
            }
            // Some heirs cannot subscribe, so the old subscriptions stay. The other heirs would get
            // each message twice.
            HandoverStage::Subscribing if record.overtaken => {
                let granted = heirs
                    .iter()
                    .filter(|heir| is_granted(heir, context.readers));
                let granted: Vec<_> = granted.map(|heir| heir.binding.clone()).collect();
                if is_over {
                    heirs.retain(|it| {
                        !(granted.contains(&it.binding) && self.granted.contains(&it.binding))
                    });
                } else if self.task.is_none() && !granted.is_empty() {
                    (self.granted, self.task) = (granted, Some(await_backlog()));
                }
            }
            HandoverStage::Draining if is_over && record.overtaken => {
                self.task = Some((context.spawn)(restore(heirs, context.readers).boxed()));
                self.stage = HandoverStage::Restoring;
            }
            HandoverStage::Draining | HandoverStage::Restoring if is_over => {
                self.stage = HandoverStage::Done;
            }
            HandoverStage::Draining => _ = self.task.get_or_insert_with(await_backlog),
            _ => {}
        }
        if self.waited >= 1.0 && self.stage <= HandoverStage::Draining && !record.overtaken {
            record.overtaken = true;
            warn!(
                event = "handover_out_of_order",
                session = %record.session,
                client_id = record.client_id,
                "the new session of a route no longer waits for the old one: messages that the \
                 broker holds for the old session are forwarded later, behind newer ones"
            );
        }
    }

    fn limit(
        &mut self,
        record: &SourceRecord,
        reader: &dyn SessionReader,
        is_held: bool,
        elapsed: Duration,
    ) -> Duration {
        let received = reader.stats().received;
        let is_idle = std::mem::replace(&mut self.received, received) == received;
        self.idle = if is_idle {
            self.idle + elapsed
        } else {
            Duration::ZERO
        };
        let is_stalled = self.idle >= STALL;
        let is_draining = self.stage == HandoverStage::Draining;
        match (reader.state(), record.caught_up) {
            (SourceState::Down, _) => DOWN_LIMIT,
            (_, false) if is_stalled => Duration::MAX,
            (_, false) => CATCH_UP_LIMIT,
            (_, true) if is_held => HELD_LIMIT,
            (_, true) if is_stalled && is_draining && reader.is_answered() => STALLED_LIMIT,
            (_, true) => HOLD_LIMIT,
        }
    }
}

fn is_granted(heir: &Heir, readers: &Readers) -> bool {
    readers.get(&heir.route.spec.source).is_some_and(|reader| {
        let refused = TopicSet {
            filters: reader
                .refused()
                .into_iter()
                .map(|(filter, _)| filter)
                .collect(),
            except: Vec::new(),
        };
        reader.is_answered() && !refused.overlaps(&heir.route.topics)
    })
}

/// Fetches the retained values for the heirs, because older ones have arrived late (I08).
fn restore(heirs: &[Heir], readers: &Readers) -> impl Future<Output = ()> + use<> {
    let mut by_route = BTreeMap::new();
    for heir in heirs {
        let reader = readers.get(&heir.route.spec.source);
        if let Some(reader) =
            reader.filter(|_| heir.route.spec.retained_replays != ReplayPolicy::Skip)
        {
            let new = || (reader.clone(), heir.route.topics.clone(), Vec::new());
            let (_, _, bindings) = by_route
                .entry(heir.route.spec.name.clone())
                .or_insert_with(new);
            bindings.push(heir.binding.clone());
        }
    }
    async move {
        for (route, (reader, topics, bindings)) in by_route {
            let request = RetainedRequest {
                filters: topics.filters,
                bindings: bindings.into(),
                unless_sent_since: None,
            };
            loop {
                match reader.fetch_retained(request.clone()).await {
                    Err(RetainedError::Disconnected | RetainedError::Interrupted) => {
                        sleep(FETCH_RETRY).await;
                    }
                    Ok(_) | Err(RetainedError::Unsupported) => break,
                    Err(error) => {
                        break warn!(
                            event = "handover_values_outdated",
                            %route,
                            %error,
                            "messages of the old session have arrived late, and the retained \
                             values cannot be fetched again: the destination may have old ones"
                        );
                    }
                }
            }
        }
    }
}
