//! Records who changed or read what, and with which result: in the log and in the trail. For the
//! design see `docs/dev/design-operators.md#access`.
//!
//! An action is recorded before it begins and after it has ended, so that a crash in between leaves a
//! trace. Each action that has begun gets exactly one end, even if its client disconnects. The target
//! in the log is `audit`, which the log of the service never filters out.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, EntryId, MessageId};
use bridge_trail::{ActionEnd, ActionEntries, Actor, OperatorAction, Trail};
use tokio::time::timeout;
use tracing::{error, info};

use crate::bridge::ReloadError;

/// The number of ids in the first line of a call. This line also says how many there are in total.
const FIRST: usize = 20;
/// The largest number of ids in each further line.
const IDS_PER_LINE: usize = 100;
/// The results of a job go to the trail when there are this many, so that they need few blocks.
const IDS_PER_PART: usize = 5_000;
/// How long an action waits for the trail.
const TRAIL_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest text in the trail, in characters. A client chooses a part of it.
const MAX_TEXT: usize = 2_000;

/// Each action that the trail can have. `purge` is from earlier releases.
pub const ACTIONS: [&str; 21] = [
    "cancel",
    "delete",
    "export",
    "forbidden",
    "give-up",
    "import",
    "inject",
    "leave",
    "pause",
    "purge",
    "read",
    "reassign",
    "reconnect",
    "redrive",
    "reload",
    "resend",
    "resume",
    "resync",
    "search",
    "tap with payloads",
    "try",
];

/// Records actions.
#[derive(Debug, Clone)]
pub struct Auditor {
    pub(crate) trail: Trail,
    clock: Arc<dyn Clock>,
}

/// An action that is requested. Nothing is recorded before [`AuditRecord::begin`].
#[derive(Debug)]
pub struct AuditRecord {
    auditor: Auditor,
    /// The next part for the trail.
    part: OperatorAction,
    /// The ids that the request names.
    requested: Vec<String>,
}

/// An action that has begun. If it is dropped without a result, its result is recorded as unknown.
#[derive(Debug)]
pub struct AuditGuard {
    record: AuditRecord,
    /// The outcome if the guard is dropped; `None` after the end.
    if_dropped: Option<&'static str>,
}

/// The trail cannot record an action, and the configuration refuses such actions.
#[derive(Debug, thiserror::Error)]
#[error(
    "nothing was done, because the trail cannot record it and `trail.on_audit_failure` is `refuse`; \
     the log says why (audit_not_recorded)"
)]
pub struct NotRecorded;

impl Auditor {
    /// Records in the log and in `trail`.
    pub fn new(trail: Trail, clock: Arc<dyn Clock>) -> Self {
        Self { trail, clock }
    }

    /// `actor` requests this. `action` is a verb, and `what` is for example a filter or a binding.
    pub fn record(&self, actor: Actor, action: &'static str, what: impl Display) -> AuditRecord {
        let at = self.clock.wall();
        AuditRecord {
            auditor: self.clone(),
            part: OperatorAction {
                id: MessageId::new(at, rand::random()).to_string(),
                part: 0,
                at,
                actor,
                action: action.to_owned(),
                what: shortened(what),
                entries: Vec::new(),
                ended: None,
            },
            requested: Vec::new(),
        }
    }

    /// Waits until the trail has everything that was recorded so far. Returns `false` if it has not.
    pub(crate) async fn flush(&self) -> bool {
        timeout(TRAIL_TIMEOUT, self.trail.flush()).await == Ok(true)
    }
}

impl AuditRecord {
    /// The action is about these ids.
    pub(crate) fn of<T: Display>(mut self, ids: &[T]) -> Self {
        self.requested = ids.iter().map(ToString::to_string).collect();
        let first = self.requested.get(..FIRST).unwrap_or(&self.requested);
        let more = if ids.len() > FIRST { "…" } else { "" };
        let noun = if ids.len() == 1 { "entry" } else { "entries" };
        self.part.what = format!("{} {noun}: {}{more}", ids.len(), first.join(" "));
        self
    }

    /// Keeps an action that neither changes nor reveals anything out of the trail.
    pub(crate) fn log_only(mut self) -> Self {
        self.auditor.trail = Trail::default();
        self
    }

    /// Records an action that has not begun, because it was refused. Nothing waits for the trail.
    pub(crate) fn refused(self, why: impl Display) {
        self.done(format_args!("nothing was done: {why}"));
    }

    /// Records only the end of an action. Nothing waits for the trail.
    pub(crate) fn done(self, outcome: impl Display) {
        let mut guard = AuditGuard {
            record: self,
            if_dropped: Some(""),
        };
        guard.ended(outcome);
    }

