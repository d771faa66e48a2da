//! Redis Streams: the conformance suite, and what only Redis has.

use bridge_system_tests::transports::{command, receiving, slow_network};
use bridge_testkit::systems::{RedisServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{
    CertificateAuthority, PortLease, RawPublish, TlsFront, TunnelProxy, executable, wait_for,
    wait_until,
};

bridge_testkit::transport_conformance!(RedisServer, executable(), memory);
bridge_testkit::transport_conformance!(RedisServer, executable());
bridge_testkit::transport_conformance!(RedisServer, executable(), login);
bridge_testkit::transport_conformance!(RedisServer, executable(), closing);
bridge_testkit::transport_conformance!(RedisServer, executable(), round_trip);

#[tokio::test]
async fn i10_a_forbidden_stream_is_deferred_while_the_rest_of_its_batch_arrives_over_tls() {
    let (redis, authority) = (RedisServer::start().await, CertificateAuthority::new());
    let front = TlsFront::start(authority.server(), redis.port()).await;
    redis
        .call("ACL SETUSER me on >pw ~numbers +xadd +multi +exec +select")
        .await;
    let session = format!(
        "url: 'rediss://localhost:{}/2', tls: {{ ca_file: {} }}, username: me, password: pw",
        front.port(),
        authority.certificate().display()
    );
    let site = ConformanceSetup::sending(
        executable(),
        &session,
        "max_length: 1000, deferred: { retry_interval: 1s }",
    )
    .await;
    site.pause(true).await;
    site.publish(["numbers", "secret", "numbers"].map(|topic| RawPublish::new(topic, "1")))
        .await;
    site.until(|ledger| ledger.queued == 3).await;
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 2 && ledger.deferred == 1)
        .await;
    redis.call("ACL SETUSER me ~secret").await;
    site.until(|ledger| ledger.delivered == 3).await;
    assert_eq!(redis.call("SELECT 2\nXLEN numbers").await, 2);
}

#[tokio::test]
async fn i27_what_a_dead_consumer_left_is_claimed_beside_a_key_that_is_no_stream() {
    let redis = RedisServer::start().await;
    redis.call("XGROUP CREATE s g 0 MKSTREAM").await;
    let site = receiving(
        &format!("url: '{}', group: g, claim_after: 1s", redis.source().0),
        "[text, s]",
        "outbox",
    )
    .await;
    let mut subscriber = site.subscriber().await;
    redis.call("MULTI\nXADD s 1 payload gone\nXADD s 2 heat 21\nXREADGROUP GROUP g dead STREAMS s >\nXDEL s 1\nEXEC").await;
    // Reading has to work on a full server, because it makes room.
    redis.set_full(true).await;
    assert_eq!(
        subscriber.recv(TIMEOUT).await.unwrap().payload,
        r#"{"heat":"21"}"#
    );
    wait_for("nothing is pending", TIMEOUT, async || {
        (redis.call("XPENDING s g").await[0] == 0).then_some(())
    })
    .await;
    wait_until("the log reports the loss (I29)", TIMEOUT, || {
        site.bridge.output().contains("entries_deleted")
    })
    .await;
    assert_eq!(
        site.api("GET", "routes").await["items"][0]["refused_topics"][0],
        "text"
    );
    assert!(command(&site, "status").await.1.contains("WRONGTYPE"));
    let next = site.installation.config_path().with_file_name("next.yaml");
    std::fs::write(
        &next,
        std::fs::read_to_string(site.installation.config_path())
            .unwrap()
            .replace("group: g", "group: h"),
    )
    .unwrap();
    assert!(
        command(&site, &format!("plan {}", next.display()))
            .await
            .1
            .contains("another consumer group")
    );
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(
        !succeeded
            && output.contains("text  not granted: WRONGTYPE")
            && output.contains("s  granted"),
        "{output}"
    );
}

#[tokio::test]
async fn i33_the_default_consumer_group_follows_the_id_of_the_session() {
    let redis = RedisServer::start().await;
    let session = format!("url: '{}', start: latest", redis.source().0);
    let mut site = receiving(&session, "[s]", "outbox").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    site.bridge.kill().await;
    redis.call("XADD s * payload waiting").await;

    // Without an `id`, the renamed session has a new group.
    let path = site.installation.config_path();
    let renamed = std::fs::read_to_string(&path).unwrap();
    let renamed = renamed.replace("other", "renamed");
    std::fs::write(&path, &renamed).unwrap();
    site.bridge.relaunch();
    site.subscribed().await;
    redis.call("XADD s * payload new").await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "new");

    let old_group =
        renamed.replace("start: latest", "start: latest, id: other") + "\nremoved: [renamed]\n";
    std::fs::write(&path, old_group).unwrap();
    site.bridge.sighup();
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "waiting");
}

