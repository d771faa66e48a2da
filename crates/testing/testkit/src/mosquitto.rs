//! A real Mosquitto on its own port.

mod listener;

use std::fmt::Write as _;
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use bridge_test_programs::mosquitto_security_plugin;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use listener::{ListenerKind, MosquittoListener};

use crate::certificates::CertifiedKeyFiles;
use crate::port::PortLease;
use crate::program::{
    compile_library, conda_brokers_folder, provided, require_program, word_after,
};
use crate::signal::{self, Signal};
use crate::wait::{wait_for, wait_until};

/// The topic on which Mosquitto retains the number of messages that it has dropped.
pub(crate) const DROP_COUNTER: &str = "$SYS/broker/publish/messages/dropped";

/// How long a broker may take to start, to stop or to reload.
const TIMEOUT: Duration = Duration::from_secs(20);
/// How many times a start is tried: another program may take the port between the check and the
/// bind.
const ATTEMPTS: usize = 5;

/// The settings of a broker; created by [`Mosquitto::builder`].
#[derive(Debug, Clone)]
#[must_use = "a builder starts nothing before `start`"]
pub struct MosquittoBuilder {
    program: Option<PathBuf>,
    persistence: bool,
    acl: Option<String>,
    /// The configuration of the security plugin.
    security: Option<String>,
    takes_tokens: bool,
    users: Vec<(String, String)>,
    max_queued_messages: Option<u32>,
    nodelay: bool,
    max_inflight_messages: Option<u16>,
    message_size_limit: Option<u32>,
    terse: bool,
    lines: Vec<String>,
    listeners: Vec<ListenerKind>,
}

impl MosquittoBuilder {
    /// Runs the version from conda-forge, which has no security plugin.
    pub fn conda(mut self) -> Self {
        self.program = Some(provided(
            conda_brokers_folder().join("sbin/mosquitto"),
            "newer brokers",
        ));
        self
    }

    /// Keeps the defaults of Mosquitto, which other tests change: a queue of 1,000 messages for each
    /// client, Nagle's algorithm, and a short log.
    pub fn stock(mut self) -> Self {
        self.max_queued_messages = None;
        self.nodelay = false;
        self.terse()
    }

    /// Does not log each packet. Use this for long runs.
    pub fn terse(mut self) -> Self {
        self.terse = true;
        self
    }

    /// Whether sessions, queued messages and retained messages survive [`Mosquitto::stop`]. A
    /// [`Mosquitto::kill`] loses what was not saved before; `autosave_interval` sets how often the
    /// broker saves.
    pub fn persistence(mut self, persistence: bool) -> Self {
        self.persistence = persistence;
        self
    }

    /// The access control list in the format of mosquitto.conf(5). Without one, everything is
    /// allowed.
    pub fn acl(mut self, acl: impl Into<String>) -> Self {
        self.acl = Some(acl.into());
        self
    }

    /// Forbids everybody to publish or subscribe to `topic` and the topics below it. An access
    /// control list cannot refuse subscriptions: Mosquitto 2.0.11 accepts them all and then sends
    /// nothing. So this uses the security plugin, which refuses them. The plugin overrides the
    /// list.
    pub fn denying(mut self, topic: impl Into<String>) -> Self {
        let topic = format!("{}/#", topic.into());
        let deny = |action| json!({ "acltype": action, "topic": topic, "allow": false });
        let rules = ["publishClientSend", "subscribePattern"].map(deny);
        self.security = Some(security(&rules, true));
        self
    }

    /// Refuses each subscription that is not spelled exactly like `filter`.
    pub fn only_filter(mut self, filter: &str) -> Self {
        let rule = json!({ "acltype": "subscribeLiteral", "topic": filter, "allow": true });
        self.security = Some(security(&[rule], false));
        self
    }

    /// Adds the Authentication Method `OAUTH2-JWT`: see `tokens.c`, which is compiled with `cc`.
    pub fn taking_tokens(mut self) -> Self {
        self.takes_tokens = true;
        self
    }

