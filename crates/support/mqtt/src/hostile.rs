//! Feeds a client with the bytes of a fuzzer. It checks that the client does not panic, that its
//! memory use stays in proportion, and that each caller gets exactly one answer. See `fuzz/`.

use std::collections::HashSet;
use std::time::Duration;

use bridge_core::{Message, QoS, Subscription, Topic, TopicFilter};
use bytes::BytesMut;

use crate::{
    AckDecision, AckTicket, Client, ClientEvent, Connect, Decoder, OutputBuffer, Protocol,
    PublishResult,
};

/// The largest message that the client accepts.
const MAX_MESSAGE_SIZE: u32 = 4096;
const WINDOW: u16 = 8;
/// The claim for SUBSCRIBE and UNSUBSCRIBE.
const REQUEST: usize = usize::MAX;

/// The answers of a broker to everything that the client sends, on MQTT 5 and on 3.1.1.
pub const SEEDS: [&[u8]; 2] = [
    b"\x02\x07\x20\x03\x00\x00\x00\x40\x02\x00\x01\x50\x02\x00\x02\x50\x04\x00\x04\x87\x00\
      \x70\x02\x00\x02\x90\x04\x00\x06\x00\x02\xB0\x04\x00\x07\x00\x00\
      \x32\x10\x00\x01t\x00\x09\x08\x23\x00\x01\x02\x00\x00\x00\x05hi\
      \x34\x09\x00\x00\x00\x08\x03\x23\x00\x01x\x62\x02\x00\x08\xD0\x00\xE0\x01\x8E\
      \x20\x03\x01\x00\x00\x3A\x10\x00\x01t\x00\x09\x08\x23\x00\x01\x02\x00\x00\x00\x05hi\
      \x70\x02\x00\x04\x32\xFF\x7F\x00\x01t\x00\x0A\x00",
    b"\x03\x07\x20\x02\x00\x00\x40\x02\x00\x01\x50\x02\x00\x02\x50\x02\x00\x04\
      \x70\x02\x00\x02\x90\x03\x00\x06\x02\xB0\x02\x00\x07\x32\x07\x00\x01t\x00\x09hi\
      \x34\x06\x00\x01t\x00\x08x\x62\x02\x00\x08\xD0\x00\x40\x00\
      \x20\x02\x01\x00\x3A\x07\x00\x01t\x00\x09hi\x70\x02\x00\x04",
];

/// Feeds a client with `input`. The first two bytes choose the options. After a violation, the rest
/// of the bytes arrives on the next connection.
pub fn listen(input: &[u8]) {
    let Some(([flags, piece], said)) = input.split_first_chunk::<2>() else {
        return;
    };
    let protocol = match flags & 1 {
        0 => Protocol::V5,
        _ => Protocol::V311,
    };
    let mut listener = FuzzSession {
        client: Client::new(protocol, WINDOW, 16),
        protocol,
        resumes: flags & 2 != 0,
        declared: (flags & 4 != 0).then_some(MAX_MESSAGE_SIZE / 2),
        now: Duration::ZERO,
        published: 0,
        waiting: HashSet::new(),
        unsettled: Vec::new(),
        written: 0,
    };
    let mut pieces = said.chunks(usize::from(*piece).max(1));
    while pieces.len() > 0 {
        listener.connection(&mut pieces);
    }
}

struct FuzzSession {
    client: Client<usize>,
    protocol: Protocol,
    /// Whether the client resumes its session.
    resumes: bool,
    declared: Option<u32>,
    now: Duration,
    published: usize,
    /// Published messages that are not answered yet.
    waiting: HashSet<usize>,
    /// Tickets of received messages that are not settled yet.
    unsettled: Vec<AckTicket>,
    written: u64,
}

