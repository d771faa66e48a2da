//! All places at which an operator sees a condition.

use std::collections::BTreeSet;
use std::sync::Mutex;

use bridge_runtime::{ConditionType, Severity};
use bridge_testkit::browser::{Browser, ENTER};
use bridge_testkit::{BridgeProcess, Prometheus, TestConfig, wait_for};
use serde_json::Value;

use crate::fixture::{AdminClient, BRIDGE, TIMEOUT, TOKEN};

/// Prometheus and a browser, which look at many bridges.
pub(super) struct Views {
    pub(super) prometheus: Prometheus,
    browser: tokio::sync::Mutex<Browser>,
    seen: Mutex<BTreeSet<ConditionType>>,
}

/// The section `admin`, with a port that the operating system chooses.
pub(super) fn admin_section() -> String {
    format!("admin: {{ listen: \"127.0.0.1:0\", token: {TOKEN} }}")
}

pub(super) fn with_admin(config: TestConfig) -> TestConfig {
    config.top(admin_section())
}

/// The address of the admin API of the latest start.
async fn admin_url(bridge: &BridgeProcess) -> String {
    wait_for("the admin API listens", TIMEOUT, async || {
        let log = bridge.stderr();
        let line = log.lines().rfind(|line| line.contains("admin_listening"))?;
        let port = line.split_once("127.0.0.1:")?.1;
        let port: String = port.chars().take_while(char::is_ascii_digit).collect();
        Some(format!("http://127.0.0.1:{port}"))
    })
    .await
}

/// The output of a command that asks the bridge; `None` if it fails.
pub(super) async fn command(bridge: &BridgeProcess, args: &[&str]) -> Option<String> {
    let mut command = tokio::process::Command::new(BRIDGE);
    command.args(args).args(["--url", &admin_url(bridge).await]);
    let output = command
        .env("BRIDGE_ADMIN_TOKEN", TOKEN)
        .output()
        .await
        .unwrap();
    output
        .status
        .success()
        .then(|| String::from_utf8(output.stdout).unwrap())
}

/// The conditions of this type, as the API has them.
pub(super) async fn conditions(bridge: &BridgeProcess, kind: ConditionType) -> Option<Vec<Value>> {
    let port = admin_url(bridge).await.rsplit(':').next()?.parse().ok()?;
    let answer = AdminClient(port)
        .try_ask_within(TIMEOUT, "GET", "/conditions", "")
        .await
        .ok()?;
    let answer: Value = serde_json::from_str(&answer.body).ok()?;
    let all = answer["items"].as_array()?.iter();
    Some(
        all.filter(|one| one["type"] == kind.as_str())
            .cloned()
            .collect(),
    )
}

impl Views {
    pub(super) async fn start(rules: &str) -> Self {
        let (prometheus, browser) = tokio::join!(Prometheus::start(rules), Browser::start());
        Self {
            prometheus,
            browser: browser.into(),
            seen: Mutex::default(),
        }
    }

    /// Waits until every view shows one condition of this type, with these words in its text.
    pub(super) async fn show(&self, bridge: &BridgeProcess, kind: ConditionType, words: &str) {
        let what = |view: &str| format!("{view} shows {kind}: {words}");
        let condition = wait_for(&what("the API"), TIMEOUT, async || {
            let [one] = conditions(bridge, kind).await?.try_into().ok()?;
            one["text"].as_str()?.contains(words).then_some(one)
        })
        .await;
        // The time until a queue is full changes.
        let summary = condition["summary"].as_str().unwrap();
        let summary = summary.split(", and ").next().unwrap();
        wait_for(&what("each view without a browser"), TIMEOUT, async || {
            let ready = bridge.get("/readyz?level=full").await.ok()?;
            let is_ready_shown = match kind.severity() {
                Severity::Critical => ready.status == 503 && ready.body.contains(summary),
                Severity::Warning => ready.body.contains(summary),
                Severity::Info => true,
            };
            let log = bridge.stderr();
            let is_logged = |line: &str| line.contains("condition_began") && line.contains(summary);
            (is_ready_shown && log.lines().any(is_logged)).then_some(())?;
            let counted = bridge
                .metrics()
                .await
                .whole("bridge_conditions", &[("type", kind.as_str())]);
            let status = command(bridge, &["status"]).await?;
            (counted == Some(1)
                && status.contains(words)
                && (status.contains(kind.remedy()) || kind.severity() == Severity::Info))
                .then_some(())
        })
        .await;
        let browser = self.browser.lock().await;
        browser.open(&admin_url(bridge).await).await;
        browser.forget_cookies().await;
        browser.open(&admin_url(bridge).await).await;
        let token = browser.find("//*[@name='token']").await;
        token.type_in(&format!("{TOKEN}{ENTER}")).await;
        browser.sees(summary).await;
        let all_is_well = browser.text().await.contains("All is well");
        assert!(!all_is_well || kind.severity() == Severity::Info, "{kind}");
        self.seen.lock().unwrap().insert(kind);
    }

    /// Waits until the bridge has no condition of this type.
    pub(super) async fn end(&self, bridge: &BridgeProcess, kind: ConditionType) {
        wait_for(&format!("{kind} ends"), TIMEOUT, async || {
            conditions(bridge, kind).await?.is_empty().then_some(())
        })
        .await;
    }

    /// The types that [`Self::show`] has not seen.
    pub(super) fn unseen(&self) -> Vec<ConditionType> {
        let seen = self.seen.lock().unwrap();
        let all = ConditionType::ALL.iter().copied();
        all.filter(|kind| !seen.contains(kind)).collect()
    }
}
