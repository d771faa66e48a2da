//! `mqtt-bridge dead-letters export`: writes one line of JSON for each dead letter.

use std::path::PathBuf;
use std::process::ExitCode;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::UnreadableEntry;
use clap::Args;

use crate::args::SourceArgs;
use crate::args::selection::SelectionArgs;
use crate::client::local;
use crate::exit;
use crate::output::{self, ExportWriter, format};

/// The arguments of `mqtt-bridge dead-letters export`.
#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    selection: SelectionArgs,
    /// Write to this file, which appears only when the export is complete. The default is standard
    /// output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// Exports complete dead letters. The exit status is 1 if some cannot be read.
pub(super) fn run(args: &ExportArgs) -> anyhow::Result<ExitCode> {
    let query = args.selection.query()?;
    let call = api::export(&query);
    local::read_or_connect(&args.source, async |client| {
        if !super::list::mention_failures(client, &query).await? {
            return output::fail(
                "nothing was exported; change the expression so that it works on all dead letters",
            );
        }
        let mut writer = ExportWriter::open(args.output.as_deref())?;
        let (mut written, mut unreadable) = (0, 0);
        let exported = client.for_each_line(&call, |line| {
            match serde_json::from_slice::<UnreadableEntry>(line) {
                Ok(entry) if entry.unreadable => unreadable += 1,
                _ => written += 1,
            }
            writer.lines(line)
        });
        let exported = exported.await;
        let letters = format::count(written, "dead letter");
        match exported {
            Ok(true) => writer.finish()?,
            Ok(false) => return Ok(ExitCode::SUCCESS),
            Err(error) if written == 0 => return Err(error),
            Err(error) => return Err(error.context(format!("the export ended after {letters}"))),
        }
        output::eprint(format!("exported {letters}\n"))?;
        if unreadable > 0 {
            output::eprint(format!(
                "{unreadable} cannot be read because the disk has lost them\n"
            ))?;
        }
        Ok(exit::status(unreadable == 0))
    })
}
