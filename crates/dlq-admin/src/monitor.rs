//! The monitor listener: liveness, readiness and metrics, without secrets and without a login.

mod compact;

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bridge_core::BoxFuture;
use bridge_core::escape::escape;
use bridge_net::http::ServerLimits;
use bridge_runtime::{Condition, ConditionType, Severity};
use prometheus::{Encoder, TextEncoder};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::bridge::{LeaseStatus, ManagedBridge};
use crate::error::StartError;
use crate::listener::{bind, serve};

/// How long a stop waits for running probes.
const GRACE: Duration = Duration::from_secs(1);
/// The limits of the connections. A probe or a scrape needs much less than these ten seconds, and
/// the clients here have not logged in.
const LIMITS: ServerLimits = ServerLimits {
    connections: 64,
    evict_after: Duration::from_millis(100),
    head: Duration::from_secs(5),
    stall: Duration::from_secs(5),
    lifetime: Duration::from_secs(5),
    last_request: Duration::from_secs(5),
    grace: GRACE,
    head_size: 32 << 10,
    half_close: false,
};
/// If the threads that carry messages do not react for this time, they are stuck.
const STUCK: Duration = Duration::from_secs(4);
/// The last line of `/readyz` until the stores have been usable.
const NOT_OPENED: &str =
    "starting: the store of the queue or of the lease has not been opened yet\n";
/// The last line of `/readyz` after a call of `leave`.
const LEAVING: &str = "leaving: this replica is leaving its group, or has left it\n";
/// The answer to every other path.
const PATHS: &str = "there are /livez, /readyz and /metrics\n";

/// A bound listener. If its address is in use, the start fails before anything else has begun.
#[derive(Debug)]
pub struct Monitor(TcpListener);

impl Monitor {
    /// Binds `address`.
    ///
    /// # Errors
    /// If the address cannot be bound, for example because the port is in use.
    pub async fn bind(address: SocketAddr) -> Result<Self, StartError> {
        bind(address, "monitor.listen").await.map(Self)
    }

    /// The real address of the listener, even if the configured port is 0.
    ///
    /// # Errors
    /// If the operating system cannot report the address of the socket.
    pub fn address(&self) -> std::io::Result<SocketAddr> {
        self.0.local_addr()
    }

    /// Answers requests until `stop` is cancelled, and then until running requests have ended.
    pub fn serve(
        self,
        bridge: Arc<dyn ManagedBridge>,
        messages: Handle,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let routes =
                routes(bridge, messages).fallback(|| async { (StatusCode::NOT_FOUND, PATHS) });
            serve(self.0, None, routes, LIMITS, stop).await;
        })
    }
}

/// The probes and the metrics. `messages` is the runtime that carries the messages.
pub(crate) fn routes<S>(bridge: Arc<dyn ManagedBridge>, messages: Handle) -> Router<S> {
    Router::new()
        .route("/livez", get(move || livez(messages.clone())))
        .route("/readyz", get(readyz))
        .route("/metrics", get(metrics))
        .with_state(bridge)
}

/// Checks whether the threads that carry messages still run a new task.
async fn livez(messages: Handle) -> (StatusCode, &'static str) {
    match timeout(STUCK, messages.spawn(async {})).await {
        Ok(_) => (StatusCode::OK, "ok\n"),
        Err(_) => (
            StatusCode::SERVICE_UNAVAILABLE,
            "the threads that carry messages are stuck: a defect; please report it\n",
        ),
    }
}

/// What is required to be "ready".
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    /// The service runs.
    Live,
    /// The stores have been usable once. No broker matters, so its outage stalls no rollout.
    Started,
    /// Every source is connected.
    Connected,
    /// Every source has granted its subscriptions.
    Subscribed,
    /// No condition is critical.
    Full,
}

impl Level {
    /// The level of `?level=…`. The default does not require the destinations: while one of them is
    /// disconnected, its messages wait in the queue.
    fn of(query: Option<&str>) -> Option<Self> {
        let mut level = Self::Subscribed;
        for pair in query
            .unwrap_or_default()
            .split('&')
            .filter(|p| !p.is_empty())
        {
            level = match pair {
                "level=live" => Self::Live,
                "level=started" => Self::Started,
                "level=connected" => Self::Connected,
                "level=subscribed" => Self::Subscribed,
                "level=full" => Self::Full,
                _ => return None,
            };
        }
        Some(level)
    }

    /// Whether a bridge with this condition is not ready.
    fn fails_on(self, condition: &Condition) -> bool {
        let needed = match condition.kind {
            ConditionType::SourceDown => Self::Connected,
            ConditionType::SourceNotSubscribed | ConditionType::FilterDenied => Self::Subscribed,
            _ => Self::Full,
        };
        condition.severity == Severity::Critical && self >= needed
    }
}

