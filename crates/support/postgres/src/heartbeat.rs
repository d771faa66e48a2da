//! Notices connections that have fallen silent, and replaces them together. For the design see
//! `docs/dev/design-replicas.md#silent-connections`.
//!
//! A proxy or a NAT can forget connections without closing them. To its caller, a request on such a
//! connection looks like a slow statement. So one more connection to the host sends a ping each
//! second. A connection is silent if it leaves a quick request unanswered, while another connection
//! answers the same request later. A slow line or a busy server delays both, and ends nothing.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

/// The pause between two pings.
const INTERVAL: Duration = Duration::from_secs(1);
/// A ping that is unanswered for this long is repeated on a new connection.
const PING_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the old connection may still answer after the new one.
const GRACE: Duration = Duration::from_millis(500);
/// How long the first attempt of a new connection may take for its login and its first ping.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest time from one attempt to the next. The server may have no connection to spare.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(60);
/// A connection is silent if this many pings are answered while it does not begin a transaction.
const PINGS_UNTIL_SILENT: u64 = 3;
/// That number doubles for this long after each such connection. It may only have been slow: a large
/// message can delay its first bytes, or it may lead to another pooler than the pings.
const CAUTION_PERIOD: Duration = Duration::from_secs(600);

/// A host of the database, as the heartbeat uses it.
pub(crate) trait PingTarget: Send + Sync + 'static {
    type Connection: Send + Sync;

    /// Opens a connection that is marked with `tag`. `None` if this fails.
    fn open(&self, tag: GenerationTag) -> impl Future<Output = Option<Self::Connection>> + Send;

    /// Runs an empty transaction, and ends the connections of these generations that wait for their
    /// client. Returns whether these generations had a connection; `None` if this one has ended.
    fn ping(
        &self,
        connection: &Self::Connection,
        abandoned: &[GenerationTag],
    ) -> impl Future<Output = Option<bool>> + Send;
}

/// The heartbeat of each host of one URL, by the position of the host.
#[derive(Debug, Clone, Default)]
pub(crate) struct Heartbeats(Arc<Mutex<HashMap<usize, Arc<Heartbeat>>>>);

/// The connections to one host that have been opened since the last silence.
#[derive(Debug, Clone)]
pub(crate) struct Generation {
    heartbeat: Arc<Heartbeat>,
    tag: GenerationTag,
    ended: CancellationToken,
}

/// A random number that is not negative. It marks the connections of a generation at the server.
/// A connection for pings outlives generations, so it has a number of its own.
pub(crate) type GenerationTag = i32;

/// The pings go on until the last one of these is dropped.
pub(crate) type PingGuard = Arc<AbortOnDropHandle<()>>;

#[derive(Debug)]
struct Heartbeat {
    /// The name of the database, for the log.
    database: String,
    state: Mutex<HeartbeatState>,
    answered_pings: watch::Sender<u64>,
}

#[derive(Debug)]
struct HeartbeatState {
    tag: GenerationTag,
    ended: CancellationToken,
    /// The ended generations whose connections may still be open at the server.
    abandoned: Vec<GenerationTag>,
    task: Weak<AbortOnDropHandle<()>>,
    /// The raised number of [`PINGS_UNTIL_SILENT`], and until when it holds.
    caution: Option<(u64, Instant)>,
}

// === impl Heartbeats ===

impl Heartbeats {
    /// The generation of a connection to this host that is opened now.
    pub(crate) fn generation(&self, host: usize, database: &impl ToString) -> Generation {
        let new = || Arc::new(Heartbeat::new(database.to_string()));
        let heartbeat = self.0.lock().entry(host).or_insert_with(new).clone();
        let state = heartbeat.state.lock();
        let (tag, ended) = (state.tag, state.ended.clone());
        drop(state);
        Generation {
            heartbeat,
            tag,
            ended,
        }
    }
}

/// The heartbeats are no setting, so they do not make two configurations differ.
impl PartialEq for Heartbeats {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Heartbeats {}

// === impl Generation ===

impl Generation {
    pub(crate) const fn tag(&self) -> GenerationTag {
        self.tag
    }

    /// Completes when the connections of this generation have to be closed.
    pub(crate) async fn ended(&self) {
        self.ended.cancelled().await;
    }

