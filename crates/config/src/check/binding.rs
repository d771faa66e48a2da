//! One binding: its destination, its topic and its limits.

use std::num::{NonZeroU8, NonZeroU32};

use bridge_core::{Envelope, Name, TemplateContext, Topic, TopicFilter, TopicShape, TopicTemplate};
use bridge_runtime::{
    BindingSpec, CatchUp, DeadLetterBounds, DeferralSpec, QueueBounds, RetainPolicy,
};
use bridge_transport_kit::Mistake;

use super::session::window;
use super::{Sessions, envelope, other};
use crate::fields::{self, Field};
use crate::problem::Problem;
use crate::reader::{At, Found, Map, Reader};

/// The facts about a route that the checks of its bindings need.
pub(super) struct Context<'a> {
    pub(super) route: &'a Name,
    pub(super) source: Option<&'a Name>,
    pub(super) filters: &'a [Found<TopicFilter>],
    pub(super) direct: bool,
    pub(super) sessions: &'a Sessions<'a>,
}

pub(super) fn check(
    reader: &mut Reader<'_>,
    name: &Name,
    map: &Map<'_>,
    context: &Context<'_>,
) -> Option<BindingSpec> {
    let sink = reader
        .text(map, &fields::BINDING_SESSION)
        .and_then(|reference| context.sessions.resolve(reader, &reference));
    let transport = sink
        .as_ref()
        .and_then(|sink| context.sessions.transport(sink));
    let description = transport.map(bridge_transport_kit::Transport::description);
    let topic = match description {
        Some(description) => target(reader, map, description.target, context),
        None => template(reader, map, context),
    };
    let envelope = envelope::check(reader, map, description);
    check_levels(reader, map, &envelope, context);
    if let (Some(transport), Some(topic)) = (transport, &topic) {
        let mut examples = context
            .filters
            .iter()
            .filter_map(|filter| example(topic, &filter.value, context));
        if let Err(mistake) =
            examples.try_for_each(|example| transport.check_binding(&example, &envelope))
        {
            other::report(reader, map, mistake);
        }
    }
    let max_attempts = reader.count(map, &fields::MAX_ATTEMPTS);
    let qos = reader.choice(map, &fields::QOS);
    let retain = reader.choice(map, &fields::RETAIN);
    let max_in_flight = reader.count(map, &fields::MAX_IN_FLIGHT);
    let queue = queue(reader, map, context.direct);
    let deferral = deferral(reader, map, context.direct, queue.as_ref());
    let dead_letters = dead_letters(reader, map, queue.as_ref());
    let on_expired = reader.choice(map, &fields::ON_EXPIRED);
    let on_removed = reader.choice(map, &fields::ON_REMOVED);
    let catch_up = catch_up(reader, map, context.direct);
    let max_hops = reader.count(map, &fields::MAX_HOPS);

    let sink = sink?;
    let max_in_flight = match max_in_flight {
        Some(found) => window(&found)?,
        None if map.has(&fields::MAX_IN_FLIGHT) => return None,
        None => match description {
            Some(description) => description.batching.default_window(),
            None => context.sessions.get(&sink)?.max_in_flight,
        },
    };
    Some(BindingSpec {
        name: name.clone(),
        sink,
        topic: topic?,
        qos: qos?.value,
        // Only MQTT has retained messages.
        retain: transport.map_or(retain?.value, |_| RetainPolicy::Never),
        max_in_flight,
        queue: queue?,
        deferral: deferral?,
        dead_letters: dead_letters?,
        max_attempts: NonZeroU32::new(u32::try_from(max_attempts?.value).ok()?)?,
        envelope,
        on_expired: on_expired?.value,
        on_removed: on_removed?.value,
        catch_up: catch_up?,
        max_hops: match max_hops {
            None if map.has(&fields::MAX_HOPS) => return None,
            found => found.and_then(|found| NonZeroU8::new(u8::try_from(found.value).ok()?)),
        },
    })
}

