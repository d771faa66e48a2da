//! Remembers across restarts which filters the brokers keep for a session.
//!
//! A broker that keeps a session also keeps its subscriptions, including those of an earlier
//! configuration, and offers no way to list them. So the reader saves each filter before it
//! subscribes, and removes it when the broker has ended the subscription: the file contains at
//! least the filters that a broker may have.
//!
//! Each filter has an audience: the receivers of its messages, as in
//! [`DesiredSubscriptions::audiences`](crate::DesiredSubscriptions::audiences).
//!
//! ```text
//!   magic \0 { client id \0 broker \0 { filter \0 audience \0 } \0 } end \0
//! ```
//!
//! While the bridge is stopped, one more entry has the note of [`restart`](super::restart).
//!
//! No MQTT string contains NUL, so nothing has to be escaped. A file without its end is damaged,
//! and ignored.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use tracing::warn;

const MAGIC: &str = "bridge-filters-2";
/// An older format without audiences.
const MAGIC_1: &str = "bridge-filters-1";
const END: &str = "end";

/// Filters with their audiences.
pub(super) type FilterAudiences = BTreeMap<String, String>;
/// Filters by client id and broker.
type FiltersByBroker = BTreeMap<(String, String), FilterAudiences>;

/// The known filters of one session, and the file that contains them.
#[derive(Debug, Default)]
pub(super) struct KnownFilters {
    /// The file; without it, the filters are forgotten when the process ends.
    path: Option<PathBuf>,
    by_broker: FiltersByBroker,
    /// A failed write has been logged.
    logged_failure: bool,
}

impl KnownFilters {
    /// Reads the filters from the file. A missing file means no filters; so does an unreadable one,
    /// which is also logged.
    pub(super) async fn open(path: Option<PathBuf>) -> Self {
        let Some(path) = path else {
            return Self::default();
        };
        let read = path.clone();
        let reading = tokio::task::spawn_blocking(move || read_file(&read));
        let by_broker = match reading.await.map_err(io::Error::other).flatten() {
            Ok(by_broker) => by_broker,
            Err(error) => {
                lost(&path, &error);
                FiltersByBroker::new()
            }
        };
        Self {
            path: Some(path),
            by_broker,
            logged_failure: false,
        }
    }

    /// The filters that the broker may keep for this client.
    pub(super) fn at(&self, client_id: &str, broker: &str) -> FilterAudiences {
        let key = (client_id.to_owned(), broker.to_owned());
        self.by_broker.get(&key).cloned().unwrap_or_default()
    }

    /// Saves the filters that the broker may keep for this client from now on. Returns when they
    /// are on disk.
    ///
    /// If the file cannot be written, the filters are kept in memory, and the error is logged once:
    /// a full disk must not prevent a subscription.
    pub(super) async fn save(&mut self, client_id: &str, broker: &str, filters: FilterAudiences) {
        if self.at(client_id, broker) == filters {
            return;
        }
        let key = (client_id.to_owned(), broker.to_owned());
        if filters.is_empty() {
            self.by_broker.remove(&key);
        } else {
            self.by_broker.insert(key, filters);
        }
        let Some(path) = self.path.clone() else {
            return;
        };
        let bytes = encode(&self.by_broker);
        let writing = tokio::task::spawn_blocking(move || write(&path, &bytes));
        let written = writing.await.map_err(io::Error::other).flatten();
        if let Err(error) = written
            && !std::mem::replace(&mut self.logged_failure, true)
        {
            warn!(
                event = "filters_not_remembered",
                file = self.path.as_ref().map(|path| path.display().to_string()),
                error = %error,
                "cannot save the list of subscribed filters: if a filter is removed from the \
                 configuration while the bridge is stopped, the broker may keep its subscription"
            );
        }
    }
}

fn lost(path: &Path, error: &io::Error) {
    warn!(
        event = "filters_forgotten",
        file = %path.display(),
        error = %error,
        "cannot read the list of subscribed filters: the broker may keep subscriptions of an \
         earlier configuration"
    );
}

fn read_file(path: &Path) -> io::Result<FiltersByBroker> {
    match fs::read(path) {
        Ok(bytes) => decode(&bytes)
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the file is damaged")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(FiltersByBroker::new()),
        Err(error) => Err(error),
    }
}

/// Replaces the file atomically, also in a crash.
pub(super) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let folder = path.parent().unwrap_or_else(|| Path::new("."));
    // Filters may reveal confidential facts about a plant, so other users may not read them.
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true).mode(0o750).create(folder)?;
    let mut new = path.as_os_str().to_owned();
    new.push(".new");
    let mut options = File::options();
    options.write(true).create(true).truncate(true).mode(0o640);
    let mut file = options.open(&new)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(folder)?.sync_all()
}

