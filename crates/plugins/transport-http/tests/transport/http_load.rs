//! HTTP with many keys: whom a fault is blamed on, parallel requests, and batches.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use bridge_system_tests::transports::{bad_devices, has_condition};
use bridge_testkit::systems::{HttpApp, InfluxDb};
use bridge_testkit::transport_conformance::ConformanceSetup;
use bridge_testkit::{RawClient, RawPublish, executable};
use serde_json::{Value, json};

async fn to_app(binding: &str) -> (HttpApp, ConformanceSetup) {
    let app = HttpApp::start().await;
    let session = format!("url: 'http://127.0.0.1:{}'", app.port());
    let site = ConformanceSetup::sending(executable(), &session, binding).await;
    site.is_in(&["live"]).await;
    (app, site)
}

/// The topic of a number is its remainder.
fn numbers(numbers: Range<u64>, topics: u64) -> impl Iterator<Item = RawPublish> {
    numbers.map(move |number| RawPublish::new(format!("t{}", number % topics), number.to_string()))
}

/// Checks that the server has accepted so many numbers, each once, and each topic in its order.
fn assert_in_order(app: &HttpApp, topics: u64, count: usize) {
    let (mut latest, mut seen) = (BTreeMap::new(), 0);
    for (_, body) in app.accepted() {
        for number in body.lines().map(|line| line.parse::<u64>().unwrap()) {
            let before = latest.insert(number % topics, number);
            assert!(before < Some(number), "{number} after {before:?}");
            seen += 1;
        }
    }
    assert_eq!(seen, count);
}

#[tokio::test]
async fn i35_a_server_that_gives_every_request_the_same_error_makes_no_dead_letter() {
    let (app, site) = to_app("max_attempts: 1, batch: { max_messages: 50 }").await;
    app.answer(|_, _| "404 No".to_owned());
    site.publish(numbers(0..2_000, 100)).await;
    for status in [404, 401, 403, 302, 500, 502] {
        app.answer(move |_, _| format!("{status} No"));
        has_condition(&site, &format!("HTTP {status}")).await;
    }
    app.answer(|_, _| "200 OK".to_owned());
    let ledger = site
        .until(|ledger| ledger.delivered + ledger.dead_letters == 2_000)
        .await;
    assert_eq!(ledger.dead_letters, 0);
    assert_in_order(&app, 100, 2_000);
}

#[tokio::test]
#[ignore = "long suite: it measures the time until a retry"]
async fn i35_paths_from_the_messages_are_retried_soon_after_a_deployment() {
    let (app, site) = to_app("path: '{topic}'").await;
    app.answer(|_, _| "404 No".to_owned());
    site.publish(numbers(0..300, 10)).await;
    site.until(|ledger| ledger.deferred == 300).await;
    app.answer(|_, _| "200 OK".to_owned());
    let began = Instant::now();
    site.until(|ledger| ledger.delivered == 300).await;
    assert!(began.elapsed() < Duration::from_secs(60));
    assert_in_order(&app, 10, 300);
}

#[tokio::test]
async fn i35_a_message_that_always_gets_502_and_chance_failures_delay_only_their_keys() {
    for (binding, topics) in [("", 10), ("batch: {},", 10), ("", 1)] {
        let (app, site) = to_app(&format!("{binding} max_attempts: 4")).await;
        let mut requests = 0;
        app.answer(move |_, body| {
            requests += 1;
            let fails = requests % 50 == 0 || body.lines().any(|line| line == "7");
            if fails { "502 No" } else { "200 OK" }.to_owned()
        });
        site.publish(numbers(0..300, topics)).await;
        site.until(|ledger| ledger.delivered == 299 && ledger.dead_letters == 1)
            .await;
        assert_in_order(&app, topics, 299);
        assert!(!site.bridge.output().contains("session_connection_lost"));
    }
}

#[tokio::test]
async fn i35_a_binding_that_has_to_wait_does_not_delay_another_one_of_its_session() {
    let app = HttpApp::start().await;
    app.answer(|head, _| match head.target.as_str() {
        "/busy" => "429 No\nretry-after: 3600".to_owned(),
        _ => "200 OK".to_owned(),
    });
    let route = "from: { session: mqtt, topics: ['+'] }, \
                 bindings: { out: { session: other }, busy: { session: other, path: busy } }";
    let session = format!("url: 'http://127.0.0.1:{}'", app.port());
    let site = ConformanceSetup::start(executable(), &session, route).await;
    site.subscribed().await;
    site.publish(numbers(0..300, 10)).await;
    site.until(|ledger| ledger.delivered == 300).await;
    has_condition(&site, "destination_overloaded").await;
}

