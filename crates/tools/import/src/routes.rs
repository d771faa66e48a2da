//! Turns the `topic` lines of a connection into routes.
//!
//! Mosquitto forwards a message once, also if several lines match it: with the prefixes of the first
//! matching line that has any. Here, every matching route takes a message. So the lines are put in
//! an order, and each route excludes the filters before it with `except`.

use bridge_core::TopicFilter;

use crate::conf::ConnectionBlock;
use crate::directive::{Directive, Directives};
use crate::notes::ImportNotes;
use crate::topic::{TopicDirection, TopicMapping, TopicRule};
use crate::yaml::{self, YamlWriter};

/// The lines that one route stands for.
pub(crate) struct ImportedRoute<'a> {
    lines: Vec<&'a Directive>,
    pub(crate) direction: TopicDirection,
    filters: Vec<TopicFilter>,
    except: Vec<TopicFilter>,
    qos: u8,
    mapping: TopicMapping,
    /// Whether the source session publishes topics that it also reads. Mosquitto's bridge does not
    /// get its own messages.
    no_local: bool,
    /// Whether the route reads topics that the opposite direction publishes.
    pub(crate) is_two_way: bool,
}

/// The options that apply to messages on their way out.
pub(crate) struct OutgoingOptions {
    keeps_qos0: bool,
    upgrades_qos: bool,
    strips_retain: bool,
}

impl OutgoingOptions {
    pub(crate) fn of(
        block: &ConnectionBlock,
        broker: &Directives,
        notes: &mut ImportNotes,
    ) -> Self {
        let options = &block.options;
        let is_clean = options
            .flag("local_cleansession", notes)
            .or(options.flag("cleansession", notes));
        let queues_qos0 = broker.enabled("queue_qos0_messages", notes).is_some()
            || options.word("start_type") == Some("lazy");
        note_queue_limits(broker, notes);
        Self {
            keeps_qos0: queues_qos0 && is_clean != Some(true),
            upgrades_qos: broker.enabled("upgrade_outgoing_qos", notes).is_some(),
            strips_retain: options.flag("bridge_outgoing_retain", notes) == Some(false),
        }
    }

    /// Whether one binding can serve both directions.
    const fn is_symmetric(&self) -> bool {
        !(self.keeps_qos0 || self.upgrades_qos || self.strips_retain)
    }
}

/// The limits of Mosquitto's queue would drop messages that Mosquitto delivers: our queue also holds those
/// in flight, and retained ones of QoS 0.
fn note_queue_limits(broker: &Directives, notes: &mut ImportNotes) {
    for name in ["max_queued_messages", "max_queued_bytes"] {
        if broker.number(name, notes).is_some()
            && let Some(directive) = broker.get(name)
        {
            let text = format!(
                "`{name}` is not translated: a queue may use the budgets for memory and disk; for a lower \
                 limit, set `queue` at its binding"
            );
            notes.differs(&directive.line, text);
        }
    }
}

/// The routes of a connection, in the order of their lines.
pub(crate) fn plan<'a>(
    block: &'a ConnectionBlock,
    outgoing: &OutgoingOptions,
    notes: &mut ImportNotes,
) -> Vec<ImportedRoute<'a>> {
    let rules = block
        .topics
        .iter()
        .filter_map(|line| TopicRule::parse(line, notes));
    let rules: Vec<_> = rules.flatten().collect();
    let mut single = Vec::new();
    for direction in [TopicDirection::Out, TopicDirection::In] {
        let ranked = rank(rules.iter().filter(|rule| rule.direction == direction));
        let opposite: Vec<_> = rules
            .iter()
            .filter(|rule| rule.direction != direction)
            .collect();
        single.extend(exclude_earlier(&ranked, &opposite, notes));
    }
    single.sort_by_key(|route| {
        (
            route.lines.first().map(|line| line.line.number),
            route.direction,
        )
    });
    let mut paired: Vec<ImportedRoute<'_>> = Vec::new();
    for route in single {
        note_sys_topics(&route, notes);
        match paired.last_mut() {
            Some(out) if outgoing.is_symmetric() && out.is_reversed_by(&route) => {
                out.direction = TopicDirection::Both;
            }
            _ => paired.push(route),
        }
    }
    let mut routes: Vec<ImportedRoute<'_>> = Vec::new();
    for route in paired {
        match routes.iter_mut().find(|other| other.can_take(&route)) {
            Some(other) => {
                other.is_two_way |= route.is_two_way;
                other.lines.extend(route.lines);
                other.filters.extend(route.filters);
            }
            None => routes.push(route),
        }
    }
    routes
}