fn queue(reader: &mut Reader<'_>, map: &Map<'_>, direct: bool) -> Option<QueueBounds> {
    if direct && map.has(&fields::QUEUE) {
        let problem = Problem::NoEffect {
            field: "queue",
            why: "with `delivery: direct_hold`, waiting messages stay at the source",
        };
        reader.report(&map.key(&fields::QUEUE), problem);
    }
    let section = reader.section_or_default(map, &fields::QUEUE)?;
    let max_entries = reader.count(&section, &fields::MAX_ENTRIES);
    let max_bytes = reader.size(&section, &fields::MAX_BYTES);
    let on_full = reader.choice(&section, &fields::ON_FULL);
    let max_age = reader.duration(&section, &fields::MAX_AGE);
    Some(QueueBounds {
        max_entries: max_entries?.value,
        max_bytes: max_bytes?.value,
        on_full: on_full?.value,
        max_age: match max_age {
            None if section.has(&fields::MAX_AGE) => return None,
            found => found.map(|found| found.value),
        },
    })
}

/// How waiting messages are sent after an outage.
fn catch_up(reader: &mut Reader<'_>, map: &Map<'_>, direct: bool) -> Option<CatchUp> {
    if direct && map.has(&fields::CATCH_UP) {
        let problem = Problem::NoEffect {
            field: "catch_up",
            why: "with `delivery: direct_hold`, waiting messages stay at the source",
        };
        reader.report(&map.key(&fields::CATCH_UP), problem);
    }
    let section = reader.section_or_default(map, &fields::CATCH_UP)?;
    let rate = reader.rate(&section, &fields::CATCH_UP_RATE);
    let order = reader.choice(&section, &fields::CATCH_UP_ORDER);
    Some(CatchUp {
        rate: match rate {
            None if section.has(&fields::CATCH_UP_RATE) => return None,
            found => found.map(|found| found.value),
        },
        order: order?.value,
    })
}

/// How many messages and bytes `section` allows. The default limits are those of the queue, because
/// a broker can refuse a whole backlog at once (I13).
fn bounds(
    reader: &mut Reader<'_>,
    section: &Map<'_>,
    (entries, bytes): (&'static Field, &'static Field),
    queue: Option<&QueueBounds>,
) -> Option<(u64, u64)> {
    let max_entries = match reader.count(section, entries) {
        None if !section.has(entries) => queue?.max_entries,
        found => found?.value,
    };
    let max_bytes = match reader.size(section, bytes) {
        None if !section.has(bytes) => queue?.max_bytes,
        found => found?.value,
    };
    Some((max_entries, max_bytes))
}

fn deferral(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    direct: bool,
    queue: Option<&QueueBounds>,
) -> Option<DeferralSpec> {
    if direct && map.has(&fields::DEFERRED) {
        let problem = Problem::NoEffect {
            field: "deferred",
            why: "with `delivery: direct_hold`, waiting messages stay at the source, and only queued ones are deferred",
        };
        reader.report(&map.key(&fields::DEFERRED), problem);
    }
    let section = reader.section_or_default(map, &fields::DEFERRED)?;
    let window = reader.duration(&section, &fields::DEFERRED_WINDOW);
    let retry_interval = reader.duration(&section, &fields::DEFERRED_RETRY_INTERVAL);
    let fields = (&fields::DEFERRED_MAX_ENTRIES, &fields::DEFERRED_MAX_BYTES);
    let (max_entries, max_bytes) = bounds(reader, &section, fields, queue)?;
    Some(DeferralSpec {
        window: window?.value,
        retry_interval: retry_interval?.value,
        max_entries,
        max_bytes,
    })
}

fn dead_letters(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    queue: Option<&QueueBounds>,
) -> Option<DeadLetterBounds> {
    let section = reader.section_or_default(map, &fields::DEAD_LETTERS)?;
    let on_full = reader.choice(&section, &fields::DEAD_ON_FULL);
    let fields = (&fields::DEAD_MAX_ENTRIES, &fields::DEAD_MAX_BYTES);
    let (max_entries, max_bytes) = bounds(reader, &section, fields, queue)?;
    Some(DeadLetterBounds {
        max_entries,
        max_bytes,
        on_full: on_full?.value,
    })
}

