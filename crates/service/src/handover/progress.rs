//! Takes one source session through the stages of a handover.
//!
//! | stage | the old session | the new sessions | ends when |
//! |---|---|---|---|
//! | catching up | keeps its subscriptions | do not subscribe yet | the backlog has settled |
//! | subscribing | keeps its subscriptions | subscribe, and hold back the messages | all are granted |
//! | draining | unsubscribes | hold back the messages | the rest has settled |
//! | restoring | | fetch the retained values, if they have stopped waiting | the values have arrived |
//!
//! A broker drops messages if a session holds them back for long (I31). Because of the first stage, the
//! next two take only moments. The time for which a session holds back messages also has a limit.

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

use super::record::{HandoverStage, HandoverTarget, SourceRecord};

/// How long the new sessions wait for an old session that is not connected.
const DOWN_LIMIT: Duration = Duration::from_secs(2);
/// How long the new sessions wait before they subscribe, while the old session delivers.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(300);
/// How long the new sessions hold back messages while the old session delivers.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);
/// How long the new sessions hold back messages while only the old session is blocked.
const BLOCKED_LIMIT: Duration = Duration::from_millis(500);
/// How long the new sessions hold back messages that their bindings could not take anyway.
const NO_ROOM_LIMIT: Duration = Duration::from_secs(60);
/// A session that holds back messages for this long is reported as a condition.
const REPORT_AFTER: Duration = Duration::from_secs(2);
/// The delay before an interrupted fetch of retained values is repeated.
const FETCH_RETRY: Duration = Duration::from_secs(1);

/// The readers of the sessions that routes read from.
pub(super) type Readers = BTreeMap<Name, Arc<dyn SessionReader>>;

/// What a step needs to know.
pub(super) struct StepContext<'a> {
    pub(super) readers: &'a Readers,
    /// The sessions that hold back messages for another one.
    pub(super) holding_back: &'a BTreeSet<Name>,
    /// The persistent sessions whose present routing is not stored yet.
    pub(super) unrecorded: &'a BTreeSet<Name>,
    /// The routes that do not subscribe yet, because an old session is catching up.
    pub(super) unsubscribed: &'a BTreeSet<Name>,
    /// Whether a binding keeps its source waiting.
    pub(super) is_blocked: &'a dyn Fn(&BindingKey) -> bool,
    /// The time since the last step.
    pub(super) elapsed: Duration,
    pub(super) spawn: &'a dyn Fn(BoxFuture<'static, ()>) -> AbortOnDropHandle<()>,
}

/// The part of a handover that begins anew with each start and each change.
#[derive(Debug, Default)]
pub(super) struct HandoverProgress {
    /// The task that ends with the stage.
    task: Option<AbortOnDropHandle<()>>,
    /// The part of the limit that the new sessions have waited.
    waited: f64,
    /// For how long they have held back messages.
    held_back: Duration,
    /// For how long a new session has been missing in the stored record.
    unrecorded: Duration,
    /// The targets that had their subscriptions when `task` began.
    granted: Vec<BindingKey>,
}

impl HandoverProgress {
    /// Whether the new sessions have held back messages for so long that an operator has to know.
    pub(super) fn is_slow(&self) -> bool {
        self.held_back >= REPORT_AFTER
    }

    /// Whether the handover has waited for the store for so long that an operator has to know.
    pub(super) fn awaits_store(&self) -> bool {
        self.unrecorded >= REPORT_AFTER
    }

