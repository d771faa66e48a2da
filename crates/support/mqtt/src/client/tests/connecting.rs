//! The beginning of a connection, and the terms in the CONNACK.

use super::*;

fn connack(properties: Vec<RawProperty>) -> codec::RawConnAck {
    codec::RawConnAck {
        properties,
        ..codec::RawConnAck::default()
    }
}

#[test]
fn the_window_is_the_smaller_one_of_ours_and_the_brokers() {
    for (said, window) in [(None, 4), (Some(2), 2), (Some(4), 4), (Some(1000), 4)] {
        let mut talk = ClientHarness::before(Protocol::V5);
        let properties = said.map(RawProperty::ReceiveMaximum).into_iter().collect();
        let params = talk.connect(&Connect::new("c"), &connack(properties));
        assert_eq!(params.window, window);
        talk.publish_all(QoS::AtLeastOnce, 0..window.into());
        for qos in [QoS::AtLeastOnce, QoS::ExactlyOnce] {
            assert!(matches!(talk.publish(qos, 9), PublishResult::NotNow(9)));
        }
        talk.publish_all(QoS::AtMostOnce, [9]);
    }
}

#[test]
fn a_window_that_shrinks_from_one_connection_to_the_next_is_kept_to() {
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.publish_all(QoS::AtLeastOnce, 0..4);
    talk.client.disconnected(talk.written);
    talk.connect(
        &Connect::new("c"),
        &connack(vec![RawProperty::ReceiveMaximum(1)]),
    );
    talk.publish_all(QoS::AtLeastOnce, [0]);
    assert!(matches!(
        talk.publish(QoS::AtLeastOnce, 1),
        PublishResult::NotNow(1)
    ));
}

#[test]
fn a_client_id_that_was_not_asked_for_is_told_and_changes_nothing() {
    let mut talk = ClientHarness::before(Protocol::V5);
    let given = connack(vec![RawProperty::AssignedClientId("other".to_owned())]);
    let params = talk.connect(&Connect::new("c"), &given);
    assert_eq!(params.connack.client_id.as_deref(), Some("other"));
    talk.publish_all(QoS::AtLeastOnce, [1]);
}

#[test]
fn a_refused_client_sends_nothing_more() {
    for protocol in [Protocol::V5, Protocol::V311] {
        let mut talk = ClientHarness::before(protocol);
        talk.client.connect(&Connect::new("c"), false, talk.now);
        assert!(matches!(talk.said()[..], [codec::RawPacket::Connect(_)]));
        let refusal = codec::RawPacket::ConnAck(codec::RawConnAck {
            code: 5,
            ..codec::RawConnAck::default()
        });
        match talk.hears(&refusal) {
            ClientEvent::Refused(connack) => assert_eq!(connack.code, ReasonCode::NOT_AUTHORIZED),
            other => panic!("{other:?}"),
        }
        assert!(matches!(
            talk.publish(QoS::AtMostOnce, 1),
            PublishResult::NotNow(1)
        ));
        assert_eq!(talk.subscribe(&[], 1), Err(1));
        assert_eq!(talk.said(), []);
    }
}

#[test]
fn nothing_is_asked_for_before_the_connack_or_after_the_end() {
    let mut talk = ClientHarness::before(Protocol::V5);
    let asks_nothing = |talk: &mut ClientHarness| {
        for qos in [QoS::AtMostOnce, QoS::AtLeastOnce, QoS::ExactlyOnce] {
            assert!(matches!(talk.publish(qos, 1), PublishResult::NotNow(1)));
        }
        assert_eq!(talk.subscribe(&[], 1), Err(1));
        assert_eq!(talk.client.unsubscribe(&[], 1, talk.now), Err(1));
        let pulse = talk.client.check_deadlines(SECOND * 1000, true);
        assert_eq!(pulse, KeepAliveStatus::Alive(Duration::MAX));
        assert!(!talk.client.has_output());
    };
    asks_nothing(&mut talk);
    talk.client.connect(&Connect::new("c"), false, talk.now);
    talk.said();
    asks_nothing(&mut talk);
    let mut talk = ClientHarness::new(Protocol::V5);
    talk.client.disconnected(talk.written);
    asks_nothing(&mut talk);
}