impl FuzzSession {
    /// Reads until something ends the connection, but at least one piece.
    fn connection<'a>(&mut self, pieces: &mut impl Iterator<Item = &'a [u8]>) {
        let connect = Connect {
            clean_start: !self.resumes,
            maximum_packet_size: self.declared,
            ..Connect::new("c")
        };
        self.written = 0;
        self.client.connect(&connect, self.resumes, self.now);
        let mut decoder = Decoder::new(self.protocol, self.declared, MAX_MESSAGE_SIZE);
        let (mut input, mut heard) = (BytesMut::new(), 0);
        'connection: for piece in pieces {
            input.extend_from_slice(piece);
            heard += piece.len() as u64;
            self.now += Duration::from_secs(1);
            self.client.bytes_received(self.now);
            loop {
                let before = input.len();
                match decoder.decode(&mut input) {
                    Ok(Some(packet)) => {
                        assert!(input.len() < before, "a decoded packet must use up bytes");
                        let event = self.client.received(packet, self.now);
                        if self.on_event(event) {
                            break 'connection;
                        }
                    }
                    Ok(None) => break,
                    Err(violation) => {
                        self.client.disconnect(violation.code(), self.now);
                        break 'connection;
                    }
                }
            }
            self.client
                .check_deadlines(self.now, self.published.is_multiple_of(2));
            self.write();
            // The client answers each packet, and publishes 8 messages of 8 bytes in each round.
            // Once, it releases the 1,024 packet ids of an earlier process.
            assert!(
                self.written <= 1000 + 4 * 1024 + 100 * heard,
                "{} for {heard}",
                self.written
            );
        }
        self.write();
        for unanswered in self.client.disconnected(self.written) {
            self.is_answered(unanswered.claim);
        }
        assert!(self.waiting.is_empty(), "{:?} wait for ever", self.waiting);
        assert_eq!(self.client.unanswered(), 0);
    }

    /// Reacts to the event as a session would. Returns whether the connection has ended.
    fn on_event(&mut self, event: ClientEvent<usize>) -> bool {
        match event {
            ClientEvent::Connected(_) => {
                self.publish();
                let filter = TopicFilter::parse("t").expect("a filter");
                let wanted = Subscription {
                    filter,
                    qos: QoS::ExactlyOnce,
                    no_local: false,
                };
                let asked = self.client.subscribe(
                    &[wanted],
                    crate::RetainHandling::IfNew,
                    None,
                    REQUEST,
                    self.now,
                );
                asked.expect("it is connected");
                let asked = self.client.unsubscribe(&["u"], REQUEST, self.now);
                asked.expect("it is connected");
            }
            ClientEvent::Message(publish, ticket) => {
                if let Ok(message) = publish.content {
                    assert!(message.payload.len() <= MAX_MESSAGE_SIZE as usize);
                }
                self.unsettled.extend(ticket);
                // Keep every third ticket for later.
                if !self.unsettled.len().is_multiple_of(3)
                    && let Some(ticket) = self.unsettled.pop()
                {
                    let given = match self.unsettled.len() % 5 {
                        4 => AckDecision::Left,
                        _ => AckDecision::Settled,
                    };
                    self.client.settle(ticket, given, self.now);
                }
            }
            ClientEvent::Answered(claim, _) => {
                self.is_answered(claim);
                self.publish();
            }
            ClientEvent::Granted(claim, _) => assert_eq!(claim, REQUEST),
            ClientEvent::Refused(_) | ClientEvent::Disconnected(_) => return true,
            ClientEvent::Duplicate
            | ClientEvent::Released
            | ClientEvent::Authenticated
            | ClientEvent::PingAnswered
            | ClientEvent::Unsolicited(_)
            | ClientEvent::Nothing => {}
        }
        false
    }

    /// Publishes as much as the window allows. There are only a few different messages, so some are
    /// repeated.
    fn publish(&mut self) {
        for _ in 0..WINDOW {
            let qos = QoS::from_u8((self.published % 3) as u8).expect("a QoS");
            let payload = (self.published % 7).to_string();
            let topic = Topic::parse("t").expect("a topic");
            let message = Message {
                qos,
                ..Message::new(topic, payload)
            };
            self.published += 1;
            match self.client.publish(&message, self.published, self.now) {
                PublishResult::Sent => assert!(self.waiting.insert(self.published)),
                PublishResult::Finished(claim, _) => assert_eq!(claim, self.published),
                PublishResult::NotNow(_) => break,
            }
        }
        assert!(self.client.unanswered() <= usize::from(WINDOW));
    }

    fn write(&mut self) {
        let mut output = OutputBuffer::default();
        self.client.output(&mut output);
        self.written += output.len() as u64;
        let written: Vec<_> = self.client.written(self.written, self.now).collect();
        for claim in written {
            self.is_answered(claim);
        }
    }

    fn is_answered(&mut self, claim: usize) {
        assert!(self.waiting.remove(&claim), "{claim} is answered twice");
    }
}

#[cfg(test)]
mod tests {
    use bridge_testkit::SeededRng;

    use super::*;

    #[test]
    fn i25_no_bytes_of_a_broker_make_a_client_panic_or_leave_anyone_waiting() {
        let mut chance = SeededRng::new(9);
        let mut below = |bound: usize| chance.below(bound as u64) as usize;
        for seed in SEEDS {
            for end in 0..=seed.len() {
                listen(&seed[..end]);
            }
            for _ in 0..3_000 {
                let mut bytes = seed.to_vec();
                bytes[0] ^= (below(4) << 1) as u8;
                bytes[1] = below(40) as u8;
                for _ in 0..=below(5) {
                    let at = 2 + below(bytes.len() - 2);
                    match below(5) {
                        0 => bytes[at] ^= 1 << below(8),
                        1 => bytes[at] = below(256) as u8,
                        2 => drop(bytes.remove(at)),
                        3 => bytes.extend_from_within(at..),
                        _ => bytes.insert(at, below(256) as u8),
                    }
                }
                listen(&bytes);
            }
        }
    }
}