/// Orders the rules of one direction: the first one that matches a topic decides. Of two rules with
/// the same mapping, the one with the higher QoS comes first.
fn rank<'r, 'a>(rules: impl Iterator<Item = &'r TopicRule<'a>>) -> Vec<&'r TopicRule<'a>> {
    let mut rules: Vec<_> = rules.collect();
    rules.sort_by_key(|rule| !rule.has_prefix);
    let mut ranked: Vec<&TopicRule<'_>> = Vec::new();
    for rule in rules {
        let last_stronger = ranked.iter().rposition(|other| {
            other.filter.overlaps(&rule.filter)
                && (other.mapping != rule.mapping || other.qos >= rule.qos)
        });
        ranked.insert(last_stronger.map_or(0, |index| index + 1), rule);
    }
    ranked
}

/// One route for each rule that decides about any topic.
fn exclude_earlier<'a>(
    ranked: &[&TopicRule<'a>],
    opposite: &[&TopicRule<'_>],
    notes: &mut ImportNotes,
) -> Vec<ImportedRoute<'a>> {
    // The two halves of one line need no setting.
    let no_local = ranked.iter().any(|rule| {
        let mut others = opposite
            .iter()
            .filter(|other| other.directive.line != rule.directive.line);
        others.any(|other| rule.reads_from(other))
    });
    let mut earlier: Vec<&TopicRule<'_>> = Vec::new();
    let mut routes = Vec::new();
    for rule in ranked {
        if let Some(other) = earlier
            .iter()
            .find(|other| other.filter.covers(&rule.filter))
        {
            if (&other.mapping, other.qos) != (&rule.mapping, rule.qos) {
                let (filter, line) = (&rule.filter, &other.directive.line);
                let text = format!(
                    "`{filter}` has no route of its own: the line {line} takes all of its topics, and its \
                     prefixes and QoS apply"
                );
                notes.differs(&rule.directive.line, text);
            }
            continue;
        }
        let overlapping = earlier
            .iter()
            .filter(|other| other.filter.overlaps(&rule.filter));
        let except =
            overlapping.filter_map(|other| TopicFilter::parse(other.filter.pattern()).ok());
        routes.push(ImportedRoute {
            lines: vec![rule.directive],
            direction: rule.direction,
            filters: vec![rule.filter.clone()],
            except: except.collect(),
            qos: rule.qos,
            mapping: rule.mapping.clone(),
            no_local: no_local && rule.filter.share_group().is_none(),
            is_two_way: opposite.iter().any(|other| rule.reads_from(other)),
        });
        earlier.push(rule);
    }
    routes
}

fn note_sys_topics(route: &ImportedRoute<'_>, notes: &mut ImportNotes) {
    for (filter, line) in route.filters.iter().zip(&route.lines) {
        let published = match &route.mapping {
            TopicMapping::Fixed(topic) => topic.clone(),
            TopicMapping::Prefix { strip, add } => filter.pattern().replacen(strip, add, 1),
        };
        if route.direction == TopicDirection::In
            && published.starts_with("$SYS")
            && !published.starts_with("$SYS/broker/connection/")
        {
            let text = "Mosquitto does not let a client publish below `$SYS`; give the route another `add_prefix`";
            notes.needs_action(&line.line, text);
        }
    }
}

