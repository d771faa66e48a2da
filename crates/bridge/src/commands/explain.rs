//! `mqtt-bridge explain`: shows which routes take a topic, and where they send it.

mod archived;
mod steps;

use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_config::ColorMode;
use bridge_control::SingleTrial;
use bridge_core::quantity::{show_duration, show_size};
use bridge_core::{
    Clock as _, Message, Name, SystemClock, Template, TemplateContext, TemplateValue, Timestamp,
    Topic, TopicFilter,
};
use bridge_runtime::{
    BindingSpec, CatchUpOrder, DeliveryMode, KeepPolicy, OnExpired, OnFull, RetainPolicy, RouteSpec,
};
use bridge_service::Promise;
use bridge_service::{Config, session_use};
use bridge_transport_kit::SessionInfo;
use clap::Args;
use serde_json::{Value, json};

use self::steps::ExplainedStep;
use crate::args::ConfigArgs;
use crate::args::time::TimeArg;
use crate::{exit, output};

/// The arguments of `mqtt-bridge explain`.
#[derive(Debug, Args)]
pub(super) struct ExplainArgs {
    /// The topic of a message; with --since, a topic filter
    #[arg(required_unless_present = "since")]
    topic: Option<String>,
    #[command(flatten)]
    config: ConfigArgs,
    /// Only routes that read from this session
    #[arg(long, value_name = "NAME")]
    session: Option<Name>,
    /// The payload of the message: shows what each step makes of it
    #[arg(
        long,
        value_name = "TEXT",
        allow_hyphen_values = true,
        group = "message"
    )]
    payload: Option<String>,
    /// Like --payload, with the content of this file
    #[arg(long, value_name = "FILE", group = "message")]
    payload_file: Option<PathBuf>,
    /// A header of the message, for the steps; may be repeated
    #[arg(long, value_name = "NAME=VALUE", requires = "message", value_parser = parse_header)]
    header: Vec<(String, String)>,
    /// Try the messages that the archive has since this time, such as 15m or 1h. Nothing is sent
    #[arg(long, value_name = "WHEN", conflicts_with_all = ["message", "session"])]
    since: Option<TimeArg>,
    /// With --since: a changed copy of the configuration file. Shows what it would send differently; exit
    /// status 1 if there is a difference
    #[arg(long, value_name = "FILE", requires = "since")]
    changed: Option<PathBuf>,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

fn parse_header(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("write it like unit=celsius")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Explains the topic. The exit status is 1 if no route takes it.
pub(super) fn run(args: &ExplainArgs) -> anyhow::Result<ExitCode> {
    let config = args.config.load()?;
    if let Some(since) = args.since {
        return archived::run(args, &config, since);
    }
    let (session, topic) = (
        args.session.as_ref(),
        args.topic.as_deref().unwrap_or_default(),
    );
    if let Some(session) = session
        && !config.sessions.contains_key(session)
    {
        anyhow::bail!(
            "there is no session `{session}` in {}",
            args.config.path()?.display()
        );
    }
    let topic = Topic::parse(topic)
        .with_context(|| format!("`{topic}` is not the topic of one message"))?;
    let payload = args
        .payload_file
        .as_deref()
        .map(crate::args::read_payload_file)
        .transpose()?;
    let message = payload
        .or(args.payload.clone().map(String::into_bytes))
        .map(|payload| {
            let mut message = Message::new(topic.clone(), payload);
            message.properties.user_properties = args.header.clone().into();
            (message, SystemClock::new().wall())
        });
    let explanation = Explanation::of(&config, &topic, session, message.as_ref());
    if args.json {
        output::write_json(&explanation.to_json())?;
    } else {
        output::write_stdout(explanation.render(output::paint_stdout()))?;
    }
    Ok(exit::status(!explanation.is_empty()))
}

/// The routes that take a message, and what each binding does with it.
struct Explanation<'a> {
    config: &'a Config,
    topic: &'a Topic,
    /// The value of `--session`.
    session: Option<&'a Name>,
    taken: Vec<RouteMatch<'a>>,
}

