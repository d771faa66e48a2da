//! The open connections of a listener, and which of them is closed when a new one needs room.
//!
//! Timeouts alone do not keep a listener available: a client that connects again at once always
//! holds every slot. So a full listener closes the connection that has waited longest for its
//! client. For the design see `docs/dev/design-transports.md#the-network`.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper::body::{Body, Frame, SizeHint};
use parking_lot::{Mutex, MutexGuard};
use tokio::task::{AbortHandle, Id, JoinSet};
use tokio::time::{Instant, timeout};
use tracing::{error, warn};

/// How often a full listener looks for a connection that it may close.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The log says that the listener is full when no connection was evicted for this time.
const QUIET: Duration = Duration::from_secs(60);

/// The place of a connection in its listener. When the listener is full, the connection may be
/// closed while it waits for its client, unless the handler protects it.
#[derive(Debug, Clone)]
pub struct ConnectionSlot(Arc<Mutex<SlotState>>);

#[derive(Debug, Clone, Copy)]
enum SlotState {
    /// Waits for the handshake and for the head of the first request.
    New { since: Instant },
    /// The handler works on a first request that has no body. Later requests do not get here, or a
    /// stranger could keep the slot with one request after the other.
    Handling { since: Instant },
    /// Waits for a body, for a further request, or until the client reads.
    Waiting { since: Instant },
    /// The handler has asked to keep the connection.
    Protected,
    /// The end of a protected response is still in a buffer.
    Flushing,
}

/// The body of a response. It tells the slot when it begins and ends.
pub(super) struct ResponseBody<B> {
    body: B,
    slot: ConnectionSlot,
}

/// The tasks of the open connections.
pub(super) struct Slots {
    address: Option<SocketAddr>,
    limit: usize,
    evict_after: Duration,
    tasks: JoinSet<()>,
    open: HashMap<Id, (IpAddr, ConnectionSlot, AbortHandle)>,
    last_eviction: Option<Instant>,
}

// === impl ConnectionSlot ===

impl ConnectionSlot {
    /// Keeps the connection open until the response to the running request is sent. Call this only
    /// if the client has logged in, or if the request is complete and must get its answer.
    pub fn protect(&self) {
        *self.state() = SlotState::Protected;
    }

    /// Notes that the client has sent a good part of its body, so it is not idle.
    pub fn note_progress(&self) {
        if let SlotState::Waiting { since } = &mut *self.state() {
            *since = Instant::now();
        }
    }

    pub(super) fn begin_request(&self, is_complete: bool) {
        let mut state = self.state();
        *state = match *state {
            SlotState::New { .. } if is_complete => SlotState::Handling {
                since: Instant::now(),
            },
            SlotState::New { since } | SlotState::Waiting { since } => SlotState::Waiting { since },
            _ => SlotState::waiting(),
        };
    }

    pub(super) fn note_flush(&self) {
        let mut state = self.state();
        if matches!(*state, SlotState::Flushing) {
            *state = SlotState::waiting();
        }
    }

    fn is_handling(&self) -> bool {
        matches!(*self.state(), SlotState::Handling { .. })
    }

    fn waits_since(&self, with_handling: bool) -> Option<Instant> {
        match *self.state() {
            SlotState::New { since } | SlotState::Waiting { since } => Some(since),
            SlotState::Handling { since } => with_handling.then_some(since),
            SlotState::Protected | SlotState::Flushing => None,
        }
    }

    fn state(&self) -> MutexGuard<'_, SlotState> {
        self.0.lock()
    }
}

impl SlotState {
    fn waiting() -> Self {
        let since = Instant::now();
        Self::Waiting { since }
    }
}

// === impl ResponseBody ===

impl<B> ResponseBody<B> {
    pub(super) fn new(body: B, slot: ConnectionSlot) -> Self {
        if slot.is_handling() {
            *slot.state() = SlotState::waiting();
        }
        Self { body, slot }
    }
}

impl<B> Drop for ResponseBody<B> {
    fn drop(&mut self) {
        let mut state = self.slot.state();
        if matches!(*state, SlotState::Protected) {
            *state = SlotState::Flushing;
        }
    }
}

impl<B: Body + Unpin> Body for ResponseBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

// === impl Slots ===

impl Slots {
    pub(super) fn new(address: Option<SocketAddr>, limit: usize, evict_after: Duration) -> Self {
        Self {
            address,
            limit,
            evict_after,
            tasks: JoinSet::new(),
            open: HashMap::new(),
            last_eviction: None,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.tasks.len()
    }

    /// Runs the connection of a client.
    pub(super) fn spawn<F>(&mut self, peer: IpAddr, connection: impl FnOnce(ConnectionSlot) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let since = Instant::now();
        let slot = ConnectionSlot(Arc::new(Mutex::new(SlotState::New { since })));
        let task = self.tasks.spawn(connection(slot.clone()));
        self.open.insert(task.id(), (peer, slot, task));
    }

    /// Waits until a connection ends. Returns false at once if there is none.
    pub(super) async fn join_next(&mut self) -> bool {
        let id = match self.tasks.join_next_with_id().await {
            None => return false,
            Some(Ok((id, ()))) => id,
            Some(Err(error)) => {
                if error.is_panic() {
                    error!(event = "connection_failed", %error, "a defect; please report it");
                }
                error.id()
            }
        };
        self.open.remove(&id);
        true
    }

    /// Waits until a slot is free, and closes a connection for it as soon as one has waited long
    /// enough.
    pub(super) async fn make_room(&mut self) {
        while self.len() >= self.limit {
            self.evict();
            let _ = timeout(CHECK_INTERVAL, self.join_next()).await;
        }
    }

    /// Closes all connections.
    pub(super) async fn shutdown(mut self) {
        self.tasks.shutdown().await;
    }

    fn evict(&mut self) {
        // A handler may be slow on purpose, as with a wrong token. This must not fill the listener.
        let handling = self.open.values().filter(|(_, slot, _)| slot.is_handling());
        let too_many = handling.count() > self.limit.div_ceil(2);
        let waiting = self.open.values();
        let waiting = waiting
            .filter_map(|(peer, slot, task)| Some((*peer, slot.waits_since(too_many)?, task)));
        let now = Instant::now();
        let Some((peer, _, task)) = longest_waiting(waiting.collect())
            .filter(|(_, since, _)| now.duration_since(*since) >= self.evict_after)
        else {
            return;
        };
        task.abort();
        let last = self.last_eviction.replace(now);
        if last.is_none_or(|last| now.duration_since(last) >= QUIET) {
            warn!(
                event = "listener_full",
                address = self.address.map(tracing::field::display),
                connections = self.limit,
                %peer,
                "idle and slow connections are closed to make room for new ones; find out why this peer keeps them open"
            );
        }
    }
}

/// The connection that has waited longest. An address with less than half the average number of
/// waiting connections is spared, so a crowd from one address costs a slow client elsewhere nothing.
fn longest_waiting<T>(waiting: Vec<(IpAddr, Instant, T)>) -> Option<(IpAddr, Instant, T)> {
    let mut counts: HashMap<IpAddr, usize> = HashMap::new();
    for (peer, ..) in &waiting {
        *counts.entry(*peer).or_default() += 1;
    }
    let fewest = waiting.len().checked_div(2 * counts.len())?;
    let candidates = waiting.into_iter();
    let candidates =
        candidates.filter(|(peer, ..)| counts.get(peer).is_some_and(|count| *count >= fewest));
    candidates.min_by_key(|(_, since, _)| *since)
}
