//! `mqtt-bridge leave`: lets a replica leave its `$share` group, and waits until it has left.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{ConditionView, LeaveView};
use clap::Args;
use tokio::time::sleep;

use crate::args::RemoteArgs;
use crate::client::{AdminClient, remote};
use crate::output::{self, escape};

/// How often the command asks for the progress.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) const HELP: &str = "The replica unsubscribes, takes the messages that the broker still \
has for it, delivers its queues, and deletes its session. It goes on if you end this command. A restart \
lets it join the group again.

When the last member has left, the broker keeps no new messages. Only a replica with a shared queue \
knows that it is the last one, and refuses.

Examples:
  mqtt-bridge leave";

/// The arguments of `mqtt-bridge leave`.
#[derive(Debug, Args)]
pub(crate) struct LeaveArgs {
    /// Leave even if no other replica stays in the group
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Runs the command.
pub(super) fn run(args: &LeaveArgs) -> anyhow::Result<ExitCode> {
    remote::connect(&args.remote.connection, async |client| {
        let begun = client.call(api::leave(args.force)).await?;
        let Some(left) = follow(client, begun).await? else {
            return output::fail(
                "the replica is not leaving any more, because it has restarted; run the command again at that replica",
            );
        };
        for warning in &left.warnings {
            output::eprint(format!("warning: {}\n", escape(warning)))?;
        }
        if args.remote.json {
            return output::print_json(&serde_json::json!(left));
        }
        output::print(format!(
            "{} has left the group; remove this replica now, because a restart lets it join again\n",
            escape(&left.client_ids.join(", "))
        ))
    })
}

/// Shows each new line of the progress, and each new condition. `None` if the replica that answers is
/// not leaving.
async fn follow(client: &AdminClient, mut view: LeaveView) -> anyhow::Result<Option<LeaveView>> {
    let (client_ids, mut shown) = (view.client_ids.clone(), BTreeSet::new());
    while !view.done {
        sleep(POLL_INTERVAL).await;
        match client.call(api::bridge()).await?.leave {
            Some(now) if now.client_ids == client_ids => view = now,
            _ => return Ok(None),
        }
        let conditions = client.call(api::conditions()).await?.items;
        for line in new_lines(&view.remaining, &conditions, &mut shown) {
            // A closed stderr must not end the command.
            let _ = output::eprint(escape(&line) + "\n");
        }
    }
    Ok(Some(view))
}

/// The lines for the work and the conditions that are not `shown` yet. A condition is shown once
/// for each severity, although its text has a forecast that changes each second.
fn new_lines(
    remaining: &[String],
    conditions: &[ConditionView],
    shown: &mut BTreeSet<String>,
) -> Vec<String> {
    let work = remaining.iter().map(|line| (line.clone(), line.clone()));
    let problems = conditions
        .iter()
        .filter(|it| it.severity != "info" && it.replica.is_none())
        .map(|it| {
            let key = format!(
                "{} {} {:?} {:?}",
                it.kind, it.severity, it.sessions, it.bindings
            );
            (key, format!("{}: {}", it.severity, it.text))
        });
    let before = std::mem::take(shown);
    let mut lines = Vec::new();
    for (key, line) in work.chain(problems) {
        if !before.contains(&key) {
            lines.push(line);
        }
        shown.insert(key);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_is_shown_once_for_each_severity_while_its_forecast_changes() {
        let mut shown = BTreeSet::new();
        let mut show = |session: &str, severity: &str, text: &str| {
            let condition = serde_json::json!({
                "type": "destination_down", "severity": severity, "since": "", "summary": text, "text": text,
                "remedy": "", "runbook": "", "sessions": [session], "routes": [], "bindings": [],
            });
            new_lines(
                &[],
                &[serde_json::from_value(condition).unwrap()],
                &mut shown,
            )
        };
        assert_eq!(show("cloud", "warning", "slow"), ["warning: slow"]);
        assert_eq!(
            show("cloud", "critical", "full in 3 days"),
            ["critical: full in 3 days"]
        );
        assert!(show("cloud", "critical", "full in 4 days").is_empty());
        assert_eq!(show("other", "critical", "full in 4 days").len(), 1);
    }
}