/// A route that takes the topic.
struct RouteMatch<'a> {
    route: &'a RouteSpec,
    /// The topic filters of the route that match the topic.
    filters: Vec<String>,
    /// Whether all of these filters have No Local.
    no_local: bool,
    bindings: Vec<BindingMatch<'a>>,
}

/// A binding of a route that takes the topic.
struct BindingMatch<'a> {
    binding: &'a BindingSpec,
    /// The topic at the destination, or why the topic template gives none.
    topic: Result<Topic, String>,
    /// The parameters, and the headers that the binding adds.
    parameters: Vec<(String, String)>,
    headers: Vec<(String, String)>,
    steps: Vec<ExplainedStep>,
    /// Like `topic`, for the further results of the steps.
    further: Vec<Result<Topic, String>>,
}

impl<'a> Explanation<'a> {
    /// Explains `topic`. With `session`, only routes that read from this session count.
    fn of(
        config: &'a Config,
        topic: &'a Topic,
        session: Option<&'a Name>,
        message: Option<&(Message, Timestamp)>,
    ) -> Self {
        let taken = config
            .routes
            .iter()
            .filter(|route| session.is_none_or(|session| route.source == *session))
            .filter_map(|route| RouteMatch::of(route, topic, message))
            .collect();
        Self {
            config,
            topic,
            session,
            taken,
        }
    }

    /// Whether no route takes the topic.
    fn is_empty(&self) -> bool {
        self.taken.is_empty()
    }

    fn info(&self, name: &Name) -> SessionInfo {
        let roles = session_use(self.config, name).roles;
        let session = self.config.sessions.get(name);
        session.map_or_default(|session| session.info(roles))
    }

    fn broker(&self, session: &Name) -> String {
        self.info(session).urls.join(", ")
    }

