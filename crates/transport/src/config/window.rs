//! What the settings say about the window of a source (decision 56).

use std::num::NonZeroU16;

use bridge_config::types::size;
use bridge_core::SourceWindow;
use bridge_mqtt::Protocol;
use schemars::JsonSchema;
use serde::Deserialize;

use super::SessionConfig;

/// The largest window that is tried on MQTT 3.1.1, and at a cloud service, which keeps few messages.
const USUAL_MESSAGES: u16 = 20;
/// The smallest known limit of a broker. Only lost messages would show the real one.
const USUAL_BYTES: u64 = 64 << 10;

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
        SourceWindow {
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
