//! Finds the symptoms of bindings and sources. These functions only decide.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::quantity::show_duration;
use bridge_core::secrets::quote;
use bridge_core::{
    BindingKey, LinkState, Name, Outage, QoS, Quantity, QueueId, Reason, ReasonCode,
    RefusedRequests, Source, SourceState, StoreError, StoreUsage, Timestamp, TopicFilter,
};

use super::trend::BindingTrend;
use crate::delivery::lane::{LaneStatus, TOO_LARGE};
use crate::delivery::order::FaultKind;
use crate::delivery::refusals::Refusals;
use crate::route::covered_outage::ArrivalRate;
use crate::steps::RouteState;
use crate::telemetry::ages::ClockReading;
use crate::telemetry::condition::{BINDINGS, ConditionType as Type, RECENT, Symptom};
use crate::{BindingSpec, OnDeadLettersFull, OnFull, RouteSpec, covered_outage};

/// Something that has waited this long is stuck. The conditions are checked once a second, so this
/// leaves time to say so within five seconds (I32).
const STUCK_AFTER: Duration = Duration::from_secs(3);
/// Why a backlog has no answers, although its destination does not hang.
const LONG_TRANSFER: &str = "no answer yet, probably because of a long transfer on a slow line";
/// A destination refuses everything after this many refusals in a row.
const MIN_REFUSALS: u32 = 3;

/// Everything that is known about a binding at one moment.
#[derive(Debug)]
pub(crate) struct BindingFacts<'a> {
    pub(crate) key: &'a BindingKey,
    pub(crate) route: &'a RouteSpec,
    pub(crate) spec: &'a BindingSpec,
    pub(crate) lane: &'a LaneStatus,
    pub(crate) usage: &'a StoreUsage,
    /// See [`Store::dead_letter_reasons`](bridge_core::Store::dead_letter_reasons).
    pub(crate) dead_letter_reasons: Vec<(Reason, u64)>,
    pub(crate) trend: &'a BindingTrend,
    /// The destination; `None` while it waits for the lease.
    pub(crate) link: Option<(LinkState, Option<&'a Outage>)>,
    /// Whether messages wait for a declared rate of the destination's session.
    pub(crate) is_throttled: bool,
    /// The window or the rate at which a backlog is sent, in words.
    pub(crate) limit: Option<String>,
    /// See [`Sink::transfer_time`](bridge_core::Sink::transfer_time).
    pub(crate) transfer_time: Duration,
    /// For how long the destination has given no verdict to any binding.
    pub(crate) session_silent_for: Duration,
    /// Whether the stored messages belong to this replica, and whether it may send them now.
    pub(crate) is_sent_here: bool,
    pub(crate) may_send: bool,
    /// For how long the QoS 2 exchanges of all sessions have waited for the store, and its latest error.
    pub(crate) exchanges: (Duration, Option<&'a StoreError>),
    /// The bytes in the queues of all bindings.
    pub(crate) queued_bytes: u64,
    pub(crate) now: ClockReading,
}

/// Everything that is known about a source at one moment.
#[derive(Debug)]
pub(crate) struct SourceFacts<'a> {
    pub(crate) name: &'a Name,
    pub(crate) state: SourceState,
    pub(crate) outage: Option<Outage>,
    /// Its routes, each with its filters that the source refuses.
    pub(crate) routes: Vec<(&'a RouteSpec, &'a [(TopicFilter, String)])>,
    /// What its bindings say: see [`BindingFacts::holds_source`] and [`BindingFacts::silence`].
    pub(crate) holds: Vec<Symptom>,
    pub(crate) silences: Vec<Symptom>,
}

// === impl BindingFacts ===

