//! Mistakes in the fields that declare a change.

use super::{GOOD, after, refused, with};

const BINDING: &str = "        session: cloud";
const OLD: &str = "url: 'mqtt://localhost:1885', client_id: old";

/// The route has moved from the session `old`, which has these fields.
fn moved_from(old: &str) -> String {
    after("      session: plant", "      moved_from: old")
        .replace("routes:", &format!("  old: {{ {old} }}\nroutes:"))
}

#[test]
fn a_json_pointer_is_shown_as_a_path_of_jq() {
    let file = after(
        "        topic: \"plants/7/{topic}\"",
        "        steps: [on_change: { ignore: [/time] }]\n    trail_key: /order/id",
    );
    let report = refused([("JSON pointers", file)]);
    for path in [".time", ".order.id"] {
        let error = format!("a field of the payload is written as in jq: `{path}`");
        assert!(report.contains(&error), "{report}");
    }
}

#[cfg(feature = "redis")]
#[test]
fn wrong_ids_and_moves_are_refused() {
    let cases = [
        (
            "two bindings with one id",
            format!("{GOOD}      copy: {{ session: cloud, id: cloud }}\n"),
        ),
        (
            "two sessions with one id",
            after("    client_id: plant-7-up", "    id: plant"),
        ),
        (
            "an id with three parts",
            after(BINDING, "        id: a/b/c"),
        ),
        (
            "an id with the separator of queues",
            after(BINDING, "        id: a/b@c@d"),
        ),
        (
            "a name with the separator of queues",
            with("      cloud:", "      a@b@c:"),
        ),
        (
            "a move from an unknown session",
            after("      session: plant", "      moved_from: old"),
        ),
        (
            "a move from the same session",
            after("      session: plant", "      moved_from: plant"),
        ),
        (
            "a move of a two-way route",
            moved_from(OLD).replace("        topic: \"plants/7/{topic}\"", "    direction: both"),
        ),
        (
            "a move from another system",
            moved_from("url: 'redis://localhost'"),
        ),
        (
            "a move from an exclusive session to another kind",
            moved_from(&format!("{OLD}, session_mode: exclusive"))
                + "lease: { store: file, path: /shared/lease }\n",
        ),
    ];
    insta::assert_snapshot!("ids_and_moves", refused(cases));
}