    /// The text for people.
    fn render(&self, paint: ColorMode) -> String {
        let (mut out, topic) = (String::new(), output::escape(self.topic.as_str()));
        // Writing into a String cannot fail.
        if self.is_empty() {
            let _ = writeln!(out, "no route takes {topic}");
            let routes = self.config.routes.iter();
            let asked = |route: &&RouteSpec| self.session.is_none_or(|s| route.source == *s);
            for route in routes.filter(asked).filter(|route| !route.retired) {
                let filters: Vec<_> = route.filters().map(TopicFilter::as_str).collect();
                let except: Vec<_> = route.except.iter().map(TopicFilter::as_str).collect();
                let except = if except.is_empty() {
                    String::new()
                } else {
                    format!(", except {}", except.join(", "))
                };
                let _ = writeln!(
                    out,
                    "  {} takes {} from {}{except}",
                    route.name,
                    filters.join(", "),
                    route.source
                );
            }
        }
        for taken in &self.taken {
            let route = taken.route;
            let _ = writeln!(
                out,
                "{} {} from {} ({}), subscribed with {}; acknowledged {}",
                paint.bold(&format!("{}:", route.name)),
                topic,
                route.source,
                self.broker(&route.source),
                taken.filters.join(" and "),
                acknowledged(route.mode),
            );
            if !route.unpack.is_empty() {
                let _ = writeln!(out, "  it arrives inside a bundle");
            }
            if taken.no_local {
                let session = &route.source;
                let _ = writeln!(
                    out,
                    "  No Local: it does not take what {session} itself has published"
                );
            }
            for BindingMatch {
                binding,
                topic,
                parameters,
                headers,
                steps,
                further,
            } in &taken.bindings
            {
                let sink = self.info(&binding.sink);
                let published = |topic: &Result<Topic, String>| match topic {
                    Ok(topic) => paint.green(&output::escape(topic.as_str())),
                    Err(why) => paint.red(&format!("cannot be published: {why}")),
                };
                let arrow = paint.bold(&format!("{} →", binding.name));
                for topic in [topic].into_iter().chain(further) {
                    let _ = writeln!(out, "  {arrow} {}", published(topic));
                }
                for line in steps.iter().flat_map(|step| step.render(paint)) {
                    let _ = writeln!(out, "      {line}");
                }
                let _ = writeln!(
                    out,
                    "      to {} ({}), {}, {}",
                    binding.sink,
                    self.broker(&binding.sink),
                    if sink.has_qos {
                        format!("{}, {}", qos(binding), retain(binding))
                    } else {
                        format!(
                            "{}, up to {} attempts",
                            sink.transport, binding.max_attempts
                        )
                    },
                    match binding.max_in_flight.get() {
                        1 => "one at a time".to_owned(),
                        window => format!("up to {window} in flight"),
                    },
                );
                let promise = Promise::of(self.config, route, binding);
                let _ = writeln!(out, "      arrives {promise}");
                for (name, value) in parameters {
                    let _ = writeln!(out, "      {name}: {}", output::escape(value));
                }
                for (name, value) in headers {
                    let _ = writeln!(out, "      header {name}: {}", output::escape(value));
                }
                for (original, mapped, back) in response_topics(binding) {
                    let _ = writeln!(
                        out,
                        "      response topic {} becomes {}, and {back} carries the response",
                        output::escape(&original),
                        output::escape(mapped),
                    );
                }
                let _ = writeln!(
                    out,
                    "      queue up to {}, then {}; {} {}",
                    limit(binding.queue.max_entries, binding.queue.max_bytes),
                    on_full(binding).replace('_', " "),
                    match binding.queue.max_age {
                        Some(most) => format!(
                            "a message that is older than {} or expired",
                            show_duration(most)
                        ),
                        None => "an expired message".to_owned(),
                    },
                    match binding.on_expired {
                        OnExpired::Drop => "is dropped",
                        OnExpired::DeadLetter => "becomes a dead letter",
                    },
                );
                let _ = writeln!(
                    out,
                    "      not authorized while queued: tried again every {} for {}, up to {}",
                    show_duration(binding.deferral.retry_interval),
                    show_duration(binding.deferral.window),
                    limit(binding.deferral.max_entries, binding.deferral.max_bytes),
                );
                if binding.queue.keep == KeepPolicy::Newest {
                    let _ = writeln!(
                        out,
                        "      a waiting message is replaced by a newer one of its key"
                    );
                }
                if let Some((_, count)) = sink.limits.iter().find(|(it, _)| *it == "connections") {
                    let _ = writeln!(
                        out,
                        "      {count} connections: only each topic keeps its order"
                    );
                }
                if let Some(late) = catch_up(binding) {
                    let _ = writeln!(out, "      after an outage: {late}");
                }
                if let Some(hops) = binding.max_hops {
                    let _ = writeln!(out, "      becomes a dead letter after {hops} bridges");
                }
                let _ = writeln!(
                    out,
                    "      dead letters up to {}, then {}",
                    limit(
                        binding.dead_letters.max_entries,
                        binding.dead_letters.max_bytes
                    ),
                    binding.dead_letters.on_full.as_str().replace('_', " "),
                );
            }
        }
        out
    }

    /// The same as JSON.
    fn to_json(&self) -> Value {
        let routes: Vec<Value> = self.taken.iter().map(|taken| self.route(taken)).collect();
        json!({ "topic": self.topic.as_str(), "routes": routes })
    }

