//! The trail has who did what, also if it fails for a while.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::SystemClock;
use bridge_dlq_admin::AccessRole::{Admin, Operator, Reader, Viewer};
use bridge_dlq_admin::Auditor;
use bridge_trail::{Actor, AuditOptions, Trail, TrailFolder, TrailRetention, TrailThread};
use serde_json::{Value, json};

use crate::dead_letters::ids;
use crate::fixture::{Fixture, Setup, json, problem};

const DELETE: &str = "/api/v1/messages/delete";

fn open(folder: &Path, refuses_unrecorded: bool) -> (Trail, TrailThread) {
    let limits = TrailRetention {
        keep: Duration::from_secs(86_400),
        max_bytes: 1 << 30,
    };
    let options = AuditOptions {
        refuses_unrecorded,
        ..AuditOptions::default()
    };
    let storage = Arc::new(TrailFolder::new(folder.join("trail")));
    Trail::open(storage, limits, options, Arc::new(SystemClock::new())).unwrap()
}

/// A bridge with this trail, and with `count` dead letters of the topics `t/0`, `t/1` and so on.
async fn with_dead_letters(trail: Trail, count: usize) -> (Fixture, Vec<String>) {
    let fixture = Fixture::with(Setup {
        trail,
        ..Setup::default()
    })
    .await;
    fixture.sinks["two"].answer_with(0x99);
    for number in 0..count {
        fixture.publish(&format!("t/{number}"), "21.5").await;
    }
    let are_there = |binding: &Value| binding["dead_letters"]["entries"] == count;
    fixture
        .binding_until("two", "all are dead letters", are_there)
        .await;
    let ids = ids(&fixture).await;
    (fixture, ids)
}

/// Each action as "who action: outcome", the oldest first.
async fn actions(fixture: &Fixture, query: &str) -> Vec<String> {
    let page = fixture.get(&format!("/api/v1/actions{query}")).await;
    let items = page["items"].as_array().unwrap().iter().rev();
    items
        .map(|it| format!("{} {}: {}", it["who"], it["action"], it["outcome"]).replace('"', ""))
        .collect()
}

async fn whereabouts(fixture: &Fixture, query: &str) -> String {
    let page = fixture
        .get(&format!("/api/v1/messages?binding=two&{query}"))
        .await;
    let items = page["items"].as_array().unwrap().iter();
    items.map(|item| item["whereabouts"].to_string()).collect()
}

#[tokio::test]
async fn each_action_is_in_the_trail_and_a_search_names_who_acted() {
    let folder = tempfile::tempdir().unwrap();
    let (trail, _thread) = open(folder.path(), false);
    let (fixture, ids) = with_dead_letters(trail, 3).await;
    let ask = async |role, method, path: &str, body: Value| {
        let response = fixture
            .ask_as(role, method, &format!("/api/v1/{path}"), &body.to_string())
            .await;
        assert!(response.status < 300, "{path}: {response:?}");
    };
    let none = || json!({});
    ask(Reader, "GET", &format!("dead-letters/{}", ids[0]), none()).await;
    ask(Reader, "GET", "dead-letters/export", none()).await;
    ask(Operator, "POST", "bindings/telemetry/two/pause", none()).await;
    let dry_run = json!({ "ids": [ids[0]], "dry_run": true });
    ask(Operator, "POST", "dead-letters/redrive", dry_run).await;
    ask(
        Operator,
        "POST",
        "dead-letters/redrive",
        json!({ "ids": [ids[0]] }),
    )
    .await;
    let queued = fixture.get("/api/v1/messages?state=queued").await;
    let entry = queued["items"][0]["entry"].as_str().unwrap();
    ask(
        Operator,
        "POST",
        &format!("messages/{entry}/give-up"),
        none(),
    )
    .await;
    // The first of them is not there any more, so this must not name the admin for it.
    let job = crate::jobs::delete(&fixture, json!({ "entry": ids[..2].join(",") })).await;
    let deleted = format!(
        "admin delete: job {} incomplete: 1 of 2, 1 failed",
        job["id"].as_str().unwrap()
    );
    ask(
        Admin,
        "POST",
        "routes/telemetry/inject",
        json!({ "topic": "test" }),
    )
    .await;

    let all = actions(&fixture, "").await;
    let expected = [
        "rita read: shown",
        "rita export: 3 written, 0 unreadable; complete",
        "olga pause: done",
        "olga redrive: 1 of 1 moved",
        "olga give-up: given_up",
        &deleted,
    ];
    assert_eq!(all[..6], expected);
    assert!(
        all.len() == 7 && all[6].starts_with("admin inject: message "),
        "{all:?}"
    );
    assert_eq!(
        actions(&fixture, "?who=rita&action=read").await,
        expected[..1]
    );
    assert_eq!(
        actions(&fixture, &format!("?entry={}", ids[1])).await,
        expected[5..]
    );
    let newest = fixture.get("/api/v1/actions?limit=2").await;
    let cursor = newest["next"].as_str().unwrap();
    assert_eq!(
        actions(&fixture, &format!("?cursor={cursor}")).await,
        expected[..5]
    );
    let delete = fixture.get(&format!("/api/v1/actions?id={cursor}")).await;
    assert_eq!(delete["items"][0]["entries"]["deleted"], json!([ids[1]]));

    let first = whereabouts(&fixture, "topic=t/0").await;
    for words in ["; given up by olga at 20", "; redriven by olga at 20"] {
        assert!(
            first.contains(words) && !first.contains("deleted"),
            "{first}"
        );
    }
    let second = whereabouts(&fixture, "topic=t/1").await;
    assert!(second.contains("); deleted by admin at 20"), "{second}");

    crate::jobs::delete(&fixture, json!({ "topic": "t/2" })).await;
    bridge_testkit::wait_for("the job is recorded", crate::fixture::TIMEOUT, async || {
        let third = whereabouts(&fixture, "topic=t/2").await;
        third.contains("deleted by admin").then_some(())
    })
    .await;

    for (role, has_digests) in [(Viewer, false), (Reader, true)] {
        let found = json(&fixture.ask_as(role, "GET", "/api/v1/messages", "").await);
        assert_eq!(found.to_string().contains("b3sum"), has_digests, "{role}");
    }
    fixture.stop().await;
}

