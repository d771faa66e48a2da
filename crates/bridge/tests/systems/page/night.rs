//! Data is missing, and the page says why.

use bridge_system_tests::deployment::Deployment;
use bridge_testkit::browser::ENTER;
use bridge_testkit::{RawPublish, wait_for};
use serde_json::json;

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture, TIMEOUT, TOKEN};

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
async fn i32_the_page_shows_an_outage_a_loss_a_kill_a_greedy_filter_and_a_silent_meter_of_the_night()
 {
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
    fixture.plant.kill().await;
    fixture.plant.restart().await;
    until_answer(&fixture, "incidents", "source_loss").await;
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
    page.browser.sees("no longer had the session").await;
    page.browser
        .sees("a step has dropped 100 % of its messages")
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
    page.click("button", "Explain without sending").await;
    page.browser.sees("would send 0 messages").await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}

#[tokio::test]
async fn the_page_shows_why_a_step_fails_and_saves_an_export_as_a_file() {
    let fixture = PageFixture::with(FixtureOptions {
        routes: METERS,
        ..FixtureOptions::default()
    })
    .await;
    fixture
        .publish([RawPublish::new("meters/1", "{broken")])
        .await;
    fixture.dead_letters(1).await;
    let page = PageDriver::logged_in(&fixture).await;
    page.browser
        .sees("1 failed, 0 out; latest error: the payload is not JSON")
        .await;
    let downloads = tempfile::tempdir().unwrap();
    page.browser.save_downloads_in(downloads.path()).await;

    page.go("#/messages?state=dead_letter").await;
    page.browser.sees("1 message").await;
    page.click("button", "Export").await;
    page.fill("columns", "{").await;
    page.browser.press(ENTER).await;
    page.browser.sees("The request is not valid").await;
    page.browser
        .run(
            "document.querySelector('[name=columns]').value = '{raw: $text}'",
            json!([]),
        )
        .await;
    page.browser.press(ENTER).await;

    page.browser.sees("The file has 1 row.").await;
    let file = async || std::fs::read_to_string(downloads.path().join("messages.csv")).ok();
    let file = wait_for("the file", TIMEOUT, file).await;
    assert!(
        file.starts_with("message_id,received,topic,raw\r\n"),
        "{file}"
    );
    assert!(file.ends_with(",meters/1,{broken\r\n"), "{file}");
    assert_eq!(page.violations().await, Vec::<String>::new());
}

#[tokio::test]
#[ignore = "long suite: it starts two bridges and a browser"]
async fn a_login_at_one_bridge_does_not_end_that_at_another_port_of_its_host() {
    let start = || PageFixture::start(Deployment::Single);
    let (one, other) = tokio::join!(start(), start());
    let page = PageDriver::logged_in(&one).await;
    let first = page.browser.url().await;

    page.browser.open(&other.url()).await;
    page.log_in(TOKEN).await;
    page.browser.sees("Routes and their bindings").await;

    page.browser.open(&first).await;
    page.browser.sees("Routes and their bindings").await;
}
