//! Data is missing, and the page says why.

use bridge_system_tests::deployment::Deployment;
use bridge_testkit::{RawPublish, wait_for};

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture, TIMEOUT};

const METERS: &str = "  meters: { from: { session: plant, topics: ['meters/#'] }, steps: [filter: '. > 100'], bindings: { log: { session: historian } } }";

/// Waits until the answer to `path` has these words.
async fn until_answer(fixture: &PageFixture, path: &str, words: &str) {
    wait_for(words, TIMEOUT, async || {
        let answer = fixture
            .ask("GET", &format!("/api/v1/{path}"), "")
            .await
            .ok()?;
        answer.body.contains(words).then_some(())
    })
    .await;
}

#[tokio::test]
async fn i32_the_page_shows_an_outage_a_kill_a_greedy_filter_and_a_silent_meter_of_the_night() {
    let mut fixture = PageFixture::with(FixtureOptions {
        deployment: Deployment::Single,
        routes: METERS,
        ..FixtureOptions::default()
    })
    .await;
    let reading = |meter: u32| RawPublish::new(format!("meters/{meter}"), "7");
    fixture.publish([1, 2, 3].map(reading)).await;
    until_answer(&fixture, "topics", r#""total":3"#).await;
    fixture.cloud.stop().await;
    until_answer(&fixture, "incidents", "destination_down").await;
    fixture.bridge.kill().await;
    fixture.cloud.restart().await;
    fixture.bridge.relaunch();
    fixture.bridge.ready().await;
    fixture.publish([1, 3, 1, 3].map(reading)).await;

    let page = PageDriver::logged_in(&fixture).await;

    page.browser.sees("All is well").await;
    page.browser
        .sees("destination cloud is not connected")
        .await;
    page.browser
        .sees("the bridge was killed or lost its power")
        .await;
    assert!(page.count(".bars rect.bad").await >= 2);
    page.browser
        .sees("route.1.filter (. > 100): 4 in, 4 dropped, 0 out")
        .await;

    page.go("#/messages?search=meters&show=topics").await;
    page.browser.sees("3 topics").await;
    let first = "document.querySelector('tbody th').innerText === 'meters/2'";
    page.browser.until(first).await;
    page.go("#/messages?search=sensors/%23").await;
    page.browser.sees("Incidents in this time").await;

    page.go("#/test-message").await;
    page.browser
        .until("document.querySelector('option[value=meters]') !== null")
        .await;
    page.click("option", "meters").await;
    page.fill("topic", "meters/2").await;
    page.fill("payload", "7").await;
    page.click("button", "Try the steps without sending").await;
    page.browser.sees("would send 0 messages").await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}
