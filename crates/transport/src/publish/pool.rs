//! Publishes on several connections of one session. For the design see
//! `docs/dev/design-mqtt.md#several-connections`.
//!
//! ```text
//!                          ┌─► buffer ─► MqttWriter  client id
//!   send ─► by the topic ──┼─► buffer ─► MqttWriter  client id + "-c2"
//!                          └─► buffer ─► MqttWriter  client id + "-c3"
//! ```
//!
//! The link is up while all connections are up. A buffered message belongs to the connection that
//! was open at its admission, so it never passes an older one that has to be sent again (I08).

mod buffers;
mod partition;

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    BindingKey, BoxFuture, Clock, ConnectionLimits, LinkState, Outage, Permit, Publication,
    ReconnectOutcome, SaveInterval, Sink, Topic, process_task,
};
use bridge_transport_kit::{SessionState, SessionStats, SessionWriter};
use futures_util::future::{join_all, select_all};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;

use self::buffers::BufferLevels;
use self::partition::partition;
use super::publish_handle::{PublishHandle, reply_unavailable};
use super::{MqttWriter, WriterIdentity, WriterShared};
use crate::stats::Counters;
use crate::{SessionConfig, SessionKind};

/// The most messages in the buffer of one connection, however fast it is.
pub(crate) const MAX_BUFFERED: u16 = 1_000;

/// The connections of a session with `connections`, as one sink.
#[derive(Debug)]
pub(crate) struct WriterPool {
    /// Never empty.
    members: Vec<PoolMember>,
    status_topic: Option<Topic>,
    levels: Arc<Mutex<BufferLevels>>,
    /// The links of the members when all were last up, and the link of the pool for these.
    last_up: Mutex<(Vec<LinkState>, LinkState)>,
    /// The tasks that empty the buffers. They end with the pool.
    _tasks: JoinSet<()>,
}

#[derive(Debug)]
struct PoolMember {
    writer: MqttWriter,
    /// The lock is fair, so the bindings take turns at a full buffer.
    buffer: tokio::sync::Mutex<mpsc::Sender<BufferedMessage>>,
    /// Notified when a message has left the buffer.
    taken: Arc<Notify>,
}

/// The connection, the message, and the monotonic time at which the lane has offered it.
type BufferedMessage = (Arc<PublishHandle>, Publication, Duration);

impl WriterPool {
    /// Starts connecting. Must be called within a tokio runtime.
    pub(crate) fn start(
        config: &SessionConfig,
        clock: &Arc<dyn Clock>,
        permit: Option<&Arc<dyn Permit>>,
        state: &SessionState,
    ) -> Self {
        // A later process may have another number of connections. It must find no QoS 2 message in
        // these sessions, because the topic of that message may take another connection then.
        let further = config.further_client_ids().map(|client_id| SessionConfig {
            client_id,
            kind: SessionKind::Ephemeral,
            status: None,
            drop_counter: None,
            ..config.clone()
        });
        let start = |config, depends_on| {
            let identity = WriterIdentity::ClientId;
            MqttWriter::begin(
                config,
                identity,
                clock.clone(),
                permit.cloned(),
                state.clone(),
                depends_on,
            )
        };
        let further: Vec<_> = further.map(|config| start(config, Vec::new())).collect();
        let covered = further.iter().filter(|_| config.status.is_some());
        let first = start(
            config.clone(),
            covered.map(|it| it.shared.clone()).collect(),
        );
        let levels = Arc::new(Mutex::new(BufferLevels::new(config.connections.into())));
        let (mut members, mut tasks) = (Vec::new(), JoinSet::new());
        for (index, writer) in std::iter::once(first).chain(further).enumerate() {
            let (buffer, messages) = mpsc::channel(MAX_BUFFERED.into());
            let (shared, taken) = (writer.shared.clone(), Arc::new(Notify::new()));
            let work = publish_buffered(messages, shared, index, levels.clone(), taken.clone());
            tasks.spawn(process_task(clock.clone(), work));
            members.push(PoolMember {
                writer,
                buffer: buffer.into(),
                taken,
            });
        }
        Self {
            status_topic: config.status.as_ref().map(|it| it.topic.clone()),
            levels,
            last_up: Mutex::new((vec![LinkState::Down; members.len()], LinkState::Down)),
            members,
            _tasks: tasks,
        }
    }

    fn writers(&self) -> impl DoubleEndedIterator<Item = &MqttWriter> {
        self.members.iter().map(|member| &member.writer)
    }

    /// Adds to the description of a limit if more connections would probably not help.
    fn with_spread(&self, mut limit: String) -> String {
        if self.busiest_percent() >= 90 {
            limit += "; but nearly all messages take one connection now, and more connections do not help a single topic";
        }
        limit
    }

    /// Puts a message into the buffer of its connection, if the pool still has this `link`.
    async fn admit(&self, publication: Publication, link: LinkState) {
        let topic = &publication.outgoing.message.topic;
        // A route may publish to the topic of the will, and the first connection has the will.
        let index = match &self.status_topic {
            Some(status) if status == topic => 0,
            _ => partition(topic.as_str(), self.members.len()),
        };
        let member = self.members.get(index);
        let open = member.and_then(|it| Some((it, it.writer.shared.publish_handle()?)));
        let Some((member, handle)) = open.filter(|_| link.is_up() && self.link() == link) else {
            return reply_unavailable([publication.reply]);
        };
        let offered_at = member.writer.shared.line.now();
        let (buffer, client) = (member.buffer.lock().await, &member.writer.shared.line);
        while !self.levels.lock().has_room(index, client.now()) {
            member.taken.notified().await;
        }
        if let Ok(place) = buffer.reserve().await {
            self.levels
                .lock()
                .added(index, publication.outgoing.message.size());
            place.send((handle, publication, offered_at));
        }
    }
}

