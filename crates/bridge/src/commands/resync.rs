//! `mqtt-bridge resync`: fetches the retained messages of a route again.

use std::process::ExitCode;

use bridge_core::Name;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::ResyncResponse;
use clap::Args;

use crate::args::RemoteArgs;
use crate::client::remote;
use crate::output::Text;

/// The arguments of `mqtt-bridge resync`.
#[derive(Debug, Args)]
pub(crate) struct ResyncArgs {
    /// The route, as `mqtt-bridge status` names it
    route: Name,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Runs the command.
pub(super) fn run(args: &ResyncArgs) -> anyhow::Result<ExitCode> {
    let render = |response: ResyncResponse| {
        let mut text = Text::default();
        text.line(response.summary);
        text
    };
    remote::connect(&args.remote.connection, async |client| {
        let call = api::resync(&args.route);
        client.print(call, args.remote.json, render).await
    })
}
