//! The live tail.

use bridge_testkit::{RawPublish, wait_until};

use crate::page::desk::Desk;
use crate::page::stage::{Stage, TIMEOUT};

const MARKUP: &str = "<img src=x onerror=alert(1)>";

/// Waits until the audit log says that this many taps have ended.
async fn ended(stage: &Stage, count: usize) {
    wait_until("the tap has ended", TIMEOUT, || {
        stage.bridge.output().matches("messages were shown").count() == count
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn the_tail_shows_the_messages_of_a_route_while_they_pass_and_ends_with_its_view() {
    let stage = Stage::start().await;
    let desk = Desk::logged_in(&stage).await;
    let browser = &desk.browser;
    let link = "//a[@aria-label='Live tail of telemetry']";
    browser.find(link).await.click().await;
    browser.sees("Listening").await;
    let topics = ["alarms/fire", "sensors/line-1/speed", "sensors/kiln"];
    stage
        .publish(topics.map(|topic| RawPublish::new(topic, "first")))
        .await;
    browser.sees("plants/7/sensors/line-1/speed").await;
    browser.sees("not_authorized").await;
    let text = browser.text().await;
    assert!(!text.contains("alarms/fire"), "{text}");
    assert_eq!(desk.count(".tail .topic code").await, 0, "no payloads yet");

    desk.click("button", "Stop").await;
    ended(&stage, 1).await;
    desk.click("label", "Show payloads").await;
    desk.click("button", "Continue").await;
    browser.sees("Listening").await;
    stage
        .publish([RawPublish::new("sensors/line-1/speed", MARKUP)])
        .await;
    browser.sees(MARKUP).await;
    browser.sees("Messages may be missing.").await;
    assert_eq!(desk.count("main img").await, 0);

    // The bridge shows 20 messages per second, and the page says so when there are more.
    let burst = (0..300).map(|_| RawPublish::new("sensors/line-1/burst", ""));
    stage.publish(burst).await;
    browser.sees("more left out").await;

    desk.click("a", "Overview").await;
    ended(&stage, 2).await;
    assert_eq!(desk.violations().await, Vec::<String>::new());
}
