//! Redrives dead letters, of a running bridge or in the data folder of a stopped one.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use bridge_dlq_admin::client::{self as api, RedriveOrJob};
use bridge_dlq_admin::types::{DeadLetterTotal, MessageQuery, RedriveRequest, RedriveResponse};
use clap::Args;

use super::originals;
use crate::args::selection::SelectionArgs;
use crate::args::{ConnectionArgs, HEADING, parse_wait, time};
use crate::client::{AdminClient, ClientError, local, remote};
use crate::commands::{confirm, jobs};
use crate::exit::UsageError;
use crate::output::{self, Column, Text, format};

/// For more dead letters, the command asks for a job at once, so that it can show the progress.
const MANY: u64 = 1_000;
/// Of dead letters that are named by their ids, so many are looked at for an advice.
const MAX_ADVISED: usize = 5;
/// Up to this many results, each one has a line. If there are more, only failures have a line.
const MAX_FULL_LISTING: usize = 100;

/// The arguments that choose the dead letters and the bridge.
#[derive(Debug, Args)]
struct ChangeArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// All dead letters
    #[arg(long, conflicts_with = "selection")]
    all: bool,
    /// At most this many of the matching dead letters, the oldest ones
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=10_000))]
    limit: Option<u64>,
    /// Do not ask for a confirmation
    #[arg(long, short)]
    yes: bool,
    /// Do not wait for the end: the redrive runs in the bridge as a job
    #[arg(long)]
    detach: bool,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
    /// Change the data folder of the configuration file while no bridge runs. The whole file is
    /// read. Redriven messages wait in their queues until the bridge starts
    #[arg(
        long,
        help_heading = HEADING,
        conflicts_with_all = ["url", "token_file", "ca_file", "crl_file", "detach"]
    )]
    offline: bool,
}

/// The arguments of `mqtt-bridge dead-letters redrive`.
#[derive(Debug, Args)]
pub(crate) struct RedriveArgs {
    #[command(flatten)]
    common: ChangeArgs,
    /// Only show what would happen
    #[arg(long)]
    dry_run: bool,
    /// Wait at most this long, such as 10s, for what becomes of each message. The limit is 60s
    #[arg(long, value_name = "DURATION", value_parser = parse_wait, conflicts_with_all = ["offline", "detach", "dry_run"])]
    wait: Option<Duration>,
}

/// Redrives the chosen dead letters. If the bridge continues that as a job, follows the job.
pub(super) fn redrive(args: &RedriveArgs) -> anyhow::Result<ExitCode> {
    let common = &args.common;
    let dry_run = args.dry_run;
    let mut request = RedriveRequest {
        dry_run,
        job: common.detach,
        ..common.request()?
    };
    common.connect(async |client| {
        if !common.json {
            output::eprint(common.advice(client, request.filter.as_ref()).await)?;
        }
        if let Some(filter) =
            (request.filter.as_mut()).filter(|_| !dry_run && !common.yes && !common.offline)
        {
            // What is given up while the operator reads the question is not counted, so it stays.
            time::end_at(&mut filter.until, client.call(api::bridge()).await?.now);
        }
        let total = common.count(client, request.filter.as_ref()).await?;
        let (letters, target) = (describe(total), client.target());
        if !dry_run && !common.yes && !confirm::ask(&format!("Redrive {letters} of {target}"))? {
            return confirm::nothing_done();
        }
        request.job |= args.wait.is_none() && (!total.total_is_exact || total.total > MANY);
        let response = client.response(api::redrive(&request, args.wait)).await?;
        if let RedriveOrJob::Job(job) = client.decode(&response.body)? {
            return jobs::follow_or_detach(client, *job, common.detach, common.json).await;
        }
        let verb = if dry_run { "would move" } else { "moved" };
        client.print_response(&response, common.json, |it| render_redrive(it, verb))
    })
}

impl ChangeArgs {
    /// The chosen dead letters.
    fn request(&self) -> anyhow::Result<RedriveRequest> {
        let (mut request, filter) = (RedriveRequest::default(), self.selection.query()?);
        let only_ids = MessageQuery {
            entry: filter.entry.clone(),
            ..MessageQuery::default()
        };
        // Then each id gets a result, also if there is no such dead letter.
        if filter.entry.is_some() && filter == only_ids && self.limit.is_none() {
            request.ids = Some(self.selection.entries().map(ToString::to_string).collect());
            return Ok(request);
        }
        if filter == MessageQuery::default() && !self.all {
            let wrong = "which dead letters? Use entry ids, a filter such as --binding, or --all";
            return Err(UsageError(wrong.to_owned()).into());
        }
        // `--state dead_letter` selects all of them too.
        (request.filter, request.limit, request.confirm) = (Some(filter), self.limit, true);
        Ok(request)
    }

