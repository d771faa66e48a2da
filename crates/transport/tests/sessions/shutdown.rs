//! Closing a session while it is busy.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{AdmissionError, Answer, QoS, Sink, Source, Unanswered};
use bridge_testkit::{Behaviour, Proxy, PublishReply, RawPacket, ScriptedBroker, wait_until};

use crate::common::{DEADLINE, admit, config, message, reader, up, within, writer};
use crate::world::{accepting, behaving, send_all};

#[tokio::test(start_paused = true)]
async fn closing_with_a_full_window_answers_everything_and_disconnects() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let mut ids = Vec::new();
        for _ in 0..10 {
            ids.push(connection.expect_publish().await.id);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
        for id in ids {
            connection.puback(id, 0).await;
        }
        connection.behave(&Behaviour::new()).await;
    });
    let mut settings = config(broker.port(), "w");
    settings.max_in_flight = NonZeroU16::new(10).unwrap();
    let writer = Arc::new(writer(settings));
    let mut answers = Vec::new();
    for n in 0..10_u8 {
        answers.push(tokio::spawn(
            admit(&writer, message("t", vec![n], QoS::AtLeastOnce)).await,
        ));
    }
    let waiting = tokio::spawn({
        let writer = Arc::clone(&writer);
        async move {
            writer
                .publish(message("t", "11", QoS::AtLeastOnce).into())
                .await
                .err()
        }
    });
    wait_until("the window is full", DEADLINE, || {
        broker.publish_count() == 10
    })
    .await;
    within("it closes", writer.close()).await;
    for answer in answers {
        assert!(matches!(answer.await.unwrap(), Answer::Answered { .. }));
    }
    assert_eq!(waiting.await.unwrap(), Some(AdmissionError::Unavailable));
    let late = writer
        .publish(message("t", "12", QoS::AtLeastOnce).into())
        .await;
    assert!(matches!(late, Err(AdmissionError::Unavailable)));
    wait_until("the broker hears goodbye", DEADLINE, || {
        matches!(broker.packets().last(), Some((_, RawPacket::Disconnect(_))))
    })
    .await;
    assert_eq!(
        broker.publish_count(),
        10,
        "what was not admitted is not sent"
    );
}

#[tokio::test(start_paused = true)]
async fn closing_does_not_wait_for_ever_and_the_sum_is_right() {
    let broker = behaving(Behaviour::new().reply(|received| match received.nth {
        0..3 => PublishReply::Accept,
        _ => PublishReply::Silence,
    }));
    let writer = writer(config(broker.port(), "w"));
    let mut answers = Vec::new();
    for n in 0..10_u8 {
        answers.push(tokio::spawn(
            admit(&writer, message("t", vec![n], QoS::AtLeastOnce)).await,
        ));
    }
    within("it closes", writer.close()).await;
    let (mut answered, mut unknown, mut never) = (0, 0, 0);
    for answer in answers {
        match answer.await.unwrap() {
            Answer::Answered { .. } => answered += 1,
            Answer::Unanswered(Unanswered::NeverSent) => never += 1,
            Answer::Unanswered(_) => unknown += 1,
            other => panic!("no broker answers {other:?}"),
        }
    }
    assert_eq!((answered, unknown + never), (3, 7));
    let stats = writer.stats();
    assert_eq!(stats.admitted, stats.answered + stats.unanswered);
}

#[tokio::test(start_paused = true)]
async fn closing_without_a_connection_is_quick_and_may_be_asked_twice() {
    let broker = accepting();
    let writer = writer(config(broker.port(), "w"));
    up(&writer, 0).await;
    drop(broker);
    within("closes", async {
        tokio::join!(writer.close(), writer.close())
    })
    .await;
    let nowhere = reader(config(1, "r"), "t");
    within("closes", nowhere.close()).await;
    assert!(nowhere.next().await.is_none());
}

/// The proxy delays most of the bytes, so that all three results occur.
#[tokio::test(start_paused = true)]
async fn acknowledged_and_unknown_and_never_sent_add_up_when_a_full_window_is_closed() {
    const COUNT: usize = 60;
    let broker = behaving(Behaviour::new().reply(|received| match received.nth {
        0..5 => PublishReply::Accept,
        _ => PublishReply::Silence,
    }));
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(config(proxy.port(), "w"));
    up(&writer, 0).await;
    let messages = |size, count| vec![message("t", vec![0; size], QoS::AtLeastOnce); count];
    let (small, large) = tokio::join!(send_all(&writer, messages(1, 10)), async {
        wait_until("ten arrive and five are answered", DEADLINE, || {
            broker.publish_count() == 10 && writer.stats().answered == 5
        })
        .await;
        proxy.stall();
        // The line has no room for the last ones, so they are never sent.
        let large = send_all(&writer, messages(512 * 1024, COUNT - 10));
        tokio::join!(large, within("it closes", writer.close())).0
    });
    let (mut answered, mut unknown, mut never) = (0, 0, 0);
    for answer in small.into_iter().chain(large) {
        match answer {
            Answer::Answered { .. } => answered += 1,
            Answer::Unanswered(Unanswered::NeverSent) => never += 1,
            Answer::Unanswered(_) => unknown += 1,
            other => panic!("no broker answers {other:?}"),
        }
    }
    assert_eq!((answered, answered + unknown + never), (5, COUNT));
    assert!(never > 0, "the last ones never began");
    proxy.resume();
    wait_until("the connection ends", DEADLINE, || {
        broker.open_connections() == 0
    })
    .await;
    let seen = broker.publish_count();
    assert!(
        seen <= answered + unknown,
        "{seen} were seen, {unknown} unknown"
    );
    let stats = writer.stats();
    assert_eq!(stats.admitted, stats.answered + stats.unanswered);
}
