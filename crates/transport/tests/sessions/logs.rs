//! The log has one line for each change of state, and not one for each attempt.

use std::time::Duration;

use bridge_core::{QoS, Sink, Source};
use bridge_testkit::{Behaviour, CutMode, Proxy, RawConnAck, ScriptedBroker, wait_until};
use bridge_transport::{MqttLogin, Password, Secret, Tls, Trust};

use crate::common::{DEADLINE, config, message, publish, subscribed, up, writer};
use crate::lines::Lines;
use crate::world::{accepting, behaving, clock};

#[tokio::test(start_paused = true)]
async fn an_outage_is_logged_once_however_many_attempts_it_takes() {
    let lines = Lines::listen();
    let broker = accepting();
    let mut proxy = Proxy::start(broker.port()).await;
    let writer = writer(config(proxy.port(), "w"));
    up(&writer, 0).await;
    proxy.refuse().await;
    proxy.cut(CutMode::Finish);
    wait_until("many attempts fail", DEADLINE, || {
        writer.stats().connect_failures > 5
    })
    .await;
    proxy.accept().await;
    up(&writer, 1).await;
    writer.close().await;
    assert_eq!(
        lines.names(),
        [
            "session_connected",
            "session_connection_lost",
            "session_connect_failed",
            "session_connected",
            "session_closed"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn an_outage_of_two_brokers_is_one_line_for_each_and_the_log_says_which_one_is_used() {
    let lines = Lines::listen();
    let broker = accepting();
    let mut first = Proxy::start(broker.port()).await;
    let mut second = Proxy::start(broker.port()).await;
    first.refuse().await;
    second.refuse().await;
    let mut settings = config(first.port(), "w");
    settings.brokers.rest = config(second.port(), "w").brokers.iter().cloned().collect();
    let writer = writer(settings);
    wait_until("both are tried again and again", DEADLINE, || {
        writer.stats().connect_failures > 5
    })
    .await;
    second.accept().await;
    up(&writer, 0).await;
    writer.close().await;
    assert_eq!(
        lines.names(),
        [
            "session_connect_failed",
            "session_connect_failed",
            "session_connected",
            "session_closed"
        ]
    );
    let used = format!("mqtt://127.0.0.1:{}", second.port());
    let away = format!("mqtt://127.0.0.1:{}", first.port());
    let text = lines.text();
    let (before, after) = text.rsplit_once(&used).unwrap();
    assert!(before.contains(&away) && !after.contains(&away), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_is_not_verified_is_warned_of_at_each_start() {
    let lines = Lines::listen();
    let mut settings = config(1, "w");
    settings.brokers.first.tls = Some(Tls {
        trust: Trust::InsecureSkipVerify,
        ..Tls::default()
    });
    let writer = writer(settings);
    wait_until("an attempt fails", DEADLINE, || {
        writer.stats().connect_failures > 0
    })
    .await;
    writer.close().await;
    assert_eq!(
        lines.names(),
        ["session_broker_not_verified", "session_connect_failed"]
    );
    assert!(lines.text().contains("tls.insecure_skip_verify"));
}

#[tokio::test(start_paused = true)]
async fn each_new_reason_is_logged_and_no_line_contains_a_password() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().connacks(|connection| RawConnAck {
        code: match connection {
            0..4 => 0x86,
            4..8 => 0x89,
            _ => 0x00,
        },
        ..RawConnAck::default()
    }));
    let mut settings = config(broker.port(), "w");
    let password = Password::Text(Secret::new("correct horse".to_owned()));
    settings.login = MqttLogin::with_password("plant-7", password);
    assert!(!format!("{settings:?}").contains("correct horse"));
    let writer = writer(settings);
    up(&writer, 0).await;
    assert_eq!(
        lines.names(),
        [
            "session_connect_failed",
            "session_connect_failed",
            "session_connected"
        ]
    );
    assert!(lines.text().contains("bad_user_name_or_password"));
    assert!(lines.text().contains("server_busy"));
    assert!(!lines.text().contains("correct horse"));
    let connect = broker.connects().pop().unwrap();
    assert_eq!(connect.username.as_deref(), Some("plant-7"));
    assert_eq!(connect.password.as_deref(), Some(&b"correct horse"[..]));
}

#[tokio::test(start_paused = true)]
async fn i26_the_session_does_not_log_refused_messages() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().reply(|_| bridge_testkit::PublishReply::Code(0x87)));
    let writer = writer(config(broker.port(), "w"));
    for _ in 0..1000 {
        publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    }
    assert_eq!(lines.names(), ["session_connected"]);
}

#[tokio::test(start_paused = true)]
async fn a_refused_subscription_is_logged_once_however_often_it_is_requested() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().suback({
        let asked = std::sync::atomic::AtomicUsize::new(0);
        move |_| match asked.fetch_add(1, std::sync::atomic::Ordering::SeqCst) {
            0..5 => 0x87,
            _ => 1,
        }
    }));
    let short = Duration::from_millis(10);
    let tuning = bridge_transport::ReaderTuning {
        resubscribe: bridge_core::Backoff::try_new(short, short).unwrap(),
        ..bridge_transport::ReaderTuning::default()
    };
    let reader = bridge_transport::MqttReader::start_tuned(
        config(broker.port(), "r"),
        vec![crate::common::subscription("t", QoS::AtLeastOnce)],
        clock(),
        tuning,
    );
    subscribed(&reader).await;
    reader.close().await;
    assert_eq!(
        lines.names(),
        [
            "session_connected",
            "subscription_refused",
            "subscription_granted",
            "session_closed"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn the_limits_of_the_protocol_are_logged_once_at_start() {
    let lines = Lines::listen();
    let broker = accepting();
    let mut settings = config(broker.port(), "a-client-id-of-24-bytes-");
    settings.protocol = bridge_transport::Protocol::V311;
    let writer = writer(settings.clone());
    up(&writer, 0).await;
    broker.close_all();
    up(&writer, 1).await;
    let said = |name: &str| lines.names().iter().filter(|n| *n == name).count();
    assert_eq!((said("protocol_without"), said("client_id_long")), (1, 1));
    assert!(
        lines
            .text()
            .contains("refusals,message_expiry,properties,takeover")
    );

    let reader = crate::common::reader(settings, "t");
    subscribed(&reader).await;
    assert_eq!(said("protocol_without"), 2, "what reading loses is another");
    assert!(lines.text().contains("retain_as_published"));
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_closes_before_it_answers_and_one_that_refuses_are_told_with_a_remedy() {
    let lines = Lines::listen();
    let closing = ScriptedBroker::in_memory(|connection| async move { connection.close() });
    let refusing = Behaviour::new().connacks(|_| RawConnAck {
        code: 0x87,
        ..RawConnAck::default()
    });
    let refusing = behaving(refusing);
    for port in [closing.port(), refusing.port()] {
        let writer = writer(config(port, "w"));
        wait_until("an attempt fails", DEADLINE, || {
            writer.stats().connect_failures > 0
        })
        .await;
        writer.close().await;
    }
    let text = lines.text();
    assert!(
        text.contains("before the broker had answered; is this a port for TLS"),
        "{text}"
    );
    assert!(
        text.contains("not_authorized; is the login right"),
        "{text}"
    );
    assert!(!text.contains("Mqtt state"), "{text}");
}