    /// Users with their passwords. If there are any, clients without a user are refused.
    pub fn users<'a>(mut self, users: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let users = users.into_iter();
        self.users
            .extend(users.map(|(name, password)| (name.to_owned(), password.to_owned())));
        self
    }

    /// How many messages may wait for a client that is away or slow. The default of Mosquitto is
    /// 1,000, and it drops the rest silently; the default here is a million. Do not use 0: then
    /// Mosquitto 2.0.11 closes the connection after a denied publish.
    pub fn max_queued_messages(mut self, messages: u32) -> Self {
        self.max_queued_messages = Some(messages);
        self
    }

    /// How many unacknowledged messages the broker allows per client. It announces this as Receive
    /// Maximum.
    pub fn max_inflight_messages(mut self, messages: u16) -> Self {
        self.max_inflight_messages = Some(messages);
        self
    }

    /// The largest payload in bytes that the broker accepts.
    pub fn message_size_limit(mut self, bytes: u32) -> Self {
        self.message_size_limit = Some(bytes);
        self
    }

    /// Adds a listener with TLS: [`Mosquitto::tls_port`].
    pub fn tls(mut self, server: &CertifiedKeyFiles) -> Self {
        self.listeners.push(ListenerKind::Tls(server.clone()));
        self
    }

    /// Adds a listener with TLS for clients with a certificate from this authority:
    /// [`Mosquitto::mutual_tls_port`].
    pub fn mutual_tls(mut self, server: &CertifiedKeyFiles, authority: impl Into<PathBuf>) -> Self {
        let kind = ListenerKind::MutualTls(server.clone(), authority.into());
        self.listeners.push(kind);
        self
    }

    /// Adds a listener with WebSocket: [`Mosquitto::websocket_port`].
    pub fn websocket(mut self) -> Self {
        self.listeners.push(ListenerKind::WebSocket);
        self
    }

    /// Adds a listener with WebSocket over TLS: [`Mosquitto::secure_websocket_port`].
    pub fn secure_websocket(mut self, server: &CertifiedKeyFiles) -> Self {
        self.listeners
            .push(ListenerKind::SecureWebSocket(server.clone()));
        self
    }

    /// Adds a listener at `::1`: [`Mosquitto::ipv6_port`].
    pub fn ipv6(mut self) -> Self {
        self.listeners.push(ListenerKind::Ipv6);
        self
    }

    /// Adds a listener at a Unix socket: [`Mosquitto::unix_socket`].
    pub fn unix_socket(mut self) -> Self {
        self.listeners.push(ListenerKind::Unix);
        self
    }

    /// Adds a line to the configuration.
    pub fn config_line(mut self, line: impl Into<String>) -> Self {
        self.lines.push(line.into());
        self
    }

    /// Starts the broker and waits until it accepts connections.
    ///
    /// # Panics
    /// If it is not installed or does not start; the message contains its log.
    pub async fn start(self) -> Mosquitto {
        let mut failures = String::new();
        for _ in 0..ATTEMPTS {
            let mut broker = Mosquitto::prepare(&self);
            match broker.launch().await {
                Ok(()) => return broker,
                Err(log) if log.contains("Address already in use") => failures = log,
                Err(log) => panic!("mosquitto did not start:\n{log}"),
            }
        }
        panic!("mosquitto found no free port in {ATTEMPTS} attempts:\n{failures}");
    }

    fn config(&self, folder: &Path, port: u16, listeners: &[MosquittoListener]) -> String {
        let folder = folder.display();
        let mut config = format!(
            "listener {port} 127.0.0.1\n\
             allow_anonymous {}\n\
             log_dest stderr\n\
             {}\n\
             log_timestamp_format %Y-%m-%dT%H:%M:%S\n\
             persistence {}\n\
             persistence_location {folder}/\n",
            self.users.is_empty(),
            if self.terse {
                "log_type error\nlog_type warning\nlog_type notice\nlog_type information"
            } else {
                "log_type all"
            },
            self.persistence,
        );
        if rustix::process::geteuid().is_root() {
            // Otherwise it would switch to the user `mosquitto`, who cannot read this folder.
            config.push_str("user root\n");
        }
        if self.acl.is_some() {
            let _ = writeln!(config, "acl_file {folder}/acl");
        }
        if self.security.is_some() {
            let plugin = mosquitto_security_plugin()
                .expect("this Mosquitto lacks the plugin mosquitto_dynamic_security.so");
            let _ = writeln!(config, "plugin {}", plugin.display());
            let _ = writeln!(config, "plugin_opt_config_file {folder}/security.json");
        }
        if self.takes_tokens {
            let _ = writeln!(config, "plugin {folder}/tokens.so");
        }
        if !self.users.is_empty() {
            let _ = writeln!(config, "password_file {folder}/passwords");
        }
        if self.nodelay {
            config.push_str("set_tcp_nodelay true\n");
        }
        if let Some(messages) = self.max_queued_messages {
            let _ = writeln!(config, "max_queued_messages {messages}");
        }
        if let Some(messages) = self.max_inflight_messages {
            let _ = writeln!(config, "max_inflight_messages {messages}");
        }
        if let Some(bytes) = self.message_size_limit {
            let _ = writeln!(config, "message_size_limit {bytes}");
        }
        for line in &self.lines {
            let _ = writeln!(config, "{line}");
        }
        for listener in listeners {
            config.push_str(&listener.config());
        }
        config
    }
}

