//! The fields of HTTP sessions and bindings, and the rules between them.

use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::{Pairs, at_least_one, duration, never_sent, size};
use bridge_core::{Envelope, MemoryBudget};
use bridge_transport_kit::credentials::SecretSource;
use bridge_transport_kit::keys::{Secret, Trust};
use bridge_transport_kit::{LoginSettings, Roles, TemplateText, TokenSettings};
use hyper::header::{HeaderName, HeaderValue};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::headers;
use crate::on_body::BodyRule;
use crate::signature::SignatureSettings;

pub(crate) type HttpSettings = bridge_transport_kit::SessionSettings<HttpOptions>;

/// A session that sends to an HTTP server, or that listens for requests.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct HttpOptions {
    #[serde(flatten)]
    pub(crate) login: LoginSettings,
    #[serde(flatten)]
    token: TokenSettings,
    /// Headers of every request to a destination, for example an API key; their values are never
    /// shown.
    #[serde(default)]
    #[schemars(transform = at_least_one("header"))]
    pub(crate) headers: Pairs<Secret>,
    /// An HMAC-SHA256 signature: the bridge signs each request to a destination, or requires the
    /// signature as a source.
    #[schemars(transform = never_sent)]
    pub(crate) signature: Option<SignatureSettings>,
    /// As a source: the web pages that may send requests, for example `https://app.example.com`; other
    /// requests of a browser are answered with 403.
    #[serde(default)]
    pub(crate) allowed_origins: Vec<String>,
    /// As a source: `true` accepts that everybody who can reach the address can send messages; without it,
    /// an address other than loopback needs a login.
    pub(crate) allow_anonymous: bool,
    /// As a source: the largest body; a larger one is answered with 413; the default is 1/32 of the memory budget,
    /// and at least `4 MiB`.
    #[schemars(transform = size("1 KiB", "255 MiB"))]
    max_body_size: Option<u64>,
    /// As a source: how long a request waits until all bindings have settled its message; then the
    /// answer is 503.
    #[schemars(transform = duration("100ms", "5m"), extend("default" = "10s"))]
    pub(crate) settle_timeout: Duration,
}

/// The fields of a binding that sends to an HTTP server.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct HttpBinding {
    /// A template for the path below the URL of the session; `/` is this URL
    /// itself.
    #[schemars(extend("default" = "/"))]
    path: String,
    /// The method of the requests.
    #[schemars(extend("default" = "POST"))]
    pub(crate) method: RequestMethod,
    /// The parameters of the query; their values are templates.
    #[serde(default)]
    #[schemars(transform = at_least_one("parameter"))]
    query: Pairs<TemplateText>,
    /// With `batch`: how the payloads become one body; the default is `lines`.
    pub(crate) body: Option<BodyFormat>,
    /// Compresses each body; none if left out.
    pub(crate) compression: Option<BodyCompression>,
    /// What a status means, if not the usual; the keys are codes such as `409`, or classes such as
    /// `4xx`.
    #[serde(default)]
    #[schemars(transform = at_least_one("status"))]
    pub(crate) on_status: Pairs<StatusMeaning>,
    /// A jq expression that reads the body of a 2xx; it gives `true`, `false`, a
    /// reason, an object with a status, or a list of the refused messages. Without it, the status alone decides.
    pub(crate) on_body: Option<BodyRule>,
}

#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum BodyFormat {
    /// Each payload ends with a line feed, as in line protocol and in NDJSON.
    Lines,
    /// A JSON array; a payload that is not JSON becomes a dead letter.
    JsonArray,
}

#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum BodyCompression {
    /// `Content-Encoding: gzip`.
    Gzip,
}

/// What the status of a response means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StatusMeaning {
    /// The message is delivered.
    Accepted,
    /// The message is bad, and becomes a dead letter.
    Rejected,
    /// The message is too large, and becomes a dead letter.
    TooLarge,
    /// The path does not exist: the binding waits, or the key is deferred.
    NotFound,
    /// The path is forbidden: the binding waits, or the key is deferred.
    Forbidden,
    /// The message may be the cause: it is retried up to `max_attempts`.
    Failed,
    /// The message is not the cause: it is retried without a limit.
    Unavailable,
    /// Like `unavailable`, and the bridge sends fewer requests at a time.
    Overloaded,
}

#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum RequestMethod {
    /// Adds the message.
    Post,
    /// Replaces the resource at the path.
    Put,
}

impl HttpOptions {
    /// The password or the bearer token.
    pub(crate) fn secret(&self) -> Option<SecretSource> {
        self.token.secret(&self.login)
    }

    /// The largest body of a source in bytes, for a bridge with this budget.
    pub(crate) fn body_limit(&self, memory: MemoryBudget) -> u64 {
        self.max_body_size
            .unwrap_or_else(|| memory.largest_message())
    }
}

pub(crate) fn check_binding(section: &Cursor<'_>, envelope: &Envelope) {
    if envelope.batch.is_none() {
        section.no_effect(
            "body",
            "without `batch: {}`, the body is the payload of one message",
        );
    }
    let rule = (envelope.settings.get::<HttpBinding>()).and_then(|it| it.on_body.as_ref());
    if let Some(Err(error)) = rule.map(BodyRule::query) {
        let field = section.at("on_body");
        if field.has_variable() {
            let remedy = "to see why, write the text without the variable";
            field.error("this is not valid with the value of its variable", remedy);
        } else {
            let place = error.range.clone().map(|range| field.within(range));
            place.unwrap_or(field).error(&error.message, &error.remedy);
        }
    }
    let statuses = section.at("on_status");
    for key in statuses.keys() {
        if !matches!(
            key.as_bytes(),
            [b'2'..=b'5', b'0'..=b'9', b'0'..=b'9'] | [b'2'..=b'5', b'x', b'x']
        ) {
            statuses.key(key).error(
                "this is not the status of a response",
                "write a code from 200 to 599, or a class such as `4xx`",
            );
        }
    }
}