impl Sink for WriterPool {
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        let link = self.link();
        Box::pin(async move {
            for publication in run {
                self.admit(publication, link).await;
            }
        })
    }

    fn link(&self) -> LinkState {
        let mut last_up = self.last_up.lock();
        let links = || self.writers().map(Sink::link);
        if links().eq(last_up.0.iter().copied()) {
            return last_up.1;
        }
        let links: Vec<_> = links().collect();
        let link = joint_link(&links, &last_up.0);
        if link.is_up() {
            *last_up = (links, link);
        }
        link
    }

    fn outage(&self) -> Option<Outage> {
        // The first connection may only wait for the others.
        let mut down = self
            .writers()
            .rev()
            .filter_map(|it| Some((it, it.outage()?)));
        let (writer, mut outage) = down.next()?;
        if self.status_topic.is_some() || self.writers().any(|it| it.link().is_up()) {
            outage.reason = format!(
                "{} (client id {}; all {} connections are needed)",
                outage.reason,
                writer.shared.config.client_id,
                self.members.len()
            );
        }
        Some(outage)
    }

    fn recall(&self, binding: &BindingKey) {
        self.writers().for_each(|it| it.recall(binding));
    }

    fn transfer_time(&self) -> Duration {
        let times = self.writers().map(Sink::transfer_time);
        times.max().unwrap_or_default()
    }

    fn throttled_by(&self) -> Option<String> {
        Some(self.with_spread(self.writers().find_map(Sink::throttled_by)?))
    }

    fn busiest_percent(&self) -> u64 {
        let now = self.writers().next().map(|it| it.shared.line.now());
        self.levels.lock().busiest_percent(now.unwrap_or_default())
    }

    fn buffered(&self) -> u64 {
        self.levels.lock().total()
    }

    fn describe_window(&self) -> Option<String> {
        Some(self.with_spread(self.writers().next()?.describe_window()?))
    }

    fn reconnect_now(&self) -> ReconnectOutcome {
        let outcomes = self.writers().map(Sink::reconnect_now);
        outcomes.max().unwrap_or(ReconnectOutcome::NotWaiting)
    }

    fn state_lost(&self) -> Option<Duration> {
        self.writers().next()?.state_lost()
    }

    fn save_interval(&self) -> Option<SaveInterval> {
        self.writers().next()?.save_interval()
    }

    fn cut_off_at(&self) -> Option<Duration> {
        self.writers().filter_map(Sink::cut_off_at).max()
    }

    fn restores_retained(&self) -> bool {
        self.writers().all(Sink::restores_retained)
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        Box::pin(async move {
            loop {
                let change = select_all(self.writers().map(|it| it.changed(it.link())));
                let link = self.link();
                if link != seen {
                    return link;
                }
                change.await;
            }
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            join_all(self.writers().map(Sink::close)).await;
        })
    }
}

impl SessionWriter for WriterPool {
    fn stats(&self) -> SessionStats {
        let all = self.writers().map(MqttWriter::stats);
        all.reduce(|sum, more| Counters::sum(&sum, &more))
            .unwrap_or_default()
    }
}

/// Empties the buffer of the connection `index`, as fast as its window and its rates allow.
async fn publish_buffered(
    mut messages: mpsc::Receiver<BufferedMessage>,
    shared: Arc<WriterShared>,
    index: usize,
    levels: Arc<Mutex<BufferLevels>>,
    taken: Arc<Notify>,
) {
    while let Some((handle, publication, offered_at)) = messages.recv().await {
        let (size, mut sent_at) = (publication.outgoing.message.size(), None);
        // An abandoned message is left out, because it is still in its queue after the stop.
        if !publication.reply.is_abandoned() {
            handle.send(&shared, vec![publication], offered_at).await;
            shared.note_window(&handle);
            sent_at = shared.link.get().is_up().then(|| shared.line.now());
        }
        levels.lock().removed(index, size, sent_at);
        taken.notify_one();
    }
}

/// The link of a pool whose members have `links`. `before` are their links when all were last up.
/// Only the new connections say why the pool was down.
fn joint_link(links: &[LinkState], before: &[LinkState]) -> LinkState {
    let (mut epochs, mut only_refusals, mut shortest_idle) = (0, true, Duration::MAX);
    let mut lowest: Option<ConnectionLimits> = None;
    for (link, before) in links.iter().zip(before) {
        let LinkState::Up {
            epoch,
            after_refusal,
            idle_for,
            limits,
        } = *link
        else {
            return LinkState::Down;
        };
        epochs += epoch.saturating_sub(1);
        if link != before {
            only_refusals &= after_refusal;
            shortest_idle = shortest_idle.min(idle_for);
        }
        // The nodes of a cluster may announce different limits.
        lowest = Some(lowest.map_or(limits, |lowest| {
            let sizes = [lowest.maximum_packet_size, limits.maximum_packet_size];
            ConnectionLimits {
                window: lowest.window.min(limits.window),
                connections: lowest.connections.saturating_add(1),
                maximum_packet_size: sizes.into_iter().flatten().min(),
                maximum_qos: lowest.maximum_qos.min(limits.maximum_qos),
                retain_available: lowest.retain_available && limits.retain_available,
            }
        }));
    }
    lowest.map_or(LinkState::Down, |limits| LinkState::Up {
        epoch: epochs + 1,
        after_refusal: only_refusals,
        idle_for: shortest_idle,
        limits,
    })
}
