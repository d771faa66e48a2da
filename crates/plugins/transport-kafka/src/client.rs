//! What producer and consumer share: the settings of librdkafka, its errors and its log.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_config::Cursor;
use bridge_transport_kit::LinkFault;
use bridge_transport_kit::keys::{KeyPair, TlsVersion, Trust};
use parking_lot::Mutex;
use rdkafka::client::{Client, OAuthToken};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::ConsumerContext;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::{ClientConfig, ClientContext};
use tokio::sync::Notify;
use tracing::debug;

use crate::credentials::KafkaLogin;
use crate::{KafkaSettings, SaslMechanism};

/// The properties that the guarantees depend on, or that have a field of their own.
const RESERVED: [&str; 22] = [
    "acks",
    "auto.commit.enable",
    "auto.commit.interval.ms",
    "auto.offset.reset",
    "bootstrap.servers",
    "delivery.report.only.error",
    "delivery.timeout.ms",
    "enable.auto.commit",
    "enable.auto.offset.store",
    "enable.gapless.guarantee",
    "enable.idempotence",
    "group.id",
    "message.send.max.retries",
    "message.timeout.ms",
    "metadata.broker.list",
    "queue.buffering.max.kbytes",
    "queue.buffering.max.messages",
    "request.required.acks",
    "retries",
    "sasl.password",
    "security.protocol",
    "transactional.id",
];

/// The largest response of a broker: 16 MiB.
const MAX_RESPONSE_BYTES: &str = "16777216";

/// The property that names libraries to load.
const PLUGINS: &str = "plugin.library.paths";

pub(crate) fn check(section: &Cursor<'_>, settings: &KafkaSettings) {
    let revocations = settings
        .tls
        .as_ref()
        .and_then(|tls| tls.revocations.as_ref());
    if let Some(path) = revocations.filter(|path| path.is_file() && !has_pem_revocations(path)) {
        let remedy = format!(
            "`openssl crl -inform der -in {} -out new.pem` converts it",
            path.display()
        );
        let field = section.at("tls").at("crl_file");
        field.error(
            "Kafka's library reads a revocation list only as PEM",
            &remedy,
        );
    }
    if settings.urls().any(|url| url.path.expose() != "/") {
        section.key("url").error(
            "the URL of a Kafka broker has no path",
            "name the topic in the route",
        );
    }
    let login = &settings.options.login;
    login.check_secret(section);
    if section.has("oauth2") || settings.options.token.token().is_some() {
        for name in ["username", "sasl_mechanism"] {
            section.no_effect(
                name,
                "a token is sent with OAUTHBEARER, and names its user itself",
            );
        }
    } else if login.username().is_some() != login.secret().is_some() {
        section
            .key("username")
            .error("a login needs a user name and a password", "write both");
    }
    if settings.tls.as_ref().is_some_and(|tls| {
        tls.server_name.is_some()
            || !tls.alpn.is_empty()
            || tls.minimum != TlsVersion::V1_2
            || matches!(tls.trust, Trust::Pinned(_))
    }) {
        section.key("tls").error(
            "librdkafka does not support `server_name`, `alpn`, `minimum_version` and \
             `pinned_certificate_file`",
            "remove them",
        );
    }
    for (name, value) in &*settings.options.properties {
        // librdkafka also accepts the properties of a topic with this prefix.
        if RESERVED.contains(&name.trim_start_matches("topic.")) {
            section.key("properties").error(
                format!("the bridge needs its own value of `{name}`"),
                "remove it",
            );
        } else if name == PLUGINS {
            // Trying this property would load the library, also for a text that is sent to `plan`.
        } else if ClientConfig::new()
            .set(name, value.expose())
            .create_native_config()
            .is_err()
        {
            let problem =
                format!("librdkafka does not know `{name}`, or does not accept its value");
            section.key("properties").error(
                problem,
                "see CONFIGURATION.md of librdkafka; some names differ from the Java client",
            );
        }
    }
}

