use std::path::Path;

use super::*;
use crate::{References, Registry};

const FILE: &str = "\
bridge: { id: test }
data_dir: data
sessions:
  plant: { url: 'mqtt://plant', client_id: plant-7 }
  other: { url: 'mqtt://plant', client_id: plant-8 }
  cloud: { url: 'mqtts://cloud', client_id: up, username: a }
routes:
  one:
    from: { session: plant, topics: ['a/#'] }
    bindings: { out: { session: cloud } }
";

/// The plan from one edit of the file to another one. An edit is a list of replacements.
async fn between(old: &[(&str, &str)], new: &[(&str, &str)]) -> ReloadPlan {
    let [old, new] = [old, new].map(|edit| {
        let text = edit.iter().fold(FILE.to_owned(), |text, (from, to)| {
            assert!(text.contains(from), "{from}");
            text.replace(from, to)
        });
        Registry::default()
            .parse_for(
                text.into(),
                Path::new("bridge.yaml"),
                &References::default(),
            )
            .unwrap()
    });
    plan(&old, &new, None).await
}

#[tokio::test]
async fn i33_an_undeclared_edit_is_refused_until_the_file_has_the_printed_line() {
    let source = [("  plant:", "  site:"), ("session: plant", "session: site")];
    let destination = [("  cloud:", "  hub:"), ("session: cloud", "session: hub")];
    for (edit, line, place) in [
        (&[("one:", "two:")][..], "id: one/out", "out: {"),
        (&source, "id: plant", "site: {"),
        (&destination, "id: cloud", "hub: {"),
        (
            &[("session: plant", "session: other")],
            "moved_from: plant",
            "from: {",
        ),
    ] {
        let refusals = between(&[], edit).await.refusals;
        assert!(refusals[0].contains(&format!("`{line}`")), "{refusals:?}");
        let added = format!("{place} {line},");
        let declared = between(&[], &[edit, &[(place, &added)]].concat()).await;
        assert!(
            declared.refusals.is_empty() && declared.queues.is_empty(),
            "{declared:?}"
        );

        let removed = format!("{}\nroutes:", refusals[1].split('`').nth(3).unwrap());
        let confirmed = between(&[], &[edit, &[("routes:", &removed)]].concat()).await;
        assert!(confirmed.refusals.is_empty(), "{confirmed:?}");
    }
}

#[tokio::test]
async fn the_plan_says_where_each_queue_goes() {
    for (from, to, fate) in [
        ("username: a", "username: a, keep_alive: 9s", None),
        ("username: a", "username: b", Some(QueueFate::Redirected)),
        ("//cloud", "//sky", Some(QueueFate::Redirected)),
        (
            "out: {",
            "out: { add_prefix: x/,",
            Some(QueueFate::Redirected),
        ),
        ("out: {", "out: { queue: { max_entries: 5 },", None),
        (
            "out: {",
            "out: { queue: { max_age: 5s }, on_expired: dead_letter,",
            None,
        ),
        (
            "out: {",
            "out: { queue: { max_age: 5s },",
            Some(QueueFate::Dropped),
        ),
        (
            "out: {",
            "out: { queue: { keep: newest },",
            Some(QueueFate::Dropped),
        ),
        (
            "out: {",
            "out: { queue: { qos0: drop },",
            Some(QueueFate::Dropped),
        ),
        (
            "out: {",
            "out: { queue: { max_entries: 1000, on_full: drop_oldest },",
            Some(QueueFate::Dropped),
        ),
        ("id: test", "id: staging", Some(QueueFate::Orphaned)),
    ] {
        let plan = between(&[], &[(from, to)]).await;
        assert_eq!(plan.queues.first().map(|it| it.fate), fate, "{to}");
        let is_safe = matches!(fate, None | Some(QueueFate::Redirected));
        assert_eq!(plan.refusals.is_empty(), is_safe, "{to}");
    }
}

#[tokio::test]
async fn a_pull_request_may_remove_what_the_old_file_has_retired() {
    let binding = ("out: {", "old: { session: cloud, retired: true }, out: {");
    let plan = between(&[binding, ("from: {", "from: { moved_from: other,")], &[]).await;
    assert!(plan.refusals.is_empty(), "{plan:?}");
}

