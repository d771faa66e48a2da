//! The configuration of the brokers and of the contenders. All have the same limits.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use bridge_testkit::{Mosquitto, MosquittoBuilder};

use super::load::{FILTER, Load, filter_of};
use super::message::STEPS;

/// The brokers of a contender.
#[derive(Debug, Clone, Copy)]
pub(super) struct Way<'a> {
    /// The port of the source broker on 127.0.0.1.
    pub(super) source: u16,
    /// The port of the destination broker on 127.0.0.1.
    pub(super) destination: u16,
    /// If that port has TLS: the certificate of its authority.
    pub(super) ca_file: Option<&'a Path>,
    pub(super) load: Load,
}

/// A broker that allows each client `window` unanswered messages. Like a broker in production, it
/// does not log single packets. It is the version of conda-forge, because Debian's 2.0.11 does not keep to a window.
pub(super) fn broker(window: u16) -> MosquittoBuilder {
    ["none", "error", "warning", "notice", "information"]
        .into_iter()
        .fold(Mosquitto::builder().conda(), |builder, kind| {
            builder.config_line(format!("log_type {kind}"))
        })
        .max_inflight_messages(window)
}

/// A broker whose own bridge reads from the source broker and writes to the destination broker.
pub(super) fn bridging(way: Way<'_>) -> MosquittoBuilder {
    let destination = |n| (format!("destination-{n}"), way.destination, "out");
    (0..way.load.fan_out)
        .map(destination)
        .chain([("source".to_owned(), way.source, "in")])
        .fold(
            broker(way.load.window),
            |builder, (name, port, direction)| {
                let builder = builder
                    .config_line(format!("connection {name}"))
                    .config_line(format!("address 127.0.0.1:{port}"))
                    .config_line(format!("topic {FILTER} {direction} {}", way.load.qos))
                    .config_line("bridge_protocol_version mqttv50")
                    .config_line("cleansession false")
                    .config_line("notifications false");
                match way.ca_file.filter(|_| direction == "out") {
                    Some(file) => builder.config_line(format!("bridge_cafile {}", file.display())),
                    None => builder,
                }
            },
        )
}

/// The settings for the configuration file of our bridge.
pub(super) struct BridgeConfig<'a> {
    pub(super) data_dir: PathBuf,
    pub(super) way: Way<'a>,
    pub(super) delivery: &'static str,
    /// The lines about the trail and the archive.
    pub(super) recording: &'static str,
    /// Further fields of each destination session, with a comma before each.
    pub(super) destination: &'static str,
    /// Whether the file declares the window of the source.
    pub(super) declares_window: bool,
    pub(super) monitor: u16,
}

impl BridgeConfig<'_> {
    pub(super) fn yaml(&self) -> Result<String> {
        let Self {
            data_dir,
            way,
            delivery,
            recording,
            destination,
            declares_window,
            monitor,
        } = self;
        let (window, bindings) = (way.load.window, 0..way.load.fan_out);
        let data_dir = quoted(data_dir)?;
        let mut yaml = format!("bridge: {{ id: bench }}\ndata_dir: {data_dir}\nsessions:\n");
        let (scheme, tls) = match way.ca_file {
            Some(file) => ("mqtts", format!(", tls: {{ ca_file: {} }}", quoted(file)?)),
            None => ("mqtt", String::new()),
        };
        let to = format!(
            "url: \"{scheme}://127.0.0.1:{}\"{tls}{destination}",
            way.destination
        );
        let mut from = format!("url: \"mqtt://127.0.0.1:{}\"", way.source);
        if *declares_window {
            // These brokers count only messages.
            let _ = write!(
                from,
                ", source_window: {{ messages: {window}, bytes: 1 GiB }}"
            );
        }
        let destinations = bindings.clone().map(|n| (format!("destination-{n}"), &to));
        for (name, fields) in destinations.chain([("source".to_owned(), &from)]) {
            // Writing into a String cannot fail.
            let _ = writeln!(
                yaml,
                "  {name}: {{ {fields}, client_id: bench-{name}, \
                 max_in_flight: {window}, receive_maximum: {window} }}"
            );
        }
        yaml.push_str("routes:\n");
        for route in 0..way.load.routes {
            let _ = writeln!(
                yaml,
                "  bench-{route}:\n    from: {{ session: source, topics: [\"{}\"], qos: {} }}\n    \
                 delivery: {delivery}",
                filter_of(route),
                // With `qos: 0`, the bridge would not publish as it does by default.
                way.load.qos.max(1)
            );
            if way.load.steps {
                let _ = writeln!(yaml, "    steps: {STEPS}");
            }
            yaml.push_str("    bindings:\n");
            for n in bindings.clone() {
                let _ = writeln!(yaml, "      there-{n}: {{ session: destination-{n} }}");
            }
        }
        let _ = writeln!(yaml, "monitor: {{ listen: \"127.0.0.1:{monitor}\" }}");
        yaml.push_str(recording);
        Ok(yaml)
    }
}

/// A path as a JSON string, which is always a valid YAML string.
fn quoted(path: &Path) -> Result<serde_json::Value> {
    let text = path.to_str();
    Ok(text
        .with_context(|| format!("{} is not UTF-8", path.display()))?
        .into())
}

#[cfg(test)]
mod tests {
    use super::super::generator::Generator;
    use super::*;

    #[tokio::test]
    #[ignore = "long suite: it needs Mosquitto"]
    async fn mosquittos_bridge_carries_and_logs_no_packets() {
        let load = Load {
            messages: 1_000,
            payload: 64,
            window: 50,
            ..Load::DEFAULT
        };
        let source = broker(load.window).start().await;
        let destination = broker(load.window).start().await;
        let way = Way {
            source: source.port(),
            destination: destination.port(),
            ca_file: None,
            load,
        };
        let between = bridging(way).start().await;
        let mut generator = Generator::connect(&source, &destination, load)
            .await
            .unwrap();
        generator.carry(load.messages).unwrap();
        for log in [source.log(), between.log(), destination.log()] {
            assert!(!log.contains("PUBLISH"), "{log}");
        }
    }
}
