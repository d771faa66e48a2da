//! A value that is read from a disk without making the caller wait.

use std::sync::{Arc, Weak, mpsc};
use std::task::{Wake, Waker};
use std::time::{Duration, Instant};
use std::{fmt, thread};

use parking_lot::{Mutex, MutexGuard};

/// The latest result of a measurement. A disk that does not respond would stop the caller, so a
/// thread of its own measures again when the result is old.
pub(crate) struct Polled<T>(Arc<PollState<T>>);

struct PollState<T> {
    measure: Box<dyn Fn() -> Option<T> + Send + Sync>,
    interval: Duration,
    /// The result, and when to measure again; `None` while a thread measures.
    latest: Mutex<(T, Option<Instant>)>,
    /// Asks the thread for a measurement; `None` until it has started. The thread ends when this is dropped.
    requests: Mutex<Option<mpsc::SyncSender<()>>>,
}

/// Weak, because `measure` may own the journal, which owns this waker.
struct PollWaker<T>(Weak<PollState<T>>);

impl<T: Clone + Default + Send + 'static> Polled<T> {
    /// If `measure` returns `None`, the earlier result stays. The first result is the default.
    pub(crate) fn new(
        interval: Duration,
        measure: impl Fn() -> Option<T> + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(PollState {
            measure: Box::new(measure),
            interval,
            latest: Mutex::new((T::default(), Some(Instant::now()))),
            requests: Mutex::default(),
        }))
    }

    /// Measures in this thread, which blocks.
    pub(crate) fn measured(self) -> Self {
        self.0.refresh();
        self
    }

    /// A waker that begins a measurement at once, unless one is running.
    pub(crate) fn waker(&self) -> Waker {
        Arc::new(PollWaker(Arc::downgrade(&self.0))).into()
    }

    pub(crate) fn get(&self) -> T {
        self.latest(false)
    }

    fn latest(&self, force: bool) -> T {
        let (mut latest, now) = (self.0.lock(), Instant::now());
        if latest.1.take_if(|due| force || *due <= now).is_some() {
            let mut requests = self.0.requests.lock();
            *requests = requests.take().or_else(|| self.start_thread());
            if requests.as_ref().is_none_or(|it| it.try_send(()).is_err()) {
                latest.1 = Some(now + self.0.interval);
            }
        }
        latest.0.clone()
    }

    /// `None` if the system allows no further thread.
    fn start_thread(&self) -> Option<mpsc::SyncSender<()>> {
        let ((requests, requested), state) = (mpsc::sync_channel(1), Arc::downgrade(&self.0));
        let thread = thread::Builder::new().name("poll".to_owned());
        let started = thread.spawn(move || {
            for state in requested.iter().map_while(|()| state.upgrade()) {
                state.refresh();
            }
        });
        started.ok().map(|_| requests)
    }
}

impl<T: Clone + Default + Send + 'static> Wake for PollWaker<T> {
    fn wake(self: Arc<Self>) {
        if let Some(state) = self.0.upgrade() {
            Polled(state).latest(true);
        }
    }
}

impl<T> PollState<T> {
    fn lock(&self) -> MutexGuard<'_, (T, Option<Instant>)> {
        self.latest.lock()
    }

    fn refresh(&self) {
        let result = (self.measure)();
        let mut latest = self.lock();
        if let Some(result) = result {
            latest.0 = result;
        }
        latest.1 = Some(Instant::now() + self.interval);
    }
}

impl<T> fmt::Debug for Polled<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Polled").finish_non_exhaustive()
    }
}
