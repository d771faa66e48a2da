//! Reads the configuration file again while the bridge runs, and remembers whether the file is in
//! use.
//!
//! This happens when the content of the file changes, on SIGHUP, and by a call of the admin API. A
//! file is applied as a whole or not at all: a file with an error, or with a change that needs a
//! restart, changes nothing.
//!
//! A file that is written in place may be incomplete, so the watcher only reports it. The files of the
//! tables count as parts of the configuration file.

#[cfg(target_os = "linux")]
mod creation;
mod watch;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bridge_config::{ConfigErrors, SourceFile, Warning};
use bridge_core::{Clock as _, SystemClock, Timestamp};
use bridge_dlq_admin::ReloadError;
use bridge_runtime::{ConditionType, Symptom};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use self::watch::{FileState, FileWatch};
use crate::config::Config;
use crate::config::tables::{FileVersion, TableFiles};
use crate::registry::Registry;
use crate::telemetry::metrics::Samples;

/// How often the bridge checks whether the file has changed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// When a reload is tried again that the trail could not record. Each attempt is logged.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// A refused reload is tried again after this multiple of the time that the last attempt took.
const RETRY_SPACING: u32 = 10;
/// How many requests for a reload can wait in the channel. Further callers wait until there is
/// room.
const MAX_REQUESTS: usize = 64;

/// The changes that were applied, one line each, or why there are none.
pub(crate) type Reloaded = Result<Vec<String>, ReloadError>;

/// The configuration file with its text, or with the reason why it cannot be read.
pub(crate) type FileContent = FileState<Result<SourceFile, ConfigErrors>>;

fn read_content(path: &Path) -> FileContent {
    FileState::read(path, SourceFile::read_regular)
}

/// The requests for a reload, in their order.
pub(crate) type Requests = mpsc::Receiver<ReloadCause>;

/// What asks for a reload.
#[derive(Debug)]
pub(crate) enum ReloadCause {
    Signal,
    ChangedFile(FileContent),
    /// This content was refused, and the reason may have ended.
    Retry(FileContent),
    /// A call of the admin API, which records the reload itself, and waits for the result.
    Call {
        force: bool,
        caller: oneshot::Sender<Reloaded>,
    },
}

/// The configuration file of a bridge. Clones are the same file.
#[derive(Debug, Clone)]
pub struct ConfigFile {
    path: PathBuf,
    registry: Registry,
    ask: mpsc::Sender<ReloadCause>,
    requests: Arc<Mutex<Option<Requests>>>,
    status: Arc<Mutex<ConfigStatus>>,
    /// The content of the file when it was last read.
    read: Arc<Mutex<Option<FileContent>>>,
    /// The tables of the latest valid file, as they were when a file was last read.
    tables: Arc<Mutex<TableFiles>>,
}

/// Whether the file is in use.
#[derive(Debug)]
struct ConfigStatus {
    /// When the configuration that is in use was read.
    since: Timestamp,
    /// Why the current file is not in use, one line for each reason. Empty while it is in use.
    problems: Vec<String>,
    /// When to try again, if the file was refused for a reason that is not in the file.
    retry_at: Option<Instant>,
    /// `reload.watch` of the configuration that is in use.
    is_watched: bool,
    /// The file was written in place, and waits for a reload.
    is_waiting: bool,
    /// The text and the tables of the configuration that is in use.
    in_use: Option<(SourceFile, TableFiles)>,
}

impl ConfigFile {
    /// The file at `path`, for the transports of `registry`. It is not read yet.
    pub fn new(path: PathBuf, registry: Registry) -> Self {
        let (ask, requests) = mpsc::channel(MAX_REQUESTS);
        let status = ConfigStatus {
            since: SystemClock::new().wall(),
            problems: Vec::new(),
            retry_at: None,
            is_watched: false,
            is_waiting: false,
            in_use: None,
        };
        Self {
            path,
            registry,
            ask,
            requests: Arc::new(Mutex::new(Some(requests))),
            status: Arc::new(Mutex::new(status)),
            read: Arc::default(),
            tables: Arc::default(),
        }
    }

    /// Reads and checks the file. This blocks.
    ///
    /// # Errors
    /// The file cannot be read, or has errors.
    pub fn load(&self) -> Result<(Config, Vec<Warning>), ConfigErrors> {
        self.check(read_content(&self.path))
    }

