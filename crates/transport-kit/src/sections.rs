//! The fields that sessions of all transports have, and how a [`Transport`] is read from the file.

use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::{at_least_one, duration, one_or_list, size};
use bridge_config::{Cursor, Schema};
use bridge_core::mqtt_header::HeaderPolicy;
use bridge_core::{
    Backoff, BatchLimits, Envelope, MemoryBudget, Name, OrderBy, PluginSettings, Template, Topic,
};
use bridge_net::TcpDialer;
use bridge_net::settings::{
    PlaintextCredentials, ProxySettings, TlsSettings, reject_url, server_key, split_url,
};
use bridge_net::url::UrlError;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::credentials::CredentialStore;
use crate::keys::{Secret, Tls};
use crate::provider::{
    BindingTarget, BridgeContext, ConfiguredSession, RouteContext, SessionSection, SourceUse,
    TransportProvider, accept_template,
};
use crate::{BatchSession, Description, SessionSettings, Transport, Url};

/// A template.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, serde::Serialize, JsonSchema)]
#[serde(from = "String")]
#[schemars(with = "String")]
pub struct TemplateText {
    template: String,
}

impl From<String> for TemplateText {
    fn from(template: String) -> Self {
        Self { template }
    }
}

impl TemplateText {
    /// The template as it is written in the file.
    pub fn as_str(&self) -> &str {
        &self.template
    }
}

/// How a session connects.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct ConnectionSection {
    /// The encryption and the certificates of both sides, if the scheme means TLS; the bridge notices
    /// within seconds when the files change.
    pub tls: Option<TlsSettings>,
    /// The HTTP proxy to the server; without this section there is none: the bridge ignores
    /// `HTTPS_PROXY`.
    pub proxy: Option<ProxySettings>,
    /// `true` allows the bridge to send credentials unencrypted over a network.
    pub allow_plaintext_credentials: bool,
    /// How long connecting may take, from TCP to the answer of the server.
    #[schemars(transform = duration("100ms", "5m"), extend("default" = "10s"))]
    pub connect_timeout: Duration,
    /// The back-off between attempts to connect.
    pub reconnect: ReconnectSection,
}

/// The back-off between attempts to connect.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct ReconnectSection {
    /// The delay after the first failure; it doubles with each further failure, but for a source
    /// that cannot be reached only up to a second.
    #[schemars(transform = duration("10ms", "1h"), extend("default" = "1s"))]
    min: Duration,
    /// The longest delay, for destinations and for refused logins.
    #[schemars(transform = duration("10ms", "1h"), extend("default" = "1m"))]
    max: Duration,
}

/// The fields of a session that reads as a member of a consumer group.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct ConsumerGroup {
    /// The consumer group, whose members share the messages; the default is
    /// `<bridge.id>.<id of the session>`.
    #[schemars(length(min = 1))]
    group: Option<String>,
    /// Where a new consumer group begins to read.
    #[schemars(extend("default" = "earliest"))]
    pub start: StartPosition,
}

/// The field of a session whose server could send a message of any size (I34).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct MessageSizeLimit {
    /// As a source: the largest message that the bridge reads; a larger one ends the connection; the default
    /// is 1/32 of the memory budget, and at least `16 MiB`.
    #[schemars(transform = size("1 KiB", "255 MiB"))]
    max_message_size: Option<usize>,
}

impl MessageSizeLimit {
    /// The limit in bytes, for a bridge with this budget.
    pub fn bytes(self, memory: MemoryBudget) -> usize {
        let default = usize::try_from(memory.largest_message()).unwrap_or(usize::MAX);
        self.max_message_size.unwrap_or(default.max(16 << 20))
    }
}

/// Where a new consumer group begins to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StartPosition {
    /// At the oldest message.
    Earliest,
    /// After the newest message.
    Latest,
}

