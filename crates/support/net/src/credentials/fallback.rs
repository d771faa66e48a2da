//! Decides which credentials are tried first. No I/O.
//!
//! Servers refuse a login in many ways, and some only close the connection. So nothing here reads an error. New
//! credentials count as refused if they fail, and the last ones that worked succeed right afterwards.

use std::time::Duration;

use tokio::time::Instant;

use super::RenewalFault;
use crate::keys::{KeyPair, Secret};

/// The first and the longest delay before refused credentials are tried again. Too many wrong logins could lock
/// an account, and each attempt costs an MQTT session its connection for a moment.
const RETRY_DELAY: (Duration, Duration) = (Duration::from_secs(5), Duration::from_mins(5));

/// A password or a token.
#[derive(Debug, Clone)]
pub(super) struct TimedSecret {
    pub(super) value: Secret,
    /// `None` if the lifetime is not known.
    pub(super) expires_at: Option<Instant>,
}

/// The parts of the credentials that a server can refuse. Each is renewed by itself.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct Presented {
    pub(super) secret: Option<TimedSecret>,
    pub(super) proxy_password: Option<Secret>,
    pub(super) certificate: Option<KeyPair>,
}

/// What one server has accepted and refused.
#[derive(Debug, Default)]
pub(super) struct Fallback {
    pub(super) worked: Option<Presented>,
    refused: Option<RefusedCredentials>,
}

#[derive(Debug)]
struct RefusedCredentials {
    presented: Presented,
    reason: String,
    /// How often in a row they were refused.
    count: u32,
    retry_at: Instant,
}

/// Some token servers return the same token again, with what is left of its lifetime. That needs no new login.
impl PartialEq for TimedSecret {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl Fallback {
    /// All combinations of the `newest` parts and of those that worked last, in the order in which to try them.
    /// A part that `newest` lacks was removed from the configuration, and does not come back.
    pub(super) fn order(&self, newest: &Presented, now: Instant) -> Vec<Presented> {
        let mut all = vec![newest.clone()];
        let Some(worked) = &self.worked else {
            return all;
        };
        let secret = self.valid_secret(now);
        add_combinations(&mut all, worked.certificate.as_ref(), |it| {
            &mut it.certificate
        });
        add_combinations(&mut all, worked.proxy_password.as_ref(), |it| {
            &mut it.proxy_password
        });
        add_combinations(&mut all, secret, |it| &mut it.secret);
        if self.refusal_of(newest).is_some_and(|it| now < it.retry_at) {
            all.rotate_right(1);
        }
        all
    }

    /// The secret that worked last, unless it has expired.
    pub(super) fn valid_secret(&self, now: Instant) -> Option<&TimedSecret> {
        let secret = self.worked.as_ref()?.secret.as_ref();
        secret.filter(|secret| secret.expires_at.is_none_or(|end| now < end))
    }

    /// Whether `newest` should be tried although a connection with other credentials works.
    pub(super) fn is_due(&self, newest: &Presented, now: Instant) -> bool {
        self.worked.as_ref().is_some_and(|worked| worked != newest)
            && self.refusal_of(newest).is_none_or(|it| it.retry_at <= now)
    }

    pub(super) fn accepted(&mut self, presented: &Presented) {
        self.refused.take_if(|it| it.presented == *presented);
        self.worked = Some(presented.clone());
    }

    /// Records that `newest` has failed while other credentials work. Attempts that ran at the same time count once.
    pub(super) fn refused(&mut self, newest: &Presented, reason: String, now: Instant) {
        if !self.is_due(newest, now) {
            return;
        }
        let count = self.refusal_of(newest).map_or(0, |it| it.count);
        self.refused = Some(RefusedCredentials {
            presented: newest.clone(),
            reason,
            count: count.saturating_add(1),
            retry_at: now + doubled(RETRY_DELAY, count),
        });
    }

