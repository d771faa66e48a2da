//! `mqtt-bridge trail`: checks that nobody has changed the trail or the archive, and exports it.

mod verify;

use std::borrow::Cow;
use std::io::{self, BufWriter, Write as _};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use bridge_core::Topic;
use bridge_service::{ARCHIVE, TRAIL};
use bridge_trail::{PayloadDigest, TrailFolder, TrailRecord, TrailStorage, visit};
use clap::{Subcommand, ValueEnum};
use serde::Serialize;
use serde_json::json;

use crate::args::DataDirArgs;
use crate::exit::UsageError;
use crate::output::{self, format};

const VERIFY_HELP: &str = "Exit status: 0 if nothing was changed or removed, 1 if something was, 2 \
if the command line is wrong, 3 if the trail could not be read.";
const EXPORT_HELP: &str = "Exit status: 0 if all records were written, 1 if a part of the trail is \
damaged and was left out, 2 if the command line is wrong, 3 if the trail could not be read.";

/// The commands of `mqtt-bridge trail`.
#[derive(Debug, Subcommand)]
pub(crate) enum TrailCommand {
    /// Check that no record and no archived message was changed or removed since it was written
    #[command(after_help = VERIFY_HELP)]
    Verify(verify::VerifyArgs),
    /// Make a pair of keys for a signed trail
    Keygen(verify::KeygenArgs),
    /// Write all records to standard output, the oldest first
    #[command(after_help = EXPORT_HELP)]
    Export {
        #[command(flatten)]
        folder: DataDirArgs,
        /// The format of the records
        #[arg(long, value_enum, default_value = "ndjson")]
        format: ExportFormat,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ExportFormat {
    /// One JSON object on each line
    Ndjson,
    /// Comma-separated values with a header
    Csv,
}

/// Runs the command.
pub(super) fn run(command: &TrailCommand) -> anyhow::Result<ExitCode> {
    match command {
        TrailCommand::Verify(args) => verify::run(
            args,
            &*storage(&args.inspect.folder, args.checkpoint.is_some())?,
            archive(&args.inspect.folder)?,
        ),
        TrailCommand::Keygen(args) => verify::keygen(args),
        TrailCommand::Export { folder, format } => export(&*storage(folder, false)?, *format),
    }
}

/// The trail that the options name: that of the configuration, which may be in the database of a
/// shared queue, or that in `--data-dir`. With `may_be_deleted`, a data folder without a trail has an
/// empty one.
fn storage(args: &DataDirArgs, may_be_deleted: bool) -> anyhow::Result<Arc<dyn TrailStorage>> {
    if args.data_dir.is_none()
        && let Some(shared) = bridge_service::shared_trail(&args.config.load()?)?
    {
        return Ok(shared);
    }
    let data_dir = args.path()?;
    let (folder, shown) = (data_dir.join(TRAIL), data_dir.display());
    // A wrong folder must not pass as an empty trail.
    data_dir
        .read_dir()
        .with_context(|| format!("reading {shown}"))?;
    if !folder
        .try_exists()
        .with_context(|| format!("reading {shown}"))?
    {
        if TrailFolder::new(&data_dir).last_written()?.is_some() {
            let wrong = format!(
                "{shown} is the trail itself: --data-dir names the folder that has it as `{TRAIL}`"
            );
            return Err(UsageError(wrong).into());
        }
        ensure!(
            may_be_deleted,
            "{shown} has no folder `{TRAIL}`: this is not a data folder, the trail is off, or it was deleted"
        );
    }
    Ok(Arc::new(TrailFolder::new(folder)))
}

/// The archive beside that trail, if there is one.
fn archive(args: &DataDirArgs) -> anyhow::Result<Option<Arc<dyn TrailStorage>>> {
    if args.data_dir.is_none() {
        let config = args.config.load()?;
        if config.archive.is_some() {
            // If the whole folder is gone, each of its files is missing.
            let folder = || Arc::new(TrailFolder::new(config.data_dir.join(ARCHIVE))) as _;
            return Ok(Some(
                bridge_service::shared_archive(&config)?.unwrap_or_else(folder),
            ));
        } else if config.shared_queue().is_some() {
            return Ok(None);
        }
    }
    let folder = args.path()?.join(ARCHIVE);
    let exists = folder.try_exists();
    let exists = exists.with_context(|| format!("reading {}", folder.display()))?;
    Ok(exists.then(|| Arc::new(TrailFolder::new(folder)) as _))
}

/// One record of an export. CSV has the columns in this order.
#[derive(Serialize)]
struct ExportRow<'a> {
    received: String,
    ended: String,
    id: String,
    redriven_from: Option<String>,
    session: &'a str,
    route: Option<&'a str>,
    binding: Option<&'a str>,
    topic: Cow<'a, str>,
    destination_topic: Cow<'a, str>,
    outcome: String,
    took_microseconds: u64,
    payload_bytes: u64,
    payload_b3sum_start: Option<String>,
    key: Cow<'a, str>,
    original_id: Option<String>,
    resent: bool,
}

impl ExportRow<'_> {
    /// Escapes the texts of other people for CSV.
    fn without_formulas(mut self) -> Self {
        for topic in [&mut self.topic, &mut self.destination_topic, &mut self.key] {
            *topic = bridge_core::escape::csv_cell(topic).into();
        }
        self
    }
}