/// One request at a time would need five minutes.
#[tokio::test]
#[ignore = "long suite: it measures a rate"]
async fn a_distant_server_gets_500_messages_a_second_from_100_topics_each_in_order() {
    let (app, site) = to_app("").await;
    app.set_latency(50..100);
    let mut client = RawClient::connect(site.broker.port(), "paced")
        .await
        .unwrap();
    let mut pace = tokio::time::interval(Duration::from_millis(100));
    for first in (0..4_000).step_by(50) {
        pace.tick().await;
        let answers = client
            .publish_all(numbers(first..first + 50, 100), 50)
            .await;
        answers.expect_all_accepted();
    }
    let published = Instant::now();
    site.until(|ledger| ledger.delivered == 4_000).await;
    println!(
        "done {:?} after the last publish; {} requests at a time",
        published.elapsed(),
        app.peak()
    );
    assert!((38..=100).contains(&app.peak()), "{}", app.peak());
    assert_in_order(&app, 100, 4_000);
}

#[tokio::test]
async fn a_json_array_has_only_json_and_a_status_can_get_another_meaning() {
    let binding = "batch: { max_messages: 4, linger: 1m }, body: json_array, on_status: { 409: accepted, 4xx: unavailable }";
    let (app, site) = to_app(binding).await;
    let (sender, bodies) = std::sync::mpsc::channel();
    app.answer(move |head, body| {
        let content_type = head.header("content-type").unwrap();
        sender.send(format!("{content_type} {body}")).unwrap();
        "409 Known".to_owned()
    });
    let messages = [("a", "{}"), ("b", "1,2"), ("c", "\"x\""), ("a", "3")];
    site.publish(messages.map(|(topic, payload)| RawPublish::new(topic, payload)))
        .await;
    site.until(|ledger| ledger.delivered == 3 && ledger.dead_letters == 1)
        .await;
    assert_eq!(
        bodies.try_iter().collect::<Vec<_>>(),
        [r#"application/json [{},"x",3]"#]
    );
}

/// The setting `on_body` from the book that has these words.
fn on_body_with(words: &str) -> &'static str {
    let page = include_str!("../../../../../docs/src/http.md");
    let mut lines = page.lines().filter(|line| line.starts_with("on_body: "));
    lines.find(|line| line.contains(words)).unwrap()
}

#[tokio::test]
async fn i02_the_items_that_a_bulk_api_refuses_in_a_200_become_dead_letters_or_are_sent_again() {
    let binding = format!("batch: {{}}, {}", on_body_with(".items"));
    let (app, site) = to_app(&binding).await;
    let ((stored, all_stored), mut is_busy) = (std::sync::mpsc::channel(), true);
    app.answer(move |_, body| {
        let item = |line: &str| {
            let number: u64 = line.parse().unwrap();
            let (status, error) = match number {
                _ if number % 20 == 7 => (400, json!({ "reason": format!("{number} is no date") })),
                500 if std::mem::take(&mut is_busy) => (429, json!({ "reason": "queue is full" })),
                _ => (201, stored.send(number).map(|()| Value::Null).unwrap()),
            };
            let shards = json!({ "total": 2, "successful": 1, "failed": 0 });
            json!({ "index": { "_index": "readings", "_id": format!("{number:020}"), "_version": 1,
                "result": "created", "_shards": shards, "_seq_no": number, "_primary_term": 1,
                "status": status, "error": error } })
        };
        let items: Vec<_> = body.lines().map(item).collect();
        format!("200 OK\n\n{}", json!({ "took": 3, "items": items }))
    });
    site.pause(true).await;
    site.publish(numbers(0..2_000, 100)).await;
    site.until(|ledger| ledger.queued == 2_000).await;
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 1_900 && ledger.dead_letters == 100)
        .await;
    let mut stored: Vec<_> = all_stored.try_iter().collect();
    stored.sort_unstable();
    assert!(stored.into_iter().eq((0..2_000).filter(|it| it % 20 != 7)));
    let letters = site.api("GET", "dead-letters").await.to_string();
    assert!(letters.contains("7 is no date"), "{letters}");
}

