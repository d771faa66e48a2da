//! Remembers the latest idempotency keys, so that a repeated request does not add a second message.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use bridge_core::Message;
use bridge_transport_kit::SettleState;
use ring::digest::{Context, SHA256};

/// How many keys are remembered.
const REMEMBERED: usize = 100_000;

type Fingerprint = [u8; 16];

/// The digests of a request with an `Idempotency-Key`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyedRequest {
    topic_and_key: Fingerprint,
    payload: Fingerprint,
}

/// An earlier request had the same path and key, but another body.
#[derive(Debug)]
pub(crate) struct KeyReused;

#[derive(Debug, Default)]
pub(crate) struct KnownKeys {
    messages: HashMap<Fingerprint, (Fingerprint, Arc<SettleState>)>,
    oldest_first: VecDeque<Fingerprint>,
}

impl KeyedRequest {
    pub(crate) fn new(key: &[u8], message: &Message) -> Self {
        Self {
            // A topic contains no NUL.
            topic_and_key: fingerprint(&[message.topic.as_str().as_bytes(), b"\0", key]),
            payload: fingerprint(&[&message.payload]),
        }
    }
}

impl KnownKeys {
    /// The message of the same request, if that has come before.
    pub(crate) fn find(
        &self,
        request: KeyedRequest,
    ) -> Result<Option<Arc<SettleState>>, KeyReused> {
        match self.messages.get(&request.topic_and_key) {
            Some((payload, _)) if *payload != request.payload => Err(KeyReused),
            known => Ok(known.map(|(_, progress)| progress.clone())),
        }
    }

    pub(crate) fn add(&mut self, request: KeyedRequest, progress: Arc<SettleState>) {
        if self.oldest_first.len() >= REMEMBERED
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.messages.remove(&oldest);
        }
        self.oldest_first.push_back(request.topic_and_key);
        self.messages
            .insert(request.topic_and_key, (request.payload, progress));
    }
}

fn fingerprint(parts: &[&[u8]]) -> Fingerprint {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(part);
    }
    context
        .finish()
        .as_ref()
        .first_chunk()
        .copied()
        .unwrap_or_default()
}
