//! Two brokers and a bridge between them.

pub(crate) mod scripted;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::{
    Behaviour, BindingLedger, BridgeProcess, ClientOptions, Installation, Mosquitto, PublishReply,
    RawAck, RawAckKind, RawClient, RawPacket, RawPublish, ScriptedBroker, TestConfig, wait_until,
};

/// The binary under test.
pub(crate) const BRIDGE: &str = env!("CARGO_BIN_EXE_mqtt-bridge");
/// How long a test waits for something that has to happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
/// The subscription option "retain as published": the broker does not clear the retain flag.
pub(crate) const RETAIN_AS_PUBLISHED: u8 = 0x08;

/// A bridge between two Mosquittos.
pub(crate) struct Line {
    pub(crate) source: Mosquitto,
    pub(crate) destination: Mosquitto,
    pub(crate) installation: Installation,
    pub(crate) bridge: BridgeProcess,
}

impl Line {
    /// Starts the brokers and the bridge. The brokers keep their messages on disk.
    pub(crate) async fn start(config: impl FnOnce(TestConfig) -> TestConfig) -> Self {
        let source = Mosquitto::builder().persistence(true).start().await;
        let destination = Mosquitto::builder().persistence(true).start().await;
        Self::between(source, destination, config).await
    }

    /// Starts the bridge between these brokers.
    pub(crate) async fn between(
        source: Mosquitto,
        destination: Mosquitto,
        config: impl FnOnce(TestConfig) -> TestConfig,
    ) -> Self {
        let config = config(TestConfig::between(source.url(), destination.url()));
        let installation = Installation::new(&config);
        let bridge = installation.bridge(BRIDGE).start().await;
        Self {
            source,
            destination,
            installation,
            bridge,
        }
    }

    /// Publishes at the source. Every message must be accepted.
    pub(crate) async fn publish(&self, messages: impl IntoIterator<Item = RawPublish>) {
        publish(self.source.port(), messages).await;
    }

    /// A new subscriber at the destination.
    pub(crate) async fn subscriber(&self) -> RawClient {
        subscriber(self.destination.port()).await
    }

    /// Waits until `messages` messages are in the queue.
    pub(crate) async fn queued(&self, messages: u64) {
        until_queued(&self.bridge, messages).await;
    }

    /// Waits until the bridge has received `received` messages and none of them waits.
    pub(crate) async fn drained(&self, received: u64) -> BindingLedger {
        until_drained(&self.bridge, received).await
    }
}

/// Publishes at a port of 127.0.0.1. Every message must be accepted.
pub(crate) async fn publish(port: u16, messages: impl IntoIterator<Item = RawPublish>) {
    let mut client = RawClient::connect(port, "publisher").await.unwrap();
    client
        .publish_all(messages, 100)
        .await
        .expect_all_accepted();
    client.disconnect().await.unwrap();
}

/// Subscribes to all topics at a port of 127.0.0.1, with "retain as published".
pub(crate) async fn subscriber(port: u16) -> RawClient {
    let mut client = ClientOptions::new("subscriber")
        .connect(port)
        .await
        .unwrap();
    let codes = client.subscribe(&[("#", 2 | RETAIN_AS_PUBLISHED)]).await;
    assert_eq!(codes.unwrap(), [2]);
    client
}

/// The retained messages of a Mosquitto below `prefix`, as sorted `name=payload`.
pub(crate) async fn values_below(port: u16, prefix: &str) -> Vec<String> {
    let mut client = RawClient::connect(port, "values").await.unwrap();
    client
        .subscribe(&[(format!("{prefix}#").as_str(), 0)])
        .await
        .unwrap();
    // Mosquitto answers the ping after it has sent the values.
    client.ping().await.unwrap();
    let arrived = client
        .collect_until_quiet(Duration::from_millis(1))
        .await
        .unwrap();
    let mut values: Vec<_> = (arrived.iter().filter(|it| it.retain))
        .map(|it| format!("{}={}", it.topic.trim_start_matches(prefix), it.text()))
        .collect();
    values.sort();
    values
}

/// Waits until `messages` messages are in the queue, and the ledger balances.
pub(crate) async fn until_queued(bridge: &BridgeProcess, messages: u64) {
    let what = format!("{messages} messages are queued");
    until(bridge, &what, |ledger| ledger.queued == messages).await;
}

/// Waits until the bridge has received `received` messages, none of them waits, and the ledger
/// balances.
pub(crate) async fn until_drained(bridge: &BridgeProcess, received: u64) -> BindingLedger {
    let what = format!("{received} messages are received and none waits");
    until(bridge, &what, |ledger| {
        ledger.received >= received && ledger.is_drained()
    })
    .await
}