#[tokio::test]
async fn while_the_trail_fails_an_action_is_recorded_later_or_refused() {
    for refuses in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let (trail, _thread) = open(folder.path(), refuses);
        let (fixture, letters) = with_dead_letters(trail, 1).await;
        let [place, aside] = ["trail", "aside"].map(|name| folder.path().join(name));
        fs::rename(&place, &aside).unwrap();
        fs::write(&place, "not a folder").unwrap();
        let shown = fixture
            .ask("GET", &format!("/api/v1/dead-letters/{}", letters[0]))
            .await;
        let deleted = fixture
            .post(
                DELETE,
                &json!({ "filter": { "entry": letters[0] } }).to_string(),
            )
            .await;
        let mut done = String::new();
        if let Some(job) = deleted.header("location") {
            let job = crate::jobs::until_it_ends(&fixture, job).await;
            done = format!("job {} done: 1 of 1, 0 failed", job["id"].as_str().unwrap());
        }
        assert_eq!(ids(&fixture).await.len(), usize::from(refuses));
        let mut outcomes = ["shown", &done];
        if refuses {
            problem(&shown, 503, "not-recorded");
            problem(&deleted, 503, "not-recorded");
            outcomes = ["nothing was done: the trail could not be written"; 2];
        }
        fs::remove_file(&place).unwrap();
        fs::rename(&aside, &place).unwrap();
        let [read, delete] = outcomes;
        let expected = [
            format!("admin read: {read}"),
            format!("admin delete: {delete}"),
        ];
        assert_eq!(actions(&fixture, "").await, expected);
        fixture.stop().await;
    }
}

#[tokio::test]
async fn an_action_is_on_disk_before_it_begins_and_has_no_outcome_if_the_process_dies() {
    let folder = tempfile::tempdir().unwrap();
    let (trail, _thread) = open(folder.path(), false);
    let actor = Actor {
        name: "alice".to_owned(),
        via: "a test".to_owned(),
        role: None,
        peer: None,
        offline: false,
    };
    let record = Auditor::new(trail, Arc::new(SystemClock::new())).record(actor, "delete", "all");
    let _running = record.begin().await.unwrap();
    let on_disk = Trail::reading(
        Arc::new(TrailFolder::new(folder.path().join("trail"))),
        false,
    );
    let found = on_disk.actions(None).unwrap().actions;
    assert!(found.len() == 1 && found[0].ended.is_none(), "{found:?}");
}

#[tokio::test]
async fn whoever_sees_the_error_text_of_a_server_in_a_list_is_recorded_once() {
    const LIST: &str = "/api/v1/dead-letters";
    let folder = tempfile::tempdir().unwrap();
    let (trail, _thread) = open(folder.path(), false);
    let (fixture, _) = with_dead_letters(trail.clone(), 1).await;
    assert_eq!(fixture.ask_as(Operator, "GET", LIST, "").await.status, 200);
    fixture.sinks["two"].answer_with_text(0x99, "no customer Smith");
    fixture.publish("t/1", "Smith").await;
    let are_there = |binding: &Value| binding["dead_letters"]["entries"] == 2;
    fixture
        .binding_until("two", "both are dead letters", are_there)
        .await;
    for role in [Viewer, Reader, Reader] {
        let list = json(&fixture.ask_as(role, "GET", LIST, "").await).to_string();
        assert_eq!(list.contains("Smith"), role == Reader, "{list}");
    }
    assert!(trail.flush().await);
    let mut all = actions(&fixture, "").await;
    // The test has watched the binding as the admin.
    all.retain(|it| !it.starts_with("admin "));
    assert_eq!(all, ["rita read: shown; this record covers the next hour"]);
}

#[tokio::test]
async fn forbidden_calls_are_recorded_without_their_query_and_cannot_flood_the_trail() {
    let folder = tempfile::tempdir().unwrap();
    let (trail, _thread) = open(folder.path(), false);
    let (fixture, _) = with_dead_letters(trail.clone(), 1).await;
    let search = fixture.ask_as(Viewer, "GET", "/api/v1/messages?text=secret", "");
    assert_eq!(search.await.status, 403);
    for _ in 1..30 {
        let delete = fixture.ask_as(Viewer, "POST", DELETE, "{}");
        assert_eq!(delete.await.status, 403);
    }
    assert!(trail.flush().await);
    let page = fixture.get("/api/v1/actions?action=forbidden").await;
    let items = page["items"].as_array().unwrap();
    let count = |what: &str| items.iter().filter(|it| it["what"] == what).count();
    assert_eq!(count("GET /api/v1/messages"), 1, "{page}");
    assert_eq!(count("POST /api/v1/messages/delete"), 9, "{page}");
    assert_eq!(items.len(), 10);
    assert!(page.to_string().contains("needs the role admin"), "{page}");
}