    /// Calls `command` with a client for the running bridge, or for the data folder.
    fn connect(
        &self,
        command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<ExitCode>,
    ) -> anyhow::Result<ExitCode> {
        if self.offline {
            return local::write(&self.connection, command);
        }
        remote::connect(&self.connection, command)
    }

    /// How many dead letters are chosen: the ids, or those that match but at most `--limit`.
    async fn count(
        &self,
        client: &AdminClient,
        filter: Option<&MessageQuery>,
    ) -> Result<DeadLetterTotal, ClientError> {
        let exactly = |total| DeadLetterTotal {
            total,
            total_is_exact: true,
            expression_failures: None,
        };
        let Some(filter) = filter else {
            return Ok(exactly(self.selection.entries().count() as u64));
        };
        let matching = client.call(api::dead_letter_total(filter)).await?;
        let limit = self.limit.filter(|limit| matching.total >= *limit);
        Ok(limit.map_or(matching, exactly))
    }

    /// What to do instead if the dead letters are results of steps.
    async fn advice(&self, client: &AdminClient, filter: Option<&MessageQuery>) -> Text {
        if let Some(filter) = filter {
            return originals::advise_on_filter(client, filter).await;
        }
        let mut letters = Vec::new();
        for id in self.selection.entries().take(MAX_ADVISED) {
            let page = client.call(api::dead_letter_row(id)).await;
            letters.extend(page.into_iter().flat_map(|page| page.items));
        }
        letters.retain(|letter| {
            self.selection
                .entries()
                .any(|id| id.to_string() == letter.id)
        });
        originals::advise_on_letters(&letters)
    }
}

fn describe(total: DeadLetterTotal) -> String {
    let least = if total.total_is_exact {
        ""
    } else {
        "at least "
    };
    format!("{least}{}", format::count(total.total, "dead letter"))
}

fn render_redrive(response: RedriveResponse, verb: &str) -> Text {
    let shows_all = response.results.len() <= MAX_FULL_LISTING;
    let (mut rows, mut verdicts) = (Vec::new(), BTreeMap::new());
    for result in response.results {
        let verdict = result.verdict.unwrap_or_default();
        if !verdict.is_empty() {
            *verdicts.entry(verdict.clone()).or_default() += 1;
        }
        let has_moved = matches!(result.outcome.as_str(), "moved" | "would_move");
        let is_refused = matches!(verdict.as_str(), "refused" | "deferred" | "dropped");
        if shows_all || !has_moved || is_refused {
            let verdict = format::verdict(
                &result.whereabouts.unwrap_or(verdict),
                result.reason.as_ref(),
                result.reason_string.as_ref(),
            );
            let again = result.dead_letter.unwrap_or_default();
            rows.push([result.id, result.outcome, verdict, again]);
        }
    }
    let mut text = Text::default();
    let columns = ["id", "outcome", "verdict", "dead letter again"];
    text.table(columns.map(Column::Left), rows);
    let (moved, requested) = (response.moved as u64, response.requested as u64);
    text.line(format::tally(moved, requested, verb, &verdicts));
    if let Some(count) = response.expression_failures {
        text.line(super::list::expression_failures(count));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn if_there_are_many_results_only_failures_have_a_line() {
        let result = |id: u64, outcome: &str, verdict: Option<&str>| json!({ "id": format!("a~b~{id}"), "outcome": outcome, "verdict": verdict });
        let mut results: Vec<_> = (1..=150).map(|id| result(id, "moved", None)).collect();
        results.push(result(151, "queue_full", None));
        results.push(result(152, "moved", Some("refused")));
        let response = json!({ "requested": 152, "moved": 151, "results": results });
        assert_eq!(
            render_redrive(serde_json::from_value(response).unwrap(), "moved").as_str(),
            "  id       outcome     verdict\n  a~b~151  queue_full\n  a~b~152  moved       refused\n\
             151 of 152 moved: refused 1\n"
        );
    }
}
