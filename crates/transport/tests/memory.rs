//! Measures the memory of idle sessions. This test is alone in its process, because it measures the
//! memory of the process.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Clock, Name, QoS, Sink, Source, SourceState, Subscription, SystemClock, TopicFilter,
};
use bridge_testkit::{Mosquitto, resident_kib, wait_until};
use bridge_transport::{Address, Brokers, Endpoint, MqttReader, SessionConfig};

const SESSIONS: u64 = 50;
/// The memory limit for each session. Reserved room for 65,535 answers would need 18 MiB.
const MOST_KIB: u64 = 1024;

#[tokio::test]
#[ignore = "long suite: it measures the memory of the process"]
async fn fifty_sessions_that_wait_cost_less_than_a_mebibyte_each() {
    let broker = Mosquitto::start().await;
    let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
    let before = resident_kib();
    let mut sessions = Vec::new();
    for number in 0..SESSIONS {
        let address = Address {
            host: "127.0.0.1".to_owned(),
            port: broker.port(),
        };
        let brokers = Brokers::one(Endpoint::tcp(address));
        let name = Name::parse(&format!("s{number}")).unwrap();
        let config = SessionConfig::new(name, brokers, format!("s{number}"));
        let subscription = Subscription {
            filter: TopicFilter::parse("t").unwrap(),
            qos: QoS::AtLeastOnce,
            no_local: false,
        };
        let reader = MqttReader::start(config.clone(), vec![subscription], Arc::clone(&clock));
        let writer = reader.writer(None);
        sessions.push((reader, writer));
    }
    wait_until("all are there", Duration::from_secs(30), || {
        let mut sessions = sessions.iter();
        sessions.all(|(reader, writer)| {
            reader.state() == SourceState::Subscribed && writer.link().is_up()
        })
    })
    .await;
    let after = resident_kib();
    assert!(
        after < before + SESSIONS * MOST_KIB,
        "memory grew from {before} to {after} KiB"
    );
}