impl ImportedRoute<'_> {
    /// Whether the route asks for the retained messages with each connection, as Mosquitto does. A two-way route
    /// compares its brokers anyway. With QoS 0, nothing else brings the messages of an outage, so it does so at once.
    const fn always_replays(&self) -> bool {
        self.qos == 0 || !self.is_two_way
    }

    /// Notes where this route does worse than its lines. `is_clean` says whether the remote session is ephemeral.
    pub(crate) fn note_limits(&self, is_clean: bool, notes: &mut ImportNotes) {
        for (filter, Directive { line, .. }) in self.filters.iter().zip(&self.lines) {
            if self.is_two_way && is_clean {
                let text = "on a two-way route with `cleansession true`, a retained message can come back if it is deleted \
                            while the bridge is not connected; remove `session_mode` if the remote broker keeps sessions";
                notes.limit(line, text);
            }
            if self.qos == 0 && self.direction != TopicDirection::In {
                let text = "retained messages go out with QoS 1; if the remote broker has only QoS 0, set `qos: 0` at the binding";
                notes.limit(line, text);
            }
            if let TopicMapping::Prefix { strip, add } = &self.mapping
                && filter.pattern().strip_prefix(strip.as_str()) == Some("#")
            {
                let back = (self.direction == TopicDirection::Both).then_some(add);
                for topic in [strip]
                    .into_iter()
                    .chain(back)
                    .filter_map(|it| it.strip_suffix('/'))
                {
                    let text = format!(
                        "a message to `{topic}` itself becomes a dead letter, because it lacks the prefix \
                         `{topic}/`; if that topic is used, give it a route of its own"
                    );
                    notes.limit(line, text);
                }
            }
        }
    }

    /// Whether messages go to the remote broker with QoS 1 or 2.
    pub(crate) fn sends_acknowledged(&self) -> bool {
        self.direction != TopicDirection::In && self.qos > 0
    }

    /// Whether messages go to the remote broker with QoS 2.
    pub(crate) fn sends_qos2(&self) -> bool {
        self.sends_acknowledged() && self.qos == 2
    }

    /// Whether `back` is the other half of the same line, and `direction: both` can say so.
    fn is_reversed_by(&self, back: &Self) -> bool {
        let number = |route: &Self| route.lines.first().map(|line| line.line.number);
        number(self) == number(back)
            && [self, back]
                .iter()
                .all(|route| route.is_simple() && !route.no_local)
    }

    fn can_take(&self, other: &Self) -> bool {
        (self.direction, self.qos, &self.mapping) == (other.direction, other.qos, &other.mapping)
            && (self.no_local, self.always_replays()) == (other.no_local, other.always_replays())
            && self.is_simple()
            && other.is_simple()
    }

    fn is_simple(&self) -> bool {
        self.except.is_empty() && matches!(self.mapping, TopicMapping::Prefix { .. })
    }

    /// Writes the route between the sessions `local` and `remote`. `remote_has_no_local` says
    /// whether the remote broker can leave out the messages of its session.
    pub(crate) fn write(
        &self,
        yaml: &mut YamlWriter,
        name: &str,
        local: &str,
        remote: &str,
        remote_has_no_local: bool,
        outgoing: &OutgoingOptions,
    ) {
        for Directive { line, value, .. } in &self.lines {
            yaml.comment(&format!("{line}: topic {value}"));
        }
        let (source, destination, binding) = match self.direction {
            TopicDirection::In => (remote, local, "local"),
            TopicDirection::Out | TopicDirection::Both => (local, remote, "remote"),
        };
        yaml.section(name, |yaml| {
            if self.direction == TopicDirection::Both {
                yaml.field("direction", "both");
            }
            yaml.section("from", |yaml| {
                yaml.field("session", source);
                yaml.field("topics", yaml::list(self.filters.iter().map(TopicFilter::as_str)));
                if !self.except.is_empty() {
                    yaml.comment("Other routes take these topics.");
                    yaml.field("except", yaml::list(self.except.iter().map(TopicFilter::as_str)));
                }
                if self.qos == 0 {
                    yaml.comment("Messages are read with QoS 0, as before. With 1, messages of QoS 1 and 2 outlast an outage.");
                }
                yaml.field("qos", self.qos);
                if self.no_local && (source == local || remote_has_no_local) {
                    yaml.comment("Messages that have just come from the other broker do not go back.");
                    yaml.field("no_local", true);
                }
                if self.always_replays() {
                    yaml.field("retained_replays", "always");
                }
            });
            yaml.section("bindings", |yaml| {
                yaml.section(binding, |yaml| {
                    yaml.field("session", destination);
                    let is_out = self.direction == TopicDirection::Out;
                    self.write_binding(yaml, is_out.then_some(outgoing));
                });
            });
        });
    }

    fn write_binding(&self, yaml: &mut YamlWriter, outgoing: Option<&OutgoingOptions>) {
        match &self.mapping {
            TopicMapping::Fixed(topic) => {
                yaml.text("topic", Some(&topic.replace('{', "{{").replace('}', "}}")));
            }
            TopicMapping::Prefix { strip, add } => {
                for (name, prefix) in [("strip_prefix", strip), ("add_prefix", add)] {
                    yaml.text(name, Some(prefix.as_str()).filter(|text| !text.is_empty()));
                }
            }
        }
        let upgrades = self.qos > 0 && outgoing.is_some_and(|options| options.upgrades_qos);
        if upgrades {
            yaml.field("qos", self.qos);
        } else if self.qos > 0 {
            yaml.comment(
                "As in Mosquitto, QoS 0 stays 0. Without this line, it is sent with QoS 1.",
            );
            yaml.field("qos", "keep");
        }
        if outgoing.is_some_and(|options| options.strips_retain) {
            yaml.field("retain", "never");
        }
        yaml.section("queue", |yaml| {
            if !upgrades && !outgoing.is_some_and(|options| options.keeps_qos0) {
                yaml.comment(
                    "As in Mosquitto, QoS 0 is not sent after an outage. `keep` sends it.",
                );
                yaml.field("qos0", "drop");
            }
        });
    }
}
