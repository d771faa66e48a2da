//! Reads streams as one consumer of a group. An entry is acknowledged when it has settled.
//!
//! Each stream is read in this order: the entries that are pending for this consumer, those that
//! another consumer has left, and new ones.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bridge_core::{BoxFuture, Topic, TopicFilter};
use bridge_transport_kit::{
    LinkFault, Receiver, RefusedFilters, SavedPosition, SettleState, SourceInbox, StartPosition,
};
use redis::{Cmd, FromRedisValue, ServerError, Value, cmd};
use tokio::time::{Instant, timeout};
use tracing::{error, warn};

use crate::RedisSettings;
use crate::connection::{CLUSTER_NODE, RedisConnection};
use crate::entry::StreamEntry;
use crate::gaps::{GapDetector, InfoReply, field, id, is_only_reader};
use crate::socket::{describe, unexpected};

/// The longest wait for new entries or for room. Acknowledgements wait as long.
const WAIT: Duration = Duration::from_millis(50);
/// The time between two looks for entries that were deleted unread.
const GAP_INTERVAL: Duration = Duration::from_secs(1);
/// About this many bytes are read at a time.
const READ_BYTES: usize = 1 << 20;
/// The most bytes of one read of several entries (I34). Redis cannot limit them, so a larger reply ends the
/// connection. Its entries are then pending, and are read again in smaller steps.
const MAX_READ_BYTES: usize = 8 << 20;
/// The room for the id and the names of the fields of an entry.
const ENTRY_OVERHEAD: usize = 64 << 10;
/// Without an owner, an entry is given up after this many deliveries.
const MAX_DELIVERIES: u64 = 5;
/// The id before all entries.
const BEGINNING: &str = "0-0";
/// From this id on, the first number is taken for a time in milliseconds, as Redis chooses it.
const FIRST_TIME: (u64, u64) = (1_000_000_000_000, 0);
/// An id after all entries.
const END: &str = "18446744073709551615-0";

pub(crate) struct RedisReceiver {
    settings: Arc<RedisSettings>,
    streams: Vec<StreamState>,
    /// The most entries of one read. It falls after a reply that was too large.
    max_count: AtomicUsize,
}

struct StreamState {
    filter: TopicFilter,
    key: Topic,
    step: ReadStep,
    /// An id up to which the group has acknowledged all entries. There is one if the group has ever existed.
    position: SavedPosition<String>,
    /// `None` if the server does not allow the commands for it.
    gaps: Option<GapDetector>,
    /// When the question for the latest comparison of `gaps` was sent.
    compared_at: Instant,
    /// The entries that were put into the inbox and are not acknowledged, by their ids.
    open: HashMap<String, Arc<SettleState>>,
}

/// What is read next from a stream.
#[derive(Clone, PartialEq, Eq)]
enum ReadStep {
    /// Nothing: the server has not allowed it yet.
    Join,
    /// The entries of this consumer after this id.
    Pending(String),
    /// Entries that other consumers have left, from this id on.
    Claim(String),
    New,
}

/// This consumer, on one connection.
struct Member<'a> {
    redis: RedisConnection,
    inbox: &'a SourceInbox,
    group: String,
    name: &'a str,
    claim_after: Duration,
    /// How many entries the next read may return. Redis cannot limit their bytes.
    count: AtomicUsize,
    max_count: &'a AtomicUsize,
    /// How many entries the running read may return; 0 during other commands.
    requested: AtomicUsize,
}

impl RedisReceiver {
    pub(crate) fn new(settings: Arc<RedisSettings>, filters: &[TopicFilter]) -> Self {
        let (group, database) = (
            settings.options.consumer.name(&settings),
            settings.url.path.expose(),
        );
        let stream = |filter: &TopicFilter| {
            Some(StreamState {
                filter: filter.clone(),
                key: Topic::parse(filter.as_str()).ok()?,
                step: ReadStep::Join,
                position: SavedPosition::new(&settings, &format!("{database} {group} {filter}")),
                gaps: None,
                compared_at: Instant::now(),
                open: HashMap::new(),
            })
        };
        let streams = filters.iter().filter_map(stream).collect();
        Self {
            settings,
            streams,
            max_count: AtomicUsize::new(usize::MAX),
        }
    }

