//! The options that choose messages and dead letters.

use bridge_control::EntryId;
use bridge_core::quantity::TimeSpec;
use bridge_core::{InvalidName, MessageId, Name, Reason, Timestamp, TopicFilter};
use bridge_dlq_admin::types::DeadLetterQuery;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::exit::UsageError;

const HEADING: &str = "Which dead letters";

/// The options that choose dead letters.
#[derive(Debug, Clone, Default, Args)]
#[group(id = "filter")]
pub(crate) struct FilterArgs {
    /// Only dead letters of this route
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    route: Option<Name>,
    /// Only dead letters of bindings with this name, or only of one binding, such as
    /// telemetry/cloud
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    binding: Option<BindingSelector>,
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
pub(crate) struct BindingSelector {
    route: Option<Name>,
    name: Name,
}

impl std::str::FromStr for BindingSelector {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (route, name) = match text.split_once('/') {
            Some((route, name)) => (Some(Name::parse(route)?), name),
            None => (None, text),
        };
        let name = Name::parse_binding(name)?;
        Ok(Self { route, name })
    }
}

/// The route and the name of the bindings that `--route` and `--binding` choose together.
pub(crate) fn route_and_binding(
    route: Option<&Name>,
    binding: Option<&BindingSelector>,
) -> Result<(Option<String>, Option<String>), UsageError> {
    let of_binding = binding.and_then(|binding| binding.route.as_ref());
    if route.is_some() && of_binding.is_some() {
        let error = "--route and --binding both name a route: leave out one of them";
        return Err(UsageError(error.to_owned()));
    }
    let name = binding.map(|binding| binding.name.to_string());
    Ok((route.or(of_binding).map(Name::to_string), name))
}

impl FilterArgs {
    /// The filter for the admin API. Ages such as `2h` are counted back from `now`, so that several
    /// requests have exactly the same filter.
    pub(crate) fn query(&self, now: Timestamp) -> Result<DeadLetterQuery, UsageError> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        Ok(DeadLetterQuery {
            route,
            binding,
            reason: self.reason.map(|reason| reason.to_string()),
            topic: self.topic.as_ref().map(ToString::to_string),
            contains: self.contains.clone(),
            since: self.since.map(|time| time.resolve(now).to_string()),
            until: self.until.map(|time| time.resolve(now).to_string()),
            message_id: self.message_id.map(|id| id.to_string()),
        })
    }
}

/// The id of one dead letter, or of a message, which can have a dead letter at several bindings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DeadLetterId {
    /// One dead letter.
    Entry(EntryId),
    /// All dead letters of this message.
    Message(MessageId),
}

impl std::str::FromStr for DeadLetterId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains('~') {
            let id = text.parse().map(Self::Entry);
            return id.map_err(|error: bridge_control::InvalidEntryId| error.to_string());
        }
        let id = text.parse().map(Self::Message);
        id.map_err(|error: bridge_core::InvalidMessageId| {
            format!("{error}; the id of a dead letter is like telemetry~cloud~4711")
        })
    }
}

impl std::fmt::Display for DeadLetterId {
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

    fn path(filter: &FilterArgs, now: Timestamp) -> String {
        let call = bridge_dlq_admin::client::export(&filter.query(now).unwrap());
        call.path.replace("/api/v1/dead-letters/export", "/x")
    }

    #[test]
    fn a_filter_with_the_same_now_is_the_same_in_every_request() {
        let filter = FilterArgs {
            reason: Some("not_authorized".parse().unwrap()),
            topic: Some(TopicFilter::parse("a b/#").unwrap()),
            since: Some("2h".parse().unwrap()),
            until: Some("2026-11-30T08:00:00Z".parse().unwrap()),
            ..FilterArgs::default()
        };
        let now = Timestamp::from_millis(1_764_486_000_000);
        assert_eq!(
            path(&filter, now),
            "/x?reason=not_authorized&since=2025-11-30T05%3A00%3A00.000Z&topic=a+b%2F%23\
             &until=2026-11-30T08%3A00%3A00.000Z"
        );
        assert_eq!(path(&FilterArgs::default(), now), "/x");
    }

    #[test]
    fn a_binding_is_chosen_with_its_route_or_by_name_alone() {
        let filter = |route: Option<&str>, binding: &str| FilterArgs {
            route: route.map(|name| name.parse().unwrap()),
            binding: Some(binding.parse().unwrap()),
            ..FilterArgs::default()
        };
        let now = Timestamp::default();
        let one = "/x?binding=cloud&route=telemetry";
        for (route, binding, expected) in [
            (None, "telemetry/cloud", one),
            (Some("telemetry"), "cloud", one),
            (None, "cloud", "/x?binding=cloud"),
        ] {
            assert_eq!(path(&filter(route, binding), now), expected);
        }
        let two = filter(Some("telemetry"), "telemetry/cloud");
        assert!(two.query(now).is_err());
        for wrong in ["", "a/", "/b", "a/b/c"] {
            assert!(wrong.parse::<BindingSelector>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_id_names_a_dead_letter_or_a_message() {
        let entry: DeadLetterId = "telemetry~cloud~4711".parse().unwrap();
        assert_eq!(entry.to_string(), "telemetry~cloud~4711");
        let text = "019ad4a2-5614-7707-8707-070707070707";
        let message: DeadLetterId = text.parse().unwrap();
        assert!(matches!(message, DeadLetterId::Message(_)));
        assert_eq!(message.to_string(), text);
        for wrong in ["", "1", "a~b", "a~b~0", "/var/lib/bridge"] {
            assert!(wrong.parse::<DeadLetterId>().is_err(), "{wrong}");
        }
    }
}
