//! A headless Chromium, controlled with `WebDriver`: it sees and does what a person sees and does
//! on a page.
//!
//! For changes that a page makes later, use [`Browser::until`].

mod driver;
mod keys;

use std::time::Duration;

use fantoccini::Locator;
use serde_json::{Value, json};

use self::driver::Driver;
use crate::wait::wait_for;

pub use self::keys::{BACKSPACE, ENTER, ESCAPE, SHIFT_TAB, SPACE, TAB};

/// How long a test waits for a page to show something.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The preferred colour scheme of the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scheme {
    /// Dark on light.
    Light,
    /// Light on dark.
    Dark,
}

/// A browser with one window and its own profile. It is ended on drop.
#[derive(Debug)]
pub struct Browser {
    driver: Driver,
}

/// An element of a page. It is valid as long as the page keeps it.
#[derive(Debug, Clone)]
pub struct Element(fantoccini::elements::Element);

impl Browser {
    /// Starts a browser.
    ///
    /// # Panics
    /// If `chromium` or `chromedriver` is not installed; the message says how to install it.
    pub async fn start() -> Self {
        let driver = Driver::start().await;
        Self { driver }
    }

    /// Opens a URL and waits until it is loaded.
    pub async fn open(&self, url: &str) {
        self.driver.client.goto(url).await.expect(url);
    }

    /// The URL in the address bar.
    pub async fn url(&self) -> String {
        self.driver.client.current_url().await.unwrap().into()
    }

    /// Runs `script`, the body of a function, in the page with `arguments`, and returns its result.
    pub async fn run(&self, script: &str, arguments: Value) -> Value {
        let arguments = arguments.as_array().cloned().unwrap_or_default();
        self.driver
            .client
            .execute(script, arguments)
            .await
            .expect(script)
    }

    /// Whether the expression is true in the page.
    pub async fn is(&self, expression: &str) -> bool {
        let script = format!("return Boolean({expression})");
        self.run(&script, json!([])).await == json!(true)
    }

    /// Waits until the expression is true in the page.
    ///
    /// # Panics
    /// If this does not happen in time; the message contains the text of the page.
    pub async fn until(&self, expression: &str) {
        let end = tokio::time::Instant::now() + TIMEOUT;
        while !self.is(expression).await {
            if tokio::time::Instant::now() > end {
                let shown = self.text().await;
                panic!("{expression} did not become true; the page shows:\n{shown}");
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until the page shows `text`.
    ///
    /// # Panics
    /// If this does not happen in time; the message contains the text of the page.
    pub async fn sees(&self, text: &str) {
        let text = serde_json::to_string(text).expect("a text");
        let shown = format!("document.body.innerText.includes({text})");
        self.until(&shown).await;
    }

    /// All text that the page shows.
    pub async fn text(&self) -> String {
        text(&self.run("return document.body.innerText", json!([])).await)
    }

    /// Waits for an element that the `XPath` matches and that is displayed. Returns the first one.
    ///
    /// # Panics
    /// If there is none in time.
    pub async fn find(&self, xpath: &str) -> Element {
        wait_for(xpath, TIMEOUT, async || {
            for element in self
                .driver
                .client
                .find_all(Locator::XPath(xpath))
                .await
                .expect(xpath)
            {
                // An element that has just disappeared is not displayed.
                if element.is_displayed().await.unwrap_or(false) {
                    return Some(Element(element));
                }
            }
            None
        })
        .await
    }

    /// Presses the keys one after the other. The focused element gets them.
    pub async fn press(&self, keys: &str) {
        let actions = keys::actions(keys);
        self.driver.client.perform_actions(actions).await.unwrap();
    }

    /// Sets the colour scheme and the window size. Also sets "reduced motion", so that no
    /// screenshot is taken in the middle of an animation.
    pub async fn look(&self, scheme: Scheme, width: u32, height: u32) {
        let value = match scheme {
            Scheme::Light => "light",
            Scheme::Dark => "dark",
        };
        let media = json!({ "features": [
            { "name": "prefers-color-scheme", "value": value },
            { "name": "prefers-reduced-motion", "value": "reduce" },
        ] });
        self.devtools("Emulation.setEmulatedMedia", media).await;
        let size =
            json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.devtools("Emulation.setDeviceMetricsOverride", size)
            .await;
    }

    /// A screenshot of the window as PNG in base64.
    pub async fn screenshot(&self) -> String {
        data_encoding::BASE64.encode(&self.driver.client.screenshot().await.unwrap())
    }

    /// All cookies, including those that scripts cannot read.
    pub async fn cookies(&self) -> Vec<Value> {
        let answer = self.devtools("Network.getCookies", json!({})).await;
        answer["cookies"].as_array().cloned().unwrap_or_default()
    }

    /// Deletes all cookies.
    pub async fn forget_cookies(&self) {
        self.driver.client.delete_all_cookies().await.unwrap();
    }

    /// The console messages since the last call: those of the page's scripts, and those of the
    /// browser, which reports everything that it refuses.
    pub async fn console(&self) -> Vec<String> {
        let entries = self
            .driver
            .extension("se/log", json!({ "type": "browser" }))
            .await;
        let entries = entries.as_array().cloned().unwrap_or_default();
        entries
            .iter()
            .map(|entry| text(&entry["message"]))
            .collect()
    }

    /// The role and name of each node that a screen reader gets.
    pub async fn accessible(&self) -> Vec<(String, String)> {
        let tree = self
            .devtools("Accessibility.getFullAXTree", json!({}))
            .await;
        let nodes = tree["nodes"].as_array().cloned().unwrap_or_default();
        let shown = nodes.iter().filter(|node| node["ignored"] != json!(true));
        shown
            .map(|node| (text(&node["role"]["value"]), text(&node["name"]["value"])))
            .collect()
    }

    /// Sends a command of the `DevTools` protocol.
    /// Lets the browser save each download in this folder.
    pub async fn save_downloads_in(&self, folder: &std::path::Path) {
        let behavior = json!({ "behavior": "allow", "downloadPath": folder });
        self.devtools("Browser.setDownloadBehavior", behavior).await;
    }

    async fn devtools(&self, command: &str, parameters: Value) -> Value {
        let body = json!({ "cmd": command, "params": parameters });
        self.driver.extension("goog/cdp/execute", body).await
    }
}

impl Element {
    /// Clicks the element as with a mouse: an element on top of it gets the click.
    pub async fn click(&self) {
        self.0.click().await.unwrap();
    }

    /// Types into the element, after the existing text.
    pub async fn type_in(&self, keys: &str) {
        self.0.send_keys(keys).await.unwrap();
    }

    /// The text of the element.
    pub async fn text(&self) -> String {
        self.0.text().await.unwrap_or_default()
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
