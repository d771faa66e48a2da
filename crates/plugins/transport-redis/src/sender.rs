//! Adds messages to streams.
//!
//! Entries are added in transactions, one at a time. In a plain pipeline, a server that is almost full
//! could refuse one message and accept the next, which would change their order. While a transaction
//! runs, further calls wait. They share the next transaction.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Answer, BoxFuture, Outgoing, Refusal, Unanswered};
use bridge_transport_kit::{BatchSlot, LinkFault, Sender};
use parking_lot::{Mutex, MutexGuard};
use redis::{Cmd, Value, cmd};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tracing::warn;

use crate::connection::{CLUSTER_NODE, RedisConnection};
use crate::replicas::{ReplicaDecision, ReplicaReport, SharedReplicaWatch};
use crate::socket::{describe, unexpected};
use crate::{RedisSettings, entry};

/// The time between two pings, which find a lost connection while no message is sent.
const PING: Duration = Duration::from_secs(2);
/// No setting of Redis limits the size of a value below this.
const SMALLEST_LIMIT: u64 = 1 << 20;
/// Calls share a transaction up to this size. Redis serves no other client while it runs. With the
/// whole window of a binding in one transaction, Redis and the bridge would wait for each other.
const TRANSACTION_BYTES: u64 = 512 << 10;

pub(crate) struct RedisSender {
    redis: RedisConnection,
    waiting: Mutex<VecDeque<WaitingCall>>,
    /// The right to run a transaction; the lock is fair. The value is how many bytes several calls may
    /// have together. It begins at zero after each fault, for a narrow line or an almost full server.
    turn: tokio::sync::Mutex<u64>,
    has_written: AtomicBool,
}

/// How the sender finds new replicas.
#[derive(Clone, Copy)]
enum ReplicaQuestion {
    /// With Sentinels: how many replicas have the latest entry.
    Count,
    /// By default: a [`ReplicaReport`].
    Report,
}

struct WaitingCall {
    entries: Vec<PreparedEntry>,
    done: oneshot::Sender<(Vec<PreparedEntry>, Result<(), LinkFault>)>,
}

struct PreparedEntry {
    outgoing: Outgoing,
    size: u64,
    answer: Option<Answer>,
}

impl ReplicaQuestion {
    fn commands(self) -> Vec<Cmd> {
        // This says at once how many replicas have the latest entry of the connection.
        let count = cmd("WAIT").arg((0_u8, 1_u8)).clone();
        match self {
            Self::Count => vec![count],
            Self::Report => vec![cmd("INFO").arg("replication").clone(), count],
        }
    }
}

impl RedisSender {
    pub(crate) async fn connect(settings: Arc<RedisSettings>) -> Result<Self, LinkFault> {
        let limit = settings.connect_timeout / 4;
        let redis = RedisConnection::open(settings).await?;
        // Without enough replicas, each attempt would add its entries once more.
        if let Some((wait, needed)) = wait_for_replicas(&redis, limit) {
            confirmed(&redis.call(&wait).await?, needed)?;
        }
        let sender = Self {
            redis,
            waiting: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
            has_written: AtomicBool::new(false),
        };
        if sender.replica_watch().is_some() {
            sender.ask(ReplicaQuestion::Report).await?;
        }
        Ok(sender)
    }

    /// `None` if the file says for which replicas to wait.
    fn replica_watch(&self) -> Option<&SharedReplicaWatch> {
        let options = &self.redis.settings.options;
        let is_default = options.sentinel.is_none() && options.min_replicas.is_none();
        is_default.then_some(&options.replica_watch)
    }

    fn due_question(&self) -> Option<ReplicaQuestion> {
        if self.redis.settings.options.sentinel.is_some() {
            // The Sentinels learn of a new replica up to ten seconds late, and meanwhile it could confirm
            // entries in the place of a promoted one. Before the first entry, a replica that hangs would
            // count too.
            let has_written = self.has_written.load(Ordering::Relaxed);
            return has_written.then_some(ReplicaQuestion::Count);
        }
        if self.redis.replicas.load(Ordering::Relaxed) > 0 {
            return None;
        }
        let is_due = self.replica_watch()?.lock().is_question_due(Instant::now());
        is_due.then_some(ReplicaQuestion::Report)
    }

    async fn ask(&self, question: ReplicaQuestion) -> Result<(), LinkFault> {
        let replies = self.redis.call_each(question.commands()).await?;
        self.note_replicas(question, &replies);
        Ok(())
    }

