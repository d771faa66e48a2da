//! `mqtt-bridge reload`: tells a running bridge to apply its changed configuration file.

use std::process::ExitCode;

use bridge_dlq_admin::client as api;
use clap::Args;

use crate::args::RemoteArgs;
use crate::client::{ClientError, remote};
use crate::output::{self, Text};

/// The arguments of `mqtt-bridge reload`.
#[derive(Debug, Args)]
pub(crate) struct ReloadArgs {
    /// Apply the file even if messages are orphaned, left at a source or dropped
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Asks the bridge to read its configuration file again, and shows the changes.
pub(super) fn run(
    ReloadArgs {
        force,
        remote: args,
    }: &ReloadArgs,
) -> anyhow::Result<ExitCode> {
    let is_variable = |file: std::path::PathBuf| file.to_string_lossy().starts_with("env:");
    let unchanged = if args.connection.config_file().is_ok_and(is_variable) {
        "nothing has changed; a running bridge cannot see a change of its variables, so restart it"
    } else {
        "nothing has changed"
    };
    let result = remote::connect(&args.connection, async |client| {
        let call = api::reload(*force, args.connection.timeout);
        client
            .print(call, args.json, |response| {
                render(&response.changes, unchanged)
            })
            .await
    });
    result.or_else(|error| match error.downcast_ref::<ClientError>() {
        // The bridge has answered: something is wrong with the file.
        Some(failure) if matches!(failure.status(), Some(409 | 422)) => {
            let problems = failure.detail().unwrap_or_default();
            refuse("the bridge keeps its current configuration", problems)
        }
        _ => Err(error),
    })
}

/// One line for each change, or the line `if_none`.
pub(super) fn render(changes: &[String], if_none: &str) -> Text {
    let mut text = Text::default();
    for change in changes {
        text.line(change);
    }
    if changes.is_empty() {
        text.line(if_none);
    }
    text
}

/// Reports the problems that the bridge has found in a file, one on each line.
pub(super) fn refuse(summary: &str, problems: &str) -> anyhow::Result<ExitCode> {
    let problems: Vec<_> = problems.lines().map(output::escape).collect();
    output::fail(&format!("{summary}:\n  {}", problems.join("\n  ")))
}