/// A running Mosquitto. It is killed on drop.
#[derive(Debug)]
pub struct Mosquitto {
    program: PathBuf,
    lease: PortLease,
    listeners: Vec<MosquittoListener>,
    folder: TempDir,
    child: Option<Child>,
}

impl Mosquitto {
    /// A broker with default settings: anonymous clients, everything allowed, no persistence.
    pub fn builder() -> MosquittoBuilder {
        MosquittoBuilder {
            program: None,
            persistence: false,
            acl: None,
            security: None,
            takes_tokens: false,
            users: Vec::new(),
            max_queued_messages: Some(1_000_000),
            nodelay: true,
            max_inflight_messages: None,
            message_size_limit: None,
            terse: false,
            lines: Vec::new(),
            listeners: Vec::new(),
        }
    }

    /// Starts a broker with default settings.
    pub async fn start() -> Self {
        Self::builder().start().await
    }

    /// The port on 127.0.0.1. It stays the same for the life of the broker.
    pub const fn port(&self) -> u16 {
        self.lease.port()
    }

    /// `mqtt://127.0.0.1:<port>`
    pub fn url(&self) -> String {
        format!("mqtt://127.0.0.1:{}", self.port())
    }

    /// The port with TLS.
    ///
    /// # Panics
    /// If [`MosquittoBuilder::tls`] was not called. The same applies to the other listeners below.
    pub fn tls_port(&self) -> u16 {
        self.listener(|kind| matches!(kind, ListenerKind::Tls(_)))
            .port()
    }

    /// The port with TLS that requires a client certificate.
    pub fn mutual_tls_port(&self) -> u16 {
        self.listener(|kind| matches!(kind, ListenerKind::MutualTls(..)))
            .port()
    }

    /// The port with WebSocket. It accepts every path.
    pub fn websocket_port(&self) -> u16 {
        self.listener(|kind| matches!(kind, ListenerKind::WebSocket))
            .port()
    }

    /// The port with WebSocket over TLS.
    pub fn secure_websocket_port(&self) -> u16 {
        self.listener(|kind| matches!(kind, ListenerKind::SecureWebSocket(_)))
            .port()
    }

    /// The port at `::1`.
    pub fn ipv6_port(&self) -> u16 {
        self.listener(|kind| matches!(kind, ListenerKind::Ipv6))
            .port()
    }

    /// The path of the Unix socket.
    pub fn unix_socket(&self) -> &Path {
        self.listener(|kind| matches!(kind, ListenerKind::Unix))
            .path()
    }

    fn listener(&self, wanted: impl Fn(&ListenerKind) -> bool) -> &MosquittoListener {
        let mut listeners = self.listeners.iter();
        listeners
            .find(|listener| wanted(listener.kind()))
            .expect("a listener that the builder was asked for")
    }

