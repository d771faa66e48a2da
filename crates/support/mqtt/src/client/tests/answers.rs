//! Answers to published messages, with every reason code that a broker may send.

use codec::RawAckKind::{PubAck, PubComp, PubRec, PubRel};

use super::*;

const ORDERS: [[u16; 4]; 4] = [[1, 2, 3, 4], [4, 3, 2, 1], [2, 4, 1, 3], [3, 1, 4, 2]];

#[test]
fn i01_a_puback_with_any_code_answers_its_own_message_amid_successes_in_any_order() {
    for code in 0..=u8::MAX {
        for order in ORDERS {
            let mut talk = ClientHarness::new(Protocol::V5);
            talk.publish_all(QoS::AtLeastOnce, 1..=4);
            for id in order {
                let said = if id == 2 { code } else { 0 };
                let answer = answered(talk.hears_ack(PubAck, id, said));
                assert_eq!(answer, (id.into(), said));
            }
            assert_eq!(talk.client.unanswered(), 0);
            assert!(!talk.client.has_output(), "it needs no answer");
        }
    }
}

#[test]
fn i01_a_pubrec_refuses_from_0x80_on_and_every_other_one_goes_on() {
    for code in 0..=u8::MAX {
        for order in ORDERS {
            let mut talk = ClientHarness::new(Protocol::V5);
            talk.publish_all(QoS::ExactlyOnce, 1..=4);
            for id in order {
                let said = if id == 2 { code } else { 0 };
                let event = talk.hears_ack(PubRec, id, said);
                if said >= 0x80 {
                    assert_eq!(answered(event), (id.into(), said));
                    assert_eq!(talk.said(), []);
                } else {
                    assert!(matches!(event, ClientEvent::Nothing), "{event:?}");
                    assert_eq!(talk.said(), [ack(PubRel, id)]);
                }
            }
            for id in order.into_iter().filter(|id| *id != 2 || code < 0x80) {
                assert_eq!(answered(talk.hears_ack(PubComp, id, 0)), (id.into(), 0));
            }
            assert_eq!(talk.client.unanswered(), 0);
        }
    }
}

#[test]
fn a_pubcomp_ends_its_exchange_whatever_it_says() {
    for code in 0..=u8::MAX {
        let mut talk = ClientHarness::new(Protocol::V5);
        talk.publish_all(QoS::ExactlyOnce, 1..=3);
        for id in 1..=3 {
            talk.hears_ack(PubRec, id, 0);
        }
        for (id, said) in [(2, code), (1, 0), (3, 0)] {
            assert_eq!(
                answered(talk.hears_ack(PubComp, id, said)),
                (id.into(), said)
            );
        }
    }
}

#[test]
fn i28_an_unexpected_acknowledgement_is_ignored() {
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.publish_all(QoS::AtLeastOnce, [1]);
    talk.publish_all(QoS::ExactlyOnce, [2, 3]);
    talk.hears_ack(PubRec, 3, 0);
    talk.said();
    let kinds = [PubAck, PubRec, PubComp];
    for (id, right) in [(1, Some(PubAck)), (2, Some(PubRec)), (3, Some(PubComp))]
        .into_iter()
        .chain([0, 4, 99, u16::MAX].map(|id| (id, None)))
    {
        for kind in kinds.into_iter().filter(|kind| Some(*kind) != right) {
            for code in [0, 0x87] {
                let event = talk.hears_ack(kind, id, code);
                assert!(is_unasked(&event), "{kind:?} {id}: {event:?}");
            }
        }
    }
    assert_eq!(talk.said(), []);
    assert_eq!(talk.client.unanswered(), 3, "all still wait");
    assert_eq!(answered(talk.hears_ack(PubAck, 1, 0)), (1, 0));
    assert!(is_unasked(&talk.hears_ack(PubAck, 1, 0)), "one answer each");
}

