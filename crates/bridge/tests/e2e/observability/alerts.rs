//! Each condition and each alert is there with its cause, and ends with it: a real Prometheus, the command line and a
//! real browser watch real bridges.

mod dashboard;
mod flow;
mod views;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::Duration;

use bridge_runtime::ConditionType as Type;
use bridge_testkit::{
    Behaviour, CertificateAuthority, CertifiedKeyFiles, Mosquitto, Postgres, Prometheus, Proxy,
    PublishReply, RawClient, RawDisconnect, RawPublish, ScriptedBroker, TestConfig, wait_for,
};

use self::views::{Views, command, conditions, with_admin};
use crate::connections::defaults::overflowing_a_subscriber;
use crate::fixture::{Bridge, Fixture, TIMEOUT, publish};
use crate::replicas::leave::{sharing, until_one_is_away};

fn rules() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config/prometheus/rules.yaml")
}

/// The rules with seconds in place of minutes.
fn hurried() -> String {
    let rules = std::fs::read_to_string(rules()).unwrap();
    let quick = |line: &str| match line.trim_start().strip_prefix("for: ") {
        Some(_) => "        for: 1s".to_owned(),
        None => line.to_owned(),
    };
    let rules: Vec<String> = rules.lines().map(quick).collect();
    let mut rules = rules.join("\n") + "\n";
    for (from, to) in [
        ("[10m]", "[10s]"),
        ("offset 10m", "offset 10s"),
        ("[20m]", "[20s]"),
        ("[15m]", "[45s]"),
        ("[1h]", "[10s]"),
        ("offset 1h", "offset 10s"),
        ("[2h]", "[20s]"),
        ("> 900", "> 2"),
    ] {
        assert!(rules.contains(from), "{from}");
        rules = rules.replace(from, to);
    }
    rules
}

/// Waits until an alert of a bridge fires, has `cure` done, and waits until the alert is over.
async fn fires(prometheus: &Prometheus, bridge: u16, alert: &str, cure: impl AsyncFnOnce()) {
    prometheus.until(alert, Some(bridge), true).await;
    cure().await;
    prometheus.until(alert, Some(bridge), false).await;
    println!("{alert}");
}

/// A broker that answers each message with the code that is set at the moment.
async fn answering(code: &Arc<AtomicU8>) -> ScriptedBroker {
    let code = Arc::clone(code);
    let behaviour =
        Behaviour::new().reply(move |_| PublishReply::Code(code.load(Ordering::SeqCst)));
    ScriptedBroker::behaving(behaviour).await
}

async fn down(views: &Views) {
    let prometheus = &views.prometheus;
    let mut env = Fixture::start(|config| config).await;
    let port = env.bridge.monitor_port();
    prometheus.watch(port);
    prometheus.until("BridgeDown", Some(port), false).await;
    env.bridge.kill().await;
    fires(prometheus, port, "BridgeDown", async || {
        env.bridge.relaunch();
    })
    .await;
}

async fn session_down(views: &Views) {
    let prometheus = &views.prometheus;
    let mut env = Fixture::start(|config| {
        with_admin(config).binding("queue: { max_entries: 1, on_full: drop_newest }")
    })
    .await;
    let port = env.bridge.monitor_port();
    prometheus.watch(port);
    env.destination.stop().await;
    let messages = ["a", "b", "c"].map(|topic| RawPublish::new(topic, "1"));
    let dropped = async {
        prometheus
            .until("BridgeSessionDown", Some(port), true)
            .await;
        env.publish(messages).await;
        fires(prometheus, port, "BridgeMessagesDropped", async || ()).await;
    };
    dropped.await;
    views
        .show(
            &env.bridge,
            Type::DestinationDown,
            "destination cloud is not connected",
        )
        .await;
    views
        .show(&env.bridge, Type::MessagesDropped, "on_full is drop_newest")
        .await;
    prometheus.until("BridgeQueueOld", Some(port), true).await;
    fires(prometheus, port, "BridgeSessionDown", async || {
        env.destination.restart().await;
    })
    .await;
    prometheus.until("BridgeQueueOld", Some(port), false).await;
    views.end(&env.bridge, Type::DestinationDown).await;
}