    /// The refusal of `newest`, if that is the latest result.
    pub(super) fn fault(&self, newest: &Presented) -> Option<RenewalFault> {
        let (refused, worked) = (self.refused.as_ref()?, self.worked.as_ref()?);
        let (tried, reason) = (&refused.presented, refused.reason.clone());
        // A token may have been renewed since, which says nothing about the other parts.
        let what = if is_still_new(&tried.certificate, &newest.certificate, &worked.certificate) {
            "client certificate"
        } else if is_still_new(&tried.secret, &newest.secret, &worked.secret) {
            "password or token"
        } else if is_still_new(
            &tried.proxy_password,
            &newest.proxy_password,
            &worked.proxy_password,
        ) {
            "password for the proxy"
        } else {
            return None;
        };
        Some(RenewalFault::Refused { what, reason })
    }

    fn refusal_of(&self, newest: &Presented) -> Option<&RefusedCredentials> {
        self.refused.as_ref().filter(|it| it.presented == *newest)
    }
}

fn is_still_new<T: PartialEq>(tried: &T, newest: &T, worked: &T) -> bool {
    tried == newest && tried != worked
}

/// Appends a copy of each element in which one part has its `old` value, if that is another value.
fn add_combinations<T: Clone + PartialEq>(
    all: &mut Vec<Presented>,
    old: Option<&T>,
    part: fn(&mut Presented) -> &mut Option<T>,
) {
    for mut presented in all.clone() {
        if let Some((new, old)) = part(&mut presented).as_mut().zip(old)
            && new != old
        {
            new.clone_from(old);
            all.push(presented);
        }
    }
}

/// The `first` delay, doubled `count` times, and at most the `longest`.
pub(super) fn doubled((first, longest): (Duration, Duration), count: u32) -> Duration {
    first.saturating_mul(1 << count.min(16)).min(longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(secret: &str, proxy_password: &str) -> Presented {
        Presented {
            secret: Some(TimedSecret {
                value: Secret::new(secret.to_owned()),
                expires_at: None,
            }),
            proxy_password: Some(Secret::new(proxy_password.to_owned())),
            certificate: None,
        }
    }

    fn after(worked: &Presented) -> Fallback {
        let mut fallback = Fallback::default();
        fallback.accepted(worked);
        fallback
    }

    #[test]
    fn refused_credentials_are_tried_again_after_a_delay_that_doubles_up_to_five_minutes() {
        let (old, new, mut now) = (with("old", "p"), with("new", "p"), Instant::now());
        let mut fallback = after(&old);
        for seconds in [5, 10, 20, 40, 80, 160, 300, 300] {
            assert_eq!(fallback.order(&new, now), [new.clone(), old.clone()]);
            fallback.refused(&new, "no".to_owned(), now);
            fallback.refused(&new, "a request at the same time".to_owned(), now);
            now += Duration::from_secs(seconds - 1);
            assert_eq!(fallback.order(&new, now), [old.clone(), new.clone()]);
            assert!(fallback.fault(&new).is_some());
            now += Duration::from_secs(1);
        }
        fallback.accepted(&new);
        assert_eq!(fallback.order(&new, now), std::slice::from_ref(&new));
        assert_eq!(fallback.fault(&new), None);
    }

    #[test]
    fn a_corrected_file_is_tried_at_once_and_ends_the_fault() {
        let (old, now) = (with("old", "p"), Instant::now());
        let mut fallback = after(&old);
        fallback.refused(&with("typo", "p"), "no".to_owned(), now);
        for corrected in [with("new", "p"), old] {
            assert_eq!(fallback.order(&corrected, now)[0], corrected);
            assert_eq!(fallback.fault(&corrected), None);
        }
    }

    #[test]
    fn two_parts_that_change_together_are_tried_in_each_combination() {
        let order = after(&with("old", "p")).order(&with("new", "q"), Instant::now());
        let expected = [("new", "q"), ("new", "p"), ("old", "q"), ("old", "p")];
        assert_eq!(order, expected.map(|(secret, proxy)| with(secret, proxy)));
    }

    #[test]
    fn an_expired_token_and_a_removed_password_do_not_come_back() {
        let (mut old, now) = (with("old", "p"), Instant::now());
        assert_eq!(after(&old).order(&Presented::default(), now).len(), 1);
        old.secret.as_mut().unwrap().expires_at = Some(now);
        assert_eq!(after(&old).order(&with("new", "p"), now).len(), 1);
    }
}