#[tokio::test]
async fn i29_start_latest_skips_only_what_was_there_before_the_first_start() {
    let redis = RedisServer::start().await;
    redis.call("XADD s * payload old").await;
    let site = receiving(
        &format!("url: '{}', start: latest", redis.source().0),
        "[s]",
        "outbox",
    )
    .await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    redis.call("MULTI\nDEL s\nXADD s * payload new\nEXEC").await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "new");
    assert_eq!(site.until(|ledger| ledger.delivered > 0).await.received, 1);
    assert!(site.bridge.output().contains("group_lost"));
}

#[tokio::test]
async fn i37_a_group_that_is_deleted_while_the_bridge_is_stopped_reads_on_where_it_was() {
    let redis = RedisServer::start().await;
    redis.call("XADD s * payload excluded").await;
    let session = format!("url: '{}', start: latest", redis.source().0);
    let mut site = receiving(&session, "[s]", "outbox").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    redis.call("XADD s * payload before").await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "before");
    site.bridge.sigterm();
    assert!(site.bridge.wait().await.success());

    assert_eq!(redis.call("XGROUP DESTROY s test.other").await, 1);
    redis.call("XADD s * payload meanwhile").await;
    site.bridge.relaunch();
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "meanwhile");
}

#[tokio::test]
async fn i07_a_new_stream_with_the_ids_of_the_old_one_is_read_from_its_beginning() {
    let redis = RedisServer::start().await;
    let mut site = receiving(&format!("url: '{}'", redis.source().0), "[s]", "outbox").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    redis.call("XADD s 1-1 payload old").await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "old");
    site.bridge.sigterm();
    assert!(site.bridge.wait().await.success());

    redis
        .call("MULTI\nDEL s\nXADD s 1-1 payload new\nEXEC")
        .await;
    site.bridge.relaunch();
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "new");
}

#[tokio::test]
async fn i02_a_message_on_which_redis_closes_the_connection_costs_one_message() {
    let redis = RedisServer::start().await;
    redis.call("CONFIG SET proto-max-bulk-len 1mb").await;
    let site = ConformanceSetup::sending(
        executable(),
        &format!("url: '{}'", redis.destination().0),
        "max_attempts: 2",
    )
    .await;
    site.publish([1, 2 << 20, 1].map(|size| RawPublish::new("numbers", vec![b'1'; size])))
        .await;
    site.until(|ledger| ledger.delivered == 2 && ledger.dead_letters == 1)
        .await;
}

#[tokio::test]
async fn i35_a_large_message_that_redis_does_not_take_delays_no_other_key() {
    for (limit, batch) in [
        ("proto-max-bulk-len 1mb", ""),
        ("client-query-buffer-limit 1mb", ""),
        ("maxmemory 3mb", ""),
        ("maxmemory 3mb", "batch: { max_bytes: 16 MiB }"),
    ] {
        let redis = RedisServer::start().await;
        redis.call(&format!("CONFIG SET {limit}")).await;
        let session = format!("url: 'redis://127.0.0.1:{}'", redis.port());
        let binding = format!("stream: s, max_attempts: 1000, {batch}");
        let site = ConformanceSetup::sending(executable(), &session, &binding).await;
        site.pause(true).await;
        let small = |topic| RawPublish::new(topic, "1");
        let large = RawPublish::new("a", vec![b'1'; 3 << 20]);
        site.publish([small("b"), large, small("b"), small("a")])
            .await;
        site.until(|ledger| ledger.queued == 4).await;
        site.pause(false).await;
        // Messages of another key pass while the large one is sent again and again.
        for delivered in 3..100 {
            site.publish([small("b")]).await;
            site.until(|ledger| ledger.delivered == delivered).await;
        }
        assert_eq!(redis.call("XLEN s").await, 99, "{limit}: `a` waits (I08)");
        let output = site.bridge.output();
        assert!(!output.contains("topic=b"), "{output}");
        let losses = site
            .bridge
            .metrics()
            .await
            .sum("bridge_session_connection_losses_total", &[])
            .unwrap();
        assert!(losses <= 1.0, "{limit}: {losses}");

        redis
            .call("CONFIG SET maxmemory 0 proto-max-bulk-len 1gb client-query-buffer-limit 1gb")
            .await;
        site.until(|ledger| ledger.delivered == 101).await;
    }
}