#[tokio::test]
async fn i02_a_payload_with_more_or_fewer_items_than_one_shifts_no_refusal_to_another_message() {
    let (app, site) = to_app(&format!("batch: {{}}, {}", on_body_with(".items"))).await;
    app.answer(|_, body| {
        let statuses = (body.lines().filter(|line| !line.is_empty()))
            .map(|line| if line.starts_with("bad") { 400 } else { 201 });
        let items = statuses.map(|status| json!({ "index": { "status": status } }));
        format!(
            "200 OK\n\n{}",
            json!({ "items": items.collect::<Vec<_>>() })
        )
    });
    // The second batch has as many items as messages, but not at their positions.
    let batches = [
        ["a\nb", "bad1", "c", "d\nbad2", "e"],
        ["f\ng", "bad3", "h", "", "i"],
    ];
    for (done, payloads) in (1..).zip(batches) {
        site.pause(true).await;
        site.publish(payloads.map(|it| RawPublish::new("t", it.to_owned())))
            .await;
        site.until(|ledger| ledger.queued == 5).await;
        site.pause(false).await;
        site.until(|ledger| ledger.delivered + ledger.dead_letters == done * 5)
            .await;
    }
    let letters = site.api("GET", "dead-letters").await;
    let sizes = letters["items"].as_array().unwrap().iter();
    let mut sizes: Vec<_> = sizes
        .map(|it| it["payload_bytes"].as_u64().unwrap())
        .collect();
    sizes.sort_unstable();
    assert_eq!(sizes, [4, 4, 6], "{letters}");
}

#[tokio::test]
async fn i35_ok_false_refuses_a_message_but_a_failed_login_holds_the_binding() {
    let (app, site) = to_app(&format!("max_attempts: 1, {}", on_body_with(".ok"))).await;
    app.answer(|_, _| "200 OK\n\n<html>Please log in</html>".to_owned());
    site.publish(numbers(0..100, 10)).await;
    has_condition(&site, "Please log in").await;
    app.answer(|_, _| {
        format!(
            "200 OK\n\n{}",
            json!({ "ok": false, "error": "invalid_auth" })
        )
    });
    has_condition(&site, "invalid_auth").await;
    let (stored, all_stored) = std::sync::mpsc::channel();
    app.answer(move |_, body| {
        let answer = match body {
            "77" => json!({ "ok": false, "error": "msg_too_long" }),
            _ => json!({ "ok": stored.send(body.to_owned()).is_ok() }),
        };
        format!("200 OK\n\n{answer}")
    });
    site.until(|ledger| ledger.delivered == 99 && ledger.dead_letters == 1)
        .await;
    assert_eq!(all_stored.try_iter().count(), 99);
    let letters = site.api("GET", "dead-letters").await.to_string();
    assert!(letters.contains("msg_too_long"), "{letters}");
}

#[tokio::test]
async fn the_size_of_a_batch_is_learnt_from_the_one_that_was_too_large() {
    let (app, site) = to_app("batch: {}").await;
    let (refused, refusals) = std::sync::mpsc::channel();
    app.answer(move |_, body| match body.lines().count() {
        ..=100 => "200 OK".to_owned(),
        lines => refused.send(lines).map(|()| "413 No".to_owned()).unwrap(),
    });
    site.pause(true).await;
    site.publish(numbers(1_000..5_000, 1)).await;
    site.until(|ledger| ledger.queued == 4_000).await;
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 4_000).await;
    assert_in_order(&app, 1, 4_000);
    let refusals: Vec<_> = refusals.try_iter().collect();
    assert!((1..=8).contains(&refusals.len()), "{refusals:?}");
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB"]
async fn influxdb_gets_compressed_batches_and_a_bad_line_is_one_dead_letter() {
    let influx = InfluxDb::start().await;
    let session = format!("url: '{}'", influx.url());
    let site =
        ConformanceSetup::sending(executable(), &session, "batch: {}, compression: gzip").await;
    site.publish((0..10_000).map(|number| {
        let (topic, value) = (number % 100, if number == 4_321 { "" } else { "1" });
        RawPublish::new(
            format!("t{topic}"),
            format!("heat,of={topic} value={value} {number}"),
        )
    }))
    .await;
    site.until(|ledger| ledger.delivered == 9_999 && ledger.dead_letters == 1)
        .await;
    assert_eq!(influx.count("heat").await, 9_999);
    let letters = site.api("GET", "dead-letters").await.to_string();
    assert!(letters.contains("unable to parse"), "{letters}");
}

#[tokio::test]
#[ignore = "long suite: it compares two rates"]
async fn i35_good_devices_keep_half_their_rate_with_http_batches() {
    let app = HttpApp::start().await;
    app.set_latency(20..20);
    app.answer(|_, body| {
        if body.contains("bad") {
            "400 No"
        } else {
            "200 OK"
        }
        .to_owned()
    });
    let session = format!("url: 'http://127.0.0.1:{}'", app.port());
    let site = ConformanceSetup::sending(executable(), &session, "batch: {}").await;
    let good = bad_devices::assert_half_the_rate(&site).await;
    let accepted = app.accepted();
    let lines = accepted.iter().flat_map(|(_, body)| body.lines());
    bad_devices::assert_in_order(lines.map(|line| line.parse().unwrap()), good);
}
