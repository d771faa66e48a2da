//! Tests whether a broker can do what the configuration needs, and finds the settings for it.
//!
//! A session that may be that of the bridge is only resumed: the test acknowledges none of its
//! messages, and changes none of its subscriptions. A session of the test is removed at the end.

mod client;
mod findings;
mod login;

use std::time::Duration;

use bridge_core::quantity::show_size;
use bridge_core::{Outgoing, QoS, Subscription, Topic, TopicFilter};
use bridge_mqtt::{ConnAck, Protocol};
use bridge_transport_kit::{ProbeOptions, ProbeReport, SessionUse, SkippedBy};
use futures_util::future::join_all;
use tokio::time::Instant;

use self::client::{ProbeClient, RequestError};
use self::findings::{note, problem};
use crate::receive::{respelled, unsupported_code};
use crate::{Brokers, Endpoint, SessionConfig, SessionKind};

/// How long to wait for a message that has to arrive.
const EXPECTED_WITHIN: Duration = Duration::from_secs(3);
/// How long to wait for a message that need not arrive.
const OPTIONAL_WITHIN: Duration = Duration::from_millis(500);
/// With a shorter round trip, the CPU or the disk usually limits a backlog before the window does.
const LONG_LINE: Duration = Duration::from_millis(10);
const QUEUE_ADVICE: &str = "a broker does not say how many messages it keeps for a client that is away or slow (in \
                            Mosquitto: `max_queued_messages`, 1000 by default); see \"Prepare your broker\" in the book";

/// The test of one session at one broker, after the login.
struct BrokerProbe<'a> {
    /// The session, with the client id and the version of MQTT that the broker has accepted.
    config: SessionConfig,
    /// What the broker has announced, also to a client of MQTT 5 if the session has 3.1.1.
    said: ConnAck,
    has_mqtt5: bool,
    /// The broker allows only the session of the bridge.
    is_bridges_session: bool,
    usage: &'a SessionUse,
    options: ProbeOptions,
    report: ProbeReport,
}

/// Tests a session at one of its brokers.
pub(crate) async fn probe(
    session: &SessionConfig,
    broker: &Endpoint,
    usage: &SessionUse,
    tests: &[Outgoing],
    options: ProbeOptions,
) -> ProbeReport {
    let own = SessionConfig {
        brokers: Brokers::one(broker.clone()),
        ..session.clone()
    };
    let mut report = ProbeReport {
        server: broker.to_string(),
        ..ProbeReport::default()
    };
    let is_two_way = usage.wanted.subscriptions.iter().any(|it| it.no_local);
    let login = login::log_in(&own, options.spares_bridge, is_two_way, &mut report);
    let Some((mut config, said)) = Box::pin(login).await else {
        return report;
    };
    let has_own_id = config.client_id == own.client_id;
    if !has_own_id && let Some(second) = &mut config.publisher_client_id {
        *second = format!("{second}-check-{}", std::process::id());
    }
    let probe = BrokerProbe {
        // A broker has a session for a new client id only if it has replaced this id.
        is_bridges_session: own.kind != SessionKind::Ephemeral
            && (has_own_id || said.session_present),
        has_mqtt5: config.protocol == Protocol::V5,
        config,
        said,
        usage,
        options,
        report,
    };
    Box::pin(probe.run(tests)).await
}

