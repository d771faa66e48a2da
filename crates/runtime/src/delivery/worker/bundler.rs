//! Sends the messages of a binding with `batch` in [bundles](bundle). For the design see `docs/dev/design-delivery.md#bundles`.
//!
//! To the lane, the bundler is a sink like any other: each message is admitted, and gets an answer of its
//! own. One bundle is in flight at a time, so no message overtakes a bundle that is refused.

mod size_limit;

use std::collections::VecDeque;
use std::fmt::Display;
use std::future::ready;
use std::time::Duration;

use bridge_core::bundle::{self, BundleError};
use bridge_core::{
    AckPacket, AdmissionError, Answer, BatchLimits, BoxFuture, DeliveryStore, LinkState,
    LocalRefusal, Message, Publication, QoS, Quantity, ReasonCode, Reply, Sink, Topic, Unanswered,
    Verdict,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::timeout;

use self::size_limit::SizeLimit;
use crate::BindingSpec;
use crate::delivery::binding::RunningBinding;

/// The parts of a PUBLISH beside its topic and its payload have at most this many bytes.
const PACKET_OVERHEAD: u64 = 16;
/// The lowest [`BundlerState::next_try`], so that one large message does not make the next bundles small.
const MIN_TRY: usize = 32;
/// MQTT 5 §2.4.
const PACKET_TOO_LARGE: ReasonCode = ReasonCode::new(0x95);

/// Stands between the worker of a binding and its sink.
#[derive(Debug)]
pub(super) struct Bundler<'a> {
    binding: &'a RunningBinding,
    sink: &'a dyn Sink,
    topic: Topic,
    limits: BatchLimits,
    state: Mutex<BundlerState>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct BundlerState {
    waiting: VecDeque<AdmittedMessage>,
    /// The sum of their sizes.
    bytes: u64,
    /// Whether the lane offers no more messages until the waiting ones are answered. The bundle is
    /// then sent without waiting for `linger`.
    is_urgent: bool,
    is_sending: bool,
    /// The highest number of messages to try next, after a bundle had no room for all. Without it, a whole
    /// batch would be compressed for each small bundle.
    next_try: Option<usize>,
}

#[derive(Debug)]
struct AdmittedMessage {
    message: Message,
    /// When it was admitted, on the monotonic clock.
    since: Duration,
    /// Whether this replica owned the queue then.
    owned_store: bool,
    reply: Reply,
}

// === impl Bundler ===

impl<'a> Bundler<'a> {
    /// `None` if the binding sends no bundles.
    pub(super) fn new(binding: &'a RunningBinding, sink: &'a dyn Sink) -> Option<Self> {
        let config = binding.config();
        let (topic, limits) = config.spec.bundling()?;
        Some(Self {
            binding,
            sink,
            topic: Topic::parse(topic.constant()?).ok()?,
            limits,
            state: Mutex::default(),
            changed: Notify::new(),
        })
    }

    /// Says whether the lane could offer further messages.
    pub(super) fn expect_more(&self, more: bool) {
        let was_urgent = std::mem::replace(&mut self.state().is_urgent, !more);
        if !more && !was_urgent {
            self.changed.notify_one();
        }
    }

    /// Sends each bundle when it is due.
    pub(super) async fn run(&self) -> ! {
        let mut size_limit = SizeLimit::default();
        loop {
            let due_at = self.state().due_at(&self.limits);
            match due_at.map(|at| at.saturating_sub(self.now())) {
                None => self.changed.notified().await,
                Some(Duration::ZERO) => self.send_bundle(&mut size_limit).await,
                Some(left) => drop(timeout(left, self.changed.notified()).await),
            }
        }
    }

    /// Sends one bundle, and answers its messages.
    async fn send_bundle(&self, size_limit: &mut SizeLimit) {
        let Some((count, packed)) = self.pack(size_limit) else {
            return self.state().give_back(Unanswered::NeverSent);
        };
        let size = packed.as_ref().map_or(0, |it| it.payload.len() as u64);
        let answer = match packed {
            Ok(bundle) => match self.sink.publish(bundle.into()).await {
                Ok(answer) => answer.await,
                Err(AdmissionError::Refused(why @ LocalRefusal::PacketTooLarge { .. })) => {
                    not_sent(PACKET_TOO_LARGE, why)
                }
                Err(AdmissionError::Refused(why @ LocalRefusal::QosUnavailable { .. })) => {
                    not_sent(ReasonCode::QOS_NOT_SUPPORTED, why)
                }
                Err(_) => Answer::Unanswered(Unanswered::NeverSent),
            },
            Err(why) => not_sent(PACKET_TOO_LARGE, why),
        };
        let is_too_large = size_limit.learn(count, size, &answer, self.now());
        let config = self.binding.config();
        let mut state = self.state();
        state.is_sending = false;
        if !is_too_large {
            state.answer(count, answer, &config.spec);
        }
    }

    /// Packs the next bundle, and returns the number of its messages too. Only a bundle of one message can
    /// be too large. `None` if nothing may be sent.
    fn pack(&self, size_limit: &SizeLimit) -> Option<(usize, Result<Message, BundleError>)> {
        let (now, owns_store) = (self.now(), self.owns_store());
        let (mut state, LinkState::Up { limits, .. }) = (self.state(), self.sink.link()) else {
            return None;
        };
        // Another replica may have taken over the messages while they waited here.
        if !owns_store && state.waiting.iter().any(|it| it.owned_store) {
            return None;
        }
        state.is_sending = true;
        let announced = limits.maximum_packet_size.map_or(u64::MAX, u64::from);
        let room = announced.saturating_sub(self.topic.as_str().len() as u64 + PACKET_OVERHEAD);
        let room = room.min(size_limit.bytes());
        let wanted = state.next_count(&self.limits);
        let mut count = state.next_try.map_or(wanted, |most| wanted.min(most));
        loop {
            let messages = state.waiting.iter().take(count);
            let messages = messages.map(|it| (&it.message, now.saturating_sub(it.since)));
            let mut packed = bundle::pack(self.topic.clone(), self.binding.clock.wall(), messages);
            let size = packed.as_mut().map(|bundle| {
                bundle.qos = QoS::AtLeastOnce;
                bundle.payload.len() as u64
            });
            count = match size {
                // Aim 10 % below the limit, because fewer messages compress a little worse.
                Ok(size) if count > 1 && size > room => {
                    usize::try_from(count as u64 * room / size * 9 / 10).unwrap_or(1)
                }
                Err(_) if count > 1 => count / 2,
                _ => {
                    state.next_try = (count < wanted).then_some((count * 2).max(MIN_TRY));
                    return Some((count, packed));
                }
            }
            .max(1);
        }
    }

    fn owns_store(&self) -> bool {
        self.binding
            .store
            .queue_ownership()
            .may_send(&self.binding.queue_key)
    }

    fn now(&self) -> Duration {
        self.binding.clock.monotonic()
    }

    fn state(&self) -> MutexGuard<'_, BundlerState> {
        self.state.lock()
    }
}