    fn route(&self, taken: &RouteMatch<'_>) -> Value {
        let route = taken.route;
        let bindings: Vec<Value> = taken
            .bindings
            .iter()
            .map(
                |BindingMatch {
                     binding,
                     topic,
                     parameters,
                     headers,
                     steps,
                     further,
                 }| {
                    json!({
                        "binding": binding.name.as_str(),
                        "session": binding.sink.as_str(),
                        "broker": self.broker(&binding.sink),
                        "topic": topic.as_ref().ok().map(Topic::as_str),
                        "problem": topic.as_ref().err(),
                        "further": further.iter().map(|it| json!({ "topic": it.as_ref().ok().map(Topic::as_str), "problem": it.as_ref().err() })).collect::<Value>(),
                        "qos": qos_setting(binding),
                        "arrives": Promise::of(self.config, route, binding).to_string(),
                        "retain": match binding.retain {
                            RetainPolicy::Keep => "keep",
                            RetainPolicy::Always => "always",
                            RetainPolicy::Never => "never",
                        },
                        "max_in_flight": binding.max_in_flight,
                        "queue": {
                            "max_entries": declared(binding.queue.max_entries),
                            "max_bytes": declared(binding.queue.max_bytes),
                            "on_full": on_full(binding),
                            "max_age": binding.queue.max_age.map(show_duration),
                        },
                        "deferred": {
                            "window": show_duration(binding.deferral.window),
                            "retry_interval": show_duration(binding.deferral.retry_interval),
                            "max_entries": declared(binding.deferral.max_entries),
                            "max_bytes": declared(binding.deferral.max_bytes),
                        },
                        "dead_letters": {
                            "max_entries": declared(binding.dead_letters.max_entries),
                            "max_bytes": declared(binding.dead_letters.max_bytes),
                            "on_full": binding.dead_letters.on_full.as_str(),
                        },
                        "catch_up": {
                            "rate": binding.catch_up.rate.map(|rate| format!("{rate}/s")),
                            "order": match binding.catch_up.order {
                                CatchUpOrder::OldestFirst => "oldest_first",
                                CatchUpOrder::LiveFirst => "live_first",
                            },
                        },
                        "steps": steps.iter().map(ExplainedStep::to_json).collect::<Value>(),
                        "max_hops": binding.max_hops,
                        "response_topics": response_topics(binding)
                            .map(|(from, to, back)| json!({ "from": from, "to": to, "route": back.as_str() }))
                            .collect::<Value>(),
                        "max_attempts": binding.max_attempts,
                        "parameters": parameters.iter().cloned().collect::<Value>(),
                        "headers": headers.iter().cloned().collect::<Value>(),
                        "on_expired": match binding.on_expired {
                            OnExpired::Drop => "drop",
                            OnExpired::DeadLetter => "dead_letter",
                        },
                    })
                },
            )
            .collect();
        json!({
            "route": route.name.as_str(),
            "session": route.source.as_str(),
            "broker": self.broker(&route.source),
            "filters": taken.filters,
            "no_local": taken.no_local,
            "delivery": match route.mode {
                DeliveryMode::StoreAndForward => "store_and_forward",
                DeliveryMode::Outbox => "outbox",
            },
            "bindings": bindings,
        })
    }
}

/// The response topics that a binding changes, as filters: at the source, at the destination, and
/// the route that carries the response.
fn response_topics(binding: &BindingSpec) -> impl Iterator<Item = (String, &str, &Name)> {
    let all = binding.response_topics.iter();
    let changed = all.filter(|topics| topics.source != topics.destination);
    changed.filter_map(|topics| {
        let mapped = topics.filter.pattern();
        let levels = mapped.strip_prefix(&topics.destination)?;
        let mut others = binding.response_topics.iter();
        let is_covered = others.any(|by| {
            by.filter != topics.filter
                && by.filter.covers(&topics.filter)
                && by.route == topics.route
        });
        (!is_covered).then(|| (format!("{}{levels}", topics.source), mapped, &topics.route))
    })
}

/// How a binding sends its waiting messages after an outage. `None` if `catch_up` is not
/// configured.
fn catch_up(binding: &BindingSpec) -> Option<String> {
    let rate = binding.catch_up.rate;
    let rate = rate.map(|rate| format!("at most {rate} waiting messages per second"));
    let live = binding.catch_up.order == CatchUpOrder::LiveFirst;
    let order = live.then(|| "new messages go first".to_owned());
    let both: Vec<_> = rate.into_iter().chain(order).collect();
    (!both.is_empty()).then(|| both.join(", "))
}

impl<'a> RouteMatch<'a> {
    fn of(
        route: &'a RouteSpec,
        topic: &Topic,
        message: Option<&(Message, Timestamp)>,
    ) -> Option<Self> {
        if route.retired || !route.matches(topic) {
            return None;
        }
        let filters: Vec<String> = route
            .subscriptions
            .iter()
            .filter(|subscription| !route.unpack.is_empty() || subscription.filter.matches(topic))
            .map(|subscription| subscription.filter.to_string())
            .collect();
        let bindings = route.bindings.iter().filter(|binding| !binding.retired);
        let bindings = bindings
            .map(|binding| BindingMatch::of(route, binding, topic, message))
            .collect();
        let mut subscriptions = route.subscriptions.iter();
        Some(Self {
            route,
            filters,
            no_local: route.unpack.is_empty()
                && subscriptions.all(|asked| asked.no_local || !asked.filter.matches(topic)),
            bindings,
        })
    }
}

