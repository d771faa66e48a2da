//! `mqtt-bridge bindings`: lists, pauses and resumes the bindings of a running bridge.

use std::process::ExitCode;
use std::time::Duration;

use bridge_core::BindingKey;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{BindingView, PauseResponse};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::args::RemoteArgs;
use crate::client::{ClientError, remote};
use crate::exit;
use crate::output::{self, Column, Text, format};

/// The commands of `mqtt-bridge bindings`.
#[derive(Debug, Subcommand)]
pub(crate) enum BindingsCommand {
    /// List the bindings of a running bridge: what waits at each, and why some do not send
    #[command(after_help = exit::HELP)]
    List(RemoteArgs),
    /// Pause a binding: its messages wait in the queue until `resume`, also across restarts
    /// if replicas do not share the queue
    #[command(after_help = exit::HELP)]
    Pause(BindingArgs),
    /// Let a paused binding send again, beginning with its queue
    #[command(after_help = exit::HELP)]
    Resume(BindingArgs),
}

/// The arguments that choose a binding.
#[derive(Debug, Args)]
pub(crate) struct BindingArgs {
    /// The binding, such as telemetry/cloud
    #[arg(value_name = "ROUTE/BINDING", value_parser = parse_binding)]
    binding: BindingKey,
    #[command(flatten)]
    remote: RemoteArgs,
}

pub(super) fn parse_binding(text: &str) -> Result<BindingKey, String> {
    if !text.contains('/') {
        return Err("write the binding with its route, such as telemetry/cloud".to_owned());
    }
    text.parse::<BindingKey>().map_err(|why| why.to_string())
}

/// Runs the command.
pub(super) fn run(command: &BindingsCommand) -> anyhow::Result<ExitCode> {
    match command {
        BindingsCommand::List(args) => remote::connect(&args.connection, async |client| {
            let bindings = client.call(api::bindings()).await?.items;
            let mut conditions = client.call(api::conditions()).await?.items;
            conditions.retain(|condition| !condition.bindings.is_empty());
            if args.json {
                return output::print_json(
                    &json!({ "conditions": conditions, "bindings": bindings }),
                );
            }
            let mut text = Text::default();
            text.conditions(&conditions);
            add_table(&mut text, &bindings);
            output::print(text)
        }),
        BindingsCommand::Pause(args) => set_paused(args, true),
        BindingsCommand::Resume(args) => set_paused(args, false),
    }
}

/// Adds the table of the bindings.
pub(super) fn add_table(text: &mut Text, bindings: &[BindingView]) {
    let columns = [
        Column::Left("binding"),
        Column::Left("state"),
        Column::Right("queued"),
        Column::Right("oldest"),
        Column::Right("deferred"),
        Column::Right("dead letters"),
        Column::Right("delivered/s"),
    ];
    text.table(columns, bindings.iter().map(row));
}

fn row(view: &BindingView) -> [String; 7] {
    let oldest = Duration::from_secs(view.oldest_seconds);
    let rate = view.rates.as_ref().map(|rates| rates.delivered);
    [
        format!("{}/{}", view.route, view.binding),
        view.state.clone(),
        view.queue.entries.to_string(),
        format::or_dash((view.queue.entries > 0).then(|| format::age(oldest))),
        view.deferred.entries.to_string(),
        view.dead_letters.entries.to_string(),
        format::or_dash(rate.map(|rate| format!("{rate:.1}"))),
    ]
}

fn set_paused(args: &BindingArgs, paused: bool) -> anyhow::Result<ExitCode> {
    let binding = &args.binding;
    let render = |response: PauseResponse| {
        let state = if paused { "is paused" } else { "sends" };
        let already = if response.changed { "" } else { " already" };
        format!("{binding} {state}{already}\n")
    };
    remote::connect(&args.remote.connection, async |client| {
        let call = api::set_paused(binding, paused);
        match client.print(call, args.remote.json, render).await {
            Err(error) if error.downcast_ref().and_then(ClientError::status) == Some(404) => {
                let target = client.target();
                output::fail(&format!(
                    "{target} has no binding {binding}: see `mqtt-bridge bindings list`"
                ))
            }
            result => result,
        }
    })
}
