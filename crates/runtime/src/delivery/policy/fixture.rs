//! Messages and offers for the tests of the policies.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Backoff, DeliveryPath, Message, MessageId, MessageStage, StoredMessage, Timestamp, Unanswered,
};

use super::{
    Blame, BlameContext, BlameDecision, DestinationFault, LinkTracker, OfferAttempt,
    PolicySettings, SendWindow,
};
use crate::delivery::order::{
    EntryHandle, EntryOrigin, FailedAttempts, LaneEntries, LaneEntry, Offer, OfferKind, Scheduler,
    StorageState,
};
use crate::telemetry::ages::{AgeTracker, ClockReading};

pub(super) fn at(millis: u64) -> ClockReading {
    let monotonic = Duration::from_millis(millis);
    ClockReading {
        wall: Timestamp::from_millis(1_764_486_000_000).after(monotonic),
        monotonic,
    }
}

/// Adds a message that is only in memory.
pub(super) fn arrived(entries: &mut LaneEntries, key: &str, now: ClockReading) -> EntryHandle {
    let message = Arc::new(StoredMessage {
        id: MessageId::new(now.wall, rand::random()),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: "s".parse().unwrap(),
        received: now.wall,
        message: Message::new(key.parse().unwrap(), "1"),
    });
    let storage = StorageState::Memory(entries.next_number());
    entries.insert(LaneEntry {
        origin: EntryOrigin::Source,
        ..LaneEntry::new(message, None, storage, now.monotonic)
    })
}

/// A policy with its context. No decision is carried out.
pub(super) struct BlameFixture<B> {
    pub(super) blame: B,
    pub(super) settings: PolicySettings,
    pub(super) window: SendWindow,
    time: AgeTracker,
    scheduler: Scheduler,
    entries: LaneEntries,
}

impl<B: Blame> BlameFixture<B> {
    pub(super) fn new(blame: B) -> Self {
        Self {
            blame,
            settings: PolicySettings {
                max_attempts: 3,
                retry_window: Duration::from_secs(900),
                retry_interval: Duration::from_secs(120),
                fixed_address: false,
                backoff: Backoff::default(),
                random: || 0,
            },
            window: SendWindow::default(),
            time: AgeTracker::new(at(0)),
            scheduler: Scheduler::default(),
            entries: LaneEntries::default(),
        }
    }

    pub(super) fn advance_to(&mut self, millis: u64) {
        self.time.advance(at(millis));
    }

    pub(super) fn with<T>(&mut self, call: impl FnOnce(&mut B, &mut BlameContext<'_>) -> T) -> T {
        let mut cx = BlameContext {
            settings: &self.settings,
            time: &self.time,
            link: &LinkTracker::new(),
            queue_waits: false,
            scheduler: &mut self.scheduler,
            window: &mut self.window,
        };
        call(&mut self.blame, &mut cx)
    }

    pub(super) fn offer(&mut self, key: &str, kind: OfferKind) -> OfferAttempt {
        self.offer_after(key, kind, None)
    }

    /// Offers a message that has these failures.
    pub(super) fn offer_after(
        &mut self,
        key: &str,
        kind: OfferKind,
        failures: Option<FailedAttempts>,
    ) -> OfferAttempt {
        let now = self.time.now();
        assert!(self.blame.admit(now.monotonic));
        let handle = arrived(&mut self.entries, key, now);
        let offer = Offer::new(now.monotonic, DeliveryPath::Live, kind, self.window.round());
        let mut attempt = OfferAttempt::new(handle, self.entries.get(handle).unwrap(), offer);
        attempt.failures = failures;
        self.with(|blame, cx| blame.offered(&mut attempt, cx));
        attempt
    }

    /// Offers a message that the destination accepts.
    pub(super) fn accept(&mut self, key: &str) {
        let attempt = self.offer(key, OfferKind::Pipelined);
        self.with(|blame, cx| blame.accepted(&attempt, true, cx));
        self.blame.ended(&attempt);
    }

    pub(super) fn fault(
        &mut self,
        attempt: &mut OfferAttempt,
        fault: &DestinationFault,
    ) -> BlameDecision {
        let decision = self.with(|blame, cx| blame.fault(attempt, fault, cx));
        self.blame.ended(attempt);
        decision
    }

    pub(super) fn unanswered(
        &mut self,
        attempt: &mut OfferAttempt,
        how: Unanswered,
    ) -> BlameDecision {
        let decision = self.with(|blame, cx| blame.unanswered(attempt, how, cx));
        self.blame.ended(attempt);
        decision
    }
}
