//! Logins.

use bridge_dlq_admin::TokenOrigin;
use bridge_testkit::http::{self, Response};
use bridge_testkit::wait_for;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::fixture::{Fixture, Setup, TIMEOUT, TOKEN, audited, json, logged, problem};

const ASK: &str = "/api/v1/bridge";

async fn with_bearer(port: u16, token: &str) -> Response {
    let bearer = format!("Bearer {token}");
    let headers = [("authorization", bearer.as_str())];
    http::request(port, "GET", ASK, &headers, "").await.unwrap()
}

#[tokio::test]
async fn without_with_a_wrong_and_with_the_right_token() {
    let fixture = Fixture::start().await;
    let without = fixture.anonymous("GET", ASK).await;
    problem(&without, 401, "not-logged-in");
    assert_eq!(
        without.header("www-authenticate"),
        Some("Bearer realm=\"bridge\"")
    );
    problem(
        &with_bearer(fixture.port, "wrong").await,
        401,
        "wrong-token",
    );
    assert_eq!(fixture.get(ASK).await["id"], "test");
    // Without a login, nobody learns which paths exist.
    for path in ["/api/v1/nothing", "/api", "/api/v1/bridge/"] {
        problem(&fixture.anonymous("GET", path).await, 401, "not-logged-in");
    }
    fixture.stop().await;
}

#[tokio::test]
async fn wrong_tokens_never_lock_out_the_right_one() {
    let fixture = Fixture::start().await;

    let mut guessing = tokio::task::JoinSet::new();
    for guesser in 0..4 {
        let port = fixture.port;
        guessing.spawn(async move {
            for guess in 0..10 {
                // One of them is a job that polls with an old token.
                let token = format!("guess-{}-0123456789", guesser * guess);
                problem(&with_bearer(port, &token).await, 401, "wrong-token");
            }
        });
    }
    let login = format!("{{\"token\": \"{TOKEN}\"}}");
    while !guessing.is_empty() {
        assert_eq!(fixture.ask("GET", ASK).await.status, 200);
        assert_eq!(fixture.post("/api/v1/session", &login).await.status, 200);
        guessing.try_join_next().transpose().unwrap();
    }

    assert!(!logged().contains("guess-"), "a guess is in the log");
    assert!(!audited("login_failed").is_empty());
    fixture.stop().await;
}

#[tokio::test]
async fn a_page_logs_in_is_known_by_its_cookie_and_logs_out() {
    let fixture = Fixture::start().await;
    let json_body = [("content-type", "application/json")];
    let login = |body: String| {
        let port = fixture.port;
        async move {
            http::request(port, "POST", "/api/v1/session", &json_body, &body)
                .await
                .unwrap()
        }
    };
    for body in ["", "{}", "{\"token\": 5}", "{\"tokn\": \"x\"}"] {
        let refused = login(body.to_owned()).await;
        assert!(matches!(refused.status, 400 | 422), "{body}: {refused:?}");
    }
    // The error does not repeat the refused text, because it may be the token.
    let odd = login(format!("{{\"token\": [\"{TOKEN}\"]}}")).await;
    assert!(!problem(&odd, 422, "invalid").to_string().contains(TOKEN));
    problem(
        &login("{\"token\": \"wrong\"}".to_owned()).await,
        401,
        "wrong-token",
    );
    let opened = login(format!("{{\"token\": \"{TOKEN}\"}}")).await;
    let who = json(&opened)["who"].as_str().unwrap().to_owned();
    assert!(
        who.contains("(page session ") && who.contains(" of token "),
        "{who}"
    );
    let cookie = opened.header("set-cookie").unwrap();
    assert!(cookie.contains("HttpOnly; SameSite=Strict"), "{cookie}");
    let cookie = cookie.split(';').next().unwrap();

    let page =
        |method: &'static str, path: &'static str, more: Vec<(&'static str, &'static str)>| {
            let mut headers = vec![("cookie", cookie)];
            headers.extend(more);
            let port = fixture.port;
            async move {
                http::request(port, method, path, &headers, "")
                    .await
                    .unwrap()
            }
        };
    assert_eq!(page("GET", ASK, vec![]).await.status, 200);
    let seen = page("GET", "/api/v1/session", vec![]).await;
    assert_eq!(json(&seen)["who"], who);
    let foreign = vec![("sec-fetch-site", "cross-site")];
    problem(&page("GET", ASK, foreign).await, 403, "foreign-request");
    let change = page("DELETE", "/api/v1/session", vec![]).await;
    problem(&change, 403, "foreign-request");
    let out = page("DELETE", "/api/v1/session", vec![("x-bridge-page", "1")]).await;
    assert_eq!(out.status, 204);
    assert!(out.header("set-cookie").unwrap().contains("Max-Age=0"));
    problem(&page("GET", ASK, vec![]).await, 401, "not-logged-in");
    assert!(!audited("login").is_empty());
    assert!(!logged().contains(TOKEN), "the token is in the log");
    let id = cookie.split_once('=').unwrap().1;
    assert!(
        !logged().contains(id),
        "the id of a page session is in the log"
    );
    fixture.stop().await;
}

