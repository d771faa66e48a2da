//! The relay shows the physical limit: the least work that carries messages between two brokers.
//!
//! It has one thread and two sockets. It gives each PUBLISH a new packet identifier, and sends it
//! to the destination. It gives the PUBACK the old identifier, and sends it to the source. It
//! stores nothing and repeats nothing. If a connection is lost, the process ends.

use std::collections::VecDeque;

use anyhow::{Context, Result, bail, ensure};
use bridge_testkit::{ProtocolLevel, RawConnect, RawProperty};
use clap::Args;
use rustix::event::{PollFd, Timespec, poll};
use rustix::io::retry_on_intr;

use super::client::{connect, interest, readable, subscribe};
use super::passage::Passage;

/// The relay ends if it receives nothing for this time, in case nobody has stopped it.
const IDLE: Timespec = Timespec {
    tv_sec: 120,
    tv_nsec: 0,
};

/// The arguments of the relay process.
#[derive(Debug, Args)]
pub(super) struct RelayArgs {
    /// The source broker's port on 127.0.0.1
    #[arg(long)]
    pub(super) source: u16,
    /// The destination broker's port on 127.0.0.1
    #[arg(long)]
    pub(super) destination: u16,
    /// How many messages may be unanswered on each connection
    #[arg(long)]
    pub(super) window: u16,
}

/// Carries messages until a connection ends, which is an error.
pub(super) fn run(args: &RelayArgs) -> Result<()> {
    let client = |port, client_id: &str| {
        connect(
            port,
            RawConnect {
                client_id: client_id.to_owned(),
                clean_start: true,
                properties: vec![RawProperty::ReceiveMaximum(args.window)],
                ..RawConnect::default()
            },
        )
    };
    let destination = client(args.destination, "relay-destination")?;
    let source = client(args.source, "relay-source")?;
    subscribe(&source, ProtocolLevel::V5, 1)?;
    for socket in [&source, &destination] {
        socket.set_nonblocking(true)?;
    }
    let mut open = Open::new(args.window);
    let mut messages = Passage::new();
    let mut answers = Passage::new();
    loop {
        let from_source = interest(messages.is_clear() && !open.is_full(), !answers.is_clear());
        let from_destination = interest(answers.is_clear(), !messages.is_clear());
        let mut sockets = [
            PollFd::new(&source, from_source),
            PollFd::new(&destination, from_destination),
        ];
        ensure!(
            retry_on_intr(|| poll(&mut sockets, Some(&IDLE)))? > 0,
            "nothing has arrived for a long time"
        );
        let [from_source, from_destination] = sockets.map(|socket| socket.revents());
        if readable(from_destination).context("the destination")? {
            answers.fill(&destination).context("the destination")?;
        }
        if readable(from_source).context("the source")? {
            messages.fill(&source).context("the source")?;
        }
        // Answers come first, because they make room for messages.
        answers.admit(|kind, body| open.answer(*kind, body))?;
        messages.admit(|kind, body| open.publish(kind, body))?;
        messages.flush(&destination).context("the destination")?;
        answers.flush(&source).context("the source")?;
    }
}

/// The messages that the destination has not acknowledged, in order.
#[derive(Debug)]
struct Open {
    window: usize,
    /// The packet identifiers that the source has given to these messages.
    at_source: VecDeque<u16>,
    /// The last identifier that was sent to the destination.
    sent: u16,
    /// The last identifier that the destination has acknowledged.
    acknowledged: u16,
}

impl Open {
    fn new(window: u16) -> Self {
        Self {
            window: window.into(),
            at_source: VecDeque::with_capacity(window.into()),
            sent: 0,
            acknowledged: 0,
        }
    }

    /// Mosquitto 2.0.11 sends more messages than our Receive Maximum allows, so the relay limits
    /// them as well.
    fn is_full(&self) -> bool {
        self.at_source.len() >= self.window
    }

    /// Gives a PUBLISH its identifier for the destination. Returns false if the window is full.
    fn publish(&mut self, kind: &mut u8, body: &mut [u8]) -> Result<bool> {
        if self.is_full() {
            return Ok(false);
        }
        // QoS 1, with any of the flags DUP and RETAIN.
        ensure!(
            *kind & 0xF6 == 0x32,
            "the source sent 0x{kind:02x} and no PUBLISH of QoS 1"
        );
        // The flag DUP is only valid on its own connection (MQTT 5 §3.1.2.5).
        *kind &= !0x08;
        let id = identifier(body).context("the source sent a PUBLISH that is too short")?;
        self.at_source.push_back(u16::from_be_bytes(*id));
        self.sent = after(self.sent);
        *id = self.sent.to_be_bytes();
        Ok(true)
    }

    /// Gives a PUBACK the identifier that the source knows.
    fn answer(&mut self, kind: u8, body: &mut [u8]) -> Result<bool> {
        let Some((id, rest)) = body.split_first_chunk_mut() else {
            bail!("the destination sent an answer that is too short");
        };
        let expected = after(self.acknowledged);
        ensure!(
            kind == 0x40 && u16::from_be_bytes(*id) == expected,
            "the destination sent 0x{kind:02x} and no PUBACK of message {expected}"
        );
        if let Some(code) = rest.first().filter(|code| **code >= 0x80) {
            bail!("the destination refused a message with 0x{code:02x}");
        }
        let at_source = self.at_source.pop_front();
        *id = at_source
            .context("the destination acknowledged more than it was sent")?
            .to_be_bytes();
        self.acknowledged = expected;
        Ok(true)
    }
}

/// The packet identifier of a PUBLISH, which follows the topic.
fn identifier(body: &mut [u8]) -> Option<&mut [u8; 2]> {
    let (length, rest) = body.split_first_chunk_mut()?;
    let topic = usize::from(u16::from_be_bytes(*length));
    rest.get_mut(topic..)?.first_chunk_mut()
}

/// The next packet identifier. 0 is not a valid one.
const fn after(id: u16) -> u16 {
    match id.checked_add(1) {
        Some(next) => next,
        None => 1,
    }
}

#[cfg(test)]
mod tests;
