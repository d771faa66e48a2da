//! Handles the state that a broker keeps from an earlier connection: reports a lost session, and
//! ends subscriptions that are no longer configured.

use std::sync::Arc;

use bridge_core::{ReasonCode, TopicFilter};
use tracing::{info, warn};

use super::DesiredSubscriptions;
use super::ReaderShared;
use super::known_filters::{FilterAudiences, KnownFilters};
use super::planner::MAX_FILTERS_PER_REQUEST;
use crate::connection::SubscribeError;
use crate::session::ConnectedBroker;

/// The broker had no such subscription: MQTT 5 §3.11.3.
const NO_SUBSCRIPTION_EXISTED: ReasonCode = ReasonCode::new(0x11);

/// Subscriptions at the broker of one connection that are no longer wanted.
#[derive(Debug)]
pub(super) struct StaleSubscriptions<'a> {
    known_filters: &'a mut KnownFilters,
    client_id: String,
    broker: String,
    /// The broker has resumed the session.
    resumed: bool,
    wanted: Arc<DesiredSubscriptions>,
    /// The filters that the broker may have, as saved on this connection.
    saved: Option<FilterAudiences>,
    filters: Vec<String>,
    /// Filters whose messages now go to more receivers than before, with their old audience. The
    /// new receivers have not received the retained messages yet.
    outdated: FilterAudiences,
    /// A refused UNSUBSCRIBE has been logged.
    logged_refusal: bool,
}

