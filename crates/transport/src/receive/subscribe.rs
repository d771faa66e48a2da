//! What the [`SubscriberMachine`](super::subscriber::SubscriberMachine) knows about the subscriptions at the broker.

pub(crate) mod known_filters;
pub(crate) mod ledger;
pub(crate) mod overlaps;
pub(crate) mod planner;
pub(crate) mod restart;
pub(crate) mod status;
