//! The fields of HTTP sessions and bindings, and the rules between them.

use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::{Pairs, SecretFile, at_least_one, duration, never_sent, size};
use bridge_core::Envelope;
use bridge_net::settings::LoginSettings;
use bridge_net::url::HttpUrl;
use bridge_transport_kit::keys::{Password, Secret, Trust};
use bridge_transport_kit::{Roles, TemplateText};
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
    /// A bearer token: the bridge sends it to a destination, or requires it as a source.
    #[schemars(length(min = 1))]
    token: Option<Secret>,
    /// A file that contains the bearer token; the bridge notices a change within 10 s.
    token_file: Option<SecretFile>,
    /// Gets the bearer tokens for a destination with OAuth 2 client credentials (RFC 6749 §4.4).
    pub(crate) oauth2: Option<OAuth2Settings>,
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
    /// As a source: the largest body; a larger one is answered with 413.
    #[schemars(transform = size("1 KiB", "64 MiB"), extend("default" = "4 MiB"))]
    pub(crate) max_body_size: u64,
    /// As a source: how long a request waits until all bindings have settled its message; then the
    /// answer is 503.
    #[schemars(transform = duration("100ms", "5m"), extend("default" = "10s"))]
    pub(crate) settle_timeout: Duration,
}

#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub(crate) struct OAuth2Settings {
    /// The URL that issues tokens.
    #[schemars(length(min = 1))]
    pub(crate) token_url: String,
    /// The id of the client.
    #[schemars(length(min = 1))]
    pub(crate) client_id: String,
    /// The secret of the client, preferably from the environment: `${NAME}`.
    #[schemars(length(min = 1))]
    client_secret: Option<Secret>,
    /// A file that contains the secret of the client; the bridge reads it for each token.
    client_secret_file: Option<SecretFile>,
    /// How the id and the secret are sent.
    #[schemars(extend("default" = "basic"))]
    pub(crate) client_authentication: ClientAuthentication,
    /// The scopes, separated by spaces.
    #[schemars(length(min = 1))]
    pub(crate) scope: Option<String>,
    /// The audience, which some servers require.
    #[schemars(length(min = 1))]
    pub(crate) audience: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ClientAuthentication {
    /// In the header `Authorization`.
    Basic,
    /// In the form.
    Body,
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
    pub(crate) fn token(&self) -> Option<Password> {
        Password::from_settings(self.token.as_ref(), self.token_file.as_ref())
    }
}

impl OAuth2Settings {
    pub(crate) fn secret(&self) -> Option<Password> {
        Password::from_settings(
            self.client_secret.as_ref(),
            self.client_secret_file.as_ref(),
        )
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
    let (has_user, has_password) = (
        options.login.username.is_some(),
        options.login.password().is_some(),
    );
    let logins = [
        has_user,
        options.token().is_some(),
        options.oauth2.is_some(),
    ];
    let logins = logins.into_iter().filter(|is_set| *is_set).count();
    rule(
        roles.source && roles.destination,
        "url",
        "an HTTP session either listens at its URL or sends to it, but the routes use this one for both",
        "use two sessions",
    );
    rule(
        logins > 1,
        "url",
        "the session has more than one way to log in",
        "keep one of `username`, `token` and `oauth2`",
    );
    rule(
        has_password && !has_user,
        "password",
        "a password needs a user name",
        "add `username`, or use `token`",
    );
    if let Some(oauth2) = &options.oauth2 {
        let url = HttpUrl::parse(&oauth2.token_url);
        rule(
            url.is_err(),
            "oauth2",
            "`token_url` is not an HTTP URL without credentials",
            "write it like https://login.example.com/token",
        );
        let exposed =
            url.is_ok_and(|url| url.tls.is_none() && settings.crosses_network(&url.address));
        rule(
            exposed && !settings.allow_plaintext_credentials,
            "oauth2",
            "the client secret would cross the network unencrypted",
            "use https:// in `token_url`, or set `allow_plaintext_credentials: true`",
        );
        rule(
            oauth2.secret().is_none(),
            "oauth2",
            "the client has no secret",
            "add `client_secret_file` or `client_secret`",
        );
    }
    for (name, value) in &*options.headers {
        let usable = HeaderName::try_from(name)
            .is_ok_and(|name| !headers::is_of_the_connection(&name))
            && HeaderValue::try_from(value.expose()).is_ok();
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
        options.oauth2.is_some(),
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
    let is_open = logins == 0 && !checks_certificates && options.signature.is_none();
    if is_open && !settings.url.address.is_loopback() {
        let message = "everybody who can reach this address can send messages";
        section.key("url").warn(message, "add `token_file`");
    }
}
