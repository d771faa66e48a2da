//! The section `routes`: joins each route and each binding with its session.

mod changes;
mod defaults;
mod durable;
mod events;
mod on_change;
mod ordered_by;
mod queueing;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU16;

use bridge_config::{Cursor, Schema};
use bridge_core::{BindingKey, Envelope, Name, QoS, Subscription, Template, TopicShape};
use bridge_runtime::{
    BindingSection, BindingSpec, RetainPolicy, RouteDirection, RouteSection, RouteSpec,
};
use bridge_transport_kit::{
    BridgeContext, ConfiguredSession, EchoCause, RouteContext, SourceUse, TransportProvider as _,
    accept_template,
};

use super::archive::ArchiveSections;
use super::loops::{self, Loop};
use super::sessions::SessionTable;
use super::steps::{self, StepKind};
use super::two_way::{self, OwnMessages, TopicMatch};
use crate::events::EventTransport;

/// The name of the binding of a way back, and the end of the name of its route. Stored messages
/// have these names, so they must never change.
pub(crate) const BACK: &str = "back";

const SHARED: EchoCause = EchoCause {
    why: "a shared subscription cannot have No Local",
    remedy: "remove `$share/<group>/`; for replicas, use `session_mode: exclusive`",
};

/// The valid routes, before their sessions are read.
pub(super) struct PendingRoutes<'a> {
    routes: Vec<PendingRoute<'a>>,
    /// The sessions with routes in opposite directions, and the topic matches at these sessions.
    opposite: BTreeSet<Name>,
    topic_matches: Vec<TopicMatch>,
}

/// A route whose bindings do not have the [defaults] that depend on their sessions yet.
struct PendingRoute<'a> {
    spec: RouteSpec,
    /// The section `from`; for a way back, the field `direction`.
    source: Cursor<'a>,
    /// The section of each binding.
    bindings: Vec<Cursor<'a>>,
    direction: RouteDirection,
    /// The field `ordered_by`; `None` for a way back.
    ordered_by: Option<Cursor<'a>>,
    /// Whether the file has `no_local: true`.
    no_local: bool,
}

/// Reads the routes, and notes in `sessions` how the valid ones use each session.
pub(super) fn read<'a>(
    section: &Cursor<'a>,
    sessions: &mut SessionTable<'a>,
    kinds: &[StepKind],
    archives: &mut ArchiveSections<'a>,
) -> PendingRoutes<'a> {
    let (mut routes, mut valid) = (Vec::new(), 0);
    for (name, route) in section.sections("route", &Schema::of::<RouteSection>()) {
        let Some(forward) = read_route(name, &route, sessions, kinds, archives) else {
            continue;
        };
        let back = match forward.direction {
            RouteDirection::Forward => None,
            RouteDirection::Both => way_back(&forward, route.key("direction"), sessions),
        };
        routes.push(forward);
        routes.extend(back);
        valid += 1;
    }
    if valid == section.keys().count() {
        sessions.warn_of_unused();
    }
    let specs: Vec<_> = routes.iter().map(|route| &route.spec).collect();
    let opposite = two_way::opposite_sessions(&specs, |name| sessions.has_no_local(name));
    let topic_matches = two_way::topic_matches(&specs, |name| opposite.contains(name));
    let mut echoes: BTreeMap<Name, Vec<&TopicShape>> = BTreeMap::new();
    for topic_match in topic_matches.iter().filter(|one| !one.ways_back.is_empty()) {
        if let Some(reader) = specs.get(topic_match.reader) {
            let topics = echoes.entry(reader.source.clone()).or_default();
            topics.extend(&topic_match.topics);
        }
    }
    for (name, topics) in echoes {
        let specs = routes.iter_mut().map(|route| &mut route.spec);
        let mut readers: Vec<_> = specs.filter(|route| route.source == name).collect();
        two_way::set_no_local(&mut readers, &topics);
        if let Some(session) = sessions.get_mut(&name) {
            session.two_way = true;
        }
    }
    mark_mirrored(&routes, sessions);
    warn_of_save_intervals(&routes, sessions);
    PendingRoutes {
        routes,
        opposite,
        topic_matches,
    }
}