    /// Starts the pings, unless they run already.
    pub(crate) fn keep_pinging(&self, host: impl PingTarget) -> PingGuard {
        let mut state = self.heartbeat.state.lock();
        // The task ends with the runtime that has started it.
        if let Some(task) = state.task.upgrade().filter(|task| !task.is_finished()) {
            return task;
        }
        let task = tokio::spawn(self.heartbeat.clone().run(host));
        let task = Arc::new(AbortOnDropHandle::new(task));
        state.task = Arc::downgrade(&task);
        task
    }

    /// Waits for a request that the server answers at once. If several pings overtake it, the
    /// generation ends. The request then fails, because its connection is closed.
    pub(crate) async fn expect_quick<T>(&self, request: impl Future<Output = T>) -> T {
        let mut pings = self.heartbeat.answered_pings.subscribe();
        let caution = self.heartbeat.state.lock().caution;
        let caution = caution.filter(|(_, until)| Instant::now() < *until);
        let allowed = caution.map_or(PINGS_UNTIL_SILENT, |(pings, _)| pings);
        let limit = pings.borrow().saturating_add(allowed);
        let mut request = std::pin::pin!(request);
        tokio::select! {
            biased;
            answer = &mut request => return answer,
            () = async { drop(pings.wait_for(|count| *count >= limit).await) } => {}
        }
        let until = Instant::now() + CAUTION_PERIOD;
        self.heartbeat.state.lock().caution = Some((allowed.saturating_mul(2), until));
        self.heartbeat.end_generation(self.tag);
        request.await
    }
}

// === impl Heartbeat ===

impl Heartbeat {
    fn new(database: String) -> Self {
        Self {
            database,
            state: Mutex::new(HeartbeatState {
                tag: new_tag(),
                ended: CancellationToken::new(),
                abandoned: Vec::new(),
                task: Weak::new(),
                caution: None,
            }),
            answered_pings: watch::Sender::new(0),
        }
    }

    async fn run<Host: PingTarget>(self: Arc<Self>, host: Host) {
        let (mut connection, mut own) = self.open(&host).await;
        loop {
            self.answered_pings.send_modify(|count| *count += 1);
            sleep(INTERVAL).await;
            let tag = self.state.lock().tag;
            let replacement = async {
                sleep(PING_TIMEOUT).await;
                let new = self.open(&host).await;
                sleep(GRACE).await;
                self.end_generation(tag);
                new
            };
            let next = tokio::select! {
                biased;
                answered = self.ping(&host, connection) => answered.map(|old| (old, own)),
                new = replacement => Some(new),
            };
            let before = own;
            (connection, own) = match next {
                Some(next) => next,
                None => self.open(&host).await,
            };
            if own != before {
                self.state.lock().abandoned.push(before);
            }
        }
    }

    /// Tries until a new connection has answered a ping.
    async fn open<Host: PingTarget>(&self, host: &Host) -> (Host::Connection, GenerationTag) {
        let (mut pause, mut limit) = (GRACE, OPEN_TIMEOUT);
        loop {
            let tag = new_tag();
            let attempt = async { self.ping(host, host.open(tag).await?).await };
            // The requests of the bridge report it if the database cannot be used.
            match timeout(limit, attempt).await {
                Ok(Some(connection)) => return (connection, tag),
                Ok(None) => {
                    sleep(pause).await;
                    pause = MAX_RETRY_PAUSE.min(pause * 2);
                }
                Err(_) => {
                    self.state.lock().abandoned.push(tag);
                    limit = MAX_RETRY_PAUSE.min(limit * 2);
                }
            }
        }
    }

    /// Returns the connection, unless it has ended.
    async fn ping<Host: PingTarget>(
        &self,
        host: &Host,
        connection: Host::Connection,
    ) -> Option<Host::Connection> {
        let abandoned = self.state.lock().abandoned.clone();
        if !host.ping(&connection, &abandoned).await? {
            (self.state.lock().abandoned).retain(|tag| !abandoned.contains(tag));
        }
        Some(connection)
    }

