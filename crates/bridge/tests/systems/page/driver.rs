//! The user of the page, with a browser.

use bridge_testkit::browser::{Browser, Element};
use serde_json::json;

use crate::page::fixture::{PageFixture, TOKEN};

/// A browser at the page.
pub(crate) struct PageDriver {
    pub(crate) browser: Browser,
}

impl PageDriver {
    /// Opens the page, which asks for a login.
    pub(crate) async fn at(fixture: &PageFixture) -> Self {
        Self::at_url(&fixture.url()).await
    }

    /// Opens the page at this address, which asks for a login.
    pub(crate) async fn at_url(url: &str) -> Self {
        let browser = Browser::start().await;
        browser.open(url).await;
        browser.sees("Admin token").await;
        Self { browser }
    }

    /// Opens the page and logs in.
    pub(crate) async fn logged_in(fixture: &PageFixture) -> Self {
        let page = Self::at(fixture).await;
        page.log_in(TOKEN).await;
        page.browser.sees("Routes and their bindings").await;
        page
    }

    /// Types the token and logs in.
    pub(crate) async fn log_in(&self, token: &str) {
        self.fill("token", token).await;
        self.click("button", "Log in").await;
    }

    /// Waits until the page shows a condition of this type that contains `text`.
    pub(crate) async fn sees_condition(&self, kind: &str, text: &str) {
        let entries = format!("[...document.querySelectorAll('.conditions [data-type={kind}]')]");
        let shown = format!(
            "{entries}.some((entry) => entry.innerText.includes({}))",
            json!(text)
        );
        self.browser.until(&shown).await;
    }

    /// Waits until the page shows no condition of this type.
    pub(crate) async fn sees_no_condition(&self, kind: &str) {
        let gone = format!("!document.querySelector('.conditions [data-type={kind}]')");
        self.browser.until(&gone).await;
    }

    /// The number of elements that match the CSS selector and are visible.
    pub(crate) async fn count(&self, selector: &str) -> u64 {
        let script = "return [...document.querySelectorAll(arguments[0])] \
                      .filter((element) => element.checkVisibility()).length";
        let count = self.browser.run(script, json!([selector])).await;
        count.as_u64().unwrap()
    }

    /// Opens a view by its address.
    pub(crate) async fn go(&self, view: &str) {
        let script = "location.hash = arguments[0]";
        self.browser.run(script, json!([view])).await;
    }

    /// Clicks the element with this tag and exactly this text. While a dialog is open, only
    /// elements in the dialog count.
    pub(crate) async fn click(&self, tag: &str, text: &str) {
        let wanted = format!("{tag}[normalize-space()='{text}']");
        let path = format!("//dialog//{wanted} | //body[not(.//dialog)]//{wanted}");
        self.browser.find(&path).await.click().await;
    }

    /// Replaces the text in the field with this name.
    pub(crate) async fn fill(&self, name: &str, text: &str) {
        let field = self.field(name).await;
        let script = "arguments[0].value = ''";
        let path = format!("document.getElementsByName('{name}')[0]");
        self.browser
            .run(&script.replace("arguments[0]", &path), json!([]))
            .await;
        field.type_in(text).await;
    }

    /// The field with this name.
    pub(crate) async fn field(&self, name: &str) -> Element {
        self.browser.find(&format!("//*[@name='{name}']")).await
    }

    /// The errors and policy violations in the console of the browser.
    pub(crate) async fn violations(&self) -> Vec<String> {
        let mut console = self.browser.console().await;
        console.retain(|line| {
            let line = line.to_lowercase();
            ["policy", "trusted", "refused", "error:", "uncaught"]
                .iter()
                .any(|word| line.contains(word))
        });
        console
    }

    /// The focused element: its name for screen readers, or its text.
    pub(crate) async fn focused(&self) -> String {
        let script = "const e = document.activeElement; \
                      return e === document.body ? 'BODY' : e.getAttribute('aria-label') || e.innerText || e.name || e.tagName";
        let name = self.browser.run(script, json!([])).await;
        name.as_str().unwrap().trim().to_owned()
    }
}