/// The settings for librdkafka, with those of a `role`. The user's `properties` come last.
pub(crate) fn config(context: &ClientErrors, role: &[(&str, &str)]) -> ClientConfig {
    let (settings, credentials) = (&context.settings, &context.login.credentials);
    // Started by librdkafka, OpenSSL would free its memory when the process exits. A thread of
    // librdkafka that still runs then would crash the process.
    openssl_sys::init();
    let servers: Vec<_> = settings.urls().map(|url| url.address.to_string()).collect();
    let mut config = ClientConfig::new();
    // Otherwise the property `debug` would show nothing.
    let is_debug = (settings.options.properties.iter()).any(|(name, _)| name == "debug");
    config.set_log_level(if is_debug {
        RDKafkaLogLevel::Debug
    } else {
        RDKafkaLogLevel::Warning
    });
    config
        .set("bootstrap.servers", servers.join(","))
        .set("client.id", settings.bridge.as_str());
    // The size of a response is not known in advance. librdkafka accepts at most five minutes.
    let longest = settings.answer_timeout_for(u64::MAX);
    let socket_timeout = longest.as_millis().clamp(2_000, 300_000);
    config
        .set("socket.keepalive.enable", "true")
        .set("socket.timeout.ms", socket_timeout.to_string())
        .set("reconnect.backoff.max.ms", "1000");
    let mut protocol = if settings.tls.is_some() {
        "ssl"
    } else {
        "plaintext"
    }
    .to_owned();
    if context.has_token() {
        protocol.insert_str(0, "sasl_");
        config.set("sasl.mechanism", "OAUTHBEARER");
    } else if let Some((user, password)) =
        settings.options.login.username().zip(credentials.secret())
    {
        protocol.insert_str(0, "sasl_");
        config.set(
            "sasl.mechanism",
            match settings.options.sasl_mechanism {
                SaslMechanism::Plain => "PLAIN",
                SaslMechanism::ScramSha256 => "SCRAM-SHA-256",
                SaslMechanism::ScramSha512 => "SCRAM-SHA-512",
            },
        );
        config
            .set("sasl.username", user)
            .set("sasl.password", password.expose());
    }
    config.set("security.protocol", protocol);
    if let Some(tls) = &settings.tls {
        match &tls.trust {
            // The OpenSSL in a static program does not know where this system has its certificates.
            Trust::System if cfg!(target_env = "musl") && !has_certificate_variable() => {
                config.set("ssl.ca.location", "probe")
            }
            Trust::System => &mut config,
            Trust::File(path) | Trust::Pinned(path) => {
                config.set("ssl.ca.location", path.to_string_lossy())
            }
            Trust::InsecureSkipVerify => config
                .set("enable.ssl.certificate.verification", "false")
                .set("ssl.endpoint.identification.algorithm", "none"),
        };
        // OpenSSL reads a list in the file of the authorities, but uses it only with this setting.
        let authorities = match &tls.trust {
            Trust::File(path) => Some(path).filter(|path| has_pem_revocations(path)),
            _ => None,
        };
        if let Some(path) = tls.revocations.as_ref().or(authorities) {
            config.set("ssl.crl.location", path.to_string_lossy());
        }
        if let Some((certificates, key)) = credentials.certificate().map(KeyPair::pem) {
            config.set("ssl.certificate.pem", certificates.expose());
            config.set("ssl.key.pem", key.expose());
        }
    }
    let properties = settings
        .options
        .properties
        .iter()
        .map(|(name, value)| (name.as_str(), value.expose()));
    for (name, value) in role.iter().copied().chain(properties) {
        config.set(name, value);
    }
    // The default is 100 MB (I34). librdkafka chooses the limit if the user has raised a size.
    let is_size = |name: &str| name.contains("max") && name.ends_with("bytes");
    if !(settings.options.properties.iter()).any(|(name, _)| is_size(name)) {
        config.set("receive.message.max.bytes", MAX_RESPONSE_BYTES);
    }
    config
}

fn has_pem_revocations(path: &Path) -> bool {
    std::fs::read_to_string(path).is_ok_and(|text| text.contains("-----BEGIN X509 CRL-----"))
}

fn has_certificate_variable() -> bool {
    let mut names = ["SSL_CERT_FILE", "SSL_CERT_DIR"].into_iter();
    names.any(|name| std::env::var_os(name).is_some())
}

/// Collects the errors that librdkafka reports from its threads, and gives it tokens.
#[derive(Clone)]
pub(crate) struct ClientErrors {
    pub(crate) settings: Arc<KafkaSettings>,
    login: KafkaLogin,
    refused: Arc<Notify>,
    latest: Arc<Mutex<Option<String>>>,
    unchecked: Arc<AtomicBool>,
}