    /// The whole log of the broker, from all its starts.
    pub fn log(&self) -> String {
        let bytes = fs::read(self.log_path()).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// The log without the packets with which a bridge reads the drop counter.
    pub fn log_without_counter(&self) -> String {
        let log = self.log();
        let (mut kept, mut follows_counter) = (Vec::new(), false);
        for line in log.split_inclusive('\n') {
            let is_counter = line.contains(DROP_COUNTER);
            if is_counter && line.contains('\t') {
                // The line before names the packet that has this filter.
                kept.pop();
            }
            let is_answer = follows_counter && line.contains("SUBACK to");
            if !is_counter && !is_answer {
                kept.push(line);
            }
            follows_counter = is_counter;
        }
        kept.concat()
    }

    /// The version of the broker, for example `2.0.11`.
    ///
    /// # Panics
    /// If the version is not in its log.
    pub fn version(&self) -> String {
        word_after(&self.log(), "mosquitto version ")
    }

    /// The process id of the broker while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().and_then(Child::id)
    }

    /// Sets a new access control list. Open connections stay open. The new list applies to
    /// everything that reaches the broker after this returns.
    ///
    /// # Panics
    /// If the broker was started without a list, or is not running.
    pub async fn reload(&self, acl: &str) {
        let path = self.folder.path().join("acl");
        assert!(path.exists(), "start with `.acl(..)` to reload one");
        fs::write(&path, acl).expect("the ACL file is writable");
        self.read_again().await;
    }

    /// Adds a line to the configuration, and makes the broker read it. Open connections stay open.
    ///
    /// # Panics
    /// If the broker is not running.
    pub async fn reconfigure(&self, line: &str) {
        let path = self.folder.path().join("mosquitto.conf");
        let config = fs::read_to_string(&path).expect("the config is readable");
        fs::write(&path, format!("{config}\n{line}\n")).expect("the config is writable");
        self.read_again().await;
    }

    /// Sets other users and passwords. Mosquitto closes the connections of clients whose password
    /// is no longer right.
    ///
    /// # Panics
    /// If the broker was started without users, or is not running.
    pub async fn set_users(&self, users: &[(&str, &str)]) {
        let path = self.folder.path().join("passwords");
        assert!(path.exists(), "start with `.users(..)` to change them");
        let owned = |(name, password): &(&str, &str)| ((*name).to_owned(), (*password).to_owned());
        let users: Vec<_> = users.iter().map(owned).collect();
        write_passwords(&path, &users);
        self.read_again().await;
    }

    /// Makes the broker read its files again (SIGHUP).
    async fn read_again(&self) {
        const RELOADED: &str = "Reloading config.";
        let before = self.log().matches(RELOADED).count();
        signal::send(self.running(), Signal::HUP);
        // The broker has only one thread: after this log line, it reads the files before the next
        // packet.
        wait_until("mosquitto reloads its config", TIMEOUT, || {
            self.log().matches(RELOADED).count() > before
        })
        .await;
    }

    /// Stops the broker properly (SIGTERM), so that it saves its persistent data.
    pub async fn stop(&mut self) {
        self.end(Signal::TERM).await;
    }

    /// Kills the broker (SIGKILL).
    pub async fn kill(&mut self) {
        self.end(Signal::KILL).await;
    }

    /// The file in which a broker with persistence saves its sessions and values.
    pub fn saved_data(&self) -> PathBuf {
        self.folder.path().join("mosquitto.db")
    }

    /// Deletes what the broker has saved, so that its next start has no sessions and no values.
    pub fn delete_saved_data(&self) {
        let file = self.saved_data();
        if file.exists() {
            fs::remove_file(file).expect("the saved data can be deleted");
        }
    }

    /// Halts the broker (SIGSTOP): its connections stay open, and nothing answers.
    pub fn pause(&self) {
        signal::send(self.running(), Signal::STOP);
    }

    /// Resumes a halted broker (SIGCONT).
    pub fn resume(&self) {
        signal::send(self.running(), Signal::CONT);
    }

    /// Starts the broker again on the same port and with its saved data. Stops it first if it runs.
    ///
    /// # Panics
    /// If it does not start; the message contains its log.
    pub async fn restart(&mut self) {
        if self.child.is_some() {
            self.stop().await;
        }
        if let Err(log) = self.launch().await {
            panic!("mosquitto did not start again:\n{log}");
        }
    }

