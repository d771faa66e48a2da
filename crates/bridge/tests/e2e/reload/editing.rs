//! A source, two recipients, and a bridge whose file a test edits field by field.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::ops::{Deref, DerefMut, Range};
use std::time::{Duration, Instant};

use bridge_testkit::{Mosquitto, PortLease, Postgres, Proxy, wait_for};
use serde_json::Value;

use super::logins::{BridgePort, Logins};
use super::traffic::{Recipient, Traffic};
use crate::fixture::{Bridge, BridgeBuilder, TOKEN, take_down, values};

/// Longer than elsewhere: with a shared queue, `session_left_behind` alone takes 20 seconds.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The fields of a configuration file, by their path.
#[derive(Debug, Clone, Default)]
pub(super) struct File(BTreeMap<Vec<String>, String>);

/// How a file is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum By {
    Reload,
    Force,
    Restart,
    Kill,
    /// A replica with an empty data folder follows.
    Replacement,
}

/// The brokers. A file has their URLs as `SOURCE`, `GATE`, `CLOUD`, `PARTNER` and `DIRECT`, which is
/// the cloud without its line.
pub(super) struct Brokers {
    pub(super) source: Mosquitto,
    source_port: BridgePort,
    /// A line to the source. While it is closed, the backlog of its sessions waits at the broker.
    pub(super) gate: Proxy,
    pub(super) cloud: Recipient,
    pub(super) partner: Recipient,
}

/// A bridge with an admin API, whose configuration is a [`File`].
pub(super) struct Replica {
    bridge: Bridge,
    urls: Urls,
}

