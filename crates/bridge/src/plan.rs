//! `mqtt-bridge plan`: shows what a reload would change.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_config::ConfigErrors;
use bridge_core::BindingKey;
use bridge_dlq_admin::Planned;
use bridge_queue::{BindingInfo, Snapshot};
use bridge_service::Difference;
use bytes::Bytes;
use clap::Args;

use crate::cli;
use crate::registry::registry;
use crate::running::{self, EXIT_SOME_NOT, Failure, Running};
use crate::show;

/// The arguments of `mqtt-bridge plan`.
#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    /// The new configuration file. The default is the file that the bridge uses, with its latest
    /// changes
    new: Option<PathBuf>,
    #[command(flatten)]
    running: Running,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// Asks the running bridge. If none answers, compares the new file with the configuration file.
pub(crate) fn run(args: &PlanArgs) -> anyhow::Result<ExitCode> {
    let new = || {
        args.new
            .clone()
            .map_or_else(|| args.running.config_file(), Ok)
    };
    let asked = running::ask(&args.running, async |client| {
        let new = new()?;
        let text = fs::read(&new).with_context(|| format!("cannot read {}", new.display()))?;
        let answer = client.plan(Bytes::from(text)).await?;
        let planned: Planned = client.understood(answer.body)?;
        Ok(planned)
    });
    let planned = match asked {
        Ok(planned) => planned,
        Err(error) => {
            if let Some(why) = error.downcast_ref().and_then(Failure::detail) {
                return refused(&new()?, why);
            }
            let Ok(current) = args.running.config_file() else {
                return running::not_asked(&error);
            };
            cli::eprint(&format!(
                "no running bridge was reached ({}); comparing with {} instead\n",
                show::text(&format!("{error:#}")),
                current.display()
            ))?;
            match compared(args.new.as_deref().unwrap_or(&current), &current) {
                Ok(planned) => planned,
                Err(errors) => return unusable(&errors),
            }
        }
    };
    if args.json {
        return cli::print(&show::json(&serde_json::to_value(&planned)?));
    }
    cli::print(&render(&planned))
}

/// Reports that the bridge cannot use the file. Checks the file again in this process, to show the
/// errors with their lines. If it is valid here, the errors come from the environment of the
/// bridge, and `why` shows them.
fn refused(new: &Path, why: &str) -> anyhow::Result<ExitCode> {
    if let Err(errors) = registry().load_for(new, new) {
        return unusable(&errors);
    }
    let why = why.lines().map(show::text).collect::<Vec<_>>().join("\n  ");
    running::not_done(&format!("this file cannot be used:\n  {why}"))
}

fn unusable(ConfigErrors(report): &ConfigErrors) -> anyhow::Result<ExitCode> {
    cli::eprint(&report.render(cli::paint_stderr()))?;
    Ok(ExitCode::from(EXIT_SOME_NOT))
}

/// The difference between two files. Relative paths in both files start at the folder of the old
/// file.
fn compared(new: &Path, old: &Path) -> Result<Planned, ConfigErrors> {
    let load = |path| registry().load_for(path, old);
    let (old, new) = (load(old)?, load(new)?);
    // If there is no data folder yet, no messages wait.
    let waiting = Snapshot::of(&old.data_dir).map(|snapshot| {
        let bindings = snapshot.inspection().bindings.into_iter();
        bindings.map(|info| (info.binding.clone(), info)).collect()
    });
    let waiting: BTreeMap<BindingKey, BindingInfo> = waiting.unwrap_or_default();
    let count = |info: &BindingInfo| info.queue.quantity.entries + info.deferred.quantity.entries;
    let difference = Difference::between(&old, &new);
    Ok(difference.planned(&|key| waiting.get(key).map_or(0, count)))
}

fn render(planned: &Planned) -> String {
    let mut lines: Vec<String> = planned
        .changes
        .iter()
        .map(|line| show::text(line))
        .collect();
    if !planned.restart.is_empty() {
        let fields = show::text(&planned.restart.join(", "));
        let changes = if lines.is_empty() {
            ""
        } else {
            "; the changes are:"
        };
        let restart = format!("this file needs a restart, because it changes {fields}{changes}");
        lines.insert(0, restart);
    }
    if lines.is_empty() {
        lines.push("nothing changes".to_owned());
    }
    lines.join("\n") + "\n"
}