    async fn receive(&mut self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        let Self {
            settings,
            streams,
            max_count,
        } = self;
        loop {
            let member = Member {
                redis: RedisConnection::open(settings.clone()).await?,
                inbox,
                group: settings.options.consumer.name(settings),
                name: &settings.instance,
                count: AtomicUsize::new(1),
                max_count,
                requested: AtomicUsize::new(0),
                claim_after: settings.options.claim_after,
            };
            for stream in &mut *streams {
                stream.step = ReadStep::Join;
            }
            let ended = tokio::select! {
                ended = member.work(streams) => ended,
                fault = member.redis.replaced() => Err(fault),
            };
            match member.requested.load(Ordering::Relaxed) {
                _ if !member.redis.has_overflowed() => return ended,
                0 | 1 => {
                    return ended.map_err(|fault| {
                        LinkFault::unavailable(format!(
                            "{fault}; if a stream has such an entry, raise `max_message_size`, or delete the entry"
                        ))
                    });
                }
                entries => max_count.store((entries / 4).max(1), Ordering::Relaxed),
            }
        }
    }
}

impl Receiver for RedisReceiver {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.receive(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(async {
            let redis = RedisConnection::open(self.settings.clone()).await?;
            let mut refused = Vec::new();
            for stream in &self.streams {
                let why = why_refused(&redis, &stream.key).await?;
                refused.extend(why.map(|why| (stream.filter.clone(), why)));
            }
            Ok(refused)
        })
    }
}

