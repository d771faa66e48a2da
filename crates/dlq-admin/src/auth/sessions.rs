//! Page sessions: clients that have logged in with a token, and then use a signed cookie.
//!
//! The token is the key of the signature. So each replica that has the token can check a cookie without
//! asking anybody, and nobody can make a cookie without the token. A session ends after some time
//! without a request, after twelve hours in any case, with a logout, and when its token is replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_core::{MessageId, Timestamp};
use data_encoding::HEXLOWER;
use ring::hmac;
use serde::{Deserialize, Serialize};

/// A session ends after this time without a request.
const IDLE: Duration = Duration::from_secs(60 * 60);
/// A session ends after this time in any case.
pub(super) const LIFETIME: Duration = Duration::from_secs(12 * 60 * 60);
/// A request gets a new cookie if its cookie is older than this.
const RENEW_AFTER: Duration = Duration::from_secs(60);
/// How far the clock of the replica that has made a cookie may be ahead.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(5 * 60);
/// How many logouts are kept for each token.
const MAX_LOGOUTS: usize = 64;

/// The content of a cookie.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PageSession {
    /// It contains the time of the login.
    id: MessageId,
    /// When the cookie was made.
    used: Timestamp,
}

/// Signs and checks the cookies of one token.
#[derive(Debug)]
pub(super) struct CookieKey {
    pub(super) key: hmac::Key,
    /// What else has to stay the same for a cookie to be valid, such as the role of the token.
    pub(super) context: String,
}

/// The ids of the sessions that have logged out, by the fingerprint of their token. An id is no secret.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Logouts(BTreeMap<String, BTreeSet<String>>);

// === impl PageSession ===

impl PageSession {
    pub(super) fn open(now: Timestamp, random: [u8; 10]) -> Self {
        let id = MessageId::new(now, random);
        Self { id, used: now }
    }

    /// The time of the login.
    pub(super) fn opened(self) -> Timestamp {
        self.id.created_at()
    }

    /// The name of the session in the audit log.
    pub(super) fn name(self) -> String {
        format!("page session {:08x}", self.id.tag())
    }

    /// Whether the session has not ended by itself.
    pub(super) fn is_open(self, now: Timestamp) -> bool {
        now.since(self.used) < IDLE
            && now.since(self.id.created_at()) < LIFETIME
            && self.used.since(now) < CLOCK_TOLERANCE
    }

    /// The session after a request at `now`, if its cookie is due for a renewal.
    pub(super) fn renewed(self, now: Timestamp) -> Option<Self> {
        (now.since(self.used) >= RENEW_AFTER).then_some(Self { used: now, ..self })
    }
}

// === impl CookieKey ===

impl CookieKey {
    /// The value of the cookie: `id.milliseconds.signature`.
    pub(super) fn sign(&self, session: PageSession) -> String {
        let content = format!("{}.{}", session.id, session.used.as_millis());
        let signature = hmac::sign(&self.key, self.signed_text(&content).as_bytes());
        format!("{content}.{}", HEXLOWER.encode(signature.as_ref()))
    }

    /// The session in a cookie; `None` unless this key has signed the cookie.
    pub(super) fn verify(&self, cookie: &str) -> Option<PageSession> {
        let (content, signature) = cookie.rsplit_once('.')?;
        let signature = HEXLOWER.decode(signature.as_bytes()).ok()?;
        hmac::verify(&self.key, self.signed_text(content).as_bytes(), &signature).ok()?;
        let (id, used) = content.split_once('.')?;
        Some(PageSession {
            id: id.parse().ok()?,
            used: Timestamp::from_millis(used.parse().ok()?),
        })
    }

    fn signed_text(&self, content: &str) -> String {
        format!("page session\0{}\0{content}", self.context)
    }
}

// === impl Logouts ===

impl Logouts {
    pub(super) fn of(token: String, session: PageSession) -> Self {
        Self([(token, [session.id.to_string()].into())].into())
    }

    /// Whether the session has logged out. If the list of its token is full, older logouts may be
    /// forgotten. Then all sessions that are older than the list count as logged out.
    pub(super) fn contains(&self, token: &str, session: PageSession) -> bool {
        let id = session.id.to_string();
        self.0.get(token).is_some_and(|ids| {
            ids.contains(&id) || (ids.len() >= MAX_LOGOUTS && Some(&id) < ids.first())
        })
    }

    /// Adds `other`, and forgets the sessions that are not open at `now` anyway.
    pub(crate) fn merge(&mut self, other: &Self, now: Timestamp) {
        for (token, ids) in &other.0 {
            let own = self.0.entry(token.clone()).or_default();
            own.extend(ids.iter().cloned());
        }
        let may_be_open = |id: MessageId| {
            let login = id.created_at();
            now.since(login) < LIFETIME + CLOCK_TOLERANCE && login.since(now) < CLOCK_TOLERANCE
        };
        self.0.retain(|_, ids| {
            ids.retain(|id| id.parse().is_ok_and(may_be_open));
            while ids.len() > MAX_LOGOUTS {
                ids.pop_first();
            }
            !ids.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(number: u64) -> Timestamp {
        Timestamp::from_millis((1_000 + number) * 60_000)
    }

    fn key(secret: &str, context: &str) -> CookieKey {
        CookieKey {
            key: hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()),
            context: context.to_owned(),
        }
    }

    #[test]
    fn a_page_session_ends_when_it_is_idle_and_after_a_working_day() {
        let mut session = PageSession::open(minute(0), [0; 10]);
        assert!(session.is_open(minute(59)) && !session.is_open(minute(60)));
        for now in (30..720).step_by(30).map(minute) {
            assert!(session.is_open(now));
            session = session.renewed(now).unwrap();
        }
        assert!(!session.is_open(minute(720)));
    }

    #[test]
    fn a_clock_that_is_set_back_does_not_lengthen_a_session() {
        let session = PageSession::open(minute(10), [0; 10]);
        assert!(session.is_open(minute(6)) && !session.is_open(minute(5)));
    }

    #[test]
    fn a_cookie_is_valid_only_unchanged_and_with_its_own_key() {
        let session = PageSession::open(minute(0), [7; 10]);
        let cookie = key("a", "viewer").sign(session);
        assert_eq!(key("a", "viewer").verify(&cookie), Some(session));
        assert_eq!(key("b", "viewer").verify(&cookie), None);
        assert_eq!(key("a", "admin").verify(&cookie), None);
        for at in 0..cookie.len() {
            let mut changed = cookie.clone();
            let other = if changed[at..].starts_with('1') {
                "2"
            } else {
                "1"
            };
            changed.replace_range(at..=at, other);
            assert_eq!(key("a", "viewer").verify(&changed), None, "{changed}");
        }
    }

    #[test]
    fn many_logouts_end_older_sessions_of_that_token_and_reopen_none() {
        let (mut logouts, now) = (Logouts::default(), minute(200));
        let session = |number| PageSession::open(minute(number), [0; 10]);
        for number in 1..200 {
            logouts.merge(&Logouts::of("a".to_owned(), session(number)), now);
        }
        assert_eq!(logouts.0["a"].len(), MAX_LOGOUTS);
        assert!((0..200).all(|number| logouts.contains("a", session(number))));
        assert!(!logouts.contains("a", session(200)));
        assert!(!logouts.contains("b", session(0)));
        logouts.merge(&Logouts::default(), minute(1_000));
        assert_eq!(logouts, Logouts::default());
    }
}