    /// Closes all connections of this generation, unless it has ended already.
    fn end_generation(&self, tag: GenerationTag) {
        let mut state = self.state.lock();
        if state.tag != tag {
            return;
        }
        state.tag = new_tag();
        state.abandoned.push(tag);
        std::mem::take(&mut state.ended).cancel();
        warn!(
            event = "database_connections_replaced",
            database = self.database,
            "a connection to the database has fallen silent, although another one works; all \
             connections are opened again"
        );
    }
}

fn new_tag() -> GenerationTag {
    rand::random_range(0..GenerationTag::MAX)
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    const LONG: Duration = Duration::from_secs(600);

    /// A host whose connections are the times at which they were opened.
    #[derive(Clone, Default)]
    struct Host(Arc<Mutex<HostState>>);

    #[derive(Default)]
    struct HostState {
        latency: Duration,
        /// Older connections are silent.
        forgotten_at: Option<Instant>,
        refuses: bool,
        logins: u32,
        first_tag: Option<GenerationTag>,
        terminated: Vec<GenerationTag>,
    }

    impl PingTarget for Host {
        type Connection = Instant;

        async fn open(&self, tag: GenerationTag) -> Option<Instant> {
            let mut state = self.0.lock();
            state.first_tag.get_or_insert(tag);
            state.logins += 1;
            (!state.refuses).then(Instant::now)
        }

        async fn ping(&self, opened: &Instant, abandoned: &[GenerationTag]) -> Option<bool> {
            let latency = self.0.lock().latency;
            sleep(latency).await;
            if self.0.lock().forgotten_at > Some(*opened) {
                pending::<()>().await;
            }
            self.0.lock().terminated.extend(abandoned);
            Some(false)
        }
    }

    async fn pinged(host: &Host) -> (Heartbeats, Generation, PingGuard) {
        let all = Heartbeats::default();
        let generation = all.generation(0, &"test");
        let guard = generation.keep_pinging(host.clone());
        sleep(Duration::from_millis(10_100)).await;
        (all, generation, guard)
    }

    #[tokio::test(start_paused = true)]
    async fn silent_connections_end_together_within_four_seconds_and_release_their_locks() {
        let host = Host::default();
        let (all, generation, _guard) = pinged(&host).await;
        let other_host = all.generation(1, &"test");
        host.0.lock().forgotten_at = Some(Instant::now());
        let within = Duration::from_secs(4);
        timeout(within, generation.ended()).await.unwrap();
        let next = all.generation(0, &"test");
        assert!(timeout(LONG, next.ended()).await.is_err());
        assert!(!other_host.ended.is_cancelled());
        let host = host.0.lock();
        assert_eq!(host.terminated, [generation.tag(), host.first_tag.unwrap()]);
    }

    #[tokio::test(start_paused = true)]
    async fn one_connection_that_does_not_begin_its_transaction_ends_all() {
        let (_all, generation, _guard) = pinged(&Host::default()).await;
        let request = generation.expect_quick(generation.ended());
        timeout(Duration::from_secs(3), request).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn i36_a_request_that_is_always_slower_than_the_pings_gets_through_in_the_end() {
        let (all, _, _guard) = pinged(&Host::default()).await;
        let mut ended = Vec::new();
        for _ in 0..4 {
            let generation = all.generation(0, &"test");
            generation.expect_quick(sleep(Duration::from_secs(8))).await;
            ended.push(generation.ended.is_cancelled());
        }
        assert_eq!(ended, [true, true, false, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_line_ends_no_connection() {
        for seconds in [1, 2, 3, 4, 8, 40] {
            let (host, latency) = (Host::default(), Duration::from_secs(seconds));
            let (_all, generation, _guard) = pinged(&host).await;
            host.0.lock().latency = latency;
            for _ in 0..10 {
                generation.expect_quick(sleep(latency)).await;
            }
            assert!(!generation.ended.is_cancelled(), "{latency:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_that_has_no_connection_to_spare_is_asked_rarely() {
        let host = Host::default();
        host.0.lock().refuses = true;
        let (_all, generation, guard) = pinged(&host).await;
        generation.expect_quick(sleep(LONG)).await;
        assert!(!generation.ended.is_cancelled());
        drop(guard);
        sleep(LONG).await;
        assert!((10..20).contains(&host.0.lock().logins));
    }
}
