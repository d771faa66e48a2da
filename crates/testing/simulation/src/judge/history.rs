//! What the brokers have seen of one message.

use std::collections::BTreeMap;

use bridge_testkit::codec::RawPublish;
use tokio::time::Instant;

use crate::broker::{Arrival, Record, expiry_of, number_of};
use crate::plan::{Binding, Plan};

/// One message of the plan on its way through one binding.
#[derive(Debug)]
pub(super) struct MessageHistory<'a> {
    pub(super) publish: &'a RawPublish,
    pub(super) published: Instant,
    /// When the source sent the message, if it did so exactly once. Otherwise the bridge may have
    /// several copies, each with a fate of its own.
    pub(super) sent_once: Option<Instant>,
    /// When the source received the acknowledgement.
    pub(super) acknowledged: Option<Instant>,
    /// Each time that the destination received the message.
    pub(super) offers: Vec<Arrival>,
}

impl<'a> MessageHistory<'a> {
    /// The histories of the messages that a binding takes, by their numbers.
    pub(super) fn all(
        plan: &'a Plan,
        binding: &Binding,
        source: &Record,
        arrivals: &[Arrival],
        begun: Instant,
    ) -> BTreeMap<u64, Self> {
        let all = plan.messages.iter().filter_map(|(at, publish)| {
            let number = number_of(&publish.payload).filter(|_| binding.matches(&publish.topic))?;
            let sent = source.sent.get(&number).filter(|sent| sent.len() == 1);
            let history = Self {
                publish,
                published: begun + *at,
                sent_once: sent.map(|sent| sent[0]),
                acknowledged: source.acknowledged.get(&number).copied(),
                offers: Vec::new(),
            };
            Some((number, history))
        });
        let mut all: BTreeMap<_, _> = all.collect();
        for arrival in arrivals {
            if let Some(history) = arrival.number.and_then(|number| all.get_mut(&number)) {
                history.offers.push(arrival.clone());
            }
        }
        all
    }

    /// The first offer that the destination accepted.
    pub(super) fn accepted(&self) -> Option<&Arrival> {
        self.offers.iter().find(|offer| offer.refusal.is_none())
    }

    /// When the expiry interval ends.
    pub(super) fn expires(&self) -> Option<Instant> {
        expiry_of(self.publish).map(|left| self.published + left)
    }
}
