//! Reads from the broker: bytes, packets, and their meaning.

use std::io;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use bridge_core::Limits;
use bridge_mqtt::{Event, Violation, Welcome};
use bytes::BytesMut;
use tokio::time::Instant;
use tokio_util::io::poll_read_buf;
use tracing::warn;

use super::line::{Claim, Granted, answer_of};
use super::{BATCH, Connection, Ending, Greeting, READ, Receive};

impl<R: Receive> Connection<R> {
    /// Reads the available bytes, unless there is no room for more messages. Returns whether
    /// anything arrived.
    pub(super) fn read(&mut self, cx: &mut Context<'_>) -> Result<bool, Ending> {
        if self.violation.is_some() {
            return Ok(false);
        }
        let has_room = self
            .receive
            .as_mut()
            .is_some_and(|receive| receive.has_room(cx));
        self.listening = has_room || self.leaving || self.broken.is_some();
        self.line.listening.store(self.listening, Ordering::Relaxed);
        if !self.listening {
            return Ok(false);
        }
        self.make_room();
        let read = poll_read_buf(Pin::new(&mut self.stream), cx, &mut self.input);
        let received = self.stream.take_received();
        match read {
            // A part of a TLS record or of a WebSocket frame is a sign of life too.
            Poll::Pending if received => {}
            Poll::Pending => return Ok(false),
            Poll::Ready(Ok(0)) => return Err(self.closed(Ending::ClosedByPeer)),
            Poll::Ready(Ok(bytes)) => self.room = (bytes * 2).clamp(*READ.start(), *READ.end()),
            Poll::Ready(Err(error)) => return Err(self.closed(error.into())),
        }
        if !self.take_in()? {
            self.line.fragments.fetch_add(1, Ordering::Relaxed);
        }
        self.line.heard.notify_waiters();
        Ok(true)
    }

    /// Allocates exactly the missing bytes for a large message, which keeps this memory for as long
    /// as it exists.
    fn make_room(&mut self) {
        match self.decoder.missing(&self.input) {
            Some(missing) if missing > self.room => {
                if self.input.capacity() - self.input.len() < missing {
                    let mut exact = BytesMut::with_capacity(self.input.len() + missing);
                    exact.extend_from_slice(&self.input);
                    self.input = exact;
                }
            }
            _ => self.input.reserve(self.room),
        }
    }

    /// The ending after reading has failed. An earlier write error explains more, unless the read
    /// error comes from TLS.
    pub(super) fn closed(&mut self, ending: Ending) -> Ending {
        match (self.broken.take(), ending) {
            (Some(_), Ending::Failed(error)) if error.kind() == io::ErrorKind::InvalidData => {
                error.into()
            }
            (Some((error, _)), _) => error.into(),
            (None, ending) => ending,
        }
    }

    /// Processes the bytes that were read. Returns whether they completed a packet.
    fn take_in(&mut self) -> Result<bool, Ending> {
        let mut completed = false;
        loop {
            let mut violation = None;
            let now = self.line.now();
            let mut client = self.line.lock();
            client.heard(now);
            while self.events.len() < BATCH {
                let decoded = self.decoder.decode(&mut self.input);
                completed |= matches!(decoded, Ok(Some(_)));
                match decoded {
                    Ok(Some(packet)) => match client.received(packet, now) {
                        Event::Nothing => {}
                        event => {
                            // Handle this event first: it changes the state in which the next
                            // packets are handled.
                            let turns = matches!(
                                event,
                                Event::Connected(_) | Event::Refused(_) | Event::Disconnected(_)
                            );
                            self.events.push(event);
                            if turns {
                                break;
                            }
                        }
                    },
                    Ok(None) => break,
                    Err(other) => {
                        violation = Some(other);
                        break;
                    }
                }
            }
            drop(client);
            let mut events = std::mem::take(&mut self.events);
            let count = events.len();
            for event in events.drain(..) {
                self.happened(event)?;
            }
            self.events = events;
            if self.decoder.flawed() > self.flawed {
                self.flawed = self.decoder.flawed();
                self.odd("a packet with an invalid text or property");
            }
            if let Some(violation) = violation {
                self.violated(violation);
                return Ok(completed);
            }
            if count == 0 {
                return Ok(completed);
            }
        }
    }

    fn happened(&mut self, event: Event<Claim>) -> Result<(), Ending> {
        let counters = &self.counters;
        match event {
            Event::Connected(welcome) => self.connected(*welcome),
            Event::Refused(connack) => return Err(Ending::refused(*connack)),
            Event::Disconnected(disconnect) => return Err(Ending::disconnected(disconnect)),
            Event::Message(publish, ticket) => {
                self.course.useful = true;
                self.line.came.fetch_add(1, Ordering::AcqRel);
                if let Some(receive) = &mut self.receive {
                    receive.message(publish, ticket);
                }
            }
            Event::Recognised => {
                self.line.came.fetch_add(1, Ordering::AcqRel);
                counters.recognised();
            }
            Event::Answered(claim, ack) => {
                if ack.code.is_refusal() {
                    self.course.refused = Some(Instant::now());
                } else {
                    (self.course.useful, self.course.refused) = (true, None);
                    self.course.accepted = Some(Instant::now());
                }
                claim.told(answer_of(ack), counters);
            }
            Event::Granted(Claim::Request(waiting), answer) => {
                let came = self.line.came.load(Ordering::Acquire);
                // The receiver may have stopped waiting.
                let _ = waiting.send(Granted { answer, came });
            }
            Event::Released => self.line.progress.notify_waiters(),
            Event::Unasked(packet) => self.odd(packet),
            Event::Granted(..) | Event::Nothing => {}
        }
        Ok(())
    }

    pub(super) fn connected(&mut self, welcome: Welcome) {
        let (limits, mut birth) = (limits(&welcome), None);
        self.places.add_permits(usize::from(limits.window));
        // Count the connection before anything is sent that others can see.
        self.standing.begins();
        if let Some(status) = self.status.take() {
            birth = self.line.announce(&status.online(&limits), &self.places);
        }
        if let Some(receive) = &mut self.receive {
            receive.connected(&welcome);
        }
        // The broker may have set a shorter keep-alive, so check the time again now.
        self.beat.as_mut().reset(Instant::now());
        self.greeting = Some(Greeting {
            connack: welcome.connack,
            limits,
            birth,
        });
    }

    /// Counts a packet that the client ignores, and logs the first one of each connection.
    fn odd(&mut self, packet: &'static str) {
        self.counters.odd_packets.add(1);
        if !std::mem::replace(&mut self.told_odd, true) {
            warn!(
                event = "odd_packet_received",
                session = %self.config.name,
                broker = %self.config.brokers,
                packet,
                "the broker sent an unexpected or partly invalid packet; the bridge ignores what \
                 it cannot use, and counts such packets"
            );
        }
    }

    /// Stops reading after a violation, and disconnects with its reason code where MQTT has one.
    fn violated(&mut self, violation: Violation) {
        self.line
            .with_client(|client, now| client.disconnect(violation.code(), now));
        self.violation = Some(violation);
    }
}

/// The limits from the CONNACK.
fn limits(welcome: &Welcome) -> Limits {
    let connack = &welcome.connack;
    Limits {
        window: welcome.window,
        maximum_packet_size: connack.maximum_packet_size,
        maximum_qos: connack.maximum_qos,
        retain_available: connack.retain_available,
    }
}
