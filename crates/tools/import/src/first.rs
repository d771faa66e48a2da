//! A first configuration: one route between two URLs.

use crate::yaml::{self, AdminLogin, YamlWriter};

/// What makes a new configuration that of one installation (I43).
#[derive(Debug, Default)]
pub struct FirstSettings<'a> {
    /// The id of the bridge, which no other bridge may have. The client ids begin with it.
    pub id: &'a str,
    /// The value of `data_dir`.
    pub data_dir: &'a str,
    /// The admin API; without it, the file only proposes one.
    pub admin: Option<AdminLogin>,
    /// The server to read from.
    pub source: ServerAccess,
    /// The server to publish to.
    pub destination: ServerAccess,
    /// What the topics at the destination begin with.
    pub prefix: Option<&'a TopicPrefix>,
    /// The time zone of the devices or of the days, for a recipe that has one.
    pub zone: Option<&'a str>,
}

/// Where a server is, and how to log in there.
#[derive(Debug, Default)]
pub struct ServerAccess {
    /// Its URL. A recipe has a default.
    pub url: Option<String>,
    /// The user name.
    pub username: Option<String>,
    /// The file with the password.
    pub password_file: Option<String>,
    /// The file with the authority of its certificate.
    pub ca_file: Option<String>,
}

/// Whole levels of a topic, with their last `/`. They need no escapes in a template or in YAML.
#[derive(Debug, Clone)]
pub struct TopicPrefix(String);

/// Why a text is no [`TopicPrefix`].
#[derive(Debug, thiserror::Error)]
#[error("a prefix has letters, digits, `-`, `_`, `.`, `$` and `/`, as in plants/7/")]
pub struct InvalidPrefix;

impl ServerAccess {
    /// The fields of the login, each with its value as YAML.
    pub(crate) fn login(&self) -> Vec<(&'static str, String)> {
        let tls = |file: &str| format!("{{ ca_file: {} }}", yaml::quote(file));
        let fields = [
            ("username", self.username.as_deref().map(yaml::quote)),
            (
                "password_file",
                self.password_file.as_deref().map(yaml::quote),
            ),
            ("tls", self.ca_file.as_deref().map(tls)),
        ];
        let given = fields
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?)));
        given.collect()
    }
}

impl TopicPrefix {
    /// The prefix `LEVEL/ID/`. The id of a bridge needs no escapes either.
    pub(crate) fn below(level: &str, id: &str) -> Self {
        Self(format!("{level}/{id}/"))
    }

    /// The prefix with its last `/`.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The prefix without its last `/`.
    pub(crate) fn levels(&self) -> &str {
        self.0.strip_suffix('/').unwrap_or(&self.0)
    }
}

impl std::str::FromStr for TopicPrefix {
    type Err = InvalidPrefix;

    fn from_str(text: &str) -> Result<Self, InvalidPrefix> {
        let levels = text.strip_suffix('/').unwrap_or(text);
        let is_allowed = |c: char| c.is_alphanumeric() || "-_.$/".contains(c);
        if levels.is_empty() || !levels.chars().all(is_allowed) {
            return Err(InvalidPrefix);
        }
        Ok(Self(format!("{levels}/")))
    }
}

/// The text of a configuration that carries these topic filters from the source to the destination.
pub fn first_configuration(settings: &FirstSettings<'_>, topics: &[String]) -> String {
    let mut yaml = YamlWriter::default();
    yaml.comment("Written by `mqtt-bridge init`. `mqtt-bridge schema` describes all fields.");
    yaml.empty_line();
    yaml::head(
        &mut yaml,
        settings.id,
        settings.data_dir,
        settings.admin.as_ref(),
    );
    yaml.comment(
        "Keeps each received message for a day, for `mqtt-bridge find --text` and `resend`.",
    );
    yaml.field("archive", "{ keep: 24h }");
    yaml.empty_line();
    // Texts put the role before the name of a session, as in "destination output is not connected".
    yaml.section("sessions", |yaml| {
        for (name, server, suffix) in [
            ("input", &settings.source, "in"),
            ("output", &settings.destination, "out"),
        ] {
            yaml.section(name, |yaml| {
                yaml.text("url", server.url.as_deref());
                for (field, value) in server.login() {
                    yaml.field(field, value);
                }
                let propose_login = |yaml: &mut YamlWriter| {
                    if server.username.is_none() {
                        yaml.comment("If the server needs a login:");
                        yaml.comment("username: bridge");
                        yaml.comment(&format!("password_file: {name}.password"));
                    }
                };
                let scheme = server
                    .url
                    .as_deref()
                    .map_or_default(str::to_ascii_lowercase);
                if scheme.starts_with("mqtt") || scheme.starts_with("ws") {
                    yaml.comment("No other client of this broker may have the same client id.");
                    yaml.text("client_id", Some(&format!("{}-{suffix}", settings.id)));
                    propose_login(yaml);
                    yaml.comment("If the broker does not know MQTT 5:");
                    yaml.comment("protocol: 3.1.1");
                } else if scheme.starts_with("s3") {
                    yaml.comment(
                        "For another server than AWS, and a key that is not in the environment:",
                    );
                    yaml.comment("endpoint: https://s3.example.com");
                    yaml.comment("access_key_id: bridge");
                    yaml.comment(&format!("secret_access_key_file: {name}.secret"));
                } else if ["amqp", "nats", "redis"]
                    .iter()
                    .any(|it| scheme.starts_with(it))
                {
                    propose_login(yaml);
                }
            });
        }
    });
    yaml.empty_line();
    yaml.section("routes", |yaml| {
        yaml.section("messages", |yaml| {
            yaml.section("from", |yaml| {
                yaml.field("session", "input");
                yaml.field("topics", yaml::list(topics));
            });
            yaml.section("bindings", |yaml| {
                yaml.section("output", |yaml| {
                    yaml.field("session", "output");
                    yaml.text("add_prefix", settings.prefix.map(TopicPrefix::as_str));
                    let url = settings.destination.url.as_deref();
                    let scheme = url.map_or_default(str::to_ascii_lowercase);
                    if scheme.starts_with("kafka") {
                        yaml.comment("The Kafka topic.");
                        yaml.text("topic", Some("messages"));
                    } else if scheme.starts_with("postgres") {
                        yaml.comment("`mqtt-bridge check --connect` prints a CREATE TABLE.");
                        yaml.text("table", Some("messages"));
                        yaml.section("columns", |yaml| {
                            for name in ["id", "received", "topic", "payload"] {
                                yaml.text(name, Some(&format!("{{{name}}}")));
                            }
                        });
                    } else if scheme.starts_with("http") {
                        yaml.comment("To send each topic to a path of its own:");
                        yaml.comment(r#"path: "{topic}""#);
                    } else if scheme.starts_with("redis") && !scheme.contains("+pubsub:") {
                        yaml.comment("To use one stream, and not one for each topic:");
                        yaml.comment("stream: messages");
                    } else if settings.prefix.is_none()
                        && (scheme.starts_with("mqtt") || scheme.starts_with("ws"))
                    {
                        yaml.comment("To publish below another topic:");
                        yaml.comment(&format!(r#"add_prefix: "plants/{}/""#, settings.id));
                    }
                });
            });
        });
    });
    yaml.finish()
}