#[tokio::test]
async fn the_check_finds_a_user_without_transactions() {
    let redis = RedisServer::start().await;
    let session = format!(
        "url: 'redis://127.0.0.1:{}', username: me, password: pw",
        redis.port()
    );
    let site = ConformanceSetup::sending(executable(), &session, "stream: s").await;
    for (right, is_good) in [("+xadd", false), ("+multi", false), ("+exec", true)] {
        redis
            .call(&format!("ACL SETUSER me on >pw ~s {right}"))
            .await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(
            succeeded == is_good && output.contains("+multi +exec") != is_good,
            "{output}"
        );
    }
}

#[tokio::test]
async fn the_check_finds_each_right_that_a_source_lacks_and_changes_nothing() {
    let redis = RedisServer::start().await;
    redis.call("XADD s 1 payload one").await;
    let session = format!(
        "url: 'redis://127.0.0.1:{}', username: me, password: pw",
        redis.port()
    );
    let mut site = receiving(&session, "[s, missing]", "outbox").await;
    site.bridge.kill().await;
    let user = "ACL SETUSER me on >pw ~* +xreadgroup +xgroup +xack +xclaim +xautoclaim +xinfo";
    for right in ["xgroup", "xack", "xclaim", "xautoclaim", "xinfo"] {
        redis.call(&format!("{user} -{right}")).await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(
            !succeeded && output.contains(&format!("'{right}")),
            "{output}"
        );
    }
    redis.call(user).await;
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(succeeded, "{output}");
    assert_eq!(redis.call("XINFO GROUPS s").await, serde_json::json!([]));
    assert_eq!(redis.call("EXISTS missing").await, 0);
}

#[tokio::test]
async fn the_check_fails_for_a_node_of_a_cluster() {
    let bus = PortLease::take();
    let port = bus.port().to_string();
    let node =
        RedisServer::start_with(&["--cluster-enabled", "yes", "--cluster-port", &port]).await;
    let session = format!("url: 'redis://127.0.0.1:{}'", node.port());
    for site in [
        ConformanceSetup::sending(executable(), &session, "stream: s").await,
        receiving(&session, "[s]", "outbox").await,
    ] {
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(!succeeded && output.contains("Redis Cluster"), "{output}");
    }
}

