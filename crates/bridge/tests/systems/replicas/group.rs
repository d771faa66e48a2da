//! Some replicas with one configuration, between two brokers.

use std::ops::Range;
use std::time::Duration;

use bridge_testkit::{
    Balancer, BindingLedger, BridgeProcess, Installation, MessageCollector, Mosquitto, PortLease,
    Postgres, RawClient, RawPublish, TestConfig, http, numbered, wait_for, wait_until,
};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::PROGRAM;

/// How long a test waits for something that has to happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
/// The lease of every replica, unless a test sets another one.
pub(crate) const LEASE: Duration = Duration::from_secs(5);
/// The access rules of both brokers.
pub(crate) const ALLOWED: &str = "topic readwrite #\n";
/// The admin token of all replicas.
pub(crate) const TOKEN: &str = "swordfish-0123456789abcdef";

/// A number from the environment.
pub(crate) fn asked(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{name} is a number")),
    )
}

/// How the replicas read from the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reading {
    /// Each gets a part of the messages.
    Shared,
    /// Like [`Self::Shared`], but the source keeps nothing for a replica that disconnects.
    Ephemeral,
    /// One at a time gets all of them.
    Exclusive,
}

pub(crate) struct Replica {
    pub(crate) bridge: BridgeProcess,
    pub(crate) admin: PortLease,
    pub(crate) installation: Installation,
}

/// Replicas, their brokers and their database.
pub(crate) struct Group {
    pub(crate) database: Postgres,
    /// Has every commit, and can replace the database.
    pub(crate) follower: Option<Postgres>,
    /// A server that was replaced. Its folder has the file with the password.
    replaced: Option<Postgres>,
    /// The URL for the replicas, if not that of the database and its follower.
    pub(crate) url: Option<String>,
    pub(crate) source: Mosquitto,
    pub(crate) destination: Mosquitto,
    pub(crate) replicas: Vec<Replica>,
    pub(crate) reading: Reading,
    /// If not, each replica has its own journal.
    pub(crate) has_shared_queue: bool,
    pub(crate) lease: Duration,
    /// A line for the route.
    pub(crate) route: &'static str,
    /// A line for the top level of the configuration.
    pub(crate) top: &'static str,
    /// How many published messages may be unanswered at a time.
    pub(crate) max_in_flight: u16,
}

impl Drop for Group {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("{}", self.logs());
        }
    }
}

impl Group {
    /// Starts `count` replicas.
    pub(crate) async fn start(count: usize, reading: Reading) -> Self {
        let mut group = Self::prepare(reading).await;
        for _ in 0..count {
            group.add().await;
        }
        group
    }

    /// Starts replicas that put every message into their queue, in a database that another server
    /// follows.
    pub(crate) async fn with_follower(count: usize, reading: Reading) -> Self {
        let mut group = Self::prepare(reading).await;
        group.route = "delivery: outbox";
        group.follower = Some(group.database.follower().await);
        group.database.set("synchronous_standby_names", "*").await;
        for _ in 0..count {
            group.add().await;
        }
        group
    }

    /// Starts the brokers and the database, and no replica.
    pub(crate) async fn prepare(reading: Reading) -> Self {
        let broker = || {
            let broker = Mosquitto::builder().persistence(true).acl(ALLOWED);
            broker.max_queued_messages(1_000_000).terse().start()
        };
        Self {
            database: Postgres::start().await,
            follower: None,
            replaced: None,
            url: None,
            source: broker().await,
            destination: broker().await,
            replicas: Vec::new(),
            reading,
            has_shared_queue: true,
            lease: LEASE,
            route: "delivery: store_and_forward",
            top: "",
            max_in_flight: 1_000,
        }
    }

    /// The follower takes the place of the database, which is gone.
    pub(crate) async fn fail_over(&mut self) {
        self.database.kill().await;
        if let Some(follower) = self.follower.take() {
            follower.promote().await;
            self.replaced = Some(std::mem::replace(&mut self.database, follower));
        }
    }

