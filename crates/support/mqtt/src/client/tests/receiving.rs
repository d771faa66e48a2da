//! Received messages, and their acknowledgements.

use codec::RawAckKind::{PubAck, PubComp, PubRec, PubRel};

use super::*;

fn publish(qos: u8, id: u16) -> codec::RawPublish {
    codec::RawPublish::new("t", id.to_string()).qos(qos).id(id)
}

fn again(mut publish: codec::RawPublish) -> codec::RawPublish {
    publish.dup = true;
    publish
}

impl ClientHarness {
    fn receives(&mut self, publish: codec::RawPublish) -> ClientEvent<u32> {
        self.hears(&codec::RawPacket::Publish(publish))
    }

    /// Receives a message that must be handed out, and returns its ticket.
    fn matches(&mut self, publish: codec::RawPublish) -> AckTicket {
        match self.receives(publish) {
            ClientEvent::Message(_, Some(ticket)) => ticket,
            other => panic!("{other:?}"),
        }
    }

    fn settles(&mut self, ticket: AckTicket) -> AckScope {
        self.client.settle(ticket, AckDecision::Settled, self.now)
    }
}

#[test]
fn acknowledgements_leave_in_order_of_arrival_however_messages_settle() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let tickets = [(1, 5), (2, 6), (1, 7), (2, 8)].map(|(qos, id)| talk.matches(publish(qos, id)));
    for number in [3, 1, 2] {
        assert_eq!(talk.settles(tickets[number]), AckScope::CurrentConnection);
        assert_eq!(talk.said(), [], "the first message is not settled yet");
    }
    talk.settles(tickets[0]);
    let expected = [(PubAck, 5), (PubRec, 6), (PubAck, 7), (PubRec, 8)];
    assert_eq!(talk.said(), expected.map(|(kind, id)| ack(kind, id)));
}

#[test]
fn a_message_that_was_left_is_passed_over_and_comes_again() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let [one, two] = [1, 2].map(|id| talk.matches(publish(1, id)));
    talk.settles(two);
    talk.client.settle(one, AckDecision::Left, talk.now);
    assert_eq!(talk.said(), [ack(PubAck, 2)]);
    assert!(talk.client.is_fully_acknowledged());
    talk.client.disconnected(talk.written);
    let again = Connect {
        clean_start: false,
        ..Connect::new("c")
    };
    let params = talk.connect(&again, &codec::RawConnAck::with_session(true));
    assert!(params.repeats_all);
    let mut again = publish(1, 1);
    again.dup = true;
    talk.matches(again);
}

#[test]
fn a_qos_0_message_is_not_acknowledged() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let event = talk.receives(publish(0, 0));
    assert!(matches!(event, ClientEvent::Message(_, None)), "{event:?}");
    assert!(talk.client.is_fully_acknowledged());
}

#[test]
fn i28_a_discarded_message_is_acknowledged_in_order() {
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.decoder = Decoder::new(Protocol::V5, None, 100);
    talk.hears_bytes(&[0x20, 3, 0, 0, 0]);
    let no_topic = codec::RawPublish {
        topic: "a/#".to_owned(),
        ..publish(1, 2)
    };
    let no_text = publish(2, 3).with(RawProperty::ContentType("\0".to_owned()));
    let large = codec::RawPublish {
        payload: vec![7; 200].into(),
        ..publish(1, 4)
    };
    let first = talk.matches(publish(1, 1));
    for unusable in [no_topic, no_text, large] {
        let ClientEvent::Message(publish, Some(ticket)) = talk.receives(unusable) else {
            panic!("it needs an acknowledgement");
        };
        match publish.content {
            Ok(message) => assert!(message.topic.as_str().starts_with(Topic::INVALID_PREFIX)),
            Err(UnusableMessage::TooLarge { .. }) => assert_eq!(publish.packet_id, 4),
        }
        talk.settles(ticket);
        assert_eq!(talk.said(), []);
    }
    talk.settles(first);
    let expected = [(PubAck, 1), (PubAck, 2), (PubRec, 3), (PubAck, 4)];
    assert_eq!(talk.said(), expected.map(|(kind, id)| ack(kind, id)));
}

#[test]
fn a_qos_2_message_stays_open_until_its_pubrel() {
    for protocol in [Protocol::V5, Protocol::V311] {
        let mut talk = ClientHarness::new(protocol);
        let ticket = talk.matches(publish(2, 7));
        talk.settles(ticket);
        assert_eq!(talk.said(), [ack(PubRec, 7)]);
        assert!(!talk.client.is_fully_acknowledged());
        assert!(matches!(
            talk.hears_ack(PubRel, 7, 0),
            ClientEvent::Released
        ));
        assert_eq!(talk.said(), [ack(PubComp, 7)]);
        assert!(talk.client.is_fully_acknowledged());
    }
}

