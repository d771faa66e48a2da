//! `mqtt-bridge run`: runs the service until a signal stops it.

use std::path::Path;
use std::pin::pin;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bridge_service::Config;
use bridge_service::{ConfigFile, Environment, Service, StoreConfig};
use rustix::fs::Mode;
use rustix::process::umask;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

/// A second signal within this time is ignored: `timeout` and some supervisors signal a process and
/// its group, so that one signal arrives twice.
const REPEATED_SIGNAL: Duration = Duration::from_millis(500);

/// Runs the service until SIGTERM or SIGINT, and then stops it in order. A second signal stops it
/// at once.
pub(crate) fn run(config: Config, mut environment: Environment) -> anyhow::Result<()> {
    crate::allocator::fit_to(config.memory);
    let threads = |name, count| {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(count)
            .thread_name(name)
            .on_thread_park(crate::allocator::release_free_memory)
            .enable_all()
            .build()
            .context("cannot start the threads of the service")
    };
    let messages = threads("messages", config.threads)?;
    // HTTP requests have their own thread, so that a search through a million dead letters does not
    // delay messages.
    let listeners = threads("listeners", 1)?;
    environment.on_idle = Some(crate::allocator::release_free_memory);
    environment.listeners = Some(listeners.handle().clone());
    #[cfg(feature = "otlp")]
    {
        environment.traces = crate::traces::exporter();
    }
    #[cfg(not(feature = "otlp"))]
    if ["", "_TRACES"]
        .iter()
        .any(|part| std::env::var_os(format!("OTEL_EXPORTER_OTLP{part}_ENDPOINT")).is_some())
    {
        tracing::error!(
            event = "traces_off",
            problem = bridge_config::feature_remedy("otlp"),
            "this program was built without traces"
        );
    }
    let ended = messages.block_on(serve(config, environment));
    // Do not wait for blocking tasks: the disk may not answer.
    messages.shutdown_background();
    listeners.shutdown_background();
    ended
}

async fn serve(config: Config, environment: Environment) -> anyhow::Result<()> {
    // Listen for signals before anything starts, so that no signal is lost.
    let mut signals = Signals::listen(environment.file.clone())?;
    let has_journal = config.store.name == StoreConfig::default().name;
    let journal_folder = has_journal.then(|| config.data_dir.clone());
    let starting = async {
        let folder = config.data_dir.clone();
        tokio::task::spawn_blocking(move || restrict_new_files(&folder)).await?;
        anyhow::Ok(Service::start(config, environment).await?)
    };
    let Some(service) = unless_signalled(starting, signals.next()).await else {
        return Ok(());
    };
    let service = service?;
    // Only now the folder exists, and its disk is known to answer.
    if let Some(folder) = journal_folder {
        super::data_dir::warn_if_temporary(&folder);
    }
    let stop = CancellationToken::new();
    let mut running = pin!(service.run_until(stop.cancelled()));
    tokio::select! {
        ended = &mut running => return Ok(ended.map(drop)?),
        name = signals.next() => {
            info!(event = "signal", signal = name, "stopping; a second signal stops at once");
        }
    }
    stop.cancel();
    tokio::select! {
        ended = running => Ok(ended.map(drop)?),
        name = signals.once_more() => {
            warn!(event = "signal", signal = name, "stopping at once");
            anyhow::bail!("stopped by a second {name} before all messages had settled; the others \
                           are still at their source broker or in the queue, but those of \
                           ephemeral sessions are lost");
        }
    }
}

/// Lets nobody use a new file of this process who cannot use the data folder, also outside of that folder (I43).
fn restrict_new_files(data_dir: &Path) {
    // The service creates a missing folder for its user and its group, and reports any other error.
    let Ok(folder) = rustix::fs::stat(data_dir) else {
        return;
    };
    let others = Mode::RWXG | Mode::RWXO;
    let before = umask(others);
    umask(before | others.difference(Mode::from_raw_mode(folder.st_mode)));
}

/// Waits for the start of the service. Returns `None` if a signal arrives first, for example while
/// the service reads a long journal. No message is lost, because the service accepts messages only
/// after its start.
async fn unless_signalled<T>(
    start: impl Future<Output = T>,
    signal: impl Future<Output = &'static str>,
) -> Option<T> {
    tokio::select! {
        started = start => Some(started),
        name = signal => {
            info!(event = "signal", signal = name, "stopping before the start was complete");
            None
        }
    }
}

/// The signals that the service listens for: SIGTERM and SIGINT stop it, SIGHUP reloads the
/// configuration file.
struct Signals {
    file: Option<ConfigFile>,
    terminate: Signal,
    interrupt: Signal,
    hang_up: Signal,
}

impl Signals {
    fn listen(file: Option<ConfigFile>) -> anyhow::Result<Self> {
        let listen = |kind| signal(kind).context("cannot listen for signals");
        Ok(Self {
            file,
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
            hang_up: listen(SignalKind::hangup())?,
        })
    }

    /// Waits for a second signal to stop. Ignores a repetition of the first one.
    async fn once_more(&mut self) -> &'static str {
        let first = Instant::now();
        loop {
            let name = self.next().await;
            if first.elapsed() >= REPEATED_SIGNAL {
                return name;
            }
        }
    }

    /// Waits for a signal to stop, and returns its name. A SIGHUP meanwhile asks for a reload.
    async fn next(&mut self) -> &'static str {
        loop {
            tokio::select! {
                _ = self.terminate.recv() => return "SIGTERM",
                _ = self.interrupt.recv() => return "SIGINT",
                _ = self.hang_up.recv() => self.file.iter().for_each(ConfigFile::request_reload),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn a_signal_ends_a_start_that_never_completes() {
        let started = unless_signalled(pending::<()>(), ready("SIGTERM")).await;
        assert_eq!(started, None);
    }

    #[tokio::test]
    async fn a_start_without_a_signal_returns_its_result() {
        assert_eq!(unless_signalled(ready(1), pending()).await, Some(1));
    }
}
