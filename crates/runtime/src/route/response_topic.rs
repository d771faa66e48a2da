//! Maps the response topic of a request (MQTT 5 §4.10), so that a route carries the response back
//! to the topic on which the requester waits.

use bridge_core::{Name, Template, TemplateContext, Topic, TopicFilter};

/// Stands for a level that a wildcard matches. No template contains this character in practice.
const LEVEL: char = '\u{1}';

/// The topics that one filter of a route carries back: the route replaces the prefix `destination`
/// with the prefix `source`, so a request needs the opposite.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResponseTopic {
    /// The route that carries the response.
    pub route: Name,
    /// The beginning of the topic at the broker of the requester.
    pub source: String,
    /// The beginning of the topic at the broker of the responder.
    pub destination: String,
    /// The filter of the route, at the broker of the responder.
    pub filter: TopicFilter,
    except: Vec<TopicFilter>,
}

impl ResponseTopic {
    /// The response topics that `filter` carries back with `template`. There are none unless the
    /// template ends with all levels that the wildcards of the filter match, in their order.
    pub(crate) fn of(
        session: &Name,
        route: &Name,
        filter: &TopicFilter,
        except: &[TopicFilter],
        template: &Template,
    ) -> impl Iterator<Item = Self> {
        let pattern = filter.pattern();
        let wildcard = pattern.find(['+', '#']).unwrap_or(pattern.len());
        let (prefix, rest) = pattern.split_at(wildcard);
        // Numbered levels show whether the template keeps all of them, and their order.
        let levels = rest.replace('#', "+/+/+/+/+/+/+/+");
        let levels: String = (0..)
            .zip(levels.chars())
            .map(|(number, sign): (u32, _)| match sign {
                '+' => format!("{LEVEL}{number}"),
                _ => sign.to_string(),
            })
            .collect();
        // `a/#` also matches `a`.
        let parent = prefix.strip_suffix('/').filter(|_| rest == "#");
        let samples = [
            Some((prefix, levels)),
            parent.map(|all| (all, String::new())),
        ];
        samples.into_iter().flatten().filter_map(move |sample| {
            let (destination, levels) = sample;
            let topic = &Topic::parse(&format!("{destination}{levels}")).ok()?;
            let context = TemplateContext::example(topic, session, route);
            let mapped = template.render_topic(&context).ok();
            let mapped = mapped.filter(|_| !template.reads_message())?;
            let source = mapped.as_str().strip_suffix(&levels)?;
            let filter = match levels.as_str() {
                "" => TopicFilter::parse(destination).ok()?,
                _ => filter.clone(),
            };
            (!source.contains(LEVEL)).then(|| Self {
                route: route.clone(),
                source: source.to_owned(),
                destination: destination.to_owned(),
                filter,
                except: except.to_vec(),
            })
        })
    }

    /// The topic to which the responder has to publish, so that the response arrives on `topic`.
    /// `None` if this route carries nothing to `topic`.
    pub(crate) fn map(&self, topic: &str) -> Option<Topic> {
        let rest = topic.strip_prefix(&self.source)?;
        let mapped = Topic::parse(&format!("{}{rest}", self.destination)).ok()?;
        let is_excluded = self.except.iter().any(|filter| filter.matches(&mapped));
        (self.filter.matches(&mapped) && !is_excluded).then_some(mapped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_route_back_turns_the_mapped_response_topic_into_the_original_one() {
        let name = &Name::parse("n").unwrap();
        let except = [TopicFilter::parse("p/secret/#").unwrap()];
        for (filter, template, original, expected) in [
            ("p/#", "{topic[1..]}", "re/1", Some("p/re/1")),
            ("p/#", "{topic}", "p/re", Some("p/re")),
            ("#", "x/{topic}", "x/re/1", Some("re/1")),
            ("a/#", "x/{topic}", "x/a", Some("a")),
            ("p/+/re", "{session}/{topic[1..]}", "n/7/re", Some("p/7/re")),
            ("p/re/+", "answers/{topic[2]}", "answers/7", Some("p/re/7")),
            ("p/re", "answer", "answer", Some("p/re")),
            ("$share/g/p/#", "{topic[1..]}", "re", Some("p/re")),
            // The route carries nothing to these topics.
            ("p/re", "answer", "answers", None),
            ("p/re/#", "{topic[1..]}", "other/1", None),
            ("p/+/re", "{topic[1..]}", "7/other", None),
            ("a/#", "x/{topic}", "x/ab", None),
            ("p/#", "{topic[1..]}", "secret/1", None),
            ("p/#", "{topic[1..]}", "re/+", None),
            // These templates cannot be inverted.
            ("p/+/+", "{topic[2]}/{topic[1]}", "a/b", None),
            ("p/#", "{topic[2..]}", "a/b", None),
            ("p/#", "{topic|replace('/', '.')}", "p.a", None),
            ("p/#", "{header[a]|default('x')}/{topic}", "x/p/a", None),
        ] {
            let filter = TopicFilter::parse(filter).unwrap();
            let template = Template::parse_topic(template).unwrap();
            let mut topics = ResponseTopic::of(name, name, &filter, &except, &template);
            let mapped = topics.find_map(|topics| topics.map(original));
            assert_eq!(mapped.as_ref().map(Topic::as_str), expected, "{filter}");
            if let Some(topic) = &mapped {
                let context = TemplateContext::example(topic, name, name);
                assert_eq!(template.render_topic(&context).unwrap().as_str(), original);
            }
        }
    }
}