/// Sets [`is_mirrored`](bridge_transport_kit::SessionSection::is_mirrored).
fn mark_mirrored(routes: &[PendingRoute<'_>], sessions: &mut SessionTable<'_>) {
    let specs: Vec<_> = routes.iter().map(|route| &route.spec).collect();
    let mut mirrored = BTreeSet::new();
    for spec in &specs {
        if spec.bindings.iter().any(BindingSpec::passes_retain_flag) {
            mirrored.extend(spec.sources());
        }
    }
    let own_messages = two_way::topic_matches(&specs, |name| mirrored.contains(name));
    let hearing: BTreeSet<_> = own_messages.iter().map(|it| it.reader).collect();
    for (index, spec) in specs.iter().enumerate() {
        if hearing.contains(&index) || !spec.only_mirrors() {
            for source in spec.sources() {
                mirrored.remove(source);
            }
        }
    }
    for name in mirrored {
        if let Some(session) = sessions.get_mut(name) {
            session.is_mirrored = true;
        }
    }
}

/// Warns about `save_interval` at a session that gets messages only from two-way routes.
fn warn_of_save_intervals(routes: &[PendingRoute<'_>], sessions: &mut SessionTable<'_>) {
    let mut only_two_way = BTreeMap::new();
    for PendingRoute { spec, .. } in routes {
        let is_two_way = spec.subscriptions.iter().any(|asked| asked.no_local);
        for binding in &spec.bindings {
            *only_two_way.entry(&binding.sink).or_insert(true) &= is_two_way;
        }
    }
    for (name, only_two_way) in only_two_way {
        if let Some(session) = sessions.get_mut(name).filter(|it| it.two_way)
            && only_two_way
            && session.section.has("save_interval")
        {
            session.section.key("save_interval").warn(
                "`save_interval` repairs only one-way routes, and all routes to this session are two-way",
                "remove it; the bridge compares the two brokers after each lost connection",
            );
        }
    }
}

/// Completes the routes with their sessions, and reports loops, echoes and messages that a route
/// would miss.
pub(super) fn connect(
    mut pending: PendingRoutes<'_>,
    sessions: &BTreeMap<Name, ConfiguredSession>,
    bridge: &BridgeContext<'_>,
) -> Vec<RouteSpec> {
    for route in &mut pending.routes {
        defaults::apply(route, sessions, bridge);
    }
    let servers = sessions
        .iter()
        .map(|(name, session)| (name.clone(), session.servers.clone()));
    let specs: Vec<_> = pending.routes.iter().map(|route| &route.spec).collect();
    for route in &pending.routes {
        ordered_by::check(route, &specs, sessions);
        queueing::check(route, sessions);
        on_change::check(route);
    }
    let own = OwnMessages::of(&specs, sessions);
    let echo_cause = |name: &Name, topics: &TopicShape| {
        let returning = own.returning(name, topics);
        let shared = returning.filter(|asked| asked.filter.share_group().is_some());
        sessions.get(name)?.echoes.or(shared.map(|_| SHARED))
    };
    let no_local = |name: &Name, topics: &TopicShape| {
        own.has_no_local(name)
            && own.returning(name, topics).is_none()
            && echo_cause(name, topics).is_none()
    };
    let servers = servers.collect();
    for found in loops::find(&specs, &servers, &no_local) {
        pending.report_loop(&found, sessions);
    }
    pending.warn_of_unpacked_loops(&servers);
    pending.report_event_loops(&servers, &no_local);
    let mut warned = BTreeSet::new();
    let is_other = |name: &Name| own.has_no_local(name) && !pending.opposite.contains(name);
    let others = two_way::topic_matches(&specs, is_other);
    for topic_match in pending.topic_matches.iter().chain(&others) {
        let route = |index| pending.routes.get(index);
        let Some((publisher, reader)) = route(topic_match.publisher).zip(route(topic_match.reader))
        else {
            continue;
        };
        let (session, topics) = (&reader.spec.source, &topic_match.topics);
        if let Some(missed) = topics.iter().find(|t| own.are_left_out(session, t)) {
            reader.report_missed(publisher, topic_match, missed);
        }
        if !topic_match.ways_back.is_empty()
            && let Some(cause) = topics.iter().find_map(|t| echo_cause(session, t))
            && warned.insert(topic_match.reader)
        {
            reader.source.warn(
                format_args!(
                    "messages that `{}` publishes to `{session}` come back through `{}`, and appear again at `{}`: {}",
                    publisher.spec.name, reader.spec.name, publisher.spec.source, cause.why
                ),
                &format!("{}; or use different topics for each direction", cause.remedy),
            );
        }
    }
    let mut specs: Vec<_> = pending.routes.into_iter().map(|route| route.spec).collect();
    two_way::set_response_topics(&mut specs, sessions);
    specs
}

impl PendingRoutes<'_> {
    fn binding(&self, key: &BindingKey) -> Option<(&RouteSpec, &BindingSpec, &Cursor<'_>)> {
        let route = self.routes.iter().find(|r| r.spec.name == key.route)?;
        let mut bindings = route.spec.bindings.iter().zip(&route.bindings);
        let (binding, section) = bindings.find(|(binding, _)| binding.name == key.binding)?;
        Some((&route.spec, binding, section))
    }

    /// Another bridge may publish the messages of bundles to the broker that got the bundles. No Local does
    /// not stop these messages.
    fn warn_of_unpacked_loops(&self, servers: &BTreeMap<Name, Vec<String>>) {
        let specs = self.routes.iter().map(|route| &route.spec);
        let sends_bundles = |binding: &BindingSpec| binding.bundling().is_some();
        if !specs.clone().flat_map(|it| &it.bindings).any(sends_bundles) {
            return;
        }
        let mut unpacked: Vec<_> = specs.cloned().collect();
        for binding in unpacked.iter_mut().flat_map(|route| &mut route.bindings) {
            binding.envelope.batch = None;
        }
        for found in loops::find(&unpacked.iter().collect::<Vec<_>>(), servers, &|_, _| false) {
            let mut round = found.bindings().filter_map(|key| self.binding(key));
            if let Some((.., section)) = round.find(|(_, binding, _)| sends_bundles(binding)) {
                section.key("batch").warn(
                    format_args!("if a bridge unpacks these bundles to the same broker, messages go round in a loop: {found}"),
                    "use different topics for each direction",
                );
            }
        }
    }

    fn report_loop(&self, found: &Loop, sessions: &BTreeMap<Name, ConfiguredSession>) {
        const NARROW: &str = "use a narrower filter, exclude the topics that come back with `except`, or add a prefix that none of these filters matches";
        let Some((.., section)) = self.binding(&found.closes) else {
            return;
        };
        let round: Vec<_> = found.bindings().filter_map(|k| self.binding(k)).collect();
        let is_mqtt = |route: &RouteSpec| {
            let session = sessions.get(&route.source);
            session.is_some_and(|session| session.identity.is_some())
        };
        let remedy = match round[..] {
            [(there, out, _), (back, home, _)]
                if is_mqtt(there) && is_mqtt(back) && there.source != back.source =>
            {
                let ends = [(&out.sink, &back.source), (&home.sink, &there.source)];
                match ends.iter().find(|(writes, reads)| writes != reads) {
                    Some((writes, reads)) => format!(
                        "`{writes}` and `{reads}` are two clients of one broker, so No Local cannot stop the messages: use one session for both directions; or {NARROW}"
                    ),
                    None => format!(
                        "neither broker stops the messages with No Local: follow the help of the warnings about these routes; or {NARROW}"
                    ),
                }
            }
            _ => NARROW.to_owned(),
        };
        section.error(
            format_args!("messages would go round in a loop: {found}"),
            &remedy,
        );
    }
}

impl PendingRoute<'_> {
    /// Reports a binding of this route that does not get the `topics` of a match, because of a No
    /// Local that the route has not asked for.
    fn report_missed(&self, publisher: &Self, topic_match: &TopicMatch, topics: &TopicShape) {
        let origin = &publisher.spec;
        // In a mesh, the first route delivers the message to every other broker by itself.
        let is_served = |binding: &BindingSpec| {
            !topic_match.ways_back.is_empty()
                && origin.bindings.iter().any(|b| b.sink == binding.sink)
        };
        let bindings = self.spec.bindings.iter().enumerate();
        let missing = bindings
            .filter(|(index, binding)| {
                !topic_match.ways_back.contains(index) && !is_served(binding)
            })
            .map(|(_, binding)| binding)
            .min_by_key(|binding| binding.sink == origin.source);
        let sent = origin.bindings.get(topic_match.binding);
        let Some((binding, sent)) = missing.zip(sent).filter(|_| !self.no_local) else {
            return;
        };
        let (name, session) = (&self.spec.name, &self.spec.source);
        let message = format!(
            "{name}/{} would miss the messages that {}/{} publishes to `{topics}`: the broker does not send `{session}` its own messages, because of No Local or the bridge bit",
            binding.name, origin.name, sent.name
        );
        let remedy = format!(
            "to get them, let `{name}` read from a second session to this broker, with another `client_id`; if it does not need them, set `from.no_local: true`"
        );
        // The broker from which a message came has it already.
        if binding.sink == origin.source {
            self.source.warn(message, &remedy);
        } else {
            self.source.error(message, &remedy);
        }
    }
}

