//! Passwords work whatever their characters are, and are never shown.

use std::fs;

use bridge_testkit::{ClientOptions, Mosquitto, RawPublish, TestConfig, wait_for};

use crate::fixture::{Bridge, TIMEOUT};

#[tokio::test]
async fn a_password_of_any_characters_works_and_is_never_shown() {
    const PLANT: &str = "s3cret@:/%#?&=+~'\"\\{}plant";
    const CLOUD: &str = "s3cret@:/%#[]!cloud ключ";
    let source = Mosquitto::builder()
        .users([("plant@7", PLANT)])
        .start()
        .await;
    let destination = Mosquitto::builder().users([("cloud", CLOUD)]).start().await;
    let config = TestConfig::between(source.url(), destination.url())
        .plant("username: \"plant@7\"")
        .plant("password: \"${PLANT_PASSWORD}\"")
        .cloud("username: cloud")
        .cloud("password_file: cloud.password");
    let builder = Bridge::builder(&config);
    let password_file = builder
        .installation
        .config_path()
        .with_file_name("cloud.password");
    fs::write(password_file, format!("{CLOUD}\n")).unwrap();
    let builder = builder.process(|it| it.env("PLANT_PASSWORD", PLANT).args(["--log", "trace"]));
    let mut bridge = builder.start().await;

    let client = ClientOptions::new("subscriber").user("cloud", CLOUD);
    let mut subscriber = client.connect(destination.port()).await.unwrap();
    subscriber.subscribe(&[("#", 1)]).await.unwrap();
    let client = ClientOptions::new("publisher").user("plant@7", PLANT);
    let mut publisher = client.connect(source.port()).await.unwrap();
    assert_eq!(
        publisher.publish(RawPublish::new("t", "x")).await.unwrap(),
        0
    );
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "x");

    // Check the whole log, because an error message could contain a password.
    bridge.stop().await;
    let printed = bridge.output();
    assert!(
        printed.contains("127.0.0.1"),
        "nothing is logged:\n{printed}"
    );
    for secret in ["s3cret", &PLANT[6..], &CLOUD[6..]] {
        assert!(!printed.contains(secret), "{secret} is in:\n{printed}");
    }
}

#[tokio::test]
async fn a_wrong_password_is_not_shown_either() {
    let source = Mosquitto::builder()
        .users([("plant", "right")])
        .start()
        .await;
    let destination = Mosquitto::start().await;
    let config = TestConfig::between(source.url(), destination.url())
        .plant("username: plant")
        .plant("password: wr0ng-s3cret");
    let builder =
        Bridge::builder(&config).process(|it| it.ready_path("/livez").args(["--log", "trace"]));
    let bridge = builder.start().await;
    wait_for("the broker turns us away", TIMEOUT, async || {
        let failures = bridge.metrics().await;
        let failures = failures.whole(
            "bridge_session_connect_failures_total",
            &[("session", "plant")],
        );
        (failures? > 1).then_some(())
    })
    .await;
    assert_eq!(bridge.get("/readyz").await.unwrap().status, 503);
    let printed = bridge.output();
    assert!(printed.contains("plant"), "{printed}");
    assert!(!printed.contains("wr0ng"), "{printed}");
}

#[tokio::test]
async fn a_url_with_user_info_is_refused_with_the_remedy_and_not_shown() {
    let config = TestConfig::between(
        "\"mqtt://plant:s3cret%40x@127.0.0.1:1883\"",
        "mqtt://127.0.0.1:1884",
    );
    let printed = Bridge::builder(&config).fails_to_start().await;
    for word in ["sessions.plant.url", "username", "password"] {
        assert!(printed.contains(word), "{word} is not in:\n{printed}");
    }
    assert!(!printed.contains("s3cret"), "{printed}");
}