    /// Like [`Self::load`]; `None` if the file no longer has the content that the watcher has `seen`.
    pub(crate) fn load_seen(
        &self,
        seen: Option<FileContent>,
    ) -> Option<Result<(Config, Vec<Warning>), ConfigErrors>> {
        let content = read_content(&self.path);
        let is_same = seen.is_none_or(|seen| seen.content == content.content);
        is_same.then(|| self.check(content))
    }

    fn check(&self, content: FileContent) -> Result<(Config, Vec<Warning>), ConfigErrors> {
        *self.content() = Some(content.clone());
        let paths = self.tables.lock().clone().into_keys();
        let versions = paths.map(|path| (path.clone(), FileVersion::of(&path)));
        let versions = versions.collect();
        *self.tables.lock() = versions;
        let (config, warnings) = self.registry.load_for(content.content?, &self.path)?;
        self.tables.lock().clone_from(&config.tables.files);
        Ok((config, warnings))
    }

    pub(crate) const fn registry(&self) -> &Registry {
        &self.registry
    }

    /// The requests for a reload; `None` after the first call.
    pub(crate) fn take_requests(&self) -> Option<Requests> {
        self.requests.lock().take()
    }

    /// The content that was last read is in use, as `config`.
    pub(crate) fn set_in_use(&self, config: &Config) {
        let text = self.content().clone().and_then(|it| it.content.ok());
        let tables = self.tables.lock().clone();
        let mut status = self.lock();
        status.is_watched = config.reload.watch;
        status.in_use = text.map(|text| (text, tables));
    }

    /// Whether the file or a table is not the one in use. This reads the files, because the watcher may
    /// be off, and notices an edit only after a second. A pipe or a deleted file holds no edit.
    pub(crate) async fn differs(&self) -> bool {
        let Some((text, tables)) = self.lock().in_use.clone() else {
            return false;
        };
        let path = self.path.clone();
        let differs = tokio::task::spawn_blocking(move || {
            SourceFile::read_regular(&path).map_or_else(|_| path.is_file(), |now| now != text)
                || (tables.iter()).any(|(path, version)| FileVersion::of(path) != *version)
        });
        differs.await.unwrap_or(false)
    }

    /// A retry was refused too, after a check that `took` so long.
    pub(crate) fn still_refused(&self, refusals: Vec<String>, took: Duration) {
        let mut status = self.lock();
        (status.problems, status.retry_at) =
            (refusals, Some(Instant::now() + took * RETRY_SPACING));
    }

    /// Logs and remembers the result of a reload.
    pub(crate) fn record(&self, reloaded: Reloaded) -> Reloaded {
        let mut status = self.lock();
        status.is_waiting = false;
        status.retry_at = matches!(reloaded, Err(ReloadError::Refused(_))).then(Instant::now);
        match &reloaded {
            Ok(changes) => {
                status.problems.clear();
                if !changes.is_empty() {
                    status.since = SystemClock::new().wall();
                }
                for change in changes {
                    info!(event = "config_change", "{change}");
                }
                info!(
                    event = "config_reloaded",
                    changes = changes.len(),
                    "the configuration file was read again and is now in use"
                );
            }
            Err(why) => {
                status.problems = why.to_string().lines().map(str::to_owned).collect();
                for problem in &status.problems {
                    error!(event = "config_not_applied", "{problem}");
                }
                warn!(
                    event = "config_kept",
                    "the bridge keeps its current configuration"
                );
            }
        }
        reloaded
    }

    /// Refuses the content that was last read, for now. [`ConfigFile::watch`] asks again later.
    pub(crate) fn refuse(&self, why: String) {
        drop(self.record(Err(ReloadError::Invalid(vec![why]))));
        self.lock().retry_at = Some(Instant::now() + RETRY_INTERVAL);
    }

    pub(crate) fn metrics(&self, samples: &mut Samples) {
        let status = self.lock();
        samples.gauge(
            "bridge_config_last_reload_successful",
            "1 while the current configuration file is in use; 0 when it has an error, is refused, or needs a reload or a restart.",
            &[],
            (status.problems.is_empty() && !status.is_waiting).into(),
        );
        samples.gauge(
            "bridge_config_last_reload_success_timestamp_seconds",
            "When the configuration that is in use was read, in seconds since 1970.",
            &[],
            status.since.as_millis() / 1_000,
        );
    }

