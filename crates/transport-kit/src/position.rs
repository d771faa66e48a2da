//! Records how far a source has read, so that it can read on if the server forgets its consumer or group (I37).

use std::time::Duration;

use bridge_core::{Document, StoreError, Stored};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::{SessionSettings, SourceInbox};

/// A changed position is written at most this often, to spare flash.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);
/// How long the store may take. The source does not depend on it.
const STORE_TIMEOUT: Duration = Duration::from_secs(2);

/// One value that a receiver keeps in the [documents](SourceInbox::documents) of the bridge.
///
/// After a kill, the value may be a minute old. So it has to be one from which reading again only
/// causes duplicates.
#[derive(Debug)]
pub struct SavedPosition<T> {
    key: String,
    value: Option<T>,
    is_loaded: bool,
    is_saved: bool,
    /// When the next write is due.
    next_save: Option<Instant>,
    /// Whether the latest call of the store has failed, so that this is logged once.
    has_failed: bool,
}

/// The store has failed, so it is not known whether there is a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnknownPosition;

/// The name of a document has only a checksum of the key.
#[derive(Clone, Serialize, Deserialize)]
struct PositionDocument<T> {
    key: String,
    position: T,
}

impl<T: Clone + PartialEq + Serialize + DeserializeOwned + Send + Sync> SavedPosition<T> {
    /// The position of a session in `place`, for example a group and a stream. Another server has another one.
    pub fn new<O>(session: &SessionSettings<O>, place: &str) -> Self {
        Self {
            key: format!("{} {} {place}", session.id, session.url),
            value: None,
            is_loaded: false,
            is_saved: true,
            next_save: None,
            has_failed: false,
        }
    }

    /// The latest value; `None` if this place was never read.
    ///
    /// # Errors
    /// The store has failed, or its document is not valid. Reading from the beginning then loses nothing.
    pub async fn get(&mut self, inbox: &SourceInbox) -> Result<Option<T>, UnknownPosition> {
        if !self.is_loaded {
            let (store, document) = (inbox.documents(), self.document());
            self.value = match self.call(inbox, document.read(&*store)).await? {
                Stored::Found(found) if found.key == self.key => Some(found.position),
                Stored::Found(_) | Stored::Missing => None,
                Stored::Unreadable => return Err(UnknownPosition),
            };
            self.is_loaded = true;
        }
        Ok(self.value.clone())
    }

    /// Changes the value. It is written at the first call, then once a minute, and when the inbox is closed.
    pub async fn set(&mut self, inbox: &SourceInbox, position: T) {
        self.is_saved &= self.value.as_ref() == Some(&position);
        (self.value, self.is_loaded) = (Some(position.clone()), true);
        let is_due = self.next_save.is_none_or(|at| at <= Instant::now());
        if self.is_saved || !(is_due || inbox.is_closed()) {
            return;
        }
        let (store, document) = (inbox.documents(), self.document());
        let key = self.key.clone();
        let content = PositionDocument { key, position };
        let writing = document.update(&*store, |_| (Some(content.clone()), ()));
        self.is_saved = self.call(inbox, writing).await.is_ok();
        self.next_save = Some(Instant::now() + SAVE_INTERVAL);
    }

    fn document(&self) -> Document<PositionDocument<T>> {
        let checksum = crc32c::crc32c(self.key.as_bytes());
        Document::json("position-", 1).with_suffix(format_args!("{checksum:08x}"))
    }

    async fn call<R>(
        &mut self,
        inbox: &SourceInbox,
        call: impl Future<Output = Result<R, StoreError>>,
    ) -> Result<R, UnknownPosition> {
        let after = STORE_TIMEOUT;
        let result = timeout(after, call).await;
        let result = result.unwrap_or(Err(StoreError::Unanswered { after }));
        if let (Err(error), false) = (&result, self.has_failed) {
            warn!(event = "position_not_recorded", session = %inbox.0.health.settings.name, %error, "the store of the bridge does not keep the position of a source; if the server loses it too, old messages come again");
        }
        self.has_failed = result.is_err();
        result.map_err(|_| UnknownPosition)
    }
}
