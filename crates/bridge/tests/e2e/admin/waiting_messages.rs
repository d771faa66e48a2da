//! Commands for single waiting messages, and `mqtt-bridge tap`.

use bridge_testkit::{RawPublish, wait_for};

use super::site::{GRANTING, Site, run};
use crate::fixture::{TIMEOUT, publish};

/// The `entry` of the first waiting message with this topic.
async fn entry(site: &Site, topic: &str) -> String {
    wait_for("it waits", TIMEOUT, async || {
        let found = site.ask(&format!("find {topic} --json")).await.json();
        Some(found["messages"][0]["entry"].as_str()?.to_owned())
    })
    .await
}

#[tokio::test]
async fn a_waiting_message_is_found_shown_tried_and_given_up() {
    let mut site = Site::plain().await;
    site.destination.stop().await;
    let messages = ["good/1", "good/2"].map(|topic| RawPublish::new(topic, "21.5"));
    publish(site.source.port(), messages).await;
    let one = entry(&site, "good/1").await;
    let found = site.ask("find good/#").await;
    let lines: Vec<&str> = found.out.lines().collect();
    assert!(
        lines[1].contains("queued, the next one to be sent; destination cloud"),
        "{}",
        found.out
    );
    assert!(
        lines[2].contains("queued behind 1 other; destination cloud"),
        "{}",
        found.out
    );
    assert!(found.out.contains("Connection refused"), "{}", found.out);
    let status = site.ask("status").await;
    assert!(
        status
            .out
            .contains("critical: destination cloud is not connected: "),
        "{}",
        status.out
    );

    let shown = site.ask(&format!("queue show {one}")).await;
    assert!(shown.out.ends_with("\n\n21.5\n"), "{}", shown.all());
    let tried = site.ask(&format!("queue try {one} --wait 1s")).await;
    assert!(
        tried
            .out
            .starts_with("queued; destination cloud is not connected"),
        "{}",
        tried.all()
    );
    assert_eq!(tried.code, 1);
    let given_up = site.ask(&format!("queue give-up {one}")).await;
    assert_eq!(given_up.out, format!("{one} is a dead letter now\n"));
    let again = site.ask(&format!("queue give-up {one}")).await;
    assert_eq!(again.code, 1, "{}", again.all());
    let letter = site.ask("find good/1").await;
    assert!(
        letter.out.contains("given_up_by_operator"),
        "{}",
        letter.all()
    );

    // When the bridge does not run, `mqtt-bridge find` reads the data folder.
    site.bridge.sigterm();
    assert!(site.bridge.wait().await.success());
    let config = site.installation.config_path();
    let find = ["find", "good/+", "--config", config.to_str().unwrap()];
    let offline = run(&find, &[], b"").await;
    assert!(offline.err.starts_with(
        "the bridge does not answer, so new messages may wait at their source brokers; reading "
    ));
    assert!(
        offline.out.contains("queued, the next one to be sent\n"),
        "{}",
        offline.all()
    );
    assert!(
        offline.out.contains("given_up_by_operator"),
        "{}",
        offline.all()
    );
}

#[tokio::test]
async fn a_redriven_message_says_behind_what_it_waits() {
    let site = Site::plain().await;
    let ids = site.refused(&["bad/1"]).await;
    let pause = "bindings pause all/out";
    assert_eq!(site.ask(pause).await.code, 0);
    let redriven = site
        .ask(&format!("dead-letters redrive {} --yes --wait 1s", ids[0]))
        .await;
    assert!(
        redriven.out.contains("queued; an operator has paused "),
        "{}",
        redriven.all()
    );
    site.destination.reload(GRANTING).await;
    assert_eq!(site.ask("bindings resume all/out").await.code, 0);
    wait_for("it is delivered", TIMEOUT, async || {
        let found = site.ask("find bad/1 --state delivered").await;
        found.out.contains("delivered 2").then_some(())
    })
    .await;
}

#[tokio::test]
async fn messages_are_seen_while_they_pass() {
    let site = Site::plain().await;
    let tap = site.ask("tap all --payload --count 2");
    let publishing = async {
        // Publish until the tap is open: it shows only later messages.
        for n in 0.. {
            publish(
                site.source.port(),
                [RawPublish::new("good/1", format!("value {n}"))],
            )
            .await;
        }
    };
    let tapped = tokio::select! {
        tapped = tap => tapped,
        () = publishing => unreachable!(),
    };
    assert_eq!(tapped.code, 0, "{}", tapped.all());
    let lines: Vec<&str> = tapped.out.lines().collect();
    assert_eq!(lines.len(), 2, "{}", tapped.out);
    for line in lines {
        assert!(
            line.contains("  all/out  good/1  delivered after "),
            "{line}"
        );
        assert!(line.contains("  value "), "{line}");
    }
    let nonsense = site.ask("tap a/#/b").await;
    assert_eq!(nonsense.code, 3, "{}", nonsense.all());
}
