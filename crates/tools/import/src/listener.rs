//! How the bridge reaches the local broker. Mosquitto's bridge is a part of that broker, but ours is
//! a client, so it needs a listener and perhaps a login.

use std::net::Ipv6Addr;

use crate::conf::MosquittoConf;
use crate::directive::{Directive, Directives};
use crate::notes::{ConfLine, ImportNotes};

/// The listener that the bridge connects to.
pub(crate) struct LocalListener {
    pub(crate) url: String,
    /// `None` if the file has no listener.
    pub(crate) line: Option<ConfLine>,
    pub(crate) needs_login: bool,
    /// Whether a login would cross a network unencrypted.
    pub(crate) is_exposed: bool,
    /// Whether its `max_qos` is below 2.
    pub(crate) limits_qos: bool,
}

/// One listener of the file.
struct ListenerCandidate<'a> {
    head: &'a Directive,
    options: &'a Directives,
    /// The options for logins and access rules.
    security: &'a Directives,
    host: String,
    port: u16,
}

impl LocalListener {
    /// Chooses the listener that needs the fewest changes.
    pub(crate) fn choose(conf: &MosquittoConf, notes: &mut ImportNotes) -> Self {
        let per_listener = conf.broker.flag("per_listener_settings", notes) == Some(true);
        let all = [&conf.default_listener].into_iter().chain(&conf.listeners);
        let candidates = all.filter_map(|options| {
            let security = if per_listener { options } else { &conf.broker };
            ListenerCandidate::of(options, security)
        });
        let chosen = candidates.min_by_key(|listener| {
            let has = |name| listener.options.get(name).is_some();
            let login = (listener.needs_login(), has("use_username_as_clientid"));
            let is_hard_to_reach = listener.is_encrypted() || has("bind_interface");
            (
                has("mount_point"),
                is_hard_to_reach,
                login,
                listener.is_websocket(),
            )
        });
        let security = chosen
            .as_ref()
            .map_or(&conf.broker, |chosen| chosen.security);
        for (name, options) in [
            ("acl_file", security),
            ("plugin", security),
            ("clientid_prefixes", &conf.broker),
            ("accept_protocol_versions", &conf.broker),
            ("max_connections", &conf.broker),
            ("global_max_connections", &conf.broker),
            ("global_max_clients", &conf.broker),
        ] {
            if let Some(option) = options.get(name).filter(|it| it.word() != "-1") {
                let text = format!(
                    "`{name}` did not restrict Mosquitto's bridge, but it may restrict this one, which is a \
                     client; let its local session connect with MQTT 5, and read and write the bridged topics"
                );
                notes.differs(&option.line, text);
            }
        }
        if let Some(option) = conf.broker.get("persistent_client_expiration") {
            let text = "if the bridge is stopped for longer than `persistent_client_expiration`, the local broker \
                        deletes the messages that wait for it";
            notes.differs(&option.line, text);
        }
        match chosen {
            Some(chosen) => chosen.accept(notes),
            // Without a listener, Mosquitto 2 listens on this machine, and needs no login by default.
            None => Self {
                url: "mqtt://localhost:1883".to_owned(),
                line: None,
                needs_login: conf.broker.flag("allow_anonymous", notes) == Some(false),
                is_exposed: false,
                limits_qos: limits_qos(&conf.default_listener, notes),
            },
        }
    }
}

impl<'a> ListenerCandidate<'a> {
    fn of(options: &'a Directives, security: &'a Directives) -> Option<Self> {
        let (head, port, host) = match options.get("listener") {
            Some(head) => (head, head.word(), head.words().nth(1)),
            None => (
                options.get("port").or(options.get("bind_address"))?,
                options.word("port").unwrap_or("1883"),
                options.word("bind_address"),
            ),
        };
        let port = port.parse().ok()?;
        let host = match host {
            path if port == 0 => path?.to_owned(),
            None | Some("0.0.0.0") => "localhost".to_owned(),
            Some("::") => "[::1]".to_owned(),
            Some(host) => url_host(host)?,
        };
        let is_mqtt = matches!(options.word("protocol"), None | Some("mqtt" | "websockets"));
        is_mqtt.then_some(Self {
            head,
            options,
            security,
            host,
            port,
        })
    }

    fn needs_login(&self) -> bool {
        let own = self.options.word("listener_allow_anonymous");
        !matches!(
            own.or(self.security.word("allow_anonymous")),
            Some("true" | "1")
        )
    }

    fn is_encrypted(&self) -> bool {
        self.options
            .get("certfile")
            .or(self.options.get("psk_hint"))
            .is_some()
    }

    fn is_websocket(&self) -> bool {
        self.options.word("protocol") == Some("websockets")
    }

    fn accept(&self, notes: &mut ImportNotes) -> LocalListener {
        const REMEDY: &str = "add a listener with a free port to Mosquitto, such as `listener 1884 127.0.0.1`, and use it as `url` of the local session";
        if self.is_encrypted() {
            let text =
                format!("this listener needs TLS; add `tls` to the local session, or {REMEDY}");
            notes.needs_action(&self.head.line, text);
        }
        for (name, effect) in [
            (
                "mount_point",
                "hides the other topics from clients of this listener",
            ),
            (
                "bind_interface",
                "may keep this listener away from localhost",
            ),
        ] {
            if let Some(option) = self.options.get(name) {
                notes.needs_action(&option.line, format!("`{name}` {effect}; {REMEDY}"));
            }
        }
        if let Some(option) = self.options.enabled("use_username_as_clientid", notes) {
            let text =
                "with `use_username_as_clientid`, each local session needs a user of its own";
            notes.differs(&option.line, text);
        }
        let Self { host, port, .. } = self;
        let scheme = if self.is_websocket() { "ws" } else { "mqtt" };
        LocalListener {
            url: match port {
                0 => format!("mqtt+unix://{host}"),
                _ if self.is_encrypted() => format!("{scheme}s://{host}:{port}"),
                _ => format!("{scheme}://{host}:{port}"),
            },
            line: Some(self.head.line.clone()),
            needs_login: self.needs_login(),
            is_exposed: *port != 0 && !self.is_encrypted() && !is_loopback(host),
            limits_qos: limits_qos(self.options, notes),
        }
    }
}

fn limits_qos(listener: &Directives, notes: &mut ImportNotes) -> bool {
    let limits = listener.number("max_qos", notes).is_some_and(|qos| qos < 2);
    if let Some(option) = listener.get("max_qos").filter(|_| limits) {
        let text = "`max_qos` now also lowers the QoS of bridged messages; to keep it, give the bridge a listener of its own";
        notes.differs(&option.line, text);
    }
    limits
}

/// A host name or an IP address as it is written in a URL.
pub(crate) fn url_host(host: &str) -> Option<String> {
    let is_name = |text: &str| {
        !text.is_empty()
            && text
                .chars()
                .all(|c| c.is_alphanumeric() || "-._".contains(c))
    };
    if is_name(host) {
        return Some(host.to_ascii_lowercase());
    }
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let (address, zone) = match bare.split_once('%') {
        Some((address, zone)) => (address, is_name(zone).then(|| format!("%25{zone}"))?),
        None => (bare, String::new()),
    };
    Some(format!("[{}{zone}]", address.parse::<Ipv6Addr>().ok()?))
}

/// Whether the result of [`url_host`] is this machine.
pub(crate) fn is_loopback(host: &str) -> bool {
    matches!(host, "localhost" | "[::1]")
        || host
            .parse::<std::net::Ipv4Addr>()
            .is_ok_and(|ip| ip.is_loopback())
}
