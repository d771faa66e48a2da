//! Problems between the page and the bridge, and how the page reports them.

use std::time::Duration;

use bridge_testkit::RawPublish;
use serde_json::json;
use tokio::time::sleep;

use crate::page::desk::Desk;
use crate::page::stage::{Stage, StageOptions, TOKEN};

/// Sends wrong tokens from the address of the browser, faster than the bridge checks them.
async fn guess(stage: &Stage) {
    loop {
        let token = "wrong-fedcba9876543210";
        let answer = stage.ask_with(token, "GET", "/api/v1/bridge", "").await;
        let status = answer.unwrap().status;
        assert_eq!(status, 401);
    }
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn the_page_logs_in_while_wrong_tokens_come_from_its_address() {
    let stage = Stage::start().await;
    let desk = Desk::at(&stage).await;
    let browser = &desk.browser;
    desk.log_in("wrong-0123456789abcdef").await;
    browser.sees("That is not the token of this bridge.").await;
    let inside = async {
        desk.log_in(TOKEN).await;
        browser.until("!document.querySelector('.login')").await;
    };
    tokio::select! {
        () = inside => {}
        () = guess(&stage) => {}
    }
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn an_expired_login_asks_for_the_token_and_returns_to_the_same_view() {
    let stage = Stage::start().await;
    let desk = Desk::logged_in(&stage).await;
    desk.go("#/dead-letters?search=sensors/kiln").await;
    desk.browser.sees("No dead letter matches.").await;
    desk.browser.forget_cookies().await;
    desk.browser.sees("Your session has ended.").await;
    desk.log_in(TOKEN).await;
    desk.browser.sees("No dead letter matches.").await;
    assert!(
        desk.browser
            .url()
            .await
            .ends_with("#/dead-letters?search=sensors/kiln")
    );
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn the_page_shows_when_the_bridge_stops_answering_and_when_it_is_back() {
    let mut stage = Stage::start().await;
    let desk = Desk::logged_in(&stage).await;
    stage.bridge.kill().await;
    desk.browser.sees("The bridge does not answer.").await;
    assert!(!desk.browser.text().await.contains("All is well"));
    // The last content stays visible, and is marked as out of date.
    desk.browser.sees("Routes and their bindings").await;
    assert!(
        desk.browser
            .is("document.body.classList.contains('stale')")
            .await
    );
    stage.bridge.relaunch();
    stage.bridge.ready().await;
    // Page sessions end with the process.
    desk.browser.sees("Your session has ended.").await;
    desk.log_in(TOKEN).await;
    desk.browser.sees("All is well.").await;
    assert!(
        desk.browser
            .is("document.getElementById('banner').hidden")
            .await
    );
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn a_disconnected_session_is_shown_as_a_problem() {
    let mut stage = Stage::start().await;
    stage.historian.stop().await;
    let desk = Desk::logged_in(&stage).await;
    desk.sees_condition("destination_down", "historian").await;
    desk.browser.sees("destination down").await;
    stage.historian.restart().await;
    desk.browser.sees("All is well.").await;
}

#[tokio::test]
#[ignore = "long suite: it depends on the time that the page takes to notice a hang"]
async fn i32_the_page_of_a_bridge_that_hangs_does_not_say_that_all_is_well() {
    let stage = Stage::start().await;
    let desk = Desk::logged_in(&stage).await;
    desk.browser.sees("All is well.").await;
    stage.bridge.pause();
    desk.browser.sees("The state is unknown.").await;
    // The page has not waited for the timeout of its request.
    assert_eq!(desk.count("#banner").await, 0);
    stage.bridge.resume();
    desk.browser.sees("All is well.").await;
}

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for the night call and for markup"]
async fn reconnect_now_ends_a_long_back_off_of_a_source_and_of_a_destination() {
    let mut stage = Stage::with(StageOptions {
        reconnect: "{ min: 1h, max: 1h }",
        ..StageOptions::default()
    })
    .await;
    let desk = Desk::logged_in(&stage).await;
    let browser = &desk.browser;
    stage.plant.stop().await;
    stage.historian.stop().await;
    let waits = r"document.body.innerText.match(/next attempt in \d+ (min|h)/g)?.length === 2";
    browser.until(waits).await;
    stage.plant.restart().await;
    stage.historian.restart().await;

    let at_condition = "//li[@data-type='destination_down']//button[.='Reconnect now']";
    browser.find(at_condition).await.click().await;
    desk.sees_no_condition("destination_down").await;
    desk.sees_condition("source_down", "plant").await;
    let at_session = "//td/button[@aria-label='Reconnect now: plant']";
    browser.find(at_session).await.click().await;
    desk.sees_no_condition("source_down").await;
    assert_eq!(desk.violations().await, Vec::<String>::new());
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

#[tokio::test]
#[ignore = "long suite: it waits 4 s for a request that must not come"]
async fn a_list_that_is_slow_to_come_is_asked_for_once() {
    let stage = Stage::start().await;
    stage.publish([RawPublish::new("sensors/kiln", "1")]).await;
    stage.dead_letters(1).await;
    let desk = Desk::logged_in(&stage).await;
    let browser = &desk.browser;
    browser.run(HELD, json!([])).await;
    browser.until("asked.bindings === 1").await;
    // Open the next view while the previous one still waits for its answer.
    desk.go("#/dead-letters").await;
    browser.until("asked.letters === 1").await;
    browser.run("let_bindings()", json!([])).await;
    // Wait longer than the time after which a view is updated.
    sleep(Duration::from_secs(4)).await;
    assert!(browser.is("asked.letters === 1").await);
    browser.run("let_letters()", json!([])).await;
    browser.sees("sensors/kiln").await;
    // After the answer, the list is updated again.
    stage.publish([RawPublish::new("sensors/oven", "2")]).await;
    browser.sees("The list has changed: load it again").await;
}
