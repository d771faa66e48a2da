//! `mqtt-bridge status` shows the state of a running bridge. `mqtt-bridge reload` applies its changed
//! configuration file.

use std::fmt::Write as _;
use std::io::IsTerminal as _;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::bindings;
use crate::cli;
use crate::running::{self, Client, Failure, Running};
use crate::show::{self, Column};

/// How often `--watch` shows the state.
const WATCH: Duration = Duration::from_secs(2);

/// The arguments of `mqtt-bridge status`.
#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    running: Running,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    /// Show the state again every two seconds
    #[arg(long)]
    watch: bool,
}

/// The arguments of `mqtt-bridge reload`.
#[derive(Debug, Args)]
pub(crate) struct ReloadArgs {
    #[command(flatten)]
    running: Running,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// The facts about the whole bridge that are shown.
#[derive(Debug, Deserialize)]
struct Bridge {
    id: String,
    version: String,
    replica: Option<String>,
    role: Option<String>,
    lease_holder: Option<String>,
    store_problem: Option<String>,
    configured: Option<String>,
    #[serde(default)]
    configuration_problems: Vec<String>,
    #[serde(default)]
    removed_bindings: Vec<Removed>,
}

/// A binding that is not in the configuration any more.
#[derive(Debug, Deserialize)]
struct Removed {
    route: String,
    binding: String,
    waiting: u64,
}

#[derive(Debug, Deserialize)]
struct Session {
    name: String,
    brokers: Vec<String>,
    source: Option<Connection>,
    destination: Option<Connection>,
}

#[derive(Debug, Deserialize)]
struct Connection {
    state: String,
    outage: Option<Outage>,
}

/// A route, and the filters that its source refuses.
#[derive(Debug, Deserialize)]
struct RouteFilters {
    name: String,
    refused_topics: Vec<String>,
}

/// Why there is no connection.
#[derive(Debug, Deserialize)]
struct Outage {
    why: String,
}

/// Another replica that shares the store.
#[derive(Debug, Deserialize)]
struct Replica {
    name: String,
    seen: String,
    bindings: Value,
}

impl Session {
    /// One line for each missing connection, with the reason.
    fn outages(&self) -> String {
        let mut lines = String::new();
        for (does, connection) in [("reading", &self.source), ("writing", &self.destination)] {
            let Some(Connection {
                state,
                outage: Some(Outage { why }),
            }) = connection
            else {
                continue;
            };
            let name = &self.name;
            let text = match state.as_str() {
                "overloaded" => format!("session {name} is overloaded {why}"),
                _ => format!("session {name} has had no connection for {does} {why}"),
            };
            // Writing into a String cannot fail.
            let _ = writeln!(lines, "  {}", show::text(&text));
        }
        lines
    }