impl BindingFacts<'_> {
    /// What is wrong at the binding. The first symptom is the main one.
    pub(crate) fn symptoms(&self) -> Vec<Symptom> {
        let store = self.store();
        let mut sending = self.sending(store.is_some());
        let mut outage_during_pause = None;
        if let Some(since) = self.lane.paused {
            let summary = format!("an operator has paused {BINDINGS}");
            let pause = Symptom::new(Type::BindingPaused, summary).since(since);
            // A pause does not hide an outage: the operator has to know that a resume would not help.
            outage_during_pause = sending.replace(pause).filter(|symptom| {
                matches!(
                    symptom.kind,
                    Type::DestinationDown | Type::DestinationStalled
                )
            });
        }
        // A queue that is full for a moment, for example with one large message, delays nothing.
        let overflows = self.trend.overflowing.lasts(self.now.monotonic) >= STUCK_AFTER / 3;
        let full = self
            .full_queue()
            .filter(|_| overflows || sending.is_some() || self.lane.is_slow);
        if full.is_none() {
            let growth = match sending {
                Some(_) => self.trend.growth_in_outage(),
                None => self.trend.growth().filter(|it| it.is_recent),
            };
            // Report a backlog only if no other symptom delays the binding. Otherwise the backlog
            // is just a consequence of that symptom.
            sending = sending.or_else(|| self.backlog());
            if let Some(symptom) = &mut sending {
                symptom.full_in = growth.and_then(|it| self.full_in(it.rate));
            }
        }
        let main = [
            store,
            full,
            self.held_dead_letters()
                .or_else(|| self.lost_dead_letters()),
            sending,
            outage_during_pause,
            self.failing_step(),
            self.kept_qos_0(),
        ];
        let all = main.into_iter().chain(self.secondary_symptoms()).flatten();
        all.map(|symptom| symptom.at([self.key.clone()])).collect()
    }

    /// Says that the binding keeps its source waiting. `symptoms` are those of the binding.
    pub(crate) fn holds_source(&self, symptoms: &[Symptom]) -> Option<Symptom> {
        let waited = self.lane.unacknowledged_for?;
        let blocks = self.lane.waits_for_room
            && self.spec.queue.on_full == OnFull::Backpressure
            && symptoms.iter().any(|one| one.kind == Type::QueueFull);
        if waited < STUCK_AFTER && !blocks {
            return None;
        }
        let main = symptoms
            .first()
            .filter(|one| one.kind == Type::QueueFull || one.kind.delays_messages());
        let cause = main.map_or_else(
            || {
                format!(
                    "{} has neither delivered nor stored a message yet",
                    self.key
                )
            },
            |main| main.summary.replace(BINDINGS, &self.key.to_string()),
        );
        let summary = format!("source {} is held up", self.route.source);
        Some(Symptom::new(Type::SourceHeldUp, summary).because(cause))
    }

    /// Says that the route of the binding has been silent for too long.
    pub(crate) fn silence(&self) -> Option<Symptom> {
        let every = self.route.expect_every?;
        let silent = self.trend.receiving.lasts(self.now.monotonic);
        (silent > every).then(|| {
            let summary = format!(
                "no message arrives from source {} for {BINDINGS}",
                self.route.source
            );
            Symptom::new(Type::RouteSilent, summary)
                .because(format!("expect_every is {}", show_duration(every)))
                .since(self.ago(silent))
                .at([self.key.clone()])
        })
    }

    fn store(&self) -> Option<Symptom> {
        let has_qos2 = (self.route.subscriptions.iter()).any(|it| it.qos == QoS::ExactlyOnce);
        let exchanges =
            Some(self.exchanges).filter(|(waited, _)| has_qos2 && *waited >= STUCK_AFTER);
        let (waited, failure) = exchanges.unwrap_or_default();
        let waited = waited.max(self.trend.storing.lasts(self.now.monotonic));
        let failing = store_failing();
        // A full disk may take a write now and then, when the journal has freed some space.
        let full = self.lane.activity.disk_full.as_ref();
        let full = full.filter(|(_, at)| self.now.monotonic < *at + 2 * STUCK_AFTER);
        match self
            .lane
            .store_failure
            .as_ref()
            .or(full.map(|(failure, _)| failure))
            .or(failure)
        {
            Some(failure) => Some(Symptom::of_store(failure)),
            None if waited >= STUCK_AFTER => Some(
                failing
                    .because("it does not answer")
                    .since(self.ago(waited)),
            ),
            None if !self.may_send && self.link.is_some() && self.usage.queue.entries > 0 => {
                Some(failing.because("this replica could not renew the lease of its queue"))
            }
            None => None,
        }
    }

    /// What delays the messages on their way to the destination, apart from a pause.
    fn sending(&self, store_fails: bool) -> Option<Symptom> {
        let (lane, session) = (self.lane, &self.spec.sink);
        let Some((link, outage)) = self.link else {
            let summary =
                format!("messages of {BINDINGS} wait at this replica, which is on standby");
            // Messages that the store cannot take wait only in memory.
            let stored = self.usage.queue.entries + self.usage.deferred.entries;
            let waits = self.is_sent_here && (stored > 0 || lane.has_waiting);
            return waits.then(|| Symptom::new(Type::QueueUnattended, summary));
        };
        let stalled = self.trend.sending.lasts(self.now.monotonic);
        // A batch that is not full waits on purpose.
        let batch = self.spec.envelope.batch;
        let lingering = batch.filter(|batch| lane.in_flight < u64::from(batch.max_messages));
        let linger = lingering.map_or(Duration::ZERO, |it| it.linger);
        let is_stuck = stalled >= STUCK_AFTER + linger;
        let is_overdue = stalled >= STUCK_AFTER + linger + self.transfer_time;
        // A transfer explains no wait during which the destination answers other bindings.
        let is_passed_over = self.session_silent_for < STUCK_AFTER
            && (is_overdue || stalled >= STUCK_AFTER + linger + self.session_silent_for);
        let about = |kind, what: &str| {
            Symptom::new(kind, format!("destination {session} {what}")).of_session(session)
        };
        let refusals = lane.activity.refusals.as_ref().filter(|it| self.lasts(it));
        let blocked = || {
            about(
                Type::QueueBlocked,
                &format!("has not taken the first message of {BINDINGS}"),
            )
        };
        let is_blocked = lane.is_blocked(self.usage);
        // The store or the dead letters explain why nothing is sent.
        let is_explained = lane.in_flight == 0 && (store_fails || lane.held_dead_letters > 0);
        if let Some(hold) = lane.hold.as_ref().filter(|_| link.is_up()) {
            let symptom = if hold.kind == FaultKind::Overload {
                about(Type::DestinationOverloaded, "is overloaded")
            } else {
                about(
                    Type::DestinationRefusing,
                    &format!("refuses all messages of {BINDINGS}"),
                )
            };
            let refusals = &hold.refusals;
            return Some(Symptom {
                next_attempt: Some(refusals.next_attempt).filter(|at| *at >= self.now.wall),
                ..symptom
                    .because(refusals)
                    .since(refusals.since)
                    .critical_if(is_stuck)
            });
        }
        if let Some(cause) = lane.lacks_memory
            && is_stuck
            && link.is_up()
            && lane.in_flight == 0
            && !is_explained
        {
            let summary = format!("the messages of {BINDINGS} wait for memory");
            return Some(Symptom::new(Type::QueueBlocked, summary).because(cause));
        }
        Some(match (link, &lane.held, refusals) {
            (LinkState::Down, ..) => {
                about(Type::DestinationDown, "is not connected").during(outage)
            }
            (LinkState::Overloaded, ..) => about(Type::DestinationOverloaded, "is overloaded")
                .during(outage)
                .critical_if(is_stuck),
            (_, Some(held), _) => Symptom {
                next_attempt: Some(held.next_attempt).filter(|at| *at >= self.now.wall),
                ..blocked()
                    .because(why_blocked(held))
                    .since(held.since)
                    .critical_if(is_stuck)
            },
            _ if is_passed_over && !is_explained => {
                blocked().because("it answers the messages of other bindings first")
            }
            _ if is_overdue && !is_explained => {
                let cause = if lane.is_probing {
                    "it has closed the connection on some messages, so they are tried one by one"
                } else if lane.in_flight > 0 {
                    "it is connected, but does not answer"
                } else {
                    "it is connected, but other messages of the session have to be answered first"
                };
                about(
                    Type::DestinationStalled,
                    &format!("takes no messages of {BINDINGS}"),
                )
                .because(cause)
                .since(self.ago(stalled))
            }
            // The destination has not seen these messages.
            (.., Some(refusals))
                if matches!(
                    refusals.reason,
                    Reason::InvalidBundle
                        | Reason::TopicInvalid
                        | Reason::TooManyHops
                        | Reason::ClockCorrected
                ) =>
            {
                Symptom::new(
                    Type::DestinationRefusing,
                    format!("{BINDINGS} cannot send any of its messages"),
                )
                .because(refusals)
                .since(refusals.since)
            }
            (.., Some(refusals)) => about(
                Type::DestinationRefusing,
                &format!("refuses all messages of {BINDINGS}"),
            )
            .because(refusals)
            .since(refusals.since),
            _ if is_blocked && !is_explained => {
                blocked().because("the latest attempt got no answer")
            }
            _ => return None,
        })
    }

    /// Whether so many messages in a row have failed, and so recently, that this is a condition.
    fn lasts(&self, failures: &Refusals) -> bool {
        failures.times >= MIN_REFUSALS
            && self.usage.deferred.entries + self.usage.dead_letters.entries > 0
            && self.now.wall.since(failures.since) >= STUCK_AFTER
            && self.now.wall.since(failures.latest) < RECENT
    }

    fn failing_step(&self) -> Option<Symptom> {
        let failures = self.lane.activity.step_failures.as_ref();
        let failures = failures.filter(|it| self.lasts(it))?;
        let summary = format!("a step fails on each new message of {BINDINGS}");
        let symptom = Symptom::new(Type::StepFailing, summary);
        Some(symptom.because(failures).since(failures.since))
    }

    /// Messages are late although the destination takes them.
    fn backlog(&self) -> Option<Symptom> {
        let session = &self.spec.sink;
        // A session is also silent while it has nothing to send.
        let stalled = self.trend.sending.lasts(self.now.monotonic);
        let silent_for = self.session_silent_for.min(stalled);
        let moves = silent_for < STUCK_AFTER * 2 / 3 + self.transfer_time || self.is_throttled;
        self.link.filter(|_| self.lane.is_slow && moves)?;
        let symptom = if self.trend.growth().is_some_and(|growth| growth.is_recent) {
            let summary = format!("destination {session} is slower than the source of {BINDINGS}");
            Symptom::new(Type::QueueGrowing, summary)
        } else {
            let summary = format!("{BINDINGS} sends a backlog to destination {session}");
            Symptom::new(Type::CatchingUp, summary)
        };
        let is_transferring = silent_for >= STUCK_AFTER && !self.is_throttled;
        let transfer = is_transferring.then(|| LONG_TRANSFER.to_owned());
        Some(Symptom {
            cause: transfer.or_else(|| self.limit.clone()),
            ..symptom.of_session(session)
        })
    }

    fn full_in(&self, rate: ArrivalRate) -> Option<Duration> {
        let mut usage = *self.usage;
        if let Some(room) = &mut usage.room {
            // Assume that the queues divide the free room in proportion to their current sizes.
            let queues = self.queued_bytes.checked_div(usage.queue.bytes)?.max(1);
            room.queue.entries /= queues;
            room.queue.bytes /= queues;
        }
        covered_outage([(&self.spec.queue, &usage, rate)])
    }

    fn full_queue(&self) -> Option<Symptom> {
        let (bounds, queue) = (&self.spec.queue, self.usage.own_queue());
        let usual_size = queue.bytes.checked_div(queue.entries)?;
        let is_at_bounds = !bounds.have_room(&queue, usual_size);
        // The disk budget varies a little with the free space of the volume, so a queue that drops
        // messages can be just below it. Such a queue counts as full within 2 %.
        let entries = match bounds.on_full {
            OnFull::Backpressure => 1,
            OnFull::DropOldest | OnFull::DropNewest => 1 + queue.entries / 50,
        };
        let bytes = entries * usual_size;
        let is_at_budget = !self.usage.queue_takes(Quantity { entries, bytes });
        (self.lane.waits_for_room || is_at_bounds || is_at_budget).then(|| {
            let policy = match bounds.on_full {
                OnFull::Backpressure => "new messages wait at the source (on_full: backpressure)",
                OnFull::DropOldest => "the oldest messages are dropped (on_full: drop_oldest)",
                OnFull::DropNewest => "new messages are dropped (on_full: drop_newest)",
            };
            let full = Symptom::new(Type::QueueFull, format!("the queue of {BINDINGS} is full"));
            if is_at_budget && !is_at_bounds {
                full.because(format!(
                    "its part of the budget (limits) is used up; {policy}"
                ))
            } else {
                full.because(policy)
            }
        })
    }

    fn held_dead_letters(&self) -> Option<Symptom> {
        let holds = self.spec.dead_letters.on_full == OnDeadLettersFull::Hold;
        let since = self
            .lane
            .held_dead_letters_since
            .filter(|_| self.lane.are_dead_letters_full && holds)?;
        let summary = format!("{BINDINGS} has no room for more dead letters");
        let cause = "refused messages are held, and later ones wait (on_full: hold)";
        Some(
            Symptom::new(Type::DeadLettersFull, summary)
                .because(cause)
                .since(since),
        )
    }

    fn kept_qos_0(&self) -> Option<Symptom> {
        let (rate, at) = self.lane.activity.qos_0_kept?;
        if self.now.monotonic >= at + RECENT {
            return None;
        }
        let summary = format!(
            "{BINDINGS} has sent messages with QoS 0, so a refusal or a lost connection can lose them"
        );
        let cause = format!(
            "more arrive than the {rate} per second that the send window carries with QoS 1"
        );
        Some(Symptom::new(Type::Qos0Kept, summary).because(cause))
    }

    fn lost_dead_letters(&self) -> Option<Symptom> {
        let lost_at = self.lane.activity.dead_letter_lost_at?;
        if self.now.monotonic >= lost_at + RECENT {
            return None;
        }
        let summary = format!("{BINDINGS} has no room for more dead letters");
        let cause = match self.spec.dead_letters.on_full {
            OnDeadLettersFull::DiscardNewest => "new ones are dropped (on_full: discard_newest)",
            _ => "the newest ones of the commonest reason are dropped",
        };
        Some(Symptom::new(Type::DeadLettersFull, summary).because(cause))
    }

    /// What has become of earlier messages. This does not delay the waiting ones.
    fn secondary_symptoms(&self) -> [Option<Symptom>; 5] {
        let (activity, session) = (&self.lane.activity, &self.spec.sink);
        let with_cause = |symptom, cause: Option<String>| Symptom { cause, ..symptom };
        let deferred = (self.usage.deferred.entries > 0 && self.link.is_some()).then(|| {
            let summary =
                format!("{BINDINGS} retries messages that destination {session} has refused");
            let symptom = Symptom::new(Type::MessagesDeferred, summary).of_session(session);
            with_cause(symptom, self.deferral_cause())
        });
        let dead_letters = (self.usage.dead_letters.entries > 0).then(|| {
            let latest = activity.last_dead_letter;
            let cause = counts_by_reason(&self.dead_letter_reasons)
                .or_else(|| Some(format!("the latest was {}", latest?)));
            with_cause(dead_letters(), cause)
        });
        let dropped = activity
            .last_drop
            .filter(|(_, at)| self.now.monotonic < *at + RECENT);
        let dropped = dropped.map(|(policy, _)| {
            Symptom::new(
                Type::MessagesDropped,
                format!("{BINDINGS} has dropped messages"),
            )
            .because(policy.why())
        });
        let unreadable = activity
            .unreadable
            .as_ref()
            .filter(|_| self.usage.queue.entries + self.usage.deferred.entries > 0);
        let damaged = unreadable.map(|failure| {
            let summary = format!("{BINDINGS} cannot read a waiting message");
            Symptom::new(Type::StoreDamaged, summary).because(failure)
        });
        let unreplaced = self.lane.has_too_many_keys.then(|| {
            let summary =
                format!("{BINDINGS} keeps old messages of some keys, despite queue.keep: newest");
            Symptom::new(Type::QueueGrowing, summary)
                .because("there is no memory for more keys; raise limits.memory")
        });
        [deferred, dead_letters, dropped, damaged, unreplaced]
    }

    /// The log leaves out the text of the destination, so only this cause shows it.
    fn deferral_cause(&self) -> Option<String> {
        let refusal = self.lane.activity.last_deferral.as_ref()?;
        Some(match (refusal.reason, &refusal.reason_string) {
            (Reason::SuspectedTooLarge, _) => format!("{} ({TOO_LARGE})", refusal.reason),
            (_, Some(_)) => refusal.to_string(),
            (reason, None) => reason.to_string(),
        })
    }

    fn ago(&self, time: Duration) -> Timestamp {
        let millis = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        Timestamp::from_millis(self.now.wall.as_millis().saturating_sub(millis))
    }
}