/// The template for the topic: from `topic`, or from `strip_prefix` and `add_prefix`.
fn template(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    context: &Context<'_>,
) -> Option<TopicTemplate> {
    let prefixes: [&'static Field; 2] = [&fields::STRIP_PREFIX, &fields::ADD_PREFIX];
    let written = prefixes.into_iter().find(|field| map.has(field));
    let (template, at) = match written {
        None => {
            return target(reader, map, &fields::TOPIC, context);
        }
        Some(prefix) => {
            if map.has(&fields::TOPIC) {
                let problem = Problem::TopicAndPrefix(prefix.name);
                reader.report(&map.key(prefix), problem);
            }
            let strip = self::prefix(reader, map, &fields::STRIP_PREFIX);
            let add = self::prefix(reader, map, &fields::ADD_PREFIX)?;
            let strip = strip?;
            for filter in context.filters {
                if !filter.value.pattern().starts_with(&strip.value) {
                    let problem = Problem::PrefixNotInFilter {
                        filter: filter.value.to_string(),
                        prefix: strip.value.clone(),
                    };
                    reader.report(&strip.at, problem);
                    return None;
                }
            }
            let levels = strip.value.matches('/').count();
            match TopicTemplate::replacing_prefix(levels, &add.value) {
                Ok(template) => (template, map.key(prefix)),
                Err(error) => {
                    reader.report(&add.at, Problem::Template(error.problem));
                    return None;
                }
            }
        }
    };
    check_shape(reader, &template, &at, context);
    Some(template)
}

/// The template in `field`, which says where a message goes.
fn target(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    field: &Field,
    context: &Context<'_>,
) -> Option<TopicTemplate> {
    let text = reader.text(map, field)?;
    let parsed = TopicTemplate::parse(&text.value.value);
    let template = parsed
        .map_err(|error| {
            reader.report(
                &text.part(error.start, error.end),
                Problem::Template(error.problem),
            );
        })
        .ok()?;
    check_shape(reader, &template, &text.at, context);
    Some(template)
}

/// Reports headers and parameters that need more levels than the topics of a filter have.
fn check_levels(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    envelope: &Envelope,
    context: &Context<'_>,
) {
    let (session, route) = (context.source.unwrap_or(context.route), context.route);
    for Found { value: filter, .. } in context.filters {
        // A filter with `#` has topics of every length.
        let Ok(topic) = &Topic::parse(&filter.pattern().replace('+', "a")) else {
            continue;
        };
        for (name, template) in envelope.headers.iter().chain(&envelope.parameters) {
            if let Err(why) = template.render(
                &TemplateContext {
                    topic,
                    session,
                    route,
                },
                &[],
            ) {
                let problem = format!("`{name}` cannot be filled in for `{filter}`: {why}");
                let mistake = Mistake::new(
                    "headers",
                    problem,
                    "levels count from 0: use fewer levels, or another filter",
                );
                reader.report(&map.at, Problem::Transport(mistake));
            }
        }
    }
}

/// The result of `template` for a topic that `filter` matches.
fn example(template: &TopicTemplate, filter: &TopicFilter, context: &Context<'_>) -> Option<Topic> {
    ["a/b", "a/b/c/d/e/f/g/h"].into_iter().find_map(|levels| {
        let topic = Topic::parse(&filter.pattern().replace('+', "a").replace('#', levels)).ok()?;
        template
            .render(&TemplateContext {
                topic: &topic,
                session: context.source?,
                route: context.route,
            })
            .ok()
    })
}

/// A prefix of whole levels; empty if the field is left out.
fn prefix(reader: &mut Reader<'_>, map: &Map<'_>, field: &'static Field) -> Option<Found<String>> {
    if !map.has(field) {
        return Some(Found {
            value: String::new(),
            at: map.key(field),
        });
    }
    let text = reader.text(map, field)?;
    let value = text.value.value;
    let problem = if let Some(wildcard) = value.chars().find(|c| matches!(c, '+' | '#')) {
        Problem::PrefixWildcard(wildcard)
    } else if !value.is_empty() && !value.ends_with('/') {
        Problem::PrefixNotWholeLevels
    } else {
        return Some(Found { value, at: text.at });
    };
    reader.report(&text.at, problem);
    None
}

/// Reports the filters whose topics can never be published with this template.
fn check_shape(reader: &mut Reader<'_>, template: &TopicTemplate, at: &At, context: &Context<'_>) {
    let Some(source) = context.source else {
        return;
    };
    for filter in context.filters {
        let input = TopicShape::of(&filter.value);
        if template.shape(&input, source, context.route).is_none() {
            let filter = filter.value.to_string();
            reader.report(at, Problem::NeverATopic { filter });
        }
    }
}
