//! The selection of messages that all calls share, from the query or from the body of a request.

use std::fmt;

use bridge_control::{
    Control, DeadLetterFilter, DeadLetterSearch, EntryId, MessageFilter, MessageState,
};
use bridge_core::escape::escape;
use bridge_core::{
    BindingKey, DeadLetterSelector, MessageId, Name, Reason, Timestamp, TopicFilter, TopicSearch,
};
use bridge_runtime::{PayloadDigest, TextSearch, TrailQuery};
use serde_json::json;

use crate::app::AppState;
use crate::auth::{AccessRole, Principal};
use crate::problem::{Problem, ProblemKind};
use crate::request::{InvalidValue, Query, instant, name};
use crate::types::MessageQuery;

impl MessageQuery {
    /// Takes the selection from the parameters of a query.
    pub(crate) fn take(query: &mut Query) -> Result<Self, Problem> {
        let mut text = |name| query.take(name, str::parse::<String>);
        Ok(Self {
            topic: text("topic")?,
            contains: text("contains")?,
            text: text("text")?,
            condition: text("where")?,
            id: text("id")?,
            key: text("key")?,
            digest: text("digest")?,
            route: text("route")?,
            binding: text("binding")?,
            since: text("since")?,
            until: text("until")?,
            state: text("state")?,
            reason: text("reason")?,
            entry: text("entry")?,
            message_id: text("message_id")?,
        })
    }

    /// Whether the selection searches payloads.
    pub const fn reads_content(&self) -> bool {
        self.text.is_some() || self.condition.is_some()
    }

    /// Whether a message is found would confirm a guess about its content, so that needs a role.
    pub(crate) fn authorize(&self, who: &Principal) -> Result<(), Problem> {
        if self.reads_content() || self.key.is_some() || self.digest.is_some() {
            who.require(AccessRole::Reader, "a search by key or by payload")?;
        }
        Ok(())
    }

    /// The selection in words, such as `messages with topic="a/#"`.
    pub(crate) fn describe(&self, things: &str) -> String {
        match self.terms() {
            terms if terms.is_empty() => format!("all {things}"),
            terms => format!("{things} with{terms}"),
        }
    }

    /// Each field behind a space. What may be a part of a payload is quoted as `“…”`, so that a viewer does
    /// not see it.
    fn terms(&self) -> String {
        let fields = json!(self);
        let fields = fields.as_object().into_iter().flatten();
        let given = fields.filter(|(_, value)| !value.is_null());
        let (content, others): (Vec<_>, Vec<_>) = given
            .partition(|(name, _)| matches!(name.as_str(), "text" | "where" | "key" | "digest"));
        let others = others
            .into_iter()
            .map(|(name, value)| format!(" {name}={value}"));
        let content = (content.into_iter()).map(|(name, value)| {
            format!(" {name}=“{}”", escape(value.as_str().unwrap_or_default()))
        });
        others.chain(content).collect()
    }

