//! Records the retained messages of two-way routes while another bridge keeps the brokers equal.
//!
//! The first start then knows at which broker a value has changed since, as after a restart (decision 55).

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Name, Source as _, SourceState, SystemClock};
use bridge_transport::{MqttReader, SessionConfig, SessionKind};
use futures_util::future::{join_all, select_all};
use tokio::time::timeout;

use crate::Config;
use crate::sessions::wanted;

/// How long a broker has to accept the connection and the subscriptions, and to send its values.
const READY_TIMEOUT: Duration = Duration::from_secs(30);

/// Why [`record_values`] has not begun.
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
    // A reader saves the values that have settled.
    let settling = join_all(readers.iter().map(async |(_, reader)| {
        while let Some(delivery) = reader.next().await {
            delivery.acknowledge.settled();
        }
    }));
    let watching = async {
        let result = watch(&readers, on_ready).await;
        join_all(readers.iter().map(|(_, reader)| reader.close())).await;
        result
    };
    tokio::join!(settling, watching).1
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
        ..session.clone()
    };
    (!wanted.subscriptions.is_empty() && !config.is_exclusive(name))
        .then(|| MqttReader::start(session, wanted, Arc::new(SystemClock::new())))
}

/// `readers` is not empty.
async fn watch(
    readers: &[(&Name, MqttReader)],
    on_ready: impl FnOnce(),
) -> Result<Name, RecordValuesError> {
    for (name, reader) in readers {
        let ready = timeout(READY_TIMEOUT, reader.backlog_settled()).await;
        if ready.is_err() || reader.state() != SourceState::Subscribed {
            return Err(RecordValuesError::NotSubscribed((*name).clone()));
        }
    }
    on_ready();
    let ends = readers.iter().map(|(name, reader)| {
        Box::pin(async move {
            reader.state_changed(SourceState::Subscribed).await;
            (*name).clone()
        })
    });
    Ok(select_all(ends).await.0)
}
