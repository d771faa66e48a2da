//! Records the log of the sessions.

use std::cell::RefCell;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, Once};

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber, subscriber};

/// The log lines of this thread.
#[derive(Debug, Clone, Default)]
pub(crate) struct Lines(Arc<Mutex<Vec<Line>>>);

thread_local! {
    static LISTENING: RefCell<Option<Lines>> = const { RefCell::new(None) };
}

impl Lines {
    /// Records the log lines of this thread from now on. Each test has its own thread.
    ///
    /// The whole process has only one subscriber. With one for each thread, `tracing` could ask a
    /// thread without a subscriber whether an event is of interest, and remember the answer.
    pub(crate) fn listen() -> Self {
        static EARS: Once = Once::new();
        EARS.call_once(|| subscriber::set_global_default(LogCapture).unwrap());
        let lines = Self::default();
        LISTENING.set(Some(lines.clone()));
        lines
    }

    pub(crate) fn names(&self) -> Vec<String> {
        let lines = self.0.lock().unwrap();
        lines.iter().map(|line| line.name.clone()).collect()
    }

    /// The levels of all lines with this event name.
    pub(crate) fn levels(&self, name: &str) -> Vec<Level> {
        let lines = self.0.lock().unwrap();
        let named = lines.iter().filter(|line| line.name == name);
        named.map(|line| line.level).collect()
    }

    pub(crate) fn text(&self) -> String {
        let lines = self.0.lock().unwrap();
        lines.iter().map(|line| line.text.as_str()).collect()
    }
}

struct LogCapture;

impl Subscriber for LogCapture {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target().starts_with("bridge_transport")
    }

    fn event(&self, event: &Event<'_>) {
        LISTENING.with_borrow(|listening| {
            if let Some(Lines(lines)) = listening {
                let mut line = Line {
                    level: *event.metadata().level(),
                    name: String::new(),
                    text: String::new(),
                };
                event.record(&mut line);
                lines.lock().unwrap().push(line);
            }
        });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[derive(Debug)]
struct Line {
    level: Level,
    /// The event name.
    name: String,
    /// All fields.
    text: String,
}

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let value = format!("{value:?}");
        if field.name() == "event" {
            value.trim_matches('"').clone_into(&mut self.name);
        }
        self.text.push_str(&value);
        self.text.push(' ');
    }
}
