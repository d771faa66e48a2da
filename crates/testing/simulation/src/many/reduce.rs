//! Finds a smaller world that breaks the same promise.

use std::io;

use bridge_simulation::{Plan, Without};

use super::{promise, world};

/// Omits faults, bindings and messages as long as the promise is still broken. Prints the remaining
/// plan with the command that replays it.
pub(super) fn reduce(seed: u64, broken: &str) -> io::Result<()> {
    let plan = Plan::of(seed);
    let mut without = Without::default();
    shrink(seed, broken, &mut without, plan.faults.len(), |w| {
        &mut w.faults
    })?;
    shrink(seed, broken, &mut without, plan.bindings.len(), |w| {
        &mut w.bindings
    })?;
    // A world under load needs its thousands of messages, and a change needs its backlog.
    let needs_all = plan.bottleneck.is_some() || plan.changes.is_some();
    let messages = if needs_all { 0 } else { plan.messages.len() };
    shrink(seed, broken, &mut without, messages, |w| &mut w.messages)?;
    shrink(seed, broken, &mut without, plan.faults.len(), |w| {
        &mut w.faults
    })?;
    let report = world(seed, &without)?;
    println!("\n{}", Plan::of(seed).without(&without));
    for finding in &report.findings {
        println!("  {finding}");
    }
    let part = match without.to_string() {
        part if part.is_empty() => part,
        part => format!(" --without {part}"),
    };
    println!("  replay: cargo xtask simulate --seed {seed}{part}");
    println!("  to keep it as a test, add: --save crates/testing/simulation/scenarios/NAME.yaml\n");
    Ok(())
}

/// Omits as many of `count` items as possible: first halves, then smaller parts.
fn shrink(
    seed: u64,
    broken: &str,
    without: &mut Without,
    count: usize,
    which: fn(&mut Without) -> &mut Vec<usize>,
) -> io::Result<()> {
    let mut size = count.div_ceil(2);
    while size > 0 {
        for start in (0..count).step_by(size) {
            let mut tried = without.clone();
            let left_out = which(&mut tried);
            let before = left_out.len();
            left_out.extend(start..count.min(start + size));
            left_out.sort_unstable();
            left_out.dedup();
            if left_out.len() == before || left_out.len() == count {
                continue;
            }
            let report = world(seed, &tried)?;
            if report.findings.iter().any(|line| promise(line) == broken) {
                *without = tried;
            }
        }
        size /= 2;
    }
    Ok(())
}
