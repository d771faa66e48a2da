//! The configuration of the brokers and of the contenders. All have the same limits.

use std::fmt::Write as _;
use std::path::PathBuf;

use anyhow::{Context, Result};
use bridge_testkit::{Mosquitto, MosquittoBuilder};

use super::load::{FILTER, Load, filter_of};
use super::message::STEPS;

/// The brokers of a contender.
#[derive(Debug, Clone, Copy)]
pub(super) struct Way {
    /// The port of the source broker on 127.0.0.1.
    pub(super) source: u16,
    /// The port of the destination broker on 127.0.0.1.
    pub(super) destination: u16,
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
pub(super) fn bridging(way: Way) -> MosquittoBuilder {
    let destination = |n| (format!("destination-{n}"), way.destination, "out");
    (0..way.load.fan_out)
        .map(destination)
        .chain([("source".to_owned(), way.source, "in")])
        .fold(
            broker(way.load.window),
            |builder, (name, port, direction)| {
                builder
                    .config_line(format!("connection {name}"))
                    .config_line(format!("address 127.0.0.1:{port}"))
                    .config_line(format!("topic {FILTER} {direction} {}", way.load.qos))
                    .config_line("bridge_protocol_version mqttv50")
                    .config_line("cleansession false")
                    .config_line("notifications false")
            },
        )
}

/// The settings for the configuration file of our bridge.
pub(super) struct BridgeConfig {
    pub(super) data_dir: PathBuf,
    pub(super) way: Way,
    pub(super) delivery: &'static str,
    /// The lines about the trail and the archive.
    pub(super) recording: &'static str,
    /// Further fields of each destination session, with a comma before each.
    pub(super) destination: &'static str,
    pub(super) monitor: u16,
}

impl BridgeConfig {
    pub(super) fn yaml(&self) -> Result<String> {
        let Self {
            data_dir,
            way,
            delivery,
            recording,
            destination,
            monitor,
        } = self;
        let (window, bindings) = (way.load.window, 0..way.load.fan_out);
        // A JSON string is always a valid YAML string.
        let data_dir = data_dir.to_str().context("the data folder is not UTF-8")?;
        let data_dir = serde_json::Value::from(data_dir);
        let mut yaml = format!("bridge: {{ id: bench }}\ndata_dir: {data_dir}\nsessions:\n");
        let destinations = bindings
            .clone()
            .map(|n| (format!("destination-{n}"), way.destination, *destination));
        for (name, port, more) in destinations.chain([("source".to_owned(), way.source, "")]) {
            // Writing into a String cannot fail.
            let _ = writeln!(
                yaml,
                "  {name}: {{ url: \"mqtt://127.0.0.1:{port}\", client_id: bench-{name}, \
                 max_in_flight: {window}, receive_maximum: {window}{more} }}"
            );
        }
        yaml.push_str("routes:\n");
        for route in 0..way.load.routes {
            let _ = writeln!(
                yaml,
                "  bench-{route}:\n    from: {{ session: source, topics: [\"{}\"], qos: {} }}\n    \
                 delivery: {delivery}",
                filter_of(route),
                way.load.qos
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
