//! A bounded buffer between the threads that log and the output, which may hang or fail.
//!
//! `tracing-appender` has the queue and the thread that writes. This module adds a limit in bytes,
//! and reserves room for audit lines. All lines share one queue, so they keep their order.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use tracing::Metadata;
use tracing_appender::non_blocking::{NonBlocking, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::fmt::MakeWriter;

/// A line is dropped if more than this many bytes would wait.
const LIMIT: usize = 2 << 20;
/// The same for an audit line.
const AUDIT_LIMIT: usize = 2 * LIMIT;
/// A shorter line counts as this many bytes, which limits the number of lines.
const MIN_LINE: usize = 512;

/// The counters of one [`Buffer`].
#[derive(Debug)]
pub(super) struct LogCounters {
    waiting_bytes: AtomicUsize,
    lost_lines: AtomicU64,
}

/// Takes one line with each write. It never blocks and never fails.
#[derive(Debug, Clone)]
pub(super) struct Buffer {
    queue: NonBlocking,
    counters: &'static LogCounters,
    limit: usize,
}

/// Writes the lines that leave the buffer.
struct LogOutput<W>(W, &'static LogCounters);

impl LogCounters {
    pub(super) const fn new() -> Self {
        Self {
            waiting_bytes: AtomicUsize::new(0),
            lost_lines: AtomicU64::new(0),
        }
    }

    /// How many lines found no room, or could not be written.
    pub(super) fn lost_lines(&self) -> u64 {
        self.lost_lines.load(Relaxed)
    }
}

impl Buffer {
    /// Starts the thread that writes to `output`. Dropping the guard waits for the last lines, for
    /// at most a second.
    pub(super) fn start(
        output: impl Write + Send + 'static,
        counters: &'static LogCounters,
    ) -> (Self, WorkerGuard) {
        // One place stays free for the guard's request to stop. Without it, the guard prints an
        // error to standard output, which is often the same hanging pipe.
        let (queue, guard) = NonBlockingBuilder::default()
            .buffered_lines_limit(AUDIT_LIMIT / MIN_LINE + 1)
            .thread_name("log")
            .finish(LogOutput(output, counters));
        (
            Self {
                queue,
                counters,
                limit: LIMIT,
            },
            guard,
        )
    }
}

impl MakeWriter<'_> for Buffer {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        self.clone()
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> Self {
        let mut writer = self.clone();
        if event.target() == "audit" {
            writer.limit = AUDIT_LIMIT;
        }
        writer
    }
}

impl Write for Buffer {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let add = |waiting| Some(waiting + cost(line)).filter(|sum| *sum <= self.limit);
        let waiting = &self.counters.waiting_bytes;
        if waiting.try_update(Relaxed, Relaxed, add).is_ok() {
            return self.queue.write(line);
        }
        self.counters.lost_lines.fetch_add(1, Relaxed);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<W: Write> Write for LogOutput<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let Self(output, counters) = self;
        if output.write_all(line).is_err() {
            counters.lost_lines.fetch_add(1, Relaxed);
        }
        counters.waiting_bytes.fetch_sub(cost(line), Relaxed);
        Ok(line.len())
    }

    /// Standard error has no buffer.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn cost(line: &[u8]) -> usize {
    line.len().max(MIN_LINE)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};

    use super::*;

    #[test]
    fn a_hanging_log_reader_drops_and_counts_lines_and_audit_lines_are_dropped_last() {
        static COUNTERS: LogCounters = LogCounters::new();
        const LINES: u64 = 5_000;
        let (reader, writer) = io::pipe().unwrap();
        let (buffer, _guard) = Buffer::start(writer, &COUNTERS);
        let log = tracing_subscriber::fmt().with_writer(buffer).finish();
        let _log = tracing::subscriber::set_default(log);
        let text = "x".repeat(1_000);
        for _ in 0..LINES {
            tracing::error!(text);
        }
        let lost = COUNTERS.lost_lines();
        assert!(lost > 0, "the buffer has no limit");
        tracing::info!(target: "audit", text, "redriven");
        assert_eq!(COUNTERS.lost_lines(), lost, "the audit line is lost");

        let mut lines = BufReader::new(reader).lines().map(Result::unwrap);
        let written = lines.position(|line| line.contains("redriven")).unwrap();
        assert_eq!(written as u64 + lost, LINES);
        tracing::error!(text, "again");
        assert_eq!(COUNTERS.lost_lines(), lost, "there is no room again");
        assert!(lines.next().unwrap().contains("again"));
    }
}