    fn note_replicas(&self, question: ReplicaQuestion, replies: &[Value]) {
        let settings = &self.redis.settings;
        let count = match (question, replies) {
            (ReplicaQuestion::Count, [Value::Int(count)]) => {
                usize::try_from(*count).unwrap_or_default()
            }
            (ReplicaQuestion::Count, _) => 0,
            (ReplicaQuestion::Report, _) => {
                let report = ReplicaReport::of(replies);
                let decision = settings
                    .options
                    .replica_watch
                    .lock()
                    .decide(report, Instant::now());
                if let ReplicaDecision::SkipAndWarn(why) = decision {
                    warn!(event = "replica_not_awaited", session = %settings.name, reason = why.reason(), "the bridge does not wait for a replica of Redis, so a failover can lose entries; set `min_replicas: 1` to always wait, or `min_replicas: 0` to accept this");
                }
                usize::from(decision == ReplicaDecision::Wait)
            }
        };
        self.redis.replicas.fetch_max(count, Ordering::Relaxed);
    }

    /// Checks the reply to the `WAIT` of a transaction.
    fn note_wait(&self, reply: &Value, needed: usize) -> Result<(), LinkFault> {
        match (self.replica_watch(), reply) {
            (Some(watch), Value::Int(0)) => watch.lock().timed_out(Instant::now()),
            (Some(watch), Value::Int(_)) => watch.lock().confirmed(),
            _ => {}
        }
        confirmed(reply, needed)
    }

