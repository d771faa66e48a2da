//! A device that sends bad values costs only itself (I35).

use std::ops::Range;
use std::time::Instant;

use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{BindingLedger, RawPublish, wait_for};

const DEVICES: u64 = 100;
/// The messages of one measurement.
const BACKLOG: u64 = 200_000;

/// The first `bad` devices send a text, and the others the number of the message.
pub fn readings(numbers: Range<u64>, bad: u64) -> impl Iterator<Item = RawPublish> {
    numbers.map(move |number| {
        let device = number % DEVICES;
        let is_bad = device % 20 == 7 && device / 20 < bad;
        let payload = if is_bad {
            "bad".into()
        } else {
            number.to_string()
        };
        RawPublish::new(format!("d{device}"), payload)
    })
}

/// Does not wait for a ledger that balances, because messages of the bad devices stay in flight.
async fn wait_for_totals(site: &ConformanceSetup, condition: impl Fn(&BindingLedger) -> bool) {
    wait_for("the totals are reached", TIMEOUT, async || {
        let ledger = BindingLedger::of(&site.bridge.metrics().await, "route", "out");
        condition(&ledger).then_some(())
    })
    .await;
}

/// Sends a backlog without bad devices, and then one with five. Returns the number of good messages.
pub async fn assert_half_the_rate(site: &ConformanceSetup) -> u64 {
    let (mut delivered, mut rates) = (0, Vec::new());
    for (first, bad) in [(0, 0), (BACKLOG, 5)] {
        site.pause(true).await;
        site.publish(readings(first..first + BACKLOG, bad)).await;
        site.until(|ledger| ledger.queued == BACKLOG).await;
        let (began, good) = (Instant::now(), BACKLOG / DEVICES * (DEVICES - bad));
        site.pause(false).await;
        delivered += good;
        wait_for_totals(site, |ledger| ledger.delivered == delivered).await;
        rates.push(u128::from(good) * 1_000 / began.elapsed().as_millis());
    }
    println!("good messages per second, alone and beside bad devices: {rates:?}");
    assert!(rates[1] * 2 >= rates[0], "{rates:?}");
    wait_for_totals(site, |ledger| ledger.dead_letters > 20).await;
    delivered
}

/// Checks that there are `count` numbers, and that those of each device are in order.
pub fn assert_in_order(numbers: impl Iterator<Item = u64>, count: u64) {
    let (mut latest, mut seen) = (std::collections::BTreeMap::new(), 0);
    for number in numbers {
        let before = latest.insert(number % DEVICES, number);
        assert!(before < Some(number), "{number} after {before:?}");
        seen += 1;
    }
    assert_eq!(seen, count);
}
