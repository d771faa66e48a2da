//! `mqtt-bridge check --connect`: whether every session of a configuration can connect, subscribe and
//! publish.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bridge_config::ColorMode;
use bridge_core::quantity::show_size;
use bridge_core::{
    Message, Name, Outgoing, QoS, SystemClock, TemplateContext, TemplateValue, Topic,
};
use bridge_lease::LeaseStoreError;
use bridge_net::credentials::CredentialStore;
use bridge_queue::{JournalSnapshot, LockHolder};
use bridge_runtime::RetainPolicy;
use bridge_service::{Config, DatabaseCheck, Promise, check_database, session_use};
use bridge_transport_kit::{BrokerLimits, ProbeFinding, ProbeOptions, ProbeReport, Roles};
use clap::Args;
use futures_util::future::{join_all, join3};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::output;

/// How long the database may take to accept a connection.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Replaces each wildcard in the topic of a test message.
const LEVEL: &str = ProbeOptions::LEVEL;

/// The options of `mqtt-bridge check` that connect to the brokers.
#[derive(Debug, Args)]
pub(crate) struct ConnectArgs {
    /// Also connect to every broker, with separate client ids: show how long each step takes, which
    /// topic filters the broker grants, its limits, and the settings that it needs
    #[arg(long)]
    connect: bool,
    /// Also publish an empty message for each topic filter of each binding, to learn whether the
    /// broker accepts the topic, and where only a message shows that a subscription works.
    /// Subscribers of these topics receive the messages
    #[arg(long, requires = "connect")]
    publish: bool,
    /// Log in even if a bridge with this configuration may be running. A broker that allows one
    /// connection for each login, or one client id, then disconnects that bridge once
    #[arg(long, requires = "connect")]
    force_login: bool,
}

/// The results of all sessions, and of the database with the queue.
pub(crate) struct ConnectReport {
    sessions: Vec<SessionReport>,
    database: Option<DatabaseCheck>,
    lease: Option<LeaseReport>,
}

/// Whether the store of the lease allows all requests of the bridge.
struct LeaseReport {
    store: String,
    why_not: Option<String>,
}

/// The result of one session at one broker.
struct SessionReport {
    session: Name,
    probe: ProbeReport,
    /// Whether the topics were tried (`--publish`).
    tried_topics: bool,
}

impl ConnectArgs {
    pub(super) const fn is_set(&self) -> bool {
        self.connect
    }

