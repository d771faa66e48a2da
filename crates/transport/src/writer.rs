//! The side of a session that publishes.
//!
//! When a connection ends, each admitted message without an answer gets the answer
//! [`Unanswered`](bridge_core::Unanswered) at once, and the caller has to send it again. So a
//! message that ends the connection is not repeated automatically, and no answer is delayed by an
//! outage. There is one exception: a QoS 2 exchange that has reached its PUBREL is finished on the
//! next connection, because the broker already has the message. If the caller publishes this
//! message again, it gets the answer of that exchange.

mod door;
mod packet;

use std::sync::{Arc, Mutex, PoisonError};

use bridge_core::{Admitted, BoxFuture, Clock, Link, NotAdmitted, Outage, Outgoing, Permit, Sink};
use bridge_mqtt::{Publish, Ticket, Welcome};
use std::task::Context;

use crate::connection::{Line, Receive};
use crate::link::LinkState;
use crate::session::lifecycle::Lifecycle;
use crate::session::task::SessionTask;
use crate::session::{Broker, Parting, Session, Side};
use crate::stats::Counters;
use crate::{Protocol, SessionConfig, SessionStats};

use door::Door;

/// How many seconds a broker keeps a session that publishes, so that QoS 2 exchanges can be
/// finished.
const KEPT: u32 = 300;

/// The client id with which a writer connects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriterIdentity {
    /// [`SessionConfig::client_id`]: the session only publishes.
    ClientId,
    /// [`SessionConfig::publisher_client_id`]: a [`Reader`](crate::Reader) uses the other client
    /// id.
    PublisherClientId,
}

/// The side of a session that publishes.
///
/// A writer connects and reconnects by itself. When it is dropped, it stops without a DISCONNECT.
#[derive(Debug)]
pub struct Writer {
    shared: Arc<Shared>,
    task: SessionTask,
}

#[derive(Debug)]
struct Shared {
    config: Arc<SessionConfig>,
    counters: Arc<Counters>,
    line: Arc<Line>,
    link: LinkState,
    /// Publishes on the current connection; `None` without a connection.
    door: Mutex<Option<Arc<Door>>>,
}

impl Writer {
    /// Starts connecting. Must be called within a tokio runtime.
    pub fn start(config: SessionConfig, identity: WriterIdentity, clock: Arc<dyn Clock>) -> Self {
        Self::begin(config, identity, clock, None)
    }

    /// Like [`Writer::start`], for a session that only connects while `permit` permits it. Permit
    /// and writer must use the same clock.
    pub fn start_with_permit(
        config: SessionConfig,
        identity: WriterIdentity,
        clock: Arc<dyn Clock>,
        permit: Arc<dyn Permit>,
    ) -> Self {
        Self::begin(config, identity, clock, Some(permit))
    }

    fn begin(
        config: SessionConfig,
        identity: WriterIdentity,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Self {
        let config = Arc::new(config);
        let counters = Arc::new(Counters::default());
        let client_id = match identity {
            WriterIdentity::ClientId => config.client_id.clone(),
            WriterIdentity::PublisherClientId => config.publisher_client_id.clone(),
        };
        let line = Arc::new(Line::writing(&config, Arc::clone(&clock)));
        let lifecycle = Lifecycle::new(
            Arc::clone(&config),
            client_id,
            "writer",
            Arc::clone(&clock),
            Arc::clone(&counters),
        );
        let session = Session::new(
            Arc::clone(&line),
            lifecycle,
            Arc::clone(&clock),
            Arc::clone(&counters),
            permit,
        );
        let shared = Arc::new(Shared {
            config,
            counters,
            line,
            link: LinkState::new(Link::Down),
            door: Mutex::default(),
        });
        let side = Writing(Arc::clone(&shared));
        let task = SessionTask::spawn(shared.config.name.clone(), "writer", clock, |cancel| {
            session.run(side, cancel)
        });
        Self { shared, task }
    }

    /// The client id of the connection: the configured one, or the one that the broker assigned if
    /// none is configured.
    pub fn client_id(&self) -> String {
        self.shared.counters.client_id()
    }

    /// The current values of the counters.
    pub fn stats(&self) -> SessionStats {
        self.shared.counters.snapshot()
    }
}

// === impl Sink for Writer ===

impl Sink for Writer {
    fn publish(&self, outgoing: Outgoing) -> BoxFuture<'_, Result<Admitted, NotAdmitted>> {
        Box::pin(async move {
            let door = self.shared.door().ok_or(NotAdmitted::LinkDown)?;
            door.publish(&self.shared, outgoing.message).await
        })
    }

    fn link(&self) -> Link {
        self.shared.link.get()
    }

    fn outage(&self) -> Option<Outage> {
        self.shared.counters.outage()
    }

    fn hurry(&self) {
        self.shared.line.hurry.notify_waiters();
    }

    fn changed(&self, seen: Link) -> BoxFuture<'_, Link> {
        Box::pin(self.shared.link.changed(seen))
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.task.close())
    }
}

impl Shared {
    fn door(&self) -> Option<Arc<Door>> {
        let door = self.door.lock();
        door.unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn set(&self, door: Option<Arc<Door>>) {
        let current = self.door.lock();
        *current.unwrap_or_else(PoisonError::into_inner) = door;
    }
}

// === the session's side ===

#[derive(Debug)]
struct Writing(Arc<Shared>);

impl Side for Writing {
    type Receive = Publishing;

    fn keeps(&self, follows: bool) -> (u32, bool) {
        let Self(shared) = self;
        match shared.config.protocol {
            Protocol::V5 => {
                let unfinished = shared.line.with_client(|client, _| client.is_unfinished());
                (KEPT, follows && unfinished)
            }
            // MQTT 3.1.1 has no session expiry, so the broker could keep the session for ever.
            Protocol::V311 => (0, false),
        }
    }

    fn receive(&self) -> Publishing {
        Publishing(Arc::clone(&self.0))
    }

    async fn work(&self, broker: Broker<'_>) -> Parting {
        let Self(shared) = self;
        let door = Door::new(broker.limits, Arc::clone(broker.places));
        shared.set(Some(Arc::new(door)));
        shared.link.set(Link::Up {
            epoch: broker.epoch,
            after_refusal: broker.after_refusal,
            limits: broker.limits,
        });
        std::future::pending().await
    }

    fn retire(&self) {
        let Self(shared) = self;
        if let Some(door) = shared.door() {
            door.close();
        }
        shared.link.set(Link::Down);
    }

    async fn settled(&self) {
        if let Some(door) = self.0.door() {
            door.answered(&self.0.line).await;
        }
    }
}

/// The receiver of a connection that publishes. It is dropped when the connection has ended.
struct Publishing(Arc<Shared>);

impl Receive for Publishing {
    const READS: bool = false;

    fn connected(&mut self, _: &Welcome) {}

    fn has_room(&mut self, _: &mut Context<'_>) -> bool {
        true
    }

    /// Counts an unexpected message: the session has no subscriptions here.
    fn message(&mut self, _: Publish, _: Option<Ticket>) {
        self.0.counters.odd_packets.add(1);
    }
}

impl Drop for Publishing {
    /// The link must be down before a publisher learns that its answer will not arrive.
    fn drop(&mut self) {
        let Self(shared) = self;
        shared.set(None);
        shared.link.set(Link::Down);
    }
}