impl<'a> StaleSubscriptions<'a> {
    pub(super) fn new(known_filters: &'a mut KnownFilters, broker: ConnectedBroker<'_>) -> Self {
        Self {
            known_filters,
            client_id: broker.client_id.to_owned(),
            broker: broker.endpoint.to_owned(),
            resumed: broker.connack.session_present,
            wanted: Arc::default(),
            saved: None,
            filters: Vec::new(),
            outdated: FilterAudiences::new(),
            logged_refusal: false,
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.filters.is_empty()
    }

    /// Finds the subscriptions that are no longer wanted, and saves the filters that the broker
    /// will have. This happens before the reader subscribes, so that a crash in between loses no
    /// filter.
    pub(super) async fn find(&mut self, shared: &ReaderShared, wanted: Arc<DesiredSubscriptions>) {
        self.wanted = wanted;
        let known_filters = match self.saved.take() {
            Some(saved) => saved,
            None if shared.session_expiry().is_some() => self.of_an_earlier_connection(shared),
            None => FilterAudiences::new(),
        };
        let is_wanted = |filter: &String| {
            let mut wanted = self.wanted.subscriptions.iter();
            wanted.any(|subscription| subscription.filter.as_str() == filter)
        };
        let (still, left): (FilterAudiences, FilterAudiences) = known_filters
            .into_iter()
            .partition(|(filter, _)| is_wanted(filter));
        self.filters = left.into_keys().collect();
        self.outdated = still;
        self.outdated.retain(|filter, audience| {
            let now = self.wanted.audience(filter);
            let mut now = now.lines();
            !audience.is_empty() && !now.all(|who| audience.lines().any(|known| known == who))
        });
        self.save(shared).await;
    }

    /// The filters that the broker still has from an earlier connection.
    fn of_an_earlier_connection(&self, shared: &ReaderShared) -> FilterAudiences {
        let known_filters = self.known_filters.at(&self.client_id, &self.broker);
        match (self.resumed, known_filters.is_empty()) {
            (false, false) => {
                // Only count a broker that had the session: another broker in the list never had
                // it.
                shared.counters.sessions_lost.add(1);
                warn!(
                    event = "session_lost",
                    session = %shared.config.name,
                    client_id = self.client_id,
                    broker = self.broker,
                    "the broker has lost the session and the messages that it kept for it; \
                     subscribing again"
                );
            }
            (true, true) => info!(
                event = "session_unknown",
                session = %shared.config.name,
                client_id = self.client_id,
                broker = self.broker,
                "the broker has a session with this client id that this bridge does not \
                 remember: if the session has topic filters that are not configured, their \
                 messages are acknowledged and dropped"
            ),
            (true, false) => return known_filters,
            (false, true) => {}
        }
        FilterAudiences::new()
    }

    async fn save(&mut self, shared: &ReaderShared) {
        let wanted = self.wanted.subscriptions.iter();
        let wanted = wanted.map(|subscription| {
            let filter = subscription.filter.as_str();
            let audience = self.outdated.get(filter).cloned();
            let audience = audience.unwrap_or_else(|| self.wanted.audience(filter));
            (filter.to_owned(), audience)
        });
        let left = self.filters.iter().cloned();
        let known_filters: FilterAudiences = wanted
            .chain(left.map(|filter| (filter, String::new())))
            .collect();
        self.saved = Some(known_filters.clone());
        if shared.session_expiry().is_some() {
            self.known_filters
                .save(&self.client_id, &self.broker, known_filters)
                .await;
        }
    }

    /// Whether the broker has to send the retained messages for `filter` again, although it already
    /// has the subscription.
    pub(super) fn wants_retained(&self, filter: &TopicFilter) -> bool {
        self.outdated.contains_key(filter.as_str())
    }

    /// Records that the broker has granted these subscriptions, and sends their retained messages.
    pub(super) async fn granted(
        &mut self,
        shared: &ReaderShared,
        filters: impl Iterator<Item = &TopicFilter>,
    ) {
        let before = self.outdated.len();
        for filter in filters {
            self.outdated.remove(filter.as_str());
        }
        if self.outdated.len() < before {
            self.save(shared).await;
        }
    }

    /// Asks the broker to end these subscriptions. If it refuses one, the reader asks again later.
    pub(super) async fn unsubscribe(
        &mut self,
        shared: &ReaderShared,
    ) -> Result<(), SubscribeError> {
        if self.filters.is_empty() {
            return Ok(());
        }
        let (mut refused, mut ended) = (Vec::new(), 0);
        let result = self
            .send_unsubscribe(shared, &mut refused, &mut ended)
            .await;
        if result.is_ok() {
            self.filters = refused;
            self.save(shared).await;
        }
        // Count them last: the counter then shows that the filters are also removed from the file.
        shared.counters.leftover_subscriptions.add(ended);
        result
    }

    async fn send_unsubscribe(
        &mut self,
        shared: &ReaderShared,
        refused: &mut Vec<String>,
        ended: &mut u64,
    ) -> Result<(), SubscribeError> {
        let line = &shared.acks.line;
        for batch in self.filters.chunks(MAX_FILTERS_PER_REQUEST) {
            line.limiter.request_turn().await;
            let answer = line.unsubscribe(batch).ok_or(SubscribeError::Ended)?;
            let answer = line
                .granted(answer, shared.config.answer_timeout)
                .await?
                .answer;
            let words = answer.reason_string;
            // On MQTT 3.1.1 an UNSUBACK has no codes and always means success.
            let done = std::iter::repeat(ReasonCode::SUCCESS);
            for (filter, code) in batch.iter().zip(answer.codes.into_iter().chain(done)) {
                if code == ReasonCode::SUCCESS {
                    *ended += 1;
                    info!(
                        event = "leftover_subscription_ended",
                        session = %shared.config.name,
                        filter,
                        reason_string = words,
                        "unsubscribed from a topic filter that no route uses any more"
                    );
                } else if code != NO_SUBSCRIPTION_EXISTED {
                    refused.push(filter.clone());
                    if !std::mem::replace(&mut self.logged_refusal, true) {
                        warn!(
                            event = "leftover_subscription_kept",
                            session = %shared.config.name,
                            filter,
                            reason = %code,
                            reason_string = words,
                            "the broker does not end a subscription of an earlier configuration; \
                             retrying from time to time, and dropping its messages"
                        );
                    }
                }
            }
        }
        Ok(())
    }
}
