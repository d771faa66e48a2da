//! Changes a data folder while no bridge uses it.
//!
//! This opens the journal and makes the bindings of the configuration as `mqtt-bridge run` does, but
//! without sessions. The admin API runs inside this process. So the commands have the same effects,
//! limits and answers as with a running bridge.

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context as _;
use bridge_config::Config;
use bridge_core::Clock;
use bridge_dlq_admin::Offline;
use bridge_queue::{Journal, OpenError};
use bridge_runtime::{AtRest, Trail};
use bridge_service::{TRAIL, TrackedClock};

use super::needs_journal;
use crate::logging;
use crate::registry::registry;
use crate::running::{self, Client, Failure, Running};

/// The log filter. Besides the audit log, standard error gets what was found when the journal was
/// opened, for example damage.
const LOG: &str = "warn";

/// Opens the journal of the configuration that `running` chooses, and calls `ask` with a client for
/// it. Reports errors to the user. The folder is locked until this function returns.
pub(crate) fn changing(
    running: &Running,
    ask: impl AsyncFnOnce(Client) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let changed = || {
        let path = running.config_file()?;
        let config = needs_journal(registry().load(&path)?.0)?;
        logging::start_unbuffered(LOG.parse()?)?;
        let journal = Arc::new(open(&config)?);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .context("cannot start")?;
        let asked = runtime.block_on(answered(running, &config, journal.clone(), ask));
        journal.close();
        asked
    };
    changed().or_else(|error| running::not_asked(&error))
}

fn open(config: &Config) -> anyhow::Result<Journal> {
    let folder = &config.data_dir;
    match Journal::open_existing(folder, bridge_service::journal_options(config)) {
        // As at a start of the bridge, damage is logged, and the damaged parts go to `quarantine/`.
        Ok((journal, _)) => Ok(journal),
        Err(OpenError::Locked { holder, .. }) => Err(Failure::AtWork {
            folder: folder.clone(),
            holder,
        }
        .into()),
        Err(error) => Err(error)
            .with_context(|| format!("cannot use the folder {} (data_dir)", folder.display())),
    }
}

async fn answered(
    running: &Running,
    config: &Config,
    journal: Arc<Journal>,
    ask: impl AsyncFnOnce(Client) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let clock: Arc<dyn Clock> = Arc::new(TrackedClock::open(&config.data_dir));
    let trail = Trail::reading(&config.data_dir.join(TRAIL), false);
    let at_rest = AtRest::over(&config.routes, journal, clock.clone(), trail)?;
    let user = rustix::process::getuid().as_raw();
    let stopped = bridge_service::describe(config);
    let who = format!("user {user}, offline");
    let offline = Arc::new(Offline::new(who, stopped, at_rest.control(), clock));
    let folder = config.data_dir.clone();
    let answered = ask(Client::here(folder, offline.clone(), running.patience())).await;
    offline.end().await;
    let ended = at_rest.end().await;
    let code = answered?;
    ended.context("the journal could not be flushed")?;
    Ok(code)
}
