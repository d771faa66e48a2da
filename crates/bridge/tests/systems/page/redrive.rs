//! A typical emergency: find the missing messages, see why they were refused, and redrive them.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::RawPublish;
use serde_json::{Value, json};

use crate::page::driver::PageDriver;
use crate::page::fixture::{PageFixture, TOKEN, TOO_LARGE, subscriber, until_topic};

const READING: &str = r#"{"value":412.80,"unit":"C"}"#;

async fn an_operator_finds_and_redrives_messages_that_an_acl_denied(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let mut at_cloud = subscriber(&fixture.cloud).await;
    let mut at_historian = subscriber(&fixture.historian).await;
    let denied = "sensors/boiler-3/temperature";
    let messages = ["1", "2", READING]
        .map(|payload| RawPublish::new(denied, payload.to_owned()))
        .into_iter()
        .chain([
            RawPublish::new("sensors/boiler-3/pressure", "7"),
            RawPublish::new("sensors/line-1/speed", "8"),
        ]);
    fixture.publish(messages).await;
    fixture.dead_letters(4).await;

    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    page.sees_condition("dead_letters", "telemetry/cloud").await;
    page.click("a", "Show dead letters").await;
    browser.sees("4 dead letters").await;
    page.fill("search", "sensors/+/temperature").await;
    page.click("button", "Search").await;
    browser.sees("3 dead letters found").await;
    // The newest dead letter is the first one. Those of a group are sorted only within each replica.
    let mut row = "//tbody/tr[1]".to_owned();
    if deployment == Deployment::Replicas {
        let found = fixture
            .ask("GET", "/api/v1/dead-letters?text=412", "")
            .await;
        let found: Value = serde_json::from_str(&found.unwrap().body).unwrap();
        row = format!("//tr[@data-id={}]", found["items"][0]["id"]);
    }
    browser
        .find(&format!("{row}//a[.='{denied}']"))
        .await
        .click()
        .await;
    browser.sees("not_authorized").await;
    browser.sees("\"value\": 412.80,\n").await;
    browser.sees("telemetry/cloud").await;

    fixture.mend().await;
    page.click("a", "← Dead letters").await;
    page.click("button", "Send all 3 again").await;
    browser.sees("Redrive 3 dead letters?").await;
    page.click("button", "Redrive").await;
    browser.sees("3 delivered").await;
    page.click("button", "Close").await;
    browser.sees("No dead letter matches.").await;
    fixture.dead_letters(1).await;

    // The token is not stored in the browser, in the URL, in a cookie or in the log.
    assert!(!browser.url().await.contains(TOKEN));
    assert!(
        browser
            .is("localStorage.length + sessionStorage.length === 0")
            .await
    );
    let cookies = browser.cookies().await;
    assert_eq!(cookies.len(), 1, "{cookies:?}");
    assert_eq!(cookies[0]["httpOnly"], json!(true));
    assert_eq!(cookies[0]["sameSite"], json!("Strict"));
    assert!(!cookies[0]["value"].as_str().unwrap().contains(TOKEN));
    assert_eq!(page.violations().await, Vec::<String>::new());
    for process in fixture.peers.with(&fixture.bridge) {
        assert!(!process.output().contains(TOKEN));
    }

    // The redriven messages arrive once and in order at the cloud, and not again at the historian.
    let last = [RawPublish::new("sensors/line-1/last", "")];
    fixture.publish(last).await;
    let came = until_topic(&mut at_cloud, "plants/7/sensors/line-1/last").await;
    let own = |topic: &str, payload: &str| (topic.to_owned(), payload.to_owned());
    let there = format!("plants/7/{denied}");
    let redriven = ["1", "2", READING].map(|payload| own(&there, payload));
    let mut expected = vec![own("plants/7/sensors/line-1/speed", "8")];
    expected.extend(redriven);
    deployment.assert_arrived(came, expected);
    let came = until_topic(&mut at_historian, "sensors/line-1/last").await;
    assert_eq!(came.len(), 5, "{came:?}");

    page.click("button", "Log out").await;
    browser.sees("You have logged out.").await;
    assert_eq!(browser.cookies().await.len(), 0);
}
in_both_deployments!(an_operator_finds_and_redrives_messages_that_an_acl_denied);

