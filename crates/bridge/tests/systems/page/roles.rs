//! The page shows who is logged in, and only the controls that their role may use.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::RawPublish;
use serde_json::json;

use crate::page::driver::PageDriver;
use crate::page::fixture::{OPERATOR, PageFixture, READ_ONLY, TOKEN, VIEWER};

async fn each_role_sees_its_name_and_only_the_controls_that_it_may_use(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    fixture
        .publish([RawPublish::new("sensors/refused", "top-secret")])
        .await;
    fixture.dead_letters(1).await;
    let page = PageDriver::at(&fixture).await;
    let browser = &page.browser;
    let all = ["top-secret", "Pause", " again", "Delete", "Inject"];
    for (token, name, allowed) in [
        (VIEWER, "victor viewer", 0),
        (READ_ONLY, "read-only reader", 1),
        (OPERATOR, "olga operator", 3),
        (TOKEN, "admin", 5),
    ] {
        page.go("#/").await;
        page.log_in(token).await;
        browser.sees("Routes and their bindings").await;
        assert_eq!(browser.find("//*[@id='who']").await.text().await, name);
        let mut seen = browser.text().await;
        page.click("a", "Show dead letters").await;
        browser.sees("sensors/refused").await;
        seen += &browser.text().await;
        page.click("a", "sensors/refused").await;
        browser.sees("First refusal").await;
        seen += &browser.text().await;
        let shown: Vec<_> = all.into_iter().filter(|text| seen.contains(text)).collect();
        assert_eq!(shown, all[..allowed], "{name}");
        assert_eq!(
            seen.contains("Your role does not show payloads"),
            allowed == 0
        );
        page.click("button", "Log out").await;
        browser.sees("You have logged out.").await;
    }
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    each_role_sees_its_name_and_only_the_controls_that_it_may_use
);

/// A refresh at that time would show the login, and the answer would then remove what the user has typed.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn the_page_asks_for_nothing_while_a_logout_waits_for_its_answer() {
    let fixture = PageFixture::start(Deployment::Single).await;
    let page = PageDriver::logged_in(&fixture).await;
    let log_out_and_refresh = "
        const [send, methods] = [fetch, []];
        window.fetch = (url, options) => (methods.push(options.method), send(url, options));
        document.getElementById('log-out').click();
        document.dispatchEvent(new Event('visibilitychange'));
        return [...methods];";
    let methods = page.browser.run(log_out_and_refresh, json!([])).await;
    assert_eq!(methods, json!(["DELETE"]));
    page.browser.sees("You have logged out.").await;
}
