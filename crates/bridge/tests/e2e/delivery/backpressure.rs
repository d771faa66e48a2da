//! A source that ignores the window of the bridge.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use bridge_testkit::{
    ArrivalCounts, Behaviour, BridgeProcess, Installation, ScriptedBroker, TestConfig, numbered,
    wait_until,
};
use tokio::sync::watch;

use crate::fixture::{BRIDGE, TIMEOUT, Withholding, until_drained, until_live};

/// The largest memory use of a process, in MiB.
fn peak_memory(bridge: &BridgeProcess) -> u64 {
    let path = format!("/proc/{}/status", bridge.pid().unwrap());
    let status = std::fs::read_to_string(path).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = peak.unwrap().trim().trim_end_matches(" kB");
    kib.parse::<u64>().unwrap() >> 10
}

// This test needs several threads, so that the monitor is asked in time while the brokers carry
// 300 MiB.
#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
#[ignore = "long suite: it measures memory"]
async fn a_source_that_exceeds_its_window_is_slowed_down_and_all_messages_arrive() {
    const MESSAGES: u16 = 300;
    const MIB: usize = 1 << 20;
    let sent = Arc::new(AtomicU16::new(0));
    let sending = Arc::clone(&sent);
    let begin = watch::Sender::new(false);
    let may_begin = begin.subscribe();
    let source = ScriptedBroker::start(move |mut connection| {
        let sending = Arc::clone(&sending);
        let mut may_begin = may_begin.clone();
        async move {
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            connection.suback(subscribe.id, &[1]).await;
            may_begin.wait_for(|may| *may).await.unwrap();
            for id in 1..=MESSAGES {
                let message = numbered("t", u64::from(id - 1), MIB).id(id);
                connection.publish(message).await;
                sending.store(id, Ordering::SeqCst);
            }
            connection.behave(&Behaviour::new()).await;
        }
    })
    .await;
    let destination = Withholding::start().await;
    let config = TestConfig::between(source.url(), destination.broker.url())
        .plant("receive_maximum: 10")
        .cloud("answer_timeout: 10m")
        .cloud("write_timeout: 10m")
        .binding("queue: { max_entries: 10 }");
    let installation = Installation::new(&config);
    let bridge = installation.bridge(BRIDGE).start().await;
    until_live(&bridge, "all/out", 1).await;
    begin.send_replace(true);
    let (mut before, mut looks) = (0, 0);
    wait_until("the source cannot send any more", TIMEOUT, || {
        let now = sent.load(Ordering::SeqCst);
        looks = if now == before { looks + 1 } else { 0 };
        before = now;
        now > 10 && looks > 100
    })
    .await;
    assert!(
        sent.load(Ordering::SeqCst) < MESSAGES,
        "nothing held it back"
    );
    destination.release().await;
    until_drained(&bridge, u64::from(MESSAGES)).await;
    let mut tally = ArrivalCounts::default();
    for received in destination.broker.publishes() {
        tally.record(&received.publish);
    }
    assert_eq!(tally.missing(u64::from(MESSAGES)), [0_u64; 0]);
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));
    let peak = peak_memory(&bridge);
    assert!(peak < 220, "{peak} MiB for {MESSAGES} messages of 1 MiB");
}
