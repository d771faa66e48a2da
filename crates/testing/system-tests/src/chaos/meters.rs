//! The bindings with `aggregate` and `alarm`.
//!
//! The time and the value of a reading follow from the number of its message, in jq for the bridge, and in Rust for
//! the judge.

use bridge_testkit::readings::{MeterReading, true_count};
use serde_json::{Value, json};

/// The topics of all results begin with this, and the name of their binding.
pub(crate) const PREFIX: &str = "meters/";
/// The messages of this many devices are readings. Those with an odd number have some that are late.
pub(crate) const METERS: usize = 4;
pub(crate) const WINDOW_MILLIS: i64 = 60_000;
/// The true time at which a gateway starts, in seconds. No reading of a run is ahead of it.
pub(crate) const GATEWAY_TIME: i64 = 1_700_003_600;
/// On a gateway, one message in so many has the false count 0. These are readings of the meter 0.
const FALSE_COUNTS: usize = 970;
const COUNTERS_BEGIN: i64 = 1_699_999_000_000;
const VALUE: &str = "((.n * 7919) % 100000) / 1000";
const TIME: &str =
    "1700000040000 + .n * 100 - (if .n % 2 == 1 and .n % 13 == 0 then 75050 else 0 end)";

pub(crate) fn reading(number: usize) -> MeterReading {
    let n = i64::try_from(number).unwrap();
    let late = if n % 2 == 1 && n % 13 == 0 { 75_050 } else { 0 };
    MeterReading {
        millis: 1_700_000_040_000 + n * 100 - late,
        thousandths: n * 7919 % 100_000,
    }
}

/// The same reading of a counter.
pub(crate) fn count_of(MeterReading { millis, .. }: MeterReading) -> MeterReading {
    let thousandths = true_count(millis - COUNTERS_BEGIN);
    MeterReading {
        millis,
        thousandths,
    }
}

/// Whether this message has a false count on a gateway.
pub(crate) const fn has_false_count(number: usize) -> bool {
    number % FALSE_COUNTS == 500
}

/// The name and the settings of each binding.
pub(crate) fn bindings(is_gateway: bool) -> [(&'static str, Value); 4] {
    let duplicates = if is_gateway { "drop" } else { "count" };
    let binding = |name, last: Value| {
        let filter = json!({ "filter": format!(".n % 10 < {METERS}") });
        let time = json!({ "time": { "from": TIME, "max_age": "36500d" } });
        let prefix = format!("{PREFIX}{name}/");
        let steps = [filter, time, last];
        (
            name,
            json!({ "session": "cloud", "add_prefix": prefix, "steps": steps }),
        )
    };
    // While a route moves, the backlog of its old session comes late.
    let count =
        format!("{TIME} - {COUNTERS_BEGIN} | (1000000 + . + (. / 7000 | floor) * 5000) / 1000");
    let count = format!("if {is_gateway} and .n % {FALSE_COUNTS} == 500 then 0 else {count} end");
    let aggregate = |kind| {
        let value = if kind == "counter" { &count } else { VALUE };
        let settings = json!({ "every": "1m", "value": value, "kind": kind, "idle": "1s", "lateness": "100m", "duplicates": duplicates });
        binding(kind, json!({ "aggregate": settings }))
    };
    let alarm = json!({ "raise": format!("{VALUE} > 90"), "clear": format!("{VALUE} < 10"), "duplicates": duplicates });
    let [sample, counter, level] = ["sample", "counter", "level"].map(aggregate);
    [
        sample,
        counter,
        level,
        binding("alarm", json!({ "alarm": alarm })),
    ]
}
