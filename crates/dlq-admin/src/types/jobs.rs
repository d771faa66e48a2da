//! Jobs, which redrive, resend, delete or export any number of messages.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::MessageQuery;

/// The messages of the archive to resend.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ResendRequest {
    /// Selects originals, as in a search; topics are those at the source. With `state`, it selects the
    /// originals of the messages that have this state at the binding.
    pub filter: MessageQuery,
    /// Only the originals of the dead letters of the binding that match. The dead letters stay.
    pub dead_letters: Option<MessageQuery>,
    /// Only the originals of these dead letters.
    #[schema(max_items = 1000)]
    pub dead_letter_ids: Option<Vec<String>>,
    /// At most this many messages per second. Without it, the job is as fast as the destination.
    #[schema(minimum = 1, maximum = 1_000_000)]
    pub rate: Option<u32>,
    /// Only run the steps, and count what would be sent.
    pub dry_run: bool,
    /// Also send archived messages that the trail does not cover. If the trail is signed, or shows that the archive
    /// was changed, the job fails without this before it sends anything. It never sends a forged block.
    pub unverified: bool,
    /// The `started` of a dry run with the same selection. The job then leaves out each message that has
    /// arrived or has reached its state since, so it sends no more than was counted.
    #[schema(format = DateTime)]
    pub counted_at: Option<String>,
    /// An empty selection resends everything that the route takes. It needs `true` here.
    pub confirm: bool,
}

/// The messages to delete.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DeleteMessagesRequest {
    /// Selects messages, as in a search. With a route, a binding, a state, a reason or entries, it
    /// selects only stored messages, and the archive loses only their originals.
    pub filter: MessageQuery,
    /// Leave the archive as it is.
    pub keep_archive: bool,
    /// Only count.
    pub dry_run: bool,
    /// An empty selection deletes all messages. It needs `true` here.
    pub confirm: bool,
}

/// Where the messages of a delete were. A message counts once for each binding that has it.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct DeletedView {
    /// Queued and deferred messages.
    pub waiting: u64,
    /// Dead letters.
    pub dead_letters: u64,
    /// Messages of the archive.
    pub archived: u64,
    /// How many of all these also have data that the selection does not match, such as that of another customer. The
    /// `notes` of the job say which.
    #[serde(default)]
    pub with_other_data: u64,
}

/// What became of the messages that a job has put into a queue. The others still waited there when it ended.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct JobOutcomesView {
    /// How many messages it has put into a queue, or would put there.
    pub queued: u64,
    /// How many of them the destination has accepted.
    pub delivered: u64,
    /// How many have become dead letters.
    pub refused: u64,
    /// How many were refused, and are retried.
    pub deferred: u64,
    /// How many a step or a policy has dropped.
    pub dropped: u64,
}

/// The latest jobs.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct JobList {
    /// The newest first; 100 at most.
    pub items: Vec<JobView>,
    /// Why jobs may be missing, in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<String>,
}

/// A job and its progress.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct JobView {
    /// The id of the job.
    pub id: String,
    /// `redrive`, `resend`, `delete` or `export`.
    pub kind: String,
    /// The selected messages, in words.
    pub about: String,
    /// `running`, `done`, `cancelled` or `failed`. A job is `incomplete` if it has run to its end, and
    /// `failed` is not empty; a dry run is then `done`. A resend that is `interrupted` continues at the
    /// next start, or at another replica.
    pub state: String,
    /// Whether it works on dead letters, or on their originals.
    #[serde(default)]
    pub of_dead_letters: bool,
    /// Whether it only counts what it would do.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// How many dead letters it has to check; for a resend, about how many archived messages.
    pub among: u64,
    /// How many of them it has checked.
    pub looked_at: u64,
    /// How many of the checked ones match its filter.
    pub matched: u64,
    /// How many of the matching ones it has moved, deleted or resent; for an export, its rows. The steps of a resend have dropped
    /// those that are neither here nor in `failed`.
    pub done: u64,
    /// How many of the matching ones have failed, by outcome. For a resend or an export, `gaps` counts the periods in which
    /// messages may be missing; `notes` names them. For a delete, `resend_running` and `unknown_keys` count
    /// no messages either.
    pub failed: BTreeMap<String, u64>,
    /// What became of its messages.
    #[serde(default)]
    pub outcomes: JobOutcomesView,
    /// What a delete of messages has deleted, or would delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deleted: Option<DeletedView>,
    /// Why it has failed, and what else an operator should know, such as gaps in the archive.
    #[serde(default)]
    pub notes: Vec<String>,
    /// The bindings at which the job cannot continue for now. It continues at the others.
    pub held_up: Vec<HeldUpView>,
    /// When it began.
    #[schema(format = DateTime)]
    pub started: String,
    /// When it ended; absent while it runs.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<String>,
}

impl JobView {
    /// Whether `matched` counts the whole selection. A resend or an export counts the messages while it sends them.
    pub fn has_total(&self) -> bool {
        !matches!(self.kind.as_str(), "resend" | "export")
            || matches!(self.state.as_str(), "done" | "incomplete")
    }

    /// `3 of 4`, or only `3` if the total is not known.
    pub fn progress(&self) -> String {
        if self.kind == "export" {
            format!("{} rows", self.done)
        } else if self.has_total() {
            format!("{} of {}", self.done, self.matched)
        } else {
            self.done.to_string()
        }
    }
}

/// A binding at which a job cannot continue for now.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct HeldUpView {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// `queue_full`, `store_failed` or `destination_behind`.
    pub by: String,
    /// Since when nothing has moved there. After ten minutes, the rest counts as failed; a resend keeps waiting.
    #[schema(format = DateTime)]
    pub since: String,
}
