//! `mqtt-bridge queue reassign`: gives a queue that has no binding to another one.

use std::process::ExitCode;

use bridge_core::{BindingKey, QueueId};
use bridge_dlq_admin::client as api;
use clap::Args;

use crate::args::{HEADING, RemoteArgs};
use crate::client::{AdminClient, local, remote};
use crate::commands::bindings::parse_binding;
use crate::commands::confirm;
use crate::output::format;

/// The arguments that choose the queue.
#[derive(Debug, Args)]
struct UnboundArgs {
    /// The orphaned queue, as `mqtt-bridge status` names it
    #[arg(value_name = "ROUTE/BINDING", value_parser = parse_binding)]
    queue: BindingKey,
    /// Do not ask for a confirmation
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// The arguments of `mqtt-bridge queue reassign`.
#[derive(Debug, Args)]
pub(crate) struct ReassignArgs {
    /// The binding that sends the messages from now on, with its own settings
    #[arg(long, value_name = "ROUTE/BINDING", value_parser = parse_binding)]
    to: BindingKey,
    /// Change the data folder of the configuration file while no bridge runs. The messages wait
    /// until the bridge starts
    #[arg(long, help_heading = HEADING, conflicts_with_all = ["url", "token_file", "ca_file", "crl_file"])]
    offline: bool,
    #[command(flatten)]
    common: UnboundArgs,
}

/// Gives the queue to another binding.
pub(super) fn reassign(args: &ReassignArgs) -> anyhow::Result<ExitCode> {
    let (common, from, to) = (&args.common, &args.common.queue, &args.to);
    let command = async |client: &AdminClient| {
        if !common.confirmed(client, to).await? {
            return confirm::nothing_done();
        }
        let render = |_| format!("{to} has the messages of {from} now\n");
        client
            .print(api::reassign_queue(from, to), common.remote.json, render)
            .await
    };
    if args.offline {
        return local::write(&common.remote.connection, command);
    }
    remote::connect(&common.remote.connection, command)
}

impl UnboundArgs {
    /// Asks whether to give the messages to the binding `to`.
    async fn confirmed(&self, client: &AdminClient, to: &BindingKey) -> anyhow::Result<bool> {
        if self.yes {
            return Ok(true);
        }
        let (key, target) = (&self.queue, client.target());
        if client.is_local() {
            return confirm::ask(&format!("Give all messages of {key} in {target} to {to}"));
        }
        let removed = client.call(api::bridge()).await?.removed_bindings;
        // The bridge shows the whole name of a queue only if the short one is ambiguous.
        let find = |key: &BindingKey| {
            removed
                .iter()
                .find(|one| one.route == key.route.as_str() && one.binding == key.binding.as_str())
        };
        let Some(removed) = find(key).or_else(|| find(&QueueId::binding_of(key))) else {
            anyhow::bail!("{target} has no orphaned queue {key}: see `mqtt-bridge status`");
        };
        confirm::ask(&format!(
            "Give {} and {} of {key} at {target} to {to}",
            format::count(removed.waiting, "waiting message"),
            format::count(removed.dead_letters, "dead letter"),
        ))
    }
}
