//! Looks up the addresses of a host name with the operating system.
//!
//! The look-up of the operating system blocks its thread, cannot be cancelled, and may never
//! return. So it runs in its own thread: in tokio's pool it could block the work of other sessions.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::DialError;
use crate::Address;

type Found = io::Result<Vec<SocketAddr>>;
/// Receives the result of a look-up, with the time of its arrival.
type Lookup = watch::Receiver<Option<(Instant, Found)>>;

/// How old an answer may be if it arrived after the attempt that started its look-up had ended.
const FRESH: Duration = Duration::from_secs(60);

/// Looks up host names, with at most one look-up of each name at a time. Clones share their
/// look-ups.
#[derive(Debug, Clone, Default)]
pub struct Resolver {
    /// If an attempt to connect ends before the answer arrives, the next attempt uses it.
    lookups: Arc<Mutex<HashMap<Address, Lookup>>>,
    /// The answer for every name, unless it is empty.
    fixed: Vec<SocketAddr>,
}

impl Resolver {
    pub(crate) fn fixed(fixed: Vec<SocketAddr>) -> Self {
        Self {
            lookups: Arc::default(),
            fixed,
        }
    }

    /// The IP addresses of a host, in the order in which to try them. The caller limits the time.
    ///
    /// # Errors
    /// If the look-up fails, or finds no address.
    pub async fn resolve(&self, address: &Address) -> Result<Vec<SocketAddr>, DialError> {
        if !self.fixed.is_empty() {
            return Ok(self.fixed.clone());
        }
        let Address { host, port } = address.clone();
        if let Ok(number) = host.parse::<IpAddr>() {
            return Ok(vec![(number, port).into()]);
        }
        self.run(address, move || look_up(&host, port)).await
    }

    /// Waits for the running look-up, or starts this one.
    async fn run(
        &self,
        address: &Address,
        query: impl FnOnce() -> Found + Send + 'static,
    ) -> Result<Vec<SocketAddr>, DialError> {
        let host = || address.host.clone();
        let failed = |error| DialError::Name {
            host: host(),
            error,
        };
        let mut lookup = self.start(address, query).map_err(failed)?;
        // An error means that the thread has ended without an answer.
        drop(lookup.wait_for(Option::is_some).await);
        self.lookups()
            .retain(|_, other| !other.same_channel(&lookup));
        match &*lookup.borrow() {
            Some((_, Ok(found))) if found.is_empty() => Err(DialError::NoAddress { host: host() }),
            Some((_, Ok(found))) => Ok(found.clone()),
            Some((_, Err(error))) => Err(failed(io::Error::new(error.kind(), error.to_string()))),
            None => Err(failed(io::Error::other("the look-up has failed"))),
        }
    }

    fn start(
        &self,
        address: &Address,
        query: impl FnOnce() -> Found + Send + 'static,
    ) -> io::Result<Lookup> {
        let mut lookups = self.lookups();
        // Old addresses and old failures may be outdated.
        let usable = |lookup: &&Lookup| {
            let answer = lookup.borrow();
            answer
                .as_ref()
                .is_none_or(|(at, found)| found.is_ok() && at.elapsed() < FRESH)
        };
        if let Some(lookup) = lookups.get(address).filter(usable) {
            return Ok(lookup.clone());
        }
        let (answer, lookup) = watch::channel(None);
        thread::Builder::new()
            .name("name-look-up".to_owned())
            .spawn(move || {
                let found = query();
                answer.send_replace(Some((Instant::now(), found)));
            })?;
        lookups.insert(address.clone(), lookup.clone());
        Ok(lookup)
    }

    fn lookups(&self) -> MutexGuard<'_, HashMap<Address, Lookup>> {
        self.lookups.lock()
    }
}

fn look_up(host: &str, port: u16) -> Found {
    match ((host, port).to_socket_addrs(), host.strip_suffix('.')) {
        (Ok(found), _) => Ok(found.collect()),
        // A trailing dot says that the name is complete. Name servers understand it, but the hosts
        // file of the system does not.
        (Err(_), Some(host)) => Ok((host, port).to_socket_addrs()?.collect()),
        (Err(error), None) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Arc, Barrier};
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    fn address() -> Address {
        Address {
            host: "broker".to_owned(),
            port: 1883,
        }
    }

    #[tokio::test]
    async fn a_hanging_dns_lookup_is_not_started_twice() {
        let (begun, returns) = (Arc::new(AtomicUsize::new(0)), Arc::new(Barrier::new(2)));
        let found = SocketAddr::from(([127, 0, 0, 1], 1883));
        let hanging = || {
            let (begun, returns) = (Arc::clone(&begun), Arc::clone(&returns));
            move || {
                begun.fetch_add(1, Ordering::SeqCst);
                returns.wait();
                Ok(vec![found])
            }
        };
        let (resolver, address) = (Resolver::default(), address());
        for _ in 0..100 {
            let attempt = timeout(Duration::from_millis(1), resolver.run(&address, hanging()));
            assert!(attempt.await.is_err(), "the look-up has returned");
        }
        returns.wait();
        let late = resolver.run(&address, hanging()).await;
        assert_eq!(late.unwrap(), [found], "the next attempt has the answer");
        assert_eq!(begun.load(Ordering::SeqCst), 1);
        let anew = resolver.run(&address, || Ok(Vec::new())).await;
        assert!(
            matches!(anew, Err(DialError::NoAddress { .. })),
            "the name is looked up again"
        );
    }

    #[tokio::test]
    async fn each_attempt_resolves_the_name_again() {
        let resolver = Resolver::default();
        for last in [1, 2] {
            let moved = SocketAddr::from(([127, 0, 0, last], 1883));
            let found = resolver.run(&address(), move || Ok(vec![moved])).await;
            assert_eq!(found.unwrap(), [moved]);
        }
    }

    #[tokio::test]
    async fn attempts_at_the_same_time_share_one_look_up() {
        let (resolver, address) = (Resolver::default(), address());
        let found = SocketAddr::from(([127, 0, 0, 1], 1883));
        let (release, released) = std::sync::mpsc::channel::<()>();
        let (first, second, ()) = tokio::join!(
            biased;
            resolver.run(&address, move || {
                released.recv().unwrap_err();
                Ok(vec![found])
            }),
            resolver.run(&address, || Ok(Vec::new())),
            async { drop(release) },
        );
        assert_eq!([first.unwrap(), second.unwrap()], [[found], [found]]);
    }
}
