//! `mqtt-bridge find --export`: writes the messages with their payloads, as CSV or JSON Lines.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{JobView, MessageQuery};
use clap::Args;
use tokio::time::{Instant, sleep, sleep_until};

use crate::client::{AdminClient, LineBuffer, ResponseStream, as_usage};
use crate::commands::jobs;
use crate::exit;
use crate::output::{self, ExportWriter, Progress, Text, format};

const HEADING: &str = "Export";
/// How often the command asks for the progress. A shorter export shows none.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// How often it asks whether the job has ended, after the last row.
const END_INTERVAL: Duration = Duration::from_millis(20);

/// The options of an export.
#[derive(Debug, Args)]
pub(super) struct ExportArgs {
    /// Write all selected messages with their payloads
    #[arg(long, value_name = "FORMAT", value_parser = ["csv", "jsonl"], help_heading = HEADING,
          conflicts_with_all = ["payload", "by_topic", "limit", "json"])]
    pub(super) export: Option<String>,
    /// In place of the payload, the fields of this jq object, such as '{temp: .temperature, unit}'. Each output is a row
    #[arg(long, value_name = "EXPRESSION", requires = "export", help_heading = HEADING)]
    columns: Option<String>,
    /// Write to this file, which appears only when the export has ended. The default is standard output
    #[arg(long, short, value_name = "FILE", requires = "export", help_heading = HEADING)]
    output: Option<PathBuf>,
}

/// The exit status is 1 if there is no row, or if rows are missing.
pub(super) async fn export(
    client: &AdminClient,
    (format, args): (&str, &ExportArgs),
    query: &MessageQuery,
    is_configured: bool,
) -> anyhow::Result<ExitCode> {
    let mut writer = ExportWriter::open(args.output.as_deref())?;
    let call = api::export_messages(query, format, args.columns.as_deref());
    let mut stream = client.stream(&call).await.map_err(as_usage)?;
    let id = stream.job().unwrap_or_default().to_owned();
    let copied = copy_rows(client, &id, &mut stream, &mut writer).await;
    // `find` would answer a `ClientError` with a second export, from the data folder.
    let job = match copied {
        Ok(job) => job,
        Err(error) => {
            let job = client
                .call(api::job(&id))
                .await
                .ok()
                .filter(|it| it.state != "running");
            let why = job.map(|it| {
                [vec![format!("its job is {}", it.state)], it.notes]
                    .concat()
                    .join("; ")
            });
            bail!(
                "the export is cut off: {}",
                why.unwrap_or_else(|| format!("{error:#}"))
            );
        }
    };
    let Some(job) = job else {
        return Ok(ExitCode::SUCCESS);
    };
    writer.finish()?;
    let mut text = Text::default();
    let (rows, messages) = (
        format::count(job.done, "row"),
        format::count(job.matched, "message"),
    );
    text.line(match job.state.as_str() {
        "done" if job.matched == 0 => "no such message was found".to_owned(),
        "done" => format!("exported {rows} of {messages}"),
        state => format!(
            "exported {rows} of {messages}, but the export is {state}: {}",
            format::counts(&job.failed)
        ),
    });
    job.notes.iter().for_each(|note| text.sentence(note));
    if !is_configured {
        text.line("no step has decoded or split the payloads, because the routes are not known: use --config in place of --data-dir");
    }
    output::eprint(text)?;
    Ok(exit::status(jobs::is_complete(&job) && job.done > 0))
}

/// Returns the job at its end; `None` if the reader has closed the pipe.
async fn copy_rows(
    client: &AdminClient,
    id: &str,
    stream: &mut ResponseStream<'_>,
    writer: &mut ExportWriter,
) -> anyhow::Result<Option<JobView>> {
    let (mut lines, mut progress) = (LineBuffer::default(), None);
    let mut due = Instant::now() + PROGRESS_INTERVAL;
    loop {
        // A search may find nothing for a long time. The answers about the job show that the bridge is still there.
        let piece = tokio::select! {
            biased;
            () = sleep_until(due) => {
                let job = client.call(api::job(id)).await?;
                jobs::show_progress(progress.get_or_insert_with(Progress::new), &job);
                due = Instant::now() + PROGRESS_INTERVAL;
                continue;
            }
            piece = stream.next() => piece?,
        };
        let Some(piece) = piece else {
            break;
        };
        let mut complete = Vec::new();
        lines.feed(&piece, |line| {
            complete.extend_from_slice(line);
            Ok(true)
        })?;
        if !writer.lines(&complete)? {
            return Ok(None);
        }
    }
    let mut job = client.call(api::job(id)).await?;
    while job.state == "running" {
        sleep(END_INTERVAL).await;
        job = client.call(api::job(id)).await?;
    }
    if let Some(progress) = &mut progress {
        jobs::show_progress(progress, &job);
    }
    Ok(Some(job))
}
