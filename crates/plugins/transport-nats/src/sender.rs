//! Publishes batches, and waits for the acknowledgements of the streams.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_nats::jetstream::ErrorCode;
use async_nats::jetstream::publish::PublishAck;
use async_nats::jetstream::response::Response;
use async_nats::{PublishErrorKind, StatusCode, Subscriber};
use bridge_core::{Answer, BoxFuture, Outgoing, Refusal};
use bridge_transport_kit::{BatchSlot, LinkFault, Rounds, Sender};
use futures_util::future::try_join_all;
use futures_util::{FutureExt as _, StreamExt as _};
use tokio::sync::broadcast;
use tokio::time::{Instant, timeout};

use crate::connection::{NatsConnection, Violation};
use crate::{NatsBinding, NatsSettings, mapping};

/// After this time without an answer, the bridge asks whether a stream has the subjects. The server
/// sends no `no responders` if a plain subscriber has the subject.
const STREAM_LOOKUP_AFTER: Duration = Duration::from_secs(1);

pub(crate) struct NatsSender {
    nats: NatsConnection,
    rounds: Rounds,
}

/// The messages of one round, and where their answers come from.
struct Round<'a> {
    slots: Vec<&'a mut BatchSlot>,
    /// The subject of a reply ends with the position of its message.
    replies: Subscriber,
    violations: broadcast::Receiver<Violation>,
}

// === impl NatsSender ===

impl NatsSender {
    pub(crate) async fn connect(settings: Arc<NatsSettings>) -> Result<Self, LinkFault> {
        Ok(Self {
            nats: NatsConnection::open(&settings).await?,
            rounds: Rounds::default(),
        })
    }

    async fn send_batch(&self, batch: &mut [BatchSlot]) -> Result<(), LinkFault> {
        let binding = batch
            .first()
            .and_then(|slot| slot.outgoing.settings.get::<NatsBinding>());
        let (is_strict, began) = (binding.is_some_and(|it| it.strict_order), Instant::now());
        loop {
            let slots = self.rounds.next(batch, is_strict, began);
            let sizes = slots.iter().map(|slot| slot.outgoing.message.size());
            let Some(largest) = sizes.max() else {
                return Ok(());
            };
            let mut round = self.nats.wait(largest, self.publish(slots)).await??;
            self.collect(&mut round, largest).await?;
        }
    }

    async fn publish<'a>(&self, mut slots: Vec<&'a mut BatchSlot>) -> Result<Round<'a>, LinkFault> {
        let (client, violations) = (&self.nats.client, self.nats.violations());
        let inbox = client.new_inbox();
        let replies = client.subscribe(format!("{inbox}.*")).await;
        let replies = replies.map_err(|_| self.nats.ended())?;
        for (index, slot) in slots.iter_mut().enumerate() {
            let message = &slot.outgoing.message;
            let subject = message.topic.as_str();
            let (refusal, why) = match mapping::check_subject(subject) {
                Ok(()) => {
                    let headers = mapping::headers(&slot.outgoing);
                    let (reply, payload) = (format!("{inbox}.{index}"), message.payload.clone());
                    let sent = client.publish_with_reply_and_headers(
                        subject.to_owned(),
                        reply,
                        headers,
                        payload,
                    );
                    match sent.await {
                        Ok(()) => continue,
                        Err(error) if error.kind() == PublishErrorKind::MaxPayloadExceeded => {
                            (Refusal::TooLarge, error.to_string())
                        }
                        Err(_) => return Err(self.nats.ended()),
                    }
                }
                Err(why) => (Refusal::Rejected, why.to_owned()),
            };
            slot.answer = Some(Answer::Refused(refusal, format!("not sent: {why}")));
        }
        Ok(Round {
            slots,
            replies,
            violations,
        })
    }

    /// Returns when each message has an answer, or has to be published again.
    async fn collect(&self, round: &mut Round<'_>, largest: u64) -> Result<(), LinkFault> {
        let limit = self.nats.settings.answer_timeout_for(largest);
        // A retry waits the whole time: the server may not know the stream of another account or domain.
        let is_retry = round.slots.iter().all(|slot| slot.outgoing.is_retry());
        if !is_retry {
            round.take_answers(&self.nats, STREAM_LOOKUP_AFTER).await?;
            if round.open().next().is_none() {
                return Ok(());
            }
            // The client drops violations if many come at once. The next round finds the others.
            if round.has_forbidden() {
                return Ok(());
            }
            tokio::select! {
                biased;
                found = self.without_stream(round.subjects()) => round.answer_missing(&found?.0),
                // The requests wait behind the messages.
                () = tokio::time::sleep(limit) => {}
            }
        }
        round.take_answers(&self.nats, limit).await?;
        // This also shows whether the connection works, so that one subject does not end it (I35).
        let (missing, unknown) = self.without_stream(round.subjects()).await?;
        round.answer_missing(&missing);
        let mut detail = format!("no stream has acknowledged the message within {limit:?}");
        detail.extend(unknown.map(|why| format!("; {why}")));
        round.answer(|_| true, &Answer::Unavailable(detail));
        Ok(())
    }

    /// The subjects that no stream has, and why the server does not tell, if it does not.
    async fn without_stream(
        &self,
        subjects: HashSet<String>,
    ) -> Result<(HashSet<String>, Option<String>), LinkFault> {
        let (mut missing, mut unknown) = (HashSet::new(), None);
        let subjects: Vec<_> = subjects.into_iter().collect();
        // A few at a time, so that the client drops no violation.
        for subjects in subjects.chunks(64) {
            let answers = try_join_all(subjects.iter().map(|it| self.nats.streams(it))).await?;
            for (subject, streams) in subjects.iter().zip(answers) {
                match streams {
                    Ok(streams) => missing.extend(streams.is_empty().then(|| subject.clone())),
                    Err(refusal) => unknown = Some(refusal.detail),
                }
            }
            if unknown.is_some() {
                break;
            }
        }
        Ok((missing, unknown))
    }

    async fn why_refused(&self, subject: &str) -> Result<Option<String>, LinkFault> {
        if let Err(why) = mapping::check_subject(subject) {
            return Ok(Some(why.to_owned()));
        }
        Ok(match self.nats.streams(subject).await? {
            Ok(streams) => streams.is_empty().then(|| no_stream(subject)),
            // The user need not have the right to ask.
            Err(refusal) => (!refusal.is_forbidden).then_some(refusal.detail),
        })
    }
}

