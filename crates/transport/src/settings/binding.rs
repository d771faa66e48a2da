//! The fields of a binding that publishes to a broker.

use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::{duration, size};
use bridge_core::{BatchLimits, Envelope, QoS, Template, Topic, TopicFilter, bundle};
use bridge_transport_kit::{BindingTarget, ReverseRoute, RouteContext};
use schemars::JsonSchema;
use serde::Deserialize;

use super::limits::has_fixed_topics;

#[derive(Deserialize, JsonSchema)]
pub(super) struct MqttBindingSection {
    /// A template for the topic to publish to; `{topic}` is the topic of the received message,
    /// `{topic[1]}` its second level, `{header[name]}` a header and `{.name}` a value of the payload.
    #[schemars(extend("default" = "{topic}"))]
    topic: String,
    /// Instead of `topic`: whole levels to remove from the beginning, for example "plants/7/"; a
    /// message whose topic has no further levels becomes a dead letter.
    strip_prefix: Option<String>,
    /// Instead of `topic`: whole levels to add at the beginning, for example "plants/7/".
    add_prefix: Option<String>,
    /// The QoS to publish with.
    #[schemars(extend("default" = "auto"))]
    qos: PublishQos,
    /// The retain flag to publish with.
    #[schemars(extend("default" = "keep"))]
    retain: PublishRetain,
    /// Packs and compresses the messages into bundles, for a metered line; a bridge at the other end
    /// unpacks them with `from.unpack`; without this section, each message is published by itself.
    batch: Option<BundleSection>,
}

/// Where and when a bundle is published.
#[derive(Deserialize, JsonSchema)]
struct BundleSection {
    /// The topic of the bundles, without placeholders; the default is `bundles/<name of the route>`.
    topic: Option<String>,
    /// The highest number of messages in a bundle.
    #[schemars(range(min = 1, max = 30_000), extend("default" = 1000))]
    max_messages: u16,
    /// The largest size of a bundle before compression, with topics and headers; a larger message gets
    /// a bundle of its own.
    #[schemars(transform = size("1 KiB", "2 MiB"), extend("default" = "512 KiB"))]
    max_bytes: u64,
    /// How long a message waits for further ones while its bundle is not full.
    #[schemars(transform = duration("0s", "1m"), extend("default" = "10ms"))]
    linger: Duration,
}

#[derive(Deserialize, JsonSchema)]
enum PublishQos {
    /// Like `keep`, but a message of QoS 0 gets QoS 1 as long as the send window keeps up, so that a
    /// refusal is seen and a lost connection loses nothing.
    #[serde(rename = "auto")]
    Auto,
    /// The QoS of the received message, but at least 1 for a retained message, so that no value is lost.
    #[serde(rename = "keep")]
    Keep,
    /// At most once.
    #[serde(rename = "0")]
    AtMostOnce,
    /// At least once.
    #[serde(rename = "1")]
    AtLeastOnce,
    /// Exactly once, if the route and the sessions allow it; `check` says whether they do.
    #[serde(rename = "2")]
    ExactlyOnce,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum PublishRetain {
    /// As in the received message.
    Keep,
    /// Always retained.
    Always,
    /// Never retained.
    Never,
}

impl MqttBindingSection {
    pub(super) fn check(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        mut envelope: Envelope,
    ) -> Option<BindingTarget> {
        if let Some(batch) = &self.batch {
            batch.add_to(&mut envelope, &section.at("batch"), route);
        }
        // A bundle has its own acknowledgement.
        envelope.raises_qos_0 = matches!(self.qos, PublishQos::Auto) && self.batch.is_none();
        let topic = self.template(section, route)?;
        // Without a valid session, this may be the binding of another transport.
        if section.has("topic") && section.is_valid() && !has_fixed_topics(section) {
            warn_of_slips(&section.at("topic"), &topic, route, &envelope);
        }
        Some(BindingTarget {
            topic,
            qos: match self.qos {
                PublishQos::Auto | PublishQos::Keep => None,
                PublishQos::AtMostOnce => Some(QoS::AtMostOnce),
                PublishQos::AtLeastOnce => Some(QoS::AtLeastOnce),
                PublishQos::ExactlyOnce => Some(QoS::ExactlyOnce),
            },
            retain: match self.retain {
                PublishRetain::Keep => None,
                PublishRetain::Always => Some(true),
                PublishRetain::Never => Some(false),
            },
            envelope,
        })
    }

