//! The section `tests`, which tries messages on the steps and the templates of the file.

use std::ops::Range;
use std::time::Duration;

use bridge_config::types::{Expression, Pairs, at_least_one, duration, short_for};
use bridge_config::{Cursor, Schema};
use bridge_core::escape::escape;
use bridge_core::quantity::show_duration;
use bridge_core::{
    BindingKey, EventTime, Message, MessageId, Outgoing, Reason, StoredMessage, TemplateValue,
    Timestamp, Topic,
};
use bridge_runtime::{RouteSpec, StepTrial};
use data_encoding::BASE64;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

/// When a test begins by default: 2026-01-01T00:00:00Z.
const TEST_START: Timestamp = Timestamp::from_millis(1_767_225_600_000);
/// How many characters of a value an error shows.
const SHOWN_CHARACTERS: usize = 300;

/// Messages, and what the bindings have to send for them.
#[derive(Deserialize, JsonSchema)]
pub(super) struct TestSection {
    /// The messages, in the order of their arrival; each test begins with an empty state.
    #[schemars(transform = at_least_one("message"))]
    messages: Vec<TestMessage>,
    /// When the test begins, as in `2026-07-15T10:00:00Z`; the step `time` takes a reading from a much later or earlier
    /// time for one with a wrong clock. The default is 2026-01-01T00:00:00Z.
    start: Option<String>,
    /// The time that passes after the last message, so that windows close and alarms are raised.
    #[schemars(transform = duration("0s", "730d"), extend("default" = "0s"))]
    wait: Duration,
    /// For a `route/binding`: all messages that it sends, in their order.
    #[schemars(transform = at_least_one("binding"))]
    expect: Pairs<Vec<ExpectedMessage>>,
}

#[derive(Deserialize, JsonSchema)]
struct TestMessage {
    /// The topic at the source.
    topic: String,
    /// The payload, as text.
    payload: Option<Expression>,
    /// In place of `payload`: a binary payload, in Base64.
    payload_base64: Option<Expression>,
    /// The headers (in MQTT 5: user properties).
    #[serde(default)]
    headers: Pairs<String>,
    /// Whether the message is retained.
    retain: bool,
    /// The time since the message before; the first one counts from `start`.
    #[schemars(transform = duration("0s", "365d"), extend("default" = "0s"))]
    after: Duration,
}

/// What is compared of one message; a single value is the payload.
#[derive(Deserialize, JsonSchema)]
#[schemars(transform = short_for("payload"))]
struct ExpectedMessage {
    /// The payload; JSON is compared as JSON; a reason such as `step_failed` stands for a dead letter.
    payload: Option<Expression>,
    /// The topic, path, stream or table at the destination.
    topic: Option<String>,
    /// Some of its headers.
    #[serde(default)]
    headers: Pairs<Expression>,
    /// Some of its columns; `"NULL"` stands for no value.
    #[serde(default)]
    columns: Pairs<Expression>,
    /// When it is sent, counted from the beginning of the test.
    #[schemars(transform = duration("0s", "730d"))]
    at: Option<Duration>,
}

/// A message with the time at which it is sent, or a dead letter with its text.
type TestResult = Result<(Outgoing, Duration), (Reason, String)>;

