//! Topics move to another source session, while messages wait at the broker and new ones arrive (I33).

use std::fmt::Write as _;
use std::fs;
use std::time::Duration;

use bridge_testkit::{
    BridgeProcess, ClientOptions, Installation, MessageCollector, Mosquitto, Postgres, Proxy,
    RawClient, RawPublish, number_of, numbered, wait_for, wait_until,
};
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::admin_cli::site::run;
use crate::setup::{BRIDGE, TIMEOUT, publish, subscriber};

/// Messages go to the topics `t/0` to `t/7`.
const TOPICS: u64 = 8;
const STARTED: &str = "handover_started";
const FINISHED: &str = "handover_finished";
const UNSUBSCRIBED: &str = "leftover_subscription_ended";

/// The source sessions with their settings, and the routes with their `from`.
type Layout<'a> = (&'a [(&'a str, &'a str)], &'a [(&'a str, &'a str)]);

const A: (&str, &str) = ("a", "client_id: a");
const B: (&str, &str) = ("b", "client_id: b");
const ON_A: (&str, &str) = ("r", "session: a, topics: [t/#]");
const ON_B: (&str, &str) = ("r", "session: b, topics: [t/#]");
const OTHER_ON_A: (&str, &str) = ("other", "session: a, topics: [other/#]");
const AT_FIRST: Layout<'_> = (&[A], &[ON_A]);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum By {
    Reload,
    Restart,
    /// A reload, and a kill as soon as it has begun.
    Kill,
    /// A replica with an empty data folder follows.
    Takeover,
}

/// Two brokers, and a bridge whose source sessions change.
struct Plant {
    source: Mosquitto,
    /// The address of the source broker.
    url: String,
    destination: Mosquitto,
    collector: MessageCollector,
    /// Settings of all source sessions.
    common: String,
    /// Further lines at the top of the file.
    top: String,
    installation: Installation,
    bridge: BridgeProcess,
    sent: u64,
    /// The time between two live messages.
    pause: Duration,
}

impl Plant {
    async fn start(source: Mosquitto, common: &str, top: &str, layout: Layout<'_>) -> Self {
        let url = source.url();
        Self::start_at(source, url, (common, top), layout).await
    }

    async fn start_at(
        source: Mosquitto,
        url: String,
        (common, top): (&str, &str),
        layout: Layout<'_>,
    ) -> Self {
        let destination = large_broker().await;
        let collector = MessageCollector::start(destination.port(), "t/#").await;
        let urls = (&*url, &*destination.url());
        let installation = Installation::with(|port| yaml(port, urls, (common, top), layout));
        let bridge = installation.bridge(BRIDGE).start().await;
        let mut plant = Self {
            source,
            url,
            destination,
            collector,
            common: common.to_owned(),
            top: top.to_owned(),
            installation,
            bridge,
            sent: 0,
            pause: Duration::from_millis(2),
        };
        // A standby is ready too, so only a message proves the subscription.
        wait_for("the first message", TIMEOUT, async || {
            publish(plant.source.port(), [numbered("t", 0, 64)]).await;
            (plant.collector.distinct() > 0).then_some(())
        })
        .await;
        plant.sent = 1;
        plant.send(TOPICS).await;
        plant.collector.until(plant.sent, TIMEOUT).await;
        plant
    }

    fn yaml(&self, port: u16, layout: Layout<'_>) -> String {
        let urls = (&*self.url, &*self.destination.url());
        yaml(port, urls, (&self.common, &self.top), layout)
    }

    fn write(&self, layout: Layout<'_>) {
        let yaml = self.yaml(self.bridge.monitor_port(), layout);
        fs::write(self.installation.config_path(), yaml).unwrap();
    }

    async fn send(&mut self, count: u64) {
        let numbers = self.sent..self.sent + count;
        publish(self.source.port(), numbers.map(message)).await;
        self.sent += count;
    }

    fn logged(&self, event: &str) -> usize {
        self.bridge.stderr().matches(event).count()
    }

    async fn until_logged(&self, event: &str, times: usize) {
        wait_until(event, TIMEOUT, || self.logged(event) >= times).await;
    }

    async fn stop(&mut self) {
        self.bridge.sigterm();
        assert!(self.bridge.wait().await.success());
    }