pub(crate) fn check(section: &Cursor<'_>, settings: &HttpSettings, roles: Roles) {
    let rule = |is_broken: bool, field, message: &str, remedy: &str| {
        if is_broken {
            section.key(field).error(message, remedy);
        }
    };
    let options = &settings.options;
    options.login.check(section);
    let (has_user, has_password) = (
        options.login.username().is_some(),
        options.login.user().password().is_some(),
    );
    rule(
        roles.source && roles.destination,
        "url",
        "an HTTP session either listens at its URL or sends to it, but the routes use this one for both",
        "use two sessions",
    );
    rule(
        has_user && !has_password && options.secret().is_some(),
        "username",
        "a bearer token has no user name",
        "remove `username`",
    );
    let has_own_trust = [
        "ca_file",
        "pinned_certificate_file",
        "insecure_skip_verify",
        "certificate_file",
    ];
    let oauth2 = section.at("oauth2");
    rule(
        has_own_trust.iter().any(|name| section.at("tls").has(name))
            && oauth2.at("token_url").peek().starts_with("https")
            && !oauth2.has("tls"),
        "oauth2",
        "`tls` of the session does not apply to the token server",
        "add a section `tls` to `oauth2`; `tls: {}` trusts the authorities of the operating system",
    );
    for (name, value) in &*options.headers {
        let usable = HeaderName::try_from(name)
            .is_ok_and(|name| !headers::is_of_the_connection(&name))
            && HeaderValue::from_bytes(value.expose().as_bytes()).is_ok();
        rule(
            !usable,
            "headers",
            &format!("the header `{name}` cannot be sent"),
            "use a name such as X-Tenant, which HTTP does not need itself, and a value of one line",
        );
    }
    if let Some(signature) = &options.signature {
        signature.check(&section.at("signature"));
    }
    if !roles.source {
        return;
    }
    let is_origin = |text: &String| {
        let host = text.split_once("://").map(|(_, host)| host);
        host.is_some_and(|host| !host.is_empty() && !host.contains(['/', '*']))
    };
    rule(
        !options.allowed_origins.iter().all(is_origin),
        "allowed_origins",
        "an origin has a scheme and a host, but no path and no wildcard",
        "write it like https://app.example.com",
    );
    let tls = settings.tls.as_ref();
    rule(
        settings.proxy.is_some(),
        "proxy",
        "a source listens, so it uses no proxy",
        "remove `proxy`",
    );
    rule(
        section.has("oauth2"),
        "oauth2",
        "a source cannot check OAuth 2 tokens",
        "use `token`, or `username` and `password`",
    );
    rule(
        !options.headers.is_empty(),
        "headers",
        "a source does not check these headers",
        "use `token`, or `username` and `password`",
    );
    rule(
        has_user && !has_password,
        "username",
        "a source needs a password for this user",
        "add `password_file` or `password`",
    );
    rule(
        settings.url.path.expose().contains('?'),
        "url",
        "the URL of a source has no query",
        "remove the query",
    );
    rule(
        tls.is_some_and(|tls| tls.client.is_none()),
        "url",
        "a source with https:// needs a certificate",
        "add `tls` with `certificate_file` and `key_file`",
    );
    if section.at("tls").has("pinned_certificate_file") {
        section.at("tls").key("pinned_certificate_file").error(
            "a source cannot pin the certificates of its clients",
            "use `ca_file`, with the authority that issues them",
        );
    }
    let checks_certificates = tls.is_some_and(|tls| matches!(tls.trust, Trust::File(_)));
    rule(
        section.at("tls").has("crl_file") && !checks_certificates,
        "tls",
        "`crl_file` has no effect: without `ca_file`, a source asks its clients for no certificate",
        "add `ca_file`",
    );
    match exposure(settings) {
        Some(Exposure::NoLogin) => section.key("url").must_choose(
            "everybody who can reach this network address could send messages",
            "add `token_file`, or accept that with `allow_anonymous: true`",
        ),
        Some(Exposure::Repeatable) => section.key("url").must_choose(
            "without TLS, somebody who records a signed request can send it again, also to another path",
            "use https://; if a proxy adds TLS and the network behind it is safe, write `allow_plaintext_credentials: true`",
        ),
        None => {}
    }
}

/// What a source would allow to strangers on the network.
pub(crate) enum Exposure {
    /// They need no login.
    NoLogin,
    /// They can repeat a signed request.
    Repeatable,
}

/// The exposure of a source, unless the file accepts it. Such a source listens only on loopback.
pub(crate) fn exposure(settings: &HttpSettings) -> Option<Exposure> {
    let (options, tls) = (&settings.options, settings.tls.as_ref());
    let checks_certificates = tls.is_some_and(|tls| matches!(tls.trust, Trust::File(_)));
    if options.secret().is_some() || checks_certificates || settings.url.address.is_loopback() {
        return None;
    }
    if options.signature.is_none() {
        return (!options.allow_anonymous).then_some(Exposure::NoLogin);
    }
    (tls.is_none() && !settings.allow_plaintext_credentials).then_some(Exposure::Repeatable)
}
