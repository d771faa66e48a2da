//! Page sessions: clients that have logged in with a token, and then use a random id.
//!
//! They are kept only in memory, and their number is limited. A session ends after some time
//! without a request, after twelve hours in any case, and when the token that opened it is
//! replaced.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use ring::digest::{SHA256, digest};

use super::token::Token;

/// The largest number of sessions. A further one ends the session that was not used for the longest
/// time.
const AT_A_TIME: usize = 64;
/// A session ends after this time without a request.
const IDLE: Duration = Duration::from_secs(60 * 60);
/// A session ends after this time in any case.
pub(super) const LIFETIME: Duration = Duration::from_secs(12 * 60 * 60);

/// The hash of a session id. The id itself is not kept, so the time of a look-up reveals nothing
/// about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct PageSessionId([u8; 32]);

impl PageSessionId {
    pub(super) fn of(secret: &str) -> Self {
        let mut bytes = [0; 32];
        for (to, from) in bytes
            .iter_mut()
            .zip(digest(&SHA256, secret.as_bytes()).as_ref())
        {
            *to = *from;
        }
        Self(bytes)
    }
}

/// The open page sessions.
#[derive(Debug, Default)]
pub(super) struct PageSessions {
    open: HashMap<PageSessionId, PageSession>,
    /// How many sessions were opened so far. The audit log shows this number.
    opened: u64,
}

#[derive(Debug)]
struct PageSession {
    name: String,
    /// The token that opened the session. The session ends when another token is in use.
    token: Arc<Token>,
    since: Duration,
    used: Duration,
}

impl PageSessions {
    /// Opens a session for a client that has sent `token`. Returns its name for the audit log.
    pub(super) fn open(&mut self, id: PageSessionId, token: Arc<Token>, now: Duration) -> String {
        self.open.retain(|_, login| login.is_valid(&token, now));
        if self.open.len() >= AT_A_TIME {
            let oldest = self.open.iter().min_by_key(|(_, login)| login.used);
            if let Some(oldest) = oldest.map(|(id, _)| *id) {
                self.open.remove(&oldest);
            }
        }
        self.opened += 1;
        let fingerprint = token.fingerprint();
        let name = format!("page session {} of token {fingerprint}", self.opened);
        let login = PageSession {
            name: name.clone(),
            token,
            since: now,
            used: now,
        };
        self.open.insert(id, login);
        name
    }

    /// Returns the name of an open session, and notes that it is used now. `token` is the token
    /// that is in use.
    pub(super) fn find(
        &mut self,
        id: &PageSessionId,
        token: &Arc<Token>,
        now: Duration,
    ) -> Option<String> {
        let login = self.open.get_mut(id)?;
        if !login.is_valid(token, now) {
            self.open.remove(id);
            return None;
        }
        login.used = now;
        Some(login.name.clone())
    }

    pub(super) fn close(&mut self, id: &PageSessionId) {
        self.open.remove(id);
    }
}

impl PageSession {
    /// Only a new token in the file makes another `Arc`. So a session that is opened at the same
    /// moment with the old token ends as well.
    fn is_valid(&self, token: &Arc<Token>, now: Duration) -> bool {
        Arc::ptr_eq(&self.token, token)
            && now.saturating_sub(self.used) < IDLE
            && now.saturating_sub(self.since) < LIFETIME
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn token() -> Arc<Token> {
        Arc::new(Token::parse("0123456789abcdef").unwrap())
    }

    #[test]
    fn a_page_session_ends_when_it_is_idle_and_after_a_working_day() {
        let mut sessions = PageSessions::default();
        let (id, token) = (PageSessionId::of("a"), token());
        let name = sessions.open(id, token.clone(), Duration::ZERO);
        let half = HOUR / 2;
        for halves in 1..24 {
            assert_eq!(
                sessions.find(&id, &token, half * halves),
                Some(name.clone())
            );
        }
        assert_eq!(sessions.find(&id, &token, 12 * HOUR), None);
        sessions.open(id, token.clone(), Duration::ZERO);
        assert_eq!(sessions.find(&id, &token, HOUR), None);
        assert_eq!(
            sessions.find(&PageSessionId::of("b"), &token, Duration::ZERO),
            None
        );
    }

    #[test]
    fn a_page_session_ends_with_the_token_that_opened_it_also_one_opened_while_that_was_renewed() {
        let mut sessions = PageSessions::default();
        let (old, new) = (token(), token());
        let id = |text| PageSessionId::of(text);
        sessions.open(id("before"), old.clone(), Duration::ZERO);
        // A client that sends the old token just before the change gets its session just after it.
        sessions.open(id("in between"), old, Duration::ZERO);
        sessions.open(id("after"), new.clone(), Duration::ZERO);
        for (text, open) in [("before", false), ("in between", false), ("after", true)] {
            let found = sessions.find(&id(text), &new, Duration::ZERO);
            assert_eq!(found.is_some(), open, "{text}");
        }
    }

    #[test]
    fn at_the_session_limit_the_least_recently_used_session_ends() {
        let mut sessions = PageSessions::default();
        let token = token();
        let id = |n: usize| PageSessionId::of(&n.to_string());
        for n in 0..AT_A_TIME {
            sessions.open(id(n), token.clone(), Duration::from_secs(n as u64));
        }
        let now = Duration::from_secs(100);
        assert!(sessions.find(&id(0), &token, now).is_some());
        sessions.open(id(AT_A_TIME), token.clone(), now);
        assert_eq!(sessions.open.len(), AT_A_TIME);
        assert!(sessions.find(&id(0), &token, now).is_some());
        assert!(sessions.find(&id(1), &token, now).is_none());
        sessions.close(&id(0));
        assert!(sessions.find(&id(0), &token, now).is_none());
    }
}
