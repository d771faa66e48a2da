//! Consumes queues, each on a channel of its own, so that one queue can fail alone (I27).
//!
//! A quorum queue counts a delivery whenever a channel ends with an unacknowledged message, also
//! after `consumer_timeout`. So a queue is consumed again only when all messages of its earlier channel
//! have settled. However long they wait in the bridge, that costs one delivery (I19).

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{BoxFuture, Topic, TopicFilter};
use bridge_transport_kit::{LinkFault, Receiver, RefusedFilters, SettleState, SourceInbox};
use futures_util::future::{join_all, try_join_all};
use futures_util::{FutureExt as _, StreamExt as _};
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::protocol::AMQPSoftError;
use lapin::protocol::constants::REPLY_SUCCESS;
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Consumer};
use tokio::time::{sleep, sleep_until};

use crate::connection::{AmqpConnection, ChannelClose};
use crate::frames::MESSAGE_TOO_LARGE;
use crate::stream::ReadBudget;
use crate::{AmqpSettings, properties};

/// The time between two attempts to consume a queue.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The pause after a message that is too large. A quorum queue drops its messages after 20 lost connections.
const TOO_LARGE_PAUSE: Duration = Duration::from_hours(1);
/// While the memory is full, this many bytes are read each second. `lapin` would take a silent
/// connection for a lost one (I28).
const TRICKLE_BYTES: usize = 1_024;

/// The type of a stream, in the texts of RabbitMQ.
const STREAM: &str = "rabbit_stream_queue";
const CANCELLED: &str = "basic.cancel: the queue was deleted, or its node is down";

pub(crate) struct AmqpReceiver {
    settings: Arc<AmqpSettings>,
    queues: Vec<QueueReader>,
    /// Until then, RabbitMQ may keep messages for a connection that has fallen silent. Newer messages
    /// would pass them on a new connection.
    not_before: Option<Instant>,
}

struct QueueReader {
    filter: TopicFilter,
    name: Topic,
    /// The unacknowledged messages with their delivery tags, in their order.
    unacknowledged: VecDeque<(u64, Arc<SettleState>)>,
}

// === impl AmqpReceiver ===

impl AmqpReceiver {
    pub(crate) fn new(settings: Arc<AmqpSettings>, filters: &[TopicFilter]) -> Self {
        let queue = |filter: &TopicFilter| {
            Some(QueueReader {
                filter: filter.clone(),
                name: Topic::parse(filter.as_str()).ok()?,
                unacknowledged: VecDeque::new(),
            })
        };
        Self {
            settings,
            queues: filters.iter().filter_map(queue).collect(),
            not_before: None,
        }
    }

    async fn open(&self) -> Result<AmqpConnection, LinkFault> {
        AmqpConnection::open(&self.settings).await
    }

    async fn receive(&mut self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        if let Some(time) = self.not_before.take() {
            tokio::select! {
                () = sleep_until(time.into()) => {}
                () = inbox.closed() => return Ok(()),
            }
        }
        let amqp = self.open().await?;
        let Err(fault) = self.read_queues(&amqp, inbox).await else {
            return Ok(());
        };
        if fault.to_string().contains(MESSAGE_TOO_LARGE) {
            self.not_before = Some(Instant::now() + TOO_LARGE_PAUSE);
            return Err(LinkFault::unavailable(format!(
                "{fault}; raise that setting, or take the message out of its queue; the bridge connects again in an hour, or when the setting changes"
            )));
        }
        self.not_before = amqp.server_timeout();
        if self.not_before.is_none() {
            return Err(fault);
        }
        Err(LinkFault::unavailable(format!(
            "{fault}; to keep the order, the bridge connects again when RabbitMQ has given up the silent connection too"
        )))
    }

    async fn read_queues(
        &mut self,
        amqp: &AmqpConnection,
        inbox: &SourceInbox,
    ) -> Result<(), LinkFault> {
        let share = self.settings.receive_maximum / self.queues.len().max(1);
        let prefetch = u16::try_from(share.max(1)).unwrap_or(u16::MAX);
        let readers = (self.queues.iter_mut()).map(|queue| queue.run(amqp, inbox, prefetch));
        let trickle = async {
            loop {
                sleep(Duration::from_secs(1)).await;
                limit_reads(amqp, inbox, TRICKLE_BYTES);
            }
        };
        tokio::select! {
            biased;
            fault = amqp.lost() => return Err(fault),
            ended = try_join_all(readers) => ended?,
            never = trickle => never,
        };
        amqp.read_budget.set(ReadBudget::UNLIMITED);
        // The answer comes after the last acknowledgements have arrived.
        amqp.request(amqp.connection.close(REPLY_SUCCESS, "OK".into()))
            .await
    }

