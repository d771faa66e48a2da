//! Problems between the page and the bridge, and how the page reports them.

use std::time::Duration;

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::RawPublish;
use serde_json::json;
use tokio::time::sleep;

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture, TOKEN};

/// Sends wrong tokens from the address of the browser, faster than the bridge checks them.
async fn guess(fixture: &PageFixture) {
    loop {
        let token = "wrong-fedcba9876543210";
        let answer = fixture.ask_with(token, "GET", "/api/v1/bridge", "").await;
        let status = answer.unwrap().status;
        assert_eq!(status, 401);
    }
}

async fn the_page_logs_in_while_wrong_tokens_come_from_its_address(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let page = PageDriver::at(&fixture).await;
    let browser = &page.browser;
    page.log_in("wrong-0123456789abcdef").await;
    browser.sees("That is not the token of this bridge.").await;
    let inside = async {
        page.log_in(TOKEN).await;
        browser.until("!document.querySelector('.login')").await;
    };
    tokio::select! {
        () = inside => {}
        () = guess(&fixture) => {}
    }
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    the_page_logs_in_while_wrong_tokens_come_from_its_address
);

async fn an_expired_login_asks_for_the_token_and_returns_to_the_same_view(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let page = PageDriver::logged_in(&fixture).await;
    page.go("#/dead-letters?search=sensors/kiln").await;
    page.browser.sees("No dead letter matches.").await;
    page.browser.forget_cookies().await;
    page.browser.sees("Your session has ended.").await;
    page.log_in(TOKEN).await;
    page.browser.sees("No dead letter matches.").await;
    assert!(
        page.browser
            .url()
            .await
            .ends_with("#/dead-letters?search=sensors/kiln")
    );
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    an_expired_login_asks_for_the_token_and_returns_to_the_same_view
);

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn the_page_shows_when_the_bridge_stops_answering_and_when_it_is_back() {
    let mut fixture = PageFixture::start(Deployment::Single).await;
    let page = PageDriver::logged_in(&fixture).await;
    fixture.bridge.kill().await;
    page.browser.sees("The bridge does not answer.").await;
    assert!(!page.browser.text().await.contains("All is well"));
    // The last content stays visible, and is marked as out of date.
    page.browser.sees("Routes and their bindings").await;
    assert!(
        page.browser
            .is("document.body.classList.contains('stale')")
            .await
    );
    fixture.bridge.relaunch();
    fixture.bridge.ready().await;
    // Page sessions end with the process.
    page.browser.sees("Your session has ended.").await;
    page.log_in(TOKEN).await;
    page.browser.sees("All is well.").await;
    assert!(
        page.browser
            .is("document.getElementById('banner').hidden")
            .await
    );
}

async fn a_disconnected_session_is_shown_as_a_problem(deployment: Deployment) {
    let mut fixture = PageFixture::start(deployment).await;
    fixture.historian.stop().await;
    let page = PageDriver::logged_in(&fixture).await;
    page.sees_condition("destination_down", "historian").await;
    page.browser.sees("destination down").await;
    fixture.historian.restart().await;
    page.browser.sees("All is well.").await;
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_disconnected_session_is_shown_as_a_problem
);

#[tokio::test]
#[ignore = "long suite: it depends on the time that the page takes to notice a hang"]
async fn i32_the_page_of_a_bridge_that_hangs_does_not_say_that_all_is_well() {
    let fixture = PageFixture::start(Deployment::Single).await;
    let page = PageDriver::logged_in(&fixture).await;
    page.browser.sees("All is well.").await;
    fixture.bridge.pause();
    page.browser.sees("The state is unknown.").await;
    // The page has not waited for the timeout of its request.
    assert_eq!(page.count("#banner").await, 0);
    fixture.bridge.resume();
    page.browser.sees("All is well.").await;
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn reconnect_now_ends_a_long_back_off_of_a_source_and_of_a_destination() {
    let mut fixture = PageFixture::with(FixtureOptions {
        reconnect: "{ min: 1h, max: 1h }",
        ..FixtureOptions::default()
    })
    .await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    fixture.plant.stop().await;
    fixture.historian.stop().await;
    let waits = r"document.body.innerText.match(/next attempt in \d+ (min|h)/g)?.length === 2";
    browser.until(waits).await;
    fixture.plant.restart().await;
    fixture.historian.restart().await;

    let at_condition = "//li[@data-type='destination_down']//button[.='Reconnect now']";
    browser.find(at_condition).await.click().await;
    page.sees_no_condition("destination_down").await;
    page.sees_condition("source_down", "plant").await;
    let at_session = "//td/button[@aria-label='Reconnect now: plant']";
    browser.find(at_session).await.click().await;
    page.sees_no_condition("source_down").await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}

/// Holds the answers for bindings and for lists of dead letters until the test releases them.
/// Counts the requests.
const HELD: &str = "const ask = window.fetch; \
    window.asked = { bindings: 0, letters: 0 }; \
    const gates = {}; \
    for (const what of ['bindings', 'letters']) \
      gates[what] = new Promise((resolve) => { window[`let_${what}`] = resolve }); \
    window.fetch = async (path, options) => { \
      const what = path === '/api/v1/bindings' ? 'bindings' \
        : path.startsWith('/api/v1/dead-letters?') ? 'letters' : ''; \
      if (what) { window.asked[what] += 1; await gates[what]; } \
      return ask(path, options); \
    }";

async fn a_list_that_is_slow_to_come_is_asked_for_once(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    fixture
        .publish([RawPublish::new("sensors/kiln", "1")])
        .await;
    fixture.dead_letters(1).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    browser.run(HELD, json!([])).await;
    browser.until("asked.bindings === 1").await;
    // Open the next view while the previous one still waits for its answer.
    page.go("#/dead-letters").await;
    browser.until("asked.letters === 1").await;
    browser.run("let_bindings()", json!([])).await;
    // Wait longer than the time after which a view is updated.
    sleep(Duration::from_secs(4)).await;
    assert!(browser.is("asked.letters === 1").await);
    browser.run("let_letters()", json!([])).await;
    browser.sees("sensors/kiln").await;
    // After the answer, the list is updated again.
    fixture
        .publish([RawPublish::new("sensors/oven", "2")])
        .await;
    browser.sees("The list has changed: load it again").await;
}
in_both_deployments!(
    #[ignore = "long suite: it waits 4 s for a request that must not come"]
    a_list_that_is_slow_to_come_is_asked_for_once
);
