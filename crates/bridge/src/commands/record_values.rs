//! `mqtt-bridge record-values`: prepares the switch from another bridge.

use std::fs::{self};
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_queue::{JournalSnapshot, LockHolder};
use bridge_service::record_values;

use crate::args::ConfigArgs;
use crate::output;

/// Records the retained messages until a broker closes its connection.
pub(super) fn run(args: &ConfigArgs) -> anyhow::Result<ExitCode> {
    let config = args.load()?;
    anyhow::ensure!(
        JournalSnapshot::holder_of(&config.data_dir) == LockHolder::Nobody,
        "a bridge is running with {}, and keeps this record itself; the command is for the time before its first start",
        config.data_dir.display()
    );
    // The sessions would only log a failed write, and this command has no log.
    let folder = config.data_dir.join("sessions");
    let trial = folder.join("writable");
    bridge_files::create_folder(&folder)
        .and_then(|()| fs::write(&trial, "yes"))
        .and_then(|()| fs::remove_file(&trial))
        .with_context(|| {
            format!(
                "cannot write to {}; run this as the user of the bridge",
                folder.display()
            )
        })?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot start connecting")?;
    let on_ready = || {
        drop(output::print(
            "recording: now restart Mosquitto without its bridge\n",
        ));
    };
    let ended = runtime.block_on(record_values(&config, on_ready))?;
    output::print(format!(
        "recorded until `{ended}` lost its connection: start the bridge; if the old one still runs, \
         repeat this command\n"
    ))
}
