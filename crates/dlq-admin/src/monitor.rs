//! The monitor listener: liveness, readiness and metrics, without secrets and without a login.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{RawQuery, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bridge_core::{LinkState, Outage, SourceState};
use bridge_net::http::ServerLimits;
use bridge_runtime::RuntimeStatus;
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
    pub async fn serve(
        self,
        bridge: Arc<dyn ManagedBridge>,
        messages: Handle,
        stop: CancellationToken,
    ) {
        let routes = Router::new()
            .route("/livez", get(move || livez(messages.clone())))
            .route("/readyz", get(readyz))
            .route("/metrics", get(metrics))
            .fallback(|| async { (StatusCode::NOT_FOUND, PATHS) })
            .with_state(bridge);
        serve(self.0, None, routes, LIMITS, stop).await;
    }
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
    /// Every source is connected.
    Connected,
    /// Every source has granted its subscriptions.
    Subscribed,
    /// Every destination is connected as well, and no queue is blocked.
    Full,
}

impl Level {
    /// The level of `?level=…`. The default does not require the destinations: while one of them is
    /// disconnected, its messages wait in the queue.
    fn of(query: Option<&str>) -> Result<Self, String> {
        let mut level = Self::Subscribed;
        for pair in query
            .unwrap_or_default()
            .split('&')
            .filter(|p| !p.is_empty())
        {
            level = match pair {
                "level=live" => Self::Live,
                "level=connected" => Self::Connected,
                "level=subscribed" => Self::Subscribed,
                "level=full" => Self::Full,
                _ => {
                    return Err(
                        "unknown query: use ?level=live, connected, subscribed or full\n".into(),
                    );
                }
            };
        }
        Ok(level)
    }
}

/// Keeps a text from a broker on one line.
fn on_one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn why(outage: Option<&Outage>) -> String {
    outage.map_or_else(String::new, |outage| on_one_line(&format!(" {outage}")))
}

/// Why `status` does not reach `level`, one line for each reason. Empty if the bridge is ready.
fn missing(status: &RuntimeStatus, level: Level) -> String {
    let mut lines = String::new();
    // Writing into a String cannot fail.
    if level >= Level::Connected {
        for (session, state) in &status.sources {
            if *state == SourceState::Down {
                let why = why(status.source_outages.get(session));
                let _ = writeln!(lines, "session {session}: source not connected{why}");
            } else if level >= Level::Subscribed && *state == SourceState::Connected {
                let _ = writeln!(lines, "session {session}: source not subscribed");
            }
        }
    }
    if level >= Level::Subscribed {
        for (route, filters) in &status.refused {
            for filter in filters {
                let _ = writeln!(
                    lines,
                    "route {route}: degraded, the broker refuses its topic filter {filter}"
                );
            }
        }
    }
    if level >= Level::Full {
        for (session, link) in &status.sinks {
            if !link.is_up() {
                let state = if *link == LinkState::Overloaded {
                    "overloaded"
                } else {
                    "not connected"
                };
                let why = why(status.sink_outages.get(session));
                let _ = writeln!(lines, "session {session}: destination {state}{why}");
            }
        }
        for binding in status.bindings.iter().filter(|binding| binding.blocked) {
            let depth = binding.usage.queue.entries;
            let obstacle = binding.obstacle.as_ref();
            let why = obstacle.map_or_else(String::new, |o| on_one_line(&format!("; {o}")));
            let _ = writeln!(
                lines,
                "binding {}: blocked, {depth} queued{why}",
                binding.key
            );
        }
    }
    lines
}

/// Whether the bridge is ready, and the text of the answer. An error in the configuration file does
/// not matter for this, because the bridge continues with the configuration that it has.
fn readiness(missing: &str, role: Option<&str>, configuration: &[String]) -> (bool, String) {
    let ready = missing.is_empty();
    let mut text = if ready { "ready\n" } else { missing }.to_owned();
    if let Some(role) = role {
        let _ = writeln!(text, "role: {role}");
    }
    for problem in configuration {
        let _ = writeln!(text, "configuration not applied: {problem}");
    }
    (ready, text)
}