impl Sink for Bundler<'_> {
    /// Admits the messages at once: the window of the lane limits how many messages wait here.
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        let (since, owned_store) = (self.now(), self.owns_store());
        let mut state = self.state();
        let was_empty = state.waiting.is_empty();
        for Publication { outgoing, reply } in run {
            state.bytes += outgoing.message.size();
            state.waiting.push_back(AdmittedMessage {
                message: outgoing.message,
                since,
                owned_store,
                reply,
            });
        }
        if was_empty || state.is_full(&self.limits) {
            self.changed.notify_one();
        }
        Box::pin(ready(()))
    }

    fn room(&self) -> Quantity {
        Quantity::MAX
    }

    fn link(&self) -> LinkState {
        self.sink.link()
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        self.sink.changed(seen)
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.sink.close()
    }
}

// === impl BundlerState ===

impl BundlerState {
    fn is_full(&self, limits: &BatchLimits) -> bool {
        self.waiting.len() >= limits.max_messages.into() || self.bytes >= limits.max_bytes
    }

    /// When the next bundle is sent; `None` while one is in flight, or no message waits.
    fn due_at(&self, limits: &BatchLimits) -> Option<Duration> {
        let first = self.waiting.front().filter(|_| !self.is_sending)?;
        let lingers = !self.is_urgent && !self.is_full(limits);
        Some(first.since + limits.linger * u32::from(lingers))
    }

    /// How many of the waiting messages are within `limits`; at least one.
    fn next_count(&self, limits: &BatchLimits) -> usize {
        let mut bytes = 0;
        let messages = self.waiting.iter().take(limits.max_messages.into());
        let fitting = messages.take_while(|it| {
            bytes += it.message.size();
            bytes <= limits.max_bytes
        });
        fitting.count().max(1)
    }

    /// Gives the first `count` messages the answer to their bundle.
    fn answer(&mut self, count: usize, mut answer: Answer, spec: &BindingSpec) {
        // The worker sets this flag again after the lane has processed these answers.
        self.is_urgent = false;
        let others = match answer {
            Answer::Answered { by, code, .. } => match spec.verdict_of(by, code) {
                Verdict::Accepted | Verdict::RefusedForGood => None,
                Verdict::RefusedForNow | Verdict::RefusedByPolicy => Some(Unanswered::Recalled),
            },
            _ => Some(Unanswered::NeverSent),
        };
        for admitted in self.waiting.drain(..count) {
            self.bytes -= admitted.message.size();
            admitted.reply.send(Ok(answer.clone()));
            // Report the timeout only for the first message. The lane sends each timed-out message
            // alone as a probe, and one probe for the bundle is enough.
            if answer == Answer::Unanswered(Unanswered::TimedOut) {
                answer = Answer::Unanswered(Unanswered::AfterAnother);
            }
        }
        // The later messages must not overtake those that are sent again (I08).
        if let Some(how) = others {
            self.give_back(how);
        }
    }

    fn give_back(&mut self, how: Unanswered) {
        for admitted in std::mem::take(self).waiting {
            admitted.reply.send(Ok(Answer::Unanswered(how)));
        }
    }
}

/// The answer for a bundle that the bridge itself refuses to send. Its messages are already
/// admitted, so the refusal is reported like a PUBACK with a reason code.
fn not_sent(code: ReasonCode, why: impl Display) -> Answer {
    Answer::Answered {
        by: AckPacket::PubAck,
        code,
        reason_string: Some(format!("not sent: {why}")),
    }
}
