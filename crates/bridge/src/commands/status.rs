//! `mqtt-bridge status`: shows the state of a running bridge, or what waits in a data folder.

mod folder;

use std::io::IsTerminal as _;
use std::process::ExitCode;
use std::time::Duration;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{
    BindingView, BridgeView, ConnectionView, DeadLetterGroupList, MessageQuery, ReplicaView,
    RouteView, SessionView,
};
use bridge_queue::JournalSnapshot;
use clap::Args;
use serde_json::json;
use tokio::time::timeout;

use crate::args::SourceArgs;
use crate::client::{AdminClient, ClientError, remote};
use crate::output::{self, Column, Text, format};

/// How often `--watch` shows the state.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// How long the status waits for the groups of dead letters, and how many it shows.
const GROUPS_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_GROUPS: usize = 20;
/// How many raised alarms it shows.
const MAX_ALARMS: usize = 20;

/// Longer tables push the conditions off the screen, so they are printed after the tables too.
const MAX_ROWS_ON_SCREEN: usize = 100;

/// The arguments of `mqtt-bridge status`.
#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    /// Show the state again every two seconds
    #[arg(long, conflicts_with = "data_dir")]
    watch: bool,
}

/// Asks the bridge. If none answers, shows what waits in its data folder, and still fails.
pub(super) fn run(args: &StatusArgs) -> anyhow::Result<ExitCode> {
    if let Some(folder) = &args.source.data_dir {
        folder::print(&JournalSnapshot::of(folder)?, args.json)?;
        return Ok(ExitCode::SUCCESS);
    }
    ask(args).or_else(|error| {
        if error.downcast_ref().is_some_and(ClientError::is_unanswered)
            && let Some(file) = remote::config_file_in_use(&args.source.connection)
            && let Ok(folder) = remote::data_dir(&file)
            && let Ok(snapshot) = JournalSnapshot::of(&folder)
        {
            if !args.json {
                crate::output::eprint(format!(
                    "the bridge does not answer; this is what waits in the journal in {}\n",
                    folder.display()
                ))?;
            }
            folder::print(&snapshot, args.json)?;
        }
        Err(error)
    })
}