/// Reads the section `tests`, and runs them if there are `routes`. A test that fails is an error.
pub(crate) fn read(root: &Cursor<'_>, routes: Option<&[RouteSpec]>) {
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

impl TestMessage {
    fn read(&self, section: &Cursor<'_>, routes: &[RouteSpec]) -> Option<Message> {
        let topic = section.at("topic").accept(Topic::parse(&self.topic), "")?;
        if !routes.iter().any(|route| route.matches(&topic)) {
            section
                .at("topic")
                .warn("no route takes this topic", "correct the topic or a filter");
        }
        let payload = match (&self.payload, &self.payload_base64) {
            (Some(text), None) => text.0.clone().into_bytes(),
            (None, Some(text)) => {
                let bytes = BASE64.decode(text.0.split_whitespace().collect::<String>().as_bytes());
                section
                    .at("payload_base64")
                    .accept(bytes.map_err(|_| "this is not Base64"), "")?
            }
            _ => {
                return section.reject(
                    "a message has either `payload` or `payload_base64`",
                    "write one of them",
                );
            }
        };
        let mut message = Message::new(topic, payload);
        message.retain = self.retain;
        message.properties.user_properties = self.headers.0.clone().into();
        Some(message)
    }
}

impl TestSection {
    fn run(&self, section: &Cursor<'_>, routes: &[RouteSpec]) -> Option<()> {
        let start = match self.start.as_deref().map(str::parse::<EventTime>) {
            Some(start) => {
                section
                    .at("start")
                    .accept(start, "write it like 2026-07-15T10:00:00Z")?
                    .to_parts()
                    .0
            }
            None => TEST_START,
        };
        let (mut messages, mut now) = (Vec::new(), start);
        for (index, given) in self.messages.iter().enumerate() {
            now = now.after(given.after);
            messages.push((
                given.read(&section.at("messages").item(index), routes)?,
                now,
            ));
        }
        for (name, expected) in self.expect.iter() {
            let field = section.at("expect").key(name);
            let key = name.parse::<BindingKey>().ok();
            let Some(got) = key
                .and_then(|key| results_at(&key, routes, &messages, start..now.after(self.wait)))
            else {
                let remedy = "write the names of a route and of its binding, as in `alarms/chat`";
                field.error("the file has no such binding", remedy);
                continue;
            };
            let difference = |at| Some((at, difference(expected.get(at), got.get(at))?));
            let Some((at, mut found)) = (0..expected.len().max(got.len())).find_map(difference)
            else {
                continue;
            };
            if at < got.len() && has_variables(&section.root(), name) {
                "something else".clone_into(&mut found);
            }
            let item = section.at("expect").at(name).item(at);
            (if item.exists() { item } else { field }).error(
                format_args!("the test fails: as message {}, {name} gets {found}", at + 1),
                "`mqtt-bridge explain TOPIC --payload …` shows the result of each step; `wait: 1h` lets timers expire; `start` has to be near the times in the messages",
            );
        }
        Some(())
    }
}

/// What a binding sends for `messages` during a test.
fn results_at(
    key: &BindingKey,
    routes: &[RouteSpec],
    messages: &[(Message, Timestamp)],
    Range { start, end }: Range<Timestamp>,
) -> Option<Vec<TestResult>> {
    let route = routes.iter().find(|route| route.name == key.route)?;
    let binding = route.bindings.iter().find(|it| it.name == key.binding)?;
    let (mut trial, mut results) = (StepTrial::new(route, binding), Vec::new());
    for (message, now) in messages.iter().filter(|(it, _)| route.matches(&it.topic)) {
        let id = MessageId::new(*now, [0; 10]);
        results.extend(trial.advance_to(*now));
        results.extend(trial.receive(StoredMessage::new(
            id,
            route.source.clone(),
            *now,
            message.clone(),
        )));
    }
    results.extend(trial.advance_to(end));
    let results = results.into_iter().map(|result| {
        let stored = result.map_err(|failure| (Reason::StepFailed, failure.to_string()))?;
        Ok((trial.outgoing(&stored)?, stored.received.since(start)))
    });
    Some(results.collect())
}

/// What a binding gets in place of the `expected` message; `None` if that is right.
fn difference(expected: Option<&ExpectedMessage>, got: Option<&TestResult>) -> Option<String> {
    let shown = |value: &[u8]| {
        let text: String = String::from_utf8_lossy(value)
            .chars()
            .take(SHOWN_CHARACTERS)
            .collect();
        format!("`{}`", escape(&text))
    };
    let (expected, outgoing, at) = match (expected, got) {
        (_, None) => return Some("nothing".to_owned()),
        (_, Some(Err((reason, text)))) => {
            let word = expected.and_then(|it| it.payload.as_ref());
            let reason = reason.as_str();
            return word
                .is_none_or(|word| word.0 != reason)
                .then(|| format!("the dead letter `{reason}` ({text})"));
        }
        (None, Some(Ok((outgoing, _)))) => return Some(shown(&outgoing.message.payload)),
        (Some(expected), Some(Ok((outgoing, at)))) => (expected, outgoing, *at),
    };
    let message = &outgoing.message;
    let compare = |what: String, wanted: &str, got: &[u8]| {
        (!is_same(wanted.as_bytes(), got)).then(|| what + &shown(got))
    };
    let payload =
        (expected.payload.iter()).map(|it| compare(String::new(), &it.0, &message.payload));
    let topic = (expected.topic.iter()).map(|it| {
        compare(
            "the topic ".to_owned(),
            it,
            message.topic.as_str().as_bytes(),
        )
    });
    let headers = expected.headers.iter().map(|(name, value)| {
        let mut all = message.properties.user_properties.iter();
        match all.find(|(it, _)| it.eq_ignore_ascii_case(name)) {
            Some((_, got)) => compare(format!("the header {name} with "), &value.0, got.as_bytes()),
            None => Some(format!("no header {name}")),
        }
    });
    let columns = expected.columns.iter().map(|(name, value)| {
        let what = format!("the column {name} with ");
        match outgoing.value(&format!("columns.{name}")) {
            Some(TemplateValue::Missing) => compare(what, &value.0, b"NULL"),
            Some(got) => compare(what, &value.0, got.as_bytes()),
            None => Some(format!("no column {name}")),
        }
    });
    let time = expected
        .at
        .filter(|it| *it != at)
        .map(|_| format!("it after {}", show_duration(at)));
    payload
        .chain(topic)
        .chain(headers)
        .chain(columns)
        .flatten()
        .next()
        .or(time)
}

/// JSON is compared as JSON, in which 21 is 21.0.
fn is_same(expected: &[u8], got: &[u8]) -> bool {
    fn is_equal(one: &Value, other: &Value) -> bool {
        match (one, other) {
            (Value::Array(one), Value::Array(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|(a, b)| is_equal(a, b))
            }
            (Value::Object(one), Value::Object(other)) => {
                one.len() == other.len()
                    && one
                        .iter()
                        .all(|(name, a)| other.get(name).is_some_and(|b| is_equal(a, b)))
            }
            _ => {
                one == other || ((one.is_f64() || other.is_f64()) && one.as_f64() == other.as_f64())
            }
        }
    }
    let json = |bytes| serde_json::from_slice::<Value>(bytes).ok();
    expected == got
        || json(expected)
            .zip(json(got))
            .is_some_and(|(one, other)| is_equal(&one, &other))
}

/// Whether the results of a binding may contain the value of a variable, which no error may show.
fn has_variables(root: &Cursor<'_>, key: &str) -> bool {
    fn has_one(field: &Cursor<'_>) -> bool {
        field.has_variable() || field.keys().any(|name| has_one(&field.at(name)))
    }
    let (route, binding) = key.split_once('/').unwrap_or_default();
    let route = root.at("routes").at(route);
    let owners = [route.at("bindings").at(binding), route];
    has_one(&owners[0])
        || (owners.iter()).any(|owner| owner.at("steps").items().iter().any(has_one))
}