    /// Checks every text. Ages count back from `now`.
    pub(crate) fn validate(
        &self,
        now: Timestamp,
        control: &Control,
    ) -> Result<MessageFilter, Problem> {
        let text = read("text", self.text.as_ref(), filled)?;
        let condition = read("where", self.condition.as_ref(), |text| {
            control
                .compile_filter(text)
                .map_err(InvalidValue::Expression)
        })?;
        if self.id.is_some() && self.message_id.is_some() {
            return Err(invalid("message_id", "use either this or `id`"));
        }
        let id = read("id", self.id.as_ref(), |text| {
            text.split(',').map(str::parse::<MessageId>).collect()
        })?;
        let reason = read("reason", self.reason.as_ref(), str::parse::<Reason>)?;
        let mut state = read("state", self.state.as_ref(), MessageState::parse)?;
        if reason.is_some() {
            require_dead_letters(state.replace(MessageState::DeadLetter))?;
        }
        let entries = read("entry", self.entry.as_ref(), |text| {
            text.split(',').map(str::parse::<EntryId>).collect()
        })?;
        let mut since = read("since", self.since.as_ref(), |text| instant(text, now))?;
        let mut until = read("until", self.until.as_ref(), |text| instant(text, now))?;
        // The time of a dead letter is the time when it was given up, in every call.
        let of_dead_letters = state == Some(MessageState::DeadLetter);
        let given_up = DeadLetterSelector {
            reason,
            since: since.take_if(|_| of_dead_letters),
            until: until.take_if(|_| of_dead_letters),
        };
        let (route, binding) = self.route_and_binding()?;
        let is_reversed = |since: Option<_>, until: Option<_>| until.is_some() && since > until;
        if is_reversed(since, until) || is_reversed(given_up.since, given_up.until) {
            return Err(invalid(
                "until",
                "it is before `since`, so nothing can match",
            ));
        }
        let mut filter = MessageFilter {
            which: TrailQuery {
                topics: topics(self.topic.as_ref(), self.contains.as_ref())?,
                ids: id.unwrap_or(Vec::from_iter(self.exact_id()?)),
                key: read("key", self.key.as_ref(), filled)?,
                digest: read("digest", self.digest.as_ref(), str::parse::<PayloadDigest>)?,
                route,
                binding,
                since,
                until,
                clock: control.clock_history(),
                ..TrailQuery::default()
            },
            state,
            given_up,
            entries: entries.unwrap_or_default(),
            content: control.content_filter(text.as_deref().map(TextSearch::new), condition),
            with_payloads: false,
        };
        filter.which.former_names = control.former_names(&filter.which);
        Ok(filter)
    }

    /// Like [`Self::validate`], and checks [the names](Self::require_known_binding).
    pub(crate) async fn validate_with_names(
        &self,
        app: &AppState,
    ) -> Result<MessageFilter, Problem> {
        self.require_known_binding(app).await?;
        self.validate(app.clock.wall(), &app.control)
    }

    /// Refuses a route or a binding that does not exist. An empty answer must not hide a mistyped name (I41).
    pub(crate) async fn require_known_binding(&self, app: &AppState) -> Result<(), Problem> {
        let (route, binding) = self.route_and_binding()?;
        // A data folder does not name a binding that has had no message.
        if app.has_configuration && (route.is_some() || binding.is_some()) {
            app.control.require_binding(route, binding).await?;
        }
        Ok(())
    }

    /// Answers name a binding as `route/binding`, so `binding` may have this form too.
    pub(crate) fn route_and_binding(&self) -> Result<(Option<Name>, Option<Name>), Problem> {
        let route = read("route", self.route.as_ref(), name)?;
        let binding = self.binding.as_ref();
        let Some(both) = binding.filter(|it| it.contains('/')) else {
            return Ok((route, read("binding", binding, name)?));
        };
        let key = crate::request::field("binding", both, str::parse::<BindingKey>)?;
        if route.is_some_and(|route| route != key.route) {
            return Err(invalid("binding", "it names another route than `route`"));
        }
        Ok((Some(key.route), Some(key.binding)))
    }

    fn exact_id(&self) -> Result<Option<MessageId>, Problem> {
        read("message_id", self.message_id.as_ref(), str::parse)
    }

    /// Like [`Self::validate`], for a call that works on dead letters.
    pub(crate) fn dead_letters(
        &self,
        now: Timestamp,
        control: &Control,
    ) -> Result<DeadLetterFilter, Problem> {
        let MessageFilter {
            which,
            state,
            given_up,
            ..
        } = self.validate(now, control)?;
        require_dead_letters(state)?;
        let mut rest = Self {
            topic: None,
            contains: None,
            route: None,
            binding: None,
            since: None,
            until: None,
            state: None,
            reason: None,
            message_id: None,
            ..self.clone()
        };
        let (mut since, mut until) = (
            which.since.or(given_up.since),
            which.until.or(given_up.until),
        );
        // A store knows no correction of the clock, so a search has to check the times.
        if which.clock.has_corrections() && since.or(until).is_some() {
            (since, until) = (None, None);
            (rest.since, rest.until) = (self.since.clone(), self.until.clone());
            rest.state = Some("dead_letter".to_owned());
        }
        let search = DeadLetterSearch {
            filter: rest.validate(now, control)?,
            about: rest.terms(),
        };
        Ok(DeadLetterFilter {
            route: which.route,
            binding: which.binding,
            reason: given_up.reason,
            topics: which.topics,
            since,
            until,
            message_id: self.exact_id()?,
            search: (rest != Self::default()).then(|| Box::new(search)),
        })
    }

