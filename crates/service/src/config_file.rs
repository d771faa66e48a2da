//! Reads the configuration file again while the bridge runs, and remembers whether the file is in
//! use.
//!
//! This happens when the content of the file changes, on SIGHUP, and by a call of the admin API. A
//! file is applied as a whole or not at all: a file with an error, or with a change that needs a
//! restart, changes nothing.
//!
//! Nobody tells the watcher that a file is complete. So a change that it notices waits for
//! `reload.removal_grace`, unless the change only adds.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bridge_config::{ConfigErrors, SourceFile, Warning};
use bridge_core::{Clock as _, SystemClock, Timestamp};
use bridge_dlq_admin::ReloadError;
use bridge_runtime::{ConditionType, Symptom};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use crate::config::Config;
use crate::difference::ConfigDiff;
use crate::metrics::Samples;
use crate::registry::Registry;
use crate::removals::removals;

/// How often the bridge checks whether the file has changed.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// When a reload is tried again that the trail could not record. Each attempt is logged.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// How many requests for a reload can wait in the channel. Further callers wait until there is
/// room.
const MAX_REQUESTS: usize = 64;

/// The changes that were applied, one line each, or why there are none.
pub(crate) type Reloaded = Result<Vec<String>, ReloadError>;

/// The text of the file, or why it cannot be read. A link is followed: Kubernetes replaces the link
/// when a `ConfigMap` changes.
type FileContent = Result<SourceFile, ConfigErrors>;

/// The requests for a reload, in their order.
pub(crate) type Requests = mpsc::Receiver<ReloadCause>;

/// What asks for a reload.
#[derive(Debug)]
pub(crate) enum ReloadCause {
    Signal,
    ChangedFile,
    /// A call of the admin API, which records the reload itself, and waits for the result.
    Call(oneshot::Sender<Reloaded>),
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
}

/// Whether the file is in use.
#[derive(Debug)]
struct ConfigStatus {
    /// When the configuration that is in use was read.
    since: Timestamp,
    /// Why the current file is not in use, one line for each reason. Empty while it is in use.
    problems: Vec<String>,
    /// When to try again, if the file waits, or was refused for a reason that is not in the file.
    retry_at: Option<Instant>,
    /// The content that is in use.
    in_use: Option<FileContent>,
    /// `reload.watch` of the configuration that is in use.
    is_watched: bool,
    waiting: Option<WaitingChange>,
}

/// A change that waits for `reload.removal_grace`.
#[derive(Debug)]
struct WaitingChange {
    content: Option<FileContent>,
    due: Instant,
    /// What it changes and when, for people.
    description: String,
}

impl ConfigFile {
    /// The file at `path`, for the transports of `registry`. It is not read yet.
    pub fn new(path: PathBuf, registry: Registry) -> Self {
        let (ask, requests) = mpsc::channel(MAX_REQUESTS);
        let status = ConfigStatus {
            since: SystemClock::new().wall(),
            problems: Vec::new(),
            retry_at: None,
            in_use: None,
            is_watched: false,
            waiting: None,
        };
        Self {
            path,
            registry,
            ask,
            requests: Arc::new(Mutex::new(Some(requests))),
            status: Arc::new(Mutex::new(status)),
            read: Arc::default(),
        }
    }

    /// Reads and checks the file. This blocks.
    ///
    /// # Errors
    /// The file cannot be read, or has errors.
    pub fn load(&self) -> Result<(Config, Vec<Warning>), ConfigErrors> {
        let content = SourceFile::read_regular(&self.path);
        *self.content() = Some(content.clone());
        self.registry.load_for(content?, &self.path)
    }

    pub(crate) const fn registry(&self) -> &Registry {
        &self.registry
    }

    /// The requests for a reload; `None` after the first call.
    pub(crate) fn take_requests(&self) -> Option<Requests> {
        self.requests
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
    }

    /// The content that was last read is in use, as `config`.
    pub(crate) fn set_in_use(&self, config: &Config) {
        let content = self.content().clone();
        let mut status = self.lock();
        (status.in_use, status.is_watched) = (content, config.reload.watch);
    }