    /// Asks for a consumer that every type of queue refuses, so that no message is taken. RabbitMQ first checks
    /// the right to read, and then names the type.
    async fn refused(&self) -> Result<RefusedFilters, LinkFault> {
        let (amqp, mut refused) = (self.open().await?, Vec::new());
        for QueueReader { filter, .. } in &self.queues {
            let channel = amqp.channel().await?;
            // A server without streams accepts the consumer. It gets one message, and gives it back.
            amqp.request(channel.basic_qos(1, BasicQosOptions::default()))
                .await?;
            let mut arguments = consumer_arguments();
            arguments.insert(
                "x-stream-offset".into(),
                AMQPValue::LongString("next".into()),
            );
            let (queue, options) = (filter.as_str().into(), BasicConsumeOptions::default());
            let consuming = channel.basic_consume(queue, "".into(), options, arguments);
            if let Err(close) = amqp.try_request(consuming).await?
                && (close.code != AMQPSoftError::PRECONDITIONFAILED
                    || close.detail.contains(STREAM))
            {
                refused.push((filter.clone(), explain(close)));
            }
        }
        Ok(refused)
    }
}

impl Receiver for AmqpReceiver {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(self.receive(inbox))
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(self.refused())
    }
}

// === impl QueueReader ===

impl QueueReader {
    /// Consumes the queue until the inbox is closed.
    async fn run(
        &mut self,
        amqp: &AmqpConnection,
        inbox: &SourceInbox,
        prefetch: u16,
    ) -> Result<(), LinkFault> {
        if !self.unacknowledged.is_empty() {
            inbox.report_subscription(&self.filter, None);
        }
        while !inbox.is_closed() {
            let settled = join_all(self.unacknowledged.iter().map(|(_, state)| state.settled()));
            // While the memory is full, the answers of the server are not read.
            tokio::select! {
                () = settled.then(|_| inbox.wait_for_room()) => {}
                () = inbox.closed() => break,
            }
            self.unacknowledged.clear();
            let channel = amqp.channel().await?;
            let qos = channel.basic_qos(prefetch, BasicQosOptions::default());
            amqp.request(qos).await?;
            let (queue, options) = (self.name.as_str().into(), BasicConsumeOptions::default());
            let consuming = channel.basic_consume(queue, "".into(), options, consumer_arguments());
            let refusal = match amqp.try_request(consuming).await? {
                Ok(consumer) => {
                    inbox.report_subscription(&self.filter, None);
                    self.consume(amqp, &channel, consumer, inbox).await?
                }
                Err(close) => Some(explain(close)),
            };
            if refusal.is_some() {
                inbox.report_subscription(&self.filter, refusal);
            }
            // RabbitMQ closes the connection on a consumer for a queue that it is just deleting.
            tokio::select! {
                () = sleep(RETRY_INTERVAL) => {}
                () = inbox.closed() => {}
            }
        }
        Ok(())
    }

    /// Returns when the inbox is closed, or with the reason why the server has ended the consumer.
    async fn consume(
        &mut self,
        amqp: &AmqpConnection,
        channel: &Channel,
        mut consumer: Consumer,
        inbox: &SourceInbox,
    ) -> Result<Option<String>, LinkFault> {
        loop {
            let (settled, is_last_round) = (inbox.next_settled(), inbox.is_closed());
            limit_reads(amqp, inbox, 0);
            // The consumer reports why an acknowledgement fails.
            let _ = amqp.wait(0, self.acknowledge(channel)).await?;
            if is_last_round {
                return Ok(None);
            }
            let mut next = tokio::select! {
                next = consumer.next() => Some(next),
                () = settled => None,
                () = inbox.closed() => None,
            };
            while let Some(delivery) = next {
                let delivery = match delivery {
                    Some(Ok(delivery)) => delivery,
                    Some(Err(error)) => return Ok(Some(ChannelClose::of(&error)?.detail)),
                    None => return amqp.check().map(|()| Some(CANCELLED.to_owned())),
                };
                let (tag, redelivered) = (delivery.delivery_tag, delivery.redelivered);
                let message = properties::message(self.name.clone(), delivery);
                self.unacknowledged
                    .push_back((tag, inbox.put(message, redelivered)));
                next = consumer.next().now_or_never();
            }
        }
    }

    async fn acknowledge(&mut self, channel: &Channel) -> lapin::Result<()> {
        let (mut tags, mut is_front) = (Vec::new(), true);
        self.unacknowledged.retain(|(tag, state)| {
            let is_settled = state.is_settled();
            is_front &= is_settled;
            // One acknowledgement covers all messages at the front.
            if is_front {
                tags.clear();
            }
            tags.extend(is_settled.then_some((*tag, is_front)));
            !is_settled
        });
        let ack = |(tag, multiple)| channel.basic_ack(tag, BasicAckOptions { multiple });
        try_join_all(tags.into_iter().map(ack)).await.map(drop)
    }
}

/// This priority is the default, but a stream refuses it. Its consumer would skip messages at each start.
fn consumer_arguments() -> FieldTable {
    let mut arguments = FieldTable::default();
    arguments.insert("x-priority".into(), AMQPValue::LongInt(0));
    arguments
}

/// Why a consumer was refused.
fn explain(ChannelClose { detail, .. }: ChannelClose) -> String {
    if detail.contains(STREAM) {
        return format!(
            "this is a stream, and the bridge reads only classic and quorum queues ({detail})"
        );
    }
    detail
}

/// While the memory of the source is full, only `bytes` more are read.
fn limit_reads(amqp: &AmqpConnection, inbox: &SourceInbox, bytes: usize) {
    let is_full = inbox.is_memory_full();
    (amqp.read_budget).set(if is_full {
        bytes
    } else {
        ReadBudget::UNLIMITED
    });
}
