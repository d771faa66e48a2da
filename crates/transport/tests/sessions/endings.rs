//! A broker ends the connection, idle or under load: because of a takeover, for another reason, or
//! without a reason.

use bridge_core::{Answer, QoS, ReasonCode, Unanswered};
use bridge_testkit::{
    Behaviour, ClientOptions, ProtocolLevel, PublishReply, RawAck, RawAckKind, RawPacket,
    ScriptedBroker, wait_until,
};
use futures_util::future::join_all;

use crate::common::{DEADLINE, admit, code, config, message, publish, up, within, writer};
use crate::world::{behaving, send_all};

const MAY_HAVE_BEEN_SENT: Answer = Answer::Unanswered(Unanswered::MayHaveBeenSent);

#[tokio::test(start_paused = true)]
async fn an_idle_connection_that_is_taken_over_is_counted_and_made_anew() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        if connection.number() == 0 {
            connection.disconnect(0x8E).await;
        } else {
            connection.behave(&Behaviour::new()).await;
        }
    });
    let writer = writer(config(broker.port(), "w"));
    up(&writer, 1).await;
    let stats = writer.stats();
    assert_eq!((stats.takeovers, stats.connection_losses), (1, 1));
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
}

#[tokio::test(start_paused = true)]
async fn a_takeover_in_the_middle_of_a_burst_is_seen_though_our_writes_fail() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        if connection.number() == 0 {
            connection.expect_publish().await;
            connection.disconnect(0x8E).await;
            // The broker closes the socket with unread bytes, so the client's writes fail.
        } else {
            connection.behave(&Behaviour::new()).await;
        }
    });
    let writer = writer(config(broker.port(), "w"));
    up(&writer, 0).await;
    let small = message("t", "first", QoS::AtLeastOnce);
    let burst = vec![small, message("t", vec![7; 4 << 20], QoS::AtLeastOnce)];
    for answer in within("all are told", send_all(&writer, burst)).await {
        assert!(matches!(answer, Answer::Unanswered(_)));
    }
    up(&writer, 1).await;
    let stats = writer.stats();
    assert_eq!((stats.connection_losses, stats.takeovers), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_disconnect_with_an_unknown_code_is_an_end_like_any_other() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        if connection.number() == 0 {
            connection.disconnect(0xE5).await;
        } else {
            connection.behave(&Behaviour::new()).await;
        }
    });
    let writer = writer(config(broker.port(), "w"));
    up(&writer, 1).await;
    assert_eq!(writer.stats().takeovers, 0);
    assert_eq!(writer.stats().connection_losses, 1);
}

#[tokio::test(start_paused = true)]
async fn an_answer_in_one_segment_with_a_disconnect_counts() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let first = connection.expect_publish().await;
        connection.expect_publish().await;
        let mut bytes = RawPacket::Ack(RawAck::new(RawAckKind::PubAck, first.id, 0x87)).encode();
        bytes.extend([0xE0, 1, 0x8E]);
        connection.send(&bytes).await;
    });
    let writer = writer(config(broker.port(), "w"));
    let refused = admit(&writer, message("t", "1", QoS::AtLeastOnce)).await;
    let unanswered = admit(&writer, message("t", "2", QoS::AtLeastOnce)).await;
    assert_eq!(
        code(&within("first", refused).await),
        ReasonCode::NOT_AUTHORIZED
    );
    assert_eq!(
        within("second", unanswered).await,
        Answer::Unanswered(Unanswered::Interrupted)
    );
    assert_eq!(writer.stats().takeovers, 1);
}

/// MQTT 3.1.1 cannot report a takeover: the connection just ends, again and again for as long as
/// both clients reconnect.
#[tokio::test(start_paused = true)]
async fn a_takeover_on_mqtt_3_1_1_is_a_lost_connection_and_every_message_on_it_is_told() {
    let behaviour = Behaviour::new().takeover().reply(|_| PublishReply::Silence);
    let broker = behaving(behaviour);
    let mut settings = config(broker.port(), "w");
    settings.protocol = bridge_transport::Protocol::V311;
    let writer = writer(settings);
    let mut answers = Vec::new();
    for n in 0..20_u8 {
        answers.push(admit(&writer, message("t", vec![n], QoS::AtLeastOnce)).await);
    }
    wait_until("all arrive", DEADLINE, || broker.publish_count() == 20).await;
    let mut other = ClientOptions::new("w")
        .protocol(ProtocolLevel::V311)
        .connect(broker.port())
        .await
        .unwrap();
    let answers = within("all are told", join_all(answers)).await;
    assert_eq!(answers, vec![MAY_HAVE_BEEN_SENT; 20]);
    // Our client reconnects, and the broker disconnects the other one.
    other.until_closed(DEADLINE).await.unwrap();
    up(&writer, 1).await;
    let stats = writer.stats();
    assert_eq!((stats.connection_losses, stats.takeovers), (1, 0));
}
