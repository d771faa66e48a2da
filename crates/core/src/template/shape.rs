//! Describes a set of topics level by level. With this the configuration check can tell, before the
//! first message, whether the messages of a binding can return to a route.

use std::fmt;

use super::{Template, TemplateContext, TemplateField, TemplateFilter, TemplatePart};
use crate::topic::MAX_BYTES;
use crate::{Name, Topic, TopicFilter};

/// A set of topics that contains at least all topics that a filter matches or a template can
/// produce.
///
/// Where levels cannot describe the exact set, the shape is larger, never smaller. So two shapes
/// that do not meet have no topic in common.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct TopicShape {
    levels: Vec<LevelPattern>,
    /// Whether any number of levels may follow `levels`.
    open_ended: bool,
}

/// The possible texts of one level.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum LevelPattern {
    /// Exactly this text.
    Exact(String),
    /// Any text with this prefix and this suffix, which do not overlap.
    Like {
        prefix: String,
        suffix: String,
        /// The text does not begin with `$`, because a wildcard in the first level does not match
        /// such topics (MQTT 5 §4.7.2).
        plain: bool,
    },
}

/// A level with any text.
static ANY: LevelPattern = LevelPattern::Like {
    prefix: String::new(),
    suffix: String::new(),
    plain: false,
};

impl LevelPattern {
    const PLAIN: Self = Self::Like {
        prefix: String::new(),
        suffix: String::new(),
        plain: true,
    };

    /// The length of its shortest text in bytes.
    fn min_length(&self) -> usize {
        match self {
            Self::Exact(text) => text.len(),
            Self::Like { prefix, suffix, .. } => prefix.len() + suffix.len(),
        }
    }

    fn matches(&self, text: &str) -> bool {
        match self {
            Self::Exact(exact) => exact == text,
            Self::Like {
                prefix,
                suffix,
                plain,
            } => {
                !(*plain && text.starts_with('$'))
                    && text
                        .strip_prefix(prefix.as_str())
                        .is_some_and(|rest| rest.ends_with(suffix.as_str()))
            }
        }
    }

    /// Whether one of its texts begins with `$`.
    fn may_be_hidden(&self) -> bool {
        match self {
            Self::Exact(text) => text.starts_with('$'),
            Self::Like { plain: true, .. } => false,
            Self::Like { prefix, .. } => prefix.is_empty() || prefix.starts_with('$'),
        }
    }

    /// The texts that both levels allow; `None` if there are none.
    fn intersection(&self, other: &Self) -> Option<Self> {
        match (self, other) {
            (Self::Exact(text), level) | (level, Self::Exact(text)) => {
                level.matches(text).then(|| Self::Exact(text.clone()))
            }
            (
                Self::Like {
                    prefix: p1,
                    suffix: s1,
                    plain: plain1,
                },
                Self::Like {
                    prefix: p2,
                    suffix: s2,
                    plain: plain2,
                },
            ) => {
                let (prefix, other_prefix) = if p1.len() >= p2.len() {
                    (p1, p2)
                } else {
                    (p2, p1)
                };
                let (suffix, other_suffix) = if s1.len() >= s2.len() {
                    (s1, s2)
                } else {
                    (s2, s1)
                };
                // In a common text, the end of the prefix may be the beginning of the suffix: `ab`
                // begins with `ab` and ends with `b`. Any suffix is a larger set.
                let overlap = (1..=suffix.len())
                    .filter_map(|length| suffix.get(..length))
                    .any(|start| prefix.ends_with(start));
                let plain = *plain1 || *plain2;
                let met = prefix.starts_with(other_prefix.as_str())
                    && suffix.ends_with(other_suffix.as_str())
                    && !(plain && prefix.starts_with('$'));
                met.then(|| Self::Like {
                    prefix: prefix.clone(),
                    suffix: if overlap {
                        String::new()
                    } else {
                        suffix.clone()
                    },
                    plain,
                })
            }
        }
    }

