//! QoS 2 messages that were in flight when their connection ended.

use codec::RawAckKind::{PubComp, PubRec, PubRel};

use super::*;

const QOS_2: QoS = QoS::ExactlyOnce;

/// Four messages were published, and the broker has acknowledged the first two with PUBREC. Then
/// the connection was lost.
fn half_released(protocol: Protocol) -> ClientHarness {
    let mut talk = ClientHarness::new(protocol);
    talk.publish_all(QOS_2, 1..=4);
    for id in 1..=2 {
        talk.hears_ack(PubRec, id, 0);
    }
    assert_eq!(talk.said(), [ack(PubRel, 1), ack(PubRel, 2)]);
    assert!(talk.client.has_session_state());
    let unanswered = talk.resume();
    assert_eq!(unanswered.len(), 4);
    assert_eq!(talk.said(), [ack(PubRel, 1), ack(PubRel, 2)], "once more");
    talk
}

#[test]
fn a_message_that_was_released_is_not_sent_again_but_answered_by_the_old_exchange() {
    for protocol in [Protocol::V5, Protocol::V311] {
        let mut talk = half_released(protocol);
        // The answer to the first message arrives before it is published again, the answer to the
        // second one after.
        assert!(matches!(
            talk.hears_ack(PubComp, 1, 0),
            ClientEvent::Nothing
        ));
        match talk.publish(QOS_2, 1) {
            PublishResult::Finished(1, ack) => assert_eq!(ack.code, ReasonCode::SUCCESS),
            other => panic!("{other:?}"),
        }
        assert!(matches!(talk.publish(QOS_2, 2), PublishResult::Sent));
        assert_eq!(talk.said(), []);
        assert_eq!(talk.client.unanswered(), 1);
        assert_eq!(answered(talk.hears_ack(PubComp, 2, 0)), (2, 0));
        assert!(!talk.client.has_session_state());
    }
}

#[test]
fn a_message_without_a_pubrec_is_sent_again_under_its_packet_id() {
    let mut talk = half_released(Protocol::V5);
    let said = talk.publish_all(QOS_2, 3..=5);
    let sent: Vec<_> = said
        .iter()
        .map(|publish| (publish.id, publish.dup))
        .collect();
    assert_eq!(
        sent,
        [(3, true), (4, true), (5, false)],
        "and the broker knows whether it has it"
    );
    assert_eq!(said[0].text(), "3");
    talk.hears_ack(PubRec, 3, 0);
    assert_eq!(talk.said(), [ack(PubRel, 3)]);
    assert_eq!(answered(talk.hears_ack(PubComp, 3, 0)), (3, 0));
    assert_eq!(answered(talk.hears_ack(PubRec, 4, 0x97)), (4, 0x97));
}

#[test]
fn an_answer_to_a_message_that_was_not_sent_on_this_connection_is_passed_over() {
    let mut talk = half_released(Protocol::V5);
    assert!(is_unasked(&talk.hears_ack(PubRec, 3, 0)));
    assert_eq!(talk.said(), []);
}

#[test]
fn messages_are_released_in_the_order_in_which_they_were_published() {
    let mut talk = ClientHarness::new(Protocol::V5);
    for id in 1..=1_022 {
        talk.publish_all(QOS_2, [0]);
        talk.hears_ack(PubRec, id, 0x87);
    }
    // The last two messages reuse the ids 1 and 2.
    talk.publish_all(QOS_2, 1..=4);
    let order = [1_023, 1_024, 1, 2];
    for id in order {
        talk.hears_ack(PubRec, id, 0);
    }
    talk.resume();
    assert_eq!(talk.said(), order.map(|id| ack(PubRel, id)));
}

#[test]
fn a_resumed_message_gets_its_window_slot_timeout_and_order_when_it_is_published_again() {
    let mut talk = half_released(Protocol::V5);
    talk.now = SECOND * 50;
    assert_eq!(talk.client.progress.waiting_since(), None, "nobody waits");
    // Message 7 is a new one, published between the two repeated ones.
    talk.publish_all(QOS_2, [2]);
    talk.publish_all(QoS::AtLeastOnce, [7]);
    talk.publish_all(QOS_2, [1]);
    assert_eq!(talk.client.progress.waiting_since(), Some(SECOND * 50));
    assert_eq!(talk.client.unanswered(), 3);
    let lost = talk.client.disconnected(talk.written);
    let lost: Vec<_> = lost
        .iter()
        .map(|lost| (lost.claim, lost.partly_written))
        .collect();
    assert_eq!(lost, [(2, true), (7, true), (1, true)]);
}