    fn prepare(builder: &MosquittoBuilder) -> Self {
        let lease = PortLease::take();
        let folder = tempfile::Builder::new()
            .prefix("bridge-mosquitto-")
            .tempdir()
            .expect("a temporary folder");
        let path = folder.path();
        let kinds = builder.listeners.iter().cloned();
        let listeners: Vec<_> = kinds
            .map(|kind| MosquittoListener::new(kind, path))
            .collect();
        let config = builder.config(path, lease.port(), &listeners);
        fs::write(path.join("mosquitto.conf"), config).expect("the config is writable");
        if let Some(acl) = &builder.acl {
            fs::write(path.join("acl"), acl).expect("the ACL file is writable");
        }
        if let Some(security) = &builder.security {
            let file = path.join("security.json");
            fs::write(file, security).expect("the plugin's file is writable");
        }
        if builder.takes_tokens {
            compile_library(path, "tokens", include_str!("mosquitto/tokens.c"));
        }
        if !builder.users.is_empty() {
            write_passwords(&path.join("passwords"), &builder.users);
        }
        Self {
            program: builder
                .program
                .clone()
                .unwrap_or_else(|| require_program("mosquitto")),
            lease,
            listeners,
            folder,
            child: None,
        }
    }

    /// Starts the process and waits until it accepts connections. If it does not, returns the log
    /// of this start.
    async fn launch(&mut self) -> Result<(), String> {
        let before = self.log().len();
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.log_path())
            .expect("the log is writable");
        let child = Command::new(&self.program)
            .arg("-c")
            .arg(self.folder.path().join("mosquitto.conf"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .expect("mosquitto can be executed");
        let child = self.child.insert(child);
        let log_path = self.folder.path().join("log");
        let new_log = || {
            let bytes = fs::read(&log_path).unwrap_or_default();
            String::from_utf8_lossy(bytes.get(before..).unwrap_or_default()).into_owned()
        };
        let started = async {
            wait_for("mosquitto starts", TIMEOUT, async || {
                if child
                    .try_wait()
                    .expect("the child can be waited for")
                    .is_some()
                {
                    return Some(Err(new_log()));
                }
                (new_log().contains(" running")).then_some(Ok(()))
            })
            .await
        };
        started.await?;
        // Mosquitto logs this line before its main loop begins, and ignores a SIGTERM that arrives
        // between the two. Only the main loop closes a finished connection, so wait for this.
        let answered = async {
            let mut connection = TcpStream::connect(("127.0.0.1", self.lease.port())).await?;
            connection.shutdown().await?;
            connection.read_to_end(&mut Vec::new()).await
        };
        match timeout(TIMEOUT, answered).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(format!("{error}\n{}", new_log())),
            Err(_) => Err(format!("mosquitto does not answer\n{}", new_log())),
        }
    }

    async fn end(&mut self, with: Signal) {
        let mut child = self.child.take().expect("mosquitto is running");
        // A halted process handles SIGTERM only after it is resumed.
        signal::send(&child, Signal::CONT);
        signal::send(&child, with);
        timeout(TIMEOUT, child.wait())
            .await
            .unwrap_or_else(|_| panic!("mosquitto did not end after {with:?}"))
            .expect("the child can be waited for");
    }

    fn running(&self) -> &Child {
        self.child.as_ref().expect("mosquitto is running")
    }

    fn log_path(&self) -> PathBuf {
        self.folder.path().join("log")
    }
}

/// The configuration of the plugin, with the same `rules` for everybody.
fn security(rules: &[serde_json::Value], may_subscribe: bool) -> String {
    json!({
        "defaultACLAccess": {
            "publishClientSend": true,
            "publishClientReceive": true,
            "subscribe": may_subscribe,
            "unsubscribe": true,
        },
        "roles": [{ "rolename": "everyone", "acls": rules }],
        "groups": [{ "groupname": "everyone", "roles": [{ "rolename": "everyone" }] }],
        "anonymousGroup": "everyone",
    })
    .to_string()
}

/// Hashes the passwords with the tool of mosquitto, which is in the same package.
fn write_passwords(path: &Path, users: &[(String, String)]) {
    let tool = require_program("mosquitto_passwd");
    fs::write(path, "").expect("the password file is writable");
    for (name, password) in users {
        let output = std::process::Command::new(&tool)
            .arg("-b")
            .arg(path)
            .args([name, password])
            .output()
            .expect("mosquitto_passwd can be executed");
        assert!(
            output.status.success(),
            "mosquitto_passwd: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
}
