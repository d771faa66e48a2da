//! `mqtt-bridge trail`: checks that nobody has changed the trail, and exports it.

use std::fmt::Write as _;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_service::TRAIL;
use bridge_trail::{Record, Verified, verify, visit};
use clap::{Subcommand, ValueEnum};
use serde_json::{Value, json};

use super::{EXIT_BAD, Folder, Where};
use crate::cli;
use crate::running;
use crate::show;

const VERIFY_HELP: &str = "Exit status: 0 if nothing was changed or removed, 1 if something was, 2 \
if the command line is wrong, 3 if the folder could not be read.";
const EXPORT_HELP: &str = "Exit status: 0 if all records were written, 1 if a part of the trail is \
damaged and was left out, 2 if the command line is wrong, 3 if the folder could not be read.";

/// The commands of `mqtt-bridge trail`.
#[derive(Debug, Subcommand)]
pub(crate) enum TrailCommand {
    /// Check that no record was changed or removed since it was written
    #[command(after_help = VERIFY_HELP)]
    Verify {
        #[command(flatten)]
        place: Where,
        /// Also check that the trail still has the block with this digest, which an earlier check
        /// has printed
        #[arg(long, value_name = "DIGEST", value_parser = digest)]
        contains: Option<String>,
    },
    /// Write all records to standard output, the oldest first
    #[command(after_help = EXPORT_HELP)]
    Export {
        #[command(flatten)]
        place: Folder,
        /// The format of the records
        #[arg(long, value_enum, default_value = "ndjson")]
        format: Format,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// One JSON object on each line
    Ndjson,
    /// Comma-separated values with a header
    Csv,
}

fn digest(text: &str) -> Result<String, String> {
    let is_one = text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let text = is_one.then(|| text.to_ascii_lowercase());
    text.ok_or_else(|| {
        "a digest has 64 hexadecimal digits: use one that an earlier check has printed".to_owned()
    })
}

/// Runs the command.
pub(crate) fn run(command: TrailCommand) -> anyhow::Result<ExitCode> {
    let folder = match &command {
        TrailCommand::Verify { place, .. } => place.folder.path(),
        TrailCommand::Export { place, .. } => place.path(),
    };
    let trail = match folder {
        Ok(folder) => folder.join(TRAIL),
        Err(errors) => return running::not_asked(&errors.into()),
    };
    let done = match command {
        TrailCommand::Verify { place, contains } => check(&trail, contains.as_deref(), place.json),
        TrailCommand::Export { format, .. } => export(&trail, format),
    };
    done.or_else(|error| running::not_asked(&error))
}

fn check(trail: &Path, asked: Option<&str>, json: bool) -> anyhow::Result<ExitCode> {
    let verified = verify(trail, asked).with_context(|| format!("reading {}", trail.display()))?;
    let found = asked.map(|_| verified.has_asked);
    if json {
        cli::print(&show::json(&to_json(&verified, found)))?;
    } else {
        cli::print(&render(&verified, found))?;
    }
    Ok(if verified.problems.is_empty() && found != Some(false) {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(EXIT_BAD)
    })
}

fn render(verified: &Verified, found: Option<bool>) -> String {
    let mut out = String::new();
    for problem in &verified.problems {
        // Writing into a String cannot fail.
        let _ = writeln!(out, "{problem}");
    }
    let records = show::count(verified.records, "record");
    let span = verified
        .span
        .map_or_else(String::new, |(from, to)| format!(" from {from} to {to}"));
    let _ = writeln!(out, "{records}{span}");
    if verified.lost > 0 {
        let lost = show::count(verified.lost, "record");
        let _ = writeln!(
            out,
            "{lost} are missing, because the bridge could not write them"
        );
    }
    if verified.unfinished > 0 {
        let size = show::size(verified.unfinished);
        let _ = writeln!(
            out,
            "{size} of unfinished blocks are left out: a kill or a power failure leaves at most one, with about one second of records"
        );
    }
    out.push_str(match found {
        Some(true) => "the block with that digest is in the trail\n",
        Some(false) => "the block with that digest is not in the trail: it was changed, removed, or deleted because of its age\n",
        None => "",
    });
    if verified.problems.is_empty() && found != Some(false) && verified.records > 0 {
        let _ = writeln!(
            out,
            "nothing between the first record and the last was changed or removed; to check later that the last ones are \
             still there, keep this digest in another place, and use it with --contains:\n{}",
            verified.chain
        );
    }
    out
}

fn to_json(verified: &Verified, found: Option<bool>) -> Value {
    let problems: Vec<_> = verified.problems.iter().map(ToString::to_string).collect();
    json!({
        "records": verified.records,
        "lost": verified.lost,
        "unfinished_bytes": verified.unfinished,
        "from": verified.span.map(|(from, _)| from.to_string()),
        "to": verified.span.map(|(_, to)| to.to_string()),
        "digest": verified.chain.to_string(),
        "contains": found,
        "problems": problems,
    })
}

/// The columns of a record: their names and values.
fn columns(record: &Record) -> [(&'static str, Value); 13] {
    let way = &record.way;
    [
        ("received", record.received().to_string().into()),
        ("ended", record.ended.to_string().into()),
        ("id", record.id.to_string().into()),
        (
            "redriven_from",
            record.cause.map(|id| id.to_string()).into(),
        ),
        ("session", way.session.as_str().into()),
        ("route", way.binding.route.as_str().into()),
        ("binding", way.binding.binding.as_str().into()),
        ("topic", way.topic.as_str().into()),
        ("destination_topic", way.sent_to.as_str().into()),
        ("outcome", record.outcome.to_string().into()),
        (
            "took_microseconds",
            u64::try_from(record.took.as_micros())
                .unwrap_or(u64::MAX)
                .into(),
        ),
        ("payload_bytes", record.size.into()),
        ("payload_b3sum_start", record.digest.to_string().into()),
    ]
}

fn export(trail: &Path, format: Format) -> anyhow::Result<ExitCode> {
    let mut out = BufWriter::new(std::io::stdout().lock());
    let mut written = Ok(());
    let mut headed = false;
    let damaged = visit(trail, |record| {
        let columns = columns(&record);
        let (line, end) = match format {
            Format::Ndjson => {
                let columns = columns.map(|(name, value)| (name.to_owned(), value));
                let line = Value::Object(columns.into_iter().collect()).to_string();
                (line, "\n")
            }
            Format::Csv => {
                let names = columns.each_ref().map(|(name, _)| *name).join(",");
                let values = columns.map(|(_, value)| csv(&value)).join(",");
                let line = if std::mem::replace(&mut headed, true) {
                    values
                } else {
                    names + "\r\n" + &values
                };
                (line, "\r\n")
            }
        };
        written = write!(out, "{line}{end}");
        written.is_ok()
    })
    .with_context(|| format!("reading {}", trail.display()))?;
    let done = cli::written(written.and_then(|()| out.flush()))?;
    if damaged == 0 {
        return Ok(done);
    }
    let blocks = show::count(damaged, "block");
    running::not_done(&format!(
        "{blocks} of the trail could not be read, and the records in them are left out; `mqtt-bridge trail verify` names them"
    ))
}

/// A value in the CSV format of RFC 4180.
fn csv(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) if text.contains([',', '"', '\r', '\n']) => {
            format!("\"{}\"", text.replace('"', "\"\""))
        }
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
