//! One route: which messages it takes, when the bridge acknowledges them, and its bindings.

use bridge_core::{Name, Subscription, TopicFilter};
use bridge_runtime::{DeliveryMode, RouteSpec};
use bridge_transport_kit::{Mistake, Transport};

use super::{Sessions, binding};
use crate::fields::{self, DeliveryKind};
use crate::problem::{Doubt, Problem};
use crate::reader::{At, Found, Map, Reader, Text};
use crate::transports::{self, UrlKind};

/// The largest number of filters that are compared with each other. This is only for a warning.
const MAX_COMPARED: usize = 1_000;

/// A checked route, and the positions of its bindings in the file.
pub(super) struct Checked {
    pub(super) spec: RouteSpec,
    bindings_at: Vec<(Name, At)>,
    /// The position of `no_local: true`, if it is set.
    pub(super) no_local_at: Option<At>,
    /// The position of the first shared subscription, if there is one.
    pub(super) shared_at: Option<At>,
}

impl Checked {
    pub(super) fn binding_at(&self, binding: &Name) -> Option<&At> {
        let mut all = self.bindings_at.iter();
        all.find(|(name, _)| name == binding).map(|(_, at)| at)
    }
}

pub(super) fn check(
    reader: &mut Reader<'_>,
    name: &Name,
    map: &Map<'_>,
    sessions: &Sessions<'_>,
) -> Option<Checked> {
    let from = reader.section(map, &fields::FROM);
    let mut source = None;
    let mut filters = Vec::new();
    let mut except = None;
    let mut qos = None;
    let mut no_local_at = None;
    if let Some(from) = &from {
        source = reader
            .text(from, &fields::FROM_SESSION)
            .and_then(|reference| sessions.resolve(reader, &reference));
        filters = self::filters(reader, from);
        except = self::except(reader, from, &filters);
        qos = reader
            .choice(from, &fields::FROM_QOS)
            .map(|found| found.value);
        no_local_at = no_local(reader, from, &filters);
        if let Some(transport) = source.as_ref().and_then(|name| sessions.transport(name)) {
            check_other_source(reader, from, &filters, transport);
        }
    }
    let mode = mode(reader, map);
    let maps = reader.named_with(map, &fields::BINDINGS, |reader, _, map| {
        match sessions
            .kinds
            .get(reader.peek(map, &fields::BINDING_SESSION).as_str())
        {
            Some(UrlKind::Other(transport, _)) => {
                Some(transports::binding_fields(transport.description()))
            }
            Some(UrlKind::NotBuilt(_)) => None,
            Some(UrlKind::Mqtt) | None => Some(fields::BINDING.fields.to_vec()),
        }
    });
    let context = binding::Context {
        route: name,
        source: source.as_ref(),
        filters: &filters,
        direct: matches!(mode, Some(DeliveryMode::DirectHold { .. })),
        sessions,
    };
    let mut bindings = Vec::new();
    let mut bindings_at = Vec::new();
    for (name, map) in &maps {
        if let Some(spec) = binding::check(reader, name, map, &context) {
            bindings.push(spec);
            bindings_at.push((name.clone(), map.at.clone()));
        }
    }
    if bindings.len() < maps.len() || bindings.is_empty() || filters.is_empty() {
        return None;
    }
    let qos = qos?;
    let shared = filters.iter().find(|f| f.value.share_group().is_some());
    let shared_at = shared.map(|filter| filter.at.clone());
    Some(Checked {
        spec: RouteSpec {
            name: name.clone(),
            source: source?,
            subscriptions: filters
                .into_iter()
                .map(|filter| Subscription {
                    filter: filter.value,
                    qos,
                    no_local: no_local_at.is_some(),
                })
                .collect(),
            except: except?,
            mode: mode?,
            bindings,
        },
        bindings_at,
        no_local_at,
        shared_at,
    })
}

/// Checks `from` for a source that is not MQTT.
fn check_other_source(
    reader: &mut Reader<'_>,
    from: &Map<'_>,
    filters: &[Found<TopicFilter>],
    transport: &dyn Transport,
) {
    for field in [&*fields::FROM_QOS, &fields::NO_LOCAL] {
        if from.has(field) {
            reader.report(
                &from.key(field),
                Problem::NoEffect {
                    field: field.name,
                    why: "only an MQTT source has it",
                },
            );
        }
    }
    for filter in filters {
        let checked = match filter.value.share_group() {
            Some(_) => Err(Mistake::new(
                "topics",
                "only MQTT has shared subscriptions",
                "remove `$share/<group>/`",
            )),
            None => transport.check_filter(&filter.value),
        };
        if let Err(mistake) = checked {
            reader.report(&filter.at, Problem::Transport(mistake));
        }
    }
}