// === impl SourceFacts ===

impl SourceFacts<'_> {
    pub(crate) fn symptoms(self) -> Vec<Symptom> {
        let name = self.name;
        let of_all =
            |symptom: Symptom| symptom.at(self.routes.iter().flat_map(|(route, _)| route.keys()));
        let refused = self.routes.iter().flat_map(|(route, filters)| {
            filters.iter().map(|(filter, reason)| {
                let summary = format!("source {name} refuses a topic filter of {BINDINGS}");
                Symptom::new(Type::FilterDenied, summary)
                    .because(format!("{reason} ({filter})"))
                    .at(route.keys())
            })
        });
        let mut symptoms: Vec<_> = refused.collect();
        if self.state == SourceState::Down {
            let down = Symptom::new(Type::SourceDown, format!("source {name} is not connected"));
            symptoms.push(of_all(down.during(self.outage.as_ref())));
        } else if self.state == SourceState::Connected && symptoms.is_empty() {
            let summary = format!("source {name} has not granted the subscriptions yet");
            symptoms.push(of_all(Symptom::new(Type::SourceNotSubscribed, summary)));
        }
        // These symptoms are merged into one condition, so only the first needs to list all
        // bindings.
        let mut holds = self.holds.into_iter();
        symptoms.extend(holds.next().map(of_all));
        symptoms.extend(holds);
        // Do not report a route as silent if one of these symptoms already explains the silence.
        let affected: BTreeSet<_> = symptoms.iter().flat_map(|one| &one.bindings).collect();
        let is_explained =
            |silence: &Symptom| silence.bindings.iter().any(|key| affected.contains(key));
        let silences: Vec<_> = self
            .silences
            .into_iter()
            .filter(|one| !is_explained(one))
            .collect();
        let all = symptoms.into_iter().chain(silences);
        all.map(|symptom| symptom.of_session(name)).collect()
    }
}