    /// The level whose texts are a text of `self` directly followed by a text of `next`.
    fn concat(&self, next: &Self) -> Self {
        match (self, next) {
            (Self::Exact(a), Self::Exact(b)) => Self::Exact(format!("{a}{b}")),
            (
                Self::Exact(a),
                Self::Like {
                    prefix,
                    suffix,
                    plain,
                },
            ) => Self::Like {
                prefix: format!("{a}{prefix}"),
                suffix: suffix.clone(),
                plain: a.is_empty() && *plain,
            },
            (
                Self::Like {
                    prefix,
                    suffix,
                    plain,
                },
                Self::Exact(b),
            ) => Self::Like {
                prefix: prefix.clone(),
                suffix: format!("{suffix}{b}"),
                // The unknown part may be empty, and then `b` begins the level.
                plain: *plain && !b.starts_with('$'),
            },
            (
                Self::Like {
                    prefix,
                    plain: plain1,
                    ..
                },
                Self::Like {
                    suffix,
                    plain: plain2,
                    ..
                },
            ) => Self::Like {
                prefix: prefix.clone(),
                suffix: suffix.clone(),
                plain: *plain1 && *plain2,
            },
        }
    }
}

impl TopicShape {
    /// The topics that `filter` matches. The share group is ignored.
    pub fn of(filter: &TopicFilter) -> Self {
        let mut shape = Self {
            levels: Vec::new(),
            open_ended: false,
        };
        for level in filter.levels() {
            let first = shape.levels.is_empty();
            match level {
                // Every topic has a first level, so `#` is one plain level and any number of levels
                // after it.
                "#" | "+" if first => shape.levels.push(LevelPattern::PLAIN),
                "#" => {}
                "+" => shape.levels.push(ANY.clone()),
                text => shape.levels.push(LevelPattern::Exact(text.to_owned())),
            }
            shape.open_ended |= level == "#";
        }
        shape
    }

    /// Whether the set contains `topic`.
    pub fn contains(&self, topic: &Topic) -> bool {
        let mut levels = self.levels.iter();
        for text in topic.levels() {
            match levels.next() {
                Some(level) if level.matches(text) => {}
                None if self.open_ended => return true,
                _ => return false,
            }
        }
        levels.next().is_none()
    }

    /// The topics that both sets contain; `None` if there are none.
    pub fn intersection(&self, other: &Self) -> Option<Self> {
        let levels = (0..self.levels.len().max(other.levels.len()))
            .map(|at| self.level(at)?.intersection(other.level(at)?))
            .collect::<Option<Vec<_>>>()?;
        Some(Self {
            levels,
            open_ended: self.open_ended && other.open_ended,
        })
    }

    /// Whether `filter` matches all topics of the set. The share group is ignored.
    pub fn is_within(&self, filter: &TopicFilter) -> bool {
        let mut levels = self.levels.iter();
        let mut first = true;
        for wanted in filter.levels() {
            let level = levels.next();
            // A wildcard in the first level does not match topics that begin with `$` (MQTT 5
            // §4.7.2).
            let hidden = first && level.is_some_and(LevelPattern::may_be_hidden);
            first = false;
            match (wanted, level) {
                ("#", _) => return !hidden,
                ("+", Some(_)) if !hidden => {}
                (text, Some(LevelPattern::Exact(exact))) if text == exact => {}
                _ => return false,
            }
        }
        levels.next().is_none() && !self.open_ended
    }

    /// The topic, if the set has exactly one.
    fn only_topic(&self) -> Option<Topic> {
        let levels = self.levels.iter().map(|level| match level {
            LevelPattern::Exact(text) if !self.open_ended => Some(text.as_str()),
            _ => None,
        });
        Topic::parse(&levels.collect::<Option<Vec<_>>>()?.join("/")).ok()
    }

    /// The level at index `at`; `None` if all topics are shorter.
    fn level(&self, at: usize) -> Option<&LevelPattern> {
        self.levels
            .get(at)
            .or_else(|| self.open_ended.then_some(&ANY))
    }

    /// Appends `next` to the text of the last level.
    fn append(&mut self, next: &LevelPattern) {
        if self.open_ended {
            // The number of levels is unknown, so `next` belongs to a last level that may or may
            // not be in `levels`. The last known level may therefore end with `next`.
            if let Some(last) = self.levels.last_mut()
                && *next != LevelPattern::Exact(String::new())
            {
                *last = last.concat(&ANY);
            }
        } else if let Some(last) = self.levels.last_mut() {
            *last = last.concat(next);
        }
    }

    /// Starts a new, empty level.
    fn next_level(&mut self) {
        if !self.open_ended {
            self.levels.push(LevelPattern::Exact(String::new()));
        }
    }

    fn append_text(&mut self, text: &str) {
        let mut levels = text.split('/');
        if let Some(first) = levels.next() {
            self.append(&LevelPattern::Exact(first.to_owned()));
        }
        for level in levels {
            self.next_level();
            if !self.open_ended {
                self.append(&LevelPattern::Exact(level.to_owned()));
            }
        }
    }

