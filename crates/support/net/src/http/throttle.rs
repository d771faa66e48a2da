//! Makes guessing slow, and never refuses the right token.
//!
//! A client that has sent many wrong tokens is *slowed*: its tokens wait in one line with those of
//! all other slowed clients, and after each wrong one the line stands still for a moment. The wait
//! comes before the check, so a client that disconnects early learns nothing. The right token waits
//! in the same line, which cannot be longer than the number of connections.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until};

/// This many wrong tokens of a client are checked at once, and this many are logged at once.
const BURST: u32 = 10;
/// One wrong token of a client is forgotten after this time.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(2);
/// How long the line stands still after a wrong token.
const PAUSE: Duration = Duration::from_millis(50);
/// After the burst, one wrong token is logged in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The largest number of clients that are counted separately. All further ones are slowed.
const CLIENTS: usize = 1024;

/// Checks tokens at a limited rate.
#[derive(Debug, Default)]
pub struct Throttle {
    failures: Mutex<LoginFailures>,
    /// The line of the slowed clients, with the time of its next check. The lock is fair.
    line: tokio::sync::Mutex<Option<Instant>>,
}

/// A token was wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WrongLogin {
    /// Set if the caller should log this token: the number of wrong tokens since the last line.
    pub not_logged: Option<u64>,
}

/// The wrong tokens of all clients.
#[derive(Debug, Default)]
struct LoginFailures {
    clients: HashMap<IpAddr, LeakyBucket>,
    log: LeakyBucket,
    /// The number of wrong tokens since the last line in the log.
    not_logged: u64,
}

/// Holds [`BURST`] events, and forgets one in each interval.
#[derive(Debug, Clone, Copy, Default)]
struct LeakyBucket {
    empty_at: Duration,
}

impl Throttle {
    /// Returns what `look` finds. `now` is the time of a monotonic clock.
    ///
    /// # Errors
    /// `look` finds nothing. This is a wrong token, which counts against the client.
    pub async fn check<T>(
        &self,
        address: IpAddr,
        now: Duration,
        look: impl Fn() -> Option<T>,
    ) -> Result<T, WrongLogin> {
        {
            let mut failures = self.failures();
            if !failures.is_slowed(client(address), now) {
                return look().ok_or_else(|| failures.count(address, now));
            }
        }
        let mut next_check = self.line.lock().await;
        if let Some(at) = *next_check {
            sleep_until(at).await;
        }
        let found = look();
        *next_check = found.is_none().then(|| Instant::now() + PAUSE);
        found.ok_or_else(|| self.failures().count(address, now))
    }

    fn failures(&self) -> MutexGuard<'_, LoginFailures> {
        self.failures.lock()
    }
}

impl LoginFailures {
    fn is_slowed(&mut self, client: IpAddr, now: Duration) -> bool {
        if let Some(bucket) = self.clients.get(&client) {
            return bucket.is_full(now, FORGOTTEN_AFTER);
        }
        if self.clients.len() >= CLIENTS {
            self.clients.retain(|_, bucket| bucket.empty_at > now);
        }
        self.clients.len() >= CLIENTS
    }

    /// Counts a wrong token.
    fn count(&mut self, address: IpAddr, now: Duration) -> WrongLogin {
        let client = client(address);
        if self.clients.len() < CLIENTS || self.clients.contains_key(&client) {
            let bucket = self.clients.entry(client).or_default();
            bucket.add(now, FORGOTTEN_AFTER);
        }
        if self.log.is_full(now, LOG_INTERVAL) {
            self.not_logged += 1;
            return WrongLogin { not_logged: None };
        }
        self.log.add(now, LOG_INTERVAL);
        WrongLogin {
            not_logged: Some(std::mem::take(&mut self.not_logged)),
        }
    }
}

impl LeakyBucket {
    fn is_full(self, now: Duration, interval: Duration) -> bool {
        self.empty_at.saturating_sub(now) > interval * (BURST - 1)
    }

    fn add(&mut self, now: Duration, interval: Duration) {
        self.empty_at = (self.empty_at.max(now) + interval).min(now + interval * BURST);
    }
}

/// The part of an address that belongs to one client. An IPv6 client usually has a network of 64
/// bits.
fn client(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => {
            let network = u128::from(v6) & !u128::from(u64::MAX);
            IpAddr::V6(network.into())
        }
        v4 @ IpAddr::V4(_) => v4,
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::future::{join, join_all};
    use tokio::time::timeout;

    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    /// How long it takes to check `count` wrong tokens that are sent at once.
    async fn guess(throttle: &Throttle, address: IpAddr, count: u32, now: Duration) -> Duration {
        let began = Instant::now();
        join_all((0..count).map(|_| throttle.check(address, now, || None::<()>))).await;
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn wrong_tokens_are_slowed_and_forgotten() {
        let (throttle, now) = (Throttle::default(), Duration::ZERO);
        assert_eq!(guess(&throttle, HERE, BURST, now).await, Duration::ZERO);
        assert!(guess(&throttle, HERE, 1_001, now).await >= PAUSE * 1_000);
        let other = "10.0.0.1".parse().unwrap();
        assert_eq!(guess(&throttle, other, BURST, now).await, Duration::ZERO);
        let later = FORGOTTEN_AFTER * BURST;
        assert_eq!(guess(&throttle, HERE, BURST, later).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn the_right_token_waits_only_for_the_wrong_ones_before_it() {
        let (throttle, began) = (Throttle::default(), Instant::now());
        let right = async {
            let found = throttle.check(HERE, Duration::ZERO, || Some(())).await;
            (found, began.elapsed())
        };
        let guesses = guess(&throttle, HERE, BURST + 20, Duration::ZERO);
        let (_, (found, waited)) = join(guesses, right).await;
        assert!(found.is_ok() && waited <= PAUSE * 21, "{waited:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_disconnects_at_once_guesses_no_faster() {
        let (throttle, checked) = (Throttle::default(), Cell::new(0));
        let look = || {
            checked.set(checked.get() + 1);
            None::<()>
        };
        let began = Instant::now();
        while began.elapsed() < PAUSE * 20 {
            let check = throttle.check(HERE, Duration::ZERO, look);
            let _ = timeout(Duration::from_millis(1), check).await;
        }
        assert!(checked.get() <= BURST + 21, "{}", checked.get());
    }

    #[test]
    fn a_network_of_ipv6_is_one_client() {
        let of = |text: &str| client(text.parse().unwrap());
        assert_eq!(of("2001:db8::1"), of("2001:db8::ffff"));
        assert_ne!(of("2001:db8::1"), of("2001:db8:0:1::1"));
        assert_eq!(of("::ffff:10.0.0.1"), of("10.0.0.1"));
    }

    #[test]
    fn many_addresses_fill_neither_the_memory_nor_the_log() {
        let mut failures = LoginFailures::default();
        for number in 0..20_000_u32 {
            failures.count(IpAddr::V4(number.into()), Duration::ZERO);
        }
        assert_eq!(failures.clients.len(), CLIENTS);
        assert_eq!(failures.not_logged, 20_000 - u64::from(BURST));
        let another = IpAddr::V4(u32::MAX.into());
        assert!(failures.is_slowed(another, Duration::ZERO));
        // Forgotten clients make room for others.
        assert!(!failures.is_slowed(another, LOG_INTERVAL));
        failures.count(another, LOG_INTERVAL);
        assert_eq!(failures.not_logged, 0, "a minute later, one more is logged");
    }
}