/// Returns the position of `no_local: true`, if it is set. In a shared subscription it is a
/// protocol error (MQTT 5 §3.8.3.1).
fn no_local(reader: &mut Reader<'_>, from: &Map<'_>, filters: &[Found<TopicFilter>]) -> Option<At> {
    if !reader.flag(from, &fields::NO_LOCAL)?.value {
        return None;
    }
    for filter in filters {
        if filter.value.share_group().is_some() {
            reader.report(&filter.at, Problem::NoLocalShared);
        }
    }
    Some(from.key(&fields::NO_LOCAL))
}

/// The filters of `except`; `None` if one of them is wrong.
fn except(
    reader: &mut Reader<'_>,
    from: &Map<'_>,
    filters: &[Found<TopicFilter>],
) -> Option<Vec<TopicFilter>> {
    let except = reader.texts(from, &fields::EXCEPT);
    let mut sound = Vec::new();
    for text in &except {
        let Some(filter) = filter(reader, text) else {
            continue;
        };
        if filter.share_group().is_some() {
            reader.report(&text.at, Problem::ExceptShared);
            continue;
        }
        let useless = !filters.iter().any(|wanted| wanted.value.overlaps(&filter));
        if useless && !filters.is_empty() {
            reader.report(&text.at, Problem::Doubt(Doubt::ExceptsNothing));
        }
        sound.push(filter);
    }
    for wanted in filters {
        if sound.iter().any(|filter| filter.covers(&wanted.value)) {
            reader.report(&wanted.at, Problem::Doubt(Doubt::Excepted));
        }
    }
    (sound.len() == except.len()).then_some(sound)
}

fn filter(reader: &mut Reader<'_>, text: &Found<Text>) -> Option<TopicFilter> {
    let written = &text.value.value;
    let filter = match TopicFilter::parse(written) {
        Ok(filter) => filter,
        Err(problem) => {
            reader.report(&text.at, Problem::Filter(problem));
            return None;
        }
    };
    if written.trim() != written {
        reader.report(&text.at, Problem::Doubt(Doubt::SpaceInFilter));
    }
    if written
        .split('/')
        .any(|level| level == "*" || level == "**")
    {
        reader.report(&text.at, Problem::Doubt(Doubt::Star));
    }
    Some(filter)
}

fn filters(reader: &mut Reader<'_>, from: &Map<'_>) -> Vec<Found<TopicFilter>> {
    let mut filters: Vec<Found<TopicFilter>> = Vec::new();
    for text in reader.texts(from, &fields::TOPICS) {
        if let Some(value) = filter(reader, &text) {
            filters.push(Found { value, at: text.at });
        }
    }
    if filters.len() > MAX_COMPARED {
        return filters;
    }
    for (index, filter) in filters.iter().enumerate() {
        let by = filters.iter().enumerate().find(|(other, by)| {
            // Of two equal filters, the later one is reported.
            let equal = by.value == filter.value;
            *other != index
                && by.value.share_group() == filter.value.share_group()
                && by.value.covers(&filter.value)
                && (!equal || *other < index)
        });
        if let Some((_, by)) = by {
            let problem = Problem::Doubt(Doubt::Covered {
                covered: filter.value.to_string(),
                by: by.value.to_string(),
            });
            reader.report(&filter.at, problem);
        }
    }
    filters
}

fn mode(reader: &mut Reader<'_>, map: &Map<'_>) -> Option<DeliveryMode> {
    let delivery = reader.choice(map, &fields::DELIVERY)?.value;
    let budget = reader.duration(map, &fields::SEND_RETRY_BUDGET)?.value;
    if delivery != DeliveryKind::DirectHold && map.has(&fields::SEND_RETRY_BUDGET) {
        let problem = Problem::NoEffect {
            field: "send_retry_budget",
            why: "only `delivery: direct_hold` holds messages",
        };
        reader.report(&map.key(&fields::SEND_RETRY_BUDGET), problem);
    }
    Some(match delivery {
        DeliveryKind::StoreAndForward => DeliveryMode::StoreAndForward,
        DeliveryKind::Outbox => DeliveryMode::Outbox,
        DeliveryKind::DirectHold => DeliveryMode::DirectHold {
            send_retry_budget: budget,
        },
    })
}
