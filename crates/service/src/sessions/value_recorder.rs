//! Records the retained messages of two-way routes while another bridge keeps the brokers equal.
//!
//! The first start then knows at which broker a value has changed since, as after a restart. For
//! the design see `docs/dev/design-mqtt.md#two-way-routes`.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Name, Source as _, SourceState, SystemClock};
use bridge_transport::{MqttReader, SessionConfig, SessionKind};
use futures_util::future::{join_all, select_all};
use tokio::time::{sleep, timeout};

use crate::Config;
use crate::sessions::wanted;

/// How long a broker has to accept the connection and the subscriptions, and to send its values.
const READY_TIMEOUT: Duration = Duration::from_secs(30);
/// How often the record is written, if it has changed.
const SAVE_INTERVAL: Duration = Duration::from_secs(10);

/// Why [`record_values`] has failed.
#[derive(Debug, thiserror::Error)]
pub enum RecordValuesError {
    /// No session would use a record.
    #[error(
        "there is nothing to record: no route goes in both directions, or its sessions are exclusive"
    )]
    NoTwoWayRoute,
    /// A session is not connected, or the broker has not granted its subscriptions.
    #[error(
        "the session `{0}` cannot connect or subscribe; run `mqtt-bridge check --connect`; if that passes, the broker refuses the client id that ends in `-record`"
    )]
    NotSubscribed(Name),
    /// The record cannot be written.
    #[error("cannot write {}; run this command as the user of the bridge", .0.display())]
    NotSaved(PathBuf, #[source] io::Error),
}

/// Reads the two-way topics with other client ids, and publishes nothing. Calls `on_ready` when the
/// values have arrived. Records until a session loses its connection, and returns its name.
///
/// # Errors
/// See [`RecordValuesError`].
pub async fn record_values(
    config: &Config,
    on_ready: impl FnOnce(),
) -> Result<Name, RecordValuesError> {
    let names = config.sessions.keys();
    let readers: Vec<_> = names
        .filter_map(|name| Some((name, start_reader(config, name)?)))
        .collect();
    if readers.is_empty() {
        return Err(RecordValuesError::NoTwoWayRoute);
    }
    // A reader records the values that have settled.
    let settling = join_all(readers.iter().map(async |(_, reader)| {
        while let Some(delivery) = reader.next().await {
            delivery.acknowledge.settled();
        }
    }));
    let watching = async {
        let result = watch(config, &readers, on_ready).await;
        join_all(readers.iter().map(|(_, reader)| reader.close())).await;
        result
    };
    let ended = tokio::join!(settling, watching).1?;
    save(config, &readers).map(|()| ended)
}

/// Writes the files that have changed. The first start adds them to the records of the store.
fn save(config: &Config, readers: &[(&Name, MqttReader)]) -> Result<(), RecordValuesError> {
    for (name, reader) in readers {
        let session = config.sessions.get(*name);
        let session = session.and_then(|it| it.downcast_ref::<SessionConfig>());
        if let Some(path) = session.and_then(|it| it.values_file.as_ref()) {
            replace(path, &reader.values_file())
                .map_err(|error| RecordValuesError::NotSaved(path.clone(), error))?;
        }
    }
    Ok(())
}

fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    if std::fs::read(path).is_ok_and(|it| it == content) {
        return Ok(());
    }
    path.parent().map_or(Ok(()), bridge_files::create_folder)?;
    bridge_files::replace(path, content)
}

fn start_reader(config: &Config, name: &Name) -> Option<MqttReader> {
    let session = config.sessions.get(name)?.downcast_ref::<SessionConfig>()?;
    let mut wanted = wanted(config, name);
    let all = std::mem::take(&mut wanted.subscriptions).into_iter();
    wanted.subscriptions = all.filter(|asked| wanted.is_two_way(asked)).collect();
    let session = SessionConfig {
        client_id: format!("{}-record", session.client_id),
        kind: SessionKind::Ephemeral,
        status: None,
        values_file: None,
        ..session.clone()
    };
    (!wanted.subscriptions.is_empty() && !config.is_exclusive(name))
        .then(|| MqttReader::start(session, wanted, Arc::new(SystemClock::new())))
}

/// `readers` is not empty.
async fn watch(
    config: &Config,
    readers: &[(&Name, MqttReader)],
    on_ready: impl FnOnce(),
) -> Result<Name, RecordValuesError> {
    for (name, reader) in readers {
        let ready = timeout(READY_TIMEOUT, reader.backlog_settled()).await;
        if ready.is_err() || reader.state() != SourceState::Subscribed {
            return Err(RecordValuesError::NotSubscribed((*name).clone()));
        }
    }
    save(config, readers)?;
    on_ready();
    let ends = readers.iter().map(|(name, reader)| {
        Box::pin(async move {
            reader.state_changed(SourceState::Subscribed).await;
            (*name).clone()
        })
    });
    let mut first_end = select_all(ends);
    loop {
        tokio::select! {
            (name, ..) = &mut first_end => return Ok(name),
            () = sleep(SAVE_INTERVAL) => save(config, readers)?,
        }
    }
}
