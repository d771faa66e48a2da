//! The command line.

use std::io::{self, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context as _;
use bridge_config::Paint;
use bridge_core::{Name, Topic};
use bridge_service::Environment;
use clap::{Args, CommandFactory as _, Parser, Subcommand};
use clap_complete::Shell;
use serde_json::Value;

use crate::bindings::{self, BindingsCommand};
use crate::connect::ConnectArgs;
use crate::dead_letters::{self, DeadLettersCommand};
use crate::explain::Explanation;
use crate::find::{self, FindArgs};
use crate::health::{self, HealthArgs};
use crate::identities;
use crate::inject::{self, InjectArgs};
use crate::jobs::{self, JobsCommand};
use crate::logging::{self, LogFilter, LogFormat, ProcessLog};
use crate::offline::{self, JournalCommand, TrailCommand};
use crate::plan::{self, PlanArgs};
use crate::queue::{self, QueueCommand};
use crate::registry::registry;
use crate::run;
use crate::running::EXIT_HELP;
use crate::status::{self, ReloadArgs, StatusArgs};
use crate::tap::{self, TapArgs};

/// The exit status of `mqtt-bridge explain` if no route takes the topic.
const EXIT_NOTHING: u8 = 1;

/// A durable MQTT bridge that can answer, for every message, where it is and why.
#[derive(Debug, Parser)]
#[command(name = "mqtt-bridge", version, about, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the bridge until it is told to stop
    Run {
        #[command(flatten)]
        file: ConfigFile,
        #[command(flatten)]
        log: Box<Log>,
    },
    /// Check a configuration file, and show all errors at once
    Check {
        #[command(flatten)]
        file: ConfigFile,
        /// Answer in JSON
        #[arg(long)]
        json: bool,
        /// Treat warnings as errors
        #[arg(long)]
        deny_warnings: bool,
        #[command(flatten)]
        connect: ConnectArgs,
    },
    /// Show what a reload would change: sessions that reconnect, and bindings that are added,
    /// changed or removed
    Plan(PlanArgs),
    /// Tell a running bridge to read its configuration file again and to apply the changes
    #[command(after_help = EXIT_HELP)]
    Reload(ReloadArgs),
    /// Show the state of a running bridge: its configuration, sessions and bindings
    #[command(after_help = EXIT_HELP)]
    Status(StatusArgs),
    /// Find messages by topic, time or id, and say where they are or what became of them
    #[command(after_help = find::EXIT_HELP)]
    Find(Box<FindArgs>),
    /// Show messages as they pass through the bridge: delivered, queued, refused or dropped
    #[command(after_help = EXIT_HELP)]
    Tap(TapArgs),
    /// Check or export the trail of a data folder: the record of what became of each message
    #[command(subcommand)]
    Trail(TrailCommand),
    /// Show which routes take a topic, and where they send it; exit status 1 if no route takes it
    Explain {
        /// The topic of a message
        topic: String,
        /// The configuration file
        #[arg(long, value_name = "FILE", env = "BRIDGE_CONFIG", default_value = DEFAULT_CONFIG)]
        config: PathBuf,
        /// Only routes that read from this session
        #[arg(long, value_name = "NAME")]
        session: Option<Name>,
        /// Answer in JSON
        #[arg(long)]
        json: bool,
    },
    /// Check whether a running bridge is ready, for example in a container; exit status 1 if not
    Health(HealthArgs),
    /// Show or check the journal of a data folder, also while a bridge uses the folder
    #[command(subcommand)]
    Journal(JournalCommand),
    /// Show how many messages wait; show, try or give up one of them; move all of them between the
    /// journal and PostgreSQL
    #[command(subcommand)]
    Queue(Box<QueueCommand>),
    /// List, show, redrive, delete, export or import the dead letters of a bridge or a data folder
    #[command(subcommand)]
    DeadLetters(Box<DeadLettersCommand>),
    /// Show or cancel jobs, which redrive or delete many dead letters
    #[command(subcommand)]
    Jobs(JobsCommand),
    /// List, pause or resume the bindings of a running bridge
    #[command(subcommand)]
    Bindings(BindingsCommand),
    /// Send a test message to a route of a running bridge
    #[command(after_help = EXIT_HELP)]
    Inject(InjectArgs),
    /// Print the JSON Schema of the configuration file, for editors
    Schema,
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write the manual pages into a folder
    #[command(hide = true)]
    Manual {
        /// The folder
        folder: PathBuf,
    },
    /// Show how the bridge works, with two brokers inside the same process
    #[cfg(feature = "demo")]
    Demo(bridge_demo::DemoArgs),
}

