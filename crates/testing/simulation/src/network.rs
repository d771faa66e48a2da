//! The simulated network: the hosts, whether they can be reached, and the connections to them.

pub mod lease;
mod line;
pub mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use bridge_core::BoxFuture;
use bridge_testkit::SeededRng;
use bridge_transport::{BrokerAddress, Dialer, Duplex};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep};

use crate::network::lease::SimLeases;
use crate::trace::Trace;
pub use line::End;
use line::Line;
use serde::{Deserialize, Serialize};

/// The name of the host with the database and the leases.
pub const DATABASE: &str = "database";
/// The process numbers of an instance begin at a multiple of this.
pub const LIVES: u32 = 1000;

/// The direction in which bytes are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Direction {
    /// From the bridge to the broker.
    ToBroker,
    /// From the broker to the bridge.
    ToBridge,
}

/// How fast each connection to a host is, in each direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// How long a byte takes.
    #[serde(with = "crate::duration")]
    pub latency: Duration,
    /// Bits per second; `None` is no limit.
    pub bandwidth: Option<u32>,
}

impl Default for Link {
    fn default() -> Self {
        Self {
            latency: Duration::from_millis(5),
            bandwidth: None,
        }
    }
}

/// What happens to a client that connects to a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reach {
    /// The client is connected.
    Open,
    /// The connection is refused at once.
    Refused,
    /// The client gets no answer.
    Silent,
}

/// Accepts the connections to a host.
pub trait SimHost: fmt::Debug + Send + Sync {
    /// Handles a new connection.
    fn accept(self: Arc<Self>, end: End);
}

/// All hosts, and all open connections.
#[derive(Debug)]
pub struct SimNetwork {
    trace: Arc<Trace>,
    state: Mutex<NetworkState>,
}

#[derive(Debug)]
struct NetworkState {
    chance: SeededRng,
    hosts: BTreeMap<String, Site>,
    /// The numbers of the processes that have ended.
    dead: BTreeSet<u32>,
    connects: Vec<(Instant, u32)>,
    /// The hosts that single instances of the bridge cannot reach.
    cut_off: BTreeMap<(u32, &'static str), Reach>,
}

impl NetworkState {
    /// What the line of this process does to a connection, whatever the host does.
    fn reach_from(&self, life: u32, host: &str) -> Option<Reach> {
        let mut lines = self.cut_off.iter();
        lines.find_map(|(line, reach)| (*line == (life / LIVES, host)).then_some(*reach))
    }
}

#[derive(Debug)]
struct Site {
    host: Arc<dyn SimHost>,
    reach: Reach,
    link: Link,
    lines: Vec<(u32, Line)>,
}

impl SimNetwork {
    /// A network without hosts. Its random delays and cuts come from `seed`.
    pub fn new(trace: Arc<Trace>, seed: u64) -> Self {
        Self {
            trace,
            state: Mutex::new(NetworkState {
                chance: SeededRng::new(seed),
                hosts: BTreeMap::new(),
                dead: BTreeSet::new(),
                connects: Vec::new(),
                cut_off: BTreeMap::new(),
            }),
        }
    }

    fn state(&self) -> MutexGuard<'_, NetworkState> {
        self.state.lock()
    }

    /// Adds a host behind this link.
    pub fn add(&self, name: &str, host: Arc<dyn SimHost>, link: Link) {
        let site = Site {
            host,
            reach: Reach::Open,
            link,
            lines: Vec::new(),
        };
        self.state().hosts.insert(name.to_owned(), site);
    }

    /// Sets what happens to new connections to a host.
    pub fn set_reach(&self, host: &str, reach: Reach) {
        if let Some(site) = self.state().hosts.get_mut(host) {
            site.reach = reach;
        }
    }

    /// Cuts the connections to a host, at a random byte of the data that is on its way.
    pub fn cut(&self, host: &str) {
        let mut state = self.state();
        let NetworkState { chance, hosts, .. } = &mut *state;
        for (_, line) in hosts.get_mut(host).iter_mut().flat_map(|site| &site.lines) {
            line.cut(chance);
        }
    }

