//! Finds a smaller world that breaks the same promise.

use std::io;
use std::time::{Duration, Instant};

use bridge_simulation::{Plan, Without};

use super::{WorldReport, promise, world};

/// After this time, the smallest world so far has to do.
const TIME_LIMIT: Duration = Duration::from_secs(60);

/// The smallest world so far that breaks the promise.
struct Reduction<'a> {
    seed: u64,
    broken: &'a str,
    deadline: Instant,
    without: Without,
    report: WorldReport,
}

/// Omits faults, bindings and messages as long as the promise is still broken. `report` is that of
/// the whole world. Returns the omitted parts, and the report of the rest.
pub(super) fn reduce(
    seed: u64,
    broken: &str,
    report: WorldReport,
) -> io::Result<(Without, WorldReport)> {
    let plan = Plan::of(seed);
    let mut reduction = Reduction {
        seed,
        broken,
        deadline: Instant::now() + TIME_LIMIT,
        without: Without::default(),
        report,
    };
    reduction.shrink(plan.faults.len(), |w| &mut w.faults)?;
    reduction.shrink(plan.bindings.len(), |w| &mut w.bindings)?;
    // A world under load needs its thousands of messages, and a change or a group needs its backlog.
    if plan.bottleneck.is_none() && plan.changes.is_none() && plan.group.is_none() {
        reduction.shrink(plan.messages.len(), |w| &mut w.messages)?;
    }
    reduction.shrink(plan.faults.len(), |w| &mut w.faults)?;
    Ok((reduction.without, reduction.report))
}

impl Reduction<'_> {
    /// Omits as many of `count` items as possible: first halves, then smaller parts.
    fn shrink(
        &mut self,
        count: usize,
        which: fn(&mut Without) -> &mut Vec<usize>,
    ) -> io::Result<()> {
        let mut size = count.div_ceil(2);
        while size > 0 {
            for start in (0..count).step_by(size) {
                let mut tried = self.without.clone();
                let left_out = which(&mut tried);
                let before = left_out.len();
                left_out.extend(start..count.min(start + size));
                left_out.sort_unstable();
                left_out.dedup();
                let is_useless = left_out.len() == before || left_out.len() == count;
                if is_useless || Instant::now() > self.deadline {
                    continue;
                }
                let report = world(self.seed, &tried)?;
                let mut findings = report.findings.iter();
                if findings.any(|line| promise(line) == self.broken) {
                    (self.without, self.report) = (tried, report);
                }
            }
            size /= 2;
        }
        Ok(())
    }
}
