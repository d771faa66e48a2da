use bridge_core::{ManualClock, Timestamp};

use super::*;

const TOKEN: &str = "0123456789abcdef-right";
const VIEWER: &str = "0123456789abcdef-looks";

fn peer(encrypted: bool) -> Peer {
    Peer {
        address: "127.0.0.1:50000".parse().unwrap(),
        encrypted,
    }
}

fn auth() -> Auth {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(0)));
    let tokens = [
        named("alice", AccessRole::Admin, TOKEN),
        named("bob", AccessRole::Viewer, VIEWER),
    ];
    Auth::open(&tokens, clock).unwrap()
}

fn named(name: &str, role: AccessRole, token: &str) -> NamedToken {
    NamedToken {
        name: name.to_owned(),
        role,
        origin: TokenOrigin::Text(Token::parse(token).unwrap()),
    }
}

fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
    let pairs = pairs.iter();
    pairs
        .map(|(name, value)| (HeaderName::from_static(name), value.parse().unwrap()))
        .collect()
}

#[tokio::test]
async fn a_bearer_token_is_understood_in_any_case_of_its_scheme() {
    let auth = auth();
    for value in [format!("Bearer {TOKEN}"), format!("bearer  {TOKEN}")] {
        let who = auth
            .identify(
                &Method::POST,
                &headers(&[("authorization", &value)]),
                peer(false),
            )
            .await;
        let who = who.unwrap().to_string();
        assert!(
            who.starts_with("alice (token ") && !who.contains("right"),
            "{who}"
        );
    }
    for value in [
        TOKEN.to_owned(),
        format!("Basic {TOKEN}"),
        "Bearer".to_owned(),
        "Bearer ".to_owned(),
        format!("Bearer {TOKEN}x"),
    ] {
        let refused = auth
            .identify(
                &Method::GET,
                &headers(&[("authorization", &value)]),
                peer(false),
            )
            .await;
        assert_eq!(refused, Err(AuthError::WrongToken), "{value}");
    }
}

#[tokio::test(start_paused = true)]
async fn after_ten_wrong_tokens_twenty_are_checked_in_a_second() {
    let (auth, began) = (auth(), tokio::time::Instant::now());
    let wrong = headers(&[("authorization", "Bearer wrong")]);
    for _ in 0..=10 + 20 {
        let refused = auth.identify(&Method::GET, &wrong, peer(false)).await;
        assert_eq!(refused, Err(AuthError::WrongToken));
    }
    assert_eq!(began.elapsed().as_millis(), 1_000);
}

/// The `name=value` of the cookie that a login gives.
async fn logged_in(auth: &Auth, encrypted: bool) -> String {
    let opened = auth.log_in(TOKEN, &HeaderMap::new(), peer(encrypted)).await;
    let opened = opened.ok().unwrap();
    let cookie = opened.cookie.to_str().unwrap();
    assert!(cookie.contains("HttpOnly; SameSite=Strict"), "{cookie}");
    assert_eq!(cookie.contains("; Secure"), encrypted, "{cookie}");
    assert!(!cookie.contains("right"), "{cookie}");
    cookie.split(';').next().unwrap().to_owned()
}

#[tokio::test]
async fn a_login_is_known_by_its_cookie_until_it_logs_out() {
    for encrypted in [false, true] {
        let auth = auth();
        let cookie = logged_in(&auth, encrypted).await;
        let with = headers(&[("cookie", &format!("a=b; {cookie}; c=d"))]);
        let who = auth.identify(&Method::GET, &with, peer(encrypted)).await;
        assert!(who.unwrap().to_string().starts_with("alice (page session "));
        let gone = auth.log_out(&with, peer(encrypted));
        assert!(gone.to_str().unwrap().contains("Max-Age=0"));
        let who = auth.identify(&Method::GET, &with, peer(encrypted)).await;
        assert_eq!(who, Err(AuthError::NoLogin));
    }
}

#[tokio::test]
async fn a_cookie_alone_changes_nothing() {
    let auth = auth();
    let cookie = logged_in(&auth, false).await;
    let asked = async |method: &Method, more: &[(&'static str, &str)]| {
        let mut all = vec![("cookie", cookie.as_str()), ("host", "plant:8080")];
        all.extend_from_slice(more);
        auth.identify(method, &headers(&all), peer(false)).await
    };
    let page = ("x-bridge-page", "1");
    assert!(asked(&Method::GET, &[]).await.is_ok());
    assert!(matches!(
        asked(&Method::POST, &[]).await,
        Err(AuthError::Foreign(_))
    ));
    assert!(asked(&Method::POST, &[page]).await.is_ok());
    for (name, value, good) in [
        ("origin", "http://plant:8080", true),
        ("origin", "https://plant:8080", true),
        ("origin", "http://plant:8081", false),
        ("origin", "http://evil.example", false),
        ("origin", "null", false),
        ("sec-fetch-site", "same-origin", true),
        ("sec-fetch-site", "none", true),
        ("sec-fetch-site", "same-site", false),
        ("sec-fetch-site", "cross-site", false),
    ] {
        for method in [Method::POST, Method::GET, Method::DELETE] {
            let answer = asked(&method, &[page, (name, value)]).await;
            assert_eq!(answer.is_ok(), good, "{method} {name}: {value}");
        }
    }
}

#[tokio::test]
async fn a_page_session_ends_only_if_its_own_token_is_changed() {
    let auth = auth();
    let cookie = headers(&[("cookie", &logged_in(&auth, false).await)]);
    auth.set_tokens(&[named("alice", AccessRole::Admin, TOKEN)]);
    let who = auth.identify(&Method::GET, &cookie, peer(false)).await;
    assert_eq!(who.unwrap().role, AccessRole::Admin);
    assert!(auth.check(VIEWER, peer(false)).await.is_err());
    auth.set_tokens(&[named("alice", AccessRole::Viewer, TOKEN)]);
    let who = auth.identify(&Method::GET, &cookie, peer(false)).await;
    assert_eq!(who, Err(AuthError::NoLogin));
}

#[tokio::test]
async fn two_bridges_on_one_host_have_cookies_with_different_names_and_each_finds_its_own() {
    let (bridges, mut cookies) = ([auth(), auth()], Vec::new());
    for (auth, host) in bridges.iter().zip(["plant:8080", "[::1]:8081"]) {
        let opened = auth
            .log_in(TOKEN, &headers(&[("host", host)]), peer(false))
            .await;
        let cookie = opened.ok().unwrap().cookie;
        cookies.push(
            cookie
                .to_str()
                .unwrap()
                .split(';')
                .next()
                .unwrap()
                .to_owned(),
        );
    }
    assert!(cookies[0].starts_with("bridge-8080=") && cookies[1].starts_with("bridge-8081="));
    let both = headers(&[("cookie", &cookies.join("; "))]);
    for auth in bridges {
        assert!(
            auth.identify(&Method::GET, &both, peer(false))
                .await
                .is_ok()
        );
    }
}