#[test]
fn a_pubrel_for_an_unknown_id_is_answered() {
    for (protocol, code) in [(Protocol::V5, 0x92), (Protocol::V311, 0)] {
        let mut talk = ClientHarness::new(protocol);
        assert!(matches!(
            talk.hears_ack(PubRel, 7, 0),
            ClientEvent::Released
        ));
        let answer = codec::RawAck::new(PubComp, 7, code);
        assert_eq!(talk.said(), [codec::RawPacket::Ack(answer)]);
    }
}

#[test]
fn a_message_of_qos_2_that_comes_again_is_handed_out_once_until_it_is_released() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let mut again = publish(2, 7);
    again.dup = true;
    let ticket = talk.matches(publish(2, 7));
    // The broker repeats it before it is settled, before the PUBREC was read, and before the
    // PUBREL.
    talk.resume();
    assert!(matches!(
        talk.receives(again.clone()),
        ClientEvent::Duplicate
    ));
    assert_eq!(talk.said(), []);
    assert_eq!(talk.settles(ticket), AckScope::CurrentConnection);
    assert_eq!(talk.said(), [ack(PubRec, 7)]);
    talk.resume();
    assert!(matches!(
        talk.receives(again.clone()),
        ClientEvent::Duplicate
    ));
    assert_eq!(talk.said(), [ack(PubRec, 7)]);
    talk.resume();
    talk.hears_ack(PubRel, 7, 0);
    assert_eq!(talk.said(), [ack(PubComp, 7)]);
    talk.matches(again);
}

#[test]
fn i07_a_new_message_under_an_id_that_was_never_released_is_not_taken_for_the_old_one() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let old = talk.matches(publish(2, 7));
    talk.settles(old);
    let new = talk.matches(publish(2, 7));
    talk.resume();
    talk.said();
    let again = codec::RawPublish {
        dup: true,
        ..publish(2, 7)
    };
    assert!(matches!(talk.receives(again), ClientEvent::Duplicate));
    assert_eq!(talk.said(), [], "it is not settled yet");
    talk.settles(new);
    assert_eq!(talk.said(), [ack(PubRec, 7)]);
}

#[test]
fn a_lost_session_has_no_pending_acknowledgements() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let one = talk.matches(publish(2, 7));
    talk.matches(publish(1, 8));
    talk.settles(one);
    assert!(!talk.client.is_fully_acknowledged());
    talk.client.disconnected(talk.written);
    talk.connect(&Connect::new("c"), &codec::RawConnAck::default());
    assert!(talk.client.is_fully_acknowledged());
}

#[test]
fn a_message_that_is_sent_twice_on_one_connection_is_acknowledged_once() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let ticket = talk.matches(publish(1, 7));
    assert!(matches!(
        talk.receives(publish(1, 7)),
        ClientEvent::Unsolicited(_)
    ));
    talk.settles(ticket);
    assert_eq!(talk.said(), [ack(PubAck, 7)]);
}

#[test]
fn i07_a_message_that_settles_after_its_connection_is_acknowledged_only_where_it_comes_again() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let [one, two] = [1, 2].map(|id| talk.matches(publish(1, id)));
    talk.client.disconnected(talk.written);
    assert_eq!(talk.settles(one), AckScope::NotNeeded);
    let again = Connect {
        clean_start: false,
        ..Connect::new("c")
    };
    talk.connect(&again, &codec::RawConnAck::with_session(true));
    assert_eq!(talk.settles(two), AckScope::NotNeeded);
    assert_eq!(talk.said(), []);
    for id in 1..=2 {
        let again = codec::RawPublish {
            dup: true,
            ..publish(1, id)
        };
        assert!(matches!(talk.receives(again), ClientEvent::Duplicate));
        assert_eq!(talk.said(), [ack(PubAck, id)]);
    }
}

#[test]
fn everything_is_handed_out_again_if_another_client_may_have_used_the_session() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let old = talk.matches(publish(1, 1));
    let released = talk.matches(publish(2, 2));
    talk.client.settle(old, AckDecision::Left, talk.now);
    talk.settles(released);
    talk.client.disconnected(talk.written);
    talk.client.reset_session();
    assert!(talk.client.is_fully_acknowledged());
    talk.client.connect(
        &Connect {
            clean_start: false,
            ..Connect::new("c")
        },
        false,
        talk.now,
    );
    talk.decoder = Decoder::new(Protocol::V5, None, 100);
    let present = codec::RawConnAck::with_session(true);
    match talk.hears(&codec::RawPacket::ConnAck(present)) {
        ClientEvent::Connected(params) => assert!(params.repeats_all),
        other => panic!("{other:?}"),
    }
    talk.matches(codec::RawPublish {
        dup: true,
        ..publish(1, 1)
    });
    talk.matches(codec::RawPublish {
        dup: true,
        ..publish(2, 2)
    });
}