#[test]
fn two_equal_messages_are_two_messages() {
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.publish_all(QOS_2, [7, 7]);
    for id in 1..=2 {
        talk.hears_ack(PubRec, id, 0);
    }
    talk.resume();
    talk.said();
    for _ in 0..2 {
        talk.publish_all(QOS_2, [7]);
        assert_eq!(talk.said(), []);
    }
    let said = talk.publish_all(QOS_2, [7]);
    assert_eq!((said.len(), said[0].dup), (1, false));
}

#[test]
fn a_message_that_differs_in_anything_but_its_expiry_is_another_one() {
    type Change = fn(&mut Message);
    let differences: [Change; 10] = [
        |message| message.topic = Topic::parse("other").unwrap(),
        |message| message.payload = "other".into(),
        |message| message.retain = true,
        |message| message.properties.payload_format = Some(PayloadFormat::Utf8),
        |message| message.properties.content_type = Some(String::new()),
        |message| message.properties.response_topic = Some("r".to_owned()),
        |message| message.properties.correlation_data = Some("c".into()),
        |message| {
            message.properties.user_properties = vec![("a".to_owned(), "b".to_owned())].into();
        },
        |message| message.properties.message_expiry = Some(9),
        |_| {},
    ];
    for (number, change) in differences.into_iter().enumerate() {
        let mut talk = ClientHarness::new(Protocol::V5);
        talk.publish_all(QOS_2, [1]);
        talk.hears_ack(PubRec, 1, 0);
        talk.resume();
        talk.said();
        let mut message = message(QOS_2, 1);
        change(&mut message);
        talk.client.publish(&message, 1, talk.now);
        assert_eq!(talk.said().len(), usize::from(number < 8), "{number}");
    }
}

#[test]
fn an_equal_message_much_later_is_another_one() {
    let mut talk = half_released(Protocol::V5);
    talk.hears_ack(PubComp, 1, 0);
    talk.now += REPUBLISH_WITHIN + SECOND;
    for number in 1..=3 {
        talk.publish(QOS_2, number);
    }
    let (mut released, said) = released_and_published(&mut talk);
    released.sort_unstable();
    assert_eq!(released, [3, 4], "the broker would keep them for ever");
    assert_eq!(said.len(), 3);
    assert!(said.iter().all(|publish| !publish.dup));
    // The broker may still know these packet ids.
    assert!(said.iter().all(|publish| ![2, 3, 4].contains(&publish.id)));
}

/// The ids of the PUBREL packets that the client has sent, and the messages behind them.
fn released_and_published(talk: &mut ClientHarness) -> (Vec<u16>, Vec<codec::RawPublish>) {
    let (mut released, mut published) = (Vec::new(), Vec::new());
    for packet in talk.said() {
        match packet {
            codec::RawPacket::Ack(ack) if ack.kind == PubRel && published.is_empty() => {
                released.push(ack.id);
            }
            codec::RawPacket::Publish(publish) => published.push(publish),
            codec::RawPacket::PingReq => {}
            other => panic!("{other:?}"),
        }
    }
    (released, published)
}

/// A new process that has resumed the session of an earlier one.
fn restarted(protocol: Protocol) -> ClientHarness {
    let mut talk = ClientHarness::before(protocol);
    let again = Connect {
        clean_start: false,
        ..Connect::new("c")
    };
    talk.client.connect(&again, false, talk.now);
    talk.said();
    talk.hears(&codec::RawPacket::ConnAck(codec::RawConnAck::with_session(
        true,
    )));
    talk
}

#[test]
fn the_ids_of_an_earlier_process_are_released_once_before_the_first_qos_2_message() {
    let mut talk = restarted(Protocol::V5);
    assert_eq!(
        talk.publish_all(QoS::AtLeastOnce, [1]).len(),
        1,
        "QoS 1 needs no PUBREL"
    );
    talk.publish(QOS_2, 2);
    let (released, said) = released_and_published(&mut talk);
    assert_eq!(released, (1..=1_024).collect::<Vec<_>>());
    for id in released {
        assert!(
            matches!(talk.hears_ack(PubComp, id, 0x92), ClientEvent::Nothing),
            "{id}"
        );
    }
    assert_eq!(
        talk.client.unanswered(),
        2,
        "these are no answers to the messages"
    );
    talk.resume();
    assert_eq!(talk.publish_all(QOS_2, [2])[0].id, said[0].id);
}

