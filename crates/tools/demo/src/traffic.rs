//! The sample messages of the sensors. Each message has a number, so that a missing one is noticed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior};
use tokio_util::sync::CancellationToken;

use super::client::DemoClient;

/// The topic filters of the bridge. They match all sample messages.
pub(crate) const FILTERS: [&str; 2] = ["sensors/#", "audit/#"];
/// The topic that the destination refuses.
pub(crate) const AUDIT: &str = "audit/login";

const TICK: Duration = Duration::from_millis(50);
const PER_TICK: u32 = 10;
/// The time between two audit messages. A slow machine publishes fewer readings in between.
const BETWEEN_AUDITS: Duration = Duration::from_millis(200);

/// The kind of a sample message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The value of a sensor. The destination accepts it.
    Reading,
    /// A message about a login. The destination refuses it, until its access rule is corrected.
    Audit,
}

/// A sample message. Topic and payload depend only on its number and kind, so that a receiver can
/// check whether they have changed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Sample {
    pub(crate) topic: &'static str,
    pub(crate) payload: String,
}

impl Sample {
    /// The message with the number `seq`.
    pub(crate) fn new(seq: u64, kind: Kind) -> Self {
        if kind == Kind::Audit {
            return Self {
                topic: AUDIT,
                payload: format!(r#"{{"seq":{seq},"user":"operator","from":"panel-2"}}"#),
            };
        }
        let (topic, unit, base, swing) = match seq % 4 {
            0 => ("sensors/boiler/temperature", "°C", 71.0, 4.0),
            1 => ("sensors/pump-3/vibration", "mm/s", 2.8, 0.6),
            2 => ("sensors/line-1/pressure", "bar", 6.2, 0.3),
            _ => ("sensors/line-1/speed", "m/min", 42.0, 1.5),
        };
        #[expect(
            clippy::cast_precision_loss,
            reason = "a phase of a sine needs no precision"
        )]
        let value: f64 = base + swing * (seq as f64 / 40.0).sin();
        Self {
            topic,
            payload: format!(r#"{{"seq":{seq},"value":{value:.2},"unit":"{unit}"}}"#),
        }
    }
}

/// The messages that have been published so far.
#[derive(Debug, Default)]
pub(crate) struct Published {
    /// The kind of each message. The index is the number of the message.
    kinds: Mutex<Vec<Kind>>,
    /// How many audit messages still have to be published.
    audits_wanted: AtomicU32,
    /// Locked while the messages of one tick are published.
    publishing: tokio::sync::Mutex<()>,
}

/// How many messages have been published.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Count {
    /// Messages that the destination accepts.
    pub(crate) readings: u64,
    /// Messages that the destination refuses.
    pub(crate) audits: u64,
}

impl Count {
    /// All messages.
    pub(crate) const fn all(self) -> u64 {
        self.readings + self.audits
    }
}

impl Published {
    /// Asks the sensors to publish `wanted` audit messages between the readings.
    pub(crate) fn want_audits(&self, wanted: u32) {
        self.audits_wanted.fetch_add(wanted, Ordering::Relaxed);
    }

    /// Publishes no further audit messages, and returns how many there are.
    pub(crate) async fn end_audits(&self) -> u64 {
        let _silence = self.silence().await;
        self.audits_wanted.store(0, Ordering::Relaxed);
        self.count().audits
    }

    /// Waits until the current publishes are acknowledged, and then stops the sensors until the
    /// guard is dropped.
    pub(crate) async fn silence(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.publishing.lock().await
    }

    /// How many messages have been published.
    pub(crate) fn count(&self) -> Count {
        let kinds = self.kinds.lock();
        let audits = kinds.iter().filter(|kind| **kind == Kind::Audit).count() as u64;
        Count {
            readings: kinds.len() as u64 - audits,
            audits,
        }
    }

    fn add(&self, kind: Kind) {
        let mut kinds = self.kinds.lock();
        kinds.push(kind);
    }

    fn take_audit(&self) -> bool {
        self.audits_wanted
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1))
            .is_ok()
    }
}

/// Publishes sample messages with QoS 1 to the broker at `port`, until `stop` is cancelled. Adds
/// each message to `published` when the broker has acknowledged it.
pub(crate) async fn publish(
    port: u16,
    published: Arc<Published>,
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let client = DemoClient::start("demo-sensors", port, |_| ());
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut last_audit = Instant::now();
    let mut seq = 0;
    // `stop` ends the loop only between ticks. If it interrupted a publish, nobody would know
    // whether the broker has the message.
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        let _publishing = published.publishing.lock().await;
        for _ in 0..PER_TICK {
            let kind = if last_audit.elapsed() >= BETWEEN_AUDITS && published.take_audit() {
                last_audit = Instant::now();
                Kind::Audit
            } else {
                Kind::Reading
            };
            let Sample { topic, payload } = Sample::new(seq, kind);
            client.publish(topic, payload).await?;
            published.add(kind);
            seq += 1;
        }
    }
    client.stop().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_depends_only_on_its_number_and_kind() {
        assert_eq!(
            Sample::new(80, Kind::Reading),
            Sample {
                topic: "sensors/boiler/temperature",
                payload: r#"{"seq":80,"value":74.64,"unit":"°C"}"#.to_owned(),
            }
        );
        assert_eq!(Sample::new(81, Kind::Audit).topic, AUDIT);
    }

    #[test]
    fn as_many_audits_are_published_as_were_asked_for() {
        let published = Published::default();
        assert!(!published.take_audit());
        published.want_audits(2);
        assert!(published.take_audit());
        assert!(published.take_audit());
        assert!(!published.take_audit());
    }
}