    /// Sets what happens to the connections of one instance to a host. Unless `reach` is
    /// [`Reach::Open`], its existing connections are cut.
    pub fn set_reach_from(&self, instance: u32, host: &'static str, reach: Reach) {
        let state = &mut *self.state();
        if reach == Reach::Open {
            state.cut_off.remove(&(instance, host));
            return;
        }
        state.cut_off.insert((instance, host), reach);
        let lines = state.hosts.get(host).into_iter().flat_map(|it| &it.lines);
        for (_, line) in lines.filter(|(life, _)| life / LIVES == instance) {
            line.cut(&mut state.chance);
        }
    }

    /// Holds up the data to or from a host, or lets it continue.
    pub fn hold(&self, host: &str, way: Direction, held: bool) {
        for (_, line) in self
            .state()
            .hosts
            .get(host)
            .iter()
            .flat_map(|site| &site.lines)
        {
            line.hold(way, held);
        }
    }

    /// Ends process `life`: its connections end, and it cannot open new ones.
    pub fn end_process(&self, life: u32) {
        let mut state = self.state();
        state.dead.insert(life);
        let NetworkState { chance, hosts, .. } = &mut *state;
        for site in hosts.values_mut() {
            let (dead, alive): (Vec<_>, _) = site.lines.drain(..).partition(|(of, _)| *of == life);
            site.lines = alive;
            for (_, line) in dead {
                line.cut(chance);
            }
        }
    }

    /// When each process has opened a connection.
    pub fn connects(&self) -> Vec<(Instant, u32)> {
        self.state().connects.clone()
    }

    async fn connect(&self, life: u32, address: &str) -> io::Result<End> {
        let (reach, delay) = {
            let mut state = self.state();
            let own = state.reach_from(life, address);
            let NetworkState { chance, hosts, .. } = &mut *state;
            let site = hosts.get(address).ok_or(io::ErrorKind::NotFound)?;
            let delay = site.link.latency;
            let jitter = chance.below(1 + u64::try_from(delay.as_micros()).unwrap_or(u64::MAX) / 4);
            let reach = own.unwrap_or(site.reach);
            (reach, delay * 2 + Duration::from_micros(jitter))
        };
        if reach == Reach::Silent {
            self.trace
                .note(address, format_args!("does not answer life {life}"));
            return std::future::pending().await;
        }
        sleep(delay).await;
        let mut state = self.state();
        if state.dead.contains(&life) {
            return Err(io::ErrorKind::NetworkDown.into());
        }
        let own = state.reach_from(life, address);
        let site = state
            .hosts
            .get_mut(address)
            .ok_or(io::ErrorKind::NotFound)?;
        if own.unwrap_or(site.reach) != Reach::Open {
            self.trace
                .note(address, format_args!("refuses life {life} the connection"));
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let (near, far, handle) = Line::new(site.link, life);
        site.lines.retain(|(_, line)| line.stands());
        site.lines.push((life, handle));
        let host = Arc::clone(&site.host);
        drop(state);
        self.state().connects.push((Instant::now(), life));
        host.accept(far);
        Ok(near)
    }
}

/// The network as seen by one process of the bridge.
#[derive(Debug)]
pub struct Uplink {
    /// The network.
    pub network: Arc<SimNetwork>,
    /// The number of the process.
    pub life: u32,
    /// Set if the process needs a lease for writing: the leases, and the number of the process.
    pub bound_by: Option<(Arc<SimLeases>, u32)>,
}

impl Uplink {
    /// Whether the process has ended.
    pub fn is_dead(&self) -> bool {
        self.network.state().dead.contains(&self.life)
    }

    /// What happens to a request, if this process is cut off from the database.
    pub fn database_fault(&self) -> Option<Reach> {
        self.network.state().reach_from(self.life, DATABASE)
    }
}

impl Dialer for Uplink {
    fn dial(&self, place: &BrokerAddress) -> BoxFuture<'_, io::Result<Box<dyn Duplex>>> {
        let host = match place {
            BrokerAddress::Tcp(address) => address.host.clone(),
            BrokerAddress::Unix(path) => path.display().to_string(),
        };
        Box::pin(async move {
            let mut end = self.network.connect(self.life, &host).await?;
            end.bound_by.clone_from(&self.bound_by);
            Ok(Box::new(end) as Box<dyn Duplex>)
        })
    }
}
