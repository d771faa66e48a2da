//! Turns the options of a connection into two sessions: one at the remote broker, and one at the
//! local broker.

use std::fmt;
use std::path::Path;

use bridge_core::Topic;

use crate::conf::ConnectionBlock;
use crate::directive::{ConfFiles, Directives};
use crate::listener::{LocalListener, is_loopback, url_host};
use crate::notes::ImportNotes;
use crate::routes::ImportedRoute;
use crate::yaml::{self, YamlWriter, quote};

/// The session with the events of the bridge. The names of all other sessions have a dash.
pub(crate) const EVENTS: &str = "events";

/// The default of `max_packet_size` with the smallest memory budget.
const MAX_PACKET_SIZE: u64 = 4 << 20;

/// The default of `max_inflight_messages` in Mosquitto.
const STOCK_WINDOW: u64 = 20;

/// Folders with the authorities that the operating system trusts.
const SYSTEM_AUTHORITIES: [&str; 3] =
    ["/etc/ssl/certs", "/etc/pki/tls/certs", "/usr/lib/ssl/certs"];

/// The options that have no field, each with what happens instead.
const WITHOUT_FIELD: [(&str, &str); 9] = [
    (
        "bridge_bind_address",
        "the operating system chooses the local address; add a route to the broker with `ip route` if that matters",
    ),
    (
        "bridge_ciphers",
        "the bridge offers only modern ciphers; restrict them at the broker",
    ),
    (
        "bridge_ciphers_tls1.3",
        "the bridge offers only modern ciphers; restrict them at the broker",
    ),
    (
        "bridge_max_topic_alias",
        "the bridge uses no topic aliases; there is nothing to do",
    ),
    (
        "bridge_reload_type",
        "a reload reconnects a session at once if its fields have changed; `mqtt-bridge plan` shows that before",
    ),
    (
        "bridge_tcp_keepalive",
        "the bridge finds a dead connection with MQTT pings; lower `keep_alive` to find it sooner",
    ),
    (
        "bridge_tcp_user_timeout",
        "use `write_timeout` and `answer_timeout` of the session",
    ),
    (
        "idle_timeout",
        "the bridge stays connected; raise `keep_alive` to save traffic",
    ),
    (
        "threshold",
        "the bridge sends each message at once; there is nothing to do",
    ),
];

/// Where passwords go. They are never in the configuration itself.
#[derive(Debug, Clone, Copy)]
pub enum SecretPlace<'a> {
    /// Into files beside the configuration, whose names begin with this text.
    Files(&'a str),
    /// Into environment variables, which the user sets.
    Variables,
}

/// A secret that the configuration refers to.
pub struct ImportedSecret {
    /// The name of its file or of its variable.
    pub name: String,
    /// The secret.
    pub value: String,
}

/// Writes the sessions of one connection.
pub(crate) struct SessionTranslator<'a> {
    pub(crate) block: &'a ConnectionBlock,
    pub(crate) broker: &'a Directives,
    pub(crate) files: &'a dyn ConfFiles,
    /// The client id at the remote broker.
    pub(crate) client_id: &'a str,
    pub(crate) routes: &'a [ImportedRoute<'a>],
    /// Whether a message that the remote broker sends back could go round through another connection.
    pub(crate) echo_may_loop: bool,
    pub(crate) place: SecretPlace<'a>,
    pub(crate) secrets: &'a mut Vec<ImportedSecret>,
    pub(crate) notes: &'a mut ImportNotes,
}

impl fmt::Debug for ImportedSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ImportedSecret({})", self.name)
    }
}

