//! `mqtt-bridge resend`: sends messages of the archive to one binding again.

use std::process::ExitCode;

use bridge_core::BindingKey;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{MessageQuery, ResendRequest};
use clap::Args;

use super::{confirm, jobs};
use crate::args::RemoteArgs;
use crate::args::error::InvalidArgument;
use crate::args::selection::SelectionArgs;
use crate::client::{AdminClient, as_usage, remote};
use crate::exit::UsageError;
use crate::output::format;
use crate::{exit, output};

/// What a resend of the originals of dead letters also does.
pub(super) const SPLIT_WARNING: &str =
    "if a step splits a message, the parts that were delivered come again";

/// The arguments of `mqtt-bridge resend`.
#[derive(Debug, Args)]
#[command(mut_arg("binding", |arg| arg.help("The binding that gets the messages, such as telemetry/cloud. An entry id names it too")))]
pub(crate) struct ResendArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// All archived messages that the route of the binding takes
    #[arg(long)]
    all: bool,
    /// At most this many messages per second, such as 100/s
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    rate: Option<u32>,
    /// Only run the steps, and show how many messages would be sent
    #[arg(long)]
    dry_run: bool,
    /// Also send archived messages that the signed trail does not cover, such as those just before a crash
    #[arg(long)]
    unverified: bool,
    /// Do not ask for a confirmation
    #[arg(long, short)]
    yes: bool,
    /// Do not wait for the end of the job
    #[arg(long)]
    detach: bool,
    #[command(flatten)]
    remote: RemoteArgs,
}

fn parse_rate(text: &str) -> Result<u32, InvalidArgument> {
    let rate = text.strip_suffix("/s").unwrap_or(text).parse().ok();
    rate.filter(|rate| *rate > 0).ok_or(InvalidArgument::Rate)
}

/// Starts the job, and follows it.
pub(super) fn run(args: &ResendArgs) -> anyhow::Result<ExitCode> {
    let mut filter = args.selection.query()?;
    check_entries(&args.selection, &filter)?;
    let (route, binding) = match (filter.binding.take(), args.selection.entries().next()) {
        (Some(binding), _) => (filter.route.take(), binding),
        (None, Some(id)) => (
            Some(id.binding.route.to_string()),
            id.binding.binding.to_string(),
        ),
        (None, None) => {
            let wrong = "which binding gets the messages? Use --binding with one that `mqtt-bridge status` lists";
            return Err(UsageError(wrong.to_owned()).into());
        }
    };
    let of_dead_letters = filter.reason.is_some()
        || filter.entry.is_some()
        || filter.state.as_deref() == Some("dead_letter");
    if filter == MessageQuery::default() && !args.all {
        let wrong = "which messages? Use a selection such as --since 1h, or --all";
        return Err(UsageError(wrong.to_owned()).into());
    }
    let request = ResendRequest {
        filter,
        rate: args.rate,
        dry_run: args.dry_run,
        unverified: args.unverified,
        confirm: args.all,
        ..ResendRequest::default()
    };
    remote::connect(&args.remote.connection, async |client| {
        let key = only_binding(client, route.as_ref(), &binding).await?;
        if of_dead_letters {
            output::eprint(format!("note: {SPLIT_WARNING}\n"))?;
        }
        let mut counted = request.clone();
        if !args.dry_run && !args.yes {
            counted.counted_at = count_and_ask(client, &key, &request).await?;
            if counted.counted_at.is_none() {
                return confirm::nothing_done();
            }
        }
        let call = api::resend(&key, &counted);
        if args.detach {
            return jobs::start(client, call, true, args.remote.json).await;
        }
        let job = client.call(call).await.map_err(as_usage)?;
        let job = jobs::follow_to_end(client, job, args.remote.json).await?;
        if let Some(job) = job
            .as_ref()
            .filter(|it| of_dead_letters && !it.dry_run && jobs::is_complete(it))
        {
            let until = counted.counted_at.as_ref().unwrap_or(&job.started);
            output::eprint(delete_advice(&key, &request.filter, until))?;
        }
        Ok(job.as_ref().map_or(exit::status(false), jobs::exit_status))
    })
}