    /// The template for the topic: from `topic`, or from `strip_prefix` and `add_prefix`.
    fn template(&self, section: &Cursor<'_>, route: &RouteContext<'_>) -> Option<Template> {
        let Some(name) = ["strip_prefix", "add_prefix"]
            .into_iter()
            .find(|name| section.has(name))
        else {
            return route.topic(&section.at("topic"), &self.topic);
        };
        let (strip_field, add_field) = (section.at("strip_prefix"), section.at("add_prefix"));
        let strip = prefix(&strip_field, self.strip_prefix.as_deref());
        let add = prefix(&add_field, self.add_prefix.as_deref());
        if section.has("topic") {
            section.key(name).error(
                format_args!("`topic` and `{name}` cannot be used together"),
                "use either `topic` or `strip_prefix` and `add_prefix`",
            );
        }
        let (strip, add) = (strip?, add?);
        if let Some(filter) = route
            .filters
            .iter()
            .find(|filter| !filter.pattern().starts_with(strip))
        {
            return strip_field.reject(
                format_args!("the filter `{filter}` of this route also matches topics that do not begin with `{strip}`"),
                &format!("let every filter of the route begin with `{strip}`, or use `topic` with levels such as {{topic[2..]}}"),
            );
        }
        let template = Template::replacing_prefix(strip.matches('/').count(), add);
        let template = add_field.accept(template, "")?;
        route.check_shape(&section.key(name), &template);
        Some(template)
    }
}

impl BundleSection {
    fn add_to(&self, envelope: &mut Envelope, section: &Cursor<'_>, route: &RouteContext<'_>) {
        let (field, default) = (section.at("topic"), format!("bundles/{}", route.name));
        let topic = self.topic.as_ref().unwrap_or(&default);
        if let Err(why) = Topic::parse(topic) {
            return field.error(format_args!("this is not a topic: {why}"), "");
        }
        if topic.contains(['{', '}']) {
            let remedy = "write one fixed topic; `topic` of the binding is for the messages inside";
            return field.error("the topic of bundles cannot have placeholders", remedy);
        }
        let parameter = (bundle::TOPIC_PARAMETER.to_owned(), Template::literal(topic));
        envelope.parameters.push(parameter);
        envelope.batch = Some(BatchLimits {
            max_messages: self.max_messages,
            max_bytes: self.max_bytes,
            linger: self.linger,
        });
    }
}

/// The way back for a valid binding: it removes `add_prefix`, and adds `strip_prefix`.
pub(super) fn reverse(
    section: &Cursor<'_>,
    filters: &[TopicFilter],
    except: &[TopicFilter],
) -> Option<ReverseRoute> {
    if section.has("batch") {
        return section.key("batch").reject(
            "`direction: both` cannot be used with `batch`",
            "write a second route for the way back, with other topics",
        );
    }
    if section.has("topic") && section.at("topic").peek() != "{topic}" {
        return section.key("topic").reject(
            "`direction: both` cannot invert a `topic` template",
            "use `strip_prefix` and `add_prefix`, or write a second route for the way back",
        );
    }
    let [strip, add] = ["strip_prefix", "add_prefix"].map(|name| section.at(name).peek());
    let moved = |filter: &TopicFilter| {
        let share = filter.as_str().strip_suffix(filter.pattern())?;
        let rest = filter.pattern().strip_prefix(&strip)?;
        TopicFilter::parse(&format!("{share}{add}{rest}")).ok()
    };
    let Some(reversed) = filters.iter().map(moved).collect() else {
        return section.reject(
            "with these prefixes, a filter of the route gives no valid filter for the way back",
            "use other prefixes, or write a second route for the way back",
        );
    };
    // An exception may begin with a wildcard where the topics of the route have the prefix.
    let below = TopicFilter::parse(&format!("{strip}#")).ok();
    let except = except.iter().filter_map(|filter| match &below {
        Some(below) if !strip.is_empty() => moved(&filter.intersection(below)?),
        _ => moved(filter),
    });
    let topic = Template::replacing_prefix(add.matches('/').count(), &strip);
    Some(ReverseRoute {
        filters: reversed,
        except: except.collect(),
        topic: section.accept(topic, "")?,
    })
}

/// Warns of a valid `topic` that was probably meant in another way.
fn warn_of_slips(
    field: &Cursor<'_>,
    template: &Template,
    route: &RouteContext<'_>,
    envelope: &Envelope,
) {
    let text = template.as_str().replace("{{", "(");
    let shown = field.shown();
    let mut filters = route.filters.iter();
    let wildcard = filters.find(|filter| filter.pattern().contains(['+', '#']));
    let mut headers = envelope.headers.iter();
    let has_topic_header = headers.any(|(_, value)| value.constant().is_none());
    let is_fixed = template.is_fixed();
    let before_topic = text.split_once("{topic}").map(|(before, _)| before);
    if is_fixed && text.ends_with('/') {
        field.warn(
            format_args!(
                "`topic` is not a prefix: every message is published to exactly `{shown}`"
            ),
            &format!("write `topic: \"{shown}{{topic}}\"`"),
        );
    } else if let Some(filter) = wildcard.filter(|_| is_fixed && !has_topic_header) {
        field.warn(
            format_args!("all topics of `{filter}` are published to the one topic `{shown}`, so receivers cannot tell them apart"),
            &format!(
                "write `topic: \"{shown}/{{topic}}\"`; if one topic is meant, add `headers: {{ source-topic: \"{{topic}}\" }}`"
            ),
        );
    } else if before_topic.is_some_and(|before| before.ends_with(char::is_alphanumeric)) {
        field.warn(
            "there is no `/` before `{topic}`, so its first level is joined to the text before it",
            "add the `/`",
        );
    } else if text.ends_with('/') || text.contains("//") {
        field.warn("this topic has an empty level", "remove the extra `/`");
    } else if text.trim() != text {
        field.warn(
            "the topic begins or ends with a space",
            "remove the space: in MQTT it is a part of the level",
        );
    }
}

/// A prefix of whole levels; empty if the field is left out.
fn prefix<'a>(field: &Cursor<'_>, text: Option<&'a str>) -> Option<&'a str> {
    let text = text.unwrap_or_default();
    if let Some(wildcard) = text.chars().find(|c| matches!(c, '+' | '#')) {
        field.error(
            format_args!("a prefix must not contain the wildcard `{wildcard}`"),
            "",
        );
    } else if !text.is_empty() && !text.ends_with('/') {
        field.error(
            "a prefix consists of whole levels: it must end with `/`",
            "add the `/`",
        );
    }
    field.is_valid().then_some(text)
}
