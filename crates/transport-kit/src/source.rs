//! Makes a [`Source`] of a [`Receiver`].

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BoxFuture, Clock, Delivery, FlowControl, MarkOwnedError, Outage, ReadLimit, ReconnectOutcome,
    RefusedRequests, Source, SourceConnection, SourceState, StateStore, TopicFilter,
    UnsettledMessages,
};
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::transport::health::{Health, without_panic};
use crate::{
    Receiver, ReconnectDelay, SessionReader, SessionSettings, SessionStats, SourceInbox, Transport,
};

/// How long a close waits for the last acknowledgements.
const CLOSING: Duration = Duration::from_secs(5);

/// A source session: it runs a receiver, and runs it again after each fault.
///
/// It connects at the first [`Source::next`], so its subscriptions are marked as owned before the
/// receiver could give up a message.
#[derive(Debug)]
pub struct ReceiverSource {
    inbox: SourceInbox,
    filters: Vec<TopicFilter>,
    asked: Arc<Notify>,
    delay: Arc<ReconnectDelay>,
    ended: CancellationToken,
    task: AbortOnDropHandle<()>,
    headers_carry_logins: bool,
}

impl ReceiverSource {
    /// Creates the source; `None` if the transport is only a destination.
    pub fn start<T: Transport>(
        transport: &'static T,
        settings: Arc<SessionSettings<T::Options>>,
        filters: Vec<TopicFilter>,
        clock: Arc<dyn Clock>,
    ) -> Option<Self> {
        let receiver = transport.receiver(settings.clone(), &filters)?;
        let inbox = SourceInbox::new(Health::new(settings.clone(), "reader", clock));
        let (asked, ended) = (Arc::new(Notify::new()), CancellationToken::new());
        let delay = Arc::new(ReconnectDelay::default());
        let (work, guard) = (
            receive(
                receiver,
                filters.clone(),
                inbox.clone(),
                asked.clone(),
                delay.clone(),
            ),
            ended.clone().drop_guard(),
        );
        let parts = inbox.0.clone();
        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            tokio::select! {
                biased;
                () = work => {}
                () = parts.health.renew_credentials(|| transport.try_login(settings.clone())) => {}
            }
            drop(guard);
        }));
        Some(Self {
            inbox,
            filters,
            asked,
            delay,
            ended,
            task,
            headers_carry_logins: Transport::headers_carry_logins(transport),
        })
    }

    /// Sets the [documents](SourceInbox::documents) of the receiver. Without this they are in memory.
    pub fn with_documents(self, documents: Arc<dyn StateStore>) -> Self {
        self.inbox.state().documents = Some(documents);
        self
    }
}

impl SessionReader for ReceiverSource {
    fn stats(&self) -> SessionStats {
        SessionStats {
            refused_subscriptions: self.refused().len() as u64,
            ..self.inbox.0.health.counts()
        }
    }
}

async fn receive(
    mut receiver: Box<dyn Receiver>,
    filters: Vec<TopicFilter>,
    inbox: SourceInbox,
    asked: Arc<Notify>,
    delay: Arc<ReconnectDelay>,
) {
    let closed = &inbox.0.closed;
    closed.run_until_cancelled(asked.notified()).await;
    while !inbox.is_closed() {
        inbox.state().unreported.clone_from(&filters);
        let Err(fault) = without_panic(receiver.run(&inbox)).await else {
            return;
        };
        // A receiver connects anew after every fault, also after an overload.
        let backoff = inbox.0.health.failed(&crate::LinkFault::unavailable(fault));
        closed.run_until_cancelled(delay.wait(backoff)).await;
    }
}

impl Source for ReceiverSource {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        self.asked.notify_one();
        Box::pin(self.ended.run_until_cancelled(self.inbox.take()))
    }

    fn take_ready(&self, run: &mut VecDeque<Delivery>, limit: ReadLimit) {
        if !self.ended.is_cancelled() {
            limit.fill(run, || self.inbox.take_ready());
        }
    }

    fn mark_subscription_owned<'a>(
        &'a self,
        stream: &'a TopicFilter,
        _: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), MarkOwnedError>> {
        Box::pin(async move {
            if !self.filters.contains(stream) {
                return Err(MarkOwnedError::NoSuchSubscription);
            }
            if !self.inbox.is_owned(stream) {
                self.inbox.state().owned.push(stream.clone());
            }
            Ok(())
        })
    }

    fn state(&self) -> SourceState {
        if self.inbox.is_closed() || !self.stats().connected {
            SourceState::Down
        } else if self.refused().is_empty() {
            SourceState::Subscribed
        } else {
            SourceState::Connected
        }
    }

    fn begin_drain(&self) -> UnsettledMessages {
        self.inbox.state().draining = true;
        UnsettledMessages::Kept
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.inbox.0.closed.cancel();
            if timeout(CLOSING, self.ended.cancelled()).await.is_err() {
                self.task.abort();
            }
        })
    }

    fn marks_redeliveries(&self) -> bool {
        !self.inbox.state().has_unmarked_redeliveries
    }

    fn headers_carry_logins(&self) -> bool {
        self.headers_carry_logins
    }

    fn connection(&self) -> &dyn SourceConnection {
        self
    }

    fn flow_control(&self) -> &dyn FlowControl {
        self
    }
}

impl SourceConnection for ReceiverSource {
    /// A receiver cannot say what still waits at its server.
    fn caught_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async {
            self.inbox.handed_out().await;
            self.stats().connected
        })
    }

    fn outage(&self) -> Option<Outage> {
        self.inbox
            .0
            .health
            .outage()
            .filter(|_| !self.stats().connected)
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        self.delay.skip()
    }

    fn refused_requests(&self) -> Option<RefusedRequests> {
        self.inbox.state().refused_requests.clone()
    }

    fn refused(&self) -> crate::RefusedFilters {
        self.inbox.state().refused.clone()
    }
}

impl FlowControl for ReceiverSource {
    fn limit_memory(&self, bytes: u64, _reserve: u64) {
        self.inbox.limit_memory(bytes);
    }
}

impl Drop for ReceiverSource {
    fn drop(&mut self) {
        // The abort of the task does not reach a thread of the receiver.
        self.inbox.0.closed.cancel();
    }
}