async fn subscription_refused(views: &Views) {
    let prometheus = &views.prometheus;
    let code = Arc::new(AtomicU8::new(0x87));
    let granted = Arc::clone(&code);
    let behaviour = Behaviour::new().suback(move |_| granted.load(Ordering::SeqCst));
    let source = ScriptedBroker::behaving(behaviour).await;
    let destination = ScriptedBroker::accepting().await;
    let bridge = Bridge::builder(&with_admin(TestConfig::between(
        source.url(),
        destination.url(),
    )))
    .spawn();
    let port = bridge.monitor_port();
    prometheus.watch(port);
    views
        .show(
            &bridge,
            Type::FilterDenied,
            "source plant refuses a topic filter of all/out: not_authorized (#)",
        )
        .await;
    fires(prometheus, port, "BridgeSubscriptionRefused", async || {
        code.store(2, Ordering::SeqCst);
        source.close_all();
    })
    .await;
    views.end(&bridge, Type::FilterDenied).await;
}

async fn refused_messages(views: &Views) {
    let prometheus = &views.prometheus;
    let source = Mosquitto::builder().persistence(true).start().await;
    let code = Arc::new(AtomicU8::new(0));
    let destination = answering(&code).await;
    let config = with_admin(TestConfig::between(source.url(), destination.url()));
    let few = config
        .clone()
        .binding("dead_letters: { max_entries: 1, on_full: hold }");
    let bridge = Bridge::start(&few).await;
    bridge.until_live("all/out", 1).await;
    let port = bridge.monitor_port();
    prometheus.watch(port);
    prometheus.until("BridgeDown", Some(port), false).await;
    // Quota exceeded: it stays at the head of the queue.
    code.store(0x97, Ordering::SeqCst);
    publish(source.port(), [RawPublish::new("a", "1")]).await;
    views
        .show(&bridge, Type::QueueBlocked, "quota_exceeded (0x97)")
        .await;
    fires(prometheus, port, "BridgeQueueBlocked", async || {
        code.store(0, Ordering::SeqCst);
    })
    .await;
    views.end(&bridge, Type::QueueBlocked).await;
    // Payload format invalid.
    code.store(0x99, Ordering::SeqCst);
    publish(source.port(), [RawPublish::new("a", "1")]).await;
    fires(prometheus, port, "BridgeDeadLetters", async || ()).await;
    publish(source.port(), [RawPublish::new("a", "2")]).await;
    views
        .show(
            &bridge,
            Type::DeadLetters,
            "all/out has dead letters: 1 payload_format_invalid",
        )
        .await;
    views
        .show(
            &bridge,
            Type::DeadLettersFull,
            "all/out has no room for more dead letters",
        )
        .await;
    fires(prometheus, port, "BridgeDeadLettersFull", async || {
        bridge.installation.reconfigure(&config);
        bridge.sighup();
    })
    .await;
    views.end(&bridge, Type::DeadLettersFull).await;
    command(&bridge, &["delete", "--state", "dead_letter", "--yes"])
        .await
        .unwrap();
    views.end(&bridge, Type::DeadLetters).await;
}

async fn lost_at_source(views: &Views) {
    let prometheus = &views.prometheus;
    let mut source = Mosquitto::builder().persistence(false).start().await;
    let destination = Mosquitto::start().await;
    let bridge = Bridge::start(&with_admin(TestConfig::between(
        source.url(),
        destination.url(),
    )))
    .await;
    let port = bridge.monitor_port();
    prometheus.watch(port);
    prometheus.until("BridgeDown", Some(port), false).await;
    source.kill().await;
    prometheus
        .until("BridgeSessionDown", Some(port), true)
        .await;
    views
        .show(&bridge, Type::SourceDown, "source plant is not connected")
        .await;
    source.restart().await;
    fires(prometheus, port, "BridgeMessagesLostAtSource", async || ()).await;
    views.end(&bridge, Type::SourceDown).await;
    views
        .show(
            &bridge,
            Type::SourceLoss,
            "the broker no longer had the session",
        )
        .await;
}

async fn lost_at_destination(views: &Views) {
    let env = overflowing_a_subscriber(with_admin).await;
    let port = env.bridge.monitor_port();
    views.prometheus.watch(port);
    // The alert ends by itself, and the browser may be busy for longer than that.
    let alert = "BridgeMessagesLostAtDestination";
    fires(&views.prometheus, port, alert, async || ()).await;
    views
        .show(&env.bridge, Type::DestinationLoss, "during a backlog")
        .await;
}

