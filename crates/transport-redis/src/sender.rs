//! Adds messages to streams.
//!
//! A batch is one transaction. In a plain pipeline, a server that is almost full could refuse one
//! message and accept the next, which would change their order.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{Answer, BoxFuture, Reason, Refusal};
use bridge_transport_kit::{BatchSlot, LinkFault, Sender};
use redis::Value;

use crate::connection::{RedisConnection, unexpected, words};
use crate::entry;

/// The time between two pings, which find a lost connection while no message is sent.
const PING: Duration = Duration::from_secs(2);

/// No setting of Redis limits the size of a value below this.
const SMALLEST_LIMIT: u64 = 1 << 20;

impl RedisConnection {
    /// Whether the message may be too large, and this connection has ended while a new one works.
    /// A connection that is only silent says nothing about the message.
    async fn has_closed_on(&self, slot: &BatchSlot) -> bool {
        slot.outgoing.message.size() > SMALLEST_LIMIT
            && self.activity.idle() < self.settings.answer_timeout
            && self.ping().await.is_err()
            && Self::open(self.settings.clone()).await.is_ok()
    }

    /// Sends the messages in one transaction. If Redis refuses one of them before the transaction
    /// runs, it runs none, and the others get no answer.
    async fn transact(&self, slots: Vec<&mut BatchSlot>) -> Result<(), LinkFault> {
        let mut pipeline = redis::pipe();
        pipeline.cmd("MULTI");
        let mut largest = 0;
        for slot in &slots {
            largest = largest.max(slot.outgoing.message.size());
            pipeline.add_command(entry::add(&self.settings, &slot.outgoing));
        }
        let replies = self.call_all(pipeline.cmd("EXEC"), largest).await?;
        let [_, queued @ .., executed] = replies.as_slice() else {
            return Err(unexpected());
        };
        // If the user may not use MULTI, each command has run at once and has its own reply.
        let replies = match executed {
            Value::Array(results) => results,
            _ => queued,
        };
        let (mut fault, mut answered) = (None, false);
        for (slot, reply) in slots.into_iter().zip(replies) {
            match answer(reply) {
                Ok(answer) => slot.answer = answer,
                Err(new) => fault = fault.or(Some(new)),
            }
            answered |= slot.answer.is_some();
        }
        match (fault, executed) {
            (Some(fault), _) => Err(fault),
            (None, _) if answered => Ok(()),
            // The server became full or read-only after the last command.
            (None, Value::ServerError(error)) => Err(LinkFault::Unavailable(words(error))),
            (None, _) => Err(unexpected()),
        }
    }
}

impl Sender for RedisConnection {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async move {
            while batch.iter().any(|slot| slot.answer.is_none()) {
                let open = batch.iter_mut().filter(|slot| slot.answer.is_none());
                if let Err(fault) = self.transact(open.collect()).await {
                    if let [slot] = batch
                        && self.has_closed_on(slot).await
                    {
                        let detail = format!(
                            "Redis closes the connection on this message ({fault}); check `proto-max-bulk-len`"
                        );
                        slot.answer = Some(Answer::Failed {
                            reason: Reason::DestinationFailed,
                            detail: Some(detail),
                        });
                    }
                    return Err(fault);
                }
            }
            Ok(())
        })
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(async {
            loop {
                tokio::time::sleep(PING).await;
                // A ping would wait behind the batch, which has a deadline of its own.
                if self.is_sending.load(Ordering::Relaxed) {
                    continue;
                }
                // An error is an answer too. Only the reply to a message decides what it means.
                if let Err(fault) = self.call(&redis::cmd("PING")).await {
                    return fault;
                }
            }
        })
    }
}

/// What the reply to an `XADD` means. Only the code of an error decides this (I01).
fn answer(reply: &Value) -> Result<Option<Answer>, LinkFault> {
    let error = match reply {
        Value::BulkString(_) => return Ok(Some(Answer::Accepted)),
        Value::ServerError(error) => error,
        _ => return Ok(None),
    };
    let words = words(error);
    match error.code() {
        "NOPERM" => Ok(Some(Answer::Refused(Refusal::Forbidden, words))),
        // Redis takes any fields, so these errors are about the key, and not about the message (I35).
        "WRONGTYPE" => Ok(Some(Answer::Refused(Refusal::NotFound, words))),
        "ERR" => Ok(Some(Answer::Unavailable(words))),
        "OOM" | "BUSY" | "MISCONF" | "NOREPLICAS" | "TRYAGAIN" => Err(LinkFault::Overloaded {
            words,
            retry_after: None,
        }),
        "MOVED" | "ASK" | "CROSSSLOT" => Err(LinkFault::Unavailable(format!(
            "{words}; the bridge does not support Redis Cluster"
        ))),
        // For example READONLY: a new connection may reach the new primary.
        _ => Err(LinkFault::Unavailable(words)),
    }
}
