//! Sending test messages, and pausing bindings.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Message, MessageId, MessageStage, Name, StoredMessage};
use bridge_runtime::operator::{self, InjectError, RunningBinding, WatchReceiver};
use tokio::time::Instant;

use crate::{Control, ControlError, ControlShared, RedriveVerdict};

/// How long to wait until the store has a test message.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);

/// Where a test message goes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InjectTarget {
    /// To all bindings of the route, as if the source had delivered it. The route has to take the
    /// topic.
    Pipeline,
    /// Only to this binding of the route, with any topic and without steps.
    Binding(Name),
}

/// What became of a test message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InjectReport {
    /// The id of the message.
    pub message_id: MessageId,
    /// Whether the message is on disk for every binding. If not, the store is slow or fails, and
    /// stores the message as soon as it works.
    pub stored: bool,
    /// The bindings, and what became of the message at each, if the caller waited for that.
    pub bindings: Vec<(BindingKey, Option<RedriveVerdict>)>,
}

impl Control {
    /// Puts one test message into the queues of a route's bindings, as one record, and waits until
    /// it is on disk. Then it waits up to `wait` for what becomes of the message.
    ///
    /// A message that no binding can ever publish is refused at once. If at least one binding can
    /// publish it, the others give it up, like any message that arrives.
    ///
    /// # Errors
    ///
    /// - [`ControlError::NoSuchRoute`] or [`ControlError::NoSuchBinding`] if the configuration does
    ///   not have the target.
    /// - [`ControlError::TopicNotMatched`] if the route does not match the topic.
    /// - [`ControlError::TopicInvalid`] if no binding can map the topic to a valid one.
    /// - [`ControlError::QueueFull`] or [`ControlError::StoreFails`] if the message cannot be
    ///   queued.
    /// - [`ControlError::Busy`] if too many test messages are unsettled, or other running calls
    ///   have selected too many entries.
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    /// - [`ControlError::Failed`] if the task of the call panics.
    pub async fn inject(
        &self,
        route: &Name,
        message: Message,
        target: InjectTarget,
        wait: Option<Duration>,
    ) -> Result<InjectReport, ControlError> {
        let shared = self.running()?;
        let (source, bindings) = shared.bindings_of(route, &message, &target)?;
        let has_steps =
            target == InjectTarget::Pipeline && bindings.iter().any(|it| it.has_steps());
        let now = shared.runtime.clock.wall();
        let stored = Arc::new(StoredMessage {
            id: shared.new_id(),
            cause: None,
            original: None,
            exchange: None,
            stage: if has_steps {
                MessageStage::BeforeSteps
            } else {
                MessageStage::Ready
            },
            session: source,
            received: now,
            message,
        });
        let fits = |binding: &Arc<RunningBinding>| {
            binding
                .config()
                .spec
                .destination_topic(&stored, route)
                .is_some()
        };
        // The topic may come from the payload that the steps will make.
        if !has_steps && !bindings.iter().any(fits) {
            return Err(ControlError::TopicInvalid);
        }
        let work = shared.clone();
        work.detached(1, async move {
            let message_id = stored.id;
            let watched: Vec<Option<WatchReceiver>> = bindings
                .iter()
                .map(|binding| wait.map(|_| binding.watch(message_id)))
                .collect();
            let share = shared.inject_permits.clone().try_acquire_owned();
            let share = share.map_err(|_| ControlError::Busy)?;
            let told = operator::inject(&stored, bindings.clone(), share)?;
            let stored = tokio::select! {
                biased;
                told = told => told.is_ok(),
                () = tokio::time::sleep(STORE_TIMEOUT) => false,
                () = shared.runtime.given_up.cancelled() => false,
            };
            let deadline = Instant::now() + wait.unwrap_or_default();
            let mut told = Vec::with_capacity(bindings.len());
            for (binding, watched) in bindings.iter().zip(watched) {
                let key = &binding.key();
                let verdict = shared.verdict(key, watched, deadline).await;
                told.push((key.clone(), verdict));
            }
            Ok(InjectReport {
                message_id,
                stored,
                bindings: told,
            })
        })
        .await
    }

    /// Stops sending at a binding. New messages are queued, and messages that are being sent still
    /// settle. Returns whether the binding was running before.
    ///
    /// A pause ends with [`Control::resume`], or with the process unless
    /// [`Control::record_pause`] is called too.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::NoSuchBinding`] if the configuration does not have the binding, or
    /// [`ControlError::Stopping`] if the bridge is stopping.
    pub fn pause(&self, binding: &BindingKey) -> Result<bool, ControlError> {
        self.set_paused(binding, true)
    }

    /// Lets a paused binding send again, the queue first. Returns whether it was paused before.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::NoSuchBinding`] if the configuration does not have the binding, or
    /// [`ControlError::Stopping`] if the bridge is stopping.
    pub fn resume(&self, binding: &BindingKey) -> Result<bool, ControlError> {
        self.set_paused(binding, false)
    }

    fn set_paused(&self, binding: &BindingKey, paused: bool) -> Result<bool, ControlError> {
        let shared = self.running()?;
        let served = shared.runtime.topology.binding(binding);
        let served = served.ok_or(ControlError::NoSuchBinding)?;
        Ok(shared.runtime.set_paused(&served, paused))
    }
}

impl ControlShared {
    /// The source of a route, and the bindings that get the message.
    fn bindings_of(
        &self,
        route: &Name,
        message: &Message,
        target: &InjectTarget,
    ) -> Result<(Name, Vec<Arc<RunningBinding>>), ControlError> {
        let served = self.runtime.topology.current();
        let spec = served.routes.iter().find(|spec| spec.name == *route);
        let spec = spec.ok_or(ControlError::NoSuchRoute)?;
        let names: Vec<&Name> = match target {
            InjectTarget::Binding(name) => vec![name],
            InjectTarget::Pipeline if !spec.retired && spec.matches(&message.topic) => spec
                .bindings
                .iter()
                .filter(|it| !it.retired)
                .map(|binding| &binding.name)
                .collect(),
            InjectTarget::Pipeline => return Err(ControlError::TopicNotMatched),
        };
        let bindings = names.into_iter().map(|name| {
            let binding = served
                .bindings
                .get(&BindingKey::new(route.clone(), name.clone()));
            binding.cloned().ok_or(ControlError::NoSuchBinding)
        });
        Ok((spec.source.clone(), bindings.collect::<Result<_, _>>()?))
    }
}

impl From<InjectError> for ControlError {
    fn from(why: InjectError) -> Self {
        match why {
            InjectError::Full => Self::QueueFull,
            InjectError::StoreFails => Self::StoreFails,
        }
    }
}
