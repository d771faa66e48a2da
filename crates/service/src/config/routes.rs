//! The section `routes`: joins each route and each binding with its session.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use bridge_config::{Cursor, Schema};
use bridge_core::{Envelope, Name, Subscription, TextTemplate};
use bridge_runtime::{BindingSection, BindingSpec, RetainPolicy, RouteSection, RouteSpec};
use bridge_transport_kit::{ConfiguredSession, RouteContext, SourceUse, accept_template};

use super::loops;
use super::sessions::SessionTable;

/// A route whose bindings do not have the default `max_in_flight` of their sessions yet.
pub(super) struct PendingRoute<'a> {
    spec: RouteSpec,
    /// The section of each binding.
    bindings: Vec<Cursor<'a>>,
}

/// Reads the routes, and notes in `sessions` how the valid ones use each session.
pub(super) fn read<'a>(
    section: &Cursor<'a>,
    sessions: &mut SessionTable<'a>,
) -> Vec<PendingRoute<'a>> {
    let all = section
        .sections("route", &Schema::of::<RouteSection>())
        .into_iter();
    let routes: Vec<_> = all
        .filter_map(|(name, route)| read_route(name, &route, sessions))
        .collect();
    if routes.len() == section.keys().count() {
        sessions.warn_of_unused();
    }
    routes
}

/// Completes the routes with their sessions, and reports loops.
pub(super) fn connect(
    mut routes: Vec<PendingRoute<'_>>,
    sessions: &BTreeMap<Name, ConfiguredSession>,
) -> Vec<RouteSpec> {
    for route in &mut routes {
        for (binding, section) in route.spec.bindings.iter_mut().zip(&route.bindings) {
            if let Some(session) = sessions
                .get(&binding.sink)
                .filter(|_| !section.has("max_in_flight"))
            {
                binding.max_in_flight = session.default_window;
            }
        }
    }
    let servers = sessions
        .iter()
        .map(|(name, session)| (name.clone(), session.servers.clone()));
    let specs: Vec<_> = routes.iter().map(|route| &route.spec).collect();
    for found in loops::find(&specs, &servers.collect()) {
        let route = routes
            .iter()
            .find(|route| route.spec.name == found.closes.route);
        let mut bindings = route
            .into_iter()
            .flat_map(|route| route.spec.bindings.iter().zip(&route.bindings));
        if let Some((_, section)) =
            bindings.find(|(binding, _)| binding.name == found.closes.binding)
        {
            section.error(
                format_args!("messages would go round in a loop: {found}"),
                "use a narrower filter, exclude the topics that come back with `except`, or add a prefix that none of these filters matches",
            );
        }
    }
    routes.into_iter().map(|route| route.spec).collect()
}

fn read_route<'a>(
    name: Name,
    section: &Cursor<'a>,
    sessions: &mut SessionTable<'a>,
) -> Option<PendingRoute<'a>> {
    let fields: RouteSection = section.parse()?;
    let mode = fields.mode(section);
    let trail_key = fields.trail_key(section);
    let mut usage = SourceUse {
        section: section.at("from"),
        filters: Vec::new(),
        no_local: false,
    };
    let (mut source, mut except) = (None, Vec::new());
    if let Some(from) = &fields.from {
        source = sessions.resolve(&usage.section.at("session"), &from.session);
        usage.filters = from.filters(&usage.section);
        usage.no_local = from.no_local;
        except = from.except(&usage.section, &usage.filters);
        if let Some(known) = sessions.transport(&from.session) {
            known.transport.check_source(&usage);
        }
    }
    let filters: Vec<_> = usage
        .filters
        .iter()
        .map(|(filter, _)| filter.clone())
        .collect();
    let context = RouteContext {
        name: &name,
        source: source.as_ref(),
        filters: &filters,
    };
    let (mut specs, mut bindings) = (Vec::new(), Vec::new());
    for (name, binding) in section
        .at("bindings")
        .sections("binding", &sessions.fallback.binding)
    {
        BindingSection::check_mode(&binding, mode);
        specs.push(read_binding(name, &binding, &context, sessions));
        bindings.push(binding);
    }
    let specs: Vec<BindingSpec> = specs.into_iter().collect::<Option<_>>()?;
    let (from, source) = (fields.from?, source?);
    if specs.is_empty() || filters.is_empty() {
        return None;
    }
    for binding in &specs {
        let highest = &mut sessions.get_mut(&binding.sink)?.published_qos;
        *highest = (*highest).max(binding.qos.or(Some(from.qos)));
    }
    sessions.get_mut(&source)?.sources.push(usage);
    let subscriptions = filters.into_iter().map(|filter| Subscription {
        filter,
        qos: from.qos,
        no_local: from.no_local,
    });
    let spec = RouteSpec {
        name,
        source,
        subscriptions: subscriptions.collect(),
        except,
        mode,
        expect_every: fields.expect_every,
        trail_key,
        bindings: specs,
    };
    Some(PendingRoute { spec, bindings })
}

fn read_binding(
    name: Name,
    section: &Cursor<'_>,
    route: &RouteContext<'_>,
    sessions: &SessionTable<'_>,
) -> Option<BindingSpec> {
    let known = sessions.transport_of(section)?;
    section.check_keys(&known.binding).then_some(())?;
    let fields: BindingSection = section.parse_part()?;
    let sink = sessions.resolve(&section.at("session"), &fields.session);
    let target = known
        .transport
        .read_binding(section, route, envelope(section, &fields))?;
    route.check_levels(section, &target.envelope);
    Some(BindingSpec {
        name,
        sink: sink?,
        topic: target.topic,
        qos: target.qos,
        retain: match target.retain {
            None => RetainPolicy::Keep,
            Some(true) => RetainPolicy::Always,
            Some(false) => RetainPolicy::Never,
        },
        max_in_flight: fields.max_in_flight.unwrap_or(NonZeroU16::MIN),
        queue: fields.queue,
        deferral: fields.deferral(),
        dead_letters: fields.dead_letters(),
        max_attempts: fields.max_attempts,
        on_expired: fields.on_expired,
        on_removed: fields.on_removed,
        catch_up: fields.catch_up,
        max_hops: fields.max_hops,
        envelope: target.envelope,
    })
}

/// The valid headers of a binding.
fn envelope(section: &Cursor<'_>, fields: &BindingSection) -> Envelope {
    let list = section.at("headers");
    let header = |(name, text): &(String, String)| {
        let template = accept_template(&list.at(name), TextTemplate::parse(text));
        if name.is_empty() || name.contains(char::is_control) {
            let remedy = "a name has letters, digits and dashes, as in X-Tenant";
            return list
                .key(name)
                .reject("this is not the name of a header", remedy);
        }
        Some((name.clone(), template?))
    };
    Envelope {
        id_header: fields.id_header.clone().filter(|name| !name.is_empty()),
        headers: fields.headers.iter().filter_map(header).collect(),
        parameters: Vec::new(),
    }
}
