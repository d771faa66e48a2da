//! A line `topic pattern [[[out | in | both] qos] local-prefix remote-prefix]`.

use bridge_core::TopicFilter;

use crate::directive::Directive;
use crate::notes::ImportNotes;

/// The way of a message, seen from the local broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TopicDirection {
    Out,
    In,
    Both,
}

/// How a binding computes its topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TopicMapping {
    /// Whole levels are replaced. Both texts are empty or end with `/`.
    Prefix { strip: String, add: String },
    /// The filter has no wildcard, and this is the topic at the destination.
    Fixed(String),
}

/// One direction of a `topic` line.
pub(crate) struct TopicRule<'a> {
    pub(crate) directive: &'a Directive,
    /// `Out` or `In`.
    pub(crate) direction: TopicDirection,
    pub(crate) filter: TopicFilter,
    /// The topics at the destination.
    published: TopicFilter,
    pub(crate) qos: u8,
    pub(crate) mapping: TopicMapping,
    pub(crate) has_prefix: bool,
}

impl<'a> TopicRule<'a> {
    /// Whether this rule matches topics that `other`, of the opposite direction, publishes.
    pub(crate) fn reads_from(&self, other: &TopicRule<'_>) -> bool {
        self.filter.overlaps(&other.published)
    }

    /// One rule, or two for `both`.
    pub(crate) fn parse(directive: &'a Directive, notes: &mut ImportNotes) -> Option<Vec<Self>> {
        let mut words = words(&directive.value).into_iter();
        let pattern = words.next()?;
        // Only the pattern may begin with `#`.
        let mut words = words.take_while(|word| !word.starts_with('#'));
        let directions: &[_] = match words.next().map(str::to_ascii_lowercase).as_deref() {
            None | Some("out") => &[TopicDirection::Out],
            Some("in") => &[TopicDirection::In],
            Some("both") => &[TopicDirection::Out, TopicDirection::In],
            Some(_) => return directive.reject("`out`, `in` or `both` after the pattern", notes),
        };
        let qos = match words.next().map(str::parse::<u64>) {
            None | Some(Ok(0)) => 0,
            Some(Ok(1)) => 1,
            Some(Ok(2)) => 2,
            Some(Ok(_)) => return directive.reject("a QoS of 0, 1 or 2", notes),
            Some(Err(_)) => {
                let text = "the word after the direction is not a QoS: Mosquitto reads it as 0, and so does the \
                            import; if it is meant as a prefix, write a QoS before it, and import again";
                notes.differs(&directive.line, text);
                0
            }
        };
        let (local, remote) = (words.next().unwrap_or(""), words.next().unwrap_or(""));
        let side = |prefix: &str| {
            let filter = TopicFilter::parse(&format!("{prefix}{pattern}")).ok();
            filter.filter(|_| !prefix.contains(['+', '#']))
        };
        let (Some(at_local), Some(at_remote)) = (side(local), side(remote)) else {
            return directive.reject("a pattern that is a valid topic filter, also behind each prefix, and prefixes without wildcards", notes);
        };
        let rule = |direction: &TopicDirection| {
            let (from, to) = match direction {
                TopicDirection::In => ((remote, &at_remote), (local, &at_local)),
                _ => ((local, &at_local), (remote, &at_remote)),
            };
            Self {
                directive,
                direction: *direction,
                filter: from.1.clone(),
                published: to.1.clone(),
                qos,
                mapping: TopicMapping::between(from, to),
                has_prefix: !(local.is_empty() && remote.is_empty()),
            }
        };
        Some(directions.iter().map(rule).collect())
    }
}

impl TopicMapping {
    /// The mapping between two filters, each with the prefix that it begins with.
    fn between((strip, from): (&str, &TopicFilter), (add, to): (&str, &TopicFilter)) -> Self {
        let prefix = |strip: &str, add: &str| Self::Prefix {
            strip: strip.to_owned(),
            add: add.to_owned(),
        };
        // Mosquitto compares a topic with the whole text of a shared filter, so it maps nothing.
        if strip == add || from.share_group().is_some() {
            return prefix("", "");
        }
        let (from, to) = (from.as_str(), to.as_str());
        let is_whole = |prefix: &str| prefix.is_empty() || prefix.ends_with('/');
        if is_whole(strip) && is_whole(add) && from != strip {
            return prefix(strip, add);
        }
        // A wildcard is a whole level, so the text before the first one consists of whole levels.
        match (from.split_once(['+', '#']), to.split_once(['+', '#'])) {
            (Some((strip, _)), Some((add, _))) => prefix(strip, add),
            _ => Self::Fixed(to.to_owned()),
        }
    }
}

/// Splits at spaces. A word in quotes may be empty, and since Mosquitto 2.1 it may contain spaces.
fn words(mut text: &str) -> Vec<&str> {
    const SPACES: [char; 2] = [' ', '\t'];
    let mut words = Vec::new();
    while !text.is_empty() {
        let quoted = text.strip_prefix('"').and_then(|rest| rest.split_once('"'));
        let quoted = quoted.filter(|(_, rest)| rest.is_empty() || rest.starts_with(SPACES));
        let (word, rest) = quoted
            .or_else(|| text.split_once(SPACES))
            .unwrap_or((text, ""));
        words.push(word);
        text = rest.trim_start_matches(SPACES);
    }
    words
}
