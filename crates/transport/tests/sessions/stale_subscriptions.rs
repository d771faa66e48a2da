//! Subscriptions of an earlier configuration that a broker still has.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{BoxFuture, MemoryState, QoS, Source, StateStore, StoreError};
use bridge_testkit::{
    Behaviour, RawAckKind, RawConnAck, RawPacket, RawPublish, RawSubAck, ScriptedBroker, wait_until,
};
use bridge_transport::{MqttReader, ReaderTuning, SessionState};

use crate::common::{
    DEADLINE, config, reading, remembering, subscribed, subscription, take, within,
};
use crate::lines::Lines;
use crate::world::{accepting, behaving, clock};

#[tokio::test(start_paused = true)]
async fn i36_an_old_filter_stays_while_its_replacement_only_seems_refused() {
    static UNSUBSCRIBED: AtomicBool = AtomicBool::new(false);
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.read_packet().await;
        let resumed = RawConnAck {
            session_present: true,
            ..RawConnAck::default()
        };
        connection.send(&RawPacket::ConnAck(resumed).encode()).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Subscribe(it) if it.filters[0].0 == "a/x" => {
                    connection.suback(it.id, &[1]).await;
                }
                RawPacket::Subscribe(_) => return,
                RawPacket::Unsubscribe(_) => UNSUBSCRIBED.store(true, Ordering::SeqCst),
                _ => {}
            }
        }
    });
    let (config, state) = remembering(config(broker.port(), "r"));
    let first = reading((config.clone(), state.clone()), &["a/x"]);
    subscribed(&first).await;
    within("close", first.close()).await;

    let wanted = vec![subscription("a/#", QoS::AtLeastOnce)].into();
    let second = MqttReader::start_with_state(
        config,
        wanted,
        clock(),
        ReaderTuning::default(),
        None,
        state,
    );
    wait_until("the refusal is guessed", DEADLINE, || {
        !second.connection().refused().is_empty()
    })
    .await;
    within("close", second.close()).await;
    assert!(!UNSUBSCRIBED.load(Ordering::SeqCst));
}

/// On the first `failures` connections, the broker `closes` on the shared subscription that stands in for
/// `t`, or does not answer it. Returns all requests, until the reader has subscribed to `t` with No Local.
async fn requests_to_replace_a_subscription(failures: usize, closes: bool) -> Vec<&'static str> {
    let broker = ScriptedBroker::in_memory(move |mut connection| async move {
        connection.read_packet().await;
        let resumed = RawPacket::ConnAck(RawConnAck::with_session(true));
        connection.send_packet(&resumed).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Subscribe(it) => {
                    if !it.filters[0].0.starts_with("$share") || connection.number() >= failures {
                        connection.suback(it.id, &[1]).await;
                    } else if closes {
                        return;
                    }
                }
                RawPacket::Unsubscribe(it) => {
                    let answer = RawSubAck {
                        id: it.id,
                        properties: Vec::new(),
                        codes: vec![0],
                    };
                    connection.send_packet(&RawPacket::UnsubAck(answer)).await;
                }
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                _ => {}
            }
        }
    });
    let (config, state) = remembering(config(broker.port(), "r"));
    let mut wanted = subscription("t", QoS::AtLeastOnce);
    wanted.no_local = true;
    let (wanted, tuning) = (vec![wanted].into(), ReaderTuning::default());
    let reader = MqttReader::start_with_state(config, wanted, clock(), tuning, None, state);
    let answered = tokio::time::timeout(Duration::from_secs(300), reader.answered());
    assert!(answered.await.is_ok(), "the reader never subscribes");
    let requests = broker.packets().into_iter();
    let requests = requests.filter_map(|(_, packet)| match packet {
        RawPacket::Subscribe(it) if it.filters[0].0 == "t" => Some("subscribe"),
        RawPacket::Subscribe(it) if it.filters[0].0.starts_with("$share") => Some("share"),
        RawPacket::Unsubscribe(it) if it.filters == ["t"] => Some("unsubscribe"),
        _ => None,
    });
    requests.collect()
}

#[tokio::test(start_paused = true)]
async fn i36_two_cuts_leave_no_gap_in_the_replacement_of_a_subscription() {
    assert_eq!(
        requests_to_replace_a_subscription(2, true).await,
        ["share", "share", "share", "unsubscribe", "subscribe"]
    );
}

#[tokio::test(start_paused = true)]
async fn i27_a_subscription_is_replaced_at_a_broker_that_closes_on_shared_ones_or_ignores_them() {
    for closes in [true, false] {
        assert_eq!(
            requests_to_replace_a_subscription(usize::MAX, closes).await,
            ["share", "share", "share", "unsubscribe", "subscribe"]
        );
    }
}

/// A broker that has a session for every connection but the first.
fn resuming() -> ScriptedBroker {
    behaving(Behaviour::new().connacks(|connection| RawConnAck::with_session(connection > 0)))
}

