//! What each role may do.

use std::collections::BTreeSet;

use bridge_dlq_admin::AccessRole::{self, Admin, Operator, Reader, Viewer};

use crate::dead_letters::with_dead_letters;
use crate::fixture::{Fixture, json, problem};

/// Every call that needs a login, with its least role.
const CALLS: &[(&str, &str, AccessRole)] = &[
    ("GET", "/session", Viewer),
    ("DELETE", "/session", Viewer),
    ("GET", "/bridge", Viewer),
    ("GET", "/conditions", Viewer),
    ("GET", "/sessions", Viewer),
    ("GET", "/routes", Viewer),
    ("GET", "/bindings", Viewer),
    ("GET", "/replicas", Viewer),
    ("GET", "/history", Viewer),
    ("GET", "/incidents", Viewer),
    ("GET", "/messages", Viewer),
    ("GET", "/topics", Viewer),
    ("GET", "/openapi.json", Viewer),
    ("GET", "/tap", Viewer),
    ("GET", "/dead-letters", Viewer),
    ("GET", "/dead-letters/total", Viewer),
    ("GET", "/dead-letters/groups", Viewer),
    ("GET", "/actions", Viewer),
    ("GET", "/jobs", Viewer),
    ("GET", "/jobs/{id}", Viewer),
    ("GET", "/messages/{entry}", Reader),
    ("GET", "/dead-letters/{id}", Reader),
    ("GET", "/dead-letters/export", Reader),
    ("POST", "/messages/{entry}/try", Operator),
    ("POST", "/messages/{entry}/give-up", Operator),
    ("POST", "/dead-letters/redrive", Operator),
    ("POST", "/jobs/{id}/cancel", Operator),
    ("POST", "/bindings/{route}/{binding}/pause", Operator),
    ("POST", "/bindings/{route}/{binding}/resume", Operator),
    ("POST", "/bindings/{route}/{binding}/resend", Operator),
    ("POST", "/routes/{route}/resync", Operator),
    ("POST", "/sessions/{session}/reconnect", Operator),
    ("GET", "/messages/export", Reader),
    ("POST", "/dead-letters/import", Admin),
    ("POST", "/routes/{route}/inject", Admin),
    ("POST", "/queues/{route}/{binding}/reassign", Admin),
    ("POST", "/messages/delete", Admin),
    ("POST", "/routes/{route}/explain", Admin),
    ("GET", "/config", Admin),
    ("POST", "/config/reload", Admin),
    ("POST", "/config/plan", Admin),
    ("POST", "/leave", Admin),
];

#[test]
fn the_table_has_every_call() {
    let api = serde_json::to_value(bridge_dlq_admin::openapi()).unwrap();
    let mut described = BTreeSet::new();
    for (path, methods) in api["paths"].as_object().unwrap() {
        let methods = methods.as_object().unwrap().keys();
        described.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
    }
    assert!(described.remove("POST /api/v1/session"));
    let table = CALLS.iter();
    let table = table.map(|(method, path, _)| format!("{method} /api/v1{path}"));
    assert_eq!(described, table.collect());
}

#[tokio::test]
async fn each_call_needs_exactly_its_least_role() {
    let fixture = Fixture::start().await;
    for (method, path, least) in CALLS {
        // A call that is allowed refuses the parameter, and so it does nothing.
        let path = format!("/api/v1{}?no=such", path.replace(['{', '}'], ""));
        assert_eq!(fixture.anonymous(method, &path).await.status, 401, "{path}");
        for role in [Viewer, Reader, Operator, Admin] {
            let response = fixture.ask_as(role, method, &path, "").await;
            let expected = if role < *least { 403 } else { 422 };
            assert_eq!(response.status, expected, "{role}: {method} {path}");
        }
    }
    let me = json(&fixture.ask_as(Operator, "GET", "/api/v1/session", "").await);
    assert_eq!([&me["name"], &me["role"]], ["olga", "operator"]);
    fixture.stop().await;
}

#[tokio::test]
async fn a_viewer_learns_nothing_of_a_payload() {
    let fixture = with_dead_letters(&[("salary/1", r#"{"order":"top-secret"}"#)]).await;
    let found = fixture.ask_as(Reader, "GET", "/api/v1/messages", "").await;
    assert_eq!(json(&found)["items"][0]["key"], "top-secret");
    let open = CALLS.iter().filter(|(method, path, least)| {
        *method == "GET"
            && *least == Viewer
            && !["/tap", "/openapi.json"].contains(path)
            && !path.contains('{')
    });
    for (method, path, _) in open {
        let path = format!("/api/v1{path}");
        let response = fixture.ask_as(Viewer, method, &path, "").await;
        assert_eq!(response.status, 200, "{path}");
        for content in ["top-secret", "eyJvcmRlciI6", "b3sum"] {
            assert!(!response.body.contains(content), "{path}: {response:?}");
        }
    }
    for path in [
        "/api/v1/tap?payload=true",
        "/api/v1/messages?key=top-secret",
        "/api/v1/messages?digest=6437b3ac38465133",
    ] {
        let refused = fixture.ask_as(Viewer, "GET", path, "").await;
        let detail = problem(&refused, 403, "role-needed")["detail"].to_string();
        assert!(detail.contains("needs the role reader"), "{detail}");
    }
    fixture.stop().await;
}
