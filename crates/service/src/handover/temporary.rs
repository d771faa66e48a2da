//! An ephemeral session that connects again with the same client id would miss the messages in
//! between. So a temporary client with another client id subscribes first, and hands the topics back.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, Permit, SourceState};
use bridge_transport_kit::{SessionReader, SessionState, SessionUse, Side, SkippedBy};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::record::SourceRecord;
use super::source::READING;
use crate::config::Config;
use crate::sessions::{self, Sessions};

/// How long a reload waits until the temporary client has subscribed.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long it waits for the first message of this client.
const MESSAGE_TIMEOUT: Duration = Duration::from_millis(200);
/// The time between two looks at the client.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The client id of the temporary client for a session.
pub(super) fn client_id(record: &SourceRecord) -> String {
    format!("{}-reload", record.client_id)
}

/// Starts the temporary client for the session of `record`, if the session needs one and can have one.
/// `next` is its record in the configuration `new`. The client of an exclusive session needs the
/// `permit` of the lease too (I18).
pub(super) async fn start(
    (record, next): (&SourceRecord, &SourceRecord),
    (old, new): (&Config, &Config),
    sessions: &Sessions,
    clock: &Arc<dyn Clock>,
    permit: Option<Arc<dyn Permit>>,
    is_client_id_free: bool,
) -> Option<Arc<dyn SessionReader>> {
    let (name, client_id) = (&record.session, client_id(record));
    let (session, closing) = (
        new.sessions.get(&next.session)?,
        sessions.readers.get(name)?,
    );
    let mut wanted = sessions::wanted(old.routes.iter(), name);
    if record.expiry.is_some()
        || sessions::keeps(old, new, name, Side::Reader)
        || closing.state() == SourceState::Down
        // Such a broker may allow only one client id.
        || !session.info(READING).limits.is_empty()
        // The temporary client would receive what the session publishes.
        || wanted.subscriptions.iter().any(|asked| asked.no_local)
    {
        return None;
    }
    let session = session.with_client_id(name, &client_id, None)?;
    let failed = |why: &str| {
        warn!(
            event = "temporary_client_failed",
            session = %name,
            client_id,
            why,
            "this ephemeral session may miss the messages that are published while it connects again"
        );
    };
    if !is_client_id_free {
        failed("the temporary client of the last reload is still connected");
        return None;
    }
    let (filters, shares) = (wanted.filters().into_iter(), wanted.shares());
    wanted.skipped = filters.map(|filter| (filter, SkippedBy::All)).collect();
    wanted.always_replayed.clear();
    let usage = SessionUse {
        roles: READING,
        wanted,
    };
    let reader = session.start_reader(&usage, clock.clone(), permit, SessionState::default())?;
    let has_result = || reader.is_answered() || reader.stats().connect_failures > 0;
    if !(until(has_result, SUBSCRIBE_TIMEOUT).await && reader.is_answered()) {
        failed("the broker does not accept a second client id");
        return None;
    }
    // The members of a shared subscription get different messages.
    if reader.refused().len() > closing.refused().len()
        || (!shares && misses_messages(&*reader, &**closing).await)
    {
        failed("the access rules of the broker do not let the second client id read the topics");
    }
    Some(reader)
}

/// Whether `reader` receives nothing although `other` does. Mosquitto grants a subscription that its
/// access rules forbid, and then leaves the messages out.
async fn misses_messages(reader: &dyn SessionReader, other: &dyn SessionReader) -> bool {
    let receives = || until(|| reader.stats().received > 0, MESSAGE_TIMEOUT / 2);
    // The first message may have been published before the subscription.
    let expected = other.stats().received + 2;
    !receives().await && other.stats().received >= expected && !receives().await
}

/// Returns whether `is_true` has become true within `timeout`.
async fn until(is_true: impl Fn() -> bool, timeout: Duration) -> bool {
    let deadline = Instant::now() + timeout;
    while !is_true() {
        if Instant::now() >= deadline {
            return false;
        }
        sleep(POLL_INTERVAL).await;
    }
    true
}