fn encode(by_broker: &FiltersByBroker) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut put = |text: &str| {
        bytes.extend_from_slice(text.as_bytes());
        bytes.push(0);
    };
    put(MAGIC);
    for ((client_id, broker), filters) in by_broker {
        put(client_id);
        put(broker);
        for (filter, audience) in filters {
            put(filter);
            put(audience);
        }
        // No filter is empty, so an empty text marks the end.
        put("");
    }
    put(END);
    bytes
}

fn decode(bytes: &[u8]) -> Option<FiltersByBroker> {
    let text = std::str::from_utf8(bytes).ok()?.strip_suffix('\0')?;
    let mut texts = text.split('\0').map(str::to_owned).peekable();
    let has_audiences = match texts.next()?.as_str() {
        MAGIC => true,
        MAGIC_1 => false,
        _ => return None,
    };
    let mut by_broker = FiltersByBroker::new();
    loop {
        let first = texts.next()?;
        if texts.peek().is_none() {
            return (first == END).then_some(by_broker);
        }
        let key = (first, texts.next()?);
        let mut filters = FilterAudiences::new();
        loop {
            let filter = texts.next()?;
            if filter.is_empty() {
                break;
            }
            let audience = if has_audiences {
                texts.next()?
            } else {
                String::new()
            };
            filters.insert(filter, audience);
        }
        by_broker.insert(key, filters);
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    fn filters(filters: &[&str]) -> FilterAudiences {
        let filters = filters.iter();
        filters
            .map(|&filter| (filter.to_owned(), format!("of {filter}")))
            .collect()
    }

    fn file() -> (PathBuf, TempDir) {
        let folder = tempfile::tempdir().unwrap();
        (folder.path().join("sessions").join("plant.filters"), folder)
    }

    #[tokio::test]
    async fn saved_filters_are_there_after_a_restart() {
        let (path, _folder) = file();
        let mut held = KnownFilters::open(Some(path.clone())).await;
        held.save("r", "mqtt://a", filters(&["b\n/c", "a/#", "a/#"]))
            .await;
        held.save("", "mqtt://b", filters(&["$share/g/ü"])).await;
        held.save("gone", "mqtt://b", filters(&["x"])).await;
        held.save("gone", "mqtt://b", filters(&[])).await;

        let held = KnownFilters::open(Some(path)).await;
        assert_eq!(held.at("r", "mqtt://a"), filters(&["a/#", "b\n/c"]));
        assert_eq!(held.at("", "mqtt://b"), filters(&["$share/g/ü"]));
        assert_eq!(held.at("r", "mqtt://b"), filters(&[]));
        assert_eq!(held.by_broker.len(), 2);
    }

    #[test]
    fn i25_a_file_that_is_cut_or_changed_is_none_and_no_panic() {
        let mut by_broker = FiltersByBroker::new();
        for broker in ["a", "b"] {
            by_broker.insert(("r".to_owned(), broker.to_owned()), filters(&["x", "end"]));
        }
        let bytes = encode(&by_broker);
        assert_eq!(decode(&bytes), Some(by_broker));
        for length in 0..bytes.len() {
            assert_eq!(decode(&bytes[..length]), None, "cut at {length}");
        }
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 0x80;
            assert_eq!(decode(&changed), None, "changed at {at}");
        }
    }

    #[test]
    fn a_file_in_the_format_without_audiences_is_read() {
        let by_broker = decode(b"bridge-filters-1\0r\0a\0x\0y\0\0end\0").unwrap();
        let filters = &by_broker[&("r".to_owned(), "a".to_owned())];
        assert_eq!(filters.keys().collect::<Vec<_>>(), ["x", "y"]);
        assert!(filters.values().all(String::is_empty));
    }

    #[tokio::test]
    async fn a_damaged_file_is_ignored_and_replaced() {
        let (path, _folder) = file();
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, b"garbage").unwrap();
        let mut held = KnownFilters::open(Some(path.clone())).await;
        assert_eq!(held.at("r", "a"), filters(&[]));
        held.save("r", "a", filters(&["x"])).await;
        assert_eq!(
            KnownFilters::open(Some(path)).await.at("r", "a"),
            filters(&["x"])
        );
    }

    #[tokio::test]
    async fn filters_that_cannot_be_written_stay_in_memory() {
        let (path, _folder) = file();
        fs::create_dir_all(path.parent().unwrap().parent().unwrap()).unwrap();
        // A file where the folder should be.
        fs::write(path.parent().unwrap(), b"").unwrap();
        let mut held = KnownFilters::open(Some(path)).await;
        held.save("r", "a", filters(&["x"])).await;
        assert_eq!(held.at("r", "a"), filters(&["x"]));
    }
}
