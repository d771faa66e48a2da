//! Runs the plans of `chaos --recipes`, several side by side.

use std::fs;
use std::panic::AssertUnwindSafe;

use anyhow::{Context as _, Result, bail, ensure};
use bridge_system_tests::chaos::recipes::{self, BrokerSetup, RecipePlan};
use bridge_system_tests::recipe::catalog::recipes_and_readme;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use xtask::setup;
use xtask::step::root;

use super::ChaosArgs;
use crate::interruption;

/// The requirements of a recipe that has this text.
const SERVERS: [(&str, &[&str]); 9] = [
    ("mqtt://", &["Mosquitto"]),
    ("postgres://", &["PostgreSQL"]),
    (":8086", &["InfluxDB"]),
    (":6379", &["Redis"]),
    ("file://", &["Python", "Python clients"]),
    ("kafka://", &["Python", "Python clients", "Apache Kafka"]),
    ("amqp://", &["Python", "Python clients", "newer brokers"]),
    ("nats://", &["Python", "Python clients", "NATS"]),
    ("s3://", &["Python", "Python clients", "SeaweedFS"]),
];

/// Runs the recipes with these `names`, or else all, each with stock and with prepared brokers.
pub(super) fn run(args: &ChaosArgs, names: &[String]) -> Result<()> {
    let mut chosen = recipes_and_readme();
    for name in names {
        let is_known = chosen.iter().any(|(known, _)| known == name);
        ensure!(
            is_known,
            "{name} is no recipe that runs by itself; see the folder config"
        );
    }
    chosen.retain(|(name, _)| names.is_empty() || names.contains(name));
    let mut needed = Vec::new();
    for (sign, requirements) in SERVERS {
        if chosen.iter().any(|(_, text)| text.contains(sign)) {
            needed.extend(requirements);
        }
    }
    if let Some(unmet) = setup::provide(&setup::named(&needed))?.first() {
        bail!(
            "{} is missing: install it, or choose other recipes",
            unmet.name
        );
    }
    let program = xtask::build::program_or(args.bridge.as_deref())?;
    let program = program.to_str().context("the path is not UTF-8")?;
    let program = program.to_owned().leak();

    let seed = args.first_seed();
    let plans = chosen.iter().flat_map(|(name, text)| {
        [BrokerSetup::Stock, BrokerSetup::Prepared].map(|brokers| RecipePlan {
            name: name.clone(),
            text: text.clone(),
            brokers,
            seed,
        })
    });
    let jobs = args.jobs()?;
    tokio::runtime::Runtime::new()?.block_on(async {
        tokio::select! {
            result = interruption() => result.map_err(Into::into).and_then(|()| bail!("interrupted")),
            result = run_all(program, plans, jobs) => result,
        }
    })
}

async fn run_all(
    program: &'static str,
    plans: impl Iterator<Item = RecipePlan>,
    jobs: usize,
) -> Result<()> {
    let runs = stream::iter(plans).map(async |plan| {
        let folder = root().join("target/chaos").join(plan.to_string());
        let run = AssertUnwindSafe(recipes::run(program, &plan, &folder));
        let judgement = run.catch_unwind().await;
        (plan, folder, judgement)
    });
    let mut runs = std::pin::pin!(runs.buffer_unordered(jobs));
    let (mut passed, mut failed) = (0, 0);
    while let Some((plan, folder, judgement)) = runs.next().await {
        match judgement {
            Ok(judgement) if judgement.passed() => {
                println!("passed  {plan}: {judgement}");
                // A folder that stays costs only space.
                let _ = fs::remove_dir_all(folder);
                passed += 1;
                continue;
            }
            Ok(judgement) => {
                println!("FAILED  {plan}: {judgement}\n  the log is in target/chaos/{plan}");
            }
            Err(_) => {
                println!("FAILED  {plan}: the run could not be finished; the reason is above");
            }
        }
        println!(
            "  repeat: cargo xtask chaos --recipes={} --seed {}",
            plan.name, plan.seed
        );
        failed += 1;
    }
    println!("\nchaos: {passed} passed, {failed} failed");
    ensure!(failed == 0, "{failed} of {} runs failed", passed + failed);
    Ok(())
}
