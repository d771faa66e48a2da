//! Sends signed checkpoints of the trail through a binding.

use std::sync::Arc;
use std::time::Duration;

use bridge_control::{Control, ControlError, InjectTarget, RedriveVerdict};
use bridge_core::{Message, Name, QoS};
use bridge_trail::CheckpointSettings;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use crate::observer::Observer;

/// How long a checkpoint waits for its result, so that a refusal is logged.
const RESULT_TIMEOUT: Duration = Duration::from_secs(1);
/// The same after a failure, which ends only with a delivery, also on a slow line.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a stop waits for the last checkpoint.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// The task that sends the checkpoints.
pub(crate) struct CheckpointTask {
    stop: CancellationToken,
    task: AbortOnDropHandle<()>,
}

#[derive(Debug, thiserror::Error)]
enum CheckpointError {
    #[error("the trail cannot be written: {0}")]
    Trail(#[from] std::io::Error),
    #[error(transparent)]
    Queue(#[from] ControlError),
    #[error("it was {} at the binding", .0.as_str())]
    Refused(RedriveVerdict),
}

impl CheckpointTask {
    /// Sends one checkpoint now, and one after each interval.
    pub(crate) fn spawn(
        bridge: Name,
        settings: CheckpointSettings,
        control: Control,
        observer: Arc<Observer>,
    ) -> Self {
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let task = tokio::spawn(async move {
            let (mut ticks, mut fails) = (interval(settings.every), false);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                let is_last = stopped.run_until_cancelled(ticks.tick()).await.is_none();
                let sent = if fails && !is_last {
                    let sending = send(&bridge, &settings, &control, RECOVERY_TIMEOUT);
                    stopped
                        .run_until_cancelled(sending)
                        .await
                        .unwrap_or(Ok(false))
                } else {
                    send(&bridge, &settings, &control, RESULT_TIMEOUT).await
                };
                match sent {
                    Err(error) => {
                        let binding = &settings.binding;
                        observer
                            .set_checkpoint_problem(Some(format!("binding {binding}: {error}")));
                        if !std::mem::replace(&mut fails, true) {
                            warn!(
                                event = "checkpoint_not_sent",
                                %binding,
                                %error,
                                "a checkpoint of the trail was not sent; the next one covers its time too"
                            );
                        }
                    }
                    Ok(true) if fails => {
                        fails = false;
                        observer.set_checkpoint_problem(None);
                        info!(event = "checkpoint_sent", "checkpoints are sent again");
                    }
                    Ok(_) => {}
                }
                if is_last {
                    return;
                }
            }
        });
        let task = AbortOnDropHandle::new(task);
        Self { stop, task }
    }

    /// Sends a last checkpoint. If it is not delivered in time, it waits in the queue.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        if !matches!(timeout(STOP_TIMEOUT, self.task).await, Ok(Ok(()))) {
            warn!(
                event = "checkpoint_not_sent",
                "the last checkpoint of the trail was not stored in time"
            );
        }
    }
}

/// Returns whether the checkpoint was delivered. One that still waits may be behind a refused one.
async fn send(
    bridge: &Name,
    settings: &CheckpointSettings,
    control: &Control,
    wait: Duration,
) -> Result<bool, CheckpointError> {
    let checkpoint = control.trail().checkpoint(bridge.as_str()).await?;
    let mut message = Message::new(settings.topic.clone(), checkpoint.to_string());
    message.qos = QoS::AtLeastOnce;
    let key = &settings.binding;
    let target = InjectTarget::Binding(key.binding.clone());
    let report = control
        .inject(&key.route, message, target, Some(wait))
        .await?;
    match report.bindings.into_iter().find_map(|(_, verdict)| verdict) {
        Some(RedriveVerdict::Delivered) => Ok(true),
        None | Some(RedriveVerdict::Queued) => Ok(false),
        Some(verdict) => Err(CheckpointError::Refused(verdict)),
    }
}
