//! Each answer of the broker only affects its own message, whatever the reason code is.

use std::num::NonZeroU16;

use bridge_core::{AckPacket, Answer, Message, QoS, ReasonCode, Sink, Source};
use bridge_testkit::{
    Behaviour, PublishReply, RawAck, RawAckKind, RawConnAck, RawPacket, RawProperty, RawPublish,
    RawSubAck, ScriptedBroker, wait_until,
};
use bridge_transport::MqttReader;
use futures_util::future::join_all;

use crate::common::{
    DEADLINE, admit, code, config, message, publish, subscription, take, within, writer,
};
use crate::world::{behaving, clock};

/// A message whose topic contains the reason code for its answer.
pub(crate) fn asking_for(code: u8, qos: QoS) -> Message {
    message(&format!("answer/{code:02x}"), vec![code], qos)
}

/// Answers each message with the reason code in its topic.
pub(crate) fn as_asked() -> Behaviour {
    Behaviour::new().reply(|received| {
        let asked = received.publish.topic.strip_prefix("answer/").unwrap();
        PublishReply::Code(u8::from_str_radix(asked, 16).unwrap())
    })
}

/// Sends every reason code once, each between two successes. All messages are in flight at the same
/// time.
async fn every_code_reaches_its_own_message(qos: QoS) {
    let broker = behaving(as_asked());
    let writer = writer(config(broker.port(), "w"));
    let mut asked = Vec::new();
    let mut answers = Vec::new();
    for code in 0..=u8::MAX {
        for code in [0x00, code, 0x10] {
            asked.push(ReasonCode::new(code));
            answers.push(tokio::spawn(admit(&writer, asking_for(code, qos)).await));
        }
    }
    let answers = within("all are answered", join_all(answers)).await;
    for (asked, answer) in asked.into_iter().zip(answers) {
        let answered = code(&answer.unwrap());
        if qos == QoS::ExactlyOnce && !asked.is_refusal() {
            // A PUBREC with success does not end the exchange; the PUBCOMP does.
            assert_eq!(answered, ReasonCode::SUCCESS, "asked for {asked:?}");
        } else {
            assert_eq!(answered, asked);
        }
    }
    assert_eq!(broker.connections(), 1, "no answer may cost the connection");
    let stats = writer.stats();
    assert_eq!((stats.answered, stats.unanswered), (3 * 256, 0));
    writer.close().await;
}

#[tokio::test(start_paused = true)]
async fn i01_every_code_of_a_puback_reaches_its_own_message() {
    every_code_reaches_its_own_message(QoS::AtLeastOnce).await;
}

#[tokio::test(start_paused = true)]
async fn i01_every_code_of_a_pubrec_reaches_its_own_message() {
    every_code_reaches_its_own_message(QoS::ExactlyOnce).await;
}

/// The broker answers nothing before the window is full. Then it answers everything, the last
/// message first.
#[tokio::test(start_paused = true)]
async fn i01_every_code_finds_its_message_in_a_full_window_whatever_the_order() {
    const WINDOW: usize = 64;
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        loop {
            let mut waiting = Vec::new();
            while waiting.len() < WINDOW {
                match connection.read_packet().await {
                    Some(RawPacket::Publish(publish)) => waiting.push(publish),
                    Some(_) => {}
                    None => return,
                }
            }
            for publish in waiting.into_iter().rev() {
                let asked = publish.topic.strip_prefix("answer/").unwrap();
                let code = u8::from_str_radix(asked, 16).unwrap();
                connection.puback(publish.id, code).await;
            }
        }
    });
    let mut settings = config(broker.port(), "w");
    settings.max_in_flight = NonZeroU16::new(WINDOW.try_into().unwrap()).unwrap();
    let writer = writer(settings);
    let mut answers = Vec::new();
    // Every second answer is a success: 512 messages, eight windows.
    for asked in (0..=u8::MAX).flat_map(|code| [code, 0x00]) {
        let admitted = admit(&writer, asking_for(asked, QoS::AtLeastOnce)).await;
        answers.push((asked, tokio::spawn(admitted)));
    }
    for (asked, answer) in answers {
        let answer = within("it is answered", answer).await.unwrap();
        assert_eq!(code(&answer), ReasonCode::new(asked));
    }
    assert_eq!(broker.connections(), 1, "no answer may cost the connection");
}

#[tokio::test(start_paused = true)]
async fn every_code_of_a_pubcomp_reaches_its_own_message() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Publish(publish) => connection.pubrec(publish.id, 0).await,
                RawPacket::Ack(ack) if ack.kind == RawAckKind::PubRel => {
                    connection
                        .pubcomp(ack.id, u8::try_from(ack.id).unwrap())
                        .await;
                }
                _ => {}
            }
        }
    });
    let mut config = config(broker.port(), "w");
    config.max_in_flight = NonZeroU16::new(256).unwrap();
    let writer = writer(config);
    let mut answers = Vec::new();
    for n in 0..255_u8 {
        answers.push(admit(&writer, message("t", vec![n], QoS::ExactlyOnce)).await);
    }
    let answers = within("all are answered", join_all(answers)).await;
    // Packet ids begin at 1 and are used in order.
    for (answer, expected) in answers.iter().zip(1..=255_u8) {
        assert_eq!(code(answer), ReasonCode::new(expected));
    }
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn the_reason_string_is_kept_even_with_an_unknown_code() {
    for answered in [0x87, 0xE5] {
        let broker = behaving(Behaviour::new().reply(move |received| {
            let ack = RawPacket::Ack(RawAck {
                kind: RawAckKind::PubAck,
                id: received.publish.id,
                code: answered,
                properties: vec![
                    RawProperty::user("detail", "x"),
                    RawProperty::ReasonString("not on a Sunday".to_owned()),
                ],
            });
            PublishReply::Bytes(ack.encode())
        }));
        let writer = writer(config(broker.port(), "w"));
        let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
        let expected = Answer::Answered {
            by: AckPacket::PubAck,
            code: ReasonCode::new(answered),
            reason_string: Some("not on a Sunday".to_owned()),
        };
        assert_eq!(answer, expected);
    }
}