    /// Connects to every broker, if the command line asks for it.
    pub(crate) fn run(&self, config: &Config) -> anyhow::Result<Option<ConnectReport>> {
        if !self.connect {
            return Ok(None);
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .context("cannot start connecting")?;
        let spares_bridge = !self.force_login && may_be_running(config);
        let sessions = config.sessions.iter().map(async |(name, session)| {
            let (usage, tests) = (session_use(config, name), test_messages(config, name));
            let options = ProbeOptions {
                publish: self.publish,
                spares_bridge,
                ..published_to(config, name)
            };
            let probes = session.probe(&usage, &tests, options).await;
            probes.into_iter().map(|probe| SessionReport {
                session: name.clone(),
                probe: with_backlog_rates(
                    with_broken_promises(
                        without_secrets(
                            without_made_up_tables(probe),
                            config,
                            session.credentials(),
                        ),
                        config,
                        name,
                    ),
                    config,
                    name,
                ),
                tried_topics: self.publish,
            })
        });
        let database = check_database(config, TIMEOUT);
        let all = join3(join_all(sessions), database, probe_lease(config));
        let (sessions, database, lease) = runtime.block_on(all);
        let sessions = sessions.into_iter().flatten().collect();
        Ok(Some(ConnectReport {
            sessions,
            database,
            lease,
        }))
    }
}

/// Says which window or rate limits a backlog of the bindings to `session`, in the words of `status`.
fn with_backlog_rates(mut probe: ProbeReport, config: &Config, session: &Name) -> ProbeReport {
    let mut limits = BTreeMap::<_, Vec<_>>::new();
    for route in &config.routes {
        let received = route.subscriptions.iter().map(|asked| asked.qos).max();
        // The limits of the session count bundles, and not their messages.
        let plain = route.bindings.iter().filter(|it| it.bundling().is_none());
        for binding in plain.filter(|it| it.sink == *session) {
            let qos = binding.qos.or(received.min(Some(QoS::AtLeastOnce)));
            let window = qos
                .and_then(|qos| probe.rate_of_window(binding.max_in_flight.get().into(), qos))
                .map(|rate| (rate, binding.describe_window()));
            let all = [probe.max_rate.clone(), window, binding.catch_up_limit()];
            if let Some(lowest) = all.into_iter().flatten().min_by_key(|(rate, _)| *rate) {
                let name = format!("{}/{}", route.name, binding.name);
                limits.entry(lowest).or_default().push(name);
            }
        }
    }
    let line = (probe.round_trip).map(|it| format!("with a round trip of {} ms, ", it.as_millis()));
    for ((rate, cause), bindings) in limits {
        probe.advice.push(format!(
            "{}a backlog of {} is sent at up to {rate} messages per second: {cause}",
            line.as_deref().unwrap_or_default(),
            bindings.join(", ")
        ));
    }
    probe
}

/// Names the bindings that cannot deliver exactly once, because the broker of `session` has no QoS 2 (I39).
fn with_broken_promises(mut probe: ProbeReport, config: &Config, session: &Name) -> ProbeReport {
    let lacks_qos2 = (probe.limits).is_some_and(|it| it.maximum_qos < QoS::ExactlyOnce);
    let broken = Promise::relying_on(config, session).filter(|_| lacks_qos2);
    probe.findings.extend(broken.map(|binding| ProbeFinding {
        is_problem: false,
        text: format!(
            "{binding} delivers at least once, and not exactly once, because this broker has no QoS 2; allow QoS 2 at the broker if you can"
        ),
        settings: Vec::new(),
    }));
    probe
}

/// A table whose name comes from the message has a made-up name here, so it need not exist.
/// Other problems stay, such as a missing right on its schema.
fn without_made_up_tables(mut probe: ProbeReport) -> ProbeReport {
    for table in probe.tables.iter_mut().filter(|it| it.name.contains(LEVEL)) {
        if table.definition.is_some() {
            table.problem = None;
        }
    }
    probe
}

/// Many servers repeat the request in a refusal, with the login, and with the headers and the query of its binding.
fn without_secrets(
    mut probe: ProbeReport,
    config: &Config,
    credentials: Option<&CredentialStore>,
) -> ProbeReport {
    let bindings = config.routes.iter().flat_map(|route| &route.bindings);
    let secrets = bindings.flat_map(|binding| &binding.envelope.secrets);
    let refusals = probe.topics.iter_mut().chain(&mut probe.filters);
    let refusals = refusals.filter_map(|(_, why)| why.as_mut());
    for why in refusals.chain(&mut probe.failure) {
        *why = bridge_core::secrets::mask(why, secrets.clone().map(String::as_str));
        if let Some(credentials) = credentials {
            *why = credentials.mask(why);
        }
    }
    probe
}

/// Tries the store of the lease, if that is possible without taking the lease.
async fn probe_lease(config: &Config) -> Option<LeaseReport> {
    let lease = config.lease.as_ref()?;
    let store = lease.store.open(Arc::new(SystemClock::new()));
    let probed = timeout(TIMEOUT, store.probe(&lease.name)?).await;
    let probed = probed.unwrap_or(Err(LeaseStoreError::TimedOut {
        store: store.to_string(),
        after: TIMEOUT,
    }));
    Some(LeaseReport {
        store: store.to_string(),
        why_not: probed.err().map(|failure| failure.to_string()),
    })
}

/// Whether a process works in the data folder, or the configuration is for replicas, which may run
/// on other machines.
fn may_be_running(config: &Config) -> bool {
    config.lease.is_some()
        || config.shared_queue().is_some()
        || JournalSnapshot::holder_of(&config.data_dir) != LockHolder::Nobody
}

/// The QoS and the retain flag of the messages that the bindings send to a session.
fn published_to(config: &Config, session: &Name) -> ProbeOptions {
    let mut options = ProbeOptions::default();
    for route in &config.routes {
        let source = config.sessions.get(&route.source);
        let has_flag = source.is_some_and(|source| source.info(Roles::SOURCE).has_qos);
        let received = route.subscriptions.iter().map(|asked| asked.qos).max();
        for binding in route.bindings.iter().filter(|it| it.sink == *session) {
            let of_bundles = binding.bundling().map(|_| QoS::AtLeastOnce);
            let qos = of_bundles.or(binding.qos).or(received);
            options.published_qos = options.published_qos.max(qos);
            options.retains |= of_bundles.is_none()
                && match binding.retain {
                    RetainPolicy::Keep => has_flag,
                    RetainPolicy::Always => true,
                    RetainPolicy::Never => false,
                };
        }
    }
    options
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
            for filter in route.filters() {
                let levels = filter.levels().map(|level| match level {
                    "+" | "#" => LEVEL,
                    level => level,
                });
                let levels: Vec<_> = levels.collect();
                let Ok(topic) = Topic::parse(&levels.join("/")) else {
                    continue;
                };
                let context = TemplateContext::example(&topic, &route.source, &route.name);
                let Ok(target) = binding
                    .published_topic()
                    .render_topic(&context.with_stand_in(LEVEL))
                else {
                    continue;
                };
                let headers = binding.envelope.headers.iter();
                let mut message = Message::new(target, Vec::new());
                message.properties.user_properties = headers
                    .filter_map(|(name, template)| Some((name, template.render(&context).ok()?)))
                    .collect();
                let parameters = binding.envelope.parameters.iter();
                let parameters = parameters
                    .map(|(name, template)| {
                        let value = template.value(&context);
                        (name.clone(), value.unwrap_or(TemplateValue::Missing))
                    })
                    .collect();
                tests.push(Outgoing {
                    settings: binding.envelope.settings.clone(),
                    parameters,
                    ..message.into()
                });
            }
        }
    }
    tests.sort_by_key(|test| test.message.topic.clone());
    tests.dedup();
    tests
}

