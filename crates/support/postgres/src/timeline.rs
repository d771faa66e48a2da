//! Which server is the current primary. For the design see
//! `docs/dev/design-replicas.md#when-the-database-fails`.
//!
//! A standby that is promoted begins a new timeline with a higher number. If the former primary
//! starts again, it accepts writes too, but stays on its timeline.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

use crate::error::ConnectError;

/// How long the first connections wait for a host that does not answer. This is less than the part
/// of the connect timeout that each of three hosts gets.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Returns a [`Timeline`] as two texts. Every user may run it. A standby knows its timeline only
/// from the log that it has applied.
pub(crate) const QUERY: &str = "\
    SELECT (pg_control_system()).system_identifier, \
           CASE WHEN pg_is_in_recovery() \
                THEN greatest((pg_control_checkpoint()).timeline_id, \
                              (pg_control_recovery()).min_recovery_end_timeline) \
                ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int END";

/// The timeline of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timeline {
    /// The system identifier, which a primary and its standbys share.
    pub(crate) cluster: i64,
    pub(crate) number: i64,
}

/// What all connections of this process know about the servers of one URL.
#[derive(Debug, Clone, Default)]
pub(crate) struct KnownTimelines(Arc<TimelineRecord>);

#[derive(Debug, Default)]
struct TimelineRecord {
    /// The highest number of each cluster.
    newest: Mutex<HashMap<i64, i64>>,
    monitors: Mutex<Option<HostMonitors>>,
}

/// The tasks that ask each host for its timeline.
#[derive(Debug)]
struct HostMonitors {
    tasks: Vec<JoinHandle<()>>,
    /// Closes when each task has made its first attempt.
    asked: watch::Receiver<()>,
    deadline: Instant,
}

/// Where a task reports the timeline of its host. It does not keep the task alive.
#[derive(Debug)]
pub(crate) struct TimelineReporter {
    record: Weak<TimelineRecord>,
    first_attempt: Option<watch::Sender<()>>,
}

impl KnownTimelines {
    pub(crate) fn add(&self, timeline: Timeline) {
        let mut newest = self.0.newest.lock();
        let newest = newest.entry(timeline.cluster).or_default();
        *newest = timeline.number.max(*newest);
    }

    /// Refuses a server that another one has replaced.
    pub(crate) fn check(&self, timeline: Timeline) -> Result<(), ConnectError> {
        let newest = self.0.newest.lock();
        match newest.get(&timeline.cluster) {
            Some(newest) if *newest > timeline.number => Err(ConnectError::Unusable {
                why: format!(
                    "the server is a former primary: it is on timeline {}, and another server has \
                     been promoted to timeline {newest}",
                    timeline.number
                ),
                remedy: "start the newer server, and make this one its standby; if the newer \
                         server is gone for good, restart the bridge"
                    .to_owned(),
            }),
            _ => Ok(()),
        }
    }

    /// Calls `spawn` for each of `hosts`, unless their tasks run.
    pub(crate) fn monitor<Host>(
        &self,
        hosts: impl IntoIterator<Item = Host>,
        spawn: impl Fn(Host, TimelineReporter) -> JoinHandle<()>,
    ) {
        let mut monitors = self.monitors();
        // The tasks end with the runtime that has started them.
        let are_running = |all: &HostMonitors| !all.tasks.iter().any(JoinHandle::is_finished);
        if monitors.as_ref().is_some_and(are_running) {
            return;
        }
        let (first_attempt, asked) = watch::channel(());
        let reporter = || TimelineReporter {
            record: Arc::downgrade(&self.0),
            first_attempt: Some(first_attempt.clone()),
        };
        let tasks = hosts.into_iter().map(|host| spawn(host, reporter()));
        *monitors = Some(HostMonitors {
            tasks: tasks.collect(),
            asked,
            deadline: Instant::now() + FIRST_ANSWER_TIMEOUT,
        });
    }

    /// Completes when each monitored host has been asked once, or has not answered in time.
    pub(crate) async fn all_asked(&self) {
        let waiting = (self.monitors().as_ref()).map(|all| (all.asked.clone(), all.deadline));
        if let Some((mut asked, deadline)) = waiting {
            // Nothing is sent on the channel: it closes, or the time is over.
            drop(timeout_at(deadline, asked.changed()).await);
        }
    }

    fn monitors(&self) -> MutexGuard<'_, Option<HostMonitors>> {
        self.0.monitors.lock()
    }
}

/// This knowledge is no setting, so it does not make two configurations differ.
impl PartialEq for KnownTimelines {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for KnownTimelines {}

impl Drop for HostMonitors {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl TimelineReporter {
    /// Reports the result of an attempt.
    pub(crate) fn report(&mut self, timeline: Option<Timeline>) {
        if let Some((record, timeline)) = self.record.upgrade().zip(timeline) {
            KnownTimelines(record).add(timeline);
        }
        self.first_attempt = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_older_timeline_of_the_same_cluster_is_refused() {
        let known = KnownTimelines::default();
        let timeline = |cluster, number| Timeline { cluster, number };
        known.add(timeline(7, 2));
        known.add(timeline(7, 1));
        assert!(known.check(timeline(7, 1)).is_err());
        assert!(known.check(timeline(7, 2)).is_ok());
        assert!(
            known.check(timeline(8, 1)).is_ok(),
            "a dump in a new cluster"
        );
    }
}