/// The route that carries the messages of `forward` in the other direction, with the same settings.
fn way_back<'a>(
    forward: &PendingRoute<'a>,
    field: Cursor<'a>,
    sessions: &mut SessionTable<'a>,
) -> Option<PendingRoute<'a>> {
    let route = &forward.spec;
    let ([binding], [section]) = (&route.bindings[..], &forward.bindings[..]) else {
        return field.reject(
            "`direction: both` needs a route with exactly one binding",
            "write one route for each destination",
        );
    };
    if route.has_steps() {
        return field.reject(
            "`direction: both` cannot have `steps`, because they would also run on the way back",
            "write one route for each direction, each with its own steps",
        );
    }
    if !route.unpack.is_empty() {
        return field.reject(
            "`direction: both` cannot be used with `from.unpack`",
            "write a second route for the way back, with other topics",
        );
    }
    for session in [&route.source, &binding.sink] {
        if !sessions
            .transport(session.as_str())?
            .transport
            .has_no_local()
        {
            return field.reject(
                format_args!("`direction: both` needs MQTT on both sides, but the session `{session}` has another protocol"),
                "remove `direction`, and write a second route with other topics for the way back",
            );
        }
    }
    if binding.sink == route.source {
        return field.reject(
            "`direction: both` needs two sessions, but the route reads from the session of its binding",
            "remove `direction`, or use another session",
        );
    }
    let name = Name::parse(&format!("{}-{BACK}", route.name));
    let name = name.map_err(|why| {
        format!(
            "the way back is the route `{}-{BACK}`, but {why}",
            route.name
        )
    });
    let name = field.accept(name, "give this route a shorter name")?;
    if field.root().at("routes").has(name.as_str()) {
        return field.reject(
            format_args!("the way back is the route `{name}`, but this name is already used"),
            "rename one of the two routes",
        );
    }
    let filters = route.subscriptions.iter().map(|asked| asked.filter.clone());
    let context = RouteContext {
        name: &route.name,
        source: Some(&route.source),
        source_schemes: &[],
        filters: &filters.collect::<Vec<_>>(),
    };
    let transport = sessions.transport(binding.sink.as_str())?.transport;
    section.is_valid().then_some(())?;
    let reverse = transport.reverse_binding(section, &context, &route.except)?;
    let filters = &reverse.filters;
    RouteContext { filters, ..context }.check_levels(section, &binding.envelope);
    let subscriptions = route.subscriptions.iter().zip(reverse.filters);
    let subscriptions: Vec<_> = subscriptions
        .map(|(asked, filter)| Subscription {
            filter,
            ..asked.clone()
        })
        .collect();
    let qos = binding.qos.or(subscriptions.first().map(|asked| asked.qos));
    let highest = &mut sessions.get_mut(&route.source)?.published_qos;
    *highest = (*highest).max(qos);
    let filters = subscriptions.iter().map(|asked| asked.filter.clone());
    sessions.get_mut(&binding.sink)?.sources.push(SourceUse {
        section: field.clone(),
        filters: filters.map(|filter| (filter, field.clone())).collect(),
        no_local: false,
    });
    let spec = RouteSpec {
        name,
        source: binding.sink.clone(),
        subscriptions,
        except: reverse.except,
        expect_every: None,
        moved_from: None,
        bindings: vec![BindingSpec {
            name: Name::parse(BACK).ok()?,
            queue_key: BindingKey::new(
                field.name(&format!("{}-{BACK}", binding.queue_key.route))?,
                Name::parse(BACK).ok()?,
            ),
            sink: route.source.clone(),
            topic: reverse.topic,
            ..binding.clone()
        }],
        ..route.clone()
    };
    Some(PendingRoute {
        spec,
        source: field,
        bindings: vec![section.clone()],
        direction: RouteDirection::Forward,
        ordered_by: None,
        no_local: forward.no_local,
    })
}

