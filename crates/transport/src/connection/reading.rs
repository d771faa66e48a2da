//! Reads from the broker: bytes, packets, and their meaning.

use std::io;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use bridge_core::ConnectionLimits;
use bridge_mqtt::{Bottleneck, ClientEvent, ConnectionParams, Disconnect, ProtocolViolation};
use tokio::time::Instant;
use tokio_util::io::poll_read_buf;
use tracing::warn;

use super::shared_client::{ResponseSlot, SubscribeResponse, answer_of};
use super::{
    ConnAckInfo, DECODE_BATCH, DisconnectReason, MessageHandler, MqttConnection, READ_BUFFER_BYTES,
};

impl<R: MessageHandler> MqttConnection<R> {
    /// Reads the available bytes, unless there is no room for more messages. Returns whether
    /// anything arrived.
    pub(super) fn read(&mut self, cx: &mut Context<'_>) -> Result<bool, DisconnectReason> {
        if self.violation.is_some() {
            return Ok(false);
        }
        let has_room = self
            .receive
            .as_mut()
            .is_some_and(|receive| receive.has_room(cx));
        self.listening = has_room || self.disconnecting || self.write_error.is_some();
        self.line.listening.store(self.listening, Ordering::Relaxed);
        if !self.listening {
            return Ok(false);
        }
        self.decoder.reserve(&mut self.input, self.read_capacity);
        if let Some((socket, bottleneck)) = self.socket.as_ref().zip(self.bottleneck) {
            // On a full line, a packet of TCP for each PUBACK would take a sixth of the bandwidth. Otherwise
            // it should not wait: a broker with Nagle's algorithm holds its next answers back until then.
            socket.set_quick_acknowledgements(bottleneck == Bottleneck::Answers);
        }
        let read = poll_read_buf(Pin::new(&mut self.stream), cx, &mut self.input);
        let received = self.stream.take_received();
        match read {
            // A part of a TLS record or of a WebSocket frame is a sign of life too.
            Poll::Pending if received => {}
            Poll::Pending => return Ok(false),
            Poll::Ready(Ok(0)) => return Err(self.closed(DisconnectReason::ClosedByPeer)),
            Poll::Ready(Ok(bytes)) => {
                self.read_capacity =
                    (bytes * 2).clamp(*READ_BUFFER_BYTES.start(), *READ_BUFFER_BYTES.end());
            }
            Poll::Ready(Err(error)) => return Err(self.closed(error.into())),
        }
        if !self.process_input()? {
            self.line.fragments.fetch_add(1, Ordering::Relaxed);
        } else if self.history.has_unconfirmed_ack && self.line.lock().unanswered() == 0 {
            // A busy machine can delay the close by any time. Only a later packet rules it out.
            self.line.with_client(bridge_mqtt::Client::ping);
        }
        self.report_confirmed();
        self.line.activity.notify_waiters();
        Ok(true)
    }

    /// The ending after reading has failed. An earlier write error explains more, unless the read
    /// error comes from TLS.
    pub(super) fn closed(&mut self, disconnect_reason: DisconnectReason) -> DisconnectReason {
        match (self.write_error.take(), disconnect_reason) {
            (Some(_), DisconnectReason::Failed(error))
                if error.kind() == io::ErrorKind::InvalidData =>
            {
                error.into()
            }
            (Some((error, _)), _) => error.into(),
            (None, disconnect_reason) => disconnect_reason,
        }
    }