    /// Changes the configuration while `backlog` messages wait at the source and more arrive. Returns
    /// when all have arrived, with the number of repeats.
    async fn change(&mut self, by: By, backlog: u64, layout: Layout<'_>) -> u64 {
        let repeats = self.collector.tally().duplicates();
        let reloads = self.logged("config_reloaded");
        match by {
            By::Reload | By::Kill => self.bridge.pause(),
            By::Restart | By::Takeover => self.stop().await,
        }
        self.send(backlog).await;
        let (stop, stopped) = oneshot::channel();
        let live = tokio::spawn(trickle(self.source.port(), self.sent, self.pause, stopped));
        self.write(layout);
        match by {
            By::Reload | By::Kill => {
                self.bridge.sighup();
                self.bridge.resume();
                self.until_logged("config_reloaded", reloads + 1).await;
            }
            By::Restart => self.bridge.relaunch(),
            By::Takeover => {
                self.installation = Installation::with(|port| self.yaml(port, layout));
                self.bridge = self.installation.bridge(BRIDGE).spawn();
            }
        }
        if by == By::Kill {
            self.bridge.kill().await;
            self.bridge.relaunch();
        }
        self.bridge.ready().await;
        self.collector.until(self.sent + 1, TIMEOUT).await;
        self.until_handed_over().await;
        stop.send(()).unwrap();
        self.sent = live.await.unwrap();
        self.check(&format!("{by:?} to {layout:?} with {}", self.common))
            .await;
        self.collector.tally().duplicates() - repeats
    }

    async fn reload(&self, layout: Layout<'_>) {
        let reloads = self.logged("config_reloaded");
        self.write(layout);
        self.bridge.sighup();
        self.until_logged("config_reloaded", reloads + 1).await;
    }