#[tokio::test]
async fn an_entry_of_removed_confirms_only_the_edit_that_adds_it() {
    let entry = ("routes:", "removed: [one/out]\nroutes:");
    let refusals = between(&[entry], &[entry, ("one:", "two:")]).await.refusals;
    assert!(refusals[1].contains("without one/out"), "{refusals:?}");
}

#[tokio::test]
async fn a_retired_binding_may_keep_the_id_that_another_one_has_at_another_session() {
    let both =
        "out: { session: other, add_prefix: x/ }, old: { id: out, session: cloud, retired: true }";
    let plan = between(&[], &[("out: { session: cloud }", both)]).await;
    assert!(plan.refusals.is_empty(), "{plan:?}");
}

#[test]
fn i33_the_file_has_to_say_which_recipient_gets_the_backlog_of_a_retired_route() {
    let text = FILE.replace(
        "out: {",
        "old: { session: other, add_prefix: x/, retired: true }, out: { retired: true,",
    );
    let parsed = Registry::default().parse_for(
        text.into(),
        Path::new("bridge.yaml"),
        &References::default(),
    );
    assert!(parsed.unwrap_err()[0].contains("which recipient"));
}

#[tokio::test]
async fn a_renamed_route_keeps_the_topic_of_its_bundles() {
    let bundles = ("out: {", "out: { id: one/out, batch: { max_messages: 9 },");
    assert_eq!(
        between(&[bundles], &[bundles, ("one:", "two:")])
            .await
            .queues,
        []
    );
}

#[tokio::test]
async fn i33_another_client_id_is_refused_where_the_old_one_would_keep_its_share() {
    let (group, edit) = (("a/#", "$share/g/a/#"), ("plant-7", "plant-9"));
    let refusals = between(&[group], &[group, edit]).await.refusals;
    assert!(refusals[0].contains("`moved_from: plant`"), "{refusals:?}");

    let same_at_the_cloud = ("client_id: up", "client_id: plant-7");
    let (old, new) = ([group, same_at_the_cloud], [group, edit, same_at_the_cloud]);
    assert!(!between(&old, &new).await.refusals.is_empty());

    let moved = ("session: plant", "session: other, moved_from: plant");
    let ephemeral = ("plant-7 }", "plant-7, session_mode: ephemeral }");
    for (old, new) in [
        (&[group][..], &[group, moved][..]),
        (&[group, ephemeral], &[group, ephemeral, edit]),
        (&[], &[edit]),
    ] {
        let refusals = between(old, new).await.refusals;
        assert!(refusals.is_empty(), "{refusals:?}");
    }
}

#[tokio::test]
async fn another_number_of_connections_needs_a_restart_and_keeps_the_queue() {
    let plan = between(&[], &[("username: a", "username: a, connections: 8")]).await;
    assert_eq!(plan.restart, ["connections"]);
    assert!(
        plan.refusals.is_empty() && plan.queues.is_empty(),
        "{plan:?}"
    );
}

#[tokio::test]
async fn i33_a_route_is_not_replaced_and_moved_at_once_unless_it_sends_to_another_place() {
    let successor = "routes:
  two:
    from: { session: other, moved_from: plant, topics: ['a/b'] }
    bindings: { out: { session: cloud } }";
    let retired = ("  one:\n", "  one:\n    retired: true\n");
    let edit = [retired, ("routes:", successor)];
    let refusals = between(&[], &edit).await.refusals;
    assert!(
        refusals[0].contains("routes one and two would both deliver"),
        "{refusals:?}"
    );
    assert_eq!(between(&edit, &edit).await.refusals, [""; 0]);
    for (from, to) in [("a/b", "b/b"), ("cloud", "cloud, add_prefix: x/")] {
        let other = successor.replace(from, to);
        assert_eq!(
            between(&[], &[retired, ("routes:", &other)]).await.refusals,
            [""; 0]
        );
    }
}
