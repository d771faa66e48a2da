//! Runs the admin API inside this process, to read a data folder. Changes nothing.

use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bridge_config::Config;
use bridge_core::{Clock, Name, Store, SystemClock};
use bridge_dlq_admin::{Described, Offline};
use bridge_queue::{Holder, ReadOnlyStore, Snapshot};
use bridge_runtime::{AtRest, RouteSpec, Trail};
use bridge_service::TRAIL;

use super::damage_line;
use crate::cli;
use crate::running::Client;

/// How long an answer may take. Reading a large folder from a slow disk can take minutes.
const PATIENCE: Duration = Duration::from_secs(600);

/// Opens a snapshot of `folder`, and calls `ask` with a client for it. `config` is the
/// configuration of the bridge, if it is known.
pub(crate) fn looking(
    folder: &Path,
    config: Option<&Config>,
    ask: impl AsyncFnOnce(Client) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let snapshot = match config.and_then(|config| config.shared_queue.as_ref()) {
        None => Snapshot::of(folder),
        // There may be only the trail.
        Some(_) => Snapshot::of_any(folder),
    };
    let snapshot = snapshot.with_context(|| {
        format!(
            "cannot read {}, which should be a data folder",
            folder.display()
        )
    })?;
    cli::eprint(damage_line(&snapshot))?;
    let described = match config {
        Some(config) => bridge_service::describe(config),
        None => Described {
            bridge: Name::parse("offline")?,
            version: env!("CARGO_PKG_VERSION"),
            routes: Vec::new(),
            sessions: Vec::new(),
        },
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot start")?;
    let is_written = !matches!(snapshot.holder(), Holder::Nobody);
    runtime.block_on(asked(
        folder,
        Trail::reading(&folder.join(TRAIL), is_written),
        described,
        Arc::new(ReadOnlyStore::new(snapshot)),
        ask,
    ))
}

async fn asked(
    folder: &Path,
    trail: Trail,
    described: Described,
    store: Arc<dyn Store>,
    ask: impl AsyncFnOnce(Client) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let routes: Vec<RouteSpec> = described.routes.clone();
    let at_rest = AtRest::over(&routes, store, clock.clone(), trail)?;
    let offline = Offline::new("offline".to_owned(), described, at_rest.control(), clock);
    let offline = Arc::new(offline);
    let client = Client::here(folder.to_owned(), offline.clone(), PATIENCE);
    let answered = ask(client).await;
    offline.end().await;
    at_rest.end().await?;
    answered
}