#[test]
fn i08_a_retained_message_that_comes_again_does_not_stay_the_last_one_of_its_topic() {
    for newer in [1, 2] {
        let mut talk = ClientHarness::new(Protocol::V5);
        let older = talk.matches(publish(1, 1).retained());
        talk.settles(older);
        // A QoS 2 message has been acknowledged as well, and a QoS 1 message is not settled yet.
        let ticket = talk.matches(publish(newer, 2).retained());
        if newer == 2 {
            talk.settles(ticket);
        }
        talk.resume();
        for (qos, id) in [(1, 1), (newer, 2)] {
            let mut again = publish(qos, id).retained();
            again.dup = true;
            let event = talk.receives(again);
            assert!(
                matches!(event, ClientEvent::Message(..)),
                "{id} with QoS {qos}: {event:?}"
            );
        }
    }
}

/// Whether `newer` is handed out again after a cut, behind the repeat of the acknowledged message `older`.
fn follows(older: codec::RawPublish, newer: codec::RawPublish) -> bool {
    let mut talk = ClientHarness::new(Protocol::V5);
    let ticket = talk.matches(older.clone());
    talk.settles(ticket);
    talk.matches(newer.clone());
    talk.resume();
    talk.matches(again(older));
    matches!(talk.receives(again(newer)), ClientEvent::Message(..))
}

#[test]
fn i44_the_later_repeats_of_a_topic_follow_a_repeat_if_they_have_qos_1_or_are_retained() {
    assert!(follows(publish(1, 1), publish(1, 2)));
    assert!(follows(publish(1, 1), publish(2, 2).retained()));
    assert!(follows(publish(1, 1).retained(), publish(1, 2)));
}

/// The client does not know that a binding writes both topics to one row.
#[test]
fn known_failure_a_repeated_message_follows_a_newer_one_of_another_topic() {
    let state = |topic, id| codec::RawPublish::new(topic, "on").qos(1).id(id);
    assert!(!follows(state("state/a", 1), state("state/b", 2)));
}

/// The newer message has to arrive exactly once.
#[test]
fn known_failure_a_repeated_message_follows_a_newer_one_of_qos_2_without_the_retain_flag() {
    assert!(!follows(publish(1, 1), publish(2, 2)));
}

/// A broker does not repeat a message of QoS 0, so nothing can follow the older message.
#[test]
fn known_failure_a_repeated_message_follows_a_newer_one_of_qos_0() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let older = publish(1, 1).retained();
    let ticket = talk.matches(older.clone());
    talk.settles(ticket);
    talk.receives(publish(0, 0).retained());
    talk.resume();
    let repeat = talk.receives(again(older));
    assert!(matches!(repeat, ClientEvent::Message(..)));
}

#[test]
fn i08_a_newer_message_follows_a_repeated_one_once_also_after_further_cuts() {
    // The newer message, and whether it is settled before the first cut.
    let cases = [
        (publish(1, 2).retained(), false),
        (publish(2, 2).retained(), false),
        (publish(2, 2).retained(), true),
    ];
    for ((newer, is_settled), is_older_read) in
        cases.iter().flat_map(|it| [(it, false), (it, true)])
    {
        let mut talk = ClientHarness::new(Protocol::V5);
        let older = publish(1, 1).retained();
        let ticket = talk.matches(older.clone());
        talk.settles(ticket);
        let ticket = talk.matches(newer.clone());
        if *is_settled {
            talk.settles(ticket);
        }
        // A QoS 2 message that must not be forgotten in all this.
        talk.matches(publish(2, 3));
        talk.resume();
        let ticket = talk.matches(again(older.clone()));
        if is_older_read {
            talk.settles(ticket);
        }
        let mut repeats = |publish: &codec::RawPublish, resumes: bool| {
            if resumes {
                talk.resume();
            }
            matches!(
                talk.receives(again(publish.clone())),
                ClientEvent::Message(..)
            )
        };
        for is_handed_out in [true, false] {
            assert!(is_older_read || !repeats(&older, true));
            assert_eq!(repeats(newer, is_older_read), is_handed_out, "{newer:?}");
        }
        assert!(!repeats(&publish(2, 3), false), "{newer:?}");
    }
}

#[test]
fn i08_a_released_value_that_comes_again_does_not_stay_the_last_one_of_its_topic() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let older = talk.matches(publish(2, 1).retained());
    talk.settles(older);
    talk.hears_ack(PubRel, 1, 0);
    talk.matches(publish(2, 2).retained());
    talk.resume();
    for id in [1, 2] {
        let mut again = publish(2, id).retained();
        again.dup = true;
        talk.matches(again);
    }
}