#[derive(Deserialize, JsonSchema)]
struct BatchSessionSection {
    /// The URL of the server.
    #[schemars(transform = at_least_one("URL"), transform = one_or_list)]
    url: Vec<String>,
    #[serde(flatten)]
    connection: ConnectionSection,
    /// How long the other side may take for an answer while no bytes move; large messages get more
    /// time.
    #[schemars(transform = duration("100ms", "1h"), extend("default" = "20s"))]
    answer_timeout: Duration,
    /// As a source: how many received messages may be unsettled.
    #[schemars(range(min = 1, max = 65_535), extend("default" = 1000))]
    receive_maximum: usize,
    /// As a source: `true` takes the retain flag, the expiry and the properties from the header that a binding
    /// with `mqtt_header` has added, and puts the original topic into the header `mqtt-topic`.
    trust_mqtt_header: bool,
}

/// The fields that the bindings of every [`Transport`] have.
#[derive(Deserialize, JsonSchema)]
struct DispatchSection {
    /// The key of a message, with the placeholders of `headers`: messages with the same key arrive in
    /// their order, and a key that has to wait delays no other; "" keeps no order; the default is the
    /// topic with which the message has arrived.
    order_by: Option<String>,
    /// `true` adds the header `mqtt-message`, with the topic, the retain flag, the expiry and the properties of
    /// the message; a source with `trust_mqtt_header` restores them.
    mqtt_header: bool,
}

/// The field `batch`, unless the binding of the transport has its own.
#[derive(Deserialize, JsonSchema)]
struct DefaultBatchSection {
    /// How messages are collected into batches; without this section, HTTP sends a request for each
    /// message, and other destinations get the messages that wait, up to 1000 and 512 KiB.
    batch: Option<BatchSection>,
}

/// When a batch is sent.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct BatchSection {
    /// The highest number of messages in a batch.
    #[schemars(range(min = 1, max = 30_000), extend("default" = 1000))]
    max_messages: u16,
    /// The largest size of a batch before compression, with topics and headers; a larger message is
    /// sent alone.
    #[schemars(transform = size("1 KiB", "64 MiB"), extend("default" = "512 KiB"))]
    max_bytes: u64,
    /// How long a message waits for further ones while its batch is not full.
    #[schemars(transform = duration("0s", "1m"), extend("default" = "10ms"))]
    linger: Duration,
}

impl From<BatchSection> for BatchLimits {
    fn from(section: BatchSection) -> Self {
        Self {
            max_messages: section.max_messages,
            max_bytes: section.max_bytes,
            linger: section.linger,
        }
    }
}

impl ReconnectSection {
    /// Checks the section `reconnect` of `session`.
    pub fn check(&self, session: &Cursor<'_>) -> Option<Backoff> {
        let section = Some(session.at("reconnect")).filter(Cursor::is_valid)?;
        section.accept(Backoff::try_new(self.min, self.max), "")
    }
}

impl ConsumerGroup {
    /// The name of the group of `session`.
    pub fn name<O>(&self, session: &SessionSettings<O>) -> String {
        let default = || format!("{}.{}", session.bridge, session.id);
        self.group.clone().unwrap_or_else(default)
    }
}

