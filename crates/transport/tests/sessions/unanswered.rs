//! When a connection ends, each message on it is reported as unanswered exactly once.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bridge_core::{AdmissionError, Answer, LinkState, QoS, ReasonCode, Sink, Unanswered};
use bridge_testkit::{
    Behaviour, CutMode, Proxy, PublishReply, RawAckKind, RawConnAck, RawPacket, ScriptedBroker,
};
use futures_util::future::join_all;

use crate::common::{admit, code, config, message, publish, up, within, writer};
use crate::world::{accepting, behaving, idle, send_all};

const MAY_HAVE_BEEN_SENT: Answer = Answer::Unanswered(Unanswered::MayHaveBeenSent);

#[tokio::test(start_paused = true)]
async fn i01_a_lost_connection_is_never_counted_as_a_refusal() {
    let broker = behaving(
        Behaviour::new().reply(|received| match received.connection {
            0 => PublishReply::Close,
            _ => PublishReply::Accept,
        }),
    );
    let writer = writer(config(broker.port(), "w"));
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(answer, MAY_HAVE_BEEN_SENT);
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    assert_eq!(writer.stats().refused, 0);
    assert_eq!(
        broker.publish_count(),
        2,
        "the library must not send anything again"
    );
}

#[tokio::test(start_paused = true)]
async fn unsent_messages_are_distinguished_from_possibly_sent_ones() {
    let proxy_to = behaving(Behaviour::new().reply(|_| PublishReply::Silence));
    let proxy = Proxy::start(proxy_to.port()).await;
    let writer = writer(config(proxy.port(), "w"));
    let sent = admit(&writer, message("t", "sent", QoS::AtLeastOnce)).await;
    bridge_testkit::wait_until("it arrives", crate::common::DEADLINE, || {
        proxy_to.publish_count() == 1
    })
    .await;
    proxy.stall();
    // The line has no room for the last ones, so they are never sent.
    let large = vec![message("t", vec![0; 1024 * 1024], QoS::AtLeastOnce); 8];
    let (answers, ()) = tokio::join!(within("stuck", send_all(&writer, large)), async {
        idle().await;
        proxy.cut(CutMode::Reset);
    });
    assert_eq!(within("sent", sent).await, MAY_HAVE_BEEN_SENT);
    let first_never = answers
        .iter()
        .position(|answer| *answer == Answer::Unanswered(Unanswered::NeverSent))
        .expect("some never began");
    for (n, answer) in answers.iter().enumerate() {
        let expected = if n < first_never {
            MAY_HAVE_BEEN_SENT
        } else {
            Answer::Unanswered(Unanswered::NeverSent)
        };
        assert_eq!(*answer, expected, "message {n}");
    }
}

/// While the client is busy writing, some messages are still waiting. When the connection ends,
/// they must be reported too.
async fn all_are_told_that_it_has_ended(cut: bool) {
    let broker = behaving(Behaviour::new().reply(|_| PublishReply::Silence));
    let proxy = Proxy::start(broker.port()).await;
    let mut settings = config(proxy.port(), "w");
    settings.write_timeout = Duration::from_millis(if cut { 60_000 } else { 400 });
    settings.keep_alive = Duration::from_secs(if cut { 60 } else { 6 });
    let writer = writer(settings);
    let mut all = vec![admit(&writer, message("t", "open", QoS::AtLeastOnce)).await];
    bridge_testkit::wait_until("it arrives", crate::common::DEADLINE, || {
        broker.publish_count() == 1
    })
    .await;
    proxy.stall();
    // The messages are larger than all buffers on the way.
    let large = message("t", vec![0; 4 << 20], QoS::AtLeastOnce);
    all.push(admit(&writer, large).await);
    let waiting = send_all(&writer, vec![message("t", "x", QoS::AtLeastOnce); 50]);
    let (waiting, ()) = tokio::join!(within("all are told", waiting), async {
        idle().await;
        if cut {
            proxy.cut(CutMode::Reset);
        }
    });
    let answers = [within("all are told", join_all(all)).await, waiting].concat();
    let sent = if cut {
        [Unanswered::MayHaveBeenSent; 2]
    } else {
        [Unanswered::Interrupted; 2]
    };
    assert_eq!(answers[..2], sent.map(Answer::Unanswered));
    let never = vec![Answer::Unanswered(Unanswered::NeverSent); 50];
    assert_eq!(answers[2..], never);
}

#[tokio::test(start_paused = true)]
async fn messages_still_waiting_for_the_client_get_an_answer_when_the_connection_ends() {
    all_are_told_that_it_has_ended(true).await;
}