    fn waiting(&self) -> MutexGuard<'_, VecDeque<WaitingCall>> {
        self.waiting.lock()
    }

    async fn add(&self, batch: &mut [BatchSlot]) -> Result<(), LinkFault> {
        let prepare = |slot: &BatchSlot| PreparedEntry {
            outgoing: slot.outgoing.clone(),
            size: slot.outgoing.message.size(),
            answer: None,
        };
        let (entries, (done, mut result)) =
            (batch.iter().map(prepare).collect(), oneshot::channel());
        self.waiting().push_back(WaitingCall { entries, done });
        let mut shared_bytes = self.turn.lock().await;
        let (mut entries, result) = loop {
            match result.try_recv() {
                Ok(result) => break result,
                Err(oneshot::error::TryRecvError::Empty) => self.run_next(&mut shared_bytes).await,
                // The sink has ended the call that had these entries in its transaction.
                Err(oneshot::error::TryRecvError::Closed) => {
                    break (
                        Vec::new(),
                        Err(LinkFault::unavailable("a transaction was given up")),
                    );
                }
            }
        };
        // The calls that wait now have begun before the sink knows this result. None of their entries
        // may overtake one that has to be sent again (I08).
        let is_final = |entry: &PreparedEntry| entry.answer.as_ref().is_some_and(Answer::is_final);
        if result.is_ok() && entries.iter().all(is_final) {
            // The next transaction is written first, so Redis runs it while the lane takes these answers.
            drop(shared_bytes);
            tokio::task::yield_now().await;
        } else if result.is_err() {
            for call in self.waiting().drain(..) {
                let _ = call.done.send((call.entries, result.clone()));
            }
        } else {
            let mut waiting = self.waiting();
            let later = waiting.iter_mut().flat_map(|call| &mut call.entries);
            recall_later(entries.iter_mut().chain(later));
        }
        for (slot, entry) in batch.iter_mut().zip(entries) {
            slot.answer = entry.answer;
        }
        result
    }

    /// Sends the first waiting calls, and gives each its result.
    async fn run_next(&self, shared_bytes: &mut u64) {
        let mut calls: Vec<_> = {
            let (mut waiting, mut bytes) = (self.waiting(), 0);
            let fits = |call: &&WaitingCall| {
                // A message that may be too large goes alone, so that it can be blamed.
                bytes += call.entries.iter().map(|entry| entry.size).sum::<u64>();
                bytes <= *shared_bytes
            };
            let count = waiting
                .iter()
                .take_while(fits)
                .count()
                .max(1)
                .min(waiting.len());
            waiting.drain(..count).collect()
        };
        let began = Instant::now();
        let mut entries: Vec<_> = calls
            .iter_mut()
            .flat_map(|call| &mut call.entries)
            .collect();
        let result = self.add_all(&mut entries).await;
        if result.is_err() {
            *shared_bytes = 0;
        } else if began.elapsed() < self.redis.settings.answer_timeout / 4 {
            *shared_bytes = TRANSACTION_BYTES.min(*shared_bytes * 2 + 1_024);
        }
        for call in calls {
            // The sink may have ended the call.
            let _ = call.done.send((call.entries, result.clone()));
        }
    }

    async fn add_all(&self, entries: &mut [&mut PreparedEntry]) -> Result<(), LinkFault> {
        loop {
            recall_later(entries.iter_mut().map(|entry| &mut **entry));
            if entries.iter().all(|entry| entry.answer.is_some()) {
                return Ok(());
            }
            let open = entries.iter_mut().filter(|entry| entry.answer.is_none());
            let result = self
                .transact(open.map(|entry| &mut **entry).collect())
                .await;
            match (result, &*entries) {
                (Err(LinkFault::Closed(why)), [entry]) if entry.size > SMALLEST_LIMIT => {
                    return Err(LinkFault::Closed(format!(
                        "{why}; check `proto-max-bulk-len` and `client-query-buffer-limit`"
                    )));
                }
                (result, _) => result?,
            }
        }
    }

    /// Sends the entries in one transaction. If Redis refuses one of them before the transaction
    /// runs, it runs none, and the others get no answer.
    async fn transact(&self, mut entries: Vec<&mut PreparedEntry>) -> Result<(), LinkFault> {
        let largest = entries.iter().map(|entry| entry.size).max().unwrap_or(0);
        let limit = self.redis.settings.answer_timeout_for(largest) / 4;
        let question = self.due_question();
        let wait = wait_for_replicas(&self.redis, limit);
        let asking = question.map_or_default(ReplicaQuestion::commands);
        let asked = asking.len();
        let commands = asking
            .into_iter()
            .chain([cmd("MULTI")])
            .chain(
                entries
                    .iter()
                    .map(|it| entry::add(&self.redis.settings, &it.outgoing)),
            )
            .chain([cmd("EXEC")])
            .chain(wait.iter().map(|(wait, _)| wait.clone()));
        let mut replies = self.redis.call_all(commands.collect(), largest).await?;
        if let Some((_, needed)) = wait {
            self.note_wait(&replies.pop().ok_or_else(unexpected)?, needed)?;
        }
        let (report, replies) = replies.split_at_checked(asked).ok_or_else(unexpected)?;
        if let Some(question) = question {
            self.note_replicas(question, report);
        }
        // A replica that was found just now has to confirm these entries too.
        if wait.is_none()
            && let Some((command, needed)) = wait_for_replicas(&self.redis, limit)
        {
            let mut late = self.redis.call_all(vec![command], largest).await?;
            self.note_wait(&late.pop().ok_or_else(unexpected)?, needed)?;
        }
        let [_, queued @ .., executed] = replies else {
            return Err(unexpected());
        };
        // If the user may not use MULTI, each command has run at once and has its own reply.
        let replies = match executed {
            Value::Array(results) => results,
            _ => queued,
        };
        let (mut fault, mut answered) = (None, false);
        for (entry, reply) in entries.iter_mut().zip(replies) {
            match answer(reply, entry.size) {
                Ok(answer) => entry.answer = answer,
                Err(new) => fault = fault.or(Some(new)),
            }
            answered |= entry.answer.is_some();
            if matches!(entry.answer, Some(Answer::Accepted)) {
                self.has_written.store(true, Ordering::Relaxed);
            }
        }
        match (fault, executed) {
            (Some(fault), _) => Err(fault),
            (None, _) if answered => Ok(()),
            // The server became full or read-only after the last command.
            (None, Value::ServerError(error)) => Err(LinkFault::Unavailable(describe(error))),
            (None, _) => Err(unexpected()),
        }
    }

    async fn why_refused(&self, stream: &str) -> Result<Option<String>, LinkFault> {
        if self.redis.is_cluster_node {
            return Ok(Some(CLUSTER_NODE.to_owned()));
        }
        let transaction = vec![cmd("MULTI"), cmd("EXEC")];
        for reply in self.redis.call_all(transaction, 0).await? {
            if let Value::ServerError(error) = reply {
                return Ok(Some(format!("{}; allow `+multi +exec`", describe(&error))));
            }
        }
        // No entry can have this id. Redis checks the permission before the id.
        if let Value::ServerError(error) = self
            .redis
            .call(cmd("XADD").arg((stream, "0-0", "a", "b")))
            .await?
            && error.code() == "NOPERM"
        {
            return Ok(Some(describe(&error)));
        }
        Ok(match self.redis.call(cmd("TYPE").arg(stream)).await? {
            Value::SimpleString(kind) if kind != "stream" && kind != "none" => {
                Some(format!("the key is a {kind}, not a stream"))
            }
            // The user need not have the right to ask.
            _ => None,
        })
    }
}

