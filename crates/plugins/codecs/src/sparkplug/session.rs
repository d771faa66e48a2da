//! For how long the births of a node hold. A value has its right name, or none (I38).
//!
//! A new birth may give all aliases to other metrics (Sparkplug 3.0 §5.4). So the births of a node and its
//! devices end with its next birth, with its death, and with a gap in `seq`, in which a birth may be lost.
//! A birth that has ended is still kept, because a death names its metrics.

use bridge_core::codec::{ByteReader, put_varint};
use bridge_core::{DurableState, StepError};

use super::SparkplugTopic;
use super::birth::Birth;

/// The epoch in the birth of a device that has died.
const DEAD: u64 = u64::MAX;

/// What is known of one node.
#[derive(Debug, Default)]
pub(crate) struct NodeSession {
    /// See [`SparkplugTopic::node`].
    name: String,
    epoch: u64,
    state: NodeState,
    /// The `seq` of its next message. This is checked only after a birth of the node itself: without that,
    /// the route does not get all its messages.
    next_seq: Option<u64>,
    bd_seq: Option<u64>,
    /// The highest timestamp of its messages.
    latest: u64,
    /// Counts its messages. So each one changes the state, and is recognised when it comes again.
    messages: u64,
}

/// What has begun the present epoch.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum NodeState {
    #[default]
    Born = 0,
    Gap = 1,
    Dead = 2,
}

impl NodeSession {
    pub(crate) fn load(name: String, state: &dyn DurableState) -> Self {
        let saved = state.load(&key("node", &name, None)).unwrap_or_default();
        let mut from = ByteReader::new(&saved);
        let mut number = || from.varint().unwrap_or(0);
        Self {
            name,
            epoch: number(),
            state: match number() {
                0 => NodeState::Born,
                1 => NodeState::Gap,
                _ => NodeState::Dead,
            },
            next_seq: number().checked_sub(1),
            bd_seq: number().checked_sub(1),
            latest: number(),
            messages: number(),
        }
    }

    fn save(&self, state: &mut dyn DurableState) -> Result<(), StepError> {
        let [next_seq, bd_seq] =
            [self.next_seq, self.bd_seq].map(|it| it.map_or(0, |it| it % 256 + 1));
        let mut out = Vec::new();
        for number in [
            self.epoch,
            self.state as u64,
            next_seq,
            bd_seq,
            self.latest,
            self.messages,
        ] {
            put_varint(&mut out, number);
        }
        state.save(&key("node", &self.name, None), out.into(), None)
    }

    /// Only the births with this number hold.
    pub(crate) const fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(crate) const fn latest(&self) -> u64 {
        self.latest
    }

    pub(crate) fn has_gap(&self) -> bool {
        self.state == NodeState::Gap
    }

    /// Whether a message with this `seq` follows the one before it.
    pub(crate) fn expects(&self, seq: Option<u64>) -> bool {
        seq.zip(self.next_seq)
            .is_none_or(|(seq, next)| seq % 256 == next)
    }

    /// Ends what a new message ends, even if it cannot be read.
    pub(crate) fn begin_message(
        &mut self,
        topic: &SparkplugTopic<'_>,
        (seq, timestamp): (Option<u64>, Option<u64>),
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let next_seq = seq.map(|seq| seq.wrapping_add(1) % 256);
        match topic.kind {
            // These have no number of the node.
            "NCMD" | "DCMD" | "NDEATH" => return Ok(()),
            "NBIRTH" => {
                for device in self.devices(state) {
                    self.delete_birth(Some(&device), state);
                }
                state.delete(&key("devices", &self.name, None));
                self.next_seq = next_seq;
                self.begin_epoch(NodeState::Born);
            }
            _ => {
                if !self.expects(seq) {
                    self.begin_epoch(NodeState::Gap);
                }
                self.next_seq = self.next_seq.and(next_seq.or(self.next_seq));
            }
        }
        (self.latest, self.messages) = (self.latest.max(timestamp.unwrap_or(0)), self.messages + 1);
        if topic.kind.ends_with("BIRTH") {
            // A route may get the death of a node, but not its birth.
            if self.state == NodeState::Dead {
                self.state = NodeState::Born;
            }
            self.delete_birth(topic.device, state);
        }
        let saved = self.save(state);
        if saved.is_err() {
            // The memory is full, and the old births must not hold.
            state.delete(&key("node", &self.name, None));
            self.devices(state)
                .iter()
                .for_each(|it| self.delete_birth(Some(it), state));
            self.delete_birth(None, state);
        }
        saved
    }