#[test]
fn the_ids_are_released_again_until_the_broker_has_answered_or_has_shown_to_lack_qos_2() {
    for (protocol, attempts) in [(Protocol::V5, 10), (Protocol::V311, 3)] {
        let mut talk = restarted(protocol);
        for attempt in 0..10 {
            talk.publish(QOS_2, attempt);
            let (released, _) = released_and_published(&mut talk);
            assert_eq!(
                !released.is_empty(),
                attempt < attempts,
                "{protocol}, {attempt}"
            );
            talk.resume();
        }
    }
}

#[test]
fn a_session_may_have_begun_anew_though_the_connack_was_lost() {
    let mut talk = half_released(Protocol::V5);
    talk.client.disconnected(talk.written);
    talk.client.connect(&Connect::new("c"), true, talk.now);
    assert!(!talk.client.has_session_state());
    talk.said();
    // The present session is the one that began with the lost CONNACK.
    talk.resume();
    assert_eq!(talk.said(), []);
    let said = talk.publish_all(QOS_2, 1..=4);
    assert!(said.len() == 4 && said.iter().all(|publish| !publish.dup));
}

#[test]
fn a_session_that_begins_anew_has_nothing_to_finish() {
    type Begin = fn(&mut ClientHarness);
    let begins: [(&str, Begin); 3] = [
        ("the broker has lost it", |talk| {
            let again = Connect {
                clean_start: false,
                ..Connect::new("c")
            };
            talk.connect(&again, &codec::RawConnAck::with_session(false));
        }),
        ("we want it so", |talk| {
            talk.connect(&Connect::new("c"), &codec::RawConnAck::default());
        }),
        ("someone else may have used it", |talk| {
            talk.client.reset_session();
            assert!(!talk.client.has_session_state());
            let again = Connect {
                clean_start: false,
                ..Connect::new("c")
            };
            talk.connect(&again, &codec::RawConnAck::with_session(true));
        }),
    ];
    for (why, begin) in begins {
        let mut talk = half_released(Protocol::V5);
        talk.client.disconnected(talk.written);
        begin(&mut talk);
        assert_eq!(talk.said(), [], "{why}");
        assert!(!talk.client.has_session_state(), "{why}");
        let said = talk.publish_all(QOS_2, 1..=4);
        let sent: Vec<_> = said
            .iter()
            .map(|publish| (publish.id, publish.dup))
            .collect();
        assert_eq!(
            sent,
            [(1, false), (2, false), (3, false), (4, false)],
            "{why}"
        );
    }
}

#[test]
fn the_answer_to_a_repeated_pubrel_confirms_no_later_message() {
    let mut talk = half_released(Protocol::V5);
    talk.publish_all(QoS::AtMostOnce, [7]);
    talk.publish_all(QOS_2, [1]);
    talk.hears_ack(PubComp, 1, 0);
    assert_eq!(talk.client.progress.unconfirmed_qos0(), 1);
    assert_eq!(talk.client.progress.waiting_since(), None);
}

/// Publishes a retained message, and returns the ids that are released before it.
fn released_before_value(talk: &mut ClientHarness, qos: QoS, number: u32) -> Vec<u16> {
    let mut value = message(qos, number);
    value.retain = true;
    talk.client.publish(&value, number, talk.now);
    released_and_published(talk).0
}

#[test]
fn an_abandoned_retained_message_is_released_before_a_newer_one_of_any_qos() {
    for qos in [QoS::AtMostOnce, QoS::AtLeastOnce, QOS_2] {
        let mut talk = ClientHarness::new(Protocol::V5);
        for number in 1..=2 {
            released_before_value(&mut talk, QOS_2, number);
        }
        talk.resume();
        assert_eq!(released_before_value(&mut talk, qos, 3), [1, 2], "{qos}");
        talk.now += REPUBLISH_WITHIN + SECOND;
        assert_eq!(released_before_value(&mut talk, qos, 4), [0; 0], "{qos}");
    }
}

#[test]
fn a_repeated_retained_message_releases_only_older_ones() {
    let mut talk = ClientHarness::new(Protocol::V5);
    for number in 1..=3 {
        released_before_value(&mut talk, QOS_2, number);
    }
    for _ in 0..2 {
        talk.resume();
        assert_eq!(released_before_value(&mut talk, QOS_2, 1), [0; 0]);
    }
    assert_eq!(released_before_value(&mut talk, QOS_2, 3), [2]);
}

#[test]
fn a_retained_message_releases_unknown_ids_once_and_only_on_mqtt_5() {
    for (protocol, first) in [(Protocol::V5, 1_024), (Protocol::V311, 0)] {
        let mut talk = restarted(protocol);
        for expected in [first, 0] {
            talk.client.prepare_retained(talk.now);
            assert_eq!(talk.said().len(), expected, "{protocol}");
            talk.resume();
        }
    }
}
