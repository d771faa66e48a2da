//! Changes that the bridge notices by itself.

use std::fs;
use std::time::Instant;

use bridge_testkit::{MessageCollector, numbered};

use super::{RUNS, reload, route, start, write};
use crate::fixture::TIMEOUT;

fn two_routes() -> (String, String) {
    let [one, two] =
        ["one", "two"].map(|name| route(name, &format!("{name}/#"), "{ session: cloud }"));
    (one + &two, two)
}

#[tokio::test]
async fn an_editor_that_stalls_in_the_middle_of_the_file_costs_no_message() {
    let (both, two) = two_routes();
    let env = start(&both).await;
    let collector = MessageCollector::start(env.destination.port(), "two/#").await;
    let (whole, path) = (env.yaml(), env.installation.config_path());
    fs::write(&path, whole.replace(&two, "")).unwrap();
    let mut sent = 0;
    let mut publish_until = async |event: &str| {
        let began = Instant::now();
        loop {
            let has_happened = env.stderr().contains(event);
            let messages = (sent..sent + 20).map(|n| numbered("two", n, 64));
            env.publish(messages).await;
            sent += 20;
            collector.until(sent, TIMEOUT).await;
            if has_happened {
                break;
            }
            assert!(began.elapsed() < TIMEOUT, "{}", env.stderr());
        }
    };
    publish_until("reload_waiting").await;
    let told = env.until_readyz("subscribed", 200).await;
    assert!(
        told.starts_with("ready\n") && told.contains("only a reload applies it"),
        "{told}"
    );

    fs::write(
        &path,
        whole + &route("three", "three/#", "{ session: spare }"),
    )
    .unwrap();
    env.bridge.sighup();
    publish_until("binding three/out: is new").await;
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.distinct(), tally.duplicates()), (sent, 0));
    assert_eq!(
        (env.logged("config_reloaded"), env.logged("config_kept")),
        (1, 0)
    );
    assert!(
        !env.until_readyz("subscribed", 200)
            .await
            .contains("configuration file")
    );
}

#[tokio::test]
async fn a_file_that_is_written_in_place_is_applied_only_by_a_reload() {
    let (both, _) = two_routes();
    let (env, watched) = tokio::join!(start(&both), start(&both));
    let changed = env.yaml().replace("two/#", "2/#");
    fs::write(env.installation.config_path(), changed).unwrap();
    env.until_logged("reload_waiting", 1).await;
    // Another bridge shows how long a watcher takes.
    for round in 1..=2 {
        write(
            &watched,
            &format!(
                "{}{}",
                watched.yaml(),
                route(&format!("r{round}"), "x/#", "{ session: cloud }")
            ),
        );
        watched.until_logged("config_reloaded", round).await;
    }
    assert_eq!(
        (env.logged("config_reloaded"), env.logged("config_kept")),
        (0, 0)
    );
    assert_eq!(env.metric(RUNS, &[]).await, Some(0));
    env.bridge.sighup();
    env.until_logged("config_reloaded", 1).await;
    assert_eq!(env.metric(RUNS, &[]).await, Some(1));
}

#[tokio::test]
async fn a_renamed_file_and_a_swapped_link_are_applied_at_once() {
    let (both, _) = two_routes();
    let env = start(&both).await;
    let (base, path) = (env.yaml(), env.installation.config_path());
    write(&env, &base.replace("two/#", "1/#"));
    env.until_logged("config_reloaded", 1).await;
    for version in 2..=3 {
        let target = path.with_extension(version.to_string());
        fs::write(&target, base.replace("two/#", &format!("{version}/#"))).unwrap();
        let link = path.with_extension("link");
        std::os::unix::fs::symlink(target, &link).unwrap();
        fs::rename(link, &path).unwrap();
        env.until_logged("config_reloaded", version).await;
    }
    assert!(!env.stderr().contains("reload_waiting"));
}

/// Some editors move the old file away, and then write a new one under its name.
#[tokio::test]
async fn a_file_that_is_created_under_its_name_waits_too() {
    let env = start(&two_routes().0).await;
    let (base, path) = (env.yaml(), env.installation.config_path());
    fs::rename(&path, path.with_extension("old")).unwrap();
    fs::write(&path, base.replace("two/#", "2/#")).unwrap();
    env.until_logged("reload_waiting", 1).await;
    assert_eq!(env.logged("config_reloaded"), 0);
}

#[tokio::test]
async fn an_incomplete_file_that_comes_by_a_rename_removes_no_route() {
    let (both, two) = two_routes();
    let env = start(&both).await;
    let collector = MessageCollector::start(env.destination.port(), "two/#").await;
    write(&env, &env.yaml().replace(&two, ""));
    env.until_logged("config_kept", 1).await;
    env.publish([numbered("two", 0, 64)]).await;
    collector.until(1, TIMEOUT).await;
    assert_eq!(env.logged("config_reloaded"), 0);
}

#[tokio::test]
async fn a_reload_turns_the_watcher_off_and_on() {
    let (both, _) = two_routes();
    let (env, watched) = tokio::join!(start(&both), start(&both));
    let added = |name: &str| route(name, "x/#", "{ session: cloud }");
    let (base, off) = (env.yaml(), "reload: { watch: false }\n");
    reload(&env, &format!("{base}{off}"), true).await;
    write(&env, &format!("{base}{}{off}", added("a")));
    // Another bridge shows how long a watcher takes.
    for (round, name) in ["a", "b"].into_iter().enumerate() {
        write(&watched, &(watched.yaml() + &added(name)));
        watched.until_logged("config_reloaded", round + 1).await;
    }
    assert_eq!(env.logged("config_reloaded"), 1);
    reload(&env, &base, true).await;
    write(&env, &(base + &added("a")));
    env.until_logged("binding a/out: is new", 1).await;
}