async fn readyz(
    State(bridge): State<Arc<dyn ManagedBridge>>,
    RawQuery(query): RawQuery,
) -> Response {
    let level = match Level::of(query.as_deref()) {
        Ok(level) => level,
        Err(problem) => return (StatusCode::BAD_REQUEST, problem).into_response(),
    };
    let Some(status) = bridge.status() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "stopping\n").into_response();
    };
    let role = bridge.lease().as_ref().map(LeaseStatus::role);
    let configuration = bridge.configuration();
    let problems = configuration.map(|facts| facts.problems);
    let missing = missing(&status, level);
    let (ready, text) = readiness(&missing, role, &problems.unwrap_or_default());
    let code = if ready {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    (code, text).into_response()
}

async fn metrics(State(bridge): State<Arc<dyn ManagedBridge>>) -> Response {
    let encoder = TextEncoder::new();
    let mut text = Vec::new();
    match encoder.encode(&bridge.metrics(), &mut text) {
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
    use std::collections::BTreeMap;

    use bridge_core::{Name, TopicFilter};

    use super::*;

    fn status(source: SourceState, connected: bool) -> RuntimeStatus {
        let sink = if connected {
            bridge_core::Sink::link(&bridge_testkit::SteadySink::default())
        } else {
            LinkState::Down
        };
        RuntimeStatus {
            sources: BTreeMap::from([(Name::parse("plant").unwrap(), source)]),
            sinks: BTreeMap::from([(Name::parse("cloud").unwrap(), sink)]),
            ..RuntimeStatus::default()
        }
    }

    #[test]
    fn readiness_has_levels() {
        use SourceState::{Connected, Down, Subscribed};
        for (source, sink, ready) in [
            (Down, false, [true, false, false, false]),
            (Connected, false, [true, true, false, false]),
            (Subscribed, false, [true, true, true, false]),
            (Subscribed, true, [true, true, true, true]),
        ] {
            for (level, expected) in ["live", "connected", "subscribed", "full"]
                .into_iter()
                .zip(ready)
            {
                let level = Level::of(Some(&format!("level={level}"))).unwrap();
                let missing = missing(&status(source, sink), level);
                assert_eq!(missing.is_empty(), expected, "{source:?} {sink} {level:?}");
            }
        }
    }

    #[test]
    fn case_20_a_route_whose_filter_is_refused_says_so() {
        let mut status = status(SourceState::Connected, true);
        let filters = ["a/#", "b"].map(|filter| TopicFilter::parse(filter).unwrap());
        let route = Name::parse("telemetry").unwrap();
        status.refused.insert(route, filters.to_vec());
        assert_eq!(
            missing(&status, Level::Subscribed),
            "session plant: source not subscribed\n\
             route telemetry: degraded, the broker refuses its topic filter a/#\n\
             route telemetry: degraded, the broker refuses its topic filter b\n"
        );
        assert_eq!(missing(&status, Level::Connected), "");
    }

    #[test]
    fn the_role_is_shown_if_there_is_one_ready_or_not() {
        assert_eq!(readiness("", None, &[]), (true, "ready\n".to_owned()));
        assert_eq!(
            readiness("", Some("standby"), &[]),
            (true, "ready\nrole: standby\n".to_owned())
        );
        let (ready, text) = readiness(
            "session plant: source not connected\n",
            Some("active"),
            &["bridge.yaml:3:1: no".to_owned()],
        );
        assert!(!ready);
        assert_eq!(
            text,
            "session plant: source not connected\nrole: active\n\
             configuration not applied: bridge.yaml:3:1: no\n"
        );
    }

    #[test]
    fn a_query_is_understood_or_refused() {
        assert_eq!(Level::of(None), Ok(Level::Subscribed));
        assert_eq!(Level::of(Some("")), Ok(Level::Subscribed));
        assert!(Level::of(Some("level=fine")).is_err());
        assert!(Level::of(Some("lvl=full")).is_err());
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
        let (status, said) = livez(messages).await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{said}");
        drop(end);
        threads.shutdown_background();
    }
}
