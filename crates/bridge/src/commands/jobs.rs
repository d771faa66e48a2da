//! `mqtt-bridge jobs`: shows and cancels jobs. A job redrives, resends, deletes or exports many messages.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use bridge_control::JOB_WARNINGS;
use bridge_core::MessageId;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{DeletedView, HeldUpView, JobList, JobView};
use clap::{Args, Subcommand};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use crate::args::RemoteArgs;
use crate::args::error::InvalidArgument;
use crate::client::{AdminClient, ClientError, remote};
use crate::exit;
use crate::output::{self, Column, Progress, Table, Text, format};

/// How often a command asks for the progress of a job.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The commands of `mqtt-bridge jobs`.
#[derive(Debug, Subcommand)]
pub(crate) enum JobsCommand {
    /// Show the progress of a job, or without an id the latest jobs, the newest first
    #[command(after_help = exit::HELP)]
    Show {
        /// The id of the job
        #[arg(value_parser = parse_job_id)]
        id: Option<MessageId>,
        #[command(flatten)]
        remote: RemoteArgs,
        /// Wait until the job ends, and show its progress on standard error
        #[arg(long, requires = "id")]
        follow: bool,
    },
    /// Stop a job; what it has already done is not undone
    #[command(after_help = exit::HELP)]
    Cancel(JobArgs),
}

/// The arguments that choose a job.
#[derive(Debug, Args)]
pub(crate) struct JobArgs {
    /// The id of the job; see `jobs show`
    #[arg(value_parser = parse_job_id)]
    id: MessageId,
    #[command(flatten)]
    remote: RemoteArgs,
}

fn parse_job_id(text: &str) -> Result<MessageId, InvalidArgument> {
    text.parse().map_err(|_| InvalidArgument::JobId)
}

/// Runs the command.
pub(super) fn run(command: &JobsCommand) -> anyhow::Result<ExitCode> {
    match command {
        JobsCommand::Show {
            id,
            remote: args,
            follow,
        } => remote::connect(&args.connection, async |client| {
            let Some(id) = id else {
                return list(client, args.json).await;
            };
            let job = client.call(api::job(&id.to_string())).await?;
            if *follow {
                let job = follow_to_end(client, job, args.json).await?;
                return Ok(job.as_ref().map_or(exit::status(false), exit_status));
            }
            print_details(&job, args.json)?;
            Ok(exit_status(&job))
        }),
        JobsCommand::Cancel(args) => remote::connect(&args.remote.connection, async |client| {
            let job = cancel(client, &args.id.to_string()).await?;
            print_details(&job, args.remote.json)?;
            // A job that had already ended was not cancelled.
            Ok(exit::status(job.state == "cancelled"))
        }),
    }
}

async fn list(client: &AdminClient, json: bool) -> anyhow::Result<ExitCode> {
    let JobList { items: jobs, gaps } = client.call(api::jobs()).await?;
    for gap in gaps {
        output::eprint(output::escape(&gap) + "\n")?;
    }
    if json {
        return output::print_json(&json!({ "jobs": jobs }));
    }
    if jobs.is_empty() {
        return output::print("no jobs since the bridge was started\n");
    }
    let columns = [
        Column::Left("id"),
        Column::Left("kind"),
        Column::Left("state"),
        Column::Right("done"),
        Column::Right("failed"),
        Column::Left("started"),
        Column::Left("about"),
    ];
    let rows = jobs.into_iter().map(|job| {
        let done = job.progress();
        let failed = failures(&job).to_string();
        [
            job.id,
            if job.dry_run {
                format!("{}, dry run", job.kind)
            } else {
                job.kind
            },
            job.state,
            done,
            failed,
            output::local_times(&job.started),
            job.about,
        ]
    });
    output::print(Table::new(columns).render(rows))
}

