//! The log: text for people, or JSON for programs.

mod buffer;
mod fields;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, IsTerminal as _};

use bridge_core::secrets::quote;
use bridge_core::{Clock as _, SystemClock};
use clap::ValueEnum;
use tracing_appender::non_blocking::WorkerGuard;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::fmt::{self, format::Writer, time::FormatTime, writer::BoxMakeWriter};
use tracing_subscriber::util::SubscriberInitExt as _;

use self::buffer::{Buffer, LogCounters};
use self::fields::{EscapedJson, TextFields};

/// The format of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Text for people: time, level, message and fields.
    Text,
    /// One JSON object on each line.
    Json,
}

/// The log level, or a filter such as `info,bridge_transport=debug`.
#[derive(Debug, Clone)]
pub(crate) struct LogFilter(EnvFilter);

impl std::str::FromStr for LogFilter {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Self, ParseError> {
        EnvFilter::builder().parse(text).map(Self)
    }
}

impl LogFilter {
    /// Adds the audit log, which no filter may switch off. Silences the client libraries: they log
    /// each failure, and the bridge reports these failures itself, once.
    fn with_audit(self) -> Result<EnvFilter, ParseError> {
        let mut filter = self.0;
        for library in ["async_nats", "kube_client", "lapin", "object_store"] {
            filter = filter.add_directive(format!("{library}=off").parse()?);
        }
        Ok(filter.add_directive("audit=info".parse()?))
    }
}

/// Writes times in RFC 3339, in UTC, with milliseconds.
struct Milliseconds;

impl FormatTime for Milliseconds {
    fn format_time(&self, writer: &mut Writer<'_>) -> std::fmt::Result {
        write!(writer, "{}", SystemClock::new().wall())
    }
}

/// Changes the log filter while the bridge runs.
pub(crate) type SetFilter = Box<dyn Fn(LogFilter) -> anyhow::Result<()> + Send + Sync>;

/// The log of this process, for the service.
pub(crate) struct ProcessLog {
    /// Changes the log level. `None` when the command line sets it.
    pub(crate) set_filter: Option<SetFilter>,
}

impl std::fmt::Debug for ProcessLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ProcessLog")
    }
}

impl bridge_service::Log for ProcessLog {
    fn lost_lines(&self) -> u64 {
        lost_lines()
    }

    fn set_level(&self, level: bridge_service::LogLevel) {
        let Some(set) = &self.set_filter else { return };
        let filter = level.as_str().parse().map_err(anyhow::Error::from);
        if let Err(failure) = filter.and_then(set) {
            tracing::error!(event = "log_level_not_set", error = %failure);
        }
    }
}

static COUNTERS: LogCounters = LogCounters::new();

/// How many lines of the service's log found no room in its buffer, or could not be written.
pub(crate) fn lost_lines() -> u64 {
    COUNTERS.lost_lines()
}

/// Starts the log of the service on standard error. Logging never waits for the output.
///
/// Returns the function that changes the filter later, and a guard. Dropping the guard ends the
/// log, and waits at most a second for its last lines.
pub(crate) fn start(
    format: LogFormat,
    filter: LogFilter,
) -> anyhow::Result<(SetFilter, WorkerGuard)> {
    let (buffer, guard) = Buffer::start(io::stderr(), &COUNTERS);
    let set_filter = install(format, filter, BoxMakeWriter::new(buffer))?;
    // The default hook writes to standard error itself, and would hang with it.
    std::panic::set_hook(Box::new(|panic| {
        let backtrace = Backtrace::capture();
        let is_captured = backtrace.status() == BacktraceStatus::Captured;
        // A formatted message may contain a part of a payload, for example of a text that was cut.
        let message = match panic.payload().downcast_ref::<&str>() {
            Some(literal) => (*literal).to_owned(),
            None => quote(panic.payload_as_str().unwrap_or_default()),
        };
        let place = panic.location().map_or_default(ToString::to_string);
        tracing::error!(
            event = "panicked",
            thread = std::thread::current().name(),
            backtrace = is_captured.then(|| backtrace.to_string()),
            "panicked at {place}: {message}; this is a defect of the bridge, please report it"
        );
    }));
    Ok((set_filter, guard))
}

/// Starts the log of a command on standard error, because standard output is for answers. It has
/// no buffer, so its lines keep their place among the questions and errors of the command.
pub(crate) fn start_unbuffered(filter: LogFilter) -> anyhow::Result<()> {
    install(LogFormat::Text, filter, BoxMakeWriter::new(io::stderr)).map(drop)
}

fn install(
    format: LogFormat,
    filter: LogFilter,
    writer: BoxMakeWriter,
) -> anyhow::Result<SetFilter> {
    let builder = fmt::fmt()
        .with_env_filter(filter.with_audit()?)
        .with_timer(Milliseconds)
        // Otherwise a failed write is reported with `eprintln!`, which then panics.
        .log_internal_errors(false)
        .with_writer(writer);
    let (started, set): (_, SetFilter) = match format {
        LogFormat::Text => {
            let builder = builder
                .with_ansi(io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none())
                .with_target(false)
                .fmt_fields(TextFields)
                .with_filter_reloading();
            let handle = builder.reload_handle();
            let set = move |filter: LogFilter| Ok(handle.reload(filter.with_audit()?)?);
            (builder.finish().try_init(), Box::new(set))
        }
        LogFormat::Json => {
            let builder = builder
                .json()
                .flatten_event(true)
                .with_current_span(false)
                .with_span_list(false)
                .map_event_format(EscapedJson)
                .with_filter_reloading();
            let handle = builder.reload_handle();
            let set = move |filter: LogFilter| Ok(handle.reload(filter.with_audit()?)?);
            (builder.finish().try_init(), Box::new(set))
        }
    };
    started.map_err(|error| anyhow::anyhow!("cannot start the log: {error}"))?;
    Ok(set)
}
