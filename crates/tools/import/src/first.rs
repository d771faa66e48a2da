//! A first configuration: one route between two URLs.

use crate::yaml::{self, YamlWriter};

/// What a first configuration is made of.
#[derive(Debug)]
pub struct FirstSettings<'a> {
    /// The id of the bridge. The client ids begin with it.
    pub id: &'a str,
    /// The value of `data_dir`.
    pub data_dir: &'a str,
    /// The URL to read from.
    pub source: &'a str,
    /// The URL to publish to.
    pub destination: &'a str,
    /// The topic filters.
    pub topics: &'a [String],
}

/// The text of a configuration that carries the topics from the source to the destination.
pub fn first_configuration(settings: &FirstSettings<'_>) -> String {
    let mut yaml = YamlWriter::default();
    yaml.comment("Written by `mqtt-bridge init`. `mqtt-bridge schema` describes all fields.");
    yaml.empty_line();
    yaml::head(&mut yaml, settings.id, settings.data_dir);
    yaml.comment(
        "Keeps each received message for a day, for `mqtt-bridge find --text` and `resend`.",
    );
    yaml.field("archive", "{ keep: 24h }");
    yaml.empty_line();
    yaml.section("sessions", |yaml| {
        for (name, url, suffix) in [
            ("source", settings.source, "in"),
            ("destination", settings.destination, "out"),
        ] {
            yaml.section(name, |yaml| {
                yaml.text("url", Some(url));
                let scheme = url.to_ascii_lowercase();
                if scheme.starts_with("mqtt") || scheme.starts_with("ws") {
                    yaml.comment("No other client of this broker may have the same id.");
                    yaml.text("client_id", Some(&format!("{}-{suffix}", settings.id)));
                    yaml.comment("If the broker needs a login, or does not know MQTT 5:");
                    yaml.comment("username: bridge");
                    yaml.comment(&format!("password_file: {name}.password"));
                    yaml.comment("protocol: 3.1.1");
                    if name == "source" {
                        yaml::propose_drop_counter(yaml);
                    }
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
                    yaml.comment("If the server needs a login:");
                    yaml.comment("username: bridge");
                    yaml.comment(&format!("password_file: {name}.password"));
                }
            });
        }
    });
    yaml.empty_line();
    yaml.section("routes", |yaml| {
        yaml.section("messages", |yaml| {
            yaml.section("from", |yaml| {
                yaml.field("session", "source");
                yaml.field("topics", yaml::list(settings.topics));
            });
            yaml.section("bindings", |yaml| {
                yaml.section("destination", |yaml| {
                    yaml.field("session", "destination");
                    let scheme = settings.destination.to_ascii_lowercase();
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
                    } else if scheme.starts_with("mqtt") || scheme.starts_with("ws") {
                        yaml.comment("To publish below another topic:");
                        yaml.comment(r#"add_prefix: "plants/7/""#);
                    }
                });
            });
        });
    });
    yaml.finish()
}
