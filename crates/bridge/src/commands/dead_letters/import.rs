//! `mqtt-bridge dead-letters import`: reads what an export has written.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use anyhow::bail;
use bridge_control::MAX_PER_CALL;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{ImportResponse, ImportResult};
use bytes::Bytes;
use clap::Args;
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::args::RemoteArgs;
use crate::client::{AdminClient, ClientError, remote};
use crate::exit;
use crate::output::{self, Column, Text, format};

/// The bytes that are sent in one call. The API accepts four times as much, but with smaller calls
/// more results are known if one of them fails.
const BATCH_BYTES: usize = 8 << 20;
/// The largest line, in bytes. The API accepts no larger request.
const MAX_LINE_BYTES: u64 = 32 << 20;
/// How long to wait for the end of another import.
const BUSY_TIMEOUT: Duration = Duration::from_secs(120);

/// The arguments of `mqtt-bridge dead-letters import`.
#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The file that `export` has written; `-` reads standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// The lines of one call, and their line numbers in the file.
#[derive(Debug, Default)]
struct Batch {
    text: Vec<u8>,
    numbers: Vec<usize>,
}

/// The results of all calls.
#[derive(Debug, Default)]
struct Summary {
    requested: u64,
    kept: u64,
    outcomes: BTreeMap<String, u64>,
    /// All results with `--json`, else only those of lines that were not kept.
    results: Vec<ImportResult>,
}

/// Imports the file. The summary is also printed if a later batch fails.
pub(super) fn run(args: &ImportArgs) -> anyhow::Result<ExitCode> {
    remote::connect(&args.remote.connection, async |client| {
        let input: Box<dyn BufRead> = if args.file == Path::new("-") {
            Box::new(io::stdin().lock())
        } else {
            let file = File::open(&args.file);
            let file = file.with_context(|| format!("cannot read {}", args.file.display()))?;
            Box::new(BufReader::new(file))
        };
        let mut summary = Summary::default();
        let imported = import_all(client, input, args.remote.json, &mut summary).await;
        summary.print(args.remote.json)?;
        imported.map(|()| exit::status(summary.kept == summary.requested))
    })
}

/// Sends all lines of the input in batches, and adds the results to `summary`.
async fn import_all(
    client: &AdminClient,
    mut input: Box<dyn BufRead>,
    json: bool,
    summary: &mut Summary,
) -> anyhow::Result<()> {
    let mut batch = Batch::default();
    let mut line = Vec::new();
    for number in 1_usize.. {
        line.clear();
        let mut bounded = io::Read::take(&mut input, MAX_LINE_BYTES + 1);
        let read = bounded.read_until(b'\n', &mut line);
        let read = read.with_context(|| format!("cannot read line {number}"))?;
        if read == 0 {
            break;
        }
        if read as u64 > MAX_LINE_BYTES {
            bail!(
                "line {number} is larger than {}",
                format::size(MAX_LINE_BYTES)
            );
        }
        if line.trim_ascii().is_empty() {
            continue;
        }
        let full = batch.text.len() + line.len() > BATCH_BYTES;
        if full || batch.numbers.len() >= MAX_PER_CALL {
            batch.send(client, json, summary).await?;
        }
        batch.text.extend_from_slice(line.trim_ascii_end());
        batch.text.push(b'\n');
        batch.numbers.push(number);
    }
    batch.send(client, json, summary).await
}

/// Sends one batch. If another import is running, waits for its end first.
async fn send_when_free(client: &AdminClient, lines: Bytes) -> anyhow::Result<ImportResponse> {
    let deadline = Instant::now() + BUSY_TIMEOUT;
    let mut is_reported = false;
    loop {
        let failure = match client.call(api::import(lines.clone())).await {
            Ok(response) => return Ok(response),
            Err(failure) => failure,
        };
        let wait = failure.retry_when_free();
        let wait = wait.filter(|wait| Instant::now() + *wait < deadline);
        let wait = wait.ok_or(failure)?;
        if !std::mem::replace(&mut is_reported, true) {
            output::eprint("another import is running; waiting for its end\n")?;
        }
        sleep(wait).await;
    }
}

impl Batch {
    /// Sends this batch, adds the results to `summary`, and begins an empty batch.
    async fn send(
        &mut self,
        client: &AdminClient,
        json: bool,
        summary: &mut Summary,
    ) -> anyhow::Result<()> {
        let Self { text, numbers } = std::mem::take(self);
        let (Some(first), Some(last)) = (numbers.first(), numbers.last()) else {
            return Ok(());
        };
        let response = send_when_free(client, text.into()).await;
        let response = response.map_err(|error| {
            let refused = error.downcast_ref().and_then(ClientError::line);
            match refused.and_then(|line| numbers.get(line.checked_sub(1)?)) {
                Some(line) => error.context(format!(
                    "line {line} is not valid, so lines {first} to {last} were not imported \
                     (an import takes the lines of `dead-letters export`)"
                )),
                None => error.context(format!(
                    "the import of lines {first} to {last} was not confirmed"
                )),
            }
        })?;
        summary.requested += numbers.len() as u64;
        // The batch has no empty lines, so there is one result for each of its lines.
        for (result, line) in response.results.into_iter().zip(numbers) {
            let kept = matches!(result.outcome.as_str(), "imported" | "already_imported");
            summary.kept += u64::from(kept);
            *summary.outcomes.entry(result.outcome.clone()).or_default() += 1;
            if json || !kept {
                summary.results.push(ImportResult { line, ..result });
            }
        }
        Ok(())
    }
}

impl Summary {
    fn print(&self, json: bool) -> anyhow::Result<()> {
        let unreadable = self.outcomes.get("unreadable").copied().unwrap_or(0);
        let results = self.results.iter();
        if json {
            // Unlike in the API, `id` is never absent.
            let results = results.map(
                |result| json!({ "line": result.line, "outcome": result.outcome, "id": result.id }),
            );
            return output::write_json(&json!({
                "requested": self.requested,
                "kept": self.kept,
                "unreadable": unreadable,
                "results": results.collect::<Vec<_>>(),
            }));
        }
        let mut text = Text::default();
        let rows = results.map(|result| [result.line.to_string(), result.outcome.clone()]);
        text.table([Column::Right("line"), Column::Left("outcome")], rows);
        text.line(format::tally(
            self.kept,
            self.requested,
            "kept",
            &self.outcomes,
        ));
        if unreadable > 0 {
            text.line(format!(
                "{unreadable} could not be read when they were exported"
            ));
        }
        output::write_stdout(text).map(drop)
    }
}
