//! Keeps a service running, and carries out reloads.

use std::pin::pin;

use bridge_config::{ConfigErrors, Warning};
use bridge_core::BoxFuture;
use bridge_dlq_admin::ReloadError;
use bridge_dlq_admin::types::QueueFate;
use bridge_runtime::ShutdownReport;
use bridge_trail::Actor;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::error;

use crate::config::Config;
use crate::error::ServiceError;
use crate::reload::config_file::{ConfigFile, FileContent, ReloadCause, Reloaded, log_warnings};
use crate::reload::difference::ConfigDiff;
use crate::service::Service;

/// The configuration in a file, with its warnings.
type Loaded = Result<(Config, Vec<Warning>), ReloadError>;

impl Service {
    /// Runs until `stop` completes, and then stops in order. Dropping the future stops at once.
    ///
    /// Meanwhile, the configuration file is watched and applied, and the replica leaves its group if
    /// the admin API is told so.
    ///
    /// # Errors
    /// A part of the service has failed, or the store could not be written during the stop.
    pub async fn run_until(mut self, stop: impl Future) -> Result<ShutdownReport, ServiceError> {
        let mut stop = pin!(stop);
        let environment = self.environment().clone();
        let file = environment.file.as_ref();
        let mut requests = file.and_then(ConfigFile::take_requests);
        if let Some(file) = file {
            file.set_in_use(&self.observer().config());
        }
        let watching = file.map(|file| self.listeners().spawn(file.clone().watch()));
        let watching = watching.map(AbortOnDropHandle::new);
        let observer = self.observer();
        let failure = loop {
            let request = async { Some((file?, requests.as_mut()?.recv().await?)) };
            let (file, cause) = tokio::select! {
                _ = &mut stop => break None,
                Some(request) = request => request,
                () = observer.leave_request.cancelled(), if !observer.config().is_leaving => {
                    tokio::select! {
                        left = self.leave() => match left {
                            Ok(()) => continue,
                            Err(failure) => break Some(failure),
                        },
                        _ = &mut stop => break None,
                    }
                }
                failure = self.interrupted() => break Some(failure),
            };
            tokio::select! {
                () = self.reload_for(file, cause) => {}
                _ = &mut stop => break None,
            }
        };
        if let Some(failure) = &failure {
            let error = failure.with_sources();
            error!(
                event = "failed",
                error, "a part of the bridge has failed; stopping"
            );
        }
        // Closing the channel tells waiting callers that there will be no reload.
        drop((watching, requests, observer));
        let stopped = self.shutdown().await;
        failure.map_or(stopped, Err)
    }

    /// Reloads, and records who asked for it.
    fn reload_for<'a>(&'a mut self, file: &'a ConfigFile, cause: ReloadCause) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let content = match &cause {
                ReloadCause::ChangedFile(content) | ReloadCause::Retry(content) => {
                    Some(content.clone())
                }
                ReloadCause::Signal | ReloadCause::Call { .. } => None,
            };
            let began = Instant::now();
            let Some(loaded) = load(file, content).await else {
                return;
            };
            // The log and the trail have the first refusal.
            if let (ReloadCause::Retry(_), Ok((config, _))) = (&cause, &loaded) {
                let plan = self.observer().plan_for(config, ConfigDiff::between).await;
                if !plan.refusals.is_empty() {
                    return file.still_refused(plan.refusals, began.elapsed());
                }
            }
            // These names have a space, so no token can have them.
            let (name, via) = match cause {
                ReloadCause::Signal => ("a signal", "SIGHUP"),
                ReloadCause::ChangedFile(_) | ReloadCause::Retry(_) => {
                    ("a changed file", "the configuration file")
                }
                ReloadCause::Call { force, caller } => {
                    // The caller may have stopped waiting for the answer.
                    return drop(
                        caller.send(file.record(self.reload_file(file, loaded, force).await)),
                    );
                }
            };
            let actor = Actor {
                name: name.to_owned(),
                via: via.to_owned(),
                role: None,
                peer: None,
                offline: false,
            };
            let record = self.auditor().record(actor, "reload", "configuration");
            match record.begin().await {
                Ok(mut act) => {
                    act.reloaded(&file.record(self.reload_file(file, loaded, false).await));
                }
                Err(refusal) => file.refuse(refusal.to_string()),
            }
        })
    }

    /// Applies the changes of a file that was just read.
    async fn reload_file(&mut self, file: &ConfigFile, loaded: Loaded, force: bool) -> Reloaded {
        let (config, warnings) = loaded?;
        let level = config.log_level;
        let plan = self.reload(config, force).await?;
        file.set_in_use(&self.observer().config());
        if !plan.changes.is_empty() {
            log_warnings(&warnings);
        }
        if let Some(log) = &self.environment().log {
            log.set_level(level);
        }
        let queues = plan
            .queues
            .iter()
            .filter(|it| it.fate != QueueFate::Kept && !plan.changes.is_empty());
        Ok(plan
            .changes
            .iter()
            .cloned()
            .chain(queues.map(ToString::to_string))
            .collect())
    }
}

async fn load(file: &ConfigFile, seen: Option<FileContent>) -> Option<Loaded> {
    let file = file.clone();
    let loaded = match tokio::task::spawn_blocking(move || file.load_seen(seen)).await {
        Ok(loaded) => loaded?.map_err(|ConfigErrors(report)| report.error_lines()),
        Err(defect) => Err(vec![defect.to_string()]),
    };
    Some(loaded.map_err(ReloadError::Invalid))
}