impl ClientErrors {
    pub(crate) fn new(settings: Arc<KafkaSettings>, login: KafkaLogin) -> Self {
        Self {
            settings,
            login,
            refused: Arc::default(),
            latest: Arc::default(),
            unchecked: Arc::default(),
        }
    }

    /// The context for a client whose errors say nothing about the others.
    pub(crate) fn apart(&self) -> Self {
        Self::new(self.settings.clone(), self.login.clone())
    }

    /// Whether the login is by OAUTHBEARER. Then a consumer has no token until it is polled.
    pub(crate) fn has_token(&self) -> bool {
        self.settings.options.login.username().is_none()
            && self.login.credentials.secret().is_some()
    }

    /// Completes when a broker has refused the login, or the TLS handshake has failed.
    pub(crate) async fn login_refused(&self) -> LinkFault {
        self.refused.notified().await;
        self.explain(&KafkaError::Global(RDKafkaErrorCode::Authentication))
    }

    /// Whether there was an error since the last call. librdkafka recovers from most errors by
    /// itself, so an error is only a reason to ask whether the cluster answers.
    pub(crate) fn take_unchecked(&self) -> bool {
        self.unchecked.swap(false, Ordering::Relaxed)
    }

    /// The fault for a failed request. The error of the connection says more than that of the request.
    pub(crate) fn explain(&self, error: &KafkaError) -> LinkFault {
        let latest = self.latest.lock();
        LinkFault::Unavailable(latest.clone().unwrap_or_else(|| error.to_string()))
    }

    /// How long a request for metadata may take. It ends before `connect_timeout`, so that the outage
    /// shows the error of librdkafka.
    pub(crate) fn timeout(&self) -> Duration {
        self.settings.connect_timeout / 2
    }

    fn note(&self, reason: &str) {
        // The rest differs each time, and each new reason is logged.
        let reason = reason.split(" (after ").next().unwrap_or(reason);
        *self.latest.lock() = Some(reason.to_owned());
    }
}

impl ClientContext for ClientErrors {
    const ENABLE_REFRESH_OAUTH_TOKEN: bool = true;

    fn generate_oauth_token(&self, _: Option<&str>) -> Result<OAuthToken, Box<dyn Error>> {
        self.login.token()
    }

    fn log(&self, _: RDKafkaLogLevel, facility: &str, detail: &str) {
        debug!(event = "librdkafka", session = %self.settings.name, facility, detail);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        debug!(event = "librdkafka", session = %self.settings.name, %error, reason);
        self.unchecked.store(true, Ordering::Relaxed);
        if error.rdkafka_error_code() != Some(RDKafkaErrorCode::AllBrokersDown) {
            self.note(reason);
        }
        if let Some(RDKafkaErrorCode::Authentication | RDKafkaErrorCode::SSL) =
            error.rdkafka_error_code()
        {
            self.refused.notify_one();
        }
    }
}

impl ConsumerContext for ClientErrors {}

/// Asks the cluster for a topic, and returns its error if it has one. This blocks.
pub(crate) fn topic_error(
    client: &Client<impl ClientContext>,
    topic: &str,
    timeout: Duration,
) -> KafkaResult<Option<RDKafkaErrorCode>> {
    let metadata = client.fetch_metadata(Some(topic), timeout)?;
    Ok(metadata
        .topics()
        .first()
        .and_then(|topic| topic.error().map(Into::into)))
}

/// Runs a call of librdkafka that blocks.
pub(crate) async fn blocking<T: Send + 'static>(
    call: impl FnOnce() -> T + Send + 'static,
) -> Result<T, LinkFault> {
    let (done, result) = tokio::sync::oneshot::channel();
    // The end of the process would wait for a blocking task of tokio, but not for this thread.
    std::thread::Builder::new()
        .name("kafka".to_owned())
        .spawn(move || drop(done.send(call())))?;
    result
        .await
        .map_err(|_| LinkFault::unavailable("the Kafka client has a defect; please report it"))
}

/// Drops a client on another thread, because this waits for the cluster.
pub(crate) fn drop_elsewhere(client: impl Send + 'static) {
    // Without a thread, the client is dropped here.
    let _ = std::thread::Builder::new().spawn(move || drop(client));
}
