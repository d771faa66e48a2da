//! Remembers the latest idempotency keys, so that a repeated request does not add a second message.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use bridge_core::Message;
use bridge_transport_kit::SettleState;
use data_encoding::BASE64_NOPAD;
use ring::digest::{Context, SHA256};

/// How many keys are remembered.
pub(crate) const REMEMBERED: usize = 100_000;

type Fingerprint = [u8; 16];

/// The digests of a request with an `Idempotency-Key`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    /// The requests that the [log](crate::key_log) does not have yet.
    unsaved: Vec<(KeyedRequest, Arc<SettleState>)>,
}

impl KeyedRequest {
    pub(crate) fn new(key: &[u8], message: &Message) -> Self {
        Self {
            // A topic contains no NUL.
            topic_and_key: fingerprint(&[message.topic.as_str().as_bytes(), b"\0", key]),
            payload: fingerprint(&[&message.payload]),
        }
    }

    /// The request as a line of text, without its end.
    pub(crate) fn encode(self) -> String {
        BASE64_NOPAD.encode(&[self.topic_and_key, self.payload].concat())
    }

    pub(crate) fn decode(line: &str) -> Option<Self> {
        let bytes = BASE64_NOPAD.decode(line.as_bytes()).ok()?;
        let (topic_and_key, payload) = bytes.split_first_chunk()?;
        Some(Self {
            topic_and_key: *topic_and_key,
            payload: payload.try_into().ok()?,
        })
    }
}

impl KnownKeys {
    /// Begins with requests whose messages have settled, the oldest first.
    pub(crate) fn of_settled(requests: Vec<KeyedRequest>) -> Self {
        let (mut keys, settled) = (Self::default(), Arc::new(SettleState::already_settled()));
        for request in requests {
            keys.remember(request, settled.clone());
        }
        keys
    }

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
        self.unsaved.push((request, progress.clone()));
        self.remember(request, progress);
    }

    /// The requests that have settled since the last call. No other key may be saved: after a crash,
    /// the repeat of its request would be answered with 202 although the message is gone.
    pub(crate) fn take_settled(&mut self) -> Vec<KeyedRequest> {
        let settled = self
            .unsaved
            .extract_if(.., |(_, progress)| progress.is_settled());
        settled.map(|(request, _)| request).collect()
    }

    fn remember(&mut self, request: KeyedRequest, progress: Arc<SettleState>) {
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

pub(crate) fn fingerprint(parts: &[&[u8]]) -> Fingerprint {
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