impl SessionTranslator<'_> {
    pub(crate) fn local(&mut self, yaml: &mut YamlWriter, name: &str, listener: &LocalListener) {
        let options = &self.block.options;
        yaml.comment(&listener.line.as_ref().map_or_else(
            || "The file has no listener, so this is Mosquitto's default. Correct it if the broker listens elsewhere.".to_owned(),
            |line| format!("The listener of {line}."),
        ));
        yaml.text("url", Some(&listener.url));
        let default_id = format!("local.{}", self.client_id);
        yaml.text(
            "client_id",
            options.text("local_clientid").or(Some(&default_id)),
        );
        // Mosquitto 2 does not check the login of its own bridge, so it may be one that does not exist.
        let has_login = options
            .get("local_username")
            .and(options.get("local_password"))
            .is_some();
        if has_login || !listener.needs_login {
            self.login(yaml, name, "local", listener.is_exposed);
        } else {
            let text = format!(
                "the local broker needs a login, because `allow_anonymous` is not `true`, and the bridge is now a \
                 client of it; create a user (`mosquitto_passwd`), and add `username` and `password_file` to the \
                 session `{name}`"
            );
            self.notes.needs_action(
                listener.line.as_ref().unwrap_or(&self.block.head.line),
                text,
            );
            yaml.comment("username: bridge");
            yaml.comment(&format!("password_file: {name}.password"));
        }
        if listener.limits_qos {
            yaml.field("on_qos_unavailable", "downgrade");
        }
        if self.broker.flag("retain_available", self.notes) == Some(false) {
            yaml.field("on_retain_unavailable", "strip");
        }
        self.max_packet_size(yaml);
        yaml.field("reconnect", "{ min: 100ms, max: 500ms }");
        if let Some(topic) = self
            .notification_topic()
            .filter(|it| Topic::parse(it).is_ok())
        {
            yaml.comment("`notifications`: the state is 0 also if the bridge dies.");
            yaml.field(
                "will",
                format_args!(r#"{{ topic: {}, payload: "0" }}"#, quote(&topic)),
            );
        }
    }

    /// Returns whether the broker can leave out the messages of this session.
    pub(crate) fn remote(&mut self, yaml: &mut YamlWriter, name: &str) -> bool {
        let options = &self.block.options;
        let has = |name| options.get(name).is_some();
        let is_encrypted = ["bridge_cafile", "bridge_capath", "bridge_psk"]
            .into_iter()
            .any(has)
            || options
                .enabled("bridge_tls_use_os_certs", self.notes)
                .is_some();
        let hosts = self.url(yaml, name, is_encrypted);
        let preset = hosts.first().and_then(|host| preset(host));
        if let Some(preset) = preset {
            yaml.comment(
                "Chosen by the host name: the bridge stays within the limits of this service.",
            );
            yaml.field("preset", preset);
            let text = format!(
                "with `preset: {preset}`, the bridge sets no bridge bit, and keeps to the rate, the message size and \
                 the QoS that the service documents, which Mosquitto did not; `mqtt-bridge check -v` shows them; if your \
                 account allows more, set `limits`"
            );
            self.notes.differs(&self.block.head.line, text);
            let is_clean = options.enabled("cleansession", self.notes).is_some();
            if preset == "azure-event-grid" && !is_clean {
                yaml.comment("As with Mosquitto, Event Grid keeps only 100 messages while the bridge is away.");
                yaml.field("session_mode", "persistent");
            }
        } else if self
            .block
            .topics
            .iter()
            .any(|topic| is_of_thingsboard(&topic.value))
        {
            yaml.comment("If this broker is ThingsBoard, this keeps the bridge within its limits:");
            yaml.comment("preset: thingsboard");
        }
        yaml.text("client_id", Some(self.client_id));
        let is_exposed = !is_encrypted && !hosts.iter().all(|host| is_loopback(host));
        self.login(yaml, name, "remote", is_exposed);
        let has_no_local = self.protocol(yaml, preset.is_some());
        self.timing(yaml);
        if is_encrypted {
            yaml.section("tls", |yaml| self.tls(yaml, name));
        } else if let Some(option) = options.get("bridge_certfile") {
            let text = "without `bridge_cafile` or `bridge_capath`, Mosquitto does not encrypt, and ignores this \
                        certificate; so does the import; to encrypt, write `mqtts://` and add `tls`";
            self.notes.differs(&option.line, text);
        }
        if preset.is_none()
            && let Some(window) = self.window()
        {
            yaml.field("max_in_flight", window);
        }
        if let Some(bytes) = options.limit("bridge_max_packet_size", self.notes) {
            yaml.section("limits", |yaml| {
                yaml.comment("Mosquitto drops a larger message. Here it becomes a dead letter.");
                yaml.field(
                    "max_message_size",
                    format_args!("{} B", bytes.clamp(128, 255 << 20)),
                );
            });
        }
        self.max_packet_size(yaml);
        self.status(yaml, preset.is_some());
        self.note_the_rest();
        has_no_local
    }

    /// Writes `url`, and returns the hosts.
    fn url(&mut self, yaml: &mut YamlWriter, name: &str, is_encrypted: bool) -> Vec<String> {
        let options = &self.block.options;
        let scheme = if is_encrypted { "mqtts" } else { "mqtt" };
        let (mut hosts, mut urls) = (Vec::new(), Vec::new());
        if let Some(address) = options.get("address") {
            for word in address.words() {
                // The last colon begins the port, also in an IPv6 address. The default is 1883 with TLS too.
                let parts = word.rsplit_once(':').filter(|_| !word.ends_with(']'));
                let (host, port) = parts.unwrap_or((word, "1883"));
                let Some((host, port)) =
                    url_host(host).zip(port.parse::<std::num::NonZeroU16>().ok())
                else {
                    // The word is not shown: it may be a URL with a password.
                    let text = format!(
                        "an address is not `host` or `host:port`, and was left out; add it to `url` of the session `{name}`"
                    );
                    self.notes.needs_action(&address.line, text);
                    continue;
                };
                let url = format!("{scheme}://{host}:{port}");
                if !urls.contains(&url) {
                    urls.push(url);
                    hosts.push(host);
                }
            }
        } else {
            let text =
                format!("this connection has no `address`; fill in `url` of the session `{name}`");
            self.notes.needs_action(&self.block.head.line, text);
        }
        match urls.as_slice() {
            [] => yaml.text("url", Some(&format!("{scheme}://"))),
            [url] => yaml.text("url", Some(url)),
            urls => {
                yaml.field("url", yaml::list(urls));
                if options.flag("round_robin", self.notes) != Some(true) {
                    yaml.field("fail_back", "5s");
                }
            }
        }
        hosts
    }

    /// Writes the login of `side`, which is `local` or `remote`.
    fn login(&mut self, yaml: &mut YamlWriter, session: &str, side: &str, is_exposed: bool) {
        let options = &self.block.options;
        let password = options.get(&format!("{side}_password"));
        let Some(username) = options.get(&format!("{side}_username")) else {
            if let Some(password) = password {
                let text = format!(
                    "a password without `{side}_username` is not sent, and was left out; if the broker needs it, add `username` and `password_file`"
                );
                self.notes.differs(&password.line, text);
            }
            return;
        };
        // A user name without a password is a token, as with ThingsBoard.
        let (field, secret) =
            password.map_or(("username", username), |password| ("password", password));
        let value = secret.value.clone();
        if password.is_some() || matches!(self.place, SecretPlace::Files(_)) {
            yaml.text("username", Some(&username.value));
        }
        match self.place {
            SecretPlace::Files(_) if password.is_none() => {}
            SecretPlace::Files(stem) => {
                let name = format!("{stem}.{session}.password");
                yaml.text("password_file", Some(&name));
                self.secrets.push(ImportedSecret { name, value });
            }
            SecretPlace::Variables => {
                let name = format!("{session}_{field}")
                    .replace('-', "_")
                    .to_ascii_uppercase();
                yaml.field(field, format_args!("\"${{{name}}}\""));
                let text = format!(
                    "this secret is not printed; put it into the environment variable {name}"
                );
                self.notes.needs_action(&secret.line, text);
                self.secrets.push(ImportedSecret { name, value });
            }
        }
        if is_exposed {
            yaml.comment(
                "The login crosses the network unencrypted. Use `mqtts://` if the broker has TLS.",
            );
            yaml.field("allow_plaintext_credentials", true);
        }
    }

    /// Returns whether the session has No Local or the bridge bit.
    fn protocol(&mut self, yaml: &mut YamlWriter, is_cloud: bool) -> bool {
        let options = &self.block.options;
        let version = options.get("bridge_protocol_version");
        let is_clean = options.flag("cleansession", self.notes) == Some(true);
        if is_clean {
            yaml.field("session_mode", "ephemeral");
        }
        match version.map(|version| (version, version.word())) {
            Some((_, "mqttv50")) => {
                yaml.field("protocol", 5);
                yaml.field("on_qos_unavailable", "downgrade");
                yaml.field("on_retain_unavailable", "strip");
                if let Some(window) = options.limit("bridge_receive_maximum", self.notes) {
                    yaml.field("receive_maximum", window.min(65_535));
                }
                let expiry = options.limit("bridge_session_expiry_interval", self.notes);
                if let Some(seconds) = expiry.filter(|_| !is_clean) {
                    yaml.field("session_expiry", format_args!("{}s", seconds.min(49_000 * 86_400)));
                }
                return true;
            }
            None | Some((_, "mqttv311")) => {}
            Some((version, "mqttv31")) => self.notes.differs(
                &version.line,
                "the bridge does not speak MQTT 3.1, and uses 3.1.1; `mqtt-bridge check --connect` shows whether the broker accepts that",
            ),
            Some((version, _)) => version.note_invalid("`mqttv31`, `mqttv311` or `mqttv50`", self.notes),
        }
        yaml.comment(
            "With 5, a broker says when it refuses a message. If the broker has it, use it in place of the bridge bit.",
        );
        yaml.field("protocol", "3.1.1");
        // No cloud documents the bit.
        let is_private = options.flag("try_private", self.notes) != Some(false) && !is_cloud;
        yaml.field("bridge_bit", is_private);
        if is_private && self.echo_may_loop {
            let text = "the bridge does not connect if the remote broker refuses the bridge bit (`try_private`): without \
                        it, messages could go round through another two-way connection; `mqtt-bridge check --connect` \
                        shows whether the broker accepts it";
            self.notes.differs(&self.block.head.line, text);
        } else if is_private {
            yaml.field("bridge_bit_fallback", true);
        }
        is_private
    }

    /// The `max_in_flight` of the remote session, if it is not the default.
    fn window(&mut self) -> Option<u64> {
        const NAME: &str = "max_inflight_messages";
        let window = match self.broker.number(NAME, self.notes)? {
            // In Mosquitto, 0 means no limit.
            0 => 1_000,
            window => window.min(65_535),
        };
        // This option belongs to the local broker. On MQTT 3.1.1, the remote broker cannot say that it
        // allows fewer messages.
        let is_v5 = self.block.options.word("bridge_protocol_version") == Some("mqttv50");
        if window > STOCK_WINDOW && !is_v5 && self.routes.iter().any(ImportedRoute::sends_qos2) {
            let text = format!(
                "`{NAME}` is not translated: by default, a remote Mosquitto loses messages of QoS 2 if more \
                 than {STOCK_WINDOW} are unanswered; if the remote broker allows more, set `max_in_flight`"
            );
            self.notes.differs(&self.broker.get(NAME)?.line, text);
            return None;
        }
        Some(window)
    }

    fn timing(&mut self, yaml: &mut YamlWriter) {
        let options = &self.block.options;
        let keep_alive = options
            .number("keepalive_interval", self.notes)
            .unwrap_or(60);
        yaml.field(
            "keep_alive",
            format_args!("{}s", keep_alive.clamp(5, 65_535)),
        );
        let first = options.number("restart_timeout", self.notes);
        let last = options
            .get("restart_timeout")
            .and_then(|option| option.words().nth(1)?.parse().ok());
        // A source drops messages while it waits, so the first delay is not translated.
        let max = last.max(first).unwrap_or(30).clamp(1, 3_600);
        yaml.field("reconnect", format_args!("{{ max: {max}s }}"));
        if let Some(option) = options.get("restart_timeout").filter(|_| first > Some(1)) {
            let text = "the bridge reconnects sooner than `restart_timeout` says, and each second to a broker that it \
                        reads from; if attempts cost money, set `reconnect.min`";
            self.notes.differs(&option.line, text);
        }
    }

    /// Raises the limit of received packets to that of the local broker.
    fn max_packet_size(&mut self, yaml: &mut YamlWriter) {
        let packet = self.broker.limit("max_packet_size", self.notes);
        let payload = self.broker.limit("message_size_limit", self.notes);
        let with_header = payload.map(|bytes| bytes.saturating_add(64 << 10));
        let limit = packet.into_iter().chain(with_header).min();
        if let Some(bytes) = limit.filter(|bytes| *bytes > MAX_PACKET_SIZE) {
            yaml.field(
                "max_packet_size",
                format_args!("{} B", bytes.min(255 << 20)),
            );
        }
    }

    fn tls(&mut self, yaml: &mut YamlWriter, session: &str) {
        let (options, files) = (&self.block.options, self.files);
        let path = |name| {
            Some(
                files
                    .locate(Path::new(options.text(name)?))
                    .display()
                    .to_string(),
            )
        };
        let mut ca_file = path("bridge_cafile");
        let is_of_system = |folder: &str| {
            SYSTEM_AUTHORITIES
                .map(Path::new)
                .contains(&Path::new(folder))
        };
        if let Some((option, folder)) = options.get("bridge_capath").zip(path("bridge_capath")) {
            if ca_file.is_some() {
                let text = "only the authorities of `bridge_cafile` are trusted; if the broker needs one of this folder, append it to that file";
                self.notes.differs(&option.line, text);
            } else if !is_of_system(&folder) {
                // Until this file exists, the bridge does not start. It does not trust other authorities.
                let file = format!("{session}-ca.pem");
                let text = format!(
                    "the bridge reads authorities from one file; create it beside the configuration: cat {folder}/*.0 > {file}"
                );
                self.notes.needs_action(&option.line, text);
                ca_file = Some(file);
            }
        }
        if let Some(option) = options.enabled("bridge_tls_use_os_certs", self.notes)
            && ca_file.is_some()
        {
            let text = "only the authorities of `tls.ca_file` are trusted; if the broker needs one of the operating system, remove that field";
            self.notes.differs(&option.line, text);
        }
        let text = "the bridge refuses some certificates and old ciphers that Mosquitto accepts; run \
                    `mqtt-bridge check --connect` before you switch";
        self.notes.limit(&self.block.head.line, text);
        yaml.text("ca_file", ca_file.as_deref());
        yaml.text("certificate_file", path("bridge_certfile").as_deref());
        yaml.text("key_file", path("bridge_keyfile").as_deref());
        if let Some(protocol) = options.text("bridge_alpn") {
            yaml.field("alpn", yaml::list([protocol]));
        }
        match options
            .get("bridge_tls_version")
            .map(|option| (option, option.word()))
        {
            None | Some((_, "tlsv1.2")) => {}
            Some((_, "tlsv1.3")) => yaml.field("minimum_version", "1.3"),
            Some((option, _)) => self.notes.differs(
                &option.line,
                "the bridge uses TLS 1.2 or 1.3; update a broker that has neither",
            ),
        }
        if let Some(option) = options.get("bridge_psk") {
            let text = format!(
                "the bridge has no TLS with a pre-shared key (`bridge_psk`, `bridge_identity`); give the broker a \
                 listener with a certificate, and set `tls.ca_file` and a login in the session `{session}`"
            );
            self.notes.needs_action(&option.line, text);
        }
        if let Some(option) = options.enabled("bridge_insecure", self.notes) {
            let text = format!(
                "`bridge_insecure` is not translated: the bridge verifies the host name; if the certificate has \
                 another name, set `tls.server_name` of the session `{session}` to it, or use \
                 `tls.pinned_certificate_file` in place of `tls.ca_file`"
            );
            self.notes.needs_action(&option.line, text);
        }
        if let Some(option) = options.enabled("bridge_require_ocsp", self.notes) {
            let text = "`bridge_require_ocsp` is not translated: the bridge does not use OCSP; to refuse revoked \
                        certificates, set `tls.crl_file` to the revocation list of the authority";
            self.notes.differs(&option.line, text);
        }
    }

    /// The topic on which Mosquitto publishes the state of the connection, unless that is off.
    fn notification_topic(&mut self) -> Option<String> {
        let options = &self.block.options;
        let default = || format!("$SYS/broker/connection/{}/state", self.client_id);
        let topic = options
            .text("notification_topic")
            .map_or_else(default, str::to_owned);
        (options.flag("notifications", self.notes) != Some(false)).then_some(topic)
    }

    /// Writes the route that publishes the state of the session `remote` at the local broker. Returns
    /// whether there is one.
    pub(crate) fn state_route(
        &mut self,
        yaml: &mut YamlWriter,
        name: &str,
        (local, remote): (&str, &str),
    ) -> bool {
        let Some(topic) = self
            .notification_topic()
            .filter(|it| Topic::parse(it).is_ok())
        else {
            return false;
        };
        if self.broker.get("acl_file").is_some() {
            let text = format!(
                "the bridge publishes the state of the connection to `{topic}` as a client of the local broker; allow \
                 that in `acl_file`"
            );
            self.notes.differs(&self.block.head.line, text);
        }
        yaml.empty_line();
        yaml.comment("`notifications`: a retained 1 or 0 at the local broker says whether the remote one is connected.");
        yaml.section(name, |yaml| {
            let topics = yaml::list([format!("sessions/{remote}")]);
            yaml.field(
                "from",
                format_args!("{{ session: {EVENTS}, topics: {topics} }}"),
            );
            let topic = quote(&topic.replace('{', "{{").replace('}', "}}"));
            yaml.field(
                "bindings",
                format_args!("{{ local: {{ session: {local}, topic: {topic} }} }}"),
            );
        });
        true
    }

    fn status(&mut self, yaml: &mut YamlWriter, is_cloud: bool) {
        let (Some(topic), options) = (&self.notification_topic(), &self.block.options) else {
            return;
        };
        let local_only = options.enabled("notifications_local_only", self.notes);
        let cause = options
            .get("notification_topic")
            .or(options.get("notifications"));
        let line = &cause.unwrap_or(&self.block.head).line;
        if local_only.is_some() {
            return;
        }
        // The cloud services close the connection of a client that publishes below `$SYS`.
        if Topic::parse(topic).is_err() || (is_cloud && topic.starts_with("$SYS")) {
            let text = format!(
                "the remote broker would not accept the state at `{topic}`; to publish it, set `status.topic`"
            );
            return self.notes.differs(line, text);
        }
        if options.word("bridge_protocol_version") == Some("mqttv50") {
            let text = "with MQTT 5, the remote broker publishes the state `0` only 5 s after a lost connection";
            self.notes.limit(line, text);
        }
        yaml.comment("`notifications`");
        yaml.field(
            "status",
            format_args!(
                r#"{{ topic: {}, online: "1", offline: "0" }}"#,
                quote(topic)
            ),
        );
    }

    fn note_the_rest(&mut self) {
        let options = &self.block.options;
        for (name, instead) in WITHOUT_FIELD {
            if let Some(option) = options.get(name) {
                self.notes.differs(
                    &option.line,
                    format!("`{name}` is not translated: {instead}"),
                );
            }
        }
        if let Some(option) = options
            .get("start_type")
            .filter(|option| option.word() != "automatic")
        {
            let text = "`start_type` is not translated: the bridge connects at its start, and again after each lost \
                        connection; to connect only at times, start and stop the bridge";
            self.notes.differs(&option.line, text);
        }
        if let Some(option) = options.enabled("bridge_attempt_unsubscribe", self.notes) {
            let text = "`bridge_attempt_unsubscribe` is not translated: the bridge unsubscribes only from its own \
                        earlier filters; delete the session at the remote broker if it has others";
            self.notes.differs(&option.line, text);
        }
    }
}

/// The preset of a cloud service, by the host of its broker.
fn preset(host: &str) -> Option<&'static str> {
    let is_in = |domains: &[&str]| {
        let dotted = format!(".{}", host.trim_end_matches('.'));
        domains.iter().any(|domain| dotted.ends_with(domain))
    };
    if host.contains(".iot.") && is_in(&[".amazonaws.com", ".amazonaws.com.cn"]) {
        Some("aws-iot")
    } else if is_in(&[
        ".azure-devices.net",
        ".azure-devices.cn",
        ".azure-devices.us",
    ]) {
        Some("azure-iot-hub")
    } else if is_in(&[".eventgrid.azure.net"]) {
        Some("azure-event-grid")
    } else {
        is_in(&[".thingsboard.cloud", ".thingsboard.io"]).then_some("thingsboard")
    }
}

fn is_of_thingsboard(topic_line: &str) -> bool {
    topic_line.contains("v1/devices/me") || topic_line.contains("v1/gateway")
}