/// Shows the conditions, the sessions, the routes and the bindings.
fn ask(args: &StatusArgs) -> anyhow::Result<ExitCode> {
    remote::connect(&args.source.connection, async |client| {
        if !args.watch {
            return print_status(client, args.json, "").await;
        }
        let clear = if std::io::stdout().is_terminal() {
            "\x1b[H\x1b[2J"
        } else {
            "\n"
        };
        loop {
            if let Err(error) = print_status(client, args.json, clear).await {
                // Continue if the bridge did not answer, because it may start again.
                let failure = error.downcast_ref::<ClientError>();
                if failure.is_none_or(|failure| failure.status().is_some()) {
                    return Err(error);
                }
                output::write_stdout(format!(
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
    client.choose_replica_anew();
    // This answer chooses the replica for the other calls.
    let sessions = client.call(api::sessions()).await?.items;
    let bridge = client.call(api::bridge()).await?;
    let conditions = client.call(api::conditions()).await?.items;
    let routes = client.call(api::routes()).await?.items;
    let bindings = client.call(api::bindings()).await?.items;
    let replicas = client.call(api::replicas(!json)).await?.items;
    // The rest of the status is needed most when the store fails, so this does not wait for it.
    let groups = client.call(api::dead_letter_groups(&MessageQuery::default()));
    let groups = timeout(GROUPS_TIMEOUT, groups)
        .await
        .ok()
        .and_then(Result::ok);
    if json {
        return output::print_json(&json!({
            "dead_letters": groups.map(|groups| groups.items),
            "bridge": bridge,
            "conditions": conditions,
            "sessions": sessions,
            "routes": routes,
            "bindings": bindings,
            "replicas": replicas,
        }));
    }
    let mut text = Text::default();
    text.raw(clear);
    add_bridge(&mut text, &bridge, replicas.is_empty());
    text.conditions(&conditions);
    add_alarms(&mut text, &bridge);
    let mut all = Vec::new();
    for replica in &replicas {
        all.push((replica, client.decode(&replica.bindings)?));
    }
    add_replicas(&mut text, &all);
    if let Some(replica) = bridge.replica.as_ref().filter(|_| all.len() > 1) {
        text.sentence(format!("at replica {replica}:"));
    }
    add_sessions(&mut text, &sessions);
    text.line("");
    add_routes(&mut text, &routes);
    text.line("");
    if all.len() > 1 {
        text.line("at all replicas together:");
    }
    add_bindings(&mut text, &bindings);
    if let Some(groups) = groups.filter(|groups| !groups.items.is_empty()) {
        text.line("");
        add_groups(&mut text, &groups);
    }
    for (replica, bindings) in all.iter().filter(|_| all.len() > 1) {
        text.line("");
        text.sentence(format!(
            "replica {}, seen at {}",
            replica.name, replica.seen
        ));
        add_bindings(&mut text, bindings);
    }
    if bindings.len() > MAX_ROWS_ON_SCREEN && !conditions.is_empty() {
        text.line("");
        text.conditions(&conditions);
    }
    output::print(text)
}

/// `has_own_store` says that the bridge has no shared queue.
fn add_bridge(text: &mut Text, bridge: &BridgeView, has_own_store: bool) {
    let is_standby = bridge.role.as_deref() == Some("standby");
    let active = bridge.lease_holder.as_ref().filter(|_| is_standby);
    let mut facts = vec![format!("bridge {} {}", bridge.id, bridge.version)];
    facts.extend(bridge.replica.iter().map(|name| format!("replica {name}")));
    facts.extend(bridge.role.clone());
    facts.extend(active.map(|holder| format!("active is {holder}")));
    let configured = bridge.configured.as_ref();
    facts.extend(configured.map(|at| format!("configuration read at {at}")));
    text.sentence(facts.join(", "));
    if bridge.replica.is_some() && has_own_store {
        text.line("all of this concerns only this replica; each other one has its own messages");
    }
    if bridge.budgets.memory_bytes.is_some() {
        text.line(format::budgets(&bridge.budgets, "the present rate"));
    }
    if let Some(begins) = &bridge.archive_begins {
        text.sentence(format!("the archive goes back to {begins}"));
    }
    text.line("");
}

/// Adds the table of the alarms that are raised now, if there are any.
fn add_alarms(text: &mut Text, bridge: &BridgeView) {
    if bridge.alarms.is_empty() {
        return;
    }
    let rows = bridge.alarms.iter().take(MAX_ALARMS).map(|alarm| {
        [
            alarm.key.clone(),
            alarm.route.clone(),
            alarm.cause.clone(),
            output::local_times(&format::or_dash(alarm.since.as_ref())),
        ]
    });
    text.table(
        ["raised alarm", "route", "cause", "since"].map(Column::Left),
        rows,
    );
    if bridge.alarms_raised > MAX_ALARMS {
        let more = bridge.alarms_raised - MAX_ALARMS;
        text.line(format!(
            "and {more} older alarms; `--json` lists the newest 1,000"
        ));
    }
    text.line("");
}

/// Adds the table of the replicas that share their store, with the sums of their bindings.
fn add_replicas(text: &mut Text, replicas: &[(&ReplicaView, Vec<BindingView>)]) {
    if replicas.is_empty() {
        return;
    }
    let rows = replicas.iter().map(|(replica, bindings)| {
        let sum = |pick: fn(&BindingView) -> u64| bindings.iter().map(pick).sum::<u64>();
        let mark = if replica.is_self { " (this one)" } else { "" };
        [
            format!("{}{mark}", replica.name),
            replica.role.as_str().to_owned(),
            sum(|view| view.queue.entries).to_string(),
            sum(|view| view.deferred.entries).to_string(),
            sum(|view| view.dead_letters.entries).to_string(),
        ]
    });
    let columns = [
        Column::Left("replica"),
        Column::Left("role"),
        Column::Right("queued"),
        Column::Right("deferred"),
        Column::Right("dead letters"),
    ];
    text.table(columns, rows);
    text.line("");
}

/// Adds the table of the sessions.
fn add_sessions(text: &mut Text, sessions: &[SessionView]) {
    let state = |view: Option<&ConnectionView>| format::or_dash(view.map(|view| &view.state));
    let rows = sessions.iter().map(|session| {
        let mut writes = state(session.destination.as_ref());
        if let (Some(source), Some(destination)) = (&session.source, &session.destination)
            && !source.client_id.is_empty()
            && source.client_id == destination.client_id
        {
            writes.push_str(" (same connection)");
        }
        [
            session.name.clone(),
            state(session.source.as_ref()),
            writes,
            session.brokers.join(" "),
            session.sent_bytes.map_or_default(format::size),
            session.received_bytes.map_or_default(format::size),
        ]
    });
    let columns = ["session", "reads", "writes", "broker", "sent", "received"].map(Column::Left);
    text.table(columns, rows);
}

fn add_routes(text: &mut Text, routes: &[RouteView]) {
    let rows = routes.iter().map(|route| {
        let received = route
            .last_received
            .as_deref()
            .unwrap_or("nothing since the start");
        [
            route.name.clone(),
            route.session.clone(),
            output::local_times(received),
        ]
    });
    text.table(["route", "source", "last received"].map(Column::Left), rows);
}

/// Adds the table of the dead letters by binding and reason.
fn add_groups(text: &mut Text, groups: &DeadLetterGroupList) {
    let rows = groups.items.iter().take(MAX_GROUPS).map(|group| {
        let named = group.topics.iter().take(3);
        let mut topics: Vec<_> = named
            .clone()
            .map(|it| format!("{} ({})", it.topic, it.count))
            .collect();
        if named.map(|it| it.count).sum::<u64>() < group.read {
            topics.push("and others".to_owned());
        }
        if group.read < group.count {
            topics.push(format!("among the newest {}", group.read));
        }
        let binding = format!("{}/{}", group.route, group.binding);
        [
            group.count.to_string(),
            binding,
            group.reason.clone(),
            topics.join(", "),
        ]
    });
    let columns = [
        Column::Right("dead letters"),
        Column::Left("binding"),
        Column::Left("reason"),
        Column::Left("topics"),
    ];
    text.table(columns, rows);
    if groups.items.len() > MAX_GROUPS || !groups.is_complete {
        text.line("there are further dead letters: see `mqtt-bridge dead-letters list`");
    }
}

/// Adds the table of the bindings.
fn add_bindings(text: &mut Text, bindings: &[BindingView]) {
    let columns = [
        Column::Left("binding"),
        Column::Left("state"),
        Column::Right("queued"),
        Column::Right("oldest"),
        Column::Right("deferred"),
        Column::Right("dead letters"),
        Column::Right("delivered/s"),
    ];
    text.table(columns, bindings.iter().map(row));
}

fn row(view: &BindingView) -> [String; 7] {
    let oldest = Duration::from_secs(view.oldest_seconds);
    let rate = view.rates.as_ref().map(|rates| rates.delivered);
    [
        format!("{}/{}", view.route, view.binding),
        view.state.clone(),
        view.queue.entries.to_string(),
        format::or_dash((view.queue.entries > 0).then(|| format::age(oldest))),
        view.deferred.entries.to_string(),
        view.dead_letters.entries.to_string(),
        format::or_dash(rate.map(|rate| format!("{rate:.1}"))),
    ]
}