impl Sender for RedisSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.add(batch))
    }

    fn probe<'a>(&'a self, test: &'a Outgoing) -> BoxFuture<'a, Result<Option<String>, LinkFault>> {
        Box::pin(self.why_refused(test.message.topic.as_str()))
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        let pinging = async {
            loop {
                tokio::time::sleep(PING).await;
                // A ping would wait behind the transaction, which has a deadline of its own.
                if self.redis.is_sending.load(Ordering::Relaxed) {
                    continue;
                }
                // An error is an answer too. Only the reply to a message decides what it means.
                let result = match self.due_question() {
                    Some(question) => self.ask(question).await,
                    None => self.redis.call(&cmd("PING")).await.map(drop),
                };
                if let Err(fault) = result {
                    return fault;
                }
            }
        };
        Box::pin(async {
            tokio::select! {
                fault = pinging => fault,
                fault = self.redis.replaced() => fault,
            }
        })
    }
}

/// Gives back the entries that would overtake an entry of their key that has to be sent again (I08).
fn recall_later<'a>(entries: impl Iterator<Item = &'a mut PreparedEntry>) {
    let mut blocked = HashSet::new();
    for PreparedEntry {
        outgoing, answer, ..
    } in entries
    {
        let key = Outgoing::key(outgoing);
        match answer {
            None if blocked.contains(key) => {
                *answer = Some(Answer::Unanswered(Unanswered::Recalled));
            }
            Some(answer) if !answer.is_final() => drop(blocked.insert(key)),
            _ => {}
        }
    }
}

/// The command `WAIT` and its number of replicas; `None` if no replica is needed.
fn wait_for_replicas(redis: &RedisConnection, limit: Duration) -> Option<(Cmd, usize)> {
    let needed = redis.replicas.load(Ordering::Relaxed);
    (needed > 0).then(|| (cmd("WAIT").arg((needed, limit.as_millis())).clone(), needed))
}

/// Checks the reply to `WAIT`.
fn confirmed(reply: &Value, needed: usize) -> Result<(), LinkFault> {
    match reply {
        Value::Int(count) if usize::try_from(*count).is_ok_and(|count| count >= needed) => Ok(()),
        Value::Int(count) => Err(LinkFault::Unavailable(format!(
            "only {count} of {needed} replicas confirm the entries; a failover may be running"
        ))),
        Value::ServerError(error) => Err(LinkFault::Unavailable(describe(error))),
        _ => Err(unexpected()),
    }
}

/// What the reply to the `XADD` of a message with `size` bytes means. The text of an error does not
/// decide this (I01).
fn answer(reply: &Value, size: u64) -> Result<Option<Answer>, LinkFault> {
    let error = match reply {
        Value::BulkString(_) => return Ok(Some(Answer::Accepted)),
        Value::ServerError(error) => error,
        _ => return Ok(None),
    };
    let detail = describe(error);
    match error.code() {
        "NOPERM" => Ok(Some(Answer::Refused(Refusal::Forbidden, detail))),
        // Redis takes any fields, so these errors are about the key, and not about the message (I35).
        "WRONGTYPE" => Ok(Some(Answer::Refused(Refusal::NotFound, detail))),
        "ERR" => Ok(Some(Answer::Unavailable(detail))),
        // There may be room for all other messages (I35).
        "OOM" if size > SMALLEST_LIMIT => Ok(Some(Answer::Unavailable(format!(
            "no room for a message of {size} bytes: {detail}"
        )))),
        "OOM" | "BUSY" | "MISCONF" | "NOREPLICAS" | "TRYAGAIN" => Err(LinkFault::Overloaded {
            detail,
            retry_after: None,
        }),
        "MOVED" | "ASK" | "CROSSSLOT" => Err(LinkFault::Unavailable(format!(
            "{detail}; the bridge does not support Redis Cluster"
        ))),
        // For example READONLY: a new connection may reach the new primary.
        _ => Err(LinkFault::Unavailable(detail)),
    }
}