    const fn begin_epoch(&mut self, state: NodeState) {
        (self.epoch, self.state) = (self.epoch + 1, state);
    }

    /// The birth of the node or of one of its devices, if it holds.
    pub(crate) fn birth(&self, device: Option<&str>, state: &dyn DurableState) -> Option<Birth> {
        self.saved_birth(device, state)
            .filter(|birth| birth.epoch == self.epoch)
    }

    fn saved_birth(&self, device: Option<&str>, state: &dyn DurableState) -> Option<Birth> {
        Birth::decode(&state.load(&key("birth", &self.name, device))?)
    }

    fn delete_birth(&self, device: Option<&str>, state: &mut dyn DurableState) {
        state.delete(&key("birth", &self.name, device));
        // This was its key in version 0.1.0, which did not follow `seq`. So such a birth never holds.
        state.delete(path(&self.name, device).as_bytes());
    }

    pub(crate) fn add_birth(
        &mut self,
        device: Option<&str>,
        birth: &Birth,
        bd_seq: Option<u64>,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        if let Some(device) = device {
            let mut devices = self.devices(state);
            if !devices.iter().any(|known| known == device) {
                devices.push(device.to_owned());
                state.save(
                    &key("devices", &self.name, None),
                    devices.join("/").into(),
                    None,
                )?;
            }
        } else {
            self.bd_seq = bd_seq;
            self.save(state)?;
        }
        state.save(&key("birth", &self.name, device), birth.encode(), None)
    }

    /// Returns the births that this death has ended, each with its device. The repeat of a death returns those that
    /// are still dead, because the first one may not have reached its destination.
    pub(crate) fn add_death(
        &mut self,
        device: Option<&str>,
        bd_seq: Option<u64>,
        is_repeat: bool,
        state: &mut dyn DurableState,
    ) -> Result<Vec<(Option<String>, Birth)>, StepError> {
        if let Some(name) = device {
            let birth = self.saved_birth(device, state);
            let Some(mut birth) = birth.filter(|it| (it.epoch == DEAD) == is_repeat) else {
                return Ok(Vec::new());
            };
            birth.epoch = DEAD;
            state.save(&key("birth", &self.name, device), birth.encode(), None)?;
            return Ok(vec![(Some(name.to_owned()), birth)]);
        }
        // The broker may send the will of an old connection after the birth of a new one.
        let age = bd_seq
            .zip(self.bd_seq)
            .map(|(death, birth)| birth.wrapping_sub(death) % 256);
        if matches!(age, Some(1..128)) || (self.state == NodeState::Dead) != is_repeat {
            return Ok(Vec::new());
        }
        if !is_repeat {
            self.begin_epoch(NodeState::Dead);
            self.save(state)?;
        }
        let all = [None]
            .into_iter()
            .chain(self.devices(state).into_iter().map(Some));
        let birth = |device: Option<String>| {
            let birth = self.saved_birth(device.as_deref(), state)?;
            Some((device, birth))
        };
        Ok(all.filter_map(birth).collect())
    }

    /// The devices that have had a birth since that of the node.
    fn devices(&self, state: &dyn DurableState) -> Vec<String> {
        let saved = state.load(&key("devices", &self.name, None));
        let names = saved.as_deref().map(String::from_utf8_lossy);
        names
            .iter()
            .flat_map(|it| it.split('/'))
            .map(str::to_owned)
            .collect()
    }
}

/// The name of a node, or of one of its devices.
pub(crate) fn path(node: &str, device: Option<&str>) -> String {
    device.map_or_else(|| node.to_owned(), |device| format!("{node}/{device}"))
}

/// No topic has a `+`, so a device is never taken for a node with a longer prefix.
fn key(what: &str, node: &str, device: Option<&str>) -> Vec<u8> {
    let device = device.map_or_default(|it| format!("+{it}"));
    format!("+{what}+{node}{device}").into_bytes()
}