impl SessionReport {
    fn render(&self, out: &mut String, paint: ColorMode) {
        let _ = writeln!(out, "{} {}", self.session, self.probe.server);
        let steps = self.probe.steps.iter();
        let steps = steps.map(|(step, took)| format!("{step} {:.1} ms", took.as_secs_f64() * 1e3));
        let steps: Vec<_> = steps.collect();
        let mut line = |name: &str, text: &str| {
            // Writing into a String cannot fail.
            let _ = writeln!(out, "  {name:<10} {text}");
        };
        line("times", &steps.join(", "));
        if let Some(limits) = &self.probe.limits {
            line("limits", &render_limits(limits));
        }
        if let Some(why) = &self.probe.failure {
            line("failed", &paint.red(&output::escape(why)));
        }
        for (filter, why) in &self.probe.filters {
            let answer = match why {
                None => paint.green("granted"),
                Some(why) => paint.red(&format!("not granted: {}", output::escape(why))),
            };
            line("read", &format!("{filter}  {answer}"));
        }
        for (topic, why) in &self.probe.topics {
            let answer = match why {
                None if self.tried_topics => paint.green("accepted"),
                None => "not tried: see --publish".to_owned(),
                Some(why) => paint.red(&format!("refused: {}", output::escape(why))),
            };
            line("publish", &format!("{topic}  {answer}"));
        }
        for table in &self.probe.tables {
            let answer = match (&table.problem, &table.definition) {
                (Some(why), _) => paint.red(&format!("refused: {}", output::escape(why))),
                (None, Some(_)) => "not tried: its name comes from the message".to_owned(),
                (None, None) => paint.green("has the columns, and the user has the rights"),
            };
            line("table", &format!("{}  {answer}", table.name));
            for (name, text) in [("sql", &table.definition), ("advice", &table.advice)] {
                if let Some(text) = text {
                    line(name, &output::escape(text));
                }
            }
        }
        if let Some(what) = &self.probe.not_tried {
            line("not tried", &output::escape(what));
        }
        for advice in &self.probe.advice {
            line("advice", &output::escape(advice));
        }
        for finding in &self.probe.findings {
            let text = output::escape(&finding.text);
            if finding.is_problem {
                line("problem", &paint.red(&text));
            } else {
                line("note", &text);
            }
        }
        let settings = self.probe.settings();
        if !settings.is_empty() {
            line(
                "settings",
                &format!(
                    "for `sessions.{}` (with commas, if the session is in braces):",
                    self.session
                ),
            );
        }
        for setting in settings {
            let _ = writeln!(out, "    {setting}");
        }
    }

