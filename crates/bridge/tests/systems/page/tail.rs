//! The tap, which shows messages while they pass.

use bridge_system_tests::deployment::Deployment;
use bridge_testkit::{RawPublish, wait_until};

use crate::page::driver::PageDriver;
use crate::page::fixture::{PageFixture, TIMEOUT};

const MARKUP: &str = "<img src=x onerror=alert(1)>";

/// Waits until the audit log says that this many taps have ended.
async fn ended(fixture: &PageFixture, count: usize) {
    wait_until("the tap has ended", TIMEOUT, || {
        fixture
            .bridge
            .output()
            .matches("messages were shown")
            .count()
            == count
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn the_tail_shows_the_messages_of_a_route_while_they_pass_and_ends_with_its_view() {
    let fixture = PageFixture::start(Deployment::Single).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    let link = "//a[@aria-label='Tap telemetry']";
    browser.find(link).await.click().await;
    browser.sees("Listening").await;
    let topics = ["alarms/fire", "sensors/line-1/speed", "sensors/kiln"];
    fixture
        .publish(topics.map(|topic| RawPublish::new(topic, "first")))
        .await;
    browser.sees("plants/7/sensors/line-1/speed").await;
    browser.sees("not_authorized").await;
    let text = browser.text().await;
    assert!(!text.contains("alarms/fire"), "{text}");
    assert_eq!(page.count(".tail .topic code").await, 0, "no payloads yet");

    page.click("button", "Stop").await;
    ended(&fixture, 1).await;
    page.click("label", "Show payloads").await;
    page.click("button", "Continue").await;
    browser.sees("Listening").await;
    fixture
        .publish([RawPublish::new("sensors/line-1/speed", MARKUP)])
        .await;
    browser.sees(MARKUP).await;
    browser.sees("Messages may be missing.").await;
    assert_eq!(page.count("main img").await, 0);

    // The bridge shows 20 messages per second, and the page says so when there are more.
    let burst = (0..300).map(|_| RawPublish::new("sensors/line-1/burst", ""));
    fixture.publish(burst).await;
    browser.sees("more left out").await;

    page.click("a", "Overview").await;
    ended(&fixture, 2).await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}