/// The options for the log.
#[derive(Debug, Args)]
struct Log {
    /// The format of the log
    #[arg(long, value_enum, default_value = "text", value_name = "FORMAT")]
    log_format: LogFormat,
    /// The log level, or a filter such as `info,bridge_transport=debug`. The default is `log_level`
    /// in the configuration
    #[arg(long, value_name = "FILTER", env = "BRIDGE_LOG")]
    log: Option<LogFilter>,
}

pub(crate) const DEFAULT_CONFIG: &str = "/etc/bridge/bridge.yaml";

/// The configuration file, given as an argument or as an option.
#[derive(Debug, Args)]
struct ConfigFile {
    #[arg(
        value_name = "FILE",
        help = "The configuration file [env: BRIDGE_CONFIG=] [default: /etc/bridge/bridge.yaml]"
    )]
    file: Option<PathBuf>,
    /// The configuration file, given as an option
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    config: Option<PathBuf>,
}

impl ConfigFile {
    fn path(&self) -> PathBuf {
        config_file(self.file.as_deref().or(self.config.as_deref()))
    }
}

/// The configuration file: from the command line, else from `BRIDGE_CONFIG`, else the default.
pub(crate) fn config_file(written: Option<&Path>) -> PathBuf {
    let written = written.map(Path::to_owned);
    written
        .or_else(|| std::env::var_os("BRIDGE_CONFIG").map(PathBuf::from))
        .unwrap_or_else(|| PathBuf::from(DEFAULT_CONFIG))
}

/// Runs the command of the command line.
pub(crate) fn main() -> ExitCode {
    let done = match Cli::parse().command {
        Command::Run { file, log } => run(&file.path(), *log),
        Command::Check {
            file,
            json,
            deny_warnings,
            connect,
        } => check(&file.path(), json, deny_warnings, &connect),
        Command::Plan(args) => plan::run(&args),
        Command::Reload(args) => status::reload(&args),
        Command::Status(args) => status::run(&args),
        Command::Explain {
            topic,
            config,
            session,
            json,
        } => explain(&topic, &config, session.as_ref(), json),
        Command::Health(args) => health::run(&args),
        Command::Find(args) => find::run(&args),
        Command::Tap(args) => tap::run(&args),
        Command::Trail(command) => offline::trail(command),
        Command::Journal(command) => offline::journal(command),
        Command::Queue(command) => queue::run(&command),
        Command::DeadLetters(command) => dead_letters::run(*command),
        Command::Jobs(command) => jobs::run(&command),
        Command::Bindings(command) => bindings::run(&command),
        Command::Inject(args) => inject::run(&args),
        Command::Schema => print(&pretty(&registry().json_schema())),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "mqtt-bridge", &mut script);
            print(&String::from_utf8_lossy(&script))
        }
        Command::Manual { folder } => clap_mangen::generate_to(Cli::command(), &folder)
            .with_context(|| format!("cannot write the manual pages to {}", folder.display()))
            .map(|()| ExitCode::SUCCESS),
        #[cfg(feature = "demo")]
        Command::Demo(args) => bridge_demo::run(args),
    };
    done.unwrap_or_else(|error| {
        // If standard error cannot be written either, there is no other place to report it.
        let _ = writeln!(io::stderr(), "{} {error:#}", paint_stderr().red("error:"));
        ExitCode::FAILURE
    })
}

fn run(path: &Path, log: Log) -> anyhow::Result<ExitCode> {
    let file = bridge_service::ConfigFile::new(path.to_owned(), registry().clone());
    let (config, warnings) = match file.load() {
        Ok(loaded) => loaded,
        Err(errors) => {
            if matches!(log.log_format, LogFormat::Text) && io::stderr().is_terminal() {
                eprint(&errors.0.render(paint_stderr()))?;
                return Ok(ExitCode::FAILURE);
            }
            // The filter of the command line could hide the errors.
            let (_, _flush) = logging::start(log.log_format, "error".parse()?)?;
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
    let by_file = log.log.is_none();
    let filter = match log.log {
        Some(filter) => filter,
        None => config.log_level.as_str().parse()?,
    };
    let (set_log, _flush) = logging::start(log.log_format, filter)?;
    bridge_service::log_warnings(&warnings);
    let environment = Environment {
        registry: registry().clone(),
        file: Some(file),
        log: Some(Arc::new(ProcessLog {
            set_filter: Some(set_log).filter(|_| by_file),
        })),
        ..Environment::default()
    };
    // Report the failure in the log, because a log collector may see nothing else.
    Ok(match run::run(config, environment) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            tracing::error!(event = "failed", "{failure:#}");
            ExitCode::FAILURE
        }
    })
}

