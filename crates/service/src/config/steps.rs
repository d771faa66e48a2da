//! The lists `steps` of routes and bindings, and the section `tests`, which tries them.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::{Expression, Pairs, at_least_one, duration};
use bridge_config::{Cursor, Schema, Settings};
use bridge_core::escape::escape;
use bridge_core::{
    BindingKey, Bytes, InvalidStep, Message, MessageId, MessageStage, Reason, Step, StepId,
    StoredMessage, Timestamp, Topic,
};
use bridge_runtime::{RouteSpec, StepSpec, StepTrial};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

/// The most steps in one list.
const MAX_STEPS: u8 = 32;
/// When the first message of a test is received: 2026-01-01T00:00:00Z.
const TEST_START: Timestamp = Timestamp::from_millis(1_767_225_600_000);
/// How many characters of a payload an error shows.
const SHOWN_CHARACTERS: usize = 200;

type BuildStep = dyn Fn(Value) -> Result<Arc<dyn Step>, InvalidStep> + Send + Sync;

/// A kind of step in the [`Registry`](crate::Registry).
#[derive(Clone)]
pub(crate) struct StepKind {
    name: &'static str,
    schema: Schema,
    build: Arc<BuildStep>,
}

/// Messages, and what the steps have to make of them.
#[derive(Deserialize, JsonSchema)]
pub(super) struct TestSection {
    /// The messages, in the order of their arrival; each test begins with an empty state.
    #[schemars(transform = at_least_one("message"))]
    messages: Vec<TestMessage>,
    /// For a `route/binding`: the payloads that it gets, in their order; JSON is compared as JSON;
    /// the word `step_failed` stands for a dead letter.
    #[schemars(transform = at_least_one("binding"))]
    expect: Pairs<Vec<Expression>>,
}

#[derive(Deserialize, JsonSchema)]
struct TestMessage {
    /// The topic at the source.
    topic: String,
    /// The payload, as text.
    payload: Expression,
    /// The headers (in MQTT 5: user properties).
    #[serde(default)]
    headers: Pairs<String>,
    /// Whether the message is retained.
    retain: bool,
    /// The time since the message before; the first one counts from 2026-01-01T00:00:00Z.
    #[schemars(transform = duration("0s", "365d"), extend("default" = "0s"))]
    after: Duration,
}

impl StepKind {
    pub(crate) fn new<T: Settings, S: Step + 'static>(
        name: &'static str,
        build: fn(T) -> Result<S, InvalidStep>,
    ) -> Self {
        let build = move |settings| {
            // The message of serde is not shown, because it may contain a secret.
            let unfit =
                |_| InvalidStep::new(format_args!("these settings do not fit `{name}`"), "");
            let step = build(serde_json::from_value(settings).map_err(unfit)?)?;
            Ok(Arc::new(step) as Arc<dyn Step>)
        };
        Self {
            name,
            schema: Schema::of::<T>(),
            build: Arc::new(build),
        }
    }

    fn read(&self, id: StepId, section: &Cursor<'_>) -> Option<StepSpec> {
        let settings = section.value_of(&self.schema)?;
        match (self.build)(settings.clone()) {
            Ok(step) => Some(StepSpec { id, settings, step }),
            Err(error) => {
                let field = error.field.map_or(section.clone(), |name| section.at(name));
                if field.has_variable() {
                    let remedy = "to see why, write the text without the variable";
                    return field
                        .reject("this is not valid with the value of its variable", remedy);
                }
                let place = error.range.map(|range| field.within(range));
                place.unwrap_or(field).reject(error.message, &error.remedy)
            }
        }
    }
}

impl fmt::Debug for StepKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// The possible keys of one step. Of two kinds with one name, the last one is used.
pub(super) fn schema(kinds: &[StepKind]) -> Schema {
    Schema::of_named(kinds.iter().map(|kind| (kind.name, kind.schema.clone())))
}

/// The valid steps in the field `steps` of a route or a binding.
pub(super) fn read(owner: &Cursor<'_>, of_binding: bool, kinds: &[StepKind]) -> Vec<StepSpec> {
    let items = owner.at("steps").items();
    if let Some(item) = items.get(usize::from(MAX_STEPS)) {
        let message = format_args!("a list may have at most {MAX_STEPS} steps");
        item.error(message, "join expressions with `|` or `and`");
    }
    let step = |(position, item): (u8, &Cursor<'_>)| {
        item.check_keys(&schema(kinds)).then_some(())?;
        let mut names = item.keys().filter(|name| !name.starts_with("x-"));
        let (Some(name), None) = (names.next(), names.next()) else {
            let remedy = "begin each step with `- `, and indent its settings below its name";
            return item.reject("a step has exactly one name", remedy);
        };
        let kind = kinds.iter().rfind(|kind| kind.name == name)?;
        kind.read(StepId::new(of_binding, position, name), &item.at(name))
    };
    (1..=MAX_STEPS).zip(&items).filter_map(step).collect()
}