    /// Whether the content that was last read, which is `new`, may not replace `running` yet.
    /// [`ConfigFile::watch`] asks again when the wait is over.
    pub(crate) fn has_to_wait(&self, running: &Config, new: &Config) -> bool {
        let (content, now) = (self.content().clone(), Instant::now());
        let mut status = self.lock();
        if let Some(waiting) = status.waiting.as_ref().filter(|one| one.content == content) {
            let due = waiting.due;
            status.retry_at = Some(due);
            return now < due;
        }
        let is_appended = matches!(
            (&status.in_use, &content),
            (Some(Ok(old)), Some(Ok(new)))
                if new.text().starts_with(old.text()) && new.text().ends_with('\n')
        );
        let (removals, grace) = (
            removals(running, new, is_appended),
            running.reload.removal_grace,
        );
        // A file that needs a restart is rejected without a wait.
        if removals.is_empty()
            || grace.is_zero()
            || !ConfigDiff::between(running, new).restart.is_empty()
        {
            return false;
        }
        let until = SystemClock::new().wall().after(grace);
        warn!(
            event = "config_waiting",
            changes = removals.join("; "),
            %until,
            "the changed configuration file does more than add, so it is applied only if it stays \
             the same for reload.removal_grace; `mqtt-bridge reload` or SIGHUP applies it now"
        );
        let changes = first_of(&removals).unwrap_or_default();
        status.problems.clear();
        status.retry_at = Some(now + grace);
        status.waiting = Some(WaitingChange {
            content,
            due: now + grace,
            description: format!("{changes}; it is applied at {until} if it stays the same"),
        });
        true
    }

    /// Logs and remembers the result of a reload.
    pub(crate) fn record(&self, reloaded: Reloaded) -> Reloaded {
        let mut status = self.lock();
        (status.retry_at, status.waiting) = (None, None);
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
        // A change that has waited does not wait again.
        let waiting = self.lock().waiting.take();
        drop(self.record(Err(ReloadError::Invalid(vec![why]))));
        let mut status = self.lock();
        (status.retry_at, status.waiting) = (Some(Instant::now() + RETRY_INTERVAL), waiting);
    }

    pub(crate) fn metrics(&self, samples: &mut Samples) {
        let status = self.lock();
        samples.gauge(
            "bridge_config_last_reload_successful",
            "1 while the current configuration file is in use; 0 when it has an error or needs a restart.",
            &[],
            status.problems.is_empty().into(),
        );
        samples.gauge(
            "bridge_config_last_reload_success_timestamp_seconds",
            "When the configuration that is in use was read, in seconds since 1970.",
            &[],
            status.since.as_millis() / 1_000,
        );
    }

    fn lock(&self) -> MutexGuard<'_, ConfigStatus> {
        self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// When the configuration that is in use was read.
    pub(crate) fn applied_at(&self) -> Timestamp {
        self.lock().since
    }

    /// Why the file is not in use.
    pub(crate) fn symptom(&self) -> Option<Symptom> {
        let status = self.lock();
        if let Some(problems) = first_of(&status.problems) {
            let summary = "the changed configuration file is not in use";
            return Some(Symptom::new(ConditionType::ReloadRejected, summary).because(problems));
        }
        let summary = "the changed configuration file waits, because it does more than add";
        let waiting = status.waiting.as_ref()?;
        Some(Symptom::new(ConditionType::ReloadWaiting, summary).because(&waiting.description))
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
    pub(crate) async fn reload(&self) -> Reloaded {
        let (tell, told) = oneshot::channel();
        let asked = self.ask.send(ReloadCause::Call(tell)).await;
        asked.map_err(|_| ReloadError::Stopping)?;
        told.await.unwrap_or(Err(ReloadError::Stopping))
    }

    /// The content of the file when it was last read.
    fn content(&self) -> MutexGuard<'_, Option<FileContent>> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Asks for a reload whenever a watched file has changed. Never ends. The file must be the same
    /// in two checks in a row, so that a file that is still being written is not read.
    pub(crate) async fn watch(self) {
        let mut before = self.content().clone();
        loop {
            sleep(POLL_INTERVAL).await;
            let (is_watched, retries) = {
                let status = self.lock();
                (status.is_watched, status.retry_at.is_some())
            };
            if !is_watched && !retries {
                continue;
            }
            let path = self.path.clone();
            let now = tokio::task::spawn_blocking(move || Some(SourceFile::read_regular(&path)));
            let Ok(now) = now.await else { return };
            self.end_wait_unless(now.as_ref());
            if now == before {
                let is_due = |at: &mut Instant| *at <= Instant::now();
                let is_retry = self.lock().retry_at.take_if(is_due).is_some();
                let is_changed = now != *self.content();
                if (is_changed && is_watched) || (!is_changed && is_retry) {
                    self.request(ReloadCause::ChangedFile);
                }
            }
            before = now;
        }
    }

    /// Ends a wait if the file has another content. If the content returns, it waits anew.
    fn end_wait_unless(&self, content: Option<&FileContent>) {
        let is_other = |waiting: &mut WaitingChange| waiting.content.as_ref() != content;
        if self.lock().waiting.take_if(is_other).is_some() {
            *self.content() = None;
            info!(
                event = "config_wait_ended",
                "the configuration file has changed again; the change that waited is not applied"
            );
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
