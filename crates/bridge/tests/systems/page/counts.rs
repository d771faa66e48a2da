//! The number of dead letters when the bridge has not counted all of them.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::RawPublish;
use serde_json::json;

use crate::page::driver::PageDriver;
use crate::page::fixture::PageFixture;

/// Changes each list in the browser, as if the bridge had stopped counting early. Whether this
/// really happens depends on the speed of the machine.
const CUT_OFF: &str = "const ask = window.fetch; \
    window.fetch = async (path, options) => { \
      const answer = await ask(path, options); \
      if (!path.startsWith('/api/v1/dead-letters?')) return answer; \
      const page = await answer.json(); \
      return Response.json({ ...page, total: 1, total_is_exact: false }); \
    }";

async fn an_incomplete_count_is_marked_and_completed_on_request(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let denied = ["1", "2", "3"].map(|text| RawPublish::new("sensors/boiler", text));
    fixture.publish(denied).await;
    fixture.dead_letters(3).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    browser.run(CUT_OFF, json!([])).await;
    page.go("#/dead-letters?search=sensors/boiler").await;
    browser.sees("at least 1 dead letter found").await;
    browser.sees("Send all that match again").await;

    page.click("button", "Count all").await;
    browser.sees("3 dead letters found").await;
    let text = browser.text().await;
    assert!(text.contains("Send all 3 again"), "{text}");
    for gone in ["at least", "Count all"] {
        assert!(!text.contains(gone), "{gone}: {text}");
    }
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    an_incomplete_count_is_marked_and_completed_on_request
);