/// Reads the section `tests`, and runs them if there are `routes`. A test that fails is an error.
pub(crate) fn read_tests(root: &Cursor<'_>, routes: Option<&[RouteSpec]>) {
    // A route with an error lacks steps, or is missing.
    let routes = routes.filter(|_| root.error_count() == 0);
    let tests = root
        .at("tests")
        .sections("test", &Schema::of::<TestSection>());
    for (_, section) in &tests {
        let test = section.parse::<TestSection>();
        if let Some((test, routes)) = test.zip(routes).filter(|_| section.is_valid()) {
            test.run(section, routes);
        }
    }
}

impl TestSection {
    fn run(&self, section: &Cursor<'_>, routes: &[RouteSpec]) {
        let mut messages = Vec::new();
        let mut now = Duration::ZERO;
        for (index, given) in self.messages.iter().enumerate() {
            let field = section.at("messages").item(index).at("topic");
            let Some(topic) = field.accept(Topic::parse(&given.topic), "") else {
                return;
            };
            if !routes.iter().any(|route| route.matches(&topic)) {
                field.warn("no route takes this topic", "correct the topic or a filter");
            }
            let mut message = Message::new(topic, given.payload.0.clone());
            message.retain = given.retain;
            message.properties.user_properties = given.headers.0.clone().into();
            now += given.after;
            messages.push((message, now));
        }
        for (name, expected) in self.expect.iter() {
            let field = section.at("expect").key(name);
            let key = name.parse::<BindingKey>().ok();
            let Some(got) = key.and_then(|key| payloads_at(&key, routes, &messages)) else {
                let remedy = "write the names of a route and of its binding, as in `alarms/chat`";
                field.error("the file has no such binding", remedy);
                continue;
            };
            let differs = |at: &usize| match (expected.get(*at), got.get(*at)) {
                (Some(expected), Some(Ok(payload))) => !is_same(expected.0.as_bytes(), payload),
                (Some(expected), Some(Err(_))) => expected.0 != Reason::StepFailed.as_str(),
                _ => true,
            };
            let Some(at) = (0..expected.len().max(got.len())).find(differs) else {
                continue;
            };
            let found = match got.get(at) {
                None => "nothing".to_owned(),
                Some(_) if has_variables(&section.root(), name) => "something else".to_owned(),
                Some(Ok(payload)) => {
                    let text = String::from_utf8_lossy(payload);
                    let text: String = text.chars().take(SHOWN_CHARACTERS).collect();
                    format!("`{}`", escape(&text))
                }
                Some(Err(failure)) => format!("a dead letter ({failure})"),
            };
            let item = section.at("expect").at(name).item(at);
            (if item.exists() { item } else { field }).error(
                format_args!("the test fails: as message {}, {name} gets {found}", at + 1),
                "`mqtt-bridge explain TOPIC --payload …` shows the result of each step",
            );
        }
    }
}

/// What a binding gets of `messages`: payloads, and the errors of dead letters.
fn payloads_at(
    key: &BindingKey,
    routes: &[RouteSpec],
    messages: &[(Message, Duration)],
) -> Option<Vec<Result<Bytes, String>>> {
    let route = routes.iter().find(|route| route.name == key.route)?;
    let binding = route.bindings.iter().find(|it| it.name == key.binding)?;
    let (trial, mut got) = (StepTrial::default(), Vec::new());
    for (message, now) in messages.iter().filter(|(it, _)| route.matches(&it.topic)) {
        let received = TEST_START.after(*now);
        let stored = StoredMessage {
            id: MessageId::new(received, [0; 10]),
            cause: None,
            original: None,
            stage: MessageStage::Ready,
            session: route.source.clone(),
            received,
            message: message.clone(),
        };
        let run = trial.run(route, binding, usize::MAX, &stored, *now);
        got.extend(run.payloads.iter().map(|it| Ok(it.bytes().clone())));
        got.extend(run.failure.map(Err));
    }
    Some(got)
}

fn is_same(expected: &[u8], payload: &[u8]) -> bool {
    let json = |bytes| serde_json::from_slice::<Value>(bytes).ok();
    expected == payload || json(expected).is_some_and(|value| Some(value) == json(payload))
}

/// Whether the results of a binding may contain the value of a variable, which no error may show.
fn has_variables(root: &Cursor<'_>, key: &str) -> bool {
    fn has_one(field: &Cursor<'_>) -> bool {
        field.has_variable() || field.keys().any(|name| has_one(&field.at(name)))
    }
    let (route, binding) = key.split_once('/').unwrap_or_default();
    let route = root.at("routes").at(route);
    let owners = [route.at("bindings").at(binding), route];
    (owners.iter()).any(|owner| owner.at("steps").items().iter().any(has_one))
}