    /// The URL of the database, or of both servers.
    fn url(&self) -> String {
        match (&self.url, &self.follower) {
            (Some(url), _) => url.clone(),
            (None, None) => self.database.url(),
            (None, Some(follower)) => self.database.url_with(follower),
        }
    }

    /// Starts one more replica. Returns its number.
    pub(crate) async fn add(&mut self) -> usize {
        let number = self.replicas.len();
        let admin = PortLease::take();
        let store = format!(
            "store: {{ postgres: {{ url: \"{}\", password_file: \"{}\", lease_ttl: {}s }} }}",
            self.url(),
            self.database.password_file().display(),
            self.lease.as_secs()
        );
        let config = TestConfig::between(self.source.url(), self.destination.url())
            .top(if self.has_shared_queue { &store } else { "" })
            .route(self.route)
            .top(self.top)
            .top(format!(
                "admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}",
                admin.port()
            ))
            .cloud(format!("max_in_flight: {}", self.max_in_flight))
            .cloud(format!(
                "client_id_suffix: nonce\n    status: {{ topic: up/{number} }}"
            ));
        let config = match self.reading {
            // The source broker keeps the messages of each replica.
            Reading::Shared => config
                .topics(&["$share/group/t/#"])
                .plant("session_mode: persistent"),
            Reading::Ephemeral => config
                .topics(&["$share/group/t/#"])
                .plant("session_mode: ephemeral"),
            Reading::Exclusive => config.topics(&["t/#"]).plant("session_mode: exclusive"),
        };
        let installation = Installation::with(|port| {
            let named = format!("id: test, instance_id: replica-{number} }}");
            let yaml = config.to_yaml(port).replace("id: test }", &named);
            match self.reading {
                Reading::Shared | Reading::Ephemeral => {
                    yaml.replace("bridge-plant", &format!("plant-{number}"))
                }
                Reading::Exclusive => yaml,
            }
        });
        let bridge = installation.bridge(PROGRAM).start().await;
        self.replicas.push(Replica {
            bridge,
            admin,
            installation,
        });
        number
    }

    pub(crate) async fn collector(&self) -> MessageCollector {
        MessageCollector::start(self.destination.port(), "t/#").await
    }

    /// Restarts the destination. Mosquitto 2.0.11 loses messages that it accepts after its restart and
    /// before its subscriber has returned. So the `running` replicas are halted until then.
    pub(crate) async fn restart_destination(
        &mut self,
        collector: &MessageCollector,
        running: &[usize],
    ) {
        let bridges: Vec<_> = running.iter().map(|n| &self.replicas[*n].bridge).collect();
        for bridge in &bridges {
            bridge.pause();
        }
        let before = collector.connections();
        self.destination.restart().await;
        wait_until("the collector returns", TIMEOUT, || {
            collector.connections() > before
        })
        .await;
        for bridge in bridges {
            bridge.resume();
        }
    }

    pub(crate) async fn publish(&self, messages: impl IntoIterator<Item = RawPublish>) {
        let mut client = RawClient::connect(self.source.port(), "publisher")
            .await
            .unwrap();
        client
            .publish_all(messages, 256)
            .await
            .expect_all_accepted();
        client.disconnect().await.unwrap();
    }

    /// Publishes messages with these numbers.
    pub(crate) async fn publish_numbers(&self, numbers: Range<u64>) {
        self.publish(numbers.map(|number| numbered("t", number, 64)))
            .await;
    }

