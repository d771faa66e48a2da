//! Moves the backlog of a `$share` route to a member that can deliver it, or back to the member
//! that has received it. For the design see `docs/dev/design-replicas.md#members-that-come-and-go`.
//!
//! Each member writes into its note whether its bindings deliver. The member that has a backlog
//! decides alone, and gives one page at a time. Other routes keep their order, so their messages stay.

mod choice;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{BindingKey, DeliveryStore as _, QueueOwnership as _, ReadLimit};
use bridge_queue_postgres::{OtherOwner, SendState, SharedStore};
use bridge_runtime::RouteSpec;
use bridge_runtime::operator::{Reachability, RunningBinding, RuntimeHandle};
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use self::choice::{LinkHistory, LocalBacklog, PAGE, TransferChoice, choose};

/// How often a member of a group reads the notes of the others.
const INTERVAL: Duration = Duration::from_secs(1);
/// The same for a replica without `$share` routes. A transfer from before a reload may still wait for it.
const NON_MEMBER_INTERVAL: Duration = Duration::from_secs(10);
/// How long a transfer waits for the answers to the messages that its binding has sent.
const LANE_RESTART_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after a transfer has failed. Each failure lets all bindings read their queues again.
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// A database that needs longer than this to write a note may also lack the notes of the other members.
const NOTE_TIMEOUT: Duration = Duration::from_secs(2);
/// The time in which the other members write their notes, once the database works again.
const NOTE_RENEWAL: Duration = Duration::from_secs(5);
/// A transfer is logged if its binding has made none for this long.
const LOG_GAP: Duration = Duration::from_secs(60);

/// Gives backlogs to other members, and takes theirs.
pub(super) struct TransferTask {
    store: Arc<SharedStore>,
    /// The `bridge.instance_id` of this replica.
    member: String,
    runtime: Arc<RuntimeHandle>,
    is_leaving: Arc<AtomicBool>,
    /// The bindings of `$share` routes, by the keys of their queues.
    bindings: BTreeMap<BindingKey, SharedBinding>,
    not_before: Instant,
}

/// A binding of a `$share` route.
struct SharedBinding {
    binding: Arc<RunningBinding>,
    history: LinkHistory,
    state: SendState,
    last_transfer: Option<Instant>,
}

impl TransferTask {
    pub(super) fn new(
        store: Arc<SharedStore>,
        member: String,
        runtime: Arc<RuntimeHandle>,
        is_leaving: Arc<AtomicBool>,
    ) -> Self {
        Self {
            store,
            member,
            runtime,
            is_leaving,
            bindings: BTreeMap::new(),
            not_before: Instant::now(),
        }
    }

    pub(super) async fn run(mut self) {
        loop {
            self.store.opened().await;
            self.observe();
            self.check_that_notes_are_written().await;
            // The adopter reports a database that does not answer.
            if let Ok(others) = self.store.others().await {
                self.take(&others).await;
                self.give(&others).await;
            }
            let is_member = !self.bindings.is_empty();
            sleep(if is_member {
                INTERVAL
            } else {
                NON_MEMBER_INTERVAL
            })
            .await;
        }
    }

    /// Whether other members may give messages to this one.
    fn stays(&self) -> bool {
        !self.is_leaving.load(Ordering::Relaxed) && !self.runtime.stopping.is_cancelled()
    }

    /// Finds out which bindings deliver, and tells the other members.
    fn observe(&mut self) {
        let (topology, now) = (self.runtime.topology.current(), Instant::now());
        let shared = topology.routes.iter().filter(|route| route.is_shared());
        let running = shared.flat_map(RouteSpec::keys);
        let mut before = std::mem::take(&mut self.bindings);
        for binding in running.filter_map(|key| topology.bindings.get(&key)) {
            let key = &binding.queue_key;
            let known = before.remove(key);
            let last_transfer = known.as_ref().and_then(|it| it.last_transfer);
            let mut history = known.map_or_default(|it| it.history);
            let mut progress = binding.progress();
            if !self.store.may_send(key) {
                progress.path = Reachability::Halted;
            }
            let state = history.observe(progress, &binding.usage(), now);
            let shared = SharedBinding {
                binding: binding.clone(),
                history,
                state,
                last_transfer,
            };
            self.bindings.insert(key.clone(), shared);
        }
        let states = self.bindings.iter().filter(|_| self.stays());
        let states = states.map(|(key, it)| (key.to_string(), it.state));
        self.store.set_send_states(states.collect());
    }