#[tokio::test]
async fn a_changed_token_file_changes_the_accepted_token() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("token");
    std::fs::write(&path, "the-first-token-of-all\n").unwrap();
    let fixture = Fixture::with(Setup {
        token: TokenOrigin::File(path.clone()),
        ..Setup::default()
    })
    .await;
    let first = with_bearer(fixture.port, "the-first-token-of-all").await;
    assert_eq!(first.status, 200);
    let json = [("content-type", "application/json")];
    let login = "{\"token\": \"the-first-token-of-all\"}";
    let opened = http::request(fixture.port, "POST", "/api/v1/session", &json, login);
    let opened = opened.await.unwrap();
    let cookie = opened.header("set-cookie").unwrap();
    let cookie = [("cookie", cookie.split(';').next().unwrap())];
    let page = async || http::request(fixture.port, "GET", ASK, &cookie, "").await;
    assert_eq!(page().await.unwrap().status, 200);
    let mut tap = tokio::net::TcpStream::connect(("127.0.0.1", fixture.port))
        .await
        .unwrap();
    let request = "GET /api/v1/tap?payload=true HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nauthorization: Bearer the-first-token-of-all\r\n\r\n";
    tap.write_all(request.as_bytes()).await.unwrap();
    let mut head = [0; 12];
    tap.read_exact(&mut head).await.unwrap();
    assert_eq!(&head, b"HTTP/1.1 200");
    let new = path.with_extension("new");
    std::fs::write(&new, "the-second-token-of-all\n").unwrap();
    std::fs::rename(&new, &path).unwrap();
    wait_for(
        "the first one opens nothing any more",
        TIMEOUT,
        async || {
            let first = with_bearer(fixture.port, "the-first-token-of-all").await;
            (first.status == 401).then_some(())
        },
    )
    .await;
    let ended = tokio::time::timeout(TIMEOUT, tap.read_to_end(&mut Vec::new())).await;
    ended.expect("its open tap ends").unwrap();
    let second = with_bearer(fixture.port, "the-second-token-of-all").await;
    assert_eq!(second.status, 200);
    problem(&page().await.unwrap(), 401, "not-logged-in");
    fixture.stop().await;
}

#[tokio::test]
async fn a_token_and_its_page_sessions_end_when_its_file_is_deleted_or_emptied() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("token");
    std::fs::write(&path, "the-token-before-all").unwrap();
    let fixture = Fixture::with(Setup {
        token: TokenOrigin::File(path.clone()),
        ..Setup::default()
    })
    .await;
    let until_status = async |token: &str, status| {
        let has_status =
            async || (with_bearer(fixture.port, token).await.status == status).then_some(());
        wait_for("the bridge has read the file", TIMEOUT, has_status).await;
    };
    for (token, rest) in [
        ("a-token-that-is-deleted", None),
        ("a-token-that-is-emptied", Some("")),
    ] {
        std::fs::write(&path, token).unwrap();
        until_status(token, 200).await;
        let (json, login) = (
            [("content-type", "application/json")],
            format!("{{\"token\": \"{token}\"}}"),
        );
        let opened = http::request(fixture.port, "POST", "/api/v1/session", &json, &login);
        let opened = opened.await.unwrap();
        let cookie = [(
            "cookie",
            opened
                .header("set-cookie")
                .unwrap()
                .split(';')
                .next()
                .unwrap(),
        )];
        let page = async || {
            http::request(fixture.port, "GET", ASK, &cookie, "")
                .await
                .unwrap()
        };
        assert_eq!(page().await.status, 200);

        rest.map_or_else(
            || std::fs::remove_file(&path),
            |it| std::fs::write(&path, it),
        )
        .unwrap();

        until_status(token, 401).await;
        problem(&page().await, 401, "not-logged-in");
        assert_eq!(with_bearer(fixture.port, "").await.status, 401);
    }
    fixture.stop().await;
}
