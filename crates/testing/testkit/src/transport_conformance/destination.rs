//! The tests of a destination. Each fault may double the messages that were unanswered.
#![expect(missing_docs, reason = "the name of a test says what it checks")]

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{CUTS, ConformanceSetup, TIMEOUT, judge};
use crate::systems::{ServerMessage, SystemUnderTest, SystemWithLogin};
use crate::{RawProperty, RawPublish, wait_for};

/// The number of messages around each fault.
const ROUND: u64 = 100;
/// A message without this header has its topic as its key.
const BY_KEY: &str = "order_by: '{header[key]}'";

async fn start<S: SystemUnderTest>(
    program: &str,
    session: &str,
    binding: &str,
) -> (S, ConformanceSetup) {
    let system = S::start().await;
    let session = format!("{}, {session}", S::session(&system.destination().0));
    let site =
        ConformanceSetup::sending(program, &session, &format!("{}, {binding}", S::BINDING)).await;
    site.is_in(&["live"]).await;
    (system, site)
}

pub(super) fn numbers(numbers: Range<u64>) -> impl Iterator<Item = RawPublish> {
    numbers.map(|number| {
        RawPublish::new("numbers", number.to_string()).with(RawProperty::user("unit", "K"))
    })
}

/// Publishes one round, and returns when the server has stored a message whose answer the bridge
/// does not have. That is the worst moment for a fault.
async fn send_without_answers(system: &impl SystemUnderTest, site: &ConformanceSetup, round: u64) {
    let before = system.stored().await;
    system.destination().1.stall_answers();
    site.publish(numbers(round * ROUND..(round + 1) * ROUND))
        .await;
    wait_for("the server stores a message", TIMEOUT, async || {
        (system.stored().await > before).then_some(())
    })
    .await;
}

/// Waits for all messages and judges them. Duplicates have the same id, so receivers can drop them.
async fn finish(
    system: &impl SystemUnderTest,
    site: &ConformanceSetup,
    count: u64,
    allowed: u64,
) -> Vec<ServerMessage> {
    site.until(|ledger| ledger.delivered == count).await;
    let arrivals = system.arrivals().await;
    judge(&arrivals, count, allowed);
    let ids: BTreeSet<_> = arrivals
        .iter()
        .map(|arrival| &arrival.headers["bridge-message-id"])
        .collect();
    assert_eq!(ids.len() as u64, count, "each message has one id");
    arrivals
}

pub async fn i08_messages_are_sent_in_order_with_their_headers<S: SystemUnderTest>(program: &str) {
    let (system, site) = start::<S>(program, "", "headers: { origin: '{session}/{topic}' }").await;
    site.publish(numbers(0..200)).await;
    site.pause(true).await;
    site.publish(numbers(200..400)).await;
    site.until(|ledger| ledger.received == 400).await;
    site.pause(false).await;
    site.publish(numbers(400..600)).await;
    let arrivals = finish(&system, &site, 600, 0).await;
    assert_eq!(arrivals[0].headers["origin"], "mqtt/numbers");
    let path = format!("messages?id={}", arrivals[0].headers["bridge-message-id"]);
    wait_for("the trail knows the id", TIMEOUT, async || {
        (site.api("GET", &path).await["items"][0]["state"] == "delivered").then_some(())
    })
    .await;
}

pub async fn i02_a_refused_message_of_a_batch_costs_one_message<S: SystemUnderTest>(program: &str) {
    let deferred = "deferred: { window: 1s, retry_interval: 1s }";
    let (system, site) = start::<S>(program, "", &format!("{BY_KEY}, {deferred}")).await;
    site.pause(true).await;
    let mut messages: Vec<_> = backlog::<S>().collect();
    messages.insert(7, S::bad_message());
    site.publish(messages).await;
    site.until(|ledger| ledger.queued == S::BACKLOG + 1).await;
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == S::BACKLOG && ledger.dead_letters == 1)
        .await;
    judge_backlog::<S>(&system.arrivals().await);
    let letter = site.api("GET", "dead-letters").await["items"][0].take();
    assert_eq!(letter["reason"], S::REFUSAL.0);
    assert!(letter.to_string().contains(S::REFUSAL.1), "{letter}");
    assert!(
        !site.bridge.output().contains("session_connection_lost"),
        "I01"
    );
}

pub async fn i07_a_destination_that_is_killed_loses_nothing<S: SystemUnderTest>(program: &str) {
    let (mut system, site) = start::<S>(program, "connect_timeout: 3s", "max_attempts: 1").await;
    site.publish(numbers(0..ROUND)).await;
    site.until(|ledger| ledger.delivered == ROUND).await;
    send_without_answers(&system, &site, 1).await;
    system.kill().await;
    system.destination().1.cut(crate::CutMode::Reset);
    system.destination().1.resume();
    site.publish(numbers(2 * ROUND..3 * ROUND)).await;
    site.is_in(&["link_down"]).await;
    system.restart().await;
    site.publish(numbers(3 * ROUND..4 * ROUND)).await;
    finish(&system, &site, 4 * ROUND, ROUND).await;
}

