//! The contract between the configuration file and a transport of the registry.

use std::fmt;
use std::num::NonZeroU16;
use std::path::Path;
use std::sync::Arc;

use bridge_config::{Cursor, Schema};
use bridge_core::{
    Envelope, InvalidTemplate, MemoryBudget, Name, QoS, RenderError, Template, TemplateContext,
    TemplateProblem, Topic, TopicFilter, TopicShape,
};

use crate::{Identity, Roles, Session};

const PLACEHOLDERS: &str = "placeholders are {topic}, {topic[1]}, {topic[2..]}, {header[name]}, \
    {.name} for a field of the payload, {payload}, {id}, {received}, {session} and {route}";

/// An entry of the registry: it reads the sessions and the bindings of one protocol. Every
/// [`Transport`](crate::Transport) is one.
///
/// The service has checked the keys of each section against the schemas. A result is `None`, or is
/// left out, only after an error was reported.
pub trait TransportProvider: Send + Sync + fmt::Debug {
    /// A session belongs to the transport if its URL has one of these schemes.
    fn schemes(&self) -> Vec<&'static str>;

    /// All fields of a session.
    fn session_schema(&self) -> Schema;

    /// The fields of a binding, beside those that every binding has.
    fn binding_schema(&self) -> Schema;

    /// Checks a route that reads from this transport.
    fn check_source(&self, source: &SourceUse<'_>);

    /// Reads the transport's fields of a binding. `envelope` has the headers of the binding.
    fn read_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        envelope: Envelope,
    ) -> Option<BindingTarget>;

    /// Whether the protocol can ask a server not to send a session its own messages. Routes in
    /// opposite directions with the same topics need this.
    fn has_no_local(&self) -> bool {
        false
    }

    /// Whether clients and servers of this protocol put logins into headers of any name. Then a binding from or
    /// to this transport forwards only the headers that the file lists (I43).
    fn headers_carry_logins(&self) -> bool {
        false
    }

    /// The way back for the valid binding in `section`, if its route has `direction: both`. Called
    /// only with [`Self::has_no_local`].
    fn reverse_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        except: &[TopicFilter],
    ) -> Option<ReverseRoute> {
        let _ = (route, except);
        section.reject("this binding cannot be reversed", "")
    }

    /// Reads all sessions of the transport, and checks the rules between them.
    fn read_sessions(
        &'static self,
        sessions: &[&SessionSection<'_>],
        bridge: &BridgeContext<'_>,
    ) -> Vec<(Name, ConfiguredSession)>;
}

/// A session in the file, and how the valid routes use it.
#[derive(Debug)]
pub struct SessionSection<'a> {
    /// The name of the session.
    pub name: Name,
    /// Its id, which stays the same when it is renamed.
    pub id: Name,
    /// Its fields.
    pub section: Cursor<'a>,
    /// The routes that read from it.
    pub sources: Vec<SourceUse<'a>>,
    /// The highest QoS that a binding publishes with; `None` if no binding uses the session.
    pub published_qos: Option<QoS>,
    /// Whether routes in opposite directions need No Local at this session.
    pub two_way: bool,
    /// Whether its routes need the retain flag, and only copy states. So no binding minds a replay that looks like a new
    /// message. None of them reads what the session itself publishes.
    pub is_mirrored: bool,
}

/// What one route reads.
#[derive(Debug, Clone)]
pub struct SourceUse<'a> {
    /// The section `from` of the route.
    pub section: Cursor<'a>,
    /// The valid filters, with their positions.
    pub filters: Vec<(TopicFilter, Cursor<'a>)>,
    /// Whether the route has `no_local: true`.
    pub no_local: bool,
}

/// What a session takes from the rest of the file.
#[derive(Debug)]
pub struct BridgeContext<'a> {
    /// The name of the bridge; `None` if it is wrong.
    pub id: Option<&'a Name>,
    /// The name of this replica.
    pub instance: &'a str,
    /// The folder for everything that the bridge stores.
    pub data_dir: &'a Path,
    /// Whether replicas share the store.
    pub has_shared_store: bool,
    /// The memory that the bridge may use.
    pub memory: MemoryBudget,
}

/// What a binding takes from its route.
#[derive(Debug)]
pub struct RouteContext<'a> {
    /// The name of the route.
    pub name: &'a Name,
    /// The session that the route reads from; `None` if it is wrong.
    pub source: Option<&'a Name>,
    /// The URL schemes of the transport of that session.
    pub source_schemes: &'a [&'static str],
    /// The valid filters.
    pub filters: &'a [TopicFilter],
}

/// Where and how a binding publishes.
#[derive(Debug)]
pub struct BindingTarget {
    /// The template for the topic at the destination.
    pub topic: Template,
    /// The QoS; `None` keeps that of the message.
    pub qos: Option<QoS>,
    /// The retain flag; `None` keeps that of the message.
    pub retain: Option<bool>,
    /// What the binding adds to each message.
    pub envelope: Envelope,
}

/// What the way back of a binding reads from the destination, and where it publishes it.
#[derive(Debug)]
pub struct ReverseRoute {
    /// The filters.
    pub filters: Vec<TopicFilter>,
    /// The topics that it does not take.
    pub except: Vec<TopicFilter>,
    /// The template for the topic at the source.
    pub topic: Template,
}

