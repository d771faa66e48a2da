//! The contract for sessions that need a lease: a session asks for permission before it connects
//! (I18).

use std::fmt;
use std::time::Duration;

use crate::BoxFuture;

/// Whether a session may be connected, and until when.
///
/// ```text
///   granted                            until          fence
///   ├── may connect, read, write ──────┼─ disconnects ──┤ nothing is sent any more
///                                                        others may be granted it from here on
/// ```
///
/// Both instants are times of [`Clock::monotonic`](crate::Clock::monotonic), on the clock that the
/// permit and its users share. They move forward each time the permission is renewed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Permission {
    /// The session may not connect: another replica has the permission, or its holder is unknown.
    Withheld,
    /// The session may connect.
    Granted {
        /// Grows with each new holder, in whichever replica. A connection belongs to one token and
        /// has to end when the token changes.
        token: u64,
        /// At this instant the session disconnects in an orderly way, unless the permission was
        /// renewed.
        until: Duration,
        /// From this instant on nothing may be written, neither a message nor an acknowledgement.
        fence: Duration,
    },
}

impl Permission {
    /// The token for a new connection at `now`, or `None` if the session may not connect.
    pub fn to_connect(self, now: Duration) -> Option<u64> {
        match self {
            Self::Granted { token, until, .. } if now < until => Some(token),
            Self::Granted { .. } | Self::Withheld => None,
        }
    }

    /// Whether a connection that belongs to `token` may still write at `now`.
    pub fn may_write(self, token: u64, now: Duration) -> bool {
        matches!(self, Self::Granted { token: current, fence, .. } if current == token && now < fence)
    }
}

/// Gives or refuses sessions the permission to connect.
///
/// Promises of an implementation for exclusive sessions:
/// - While [`Permit::now`] grants permission and the fence has not passed, no other replica is
///   granted the same permission.
/// - A permission is withdrawn before its `until` only if this replica is being stopped, or if the
///   lease turns out to belong to another replica. In the second case it is withdrawn immediately.
pub trait Permit: Send + Sync + fmt::Debug {
    /// The current permission. Cheap: it is called before every write.
    fn now(&self) -> Permission;

    /// Completes when the permission differs from `seen`, and returns the new one.
    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission>;

    /// Whether only one replica at a time has the permission, because the session is exclusive.
    fn is_exclusive(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const GRANTED: Permission = Permission::Granted {
        token: 7,
        until: Duration::from_secs(10),
        fence: Duration::from_secs(12),
    };

    #[test]
    fn i18_a_permit_allows_connecting_until_it_expires_and_writing_until_the_fence() {
        for (at, connects, writes) in [(9, true, true), (10, false, true), (12, false, false)] {
            let at = SECOND * at;
            assert_eq!(GRANTED.to_connect(at).is_some(), connects, "{at:?}");
            assert_eq!(GRANTED.may_write(7, at), writes, "{at:?}");
            assert!(!GRANTED.may_write(6, at), "of an earlier token");
        }
        assert_eq!(Permission::Withheld.to_connect(SECOND), None);
        assert!(!Permission::Withheld.may_write(7, SECOND));
    }
}