fn read_route<'a>(
    name: Name,
    section: &Cursor<'a>,
    sessions: &mut SessionTable<'a>,
    kinds: &[StepKind],
    archives: &mut ArchiveSections<'a>,
) -> Option<PendingRoute<'a>> {
    let fields: RouteSection = section.parse()?;
    let steps = steps::read(section, false, kinds);
    let mode = fields.delivery;
    let trail_key = fields.trail_key(section);
    let mut usage = SourceUse {
        section: section.at("from"),
        filters: Vec::new(),
        no_local: false,
    };
    let (mut source, mut source_schemes, mut except) = (None, Vec::new(), Vec::new());
    let mut unpack = Vec::new();
    if let Some(from) = &fields.from {
        source = sessions.resolve(&usage.section.at("session"), &from.session);
        usage.filters = from.filters(&usage.section);
        usage.no_local = from.no_local;
        unpack = from.unpack(&usage.section);
        except = from.except(&usage.section, &[&usage.filters[..], &unpack].concat());
        if let Some(known) = sessions.transport(&from.session) {
            known.transport.check_source(&usage);
            source_schemes = known.transport.schemes();
        }
    }
    let takes_events = source_schemes == EventTransport.schemes();
    if takes_events {
        events::check_mode(section, mode);
    }
    let archive = archives.policy(section, fields.archive, takes_events);
    let filters: Vec<_> = usage
        .filters
        .iter()
        .map(|(filter, _)| filter.clone())
        .collect();
    let unpack: Vec<_> = unpack.into_iter().map(|(filter, _)| filter).collect();
    let context = RouteContext {
        name: &name,
        source: source.as_ref(),
        source_schemes: &source_schemes,
        filters: if unpack.is_empty() { &filters } else { &unpack },
    };
    let (mut specs, mut bindings) = (Vec::new(), Vec::new());
    for (name, binding) in section
        .at("bindings")
        .sections("binding", &sessions.fallback.binding)
    {
        specs.push(read_binding(name, &binding, &context, sessions, kinds));
        bindings.push(binding);
    }
    let specs: Vec<BindingSpec> = specs.into_iter().collect::<Option<_>>()?;
    let (from, source) = (fields.from?, source?);
    if specs.is_empty() || filters.is_empty() {
        return None;
    }
    for binding in &specs {
        let highest = &mut sessions.get_mut(&binding.sink)?.published_qos;
        let of_bundles = binding.bundling().map(|_| QoS::AtLeastOnce);
        *highest = (*highest).max(of_bundles.or(binding.qos).or(Some(from.qos)));
    }
    let moved_from = from
        .moved_from
        .and_then(|name| sessions.resolve(&usage.section.at("moved_from"), &name));
    for session in moved_from.iter().chain([&source]) {
        sessions.get_mut(session)?.sources.push(usage.clone());
    }
    let subscriptions = filters.into_iter().map(|filter| Subscription {
        filter,
        qos: from.qos,
        no_local: from.no_local,
    });
    let spec = RouteSpec {
        name,
        source,
        moved_from,
        retired: fields.retired,
        subscriptions: subscriptions.collect(),
        except,
        unpack,
        retained_replays: from.retained_replays,
        ordered_by: fields
            .ordered_by
            .and_then(|name| sessions.resolve(&section.at("ordered_by"), &name)),
        mode,
        expect_every: fields.expect_every,
        trail_key,
        archive,
        source_id: None,
        steps,
        bindings: specs,
    };
    Some(PendingRoute {
        spec,
        source: section.at("from"),
        bindings,
        direction: fields.direction,
        ordered_by: Some(section.at("ordered_by")),
        no_local: from.no_local,
    })
}