#[tokio::test(start_paused = true)]
async fn messages_still_waiting_for_the_client_get_an_answer_when_we_close_the_connection() {
    all_are_told_that_it_has_ended(false).await;
}

#[tokio::test(start_paused = true)]
async fn publishing_without_a_connection_says_so_at_once() {
    let broker = accepting();
    let mut proxy = Proxy::start(broker.port()).await;
    proxy.refuse().await;
    let writer = writer(config(proxy.port(), "w"));
    let refused = writer
        .publish(message("t", "x", QoS::AtLeastOnce).into())
        .await;
    assert!(matches!(refused, Err(AdmissionError::Unavailable)));
    assert_eq!(writer.link(), LinkState::Down);
    bridge_testkit::wait_until("attempts fail", crate::common::DEADLINE, || {
        writer.stats().connect_failures > 1
    })
    .await;
    proxy.accept().await;
    assert_eq!(up(&writer, 0).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_publish_that_waits_for_the_window_returns_when_the_connection_ends() {
    let broker = behaving(Behaviour::new().reply(|_| PublishReply::Silence));
    let proxy = Proxy::start(broker.port()).await;
    let mut config = config(proxy.port(), "w");
    config.max_in_flight = 1.try_into().unwrap();
    let writer = Arc::new(writer(config));
    let first = admit(&writer, message("t", "1", QoS::AtLeastOnce)).await;
    let waiting = tokio::spawn({
        let writer = Arc::clone(&writer);
        async move {
            writer
                .publish(message("t", "2", QoS::AtLeastOnce).into())
                .await
                .err()
        }
    });
    bridge_testkit::wait_until("it arrives", crate::common::DEADLINE, || {
        broker.publish_count() == 1
    })
    .await;
    proxy.cut(CutMode::Reset);
    let told = within("the waiting one is told", waiting).await.unwrap();
    assert_eq!(told, Some(AdmissionError::Unavailable));
    assert_eq!(within("the first", first).await, MAY_HAVE_BEEN_SENT);
}

#[tokio::test(start_paused = true)]
async fn an_answer_that_nobody_waits_for_keeps_its_place_until_it_comes() {
    let held = Arc::new(AtomicUsize::new(0));
    let broker = ScriptedBroker::in_memory({
        let held = Arc::clone(&held);
        move |mut connection| {
            let held = Arc::clone(&held);
            async move {
                connection.accept(&[]).await;
                let first = connection.expect_publish().await;
                held.store(1, Ordering::SeqCst);
                // No other message may be sent while the first is open.
                let early =
                    tokio::time::timeout(Duration::from_millis(200), connection.read_packet())
                        .await;
                assert!(early.is_err(), "sent beyond the window: {early:?}");
                connection.puback(first.id, 0).await;
                connection.behave(&Behaviour::new()).await;
            }
        }
    });
    let mut config = config(broker.port(), "w");
    config.max_in_flight = 1.try_into().unwrap();
    let writer = writer(config);
    drop(admit(&writer, message("t", "1", QoS::AtLeastOnce)).await);
    let answer = publish(&writer, message("t", "2", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    assert_eq!(held.load(Ordering::SeqCst), 1);
}

/// The connection ends while the window has one message in each possible state.
#[tokio::test(start_paused = true)]
async fn whatever_its_state_a_message_ends_once_and_nothing_of_it_is_sent_again() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let connect = connection.expect_connect().await;
        // One exchange could have been finished, but the broker has forgotten the session.
        assert!(!connect.clean_start);
        connection.connack(&[]).await;
        if connection.number() > 0 {
            connection.behave(&Behaviour::new()).await;
            return;
        }
        let mut ids = Vec::new();
        for _ in 0..4 {
            ids.push(connection.expect_publish().await.id);
        }
        connection.puback(ids[0], 0).await;
        connection.pubrec(ids[2], 0).await;
        connection.pubrec(ids[3], 0).await;
        for _ in 0..2 {
            connection.expect_ack(RawAckKind::PubRel).await;
        }
        connection.pubcomp(ids[3], 0).await;
        connection.close();
    });
    let writer = writer(config(broker.port(), "w"));
    let mut answers = Vec::new();
    for (payload, qos) in [
        ("acknowledged", QoS::AtLeastOnce),
        ("open", QoS::AtLeastOnce),
        ("released", QoS::ExactlyOnce),
        ("completed", QoS::ExactlyOnce),
    ] {
        answers.push(admit(&writer, message("t", payload, qos)).await);
    }
    let answers = within("all are told", join_all(answers)).await;
    for n in [0, 3] {
        assert_eq!(code(&answers[n]), ReasonCode::SUCCESS, "message {n}");
    }
    for n in [1, 2] {
        assert_eq!(answers[n], MAY_HAVE_BEEN_SENT, "message {n}");
    }
    // The next connections only carry the messages that are published there.
    loop {
        let answer = publish(&writer, message("t", "new", QoS::AtLeastOnce)).await;
        if matches!(answer, Answer::Answered { .. }) {
            break;
        }
    }
    let later = broker.packets().into_iter().filter(|(n, _)| *n > 0);
    for (connection, packet) in later {
        match packet {
            RawPacket::Connect(_) | RawPacket::PingReq | RawPacket::Disconnect(_) => {}
            RawPacket::Publish(publish) if publish.payload == "new" => {}
            other => panic!("connection {connection} was sent {other:?}"),
        }
    }
    let stats = writer.stats();
    assert_eq!(stats.admitted, stats.answered + stats.unanswered);
}

#[tokio::test(start_paused = true)]
async fn what_had_been_released_is_finished_on_the_next_connection_and_not_sent_again() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let connect = connection.expect_connect().await;
        assert!(!connect.clean_start);
        let connack = RawConnAck::with_session(connection.number() > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        if connection.number() == 0 {
            for id in 1..=3 {
                assert_eq!(connection.expect_publish().await.id, id);
            }
            for id in [1, 2] {
                connection.pubrec(id, 0).await;
                assert_eq!(connection.expect_ack(RawAckKind::PubRel).await.id, id);
            }
            return;
        }
        for id in [1, 2] {
            assert_eq!(connection.expect_ack(RawAckKind::PubRel).await.id, id);
            connection.pubcomp(id, 0).await;
        }
        connection.behave(&Behaviour::new()).await;
    });
    let writer = writer(config(broker.port(), "w"));
    let messages = [
        ("a", QoS::ExactlyOnce),
        ("b", QoS::ExactlyOnce),
        ("c", QoS::ExactlyOnce),
    ];
    let messages = messages.map(|(payload, qos)| message("t", payload, qos));
    let mut answers = Vec::new();
    for message in &messages {
        answers.push(admit(&writer, message.clone()).await);
    }
    for answer in within("all are told", join_all(answers)).await {
        assert_eq!(answer, MAY_HAVE_BEEN_SENT);
    }
    up(&writer, 1).await;
    for message in messages {
        let answer = publish(&writer, message).await;
        assert_eq!(code(&answer), ReasonCode::SUCCESS);
    }
    let sent = broker.publishes().into_iter();
    let sent: Vec<_> = sent.map(|seen| seen.publish.payload).collect();
    assert_eq!(sent, ["a", "b", "c", "c"]);
    assert_eq!(broker.connections(), 2);
}