impl BrokerProbe<'_> {
    async fn run(mut self, tests: &[Outgoing]) -> ProbeReport {
        let roles = self.usage.roles;
        self.test_publishers_session().await;
        if !self.is_bridges_session {
            self.learn_limits().await;
            let granted = self.test_filters().await;
            self.test_fetch(&granted).await;
            self.test_sharing(&granted).await;
            self.test_no_local(&granted, tests).await;
            self.test_drop_counter().await;
            self.test_subscribers_session(&granted).await;
        } else if roles.source {
            self.skip_filters();
        }
        self.test_second_connection().await;
        Box::pin(self.test_further_connections()).await;
        self.test_topics(tests).await;
        if roles.destination {
            self.report.round_trip = Box::pin(self.measure_round_trip()).await;
            self.find_max_rate();
        }
        if !self.is_bridges_session && self.is_persistent() {
            let mut client = ProbeClient::new(self.test_config());
            if let Err(why) = client.reconnect().await {
                let id = &self.config.client_id;
                let text = format!(
                    "cannot remove the session `{id}` of this test, so delete it at the broker: {why}"
                );
                self.report.findings.push(problem(text, &[]));
            }
            client.disconnect().await;
        }
        if roles.destination || (roles.source && self.is_persistent()) {
            self.report.advice.push(QUEUE_ADVICE.to_owned());
        }
        let (config, said) = (&self.config, &self.said);
        let announced = [
            findings::published_qos(config, self.options, said.maximum_qos),
            findings::retain(config, self.options, said),
            findings::session_expiry(config, said).filter(|_| roles.source),
            findings::identifiers(config, self.usage, said),
        ];
        self.report.findings.extend(announced.into_iter().flatten());
        // Without MQTT 5, the values are only the defaults of the protocol.
        self.report.limits = self.has_mqtt5.then(|| findings::limits(said));
        self.report
    }

    fn is_persistent(&self) -> bool {
        self.config.kind != SessionKind::Ephemeral
    }

    /// The settings for requests: within the QoS of the broker, and with a clean start if that is safe.
    fn test_config(&self) -> SessionConfig {
        let mut config = self.config.clone();
        config.limits.max_qos = Some(config.limits.highest_qos().min(self.said.maximum_qos) as u8);
        if !self.is_bridges_session {
            config.kind = SessionKind::Ephemeral;
        }
        config
    }

    /// A broker announces nothing on MQTT 3.1.1. It may on MQTT 5, and a SUBACK shows its QoS.
    async fn learn_limits(&mut self) {
        if self.has_mqtt5 || self.config.preset.is_some() {
            return;
        }
        let mut client = ProbeClient::new(SessionConfig {
            protocol: Protocol::V5,
            bridge_bit: false,
            ..self.test_config()
        });
        if let Ok(said) = client.connect().await {
            self.said = ConnAck {
                session_expiry: None,
                keep_alive: None,
                ..said
            };
            self.has_mqtt5 = true;
            let text = "the broker also has MQTT 5, in which it can say that it refuses a message: \
                        `protocol: 5` replaces `bridge_bit` and `bridge_bit_fallback`";
            self.report.findings.push(note(text, &[]));
        } else if let Some(qos) = self.options.published_qos
            && let Some(asked) = subscription(ProbeOptions::LEVEL, qos)
        {
            client = ProbeClient::new(self.test_config());
            let granted = client.subscribe(&asked).await.ok();
            self.said.maximum_qos = granted
                .filter(|it| *it < qos)
                .unwrap_or(self.said.maximum_qos);
        }
        client.disconnect().await;
    }

    /// The bridge takes a missing session for a sign that the broker has lost its retained messages.
    async fn test_publishers_session(&mut self) {
        let roles = self.usage.roles;
        let only_publishes = !roles.source || self.config.second_client_id(roles).is_some();
        if !(only_publishes && self.is_persistent() && self.restores()) {
            return;
        }
        let mut client = ProbeClient::new(self.config.clone());
        if client.reconnect().await.is_ok_and(|it| !it.session_present) {
            self.propose_no_restores();
        }
        client.disconnect().await;
    }

    const fn restores(&self) -> bool {
        self.options.retains && self.config.restore_retained
    }

    fn propose_no_restores(&mut self) {
        let text = "the broker reports no session after a reconnect, so the bridge would send it all \
                    retained messages again each time";
        self.report
            .findings
            .push(note(text, &["restore_retained: false"]));
    }

    fn skip_filters(&mut self) {
        for filter in self.usage.wanted.filters() {
            if let Some(code) = unsupported_code(&self.said, &filter) {
                self.report
                    .filters
                    .push((filter.to_string(), Some(code.to_string())));
            }
        }
        let text = "the topic filters: the broker allows only the session of the bridge, and a subscription \
                    would change it; start the bridge, and `mqtt-bridge status` names each refused filter";
        self.report.not_tried = Some(text.to_owned());
    }

    /// Returns the subscriptions that the broker grants, as they were requested.
    async fn test_filters(&mut self) -> Vec<Subscription> {
        let mut client = ProbeClient::new(self.test_config());
        let (mut granted, mut is_silent) = (Vec::new(), false);
        for wanted in &self.usage.wanted.subscriptions {
            let qos = wanted.qos.min(self.config.limits.highest_qos());
            let Some(mut asked) = subscription(&in_own_group(&wanted.filter), qos) else {
                continue;
            };
            asked.no_local = wanted.no_local;
            let answer = match unsupported_code(&self.said, &asked.filter) {
                Some(code) => Err(RequestError::Refused(code)),
                None if is_silent => Err(RequestError::Unanswered),
                None => client.subscribe(&asked).await,
            };
            is_silent |= matches!(answer, Err(RequestError::Unanswered));
            if let Ok(given) = answer {
                granted.push(asked);
                if given < qos {
                    let finding = findings::granted_qos(&wanted.filter, given);
                    self.report.findings.push(finding);
                }
            }
            let why = answer.err().map(|why| why.to_string());
            self.report.filters.push((wanted.filter.to_string(), why));
        }
        client.disconnect().await;
        granted
    }

    /// Access rules may allow the filter of a route, and deny the filters that fetch its retained messages.
    async fn test_fetch(&mut self, granted: &[Subscription]) {
        let can_fetch = self.config.protocol == Protocol::V5
            && self.said.subscription_ids_available
            && self.said.wildcards_available;
        if !can_fetch {
            return;
        }
        let most = self.config.limits.max_filters.unwrap_or(usize::MAX);
        let mut client = ProbeClient::new(self.test_config());
        for regular in granted {
            let skipped = self.usage.wanted.skipped.get(&regular.filter).copied();
            let spellings = respelled(&regular.filter).unwrap_or_default();
            if regular.filter.share_group().is_some()
                || skipped == Some(SkippedBy::All)
                || granted.len() + spellings.len() > most
            {
                continue;
            }
            for filter in spellings {
                let asked = Subscription {
                    filter,
                    qos: QoS::AtMostOnce,
                    no_local: regular.no_local,
                };
                if let Err(why) = client.subscribe(&asked).await {
                    let finding =
                        findings::denied_fetch(&regular.filter, &asked.filter, &why, skipped);
                    self.report.findings.push(finding);
                    if matches!(why, RequestError::Unanswered) {
                        return client.disconnect().await;
                    }
                    break;
                }
            }
        }
        client.disconnect().await;
    }

    /// A broker without MQTT 5 may grant `$share/…` as a plain topic. Only a message shows this.
    async fn test_sharing(&mut self, granted: &[Subscription]) {
        let shared = granted.iter().find(|it| it.filter.share_group().is_some());
        let is_known = self.has_mqtt5 || self.config.preset.is_some();
        if is_known {
            return;
        }
        let Some((asked, topic)) = shared.and_then(narrowed) else {
            return;
        };
        let config = SessionConfig {
            bridge_bit: false,
            ..self.test_config()
        };
        let mut client = ProbeClient::watching(config, &topic);
        let is_subscribed = client.subscribe(&asked).await.is_ok();
        if !(is_subscribed && self.comes_back(&mut client, &topic, EXPECTED_WITHIN).await) {
            let text = format!(
                "the broker grants `$share`, but may take it for a plain topic and send nothing ({}); \
                 use `session_mode: exclusive` and filters without `$share`",
                self.unconfirmed(&topic)
            );
            self.report.findings.push(problem(text, &[]));
        }
        client.disconnect().await;
    }

    /// A broker may accept No Local or the bridge bit, and ignore it.
    async fn test_no_local(&mut self, granted: &[Subscription], tests: &[Outgoing]) {
        let is_requested = self.config.protocol == Protocol::V5 || self.config.bridge_bit;
        let two_way = granted.iter().filter(|it| it.no_local && is_requested);
        let is_published = |topic: &Topic| tests.iter().any(|it| it.message.topic == *topic);
        let found = two_way
            .filter_map(narrowed)
            .find(|(_, topic)| is_published(topic));
        let Some((asked, topic)) = found.filter(|_| self.options.publish) else {
            return;
        };
        let mut client = ProbeClient::watching(self.test_config(), &topic);
        let is_subscribed = client.subscribe(&asked).await.is_ok();
        if is_subscribed && self.comes_back(&mut client, &topic, OPTIONAL_WITHIN).await {
            let text = "the broker sends the session its own messages in spite of No Local or the bridge \
                        bit; use different topics for each direction";
            self.report.findings.push(problem(text, &[]));
        }
        client.disconnect().await;
    }

    /// Only a declared counter has to work.
    async fn test_drop_counter(&mut self) {
        let Some(counter) = self.config.drop_counter.clone().filter(|it| it.is_declared) else {
            return;
        };
        let name = counter.topic.as_str();
        let Some(asked) = subscription(name, QoS::AtMostOnce) else {
            return;
        };
        let mut client = ProbeClient::watching(self.test_config(), &counter.topic);
        let is_readable = client.subscribe(&asked).await.is_ok()
            && client.receive(EXPECTED_WITHIN).await.is_some_and(|it| {
                it.retain
                    && String::from_utf8_lossy(&it.payload)
                        .trim()
                        .parse::<u64>()
                        .is_ok()
            });
        client.disconnect().await;
        if !is_readable {
            let text = format!(
                "no retained number arrives on `{name}`; let this login read it, or remove `drop_counter`"
            );
            self.report.findings.push(problem(text, &[]));
        }
    }

    /// Some brokers keep only a session that has subscriptions, and some keep it and do not say so.
    async fn test_subscribers_session(&mut self, granted: &[Subscription]) {
        let is_promised = self.is_persistent() && self.said.session_expiry != Some(0);
        let acknowledged = granted
            .iter()
            .filter(|it| it.qos > QoS::AtMostOnce && is_promised);
        let first = acknowledged.min_by_key(|it| it.filter.share_group().is_some());
        let Some((mut asked, topic)) = first.and_then(narrowed) else {
            return;
        };
        asked.no_local = false;
        let config = SessionConfig {
            kind: self.config.kind,
            bridge_bit: false,
            ..self.test_config()
        };
        let mut client = ProbeClient::watching(config, &topic);
        if client.subscribe(&asked).await.is_ok()
            && client.reconnect().await.is_ok_and(|it| !it.session_present)
        {
            if self.comes_back(&mut client, &topic, EXPECTED_WITHIN).await {
                let text = "the broker keeps the session but says that it has none, so the bridge warns \
                            of a lost session after each reconnect";
                self.report.findings.push(note(text, &[]));
            } else {
                // No setting is proposed: it would end a session that the broker may keep after all.
                let text = format!(
                    "the broker says that it keeps no session, so messages may be lost while the bridge is not \
                     connected ({}); change that at the broker, or accept it with `session_mode: ephemeral`",
                    self.unconfirmed(&topic)
                );
                self.report.findings.push(problem(text, &[]));
            }
            if self.restores() && self.config.publisher_client_id.is_none() {
                self.propose_no_restores();
            }
        }
        client.disconnect().await;
    }

    async fn test_second_connection(&mut self) {
        let Some(client_id) = self.config.second_client_id(self.usage.roles).cloned() else {
            return;
        };
        let mut first = ProbeClient::new(self.test_config());
        let mut second = ProbeClient::new(SessionConfig {
            client_id,
            ..self.test_config()
        });
        let both = async {
            first.reconnect().await?;
            second.connect().await?;
            first.ping().await
        };
        if let Err(why) = both.await {
            let text = format!(
                "two connections at a time do not work ({why}); remove `publisher_client_id`"
            );
            self.report.findings.push(problem(text, &[]));
        }
        first.disconnect().await;
        second.disconnect().await;
    }

    /// A broker may refuse the further client ids, or take all of them for one client.
    async fn test_further_connections(&mut self) {
        if self.config.connections == 1 {
            return;
        }
        let first = self.test_config();
        let further = first.further_client_ids().map(|client_id| SessionConfig {
            client_id,
            ..first.clone()
        });
        let all = std::iter::once(first.clone()).chain(further);
        let mut clients: Vec<_> = all.map(ProbeClient::new).collect();
        let connects = join_all(clients.iter_mut().map(ProbeClient::reconnect)).await;
        let pings = join_all(clients.iter_mut().map(ProbeClient::ping)).await;
        let refusal = connects.into_iter().find_map(Result::err);
        let loss = pings.into_iter().find_map(Result::err);
        if let Some(why) = refusal.map(RequestError::from).or(loss) {
            let text = format!(
                "{} connections at a time do not work ({why}); the broker has to allow this login further \
                 client ids, which end in `-c2`, `-c3` and so on",
                first.connections
            );
            self.report
                .findings
                .push(problem(text, &["connections: 1"]));
        } else if !self.is_bridges_session {
            let text = format!(
                "{} connections at a time work with the client ids of this check; those of the bridge, which \
                 end in `-c2`, `-c3` and so on, were not tried",
                first.connections
            );
            self.report.findings.push(note(text, &[]));
        }
        join_all(clients.iter_mut().map(ProbeClient::disconnect)).await;
    }

    /// The shortest of three pings, if the line is long.
    async fn measure_round_trip(&self) -> Option<Duration> {
        // The last step is the login, which has taken at least one round trip.
        (self.report.steps.last()).filter(|(_, took)| *took >= LONG_LINE)?;
        let mut client = ProbeClient::new(self.test_config());
        client.reconnect().await.ok()?;
        let mut shortest = Duration::MAX;
        for _ in 0..3 {
            let began = Instant::now();
            client.ping().await.ok()?;
            shortest = shortest.min(began.elapsed());
        }
        client.disconnect().await;
        (shortest >= LONG_LINE).then_some(shortest)
    }

    fn find_max_rate(&mut self) {
        let (config, report) = (self.test_config(), &mut self.report);
        let window = match config.protocol {
            Protocol::V5 => config.max_in_flight.get().min(self.said.receive_maximum),
            Protocol::V311 => config.max_in_flight.get(),
        };
        let count = u64::from(config.connections);
        // A route that allows QoS 2 may still carry only messages of QoS 1.
        let qos = config.limits.highest_qos().min(QoS::AtLeastOnce);
        let of_window = (self.options.published_qos)
            .and_then(|used| report.rate_of_window(count * u64::from(window), used.min(qos)))
            .map(|rate| (rate, config.describe_window(window)));
        let declared = config.limits.rate.map(|rate| {
            let cause = config.describe_rate(&rate.to_string(), "rate");
            (count * u64::from(rate.get()), cause)
        });
        report.max_rate = of_window.into_iter().chain(declared).min();
        if let Some(bytes) = config.limits.bandwidth {
            let cause = config.describe_rate(&show_size(bytes.get()), "bandwidth");
            let text = format!("a backlog of large messages has a limit: {cause}");
            report.advice.push(text);
        }
    }

    async fn test_topics(&mut self, tests: &[Outgoing]) {
        let mut client = ProbeClient::new(self.test_config());
        for topic in tests.iter().map(|test| &test.message.topic) {
            let why = if self.options.publish {
                client.publish(topic).await.err()
            } else {
                None
            };
            self.report
                .topics
                .push((topic.to_string(), why.map(|why| why.to_string())));
        }
        client.disconnect().await;
    }

    /// Whether the test may publish, and `client` then receives its own message.
    async fn comes_back(&self, client: &mut ProbeClient, topic: &Topic, within: Duration) -> bool {
        self.options.publish
            && client.publish(topic).await.is_ok()
            && client
                .receive(within)
                .await
                .is_some_and(|it| it.payload.is_empty())
    }

    /// Why no message has shown that a subscription works.
    fn unconfirmed(&self, topic: &Topic) -> String {
        if self.options.publish {
            format!("a test message to `{topic}` was denied or did not arrive")
        } else {
            format!("--publish tries it with a message to `{topic}`")
        }
    }
}

fn subscription(filter: &str, qos: QoS) -> Option<Subscription> {
    Some(Subscription {
        filter: TopicFilter::parse(filter).ok()?,
        qos,
        no_local: false,
    })
}

/// In the group of the bridge, the test would take messages away from it.
fn in_own_group(filter: &TopicFilter) -> String {
    match filter.share_group() {
        Some(_) => format!("$share/check{}/{}", std::process::id(), filter.pattern()),
        None => filter.to_string(),
    }
}

/// A subscription to one topic of `asked`, which has no traffic if it replaces a wildcard.
fn narrowed(asked: &Subscription) -> Option<(Subscription, Topic)> {
    let filter = asked
        .filter
        .as_str()
        .replace(['+', '#'], ProbeOptions::LEVEL);
    let filter = TopicFilter::parse(&filter).ok()?;
    let topic = Topic::parse(filter.pattern()).ok()?;
    Some((
        Subscription {
            filter,
            ..asked.clone()
        },
        topic,
    ))
}