#[test]
fn on_3_1_1_a_message_of_qos_2_may_be_taken_as_one_of_qos_1() {
    let mut talk = ClientHarness::new(Protocol::V311);
    talk.publish_all(QoS::ExactlyOnce, [1, 2]);
    assert_eq!(answered(talk.hears_ack(PubAck, 1, 0)), (1, 0));
    talk.hears_ack(PubRec, 2, 0);
    assert!(is_unasked(&talk.hears_ack(PubAck, 2, 0)), "it is released");
}

#[test]
fn i02_any_number_of_refusals_leaves_the_window_as_wide_as_it_was() {
    for (qos, kind) in [(QoS::AtLeastOnce, PubAck), (QoS::ExactlyOnce, PubRec)] {
        let mut talk = ClientHarness::new(Protocol::V5);
        for first in (0..400).step_by(4) {
            let said = talk.publish_all(qos, first..first + 4);
            assert!(matches!(talk.publish(qos, 9), PublishResult::NotNow(9)));
            for (number, publish) in (first..).zip(said) {
                let refused = talk.hears_ack(kind, publish.id, 0x87);
                assert_eq!(answered(refused), (number, 0x87));
            }
        }
    }
}

#[test]
fn no_packet_id_is_used_twice_at_the_same_time() {
    let mut talk = ClientHarness::before(Protocol::V5);
    talk.client = Client::new(Protocol::V5, u16::MAX, 4);
    talk.connect(&Connect::new("c"), &codec::RawConnAck::default());
    talk.subscribe(&[], 0).unwrap();
    talk.client.unsubscribe(&["t"], 0, talk.now).unwrap();
    let mut ids: HashSet<_> = talk
        .said()
        .into_iter()
        .map(|packet| match packet {
            codec::RawPacket::Subscribe(subscribe) => subscribe.id,
            codec::RawPacket::Unsubscribe(unsubscribe) => unsubscribe.id,
            other => panic!("{other:?}"),
        })
        .collect();
    // Only two of the 65,535 ids are in use.
    let said = talk.publish_all(QoS::AtLeastOnce, 0..65_533);
    ids.extend(said.iter().map(|publish| publish.id));
    assert_eq!(ids.len(), 65_535);
    assert!(!ids.contains(&0));
    assert!(matches!(
        talk.publish(QoS::AtLeastOnce, 7),
        PublishResult::NotNow(7)
    ));
    assert!(talk.subscribe(&[], 7).is_err());
}

#[test]
fn the_time_for_an_answer_begins_when_the_older_requests_are_answered() {
    let mut talk = ClientHarness::new(Protocol::V5);
    assert_eq!(talk.client.progress.waiting_since(), None);
    for second in 1..=3 {
        talk.now = SECOND * second;
        talk.publish(QoS::ExactlyOnce, second);
    }
    assert_eq!(talk.client.progress.waiting_since(), Some(SECOND));
    talk.now = SECOND * 9;
    talk.hears_ack(PubRec, 1, 0);
    assert_eq!(talk.client.progress.waiting_since(), Some(SECOND * 9));
    talk.now = SECOND * 12;
    talk.hears_ack(PubRec, 2, 0x87);
    talk.hears_ack(PubRec, 3, 0x87);
    assert_eq!(talk.client.progress.waiting_since(), Some(SECOND * 12));
}

#[test]
fn a_message_of_qos_0_is_done_when_its_last_byte_is_written() {
    let mut talk = ClientHarness::new(Protocol::V5);
    // The first message of QoS 0 would have a ping behind it.
    talk.client.ping(talk.now);
    talk.said();
    let begins = talk.written;
    let mut ends = Vec::new();
    for number in 0..5 {
        talk.publish_all(QoS::AtMostOnce, [number]);
        ends.push(talk.written);
    }
    assert_eq!(talk.client.written(begins, talk.now).count(), 0);
    assert_eq!(talk.client.written(ends[0] - 1, talk.now).count(), 0);
    assert_eq!(
        talk.client.written(ends[0], talk.now).collect::<Vec<_>>(),
        [0]
    );
    assert_eq!(
        talk.client
            .written(ends[3] + 1, talk.now)
            .collect::<Vec<_>>(),
        [1, 2, 3]
    );
    assert_eq!(
        talk.client.unanswered(),
        0,
        "it needs no place in the window"
    );
}