/// Makes one condition of the outage of a session that reads and writes on one connection.
pub(crate) fn join_outages(symptoms: &mut [Symptom], session: &Name) {
    let is = |symptom: &Symptom, kind| symptom.kind == kind && symptom.sessions.contains(session);
    if !symptoms.iter().any(|one| is(one, Type::SourceDown)) {
        return;
    }
    for symptom in symptoms {
        if is(symptom, Type::SourceDown) || is(symptom, Type::DestinationDown) {
            symptom.kind = Type::SourceDown;
            symptom.summary = format!("source and destination {session} is not connected");
        }
    }
}

/// The symptoms of a queue that no binding claims. `stored` is its key in the store.
pub(crate) fn orphaned_queue(
    name: &BindingKey,
    stored: &BindingKey,
    usage: &StoreUsage,
) -> Vec<Symptom> {
    let (waiting, dead) = (usage.waiting(), usage.dead_letters.entries);
    let owner = QueueId::of(stored).map(|QueueId { binding, session, bridge }| {
        format!("; it belongs to the binding id {binding}, the session id {session} and the bridge id {bridge}")
    });
    let summary = format!("no binding of the file claims the queue of {BINDINGS}");
    let cause = if crate::is_state_queue(stored) {
        format!("{name} has the state of steps that the file no longer has")
    } else {
        format!(
            "waiting at {name}: {waiting}, dead letters: {dead}{}",
            owner.unwrap_or_default()
        )
    };
    let orphaned =
        (waiting + dead > 0).then(|| Symptom::new(Type::QueueOrphaned, summary).because(cause));
    let all = orphaned.into_iter().chain((dead > 0).then(dead_letters));
    all.map(|symptom| symptom.at([name.clone()])).collect()
}