    /// The filter for a call that lists or counts dead letters. The audit log records a search in payloads.
    pub(crate) async fn search_dead_letters(
        &self,
        app: &AppState,
        who: &Principal,
    ) -> Result<DeadLetterFilter, Problem> {
        self.authorize(who)?;
        self.require_known_binding(app).await?;
        let filter = self.dead_letters(app.clock.wall(), &app.control)?;
        if self.reads_content() {
            let record = app.audit(who, "search", FilterDisplay(&filter));
            record.begin().await?.ended("no payload was shown");
        }
        Ok(filter)
    }
}

/// The search for topics.
pub(crate) fn topics(
    topic: Option<&String>,
    contains: Option<&String>,
) -> Result<TopicSearch, Problem> {
    Ok(TopicSearch {
        filter: read("topic", topic, TopicFilter::parse)?,
        contains: read("contains", contains, filled)?,
    })
}

/// An empty text would match everything, which may be a mistake in a script.
fn filled(text: &str) -> Result<String, InvalidValue> {
    match text {
        "" => Err(InvalidValue::Empty),
        text => Ok(text.to_owned()),
    }
}

/// Refuses a state that no dead letter has.
pub(crate) fn require_dead_letters(state: Option<MessageState>) -> Result<(), Problem> {
    match state {
        None | Some(MessageState::DeadLetter) => Ok(()),
        Some(_) => Err(invalid("state", "dead letters have no other state")),
    }
}

pub(crate) fn invalid(field: &'static str, detail: &str) -> Problem {
    Problem::new(ProblemKind::Invalid, detail).field(field)
}

/// Shows a filter in the audit log.
pub(crate) struct FilterDisplay<'a>(pub(crate) &'a DeadLetterFilter);

impl fmt::Display for FilterDisplay<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let filter = self.0;
        if filter.is_empty() {
            return f.write_str("all dead letters");
        }
        f.write_str("dead letters with")?;
        let mut write = |name, value: Option<&dyn fmt::Display>| match value {
            Some(value) => write!(f, " {name}={value}"),
            None => Ok(()),
        };
        // A topic may contain characters that would end the line.
        let topic = filter.topics.filter.as_ref();
        let topic = topic.map(|topic| format!("{:?}", topic.as_str()));
        let contains = filter
            .topics
            .contains
            .as_ref()
            .map(|text| format!("{text:?}"));
        write("route", filter.route.as_ref().map(|v| v as _))?;
        write("binding", filter.binding.as_ref().map(|v| v as _))?;
        write("reason", filter.reason.as_ref().map(|v| v as _))?;
        write("topic", topic.as_ref().map(|v| v as _))?;
        write("contains", contains.as_ref().map(|v| v as _))?;
        write("since", filter.since.as_ref().map(|v| v as _))?;
        write("until", filter.until.as_ref().map(|v| v as _))?;
        write("message_id", filter.message_id.as_ref().map(|v| v as _))?;
        f.write_str(filter.search.as_ref().map_or("", |it| &it.about))
    }
}

/// Reads a field that may be missing.
pub(crate) fn read<T, E: fmt::Display>(
    name: &'static str,
    text: Option<&String>,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> Result<Option<T>, Problem> {
    text.map(|text| crate::request::field(name, text, parse))
        .transpose()
}
