//! What a comparison knows beside the records and the fetched messages.

use super::side::{BySide, PairSide};

/// What a topic corresponds to at the other broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Counterpart {
    /// The digest of the topic there.
    pub topic: u64,
    /// A route brings that topic back to this one, so the other broker shows its message too.
    pub is_fetched: bool,
    /// In addition, no step changes the payload on the way.
    pub is_comparable: bool,
    /// See `ordered_by`.
    pub ordered_by: Option<PairSide>,
}

/// What holds for all topics of a comparison.
#[derive(Debug, Clone, Copy, Default)]
pub struct PairScope {
    /// What holds for each broker.
    pub brokers: BySide<BrokerScope>,
    /// The routes have changed since the last comparison.
    pub is_edited: bool,
}

/// What holds for all topics of one broker.
#[derive(Debug, Clone, Copy, Default)]
pub struct BrokerScope {
    /// See [`RetainedKey::session`](bridge_core::RetainedKey::session).
    pub session: u32,
    /// Its session was missing since the last comparison, so it may have lost its data.
    pub has_lost_session: bool,
    /// See `restore_retained`.
    pub restores: bool,
    /// The broker may have dropped a part of the fetch without a sign.
    pub may_be_incomplete: bool,
    /// It most likely has.
    pub is_cut_off: bool,
}
