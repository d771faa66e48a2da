//! Makes guessing slow: the first wrong tokens of a client are checked at once, and then only one
//! every two seconds.
//!
//! For each client, this keeps only the time at which all its wrong tokens are forgotten. The
//! number of clients is limited, and all further clients share one such time.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

/// One more wrong token is checked after each interval.
const INTERVAL: Duration = Duration::from_secs(2);
/// This many wrong tokens are checked without a delay.
const BURST: u32 = 10;
/// The largest number of clients that are counted separately.
const CLIENTS: usize = 4096;

/// The wrong tokens of all clients.
#[derive(Debug, Default)]
pub(super) struct Throttle {
    clients: HashMap<IpAddr, Penalty>,
    /// Shared by all further clients.
    others: Penalty,
}

#[derive(Debug, Clone, Copy, Default)]
struct Penalty {
    /// When all wrong tokens are forgotten.
    until: Duration,
    /// Whether the log already says that the client has to wait.
    logged: bool,
}

/// The token was not checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RateLimited {
    /// When the next token is checked.
    pub(super) retry_after: Duration,
    /// Whether this is the first refusal since a token was checked.
    pub(super) first: bool,
}

impl Throttle {
    /// Returns what `look` finds, unless the client has to wait. A wrong token counts against the
    /// client.
    pub(super) fn check(
        &mut self,
        address: IpAddr,
        now: Duration,
        look: impl FnOnce() -> bool,
    ) -> Result<bool, RateLimited> {
        let penalty = self.penalty(client(address), now);
        let full = INTERVAL * (BURST - 1);
        let retry_after = penalty.until.saturating_sub(now).saturating_sub(full);
        if !retry_after.is_zero() {
            let first = !std::mem::replace(&mut penalty.logged, true);
            return Err(RateLimited { retry_after, first });
        }
        penalty.logged = false;
        let right = look();
        if !right {
            penalty.until = penalty.until.max(now) + INTERVAL;
        }
        Ok(right)
    }

    fn penalty(&mut self, client: IpAddr, now: Duration) -> &mut Penalty {
        if self.clients.len() >= CLIENTS && !self.clients.contains_key(&client) {
            self.clients.retain(|_, penalty| penalty.until > now);
            if self.clients.len() >= CLIENTS {
                return &mut self.others;
            }
        }
        self.clients.entry(client).or_default()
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
    use super::*;

    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn wrong(throttle: &mut Throttle, address: IpAddr, now: u64) -> Result<bool, RateLimited> {
        throttle.check(address, Duration::from_millis(now), || false)
    }

    #[test]
    fn wrong_tokens_are_slowed_and_forgotten() {
        let mut throttle = Throttle::default();
        for _ in 0..BURST {
            assert_eq!(wrong(&mut throttle, HERE, 0), Ok(false));
        }
        let slowed = |first, millis| {
            Err(RateLimited {
                retry_after: Duration::from_millis(millis),
                first,
            })
        };
        assert_eq!(wrong(&mut throttle, HERE, 500), slowed(true, 1_500));
        for _ in 0..10_000 {
            assert_eq!(wrong(&mut throttle, HERE, 1_000), slowed(false, 1_000));
        }
        assert_eq!(wrong(&mut throttle, HERE, 2_000), Ok(false));
        assert_eq!(wrong(&mut throttle, HERE, 2_000), slowed(true, 2_000));
        // The right token has to wait too. Otherwise guessing would not be slow.
        let judged = throttle.check(HERE, Duration::from_secs(3), || true);
        assert!(judged.is_err());
        assert_eq!(
            throttle.check(HERE, Duration::from_secs(4), || true),
            Ok(true)
        );
        for _ in 0..BURST {
            assert_eq!(wrong(&mut throttle, HERE, 60_000), Ok(false));
        }
    }

    #[test]
    fn a_right_token_is_never_held_against_its_client() {
        let mut throttle = Throttle::default();
        for _ in 0..1_000 {
            assert_eq!(throttle.check(HERE, Duration::ZERO, || true), Ok(true));
        }
    }

    #[test]
    fn one_client_is_slowed_and_another_is_not() {
        let mut throttle = Throttle::default();
        for _ in 0..=BURST {
            let _ = wrong(&mut throttle, HERE, 0);
        }
        assert!(wrong(&mut throttle, HERE, 0).is_err());
        assert!(wrong(&mut throttle, "10.0.0.1".parse().unwrap(), 0).is_ok());
    }

    #[test]
    fn a_network_of_ipv6_is_one_client() {
        let mut throttle = Throttle::default();
        for host in 0..u16::try_from(BURST).unwrap() {
            let address = format!("2001:db8::{host:x}").parse().unwrap();
            assert_eq!(wrong(&mut throttle, address, 0), Ok(false));
        }
        assert!(wrong(&mut throttle, "2001:db8::ffff".parse().unwrap(), 0).is_err());
        assert!(wrong(&mut throttle, "2001:db8:0:1::1".parse().unwrap(), 0).is_ok());
        let mapped = "::ffff:10.0.0.1".parse().unwrap();
        assert_eq!(client(mapped), "10.0.0.1".parse::<IpAddr>().unwrap());
    }

    #[test]
    fn memory_is_bounded_and_those_without_room_share_their_patience() {
        let mut throttle = Throttle::default();
        for number in 0..20_000_u32 {
            let _ = wrong(&mut throttle, IpAddr::V4(number.into()), 0);
        }
        assert_eq!(throttle.clients.len(), CLIENTS);
        let another = IpAddr::V4(u32::MAX.into());
        assert!(wrong(&mut throttle, another, 0).is_err());
        // Forgotten clients make room for others.
        assert!(wrong(&mut throttle, another, 60_000).is_ok());
        assert_eq!(throttle.clients.len(), 1);
    }
}
