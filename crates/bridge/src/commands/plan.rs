//! `mqtt-bridge plan`: shows what a reload would change.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_config::{ConfigErrors, SourceFile};
use bridge_core::BindingKey;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::ReloadPlan;
use bridge_queue::{BindingInfo, JournalSnapshot};
use bridge_runtime::ConfigRecorder;
use bridge_service::{Config, ConfigDiff};
use clap::Args;

use super::reload;
use crate::args::RemoteArgs;
use crate::client::{ClientError, block_on, remote};
use crate::exit;
use crate::output;
use crate::registry::registry;

/// The arguments of `mqtt-bridge plan`.
#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    /// The new configuration file. The default is the file that the bridge uses, with its latest
    /// changes
    new: Option<PathBuf>,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Asks the running bridge. If none answers, compares the new file with the configuration file,
/// and with what the bridge has last applied.
pub(super) fn run(args: &PlanArgs) -> anyhow::Result<ExitCode> {
    let connection = &args.remote.connection;
    let path = args
        .new
        .clone()
        .map_or_else(|| connection.config_file(), Ok)?;
    let new = match SourceFile::read(&path) {
        Ok(new) => new,
        Err(errors) => return report_invalid(&errors),
    };
    let response = remote::connect(connection, async |client| {
        Ok(client.call(api::plan(new.text().to_owned().into())).await?)
    });
    let mut plan = match response {
        Ok(plan) => plan,
        Err(error) => {
            if let Some(problems) = error.downcast_ref().and_then(ClientError::detail) {
                // Check the file again here, to show the errors with their lines. If it is valid
                // here, the errors come from the environment of the bridge.
                return match registry().load_for(new, &path) {
                    Ok(_) => reload::refuse("this file cannot be used", problems),
                    Err(errors) => report_invalid(&errors),
                };
            }
            let Ok(current) = connection.config_file() else {
                return Err(error);
            };
            output::eprint(format!(
                "no running bridge was reached ({}); comparing with {} and with what was last applied\n",
                output::escape(&format!("{error:#}")),
                current.display()
            ))?;
            let files = registry().load(&current).and_then(|(old, _)| {
                // Relative paths in both files start at the folder of the old file.
                Ok((old, registry().load_for(new, &current)?.0))
            });
            match files {
                Ok((old, new)) => compare(&old, &new)?,
                Err(errors) => return report_invalid(&errors),
            }
        }
    };
    if args.remote.json {
        return output::print_json(&plan);
    }
    if !plan.restart.is_empty() {
        let fields = plan.restart.join(", ");
        let more = if plan.changes.is_empty() {
            ""
        } else {
            "; the changes are:"
        };
        let restart = format!("this file needs a restart, because it changes {fields}{more}");
        plan.changes.insert(0, restart);
    }
    let mut text = reload::render(&plan.changes, "nothing changes");
    if !plan.unchecked.is_empty() {
        text.line(format!(
            "the bridge has not read the new variables and files of {}; `mqtt-bridge check` reads them",
            plan.unchecked.join(", ")
        ));
    }
    output::print(text)
}

fn report_invalid(ConfigErrors(report): &ConfigErrors) -> anyhow::Result<ExitCode> {
    output::eprint(report.render(output::paint_stderr()))?;
    Ok(exit::status(false))
}

/// What a start with `new` changes.
fn compare(old: &Config, new: &Config) -> anyhow::Result<ReloadPlan> {
    let state = bridge_service::state_of(old);
    let recorded = block_on(async {
        let applied = ConfigRecorder::new(state.clone(), None).refresh().await?;
        let difference = ConfigDiff::since(&applied, old, new);
        let difference = difference
            .with_recorded_sessions(&state, &applied, new)
            .await?;
        Ok((applied, difference))
    });
    let (applied, difference) = recorded.context("cannot read what the bridge has last applied")?;
    // If there is no data folder yet, no messages wait.
    let waiting = JournalSnapshot::of(&old.data_dir).map(|snapshot| {
        let bindings = snapshot.inspection().bindings.into_iter();
        bindings.map(|info| (info.binding.clone(), info)).collect()
    });
    let waiting: BTreeMap<BindingKey, BindingInfo> = waiting.unwrap_or_default();
    let count = |info: &BindingInfo| info.queue.quantity.entries + info.deferred.quantity.entries;
    let names = applied.queue_names();
    Ok(difference.planned(&|key| {
        names
            .of(key)
            .iter()
            .filter_map(|name| waiting.get(name))
            .map(count)
            .sum()
    }))
}