    /// Appends the levels `from..to` of `input`. Returns their smallest length in bytes, or `None`
    /// if no topic of `input` has these levels.
    fn append_levels(&mut self, input: &Self, from: usize, to: Option<usize>) -> Option<usize> {
        let end = to.unwrap_or_else(|| input.levels.len().max(from + 1));
        let mut length = end - from - 1;
        for at in from..end {
            let level = input.level(at)?;
            length += level.min_length();
            if at == from {
                self.append(level);
            } else {
                self.next_level();
                if !self.open_ended {
                    self.append(level);
                }
            }
        }
        self.open_ended |= to.is_none() && input.open_ended;
        Some(length)
    }

    /// Appends a text of which only one thing is known: whether it may contain a slash. Returns `None`
    /// if no topic of `input` has the levels of `field`.
    fn append_unknown(
        &mut self,
        input: &Self,
        field: &TemplateField,
        filters: &[TemplateFilter],
    ) -> Option<()> {
        let mut has_slash = match field {
            TemplateField::Levels { from, to } => {
                let is_default = |filter| matches!(filter, &TemplateFilter::Default(_));
                if !filters.iter().any(is_default) {
                    input.level(to.map_or(*from, |to| to - 1))?;
                }
                *to != Some(from + 1)
            }
            field => field.reads_payload() || matches!(field, TemplateField::Header(_)),
        };
        for filter in filters {
            has_slash &= match filter {
                TemplateFilter::Replace { from, .. } => from != "/",
                TemplateFilter::Dotted => false,
                _ => true,
            };
            has_slash |= filter.literal().contains('/');
        }
        self.append(&ANY);
        self.open_ended |= has_slash;
        Some(())
    }
}

impl Template {
    /// The topics that the template produces from topics of `input`; `None` if it produces no valid
    /// topic.
    pub fn shape(&self, input: &TopicShape, session: &Name, route: &Name) -> Option<TopicShape> {
        let mut shape = TopicShape {
            levels: vec![LevelPattern::Exact(String::new())],
            open_ended: false,
        };
        let is_replace = |filter| {
            matches!(
                filter,
                &(TemplateFilter::Replace { .. } | TemplateFilter::Dotted)
            )
        };
        let only_replaces = self.parts.iter().all(|part| match part {
            TemplatePart::Literal(_) => true,
            TemplatePart::Placeholder(field, filters) => {
                !field.reads_message() && filters.iter().all(is_replace)
            }
        });
        // The result for a single topic is known exactly.
        if let Some(topic) = input.only_topic().filter(|_| only_replaces) {
            let context = TemplateContext::example(&topic, session, route);
            shape.append_text(self.render_topic(&context).ok()?.as_str());
            return Some(shape);
        }
        let mut length: usize = 0;
        for part in &self.parts {
            let text = match part {
                TemplatePart::Literal(text) => text,
                TemplatePart::Placeholder(field, filters) => match (field, filters.as_slice()) {
                    (TemplateField::Session, []) => session.as_str(),
                    (TemplateField::Route, []) => route.as_str(),
                    (TemplateField::Levels { from, to }, []) => {
                        length += shape.append_levels(input, *from, *to)?;
                        ""
                    }
                    _ => {
                        shape.append_unknown(input, field, filters)?;
                        ""
                    }
                },
            };
            shape.append_text(text);
            length += text.len();
            if length > MAX_BYTES {
                return None;
            }
        }
        let empty = !shape.open_ended && shape.levels == [LevelPattern::Exact(String::new())];
        (!empty).then_some(shape)
    }
}

impl fmt::Display for TopicShape {
    /// Like a topic filter, but `+` may also stand for a part of a level: `a/x+/#`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let everything = matches!(
            self.levels.as_slice(),
            [LevelPattern::Like { prefix, suffix, .. }] if prefix.is_empty() && suffix.is_empty()
        );
        if self.open_ended && everything {
            return f.write_str("#");
        }
        for (at, level) in self.levels.iter().enumerate() {
            if at > 0 {
                f.write_str("/")?;
            }
            match level {
                LevelPattern::Exact(text) => f.write_str(text)?,
                LevelPattern::Like { prefix, suffix, .. } => write!(f, "{prefix}+{suffix}")?,
            }
        }
        if self.open_ended {
            f.write_str("/#")?;
        }
        Ok(())
    }
}