    /// Reloads the layouts while messages arrive, each as soon as the old session has unsubscribed.
    async fn reload_under_load(&mut self, layouts: &[Layout<'_>]) {
        let (stop, stopped) = oneshot::channel();
        let live = tokio::spawn(trickle(self.source.port(), self.sent, self.pause, stopped));
        self.collector.until(self.sent + TOPICS, TIMEOUT).await;
        for layout in layouts {
            let ended = self.logged(UNSUBSCRIBED);
            self.reload(*layout).await;
            self.until_logged(UNSUBSCRIBED, ended + 1).await;
        }
        self.until_handed_over().await;
        stop.send(()).unwrap();
        self.sent = live.await.unwrap();
    }

    /// Starts the bridge again, and the stopped database only when the sessions `a` and `b` are
    /// connected. Returns when all messages have arrived.
    async fn start_before(&mut self, server: &mut Postgres) {
        self.bridge.relaunch();
        wait_until("both sessions connect", TIMEOUT, || {
            let log = self.source.log();
            log.matches(" as a (").count() == 2 && log.contains(" as b (")
        })
        .await;
        server.restart().await;
        self.collector.until(self.sent, TIMEOUT).await;
    }

    async fn until_handed_over(&self) {
        wait_until("the end of the handover", TIMEOUT, || {
            let log = self.bridge.stderr();
            log.rfind(STARTED) <= log.rfind(FINISHED)
        })
        .await;
    }

    /// Nothing is missing, each topic is in order and has its newest value, and new messages arrive once.
    async fn check(&mut self, what: &str) {
        // These are behind all repeats.
        self.send(TOPICS).await;
        self.collector.until(self.sent, TIMEOUT).await;
        let before = self.collector.tally();
        assert_eq!(
            before.out_of_order_in_topic(),
            0,
            "{what}\n{}",
            self.bridge.stderr()
        );
        self.send(5 * TOPICS).await;
        self.collector.until(self.sent, TIMEOUT).await;
        assert_eq!(
            self.collector.tally().duplicates(),
            before.duplicates(),
            "{what}"
        );
        assert_eq!(self.values().await, self.newest(), "{what}");
    }

    /// The numbers of the retained values at the destination.
    async fn values(&self) -> Vec<u64> {
        let (mut client, mut values) = (subscriber(self.destination.port()).await, Vec::new());
        for _ in 0..TOPICS {
            values.extend(number_of(&client.recv(TIMEOUT).await.unwrap().payload));
        }
        values.sort_unstable();
        values
    }

    fn newest(&self) -> Vec<u64> {
        (self.sent - TOPICS..self.sent).collect()
    }

    async fn until_told(&self, text: &str, is_told: bool) {
        wait_for(text, TIMEOUT, async || {
            let answer = self.bridge.get("/readyz").await.ok()?;
            (answer.body.contains(text) == is_told).then_some(())
        })
        .await;
    }
}

fn yaml(
    port: u16,
    (source, cloud): (&str, &str),
    (common, top): (&str, &str),
    (sessions, routes): Layout<'_>,
) -> String {
    let mut yaml = format!(
        "bridge: {{ id: test }}\ndata_dir: data\nmonitor: {{ listen: \"127.0.0.1:{port}\" }}\n{top}\n\
         sessions:\n  cloud: {{ url: \"{cloud}\", client_id: cloud }}\n"
    );
    for (name, settings) in sessions {
        let url = format!("url: \"{source}\", ");
        let url = if settings.contains("url") { "" } else { &url };
        let reconnect = "reconnect: { min: 20ms, max: 200ms }";
        writeln!(
            yaml,
            "  {name}: {{ {url}{settings}, {reconnect}, {common} }}"
        )
        .unwrap();
    }
    yaml.push_str("routes:\n");
    for (name, from) in routes {
        // On MQTT 3.1.1, live messages arrive without the retain flag.
        let out = "{ out: { session: cloud, retain: always, on_removed: drain } }";
        writeln!(yaml, "  {name}: {{ from: {{ {from} }}, bindings: {out} }}").unwrap();
    }
    yaml
}

fn message(number: u64) -> RawPublish {
    numbered("t", number, 64).retained()
}

/// Publishes about 300 messages per second, from the number `next` on. Returns the next number.
async fn trickle(
    port: u16,
    mut next: u64,
    pause: Duration,
    mut stop: oneshot::Receiver<()>,
) -> u64 {
    let mut client = RawClient::connect(port, "trickle").await.unwrap();
    while stop.try_recv().is_err() {
        assert!(client.publish(message(next)).await.unwrap() < 0x80);
        next += 1;
        sleep(pause).await;
    }
    next
}

async fn large_broker() -> Mosquitto {
    let builder = Mosquitto::builder().terse();
    builder.max_queued_messages(100_000).start().await
}

/// Applies the layouts one after the other.
async fn walk(by: By, common: &str, top: &str, layouts: &[Layout<'_>]) {
    let mut plant = Plant::start(large_broker().await, common, top, layouts[0]).await;
    for layout in &layouts[1..] {
        let after_backlog = plant.sent + 1_000;
        let repeats = plant.change(by, 1_000, *layout).await;
        println!("{by:?} with {common} to {layout:?}: {repeats} repeats");
        // Messages of the overlap are repeated, and a busy machine makes it longer. The backlog is not.
        let most = (plant.sent - after_backlog).max(500);
        assert!(
            by == By::Kill || repeats < most,
            "{repeats} repeats, {most} live messages"
        );
    }
}

/// The old session stays, loses its last route, or leaves the file; the topics are split and joined.
const MOVES: &[Layout<'_>] = &[
    (&[A], &[ON_A, OTHER_ON_A]),
    (&[A, B], &[ON_B, OTHER_ON_A]),
    (&[A, B], &[ON_A]),
    (&[B], &[ON_B]),
    (
        &[A, B],
        &[
            ("r", "session: b, topics: [t/#], except: [t/1, t/2]"),
            ("part", "session: a, topics: [t/1, t/2]"),
        ],
    ),
    (&[A], &[ON_A, OTHER_ON_A]),
];

/// The session is renamed, gets another client id, and its filter is widened and split.
const RENAMES: &[Layout<'_>] = &[
    AT_FIRST,
    (&[("b", "client_id: a")], &[ON_B]),
    (&[B], &[("r", "session: b, topics: [\"#\"]")]),
    (
        &[("b", "client_id: c")],
        &[("renamed", "session: b, topics: [t/+]")],
    ),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reload_moves_a_route_while_5000_wait_at_the_source() {
    let mut plant = Plant::start(large_broker().await, "protocol: 5", "", AT_FIRST).await;
    let repeats = plant.change(By::Reload, 5_000, (&[A, B], &[ON_B])).await;
    assert!(repeats < 500, "{repeats} repeats");
    assert_eq!(
        (
            plant.logged(FINISHED),
            plant.logged("handover_out_of_order")
        ),
        (1, 0)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stock_broker_drops_nothing_meanwhile() {
    let source = Mosquitto::builder().stock().start().await;
    let mut plant = Plant::start(source, "protocol: 3.1.1", "", AT_FIRST).await;
    plant.change(By::Reload, 500, (&[B], &[ON_B])).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_steady_traffic_does_not_hide_the_end_of_the_backlog_from_a_split() {
    let source = Mosquitto::builder().stock().max_queued_messages(200);
    let source = source.start().await;
    // On a slow line, some messages are always in flight.
    let proxy = Proxy::start(source.port()).await;
    proxy.delay(Duration::from_millis(10));
    let mut plant = Plant::start_at(source, proxy.url(), ("protocol: 3.1.1", ""), AT_FIRST).await;
    // The messages of two round trips and a pause have to fit into the broker's window of 20.
    plant.pause = Duration::from_millis(8);
    let rest = ("r", "session: a, topics: [t/0, t/1, t/2, t/3, t/4, t/5]");
    let part = ("part", "session: b, topics: [t/6, t/7]");
    plant.reload_under_load(&[(&[A, B], &[rest, part])]).await;
    assert_eq!(plant.logged("handover_out_of_order"), 0);
    plant.check("a split").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i32_a_session_that_waits_for_another_one_is_a_condition() {
    const TOLD: &str = "source b is held up";
    let source = large_broker().await;
    let proxy = Proxy::start(source.port()).await;
    let direct = format!("client_id: b, url: \"{}\"", source.url());
    let mut plant = Plant::start_at(source, proxy.url(), ("protocol: 5", ""), AT_FIRST).await;
    proxy.stall();
    plant.reload((&[A, ("b", &direct)], &[ON_B])).await;
    plant.until_told(TOLD, true).await;
    proxy.resume();
    plant.until_told(TOLD, false).await;
    plant.until_handed_over().await;
    plant.check("the old session was silent").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_handover_goes_on_while_the_reload_waits_for_another_broker() {
    let source = large_broker().await;
    let proxy = Proxy::start(source.port()).await;
    let silent = format!("client_id: c, url: \"{}\"", proxy.url());
    let c = ("c", &*silent);
    let layout: Layout<'_> = (&[A, c], &[ON_A, ("other", "session: c, topics: [x]")]);
    let plant = Plant::start(source, "protocol: 5", "", layout).await;
    proxy.stall();
    let other = ("other", "session: c, topics: [z]");
    plant.reload((&[B, c], &[ON_B, other])).await;
    let log = plant.bridge.stderr();
    let (during, _) = log.split_once("config_reloaded").unwrap();
    assert!(during.contains(UNSUBSCRIBED), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plan_shows_without_a_bridge_that_the_start_will_hand_topics_over() {
    let mut plant = Plant::start(large_broker().await, "protocol: 5", "", AT_FIRST).await;
    plant.stop().await;
    plant.write((&[("a", "client_id: new")], &[ON_A]));
    let path = plant.installation.config_path();
    let plan = run(&["plan", "--config", path.to_str().unwrap()], &[], b"").await;
    let (plan, expected) = (
        plan.all(),
        "session a: hands topics over to its new client id",
    );
    assert!(plan.contains(expected), "{plan}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_topics_move_between_sessions_by_reload() {
    walk(By::Reload, "protocol: 5", "", &MOVES[..5]).await;
    walk(By::Reload, "protocol: 3.1.1", "", RENAMES).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_topics_move_between_sessions_by_restart() {
    walk(By::Restart, "protocol: 3.1.1", "", MOVES).await;
    walk(By::Restart, "protocol: 5", "", RENAMES).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_kill_in_the_middle_of_a_move_loses_nothing() {
    walk(By::Kill, "protocol: 5", "", &MOVES[..4]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_topics_move_between_ephemeral_sessions() {
    walk(By::Reload, "session_mode: ephemeral", "", &MOVES[..5]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_session_that_becomes_ephemeral_gets_what_waited_for_it() {
    for (by, protocol) in [
        (By::Restart, "protocol: 5"),
        (By::Reload, "protocol: 3.1.1"),
    ] {
        let mut plant = Plant::start(large_broker().await, protocol, "", AT_FIRST).await;
        let ephemeral = ("a", "client_id: a, session_mode: ephemeral");
        plant.change(by, 1_000, (&[ephemeral], &[ON_A])).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_session_that_only_publishes_from_now_on_first_delivers_its_backlog() {
    let mut plant = Plant::start(large_broker().await, "protocol: 5", "", AT_FIRST).await;
    plant.stop().await;
    plant.send(1_000).await;
    plant.write((&[A, B], &[ON_B]));
    let back =
        "  back: { from: { session: cloud, topics: [back] }, bindings: { out: { session: a } } }\n";
    let path = plant.installation.config_path();
    fs::write(&path, fs::read_to_string(&path).unwrap() + back).unwrap();
    plant.bridge.relaunch();
    plant.until_logged(FINISHED, 1).await;
    plant.check("a only publishes").await;
    let mut client = RawClient::connect(plant.source.port(), "back")
        .await
        .unwrap();
    client.subscribe(&[("back", 1)]).await.unwrap();
    publish(plant.destination.port(), [RawPublish::new("back", "x")]).await;
    assert_eq!(client.recv(TIMEOUT).await.unwrap().topic, "back");
    assert!(!plant.source.log().contains("Client a already connected"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_an_ephemeral_session_that_connects_again_with_its_client_id_misses_nothing() {
    let ephemeral = "client_id: a, session_mode: ephemeral";
    for protocol in ["protocol: 5", "protocol: 3.1.1"] {
        // On a slow line, many messages are published during a reconnect.
        let source = large_broker().await;
        let proxy = Proxy::start(source.port()).await;
        proxy.delay(Duration::from_millis(10));
        let layout: Layout<'_> = (&[("a", ephemeral)], &[ON_A]);
        let mut plant = Plant::start_at(source, proxy.url(), (protocol, ""), layout).await;
        plant
            .change(By::Reload, 0, (&[("b", ephemeral)], &[ON_B]))
            .await;
        plant
            .change(By::Reload, 0, (&[("b", "client_id: a")], &[ON_B]))
            .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_an_ephemeral_session_misses_nothing_if_one_reload_follows_another_at_once() {
    let source = large_broker().await;
    let proxy = Proxy::start(source.port()).await;
    proxy.delay(Duration::from_millis(10));
    let common = ("session_mode: ephemeral", "");
    let mut plant = Plant::start_at(source, proxy.url(), common, AT_FIRST).await;
    let changed: Layout<'_> = (&[("a", "client_id: a, keep_alive: 41s")], &[ON_A]);
    plant.reload_under_load(&[changed, AT_FIRST, changed]).await;
    assert_eq!(plant.logged("temporary_client_failed"), 0);
    plant.check("three reloads").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i29_access_rules_that_hide_the_topics_from_the_temporary_client_are_reported() {
    let acl = "pattern write t/#\npattern read %c/#\n";
    let source = Mosquitto::builder().terse().acl(acl).start().await;
    let layout: Layout<'_> = (&[("a", "client_id: t")], &[ON_A]);
    let mut plant = Plant::start(source, "session_mode: ephemeral", "", layout).await;
    let changed: Layout<'_> = (&[("a", "client_id: t, keep_alive: 41s")], &[ON_A]);
    plant.reload_under_load(&[changed]).await;
    assert_eq!(plant.logged("temporary_client_failed"), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_start_without_the_database_drops_nothing_of_a_route_that_has_moved() {
    let mut server = Postgres::start().await;
    let layout: Layout<'_> = (&[A], &[ON_A, OTHER_ON_A]);
    let top = shared_queue(&server);
    let mut plant = Plant::start(large_broker().await, "protocol: 5", &top, layout).await;
    plant.stop().await;
    server.stop().await;
    plant.send(500).await;
    plant.write((&[A, B], &[ON_B, OTHER_ON_A]));
    plant.start_before(&mut server).await;
    plant.until_logged(FINISHED, 1).await;
    wait_for("I08: the newest values", TIMEOUT, async || {
        (plant.values().await == plant.newest()).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_without_the_database_a_moved_route_keeps_the_messages_that_another_route_takes_too() {
    let mut server = Postgres::start().await;
    let same = ("same", "session: a, topics: [t/#]");
    let top = shared_queue(&server);
    let mut plant = Plant::start(large_broker().await, "protocol: 5", &top, AT_FIRST).await;
    plant.stop().await;
    server.stop().await;
    plant.send(200).await;
    plant.write((&[A, B], &[ON_B, same]));
    // Only `r` publishes to the collector.
    let path = plant.installation.config_path();
    let yaml = fs::read_to_string(&path).unwrap();
    let (head, tail) = yaml.rsplit_once("session: cloud").unwrap();
    fs::write(path, format!("{head}session: cloud, add_prefix: x/{tail}")).unwrap();
    plant.start_before(&mut server).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i32_a_handover_that_cannot_be_recorded_is_a_condition_and_the_old_session_goes_on() {
    let mut plant = Plant::start(large_broker().await, "protocol: 5", "", AT_FIRST).await;
    let state = plant.installation.data_dir().join("state");
    let aside = state.with_extension("aside");
    fs::rename(&state, &aside).unwrap();
    fs::write(&state, "").unwrap();
    plant.reload((&[B], &[ON_B])).await;
    plant
        .until_logged("the handover from the client id a waits", 1)
        .await;
    plant.check("without the record").await;
    assert_eq!(plant.logged(UNSUBSCRIBED), 0);
    fs::remove_file(&state).unwrap();
    fs::rename(aside, state).unwrap();
    plant.until_handed_over().await;
    plant.check("with the record").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_new_session_that_cannot_connect_costs_no_message_and_doubles_none_for_good() {
    let mut plant = Plant::start(large_broker().await, "protocol: 5", "", AT_FIRST).await;
    let down = ("c", "client_id: c, url: \"mqtt://127.0.0.1:1\"");
    let rest = ("rest", "session: b, topics: [t/#], except: [t/1]");
    plant.write((&[A, B, down], &[("r", "session: c, topics: [t/1]"), rest]));
    plant.bridge.sighup();
    plant.until_logged("handover_out_of_order", 1).await;
    wait_for("each message arrives once", TIMEOUT, async || {
        let repeats = plant.collector.tally().duplicates();
        for _ in 0..3 {
            plant.send(TOPICS).await;
            plant.collector.until(plant.sent, TIMEOUT).await;
        }
        (plant.collector.tally().duplicates() == repeats).then_some(())
    })
    .await;
}

fn shared_queue(server: &Postgres) -> String {
    let (url, password) = (server.url(), server.password_file());
    let login = format!("url: \"{url}\", password_file: \"{}\"", password.display());
    format!("store: {{ postgres: {{ {login} }} }}")
}

async fn replicas_replace_one_another(top: &str) {
    let narrow = ("r", "session: a, topics: [t/+]");
    let layouts: &[Layout<'_>] = &[(&[A], &[narrow]), AT_FIRST, (&[B], &[ON_B])];
    walk(By::Takeover, "session_mode: exclusive", top, layouts).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_with_an_empty_data_folder_knows_the_subscriptions_by_the_lease_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("bridge.lease");
    let lease = format!("lease: {{ store: file, path: \"{}\" }}", path.display());
    replicas_replace_one_another(&lease).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_with_an_empty_data_folder_knows_the_subscriptions_by_the_shared_queue() {
    let server = Postgres::start().await;
    replicas_replace_one_another(&shared_queue(&server)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i33_a_session_that_cannot_be_reached_is_a_condition_until_it_is_read_or_given_up() {
    const TOLD: &str = "may hold messages for the client id a of the earlier session a";
    let source = large_broker().await;
    // The bridge cannot know that the two addresses are one broker.
    let proxy = Proxy::start(source.port()).await;
    let direct = format!("client_id: b, url: \"{}\"", source.url());
    let b = ("b", &*direct);
    let mut plant = Plant::start_at(source, proxy.url(), ("protocol: 5", ""), AT_FIRST).await;
    plant.stop().await;
    plant.send(500).await;
    plant.write((&[b], &[ON_B]));
    plant.bridge.relaunch();
    plant.until_told(TOLD, true).await;
    plant.bridge.ready().await;

    // The old session misses the newest values, so its backlog ends with old ones.
    let options = ClientOptions::new("a").resumed(Duration::from_secs(3600));
    let old = options.manual_acks().connect(plant.source.port()).await;
    let mut old = old.unwrap();
    assert_eq!(old.unsubscribe(&["t/#"]).await.unwrap(), [0]);
    drop(old);
    plant.send(TOPICS).await;
    plant.write((&[A, b], &[ON_B]));
    plant.bridge.sighup();
    plant.until_logged(FINISHED, 1).await;
    plant.collector.until(plant.sent, TIMEOUT).await;
    wait_for("I08: the newest values", TIMEOUT, async || {
        (plant.values().await == plant.newest()).then_some(())
    })
    .await;
    plant.until_told(TOLD, false).await;

    plant.stop().await;
    plant.write(AT_FIRST);
    plant.bridge.relaunch();
    plant.until_told("client id b", true).await;
    plant.top = "reload: { abandon_sessions: [b] }".to_owned();
    plant.write(AT_FIRST);
    plant.bridge.sighup();
    plant.until_told("client id b", false).await;
}