impl<'a> From<&'a TrailRecord> for ExportRow<'a> {
    fn from(record: &'a TrailRecord) -> Self {
        let way = &record.message_path;
        let binding = way.binding.as_ref();
        Self {
            received: record.received().to_string(),
            ended: record.ended.to_string(),
            id: record.id.to_string(),
            redriven_from: (record.cause)
                .filter(|_| !record.is_resent || record.cause != record.original)
                .map(|id| id.to_string()),
            session: way.session.as_str(),
            route: binding.map(|key| key.route.as_str()),
            binding: binding.map(|key| key.binding.as_str()),
            topic: way.topic.as_str().into(),
            destination_topic: way.sent_to.as_ref().map_or("", Topic::as_str).into(),
            outcome: record.outcome.to_string(),
            took_microseconds: u64::try_from(record.took.as_micros()).unwrap_or(u64::MAX),
            payload_bytes: record.size,
            payload_b3sum_start: (record.digest != PayloadDigest::default())
                .then(|| record.digest.to_string()),
            key: record.key.as_deref().unwrap_or_default().into(),
            original_id: record
                .original
                .filter(|_| !record.is_emitted())
                .map(|id| id.to_string()),
            resent: record.is_resent,
        }
    }
}

fn export(trail: &dyn TrailStorage, format: ExportFormat) -> anyhow::Result<ExitCode> {
    let mut json = BufWriter::new(io::stdout());
    // RFC 4180 ends lines with CRLF.
    let mut csv = csv::WriterBuilder::new()
        .terminator(csv::Terminator::CRLF)
        .from_writer(io::stdout());
    let mut written = Ok(());
    let damaged = visit(trail, |record| {
        let row = ExportRow::from(&record);
        written = match format {
            ExportFormat::Ndjson => {
                writeln!(json, "{}", output::escape_json(&json!(row).to_string()))
            }
            ExportFormat::Csv => csv
                .serialize(row.without_formulas())
                .map_err(|error| match error.kind() {
                    csv::ErrorKind::Io(cause) => io::Error::new(cause.kind(), error),
                    _ => error.into(),
                }),
        };
        written.is_ok()
    })
    .with_context(|| format!("reading {trail}"))?;
    output::ignore_closed_pipe(
        written
            .and_then(|()| json.flush())
            .and_then(|()| csv.flush()),
    )?;
    if damaged == 0 {
        return Ok(ExitCode::SUCCESS);
    }
    let blocks = format::count(damaged, "block");
    output::fail(&format!(
        "{blocks} of the trail could not be read, and the records in them are left out; `mqtt-bridge trail verify` names them"
    ))
}
