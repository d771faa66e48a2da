//! A backlog keeps a slow line busy, and no more (I40).

use std::collections::VecDeque;
use std::future::poll_fn;
use std::time::Duration;

use bridge_core::{Answers, Message, Publication, QoS, Sink};
use bridge_testkit::{Proxy, RawPacket, ScriptedBroker};
use bridge_transport::MqttWriter;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::common::{config, message, up, writer};
use crate::tls_and_websocket::{Path, Way};
use crate::world::accepting;

const SECOND: Duration = Duration::from_secs(1);

/// Sends messages as a binding with a backlog does. Never returns.
async fn send_backlog(writer: &MqttWriter, message: Message) {
    let mut answers = Answers::for_new_sender();
    loop {
        let room = writer.room();
        let count = room.bytes.div_ceil(message.size()).min(room.entries);
        let run = (0..count.clamp(1, 64)).map(|_| Publication {
            outgoing: message.clone().into(),
            reply: answers.reply(0),
        });
        writer.send(run.collect()).await;
        answers.take().for_each(drop);
    }
}

/// Sends an alarm each second. Returns the time within which 95 % of them are answered.
async fn send_alarms(writer: &MqttWriter, count: u32) -> Duration {
    let (mut answers, mut times) = (Answers::for_new_sender(), Vec::new());
    for _ in 0..count {
        sleep(SECOND).await;
        let (outgoing, reply) = (
            message("alarm", "!", QoS::AtLeastOnce).into(),
            answers.reply(0),
        );
        let began = Instant::now();
        writer.send(vec![Publication { outgoing, reply }]).await;
        poll_fn(|cx| answers.poll_ready(cx)).await;
        answers.take().for_each(drop);
        times.push(began.elapsed());
    }
    times.sort_unstable();
    times[(times.len() * 95).div_ceil(100) - 1]
}

/// The bits per second of the payloads on `topic` that reach the broker while `work` runs.
async fn rate_during<T>(
    broker: &ScriptedBroker,
    topic: &str,
    work: impl Future<Output = T>,
) -> (u64, T) {
    let (began, before) = (Instant::now(), broker.publish_count());
    let result = work.await;
    let arrived = broker.publishes().split_off(before);
    let own = arrived.iter().filter(|it| it.publish.topic == topic);
    let bits: usize = own.map(|it| 8 * it.publish.payload.len()).sum();
    (
        (bits as u128 * 1_000 / began.elapsed().as_millis())
            .try_into()
            .unwrap(),
        result,
    )
}

async fn beside<T>(backlog: impl Future<Output = ()>, work: impl Future<Output = T>) -> T {
    tokio::select! {
        () = backlog => unreachable!("a backlog has no end"),
        result = work => result,
    }
}

#[tokio::test(start_paused = true)]
async fn i40_an_alarm_waits_for_about_a_second_and_one_message_of_a_backlog() {
    for (way, rate, size, qos) in [
        (Way::Plain, 64_000, 1_000, QoS::AtLeastOnce),
        (Way::Plain, 64_000, 1_000, QoS::AtMostOnce),
        (Way::Plain, 256_000, 100_000, QoS::AtLeastOnce),
        (Way::Plain, 256_000, 100_000, QoS::AtMostOnce),
        (Way::Plain, 2_000_000, 10_000, QoS::ExactlyOnce),
        (Way::Tls, 256_000, 100_000, QoS::AtLeastOnce),
        (Way::SecureWebSocket, 64_000, 2_000, QoS::AtLeastOnce),
    ] {
        let broker = accepting();
        let path = Path::to(broker.port(), way).await;
        let writer = writer(path.session("w"));
        path.proxy.delay(SECOND * 3 / 10);
        path.proxy.bandwidth(Some(rate));
        up(&writer, 0).await;
        let backlog = send_backlog(&writer, message("backlog", vec![0; size], qos));
        let alarms = rate_during(&broker, "backlog", send_alarms(&writer, 50));
        let (reached, latency) = beside(backlog, alarms).await;
        let limit = Duration::from_millis(600 + 1_500 + size as u64 * 8_000 / u64::from(rate));
        let case =
            format!("{way:?}, {size} bytes, {qos:?}: {latency:?}, {reached} of {rate} bit/s");
        assert!(latency < limit, "{case}");
        assert!(reached > u64::from(rate) * 9 / 10, "{case}");
    }
}