/// The symptom of a retired binding. `remaining` says why it cannot be removed yet.
pub(crate) fn retired_binding(
    key: &BindingKey,
    remaining: Option<String>,
    is_standby: bool,
) -> Symptom {
    let symptom = match remaining {
        Some(remaining) => Symptom::new(
            Type::Retiring,
            format!("binding {key} is retired, and not empty yet"),
        )
        .because(remaining),
        None => removable(
            format!("binding {key} is retired and empty, so it is removable"),
            is_standby,
        ),
    };
    symptom.at([key.clone()])
}

/// The symptom of a source with routes that are retired or have moved. `remaining` says what is left to do.
pub(crate) fn retired_source(name: &Name, remaining: Option<&str>, is_standby: bool) -> Symptom {
    let symptom = match remaining {
        Some(remaining) => Symptom::new(
            Type::Retiring,
            format!("source {name} is still needed for routes that are retired or have moved"),
        )
        .because(remaining),
        None => removable(
            format!(
                "source {name} is drained, so you can delete its retired routes and `moved_from: {name}`"
            ),
            is_standby,
        ),
    };
    symptom.of_session(name)
}

/// The symptom of a replica that leaves its group. `remaining` is the first thing that is left to do.
pub(crate) fn leaving_replica(remaining: Option<&String>) -> Symptom {
    let symptom = |summary| Symptom::new(Type::Leaving, summary);
    match remaining {
        Some(remaining) => symptom("this replica is leaving its group").because(remaining),
        None => symptom("this replica has left its group, so it can be removed"),
    }
}

