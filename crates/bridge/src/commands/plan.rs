//! `mqtt-bridge plan`: shows what a reload would change.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_config::{ConfigErrors, SourceFile};
use bridge_core::{Clock as _, Store as _, SystemClock};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::ReloadPlan;
use bridge_queue::{JournalSnapshot, ReadOnlyStore};
use bridge_runtime::QueueRecorder;
use bridge_service::{Config, References, StoredQueues};
use clap::Args;

use super::reload;
use crate::args::RemoteArgs;
use crate::client::{ClientError, block_on, remote};
use crate::registry::registry;
use crate::{exit, output};

/// The end of `--help`.
pub(super) const HELP: &str = "Exit status: 0 if a reload would apply the file, 1 if the file is \
invalid, 2 if the command line is wrong, 3 if neither the bridge nor its data folder could be asked, \
4 if a reload would be refused, 5 if the file only needs a restart.";
const REFUSED: u8 = 4;
const NEEDS_RESTART: u8 = 5;

/// The arguments of `mqtt-bridge plan`.
#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    /// The new configuration file. The default is the file that the bridge uses, with its latest
    /// changes
    new: Option<PathBuf>,
    /// Compare with this file, without a bridge or a data folder. Secrets need not be there
    #[arg(long, value_name = "OLD", conflicts_with = "url")]
    from: Option<PathBuf>,
    /// Exit with 0 also if the file needs a restart, for a deployment that restarts the bridge itself
    #[arg(long)]
    allow_restart: bool,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Asks the running bridge. If none answers, compares the new file with the configuration file,
/// and with the messages in its data folder.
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
    if let Some(old) = &args.from {
        return compare_files(old, &new, args);
    }
    let response = remote::connect(connection, async |client| {
        Ok(client.call(api::plan(new.text().to_owned().into())).await?)
    });
    let plan = match response {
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
                "no running bridge was reached ({}); comparing with {}\n",
                output::escape(&format!("{error:#}")),
                current.display()
            ))?;
            if path == current {
                output::eprint(
                    "this is the same file, so only the stored messages are checked; name the old file with --from\n",
                )?;
            }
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
    show(plan, args)
}

fn show(mut plan: ReloadPlan, args: &PlanArgs) -> anyhow::Result<ExitCode> {
    let status = ExitCode::from(match (&plan.refusals[..], &plan.restart[..]) {
        ([], []) => 0,
        ([], _) if args.allow_restart => 0,
        ([], _) => NEEDS_RESTART,
        _ => REFUSED,
    });
    if args.remote.json {
        return output::print_json(&plan).map(|_| status);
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
    let mut text = reload::render(
        &plan.changes,
        if plan.refusals.is_empty() {
            "nothing changes"
        } else {
            "the file does not fit the stored messages"
        },
    );
    for queue in &plan.queues {
        text.line(queue.to_string());
    }
    if !plan.refusals.is_empty() {
        text.line("a reload would be refused, but a restart would apply the file:");
    }
    for refusal in &plan.refusals {
        text.line(format!("  {refusal}"));
    }
    if !plan.unchecked.is_empty() {
        text.line(format!(
            "the bridge has not read the new variables and files of {}; `mqtt-bridge check` reads them",
            plan.unchecked.join(", ")
        ));
    }
    output::print(text).map(|_| status)
}

fn report_invalid(ConfigErrors(report): &ConfigErrors) -> anyhow::Result<ExitCode> {
    output::eprint(report.render(output::paint_stderr()))?;
    Ok(exit::status(false))
}

/// Compares two files. If variables or secret files are missing, both files get stand-ins for them.
fn compare_files(old_path: &Path, new: &SourceFile, args: &PlanArgs) -> anyhow::Result<ExitCode> {
    let old = match SourceFile::read(old_path) {
        Ok(old) => old,
        Err(errors) => return report_invalid(&errors),
    };
    let registry = registry();
    let load = |file: &SourceFile| registry.load_for(file.clone(), old_path).map(|it| it.0);
    let with_stand_ins = |file: &SourceFile| {
        registry
            .parse_for(file.text().into(), old_path, &References::default())
            .ok()
    };
    let both = load(new).and_then(|new| Ok((load(&old)?, new)));
    match both.or_else(|errors| with_stand_ins(&old).zip(with_stand_ins(new)).ok_or(errors)) {
        Ok((old, new)) => show(
            block_on(async { Ok(bridge_service::plan(&old, &new, None).await) })?,
            args,
        ),
        Err(errors) => report_invalid(&errors),
    }
}

/// What `new` does to the messages in the journal of `old`. Those in a database are not counted.
fn compare(old: &Config, new: &Config) -> anyhow::Result<ReloadPlan> {
    block_on(async {
        if old.shared_queue().is_some() || !JournalSnapshot::exists(&old.data_dir) {
            return Ok(bridge_service::plan(old, new, None).await);
        }
        let store = ReadOnlyStore::new(JournalSnapshot::of(&old.data_dir)?);
        let recorder = QueueRecorder::new(bridge_service::state_of(old), false);
        let read = recorder.read(&new.routes, &store.bindings()).await;
        read.context("cannot read the record of the reassigned queues")?;
        let stored = StoredQueues {
            store: &store,
            record: recorder.record(),
            status: None,
            now: SystemClock::new().wall(),
        };
        Ok(bridge_service::plan(old, new, Some(&stored)).await)
    })
}
