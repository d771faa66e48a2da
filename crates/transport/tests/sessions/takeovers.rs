//! Another client has the same client id: a session that is disconnected reconnects more and more
//! slowly, and logs the reason.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Answer, Backoff, QoS, ReasonCode, ReconnectOutcome, Sink, Source};
use bridge_testkit::{
    Behaviour, CutMode, Proxy, PublishReply, RawClient, RawConnAck, RawPacket, RawPublish,
    ScriptedBroker, ScriptedPermit, wait_until,
};
use bridge_transport::{MqttReader, MqttWriter, Protocol, SessionConfig};
use tokio::time::{Instant, sleep};
use tracing::Level;

use crate::common::{
    DEADLINE, code, config, message, publish, reader, subscribed, subscription, take, up, within,
    writer,
};
use crate::lines::Lines;
use crate::world::{accepting, behaving, clock};

const LOST: &str = "session_connection_lost";
const TAKEN_OVER: &str = "session_taken_over";
const SUSPECTED: &str = "session_collision_suspected";

/// How many lines with this event name were logged.
fn count(lines: &Lines, name: &str) -> usize {
    lines.names().iter().filter(|n| *n == name).count()
}

fn version(mut settings: SessionConfig, protocol: Protocol) -> SessionConfig {
    settings.protocol = protocol;
    settings
}

/// Publishes messages until `end`, and returns how many were answered.
async fn publish_until(writer: &MqttWriter, end: Instant) -> u32 {
    let mut accepted = 0;
    while Instant::now() < end {
        let sent = writer
            .publish(message("t", "x", QoS::AtLeastOnce).into())
            .await;
        if let Ok(admitted) = sent
            && let Answer::Answered { .. } = within("an answer or none", admitted).await
        {
            accepted += 1;
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    accepted
}

#[tokio::test(start_paused = true)]
async fn i17_two_sessions_with_one_client_id_both_go_on_with_growing_back_off() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().takeover());
    let [one, other] = [(); 2].map(|()| writer(config(broker.port(), "w")));
    let end = Instant::now() + Duration::from_secs(8);
    let accepted = tokio::join!(publish_until(&one, end), publish_until(&other, end));
    // Each session connects, reconnects at once, and then after 1, 2 and 4 s. One of them may be
    // ahead by one attempt.
    let connects = broker.connections();
    assert!((6..=12).contains(&connects), "{connects} connects");
    assert!(accepted.0 > 50 && accepted.1 > 50, "{accepted:?}");
    let takeovers = one.stats().takeovers + other.stats().takeovers;
    assert!(takeovers >= 4, "{takeovers}");
    let text = lines.text();
    let levels = lines.levels(TAKEN_OVER);
    let warnings = levels.iter().filter(|level| **level == Level::WARN).count();
    assert_eq!(
        (warnings, levels.len() as u64),
        (2, takeovers),
        "{levels:?}"
    );
    assert!(
        levels.ends_with(&[Level::ERROR, Level::ERROR]),
        "{levels:?}"
    );
    for cure in [
        "two replicas run with the same client_id",
        "`client_id_suffix: hostname` (or `nonce`)",
        "`session_mode: exclusive` with a `lease`",
    ] {
        assert!(text.contains(cure), "{text}");
    }
    assert_eq!(count(&lines, SUSPECTED), 0);

    // One session stops. The other connects when its delay is over, and stays connected.
    within("one stops", one.close()).await;
    let began = Instant::now();
    up(&other, 0).await;
    assert!(began.elapsed() < Duration::from_secs(20));
    publish(&other, message("t", "x", QoS::AtLeastOnce)).await;
}

#[tokio::test(start_paused = true)]
async fn i17_reconnect_now_does_not_shorten_the_wait_after_takeovers() {
    let broker = behaving(Behaviour::new().takeover());
    let mut settings = config(broker.port(), "r");
    let hour = Duration::from_secs(3_600);
    settings.backoff = Backoff::try_new(hour, hour).unwrap();
    let reader = reader(settings, "t");
    let mut others = Vec::new();
    for takeovers in 1..=2 {
        subscribed(&reader).await;
        others.push(RawClient::connect(broker.port(), "r").await.unwrap());
        wait_until("the takeover is counted", DEADLINE, || {
            reader.stats().takeovers == takeovers
        })
        .await;
    }
    wait_until("the request is refused", DEADLINE, || {
        reader.connection().reconnect_now() == ReconnectOutcome::Damped
    })
    .await;
    assert_eq!(reader.stats().connects, 2);
}

