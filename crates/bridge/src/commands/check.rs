//! `mqtt-bridge check`: shows all errors of a configuration file at once.

mod budgets;
mod connect;
mod limits;
mod power_cuts;
mod promises;

use std::process::ExitCode;

use bridge_core::Durability;
use bridge_runtime::RouteSpec;
use clap::Args;

use self::connect::ConnectArgs;
use crate::args::ConfigFileArgs;
use crate::commands::identities;
use crate::registry::registry;
use crate::{exit, output};

/// The arguments of `mqtt-bridge check`.
#[derive(Debug, Args)]
pub(super) struct CheckArgs {
    #[command(flatten)]
    file: ConfigFileArgs,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    /// Also show the client ids, the limits, what is promised for each binding, and the budgets
    #[arg(long, short)]
    verbose: bool,
    /// Treat warnings as errors
    #[arg(long)]
    deny_warnings: bool,
    #[command(flatten)]
    connect: ConnectArgs,
}

/// Checks the file, and with `--connect` also the brokers.
pub(super) fn run(args: &CheckArgs) -> anyhow::Result<ExitCode> {
    let (config, report) = registry().validate(&args.file.path()?);
    let denied = args.deny_warnings && report.has_warnings();
    let code = exit::status(config.is_some() && !denied);
    if args.json {
        let mut answer = report.to_json();
        let brokers = config.as_ref().map(|config| args.connect.run(config));
        let brokers = brokers.transpose()?.flatten();
        if let Some(limits) = config.as_ref().and_then(limits::to_json) {
            answer.insert("limits".to_owned(), limits);
        }
        if let Some(notes) = config.as_ref().map(notes).filter(|it| !it.is_empty()) {
            answer.insert("notes".to_owned(), notes.into());
        }
        if let Some(config) = &config {
            answer.insert("promises".to_owned(), promises::to_json(config));
            answer.insert("budgets".to_owned(), budgets::to_json(config)?);
        }
        let sessions = config.map(|config| identities::to_json(&config.identities));
        answer.insert("sessions".to_owned(), sessions.into());
        if let Some(brokers) = &brokers {
            answer.insert("brokers".to_owned(), brokers.sessions_json());
            let database = brokers.database_json();
            answer.extend(database.map(|database| ("database".to_owned(), database)));
            let lease = brokers.lease_json();
            answer.extend(lease.map(|lease| ("lease".to_owned(), lease)));
        }
        output::write_json(&answer)?;
        let fine = brokers.is_none_or(|brokers| brokers.is_ok());
        return Ok(if fine { code } else { ExitCode::FAILURE });
    }
    let paint = output::paint_stdout();
    output::write_stdout(report.render(paint))?;
    if config.is_some() && denied {
        let refused = paint.red("refused");
        let file = report.file();
        output::write_stdout(format!(
            "{refused}: {file}: --deny-warnings counts a warning as an error\n"
        ))?;
    } else if let Some(config) = config {
        let (sessions, routes) = (config.sessions.len(), config.routes.len());
        let bindings: usize = config.routes.iter().map(|route| route.bindings.len()).sum();
        let ok = paint.green("ok");
        let tests = match config.tests {
            0 => String::new(),
            passed => format!(", tests {passed}"),
        };
        let file = report.file();
        output::write_stdout(format!(
            "{ok}: {file}: sessions {sessions}, routes {routes}, bindings {bindings}{tests}\n"
        ))?;
        if args.verbose || args.connect.is_set() {
            output::write_stdout(details(&config))?;
        }
        if let Some(brokers) = args.connect.run(&config)? {
            output::write_stdout(brokers.render(paint))?;
            if !brokers.is_ok() {
                return Ok(ExitCode::FAILURE);
            }
        }
    }
    Ok(code)
}

fn details(config: &bridge_service::Config) -> String {
    let parts = [
        identities::render(&config.identities),
        limits::render(config),
        promises::render(config),
        budgets::render(config),
    ];
    let notes = notes(config)
        .into_iter()
        .map(|note| format!("note: {note}\n"));
    parts.into_iter().chain(notes).collect()
}

/// What may be wrong, although the file cannot show it.
fn notes(config: &bridge_service::Config) -> Vec<String> {
    let points = config.routes.iter().filter(|it| forgets_points(it));
    let points = points.map(|route| {
        format!(
            "{}: `influx_line` has its state only in memory, because of replicas or of QoS 2 to a broker; so two readings \
             with the same time can become one point, if a restart or another replica comes between them",
            route.name
        )
    });
    power_cuts::notes(config)
        .into_iter()
        .chain(points)
        .collect()
}

/// Whether `influx_line` gets readings with their own time, but no durable state.
fn forgets_points(route: &RouteSpec) -> bool {
    route.bindings.iter().any(|binding| {
        let mut timed = route
            .steps_of(binding)
            .skip_while(|it| it.id.kind() != "time");
        timed
            .any(|it| it.id.kind() == "influx_line" && it.step.durability() == Durability::Volatile)
    })
}
