//! `bridge check --connect`: whether every session of a configuration can connect, subscribe and
//! publish.
//!
//! Each connection has a client id of its own, no will, and no session that the broker keeps. So it
//! does not disturb a running bridge with the same configuration.

mod other;

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bridge_config::{Config, Paint, show_size};
use bridge_core::{
    Answer, Clock, Message, Name, NotAdmitted, Outgoing, QoS, Sink as _, Source as _, Subscription,
    SystemClock, TemplateContext, TextTemplate, Topic, TopicFilter,
};
use bridge_postgres::{Connector, Failure};
use bridge_transport::{
    BrokerLimits, Brokers, Reader, SessionConfig, SessionKind, Trial, Writer, WriterIdentity,
};
use clap::Args;
use futures_util::future::{join_all, join3};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::sessions::{sinks, sources, wanted};
use crate::show;

/// How long the broker may take to answer to the subscriptions, and to each test message.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long to wait for the version of the broker, which not every broker publishes.
const FOR_VERSION: Duration = Duration::from_millis(500);
/// The topic where some brokers publish their name and version.
const VERSION: &str = "$SYS/broker/version";
/// Replaces each wildcard in the topic of a test message.
const LEVEL: &str = "bridge-check";

/// The options of `bridge check` that connect to the brokers.
#[derive(Debug, Args)]
pub(crate) struct ConnectArgs {
    /// Also connect to every broker, with separate client ids: show how long each step takes, which
    /// topic filters the broker grants, and its limits
    #[arg(long)]
    connect: bool,
    /// Also publish an empty message for each topic filter of each binding, to learn whether the
    /// broker accepts the topic. Subscribers of these topics receive the messages
    #[arg(long, requires = "connect")]
    publish: bool,
}

/// The results of all sessions, and of the database with the queue.
pub(crate) struct ConnectReport {
    sessions: Vec<SessionReport>,
    database: Option<DatabaseReport>,
}

/// Whether the database with the queue can be reached.
struct DatabaseReport {
    place: String,
    why_not: Option<String>,
}

