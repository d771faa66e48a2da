//! Reads how many messages the broker has dropped, and reports a rise (I29, decision 56).
//!
//! The counter is a retained message. The reader subscribes with QoS 0 and unsubscribes at once,
//! again and again. So the broker queues nothing for it, and keeps no subscription when the setting
//! is removed.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, QoS, StateStore, Subscription, Topic, TopicFilter};
use bridge_mqtt::RetainHandling;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::subscriptions::SubscriberShell;
use crate::SessionConfig;
use crate::connection::SharedClient;
use crate::publish::WriterShared;
use crate::stats::Counters;

/// How often the counter is read, and how long its value and the store may take.
const INTERVAL: Duration = Duration::from_secs(10);
/// The longest time between two requests that the broker does not grant. Each may cost the connection.
const MAX_INTERVAL: Duration = Duration::from_secs(3_600);

/// The counters of the brokers of one session.
#[derive(Debug)]
pub(super) struct DropCounter {
    config: Arc<SessionConfig>,
    line: Arc<SharedClient>,
    counters: Arc<Counters>,
    subscriptions: Arc<SubscriberShell>,
    store: Arc<dyn StateStore>,
    polling: Mutex<CounterPolling>,
}

#[derive(Debug, Default)]
struct CounterPolling {
    /// Gets the value that the latest request brings.
    reply: Option<oneshot::Sender<Option<u64>>>,
    /// The latest value of each broker.
    values: BTreeMap<String, u64>,
    /// When the latest request was sent, on the monotonic clock.
    asked_at: Option<Duration>,
    /// How many requests in a row the broker has not granted.
    ungranted: u32,
    logged_unreadable: bool,
}

impl DropCounter {
    pub(super) fn new(
        session: &WriterShared,
        subscriptions: Arc<SubscriberShell>,
        store: Arc<dyn StateStore>,
    ) -> Self {
        Self {
            config: Arc::clone(&session.config),
            line: Arc::clone(&session.line),
            counters: Arc::clone(&session.counters),
            subscriptions,
            store,
            polling: Mutex::default(),
        }
    }

    /// Returns whether `message` is the reply to a request, and so is not for the routes.
    pub(super) fn take(&self, message: &Message) -> bool {
        let is_counter = self.config.drop_counter.as_ref() == Some(&message.topic);
        if !is_counter || message.qos != QoS::AtMostOnce {
            return false;
        }
        let Some(reply) = self.polling().reply.take() else {
            let filters = self.subscriptions.wanted().filters();
            return !filters.iter().any(|it| it.matches(&message.topic));
        };
        let text = str::from_utf8(&message.payload).unwrap_or_default();
        // If the reply is too late, the next request brings the value again.
        let _ = reply.send(text.trim().parse().ok());
        true
    }

    /// Reads the counter for as long as the connection to `broker` lasts.
    pub(super) async fn watch(&self, broker: &str) -> ! {
        let Some(topic) = &self.config.drop_counter else {
            pending().await
        };
        // The routes subscribe first.
        self.subscriptions.next_announcement().await;
        loop {
            if self.polling().ungranted > 1 {
                self.log_unreadable("the requests have got no answer");
            }
            let due = self.polling().next_request();
            sleep(due.saturating_sub(self.line.now())).await;
            if let Some(value) = self.read(topic).await {
                self.polling().logged_unreadable = false;
                // If the store hangs, the next value is compared and saved.
                let _ = timeout(INTERVAL, self.compare(broker, topic, value)).await;
            }
        }
    }