/// A store that fails while it is away.
#[derive(Debug, Default)]
struct FailingState {
    documents: MemoryState,
    is_away: AtomicBool,
}

impl FailingState {
    fn unless_away<'a, T: Send + 'a>(
        &self,
        call: impl FnOnce() -> BoxFuture<'a, Result<T, StoreError>>,
    ) -> BoxFuture<'a, Result<T, StoreError>> {
        if self.is_away.load(Ordering::SeqCst) {
            return Box::pin(async { Err(StoreError::Unanswered { after: DEADLINE }) });
        }
        call()
    }
}

impl StateStore for FailingState {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        self.unless_away(|| self.documents.load(name))
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        self.unless_away(|| self.documents.replace(name, old, new))
    }
}

#[tokio::test(start_paused = true)]
async fn i33_a_start_without_the_record_ends_old_filters_when_the_store_returns() {
    let broker = resuming();
    let store = Arc::new(FailingState::default());
    let state = SessionState {
        own: store.clone(),
        ..SessionState::default()
    };
    let settings = (config(broker.port(), "r"), state);
    let first = reading(settings.clone(), &["old"]);
    subscribed(&first).await;
    within("close", first.close()).await;

    store.is_away.store(true, Ordering::SeqCst);
    let second = reading(settings.clone(), &["new"]);
    subscribed(&second).await;
    store.is_away.store(false, Ordering::SeqCst);
    wait_until("the old filter ends", DEADLINE, || {
        second.stats().leftover_subscriptions == 1
    })
    .await;
    within("close", second.close()).await;

    // The filter that was requested meanwhile is recorded too.
    let third = reading(settings, &["newest"]);
    subscribed(&third).await;
    assert_eq!(third.stats().leftover_subscriptions, 1);
}

/// Connects with a shared store that is away.
async fn reading_while_away(
    broker: &ScriptedBroker,
    store: &Arc<FailingState>,
    filter: &str,
) -> MqttReader {
    store.is_away.store(true, Ordering::SeqCst);
    let state = SessionState {
        own: store.clone(),
        other: None,
        is_shared: true,
        ..SessionState::default()
    };
    let reader = reading((config(broker.port(), "r"), state), &[filter]);
    wait_until("the reader connects", DEADLINE, || reader.stats().connected).await;
    reader
}

#[tokio::test(start_paused = true)]
async fn i33_a_new_filter_waits_until_a_shared_store_has_it() {
    let (broker, store) = (resuming(), Arc::new(FailingState::default()));
    let reader = reading_while_away(&broker, &store, "new").await;
    let answered = tokio::time::timeout(10 * DEADLINE, reader.answered());
    assert!(answered.await.is_err(), "the reader has subscribed");
    store.is_away.store(false, Ordering::SeqCst);
    subscribed(&reader).await;
}

#[tokio::test(start_paused = true)]
async fn i07_a_recorded_filter_does_not_wait_for_the_shared_store() {
    static CLOSES: AtomicBool = AtomicBool::new(false);
    // The broker keeps no session. It answers each subscription with a message on that topic.
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        while let Some(packet) = connection.read_packet().await {
            match packet {
                RawPacket::Subscribe(it) => {
                    connection.suback(it.id, &vec![1; it.filters.len()]).await;
                    for (filter, _) in it.filters.iter().filter(|it| !it.0.contains('#')) {
                        connection
                            .publish(RawPublish::new(filter, filter.clone()).qos(0))
                            .await;
                    }
                }
                RawPacket::PingReq if CLOSES.swap(false, Ordering::SeqCst) => return,
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                RawPacket::Unsubscribe(it) => {
                    let (id, codes) = (it.id, vec![0; it.filters.len()]);
                    let answer = RawSubAck {
                        id,
                        properties: Vec::new(),
                        codes,
                    };
                    connection.send_packet(&RawPacket::UnsubAck(answer)).await;
                }
                _ => {}
            }
        }
    });
    let store = Arc::new(FailingState::default());
    let reader = reading_while_away(&broker, &store, "old").await;
    store.is_away.store(false, Ordering::SeqCst);
    assert_eq!(take(&reader).await.payload, "old");

    store.is_away.store(true, Ordering::SeqCst);
    let both = ["new", "old"].map(|it| subscription(it, QoS::AtLeastOnce));
    reader.set_subscriptions(both.to_vec().into());
    CLOSES.store(true, Ordering::SeqCst);
    reader.connection().round_trip().await;
    assert_eq!(take(&reader).await.payload, "old");
    store.is_away.store(false, Ordering::SeqCst);
    assert_eq!(take(&reader).await.payload, "new");
}

