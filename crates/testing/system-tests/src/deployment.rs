//! Runs one test body against one process, and against three replicas behind one address (I41).
//!
//! The replicas are a `$share` group with the shared queue. They read one configuration file, and a
//! [`Balancer`] at the address of the admin API gives each request to the next replica.
//!
//! A test of the admin API or of the page uses [`in_both_deployments!`](crate::in_both_deployments),
//! unless it is about something that belongs to one process:
//!
//! - `tap`, `reload`, `plan`, `reconnect`, the recent events and the curves;
//! - a process that is halted, killed or restarted;
//! - the listener, with its socket, its TLS and its limits;
//! - the place of a message within one queue;
//! - the log, and the files in the data folder.
//!
//! The page with 1,000 routes also has one process: three debug builds with that many routes lose their
//! leases on a machine with two cores.

use std::fmt::Debug;
use std::time::Duration;

use bridge_testkit::{
    Balancer, BindingLedger, BridgeProcess, BridgeProcessBuilder, Installation, PortLease,
    Postgres, http, wait_for,
};
use futures_util::future::join_all;
use serde_json::Value;

const REPLICAS: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(60);

/// Makes the tests `NAME::single` and `NAME::replicas` of `async fn NAME(deployment: Deployment)`.
///
/// Attributes before the name apply to both tests. After `gate_single:`, only the test with one process
/// is in the gate.
#[macro_export]
macro_rules! in_both_deployments {
    (gate_single: $name:ident) => {
        $crate::in_both_deployments!(
            @tests $name [] [ignore = "long suite: the gate starts replicas only for some calls"]
        );
    };
    ($(#[$both:meta])* $name:ident) => {
        $crate::in_both_deployments!(@tests $name [$($both),*] [$($both),*]);
    };
    (@tests $name:ident [$($single:meta),*] [$($replicas:meta),*]) => {
        mod $name {
            use $crate::deployment::Deployment;

            #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
            $(#[$single])*
            async fn single() {
                Box::pin(super::$name(Deployment::Single)).await;
            }

            #[cfg(feature = "postgres")]
            #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
            $(#[$replicas])*
            async fn replicas() {
                Box::pin(super::$name(Deployment::Replicas)).await;
            }
        }
    };
}

/// How the bridge of a test runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Deployment {
    /// One process with a journal.
    #[default]
    Single,
    /// Three replicas with the shared queue, behind a balancer.
    Replicas,
}

/// What runs beside the first process of a bridge. For [`Deployment::Single`], this is nothing.
#[derive(Debug, Default)]
pub struct Peers {
    processes: Vec<BridgeProcess>,
    /// The admin ports of all replicas.
    admin_ports: Vec<PortLease>,
    _servers: Option<(Balancer, Postgres, Vec<PortLease>)>,
}

// === impl Deployment ===

impl Deployment {
    /// Starts the bridge of `installation`, whose file is written for one process. Its admin API
    /// takes `token` at `port`.
    pub async fn start(
        self,
        installation: &Installation,
        process: BridgeProcessBuilder,
        (port, token): (u16, &str),
    ) -> (BridgeProcess, Peers) {
        if self == Self::Single {
            return (process.start().await, Peers::default());
        }
        let database = Postgres::start().await;
        installation.edit(|yaml| for_replicas(yaml, &database));
        let ports = || Vec::from([(); REPLICAS].map(|()| PortLease::take()));
        let (admin_ports, monitor_ports) = (ports(), ports());
        let replicas = (0..REPLICAS).map(|number| {
            let process = process.clone().env("REPLICA", number.to_string());
            let monitor = monitor_ports[number].port();
            let process = process.env("MONITOR_PORT", monitor.to_string());
            let process = process.env("ADMIN_PORT", admin_ports[number].port().to_string());
            process.monitor_port(monitor).start()
        });
        let mut processes = join_all(replicas).await;
        for port in &admin_ports {
            until_it_knows_the_others(port.port(), token).await;
        }
        let balancer = Balancer::at(port, admin_ports.iter().map(PortLease::port).collect()).await;
        let first = processes.remove(0);
        let peers = Peers {
            processes,
            admin_ports,
            _servers: Some((balancer, database, monitor_ports)),
        };
        (first, peers)
    }

    /// Checks that exactly these messages have arrived. One process also keeps their order; a group does not.
    #[track_caller]
    pub fn assert_arrived<T: Ord + Debug>(self, mut arrived: Vec<T>, mut expected: Vec<T>) {
        if self == Self::Replicas {
            arrived.sort();
            expected.sort();
        }
        assert_eq!(arrived, expected);
    }
}

// === impl Peers ===

impl Peers {
    /// Whether the bridge is one process.
    pub const fn is_empty(&self) -> bool {
        self.processes.is_empty()
    }

    /// All processes of the bridge.
    pub fn with<'a>(&'a self, first: &'a BridgeProcess) -> impl Iterator<Item = &'a BridgeProcess> {
        std::iter::once(first).chain(&self.processes)
    }

    /// The address of each replica, for a call that belongs to one process.
    pub fn admin_urls(&self) -> impl Iterator<Item = String> {
        let ports = self.admin_ports.iter();
        ports.map(|it| format!("http://127.0.0.1:{}", it.port()))
    }

    /// The address of the replica with this name.
    pub fn admin_url(&self, replica: &str) -> String {
        let number = replica.trim_start_matches("replica-").parse().unwrap();
        self.admin_urls().nth(number).unwrap()
    }

    /// The sum of a counter or gauge over all processes.
    pub async fn metric(
        &self,
        first: &BridgeProcess,
        name: &str,
        labels: &[(&str, &str)],
    ) -> Option<u64> {
        let mut sum = None;
        for process in self.with(first) {
            if let Some(value) = process.metrics().await.whole(name, labels) {
                *sum.get_or_insert(0) += value;
            }
        }
        sum
    }

    /// The ledger of a route and its binding, summed over all processes.
    pub async fn ledger(
        &self,
        first: &BridgeProcess,
        (route, binding): (&str, &str),
    ) -> BindingLedger {
        let mut sum = BindingLedger::of(&first.metrics().await, route, binding);
        for process in &self.processes {
            sum += BindingLedger::of(&process.metrics().await, route, binding);
        }
        sum
    }
}

/// Changes the file of one process into that of a group. Without the variables, as in a command, the
/// file leads to the balancer.
fn for_replicas(yaml: &str, database: &Postgres) -> String {
    let (mut text, mut section) = (String::new(), "");
    for line in yaml.lines() {
        if !line.starts_with(' ') {
            section = line.split(':').next().unwrap_or_default();
        }
        let with_port = |variable| {
            change_value(line, "listen: ", &|address| {
                let (host, port) = address.rsplit_once(':').unwrap();
                format!("\"{host}:${{{variable}:-{port}}}\"")
            })
        };
        let numbered = |name: &str| format!("\"{name}-${{REPLICA:-0}}\"");
        text += &match section {
            "bridge" => change_value(line, "id: ", &|id| {
                format!("{id}, instance_id: {}", numbered("replica"))
            }),
            "data_dir" => change_value(line, "data_dir: ", &numbered),
            "admin" => with_port("ADMIN_PORT"),
            "monitor" => with_port("MONITOR_PORT"),
            "sessions" => change_value(line, "client_id: ", &numbered),
            "routes" => with_shared_filters(line),
            _ => line.to_owned(),
        };
        text.push('\n');
    }
    let (url, password) = (database.url(), database.password_file());
    let password = password.display();
    format!("store: {{ postgres: {{ url: '{url}', password_file: '{password}' }} }}\n{text}")
}

/// Replaces the value behind `key`, if the line has that key. `change` gets the value without quotes.
fn change_value(line: &str, key: &str, change: &dyn Fn(&str) -> String) -> String {
    let Some((before, rest)) = line.split_once(key) else {
        return line.to_owned();
    };
    let (value, after) = rest.split_at(rest.find([',', ' ']).unwrap_or(rest.len()));
    let value = change(value.trim_matches(['"', '\'']));
    format!("{before}{key}{value}{after}")
}

fn with_shared_filters(line: &str) -> String {
    let Some((before, rest)) = line.split_once("topics: [") else {
        return line.to_owned();
    };
    let (filters, after) = rest.split_once(']').unwrap();
    let shared = |filter: &str| format!("'$share/group/{}'", filter.trim_matches(['"', '\'']));
    let filters: Vec<_> = filters.split(", ").map(shared).collect();
    format!("{before}topics: [{}]{after}", filters.join(", "))
}

async fn until_it_knows_the_others(port: u16, token: &str) {
    let bearer = format!("Bearer {token}");
    wait_for("the replica knows the others", TIMEOUT, async || {
        let headers = [("authorization", bearer.as_str())];
        let answer = http::request(port, "GET", "/api/v1/replicas", &headers, "").await;
        let others: Value = serde_json::from_str(&answer.ok()?.body).ok()?;
        (others["items"].as_array()?.len() == REPLICAS - 1).then_some(())
    })
    .await;
}
