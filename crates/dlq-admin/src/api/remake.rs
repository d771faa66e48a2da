//! Makes messages again from the archive, if a step has put a time into them that has turned out to be wrong (I42).
//!
//! The lane makes a dead letter of such a message. This task resends its original, and then deletes the dead letter.
//! So whatever fails in between, the message is still a dead letter.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_control::{
    Control, DeadLetterFilter, DeleteRole, Deletion, EntryId, JobState, JobStatus, MessageFilter,
};
use bridge_core::{BindingKey, Clock, Reason, Seq};
use tokio::time::sleep;
use tracing::warn;

use super::jobs::JobAudit;
use super::resend::{MAX_IDS, RecordedRequest, the_bridge};
use crate::audit::Auditor;
use crate::problem::Problem;
use crate::types::ResendRequest;

/// How the trail names the cause of these jobs.
const VIA: &str = "a correction of the clock";
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
const JOB_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Remakes each dead letter with the reason `clock_corrected`, and tries that once in a process. Never returns.
pub async fn remake_after_clock_corrections(control: Control, clock: Arc<dyn Clock>) {
    let mut remaker = Remaker {
        auditor: Auditor::new(control.trail(), clock.clone()),
        filter: DeadLetterFilter {
            reason: Some(Reason::ClockCorrected),
            ..DeadLetterFilter::default()
        },
        tried: BTreeMap::new(),
        control,
        clock,
    };
    let mut logged = String::new();
    loop {
        sleep(LOOK_INTERVAL).await;
        if remaker.clock.history().has_corrections()
            && let Err(problem) = remaker.remake_new().await
            && logged != problem.detail()
        {
            problem.detail().clone_into(&mut logged);
            warn!(
                event = "remake_failed",
                error = problem.detail(),
                "cannot make messages again after a correction of the clock; retrying"
            );
        }
    }
}

struct Remaker {
    control: Control,
    clock: Arc<dyn Clock>,
    auditor: Auditor,
    filter: DeadLetterFilter,
    /// The latest dead letter of each binding that a resend has handled. A second one would fail in the same way.
    tried: BTreeMap<BindingKey, Seq>,
}

impl Remaker {
    async fn remake_new(&mut self) -> Result<(), Problem> {
        for (binding, entries) in self.new_dead_letters().await? {
            for entries in entries.rchunks(MAX_IDS) {
                let is_remade = self.resend(&binding, entries).await?;
                let latest = entries.first().map(|it| (binding.clone(), it.seq));
                self.tried.extend(latest);
                if is_remade {
                    self.delete(entries).await?;
                }
            }
        }
        Ok(())
    }

    /// Those of each binding that this replica sends, the newest first.
    async fn new_dead_letters(&self) -> Result<BTreeMap<BindingKey, Vec<EntryId>>, Problem> {
        let (mut all, mut cursor) = (BTreeMap::<_, Vec<_>>::new(), None);
        loop {
            let page = self
                .control
                .list(&self.filter, MAX_IDS, cursor.as_ref())
                .await?;
            for id in page.entries.into_iter().map(|it| it.entry_id) {
                if self
                    .tried
                    .get(&id.binding)
                    .is_none_or(|tried| *tried < id.seq)
                {
                    all.entry(id.binding.clone()).or_default().push(id);
                }
            }
            cursor = page.next;
            if cursor.is_none() {
                all.retain(|binding, _| !self.control.is_on_standby_for(binding));
                return Ok(all);
            }
        }
    }

    /// Returns whether the originals of all `entries` are in the queue again.
    async fn resend(&self, binding: &BindingKey, entries: &[EntryId]) -> Result<bool, Problem> {
        let request = ResendRequest {
            dead_letter_ids: Some(entries.iter().map(ToString::to_string).collect()),
            ..ResendRequest::default()
        };
        let recorded = RecordedRequest::new(binding.to_string(), self.clock.wall(), request);
        let resend = recorded.validate(&self.control)?;
        let record = self
            .auditor
            .record(the_bridge(VIA.to_owned()), "resend", &resend.about);
        let start = |audited: Arc<JobAudit>| self.control.resend(resend, audited);
        self.has_succeeded(JobAudit::start(record, start).await?)
            .await
    }

    async fn delete(&self, entries: &[EntryId]) -> Result<(), Problem> {
        let deletion = Deletion {
            filter: MessageFilter {
                entries: entries.to_vec(),
                ..MessageFilter::default()
            },
            about: format!("{} dead letters that were made again", entries.len()),
            keeps_archive: true,
            dry_run: false,
            role: DeleteRole::Whole(None),
        };
        let record = self
            .auditor
            .record(the_bridge(VIA.to_owned()), "delete", &deletion.about);
        let start = async |audited: Arc<JobAudit>| self.control.delete_messages(deletion, audited);
        self.has_succeeded(JobAudit::start(record, start).await?)
            .await
            .map(drop)
    }

    /// Waits for the end of `job`.
    async fn has_succeeded(&self, mut job: JobStatus) -> Result<bool, Problem> {
        while job.state == JobState::Running {
            sleep(JOB_CHECK_INTERVAL).await;
            let Some(now) = self.control.job(job.id)? else {
                return Ok(false);
            };
            job = now;
        }
        Ok(job.state == JobState::Done && job.failed_messages() == 0)
    }
}
