//! `mqtt-bridge resend`: sends messages of the archive to one binding again.

use std::process::ExitCode;

use bridge_core::{BindingKey, Reason};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{DeadLetterQuery, MessageQuery, ResendRequest};
use bridge_runtime::EntryId;
use clap::Args;

use super::{confirm, jobs};
use crate::args::RemoteArgs;
use crate::args::selection::SelectionArgs;
use crate::client::{AdminClient, remote};
use crate::exit::UsageError;
use crate::output;

/// What a resend of the originals of dead letters also does.
pub(super) const SPLIT_WARNING: &str =
    "if a step splits a message, the parts that were delivered come again";

/// The arguments of `mqtt-bridge resend`.
#[derive(Debug, Args)]
#[command(mut_arg("binding", |arg| arg.required(true).help("The binding that gets the messages, such as telemetry/cloud")))]
pub(crate) struct ResendArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// Only the originals of the dead letters with this reason
    #[arg(long, value_name = "REASON")]
    reason: Option<Reason>,
    /// Only the original of this dead letter, such as telemetry~cloud~4711; may be repeated
    #[arg(long, value_name = "ID", conflicts_with = "reason")]
    dead_letter: Vec<EntryId>,
    /// All archived messages that the route of the binding takes
    #[arg(long)]
    all: bool,
    /// At most this many messages per second, such as 100/s
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    rate: Option<u32>,
    /// Only run the steps, and show how many messages would be sent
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
}

fn parse_rate(text: &str) -> Result<u32, String> {
    let rate = text.strip_suffix("/s").unwrap_or(text).parse().ok();
    rate.filter(|rate| *rate > 0)
        .ok_or_else(|| "write messages per second, such as 100/s".to_owned())
}

/// Starts the job, and follows it.
pub(super) fn run(args: &ResendArgs) -> anyhow::Result<ExitCode> {
    let mut filter = args.selection.query()?;
    let (route, binding) = (
        filter.route.take(),
        filter.binding.take().unwrap_or_default(),
    );
    let ids: Vec<_> = args.dead_letter.iter().map(ToString::to_string).collect();
    let of_dead_letters =
        args.reason.is_some() || !ids.is_empty() || filter.state.as_deref() == Some("dead_letter");
    if filter == MessageQuery::default() && !of_dead_letters && !args.all {
        let wrong = "which messages? Use a selection such as --since 1h, or --all";
        return Err(UsageError(wrong.to_owned()).into());
    }
    let request = ResendRequest {
        filter,
        dead_letters: args.reason.map(|reason| DeadLetterQuery {
            reason: Some(reason.to_string()),
            ..DeadLetterQuery::default()
        }),
        dead_letter_ids: (!ids.is_empty()).then_some(ids),
        rate: args.rate,
        dry_run: args.dry_run,
        confirm: args.all,
    };
    remote::connect(&args.remote.connection, async |client| {
        let key = only_binding(client, route.as_ref(), &binding).await?;
        if of_dead_letters {
            output::eprint(format!(
                "note: {SPLIT_WARNING}; the dead letters stay until you delete them\n"
            ))?;
        }
        let question = format!("Resend these messages to {key} of {}", client.target());
        if !args.dry_run && !args.yes && !confirm::ask(&question)? {
            return confirm::nothing_done();
        }
        jobs::start(
            client,
            api::resend(&key, &request),
            args.detach,
            args.remote.json,
        )
        .await
    })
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
    match Vec::from_iter(bindings.iter().filter(|it| it.binding == name))[..] {
        [only] => Ok(format!("{}/{name}", only.route).parse()?),
        _ => Err(UsageError(format!(
            "not exactly one binding has the name {name}: write ROUTE/BINDING, as `mqtt-bridge status` shows it"
        ))
        .into()),
    }
}
