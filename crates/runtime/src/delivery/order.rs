//! The messages of a [lane](crate::delivery::lane), and the order in which they are sent.

mod deferrals;
mod entries;
mod entry;
mod head;
mod ordered;
mod oversized;
mod scheduler;

pub(crate) use self::deferrals::{DEFERRAL_BYTES, Deferral, DeferralChange, DeferralId, Deferrals};
pub(crate) use self::entries::{EntryGroup, EntryHandle, LaneEntries};
pub(crate) use self::entry::{
    DeliveryState, EntryOrigin, FailedAttempts, FaultKind, LaneEntry, Offer, OfferKind, SendOrder,
    StorageState,
};
pub(crate) use self::head::HeadStatus;
pub(crate) use self::scheduler::{KeyClass, KeyGate, KeyRefusal, Scheduled, Scheduler, key_bytes};