fn read_binding(
    name: Name,
    section: &Cursor<'_>,
    route: &RouteContext<'_>,
    sessions: &SessionTable<'_>,
    kinds: &[StepKind],
) -> Option<BindingSpec> {
    let steps = steps::read(section, true, kinds);
    let known = sessions.transport_of(section)?;
    section.check_keys(&known.binding).then_some(())?;
    let fields: BindingSection = section.parse_part()?;
    let sink = sessions.resolve(&section.at("session"), &fields.session);
    let id = fields
        .id
        .as_ref()
        .and_then(|id| changes::binding_id(&section.at("id"), id, route.name));
    // A default with the name of the route, such as the topic of bundles, stays after a rename.
    let by_id = RouteContext {
        name: id.as_ref().map_or(route.name, |id| &id.route),
        ..*route
    };
    let source = route.source.and_then(|it| sessions.transport(it.as_str()));
    let mut ends = source.into_iter().chain([known]);
    let mut envelope = envelope(section, &fields);
    if ends.any(|end| end.transport.headers_carry_logins()) {
        envelope.forward_headers.get_or_insert_default();
    }
    let target = known.transport.read_binding(section, &by_id, envelope)?;
    route.check_levels(section, &target.envelope);
    Some(BindingSpec {
        // The ids of the session and of the bridge are added later.
        queue_key: id.unwrap_or_else(|| BindingKey::new(route.name.clone(), name.clone())),
        retired: fields.retired,
        name,
        sink: sink?,
        steps,
        topic: target.topic,
        qos: target.qos,
        retain: match target.retain {
            None => RetainPolicy::Keep,
            Some(true) => RetainPolicy::Always,
            Some(false) => RetainPolicy::Never,
        },
        max_in_flight: fields.max_in_flight.unwrap_or(NonZeroU16::MIN),
        queue: fields.queue(),
        deferral: fields.deferral(),
        dead_letters: fields.dead_letters(),
        max_attempts: fields.max_attempts,
        on_expired: fields.on_expired,
        catch_up: fields.catch_up,
        max_hops: fields.max_hops,
        envelope: target.envelope,
        response_topics: [].into(),
    })
}

/// The valid headers of a binding.
fn envelope(section: &Cursor<'_>, fields: &BindingSection) -> Envelope {
    let list = section.at("headers");
    let header = |(name, text): &(String, String)| {
        let template = accept_template(&list.at(name), Template::parse(text));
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
        forward_headers: fields.forward_headers.clone(),
        secrets: [list.secrets(), section.at("query").secrets()].concat(),
        ..Envelope::default()
    }
}
