//! The options that choose dead letters.

use bridge_core::quantity::TimeSpec;
use bridge_core::{InvalidName, MessageId, Name, Reason, Timestamp, TopicFilter, TopicSearch};
use bridge_runtime::{DeadLetterFilter, EntryId};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use serde_json::{Map, Value};

use crate::running::WrongUsage;

const HEADING: &str = "Which dead letters";

/// The options that choose dead letters.
#[derive(Debug, Clone, Default, Args)]
#[group(id = "filter")]
pub(crate) struct Filter {
    /// Only dead letters of this route
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    route: Option<Name>,
    /// Only dead letters of bindings with this name, or only of one binding, such as
    /// telemetry/cloud
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    binding: Option<BindingChoice>,
    /// Only dead letters with this reason, such as `not_authorized`
    #[arg(long, value_name = "REASON", help_heading = HEADING)]
    reason: Option<Reason>,
    /// Only dead letters whose topic at the source matches this filter, such as `sensors/#`
    #[arg(long, value_name = "FILTER", help_heading = HEADING)]
    topic: Option<TopicFilter>,
    /// Only dead letters whose topic at the source contains this text, in capital or small letters
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    contains: Option<String>,
    /// Only dead letters that were given up at this time or later: a time such as
    /// 2026-11-30T08:00:00Z, or how long ago, such as 90s, 15m, 2h or 7d
    #[arg(long, value_name = "WHEN", help_heading = HEADING)]
    since: Option<TimeSpec>,
    /// Only dead letters that were given up before this time, in the same format
    #[arg(long, value_name = "WHEN", help_heading = HEADING)]
    until: Option<TimeSpec>,
    /// Only dead letters of the message with this id, at all bindings
    #[arg(long, value_name = "ID", visible_alias = "id", help_heading = HEADING)]
    message_id: Option<MessageId>,
}

/// The value of `--binding`: the name of bindings, or `route/name` for one binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BindingChoice {
    route: Option<Name>,
    name: Name,
}

impl std::str::FromStr for BindingChoice {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (route, name) = match text.split_once('/') {
            Some((route, name)) => (Some(Name::parse(route)?), name),
            None => (None, text),
        };
        let name = Name::parse(name)?;
        Ok(Self { route, name })
    }
}

/// The route and the name of the bindings that `--route` and `--binding` choose together.
pub(crate) fn route_and_binding(
    route: Option<&Name>,
    binding: Option<&BindingChoice>,
) -> Result<(Option<Name>, Option<Name>), WrongUsage> {
    let of_binding = binding.and_then(|binding| binding.route.as_ref());
    if route.is_some() && of_binding.is_some() {
        let error = "--route and --binding both name a route: leave out one of them";
        return Err(WrongUsage(error.to_owned()));
    }
    let name = binding.map(|binding| binding.name.clone());
    Ok((route.or(of_binding).cloned(), name))
}

impl Filter {
    /// A filter for the dead letters of one message.
    pub(crate) fn of_message(id: MessageId) -> Self {
        Self {
            message_id: Some(id),
            ..Self::default()
        }
    }

    /// The filter for the store. Ages such as `2h` are counted back from `now`.
    pub(crate) fn checked(self, now: Timestamp) -> Result<DeadLetterFilter, WrongUsage> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        Ok(DeadLetterFilter {
            route,
            binding,
            reason: self.reason,
            topics: TopicSearch {
                filter: self.topic,
                contains: self.contains,
            },
            since: self.since.map(|when| when.resolve(now)),
            until: self.until.map(|when| when.resolve(now)),
            message_id: self.message_id,
        })
    }

    /// The fields for the admin API. Ages such as `2h` are counted back from `now`, so that several
    /// requests with the same `now` have exactly the same filter.
    pub(crate) fn fields(&self, now: Timestamp) -> Result<Vec<(&'static str, String)>, WrongUsage> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        let instant = |when: &TimeSpec| when.resolve(now).to_string();
        let fields = [
            ("route", route.map(|name| name.to_string())),
            ("binding", binding.map(|name| name.to_string())),
            ("reason", self.reason.as_ref().map(ToString::to_string)),
            ("topic", self.topic.as_ref().map(ToString::to_string)),
            ("contains", self.contains.clone()),
            ("since", self.since.as_ref().map(instant)),
            ("until", self.until.as_ref().map(instant)),
            (
                "message_id",
                self.message_id.as_ref().map(ToString::to_string),
            ),
        ];
        let fields = fields.into_iter();
        Ok(fields
            .filter_map(|(name, value)| Some((name, value?)))
            .collect())
    }
}

