//! Changes that the bridge notices by itself.

use std::fs;
use std::time::{Duration, Instant};

use bridge_testkit::{MessageCollector, numbered, wait_until};

use super::{Site, route};
use crate::setup::{TIMEOUT, publish};

impl Site {
    /// Waits until the log has had this event `times` times.
    async fn logged(&self, event: &str, times: usize) {
        let count = || self.bridge.stderr().matches(event).count();
        wait_until(event, TIMEOUT, || count() >= times).await;
    }

    async fn readiness(&self) -> String {
        self.bridge.get("/readyz").await.unwrap().body
    }
}

fn two_routes() -> (String, String) {
    let [one, two] =
        ["one", "two"].map(|name| route(name, &format!("{name}/#"), "{ session: cloud }"));
    (one + &two, two)
}

#[tokio::test]
async fn an_editor_that_stalls_in_the_middle_of_the_file_costs_no_message() {
    let (both, two) = two_routes();
    let site = Site::start(&both).await;
    let collector = MessageCollector::start(site.destination.port(), "two/#").await;
    let (whole, path) = (site.yaml(), site.installation.config_path());
    fs::write(&path, whole.replace(&two, "")).unwrap();
    let mut sent = 0;
    let mut publish_until = async |event: &str| {
        let began = Instant::now();
        loop {
            let has_happened = site.bridge.stderr().contains(event);
            let messages = (sent..sent + 20).map(|n| numbered("two", n, 64));
            publish(site.source.port(), messages).await;
            sent += 20;
            collector.until(sent, TIMEOUT).await;
            if has_happened {
                break;
            }
            assert!(began.elapsed() < TIMEOUT, "{}", site.bridge.stderr());
        }
    };
    publish_until("config_waiting").await;
    let told = site.readiness().await;
    assert!(
        told.starts_with("ready\n") && told.contains("two/out is removed; it is applied at 2"),
        "{told}"
    );

    // The rest of the file has a new route, which does not wait.
    fs::write(
        &path,
        whole + &route("three", "three/#", "{ session: spare }"),
    )
    .unwrap();
    publish_until("binding three/out: is new").await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.duplicates()), (sent, 0));
    assert!(!site.bridge.stderr().contains("binding_removed"));
    assert!(!site.readiness().await.contains("configuration file"));
}

#[tokio::test]
async fn a_removal_is_applied_when_the_file_has_stayed_the_same_for_the_grace_time() {
    let grace = Duration::from_secs(6);
    let (both, two) = two_routes();
    let site = Site::start(&format!("{both}reload: {{ removal_grace: 6s }}\n")).await;
    let without = site.yaml().replace(&two, "");
    site.write(&without);
    site.logged("config_waiting", 1).await;
    // Another content begins another wait.
    let written = Instant::now();
    site.write(&format!("{without}# a comment\n"));
    site.logged("config_waiting", 2).await;
    site.logged("binding two/out: is removed", 1).await;
    assert!(written.elapsed() > grace, "{:?}", written.elapsed());
    assert_eq!(site.outcomes(true), 1);
}

#[tokio::test]
async fn a_signal_ends_the_wait() {
    let (both, two) = two_routes();
    let site = Site::start(&format!("{both}reload: {{ removal_grace: 1h }}\n")).await;
    site.write(&site.yaml().replace(&two, ""));
    site.logged("config_waiting", 1).await;
    site.bridge.sighup();
    site.logged("binding two/out: is removed", 1).await;
    assert_eq!(site.readiness().await, "ready\n");
}

#[tokio::test]
async fn a_reload_turns_the_watcher_off_and_on() {
    let (both, _) = two_routes();
    let (site, watched) = tokio::join!(Site::start(&both), Site::start(&both));
    let added = |name: &str| route(name, "x/#", "{ session: cloud }");
    let (base, off) = (site.yaml(), "reload: { watch: false }\n");
    site.reload(&format!("{base}{off}"), true).await;
    site.write(&format!("{base}{}{off}", added("a")));
    // Another bridge shows how long a watcher takes.
    for (round, name) in ["a", "b"].into_iter().enumerate() {
        watched.write(&(watched.yaml() + &added(name)));
        watched.logged("config_reloaded", round + 1).await;
    }
    assert_eq!(site.outcomes(true), 1);
    site.reload(&base, true).await;
    site.write(&(base + &added("a")));
    site.logged("binding a/out: is new", 1).await;
}
