//! Changes that the bridge notices by itself.

use std::fs;
use std::time::Instant;

use bridge_testkit::{MessageCollector, numbered, wait_until};

use super::{RUNS, Site, route};
use crate::fixture::{TIMEOUT, publish};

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
    publish_until("reload_waiting").await;
    let told = site.readiness().await;
    assert!(
        told.starts_with("ready\n") && told.contains("only a reload applies it"),
        "{told}"
    );

    fs::write(
        &path,
        whole + &route("three", "three/#", "{ session: spare }"),
    )
    .unwrap();
    site.bridge.sighup();
    publish_until("binding three/out: is new").await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.duplicates()), (sent, 0));
    assert_eq!((site.outcomes(true), site.outcomes(false)), (1, 0));
    assert!(!site.readiness().await.contains("configuration file"));
}

#[tokio::test]
async fn a_file_that_is_written_in_place_is_applied_only_by_a_reload() {
    let (both, _) = two_routes();
    let (site, watched) = tokio::join!(Site::start(&both), Site::start(&both));
    let changed = site.yaml().replace("two/#", "2/#");
    fs::write(site.installation.config_path(), changed).unwrap();
    site.logged("reload_waiting", 1).await;
    // Another bridge shows how long a watcher takes.
    for round in 1..=2 {
        watched.write(&format!(
            "{}{}",
            watched.yaml(),
            route(&format!("r{round}"), "x/#", "{ session: cloud }")
        ));
        watched.logged("config_reloaded", round).await;
    }
    assert_eq!((site.outcomes(true), site.outcomes(false)), (0, 0));
    assert_eq!(site.bridge.metrics().await.whole(RUNS, &[]), Some(0));
    site.bridge.sighup();
    site.logged("config_reloaded", 1).await;
    assert_eq!(site.bridge.metrics().await.whole(RUNS, &[]), Some(1));
}

#[tokio::test]
async fn a_renamed_file_and_a_swapped_link_are_applied_at_once() {
    let (both, _) = two_routes();
    let site = Site::start(&both).await;
    let (base, path) = (site.yaml(), site.installation.config_path());
    site.write(&base.replace("two/#", "1/#"));
    site.logged("config_reloaded", 1).await;
    for version in 2..=3 {
        let target = path.with_extension(version.to_string());
        fs::write(&target, base.replace("two/#", &format!("{version}/#"))).unwrap();
        let link = path.with_extension("link");
        std::os::unix::fs::symlink(target, &link).unwrap();
        fs::rename(link, &path).unwrap();
        site.logged("config_reloaded", version).await;
    }
    assert!(!site.bridge.stderr().contains("reload_waiting"));
}

/// Some editors move the old file away, and then write a new one under its name.
#[tokio::test]
async fn a_file_that_is_created_under_its_name_waits_too() {
    let site = Site::start(&two_routes().0).await;
    let (base, path) = (site.yaml(), site.installation.config_path());
    fs::rename(&path, path.with_extension("old")).unwrap();
    fs::write(&path, base.replace("two/#", "2/#")).unwrap();
    site.logged("reload_waiting", 1).await;
    assert_eq!(site.outcomes(true), 0);
}

#[tokio::test]
async fn an_incomplete_file_that_comes_by_a_rename_removes_no_route() {
    let (both, two) = two_routes();
    let site = Site::start(&both).await;
    let collector = MessageCollector::start(site.destination.port(), "two/#").await;
    site.write(&site.yaml().replace(&two, ""));
    site.logged("config_kept", 1).await;
    publish(site.source.port(), [numbered("two", 0, 64)]).await;
    collector.until(1, TIMEOUT).await;
    assert_eq!(site.outcomes(true), 0);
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