impl<T: Transport> TransportProvider for T {
    fn schemes(&self) -> Vec<&'static str> {
        let schemes = self.description().schemes.iter();
        schemes.map(|scheme| scheme.name).collect()
    }

    fn headers_carry_logins(&self) -> bool {
        Transport::headers_carry_logins(self)
    }

    fn session_schema(&self) -> Schema {
        let mut common = Schema::of::<BatchSessionSection>();
        if !self.description().proxy {
            common = common.without("proxy");
        }
        Schema::of::<T::Options>().and(&common)
    }

    fn binding_schema(&self) -> Schema {
        let schema = Schema::of::<T::Binding>().and(&Schema::of::<DispatchSection>());
        if has_own_batch::<T>() {
            return schema;
        }
        schema.and(&Schema::of::<DefaultBatchSection>())
    }

    fn check_source(&self, source: &SourceUse<'_>) {
        for name in ["qos", "no_local"] {
            source.section.no_effect(name, "only an MQTT source has it");
        }
        for (filter, item) in &source.filters {
            match filter.share_group() {
                Some(_) => item.error(
                    "only MQTT has shared subscriptions",
                    "remove `$share/<group>/`",
                ),
                None => self.check_filter(item, filter),
            }
        }
    }

    fn read_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        mut envelope: Envelope,
    ) -> Option<BindingTarget> {
        if !section.has("id_header") {
            envelope.id_header = Some("bridge-message-id".to_owned());
        }
        let dispatch: DispatchSection = section.parse_part()?;
        if !has_own_batch::<T>() {
            let DefaultBatchSection { batch } = section.parse_part()?;
            envelope.batch = batch.map(BatchLimits::from);
        }
        let order_by = OrderBy::parse(dispatch.order_by.as_deref().unwrap_or("{topic}"));
        envelope.order_by = accept_template(&section.at("order_by"), order_by);
        envelope.has_address_per_key = !matches!(envelope.order_by, Some(OrderBy::Template(_)));
        envelope.mqtt_header = if dispatch.mqtt_header {
            HeaderPolicy::Add
        } else {
            HeaderPolicy::Remove
        };
        let settings = section.parse_part::<T::Binding>()?;
        let fields = section.accept(serde_json::to_value(&settings), "")?;
        envelope.settings = PluginSettings::new(settings);
        let target = self.description().target;
        for (name, value) in fields.as_object().into_iter().flatten() {
            if name != target {
                add_parameter(&mut envelope, name, value, &section.at(name));
            }
        }
        self.add_defaults(&mut envelope, route);
        let text = fields.get(target).and_then(Value::as_str);
        let mut topic = route.topic(&section.at(target), text.unwrap_or_default())?;
        if self.target_is_path() {
            topic = topic.into_path();
        }
        let has_one_topic = matches!(route.filters, [only] if Topic::parse(only.pattern()).is_ok());
        envelope.fixed_address =
            topic.is_fixed_except_for_time() || (has_one_topic && !topic.reads_message());
        envelope.has_address_per_key &= !topic.reads_message();
        // One error is enough for all filters.
        for example in route
            .filters
            .iter()
            .filter_map(|filter| route.example(&topic, filter))
        {
            let errors = section.error_count();
            self.check_binding(section, &example, &envelope);
            if section.error_count() > errors {
                break;
            }
        }
        Some(BindingTarget {
            topic,
            qos: None,
            retain: Some(false),
            envelope,
        })
    }

    fn read_sessions(
        &'static self,
        sessions: &[&SessionSection<'_>],
        bridge: &BridgeContext<'_>,
    ) -> Vec<(Name, ConfiguredSession)> {
        let read = |session: &&SessionSection<'_>| {
            let settings = read_session(self, session, bridge)?;
            let configured = ConfiguredSession {
                identity: None,
                no_local: crate::NoLocal::Unavailable,
                echoes: None,
                servers: settings.urls().map(|url| server(self, url)).collect(),
                default_window: self.description().batching.default_window(),
                session: Arc::new(BatchSession {
                    transport: self,
                    settings,
                }),
            };
            Some((session.name.clone(), configured))
        };
        sessions.iter().filter_map(read).collect()
    }
}

fn has_own_batch<T: Transport>() -> bool {
    let schema = Schema::of::<T::Binding>();
    schema.fields().any(|field| field == "batch")
}

