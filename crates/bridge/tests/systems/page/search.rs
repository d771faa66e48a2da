//! "Where is my message?": ten outcomes, each answered by one search on the page and on the command
//! line.

use std::process::Command;
use std::time::{Duration, Instant};

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::browser::ENTER;
use bridge_testkit::{RawProperty, RawPublish, wait_for};
use serde_json::{Value, json};

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture, TIMEOUT, TOKEN};

/// The most time that a search may take.
const QUICK: Duration = Duration::from_secs(1);

async fn post(fixture: &PageFixture, path: &str) {
    let answer = fixture.ask("POST", path, "").await.unwrap();
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
}

/// Waits until the binding to the cloud has this many queued and deferred messages.
async fn cloud_has(fixture: &PageFixture, queued: u64, deferred: u64) {
    wait_for("the binding to the cloud", TIMEOUT, async || {
        let answer = fixture.ask("GET", "/api/v1/bindings", "").await.ok()?;
        let answer: Value = serde_json::from_str(&answer.body).ok()?;
        let cloud = answer["items"]
            .as_array()?
            .iter()
            .find(|b| b["binding"] == "cloud")?;
        let there = (
            cloud["queue"]["entries"].as_u64()?,
            cloud["deferred"]["entries"].as_u64()?,
        );
        (there == (queued, deferred)).then_some(())
    })
    .await;
}

fn line(topic: &str) -> RawPublish {
    RawPublish::new(format!("sensors/{topic}"), "1")
}

#[tokio::test]
#[ignore = "long suite: it measures the time of a search"]
async fn one_search_finds_each_of_ten_messages_with_different_outcomes() {
    let more = ", queue: { max_entries: 5, on_full: drop_newest }";
    let mut fixture = PageFixture::with_cloud(Deployment::Single, more).await;
    let [pause, resume] =
        ["pause", "resume"].map(|verb| format!("/api/v1/bindings/telemetry/cloud/{verb}"));
    fixture
        .publish([line("line-1/delivered"), line("refused")])
        .await;
    fixture.dead_letters(1).await;

    post(&fixture, &pause).await;
    let expiring = line("line-1/expired").with(RawProperty::MessageExpiry(1));
    let waiting = [line("line-1/late"), line("deferred"), expiring];
    fixture.publish(waiting).await;
    cloud_has(&fixture, 3, 0).await;
    // Wait until the message has expired.
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    post(&fixture, &resume).await;
    cloud_has(&fixture, 0, 1).await;

    // A later message of a deferred topic waits behind the deferred one.
    post(&fixture, &pause).await;
    fixture.publish([line("deferred")]).await;
    cloud_has(&fixture, 1, 1).await;
    post(&fixture, &resume).await;
    cloud_has(&fixture, 0, 2).await;

    // The binding to the cloud is paused and its queue becomes full. The historian is away.
    post(&fixture, &pause).await;
    fixture.historian.stop().await;
    fixture.publish([line("line-1/paused")]).await;
    fixture.publish((0..4).map(|_| line("line-1/more"))).await;
    cloud_has(&fixture, 5, 2).await;
    fixture.publish([line("line-1/dropped")]).await;

    let page = PageDriver::logged_in(&fixture).await;
    for (topic, binding, expected) in [
        ("line-1/delivered", "cloud", "delivered "),
        ("line-1/late", "cloud", " after 1."),
        (
            "line-1/paused",
            "historian",
            "destination historian is not connected",
        ),
        ("deferred", "cloud", "deferred until"),
        (
            "deferred",
            "cloud",
            "waits behind an older deferred message of its topic",
        ),
        ("refused", "cloud", "dead letter telemetry~cloud~"),
        ("line-1/expired", "cloud", "the message had expired"),
        ("line-1/dropped", "cloud", "the queue was full"),
        ("line-1/paused", "cloud", "an operator has paused"),
        ("line-9/never", "cloud", "no such message was found"),
    ] {
        let topic = format!("sensors/{topic}");
        let began = Instant::now();
        let mut find = Command::new(crate::PROGRAM);
        find.args(["find", &topic, "--binding", &format!("telemetry/{binding}")]);
        let find = find
            .args(["--url", &fixture.url()])
            .env("BRIDGE_ADMIN_TOKEN", TOKEN);
        let answer = find.output().unwrap();
        let took = began.elapsed();
        let text = String::from_utf8(answer.stdout).unwrap();
        assert!(text.contains(expected), "{topic}: {text}");
        assert!(took < QUICK, "{topic}: {took:?}");

        page.fill("message", &topic).await;
        page.browser
            .find("//*[@name='message']")
            .await
            .type_in(ENTER)
            .await;
        page.browser.sees(expected).await;
    }
    assert_eq!(page.violations().await, Vec::<String>::new());

    // The page can also try a waiting message at once.
    fixture.mend().await;
    post(&fixture, &resume).await;
    page.go("#/messages?search=sensors/deferred&state=deferred")
        .await;
    page.browser.sees("2 messages").await;
    page.browser
        .find("(//button[.='Try now'])[2]")
        .await
        .click()
        .await;
    cloud_has(&fixture, 0, 0).await;
    page.browser.sees("delivered").await;
}

/// Changes each result in the browser, as if no route had taken its messages and a part of the trail
/// were missing. The tests of `find` cause both for real.
const UNROUTED: &str = "const ask = window.fetch; \
    window.fetch = async (path, options) => { \
      const answer = await ask(path, options); \
      if (!path.startsWith('/api/v1/messages?')) return answer; \
      const page = await answer.json(); \
      const items = page.items.map(({ route, binding, destination_topic, ...rest }) => rest); \
      return Response.json({ ...page, items, gaps: ['a file of the trail is missing'] }); \
    }";

async fn a_message_is_found_by_its_key_and_a_gap_is_shown_beside_the_results(
    deployment: Deployment,
) {
    let routes = "  orders:
    from: { session: plant, topics: [orders] }
    trail_key: .id
    bindings: { erp: { session: historian, topic: erp/in } }
";
    let fixture = PageFixture::with(FixtureOptions {
        deployment,
        routes,
        ..FixtureOptions::default()
    })
    .await;
    let order = |id| RawPublish::new("orders", json!({ "id": id }).to_string());
    fixture
        .publish([order("ORDER-4710"), order("ORDER-4711")])
        .await;
    wait_for("the message is delivered", TIMEOUT, async || {
        let path = "/api/v1/messages?key=ORDER-4711&state=delivered";
        fixture
            .ask("GET", path, "")
            .await
            .ok()?
            .body
            .contains("erp/in")
            .then_some(())
    })
    .await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    page.field("message")
        .await
        .type_in(&format!("ORDER-4711{ENTER}"))
        .await;
    page.click("a", "Search for the trail key ORDER-4711").await;
    browser.sees("→ erp/in").await;
    assert_eq!(page.count("tbody tr").await, 1);

    browser.run(UNROUTED, json!([])).await;
    page.click("button", "Search").await;
    browser.sees("a file of the trail is missing").await;
    let text = browser.text().await;
    assert!(
        text.contains("trail key ORDER-4711") && !text.contains("undefined"),
        "{text}"
    );
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_message_is_found_by_its_key_and_a_gap_is_shown_beside_the_results
);
