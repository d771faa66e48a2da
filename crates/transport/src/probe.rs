//! Tests whether a session can connect, subscribe and publish.
//!
//! A broker may allow one connection for each login, or replace the client id by the user name. So
//! no login is safe while a bridge may be connected with it: then the test only opens the connection.
//! Otherwise it logs in with a client id of its own, or with that of the session if the broker
//! accepts no other. It has no will. It resumes what the broker keeps, acknowledges nothing, and
//! changes no subscription of a session that may be that of the bridge (decision 32).

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, Clock, Message, Outgoing, QoS, Sink as _, Source as _, Subscription,
    SystemClock, Topic, TopicFilter,
};
use bridge_transport_kit::{ProbeOptions, ProbeReport, SessionUse};
use tokio::time::{sleep, timeout};

use crate::{Brokers, ConnectCheck, Endpoint, MqttReader, MqttWriter, SessionConfig, SessionKind};

/// How long the broker may take to answer to the subscriptions, and to each test message.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for the version of the broker, which not every broker publishes.
const FOR_VERSION: Duration = Duration::from_millis(500);
/// The topic where some brokers publish their name and version.
const VERSION: &str = "$SYS/broker/version";
/// What the operator can do if the test has left out the login.
const LOGIN_REMEDY: &str = "`mqtt-bridge status` shows whether the bridge is connected; to try it here, stop \
                            the bridge, or add --force-login, which may disconnect it once";

/// Tests a session at one of its brokers.
pub(crate) async fn probe(
    session: &SessionConfig,
    broker: &Endpoint,
    usage: &SessionUse,
    tests: &[Outgoing],
    options: ProbeOptions,
) -> ProbeReport {
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let own = SessionConfig {
        status: None,
        filters_file: None,
        brokers: Brokers::one(broker.clone()),
        ..session.clone()
    };
    let mut report = ProbeReport {
        server: broker.to_string(),
        ..ProbeReport::default()
    };
    let has_certificate = broker.tls.as_ref().is_some_and(|tls| tls.client.is_some());
    if options.spares_bridge && (own.credentials.is_some() || has_certificate) {
        (report.steps, report.failure) = ConnectCheck::reach(own, clock).await;
        return skip_login(report, "some brokers allow one connection for each login");
    }
    let mut test_session = SessionConfig {
        client_id: format!("{}-check-{}", own.client_id, std::process::id()),
        ..own.clone()
    };
    let mut trial = ConnectCheck::run(test_session.clone(), clock.clone()).await;
    let needs_own_id = trial.is_refused;
    if needs_own_id && options.spares_bridge {
        report.steps = trial.steps;
        let why = trial.result.err().unwrap_or_default();
        return skip_login(report, &format!("another client id did not work ({why})"));
    }
    if needs_own_id {
        test_session = own;
        pause(session).await;
        trial = ConnectCheck::run(test_session.clone(), clock.clone()).await;
    }
    report.steps = trial.steps;
    match trial.result {
        Ok(limits) => report.limits = Some(limits),
        Err(why) => {
            report.failure = Some(why);
            return report;
        }
    }
    let asked = &usage.wanted.subscriptions;
    // A broker has a session for a new client id only if it has replaced this id.
    let is_kept = session.kind != SessionKind::Ephemeral && (needs_own_id || trial.session_present);
    let mut version = None;
    if is_kept {
        report.not_tried = (!asked.is_empty()).then(|| {
            "the topic filters: the broker allows only the session of the bridge, and a subscription \
             would change it; start the bridge, and `mqtt-bridge status` names each refused filter"
                .to_owned()
        });
    } else {
        // This also removes the session of the first connection.
        test_session.kind = SessionKind::Ephemeral;
        (report.filters, version) = subscribe(test_session.clone(), asked, &clock).await;
    }
    if usage.roles.destination || (usage.roles.source && session.kind != SessionKind::Ephemeral) {
        report.advice.push(advice(version.as_deref()));
    }
    let topics = tests.iter().map(|test| test.message.topic.clone());
    report.topics = if options.publish && usage.roles.destination {
        publish_to(test_session, topics.collect(), clock).await
    } else {
        topics.map(|topic| (topic.to_string(), None)).collect()
    };
    report
}

/// Waits until the broker allows the next connection.
async fn pause(session: &SessionConfig) {
    if let Some(interval) = session.limits.connect_interval {
        sleep(interval).await;
    }
}

/// The report of a test that has reached the broker at most.
fn skip_login(mut report: ProbeReport, why: &str) -> ProbeReport {
    if report.failure.is_none() {
        report.skipped_login = true;
        report.not_tried = Some(format!(
            "the login, the topic filters and the topics: a bridge with this configuration may be \
             running, and {why}. {LOGIN_REMEDY}"
        ));
    }
    report
}

/// Publishes an empty message to each topic. Returns for each topic why the broker refuses it.
async fn publish_to(
    test_session: SessionConfig,
    topics: Vec<Topic>,
    clock: Arc<dyn Clock>,
) -> Vec<(String, Option<String>)> {
    pause(&test_session).await;
    // The connection of a closed reader resumes a persistent session, and takes no message.
    let reader = MqttReader::start(test_session, Vec::new(), clock);
    let writer = reader.writer(None);
    reader.close().await;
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
        Err(AdmissionError::KeyBusy) => Some("the session is busy".to_owned()),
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
    // Clouds close the connection on a filter that they do not know, or on one too many.
    let may_ask = test_session.preset.is_none() && test_session.limits.max_filters.is_none();
    let version = TopicFilter::parse(VERSION).ok().filter(|_| may_ask);
    subscriptions.extend(version.map(|filter| Subscription {
        filter,
        qos: QoS::AtMostOnce,
        no_local: false,
    }));
    pause(&test_session).await;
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