fn check(
    path: &Path,
    json: bool,
    deny_warnings: bool,
    connect: &ConnectArgs,
) -> anyhow::Result<ExitCode> {
    let (config, report) = registry().examine(path);
    let denied = deny_warnings && report.has_warnings();
    let code = if config.is_some() && !denied {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    };
    if json {
        let mut answer = report.to_json();
        let brokers = config.as_ref().map(|config| connect.run(config));
        let brokers = brokers.transpose()?.flatten();
        let sessions = config.map(|config| identities::to_json(&config.identities));
        answer.insert("sessions".to_owned(), sessions.into());
        if let Some(brokers) = &brokers {
            answer.insert("brokers".to_owned(), brokers.sessions_json());
            let database = brokers.database_json();
            answer.extend(database.map(|database| ("database".to_owned(), database)));
        }
        print(&pretty(&answer.into()))?;
        let fine = brokers.is_none_or(|brokers| brokers.are_fine());
        return Ok(if fine { code } else { ExitCode::FAILURE });
    }
    let paint = paint_stdout();
    print(&report.render(paint))?;
    if config.is_some() && denied {
        let refused = paint.red("refused");
        let file = report.file();
        print(&format!(
            "{refused}: {file}: --deny-warnings counts a warning as an error\n"
        ))?;
    } else if let Some(config) = config {
        let (sessions, routes) = (config.sessions.len(), config.routes.len());
        let bindings: usize = config.routes.iter().map(|route| route.bindings.len()).sum();
        let ok = paint.green("ok");
        print(&format!(
            "{ok}: {}: sessions {sessions}, routes {routes}, bindings {bindings}\n{}",
            report.file(),
            identities::render(&config.identities)
        ))?;
        if let Some(brokers) = connect.run(&config)? {
            print(&brokers.render(paint))?;
            if !brokers.are_fine() {
                return Ok(ExitCode::FAILURE);
            }
        }
    }
    Ok(code)
}

fn explain(
    topic: &str,
    path: &Path,
    session: Option<&Name>,
    json: bool,
) -> anyhow::Result<ExitCode> {
    let config = match registry().load(path) {
        Ok((config, _)) => config,
        Err(errors) => {
            eprint(&errors.0.render(paint_stderr()))?;
            return Ok(ExitCode::FAILURE);
        }
    };
    if let Some(session) = session
        && !config.sessions.contains_key(session)
    {
        anyhow::bail!("there is no session `{session}` in {}", path.display());
    }
    let topic = Topic::parse(topic)
        .with_context(|| format!("`{topic}` is not the topic of one message"))?;
    let explanation = Explanation::of(&config, &topic, session);
    if json {
        print(&pretty(&explanation.to_json()))?;
    } else {
        print(&explanation.render(paint_stdout()))?;
    }
    Ok(if explanation.is_empty() {
        ExitCode::from(EXIT_NOTHING)
    } else {
        ExitCode::SUCCESS
    })
}

fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}

pub(crate) fn paint_stdout() -> Paint {
    paint(io::stdout().is_terminal())
}

pub(crate) fn paint_stderr() -> Paint {
    paint(io::stderr().is_terminal())
}

fn paint(terminal: bool) -> Paint {
    if terminal && std::env::var_os("NO_COLOR").is_none() {
        Paint::Coloured
    } else {
        Paint::Plain
    }
}

/// Writes `text` to standard output. A closed pipe, for example to `head`, is not an error.
pub(crate) fn print(text: &str) -> anyhow::Result<ExitCode> {
    written(io::stdout().lock().write_all(text.as_bytes()))
}

/// Writes `text` to standard error. A closed pipe is not an error.
pub(crate) fn eprint(text: &str) -> anyhow::Result<ExitCode> {
    written(io::stderr().lock().write_all(text.as_bytes()))
}

/// The exit status after writing an answer. A closed pipe is not an error.
pub(crate) fn written(result: io::Result<()>) -> anyhow::Result<ExitCode> {
    match result {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(ExitCode::SUCCESS),
    }
}