pub async fn i19_a_full_destination_spends_no_attempt<S: SystemUnderTest>(program: &str) {
    let (system, site) = start::<S>(
        program,
        "connect_timeout: 3s, answer_timeout: 3s",
        "max_attempts: 1",
    )
    .await;
    system.set_full(true).await;
    site.publish(numbers(0..ROUND)).await;
    site.is_in(S::WHEN_FULL).await;
    site.until(|ledger| ledger.queued == ROUND).await;
    system.set_full(false).await;
    site.publish(numbers(ROUND..2 * ROUND)).await;
    finish(&system, &site, 2 * ROUND, ROUND).await;
}

/// The numbers of a backlog, with a hundred values in the header `key`.
fn backlog<S: SystemUnderTest>() -> impl Iterator<Item = RawPublish> {
    let keys = (0..100)
        .cycle()
        .map(|key| RawProperty::user("key", &key.to_string()));
    numbers(0..S::BACKLOG)
        .zip(keys)
        .map(|(message, key)| message.with(key))
}

pub async fn i35_a_missing_address_holds_the_binding_and_makes_no_dead_letter<
    S: SystemUnderTest,
>(
    program: &str,
) {
    let system = S::start().await;
    system.set_missing("late", true).await;
    let binding = format!(
        "{}, {BY_KEY}, max_attempts: 1, deferred: {{ window: 1s, retry_interval: 1s }}",
        S::BINDING.replace("{topic}", "late")
    );
    let session = format!(
        "{}, {}",
        S::session(&system.destination().0),
        S::CREATES_NOTHING
    );
    let site = ConformanceSetup::sending(program, &session, &binding).await;
    site.publish(backlog::<S>()).await;
    site.until(|ledger| ledger.queued == S::BACKLOG).await;
    wait_for("a condition says why", TIMEOUT, async || {
        let conditions = site.api("GET", "conditions").await.to_string();
        (conditions.contains("destination_refusing") && conditions.contains(S::WHEN_MISSING))
            .then_some(())
    })
    .await;
    system.set_missing("late", false).await;
    let ledger = site
        .until(|ledger| ledger.delivered + ledger.dead_letters == S::BACKLOG)
        .await;
    assert_eq!(ledger.dead_letters, 0);
    judge_backlog::<S>(&system.arrivals_at("late").await);
}

pub async fn i35_a_failed_login_holds_the_binding_and_makes_no_dead_letter<S: SystemWithLogin>(
    program: &str,
) {
    let system = S::start().await;
    let binding = format!(
        "{}, {BY_KEY}, max_attempts: 1, deferred: {{ window: 1s, retry_interval: 1s }}",
        S::BINDING
    );
    let url = system.destination().0;
    let wrong = S::wrong_login(&url);
    let site = ConformanceSetup::sending(program, &wrong, &binding).await;
    site.publish(backlog::<S>()).await;
    site.until(|ledger| ledger.queued + ledger.deferred == S::BACKLOG)
        .await;
    wait_for("a condition says why", TIMEOUT, async || {
        let conditions = site.api("GET", "conditions").await.to_string();
        conditions.contains(S::LOGIN_REFUSAL).then_some(())
    })
    .await;
    let path = site.installation.config_path();
    let text = std::fs::read_to_string(&path).unwrap();
    std::fs::write(path, text.replace(&wrong, &S::session(&url))).unwrap();
    site.api("POST", "config/reload").await;
    let ledger = site
        .until(|ledger| ledger.delivered + ledger.dead_letters == S::BACKLOG)
        .await;
    assert_eq!(ledger.dead_letters, 0);
    judge_backlog::<S>(&system.arrivals().await);
}

pub async fn i35_a_missing_address_of_a_message_delays_only_its_key<S: SystemUnderTest>(
    program: &str,
) {
    let binding = format!("{BY_KEY}, max_attempts: 1");
    let (system, site) = start::<S>(program, S::CREATES_NOTHING, &binding).await;
    system.set_missing("missing", true).await;
    let messages = backlog::<S>().enumerate().flat_map(|(index, message)| {
        let missing = (index % 100 == 0).then(|| RawPublish::new("missing", "0"));
        missing.into_iter().chain([message])
    });
    site.publish(messages).await;
    site.until(|ledger| ledger.delivered == S::BACKLOG && ledger.deferred == S::BACKLOG / 100)
        .await;
    judge_backlog::<S>(&system.arrivals().await);
}

