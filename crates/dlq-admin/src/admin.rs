//! The admin listener: it brings together the API, the page, the login and the encryption.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use bridge_control::Control;
use bridge_core::{BoxFuture, Clock};
use bridge_net::http::ServerLimits;
use bridge_net::keys::{Reload, ServerCertificate};
use futures_util::future::{OptionFuture, join};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::api::replicas;
use crate::app::{AppState, POLL_INTERVAL};
use crate::auth::{Auth, NamedToken};
use crate::bridge::ManagedBridge;
use crate::error::StartError;
use crate::listener::{TlsFiles, bind, serve};
use crate::socket::AdminSocket;
use crate::{api, guard, monitor, page};

/// How long a stop waits for running requests.
const GRACE: Duration = Duration::from_secs(10);
/// How long a stop then waits for changes without a client. They end soon, because the bridge has
/// stopped.
const CHANGES_TIMEOUT: Duration = Duration::from_secs(1);
/// The limits of the connections. A long export is one request, and so is a redrive that waits for
/// its results.
const LIMITS: ServerLimits = ServerLimits {
    connections: 128,
    // A TLS handshake and a request take two round trips.
    evict_after: Duration::from_millis(250),
    head: Duration::from_secs(10),
    stall: Duration::from_secs(30),
    lifetime: Duration::from_secs(10 * 60),
    last_request: Duration::from_secs(60 * 60),
    grace: GRACE,
    head_size: 32 << 10,
    half_close: false,
};

/// The settings of the admin API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdminOptions {
    /// The address of the listener.
    pub listen: SocketAddr,
    /// The tokens. If two of them are the same, the first one counts.
    pub tokens: Vec<NamedToken>,
    /// The certificate and the key; `None` if the API is not encrypted.
    pub tls: Option<TlsFiles>,
}

/// A bound listener. A wrong address, token or certificate stops the start before anything else has
/// begun.
#[derive(Debug)]
pub struct Admin {
    listener: Option<TcpListener>,
    /// With the runtime that carries the messages, for its probe.
    socket: Option<(AdminSocket, Handle)>,
    auth: Arc<Auth>,
    certificates: Option<Arc<ServerCertificate>>,
    clock: Arc<dyn Clock>,
}

impl Admin {
    /// Reads the files that `options` name, and binds the address.
    ///
    /// # Errors
    /// If a token file or a certificate cannot be used, or the address cannot be bound.
    pub async fn bind(options: &AdminOptions, clock: Arc<dyn Clock>) -> Result<Self, StartError> {
        let auth = Auth::open(&options.tokens, clock.clone())?;
        let certificates = options.tls.as_ref().map(TlsFiles::open);
        let certificates = certificates.transpose()?.map(Arc::new);
        Ok(Self {
            listener: Some(bind(options.listen, "admin.listen").await?),
            socket: None,
            auth: Arc::new(auth),
            certificates,
            clock,
        })
    }

    /// An API that does not listen on the network.
    pub fn closed(clock: Arc<dyn Clock>) -> Self {
        Self {
            listener: None,
            socket: None,
            auth: Arc::new(Auth::closed(clock.clone())),
            certificates: None,
            clock,
        }
    }

    /// Also answers at `socket`, which has the paths of the monitor too. `messages` is the runtime that
    /// carries the messages.
    pub fn with_socket(mut self, socket: AdminSocket, messages: Handle) -> Self {
        self.socket = Some((socket, messages));
        self
    }

    /// The real address of the listener, even if the configured port is 0.
    ///
    /// # Errors
    /// If the API does not listen on the network, or the operating system cannot report the address.
    pub fn address(&self) -> std::io::Result<SocketAddr> {
        self.listener
            .as_ref()
            .ok_or(std::io::ErrorKind::NotConnected)?
            .local_addr()
    }

    /// Answers requests until `stop` is cancelled, and then until running requests have ended.
    pub fn serve(
        self,
        bridge: Arc<dyn ManagedBridge>,
        control: Control,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let app = Arc::new(AppState::new(bridge, control, self.auth, self.clock));
            let watching = watch(app.clone(), self.certificates.clone());
            let on_network = self.listener.map(|listener| {
                let routes: Router = guard::with_login(api::routes().merge(page::routes()), &app);
                serve(listener, self.certificates, routes, LIMITS, stop.clone())
            });
            let on_socket = self.socket.map(|(socket, messages)| {
                let routes = api::routes().merge(monitor::routes(app.bridge.clone(), messages));
                let app = &app;
                socket.serve(
                    move |who| guard::without_login(routes.clone(), app, who),
                    stop.clone(),
                    GRACE,
                )
            });
            let serving = join(
                OptionFuture::from(on_network),
                OptionFuture::from(on_socket),
            );
            tokio::select! {
                _ = serving => {}
                () = watching => {}
                () = replicas::synchronize(&app) => {}
                () = app.answer_calls(guard::for_replicas(api::for_replicas(), &app)) => {}
            }
            if timeout(CHANGES_TIMEOUT, app.end()).await.is_err() {
                let changes = app.changes.len();
                warn!(
                    event = "requests_cut_off",
                    acts = changes,
                    "some changes did not end in time and were cut off"
                );
            }
        })
    }
}

/// Reads the counters and the files at regular intervals.
async fn watch(app: Arc<AppState>, certificates: Option<Arc<ServerCertificate>>) {
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut applied = None;
    loop {
        ticks.tick().await;
        let tokens = app.bridge.tokens();
        let changed = tokens.clone().filter(|_| tokens != applied);
        applied = tokens;
        let (app, certificates) = (app.clone(), certificates.clone());
        let polling = tokio::task::spawn_blocking(move || {
            let now = app.clock.monotonic();
            let counters = app.bridge.message_counters();
            app.rates().sample(now, &counters);
            if let Some(tokens) = changed {
                app.auth.set_tokens(&tokens);
            }
            app.auth.reload_tokens();
            app.record_forbidden_counts(Some(now));
            if let Some(certificates) = certificates {
                reload_certificate(&certificates);
            }
        });
        if let Err(defect) = polling.await {
            error!(event = "admin_watch_failed", error = %defect, "a defect; please report it");
        }
    }
}

fn reload_certificate(certificates: &ServerCertificate) {
    match certificates.reload() {
        Reload::Unchanged => {}
        Reload::Renewed => info!(
            event = "admin_certificate_renewed",
            "new connections use the new certificate"
        ),
        Reload::Unusable(why) => error!(
            event = "admin_certificate_unusable",
            error = %why,
            "the old certificate stays in use: correct the files of admin.tls"
        ),
    }
}