    /// While the database takes no writes, the notes still say that a member delivers after it has
    /// lost the destination too. So nothing is given away during that time, and shortly after it.
    async fn check_that_notes_are_written(&mut self) {
        let mut states = self.bindings.values().map(|it| it.state);
        if states.any(|it| it == SendState::Unreachable)
            && !matches!(timeout(NOTE_TIMEOUT, self.store.flush()).await, Ok(Ok(())))
        {
            self.not_before = self.not_before.max(Instant::now() + NOTE_RENEWAL);
        }
    }

    /// Adopts the transfers to this process, and those to processes that are gone.
    async fn take(&self, others: &[OtherOwner]) {
        let own = self.store.name();
        for from in others {
            let is_gone = |to: &str| self.stays() && others.iter().all(|it| it.name != to);
            if !from
                .as_transfer()
                .is_some_and(|(to, _)| to == own || is_gone(to))
            {
                continue;
            }
            // The transfer stays for the next round. The store reports a database that fails.
            let Ok(adopted) = self.store.adopt_transfer(from).await else {
                return;
            };
            let topology = self.runtime.topology.current();
            for binding in topology.bindings.values() {
                let keys = self.runtime.stored_keys(binding);
                if let Some(has_deferred) = keys.iter().filter_map(|key| adopted.get(key)).max() {
                    binding.find_adopted(*has_deferred);
                }
            }
        }
    }

    /// Gives at most one page of each queue to another member.
    async fn give(&mut self, others: &[OtherOwner]) {
        for (queue, shared) in &mut self.bindings {
            for key in self.runtime.stored_keys(&shared.binding) {
                if Instant::now() < self.not_before || self.runtime.stopping.is_cancelled() {
                    return;
                }
                let backlog = LocalBacklog {
                    member: &self.member,
                    queue: &queue.to_string(),
                    state: shared.state,
                    waiting: self.store.usage(&key).waiting(),
                    shares: &self.store.shares(&key),
                };
                if let Some(choice) = choose(&backlog, others)
                    && !shared.transfer(&self.store, key, &choice).await
                {
                    self.not_before = Instant::now() + RETRY_DELAY;
                }
            }
        }
    }
}

impl SharedBinding {
    /// Returns `false` after a failure.
    async fn transfer(
        &mut self,
        store: &Arc<SharedStore>,
        key: BindingKey,
        choice: &TransferChoice<'_>,
    ) -> bool {
        // The restart would hold up all other messages until a request that hangs has timed out.
        if !self.state.delivers() && self.binding.progress().awaits_answers {
            return true;
        }
        let (store, to, member) = (store.clone(), choice.to.clone(), choice.member.to_owned());
        let limit = ReadLimit {
            entries: PAGE
                .entries
                .min(choice.entries.try_into().unwrap_or(usize::MAX)),
            ..PAGE
        };
        let begun = self
            .binding
            .at_restart(move || store.transfer(&key, &to, &member, limit));
        let Ok(Some(written)) = timeout(LANE_RESTART_TIMEOUT, begun).await else {
            return true;
        };
        let (written, binding) = (written.await, self.binding.key());
        // The queue has more room now.
        self.binding.wake();
        match &written {
            Ok(moved) if moved.entries == 0 => {}
            Ok(moved) => {
                self.history.transferred(self.state, Instant::now());
                let last = self.last_transfer.replace(Instant::now());
                if last.is_none_or(|last| last.elapsed() >= LOG_GAP) {
                    let why = if choice.member == choice.to.replica {
                        "another member gets back the messages that this replica has held for it"
                    } else {
                        "this replica cannot reach the destination, and gives its waiting messages \
                         to a member that can"
                    };
                    info!(event = "backlog_transferred", %binding, to = choice.to.replica, messages = moved.entries, "{why}");
                }
            }
            Err(error) => warn!(
                event = "backlog_not_transferred",
                %binding,
                to = choice.to.replica,
                %error,
                "cannot give waiting messages to another member; they stay here until the next try"
            ),
        }
        written.is_ok()
    }
}
