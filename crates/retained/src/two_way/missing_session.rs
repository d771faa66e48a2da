//! Records that a broker of a two-way route has had no session for the bridge, and so may have lost its data.
//!
//! The broker says so only once, in a CONNACK. If that packet or the process is lost, the next CONNACK shows a session.
//! So each CONNECT counts as a missing session, from before it is sent until its answer says otherwise.

use std::sync::Arc;

use bridge_core::{RetainedKey, RetainedRecords, Timestamp};

/// The missing sessions of one broker.
#[derive(Debug, Clone)]
pub struct MissingSessions {
    records: Arc<RetainedRecords>,
    connecting: RetainedKey,
    latest: RetainedKey,
}

impl MissingSessions {
    /// `session` is that of [`RetainedKey::session`].
    pub fn new(records: Arc<RetainedRecords>, session: u32) -> Self {
        let session = RetainedKey::session_digest(&format!("?{session}"));
        Self {
            records,
            connecting: RetainedKey { session, topic: 0 },
            latest: RetainedKey { session, topic: 1 },
        }
    }

    /// A number that changes with each missing session.
    pub fn latest(&self) -> u64 {
        self.records.mark(self.latest)
    }

    /// The session is about to connect. Returns whether the records have changed, and should be saved first.
    pub fn connecting(&self, now: Timestamp) -> bool {
        self.records.set_mark(self.connecting, 1, now)
    }

    /// The broker has answered, and may have had the session.
    pub fn connected(&self, has_session: bool, now: Timestamp) {
        if !has_session {
            self.add(now);
        }
        self.records.set_mark(self.connecting, 0, now);
    }

    /// A CONNECT may have reached the broker without an answer, also in an earlier process.
    pub fn unanswered(&self, now: Timestamp) {
        if self.records.mark(self.connecting) != 0 {
            self.add(now);
        }
    }

    fn add(&self, now: Timestamp) {
        // A plain count would begin again if its record is forgotten.
        let next = self.latest().saturating_add(1).max(now.as_millis());
        self.records.set_mark(self.latest, next, now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_session_that_is_certainly_present_is_not_missing() {
        let now = Timestamp::from_millis(5);
        for (is_unanswered, has_session, is_missing) in [
            (false, true, false),
            (false, false, true),
            (true, true, true),
        ] {
            let records = Arc::<RetainedRecords>::default();
            let first = MissingSessions::new(Arc::clone(&records), 7);
            assert!(first.connecting(now) && !first.connecting(now));
            if !is_unanswered {
                first.connected(has_session, now);
            }
            let next = MissingSessions::new(records, 7);
            next.unanswered(now);
            next.connecting(now);
            next.connected(true, now);
            assert_eq!(next.latest() != 0, is_missing);
        }
    }
}