/// With QoS 1, this line carries ten messages a second.
async fn qos_0_kept(views: &Views) {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::builder().max_inflight_messages(2).start().await;
    let line = Proxy::start(destination.port()).await;
    line.delay(Duration::from_millis(100));
    let bridge = Bridge::start(&with_admin(TestConfig::between(source.url(), line.url()))).await;
    let mut device = RawClient::connect(source.port(), "device").await.unwrap();
    let traffic = tokio::spawn(async move {
        while device
            .publish(RawPublish::new("t", "1").qos(0))
            .await
            .is_ok()
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
    views.show(&bridge, Type::Qos0Kept, "QoS 0").await;
    traffic.abort();
}

async fn client_id_taken(views: &Views) {
    let prometheus = &views.prometheus;
    let taken = Arc::new(AtomicBool::new(true));
    let is_taken = Arc::clone(&taken);
    let source = ScriptedBroker::start(move |mut connection| {
        let is_taken = Arc::clone(&is_taken);
        async move {
            let behaviour = Behaviour::new();
            let behaviour = if is_taken.load(Ordering::SeqCst) {
                let taken_over = RawDisconnect {
                    code: 0x8E,
                    ..RawDisconnect::default()
                };
                behaviour.leave_after(Duration::from_millis(50), taken_over)
            } else {
                behaviour
            };
            connection.behave(&behaviour).await;
        }
    })
    .await;
    let destination = ScriptedBroker::accepting().await;
    let bridge = Bridge::builder(&with_admin(TestConfig::between(
        source.url(),
        destination.url(),
    )))
    .spawn();
    let port = bridge.monitor_port();
    prometheus.watch(port);
    fires(prometheus, port, "BridgeClientIdTaken", async || {
        taken.store(false, Ordering::SeqCst);
    })
    .await;
    views
        .show(
            &bridge,
            Type::ClientIdTaken,
            "client id of session plant: session_taken_over",
        )
        .await;
}

async fn connection_unstable(views: &Views) {
    let (source, destination) = (
        ScriptedBroker::accepting().await,
        ScriptedBroker::accepting().await,
    );
    let config = with_admin(TestConfig::between(source.url(), destination.url()));
    let bridge = Bridge::start(&config).await;
    wait_for("the closes are reported", TIMEOUT, async || {
        destination.close_all();
        let found = conditions(&bridge, Type::ConnectionUnstable).await?;
        (!found.is_empty()).then_some(())
    })
    .await;
    views
        .show(
            &bridge,
            Type::ConnectionUnstable,
            "a guess: the line breaks, or another client",
        )
        .await;
    assert_eq!(
        conditions(&bridge, Type::ClientIdTaken).await,
        Some(Vec::new())
    );
}

/// The data folder is a small disk of its own.
async fn disk_full(views: &Views) {
    let prometheus = &views.prometheus;
    let source = Mosquitto::builder().persistence(true).start().await;
    let mut destination = Mosquitto::start().await;
    let config = with_admin(TestConfig::between(source.url(), destination.url()));
    // With QoS 0, the first messages need no room in the journal, and only the trail writes.
    let config = config.binding("qos: keep");
    let bridge = Bridge::builder(&config).on_volume(80).start().await;
    let port = bridge.monitor_port();
    bridge.until_live("all/out", 1).await;
    prometheus.watch(port);
    let filler = bridge.installation.data_dir().join("filler");
    let _ = std::fs::write(&filler, vec![0; 100 << 20]);
    views
        .show(&bridge, Type::StoreNearlyFull, "0 B of 80.0 MiB are free")
        .await;
    publish(
        source.port(),
        (0..2_000).map(|n| RawPublish::new(format!("a/{n}"), n.to_string()).qos(0)),
    )
    .await;
    views
        .show(
            &bridge,
            Type::TrailIncomplete,
            "the trail cannot be written",
        )
        .await;
    destination.stop().await;
    let mut client = RawClient::connect(source.port(), "publisher")
        .await
        .unwrap();
    for _ in 0..400 {
        client
            .publish(RawPublish::new("a", vec![1; 100_000]).qos(1))
            .await
            .unwrap();
    }
    prometheus
        .until("BridgeDiskAlmostFull", Some(port), true)
        .await;
    views
        .show(&bridge, Type::DiskFull, "the disk is full")
        .await;
    views
        .show(
            &bridge,
            Type::SourceHeldUp,
            "source plant is held up: the disk is full",
        )
        .await;
    assert!(!bridge.stderr().contains("nothing is lost"));
    fires(prometheus, port, "BridgeDiskFull", async || {
        std::fs::remove_file(&filler).unwrap();
    })
    .await;
    prometheus
        .until("BridgeDiskAlmostFull", Some(port), false)
        .await;
    for kind in [Type::DiskFull, Type::SourceHeldUp, Type::StoreNearlyFull] {
        views.end(&bridge, kind).await;
    }
}

async fn disk_fails(views: &Views) {
    let prometheus = &views.prometheus;
    let mut env = Fixture::start(with_admin).await;
    let port = env.bridge.monitor_port();
    env.destination.stop().await;
    env.publish((0..100).map(|n| RawPublish::new("a", format!("message {n}"))))
        .await;
    env.queued(100).await;
    env.bridge.stop().await;
    let journal = env.installation.data_dir().join("journal");
    let segment = std::fs::read_dir(journal)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .min();
    let segment = segment.unwrap();
    let mut bytes = std::fs::read(&segment).unwrap();
    let middle = bytes
        .windows(10)
        .position(|text| text == b"message 50")
        .unwrap();
    bytes[middle] ^= 1;
    std::fs::write(&segment, bytes).unwrap();
    env.bridge.relaunch();
    prometheus.watch(port);
    views
        .show(&env.bridge, Type::StoreDamaged, "the journal was damaged")
        .await;
    fires(prometheus, port, "BridgeDiskFails", async || {
        // Damage is told once.
        env.bridge.stop().await;
        env.bridge.relaunch();
    })
    .await;
}

async fn database_fails(views: &Views) {
    let prometheus = &views.prometheus;
    let mut database = Postgres::start().await;
    let store = format!(
        "store: {{ postgres: {{ url: \"{}\", password_file: \"{}\", lease_ttl: 5s }} }}",
        database.url(),
        database.password_file().display()
    );
    let env = Fixture::start(|config| with_admin(config).top(store)).await;
    let port = env.bridge.monitor_port();
    prometheus.watch(port);
    prometheus.until("BridgeDown", Some(port), false).await;
    database.kill().await;
    views
        .show(
            &env.bridge,
            Type::StoreFailing,
            "the store of the queues fails",
        )
        .await;
    fires(prometheus, port, "BridgeDatabaseFails", async || {
        database.restart().await;
    })
    .await;
    views.end(&env.bridge, Type::StoreFailing).await;
}

async fn no_active_replica(views: &Views) {
    let prometheus = &views.prometheus;
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    std::fs::create_dir(at("shared")).unwrap();
    let lease = format!(
        "lease: {{ store: file, path: \"{}\", lease_ttl: 5s }}",
        at("shared/lease").display()
    );
    let exclusive = "session_mode: exclusive";
    let mut env = Fixture::start(|config| {
        with_admin(config)
            .top(lease)
            .plant(exclusive)
            .cloud(exclusive)
    })
    .await;
    env.until_live("all/out", 1).await;
    env.destination.stop().await;
    env.publish([RawPublish::new("a", "1")]).await;
    env.queued(1).await;
    prometheus.watch(env.bridge.monitor_port());
    std::fs::rename(at("shared"), at("away")).unwrap();
    prometheus.until("BridgeNoActiveReplica", None, true).await;
    views
        .show(
            &env.bridge,
            Type::NoActiveReplica,
            "no replica is known to be active",
        )
        .await;
    views
        .show(
            &env.bridge,
            Type::QueueUnattended,
            "all/out wait at this replica, which is on standby",
        )
        .await;
    std::fs::rename(at("away"), at("shared")).unwrap();
    views.end(&env.bridge, Type::NoActiveReplica).await;
    views.end(&env.bridge, Type::QueueUnattended).await;
    prometheus.until("BridgeNoActiveReplica", None, false).await;
    println!("BridgeNoActiveReplica");
}

async fn certificate_ends(views: &Views) {
    let prometheus = &views.prometheus;
    let authority = CertificateAuthority::new();
    let server = authority.server();
    let broker = Mosquitto::builder().mutual_tls(&server, authority.certificate());
    let (source, destination) = (Mosquitto::start().await, broker.start().await);
    let today = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let soon = today.checked_add(jiff::Span::new().days(5)).unwrap();
    let month = u8::try_from(soon.month()).unwrap();
    let day = u8::try_from(soon.day()).unwrap();
    let ends = authority.client_until("bridge", soon.year().into(), month, day);
    let folder = tempfile::tempdir().unwrap();
    let files = CertifiedKeyFiles {
        certificate: folder.path().join("client.pem"),
        key: folder.path().join("client.key"),
    };
    let put = |identity: &CertifiedKeyFiles| {
        std::fs::copy(&identity.certificate, &files.certificate).unwrap();
        std::fs::copy(&identity.key, &files.key).unwrap();
    };
    put(&ends);
    let tls = format!(
        "tls: {{ ca_file: {}, certificate_file: {}, key_file: {} }}",
        authority.certificate().display(),
        files.certificate.display(),
        files.key.display()
    );
    let url = format!("mqtts://localhost:{}", destination.mutual_tls_port());
    let bridge =
        Bridge::start(&with_admin(TestConfig::between(source.url(), url)).cloud(&tls)).await;
    let port = bridge.monitor_port();
    prometheus.watch(port);
    views
        .show(
            &bridge,
            Type::CertificateExpiring,
            "the certificate in sessions.cloud.tls.certificate_file expires soon",
        )
        .await;
    fires(prometheus, port, "BridgeCertificateEnds", async || {
        put(&authority.client_until("bridge", 2045, 1, 1));
    })
    .await;
    views.end(&bridge, Type::CertificateExpiring).await;

    put(&CertificateAuthority::new().client("stranger"));
    let refused = "session cloud cannot log in with its new client certificate";
    views
        .show(&bridge, Type::CredentialsNotRenewed, refused)
        .await;
    fires(
        prometheus,
        port,
        "BridgeCredentialsNotRenewed",
        async || {
            put(&authority.client_until("bridge", 2045, 1, 1));
        },
    )
    .await;
    views.end(&bridge, Type::CredentialsNotRenewed).await;

    // No MQTT connection reports the certificate of an HTTP session.
    put(&ends);
    let http = with_admin(TestConfig::between(source.url(), "https://localhost:1/")).cloud(tls);
    let yaml = http.to_yaml(port).replace("client_id: bridge-cloud", "");
    std::fs::write(bridge.installation.config_path(), yaml).unwrap();
    bridge.sighup();
    views
        .show(&bridge, Type::DestinationDown, "https://localhost:1")
        .await;
    views
        .show(
            &bridge,
            Type::CertificateExpiring,
            "the certificate in sessions.cloud.tls.certificate_file expires soon",
        )
        .await;
}

async fn members(views: &Views) {
    let (source, destination) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let database = Postgres::start().await;
    let config = TestConfig::between(source.url(), destination.url());
    let config = with_admin(config).topics(&["$share/group/#"]);
    let staying = sharing(&config, &database, 0).await;
    let mut away = sharing(&config, &database, 1).await;
    let port = staying.monitor_port();
    views.prometheus.watch(port);
    away.kill().await;
    until_one_is_away(&staying, true).await;
    views
        .show(&staying, Type::MemberAway, "edge-1 is away")
        .await;
    fires(&views.prometheus, port, "BridgeMemberAway", async || {
        away.start_again().await;
    })
    .await;
    command(&away, &["leave"]).await.unwrap();
    views.show(&away, Type::Leaving, "has left its group").await;
}

async fn by_hand(views: &Views) {
    let prometheus = &views.prometheus;
    let mut env = Fixture::start(with_admin).await;
    let port = env.bridge.monitor_port();
    prometheus.watch(port);
    let steer = async |verb| {
        command(&env.bridge, &["bindings", verb, "all/out"])
            .await
            .unwrap();
    };
    steer("pause").await;
    views
        .show(
            &env.bridge,
            Type::BindingPaused,
            "an operator has paused all/out",
        )
        .await;
    fires(prometheus, port, "BridgeBindingPaused", async || {
        steer("resume").await;
    })
    .await;

    let file = env.installation.config_path();
    let good = std::fs::read(&file).unwrap();
    std::fs::write(&file, "bridge: [").unwrap();
    env.bridge.sighup();
    views.end(&env.bridge, Type::BindingPaused).await;
    views
        .show(
            &env.bridge,
            Type::ReloadRejected,
            "the changed configuration file is not in use",
        )
        .await;
    fires(
        prometheus,
        port,
        "BridgeConfigurationNotApplied",
        async || {
            std::fs::write(&file, &good).unwrap();
            env.bridge.sighup();
        },
    )
    .await;
    views.end(&env.bridge, Type::ReloadRejected).await;

    let renamed = String::from_utf8_lossy(&good).replace("bridge-cloud", "other");
    std::fs::write(&file, renamed).unwrap();
    views
        .show(&env.bridge, Type::ReloadWaiting, "only a reload applies it")
        .await;
    env.bridge.sighup();
    views.end(&env.bridge, Type::ReloadWaiting).await;

    // The source gets another broker and client id, without `moved_from`.
    env.source.stop().await;
    let successor = Mosquitto::start().await;
    let moved = String::from_utf8_lossy(&good)
        .replace(&env.source.url(), &successor.url())
        .replace("bridge-plant", "moved");
    std::fs::write(&file, &moved).unwrap();
    env.bridge.sighup();
    views
        .show(&env.bridge, Type::SessionLeftBehind, "bridge-plant")
        .await;
    let abandoned = moved + "removed: [bridge-plant]\n";
    std::fs::write(&file, abandoned).unwrap();
    env.bridge.sighup();
    views.end(&env.bridge, Type::SessionLeftBehind).await;
}

async fn choice_missing(views: &Views) {
    let chosen = "session_mode: ephemeral";
    let config = |it| {
        with_admin(it)
            .plant("client_id_suffix: nonce")
            .plant(chosen)
    };
    let mut env = Fixture::start(config).await;
    env.stop().await;
    env.replace(chosen, "# no mode");
    env.start_again().await;
    views
        .show(&env.bridge, Type::ChoiceMissing, "leaves a choice open")
        .await;
    let port = env.bridge.monitor_port();
    views.prometheus.watch(port);
    fires(&views.prometheus, port, "BridgeChoiceMissing", async || {
        env.replace("# no mode", chosen);
    })
    .await;
    views.end(&env.bridge, Type::ChoiceMissing).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for the alerts of Prometheus"]
async fn i32_each_condition_and_each_alert_is_there_with_its_cause_and_ends_with_it() {
    let views = Views::start(&hurried()).await;
    let watch = &views;
    tokio::join!(
        down(watch),
        session_down(watch),
        subscription_refused(watch),
        refused_messages(watch),
        lost_at_source(watch),
        Box::pin(lost_at_destination(watch)),
        Box::pin(qos_0_kept(watch)),
        client_id_taken(watch),
        connection_unstable(watch),
        disk_full(watch),
        disk_fails(watch),
        database_fails(watch),
        no_active_replica(watch),
        certificate_ends(watch),
        by_hand(watch),
        Box::pin(choice_missing(watch)),
        Box::pin(members(watch)),
        Box::pin(flow::all(watch)),
    );
    assert_eq!(views.unseen(), []);
}

#[tokio::test]
async fn the_rules_are_valid_and_each_has_a_runbook() {
    let text = std::fs::read_to_string(rules()).unwrap();
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/src/alerts.md");
    let page = std::fs::read_to_string(page).unwrap();
    let names = text
        .lines()
        .filter_map(|line| line.trim().strip_prefix("- alert: "));
    let names: Vec<&str> = names.collect();
    assert!(names.len() > 10, "{names:?}");
    for name in &names {
        assert!(
            page.contains(&format!("\n## {name}\n")),
            "{name} has no runbook"
        );
        let link = format!("runbook: alerts.md#{}", name.to_lowercase());
        assert!(text.contains(&link), "{link}");
    }
    assert_eq!(page.matches("\n## Bridge").count(), names.len());
    for kind in Type::ALL {
        let (severity, runbook) = (kind.severity().as_str(), kind.runbook());
        assert!(names.contains(&runbook), "{kind} has no runbook");
        let (_, rest) = page.split_once(&format!("\n## {runbook}\n")).unwrap();
        let section = rest.split("\n## ").next().unwrap();
        assert!(
            section.contains(&format!("\n### `{kind}`\n\n**{severity}**")),
            "{kind} in the book"
        );
    }
}