// === invalid texts ===

/// A reason string that ends in half a character after it is [encoded].
const BROKEN: &str = "not on a Sunday~";
/// The same text as the bridge shows it.
const SHOWN: &str = "not on a Sunday\u{FFFD}";

/// The bytes of a packet. Each `~` in a text becomes half a character.
fn encoded(packet: &RawPacket) -> Vec<u8> {
    let mut bytes = packet.encode();
    for byte in bytes.iter_mut().filter(|byte| **byte == b'~') {
        *byte = 0xC3;
    }
    bytes
}

/// Refuses every third of many messages with these properties. Returns the reason strings.
async fn refused_with(properties: Vec<RawProperty>, qos: QoS) -> Vec<String> {
    let kind = match qos {
        QoS::ExactlyOnce => RawAckKind::PubRec,
        _ => RawAckKind::PubAck,
    };
    let broker = behaving(Behaviour::new().reply(move |received| {
        if received.publish.payload != "bad" {
            return PublishReply::Accept;
        }
        PublishReply::Bytes(encoded(&RawPacket::Ack(RawAck {
            kind,
            id: received.publish.id,
            code: 0x87,
            properties: properties.clone(),
        })))
    }));
    let writer = writer(config(broker.port(), "w"));
    let mut answers = Vec::new();
    for payload in ["good", "bad", "good"].repeat(20) {
        let admitted = admit(&writer, message("t", payload, qos)).await;
        answers.push((payload, tokio::spawn(admitted)));
    }
    let mut reasons = Vec::new();
    for (payload, answer) in answers {
        match within("it is answered", answer).await.unwrap() {
            Answer::Answered {
                code,
                reason_string,
                ..
            } => {
                assert_eq!(code.is_refusal(), payload == "bad");
                reasons.extend(reason_string);
            }
            other => panic!("{payload}: {other:?}"),
        }
    }
    assert_eq!(broker.connections(), 1, "no text may cost the connection");
    assert_eq!(reasons.len(), 20, "each refusal has its reason");
    reasons
}

#[tokio::test(start_paused = true)]
async fn a_refusal_whose_reason_ends_in_half_a_character_costs_one_message() {
    for qos in [QoS::AtLeastOnce, QoS::ExactlyOnce] {
        let reason = RawProperty::ReasonString(BROKEN.to_owned());
        let reasons = refused_with(vec![reason], qos).await;
        assert!(reasons.iter().all(|reason| reason == SHOWN), "{reasons:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_refusal_with_200_user_properties_and_a_reason_of_60_kb_costs_one_message() {
    for qos in [QoS::AtLeastOnce, QoS::ExactlyOnce] {
        let mut properties = vec![RawProperty::user("detail", "x"); 200];
        properties.push(RawProperty::ReasonString("no ".repeat(20_000)));
        for reason in refused_with(properties, qos).await {
            assert!(reason.starts_with("no no ") && reason.len() < 1_000);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn half_a_character_in_a_connack_or_suback_costs_nothing() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let reason = || vec![RawProperty::ReasonString(BROKEN.to_owned())];
        connection.expect_connect().await;
        let params = RawPacket::ConnAck(RawConnAck {
            properties: reason(),
            ..RawConnAck::default()
        });
        connection.send(&encoded(&params)).await;
        let asked = connection.expect_subscribe().await;
        let codes = asked.filters.iter().map(|(filter, qos)| match &**filter {
            "closed" => 0x87,
            _ => qos & 3,
        });
        let answer = RawPacket::SubAck(RawSubAck {
            id: asked.id,
            codes: codes.collect(),
            properties: reason(),
        });
        connection.send(&encoded(&answer)).await;
        connection.publish(RawPublish::new("open", "x").id(1)).await;
        connection.behave(&Behaviour::new()).await;
    });
    let filters = ["open", "closed"].map(|filter| subscription(filter, QoS::AtLeastOnce));
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    assert_eq!(take(&reader).await.payload, "x");
    wait_until("the refusal is known", DEADLINE, || {
        !reader.connection().refused().is_empty()
    })
    .await;
    let refused = reader.refused_subscriptions();
    assert_eq!(refused.len(), 1);
    assert_eq!(refused[0].subscription.filter.to_string(), "closed");
    assert_eq!(refused[0].code, ReasonCode::NOT_AUTHORIZED);
    assert_eq!(broker.connections(), 1, "no text may cost the connection");
}