#[test]
fn i27_each_filter_has_the_brokers_own_code_in_the_order_of_the_request() {
    let mut talk = ClientHarness::new(Protocol::V5);
    let wanted = ["a/#", "$share/g/b", "c"].map(|filter| Subscription {
        filter: TopicFilter::parse(filter).unwrap(),
        qos: QoS::AtLeastOnce,
        no_local: false,
    });
    talk.subscribe(&wanted, 1).unwrap();
    talk.client.unsubscribe(&["d"], 2, talk.now).unwrap();
    let said = talk.said();
    let [
        codec::RawPacket::Subscribe(subscribe),
        codec::RawPacket::Unsubscribe(unsubscribe),
    ] = &said[..]
    else {
        panic!("{said:?}");
    };
    let answer = |id, codes: &[u8]| codec::RawSubAck {
        id,
        properties: vec![RawProperty::ReasonString("words".to_owned())],
        codes: codes.to_vec(),
    };
    let granted = |event| match event {
        ClientEvent::Granted(claim, SubAck { codes, .. }) => (
            claim,
            codes.into_iter().map(ReasonCode::get).collect::<Vec<_>>(),
        ),
        other => panic!("{other:?}"),
    };
    let ended = codec::RawPacket::UnsubAck(answer(unsubscribe.id, &[0x11]));
    assert_eq!(granted(talk.hears(&ended)), (2, vec![0x11]));
    let codes = [1, 0x9E, 0xE5];
    let begun = codec::RawPacket::SubAck(answer(subscribe.id, &codes));
    assert_eq!(granted(talk.hears(&begun.clone())), (1, codes.to_vec()));
    assert!(is_unasked(&talk.hears(&begun)), "once");
}

#[test]
fn i28_pings_follow_the_keep_alive_of_the_broker() {
    for (ours, theirs, interval) in [
        (60, None, 60),
        (60, Some(10), 10),
        (60, Some(0), 60),
        (0, Some(10), 10),
    ] {
        let mut talk = ClientHarness::before(Protocol::V5);
        let mut connect = Connect::new("c");
        connect.keep_alive = ours;
        let properties = theirs
            .map(RawProperty::ServerKeepAlive)
            .into_iter()
            .collect();
        talk.connect(&connect, &connack(properties));
        let due = talk.now + SECOND * interval;
        assert_eq!(
            talk.client.check_deadlines(talk.now, true),
            KeepAliveStatus::Alive(due)
        );
        assert_eq!(talk.said(), []);
        assert_eq!(
            talk.client.check_deadlines(due, true),
            KeepAliveStatus::Alive(due + SECOND * interval)
        );
        assert_eq!(talk.said(), [codec::RawPacket::PingReq]);
        talk.client.bytes_received(due);
        assert!(matches!(
            talk.hears(&codec::RawPacket::PingResp),
            ClientEvent::PingAnswered
        ));
        // The next PINGREQ is not answered.
        let late = due + SECOND * interval;
        talk.client.check_deadlines(late, true);
        let silence = SECOND * interval * 2;
        assert_eq!(
            talk.client.check_deadlines(due + silence, true),
            KeepAliveStatus::Dead(silence)
        );
    }
}

#[test]
fn i28_while_reading_is_paused_pings_are_sent_and_silence_is_no_timeout() {
    let mut talk = ClientHarness::new(Protocol::V5);
    for minute in 1..10 {
        let now = talk.now + SECOND * 60 * minute;
        assert!(matches!(
            talk.client.check_deadlines(now, false),
            KeepAliveStatus::Alive(_)
        ));
        assert_eq!(talk.said(), [codec::RawPacket::PingReq], "minute {minute}");
    }
}