    /// Processes the bytes that were read. Returns whether they completed a packet.
    fn process_input(&mut self) -> Result<bool, DisconnectReason> {
        let mut completed = false;
        loop {
            let mut violation = None;
            let now = self.line.now();
            let mut client = self.line.lock();
            if !completed {
                // Otherwise the client would take the end of the input for the start of a packet.
                client.bytes_received(now);
            }
            while self.events.len() < DECODE_BATCH {
                let decoded = self.decoder.decode(&mut self.input);
                completed |= matches!(decoded, Ok(Some(_)));
                match decoded {
                    Ok(Some(packet)) => match client.received(packet, now) {
                        ClientEvent::Nothing => {}
                        event => {
                            // Handle this event first: it changes the state in which the next
                            // packets are handled.
                            let turns = matches!(
                                event,
                                ClientEvent::Connected(_)
                                    | ClientEvent::Refused(_)
                                    | ClientEvent::Disconnected(_)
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
            self.bottleneck = client.bottleneck();
            drop(client);
            let mut events = std::mem::take(&mut self.events);
            let count = events.len();
            for event in events.drain(..) {
                self.on_event(event)?;
            }
            self.events = events;
            if self.decoder.ignored_errors() > self.ignored_errors {
                self.ignored_errors = self.decoder.ignored_errors();
                self.on_unexpected_packet("a packet with an invalid text or property");
            }
            if let Some(violation) = violation {
                self.on_violation(violation);
                return Ok(completed);
            }
            if count == 0 {
                return Ok(completed);
            }
        }
    }

    fn on_event(&mut self, event: ClientEvent<ResponseSlot>) -> Result<(), DisconnectReason> {
        let counters = &self.counters;
        self.history.has_unconfirmed_ack = false;
        match event {
            ClientEvent::Connected(params) => self.connected(*params),
            ClientEvent::Refused(connack) if self.line.lock().is_reauthenticating() => {
                return Err(DisconnectReason::RenewalRefused((
                    connack.code,
                    connack.reason_string,
                )));
            }
            ClientEvent::Refused(connack) => return Err(DisconnectReason::refused(*connack)),
            // These codes would otherwise be taken for the refusal of a message (I35).
            ClientEvent::Disconnected(Disconnect {
                code,
                reason_string,
                ..
            }) if matches!(code.get(), 0x86 | 0x87 | 0x8C)
                && self.line.lock().is_reauthenticating() =>
            {
                return Err(DisconnectReason::RenewalRefused((code, reason_string)));
            }
            ClientEvent::Authenticated => self.line.authenticated.notify_waiters(),
            ClientEvent::Disconnected(disconnect) => {
                return Err(DisconnectReason::disconnected(disconnect));
            }
            ClientEvent::Message(publish, ticket) => {
                self.history.made_progress = true;
                self.line.received_count.fetch_add(1, Ordering::AcqRel);
                if let Some(receive) = &mut self.receive {
                    receive.message(publish, ticket);
                }
            }
            ClientEvent::Duplicate => {
                self.line.received_count.fetch_add(1, Ordering::AcqRel);
                counters.recognised();
            }
            ClientEvent::Answered(claim, ack) => {
                let (history, now) = (&mut self.history, Some(Instant::now()));
                history.refused_filter = None;
                history.refused_message = now.filter(|_| ack.code.is_refusal());
                if !ack.code.is_refusal() {
                    (history.made_progress, history.accepted) = (true, now);
                    history.has_unconfirmed_ack = history.confirms_acks;
                }
                claim.complete(answer_of(ack), counters);
            }
            ClientEvent::Granted(ResponseSlot::Request(waiting), answer) => {
                self.history.subscribed = true;
                let is_refusal = answer.codes.iter().any(|code| code.is_refusal());
                self.history.refused_filter = is_refusal.then(Instant::now);
                self.history.refused_message = None;
                self.receive.iter_mut().for_each(R::request_answered);
                let received_count = self.line.received_count.load(Ordering::Acquire);
                // The receiver may have stopped waiting.
                let _ = waiting.send(SubscribeResponse {
                    answer,
                    received_count,
                });
            }
            ClientEvent::Released => self.line.progress.notify_waiters(),
            ClientEvent::Unsolicited(packet) => self.on_unexpected_packet(packet),
            ClientEvent::Granted(..) | ClientEvent::PingAnswered | ClientEvent::Nothing => {}
        }
        Ok(())
    }

    pub(super) fn connected(&mut self, params: ConnectionParams) {
        let (limits, mut birth) = (self.config.limits.restrict(limits(&params)), None);
        self.window_permits.add_permits(usize::from(limits.window));
        // Count the connection before anything is sent that others can see.
        self.connected_guard.begins();
        if let Some(online) = self.status.take().and_then(|it| it.online(&limits)) {
            birth = self.line.publish_status(&online, &self.window_permits);
        }
        // On MQTT 3.1.1, a resumed session sends no SUBSCRIBE.
        self.history.subscribed = params.connack.session_present;
        if let Some(receive) = &mut self.receive {
            receive.connected(&params);
        }
        // The broker may have set a shorter keep-alive, so check the time again now.
        self.timer.as_mut().reset(Instant::now());
        self.connack_info = Some(ConnAckInfo {
            connack: params.connack,
            limits,
            birth,
        });
    }

    /// Counts a packet that the client ignores, and logs the first one of each connection.
    fn on_unexpected_packet(&mut self, packet: &'static str) {
        self.counters.odd_packets.add(1);
        if !std::mem::replace(&mut self.logged_unexpected, true) {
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
    fn on_violation(&mut self, violation: ProtocolViolation) {
        self.line
            .with_client(|client, now| client.disconnect(violation.code(), now));
        self.violation = Some(violation);
    }
}

/// The limits from the CONNACK.
fn limits(params: &ConnectionParams) -> ConnectionLimits {
    let connack = &params.connack;
    ConnectionLimits {
        window: params.window,
        connections: 1,
        maximum_packet_size: connack.maximum_packet_size,
        maximum_qos: connack.maximum_qos,
        retain_available: connack.retain_available,
    }
}