    /// Waits until the queues of these replicas have at least `count` messages together.
    pub(crate) async fn until_queued(&self, replicas: &[usize], count: u64) {
        let end = Instant::now() + TIMEOUT;
        loop {
            let mut queued = 0;
            for number in replicas {
                queued += self.ledger(*number).await.queued;
            }
            if queued >= count {
                return;
            }
            assert!(Instant::now() < end, "only {queued} of {count} are queued");
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until the database has this many messages. The metrics also count those that are still
    /// being written: a replica that is halted then leaves them to the source.
    pub(crate) async fn until_stored(&self, count: u64) {
        wait_for("they are stored", TIMEOUT, async || {
            let stored = "SELECT count(*) FROM bridge_waiting";
            (self.database.sql(stored).await == count.to_string()).then_some(())
        })
        .await;
    }

    /// Waits until the database has no message, and checks that `subscriber` has got no further one.
    pub(crate) async fn assert_no_more(&self, subscriber: &mut RawClient) {
        self.until_stored(0).await;
        let client = RawClient::connect(self.destination.port(), "marker").await;
        let marker = RawPublish::new("t/marker", "");
        client.unwrap().publish(marker).await.unwrap();
        let next = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!(next.topic, "t/marker", "a further message: {next:?}");
    }

    /// Waits until the first replica owns its queue. Returns the name of the owner.
    pub(crate) async fn first_owner(&self) -> String {
        wait_for("the queue has an owner", TIMEOUT, async || {
            let exists = "SELECT to_regclass('bridge_owner') IS NOT NULL";
            if self.database.sql(exists).await != "t" {
                return None;
            }
            let owner = self.database.sql("SELECT name FROM bridge_owner").await;
            (!owner.is_empty()).then_some(owner)
        })
        .await
    }

    pub(crate) async fn ledger(&self, number: usize) -> BindingLedger {
        BindingLedger::of(&self.replicas[number].bridge.metrics().await, "all", "out")
    }

    /// The logs of all replicas, for a test that fails.
    pub(crate) fn logs(&self) -> String {
        let replicas = self.replicas.iter().enumerate();
        let logs = replicas.map(|(number, replica)| {
            format!("=== replica {number}\n{}\n", replica.bridge.output())
        });
        logs.collect()
    }

    /// Asks the admin API of a replica.
    pub(crate) async fn ask(&self, number: usize, method: &str, path: &str, body: &str) -> Value {
        let bearer = format!("Bearer {TOKEN}");
        let headers = [
            ("authorization", bearer.as_str()),
            ("content-type", "application/json"),
        ];
        let port = self.replicas[number].admin.port();
        let path = format!("/api/v1/{path}");
        let answer = http::request(port, method, &path, &headers, body).await;
        let answer = answer.unwrap();
        serde_json::from_str(&answer.body)
            .unwrap_or_else(|error| panic!("{error}: {}", answer.body))
    }

    /// One address for the admin APIs of all replicas.
    pub(crate) async fn balancer(&self) -> Balancer {
        Balancer::start(self.replicas.iter().map(|it| it.admin.port()).collect()).await
    }

    /// Runs a command for the admin API at `port`. Returns whether it has succeeded, and both its outputs.
    pub(crate) async fn command_at(port: u16, words: &str) -> (bool, String) {
        let mut command = tokio::process::Command::new(PROGRAM);
        command
            .args(words.split(' '))
            .env("BRIDGE_ADMIN_TOKEN", TOKEN);
        command.env("BRIDGE_ADMIN_URL", format!("http://127.0.0.1:{port}"));
        let output = command.output().await.unwrap();
        let said = String::from_utf8([output.stderr, output.stdout].concat());
        (output.status.success(), said.unwrap())
    }

    /// The replica that reads from the exclusive session.
    pub(crate) async fn active(&self) -> usize {
        wait_for("one is active", TIMEOUT, async || {
            for (number, replica) in self.replicas.iter().enumerate() {
                let asked = replica.bridge.get("/readyz");
                if let Ok(Ok(answer)) = tokio::time::timeout(Duration::from_secs(2), asked).await
                    && answer.status == 200
                    && answer.body.contains("role: active")
                {
                    return Some(number);
                }
            }
            None
        })
        .await
    }
}
