//! Connections in memory that behave like TCP on Linux, without a delay.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker, ready};

use bytes::{Buf, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc;
use tokio::task::coop;

/// The numbers of the ports. They are below those of a [`PortLease`](crate::PortLease).
const NUMBERS: Range<u16> = 10_000..15_000;
/// How many connections may wait to be accepted.
const BACKLOG: usize = 1_024;
/// How many unread bytes fit into one direction of a connection. Then the writer waits.
const BUFFER: usize = 256 * 1024;

/// The ports that are taken, each with the way to its latest listener.
static PORTS: Mutex<BTreeMap<u16, Option<mpsc::Sender<MemoryStream>>>> =
    Mutex::new(BTreeMap::new());

/// A port in the memory of this process.
#[derive(Debug)]
pub(crate) struct MemoryPort(u16);

/// One end of a connection in memory.
///
/// Dropping it sends a FIN, or a RST if there are unread bytes. The peer can still read what has
/// arrived before. The first write to an end that was dropped succeeds, and causes a RST.
#[derive(Debug)]
pub struct MemoryStream {
    connection: Arc<Mutex<MemoryConnection>>,
    /// The index of the pipe that this end reads. It writes to the other one.
    side: usize,
    resets: AtomicBool,
}

#[derive(Debug, Default)]
struct MemoryConnection {
    pipes: [Pipe; 2],
    is_reset: bool,
}

/// One direction of a connection.
#[derive(Debug, Default)]
struct Pipe {
    unread: BytesMut,
    /// The writer has sent a FIN.
    is_finished: bool,
    /// The end that reads was dropped.
    is_abandoned: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

// === impl MemoryPort ===

impl MemoryPort {
    pub(crate) fn take() -> Self {
        // A client may still try a port that was given up, so numbers are reused as late as possible.
        static TAKEN: AtomicUsize = AtomicUsize::new(0);
        let skipped = TAKEN.fetch_add(1, Ordering::Relaxed) % NUMBERS.len();
        let mut ports = PORTS.lock();
        let mut numbers = NUMBERS.skip(skipped).chain(NUMBERS);
        let number = numbers.find(|number| !ports.contains_key(number));
        let number = number.expect("a free port in memory");
        ports.insert(number, None);
        Self(number)
    }

    pub(super) fn is_taken(number: u16) -> bool {
        PORTS.lock().contains_key(&number)
    }

    pub(super) const fn number(&self) -> u16 {
        self.0
    }

    /// The new connections. They are refused when the receiver is dropped.
    pub(crate) fn listen(&self) -> mpsc::Receiver<MemoryStream> {
        let (sender, receiver) = mpsc::channel(BACKLOG);
        PORTS.lock().insert(self.0, Some(sender));
        receiver
    }
}

impl Drop for MemoryPort {
    fn drop(&mut self) {
        PORTS.lock().remove(&self.0);
    }
}

// === impl MemoryStream ===

impl MemoryStream {
    /// Connects to a port in memory.
    ///
    /// # Errors
    ///
    /// Fails with the kind `ConnectionRefused` if nothing listens there.
    pub fn connect(port: u16) -> io::Result<Self> {
        let connection = Arc::<Mutex<MemoryConnection>>::default();
        let [client, server] = [0, 1].map(|side| Self {
            connection: Arc::clone(&connection),
            side,
            resets: AtomicBool::new(false),
        });
        let listener = PORTS.lock().get(&port).cloned().flatten();
        match listener.map(|listener| listener.try_send(server)) {
            Some(Ok(())) => Ok(client),
            Some(Err(_)) | None => Err(io::ErrorKind::ConnectionRefused.into()),
        }
    }

    pub(super) fn poll_receive(
        &self,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // Like a socket, a busy connection lets other tasks run from time to time.
        let budget = ready!(coop::poll_proceed(context));
        let MemoryConnection { pipes, is_reset } = &mut *self.connection.lock();
        let pipe = &mut pipes[self.side];
        if pipe.unread.is_empty() && !pipe.is_finished {
            if *is_reset {
                return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
            }
            pipe.reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        let count = pipe.unread.len().min(into.remaining());
        into.put_slice(&pipe.unread[..count]);
        pipe.unread.advance(count);
        wake(&mut pipe.writer);
        budget.made_progress();
        Poll::Ready(Ok(()))
    }

    pub(super) fn poll_send(
        &self,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let budget = ready!(coop::poll_proceed(context));
        let MemoryConnection { pipes, is_reset } = &mut *self.connection.lock();
        let pipe = &mut pipes[1 - self.side];
        if *is_reset || pipe.is_finished {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let room = BUFFER - pipe.unread.len();
        if room == 0 {
            pipe.writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        let mut count = 0;
        for bytes in slices {
            let fits = bytes.len().min(room - count);
            pipe.unread.extend_from_slice(&bytes[..fits]);
            count += fits;
        }
        *is_reset = pipe.is_abandoned;
        wake(&mut pipe.reader);
        budget.made_progress();
        Poll::Ready(Ok(count))
    }

    pub(super) fn finish(&self) {
        let MemoryConnection { pipes, is_reset } = &mut *self.connection.lock();
        let pipe = &mut pipes[1 - self.side];
        pipe.is_finished |= !*is_reset;
        wake(&mut pipe.reader);
    }

    pub(super) fn close_with_reset(&self) {
        self.resets.store(true, Ordering::Relaxed);
    }
}

impl Drop for MemoryStream {
    fn drop(&mut self) {
        {
            let MemoryConnection { pipes, is_reset } = &mut *self.connection.lock();
            let pipe = &mut pipes[self.side];
            *is_reset |= *self.resets.get_mut() || !pipe.unread.is_empty();
            pipe.is_abandoned = true;
            wake(&mut pipe.writer);
        }
        self.finish();
    }
}

impl AsyncRead for MemoryStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.poll_receive(context, into)
    }
}

impl AsyncWrite for MemoryStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_send(context, &[IoSlice::new(bytes)])
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.finish();
        Poll::Ready(Ok(()))
    }
}

fn wake(waiting: &mut Option<Waker>) {
    if let Some(waker) = waiting.take() {
        waker.wake();
    }
}