    async fn read(&self, topic: &Topic) -> Option<u64> {
        let line = &self.line;
        line.limiter.request_turn().await;
        let value = self.polling().begin_request(self.line.now());
        // Use a filter that no route has. Otherwise the SUBSCRIBE would replace the route's
        // subscription, and the UNSUBSCRIBE would end it.
        let taken = self.subscriptions.wanted().filters();
        let spellings = ["", "/#"].map(|end| TopicFilter::parse(&format!("{topic}{end}")));
        let filter = spellings
            .into_iter()
            .flatten()
            .find(|it| !taken.contains(it))?;
        let names = [filter.to_string()];
        let subscription = Subscription {
            filter,
            qos: QoS::AtMostOnce,
            no_local: false,
        };
        let answer = line.subscribe(&[subscription], RetainHandling::Always, None)?;
        drop(line.unsubscribe(&names));
        let granted = line.granted(answer, self.config.answer_timeout).await;
        if granted.ok()?.answer.codes.iter().any(|it| it.is_refusal()) {
            self.polling().reply = None;
            self.log_unreadable("the broker refuses the subscription");
            return None;
        }
        self.polling().ungranted = 0;
        let reason = match timeout(INTERVAL, value).await {
            Ok(Ok(Some(value))) => return Some(value),
            Ok(_) => "the value is not a whole number",
            // Mosquitto's changelog has this correction for 2.0.16. Debian 12 has 2.0.11.
            Err(_) => {
                "the broker has sent no retained message; Mosquitto before 2.0.16 has none a minute after \
                 its last drop, so drops while the bridge is away are noticed only at the next one"
            }
        };
        self.log_unreadable(reason);
        None
    }

    /// Reports a rise since the last value, which may be that of an earlier process.
    async fn compare(&self, broker: &str, topic: &Topic, value: u64) {
        let key = format!("{broker} {} {topic}", self.config.client_id);
        let document = format!(
            "dropped-{:.16}",
            blake3::hash(key.as_bytes()).to_hex().as_str()
        );
        // An ephemeral session has no queue while the bridge is away.
        let is_saved = self.config.kind.expiry_seconds().is_some();
        let mut before = self.polling().values.get(broker).copied();
        if before.is_none() && is_saved {
            let Ok(saved) = self.store.load(&document).await else {
                return;
            };
            before = saved.and_then(|text| text.parse().ok());
        }
        self.polling().values.insert(broker.to_owned(), value);
        // A broker that has restarted counts from zero.
        let rise = before.map_or(0, |before| value.checked_sub(before).unwrap_or(value));
        if rise > 0 {
            self.counters.broker_dropped.add(rise);
            warn!(
                event = "source_dropped",
                session = %self.config.name,
                broker,
                messages = rise,
                "the broker has dropped messages, for the bridge or for other clients: its log names \
                 the client; let the broker keep more messages"
            );
        }
        if is_saved {
            // If this fails until the next start, that start reports the rise once more.
            let text = |_: Option<&str>| (Some(value.to_string()), ());
            let _ = self.store.update(&document, text).await;
        }
    }

    fn log_unreadable(&self, reason: &str) {
        if !std::mem::replace(&mut self.polling().logged_unreadable, true) {
            warn!(
                event = "drop_counter_unreadable",
                session = %self.config.name,
                reason,
                "cannot read the topic in drop_counter; retrying; if the reason does not explain it, check \
                 the topic, and allow the bridge to read it: an access rule for `#` does not cover `$SYS`"
            );
        }
    }

    fn polling(&self) -> MutexGuard<'_, CounterPolling> {
        self.polling.lock()
    }
}

impl CounterPolling {
    /// One request without an answer causes no back-off, because the network may have failed.
    fn next_request(&self) -> Duration {
        let factor = 4_u32.saturating_pow(self.ungranted.saturating_sub(1));
        let interval = INTERVAL.saturating_mul(factor).min(MAX_INTERVAL);
        self.asked_at.map_or(Duration::ZERO, |at| at + interval)
    }

    fn begin_request(&mut self, now: Duration) -> oneshot::Receiver<Option<u64>> {
        let (reply, value) = oneshot::channel();
        (self.reply, self.asked_at) = (Some(reply), Some(now));
        self.ungranted = self.ungranted.saturating_add(1);
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_that_closes_on_the_request_is_soon_asked_only_once_an_hour() {
        let mut polling = CounterPolling::default();
        let times = [(); 8].map(|()| {
            let now = polling.next_request();
            drop(polling.begin_request(now));
            now.as_secs()
        });
        assert_eq!(times, [0, 10, 50, 210, 850, 3_410, 7_010, 10_610]);
    }
}
