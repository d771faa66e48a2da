//! The trials of `crates/testing/system-tests/src/interop` with each broker of the book. `cargo xtask brokers --write` writes
//! its tables.

use std::path::Path;

use bridge_system_tests::interop::{self, InstalledBroker};
use bridge_testkit::ProtocolLevel;

const BOOK: &str = include_str!("../../../../docs/src/interoperability.md");

async fn passes_its_trials(broker: InstalledBroker, protocol: ProtocolLevel) {
    let (program, broker) = (Path::new(crate::PROGRAM), broker.start(protocol).await);
    let report = Box::pin(interop::run(program, &broker, &[])).await.unwrap();
    println!("{report}");
    if let Some((trial, log)) = report.faults().next() {
        panic!("the bridge is at fault in {trial}:\n{log}");
    }
    let Some(worse) = report.worse_than(BOOK) else {
        return println!("this version of the broker is not in the book");
    };
    assert!(worse.is_empty(), "the book says that these pass: {worse:?}");
}

macro_rules! brokers {
    ($($name:ident: $broker:ident $protocol:ident)*) => {$(
        #[tokio::test]
        #[ignore = "long suite: it is the matrix of brokers, and its trials measure times"]
        async fn $name() {
            passes_its_trials(InstalledBroker::$broker, ProtocolLevel::$protocol).await;
        }
    )*};
}

brokers! {
    mosquitto_by_mqtt_5: Mosquitto V5
    mosquitto_by_mqtt_3_1_1: Mosquitto V311
    conda_mosquitto_by_mqtt_5: CondaMosquitto V5
    conda_mosquitto_by_mqtt_3_1_1: CondaMosquitto V311
    rabbitmq_by_mqtt_3_1_1: Rabbitmq V311
    conda_rabbitmq_by_mqtt_5: CondaRabbitmq V5
    conda_rabbitmq_by_mqtt_3_1_1: CondaRabbitmq V311
    ejabberd_by_mqtt_5: Ejabberd V5
    ejabberd_by_mqtt_3_1_1: Ejabberd V311
    activemq_by_mqtt_3_1_1: Activemq V311
    nats_by_mqtt_3_1_1: Nats V311
    aedes_by_mqtt_3_1_1: Aedes V311
}
