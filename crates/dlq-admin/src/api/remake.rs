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
const RETRY_DELAY: Duration = Duration::from_mins(1);
const JOB_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Remakes the dead letters with the reason `clock_corrected`. Never returns.
pub async fn remake_after_clock_corrections(control: Control, clock: Arc<dyn Clock>) {
    let mut remaker = Remaker {
        auditor: Auditor::new(control.trail(), clock.clone()),
        filter: DeadLetterFilter {
            reason: Some(Reason::ClockCorrected),
            ..DeadLetterFilter::default()
        },
        tried: BTreeMap::new(),
        remade: Vec::new(),
        left: 0,
        control,
        clock,
    };
    loop {
        sleep(LOOK_INTERVAL).await;
        if remaker.clock.history().has_corrections()
            && let Err(problem) = remaker.remake_new().await
        {
            warn!(
                event = "remake_failed",
                error = problem.detail(),
                "cannot make messages again after a correction of the clock; retrying"
            );
            sleep(RETRY_DELAY).await;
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
    /// Dead letters that are resent, and not yet deleted.
    remade: Vec<EntryId>,
    /// How many dead letters the latest look has found that were all tried.
    left: u64,
}

impl Remaker {
    /// A failure at one binding holds up no other.
    async fn remake_new(&mut self) -> Result<(), Problem> {
        self.delete_remade().await?;
        let count = self
            .control
            .total(&self.filter, LOOK_INTERVAL)
            .await?
            .count();
        if count == self.left {
            return Ok(());
        }
        let new = self.new_dead_letters().await?;
        self.left = if new.is_empty() { count } else { 0 };
        let mut result = Ok(());
        for (binding, entries) in new {
            if !self.control.is_on_standby_for(&binding) {
                result = result.and(self.remake(&binding, &entries).await);
            }
        }
        result
    }

    /// Dry runs find the `entries` whose originals give a result. So the other ones, which stay, cause no resend after
    /// each start. Only a restart before the deletion repeats messages.
    async fn remake(&mut self, binding: &BindingKey, entries: &[EntryId]) -> Result<(), Problem> {
        let mut parts: Vec<_> = entries.chunks(MAX_IDS).collect();
        while let Some(part) = parts.pop() {
            let trial = self.resend(binding, part, true).await?;
            if is_complete(&trial) {
                let resent = self.resend(binding, part, false).await?;
                if is_complete(&resent) {
                    self.remade.extend_from_slice(part);
                }
            } else if trial.done > 0 && part.len() > 1 {
                parts.extend(part.chunks(part.len().div_ceil(2)));
                continue;
            }
            if let Some(newest) = part.first() {
                self.tried.insert(binding.clone(), newest.seq);
            }
            self.delete_remade().await?;
        }
        Ok(())
    }

    /// Those of each binding, the newest first.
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
                return Ok(all);
            }
        }
    }

    async fn resend(
        &self,
        binding: &BindingKey,
        entries: &[EntryId],
        dry_run: bool,
    ) -> Result<JobStatus, Problem> {
        let request = ResendRequest {
            dead_letter_ids: Some(entries.iter().map(ToString::to_string).collect()),
            dry_run,
            ..ResendRequest::default()
        };
        let recorded = RecordedRequest::new(binding.to_string(), self.clock.wall(), request);
        let resend = recorded.validate(&self.control)?;
        let action = if dry_run { "search" } else { "resend" };
        let record = self
            .auditor
            .record(the_bridge(VIA.to_owned()), action, &resend.about);
        let start = |audited: Arc<JobAudit>| self.control.resend(resend, audited);
        self.ended(JobAudit::start(record, start).await?).await
    }

    async fn delete_remade(&mut self) -> Result<(), Problem> {
        if self.remade.is_empty() {
            return Ok(());
        }
        let deletion = Deletion {
            filter: MessageFilter {
                entries: self.remade.clone(),
                ..MessageFilter::default()
            },
            about: format!("{} dead letters that were made again", self.remade.len()),
            keeps_archive: true,
            dry_run: false,
            role: DeleteRole::Whole(None),
        };
        let record = self
            .auditor
            .record(the_bridge(VIA.to_owned()), "delete", &deletion.about);
        let start = async |audited: Arc<JobAudit>| self.control.delete_messages(deletion, audited);
        if is_complete(&self.ended(JobAudit::start(record, start).await?).await?) {
            self.remade.clear();
        }
        Ok(())
    }

    /// Waits for the end of `job`.
    async fn ended(&self, mut job: JobStatus) -> Result<JobStatus, Problem> {
        while job.state == JobState::Running {
            sleep(JOB_CHECK_INTERVAL).await;
            let Some(now) = self.control.job(job.id)? else {
                break;
            };
            job = now;
        }
        match job.state {
            JobState::Failed(failure) => Err(failure.into()),
            _ => Ok(job),
        }
    }
}

fn is_complete(job: &JobStatus) -> bool {
    job.state == JobState::Done && job.failed_messages() == 0
}