impl Sender for NatsSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.send_batch(batch))
    }

    fn probe<'a>(&'a self, test: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(self.why_refused(test.message.topic.as_str()))
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(self.nats.lost())
    }
}

// === impl Round ===

impl Round<'_> {
    fn open(&self) -> impl Iterator<Item = &Outgoing> {
        let open = self.slots.iter().filter(|slot| slot.answer.is_none());
        open.map(|slot| &slot.outgoing)
    }

    fn subjects(&self) -> HashSet<String> {
        self.open().map(|it| it.message.topic.to_string()).collect()
    }

    fn has_forbidden(&self) -> bool {
        let mut answers = self.slots.iter().map(|slot| &slot.answer);
        answers.any(|answer| matches!(answer, Some(Answer::Refused(Refusal::Forbidden, _))))
    }

    /// Answers the open messages of some subjects.
    fn answer(&mut self, has_subject: impl Fn(&str) -> bool, answer: &Answer) {
        for slot in self.slots.iter_mut().filter(|slot| slot.answer.is_none()) {
            if has_subject(slot.outgoing.message.topic.as_str()) {
                slot.answer = Some(answer.clone());
            }
        }
    }

    fn answer_missing(&mut self, subjects: &HashSet<String>) {
        self.take_ready();
        for subject in subjects {
            let answer = Answer::Refused(Refusal::NotFound, no_stream(subject));
            self.answer(|it| it == subject, &answer);
        }
    }

    /// Returns when each message has an answer, or none has come for `silence`.
    async fn take_answers(
        &mut self,
        nats: &NatsConnection,
        silence: Duration,
    ) -> Result<(), LinkFault> {
        while self.open().next().is_some() {
            let next = async {
                tokio::select! {
                    reply = self.replies.next() => {
                        self.take(&reply.ok_or_else(|| nats.ended())?);
                        self.take_ready();
                    }
                    Ok(violation) = self.violations.recv() => {
                        let subject = violation.subject()?;
                        let answer = Answer::Refused(Refusal::Forbidden, violation.0);
                        self.answer(|it| it == subject, &answer);
                    }
                    fault = nats.lost() => return Err(fault),
                }
                Ok(())
            };
            match timeout(silence, next).await {
                Ok(taken) => taken?,
                Err(_) => break,
            }
        }
        Ok(())
    }

    fn take_ready(&mut self) {
        while let Some(Some(reply)) = self.replies.next().now_or_never() {
            self.take(&reply);
        }
    }

    fn take(&mut self, reply: &async_nats::Message) {
        let index = reply.subject.rsplit('.').next();
        let index = index.and_then(|index| index.parse::<usize>().ok());
        let slot = index.and_then(|index| self.slots.get_mut(index));
        if let Some(slot) = slot.filter(|slot| slot.answer.is_none()) {
            slot.answer = answer(&slot.outgoing, reply.status, &reply.payload);
        }
    }
}

fn no_stream(subject: &str) -> String {
    format!("no responders: no stream has the subject `{subject}`")
}

/// What a reply means. `None` if it comes from a subscriber that is no stream.
fn answer(outgoing: &Outgoing, status: Option<StatusCode>, reply: &[u8]) -> Option<Answer> {
    if status == Some(StatusCode::NO_RESPONDERS) {
        let detail = no_stream(outgoing.message.topic.as_str());
        return Some(Answer::Refused(Refusal::NotFound, detail));
    }
    let error = match serde_json::from_slice::<PublishAck>(reply) {
        Ok(ack) if ack.sequence > 0 => {
            let binding = outgoing.settings.get::<NatsBinding>();
            let is_skipped = ack.duplicate && binding.is_some_and(|it| it.message_id.is_some());
            return Some(if is_skipped {
                Answer::Skipped
            } else {
                Answer::Accepted
            });
        }
        _ => match serde_json::from_slice::<Response<PublishAck>>(reply).ok()? {
            Response::Err { error } => error,
            // A cluster knows the id of a message before it has stored it, and may never store it.
            Response::Ok(_) => {
                let detail = "the stream knows the message id, but has not stored it";
                return Some(Answer::Unavailable(detail.to_owned()));
            }
        },
    };
    let detail = error.to_string();
    Some(match (error.error_code(), error.code()) {
        (
            ErrorCode::STREAM_MESSAGE_EXCEEDS_MAXIMUM | ErrorCode::STREAM_HEADER_EXCEEDS_MAXIMUM,
            _,
        ) => Answer::Refused(Refusal::TooLarge, detail),
        (
            ErrorCode::STREAM_STORE_FAILED
            | ErrorCode::ACCOUNT_RESOURCES_EXCEEDED
            | ErrorCode::INSUFFICIENT_RESOURCES
            | ErrorCode::MEMORY_RESOURCES_EXCEEDED
            | ErrorCode::STORAGE_RESOURCES_EXCEEDED,
            _,
        )
        | (_, 429) => Answer::Overloaded {
            detail,
            retry_after: None,
        },
        // The other errors are about the stream, for example that it is sealed.
        _ => Answer::Unavailable(detail),
    })
}