/// Waits until the binding has logged `binding_live` this many times, counted over all starts of
/// the bridge. A connection alone is not enough: until the worker has checked the queue, new
/// messages go through the queue, and a refusal has a different effect there.
pub(crate) async fn until_live(bridge: &BridgeProcess, binding: &str, times: usize) {
    let what = format!("{binding} is live, {times} times in all");
    wait_until(&what, TIMEOUT, || {
        let log = bridge.stderr();
        let said = log.lines().filter(|line| line.contains("binding_live"));
        said.filter(|line| line.contains(binding)).count() >= times
    })
    .await;
}

/// Waits until the ledger of the only binding balances, and `condition` is true for it.
pub(crate) async fn until(
    bridge: &BridgeProcess,
    what: &str,
    condition: impl Fn(&BindingLedger) -> bool,
) -> BindingLedger {
    BindingLedger::until(bridge, ("all", "out"), what, TIMEOUT, condition).await
}

/// The ledger of the only binding.
pub(crate) async fn ledger(bridge: &BridgeProcess) -> BindingLedger {
    BindingLedger::of(&bridge.metrics().await, "all", "out")
}

/// Runs a `mqtt-bridge` command on the data folder with `--json`, and returns its answer.
pub(crate) async fn asked(installation: &Installation, command: &str) -> serde_json::Value {
    let output = said(installation, &format!("{command} --json")).await;
    serde_json::from_str(&output).unwrap_or_else(|error| panic!("{error}: {output}"))
}

/// Runs a `mqtt-bridge` command on the data folder, and returns its output. `DATA` in the command stands
/// for the folder.
pub(crate) async fn said(installation: &Installation, command: &str) -> String {
    let folder = installation.data_dir();
    let args = command.split(' ').flat_map(|word| match word {
        "DATA" => vec!["--data-dir".into(), folder.as_os_str().to_owned()],
        word => vec![word.into()],
    });
    let mut program = std::process::Command::new(tested_program());
    program.args(args);
    // Do not block this thread: the brokers of the test run on it.
    let output = tokio::task::spawn_blocking(move || program.output());
    let output = output.await.unwrap().unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{command}: {errors}");
    String::from_utf8(output.stdout).unwrap()
}

/// The sum of a counter or gauge over both connections of a session.
pub(crate) async fn of_session(bridge: &BridgeProcess, name: &str, session: &str) -> u64 {
    let metrics = bridge.metrics().await;
    let value = metrics.whole(name, &[("session", session)]);
    value.unwrap_or_else(|| panic!("no metric {name} of {session}"))
}

/// A destination that answers QoS 1 messages only after [`Self::release`].
pub(crate) struct Withholding {
    pub(crate) broker: ScriptedBroker,
    state: Arc<Mutex<Withheld>>,
}

#[derive(Default)]
struct Withheld {
    open: bool,
    ids: Vec<u16>,
}

impl Withholding {
    pub(crate) async fn start() -> Self {
        let state = Arc::new(Mutex::new(Withheld::default()));
        let shared = Arc::clone(&state);
        let behaviour = Behaviour::new().reply(move |received| {
            let mut state = shared.lock().unwrap();
            if state.open {
                return PublishReply::Accept;
            }
            state.ids.push(received.publish.id);
            PublishReply::Silence
        });
        Self {
            broker: ScriptedBroker::behaving(behaviour).await,
            state,
        }
    }

    /// Accepts the unanswered messages on the only connection, and all later ones.
    pub(crate) async fn release(&self) {
        let ids = {
            let mut state = self.state.lock().unwrap();
            state.open = true;
            std::mem::take(&mut state.ids)
        };
        for id in ids {
            let accepted = RawPacket::Ack(RawAck::new(RawAckKind::PubAck, id, 0));
            self.broker.send_packet_to_all(&accepted).await;
        }
    }
}

/// The program for commands and for the tests of memory. `BRIDGE_PROGRAM` may name another build.
pub(crate) fn tested_program() -> String {
    std::env::var("BRIDGE_PROGRAM").unwrap_or_else(|_| BRIDGE.to_owned())
}

/// Checks that the broker at `port` has no further message for `subscriber`: a marker arrives next.
pub(crate) async fn assert_no_more(port: u16, subscriber: &mut RawClient) {
    publish(port, [RawPublish::new("marker", "")]).await;
    let next = subscriber.recv(TIMEOUT).await.unwrap();
    assert_eq!(next.topic, "marker", "a further message: {next:?}");
}
