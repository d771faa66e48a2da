//! A session reconnects when its password or its certificate is renewed.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Sink, Source};
use bridge_testkit::{
    Behaviour, CertificateAuthority, CutMode, Proxy, RawPacket, RawPublish, TlsFront, wait_until,
};
use bridge_transport::{Brokers, MqttLogin, Password, Secret, SecretForm, SessionKind};
use tempfile::TempDir;
use tokio::time::Instant;

use crate::common::{DEADLINE, config, next, reader, session, subscribed, up, within, writer};
use crate::connectivity::{proving, tls, with_password};
use crate::world::{accepting, behaving};

#[tokio::test(start_paused = true)]
async fn a_session_that_is_not_kept_does_not_wait_for_a_destination_that_is_away() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("password");
    fs::write(&file, "old").unwrap();
    let broker = behaving(Behaviour::new().after_subscribe([RawPublish::new("t", "held").id(1)]));
    let mut settings = with_password(config(broker.port(), "r"), &file);
    settings.kind = SessionKind::Ephemeral;
    let reader = reader(settings, "t");
    subscribed(&reader).await;
    let held = next(&reader).await;
    fs::write(&file, "new").unwrap();
    wait_until("it has unsubscribed", DEADLINE, || {
        let packets = broker.packets();
        packets
            .iter()
            .any(|it| matches!(it, (_, RawPacket::Unsubscribe(_))))
    })
    .await;
    let begun = Instant::now();
    wait_until("it connects anew", DEADLINE, || {
        reader.stats().connects == 2
    })
    .await;
    let missed = begun.elapsed();
    assert!(missed < Duration::from_millis(1_200), "{missed:?}");
    held.acknowledge.settled();
    within("it closes", reader.close()).await;
}

#[tokio::test(start_paused = true)]
async fn a_renewed_certificate_is_shown_when_its_key_has_come_and_not_before() {
    let authority = CertificateAuthority::new();
    let old = authority.client_until("plant-7", 2031, 1, 1);
    let new = authority.client_until("plant-7", 2041, 1, 1);
    let (der_of_old, der_of_new) = (old.der(), new.der());
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let front = TlsFront::builder(authority.server()).clients_of(authority.certificate());
    let front = front.start(proxy.port()).await;
    let brokers = Brokers::one(tls(front.port(), proving(&authority, &old)));
    let writer = Arc::new(writer(session(brokers, "w")));
    up(&writer, 0).await;

    // Only one of the two files is new, and the connection is cut.
    old.replace_certificate_with(&new);
    proxy.cut(CutMode::Reset);
    up(&writer, 1).await;
    // The other file is replaced too.
    old.replace_key_with(&new);
    up(&writer, 2).await;
    let shown: Vec<_> = front
        .handshakes()
        .into_iter()
        .map(|handshake| handshake.client.unwrap())
        .collect();
    assert_eq!(shown, [der_of_old.clone(), der_of_old, der_of_new]);
    assert_eq!(writer.stats().connection_losses, 1, "the one that was cut");
    within("it closes", writer.close()).await;
}

#[tokio::test(start_paused = true)]
async fn a_sas_token_is_replaced_before_its_hour_is_over() {
    let broker = accepting();
    let mut settings = config(broker.port(), "w");
    let key = Password::Text(Secret::new("a2V5".to_owned()));
    let resource = "hub/devices/w".to_owned();
    settings.login = MqttLogin {
        form: SecretForm::SasToken { resource },
        ..MqttLogin::with_password("hub/w", key)
    };
    let writer = Arc::new(writer(settings));
    up(&writer, 0).await;
    for (minutes, connects) in [(50, 1), (9, 2)] {
        tokio::time::sleep(Duration::from_mins(minutes)).await;
        assert_eq!(broker.connects().len(), connects);
    }
    assert_eq!(writer.stats().connection_losses, 0);
    within("it closes", writer.close()).await;
}