fn removable(summary: String, is_standby: bool) -> Symptom {
    let symptom = Symptom::new(Type::Removable, summary);
    if is_standby {
        symptom.because("this replica is on standby; also ask the active one")
    } else {
        symptom
    }
}

/// The symptom of a trail that fails now with `problem`, or has lost records since the start.
pub(crate) fn trail(problem: Option<String>, lost: u64) -> Symptom {
    let symptom = |summary| Symptom::new(Type::TrailIncomplete, summary);
    match problem {
        Some(problem) => symptom("the trail cannot be written").because(problem),
        None => symptom("the trail could not record some messages, so `find` does not know them")
            .counted(lost),
    }
}

/// The same for the archive.
pub(crate) fn archive(problem: Option<String>, lost: u64) -> Symptom {
    let symptom = |summary| Symptom::new(Type::TrailIncomplete, summary);
    match problem {
        Some(problem) => symptom("the archive cannot be written").because(problem),
        None => symptom("the archive could not keep some messages, so they cannot be resent")
            .counted(lost),
    }
}

/// Why the first message of a queue waits, after these refusals.
fn why_blocked(held: &Refusals) -> String {
    let refusals = match held.times {
        1 => held.to_string(),
        times => format!("{held}, {times} times"),
    };
    // Only a bundle waits after this code.
    if held.reason == Reason::Broker(ReasonCode::NO_MATCHING_SUBSCRIBERS) {
        return format!("{refusals}; start the bridge that unpacks the bundles");
    }
    refusals
}