    fn to_json(&self) -> Value {
        let steps = self.probe.steps.iter();
        let steps =
            steps.map(|(step, took)| json!({ "step": step, "ms": took.as_secs_f64() * 1e3 }));
        let limits = self.probe.limits;
        let answers = |answers: &[(String, Option<String>)], asked: bool| -> Value {
            let answers = answers.iter().map(|(topic, why)| {
                let fine = asked.then_some(why.is_none());
                json!({ "topic": topic, "granted": fine, "why": why })
            });
            answers.collect()
        };
        let tables = self.probe.tables.iter().map(|table| {
            json!({
                "table": table.name,
                "why_not": table.problem,
                "create_table": table.definition,
                "advice": table.advice,
            })
        });
        let findings = self.probe.findings.iter();
        let findings = findings.map(|it| json!({ "problem": it.is_problem, "text": it.text }));
        json!({
            "findings": findings.collect::<Vec<_>>(),
            "settings": self.probe.settings(),
            "session": self.session.as_str(),
            "broker": self.probe.server,
            "steps": steps.collect::<Vec<_>>(),
            "connected": (!self.probe.skipped_login).then_some(self.probe.failure.is_none()),
            "not_tried": self.probe.not_tried,
            "why_not": self.probe.failure,
            "limits": limits.map(|limits| json!({
                "maximum_qos": limits.maximum_qos as u8,
                "retain": limits.retain_available,
                "receive_maximum": limits.receive_maximum,
                "maximum_packet_size": limits.maximum_packet_size,
                "wildcards": limits.wildcards_available,
                "shared_subscriptions": limits.shared_available,
                "keep_alive_seconds": limits.keep_alive,
            })),
            "reads": answers(&self.probe.filters, true),
            "publishes": answers(&self.probe.topics, self.tried_topics),
            "tables": tables.collect::<Vec<_>>(),
            "advice": self.probe.advice,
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
    pub(crate) fn is_ok(&self) -> bool {
        let database = self.database.as_ref();
        self.sessions.iter().all(|report| report.probe.is_ok())
            && database.is_none_or(|database| database.why_not.is_none())
            && self.lease.iter().all(|lease| lease.why_not.is_none())
    }

    /// The text for people.
    pub(crate) fn render(&self, paint: ColorMode) -> String {
        let mut out = String::new();
        if let Some(DatabaseCheck {
            place,
            why_not,
            warning,
        }) = &self.database
        {
            let state = match why_not {
                None => paint.green("can be reached, and the user has the rights that it needs"),
                Some(why) => paint.red(&output::escape(why)),
            };
            // Writing into a String cannot fail.
            let _ = writeln!(out, "\n{place}: {state}");
            if let Some(warning) = warning {
                let _ = writeln!(out, "  {:<10} {warning}", "note");
            }
        }
        if let Some(LeaseReport { store, why_not }) = &self.lease {
            let line = match why_not {
                None => format!("the lease in {store}: {}", paint.green("can be used")),
                Some(why) => paint.red(&output::escape(why)),
            };
            // Writing into a String cannot fail.
            let _ = writeln!(out, "\n{line}");
        }
        for report in &self.sessions {
            out.push('\n');
            report.render(&mut out, paint);
        }
        let bad = self
            .sessions
            .iter()
            .filter(|report| !report.probe.is_ok())
            .count();
        if bad > 0 {
            let label = paint.red("not ready:");
            let probes = self.sessions.iter().map(|report| &report.probe);
            let mut answers = probes.flat_map(|probe| probe.filters.iter().chain(&probe.topics));
            let advice = if answers.any(|(_, why)| why.is_some()) {
                "; if a topic is not authorized, check the ACL of the broker"
            } else {
                ""
            };
            // Writing into a String cannot fail.
            let _ = writeln!(
                out,
                "\n{label} {bad} of {} connections have a problem{advice}",
                self.sessions.len()
            );
        }
        out
    }

    /// The sessions as JSON.
    pub(crate) fn sessions_json(&self) -> Value {
        self.sessions.iter().map(SessionReport::to_json).collect()
    }

    /// The store of the lease as JSON.
    pub(crate) fn lease_json(&self) -> Option<Value> {
        let LeaseReport { store, why_not } = self.lease.as_ref()?;
        Some(json!({ "place": store, "usable": why_not.is_none(), "why_not": why_not }))
    }

    /// The database as JSON.
    pub(crate) fn database_json(&self) -> Option<Value> {
        let DatabaseCheck {
            place,
            why_not,
            warning,
        } = self.database.as_ref()?;
        Some(
            json!({ "place": place, "connected": why_not.is_none(), "why_not": why_not, "note": warning }),
        )
    }
}
