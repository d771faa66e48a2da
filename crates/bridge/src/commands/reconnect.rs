//! `mqtt-bridge reconnect`: lets a session of a running bridge try to connect now.

use std::process::ExitCode;

use bridge_core::Name;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::ReconnectResponse;
use clap::Args;

use crate::args::RemoteArgs;
use crate::client::remote;
use crate::output::Text;

/// The arguments of `mqtt-bridge reconnect`.
#[derive(Debug, Args)]
pub(crate) struct ReconnectArgs {
    /// The session, as `mqtt-bridge status` names it
    session: Name,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Runs the command.
pub(super) fn run(args: &ReconnectArgs) -> anyhow::Result<ExitCode> {
    let render = |response: ReconnectResponse| {
        let mut text = Text::default();
        text.line(response.summary);
        text
    };
    remote::connect(&args.remote.connection, async |client| {
        let call = api::reconnect(&args.session);
        client.print(call, args.remote.json, render).await
    })
}