fn read_session<T: Transport>(
    transport: &T,
    session: &SessionSection<'_>,
    bridge: &BridgeContext<'_>,
) -> Option<Arc<SessionSettings<T::Options>>> {
    let (section, description) = (&session.section, transport.description());
    let options = section.parse_part::<T::Options>();
    let common: BatchSessionSection = section.parse_part()?;
    let connection = common.connection;
    let mut urls = urls(&section.at("url"), &common.url, description).into_iter();
    let proxy = connection
        .proxy
        .and_then(|proxy| proxy.check(&section.at("proxy")));
    let tls = connection.tls.map(|tls| tls.check(&section.at("tls")));
    let backoff = connection.reconnect.check(section);
    let url = urls.next()?;
    if !url.scheme.encrypted && section.has("tls") {
        let message = format!(
            "`tls` has no effect: {}:// is not encrypted",
            url.scheme.name
        );
        section
            .key("tls")
            .error(message, "use the scheme with TLS, or remove `tls`");
    }
    // The transport would take a wrong field for a missing one.
    let options = options.filter(|_| section.is_valid())?;
    let settings = Arc::new(SessionSettings {
        name: session.name.clone(),
        id: session.id.clone(),
        bridge: bridge.id.unwrap_or(&session.name).clone(),
        instance: bridge.instance.to_owned(),
        memory: bridge.memory,
        tls: tls.or_else(|| url.scheme.encrypted.then(Tls::default)),
        url,
        more_urls: urls.collect(),
        proxy,
        dialer: TcpDialer::default(),
        credentials: CredentialStore::default(),
        allow_plaintext_credentials: connection.allow_plaintext_credentials,
        connect_timeout: connection.connect_timeout,
        answer_timeout: common.answer_timeout,
        backoff: backoff?,
        receive_maximum: common.receive_maximum,
        trusts_mqtt_header: common.trust_mqtt_header,
        options,
    });
    let is_open = |url: &&Url| !url.scheme.encrypted && settings.crosses_network(&url.address);
    let open = settings
        .urls()
        .find(is_open)
        .filter(|_| section.has_credentials::<T::Options>());
    let to_server = open.map(|url| PlaintextCredentials {
        at: section.key("url"),
        to: format!("`{}`", url.address),
        remedy: "use the scheme with TLS",
    });
    let to_proxy = PlaintextCredentials::of_proxy(section, settings.proxy.as_ref());
    for credentials in to_server.into_iter().chain(to_proxy) {
        credentials.report(section, settings.allow_plaintext_credentials);
    }
    transport.check_session(section, &settings, session.roles());
    let filters = session.sources.iter().flat_map(|source| &source.filters);
    transport.check_subscriptions(&settings.options, &filters.cloned().collect::<Vec<_>>());
    if session.roles().source && transport.receiver(settings.clone(), &[]).is_none() {
        section.key("url").error(
            format_args!(
                "a route reads from this session, but {} is only a destination",
                description.name
            ),
            "use the session in a binding",
        );
    }
    Some(settings)
}

/// The valid URLs of a session.
fn urls(list: &Cursor<'_>, texts: &[String], description: &'static Description) -> Vec<Url> {
    let scheme_of = |text: &String| {
        let (name, _) = text.split_once("://")?;
        let mut schemes = description.schemes.iter();
        schemes.find(|scheme| scheme.name.eq_ignore_ascii_case(name))
    };
    let Some(scheme) = texts.first().and_then(scheme_of) else {
        return list.reject(UrlError::NoScheme, "").unwrap_or_default();
    };
    let like = format!(
        "write it like {}://example.com:{}",
        scheme.name, scheme.port
    );
    let url = |(index, text): (usize, &String)| {
        let item = list.item(index);
        let parsed = split_url(text).and_then(|parts| {
            Ok(Url {
                scheme,
                address: parts.address(Some(scheme.port))?,
                path: Secret::new(parts.request_path()?),
            })
        });
        match parsed {
            _ if index > 0 && !description.several_urls => item.reject(
                format_args!("a session for {} has only one URL", description.name),
                "remove this one",
            ),
            _ if scheme_of(text) != Some(scheme) => {
                item.reject("all URLs of a session need the same scheme", &like)
            }
            Err(error) if error != UrlError::UserInfo && text.contains(',') => item.reject(
                "a URL has only one host",
                "write a list of URLs, each with its scheme",
            ),
            Err(error) => reject_url(&item, error, &like),
            Ok(url) => Some(url),
        }
    };
    texts.iter().enumerate().filter_map(url).collect()
}

fn server(transport: &impl Transport, url: &Url) -> String {
    let server = server_key(&url.address, None);
    match transport.namespace(url) {
        Some(namespace) => format!("{server}/{namespace}"),
        None => server,
    }
}

/// Adds the templates in a field of a binding to the parameters: see [`Transport::Binding`].
fn add_parameter(envelope: &mut Envelope, name: &str, value: &Value, field: &Cursor<'_>) {
    for pair in value.as_array().into_iter().flatten() {
        if let (Some(Value::String(key)), Some(value)) = (pair.get(0), pair.get(1)) {
            add_parameter(envelope, &format!("{name}.{key}"), value, &field.at(key));
        }
    }
    let shown = match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    };
    envelope
        .shown_settings
        .extend(shown.map(|text| (name.to_owned(), text)));
    let text = value.get("template").and_then(Value::as_str);
    let template = text.and_then(|text| accept_template(field, Template::parse(text)));
    envelope
        .parameters
        .extend(template.map(|template| (name.to_owned(), template)));
}