/// `1200 not_authorized, 600 expired`: the most frequent reason first.
fn counts_by_reason(reasons: &[(Reason, u64)]) -> Option<String> {
    let mut counts = BTreeMap::<_, u64>::new();
    for (reason, count) in reasons {
        *counts.entry(reason.as_str()).or_default() += count;
    }
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    let texts: Vec<_> = counts
        .iter()
        .map(|(reason, count)| format!("{count} {reason}"))
        .collect();
    (!texts.is_empty()).then(|| texts.join(", "))
}

/// A store that fails affects every binding, also one that has not tried to use it: messages of
/// that binding may wait in a database that the bridge cannot read.
pub(crate) fn with_bindings<'a>(
    symptom: Symptom,
    all: impl Iterator<Item = &'a BindingKey>,
) -> Symptom {
    match symptom.kind {
        Type::StoreFailing => symptom.at(all.cloned()),
        _ => symptom,
    }
}

fn dead_letters() -> Symptom {
    Symptom::new(Type::DeadLetters, format!("{BINDINGS} has dead letters"))
}

fn store_failing() -> Symptom {
    Symptom::new(Type::StoreFailing, "the store of the queues fails")
}

impl Symptom {
    /// The symptom of a store whose latest request has failed.
    pub fn of_store(failure: &StoreError) -> Self {
        match failure {
            StoreError::Full { place } => Self::new(Type::DiskFull, "the disk is full")
                .because(format!("no space is left for {place}")),
            _ => store_failing().because(failure),
        }
    }
}