async fn a_redrive_shows_which_entries_were_refused_again_or_already_moved(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let denied = ["a", "b", "c"].map(|n| RawPublish::new(format!("sensors/{n}"), n.to_owned()));
    fixture.publish(denied).await;
    fixture.dead_letters(3).await;
    let page = PageDriver::logged_in(&fixture).await;
    page.go("#/dead-letters").await;
    page.browser.sees("3 dead letters").await;
    let other = PageDriver::logged_in(&fixture).await;
    other.go("#/dead-letters?search=sensors/b").await;
    other.browser.sees("1 dead letter found").await;

    // Another user deletes one of them. This needs a second confirmation.
    other.click("button", "Delete all 1").await;
    other
        .browser
        .sees("Deleted dead letters cannot be restored")
        .await;
    other.click("button", "Delete for good").await;
    assert!(
        other
            .browser
            .is("document.querySelector('dialog input:focus')")
            .await
    );
    other
        .click("label", "Yes, delete 1 dead letter for good")
        .await;
    other.click("button", "Delete for good").await;
    other.browser.sees("1 deleted").await;
    other.click("button", "Close").await;
    other.go("#/messages?search=sensors/b").await;
    other.browser.sees("; deleted by admin ").await;

    // The list does not change by itself. The page only says that it is out of date.
    page.browser
        .sees("The list has changed: load it again")
        .await;
    assert_eq!(
        page.browser
            .run(
                "return document.querySelectorAll('tbody tr').length",
                json!([])
            )
            .await,
        json!(3)
    );
    for row in 1..=3 {
        let path = format!("//tbody/tr[{row}]//input");
        page.browser.find(&path).await.click().await;
    }
    page.browser.sees("3 selected").await;
    page.click("button", "Send selected again").await;
    page.browser.sees("Redrive 3 dead letters?").await;
    page.click("button", "Redrive").await;
    page.browser.sees("not found").await;
    // The ACL still refuses the messages, so they are deferred, and the result says so.
    page.browser.sees("deferred").await;
    page.browser
        .sees("it has already been redriven or deleted")
        .await;
    page.click("button", "Close").await;
    page.browser.sees("There are no dead letters.").await;
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_redrive_shows_which_entries_were_refused_again_or_already_moved
);

async fn a_message_refused_again_is_shown_with_its_reason_and_the_new_dead_letter(
    deployment: Deployment,
) {
    let fixture = PageFixture::start(deployment).await;
    let large = "long ".repeat(TOO_LARGE / 5);
    fixture
        .publish([RawPublish::new("sensors/line-1/log", large)])
        .await;
    fixture.dead_letters(1).await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    page.go("#/dead-letters").await;
    page.click("a", "sensors/line-1/log").await;
    browser
        .until("document.querySelector('.payload') !== null")
        .await;
    browser.sees("packet_too_large").await;
    // A long payload is only shown in part at first.
    let length = "document.querySelector('.payload').textContent.length";
    assert!(browser.is(&format!("{length} < 20000")).await);
    page.click("button", "Show all of it").await;
    browser.until(&format!("{length} === {TOO_LARGE}")).await;

    page.click("button", "Send again").await;
    browser.sees("Redrive 1 dead letter?").await;
    page.click("button", "Redrive").await;
    browser.sees("1 refused").await;
    browser
        .sees("packet_too_large; it is a dead letter again")
        .await;
    page.click("a", "Look at it").await;
    browser.sees("redriven 1 time").await;
    assert!(!browser.is("document.querySelector('dialog')").await);
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    a_message_refused_again_is_shown_with_its_reason_and_the_new_dead_letter
);
