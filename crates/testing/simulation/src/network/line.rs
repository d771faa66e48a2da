//! One simulated connection: data arrives with a delay, can be held up, and can be lost.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use bridge_testkit::SeededRng;
use bytes::{Buf, Bytes};
use parking_lot::{Mutex, MutexGuard};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep_until};

use super::{Direction, Link};
use crate::network::lease::SimLeases;

/// How many bytes can be on their way or unread before the writer has to wait.
const ROOM: usize = 64 * 1024;
/// How many bytes arrive together if the bandwidth is limited.
const SEGMENT: usize = 1460;

/// The network's reference to a connection.
#[derive(Debug)]
pub(super) struct Line(Weak<Mutex<LineState>>);

/// One end of a connection. Dropping it closes the connection after the data that was written.
#[derive(Debug)]
pub struct End {
    /// The number of the process that has opened the connection.
    pub life: u32,
    state: Arc<Mutex<LineState>>,
    /// The direction of the data that is written here.
    way: Direction,
    /// The timer until the next data arrives.
    arrival: Option<Pin<Box<Sleep>>>,
    /// Set if a lease is needed for writing here: the leases, and the owner.
    pub(super) bound_by: Option<(Arc<SimLeases>, u32)>,
}

#[derive(Debug)]
struct LineState {
    link: Link,
    to_broker: Pipe,
    to_bridge: Pipe,
    /// The connection was cut. A reader gets an error after the remaining data.
    cut: bool,
}

#[derive(Debug, Default)]
struct Pipe {
    bytes: VecDeque<(Instant, Bytes)>,
    length: usize,
    /// When the last byte that was written has left the sender.
    busy_until: Option<Instant>,
    held: bool,
    /// The writer has closed this direction.
    closed: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl Line {
    /// Creates a connection. Returns the end of the bridge, the end of the broker, and the
    /// network's reference.
    pub(super) fn new(link: Link, life: u32) -> (End, End, Self) {
        let state = Arc::new(Mutex::new(LineState {
            link,
            to_broker: Pipe::default(),
            to_bridge: Pipe::default(),
            cut: false,
        }));
        let end = |way| End {
            life,
            state: Arc::clone(&state),
            way,
            arrival: None,
            bound_by: None,
        };
        let handle = Self(Arc::downgrade(&state));
        (end(Direction::ToBroker), end(Direction::ToBridge), handle)
    }

    pub(super) fn stands(&self) -> bool {
        self.0.strong_count() > 1
    }

    /// Cuts the connection. A random part of the data that is on its way still arrives.
    pub(super) fn cut(&self, chance: &mut SeededRng) {
        let Some(state) = self.0.upgrade() else {
            return;
        };
        let state = &mut *lock(&state);
        state.cut = true;
        for stream in [&mut state.to_broker, &mut state.to_bridge] {
            let arrives = chance.below(stream.length as u64 + 1);
            stream.truncate(usize::try_from(arrives).unwrap_or(usize::MAX));
            stream.held = false;
            stream.wake();
        }
    }

    /// Holds up the data in this direction, or lets it continue.
    pub(super) fn hold(&self, way: Direction, held: bool) {
        let Some(state) = self.0.upgrade() else {
            return;
        };
        let mut state = lock(&state);
        let stream = state.stream(way);
        stream.held = held;
        stream.wake();
    }
}

fn lock(state: &Mutex<LineState>) -> MutexGuard<'_, LineState> {
    state.lock()
}

impl LineState {
    fn stream(&mut self, way: Direction) -> &mut Pipe {
        match way {
            Direction::ToBroker => &mut self.to_broker,
            Direction::ToBridge => &mut self.to_bridge,
        }
    }
}

impl Pipe {
    fn truncate(&mut self, length: usize) {
        let mut left = length;
        self.bytes.retain_mut(|(_, bytes)| {
            bytes.truncate(left);
            left -= bytes.len();
            !bytes.is_empty()
        });
        self.length = length;
    }

    fn wake(&mut self) {
        let wakers = [self.reader.take(), self.writer.take()];
        wakers.into_iter().flatten().for_each(Waker::wake);
    }
}

impl Direction {
    const fn back(self) -> Self {
        match self {
            Self::ToBroker => Self::ToBridge,
            Self::ToBridge => Self::ToBroker,
        }
    }
}

impl AsyncRead for End {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        loop {
            let mut state = lock(&this.state);
            let cut = state.cut;
            let stream = state.stream(this.way.back());
            let due = match stream.bytes.front_mut() {
                _ if stream.held => None,
                Some((at, bytes)) if *at <= Instant::now() => {
                    let taken = bytes.len().min(buf.remaining());
                    buf.put_slice(&bytes[..taken]);
                    bytes.advance(taken);
                    if bytes.is_empty() {
                        stream.bytes.pop_front();
                    }
                    stream.length -= taken;
                    if let Some(writer) = stream.writer.take() {
                        writer.wake();
                    }
                    return Poll::Ready(Ok(()));
                }
                Some((at, _)) => Some(*at),
                None if cut => return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into())),
                None if stream.closed => return Poll::Ready(Ok(())),
                None => None,
            };
            stream.reader = Some(cx.waker().clone());
            drop(state);
            let Some(due) = due else {
                return Poll::Pending;
            };
            let arrival = this.arrival.insert(Box::pin(sleep_until(due)));
            ready!(arrival.as_mut().poll(cx));
        }
    }
}

impl AsyncWrite for End {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if let Some((leases, life)) = &self.bound_by {
            leases.watch(*life);
        }
        let mut state = lock(&self.state);
        let back = state.stream(self.way.back()).closed;
        let (cut, link) = (state.cut, state.link);
        let stream = state.stream(self.way);
        if cut || back || stream.closed {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let room = ROOM.saturating_sub(stream.length).min(buf.len());
        if room == 0 && !buf.is_empty() {
            stream.writer = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let now = Instant::now();
        let mut sent = stream.busy_until.map_or(now, |until| until.max(now));
        for segment in buf[..room].chunks(link.bandwidth.map_or(ROOM, |_| SEGMENT)) {
            if let Some(bandwidth) = link.bandwidth {
                sent += Duration::from_secs(8 * segment.len() as u64) / bandwidth;
            }
            let segment = Bytes::copy_from_slice(segment);
            stream.bytes.push_back((sent + link.latency, segment));
        }
        stream.busy_until = Some(sent);
        stream.length += room;
        if let Some(reader) = stream.reader.take() {
            reader.wake();
        }
        Poll::Ready(Ok(room))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut state = lock(&self.state);
        let stream = state.stream(self.way);
        stream.closed = true;
        stream.wake();
        Poll::Ready(Ok(()))
    }
}

impl Drop for End {
    fn drop(&mut self) {
        let mut state = lock(&self.state);
        let stream = state.stream(self.way);
        stream.closed = true;
        stream.wake();
        // A waiting writer learns that nobody reads any more.
        state.stream(self.way.back()).wake();
    }
}