type Urls = [(&'static str, String); 5];

// === impl File ===

impl File {
    /// A file with the route `r`, from the stream `t` behind the gate to the cloud.
    pub(super) fn with_one_route() -> Self {
        Self::default().edit(
            "sessions.plant.url: GATE
             sessions.cloud.url: CLOUD
             routes.r.from: { session: plant, topics: [t/#] }
             routes.r.bindings.out.session: cloud",
        )
    }

    /// Applies each line: `a.b: value`, `delete a.b` or `rename a.b a.c`.
    pub(super) fn edit(&self, lines: &str) -> Self {
        let path = |text: &str| text.split('.').map(str::to_owned).collect::<Vec<_>>();
        let mut fields = self.0.clone();
        for line in lines.lines().map(str::trim) {
            if let Some((key, value)) = line.split_once(": ") {
                fields.insert(path(key), value.to_owned());
                continue;
            }
            let mut paths = line.split(' ').skip(1).map(path);
            let (old, new) = (paths.next().unwrap(), paths.next());
            let taken: BTreeMap<_, _>;
            (taken, fields) = fields.into_iter().partition(|it| it.0.starts_with(&old));
            assert!(!taken.is_empty(), "{line}");
            if let Some(new) = new {
                let renamed = |key: Vec<_>| [&new, &key[old.len()..]].concat();
                fields.extend(taken.into_iter().map(|(key, value)| (renamed(key), value)));
            }
        }
        Self(fields)
    }

    /// Keeps the queue in this database, and makes all sessions exclusive.
    pub(super) fn shared(&self, database: &Postgres) -> Self {
        self.edit(&format!(
            "store.postgres: {{ url: \"{}\", password_file: \"{}\", lease_ttl: 10s }}
             every_session.session_mode: exclusive",
            database.url(),
            database.password_file().display()
        ))
    }

    /// Gives each session its name as its login, unless it has another one.
    pub(super) fn with_own_logins(&self) -> Self {
        self.edit("every_session.username: NAME")
    }

    /// By default, a session has its name as client id, and the fields of `every_session`.
    fn yaml(&self, monitor: u16, admin: u16, urls: &Urls) -> String {
        let mut file = Self::default().edit(&format!(
            "bridge.id: test
             data_dir: data
             monitor.listen: 127.0.0.1:{monitor}
             admin: {{ listen: \"127.0.0.1:{admin}\", token: {TOKEN} }}
             reload.watch: false
             every_session.reconnect: {{ min: 20ms, max: 200ms }}"
        ));
        file.0.extend(self.0.clone());
        let (common, mut fields): (BTreeMap<_, _>, _) =
            (file.0.into_iter()).partition(|(path, _)| path[0] == "every_session");
        for session in self.0.keys().filter(|path| path[0] == "sessions") {
            let common = common.iter().map(|(path, value)| (&*path[1], value));
            for (field, value) in common.chain([("client_id", &session[1])]) {
                let path = [&session[..2], &[field.to_owned()]].concat();
                let value = if value == "NAME" { &session[1] } else { value };
                fields.entry(path).or_insert_with(|| value.clone());
            }
        }
        let (mut yaml, mut previous) = (String::new(), Vec::new());
        for (path, value) in fields {
            let same = path.iter().zip(&previous).take_while(|(a, b)| a == b);
            for (depth, key) in path.iter().enumerate().skip(same.count()) {
                write!(yaml, "\n{}{key}:", "  ".repeat(depth)).unwrap();
            }
            let url = urls.iter().find(|(name, _)| *name == value);
            write!(yaml, " {}", url.map_or(&value, |(_, url)| url)).unwrap();
            previous = path;
        }
        yaml + "\n"
    }
}

// === impl Brokers ===

impl Brokers {
    pub(super) async fn with_logins(logins: Logins) -> Self {
        let source = Mosquitto::builder().terse();
        let source = source.config_line("log_type subscribe\nlog_type unsubscribe");
        let (source, source_port) = logins.start(source).await;
        Self {
            gate: Proxy::start(source_port.number).await,
            source,
            source_port,
            cloud: Recipient::start(logins).await,
            partner: Recipient::start(logins).await,
        }
    }

    /// Starts the brokers, an active bridge, and a publisher of the stream `t`.
    pub(super) async fn running(file: &File) -> (Self, Replica, Traffic) {
        Self::running_with(Logins::Unlimited, file).await
    }

    pub(super) async fn running_with(logins: Logins, file: &File) -> (Self, Replica, Traffic) {
        let brokers = Self::with_logins(logins).await;
        let bridge = brokers.replica(file).await;
        bridge.until_ready("full").await;
        let traffic = Traffic::to(&brokers.source, &["t"]).await;
        (brokers, bridge, traffic)
    }

    /// As [`Self::running`], with closed lines and `count` numbers in the queue of `r/out`.
    pub(super) async fn with_backlog(file: &File, count: u64) -> (Self, Replica, Traffic) {
        let (mut brokers, bridge, mut traffic) = Self::running(file).await;
        brokers.close_lines().await;
        traffic.send(count).await;
        bridge.until_queued("r", 2 * count).await;
        (brokers, bridge, traffic)
    }

    pub(super) async fn replica(&self, file: &File) -> Replica {
        let urls = [
            ("SOURCE", self.source_port.url()),
            ("GATE", self.gate.url()),
            ("CLOUD", self.cloud.line.url()),
            ("PARTNER", self.partner.line.url()),
            ("DIRECT", self.cloud.port.url()),
        ];
        Replica::start(file, urls).await
    }

    pub(super) async fn close_gate(&mut self) {
        take_down(&mut self.gate).await;
    }

    pub(super) async fn close_lines(&mut self) {
        take_down(&mut self.cloud.line).await;
        take_down(&mut self.partner.line).await;
    }

    pub(super) async fn open_lines(&mut self) {
        self.cloud.line.accept().await;
        self.partner.line.accept().await;
    }

    /// Waits until the source has this subscription, or has ended it.
    pub(super) async fn until_subscribed(&self, client_id: &str, filter: &str, expected: bool) {
        until_ok(async || {
            let log = self.source.log();
            let last = |qos| log.rfind(&format!(": {client_id} {qos}{filter}\n"));
            let is_subscribed = last("1 ").max(last("2 ")) > last("");
            require(
                is_subscribed == expected,
                format!("{client_id} {filter}\n{log}"),
            )
        })
        .await;
    }

    /// The events at a place, which is a recipient and a stream: `cloud/t`.
    pub(super) fn events(&self, place: &str) -> Vec<u64> {
        let (recipient, stream) = self.recipient(place);
        recipient.events(stream)
    }

    /// Waits until each number has arrived at one of the places.
    pub(super) async fn until_arrived(&self, places: &[&str], numbers: Range<u64>) {
        until_ok(async || {
            let arrived: BTreeSet<_> = places.iter().flat_map(|it| self.events(it)).collect();
            let missing: Vec<_> = numbers.clone().filter(|it| !arrived.contains(it)).collect();
            require(
                missing.is_empty(),
                format!("{places:?} of {numbers:?} lack {missing:?}"),
            )
        })
        .await;
    }

    pub(super) async fn assert_none_arrived(&self, place: &str, numbers: Range<u64>) {
        self.recipient(place).0.barrier().await;
        let mut arrived = self.events(place);
        arrived.retain(|number| numbers.contains(number));
        assert!(arrived.is_empty(), "{place} got {arrived:?} of {numbers:?}");
    }

    /// Waits until nothing waits in the bridge, and a place has the publisher's retained messages.
    pub(super) async fn until_values(&self, place: &str, bridge: &Replica, traffic: &Traffic) {
        let (recipient, stream) = self.recipient(place);
        let (prefix, expected) = (format!("{stream}/"), &traffic.values);
        until_ok(async || {
            let metrics = bridge.metrics().await;
            for name in ["bridge_queue_depth", "bridge_in_progress"] {
                let samples = metrics.samples().iter();
                let left: Vec<_> =
                    (samples.filter(|it| it.name == name && it.value != 0.0)).collect();
                require(
                    metrics.whole(name, &[]) == Some(0),
                    format!("{name} is not 0: {left:?}"),
                )?;
            }
            let all = values(recipient.broker.port()).await.into_iter();
            let found: BTreeMap<_, _> = all
                .filter_map(|(topic, value)| Some((topic.strip_prefix(&prefix)?.to_owned(), value)))
                .collect();
            require(
                found == *expected,
                format!("{place} retains {found:?}, not {expected:?}"),
            )
        })
        .await;
    }

    /// Waits until the cloud has all events and the right values of the stream `t`.
    pub(super) async fn until_complete(&self, bridge: &Replica, traffic: &Traffic) {
        self.until_arrived(&["cloud/t"], 0..traffic.sent).await;
        self.until_values("cloud/t", bridge, traffic).await;
    }

    fn recipient<'a>(&self, place: &'a str) -> (&Recipient, &'a str) {
        match place.split_once('/') {
            Some(("cloud", stream)) => (&self.cloud, stream),
            Some(("partner", stream)) => (&self.partner, stream),
            _ => panic!("{place} is no place"),
        }
    }
}

// === impl Replica ===

impl Replica {
    async fn start(file: &File, urls: Urls) -> Self {
        let admin = PortLease::take();
        let builder = BridgeBuilder::new(&|monitor| file.yaml(monitor, admin.port(), &urls));
        let bridge = builder.with_admin_at(admin).spawn();
        let mut replica = Self { bridge, urls };
        replica.until_started().await;
        replica
    }

    /// Writes a file beside that of the bridge, and returns its path.
    pub(super) fn write_as(&self, name: &str, file: &File) -> String {
        let path = self.installation.config_path().with_file_name(name);
        let yaml = file.yaml(self.monitor_port(), self.admin().0, &self.urls);
        fs::write(&path, yaml).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Replaces the file of the bridge by a rename.
    pub(super) fn write(&self, file: &File) {
        fs::rename(self.write_as("next", file), self.installation.config_path()).unwrap();
    }

    pub(super) async fn apply(&mut self, by: By, file: &File) {
        match by {
            By::Reload | By::Force => {
                self.write(file);
                let force = if by == By::Force { " --force" } else { "" };
                self.run(&format!("reload{force}")).await;
            }
            By::Restart => {
                self.stop().await;
                self.start_with(file).await;
            }
            By::Kill => {
                self.kill().await;
                self.start_with(file).await;
            }
            By::Replacement => {
                self.stop().await;
                *self = Self::start(file, self.urls.clone()).await;
            }
        }
    }

    /// A reload of this file has to be refused with these words.
    pub(super) async fn refuses(&self, file: &File, words: &[&str]) {
        self.write(file);
        let said = self.ask("reload").await;
        assert_eq!(said.code, 1, "{words:?}: {}", said.all());
        for word in words.iter().chain(&["--force", "removed: ["]) {
            assert!(said.all().contains(word), "no {word:?} in {}", said.all());
        }
    }

    pub(super) async fn start_with(&mut self, file: &File) {
        self.write(file);
        self.relaunch();
        self.until_started().await;
    }

    /// Waits until this replica is no standby, and is ready at this level.
    pub(super) async fn until_ready(&self, level: &str) {
        let path = format!("/readyz?level={level}");
        until_ok(async || {
            let bridge = self.api("bridge").await?;
            require(bridge["role"] != "standby", bridge.to_string())?;
            let answer = self.get(&path).await.unwrap();
            require(answer.status == 200, answer.body)
        })
        .await;
    }

    /// Waits until at least `count` messages are in the queue of the binding `out` of a route.
    pub(super) async fn until_queued(&self, route: &str, count: u64) {
        let labels = [("route", route), ("binding", "out")];
        until_ok(async || {
            let metrics = self.metrics().await;
            let depth = metrics.whole("bridge_queue_depth", &labels);
            require(
                depth >= Some(count),
                format!("{route} has {depth:?} of {count}"),
            )
        })
        .await;
    }

    /// Waits for a condition of this type with these words in its text or bindings, and returns it.
    pub(super) async fn until_condition(&self, kind: &str, words: &str) -> Value {
        until_ok(async || {
            let all = self.conditions().await;
            let has_words =
                |it: &Value| format!("{} {}", it["text"], it["bindings"]).contains(words);
            let found = all.iter().find(|it| it["type"] == kind && has_words(it));
            let texts: Vec<_> = all.iter().map(|it| &it["text"]).collect();
            (found.cloned()).ok_or_else(|| format!("no {kind} with {words:?} in {texts:#?}"))
        })
        .await
    }

    /// Waits for a condition of this type. Its remedy or its cause has to have all these words.
    pub(super) async fn until_advice(&self, kind: &str, words: &[&str]) {
        let condition = self.until_condition(kind, "").await.to_string();
        assert!(words.iter().all(|it| condition.contains(it)), "{condition}");
    }

    pub(super) async fn until_no_condition(&self, kinds: &[&str]) {
        until_ok(async || {
            let mut found = self.conditions().await;
            found.retain(|it| kinds.iter().any(|kind| it["type"] == *kind));
            require(found.is_empty(), format!("{found:#?}"))
        })
        .await;
    }

    async fn conditions(&self) -> Vec<Value> {
        let list = self.api("conditions").await.unwrap();
        list["items"].as_array().unwrap().clone()
    }

    async fn until_started(&mut self) {
        self.first_metrics().await;
        until_ok(async || self.api("bridge").await).await;
    }

    pub(super) async fn api(&self, path: &str) -> Result<Value, String> {
        let (admin, path) = (self.admin(), format!("/{path}"));
        let answer = admin.try_ask_within(TIMEOUT, "GET", &path, "").await;
        let answer = answer.map_err(|error| error.to_string())?;
        require(answer.status == 200, answer.body.clone())?;
        Ok(serde_json::from_str(&answer.body).unwrap())
    }
}

impl Deref for Replica {
    type Target = Bridge;

    fn deref(&self) -> &Bridge {
        &self.bridge
    }
}

impl DerefMut for Replica {
    fn deref_mut(&mut self) -> &mut Bridge {
        &mut self.bridge
    }
}

/// Waits until `check` passes. After the timeout, the test fails with the last complaint.
async fn until_ok<T>(mut check: impl AsyncFnMut() -> Result<T, String>) -> T {
    let begun = Instant::now();
    wait_for("the check", Duration::MAX, async || match check().await {
        Err(complaint) if begun.elapsed() > TIMEOUT => panic!("{complaint}"),
        result => result.ok(),
    })
    .await
}

fn require(holds: bool, complaint: String) -> Result<(), String> {
    holds.then_some(()).ok_or(complaint)
}