/// Makes a JSON object of the fields.
pub(crate) fn object(fields: &[(&'static str, String)]) -> Value {
    let fields = fields.iter();
    let pairs = fields.map(|(name, value)| ((*name).to_owned(), Value::from(value.as_str())));
    Value::Object(pairs.collect::<Map<_, _>>())
}

/// Adds the fields to the path, as its query.
pub(crate) fn path_with(path: &str, fields: &[(&'static str, String)]) -> String {
    if fields.is_empty() {
        return path.to_owned();
    }
    let mut query = form_urlencoded::Serializer::new(String::new());
    query.extend_pairs(fields);
    format!("{path}?{}", query.finish())
}

/// The id of one dead letter, or of a message, which can have a dead letter at several bindings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AnyId {
    /// One dead letter.
    Entry(EntryId),
    /// All dead letters of this message.
    Message(MessageId),
}

impl std::str::FromStr for AnyId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains('~') {
            let id = text.parse().map(Self::Entry);
            return id.map_err(|error: bridge_runtime::InvalidEntryId| error.to_string());
        }
        let id = text.parse().map(Self::Message);
        id.map_err(|error: bridge_core::InvalidMessageId| {
            format!("{error}; the id of a dead letter is like telemetry~cloud~4711")
        })
    }
}

impl std::fmt::Display for AnyId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Entry(id) => id.fmt(f),
            Self::Message(id) => id.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_with_the_same_now_is_the_same_in_every_request() {
        let filter = Filter {
            reason: Some("not_authorized".parse().unwrap()),
            topic: Some(TopicFilter::parse("a b/#").unwrap()),
            since: Some("2h".parse().unwrap()),
            until: Some("2026-11-30T08:00:00Z".parse().unwrap()),
            ..Filter::default()
        };
        let now = Timestamp::from_millis(1_764_486_000_000);
        let path = path_with("/x", &filter.fields(now).unwrap());
        assert_eq!(
            path,
            "/x?reason=not_authorized&topic=a+b%2F%23&since=2025-11-30T05%3A00%3A00.000Z\
             &until=2026-11-30T08%3A00%3A00.000Z"
        );
        let checked = filter.checked(now).unwrap();
        assert_eq!(
            checked.since,
            Some(Timestamp::from_millis(1_764_478_800_000))
        );
        let nothing = Filter::default().fields(now).unwrap();
        assert_eq!(path_with("/x", &nothing), "/x");
    }

    #[test]
    fn a_binding_is_chosen_with_its_route_or_by_name_alone() {
        let filter = |route: Option<&str>, binding: &str| Filter {
            route: route.map(|name| name.parse().unwrap()),
            binding: Some(binding.parse().unwrap()),
            ..Filter::default()
        };
        let now = Timestamp::default();
        let one = "/x?route=telemetry&binding=cloud";
        for (route, binding, path) in [
            (None, "telemetry/cloud", one),
            (Some("telemetry"), "cloud", one),
            (None, "cloud", "/x?binding=cloud"),
        ] {
            let fields = filter(route, binding).fields(now).unwrap();
            assert_eq!(path_with("/x", &fields), path);
        }
        let two = filter(Some("telemetry"), "telemetry/cloud");
        assert!(two.fields(now).is_err() && two.checked(now).is_err());
        for wrong in ["", "a/", "/b", "a/b/c"] {
            assert!(wrong.parse::<BindingChoice>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_id_names_a_dead_letter_or_a_message() {
        let entry: AnyId = "telemetry~cloud~4711".parse().unwrap();
        assert_eq!(entry.to_string(), "telemetry~cloud~4711");
        let text = "019ad4a2-5614-7707-8707-070707070707";
        let message: AnyId = text.parse().unwrap();
        assert!(matches!(message, AnyId::Message(_)));
        assert_eq!(message.to_string(), text);
        for wrong in ["", "1", "a~b", "a~b~0", "/var/lib/bridge"] {
            assert!(wrong.parse::<AnyId>().is_err(), "{wrong}");
        }
    }
}