impl Member<'_> {
    /// Reads and acknowledges until the inbox is closed.
    async fn work(&self, streams: &mut [StreamState]) -> Result<(), LinkFault> {
        let [mut next_maintenance, mut next_gap_check] = [Instant::now(); 2];
        loop {
            if next_maintenance <= Instant::now() {
                self.maintain(streams).await?;
                next_maintenance =
                    Instant::now() + (self.claim_after / 3).min(Duration::from_secs(10));
            }
            if next_gap_check <= Instant::now() {
                self.report_gaps(streams).await?;
                next_gap_check = Instant::now() + GAP_INTERVAL;
            }
            let is_last_round = self.inbox.is_closed();
            for stream in streams
                .iter_mut()
                .filter(|stream| stream.step != ReadStep::Join)
            {
                self.acknowledge(stream).await?;
                if is_last_round {
                    self.record_position(stream).await?;
                }
            }
            if is_last_round {
                return Ok(());
            }
            if timeout(WAIT, self.inbox.wait_for_room()).await.is_ok() {
                self.read(streams).await?;
            }
        }
    }

    /// A command that begins with the stream and the group.
    fn command(&self, name: &str, stream: &StreamState) -> Cmd {
        let mut command = cmd(name);
        command.arg(stream.key.as_str()).arg(&self.group);
        command
    }

    /// Joins the groups, keeps others from claiming the open entries, and plans the next claim.
    async fn maintain(&self, streams: &mut [StreamState]) -> Result<(), LinkFault> {
        let mut refused = Vec::new();
        for stream in streams {
            match stream.step {
                ReadStep::Join => {
                    if let Some(why) = self.join(stream).await? {
                        refused.push((stream.filter.clone(), why));
                        continue;
                    }
                    stream.step = ReadStep::Pending(BEGINNING.to_owned());
                    stream.gaps = Some(GapDetector::default());
                }
                ReadStep::New => stream.step = ReadStep::Claim(BEGINNING.to_owned()),
                ReadStep::Pending(_) | ReadStep::Claim(_) => {}
            }
            self.record_position(stream).await?;
            if self.inbox.is_owned(&stream.filter) && !stream.open.is_empty() {
                // With JUSTID, Redis resets the idle time and counts no delivery.
                let ids: Vec<_> = stream.open.keys().collect();
                self.redis
                    .ask::<()>(
                        self.command("XCLAIM", stream)
                            .arg((self.name, 0, ids, "JUSTID")),
                    )
                    .await?;
            }
        }
        self.inbox.subscribed(&refused);
        Ok(())
    }

    /// Returns why the stream cannot be read. The group is created only if it is missing, because a
    /// full server refuses that command.
    async fn join(&self, stream: &mut StreamState) -> Result<Option<String>, LinkFault> {
        let mut reply = self
            .redis
            .call(&read_nothing(&self.group, self.name, &stream.key))
            .await?;
        if matches!(&reply, Value::ServerError(error) if error.code() == "NOGROUP") {
            let start = self.start_of_new_group(stream).await?;
            reply = self
                .redis
                .call(cmd("XGROUP").arg((
                    "CREATE",
                    stream.key.as_str(),
                    &self.group,
                    start,
                    "MKSTREAM",
                )))
                .await?;
        }
        let Value::ServerError(error) = reply else {
            return Ok(None);
        };
        match error.code() {
            // Another replica has just created the group.
            "BUSYGROUP" => Ok(None),
            "NOPERM" | "WRONGTYPE" | "OOM" => Ok(Some(describe(&error))),
            _ => Err(LinkFault::Unavailable(describe(&error))),
        }
    }

    /// The id after which a group that is missing has to read (I37).
    async fn start_of_new_group(&self, stream: &mut StreamState) -> Result<String, LinkFault> {
        let settings = &self.redis.settings;
        let position = match stream.position.get(self.inbox).await {
            Ok(Some(position)) => position,
            Ok(None) if settings.options.consumer.start == StartPosition::Latest => {
                return Ok("$".to_owned());
            }
            _ => return Ok(BEGINNING.to_owned()),
        };
        self.inbox.count_lost_position();
        error!(event = "group_lost", session = %settings.name, stream = %stream.key, "Redis no longer has the consumer group, so entries may be lost; check who deletes the stream, and `appendonly`");
        // A new stream may have the same ids again, unless they are times. So may one whose clock was set back.
        let mut replies = self
            .redis
            .describe_stream(vec![xinfo("STREAM", &stream.key)])
            .await?;
        let info = redis::from_redis_value::<InfoReply>(replies.pop().ok_or_else(unexpected)?);
        let last = info
            .ok()
            .and_then(|info| id(&field::<String>(&info, "last-generated-id")?));
        Ok(if (Some(FIRST_TIME)..=last).contains(&id(&position)) {
            position
        } else {
            BEGINNING.to_owned()
        })
    }

    /// Asks the server how far all consumers of the group have acknowledged.
    async fn record_position(&self, stream: &mut StreamState) -> Result<(), LinkFault> {
        // In this order, an entry that is delivered in between is not taken for an acknowledged one.
        let questions = vec![
            xinfo("GROUPS", &stream.key),
            self.command("XPENDING", stream),
        ];
        let replies = self.redis.call_all(questions, 0).await?;
        let [groups, pending] = <[Value; 2]>::try_from(replies).map_err(|_| unexpected())?;
        let group = self.own_group(groups).unwrap_or_default();
        let summary = redis::from_redis_value::<(u64, Option<String>, Value, Value)>(pending);
        let position = match summary.ok().and_then(|(_, oldest, ..)| id(&oldest?)) {
            _ if field(&group, "pending") == Some(0_u64) => field(&group, "last-delivered-id"),
            Some((time, 0)) => Some(format!("{}-{}", time.saturating_sub(1), u64::MAX)),
            Some((time, sequence)) => Some(format!("{time}-{}", sequence - 1)),
            None => None,
        };
        let before = stream.position.get(self.inbox).await.ok().flatten();
        let position = position.or(before).unwrap_or_else(|| BEGINNING.to_owned());
        stream.position.set(self.inbox, position).await;
        Ok(())
    }

    /// Counts and logs the entries that were deleted before the group had read them (I29).
    async fn report_gaps(&self, streams: &mut [StreamState]) -> Result<(), LinkFault> {
        let is_watched =
            |stream: &&mut StreamState| stream.step != ReadStep::Join && stream.gaps.is_some();
        let streams: Vec<_> = streams.iter_mut().filter(is_watched).collect();
        let questions = streams.iter().map(|stream| xinfo("GROUPS", &stream.key));
        let replies = self.redis.call_all(questions.collect(), 0).await?;
        for (stream, groups) in streams.into_iter().zip(replies) {
            // The reply for a stream contains two entries, so an idle stream is not asked.
            if self.own_group(groups).as_ref() == stream.gaps.as_ref().map(|gaps| &gaps.seen) {
                continue;
            }
            if let Some(error) = self.report_gap(stream).await? {
                stream.gaps = None;
                warn!(event = "gaps_not_watched", session = %self.redis.settings.name, stream = %stream.key, reason = describe(&error), "the bridge cannot see whether Redis deletes unread entries; allow `+xinfo +xgroup`");
            }
        }
        Ok(())
    }

    /// Returns the error if the server does not allow this.
    async fn report_gap(&self, stream: &mut StreamState) -> Result<Option<ServerError>, LinkFault> {
        let key = stream.key.as_str();
        // In this order, a read of another consumer in between cannot look like a gap.
        let questions = vec![
            xinfo("STREAM", &stream.key),
            xinfo("GROUPS", &stream.key),
            cmd("XINFO").arg(("CONSUMERS", key, &self.group)).take(),
        ];
        let asked_at = Instant::now();
        let replies = self.redis.describe_stream(questions).await?;
        let [of_stream, groups, consumers] =
            <[Value; 3]>::try_from(replies).map_err(|_| unexpected())?;
        if let Some(error) = forbidden(&of_stream).or_else(|| forbidden(&groups)) {
            return Ok(Some(error));
        }
        // After any other error, the next read fails too.
        let (Ok(of_stream), Some(group), Some(gaps)) = (
            redis::from_redis_value::<InfoReply>(of_stream),
            self.own_group(groups),
            &mut stream.gaps,
        ) else {
            return Ok(None);
        };
        let interval = std::mem::replace(&mut stream.compared_at, asked_at).elapsed();
        let passed = is_only_reader(consumers, self.name, interval).then_some(gaps.passed(&group));
        let after: Option<String> = field(&gaps.seen, "last-delivered-id");
        let correction = gaps.compare(&of_stream, group);
        let skipped = passed.unwrap_or(0) + correction.as_ref().map_or(0, |it| it.skipped);
        if skipped > 0 {
            self.inbox.count_deleted(skipped);
            let after = after.or_else(|| Some(correction.as_ref()?.last_delivered.clone()));
            error!(event = "entries_trimmed", session = %self.redis.settings.name, stream = key, entries = skipped, after, "Redis has deleted entries before the bridge had read them; let the stream keep more entries");
        }
        let Some(correction) = correction else {
            return Ok(None);
        };
        let mut command = cmd("XGROUP");
        command.arg(("SETID", key, &self.group, correction.last_delivered));
        command.arg(("ENTRIESREAD", correction.entries_read));
        // The read marks this consumer as active, so that no other one takes the correction for a gap.
        let commands = [read_nothing(&self.group, self.name, &stream.key), command];
        let replies = self.redis.call_all(commands.into(), 0).await?;
        Ok(replies.last().and_then(forbidden))
    }

    fn own_group(&self, groups: Value) -> Option<InfoReply> {
        let groups: Vec<InfoReply> = redis::from_redis_value(groups).ok()?;
        let is_own = |group: &InfoReply| field(group, "name").as_ref() == Some(&self.group);
        groups.into_iter().find(is_own)
    }

    async fn acknowledge(&self, stream: &mut StreamState) -> Result<(), LinkFault> {
        let settled = stream
            .open
            .iter()
            .filter(|(_, progress)| progress.is_settled());
        let ids: Vec<String> = settled.map(|(id, _)| id.clone()).collect();
        if !ids.is_empty() {
            self.redis
                .ask::<()>(self.command("XACK", stream).arg(&ids))
                .await?;
        }
        for id in &ids {
            stream.open.remove(id);
        }
        Ok(())
    }

    /// Reads once: older entries of one stream if there may be some, otherwise new entries of all.
    async fn read(&self, streams: &mut [StreamState]) -> Result<(), LinkFault> {
        let room = self
            .inbox
            .room()
            .min(self.count.load(Ordering::Relaxed))
            .min(self.max_count.load(Ordering::Relaxed))
            .max(1);
        let mut keys = Vec::new();
        for stream in &mut *streams {
            match stream.step.clone() {
                ReadStep::Pending(after) => return self.read_pending(stream, &after, room).await,
                ReadStep::Claim(from) => return self.claim(stream, &from, room).await,
                ReadStep::New => keys.push(stream.key.to_string()),
                ReadStep::Join => {}
            }
        }
        if keys.is_empty() {
            tokio::time::sleep(WAIT).await;
            return Ok(());
        }
        for (key, entries) in self
            .read_group(&keys, ">", room.div_ceil(keys.len()))
            .await?
        {
            let stream = streams
                .iter_mut()
                .find(|stream| stream.key.as_str() == key)
                .ok_or_else(unexpected)?;
            let entries = StreamEntry::list(entries)?;
            if let Some(gaps) = &mut stream.gaps {
                gaps.has_read(entries.len());
            }
            self.put(stream, entries, false).await?;
        }
        let max_count = self.max_count.load(Ordering::Relaxed);
        self.max_count
            .store(max_count.saturating_mul(2), Ordering::Relaxed);
        Ok(())
    }

    /// Sends a command that returns up to `entries` entries.
    async fn ask_for_entries<T: FromRedisValue>(
        &self,
        entries: usize,
        command: &Cmd,
    ) -> Result<T, LinkFault> {
        let largest = self
            .redis
            .settings
            .options
            .limit
            .bytes(self.redis.settings.memory)
            + ENTRY_OVERHEAD;
        let bytes = if entries > 1 { MAX_READ_BYTES } else { largest };
        self.requested.store(entries, Ordering::Relaxed);
        let reply = self.redis.ask_up_to(bytes, command).await?;
        self.requested.store(0, Ordering::Relaxed);
        Ok(reply)
    }

    /// Returns the entries after `after` for each key.
    async fn read_group(
        &self,
        keys: &[String],
        after: &str,
        count: usize,
    ) -> Result<Vec<(String, Value)>, LinkFault> {
        let mut command = cmd("XREADGROUP");
        command.arg((
            "GROUP",
            &self.group,
            self.name,
            "COUNT",
            count,
            "BLOCK",
            WAIT.as_millis(),
        ));
        command.arg(("STREAMS", keys, vec![after; keys.len()]));
        self.ask_for_entries(count * keys.len(), &command).await
    }

    async fn read_pending(
        &self,
        stream: &mut StreamState,
        after: &str,
        room: usize,
    ) -> Result<(), LinkFault> {
        let found = self
            .read_group(&[stream.key.to_string()], after, room)
            .await?
            .pop();
        let entries = StreamEntry::list(found.map_or(Value::Nil, |(_, entries)| entries))?;
        stream.step = match entries.last() {
            Some(last) => ReadStep::Pending(last.id.clone()),
            None => ReadStep::Claim(BEGINNING.to_owned()),
        };
        self.put(stream, entries, true).await
    }

    async fn claim(
        &self,
        stream: &mut StreamState,
        from: &str,
        room: usize,
    ) -> Result<(), LinkFault> {
        let mut command = self.command("XAUTOCLAIM", stream);
        command.arg((self.name, self.claim_after.as_millis(), from, "COUNT", room));
        let mut reply: Vec<Value> = self.ask_for_entries(room, &command).await?;
        // Redis 6.2 does not list the deleted entries.
        reply.resize(3, Value::Nil);
        let (next, entries, deleted): (String, Value, Vec<String>) =
            redis::from_redis_value(Value::Array(reply)).map_err(|_| unexpected())?;
        stream.step = if next == BEGINNING {
            ReadStep::New
        } else {
            ReadStep::Claim(next)
        };
        let mut kept: Vec<_> = deleted
            .into_iter()
            .map(|id| StreamEntry {
                id,
                fields: Vec::new(),
            })
            .collect();
        for entry in StreamEntry::list(entries)? {
            if self.inbox.is_owned(&stream.filter) || !self.give_up_at_limit(stream, &entry).await?
            {
                kept.push(entry);
            }
        }
        self.put(stream, kept, true).await
    }

    /// Puts entries into the inbox unless they are there already, and reports deleted ones (I29).
    async fn put(
        &self,
        stream: &mut StreamState,
        entries: Vec<StreamEntry>,
        redelivered: bool,
    ) -> Result<(), LinkFault> {
        if let Some(largest) = entries.iter().map(StreamEntry::size).max() {
            let grown = self.count.load(Ordering::Relaxed).max(1) * 4;
            self.count
                .store(grown.min(READ_BYTES / largest.max(1)), Ordering::Relaxed);
        }
        let (settings, mut deleted) = (&self.redis.settings, Vec::new());
        for entry in entries {
            if redelivered && stream.open.contains_key(&entry.id) {
                continue;
            }
            if entry.fields.is_empty() {
                deleted.push(entry.id);
            } else {
                let id = entry.id.clone();
                let message = entry.into_message(settings, stream.key.clone());
                stream.open.insert(id, self.inbox.put(message, redelivered));
            }
        }
        if let Some(first) = deleted.first() {
            self.inbox.count_deleted(deleted.len() as u64);
            error!(event = "entries_deleted", session = %settings.name, stream = %stream.key, entries = deleted.len(), first, "entries were deleted before they were acknowledged, and may be lost; let the stream keep more entries");
            self.redis
                .ask::<()>(self.command("XACK", stream).arg(&deleted))
                .await?;
        }
        Ok(())
    }

    /// Moves an entry to `<stream>:dead` if it was delivered too often, and returns whether it did.
    async fn give_up_at_limit(
        &self,
        stream: &mut StreamState,
        entry: &StreamEntry,
    ) -> Result<bool, LinkFault> {
        let id = &entry.id;
        let pending: Vec<(String, String, u64, u64)> = self
            .redis
            .ask(self.command("XPENDING", stream).arg((id, id, 1)))
            .await?;
        if pending
            .iter()
            .all(|(.., deliveries)| *deliveries <= MAX_DELIVERIES)
        {
            return Ok(false);
        }
        let dead = format!("{}:dead", stream.key);
        self.redis
            .ask::<()>(cmd("XADD").arg((&dead, "*", &entry.fields)))
            .await?;
        self.redis
            .ask::<()>(self.command("XACK", stream).arg(id))
            .await?;
        if let Some(progress) = stream.open.remove(id) {
            progress.withdraw();
        }
        warn!(event = "entry_given_up", stream = %stream.key, id, to = dead, "an entry of a subscription without an owner was delivered too often");
        Ok(true)
    }
}

