//! `plan` says what a file does to the waiting messages.

use serde_json::json;

use super::editing::{Brokers, File, Replica};
use crate::fixture::{CommandOutput, run};

const RENAME: &str = "rename routes.r routes.new";
const DECLARED: &str = "rename routes.r routes.new\nroutes.new.bindings.out.id: r/out";
const LIMIT: &str = "routes.r.bindings.out.queue: { max_entries: 30, on_full: drop_oldest }";
const INVALID: &str = "routes.r.bindings.out.session: nowhere";
const RESTART: &str = "monitor.listen: 127.0.0.1:1";

/// Plans an edit. `option` gets the file of the bridge.
async fn plan(bridge: &Replica, edit: &str, option: &str, more: &[&str]) -> CommandOutput {
    let new = bridge.write_as("new.yaml", &File::with_one_route().edit(edit));
    let old = bridge.installation.config_path();
    let args = ["plan", &new, option, old.to_str().unwrap()];
    run(&[&args, more].concat(), &[], b"").await
}

#[tokio::test]
async fn plan_counts_the_messages_of_a_running_and_of_a_stopped_bridge() {
    let first = File::with_one_route();
    let (mut brokers, mut bridge, traffic) = Brokers::with_backlog(&first, 50).await;
    for is_stopped in [false, true] {
        if is_stopped {
            bridge.stop().await;
        }
        for (edit, code, fate, dropped) in [
            (DECLARED, 0, "kept", 0),
            ("sessions.cloud.url: PARTNER", 0, "redirected", 0),
            ("routes.r.bindings.out.add_prefix: x/", 0, "redirected", 0),
            (RENAME, 4, "orphaned", 0),
            (LIMIT, 4, "dropped", 70),
            (&format!("{LIMIT}\nremoved: [r/out]"), 0, "dropped", 70),
        ] {
            let said = plan(&bridge, edit, "--config", &["--json"]).await;
            let (json, what) = (said.json(), format!("{edit}: {}", said.all()));
            let queue = &json["queues"][0];
            let found = json!([said.code, queue["waiting"], queue["fate"], queue["dropped"]]);
            assert_eq!(found, json!([code, 100, fate, dropped]), "{what}");
            assert_eq!(json["refusals"][0].is_string(), code == 4, "{what}");
            assert_eq!(said.err.contains("no running bridge"), is_stopped, "{what}");
        }
        for (edit, code, words) in [
            ("", 0, "nothing changes"),
            (
                LIMIT,
                4,
                "queue r/out: 100 messages wait; the new limits drop 70",
            ),
            (INVALID, 1, "nowhere"),
            (RESTART, 5, "needs a restart"),
        ] {
            let said = plan(&bridge, edit, "--config", &[]).await;
            assert!(
                said.code == code && said.all().contains(words),
                "{edit}: {}",
                said.all()
            );
        }
    }
    brokers.open_lines().await;
    bridge.start_with(&first).await;
    brokers.until_complete(&bridge, &traffic).await;
}

#[tokio::test]
async fn plan_compares_two_files_without_a_bridge_or_its_data() {
    let (_brokers, mut bridge, _) = Brokers::running(&File::with_one_route()).await;
    bridge.stop().await;
    std::fs::remove_dir_all(bridge.installation.data_dir()).unwrap();
    for (edit, code, words) in [
        (DECLARED, 0, "new/out"),
        (RENAME, 4, "id: r/out"),
        (INVALID, 1, "nowhere"),
        (RESTART, 5, "monitor"),
    ] {
        for format in [&[][..], &["--json"]] {
            let said = plan(&bridge, edit, "--from", format).await;
            assert!(
                said.code == code && said.all().contains(words),
                "{edit}: {}",
                said.all()
            );
        }
    }
    for (edit, code) in [(RESTART, 0), (&format!("{RESTART}\n{RENAME}"), 4)] {
        let said = plan(&bridge, edit, "--from", &["--allow-restart"]).await;
        assert_eq!(said.code, code, "{edit}: {}", said.all());
    }
    assert!(!bridge.installation.data_dir().exists());
}
