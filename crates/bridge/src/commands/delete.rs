//! `mqtt-bridge delete`: deletes messages from queues, dead letters and the archive.

use std::process::ExitCode;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{DeleteMessagesRequest, MessageQuery};
use clap::Args;

use super::{confirm, jobs};
use crate::args::selection::SelectionArgs;
use crate::args::{HEADING, RemoteArgs};
use crate::client::{AdminClient, as_usage, local, remote};
use crate::exit::{self, UsageError};
use crate::output;

/// The arguments of `mqtt-bridge delete`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a flag")]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// All waiting messages, all dead letters and the whole archive
    #[arg(long, conflicts_with = "selection")]
    all: bool,
    /// Leave the archive as it is
    #[arg(long)]
    keep_archive: bool,
    /// Only count the messages
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for a confirmation
    #[arg(long, short)]
    yes: bool,
    /// Do not wait for the end of the job
    #[arg(long)]
    detach: bool,
    #[command(flatten)]
    remote: RemoteArgs,
    /// Change the data folder of the configuration file while no bridge runs
    #[arg(long, help_heading = HEADING, conflicts_with_all = ["url", "token_file", "ca_file", "crl_file", "detach"])]
    offline: bool,
}

/// Counts, asks, and follows the job.
pub(super) fn run(args: &DeleteArgs) -> anyhow::Result<ExitCode> {
    let request = DeleteMessagesRequest {
        filter: args.selection.query()?,
        keep_archive: args.keep_archive,
        dry_run: args.dry_run,
        confirm: args.all,
    };
    if request.filter == MessageQuery::default() && !args.all {
        let wrong = "which messages? Use a selection such as --key or --where, or --all";
        return Err(UsageError(wrong.to_owned()).into());
    }
    let command = async |client: &AdminClient| {
        if !args.dry_run && !args.yes && !is_confirmed(client, &request).await? {
            return confirm::nothing_done();
        }
        let call = api::delete_messages(&request);
        if args.detach {
            return jobs::start(client, call, true, args.remote.json).await;
        }
        let job = client.call(call).await.map_err(as_usage)?;
        let job = jobs::follow_to_end(client, job, args.remote.json).await?;
        if request.filter.topic.is_some()
            && job
                .as_ref()
                .is_some_and(|it| it.matched == 0 && it.failed.is_empty())
        {
            output::eprint("nothing has matched; the topic has to be the one at the source\n")?;
        }
        Ok(job.as_ref().map_or(exit::status(false), jobs::exit_status))
    };
    if args.offline {
        return local::write(&args.remote.connection, command);
    }
    remote::connect(&args.remote.connection, command)
}

/// Shows a dry run, and asks. It also asks if nothing matches: the journal may still have the payloads
/// of messages that have left.
async fn is_confirmed(
    client: &AdminClient,
    request: &DeleteMessagesRequest,
) -> anyhow::Result<bool> {
    let dry_run = DeleteMessagesRequest {
        dry_run: true,
        ..request.clone()
    };
    let job = client.call(api::delete_messages(&dry_run)).await;
    let job = jobs::follow_to_end(client, job.map_err(as_usage)?, false).await?;
    let Some(counts) = job
        .filter(|it| it.state == "done")
        .and_then(|it| it.deleted)
    else {
        return Ok(false);
    };
    if counts.archived > 0 {
        output::eprint(
            "a resend cannot use the archived messages afterwards; --keep-archive keeps them\n",
        )?;
    }
    let (messages, target) = (jobs::describe_deleted(counts), client.target());
    confirm::ask(&format!("Delete {messages} of {target} for good"))
}
