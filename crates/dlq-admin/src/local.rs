//! The calls that work without a running bridge, for a program that has opened the data folder.

use std::sync::Arc;

use axum::Router;
use bridge_control::Control;
use bridge_core::Clock;
use bridge_runtime::RuntimeStatus;
use prometheus::proto::MetricFamily;
use tokio::io::DuplexStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::app::AppState;
use crate::auth::{Auth, Principal};
use crate::bridge::{BridgeInfo, LeaseStatus, ManagedBridge};
use crate::listener::answer;
use crate::{api, guard};

/// The size of the buffer between the client and the API, in bytes.
const PIPE: usize = 64 << 10;

/// Answers the same calls as the listener, but only to its own process. There is no login, because
/// the operating system has already decided who may open the data folder. The audit log has all
/// changes as usual.
pub struct OfflineApi {
    app: Arc<AppState>,
    routes: Router,
    connections: TaskTracker,
}

impl OfflineApi {
    /// `control` works on the data folder. Actions are recorded with the name of the user of this process.
    /// `described` has no routes if the configuration of the folder is not known.
    pub fn new(described: BridgeInfo, control: Control, clock: Arc<dyn Clock>) -> Self {
        let auth = Arc::new(Auth::closed(clock.clone()));
        let has_configuration = !described.routes.is_empty();
        let bridge = Arc::new(StoppedBridge(Arc::new(described)));
        let mut app = AppState::new(bridge, control, auth, clock);
        app.has_configuration = has_configuration;
        let app = Arc::new(app);
        let routes = guard::without_login(api::offline().into_router(), &app, Principal::offline());
        Self {
            app,
            routes,
            connections: TaskTracker::new(),
        }
    }

    /// Opens a connection for HTTP/1.1.
    pub fn connect(&self) -> DuplexStream {
        let (ours, theirs) = tokio::io::duplex(PIPE);
        self.connections.spawn(answer(
            theirs,
            self.routes.clone(),
            CancellationToken::new(),
        ));
        ours
    }

    /// Waits until all connections and all changes have ended.
    pub async fn end(&self) {
        self.connections.close();
        self.connections.wait().await;
        self.app.end().await;
    }
}

impl std::fmt::Debug for OfflineApi {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Offline").finish_non_exhaustive()
    }
}

/// What the admin API shows of a bridge that does not run: only its configuration.
struct StoppedBridge(Arc<BridgeInfo>);

impl ManagedBridge for StoppedBridge {
    fn status(&self) -> Option<RuntimeStatus> {
        Some(RuntimeStatus::default())
    }

    fn metrics(&self) -> Vec<MetricFamily> {
        Vec::new()
    }

    fn described(&self) -> Arc<BridgeInfo> {
        self.0.clone()
    }

    fn lease(&self) -> Option<LeaseStatus> {
        None
    }
}