#[tokio::test(start_paused = true)]
async fn i17_with_a_shared_subscription_the_first_takeover_is_an_error_already() {
    for (filter, level, says) in [
        ("t", Level::WARN, "once is harmless"),
        ("$share/g/t", Level::ERROR, "each needs its own"),
    ] {
        let lines = Lines::listen();
        let broker = behaving(Behaviour::new().takeover());
        let reader = crate::common::reader(config(broker.port(), "r"), filter);
        subscribed(&reader).await;
        let mut other = RawClient::connect(broker.port(), "r").await.unwrap();
        wait_until("the takeover is counted", DEADLINE, || {
            reader.stats().takeovers == 1
        })
        .await;
        let text = lines.text();
        assert_eq!(lines.levels(TAKEN_OVER), [level]);
        assert!(text.contains(says), "{text}");
        // There is no delay.
        let began = Instant::now();
        other.until_closed(DEADLINE).await.unwrap();
        subscribed(&reader).await;
        assert_eq!(began.elapsed(), Duration::ZERO);
    }
}

#[tokio::test(start_paused = true)]
async fn i17_after_a_takeover_an_exclusive_session_waits_until_its_lease_is_renewed() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().takeover());
    let permit = Arc::new(ScriptedPermit::default());
    let mut until = Duration::from_secs(3600);
    permit.grant(1, until, Duration::ZERO);
    let reader = MqttReader::start_with_permit(
        config(broker.port(), "r"),
        vec![subscription("$share/g/t", QoS::AtLeastOnce)],
        clock(),
        permit.clone(),
    );
    for takeovers in 1..=2 {
        subscribed(&reader).await;
        let other = RawClient::connect(broker.port(), "r").await.unwrap();
        wait_until("the takeover is counted", DEADLINE, || {
            reader.stats().takeovers == takeovers
        })
        .await;
        // The other client may be the new holder of the lease, so the session must wait.
        sleep(Duration::from_secs(20)).await;
        assert_eq!(broker.connections() as u64, 2 * takeovers);
        until += Duration::from_secs(1);
        permit.grant(1, until, Duration::ZERO);
        drop(other);
    }
    subscribed(&reader).await;
    assert_eq!(lines.levels(TAKEN_OVER), [Level::ERROR, Level::ERROR]);
    let text = lines.text();
    assert!(text.contains("does not ask for its lease"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn i17_closes_without_a_reason_are_a_suspected_collision_from_the_third_on() {
    for protocol in [Protocol::V5, Protocol::V311] {
        let lines = Lines::listen();
        let broker = accepting();
        let writer = writer(version(config(broker.port(), "w"), protocol));
        for epoch in 0..5 {
            up(&writer, epoch).await;
            broker.close_all();
        }
        up(&writer, 5).await;
        let stats = writer.stats();
        assert_eq!((stats.connection_losses, stats.takeovers), (5, 0));
        assert_eq!(stats.suspected_collisions, 3, "{protocol}");
        assert_eq!((count(&lines, LOST), count(&lines, SUSPECTED)), (2, 3));
        let text = lines.text();
        for cure in [
            "can only guess why: the line breaks, or another client",
            "two replicas run with the same client_id",
            "`client_id_suffix: hostname` (or `nonce`)",
            "`session_mode: exclusive` with a `lease`",
        ] {
            assert!(text.contains(cure), "{text}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn i17_a_reader_that_is_only_closed_suspects_a_collision_too() {
    let broker = accepting();
    let reader = crate::common::reader(config(broker.port(), "r"), "t");
    for _ in 0..3 {
        subscribed(&reader).await;
        broker.close_all();
        wait_until("the reader notices", DEADLINE, || !reader.stats().connected).await;
    }
    wait_until("it is suspected", DEADLINE, || {
        reader.stats().suspected_collisions == 1
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn i17_a_burst_that_is_cut_off_again_and_again_is_suspected_too() {
    // Many messages are in flight, so no single message explains the close.
    let behaviour = Behaviour::new().reply(|received| {
        if received.nth % 20 == 19 {
            PublishReply::Close
        } else {
            PublishReply::Silence
        }
    });
    let broker = behaving(behaviour);
    let writer = writer(config(broker.port(), "w"));
    for epoch in 0..3 {
        up(&writer, epoch).await;
        let burst = (0..20).map(|_| writer.publish(message("t", "x", QoS::AtLeastOnce).into()));
        for admitted in futures_util::future::join_all(burst).await {
            within("it is told", admitted.unwrap()).await;
        }
    }
    up(&writer, 3).await;
    assert_eq!(writer.stats().suspected_collisions, 1);
}

#[tokio::test(start_paused = true)]
async fn i06_a_message_that_costs_the_connection_is_no_collision_and_is_not_slowed_down() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().reply(|_| PublishReply::Close));
    let writer = writer(version(config(broker.port(), "w"), Protocol::V311));
    let began = Instant::now();
    for epoch in 0..10 {
        up(&writer, epoch).await;
        let answer = publish(&writer, message("bad", "x", QoS::AtLeastOnce)).await;
        assert!(matches!(answer, Answer::Unanswered(_)));
    }
    up(&writer, 10).await;
    // Each reconnect takes at most 200 ms with the back-off of these tests, and one connection is
    // idle for 2 s to rule out a collision.
    assert!(began.elapsed() <= Duration::from_secs(4));
    let stats = writer.stats();
    assert_eq!(
        (stats.connection_losses, stats.suspected_collisions),
        (10, 0)
    );
    assert_eq!(count(&lines, "session_refuses_by_closing"), 1);
}

#[tokio::test(start_paused = true)]
async fn i27_a_subscription_that_is_refused_by_closing_is_found_out_and_is_no_collision() {
    refuses_a_filter_by_closing(None).await;
}

#[tokio::test(start_paused = true)]
async fn i27_a_subscription_that_is_refused_by_a_disconnect_is_found_out_as_well() {
    refuses_a_filter_by_closing(Some(0x87)).await;
}

/// RabbitMQ 4 refuses the denied filter and all later ones of the packet, and then closes.
#[tokio::test(start_paused = true)]
async fn i27_a_filter_that_is_refused_with_a_code_and_then_a_close_costs_only_itself() {
    for disconnects in [false, true] {
        let broker = ScriptedBroker::in_memory(move |mut connection| async move {
            connection.accept(&[]).await;
            while let Some(packet) = connection.read_packet().await {
                let RawPacket::Subscribe(subscribe) = packet else {
                    continue;
                };
                let filters = subscribe.filters.iter();
                let mut codes = vec![1; filters.take_while(|(it, _)| it != "denied").count()];
                codes.resize(subscribe.filters.len(), 0x87);
                connection.suback(subscribe.id, &codes).await;
                if codes.contains(&0x87) {
                    if disconnects {
                        connection.disconnect(0x87).await;
                    }
                    return;
                }
            }
        });
        let filters = ["a", "denied", "e"].map(|filter| subscription(filter, QoS::AtLeastOnce));
        let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
        wait_until("only this filter is refused", DEADLINE, || {
            matches!(&reader.refused_subscriptions()[..], [one] if one.by_closing && one.subscription == filters[1])
        })
        .await;
        let stats = reader.stats();
        assert_eq!(
            (stats.connection_losses, stats.suspected_collisions),
            (3, 0)
        );
    }
}

/// The broker sends a DISCONNECT with this reason code, if any.
async fn refuses_a_filter_by_closing(code: Option<u8>) {
    let broker = ScriptedBroker::in_memory(move |mut connection| async move {
        connection.accept(&[]).await;
        while let Some(packet) = connection.read_packet().await {
            let RawPacket::Subscribe(subscribe) = packet else {
                continue;
            };
            if subscribe
                .filters
                .iter()
                .any(|(filter, _)| filter == "denied")
            {
                if let Some(code) = code {
                    connection.disconnect(code).await;
                }
                return;
            }
            let codes = vec![1; subscribe.filters.len()];
            connection.suback(subscribe.id, &codes).await;
        }
    });
    let filters = ["a", "denied", "b"].map(|filter| subscription(filter, QoS::AtLeastOnce));
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    wait_until("it is found out", DEADLINE, || {
        !reader.connection().refused().is_empty()
    })
    .await;
    let [refused] = &reader.refused_subscriptions()[..] else {
        panic!("one is: {:?}", reader.refused_subscriptions());
    };
    assert_eq!(refused.subscription.filter.as_str(), "denied");
    assert!(refused.by_closing);
    // The filter is requested once together with others, and twice alone.
    let stats = reader.stats();
    assert_eq!(
        (stats.connection_losses, stats.suspected_collisions),
        (3, 0)
    );
    within("close", reader.close()).await;
}

/// Restarts a broker again and again, each time that reader and writer are connected. They have the
/// default delays.
async fn restarts(killed: bool, busy: bool) {
    let resuming = Behaviour::new().connacks(|number| RawConnAck::with_session(number > 1));
    let broker = behaving(resuming);
    let mut proxy = Proxy::start(broker.port()).await;
    let session = |client_id| SessionConfig {
        backoff: Backoff::try_new(Duration::from_secs(1), Duration::from_secs(60)).unwrap(),
        ..config(proxy.port(), client_id)
    };
    let reader = reader(session("r"), "t");
    let writer = writer(session("w"));
    for restart in 0..6 {
        let began = Instant::now();
        within("both are connected", async {
            up(&writer, restart).await;
            while reader.stats().connects <= restart {
                reader.state_changed(reader.state()).await;
            }
            subscribed(&reader).await;
        })
        .await;
        let waited = began.elapsed();
        assert!(waited <= Duration::from_secs(1), "{restart}: {waited:?}");
        if busy {
            let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
            assert!(!code(&answer).is_refusal());
            let forwarded = RawPacket::Publish(RawPublish::new("t", "x").id(1));
            broker.send_packet_to_all(&forwarded).await;
            take(&reader).await;
        }
        proxy.refuse().await;
        proxy.cut(if killed {
            CutMode::Reset
        } else {
            CutMode::Finish
        });
        // A supervisor does not restart a process faster than this.
        sleep(Duration::from_millis(100)).await;
        proxy.accept().await;
    }
    for stats in [reader.stats(), writer.stats()] {
        assert_eq!((stats.takeovers, stats.suspected_collisions), (0, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_broker_that_is_restarted_again_and_again_is_no_collision() {
    restarts(false, false).await;
}

#[tokio::test(start_paused = true)]
async fn a_busy_broker_that_is_restarted_again_and_again_is_no_collision() {
    restarts(false, true).await;
}

#[tokio::test(start_paused = true)]
async fn an_idle_broker_that_is_killed_again_and_again_is_no_collision() {
    restarts(true, false).await;
}

#[tokio::test(start_paused = true)]
async fn a_busy_broker_that_is_killed_again_and_again_is_no_collision() {
    restarts(true, true).await;
}

/// A QoS 0 message has no answer, so a close that refuses it looks like any other close.
#[tokio::test(start_paused = true)]
async fn i06_a_denied_message_of_qos_0_is_no_collision() {
    let behaviour = Behaviour::new().reply(|publish| {
        if publish.publish.topic == "bad" {
            PublishReply::Close
        } else {
            PublishReply::Accept
        }
    });
    let broker = behaving(behaviour);
    let writer = writer(config(broker.port(), "w"));
    for epoch in 0..10 {
        up(&writer, epoch).await;
        let answer = publish(&writer, message("bad", "x", QoS::AtMostOnce)).await;
        assert_eq!(code(&answer), ReasonCode::SUCCESS, "it was written");
    }
    up(&writer, 10).await;
    assert_eq!(writer.stats().suspected_collisions, 0);
}
