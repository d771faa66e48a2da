//! Measures the journal, and compares it with a bare file that gets the same bytes and is synced as
//! often.
//!
//! All measurements of a round run one after the other, and ratios are calculated within a round.
//! So a disturbance of the machine affects all of them. Opening the journal is measured in a
//! separate process, because a process that has worked before has a different memory use.

mod load;
mod measure;
mod table;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use clap::{Args, value_parser};

use self::load::JournalLoad;
use self::table::ResultTable;
use super::build;

/// The arguments of `cargo xtask bench journal`.
#[derive(Debug, Args)]
pub(crate) struct JournalArgs {
    /// The number of messages that are appended, opened again and drained
    #[arg(long, default_value_t = 1_000_000, value_parser = value_parser!(u64).range(10_000..=100_000_000))]
    messages: u64,
    /// The number of rounds
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u16).range(1..=1_000))]
    rounds: u16,
    /// The size of a payload in bytes
    #[arg(long, default_value_t = 256, value_parser = value_parser!(u32).range(0..=1 << 20))]
    payload: u32,
    /// The folder for the journal. It has to be on a real disk [default: target/bench]
    #[arg(long, value_name = "FOLDER")]
    data_dir: Option<PathBuf>,
    /// Print the results as JSON
    #[arg(long)]
    json: bool,
    /// Open the journal in a folder, and print how long this took
    #[arg(long, value_name = "FOLDER", hide = true)]
    open: Option<PathBuf>,
}

/// Measures the journal, and prints the results to standard output.
pub(super) fn run(args: &JournalArgs) -> Result<()> {
    if let Some(folder) = &args.open {
        println!("{}", measure::open(folder)?);
        return Ok(());
    }
    let data_dir = build::data_dir(args.data_dir.as_deref())?;
    let folder = tempfile::Builder::new()
        .prefix("journal-")
        .tempdir_in(&data_dir)
        .with_context(|| format!("cannot create a folder in {}", data_dir.display()))?;
    let load = Arc::new(JournalLoad::new(
        args.messages,
        usize::try_from(args.payload)?,
    )?);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .context("cannot start the producers")?;
    let mut table = ResultTable::new(&load);
    for round in 1..=args.rounds {
        let place = folder.path().join(round.to_string());
        std::fs::create_dir(&place)?;
        runtime
            .block_on(measure::round(&load, &place, round, &mut table))
            .with_context(|| format!("round {round}"))?;
        std::fs::remove_dir_all(&place)?;
        eprintln!("round {round}/{} done", args.rounds);
    }
    if args.json {
        println!("{:#}", table.to_json());
    } else {
        print!("{}", table.render());
    }
    Ok(())
}

/// Opens the journal in `folder` in a separate process, and returns the time and the memory.
fn open_apart(folder: &Path) -> Result<measure::Opened> {
    let program = std::env::current_exe().context("cannot find this program")?;
    let output = Command::new(program)
        .args(["bench", "journal", "--open"])
        .arg(folder)
        .output()
        .context("cannot run this program again")?;
    if !output.status.success() {
        bail!(
            "opening the journal failed: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    String::from_utf8_lossy(&output.stdout).parse()
}
