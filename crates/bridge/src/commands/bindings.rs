//! `mqtt-bridge bindings`: pauses and resumes the bindings of a running bridge.

use std::process::ExitCode;

use bridge_core::BindingKey;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::PauseResponse;
use clap::{Args, Subcommand};

use crate::args::RemoteArgs;
use crate::args::error::InvalidArgument;
use crate::client::{ClientError, remote};
use crate::exit;
use crate::output::{self};

/// The commands of `mqtt-bridge bindings`.
#[derive(Debug, Subcommand)]
pub(crate) enum BindingsCommand {
    /// Pause a binding: its messages wait in the queue until `resume`, also across restarts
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

pub(super) fn parse_binding(text: &str) -> Result<BindingKey, InvalidArgument> {
    if !text.contains('/') {
        return Err(InvalidArgument::BindingWithoutRoute);
    }
    Ok(text.parse()?)
}

/// Runs the command.
pub(super) fn run(command: &BindingsCommand) -> anyhow::Result<ExitCode> {
    match command {
        BindingsCommand::Pause(args) => set_paused(args, true),
        BindingsCommand::Resume(args) => set_paused(args, false),
    }
}

fn set_paused(args: &BindingArgs, paused: bool) -> anyhow::Result<ExitCode> {
    let binding = &args.binding;
    let render = |response: PauseResponse| {
        // A resumed binding may still send nothing, because its destination may be down.
        let state = match (paused, response.changed) {
            (true, true) => "is paused",
            (true, false) => "is paused already",
            (false, true) => "is no longer paused",
            (false, false) => "is not paused",
        };
        let unconfirmed = response.unconfirmed.iter().map(|replica| {
            let replica = output::escape(replica);
            format!("but replica {replica} has not confirmed this; it follows when it reaches the database\n")
        });
        format!(
            "{binding} {state}\n{}",
            unconfirmed.collect::<Vec<_>>().concat()
        )
    };
    remote::connect(&args.remote.connection, async |client| {
        let call = api::set_paused(binding, paused);
        match client.print(call, args.remote.json, render).await {
            Err(error) if error.downcast_ref().and_then(ClientError::status) == Some(404) => {
                let target = client.target();
                output::fail(&format!(
                    "{target} has no binding {binding}: see `mqtt-bridge status`"
                ))
            }
            result => result,
        }
    })
}
