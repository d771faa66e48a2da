//! `mqtt-bridge run`: reads the configuration, starts the log, and runs the bridge.

mod data_dir;
mod process;

use std::io::{self, IsTerminal as _};
use std::process::ExitCode;
use std::sync::Arc;

use bridge_service::{ConfigFile, Environment};
use clap::Args;

use crate::args::ConfigFileArgs;
use crate::logging::{self, LogFilter, LogFormat, ProcessLog};
use crate::output::{self};
use crate::registry::registry;

/// The arguments of `mqtt-bridge run`.
#[derive(Debug, Args)]
pub(super) struct RunArgs {
    #[command(flatten)]
    file: ConfigFileArgs,
    /// The format of the log
    #[arg(long, value_enum, default_value = "text", value_name = "FORMAT")]
    log_format: LogFormat,
    /// The log level, or a filter such as `info,bridge_transport=debug`. The default is `log_level`
    /// in the configuration
    #[arg(long, value_name = "FILTER", env = "BRIDGE_LOG")]
    log: Option<LogFilter>,
}

/// Runs the bridge until it is told to stop.
pub(super) fn run(args: RunArgs) -> anyhow::Result<ExitCode> {
    let file = ConfigFile::new(args.file.path()?, registry().clone());
    let (config, warnings) = match file.load() {
        Ok(loaded) => loaded,
        Err(errors) => {
            if matches!(args.log_format, LogFormat::Text) && io::stderr().is_terminal() {
                output::eprint(errors.0.render(output::paint_stderr()))?;
                return Ok(ExitCode::FAILURE);
            }
            // The filter of the command line could hide the errors.
            let (_, _flush) = logging::start(args.log_format, "error".parse()?)?;
            for (error, remedy) in errors.0.errors_with_remedies() {
                tracing::error!(
                    event = "config_error",
                    remedy = remedy.as_deref(),
                    "{error}"
                );
            }
            return Ok(ExitCode::FAILURE);
        }
    };
    let by_file = args.log.is_none();
    let filter = match args.log {
        Some(filter) => filter,
        None => config.log_level.as_str().parse()?,
    };
    let (set_log, _flush) = logging::start(args.log_format, filter)?;
    bridge_service::log_warnings(&warnings);
    let environment = Environment {
        file: Some(file),
        has_socket: true,
        log: Some(Arc::new(ProcessLog {
            set_filter: by_file.then_some(set_log),
        })),
        ..Environment::default()
    };
    // Report the failure in the log, because a log collector may see nothing else.
    Ok(match process::run(config, environment) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            tracing::error!(event = "failed", "{failure:#}");
            ExitCode::FAILURE
        }
    })
}
