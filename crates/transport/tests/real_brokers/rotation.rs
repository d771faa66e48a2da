//! Passwords are renewed while messages flow.

use std::fs;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bridge_core::{Sink, Source};
use bridge_testkit::{Mosquitto, wait_until};
use bridge_transport::{Brokers, MqttReader, MqttWriter, SessionKind};
use tempfile::TempDir;
use tokio::task::JoinHandle;

use crate::common::{DEADLINE, next, reader, session, subscribed, take, tcp, up, within, writer};
use crate::connectivity::{deliver, message, with_password};
use crate::world::has_unsubscribed;

/// Sends numbered messages from a writer to a reader until it is stopped.
struct Traffic {
    stop: Arc<AtomicBool>,
    sending: JoinHandle<u32>,
    receiving: JoinHandle<Vec<u32>>,
}

impl Traffic {
    fn start(writer: &Arc<MqttWriter>, reader: &Arc<MqttReader>) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let sending = tokio::spawn({
            let (stop, writer) = (Arc::clone(&stop), Arc::clone(writer));
            async move {
                let mut count = 0_u32;
                while !stop.load(Ordering::Relaxed) {
                    deliver(&writer, message("t", count.to_be_bytes())).await;
                    count += 1;
                }
                deliver(&writer, message("t", u32::MAX.to_be_bytes())).await;
                count
            }
        });
        let reader = Arc::clone(reader);
        let receiving = tokio::spawn(async move {
            let mut numbers = Vec::new();
            loop {
                let payload = take(&reader).await.payload;
                match u32::from_be_bytes(payload[..].try_into().unwrap()) {
                    u32::MAX => return numbers,
                    number => numbers.push(number),
                }
            }
        });
        Self {
            stop,
            sending,
            receiving,
        }
    }

    /// Stops, and checks that every message has arrived.
    async fn has_lost_nothing(self) {
        self.stop.store(true, Ordering::Relaxed);
        let count = within("all are sent", self.sending).await.unwrap();
        assert!(count > 0, "there was traffic");
        let mut numbers = within("all are received", self.receiving).await.unwrap();
        numbers.sort_unstable();
        // At least once: messages that were in flight during a reconnect may arrive twice.
        numbers.dedup();
        assert_eq!(numbers, (0..count).collect::<Vec<_>>());
    }
}

#[tokio::test]
async fn a_password_that_changes_is_used_in_an_orderly_way_and_nothing_is_lost() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("password");
    fs::write(&file, "old\n").unwrap();
    // The broker accepts any password, so only the changed file can cause a reconnect.
    let broker = Mosquitto::start().await;
    let brokers = Brokers::one(tcp(broker.port()));
    let session = |id| with_password(session(brokers.clone(), id), &file);
    let reader = Arc::new(reader(session("r"), "t"));
    subscribed(&reader).await;
    let writer = Arc::new(writer(session("w")));
    up(&writer, 0).await;
    let traffic = Traffic::start(&writer, &reader);
    fs::write(&file, "new\n").unwrap();
    connected(&writer, &reader, 2).await;
    traffic.has_lost_nothing().await;
    for stats in [writer.stats(), reader.stats()] {
        assert_eq!(stats.connects, 2, "once each: {stats:?}");
        assert_eq!(stats.connect_failures, 0, "{stats:?}");
        assert_eq!(stats.connection_losses, 0, "{stats:?}");
        assert_eq!(stats.unanswered, 0, "{stats:?}");
    }
    within("they close", async {
        tokio::join!(writer.close(), reader.close())
    })
    .await;
}

#[tokio::test]
async fn a_password_that_the_broker_changes_first_is_used_as_soon_as_it_is_in_the_file() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("password");
    fs::write(&file, "old").unwrap();
    let builder = Mosquitto::builder().users([("plant", "old")]);
    let broker = builder.start().await;
    let brokers = Brokers::one(tcp(broker.port()));
    let session = |id| with_password(session(brokers.clone(), id), &file);
    let reader = Arc::new(reader(session("r"), "t"));
    subscribed(&reader).await;
    let writer = Arc::new(writer(session("w")));
    up(&writer, 0).await;
    let traffic = Traffic::start(&writer, &reader);
    // The broker disconnects clients that use the old password.
    broker.set_users(&[("plant", "new")]).await;
    wait_until("they are turned away", DEADLINE, || {
        writer.stats().connect_failures > 0 && reader.stats().connect_failures > 0
    })
    .await;
    fs::write(&file, "new").unwrap();
    connected(&writer, &reader, 2).await;
    traffic.has_lost_nothing().await;
    within("they close", async {
        tokio::join!(writer.close(), reader.close())
    })
    .await;
}

#[tokio::test]
async fn a_session_that_is_not_kept_is_emptied_before_it_uses_a_new_password() {
    const COUNT: usize = 100;
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("password");
    fs::write(&file, "old").unwrap();
    let broker = Mosquitto::start().await;
    let brokers = Brokers::one(tcp(broker.port()));
    let mut settings = with_password(session(brokers.clone(), "r"), &file);
    settings.kind = SessionKind::Ephemeral;
    settings.receive_maximum = NonZeroU16::new(5).unwrap();
    let reader = reader(settings, "t");
    subscribed(&reader).await;
    let writer = writer(session(brokers, "w"));
    for number in 0..COUNT {
        deliver(&writer, message("t", number.to_string())).await;
    }
    // Until the first message is settled, the broker holds all but five.
    let first = next(&reader).await;
    fs::write(&file, "new").unwrap();
    wait_until("it has unsubscribed", DEADLINE, || {
        has_unsubscribed(&broker)
    })
    .await;
    first.acknowledge.settled();
    for number in 1..COUNT {
        assert_eq!(take(&reader).await.payload, number.to_string().as_bytes());
    }
    wait_until("it connects anew", DEADLINE, || {
        reader.stats().connects == 2
    })
    .await;
    subscribed(&reader).await;
    deliver(&writer, message("t", "after")).await;
    assert_eq!(take(&reader).await.payload, "after");
    within("they close", async {
        tokio::join!(writer.close(), reader.close())
    })
    .await;
}

/// Waits until reader and writer have connected this many times.
async fn connected(writer: &MqttWriter, reader: &MqttReader, times: u64) {
    wait_until("they connect anew", DEADLINE, || {
        [writer.stats(), reader.stats()]
            .iter()
            .all(|stats| stats.connected && stats.connects >= times)
    })
    .await;
    subscribed(reader).await;
}
