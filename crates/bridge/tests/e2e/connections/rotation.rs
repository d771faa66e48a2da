//! A password or a certificate changes at the bridge and at its broker, in either order.

use std::fs;

use bridge_testkit::{
    CertificateAuthority, ClientOptions, Mosquitto, RawClient, RawPublish, TestConfig, wait_for,
};

use crate::fixture::{Bridge, TIMEOUT, publish};

pub(super) async fn until_condition(bridge: &Bridge, is_shown: bool) {
    wait_for(
        &format!("the condition is {is_shown}"),
        TIMEOUT,
        async || {
            let conditions = bridge.admin().get("/conditions").await.to_string();
            (conditions.contains("credentials_not_renewed") == is_shown).then_some(())
        },
    )
    .await;
}

/// 100 messages arrive in their order.
pub(super) async fn cross(source: &Mosquitto, subscriber: &mut RawClient) {
    let message = |number: u32| RawPublish::new("t", number.to_string());
    publish(source.port(), (0..100).map(message)).await;
    for number in 0..100 {
        let arrived = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!(arrived.text(), number.to_string());
    }
}

#[tokio::test]
async fn a_password_that_arrives_before_the_broker_knows_it_cuts_nothing_off() {
    let users = |password| [("bridge", password), ("test", "test")];
    let source = Mosquitto::start().await;
    let mut destination = Mosquitto::builder().users(users("first")).start().await;
    let config = TestConfig::between(source.url(), destination.url());
    let config = config
        .cloud("username: bridge")
        .cloud("password_file: password");
    let builder = Bridge::builder(&config).with_admin();
    let file = builder
        .installation
        .config_path()
        .with_file_name("password");
    fs::write(&file, "first").unwrap();
    let bridge = builder.start().await;
    let mut crossed = 0;
    let mut cross_to = async |destination: &Mosquitto| {
        let client = ClientOptions::new("subscriber").user("test", "test");
        let mut subscriber = client.connect(destination.port()).await.unwrap();
        subscriber.subscribe(&[("#", 1)]).await.unwrap();
        cross(&source, &mut subscriber).await;
        crossed += 100;
        bridge.drained(crossed).await;
    };
    cross_to(&destination).await;

    fs::write(&file, "second").unwrap();
    until_condition(&bridge, true).await;
    cross_to(&destination).await;
    destination.restart().await;
    cross_to(&destination).await;
    destination.set_users(&users("second")).await;
    until_condition(&bridge, false).await;
    cross_to(&destination).await;

    destination.set_users(&users("third")).await;
    fs::write(&file, "third").unwrap();
    cross_to(&destination).await;
    until_condition(&bridge, false).await;
}

#[tokio::test]
async fn a_refused_certificate_falls_back_and_a_replaced_authority_does_not() {
    let (authority, other) = (CertificateAuthority::new(), CertificateAuthority::new());
    let destination = Mosquitto::builder().mutual_tls(&authority.server(), authority.certificate());
    let (source, mut destination) = (Mosquitto::start().await, destination.start().await);
    let (own, folder) = (authority.client("bridge"), tempfile::tempdir().unwrap());
    let trusted = folder.path().join("ca.pem");
    fs::copy(authority.certificate(), &trusted).unwrap();
    let [ca, certificate, key] = [&trusted, &own.certificate, &own.key].map(|it| it.display());
    let tls = format!("tls: {{ ca_file: {ca}, certificate_file: {certificate}, key_file: {key} }}");
    let url = format!("mqtts://localhost:{}", destination.mutual_tls_port());
    let config = TestConfig::between(source.url(), url).cloud(tls);
    let bridge = Bridge::builder(&config).with_admin().start().await;
    bridge.until_live("all/out", 1).await;

    let stranger = other.client("bridge");
    own.replace_certificate_with(&stranger);
    own.replace_key_with(&stranger);
    until_condition(&bridge, true).await;
    destination.restart().await;
    cross(
        &source,
        &mut crate::fixture::subscriber(destination.port()).await,
    )
    .await;

    fs::copy(other.certificate(), &trusted).unwrap();
    bridge.until_status("unknown authority").await;
    publish(source.port(), [RawPublish::new("t", "waits")]).await;
    bridge.queued(1).await;
}
