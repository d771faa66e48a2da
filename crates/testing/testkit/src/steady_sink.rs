//! A destination that is always connected.

use std::future::{pending, ready};
use std::sync::{Mutex, MutexGuard};

use bridge_core::{
    AckPacket, Answer, BoxFuture, ConnectionLimits, LinkState, Publication, QoS, Reason,
    ReasonCode, Sink,
};

/// A destination that is always connected and gives every message the same answer. At first it
/// accepts all messages.
#[derive(Debug)]
pub struct SteadySink(Mutex<SteadySinkState>);

#[derive(Debug)]
struct SteadySinkState {
    answer: Answer,
    offered: u64,
    accepted: Vec<String>,
}

impl Default for SteadySink {
    fn default() -> Self {
        Self(Mutex::new(SteadySinkState {
            answer: answered(0),
            offered: 0,
            accepted: Vec::new(),
        }))
    }
}

impl SteadySink {
    /// Answers with this code from now on.
    pub fn answer_with(&self, code: u8) {
        self.state().answer = answered(code);
    }

    /// Answers with this code and this text from now on.
    pub fn answer_with_text(&self, code: u8, text: &str) {
        self.state().answer = Answer::Answered {
            by: AckPacket::PubAck,
            code: ReasonCode::new(code),
            reason_string: Some(text.into()),
        };
    }

    /// From now on, fails without a verdict.
    pub fn fail(&self) {
        self.state().answer = Answer::Failed {
            reason: Reason::DestinationFailed,
            detail: None,
        };
    }

    /// How many messages the sink has received.
    pub fn offered(&self) -> u64 {
        self.state().offered
    }

    /// The payloads of the accepted messages, in order.
    pub fn accepted(&self) -> Vec<String> {
        self.state().accepted.clone()
    }

    fn state(&self) -> MutexGuard<'_, SteadySinkState> {
        self.0.lock().unwrap()
    }
}

fn answered(code: u8) -> Answer {
    Answer::Answered {
        by: AckPacket::PubAck,
        code: ReasonCode::new(code),
        reason_string: None,
    }
}

impl Sink for SteadySink {
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        let mut state = self.state();
        for Publication { outgoing, reply } in run {
            state.offered += 1;
            if matches!(&state.answer, Answer::Answered { code, .. } if !code.is_refusal()) {
                let payload = String::from_utf8_lossy(&outgoing.message.payload);
                state.accepted.push(payload.into_owned());
            }
            reply.send(Ok(state.answer.clone()));
        }
        Box::pin(ready(()))
    }

    fn link(&self) -> LinkState {
        LinkState::Up {
            epoch: 1,
            after_refusal: false,
            idle_for: std::time::Duration::ZERO,
            limits: ConnectionLimits {
                window: 100,
                connections: 1,
                maximum_packet_size: None,
                maximum_qos: QoS::ExactlyOnce,
                retain_available: true,
            },
        }
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        let link = self.link();
        Box::pin(async move {
            if link == seen {
                pending::<()>().await;
            }
            link
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}
