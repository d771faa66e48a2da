//! Acknowledging a message to its source after all its bindings have settled it.

pub(crate) mod window;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bridge_core::{AckRun, Acknowledge, Receipt};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::OwnedSemaphorePermit;

use crate::settlement::window::WindowSlot;

/// A message that waits until its bindings have settled it (I07).
#[derive(Debug)]
struct Settlement {
    waiting_for: AtomicUsize,
    acknowledge: Mutex<Option<Receipt>>,
    /// The memory permit of the message, released when all bindings have settled. The semaphore is
    /// closed when a reload has ended the source: the broker then delivers the message again to the
    /// next one.
    share: OwnedSemaphorePermit,
}

/// The part of one binding in a settlement. If it is dropped unused, the message is left with its
/// source.
pub(crate) struct SettlementToken(SettlementPart, Urgency);

enum SettlementPart {
    /// The message has no other binding. The permit is that of [`Settlement::share`].
    Whole(Receipt, OwnedSemaphorePermit),
    OneOf(Arc<Settlement>),
}

/// Messages that a binding has settled. Their sources are acknowledged together when it is dropped.
#[derive(Debug, Default)]
pub(crate) struct SettledRun {
    acks: AckRun,
    shares: Option<OwnedSemaphorePermit>,
}

/// How much the source is held up while a binding keeps a message only in memory.
#[derive(Debug, Clone)]
pub(crate) enum Urgency {
    None,
    /// The message keeps a place in the window of the source.
    HoldsWindow {
        _slot: Arc<WindowSlot>,
    },
    /// The source already waits for acknowledgements.
    SourceWaits,
}

impl fmt::Debug for SettlementToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

/// Creates the tokens for `bindings` bindings. Without bindings, the message is acknowledged at
/// once.
pub(crate) fn tokens(
    acknowledge: Receipt,
    share: OwnedSemaphorePermit,
    bindings: usize,
    urgency: &Urgency,
) -> Vec<SettlementToken> {
    if bindings == 0 {
        acknowledge.settled();
        return Vec::new();
    }
    let settlement = Arc::new(Settlement {
        waiting_for: AtomicUsize::new(bindings),
        acknowledge: Mutex::new(Some(acknowledge)),
        share,
    });
    (0..bindings)
        .map(|_| SettlementToken(SettlementPart::OneOf(settlement.clone()), urgency.clone()))
        .collect()
}

/// A message of a bundle is one part of the settlement of the bundle.
impl Acknowledge for SettlementToken {
    fn settled(self: Box<Self>) {
        Self::settled(*self);
    }

    fn leave(self: Box<Self>) {
        Self::leave(*self);
    }
}

impl SettlementToken {
    /// The token for a message that has one binding.
    pub(crate) const fn whole(
        receipt: Receipt,
        share: OwnedSemaphorePermit,
        urgency: Urgency,
    ) -> Self {
        Self(SettlementPart::Whole(receipt, share), urgency)
    }

    /// The binding has settled the message. The last binding acknowledges it to the source.
    pub(crate) fn settled(self) {
        SettledRun::default().push(self);
    }

    /// Whether the message has to be written at once, so that the source can go on (I31).
    pub(crate) const fn source_waits(&self) -> bool {
        matches!(self.1, Urgency::SourceWaits)
    }

    /// From now on, the source does not wait for the destination of this binding.
    pub(crate) fn release_window(&mut self) {
        self.1 = Urgency::None;
    }

    /// Whether another part was left with the source.
    pub(crate) fn is_left(&self) -> bool {
        matches!(&self.0, SettlementPart::OneOf(all) if all.receipt().is_none())
    }

    /// Whether a reload has ended the source, so that its broker delivers the message again.
    pub(crate) fn is_left_behind(&self) -> bool {
        let share = match &self.0 {
            SettlementPart::Whole(_, share) => share,
            SettlementPart::OneOf(all) => &all.share,
        };
        share.semaphore().is_closed()
    }

    /// The binding could not settle the message, so the source has to deliver it again.
    pub(crate) fn leave(self) {
        let receipt = match self.0 {
            SettlementPart::Whole(receipt, _) => Some(receipt),
            SettlementPart::OneOf(all) => all.receipt().take(),
        };
        receipt.into_iter().for_each(Receipt::leave);
    }
}

impl Settlement {
    fn receipt(&self) -> MutexGuard<'_, Option<Receipt>> {
        self.acknowledge.lock()
    }
}

