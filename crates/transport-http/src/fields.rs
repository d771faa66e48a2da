//! The fields of HTTP sessions and bindings, and the rules between them.

use bridge_net::url::HttpUrl;
use bridge_transport_kit::fields::Kind::{self, Choice, Pairs, Secret, Text};
use bridge_transport_kit::fields::Presence::{Default, Optional, Required};
use bridge_transport_kit::fields::{
    Field, PASSWORD, PASSWORD_FILE, PROXY, Section, USERNAME, field,
};
use bridge_transport_kit::keys::Trust;
use bridge_transport_kit::{Batching, Description, Mistake, Roles, SessionSettings, UrlScheme};
use hyper::header::{HeaderName, HeaderValue};

use crate::request;

pub(crate) static DESCRIPTION: Description = Description {
    name: "HTTP",
    schemes: &[
        UrlScheme {
            name: "http",
            port: 80,
            encrypted: false,
        },
        UrlScheme {
            name: "https",
            port: 443,
            encrypted: true,
        },
    ],
    several_urls: false,
    session_fields: &[
        &USERNAME,
        &PASSWORD,
        &PASSWORD_FILE,
        &TOKEN,
        &TOKEN_FILE,
        &OAUTH2,
        &HEADERS,
        &PROXY,
        &MAX_BODY_SIZE,
        &SETTLE_TIMEOUT,
    ],
    target: &field(
        "path",
        Text,
        Default("/"),
        "the path below the URL of the session, with the placeholders of `topic`; `/` is this URL itself",
    ),
    binding_fields: &[&METHOD, &QUERY],
    batching: Batching::Single,
};

pub(crate) static TOKEN: Field = field(
    "token",
    Secret,
    Optional,
    "a bearer token: the bridge sends it to a destination, or requires it as a source",
);
static TOKEN_FILE: Field = field(
    "token_file",
    Text,
    Optional,
    "a file that contains the bearer token; the bridge notices a change within 10 s",
);
pub(crate) static HEADERS: Field = field(
    "headers",
    Pairs {
        what: "header",
        secret: true,
    },
    Optional,
    "headers of every request to a destination, for example an API key; their values are never shown",
);
pub(crate) static MAX_BODY_SIZE: Field = field(
    "max_body_size",
    Kind::Size {
        min: "1 KiB",
        max: "64 MiB",
    },
    Default("4 MiB"),
    "as a source: the largest body; a larger one is answered with 413",
);
pub(crate) static SETTLE_TIMEOUT: Field = field(
    "settle_timeout",
    Kind::Duration {
        min: "100ms",
        max: "5m",
    },
    Default("10s"),
    "as a source: how long a request waits until all bindings have settled its message; then the answer is 503",
);

static OAUTH2: Field = field(
    "oauth2",
    Kind::Section(&Section {
        doc: "OAuth 2 client credentials (RFC 6749 §4.4).",
        fields: &[
            &TOKEN_URL,
            &CLIENT_ID,
            &CLIENT_SECRET,
            &CLIENT_SECRET_FILE,
            &CLIENT_AUTHENTICATION,
            &SCOPE,
            &AUDIENCE,
        ],
    }),
    Optional,
    "gets the bearer tokens for a destination with OAuth 2 client credentials",
);
pub(crate) static TOKEN_URL: Field =
    field("token_url", Text, Required, "the URL that issues tokens");
pub(crate) static CLIENT_ID: Field = field("client_id", Text, Required, "the id of the client");
pub(crate) static CLIENT_SECRET: Field = field(
    "client_secret",
    Secret,
    Optional,
    "the secret of the client, preferably from the environment: `${NAME}`",
);
static CLIENT_SECRET_FILE: Field = field(
    "client_secret_file",
    Text,
    Optional,
    "a file that contains the secret of the client; the bridge reads it for each token",
);
pub(crate) static CLIENT_AUTHENTICATION: Field = field(
    "client_authentication",
    Choice(&[
        ("basic", (), "in the header `Authorization`"),
        ("body", (), "in the form"),
    ]),
    Default("basic"),
    "how the id and the secret are sent",
);
pub(crate) static SCOPE: Field = field("scope", Text, Optional, "the scopes, separated by spaces");
pub(crate) static AUDIENCE: Field = field(
    "audience",
    Text,
    Optional,
    "the audience, which some servers require",
);

pub(crate) static METHOD: Field = field(
    "method",
    Choice(&[
        ("POST", (), "adds the message"),
        ("PUT", (), "replaces the resource at the path"),
    ]),
    Default("POST"),
    "the method of the requests",
);
static QUERY: Field = field(
    "query",
    Pairs {
        what: "parameter",
        secret: false,
    },
    Optional,
    "the parameters of the query; their values are templates",
);

pub(crate) fn check(settings: &SessionSettings, roles: Roles) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    let mut rule = |broken: bool, field, problem: &str, remedy: &str| {
        mistakes.extend(broken.then(|| Mistake::new(field, problem, remedy)));
    };
    let has = |field| settings.has(field);
    let logins = [&USERNAME, &TOKEN, &TOKEN_URL]
        .into_iter()
        .filter(|field| settings.has(field))
        .count();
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
        has(&PASSWORD) && !has(&USERNAME),
        "password",
        "a password needs a user name",
        "add `username`, or use `token`",
    );
    if let Some(url) = settings.text(&TOKEN_URL).map(HttpUrl::parse) {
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
            !has(&CLIENT_SECRET),
            "oauth2",
            "the client has no secret",
            "add `client_secret_file` or `client_secret`",
        );
    }
    for (name, value) in settings.pairs(&HEADERS) {
        let usable = HeaderName::try_from(name)
            .is_ok_and(|name| !request::is_of_the_connection(&name))
            && HeaderValue::try_from(value.expose()).is_ok();
        rule(
            !usable,
            "headers",
            &format!("the header `{name}` cannot be sent"),
            "use a name such as X-Tenant, which HTTP does not need itself, and a value of one line",
        );
    }
    if !roles.source {
        return mistakes;
    }
    let tls = settings.tls.as_ref();
    rule(
        settings.proxy.is_some(),
        "proxy",
        "a source listens, so it uses no proxy",
        "remove `proxy`",
    );
    rule(
        has(&TOKEN_URL),
        "oauth2",
        "a source cannot check OAuth 2 tokens",
        "use `token`, or `username` and `password`",
    );
    rule(
        has(&HEADERS),
        "headers",
        "a source does not check these headers",
        "use `token`, or `username` and `password`",
    );
    rule(
        has(&USERNAME) && !has(&PASSWORD),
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
    let checks_certificates = tls.is_some_and(|tls| matches!(tls.trust, Trust::File(_)));
    if logins == 0 && !checks_certificates && !settings.url.address.is_loopback() {
        let mistake = Mistake::new(
            "url",
            "everybody who can reach this address can send messages",
            "add `token_file`",
        );
        mistakes.push(Mistake {
            is_warning: true,
            ..mistake
        });
    }
    mistakes
}