    fn row(&self) -> Vec<String> {
        let state = |connection: &Option<Connection>| {
            let state = connection.as_ref().map(|connection| &connection.state);
            state.map_or_else(|| "-".to_owned(), |state| show::text(state))
        };
        vec![
            show::text(&self.name),
            state(&self.source),
            state(&self.destination),
            show::text(&self.brokers.join(" ")),
        ]
    }
}

/// Shows the configuration, the sessions and the bindings.
pub(crate) fn run(args: &StatusArgs) -> anyhow::Result<ExitCode> {
    running::asking(&args.running, async |client| {
        if !args.watch {
            return show(&client, args.json, "").await;
        }
        let clear = if std::io::stdout().is_terminal() {
            "\x1b[H\x1b[2J"
        } else {
            "\n"
        };
        loop {
            match show(&client, args.json, clear).await {
                Ok(_) => {}
                // Continue, because the bridge may start again.
                Err(error) if is_away(&error) => {
                    cli::print(&format!("{clear}{}\n", show::text(&format!("{error:#}"))))?;
                }
                Err(error) => return Err(error),
            }
            tokio::time::sleep(WATCH).await;
        }
    })
}

/// Whether the bridge did not answer. A later request may succeed.
fn is_away(error: &anyhow::Error) -> bool {
    let failure = error.downcast_ref::<Failure>();
    failure.is_some_and(|failure| failure.status().is_none())
}

fn is_unknown(error: &anyhow::Error) -> bool {
    let failure = error.downcast_ref::<Failure>();
    failure.is_some_and(|failure| failure.status() == Some(404))
}

/// Asks for the state and prints it. `clear` is printed first.
async fn show(client: &Client, json: bool, clear: &str) -> anyhow::Result<ExitCode> {
    let bridge = client.get("/api/v1/bridge").await?.body;
    let items = async |path| -> anyhow::Result<Value> {
        let answer = client.get(path).await?;
        Ok(answer.body.get("items").cloned().unwrap_or_default())
    };
    let sessions = items("/api/v1/sessions").await?;
    let bindings = items("/api/v1/bindings").await?;
    let replicas = match items("/api/v1/replicas").await {
        // A bridge of an older version does not know them.
        Err(error) if is_unknown(&error) => json!([]),
        replicas => replicas?,
    };
    if json {
        let all = json!({
            "bridge": bridge,
            "sessions": sessions,
            "bindings": bindings,
            "replicas": replicas,
        });
        return cli::print(&show::json(&all));
    }
    let bridge: Bridge = client.understood(bridge)?;
    let sessions: Vec<Session> = client.understood(sessions)?;
    let replicas: Vec<Replica> = client.understood(replicas)?;
    let id = show::text(&bridge.id);
    let mut facts = vec![format!("bridge {id} {}", show::text(&bridge.version))];
    let replica = bridge.replica.as_deref().map(show::text);
    facts.extend(replica.map(|name| format!("replica {name}")));
    facts.extend(bridge.role.as_deref().map(show::text));
    if bridge.role.as_deref() == Some("standby") {
        let holder = bridge.lease_holder.as_deref().map(show::text);
        facts.extend(holder.map(|holder| format!("active is {holder}")));
    }
    let configured = bridge.configured.as_deref().map(show::text);
    facts.extend(configured.map(|at| format!("configuration read at {at}")));
    let mut out = clear.to_owned() + &facts.join(", ") + "\n";
    if !bridge.configuration_problems.is_empty() {
        out.push_str(&cli::paint_stdout().red("the configuration file is not in use:"));
        for problem in &bridge.configuration_problems {
            out.push_str("\n  ");
            out.push_str(&show::text(problem));
        }
        out.push('\n');
    }
    if let Some(problem) = &bridge.store_problem {
        out.push_str(&cli::paint_stdout().red(&show::text(problem)));
        out.push_str("\nmessages that have to wait stay at their source brokers\n");
    }
    let columns = [
        Column::Left("session"),
        Column::Left("reads"),
        Column::Left("writes"),
        Column::Left("broker"),
    ];
    let rows: Vec<_> = sessions.iter().map(Session::row).collect();
    out.push('\n');
    out.push_str(&show::table(&columns, &rows));
    out.extend(sessions.iter().map(Session::outages));
    let routes: Vec<RouteFilters> = client.understood(items("/api/v1/routes").await?)?;
    for route in routes
        .iter()
        .filter(|route| !route.refused_topics.is_empty())
    {
        let text = format!(
            "route {} cannot read {}: see subscription_refused in the log",
            route.name,
            route.refused_topics.join(", ")
        );
        // Writing into a String cannot fail.
        let _ = writeln!(out, "  {}", show::text(&text));
    }
    out.push('\n');
    out.push_str(&bindings::table(client, bindings)?);
    for Replica {
        name,
        seen,
        bindings,
    } in replicas
    {
        let (name, seen) = (show::text(&name), show::text(&seen));
        // Writing into a String cannot fail.
        let _ = writeln!(out, "\nreplica {name}, seen at {seen}");
        out.push_str(&bindings::table(client, bindings)?);
    }
    for Removed {
        route,
        binding,
        waiting,
    } in &bridge.removed_bindings
    {
        let key = show::text(&format!("{route}/{binding}"));
        let left = show::count(*waiting, "message");
        // Writing into a String cannot fail.
        let _ = writeln!(
            out,
            "\nbinding {key} is not in the configuration any more, but still has {left}"
        );
    }
    cli::print(&out)
}

/// Asks the bridge to read its configuration file again, and shows the changes.
pub(crate) fn reload(args: &ReloadArgs) -> anyhow::Result<ExitCode> {
    running::asking(&args.running, async |client| {
        let patience = args.running.patience();
        let asked = client
            .post("/api/v1/config/reload", &json!({}), patience)
            .await;
        let answer = match asked {
            // The bridge has answered: something is wrong with the file.
            Err(failure) if matches!(failure.status(), Some(409 | 422)) => {
                let lines = failure.detail().unwrap_or_default();
                let lines = lines.lines().map(show::text).collect::<Vec<_>>();
                let why = lines.join("\n  ");
                return running::not_done(&format!(
                    "the bridge keeps its current configuration:\n  {why}"
                ));
            }
            answer => answer?.body,
        };
        if args.json {
            return cli::print(&show::json(&answer));
        }
        let changes = answer.get("changes").and_then(Value::as_array);
        let changes = changes.into_iter().flatten().filter_map(Value::as_str);
        let changes: Vec<_> = changes.map(show::text).collect();
        if changes.is_empty() {
            return cli::print("nothing has changed\n");
        }
        cli::print(&(changes.join("\n") + "\n"))
    })
}