impl SettledRun {
    pub(crate) fn push(&mut self, token: SettlementToken) {
        match token.0 {
            SettlementPart::Whole(receipt, share) => {
                self.acks.push(receipt);
                match &mut self.shares {
                    Some(all) if Arc::ptr_eq(all.semaphore(), share.semaphore()) => {
                        all.merge(share);
                    }
                    other => *other = Some(share),
                }
            }
            SettlementPart::OneOf(all) => {
                let is_last = all.waiting_for.fetch_sub(1, Ordering::AcqRel) == 1;
                if let Some(receipt) = is_last.then(|| all.receipt().take()).flatten() {
                    self.acks.push(receipt);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU32;

    use tokio::sync::Semaphore;

    use super::*;

    #[derive(Debug, Clone, Default)]
    struct Counted(Arc<(AtomicU32, AtomicU32)>);

    impl Acknowledge for Counted {
        fn settled(self: Box<Self>) {
            self.0.0.fetch_add(1, Ordering::SeqCst);
        }
        fn leave(self: Box<Self>) {
            self.0.1.fetch_add(1, Ordering::SeqCst);
        }
    }

    impl Counted {
        fn counts(&self) -> (u32, u32) {
            (
                self.0.0.load(Ordering::SeqCst),
                self.0.1.load(Ordering::SeqCst),
            )
        }
    }

    fn three(counted: &Counted, shares: &Arc<Semaphore>) -> [SettlementToken; 3] {
        let share = shares.clone().try_acquire_owned().unwrap();
        tokens(Receipt::new(counted.clone()), share, 3, &Urgency::None)
            .try_into()
            .unwrap()
    }

    #[test]
    fn i07_the_source_is_acknowledged_after_the_last_binding_has_settled() {
        let (counted, shares) = (Counted::default(), Arc::new(Semaphore::new(1)));
        let [a, b, c] = three(&counted, &shares);
        a.settled();
        b.settled();
        assert_eq!(counted.counts(), (0, 0));
        assert_eq!(shares.available_permits(), 0);
        c.settled();
        assert_eq!(counted.counts(), (1, 0));
        assert_eq!(shares.available_permits(), 1);
    }

    #[test]
    fn a_message_that_one_binding_leaves_with_the_source_is_not_acknowledged() {
        let (counted, shares) = (Counted::default(), Arc::new(Semaphore::new(1)));
        let [a, b, c] = three(&counted, &shares);
        a.settled();
        b.leave();
        c.settled();
        assert_eq!(counted.counts(), (0, 1));
        assert_eq!(shares.available_permits(), 1);
    }

    #[test]
    fn a_message_knows_whether_another_one_of_its_bundle_was_left() {
        let (counted, shares) = (Counted::default(), Arc::new(Semaphore::new(2)));
        let [a, b, c] = three(&counted, &shares);
        let share = shares.clone().try_acquire_owned().unwrap();
        let at_binding = tokens(Receipt::new(b), share, 1, &Urgency::None).remove(0);
        a.settled();
        assert!(!c.is_left());
        at_binding.leave();
        assert!(c.is_left());
    }

    #[test]
    fn i34_a_run_gives_its_memory_back_to_each_source() {
        let (counted, mut run) = (Counted::default(), SettledRun::default());
        let sources = [2, 2].map(|permits| Arc::new(Semaphore::new(permits)));
        for source in [&sources[0], &sources[0], &sources[1]] {
            let share = source.clone().try_acquire_owned().unwrap();
            let receipt = Receipt::new(counted.clone());
            run.push(SettlementToken::whole(receipt, share, Urgency::None));
        }
        drop(run);
        assert_eq!(counted.counts(), (3, 0));
        assert_eq!(sources.map(|it| it.available_permits()), [2, 2]);
    }

    #[test]
    fn a_token_that_is_dropped_acknowledges_nothing() {
        let (counted, shares) = (Counted::default(), Arc::new(Semaphore::new(1)));
        let [a, b, c] = three(&counted, &shares);
        a.settled();
        drop(b);
        c.settled();
        assert_eq!(counted.counts(), (0, 0));
        assert_eq!(shares.available_permits(), 1);
    }

    #[test]
    fn a_delivery_that_no_binding_wants_is_acknowledged_at_once() {
        let (counted, shares) = (Counted::default(), Arc::new(Semaphore::new(1)));
        let share = shares.clone().try_acquire_owned().unwrap();
        assert!(tokens(Receipt::new(counted.clone()), share, 0, &Urgency::None).is_empty());
        assert_eq!(counted.counts(), (1, 0));
    }
}
