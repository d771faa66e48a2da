//! What the owner of queues writes down for the other replicas (I41).
//!
//! The bounds of a queue count only the messages that its own member has received. So an owner
//! remembers how many messages it holds for each other member. These are only numbers: it does not
//! matter which of the messages they stand for.

use std::collections::BTreeMap;

use bridge_core::Quantity;
use serde::{Deserialize, Serialize};

/// The JSON column `note` of `bridge_owner`. The keys of both maps are the keys of queues.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OwnerNote {
    /// The messages that the owner holds for other members.
    pub(crate) shares: BTreeMap<String, MemberShares>,
    /// The member that has received all messages that `shares` does not count. `None` is the member
    /// of this owner.
    pub(crate) default_member: Option<String>,
    /// The bindings whose messages other members may transfer to this owner.
    pub bindings: BTreeMap<String, SendState>,
}

/// Whether a member can deliver the messages of a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SendState {
    /// It delivers, and has few messages.
    CaughtUp,
    /// It delivers, and has a backlog.
    Backlogged,
    /// For some time, it has had no connection to the destination, or the destination has taken nothing.
    Unreachable,
    /// It does not deliver for another reason, or only for a moment.
    NotDelivering,
}

/// How many messages of one queue belong to each member, by `bridge.instance_id`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MemberShares(BTreeMap<String, Quantity>);

impl SendState {
    /// Whether the queue of the binding gets shorter.
    pub const fn delivers(self) -> bool {
        matches!(self, Self::CaughtUp | Self::Backlogged)
    }
}

impl MemberShares {
    /// Each member that has messages, with their number.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Quantity)> {
        self.0.iter().map(|(member, share)| (&**member, *share))
    }

    /// The sum of all shares.
    pub fn total(&self) -> Quantity {
        let mut total = Quantity::default();
        self.0.values().for_each(|share| total += *share);
        total
    }

    /// Adds messages to the share of `member`.
    pub fn add(&mut self, member: &str, more: Quantity) {
        if more.entries > 0 {
            *self.0.entry(member.to_owned()).or_default() += more;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn subtract(&mut self, member: &str, less: Quantity) {
        if let Some(share) = self.0.remove(member) {
            self.add(member, share.saturating_sub(less));
        }
    }

    /// Lowers the shares until their sum is at most `most`. Returns by how much.
    pub(crate) fn limit_to(&mut self, mut most: Quantity) -> Quantity {
        let before = self.total();
        self.0.retain(|_, share| {
            *share = share.min(most);
            most = most.saturating_sub(*share);
            share.entries > 0
        });
        before.saturating_sub(self.total())
    }
}