/// Each message of the backlog has to be there once, in the order of its key.
fn judge_backlog<S: SystemUnderTest>(arrivals: &[ServerMessage]) {
    let mut next: BTreeMap<_, _> = (0..100).map(|key: u64| (key.to_string(), key)).collect();
    for arrival in arrivals {
        let expected = next.get_mut(&arrival.headers["key"]).unwrap();
        assert_eq!(arrival.payload, expected.to_string(), "the order of a key");
        *expected += 100;
    }
    assert_eq!(arrivals.len() as u64, S::BACKLOG);
}

pub async fn i07_a_cut_at_any_byte_to_the_destination_loses_nothing<S: SystemUnderTest>(
    program: &str,
) {
    let (system, site) = start::<S>(program, "", "").await;
    let (proxy, mut count) = (system.destination().1, 0);
    for bytes in CUTS {
        proxy.cut_after(bytes);
        while proxy.will_cut() {
            site.publish(numbers(count..count + 2)).await;
            count += 2;
            site.until(|ledger| ledger.delivered == count).await;
        }
    }
    finish(&system, &site, count, 2 * CUTS.len() as u64).await;
}

pub async fn i07_a_bridge_that_is_killed_while_sending_loses_nothing<S: SystemUnderTest>(
    program: &str,
) {
    let (system, mut site) = start::<S>(program, "", "").await;
    site.publish(numbers(0..ROUND)).await;
    site.until(|ledger| ledger.delivered == ROUND).await;
    send_without_answers(&system, &site, 1).await;
    // Most messages should come only from the queue, and not from the source too.
    wait_for("the source is acknowledged", TIMEOUT, async || {
        let metrics = site.bridge.metrics().await;
        let queued = metrics.whole("bridge_queue_depth", &[])?;
        let unsettled = metrics.whole("bridge_source_unsettled_bytes", &[])?;
        (queued == ROUND && unsettled == 0).then_some(())
    })
    .await;
    site.kill_and_start().await;
    system.destination().1.resume();
    let arrivals = wait_for("all messages arrive", TIMEOUT, async || {
        site.until(|ledger| ledger.is_drained() && ledger.delivered >= ROUND)
            .await;
        let last = (2 * ROUND - 1).to_string();
        Some(system.arrivals().await)
            .filter(|all| all.iter().any(|arrival| arrival.payload == last))
    })
    .await;
    // The kill may come before the broker has read the acknowledgements. It then marks these
    // messages as sent again.
    let metrics = site.bridge.metrics().await;
    let sent_again = metrics
        .whole("bridge_source_redelivered_total", &[])
        .unwrap();
    judge(&arrivals, 2 * ROUND, ROUND + sent_again);
}

pub async fn i37_a_message_on_which_the_connection_ends_costs_one_message<S: SystemUnderTest>(
    program: &str,
) {
    const BAD: &str = "1919191919";
    let (system, site) = start::<S>(program, "", &format!("{BY_KEY}, max_attempts: 2")).await;
    system.destination().1.cut_on(BAD);
    site.pause(true).await;
    let mut messages: Vec<_> = backlog::<S>().take(300).collect();
    messages.insert(
        40,
        RawPublish::new("numbers", BAD).with(RawProperty::user("key", "40")),
    );
    site.publish(messages).await;
    site.until(|ledger| ledger.queued == 301).await;
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 300 && ledger.dead_letters == 1)
        .await;
    let mut next: Vec<u64> = (0..100).collect();
    for arrival in system.arrivals().await {
        let number: u64 = arrival.payload.parse().unwrap();
        let expected = &mut next[usize::try_from(number % 100).unwrap()];
        assert!(number <= *expected, "{number} has overtaken {expected}");
        *expected = (*expected).max(number + 100);
    }
    assert_eq!(next, (300..400).collect::<Vec<_>>());
    let letter = site.api("GET", "dead-letters").await["items"][0].take();
    assert_eq!(letter["reason"], "retries_exhausted");
}

pub async fn i32_a_narrow_line_that_works_is_not_reported_as_stalled<S: SystemUnderTest>(
    program: &str,
) {
    let (system, site) = start::<S>(program, "", "").await;
    site.pause(true).await;
    // They need more than six seconds on this line.
    let padding = || RawProperty::user("key", &"x".repeat(3_000));
    site.publish(numbers(0..60).map(|message| message.with(padding())))
        .await;
    site.until(|ledger| ledger.queued == 60).await;
    system.destination().1.bandwidth(Some(200_000));
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 60).await;
    assert!(!site.bridge.output().contains("destination_stalled"));
}
