//! What the settings say about the window of a source. For the design see
//! `docs/dev/design-delivery.md#the-source-window`.

use std::num::NonZeroU16;
use std::time::Duration;

use bridge_config::types::size;
use bridge_core::SourceWindow;
use bridge_mqtt::Protocol;
use schemars::JsonSchema;
use serde::Deserialize;

use super::{Endpoint, SessionConfig};

/// The largest window that is tried on MQTT 3.1.1, and at a cloud service, which keeps few messages.
const USUAL_MESSAGES: u16 = 20;
/// The smallest known limit of a broker. Only lost messages would show the real one.
const USUAL_BYTES: u64 = 64 << 10;
/// The default of `max_sync_delay` during an outage, for a broker that loses its power together with the bridge.
const LOCAL_OUTAGE_SYNC_DELAY: Duration = Duration::from_millis(100);

/// How much the broker sends before the bridge has acknowledged it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
pub struct DeclaredWindow {
    /// How many messages, at most `receive_maximum`; by default the bridge estimates this.
    #[schemars(range(min = 1, max = 65_535))]
    pub messages: Option<NonZeroU16>,
    /// How many bytes; the default is 64 KiB.
    #[schemars(transform = size("1 KiB", "1 GiB"))]
    pub bytes: Option<u64>,
}

impl SessionConfig {
    /// The window of the broker, of which `in_use` places are taken.
    pub(crate) fn window(&self, in_use: u64) -> SourceWindow {
        let DeclaredWindow { messages, bytes } = self.source_window;
        let largest = match messages {
            Some(declared) => declared.get(),
            None if self.protocol == Protocol::V5 && self.preset.is_none() => u16::MAX,
            None => USUAL_MESSAGES,
        };
        let in_outage = if self.brokers.iter().any(Endpoint::is_local) {
            LOCAL_OUTAGE_SYNC_DELAY
        } else {
            SourceWindow::USUAL_SYNC_DELAY
        };
        SourceWindow {
            outage_sync_delay: self.max_sync_delay.unwrap_or(in_outage),
            messages: largest.min(self.receive_maximum.get()).into(),
            is_declared: messages.is_some(),
            bytes: bytes.unwrap_or(USUAL_BYTES),
            in_use,
            max_sync_delay: self
                .max_sync_delay
                .unwrap_or(SourceWindow::USUAL_SYNC_DELAY),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Address, Brokers};

    #[test]
    fn i43_only_a_local_source_without_a_declared_delay_is_synced_sooner_in_an_outage() {
        for (host, declared, expected) in [
            ("localhost", None, (1_000, 100)),
            ("plant.example.com", None, (1_000, 1_000)),
            ("localhost", Some(500), (500, 500)),
        ] {
            let (host, port) = (host.to_owned(), 1883);
            let brokers = Brokers::one(Endpoint::tcp(Address { host, port }));
            let mut config = SessionConfig::new("plant".parse().unwrap(), brokers, "r");
            config.max_sync_delay = declared.map(Duration::from_millis);
            let window = config.window(0);
            let delays = (
                window.max_sync_delay.as_millis(),
                window.outage_sync_delay.as_millis(),
            );
            assert_eq!(delays, expected);
        }
    }
}