/// The requests that a source has refused.
pub(crate) fn refused_requests(session: &Name, source: &dyn Source) -> Option<Symptom> {
    let RefusedRequests {
        count,
        path,
        reason,
    } = source.connection().refused_requests()?;
    let cause = format!(
        "{count} since the start, the latest for {}, with {reason}",
        quote(path)
    );
    let symptom = Symptom::new(
        Type::RequestsRefused,
        format!("source {session} has refused requests"),
    );
    Some(symptom.because(cause).of_session(session).counted(count))
}

/// What is wrong with the durable state of the steps of a route.
pub(crate) fn step_state(
    route: &RouteSpec,
    state: &RouteState,
    now: Duration,
) -> impl Iterator<Item = Symptom> {
    let keys = state.orphaned.load(Ordering::Relaxed);
    let orphaned = (keys > 0).then(|| {
        let summary = format!(
            "no step of the route {} claims a part of its state",
            route.name
        );
        let cause = format!(
            "keys: {keys}; put the step back as it was; a reload can then remove it with its state"
        );
        Symptom::new(Type::QueueOrphaned, summary).because(cause)
    });
    let waiting = state.waiting.lock().clone();
    let held_up = waiting
        .filter(|(since, _)| now >= *since + STUCK_AFTER)
        .map(|(_, error)| {
            let summary = format!(
                "source {} is held up by the steps of {}",
                route.source, route.name
            );
            let error = error.unwrap_or_else(|| "it does not answer".to_owned());
            let cause = format!("the store cannot read or write their state: {error}");
            Symptom::new(Type::SourceHeldUp, summary)
                .because(cause)
                .at(route.keys())
        });
    let refused = state.refused.load(Ordering::Relaxed);
    let full = (refused > 0).then(|| {
        let summary = format!(
            "the steps of the route {} have no memory for more state",
            route.name
        );
        Symptom::new(Type::StepMemoryFull, summary)
            .because(format!(
                "{refused} readings since the start have become dead letters"
            ))
            .at(route.keys())
            .counted(refused)
    });
    held_up.into_iter().chain(orphaned).chain(full)
}