/// Tries each command of a source in a form that changes nothing.
async fn why_refused(redis: &RedisConnection, key: &Topic) -> Result<Option<String>, LinkFault> {
    const NOBODY: &str = "bridge-check";
    if redis.is_cluster_node {
        return Ok(Some(CLUSTER_NODE.to_owned()));
    }
    // Redis checks the permission and the type of the key before it looks for the group.
    if let Value::ServerError(error) = redis.call(&read_nothing(NOBODY, NOBODY, key)).await?
        && error.code() != "NOGROUP"
    {
        return Ok(Some(describe(&error)));
    }
    let group = (key.as_str(), NOBODY);
    let others = vec![
        cmd("XGROUP").arg(("CREATE", group, "invalid")).take(),
        cmd("XACK").arg((group, END)).take(),
        cmd("XCLAIM").arg((group, NOBODY, 0, END)).take(),
        cmd("XAUTOCLAIM").arg((group, NOBODY, 0, END)).take(),
        xinfo("GROUPS", key),
    ];
    let replies = redis.call_all(others, 0).await?;
    let error = replies.iter().find_map(forbidden);
    Ok(error.map(|error| {
        format!(
            "{}; allow `+xgroup +xack +xclaim +xautoclaim +xinfo`",
            describe(&error)
        )
    }))
}

/// The error, if the reply says that the user lacks a right.
fn forbidden(reply: &Value) -> Option<ServerError> {
    match reply {
        Value::ServerError(error) if error.code() == "NOPERM" => Some(error.clone()),
        _ => None,
    }
}

fn xinfo(subject: &str, key: &Topic) -> Cmd {
    cmd("XINFO").arg((subject, key.as_str())).take()
}

/// A read that returns no entry, but fails if a real one would.
fn read_nothing(group: &str, consumer: &str, key: &Topic) -> Cmd {
    let mut command = cmd("XREADGROUP");
    command.arg(("GROUP", group, consumer, "STREAMS", key.as_str(), END));
    command
}