/// Starts a job and waits until it ends. With `detach`, only prints its id.
pub(super) async fn start(
    client: &AdminClient,
    call: api::Call<JobView>,
    detach: bool,
    json: bool,
) -> anyhow::Result<ExitCode> {
    follow_or_detach(client, client.call(call).await?, detach, json).await
}

/// Like [`start`], for a job that has begun.
pub(super) async fn follow_or_detach(
    client: &AdminClient,
    job: JobView,
    detach: bool,
    json: bool,
) -> anyhow::Result<ExitCode> {
    if !detach {
        let job = follow_to_end(client, job, json).await?;
        return Ok(job.as_ref().map_or(exit::status(false), exit_status));
    }
    if json {
        return output::print_json(&job);
    }
    let id = output::escape(&job.id);
    output::print(format!(
        "job {id} has begun: `mqtt-bridge jobs show {id}` shows its progress\n"
    ))
}

/// Shows the progress of a job until it ends, and then its summary. Returns `None` after Ctrl-C.
pub(super) async fn follow_to_end(
    client: &AdminClient,
    mut job: JobView,
    json: bool,
) -> anyhow::Result<Option<JobView>> {
    let id = output::escape(&job.id);
    let mut progress = if client.is_local() {
        Progress::without_bar()
    } else {
        Progress::new()
    };
    // Listen for Ctrl-C before the first progress is shown: the operator may press it at once.
    let mut interrupted = signal(SignalKind::interrupt()).context("cannot listen for signals")?;
    while is_running(&job) {
        show_progress(&mut progress, &job);
        tokio::select! {
            _ = interrupted.recv() => {
                if client.is_local() {
                    job = cancel(client, &id).await?;
                    break;
                }
                drop(progress);
                // Ctrl-C ends only this display, not the job.
                output::eprint(format!(
                    "the job continues in the bridge: `mqtt-bridge jobs show {id}` shows its \
                     progress, `mqtt-bridge jobs cancel {id}` stops it\n"
                ))?;
                return Ok(None);
            }
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
        job = client.call(api::job(&id)).await.with_context(|| {
            format!("cannot follow the job {id} any more; it continues if the bridge runs, and a resend also after a restart")
        })?;
    }
    show_progress(&mut progress, &job);
    drop(progress);
    if json {
        output::write_json(&job)?;
    } else {
        let mut text = Text::default();
        add_results(&mut text, &job);
        output::write_stdout(text)?;
    }
    Ok(Some(job))
}

/// Cancels a job, waits until it has stopped, and returns its last state.
async fn cancel(client: &AdminClient, id: &str) -> Result<JobView, ClientError> {
    let mut job = client.call(api::cancel_job(id)).await?;
    while is_running(&job) {
        tokio::time::sleep(POLL_INTERVAL / 10).await;
        job = client.call(api::job(id)).await?;
    }
    Ok(job)
}

fn is_running(job: &JobView) -> bool {
    job.state == "running"
}

fn failures(job: &JobView) -> u64 {
    let failed = job
        .failed
        .iter()
        .filter(|(name, _)| !JOB_WARNINGS.contains(&name.as_str()));
    failed.map(|(_, count)| count).sum()
}

pub(super) fn exit_status(job: &JobView) -> ExitCode {
    exit::status(is_running(job) || (is_complete(job) && job.outcomes.refused == 0))
}

/// Whether the job has handled all its messages. A resend that has found none has not done its work.
pub(super) fn is_complete(job: &JobView) -> bool {
    job.state == "done" && job.failed.is_empty() && (job.kind != "resend" || job.matched > 0)
}

pub(super) fn show_progress(progress: &mut Progress, job: &JobView) {
    let (checked, among, done) = (job.looked_at, job.among, job.done);
    if among == 0 && job.held_up.is_empty() {
        return;
    }
    let mut text = format!(", {checked} of {among} looked at");
    text.extend((!job.dry_run).then(|| format!(", {done} done")));
    text.extend((failures(job) > 0).then(|| format!(", {} failed", failures(job))));
    progress.update(
        Progress::percent(checked, among.max(1)),
        &text,
        obstacle(job),
    );
}

/// Where the job cannot continue now: `held up at telemetry/cloud by queue_full`.
fn obstacle(job: &JobView) -> Option<String> {
    let describe = |held: &HeldUpView| format!("{}/{} by {}", held.route, held.binding, held.by);
    let bindings: Vec<_> = job.held_up.iter().map(describe).collect();
    (!bindings.is_empty()).then(|| output::escape(&format!("held up at {}", bindings.join(", "))))
}

/// `redrive of all dead letters: incomplete; 3 of 4 moved, 1 not: queue_full 1`.
fn summary(job: &JobView) -> String {
    let (kind, about, state) = (&job.kind, &job.about, &job.state);
    let verb = match kind.as_str() {
        "export" => "written",
        "redrive" if job.dry_run => "would move",
        "redrive" => "moved",
        "resend" if job.dry_run => "would be resent",
        "resend" => "resent",
        _ if job.dry_run => "would be deleted",
        _ => "deleted",
    };
    let (done, matched) = (job.done, job.matched);
    // A step can make several messages of one original.
    let mut text = if done > matched && kind == "resend" {
        format!("{kind} of {about}: {state}; {done} {verb}, which the steps made of {matched}")
    } else {
        format!("{kind} of {about}: {state}; {} {verb}", job.progress())
    };
    // The other failures are not among the matching messages.
    let failed = ["expired", "step_failed", "too_large"].map(|it| job.failed.get(it).unwrap_or(&0));
    let filtered = job
        .matched
        .saturating_sub(job.done + failed.into_iter().sum::<u64>());
    if kind == "resend" && filtered > 0 {
        text = format!("{text}, {filtered} dropped or merged by steps");
    }
    let mut failed = job.failed.clone();
    let gaps = failed.remove("gaps");
    let warnings: Vec<_> = JOB_WARNINGS
        .into_iter()
        .filter(|it| failed.remove(*it).is_some())
        .collect();
    if !failed.is_empty() {
        text = format!("{text}, {} not: {}", failures(job), format::counts(&failed));
    }
    if !warnings.is_empty() {
        text = format!("{text}; more may be left: {}", warnings.join(", "));
    }
    if !job.has_total() {
        text.push_str("; the rest of the selection is not counted");
    }
    text.extend(gaps.map(|it| format!("; more may be missing in {}", format::count(it, "gap"))));
    text
}

/// `2 waiting messages, 1 dead letter and 5 archived messages`.
pub(super) fn describe_deleted(deleted: DeletedView) -> String {
    let others = match deleted.with_other_data {
        0 => String::new(),
        count => format!(" ({count} of them with data that does not match)"),
    };
    format!(
        "{}, {} and {}{others}",
        format::count(deleted.waiting, "waiting message"),
        format::count(deleted.dead_letters, "dead letter"),
        format::count(deleted.archived, "archived message"),
    )
}

fn print_details(job: &JobView, json: bool) -> anyhow::Result<()> {
    if json {
        output::write_json(job)
    } else {
        output::write_stdout(details(job)).map(drop)
    }
}

/// All facts about the job, one on each line.
fn details(job: &JobView) -> Text {
    let mut text = Text::default();
    text.field("id", &job.id);
    text.field("looked at", format!("{} of {}", job.looked_at, job.among));
    text.field("started", output::local_times(&job.started));
    text.field(
        "ended",
        output::local_times(&format::or_dash(job.ended.as_ref())),
    );
    for held in &job.held_up {
        let binding = format!("{}/{}", held.route, held.binding);
        text.field(
            "held up at",
            format!("{binding} by {} since {}", held.by, held.since),
        );
    }
    add_results(&mut text, job);
    text
}

/// Adds the summary, what became of the messages, and the notes.
fn add_results(text: &mut Text, job: &JobView) {
    text.line(summary(job));
    let outcomes = job.outcomes;
    let counts = [
        ("delivered", outcomes.delivered),
        (
            if job.of_dead_letters {
                "refused again"
            } else {
                "refused"
            },
            outcomes.refused,
        ),
        ("deferred", outcomes.deferred),
        ("dropped", outcomes.dropped),
    ];
    let waiting = (outcomes.queued).saturating_sub(counts.iter().map(|(_, count)| count).sum());
    let counts = counts.into_iter().chain([("still queued", waiting)]);
    let counts = counts
        .filter(|(_, count)| *count > 0)
        .map(|(what, count)| format!("{count} {what}"));
    let messages = format::count(outcomes.queued, "message");
    if let Some(deleted) = job.deleted {
        text.line(describe_deleted(deleted));
    } else if job.dry_run && job.kind == "resend" {
        text.line(format!("{messages} would be queued; nothing was sent"));
    } else if outcomes.queued > 0 {
        text.line(format!(
            "{messages} queued: {}",
            counts.collect::<Vec<_>>().join(", ")
        ));
    }
    if outcomes.refused > 0 {
        text.line(format!("the refused ones are new dead letters: `mqtt-bridge dead-letters list --since {}` says why", job.started));
    }
    job.notes.iter().for_each(|note| text.sentence(note));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_of_a_job_shows_what_failed_and_why() {
        let job = json!({
            "id": "019ad4a2-5614-7707-8707-070707070707",
            "kind": "redrive",
            "about": "dead letters with binding=out",
            "state": "incomplete",
            "among": 9,
            "looked_at": 9,
            "matched": 5,
            "done": 2,
            "failed": { "binding_not_found": 2, "store_failed": 1 },
            "held_up": [],
            "started": "2026-11-30T08:00:00.000Z",
        });
        let mut job = serde_json::from_value::<JobView>(job).unwrap();
        assert_eq!(obstacle(&job), None);
        assert_eq!(
            summary(&job),
            "redrive of dead letters with binding=out: incomplete; 2 of 5 moved, 3 not: \
             binding_not_found 2, store_failed 1"
        );
        assert_eq!(exit_status(&job), exit::status(false));
        (job.kind, job.matched) = ("resend".to_owned(), 1);
        assert!(summary(&job).contains("2 resent, which the steps made of 1"));

        (job.state, job.matched) = ("cancelled".to_owned(), 2);
        job.failed.clear();
        assert!(
            summary(&job)
                .ends_with("cancelled; 2 resent; the rest of the selection is not counted")
        );

        (job.kind, job.state) = ("delete".to_owned(), "incomplete".to_owned());
        job.failed.insert("resend_running".to_owned(), 1);
        assert!(
            summary(&job).ends_with("incomplete; 2 of 2 deleted; more may be left: resend_running")
        );
    }

    #[test]
    fn a_job_that_is_held_up_names_the_binding_and_the_reason() {
        let job = json!({
            "id": "019ad4a2-5614-7707-8707-070707070707",
            "kind": "redrive",
            "about": "all dead letters",
            "state": "running",
            "among": 9,
            "looked_at": 9,
            "matched": 9,
            "done": 2,
            "failed": {},
            "held_up": [
                { "route": "r", "binding": "a", "by": "queue_full", "since": "2026-11-30T08:00:00.000Z" },
                { "route": "r", "binding": "b", "by": "store_failed", "since": "2026-11-30T08:00:01.000Z" },
            ],
            "started": "2026-11-30T08:00:00.000Z",
        });
        let job = serde_json::from_value::<JobView>(job).unwrap();
        assert_eq!(
            obstacle(&job).as_deref(),
            Some("held up at r/a by queue_full, r/b by store_failed")
        );
        let details = details(&job);
        let details = details.as_str();
        let line = "held up at:        r/b by store_failed since 2026-11-30T08:00:01.000Z\n";
        assert!(details.contains(line), "{details}");
    }
}