/// Whether the bridge is ready, and the text of the answer: `ready` or `not ready`, the role, and
/// one line for each condition, also for those that do not matter at this level.
fn readiness(conditions: &[Condition], level: Level, role: Option<&str>) -> (bool, String) {
    let ready = !conditions.iter().any(|condition| level.fails_on(condition));
    let mut text = if ready { "ready\n" } else { "not ready\n" }.to_owned();
    // Writing into a String cannot fail.
    if let Some(role) = role {
        let _ = writeln!(text, "role: {role}");
    }
    for condition in conditions
        .iter()
        .filter(|one| one.severity != Severity::Info)
    {
        let line = escape(&condition.without_quotations().to_string());
        let _ = writeln!(text, "{}: {line}", condition.severity.as_str());
    }
    (ready, text)
}

async fn readyz(
    State(bridge): State<Arc<dyn ManagedBridge>>,
    RawQuery(query): RawQuery,
) -> Response {
    let Some(level) = Level::of(query.as_deref()) else {
        let problem = "unknown query: use ?level=live, started, connected, subscribed or full\n";
        return (StatusCode::BAD_REQUEST, problem).into_response();
    };
    let Some(status) = bridge.status() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "stopping\n").into_response();
    };
    let role = bridge.lease().as_ref().map(LeaseStatus::role);
    let (mut ready, mut text) = readiness(&status.conditions, level, role);
    let obstacle = if level == Level::Live {
        // A health check of a container asks for this level, and may restart the process if it fails.
        None
    } else if status.leave.is_some() {
        // Its HTTP sources are closed, so a load balancer must send their requests to other replicas.
        Some(LEAVING)
    } else {
        // Otherwise a rollout would replace healthy replicas with some that cannot log in. A later outage
        // hits all replicas alike, so it does not count.
        (!bridge.has_opened_stores()).then_some(NOT_OPENED)
    };
    if let Some(obstacle) = obstacle {
        let rest = text.split_once('\n').map_or("", |(_, rest)| rest);
        (ready, text) = (false, format!("not ready\n{rest}{obstacle}"));
    }
    let code = if ready {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    (code, text).into_response()
}

async fn metrics(
    State(bridge): State<Arc<dyn ManagedBridge>>,
    RawQuery(query): RawQuery,
) -> Response {
    let mut families = bridge.metrics();
    let query = query.unwrap_or_default();
    if !query.split('&').any(|pair| pair == "detail=full") {
        compact::compact(&mut families);
    }
    let encoder = TextEncoder::new();
    let mut text = Vec::new();
    match encoder.encode(&families, &mut text) {
        Ok(()) => (
            [(header::CONTENT_TYPE, encoder.format_type().to_owned())],
            text,
        )
            .into_response(),
        Err(failure) => (
            StatusCode::INTERNAL_SERVER_ERROR,
            format!("cannot encode the metrics: {failure}\n"),
        )
            .into_response(),
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Timestamp;

    use super::*;

    fn condition(kind: ConditionType) -> Condition {
        Condition {
            kind,
            severity: kind.severity(),
            since: Timestamp::default(),
            summary: kind.to_string(),
            cause: Some("a\n“HTTP 400: b”".to_owned()),
            next_attempt: None,
            sessions: [].into(),
            bindings: [].into(),
        }
    }

    #[test]
    fn readiness_has_levels() {
        for (kind, ready) in [
            (ConditionType::SourceDown, [true, false, false, false]),
            (
                ConditionType::SourceNotSubscribed,
                [true, true, false, false],
            ),
            (ConditionType::FilterDenied, [true, true, false, false]),
            (ConditionType::DestinationDown, [true, true, true, false]),
            (ConditionType::DiskFull, [true, true, true, false]),
            (ConditionType::ReloadRejected, [true, true, true, true]),
        ] {
            let levels = ["live", "connected", "subscribed", "full"].map(|level| {
                let level = Level::of(Some(&format!("level={level}"))).unwrap();
                readiness(&[condition(kind)], level, None).0
            });
            assert_eq!(levels, ready, "{kind}");
        }
    }

    #[test]
    fn the_answer_has_the_role_and_one_line_for_each_condition() {
        assert_eq!(readiness(&[], Level::Full, None).1, "ready\n");
        let conditions = [condition(ConditionType::DiskFull)];
        assert_eq!(
            readiness(&conditions, Level::Full, Some("active")).1,
            "not ready\nrole: active\ncritical: disk_full: a\\nHTTP 400 (the text needs the role reader; see `mqtt-bridge status` or the dead letter); since 1970-01-01T00:00:00.000Z\n"
        );
    }

    #[test]
    fn a_query_is_understood_or_refused() {
        assert_eq!(Level::of(None), Some(Level::Subscribed));
        assert_eq!(Level::of(Some("")), Some(Level::Subscribed));
        assert!(Level::of(Some("level=fine")).is_none());
        assert!(Level::of(Some("lvl=full")).is_none());
    }

    #[tokio::test]
    async fn a_bridge_is_not_alive_while_its_message_threads_are_stuck() {
        let threads = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .build()
            .unwrap();
        let messages = threads.handle().clone();
        assert_eq!(livez(messages.clone()).await.0, StatusCode::OK);
        let (end, stuck) = std::sync::mpsc::channel::<()>();
        messages.spawn(async move { stuck.recv() });
        tokio::time::pause();
        let (status, said) = livez(messages).await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{said}");
        drop(end);
        threads.shutdown_background();
    }
}
