//! The end of a connection, and what the callers are told.

use codec::RawAckKind::{PubRec, PubRel};

use super::*;

fn unanswered<const N: usize>(claims: [(u32, bool); N]) -> Vec<UnansweredClaim<u32>> {
    let claims = claims.into_iter();
    claims
        .map(|(claim, begun)| UnansweredClaim {
            claim,
            partly_written: begun,
        })
        .collect()
}

#[test]
fn a_message_is_begun_when_its_first_byte_is_written_and_all_come_back_in_order() {
    let qos = [
        QoS::AtLeastOnce,
        QoS::AtMostOnce,
        QoS::ExactlyOnce,
        QoS::AtMostOnce,
    ];
    let mut talk = ClientHarness::new(Protocol::V5);
    let first = talk.written;
    let ends = qos.map(|qos| {
        talk.publish(qos, 1);
        talk.said();
        talk.written
    });
    for written in first..=ends[3] {
        let mut talk = ClientHarness::new(Protocol::V5);
        for (number, qos) in (0..).zip(qos) {
            talk.publish(qos, number);
        }
        let begins = [first, ends[0], ends[1], ends[2]];
        let done: Vec<_> = talk.client.written(written, talk.now).collect();
        let expected: Vec<_> = (0..4)
            .zip(begins)
            .filter(|(number, _)| !done.contains(number))
            .map(|(claim, begins)| UnansweredClaim {
                claim,
                partly_written: written > begins,
            })
            .collect();
        assert_eq!(talk.client.disconnected(written), expected, "{written}");
    }
}

#[test]
fn order_is_kept_where_packet_ids_begin_anew() {
    let mut talk = ClientHarness::new(Protocol::V5);
    // All ids except the last four have been used.
    for id in 1..=1_020 {
        talk.publish_all(QoS::AtLeastOnce, [0]);
        talk.hears_ack(codec::RawAckKind::PubAck, id, 0);
    }
    talk.publish_all(QoS::AtLeastOnce, 1..=4);
    for id in 1_021..=1_022 {
        talk.hears_ack(codec::RawAckKind::PubAck, id, 0);
    }
    let said = talk.publish_all(QoS::AtLeastOnce, 5..=6);
    assert_eq!([said[0].id, said[1].id], [1, 2]);
    let all = unanswered([(3, true), (4, true), (5, true), (6, true)]);
    assert_eq!(talk.client.disconnected(talk.written), all);
    assert_eq!(talk.client.disconnected(talk.written), [], "once");
}

#[test]
fn nothing_is_sent_after_a_disconnect() {
    for protocol in [Protocol::V5, Protocol::V311] {
        let mut talk = ClientHarness::new(protocol);
        talk.publish_all(QoS::ExactlyOnce, [1]);
        let arrived = talk.hears(&codec::RawPacket::Publish(
            codec::RawPublish::new("t", "x").id(7),
        ));
        let ClientEvent::Message(_, Some(ticket)) = arrived else {
            panic!("{arrived:?}");
        };
        talk.client.disconnect(ReasonCode::SUCCESS, talk.now);
        let goodbye = codec::RawPacket::Disconnect(codec::RawDisconnect::default());
        assert_eq!(talk.said(), [goodbye]);
        talk.client.settle(ticket, AckDecision::Settled, talk.now);
        talk.hears_ack(PubRec, 1, 0);
        talk.hears_ack(PubRel, 9, 0);
        talk.client.disconnect(ReasonCode::SUCCESS, talk.now);
        assert!(matches!(
            talk.publish(QoS::AtMostOnce, 2),
            PublishResult::NotNow(2)
        ));
        // If the broker does not close the connection, the client still treats it as dead.
        let late = talk.now + SECOND * 60;
        assert!(matches!(
            talk.client.check_deadlines(late, true),
            KeepAliveStatus::Alive(_)
        ));
        assert!(matches!(
            talk.client.check_deadlines(late + SECOND * 60, true),
            KeepAliveStatus::Dead(_)
        ));
        assert_eq!(talk.said(), []);
    }
}

#[test]
fn the_disconnect_reason_is_sent_only_on_mqtt_5() {
    let code = ProtocolViolation::Overlong.code();
    let why = codec::RawDisconnect {
        code: 0x81,
        properties: Vec::new(),
    };
    for (protocol, said) in [
        (Protocol::V5, vec![codec::RawPacket::Disconnect(why)]),
        (Protocol::V311, Vec::new()),
    ] {
        let mut talk = ClientHarness::new(protocol);
        talk.client.disconnect(code, talk.now);
        assert_eq!(talk.said(), said);
    }
}

#[test]
fn a_connack_that_comes_after_the_disconnect_does_not_open_the_connection_again() {
    let mut talk = ClientHarness::before(Protocol::V5);
    talk.client.connect(&Connect::new("c"), true, talk.now);
    talk.client.disconnect(ReasonCode::SUCCESS, talk.now);
    let connack = codec::RawPacket::ConnAck(codec::RawConnAck::default());
    assert!(matches!(talk.hears(&connack), ClientEvent::Nothing));
    assert!(matches!(
        talk.publish(QoS::AtMostOnce, 1),
        PublishResult::NotNow(1)
    ));
}

#[test]
fn unwritten_packets_are_not_sent_on_the_next_connection() {
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.publish(QoS::AtLeastOnce, 1);
    talk.subscribe(&[], 2).unwrap();
    let lost = talk.resume();
    assert_eq!(lost, unanswered([(1, false)]));
    assert_eq!(talk.said(), []);
    let answer = codec::RawSubAck {
        id: u16::MAX,
        ..codec::RawSubAck::default()
    };
    assert!(is_unasked(&talk.hears(&codec::RawPacket::SubAck(answer))));
}

#[test]
fn the_broker_says_why_it_ends_the_connection() {
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.publish_all(QoS::AtLeastOnce, [1]);
    // The DISCONNECT arrives together with an answer, as it often does under load.
    let mut events = talk.hears_bytes(&[0x40, 2, 0, 1, 0xE0, 1, 0x8E]);
    let Some(ClientEvent::Disconnected(disconnect)) = events.pop() else {
        panic!("{events:?}");
    };
    assert_eq!(disconnect.code, ReasonCode::SESSION_TAKEN_OVER);
    assert_eq!(answered(events.remove(0)), (1, 0));
}
