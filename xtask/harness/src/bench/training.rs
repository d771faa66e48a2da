//! The traffic from which the compiler learns where the program spends its time (`xtask/src/dist/pgo.rs`).

use std::time::Duration;

use super::contender::Contender::{self, Archived, Live, Outbox};
use super::load::{BrokerKind, Load};

const MINIMAL: Load = Load {
    messages: 20_000,
    brokers: BrokerKind::Minimal,
    ..Load::DEFAULT
};
const REAL: Load = Load {
    messages: 5_000,
    ..Load::DEFAULT
};

/// Each load with the settings of the bridge that run it.
///
/// The compiler favours the code that ran most often. So about as many messages come one by one, as on a
/// gateway, as at full speed.
#[rustfmt::skip]
const LOADS: [(Load, &[Contender]); 11] = [
    (Load { rate: Some(2_000), ..MINIMAL }, &[Live]),
    (Load { rate: Some(2_000), tls: true, ..REAL }, &[Live, Outbox]),
    (Load { rate: Some(2_000), steps: true, messages: 5_000, ..MINIMAL }, &[Live]),
    (MINIMAL, &[Live, Archived, Outbox]),
    (Load { routes: 1_000, messages: 10_000, ..MINIMAL }, &[Live]),
    (Load { fan_out: 4, messages: 5_000, ..MINIMAL }, &[Live]),
    (Load { steps: true, ..MINIMAL }, &[Live]),
    (Load { payload: 4 << 10, messages: 5_000, ..MINIMAL }, &[Live]),
    (Load { payload: 64 << 10, messages: 2_000, ..MINIMAL }, &[Live, Outbox]),
    (Load { qos: 2, ..REAL }, &[Live]),
    // The destination is slower than the source, so a backlog is written and read again.
    (Load { round_trip: Duration::from_millis(10), window: 20, tls: true, ..REAL }, &[Live]),
];

pub(super) fn loads() -> Vec<(Load, Vec<Contender>)> {
    LOADS.map(|(load, ours)| (load, ours.to_vec())).into()
}
