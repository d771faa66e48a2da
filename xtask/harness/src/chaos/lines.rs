//! Runs the plans of `chaos --lines`, several side by side.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use bridge_system_tests::chaos::line::{self, LinePlan, LineTotals};
use futures_util::{StreamExt as _, stream};
use xtask::setup;
use xtask::step::root;

use super::{ChaosArgs, scenario};
use crate::interruption;

pub(super) fn run(args: &ChaosArgs) -> Result<()> {
    let scenarios = args.scenarios.iter().map(|path| scenario::<LinePlan>(path));
    let scenarios: Vec<_> = scenarios.collect::<Result<_>>()?;
    let needed = setup::named(&["Mosquitto", "Python", "ip", "namespaces", "TUN"]);
    if let Some(unmet) = setup::provide(&needed)?.first() {
        bail!(
            "a line that carries packets needs {}, which is missing",
            unmet.name
        );
    }
    let program = xtask::build::program_or(args.bridge.as_deref())?;
    bridge_testkit::enter_own_network();

    let (first, jobs) = (args.first_seed(), args.jobs()?);
    let (began, length) = (Instant::now(), Duration::from_secs(args.length));
    let goes_on = |seed: &u64| match args.seconds {
        _ if !args.scenarios.is_empty() => false,
        Some(seconds) => *seed == first || began.elapsed().as_secs() < seconds,
        None => seed - first < jobs as u64,
    };
    let random = (first..).take_while(goes_on);
    let random = random.map(|seed| (format!("line-{seed}"), LinePlan::random(seed, length)));
    let plans = scenarios.into_iter().chain(random);
    println!("the figures of Mosquitto's bridge are in parentheses");
    tokio::runtime::Runtime::new()?.block_on(async {
        tokio::select! {
            result = interruption() => result.map_err(Into::into).and_then(|()| bail!("interrupted")),
            result = run_all(&program, plans, jobs, args.scenarios.is_empty()) => result,
        }
    })
}

/// A random run fails only if it breaks a guarantee. The comparison with Mosquitto's bridge counts in total.
async fn run_all(
    program: &Path,
    plans: impl Iterator<Item = (String, LinePlan)>,
    jobs: usize,
    are_random: bool,
) -> Result<()> {
    let runs = stream::iter(plans).map(async |(name, plan)| {
        let folder = root().join("target/chaos").join(&name);
        let judgement = line::run(program, &plan, &folder).await;
        (name, plan, folder, judgement)
    });
    let mut runs = std::pin::pin!(runs.buffer_unordered(jobs));
    let ([mut ours, mut theirs], mut count, mut failed) = ([LineTotals::default(); 2], 0, 0);
    while let Some((name, plan, folder, judgement)) = runs.next().await {
        let fails = judgement
            .faults
            .iter()
            .any(|it| it.is_certain() || !are_random);
        let line = plan
            .to_string()
            .lines()
            .next()
            .unwrap_or_default()
            .to_owned();
        println!(
            "{} {name}, {line}: {judgement}",
            if fails { "FAILED " } else { "passed " }
        );
        if fails {
            println!(
                "  the logs are in target/chaos/{name}; repeat: cargo xtask chaos --lines target/chaos/{name}/scenario.txt"
            );
        } else {
            // A folder that stays costs only space.
            let _ = fs::remove_dir_all(folder);
        }
        ours += judgement.totals[0];
        theirs += judgement.totals[1];
        (count, failed) = (count + 1, failed + u32::from(fails));
    }
    println!("\nin total: {}", ours.beside(&theirs));
    ensure!(failed == 0, "{failed} of {count} runs failed");
    ensure!(
        ours.faults_beside(&theirs).is_empty(),
        "in total, the bridge is worse than Mosquitto's"
    );
    Ok(())
}