#[tokio::test(start_paused = true)]
async fn a_resumed_session_without_a_record_is_reported() {
    let lines = Lines::listen();
    let broker = resuming();
    let first = reading(remembering(config(broker.port(), "r")), &["dropped"]);
    subscribed(&first).await;
    within("close", first.close()).await;
    let second = reading(remembering(config(broker.port(), "r")), &["kept"]);
    subscribed(&second).await;
    assert!(lines.names().contains(&"session_unknown".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn a_refused_unsubscribe_is_retried_even_after_a_restart() {
    let grants = Arc::new(AtomicBool::new(false));
    let broker = ScriptedBroker::in_memory({
        let grants = Arc::clone(&grants);
        move |mut connection| {
            let grants = Arc::clone(&grants);
            async move {
                connection.expect_connect().await;
                let connack = RawConnAck::with_session(connection.number() > 0);
                connection.send_packet(&RawPacket::ConnAck(connack)).await;
                while let Some(packet) = connection.read_packet().await {
                    match packet {
                        RawPacket::Unsubscribe(asked) => {
                            let code = if grants.load(Ordering::SeqCst) {
                                0
                            } else {
                                0x87
                            };
                            let unsuback = RawSubAck {
                                id: asked.id,
                                codes: vec![code; asked.filters.len()],
                                ..RawSubAck::default()
                            };
                            connection.send_packet(&RawPacket::UnsubAck(unsuback)).await;
                        }
                        RawPacket::Subscribe(asked) => {
                            connection
                                .suback(asked.id, &vec![1; asked.filters.len()])
                                .await;
                        }
                        RawPacket::Disconnect(_) => return,
                        _ => {}
                    }
                }
            }
        }
    });
    let settings = remembering(config(broker.port(), "r"));
    let asked = |filter: &str| {
        let packets = broker.packets().into_iter();
        packets
            .filter(|(_, packet)| match packet {
                RawPacket::Unsubscribe(asked) => asked.filters == [filter],
                _ => false,
            })
            .count()
    };
    let first = reading(settings.clone(), &["kept", "dropped"]);
    subscribed(&first).await;
    within("close", first.close()).await;
    for times in [2, 4] {
        let next = reading(settings.clone(), &["kept"]);
        // The other filter works all the time.
        subscribed(&next).await;
        wait_until("it is asked for again", DEADLINE, || {
            asked("dropped") >= times
        })
        .await;
        assert_eq!(next.stats().leftover_subscriptions, 0);
        within("close", next.close()).await;
    }
    grants.store(true, Ordering::SeqCst);
    let last = reading(settings.clone(), &["kept"]);
    wait_until("it is ended", DEADLINE, || {
        last.stats().leftover_subscriptions == 1
    })
    .await;
    within("close", last.close()).await;
    let before = asked("dropped");
    let after = reading(settings, &["kept"]);
    subscribed(&after).await;
    within("close", after.close()).await;
    assert_eq!(asked("dropped"), before);
}

#[tokio::test(start_paused = true)]
async fn a_session_that_the_broker_has_lost_leaves_nothing_over() {
    let broker = accepting();
    let settings = remembering(config(broker.port(), "r"));
    for (lost, filters) in [(0, &["kept", "dropped"][..]), (1, &["kept"])] {
        let reader = reading(settings.clone(), filters);
        subscribed(&reader).await;
        // The bridge remembers the session across a restart.
        assert_eq!(reader.stats().sessions_lost, lost);
        within("close", reader.close()).await;
    }
    let packets = broker.packets().into_iter();
    let unsubscribed = packets.filter(|(_, packet)| matches!(packet, RawPacket::Unsubscribe(_)));
    assert_eq!(unsubscribed.count(), 0);
}

#[tokio::test(start_paused = true)]
async fn what_is_still_in_flight_of_an_ended_subscription_is_acknowledged_in_its_turn() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(connection.number() > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        if connection.number() > 0 {
            // The broker sends this message before the UNSUBSCRIBE arrives.
            let old = RawPublish::new("dropped", "old").qos(1).id(1);
            connection.publish(old).await;
        }
        // The new filter may replace the old one, so it is requested first.
        let subscribe = connection.expect_subscribe().await;
        connection
            .suback(subscribe.id, &vec![1; subscribe.filters.len()])
            .await;
        if connection.number() > 0 {
            let RawPacket::Unsubscribe(unsubscribe) = connection.expect_packet().await else {
                panic!("UNSUBSCRIBE was expected");
            };
            let unsuback = RawSubAck {
                id: unsubscribe.id,
                codes: vec![0],
                ..RawSubAck::default()
            };
            connection.send_packet(&RawPacket::UnsubAck(unsuback)).await;
            assert_eq!(connection.expect_ack(RawAckKind::PubAck).await.id, 1);
        }
        connection.behave(&Behaviour::new()).await;
    });
    let settings = remembering(config(broker.port(), "r"));
    let first = reading(settings.clone(), &["kept", "dropped"]);
    subscribed(&first).await;
    within("close", first.close()).await;
    let second = reading(settings, &["kept"]);
    subscribed(&second).await;
    // The runtime finds no route for this message, and settles it.
    assert_eq!(take(&second).await.topic.as_str(), "dropped");
    within("close", second.close()).await;
}