/// The result of one session at one broker.
struct SessionReport {
    session: Name,
    broker: String,
    /// The steps of connecting, and how long each took.
    steps: Vec<(&'static str, Duration)>,
    /// Why the session cannot connect; otherwise the limits, which only an MQTT broker has.
    result: Result<Option<BrokerLimits>, String>,
    /// Each filter, and why it is not granted, if it is not.
    filters: Vec<(String, Option<String>)>,
    /// Each topic, and why the broker refused a message to it, if it did.
    topics: Vec<(String, Option<String>)>,
    /// Whether the topics were tried (`--publish`).
    tried_topics: bool,
    advice: Vec<String>,
}

impl ConnectArgs {
    /// Connects to every broker, if the command line asks for it.
    pub(crate) fn run(&self, config: &Config) -> anyhow::Result<Option<ConnectReport>> {
        if !self.connect {
            return Ok(None);
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .context("cannot start connecting")?;
        let sessions = config.sessions.values().flat_map(|session| {
            let brokers = session.brokers.iter();
            brokers.map(|broker| self.ask(config, session, Brokers::one(broker.clone())))
        });
        let database = async {
            let queue = config.shared_queue.as_ref()?;
            let connector = Connector::new(queue.database.clone());
            let connected = timeout(PATIENCE, connector.connect(PATIENCE, &())).await;
            let connected = connected.unwrap_or(Err(Failure::TimedOut { after: PATIENCE }));
            Some(DatabaseReport {
                place: queue.database.to_string(),
                why_not: connected.err().map(|failure| failure.to_string()),
            })
        };
        let others = config
            .other_sessions
            .values()
            .map(|session| other::ask(config, session, self.publish));
        let (mut sessions, others, database) =
            runtime.block_on(join3(join_all(sessions), join_all(others), database));
        sessions.extend(others);
        Ok(Some(ConnectReport { sessions, database }))
    }

    /// Tests one session at one broker.
    async fn ask(
        &self,
        config: &Config,
        session: &SessionConfig,
        broker: Brokers,
    ) -> SessionReport {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let name = &session.name;
        let mut test_session = session.clone();
        test_session.client_id = format!("{}-check-{}", session.client_id, std::process::id());
        test_session.kind = SessionKind::Ephemeral;
        test_session.status = None;
        test_session.brokers = broker;
        let trial = Trial::run(test_session.clone(), clock.clone()).await;
        let mut report = SessionReport {
            session: name.clone(),
            broker: test_session.brokers.to_string(),
            steps: trial.steps,
            result: trial.result.map(Some),
            filters: Vec::new(),
            topics: Vec::new(),
            tried_topics: self.publish,
            advice: Vec::new(),
        };
        if report.result.is_err() {
            return report;
        }
        let reads = sources(config).contains(name);
        let asked = wanted(config, name).subscriptions;
        let (filters, version) = subscribe(test_session.clone(), &asked, &clock).await;
        report.filters = filters;
        let writes = sinks(config).contains(name);
        if writes || (reads && matches!(session.kind, SessionKind::Persistent { .. })) {
            report.advice.push(advice(version.as_deref()));
        }
        if writes {
            report.topics = self.publish(config, test_session, &clock).await;
        }
        report
    }

    /// Publishes an empty message for each topic filter of each binding, if `--publish` is set.
    /// Returns why the broker refuses them.
    async fn publish(
        &self,
        config: &Config,
        test_session: SessionConfig,
        clock: &Arc<dyn Clock>,
    ) -> Vec<(String, Option<String>)> {
        let topics = test_messages(config, &test_session.name)
            .into_iter()
            .map(|test| test.message.topic);
        if !self.publish {
            return topics.map(|topic| (topic.to_string(), None)).collect();
        }
        let writer = Writer::start(test_session, WriterIdentity::ClientId, clock.clone());
        let publish = async |topic: Topic| {
            while !writer.link().is_up() {
                writer.changed(writer.link()).await;
            }
            let admitted = writer.publish(Message::new(topic, Vec::new()).into()).await;
            match admitted {
                Ok(answer) => match answer.await {
                    Answer::Answered { code, .. } if !code.is_refusal() => None,
                    Answer::Answered { code, .. } => Some(code.to_string()),
                    _ => Some("the broker closed the connection because of it".to_owned()),
                },
                Err(NotAdmitted::LinkDown) => Some("the connection ended".to_owned()),
                Err(NotAdmitted::Refused(reason)) => Some(reason.to_string()),
            }
        };
        let mut said = Vec::new();
        for topic in topics {
            let answer = timeout(PATIENCE, publish(topic.clone())).await;
            let answer = answer.unwrap_or_else(|_| Some("no answer arrived".to_owned()));
            said.push((topic.to_string(), answer));
        }
        writer.close().await;
        said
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
    let reader = Reader::start(test_session, subscriptions, clock.clone());
    let answered = timeout(PATIENCE, reader.answered()).await.is_ok();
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

/// The test messages: one for each binding of the session and each topic filter of its route.
fn test_messages(config: &Config, session: &Name) -> Vec<Outgoing> {
    let mut tests = Vec::new();
    for route in &config.routes {
        for binding in route
            .bindings
            .iter()
            .filter(|binding| binding.sink == *session)
        {
            for asked in &route.subscriptions {
                let levels = asked.filter.levels().map(|level| match level {
                    "+" | "#" => LEVEL,
                    level => level,
                });
                let levels: Vec<_> = levels.collect();
                let Ok(topic) = Topic::parse(&levels.join("/")) else {
                    continue;
                };
                let context = TemplateContext {
                    topic: &topic,
                    session: &route.source,
                    route: &route.name,
                };
                let Ok(target) = binding.topic.render(&context) else {
                    continue;
                };
                let render = |(name, template): &(String, TextTemplate)| {
                    Some((name.clone(), template.render(&context, &[]).ok()?))
                };
                let mut message = Message::new(target, Vec::new());
                message
                    .properties
                    .user_properties
                    .extend(binding.envelope.headers.iter().filter_map(render));
                let parameters = binding
                    .envelope
                    .parameters
                    .iter()
                    .filter_map(render)
                    .collect();
                tests.push(Outgoing {
                    message,
                    parameters,
                });
            }
        }
    }
    tests.sort_by_key(|test| test.message.topic.clone());
    tests.dedup();
    tests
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

impl SessionReport {
    fn is_fine(&self) -> bool {
        let mut answers = self.filters.iter().chain(&self.topics);
        self.result.is_ok() && answers.all(|(_, why)| why.is_none())
    }

    fn render(&self, out: &mut String, paint: Paint) {
        let _ = writeln!(out, "{} {}", self.session, self.broker);
        let steps = self.steps.iter();
        let steps = steps.map(|(step, took)| format!("{step} {:.1} ms", took.as_secs_f64() * 1e3));
        let steps: Vec<_> = steps.collect();
        let mut line = |name: &str, text: &str| {
            // Writing into a String cannot fail.
            let _ = writeln!(out, "  {name:<10} {text}");
        };
        line("steps", &steps.join(", "));
        match &self.result {
            Ok(None) => {}
            Ok(Some(limits)) => line("limits", &render_limits(limits)),
            Err(why) => line("failed", &paint.red(&show::text(why))),
        }
        for (filter, why) in &self.filters {
            let answer = match why {
                None => paint.green("granted"),
                Some(why) => paint.red(&format!("not granted: {}", show::text(why))),
            };
            line("read", &format!("{filter}  {answer}"));
        }
        for (topic, why) in &self.topics {
            let answer = match why {
                None if self.tried_topics => paint.green("accepted"),
                None => "not tried: see --publish".to_owned(),
                Some(why) => paint.red(&format!("refused: {}", show::text(why))),
            };
            line("publish", &format!("{topic}  {answer}"));
        }
        for advice in &self.advice {
            line("advice", advice);
        }
    }

    fn to_json(&self) -> Value {
        let steps = self.steps.iter();
        let steps =
            steps.map(|(step, took)| json!({ "step": step, "ms": took.as_secs_f64() * 1e3 }));
        let limits = self.result.as_ref().ok().and_then(Option::as_ref);
        let answers = |answers: &[(String, Option<String>)], asked: bool| -> Value {
            let answers = answers.iter().map(|(topic, why)| {
                let fine = asked.then_some(why.is_none());
                json!({ "topic": topic, "granted": fine, "why": why })
            });
            answers.collect()
        };
        json!({
            "session": self.session.as_str(),
            "broker": self.broker,
            "steps": steps.collect::<Vec<_>>(),
            "connected": self.result.is_ok(),
            "why_not": self.result.as_ref().err(),
            "limits": limits.map(|limits| json!({
                "maximum_qos": limits.maximum_qos as u8,
                "retain": limits.retain_available,
                "receive_maximum": limits.receive_maximum,
                "maximum_packet_size": limits.maximum_packet_size,
                "wildcards": limits.wildcards_available,
                "shared_subscriptions": limits.shared_available,
                "keep_alive_seconds": limits.keep_alive,
            })),
            "reads": answers(&self.filters, true),
            "publishes": answers(&self.topics, self.tried_topics),
            "advice": self.advice,
        })
    }
}

fn render_limits(limits: &BrokerLimits) -> String {
    let mut text = format!("QoS up to {}", limits.maximum_qos as u8);
    let _ = write!(text, ", {} messages at a time", limits.receive_maximum);
    match limits.maximum_packet_size {
        Some(size) => {
            let _ = write!(text, ", packets up to {}", show_size(size.into()));
        }
        None => text.push_str(", packets of any size"),
    }
    let lacks = [
        (limits.retain_available, "retained messages"),
        (limits.wildcards_available, "wildcards"),
        (limits.shared_available, "shared subscriptions"),
    ];
    for (there, what) in lacks {
        if !there {
            let _ = write!(text, ", no {what}");
        }
    }
    if let Some(seconds) = limits.keep_alive {
        let _ = write!(text, ", keep-alive {seconds}s");
    }
    text
}

impl ConnectReport {
    /// Whether no session has a problem.
    pub(crate) fn are_fine(&self) -> bool {
        let database = self.database.as_ref();
        self.sessions.iter().all(SessionReport::is_fine)
            && database.is_none_or(|database| database.why_not.is_none())
    }

    /// The text for people.
    pub(crate) fn render(&self, paint: Paint) -> String {
        let mut out = String::new();
        if let Some(DatabaseReport { place, why_not }) = &self.database {
            let state = match why_not {
                None => paint.green("can be reached"),
                Some(why) => paint.red(&show::text(why)),
            };
            // Writing into a String cannot fail.
            let _ = writeln!(out, "\n{place}: {state}");
        }
        for report in &self.sessions {
            out.push('\n');
            report.render(&mut out, paint);
        }
        let bad = self
            .sessions
            .iter()
            .filter(|report| !report.is_fine())
            .count();
        if bad > 0 {
            let label = paint.red("not ready:");
            // Writing into a String cannot fail.
            let _ = writeln!(
                out,
                "\n{label} {bad} of {} connections have a problem; if a topic is not authorized, check the ACL of \
                 the broker",
                self.sessions.len()
            );
        }
        out
    }

    /// The sessions as JSON.
    pub(crate) fn sessions_json(&self) -> Value {
        self.sessions.iter().map(SessionReport::to_json).collect()
    }

    /// The database as JSON.
    pub(crate) fn database_json(&self) -> Option<Value> {
        let DatabaseReport { place, why_not } = self.database.as_ref()?;
        Some(json!({ "place": place, "connected": why_not.is_none(), "why_not": why_not }))
    }
}