#[tokio::test(start_paused = true)]
async fn i40_two_backlogs_share_the_line_by_bytes() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    proxy.bandwidth(Some(256_000));
    let writer = writer(config(proxy.port(), "w"));
    up(&writer, 0).await;
    let [pictures, readings] = [("pictures", 100_000), ("readings", 1_000)].map(|(topic, size)| {
        send_backlog(&writer, message(topic, vec![0; size], QoS::AtLeastOnce))
    });
    let measured = rate_during(&broker, "readings", sleep(SECOND * 100));
    let (reached, ()) = beside(pictures, beside(readings, measured)).await;
    assert!((115_000..140_000).contains(&reached), "{reached}");
}

#[tokio::test(start_paused = true)]
async fn i40_the_window_follows_a_line_whose_rate_or_round_trip_changes() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(config(proxy.port(), "w"));
    proxy.bandwidth(Some(1_000_000));
    up(&writer, 0).await;
    let backlog = send_backlog(&writer, message("t", vec![0; 5_000], QoS::AtLeastOnce));
    beside(backlog, async {
        for (rate, round_trip, adapts_within) in [
            (1_000_000, 100, 2),
            (128_000, 100, 12),
            (1_000_000, 3_000, 60),
            (256_000, 100, 130),
        ] {
            let round_trip = Duration::from_millis(round_trip);
            proxy.bandwidth(Some(rate));
            proxy.delay(round_trip / 2);
            sleep(SECOND * adapts_within).await;
            let (reached, latency) = rate_during(&broker, "t", send_alarms(&writer, 20)).await;
            let case = format!("{latency:?}, {reached} of {rate} bit/s, {round_trip:?}");
            // A round trip that has grown is measured again after a pause of its own length.
            assert!(latency < 2 * round_trip + SECOND * 2, "{case}");
            assert!(reached > u64::from(rate) * 85 / 100, "{case}");
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_needs_seconds_to_store_a_message_is_no_slow_line() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        let (mut ids, mut stores_at) = (Vec::new(), Instant::now());
        loop {
            let left = stores_at.saturating_duration_since(Instant::now());
            match timeout(left, connection.read_packet()).await {
                Ok(Some(RawPacket::Publish(publish))) => ids.push(publish.id),
                Ok(Some(_)) => connection.send_packet(&RawPacket::PingResp).await,
                Ok(None) => return,
                Err(_) => {
                    for id in ids.drain(..) {
                        connection.puback(id, 0).await;
                    }
                    stores_at += SECOND * 3;
                }
            }
        }
    });
    let settings = config(broker.port(), "w");
    let window = usize::from(settings.max_in_flight.get());
    let writer = writer(settings);
    up(&writer, 0).await;
    let backlog = send_backlog(&writer, message("t", vec![0; 10_000], QoS::AtLeastOnce));
    beside(backlog, sleep(SECOND * 29)).await;
    assert!(
        broker.publish_count() >= 10 * window,
        "{}",
        broker.publish_count()
    );
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_answers_in_order_and_needs_over_a_second_for_a_message_is_no_slow_line() {
    for (millis, size, adapts_within) in
        [(1_100, 1_000, 20), (3_000, 1_000, 90), (1_500, 10_000, 160)]
    {
        let broker = ScriptedBroker::in_memory(move |mut connection| async move {
            connection.accept(&[]).await;
            let mut answers: VecDeque<(Instant, Option<u16>)> = VecDeque::new();
            loop {
                let due = answers
                    .front()
                    .map_or(Instant::now() + SECOND * 99, |it| it.0);
                match timeout_at(due, connection.read_packet()).await {
                    Ok(Some(RawPacket::Publish(it))) => answers
                        .push_back((Instant::now() + Duration::from_millis(millis), Some(it.id))),
                    Ok(Some(_)) => answers.push_back((Instant::now(), None)),
                    Ok(None) => return,
                    Err(_) => match answers.pop_front() {
                        Some((_, Some(id))) => connection.puback(id, 0).await,
                        _ => connection.send_packet(&RawPacket::PingResp).await,
                    },
                }
            }
        });
        let settings = config(broker.port(), "w");
        let window = u64::from(settings.max_in_flight.get());
        let writer = writer(settings);
        up(&writer, 0).await;
        let backlog = send_backlog(&writer, message("t", vec![0; size], QoS::AtLeastOnce));
        let (reached, ()) = beside(backlog, async {
            sleep(SECOND * adapts_within).await;
            rate_during(&broker, "t", sleep(SECOND * 30)).await
        })
        .await;
        let limit = window * size as u64 * 8_000 / millis;
        assert!(
            reached > limit * 9 / 10,
            "{millis} ms, {size} bytes: {reached} of {limit} bit/s"
        );
    }
}
