//! Draws a plan from a seed.

use std::time::Duration;

use bridge_testkit::SeededRng;
use clap::ValueEnum as _;

use super::{ChaosPlan, FaultKind, TimedFault};
use crate::chaos::profile::{Node, Profile};

impl ChaosPlan {
    /// A plan with faults for `length`, of all kinds except those in `without`. Now and then, the line
    /// to the destination flaps three times as long.
    ///
    /// Each plan repeats only a few kinds of faults (swarm testing). With all kinds in each plan,
    /// restarts would hide what a long-running bridge has learnt wrongly.
    pub fn random(profile: Profile, seed: u64, length: Duration, without: &[FaultKind]) -> Self {
        let rng = &mut SeededRng::new(seed);
        let mut plan = Self::without_faults(profile);
        plan.stock_source = rng.below(3) > 0;
        // Without bundles, Mosquitto's window of 20 could not carry the rate over a longer line.
        let latencies: &[u64] = match profile {
            Profile::Bundles => &[20, 600, 600],
            _ => &[0, 0, 10],
        };
        plan.latency = Duration::from_millis(pick(rng, latencies));

        // A bridge is bought for bad lines and for crashes, so these are more frequent.
        let frequent = [FaultKind::Flap, FaultKind::Flap, FaultKind::Kill];
        let kinds = FaultKind::value_variants().iter().chain(&frequent);
        let possible: Vec<_> = kinds
            .filter(|kind| !without.contains(kind))
            .flat_map(|kind| profile.nodes().iter().map(|node| (*kind, *node)))
            .filter(|(kind, node)| kind.is_possible(profile, *node))
            .collect();
        if profile == Profile::Gateway {
            plan.add_power_cuts(rng, length);
        }
        for _ in 0..(2 + rng.below(4)).min(possible.len() as u64) {
            let (kind, node) = pick(rng, &possible);
            let mut start = Duration::from_secs(1) + up_to(rng, length / 3);
            while start < length {
                let lasts = match (kind, rng.below(3)) {
                    (FaultKind::HalfOpen | FaultKind::Large | FaultKind::Reload, _) => {
                        Duration::ZERO
                    }
                    _ if kind.is_edit() => Duration::ZERO,
                    (FaultKind::Flap | FaultKind::Pause, _) | (_, 0) => up_to(rng, length),
                    _ => up_to(rng, Duration::from_secs(5)),
                };
                let is_long = (kind, node) == (FaultKind::Flap, Node::Cloud) && rng.below(8) == 0;
                let end = if is_long {
                    3 * length
                } else {
                    length.min(start + lasts)
                };
                plan.add(
                    rng,
                    TimedFault {
                        start,
                        end,
                        kind,
                        node,
                        amount: 0,
                    },
                );
                start = end + Duration::from_secs(1) + up_to(rng, length / 2);
            }
        }
        plan.faults.retain(|fault| !without.contains(&fault.kind));
        plan.faults.sort_by_key(|fault| fault.start);
        plan
    }

    /// The bridge and its source end together, and return with an old clock.
    fn add_power_cuts(&mut self, rng: &mut SeededRng, length: Duration) {
        let mut start = Duration::from_secs(3) + up_to(rng, length / 3);
        while start < length {
            let end = start + up_to(rng, Duration::from_secs(5));
            let corrected = end + Duration::from_secs(3) + up_to(rng, length / 4);
            for (kind, node, end) in [
                (FaultKind::Kill, Node::Plant, end),
                (FaultKind::Kill, Node::Bridge, end),
                (FaultKind::OldClock, Node::Bridge, corrected),
            ] {
                self.add(
                    rng,
                    TimedFault {
                        start,
                        end,
                        kind,
                        node,
                        amount: 0,
                    },
                );
            }
            start = corrected + Duration::from_secs(1) + up_to(rng, length / 2);
        }
    }

    fn add(&mut self, rng: &mut SeededRng, mut fault: TimedFault) {
        let collides = |other: &TimedFault| {
            other.excludes(&fault) && other.start <= fault.end && fault.start <= other.end
        };
        if self.faults.iter().any(collides) || !fault.kind.is_possible(self.profile, fault.node) {
            return;
        }
        fault.amount = match fault.kind {
            FaultKind::Flap => pick(rng, &[1_200, 2_000, 2_000, 4_000, 10_000]),
            FaultKind::Narrow => pick(rng, &[64, 160, 512]),
            FaultKind::Large => pick(rng, &[30, 120, 250]),
            FaultKind::OldClock => pick(rng, &[5, 180, 1_000_000]),
            _ => 0,
        };
        self.faults.push(fault);
        // A line that flaps is often narrow too, and a narrow line matters most to a large message.
        match fault.kind {
            FaultKind::Flap if rng.below(2) == 0 => {
                self.add(
                    rng,
                    TimedFault {
                        kind: FaultKind::Narrow,
                        ..fault
                    },
                );
            }
            FaultKind::Narrow if rng.below(3) > 0 => {
                let start = fault.start + up_to(rng, fault.length() / 4);
                let (kind, node) = (FaultKind::Large, Node::Plant);
                self.add(
                    rng,
                    TimedFault {
                        start,
                        end: start,
                        kind,
                        node,
                        amount: 0,
                    },
                );
            }
            // A kill matters most while messages can be neither sent nor stored.
            FaultKind::Kill if fault.node == Node::Bridge && rng.below(2) == 0 => {
                let start = fault.start.saturating_sub(Duration::from_secs(3));
                for (kind, node) in [
                    (FaultKind::Cut, Node::Cloud),
                    (FaultKind::DiskFull, Node::Bridge),
                ] {
                    self.add(
                        rng,
                        TimedFault {
                            start,
                            kind,
                            node,
                            ..fault
                        },
                    );
                }
            }
            // An order or an edit matters most while another replica takes over.
            kind if kind.is_operation() && self.profile.has_replicas() => {
                let start = fault.start + up_to(rng, Duration::from_secs(2));
                let failover = TimedFault {
                    start,
                    end: start + Duration::from_secs(2) + up_to(rng, fault.length()),
                    kind: pick(rng, &[FaultKind::Stop, FaultKind::Kill, FaultKind::Halt]),
                    node: pick(rng, &[Node::Bridge, Node::Peer]),
                    amount: 0,
                };
                self.add(rng, failover);
            }
            _ => {}
        }
    }
}

fn pick<T: Copy>(rng: &mut SeededRng, all: &[T]) -> T {
    all[usize::try_from(rng.below(all.len() as u64)).unwrap()]
}

/// Whole tenths of a second, as a scenario shows them.
fn up_to(rng: &mut SeededRng, most: Duration) -> Duration {
    Duration::from_millis(100 * rng.below(most.as_secs() * 10))
}
