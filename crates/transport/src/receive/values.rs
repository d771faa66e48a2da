//! What the [`SubscriberMachine`](super::subscriber::SubscriberMachine) knows about the retained messages of the broker.

pub(crate) mod backoff;
pub(crate) mod fetched;
pub(crate) mod replays;