impl<'a> BindingMatch<'a> {
    /// The templates get the first result of the steps. Without one, they get stand-ins.
    fn of(
        route: &RouteSpec,
        binding: &'a BindingSpec,
        topic: &Topic,
        message: Option<&(Message, Timestamp)>,
    ) -> Self {
        let run = message.map(|message| SingleTrial::of(route, binding, usize::MAX, message));
        let results: Vec<_> = run
            .iter()
            .flat_map(|run| run.results.iter().flatten())
            .collect();
        let context = match results.first() {
            Some(first) => TemplateContext::of(first, &route.name),
            None => TemplateContext::example(topic, &route.source, &route.name)
                .with_stand_in("<from the message>"),
        };
        let render = |(name, template): &(String, Template), may_be_secret: bool| {
            let masked = may_be_secret.then(|| template.masked("•••"));
            let value = match masked.as_ref().unwrap_or(template).value(&context) {
                Ok(TemplateValue::Missing) => "<no value>".to_owned(),
                Ok(value) => String::from_utf8_lossy(value.as_bytes()).into_owned(),
                Err(why) => format!("cannot be filled in: {why}"),
            };
            (name.clone(), value)
        };
        let parameter = |pair: &(String, Template)| render(pair, pair.0.starts_with("query."));
        let id = |name: &String| (name.clone(), "<the message id>".to_owned());
        let sent = run
            .iter()
            .flat_map(|run| results.iter().map(|it| run.trial.outgoing(it)));
        let mut topics = sent.map(|it| {
            it.map(|it| it.message.topic)
                .map_err(|(reason, why)| format!("{reason} ({why})"))
        });
        let envelope = &binding.envelope;
        Self {
            binding,
            steps: ExplainedStep::all(route, binding, message),
            topic: (topics.next()).unwrap_or_else(|| {
                binding
                    .topic
                    .render_topic(&context)
                    .map_err(|it| it.to_string())
            }),
            further: topics.collect(),
            parameters: (envelope.shown_settings.iter().cloned())
                .chain(envelope.parameters.iter().map(parameter))
                .collect(),
            headers: (envelope.headers.iter().map(|header| render(header, true)))
                .chain(envelope.id_header.iter().map(id))
                .collect(),
        }
    }
}

const fn acknowledged(mode: DeliveryMode) -> &'static str {
    match mode {
        DeliveryMode::StoreAndForward => "when each destination has accepted it, or it is on disk",
        DeliveryMode::Outbox => "when it is on disk",
    }
}

fn qos_setting(binding: &BindingSpec) -> serde_json::Value {
    match binding.qos {
        None if binding.envelope.raises_qos_0 => json!("auto"),
        None => json!("keep"),
        Some(qos) => json!(qos as u8),
    }
}

fn qos(binding: &BindingSpec) -> String {
    match binding.qos {
        None if binding.envelope.raises_qos_0 => "at least QoS 1".to_owned(),
        None => "QoS unchanged".to_owned(),
        Some(qos) => format!("QoS {qos}"),
    }
}

fn retain(binding: &BindingSpec) -> &'static str {
    match binding.retain {
        RetainPolicy::Keep => "retain flag unchanged",
        RetainPolicy::Always => "retained",
        RetainPolicy::Never => "not retained",
    }
}

/// A limit of the binding; `None` if only the budgets apply.
fn declared(limit: u64) -> Option<u64> {
    (limit < u64::MAX).then_some(limit)
}

fn limit(entries: u64, bytes: u64) -> String {
    match (declared(entries), declared(bytes).map(show_size)) {
        (Some(entries), Some(size)) => format!("{entries} messages or {size}"),
        (Some(entries), None) => format!("{entries} messages"),
        (None, Some(size)) => size,
        (None, None) => "the budgets".to_owned(),
    }
}

fn on_full(binding: &BindingSpec) -> &'static str {
    match binding.queue.on_full {
        OnFull::Backpressure => "backpressure",
        OnFull::DropOldest => "drop_oldest",
        OnFull::DropNewest => "drop_newest",
    }
}
