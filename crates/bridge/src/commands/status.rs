//! `mqtt-bridge status`: shows the state of a running bridge.

use std::io::IsTerminal as _;
use std::process::ExitCode;
use std::time::Duration;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{BridgeView, ConnectionView, SessionView};
use clap::Args;
use serde_json::json;

use super::bindings;
use crate::args::RemoteArgs;
use crate::client::{AdminClient, ClientError, remote};
use crate::output::{self, Column, Text, format};

/// How often `--watch` shows the state.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// The arguments of `mqtt-bridge status`.
#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    remote: RemoteArgs,
    /// Show the state again every two seconds
    #[arg(long)]
    watch: bool,
}

/// Shows the configuration, the sessions and the bindings.
pub(super) fn run(args: &StatusArgs) -> anyhow::Result<ExitCode> {
    remote::connect(&args.remote.connection, async |client| {
        if !args.watch {
            return print_status(client, args.remote.json, "").await;
        }
        let clear = if std::io::stdout().is_terminal() {
            "\x1b[H\x1b[2J"
        } else {
            "\n"
        };
        loop {
            if let Err(error) = print_status(client, args.remote.json, clear).await {
                // Continue if the bridge did not answer, because it may start again.
                let failure = error.downcast_ref::<ClientError>();
                if failure.is_none_or(|failure| failure.status().is_some()) {
                    return Err(error);
                }
                output::print(format!(
                    "{clear}{}\n",
                    output::escape(&format!("{error:#}"))
                ))?;
            }
            tokio::time::sleep(WATCH_INTERVAL).await;
        }
    })
}

/// Asks for the state and prints it. `clear` is printed before the text.
async fn print_status(client: &AdminClient, json: bool, clear: &str) -> anyhow::Result<ExitCode> {
    let bridge = client.call(api::bridge()).await?;
    let sessions = client.call(api::sessions()).await?.items;
    let bindings = client.call(api::bindings()).await?.items;
    let replicas = match client.call(api::replicas()).await {
        // A bridge of an older version does not know this call.
        Err(failure) if failure.status() == Some(404) => Vec::new(),
        replicas => replicas?.items,
    };
    if json {
        return output::print_json(&json!({
            "bridge": bridge,
            "sessions": sessions,
            "bindings": bindings,
            "replicas": replicas,
        }));
    }
    let mut text = Text::default();
    text.raw(clear);
    add_bridge(&mut text, &bridge);
    add_sessions(&mut text, &sessions);
    for route in client.call(api::routes()).await?.items {
        if !route.refused_topics.is_empty() {
            let (name, topics) = (route.name, route.refused_topics.join(", "));
            text.line(format!(
                "  route {name} cannot read {topics}: see subscription_refused in the log"
            ));
        }
    }
    text.line("");
    bindings::add_table(&mut text, &bindings);
    for replica in replicas {
        text.line("");
        text.line(format!(
            "replica {}, seen at {}",
            replica.name, replica.seen
        ));
        bindings::add_table(&mut text, &client.decode::<Vec<_>>(&replica.bindings)?);
    }
    for removed in bridge.removed_bindings {
        let key = format!("{}/{}", removed.route, removed.binding);
        let left = format::count(removed.waiting, "message");
        text.line("");
        text.line(format!(
            "binding {key} is not in the configuration any more, but still has {left}"
        ));
    }
    output::print(text)
}

fn add_bridge(text: &mut Text, bridge: &BridgeView) {
    let is_standby = bridge.role.as_deref() == Some("standby");
    let active = bridge.lease_holder.as_ref().filter(|_| is_standby);
    let mut facts = vec![format!("bridge {} {}", bridge.id, bridge.version)];
    facts.extend(bridge.replica.iter().map(|name| format!("replica {name}")));
    facts.extend(bridge.role.clone());
    facts.extend(active.map(|holder| format!("active is {holder}")));
    let configured = bridge.configured.as_ref();
    facts.extend(configured.map(|at| format!("configuration read at {at}")));
    text.line(facts.join(", "));
    let paint = output::paint_stdout();
    if !bridge.configuration_problems.is_empty() {
        text.raw(paint.red("the configuration file is not in use:") + "\n");
    }
    for problem in &bridge.configuration_problems {
        text.line(format!("  {problem}"));
    }
    if let Some(problem) = &bridge.store_problem {
        text.raw(paint.red(&output::escape(problem)) + "\n");
        text.line("messages that have to wait stay at their source brokers");
    }
    text.line("");
}

/// Adds the table of the sessions, and one line for each missing connection.
fn add_sessions(text: &mut Text, sessions: &[SessionView]) {
    let state = |view: Option<&ConnectionView>| format::or_dash(view.map(|view| &view.state));
    let rows = sessions.iter().map(|session| {
        [
            session.name.clone(),
            state(session.source.as_ref()),
            state(session.destination.as_ref()),
            session.brokers.join(" "),
        ]
    });
    let columns = ["session", "reads", "writes", "broker"].map(Column::Left);
    text.table(columns, rows);
    for session in sessions {
        for (purpose, view) in [
            ("reading", &session.source),
            ("writing", &session.destination),
        ] {
            let Some(view) = view else { continue };
            let Some(outage) = &view.outage else { continue };
            let (name, why) = (&session.name, &outage.why);
            text.line(match view.state.as_str() {
                "overloaded" => format!("  session {name} is overloaded {why}"),
                _ => format!("  session {name} has had no connection for {purpose} {why}"),
            });
        }
    }
}
