//! Using the page without a mouse.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::RawPublish;
use bridge_testkit::browser::{ENTER, ESCAPE, SHIFT_TAB, SPACE, TAB};

use crate::page::driver::PageDriver;
use crate::page::fixture::{PageFixture, TOKEN};

/// Whether the focused element is visibly marked.
const SEEN: &str = "(e => { \
        const of = e.type === 'radio' ? e.nextElementSibling : e; \
        return getComputedStyle(of).outlineStyle !== 'none' })(document.activeElement)";

/// Presses `key` until the element with this name has the focus.
async fn reach(page: &PageDriver, key: &str, name: &str) {
    let mut passed = Vec::new();
    for _ in 0..80 {
        page.browser.press(key).await;
        let focused = page.focused().await;
        if focused != "BODY" {
            let seen = page.browser.is(SEEN).await;
            assert!(seen, "one does not see that the focus is on {focused:?}");
        }
        if focused == name {
            return;
        }
        passed.push(focused);
    }
    panic!("{name:?} is not reached; on the way were {passed:?}");
}

async fn an_incident_can_be_resolved_with_the_keyboard_alone(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    fixture
        .publish([
            RawPublish::new("sensors/boiler", "1"),
            RawPublish::new("sensors/kiln", "2"),
        ])
        .await;
    fixture.dead_letters(2).await;
    fixture.mend().await;
    let page = PageDriver::at(&fixture).await;
    let browser = &page.browser;

    // The field of the token has the focus.
    browser.press(TOKEN).await;
    browser.press(ENTER).await;
    page.sees_condition("dead_letters", "telemetry/cloud").await;
    reach(&page, TAB, "Show dead letters").await;
    browser.press(ENTER).await;
    // The overview has a similar text, so check that the new view has the focus.
    browser
        .until("document.activeElement.innerText === 'Dead letters'")
        .await;
    browser.sees("2 dead letters").await;
    reach(&page, TAB, "search").await;
    browser.press("sensors/kiln").await;
    browser.press(ENTER).await;
    browser.sees("1 dead letter found").await;
    reach(&page, TAB, "sensors/kiln").await;
    browser.press(ENTER).await;
    browser.sees("Payload").await;
    reach(&page, TAB, "← Dead letters").await;
    browser.press(ENTER).await;
    browser.sees("1 dead letter found").await;
    reach(&page, TAB, "Select all on this page").await;
    browser.press(SPACE).await;
    browser.sees("1 selected").await;

    // Escape closes a dialog, and the focus returns to the button.
    reach(&page, SHIFT_TAB, "Send selected again").await;
    browser.press(ENTER).await;
    browser.sees("Redrive 1 dead letter?").await;
    browser.press(ESCAPE).await;
    browser.until("!document.querySelector('dialog')").await;
    assert_eq!(page.focused().await, "Send selected again");
    browser.press(ENTER).await;
    browser.sees("Redrive 1 dead letter?").await;
    // The focus does not leave the dialog.
    reach(&page, TAB, "Cancel").await;
    reach(&page, TAB, "Redrive").await;
    browser.press(ENTER).await;
    browser.sees("1 delivered").await;
    browser
        .until("document.getElementById('said').textContent === '1 delivered'")
        .await;
    reach(&page, TAB, "Close").await;
    browser.press(ENTER).await;
    browser.sees("No dead letter matches.").await;

    // A link at the top of the page skips the navigation.
    page.go("#/").await;
    browser.sees("Routes and their bindings").await;
    reach(&page, SHIFT_TAB, "Skip to content").await;
    browser.press(ENTER).await;
    assert!(browser.is("document.activeElement.id === 'content'").await);
    reach(&page, SHIFT_TAB, "Log out").await;
    browser.press(ENTER).await;
    browser.sees("You have logged out.").await;
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    an_incident_can_be_resolved_with_the_keyboard_alone
);

async fn the_focus_stays_when_an_ended_condition_leaves_the_list(deployment: Deployment) {
    let mut fixture = PageFixture::start(deployment).await;
    fixture
        .publish([RawPublish::new("sensors/kiln", "1")])
        .await;
    fixture.dead_letters(1).await;
    fixture.historian.stop().await;
    let page = PageDriver::logged_in(&fixture).await;
    page.sees_condition("destination_down", "historian").await;
    page.sees_condition("dead_letters", "telemetry/cloud").await;
    reach(&page, TAB, "Show dead letters").await;
    fixture.historian.restart().await;
    page.sees_no_condition("destination_down").await;
    assert_eq!(page.focused().await, "Show dead letters");
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    the_focus_stays_when_an_ended_condition_leaves_the_list
);
