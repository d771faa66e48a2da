//! Kafka: the conformance suite, and what only Kafka has.

use bridge_testkit::systems::Tansu;
use bridge_testkit::transport_conformance::ConformanceSetup;
use bridge_testkit::{RawProperty, RawPublish};

use crate::{PROGRAM, command};

bridge_testkit::transport_conformance!(Tansu, PROGRAM);

#[tokio::test]
async fn templates_choose_key_and_partition_and_impossible_records_cost_only_themselves() {
    let kafka = Tansu::in_memory().await;
    kafka.create("t", 3).await;
    let binding = "topic: '{topic}', key: 'of-{topic}', partition: '{header[line]}'";
    let site = ConformanceSetup::sending(
        PROGRAM,
        &format!("url: 'kafka://{}'", kafka.address()),
        binding,
    )
    .await;
    let messages = [
        ("t", "9", 1),
        ("t", "x", 1),
        ("no name", "0", 1),
        ("t", "0", 2 << 20),
        ("t", "2", 1),
    ];
    site.publish(messages.map(|(topic, line, size)| {
        RawPublish::new(topic, vec![b'1'; size]).with(RawProperty::user("line", line))
    }))
    .await;
    site.until(|ledger| ledger.delivered == 1 && ledger.dead_letters == 4)
        .await;
    let records = kafka.records("t").await;
    assert!(
        records.len() == 1 && records[0]["partition"] == 2 && records[0]["key"] == "of-t",
        "{records:?}"
    );
    let letters = site.api("GET", "dead-letters").await;
    let mut reasons: Vec<_> = letters["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|letter| letter["reason"].as_str().unwrap())
        .collect();
    reasons.sort_unstable();
    assert_eq!(reasons, ["not_found", "rejected", "rejected", "too_large"]);
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(succeeded && output.contains("other kafka://"), "{output}");
}