#[tokio::test]
async fn i29_a_gap_is_reported_although_the_server_has_corrected_the_count() {
    let redis = RedisServer::start().await;
    redis.call("XGROUP CREATE s g 0 MKSTREAM").await;
    let site = receiving(
        &format!("url: '{}', group: g", redis.source().0),
        "[s]",
        "outbox",
    )
    .await;
    // The bridge gives a new group its count at the first comparison.
    wait_for("the group has a count", TIMEOUT, async || {
        redis.call("XINFO GROUPS s").await[0]
            .to_string()
            .contains(r#""entries-read",0"#)
            .then_some(())
    })
    .await;
    // Redis 8 and Valkey set the count like this when a read passes the deleted entries.
    let adds = "XADD s 1 payload a\nXADD s 2 payload b\nXADD s MAXLEN 1 3 payload c";
    redis
        .call(&format!(
            "MULTI\n{adds}\nXGROUP SETID s g 2 ENTRIESREAD 2\nEXEC"
        ))
        .await;
    let reports = || site.bridge.output().matches("entries_trimmed").count();
    wait_until("the log reports the loss", TIMEOUT, || reports() == 1).await;
    assert!(site.bridge.output().contains("entries=2 "));

    // What another consumer reads is no loss. Only the two entries after it are.
    redis.call("MULTI\nXADD s 4 payload d\nXREADGROUP GROUP g other STREAMS s >\nXADD s 5 payload e\nXADD s MAXLEN 0 6 payload f\nEXEC").await;
    wait_until("the log reports the next loss", TIMEOUT, || reports() == 2).await;
    assert_eq!(site.bridge.output().matches("entries=2 ").count(), 2);
}

#[tokio::test]
async fn i35_a_server_with_too_many_clients_holds_the_binding_and_the_log_has_its_words() {
    let redis = RedisServer::start().await;
    let other_client = std::net::TcpStream::connect(("127.0.0.1", redis.port())).unwrap();
    redis.call("CONFIG SET maxclients 1").await;
    let session = format!("url: 'redis://127.0.0.1:{}'", redis.port());
    let site = ConformanceSetup::sending(executable(), &session, "").await;
    site.publish([RawPublish::new("numbers", "1")]).await;
    wait_until("the log has the reason", TIMEOUT, || {
        site.bridge.output().contains("max number of clients")
    })
    .await;
    drop(other_client);
    site.until(|ledger| ledger.delivered == 1).await;
}

#[tokio::test]
async fn redis_is_reached_through_a_proxy_and_with_a_client_certificate() {
    let (redis, authority) = (RedisServer::start().await, CertificateAuthority::new());
    let front = TlsFront::builder(authority.server_named(&["redis.example"]));
    let front = front
        .clients_of(authority.certificate())
        .start(redis.port())
        .await;
    let (proxy, own) = (TunnelProxy::start().await, authority.client("plant-7"));
    proxy.lead("redis.example:6379", front.port());
    let session = format!(
        "url: 'rediss://redis.example', proxy: {{ url: 'http://127.0.0.1:{}' }}, \
         tls: {{ ca_file: {}, certificate_file: {}, key_file: {} }}",
        proxy.port(),
        authority.certificate().display(),
        own.certificate.display(),
        own.key.display()
    );
    let site = ConformanceSetup::sending(executable(), &session, RedisServer::BINDING).await;
    site.publish([RawPublish::new("numbers", "1")]).await;
    site.until(|ledger| ledger.delivered == 1).await;
    assert_eq!(redis.call("XLEN numbers").await, 1);
    assert_eq!(front.handshakes()[0].client, Some(own.der()));
}

#[tokio::test]
async fn i33_a_session_that_is_renamed_with_its_id_keeps_its_position() {
    let redis = RedisServer::start().await;
    let session = format!("url: '{}', start: latest", redis.source().0);
    let mut site = receiving(&session, "[s]", "outbox").await;
    site.subscribed().await;
    let mut subscriber = site.subscriber().await;
    let path = site.installation.config_path();
    let first = std::fs::read_to_string(&path).unwrap();
    let rename = |name| {
        let yaml = first.replace("other", name);
        std::fs::write(&path, yaml.replace("start:", "id: other, start:")).unwrap();
    };
    site.bridge.kill().await;
    redis.call("XADD s * payload waiting").await;
    rename("second");
    site.bridge.relaunch();
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().payload, "waiting");

    rename("third");
    let (succeeded, output) = command(&site, "reload").await;
    assert!(succeeded, "{output}");
    redis.call("XADD s * payload new").await;
    while subscriber.recv(TIMEOUT).await.unwrap().payload != "new" {}
    assert!(redis.call("XINFO GROUPS s").await[1].is_null());
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn a_large_message_crosses_a_slow_network_to_redis_and_back() {
    let redis = RedisServer::start().await;
    let (url, proxy) = redis.destination();
    slow_network::sends(&url, proxy, RedisServer::BINDING).await;
    slow_network::receives(&url, slow_network::TIMEOUTS).await;
}

/// The small entries make the bridge ask for many at a time.
#[tokio::test]
async fn i34_large_entries_behind_small_ones_stay_within_the_memory_budget() {
    let redis = RedisServer::start().await;
    let script = "for n = 1, 390 do redis.call('XADD', 'numbers', '*', 'payload', string.rep('x', n <= 90 and 10 or 1000000)) end";
    let session = format!("url: '{}'", redis.destination().0);
    let mut site = receiving(&session, "[numbers]", "outbox").await;
    site.subscribed().await;
    site.bridge.kill().await;
    redis.call(&format!("EVAL \"{script}\" 0")).await;
    (site.installation).edit(|text| format!("limits: {{ memory: 64 MiB }}\n{text}"));
    site.bridge.relaunch();
    site.subscribed().await;
    site.until(|ledger| ledger.delivered == 390).await;
    let peak = site.bridge.peak_memory_mib();
    assert!(peak < 64 + 32, "{peak} MiB");
}

#[tokio::test]
async fn i43_a_loop_between_two_bridges_without_mqtt_ends_by_itself() {
    let redis = RedisServer::start().await;
    let session = format!("url: '{}'", redis.source().0);
    let route = "from: { session: other, topics: [east] }, bindings: { out: { session: other, stream: west } }";
    let there = ConformanceSetup::start(executable(), &session, route).await;
    let route = "from: { session: other, topics: [west] }, bindings: { back: { session: other, stream: east } }";
    let _back = ConformanceSetup::start(executable(), &session, route).await;

    redis.call("XADD east * payload x").await;
    there
        .until(|ledger| (ledger.delivered, ledger.dead_letters) == (1, 1))
        .await;
    assert_eq!(redis.call("XLEN west").await, 1);
    assert_eq!(redis.call("XLEN east").await, 2);
}