/// Whether the server leaves out the messages that a session has published itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoLocal {
    /// It never does.
    Unavailable,
    /// It does for the subscriptions that ask for it.
    OnRequest,
    /// It does for all subscriptions that are not shared.
    Always,
}

/// Why messages that the bridge publishes with a session come back to it, although No Local is
/// requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EchoCause {
    /// The reason, as a part of a sentence.
    pub why: &'static str,
    /// What prevents the echoes.
    pub remedy: &'static str,
}

/// A checked session.
#[derive(Debug)]
pub struct ConfiguredSession {
    /// Starts the connections.
    pub session: Arc<dyn Session>,
    /// The client ids and the mode, if the protocol has them.
    pub identity: Option<Identity>,
    /// The servers, for the search for loops: see [`server_key`](bridge_net::settings::server_key).
    pub servers: Vec<String>,
    /// The default `max_in_flight` of a binding.
    pub default_window: NonZeroU16,
    /// Whether the server leaves out the messages of the session itself.
    pub no_local: NoLocal,
    /// Why No Local cannot prevent echoes, if the protocol has it.
    pub echoes: Option<EchoCause>,
}

impl SessionSection<'_> {
    /// Whether the session is read from, and written to.
    pub const fn roles(&self) -> Roles {
        Roles {
            source: !self.sources.is_empty(),
            destination: self.published_qos.is_some(),
        }
    }
}

impl<'a> SourceUse<'a> {
    /// The positions of the shared subscriptions.
    pub fn shared(&self) -> impl Iterator<Item = &Cursor<'a>> {
        let filters = self.filters.iter();
        filters.filter_map(|(filter, item)| filter.share_group().map(|_| item))
    }
}

impl RouteContext<'_> {
    /// Checks the template in `field`, which says where a message goes.
    pub fn topic(&self, field: &Cursor<'_>, text: &str) -> Option<Template> {
        let template =
            accept_template(field, Template::parse_topic(text)).filter(|_| field.is_valid())?;
        self.check_shape(field, &template);
        Some(template)
    }

    /// Reports the filters whose topics can never be published with this template.
    pub fn check_shape(&self, field: &Cursor<'_>, template: &Template) {
        let Some(source) = self.source else {
            return;
        };
        for filter in self.filters {
            if template
                .shape(&TopicShape::of(filter), source, self.name)
                .is_none()
            {
                field.error(
                    format_args!(
                        "this never makes a topic from the topics of `{filter}`: they have too few levels, or nothing is left"
                    ),
                    "levels count from 0: use fewer levels, or another filter",
                );
            }
        }
    }

    /// Reports headers and parameters that need more levels than the topics of a filter have.
    pub fn check_levels(&self, section: &Cursor<'_>, envelope: &Envelope) {
        for filter in self.filters {
            // A filter with `#` has topics of every length.
            let Ok(topic) = Topic::parse(&filter.pattern().replace('+', "a")) else {
                continue;
            };
            for (name, template) in envelope.headers.iter().chain(&envelope.parameters) {
                if let Err(why @ RenderError::MissingLevel { .. }) =
                    template.render(&self.template_context(&topic))
                {
                    section.error(
                        format_args!("`{name}` cannot be filled in for `{filter}`: {why}"),
                        "levels count from 0: use fewer levels, or another filter",
                    );
                }
            }
        }
    }

    /// The result of `template` for a topic that `filter` matches.
    pub fn example(&self, template: &Template, filter: &TopicFilter) -> Option<Topic> {
        ["a/b", "a/b/c/d/e/f/g/h"].into_iter().find_map(|levels| {
            let topic =
                Topic::parse(&filter.pattern().replace('+', "a").replace('#', levels)).ok()?;
            template.render_topic(&self.template_context(&topic)).ok()
        })
    }

    fn template_context<'a>(&'a self, topic: &'a Topic) -> TemplateContext<'a> {
        TemplateContext::example(topic, self.source.unwrap_or(self.name), self.name)
            .with_stand_in("a")
    }
}

/// The template of `field`; an error is reported at its bytes.
pub fn accept_template<T>(field: &Cursor<'_>, parsed: Result<T, InvalidTemplate>) -> Option<T> {
    let report = |error: InvalidTemplate| {
        let part = field.part(error.start..error.end);
        match &error.problem {
            // The text is a part of a secret, or of the value of a variable.
            TemplateProblem::Unknown(text)
            | TemplateProblem::Range(text)
            | TemplateProblem::EmptyRange(text)
                if !field.shown().contains(text) =>
            {
                let remedy = format!("{PLACEHOLDERS}; for a literal brace write `{{{{`");
                part.error("this value contains a `{…}` that is no valid placeholder", &remedy);
            }
            TemplateProblem::Unknown(_) | TemplateProblem::Unclosed | TemplateProblem::Unopened => {
                part.error(error.problem, PLACEHOLDERS);
            }
            TemplateProblem::Wildcard(_) => part.error(
                error.problem,
                "write `{topic}` for the topic of the received message, or `{topic[1]}` for one of its levels",
            ),
            _ => part.error(error.problem, ""),
        }
    };
    parsed.map_err(report).ok()
}