/// Packet ids are reused many times while the very first message is still open.
#[tokio::test(start_paused = true)]
async fn the_order_is_kept_across_a_wrap_of_packet_ids_though_one_stays_open() {
    const COUNT: u32 = 15_000;
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let held = connection.expect_publish().await;
        let (mut next, mut last_id) = (1_u32, held.id);
        let mut wraps = 0;
        while next < COUNT {
            let publish = connection.expect_publish().await;
            assert_ne!(publish.id, held.id, "this one is in use");
            assert_eq!(publish.payload, next.to_be_bytes().as_slice());
            wraps += usize::from(publish.id < last_id);
            last_id = publish.id;
            connection.puback(publish.id, 0).await;
            next += 1;
        }
        assert!(wraps > 5, "identifiers were given anew {wraps} times");
        connection.puback(held.id, 0x87).await;
        connection.behave(&Behaviour::new()).await;
    });
    let mut settings = config(broker.port(), "w");
    settings.answer_timeout = Duration::from_secs(60);
    let writer = writer(settings);
    let held = admit(&writer, message("t", 0_u32.to_be_bytes(), QoS::AtLeastOnce)).await;
    let mut others = tokio::task::JoinSet::new();
    for n in 1..COUNT {
        let admitted = admit(&writer, message("t", n.to_be_bytes(), QoS::AtLeastOnce)).await;
        others.spawn(admitted);
    }
    for answer in others.join_all().await {
        assert_eq!(code(&answer), ReasonCode::SUCCESS);
    }
    let answer = within("the first is answered", held).await;
    assert_eq!(code(&answer), ReasonCode::NOT_AUTHORIZED);
    assert_eq!(broker.connections(), 1);
}