/// A resend goes to one binding, so its ids, `--route` and `--binding` have to name the same one.
fn check_entries(selection: &SelectionArgs, filter: &MessageQuery) -> Result<(), UsageError> {
    let mut bindings = selection.entries().map(|id| &id.binding);
    let Some(first) = bindings.next() else {
        return Ok(());
    };
    if let Some(other) = bindings.find(|it| *it != first) {
        return Err(UsageError(format!(
            "these dead letters belong to {first} and to {other}; run `resend` once for each binding"
        )));
    }
    let (route, binding) = (filter.route.as_deref(), filter.binding.as_deref());
    if route.is_some_and(|it| it != first.route.as_str())
        || binding.is_some_and(|it| it != first.binding.as_str())
    {
        return Err(UsageError(format!(
            "these dead letters belong to {first}, and can be resent only there; leave out --route and --binding"
        )));
    }
    Ok(())
}

/// Shows a dry run, and asks whether to send its messages. If so, returns the time of the count.
async fn count_and_ask(
    client: &AdminClient,
    key: &BindingKey,
    request: &ResendRequest,
) -> anyhow::Result<Option<String>> {
    let dry_run = ResendRequest {
        dry_run: true,
        ..request.clone()
    };
    let job = client
        .call(api::resend(key, &dry_run))
        .await
        .map_err(as_usage)?;
    let job = jobs::follow_to_end(client, job, false).await?;
    // A count that was cancelled is too small.
    let Some(job) = job.filter(|it| it.state == "done" && it.outcomes.queued > 0) else {
        return Ok(None);
    };
    let messages = format::count(job.outcomes.queued, "message");
    let is_confirmed = confirm::ask(&format!("Send {messages} to {key} of {}", client.target()))?;
    Ok(is_confirmed.then_some(job.started))
}

/// Says how to delete the dead letters whose originals were resent. They were given up before `until`.
fn delete_advice(key: &BindingKey, filter: &MessageQuery, until: &str) -> String {
    let only_letters = MessageQuery {
        state: filter.state.clone(),
        reason: filter.reason.clone(),
        entry: filter.entry.clone(),
        ..MessageQuery::default()
    };
    let reason = filter.reason.as_ref().map(|it| format!(" --reason {it}"));
    let reason = reason.unwrap_or_default();
    // With other options, `resend` looks at the originals, and `delete` at the results of the steps.
    let selection = match &filter.entry {
        _ if *filter != only_letters => None,
        Some(ids) => Some(ids.replace(',', " ") + &reason),
        None => Some(format!(
            "--binding {key} --state dead_letter{reason} --until {until}"
        )),
    };
    let command = selection.map(|it| format!(":\n  mqtt-bridge delete {it} --keep-archive"));
    output::escape_lines(&format!(
        "the old dead letters stay. Delete them, or a redrive or another resend sends them again{}\n",
        command.unwrap_or_default()
    ))
}

/// The binding with this name. Its route may be left out if no other route has such a binding.
async fn only_binding(
    client: &AdminClient,
    route: Option<&String>,
    name: &str,
) -> anyhow::Result<BindingKey> {
    if let Some(route) = route {
        return Ok(format!("{route}/{name}").parse()?);
    }
    let bindings = client.call(api::bindings()).await?.items;
    let named: Vec<_> = bindings.iter().filter(|it| it.binding == name).collect();
    let wrong = match named[..] {
        [only] => return Ok(format!("{}/{name}", only.route).parse()?),
        [] => format!("no binding has the name {name}; `mqtt-bridge status` lists the bindings"),
        [first, ..] => format!(
            "several routes have a binding {name}: write the route too, as in {}/{name}",
            first.route
        ),
    };
    Err(UsageError(wrong).into())
}
