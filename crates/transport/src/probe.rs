//! Tests whether a session can connect, subscribe and publish.
//!
//! Each connection has a client id of its own, no will, and no session that the broker keeps. So it
//! does not disturb a running bridge with the same configuration.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, Clock, Message, Outgoing, QoS, Sink as _, Source as _, Subscription,
    SystemClock, Topic, TopicFilter,
};
use bridge_transport_kit::{ProbeReport, SessionUse};
use tokio::time::timeout;

use crate::{
    Brokers, ConnectCheck, Endpoint, MqttReader, MqttWriter, SessionConfig, SessionKind,
    WriterIdentity,
};

/// How long the broker may take to answer to the subscriptions, and to each test message.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for the version of the broker, which not every broker publishes.
const FOR_VERSION: Duration = Duration::from_millis(500);
/// The topic where some brokers publish their name and version.
const VERSION: &str = "$SYS/broker/version";

/// Tests a session at one of its brokers.
pub(crate) async fn probe(
    session: &SessionConfig,
    broker: &Endpoint,
    usage: &SessionUse,
    tests: &[Outgoing],
    publish: bool,
) -> ProbeReport {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let test_session = SessionConfig {
        client_id: format!("{}-check-{}", session.client_id, std::process::id()),
        kind: SessionKind::Ephemeral,
        status: None,
        filters_file: None,
        brokers: Brokers::one(broker.clone()),
        ..session.clone()
    };
    let trial = ConnectCheck::run(test_session.clone(), clock.clone()).await;
    let mut report = ProbeReport {
        server: broker.to_string(),
        steps: trial.steps,
        limits: trial.result.as_ref().ok().copied(),
        failure: trial.result.err(),
        ..ProbeReport::default()
    };
    if report.failure.is_some() {
        return report;
    }
    let asked = &usage.wanted.subscriptions;
    let (filters, version) = subscribe(test_session.clone(), asked, &clock).await;
    report.filters = filters;
    if usage.roles.destination || (usage.roles.source && session.kind != SessionKind::Ephemeral) {
        report.advice.push(advice(version.as_deref()));
    }
    let topics = tests.iter().map(|test| test.message.topic.clone());
    report.topics = if publish && usage.roles.destination {
        publish_to(test_session, topics.collect(), clock).await
    } else {
        topics.map(|topic| (topic.to_string(), None)).collect()
    };
    report
}

/// Publishes an empty message to each topic. Returns for each topic why the broker refuses it.
async fn publish_to(
    test_session: SessionConfig,
    topics: Vec<Topic>,
    clock: Arc<dyn Clock>,
) -> Vec<(String, Option<String>)> {
    let writer = MqttWriter::start(test_session, WriterIdentity::ClientId, clock);
    let mut answers = Vec::new();
    for topic in topics {
        let answer = timeout(TIMEOUT, why_not_accepted(&writer, topic.clone())).await;
        let answer = answer.unwrap_or_else(|_| Some("no answer arrived".to_owned()));
        answers.push((topic.to_string(), answer));
    }
    writer.close().await;
    answers
}

async fn why_not_accepted(writer: &MqttWriter, topic: Topic) -> Option<String> {
    while !writer.link().is_up() {
        writer.changed(writer.link()).await;
    }
    match writer.publish(Message::new(topic, Vec::new()).into()).await {
        Ok(answer) => match answer.await {
            Answer::Answered { code, .. } if !code.is_refusal() => None,
            Answer::Answered { code, .. } => Some(code.to_string()),
            _ => Some("the broker closed the connection because of it".to_owned()),
        },
        Err(AdmissionError::LinkDown) => Some("the connection ended".to_owned()),
        Err(AdmissionError::Refused(reason)) => Some(reason.to_string()),
    }
}

/// Subscribes to the filters. Returns for each filter why the broker does not grant it, and the
/// version of the broker. With a shared subscription, this test would take messages away from the
/// running bridge, so it subscribes to the filter without the group.
async fn subscribe(
    test_session: SessionConfig,
    asked: &[Subscription],
    clock: &Arc<dyn Clock>,
) -> (Vec<(String, Option<String>)>, Option<String>) {
    let without_group = |asked: &Subscription| {
        let filter = TopicFilter::parse(asked.filter.pattern()).ok()?;
        Some(Subscription {
            filter,
            ..asked.clone()
        })
    };
    let mut subscriptions: Vec<_> = asked.iter().filter_map(without_group).collect();
    subscriptions.extend(TopicFilter::parse(VERSION).map(|filter| Subscription {
        filter,
        qos: QoS::AtMostOnce,
        no_local: false,
    }));
    let reader = MqttReader::start(test_session, subscriptions, clock.clone());
    let answered = timeout(TIMEOUT, reader.answered()).await.is_ok();
    let version = async {
        loop {
            let delivery = reader.next().await?;
            if delivery.message.topic.as_str() == VERSION {
                return Some(String::from_utf8_lossy(&delivery.message.payload).into_owned());
            }
        }
    };
    let version = timeout(FOR_VERSION, version).await.ok().flatten();
    let refused = reader.refused_subscriptions();
    let said = asked.iter().map(|asked| {
        let mut refused = refused.iter();
        let refused =
            refused.find(|known| known.subscription.filter.as_str() == asked.filter.pattern());
        let why = match refused {
            Some(refused) if refused.by_closing => {
                Some("the broker closes the connection".to_owned())
            }
            Some(refused) => Some(refused.code.to_string()),
            None => (!answered).then(|| "no answer arrived".to_owned()),
        };
        (asked.filter.to_string(), why)
    });
    let said = said.collect();
    reader.close().await;
    (said, version)
}

/// How to configure the broker, so that it does not drop messages: at a source while the bridge is
/// away, and at a destination when a subscriber cannot follow a backlog.
fn advice(version: Option<&str>) -> String {
    let version = version.unwrap_or_default().to_ascii_lowercase();
    if version.contains("mosquitto") {
        "by default, Mosquitto keeps 1000 messages for a client that is away or slow, and drops the others without \
         telling anyone: unless you have raised `max_queued_messages` in mosquitto.conf, set it to 1000000 (not to 0, \
         which closes connections on refusals)"
            .to_owned()
    } else {
        "a broker does not say how many messages it keeps for a client that is away or slow: see \"Prepare your \
         broker\" in the book"
            .to_owned()
    }
}
