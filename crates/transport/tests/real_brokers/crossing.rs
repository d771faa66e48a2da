//! Publishing and receiving through a real broker.

use std::collections::BTreeSet;

use crate::common::{
    DEADLINE, admit, code, config, message, publish, reader, subscribed, take, up, within, writer,
};
use bridge_core::{Answer, PayloadFormat, Properties, QoS, Sink, Source};
use bridge_testkit::{CutMode, Mosquitto, Proxy, wait_until};
use bytes::Bytes;
use futures_util::future::join_all;

#[tokio::test]
async fn every_qos_crosses_with_all_its_properties() {
    let broker = Mosquitto::start().await;
    let reader = reader(config(broker.port(), "in"), "t/#");
    let writer = writer(config(broker.port(), "out"));
    subscribed(&reader).await;
    for qos in [QoS::AtMostOnce, QoS::AtLeastOnce, QoS::ExactlyOnce] {
        let mut sent = message("t/ü/1", vec![0, 255, 10], qos);
        sent.properties = Properties {
            payload_format: Some(PayloadFormat::Bytes),
            message_expiry: Some(60),
            content_type: Some("application/x".to_owned()),
            response_topic: Some("answers/here".to_owned()),
            correlation_data: Some(Bytes::from_static(&[1, 0, 2])),
            user_properties: vec![
                ("b".to_owned(), "1".to_owned()),
                ("a".to_owned(), "2".to_owned()),
                ("b".to_owned(), "3".to_owned()),
            ]
            .into(),
        };
        let answer = publish(&writer, sent.clone()).await;
        assert!(!code(&answer).is_refusal());
        let mut received = take(&reader).await;
        // The broker subtracts the seconds that have begun while it had the message.
        let expiry = received.properties.message_expiry.replace(60);
        assert!(matches!(expiry, Some(1..=60)), "{expiry:?}");
        assert_eq!(received.properties, sent.properties);
        assert_eq!(received, sent);
    }
    reader.close().await;
    writer.close().await;
    assert!(reader.next().await.is_none());
}

#[tokio::test]
async fn nothing_is_lost_though_both_lines_are_cut_again_and_again() {
    const CUTS: u64 = 10;
    const BETWEEN_CUTS: u64 = 150;
    const COUNT: u64 = (CUTS + 1) * BETWEEN_CUTS;
    let broker = Mosquitto::start().await;
    let (inward, outward) = (
        Proxy::start(broker.port()).await,
        Proxy::start(broker.port()).await,
    );
    let reader = reader(config(inward.port(), "in"), "t");
    let writer = writer(config(outward.port(), "out"));
    let cut = async |round: u64| {
        let how = if round.is_multiple_of(2) {
            CutMode::Reset
        } else {
            CutMode::Finish
        };
        outward.cut(how);
        inward.cut(how);
        wait_until("both notice", DEADLINE, || {
            reader.stats().connection_losses > round && writer.stats().connection_losses > round
        })
        .await;
    };
    // The caller sends unanswered messages again; the writer never does.
    let sending = async {
        let mut open = Vec::new();
        for round in 0..=CUTS {
            up(&writer, round).await;
            subscribed(&reader).await;
            open.extend(round * BETWEEN_CUTS..(round + 1) * BETWEEN_CUTS);
            let mut answers = Vec::new();
            for n in &open {
                let admitted = admit(&writer, message("t", n.to_be_bytes(), QoS::AtLeastOnce));
                answers.push(tokio::spawn(admitted.await));
            }
            // The last messages are still in flight.
            if round < CUTS {
                cut(round).await;
            }
            let mut answers = within("all are told", join_all(answers)).await.into_iter();
            open.retain(|_| matches!(answers.next(), Some(Ok(Answer::Unanswered(_)))));
        }
        assert!(open.is_empty(), "{open:?}");
    };
    let receiving = async {
        let mut missing: BTreeSet<u64> = (0..COUNT).collect();
        while !missing.is_empty() {
            let payload = take(&reader).await.payload;
            missing.remove(&u64::from_be_bytes(payload.as_ref().try_into().unwrap()));
        }
    };
    tokio::join!(sending, receiving);
    let (sent, received) = (writer.stats(), reader.stats());
    assert!(sent.unanswered > 0, "no cut has met a message");
    assert_eq!(sent.admitted, sent.answered + sent.unanswered);
    assert_eq!(
        (sent.connection_losses, received.connection_losses),
        (CUTS, CUTS)
    );
    assert_eq!(received.sessions_lost, 0);
}
