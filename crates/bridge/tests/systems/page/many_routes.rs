//! The overview with 40 and with 1,000 routes.

use std::fmt::Write as _;

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::RawPublish;
use bridge_testkit::browser::Scheme;
use serde_json::json;

use crate::page::driver::PageDriver;
use crate::page::fixture::{FixtureOptions, PageFixture};

/// The window of a phone.
const PHONE: (u32, u32) = (390, 844);

/// A bridge with `count` routes, with the two of every fixture. `session` chooses the destination of the
/// route with a number.
async fn fixture_with(
    deployment: Deployment,
    count: usize,
    session: fn(usize) -> &'static str,
) -> PageFixture {
    let mut routes = String::new();
    for n in 3..=count {
        let from = format!("from: {{ session: plant, topics: [\"machines/{n}/#\"] }}");
        let to = format!("bindings: {{ out: {{ session: {} }} }}", session(n));
        writeln!(routes, "  machine-{n}: {{ {from}, {to} }}").unwrap();
    }
    PageFixture::with(FixtureOptions {
        deployment,
        routes: &routes,
        ..FixtureOptions::default()
    })
    .await
}

async fn number(page: &PageDriver, expression: &str) -> f64 {
    let value = page
        .browser
        .run(&format!("return {expression}"), json!([]))
        .await;
    value.as_f64().unwrap()
}

/// Checks that the page needs at most three screens of a phone, and does not scroll sideways.
async fn fits_a_phone(page: &PageDriver) {
    let (width, height) = PHONE;
    page.browser.look(Scheme::Light, width, height).await;
    let total = number(page, "document.documentElement.scrollHeight").await;
    assert!(total < f64::from(3 * height), "the page is {total} px tall");
    assert!(
        page.browser
            .is("document.documentElement.scrollWidth === innerWidth")
            .await
    );
}

async fn one_destination_of_40_routes_is_one_entry_on_the_first_screen_of_a_phone(
    deployment: Deployment,
) {
    let mut fixture = fixture_with(deployment, 40, |_| "historian").await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    browser.sees("All is well.").await;
    browser.sees("40 healthy routes").await;
    assert_eq!(page.count("tbody.route").await, 0);

    fixture.historian.stop().await;
    let messages = (3..=40).map(|n| RawPublish::new(format!("machines/{n}/speed"), "1"));
    fixture.publish(messages).await;
    page.sees_condition("destination_down", "40 routes").await;
    page.sees_condition("destination_down", "Connection refused")
        .await;
    browser.sees("38 queued").await;
    browser.sees("until now: ").await;
    let text = browser.text().await;
    // The timeline names the cause too.
    let present = text.lines().filter(|line| !line.contains("until now: "));
    let causes = present.filter(|line| line.contains("Connection refused"));
    assert_eq!(causes.count(), 1, "{text}");
    assert!(!text.contains("All is well"), "{text}");
    assert_eq!(page.count(".conditions > li").await, 1, "{text}");
    // The picture marks the routes, the destination and the line between them, but not the source.
    assert_eq!(page.count(".node.is-bad").await, 2, "{text}");
    assert_eq!(page.count(".wires .is-bad").await, 1);

    fits_a_phone(&page).await;
    let end = "document.querySelector('.conditions').getBoundingClientRect().bottom";
    assert!(number(&page, end).await < f64::from(PHONE.1));
    assert!(!browser.text().await.contains("until now: "));
    let show = "//button[contains(., 'incident')]";
    browser.find(show).await.click().await;
    browser.sees("until now: ").await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    one_destination_of_40_routes_is_one_entry_on_the_first_screen_of_a_phone
);

#[tokio::test]
#[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
async fn with_1000_routes_the_page_stays_small_and_a_refresh_keeps_what_the_user_has_chosen() {
    let mut fixture = fixture_with(Deployment::Single, 1_000, |n| {
        if n % 4 == 0 { "historian" } else { "cloud" }
    })
    .await;
    fixture.historian.stop().await;
    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    browser.sees("748 healthy routes").await;
    let elements = number(&page, "document.querySelectorAll('*').length").await;
    assert!(elements < 1_000.0, "{elements} elements");
    fits_a_phone(&page).await;

    // The condition selects its routes, and the filter narrows them.
    page.click("button", "252 routes").await;
    browser.sees("252 of 1,000").await;
    page.field("filter").await.type_in("machines/99").await;
    browser.sees("2 of 1,000").await;
    browser
        .until("document.querySelectorAll('tbody.route').length === 2")
        .await;
    browser.sees("nothing yet").await;
    page.click("button", "machine-996").await;
    browser.sees("machines/996/#").await;
    let top = "Math.round(document.activeElement.getBoundingClientRect().top)";
    let before = number(&page, top).await;

    // Two refreshes change the row: it receives a message, and then its condition ends.
    fixture
        .publish([RawPublish::new("machines/996/speed", "1")])
        .await;
    let last = "document.querySelector('[data-key=machine-996] .last').innerText";
    browser.until(&format!("/now|ago/.test({last})")).await;
    assert!(
        (number(&page, top).await - before).abs() < 30.0,
        "the page has scrolled"
    );
    fixture.historian.restart().await;
    browser.sees("2 healthy routes").await;
    assert_eq!(page.focused().await, "machine-996");
    assert!(
        browser
            .is(&format!("{top} > 0 && {top} < innerHeight"))
            .await
    );
    assert!(browser.text().await.contains("machines/996/#"));
    assert!(browser.url().await.ends_with("#/?filter=machines%2F99"));
    assert_eq!(page.violations().await, Vec::<String>::new());
}