    /// Records that the action is about to begin, and waits until the trail has that on disk.
    ///
    /// # Errors
    /// The trail cannot be written, and the configuration says that the action is refused then.
    pub async fn begin(mut self) -> Result<AuditGuard, NotRecorded> {
        debug_assert!(self.auditor.trail.is_off() || ACTIONS.contains(&&*self.part.action));
        let requested = std::mem::take(&mut self.requested);
        self.log("begins", &self.part.what, None);
        for ids in requested
            .get(FIRST..)
            .unwrap_or_default()
            .chunks(IDS_PER_LINE)
        {
            self.log("begins", &ids.join(" "), None);
        }
        self.add_entries("requested", &requested);
        let written = timeout(TRAIL_TIMEOUT, self.write_part());
        let mut guard = AuditGuard {
            record: self,
            if_dropped: Some("nothing was done: the client disconnected"),
        };
        let written = written.await;
        if let Err(error) = written.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            let refused = guard.record.auditor.trail.refuses_unrecorded();
            error!(
                event = "audit_not_recorded",
                call = %guard.record.part.id,
                %error,
                refused,
                "the trail cannot record this action now; keep the log"
            );
            if refused {
                guard.ended("nothing was done: the trail could not be written");
                return Err(NotRecorded);
            }
        }
        guard.if_dropped = Some("unknown: it was cut off");
        Ok(guard)
    }

    fn add_entries(&mut self, outcome: &str, ids: &[String]) {
        let (at, groups) = (self.auditor.clock.wall(), &mut self.part.entries);
        for id in ids.iter().filter_map(|id| id.parse::<EntryId>().ok()) {
            let (binding, number) = (ActionEntries::binding_of(&id), id.seq.get());
            let mut recent = groups.iter_mut().rev().take_while(|group| group.at == at);
            match recent.find(|group| group.outcome == outcome && group.binding == binding) {
                Some(group) => {
                    group.numbers.push(number);
                    group.tags.push(id.tag);
                }
                None => groups.push(ActionEntries {
                    at,
                    outcome: outcome.to_owned(),
                    binding,
                    numbers: vec![number],
                    tags: vec![id.tag],
                }),
            }
        }
    }

    /// Hands the next part to the trail, also if the future is dropped. If the trail fails, it
    /// writes the part later, or counts it as lost.
    fn write_part(&mut self) -> impl Future<Output = io::Result<()>> + use<> {
        let written = self.auditor.trail.record_action(self.part.clone());
        self.part.entries.clear();
        self.part.part += 1;
        written
    }

    fn log(&self, stage: &'static str, what: &str, outcome: Option<&str>) {
        let OperatorAction {
            id, actor, action, ..
        } = &self.part;
        info!(
            target: "audit",
            event = "audit",
            call = %id,
            action,
            stage,
            who = actor.name,
            via = actor.via,
            peer = actor.peer.as_ref().map(tracing::field::display),
            what,
            outcome = outcome.map(tracing::field::display),
        );
    }
}

impl AuditGuard {
    /// Records the outcome of each id. The log has `remark` behind the outcome.
    pub(crate) fn record_outcomes<T: Display>(
        &mut self,
        results: impl IntoIterator<Item = (T, &'static str, String)>,
    ) {
        let mut by_outcome: BTreeMap<_, Vec<String>> = BTreeMap::new();
        for (id, outcome, remark) in results {
            let ids = by_outcome.entry((outcome, remark)).or_default();
            ids.push(id.to_string());
        }
        let record = &mut self.record;
        for ((outcome, remark), ids) in by_outcome {
            for ids in ids.chunks(IDS_PER_LINE) {
                record.log("came", &ids.join(" "), Some(&format!("{outcome}{remark}")));
            }
            record.add_entries(outcome, &ids);
        }
        let waiting = record.part.entries.iter().map(|group| group.numbers.len());
        if waiting.sum::<usize>() >= IDS_PER_PART {
            drop(record.write_part());
        }
    }

    /// Records the end of a reload, with its changes.
    pub fn reloaded(&mut self, result: &Result<Vec<String>, ReloadError>) {
        self.ended(match result {
            Ok(changes) if changes.is_empty() => "nothing changed".to_owned(),
            Ok(changes) => changes.join("; "),
            Err(why) => format!("not applied: {}", why.to_string().replace('\n', "; ")),
        });
    }

    /// Records the end, with its outcome. Only the first call counts.
    pub(crate) fn ended(&mut self, outcome: impl Display) {
        if self.if_dropped.take().is_none() {
            return;
        }
        let (record, outcome) = (&mut self.record, shortened(outcome));
        record.log("ended", &record.part.what, Some(&outcome));
        let at = record.auditor.clock.wall();
        record.part.ended = Some(ActionEnd { at, outcome });
        drop(record.write_part());
    }
}

impl Drop for AuditGuard {
    fn drop(&mut self) {
        if let Some(outcome) = self.if_dropped {
            self.ended(outcome);
        }
    }
}

fn shortened(text: impl Display) -> String {
    let mut text = text.to_string();
    if let Some((end, _)) = text.char_indices().nth(MAX_TEXT) {
        text.replace_range(end.., "…");
    }
    text
}