    fn lock(&self) -> MutexGuard<'_, ConfigStatus> {
        self.status.lock()
    }

    /// When the configuration that is in use was read.
    pub(crate) fn applied_at(&self) -> Timestamp {
        self.lock().since
    }

    /// Why the file is not in use.
    pub(crate) fn symptom(&self) -> Option<Symptom> {
        let status = self.lock();
        if status.is_waiting {
            let summary =
                "the configuration file or a table was written in place, and may be incomplete";
            let cause = "only a reload applies it";
            return Some(Symptom::new(ConditionType::ReloadWaiting, summary).because(cause));
        }
        let summary = "the changed configuration file is not in use";
        Some(
            Symptom::new(ConditionType::ReloadRejected, summary)
                .because(first_of(&status.problems)?),
        )
    }

    /// Checks a text as if it were the content of the configuration file. It can use only the
    /// variables and the files of `running`, each in the same field.
    pub(crate) async fn parse(
        &self,
        text: Vec<u8>,
        running: Arc<Config>,
    ) -> Result<Config, ReloadError> {
        let (path, registry) = (self.path.clone(), self.registry.clone());
        let parsing = tokio::task::spawn_blocking(move || {
            registry.parse_for(text, &path, &running.references)
        })
        .await;
        parsing
            .unwrap_or_else(|failure| Err(vec![failure.to_string()]))
            .map_err(ReloadError::Invalid)
    }

    /// Asks [`Service::run_until`](crate::Service::run_until) for a reload, and does not wait for it.
    /// The trail records it as caused by a signal.
    pub fn request_reload(&self) {
        self.request(ReloadCause::Signal);
    }

    fn request(&self, cause: ReloadCause) {
        // If the channel is full, one of the waiting requests will read the file anyway.
        let _ = self.ask.try_send(cause);
    }

    /// Asks for a reload and waits for its result.
    pub(crate) async fn reload(&self, force: bool) -> Reloaded {
        let (caller, told) = oneshot::channel();
        let asked = self.ask.send(ReloadCause::Call { force, caller }).await;
        asked.map_err(|_| ReloadError::Stopping)?;
        told.await.unwrap_or(Err(ReloadError::Stopping))
    }

    /// The content of the file when it was last read.
    fn content(&self) -> MutexGuard<'_, Option<FileContent>> {
        self.read.lock()
    }

    /// Asks for a reload whenever a watched file was replaced by a rename or a swapped link. Never
    /// ends. The file must be the same in two checks in a row.
    pub(crate) async fn watch(self) {
        let mut watch = FileWatch::new(&self.path, self.content().clone());
        let mut table_watches = BTreeMap::new();
        loop {
            sleep(POLL_INTERVAL).await;
            let (is_watched, retries) = {
                let status = self.lock();
                (status.is_watched, status.retry_at.is_some())
            };
            if !is_watched && !retries {
                continue;
            }
            let (path, tables) = (self.path.clone(), self.tables.lock().clone());
            let reading = tokio::task::spawn_blocking(move || {
                let tables = tables.into_keys().map(|path| {
                    let state = FileState::read(&path, FileVersion::of);
                    (path, state)
                });
                (read_content(&path), tables.collect::<BTreeMap<_, _>>())
            });
            let Ok((now, tables)) = reading.await else {
                return;
            };
            let mut is_changed = self
                .content()
                .as_ref()
                .is_none_or(|it| it.content != now.content);
            let mut is_stable = watch.poll(&now);
            let mut is_in_place = is_changed && watch.is_in_place;
            table_watches.retain(|path, _| tables.contains_key(path));
            for (path, state) in tables {
                let differs = self
                    .tables
                    .lock()
                    .get(&path)
                    .is_some_and(|it| *it != state.content);
                let watch = table_watches.entry(path);
                let watch = watch.or_insert_with_key(|path| FileWatch::new(path, None));
                is_stable &= watch.poll(&state);
                is_changed |= differs;
                is_in_place |= differs && watch.is_in_place;
            }
            let mut status = self.lock();
            status.is_waiting = is_watched && is_in_place;
            if !is_stable {
                continue;
            }
            if !is_changed {
                if status
                    .retry_at
                    .take_if(|at| *at <= Instant::now())
                    .is_some()
                {
                    self.request(ReloadCause::Retry(now));
                }
            } else if is_watched && !is_in_place {
                self.request(ReloadCause::ChangedFile(now));
            }
        }
    }
}

/// The first line, and how many more there are.
fn first_of(lines: &[String]) -> Option<String> {
    let (first, others) = lines.split_first()?;
    Some(match others.len() {
        0 => first.clone(),
        more => format!("{first} (and {more} more)"),
    })
}

/// Logs the warnings about a configuration.
pub fn log_warnings(warnings: &[Warning]) {
    for warning in warnings.iter().filter(|w| !w.is_logged_by_session()) {
        warn!(event = "config_warning", "{warning}");
    }
}