    /// Moves on as far as possible, and returns whether the handover is complete. The caller applies a
    /// changed record before the next step. `reader` is that of the old session.
    pub(super) fn step(
        &mut self,
        (record, targets): (&mut SourceRecord, &mut Vec<HandoverTarget>),
        reader: &Arc<dyn SessionReader>,
        context: &StepContext<'_>,
    ) -> bool {
        let is_over = self.task.take_if(|task| task.is_finished()).is_some();
        let is_waiting = targets.iter().any(|target| {
            let reader = context.readers.get(&target.route.spec.source);
            record.is_awaited_by(target) && reader.is_some_and(|it| it.state() != SourceState::Down)
        });
        if is_waiting {
            let limit = limit(record, targets, &**reader, context);
            self.waited += context.elapsed.div_duration_f64(limit);
            self.held_back += context.elapsed;
        }
        let awaits_record = awaits_record(record, targets, context);
        self.unrecorded = if awaits_record {
            self.unrecorded + context.elapsed
        } else {
            Duration::ZERO
        };
        let await_backlog = || {
            let reader = reader.clone();
            (context.spawn)(async move { reader.backlog_settled().await }.boxed())
        };
        let granted = targets.iter().filter(|it| {
            !context.unsubscribed.contains(&it.binding.route) && is_granted(it, context.readers)
        });
        let granted: Vec<_> = granted.map(|target| target.binding.clone()).collect();
        match record.stage {
            HandoverStage::CatchingUp if is_over || self.waited >= 1.0 => {
                (record.stage, *self) = (HandoverStage::Subscribing, Self::default());
            }
            HandoverStage::CatchingUp if awaits_record => self.held_back = Duration::ZERO,
            HandoverStage::CatchingUp => {
                self.held_back = Duration::ZERO;
                self.task.get_or_insert_with(await_backlog);
            }
            HandoverStage::Subscribing if awaits_record => self.task = None,
            HandoverStage::Subscribing if granted.len() == targets.len() => {
                (record.stage, self.task) = (HandoverStage::Draining, None);
            }
            HandoverStage::Subscribing if record.is_awaited() => {}
            // Some targets cannot subscribe, so the old subscriptions stay. The other targets would get
            // each message twice.
            HandoverStage::Subscribing if is_over => targets.retain(|it| {
                !(granted.contains(&it.binding) && self.granted.contains(&it.binding))
            }),
            HandoverStage::Subscribing => {
                if self.task.is_none() && !granted.is_empty() {
                    (self.granted, self.task) = (granted, Some(await_backlog()));
                }
            }
            HandoverStage::Draining if is_over => {
                if record.earlier.iter().all(|it| !it.is_late) {
                    return true;
                }
                // The new sessions have to read the values.
                record.stop_waiting();
                self.task = Some((context.spawn)(restore(targets, context.readers).boxed()));
                record.stage = HandoverStage::Restoring;
            }
            HandoverStage::Draining => _ = self.task.get_or_insert_with(await_backlog),
            HandoverStage::Restoring => return is_over,
        }
        if self.waited >= 1.0 && record.is_awaited() {
            record.stop_waiting();
            warn!(
                event = "handover_out_of_order",
                session = %record.session,
                client_id = record.client_id,
                "the new session of a route no longer waits for the old one: messages that the \
                 broker has for the old session are forwarded later, behind newer ones"
            );
        }
        false
    }
}

/// Whether the old session has to keep its subscriptions because a new one is not recorded. After
/// another change, the bridge would not know that the broker has messages for the new session (I33).
fn awaits_record(
    record: &SourceRecord,
    targets: &[HandoverTarget],
    context: &StepContext<'_>,
) -> bool {
    let routes = targets.iter().map(|target| &target.route.spec);
    // On a route in both directions, the old session would send back what the new one publishes.
    let mut subscriptions = routes.clone().flat_map(|route| &route.subscriptions);
    let is_two_way = subscriptions.any(|asked| asked.no_local);
    let mut sessions = routes.map(|route| &route.source);
    record.expiry.is_some() && !is_two_way && sessions.any(|name| context.unrecorded.contains(name))
}

/// How long the new sessions would wait if the old one stayed as it is now.
fn limit(
    record: &SourceRecord,
    targets: &[HandoverTarget],
    reader: &dyn SessionReader,
    context: &StepContext<'_>,
) -> Duration {
    let has_no_room = targets.iter().any(|it| (context.is_blocked)(&it.binding));
    let is_blocked = (record.feeds.iter()).any(|it| (context.is_blocked)(&it.binding));
    let is_unrecorded = awaits_record(record, targets, context);
    // Sessions may wait for each other in a circle.
    let holds_back = !record.is_retired() && context.holding_back.contains(&record.session);
    match record.stage {
        _ if reader.state() == SourceState::Down => DOWN_LIMIT,
        HandoverStage::CatchingUp if has_no_room || is_blocked || is_unrecorded => Duration::MAX,
        HandoverStage::CatchingUp => CATCH_UP_LIMIT,
        _ if has_no_room => NO_ROOM_LIMIT,
        _ if is_blocked || holds_back => BLOCKED_LIMIT,
        _ => DRAIN_LIMIT,
    }
}

fn is_granted(target: &HandoverTarget, readers: &Readers) -> bool {
    readers
        .get(&target.route.spec.source)
        .is_some_and(|reader| {
            let refused = TopicSet {
                filters: reader
                    .refused()
                    .into_iter()
                    .map(|(filter, _)| filter)
                    .collect(),
                except: Vec::new(),
            };
            reader.is_answered() && !refused.overlaps(&target.route.topics)
        })
}

/// Fetches the retained values for the targets, because older ones have arrived late (I08).
fn restore(targets: &[HandoverTarget], readers: &Readers) -> impl Future<Output = ()> + use<> {
    let mut by_route = BTreeMap::new();
    for target in targets {
        let reader = readers.get(&target.route.spec.source);
        if let Some(reader) =
            reader.filter(|_| target.route.spec.retained_replays != ReplayPolicy::Skip)
        {
            let new = || (reader.clone(), target.route.topics.clone(), Vec::new());
            let (_, _, bindings) = by_route
                .entry(target.route.spec.name.clone())
                .or_insert_with(new);
            bindings.push(target.binding.clone());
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
