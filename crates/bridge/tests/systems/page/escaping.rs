//! Topics, payloads and properties come from other people. The page must show them as plain text.

use bridge_system_tests::deployment::Deployment;
use bridge_system_tests::in_both_deployments;
use bridge_testkit::{RawProperty, RawPublish, wait_for};
use serde_json::json;

use crate::page::driver::PageDriver;
use crate::page::fixture::{PageFixture, TIMEOUT};

const MARKUP: &str = "<img src=x onerror=document.title='taken'>";
const SCRIPT: &str = "</pre><script>document.title='taken'</script><svg onload=alert(1)>";

/// Whether the page has no elements from topics, payloads or properties.
const OWN: &str = "document.querySelectorAll('img').length === 1 \
    && document.querySelectorAll('script').length === 1 \
    && !document.querySelector('iframe, object, embed, svg[onload], [onerror], [onload]') \
    && !document.title.includes('taken')";

async fn a_topic_and_a_payload_that_are_markup_stay_text(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let topic = format!("sensors/{MARKUP}");
    let payload = json!({ "name": MARKUP, "text": SCRIPT }).to_string();
    let message = RawPublish::new(topic.as_str(), payload)
        .with(RawProperty::user(MARKUP, SCRIPT))
        .with(RawProperty::ContentType(MARKUP.to_owned()));
    let reversed = RawPublish::new("sensors/\u{202e}gnp.exe", vec![0xff, b'<', 0]);
    fixture.publish([message, reversed]).await;
    fixture.dead_letters(2).await;

    let page = PageDriver::logged_in(&fixture).await;
    let browser = &page.browser;
    page.go("#/dead-letters").await;
    browser.sees(&topic).await;
    // The character that reverses the text direction is shown as an escape.
    browser.sees("sensors/\\u{202e}gnp.exe").await;
    assert!(browser.is(OWN).await);

    page.go(&format!("#/dead-letters?search={}", "sensors/%2B"))
        .await;
    browser.sees("2 dead letters found").await;
    let link = "//a[contains(., 'onerror')]";
    browser.find(link).await.click().await;
    browser.sees("\"name\": ").await;
    for (view, shown) in [("Text", SCRIPT), ("Hex", "3c 69 6d 67"), ("JSON", MARKUP)] {
        page.click("label", view).await;
        browser.sees(shown).await;
        assert!(browser.is(OWN).await, "{view}");
    }
    browser.sees(MARKUP).await;
    page.click("button", "Send again").await;
    browser.sees("Redrive 1 dead letter?").await;
    assert!(browser.is(OWN).await);
    page.click("button", "Redrive").await;
    browser.sees("deferred").await;
    assert!(browser.is(OWN).await);
    page.click("button", "Close").await;

    // A payload that is not text is shown in hexadecimal.
    browser.find("//a[contains(., 'exe')]").await.click().await;
    browser.sees("not UTF-8").await;
    browser.sees("ff 3c 00").await;
    assert_eq!(page.violations().await, Vec::<String>::new());
}
in_both_deployments!(gate_single: a_topic_and_a_payload_that_are_markup_stay_text);

/// The content security policy protects the page even if its own code has a mistake.
async fn the_browser_refuses_markup_of_strings_and_code_from_elsewhere(deployment: Deployment) {
    let fixture = PageFixture::start(deployment).await;
    let page = PageDriver::at(&fixture).await;
    let refused = page
        .browser
        .run(
            "try { document.body.innerHTML = arguments[0]; return false } \
             catch (error) { return error instanceof TypeError }",
            json!([MARKUP]),
        )
        .await;
    assert_eq!(refused, json!(true));
    let inline = "const s = document.createElement('style'); s.textContent = 'body { opacity: 0 }'; \
                  document.head.append(s); return getComputedStyle(document.body).opacity";
    assert_eq!(page.browser.run(inline, json!([])).await, json!("1"));
    // The browser reports the two violations at different times.
    let mut told = Vec::new();
    wait_for("both are told", TIMEOUT, async || {
        told.extend(page.violations().await);
        (told.len() >= 2).then_some(())
    })
    .await;
}
in_both_deployments!(
    #[ignore = "long suite: the gate opens the page only for a redrive and for markup"]
    the_browser_refuses_markup_of_strings_and_code_from_elsewhere
);
