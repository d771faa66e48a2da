//! Finds out where the bridge keeps the messages that it has not delivered.

use std::collections::{BTreeMap, HashMap};
use std::path::Path;

use bridge_core::{Reason, StoredEntry, View};
use bridge_queue::JournalSnapshot;

/// Where a message is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Queued,
    Deferred(Reason),
    DeadLetter(Reason),
    /// The destination has acknowledged the message, so the bridge does not have it any more.
    Acknowledged,
}

/// The places of the messages that are in the data folder of a bridge, by number.
pub(crate) struct Places(HashMap<usize, Place>);

impl Places {
    /// Reads the data folder, also while the bridge runs.
    pub(crate) fn of(folder: &Path) -> Self {
        let mut snapshot = JournalSnapshot::of(folder).unwrap();
        let mut places = HashMap::new();
        for binding in snapshot.bindings() {
            for view in [View::Queue, View::Deferred, View::DeadLetters] {
                snapshot.visit(&binding, view, |_, entry| {
                    // A message that the bridge moves while this reads is found in a later view.
                    places.extend(entry.map(|entry| placed(&entry)));
                });
            }
        }
        Self(places)
    }

    pub(crate) fn place(&self, number: usize) -> Place {
        self.0.get(&number).copied().unwrap_or(Place::Acknowledged)
    }

    /// How many of these messages are in which place, as `3 queued, 4 deferred (not_authorized)`.
    pub(crate) fn count(&self, numbers: impl IntoIterator<Item = usize>) -> String {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for number in numbers {
            *counts.entry(self.place(number).to_string()).or_default() += 1;
        }
        let counts = counts
            .iter()
            .map(|(place, count)| format!("{count} {place}"));
        let counts: Vec<_> = counts.collect();
        if counts.is_empty() {
            "none".to_owned()
        } else {
            counts.join(", ")
        }
    }
}

fn placed(entry: &StoredEntry) -> (usize, Place) {
    let stored = entry.message.as_ref().expect("the message is readable");
    let payload = str::from_utf8(&stored.message.payload).unwrap();
    let place = match (&entry.deferred, &entry.dead_letter) {
        (Some(info), _) => Place::Deferred(info.reason),
        (None, Some(info)) => Place::DeadLetter(info.reason),
        (None, None) => Place::Queued,
    };
    (payload.parse().unwrap(), place)
}

impl Place {
    /// Whether the bridge has noticed that the message is refused.
    pub(crate) fn is_found_out(self) -> bool {
        match self {
            Self::Queued | Self::Acknowledged => false,
            Self::Deferred(reason) | Self::DeadLetter(reason) => {
                ["not_authorized", "suspected_refusal"].contains(&&*reason.as_str())
            }
        }
    }
}

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Queued => f.write_str("queued"),
            Self::Deferred(reason) => write!(f, "deferred ({reason})"),
            Self::DeadLetter(reason) => write!(f, "dead letters ({reason})"),
            Self::Acknowledged => f.write_str("acknowledged"),
        }
    }
}
