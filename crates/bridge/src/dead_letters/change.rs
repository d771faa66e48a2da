//! Redrives and deletes dead letters, of a running bridge or in the data folder of a stopped one.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use bridge_core::quantity::parse_duration;
use bridge_core::{Clock as _, SystemClock};
use bridge_runtime::{EntryId, MOST_AT_ONCE};
use clap::Args;
use serde::Deserialize;
use serde_json::{Value, json};

use super::filter::object;
use super::list::{DEAD_LETTERS, Total, total};
use super::{Filter, confirm};
use crate::cli;
use crate::jobs;
use crate::offline;
use crate::running::{self, Answer, Client, EXIT_SOME_NOT, Running, WrongUsage};
use crate::show::{self, Column};

/// The most dead letters that one call redrives or deletes. For more, the bridge makes a job that
/// works slowly enough not to delay live messages.
const IN_ONE_CALL: u64 = 1_000;
/// Up to this many results, each one has a line. If there are more, only failures have a line.
const EACH_SHOWN: usize = 100;
/// The greatest value of `--wait`.
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// The arguments that `redrive` and `delete` have in common.
#[derive(Debug, Args)]
struct Which {
    /// The ids of the dead letters, as `list` shows them, instead of a filter
    #[arg(value_name = "ID", value_parser = id, conflicts_with_all = ["filter", "all", "limit"])]
    ids: Vec<EntryId>,
    #[command(flatten)]
    filter: Filter,
    /// All dead letters
    #[arg(long, conflicts_with = "filter")]
    all: bool,
    /// At most this many of the matching dead letters, the oldest ones
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=10_000))]
    limit: Option<u64>,
    /// Do not ask for a confirmation
    #[arg(long, short)]
    yes: bool,
    /// Do not wait for the end if the bridge makes a job of it
    #[arg(long)]
    detach: bool,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// The arguments of `mqtt-bridge dead-letters redrive`.
#[derive(Debug, Args)]
pub(crate) struct RedriveArgs {
    #[command(flatten)]
    which: Which,
    /// Only show what would happen
    #[arg(long)]
    dry_run: bool,
    /// Wait at most this long, such as 10s, for what becomes of each message. The limits are 60s
    /// and 10,000 dead letters
    #[arg(long, value_name = "DURATION", value_parser = wait, conflicts_with = "offline")]
    wait: Option<Duration>,
    #[command(flatten)]
    running: Running,
    #[command(flatten)]
    offline: OfflineArg,
}

/// The arguments of `mqtt-bridge dead-letters delete`.
#[derive(Debug, Args)]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    which: Which,
    /// Only show how many dead letters would be deleted; `list` with the same filter shows them
    #[arg(long, conflicts_with = "ids")]
    dry_run: bool,
    #[command(flatten)]
    running: Running,
    #[command(flatten)]
    offline: OfflineArg,
}

/// The option to change a data folder while no bridge runs.
#[derive(Debug, Clone, Copy, Args)]
struct OfflineArg {
    /// Change the data folder of the configuration file while no bridge runs. The whole file is
    /// read. Redriven messages wait in their queues until the bridge starts
    #[arg(
        long,
        help_heading = running::HEADING,
        conflicts_with_all = ["url", "token_file", "ca_file", "detach"]
    )]
    offline: bool,
}

impl OfflineArg {
    /// Calls `ask` with a client for the running bridge, or for the data folder.
    fn asking(
        self,
        running: &Running,
        ask: impl AsyncFnOnce(Client) -> anyhow::Result<ExitCode>,
    ) -> anyhow::Result<ExitCode> {
        if self.offline {
            return offline::changing(running, ask);
        }
        running::asking(running, ask)
    }
}

/// The two changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Act {
    Redrive,
    Delete,
}

impl Act {
    fn path(self) -> String {
        let verb = match self {
            Self::Redrive => "redrive",
            Self::Delete => "delete",
        };
        format!("{DEAD_LETTERS}/{verb}")
    }

    /// The beginning and the end of the question to the operator.
    const fn question(self) -> (&'static str, &'static str) {
        match self {
            Self::Redrive => ("Redrive", ""),
            Self::Delete => ("Delete", " for good"),
        }
    }
}

/// The result for one dead letter.
#[derive(Debug, Deserialize)]
struct Outcome {
    id: String,
    #[serde(rename = "outcome")]
    word: String,
    verdict: Option<String>,
    reason: Option<String>,
    dead_letter: Option<String>,
    /// Where the redriven message is, in words.
    whereabouts: Option<String>,
}

impl Outcome {
    fn went_well(&self) -> bool {
        let done = matches!(self.word.as_str(), "moved" | "would_move" | "deleted");
        let is_bad = matches!(
            self.verdict.as_deref(),
            Some("refused" | "deferred" | "dropped")
        );
        done && !is_bad
    }

    fn row(&self) -> Vec<String> {
        let text = |part: &Option<String>| show::text(part.as_deref().unwrap_or_default());
        let mut became = match &self.whereabouts {
            Some(place) => show::text(place),
            None => text(&self.verdict),
        };
        if let Some(reason) = &self.reason {
            let _ = write!(became, ": {}", show::text(reason));
        }
        vec![
            show::text(&self.id),
            show::text(&self.word),
            became,
            text(&self.dead_letter),
        ]
    }
}

/// The result for all dead letters of the request.
#[derive(Debug, Deserialize)]
struct Done {
    requested: u64,
    /// How many were redriven or deleted.
    #[serde(alias = "moved", alias = "deleted")]
    successes: u64,
    results: Vec<Outcome>,
}

fn id(text: &str) -> Result<EntryId, String> {
    if Path::new(text).is_dir() {
        return Err(
            "this is a folder, not an id: choose a running bridge with --url or --config; if no \
             bridge runs, use --offline with --config"
                .to_owned(),
        );
    }
    text.parse::<EntryId>().map_err(|why| why.to_string())
}

/// Parses the value of `--wait`.
pub(crate) fn wait(text: &str) -> Result<Duration, String> {
    match parse_duration(text) {
        Ok(wait) if wait > Duration::ZERO && wait <= LONGEST_WAIT => Ok(wait),
        _ => Err("write it with a unit, such as 10s; the limit is 60s".to_owned()),
    }
}

pub(super) fn redrive(args: &RedriveArgs) -> anyhow::Result<ExitCode> {
    let chosen = match args.which.chosen() {
        Ok(chosen) => chosen,
        Err(wrong) => return running::not_asked(&wrong),
    };
    args.offline.asking(&args.running, async |client| {
        if args.dry_run {
            let mut body = chosen.in_one_call();
            set(&mut body, "dry_run", true);
            let answer = client
                .post(&Act::Redrive.path(), &body, LONGEST_WAIT)
                .await?;
            return print_results(&client, &answer, args.which.json, "would move");
        }
        let total = args.which.confirmed(&client, Act::Redrive).await?;
        let Some(total) = total else {
            return nothing_done();
        };
        if let Some(wait) = args.wait {
            if args.which.limit.is_none() && total.may_exceed(MOST_AT_ONCE as u64) {
                bail!(
                    "--wait works for at most {MOST_AT_ONCE} dead letters, and {total} match: use \
                     --limit, or leave out --wait"
                );
            }
            let seconds = running::whole_seconds(wait);
            let path = format!("{}?wait={seconds}", Act::Redrive.path());
            let body = chosen.in_one_call();
            let answer = client.post(&path, &body, LONGEST_WAIT + wait).await?;
            return print_results(&client, &answer, args.which.json, "moved");
        }
        args.which
            .change(&client, Act::Redrive, &chosen, total, "moved")
            .await
    })
}

pub(super) fn delete(args: &DeleteArgs) -> anyhow::Result<ExitCode> {
    let chosen = match args.which.chosen() {
        Ok(chosen) => chosen,
        Err(wrong) => return running::not_asked(&wrong),
    };
    args.offline.asking(&args.running, async |client| {
        if args.dry_run {
            let about = args.which.count(&client).await?;
            if args.which.json {
                let Total { count, is_exact } = about;
                let answer = json!({ "would_delete": count, "is_exact": is_exact });
                return cli::print(&show::json(&answer));
            }
            return cli::print(&format!("{about} would be deleted\n"));
        }
        let total = args.which.confirmed(&client, Act::Delete).await?;
        let Some(total) = total else {
            return nothing_done();
        };
        args.which
            .change(&client, Act::Delete, &chosen, total, "deleted")
            .await
    })
}

fn nothing_done() -> anyhow::Result<ExitCode> {
    cli::eprint("nothing was done\n")?;
    Ok(ExitCode::from(EXIT_SOME_NOT))
}

/// The chosen dead letters, as the body of a request.
struct Chosen(Value);

impl Chosen {
    fn in_one_call(&self) -> Value {
        self.0.clone()
    }

    fn as_job(&self) -> Value {
        let mut body = self.0.clone();
        set(&mut body, "job", true);
        body
    }
}

fn set(body: &mut Value, field: &str, value: impl Into<Value>) {
    if let Value::Object(fields) = body {
        fields.insert(field.to_owned(), value.into());
    }
}

impl Which {
    fn chosen(&self) -> anyhow::Result<Chosen> {
        if !self.ids.is_empty() {
            let ids: Vec<_> = self.ids.iter().map(ToString::to_string).collect();
            return Ok(Chosen(json!({ "ids": ids })));
        }
        let fields = self.filter.fields(SystemClock::new().wall())?;
        if fields.is_empty() && !self.all {
            let wrong = "which dead letters? Use ids, a filter such as --binding, or --all";
            return Err(WrongUsage(wrong.to_owned()).into());
        }
        let mut body = json!({ "filter": object(&fields), "confirm": self.all });
        if let Some(limit) = self.limit {
            set(&mut body, "limit", limit);
        }
        Ok(Chosen(body))
    }

    /// Asks the operator to confirm. Returns how many dead letters are chosen, or `None` if the
    /// operator says no.
    async fn confirmed(&self, client: &Client, act: Act) -> anyhow::Result<Option<Total>> {
        let about = if self.ids.is_empty() {
            self.count(client).await?
        } else {
            Total {
                count: self.ids.len() as u64,
                is_exact: true,
            }
        };
        if self.yes {
            return Ok(Some(about));
        }
        let (verb, how) = act.question();
        let target = client.target();
        let meant = confirm::ask(&format!("{verb} {about} of {target}{how}"))?;
        Ok(meant.then_some(about))
    }

    /// How many dead letters match the filter, but at most `--limit`.
    async fn count(&self, client: &Client) -> anyhow::Result<Total> {
        let total = total(client, &self.filter).await?;
        Ok(match self.limit {
            Some(limit) if total.count >= limit => Total {
                count: limit,
                is_exact: true,
            },
            _ => total,
        })
    }

    /// Redrives or deletes the chosen dead letters, in one call or as a job.
    async fn change(
        &self,
        client: &Client,
        act: Act,
        chosen: &Chosen,
        total: Total,
        done: &str,
    ) -> anyhow::Result<ExitCode> {
        let few = !total.may_exceed(IN_ONE_CALL);
        if !self.ids.is_empty() || self.limit.is_some() || few {
            let body = chosen.in_one_call();
            let answer = client.post(&act.path(), &body, LONGEST_WAIT).await?;
            return print_results(client, &answer, self.json, done);
        }
        let answer = client
            .post(&act.path(), &chosen.as_job(), Duration::ZERO)
            .await?;
        jobs::after_begin(client, answer.body, self.detach, self.json).await
    }
}

/// Prints the result for each dead letter.
fn print_results(
    client: &Client,
    answer: &Answer,
    json: bool,
    verb: &str,
) -> anyhow::Result<ExitCode> {
    if json {
        cli::print(&show::json(&answer.body))?;
        return Ok(answer.exit_code());
    }
    let done: Done = client.understood(&answer.body)?;
    cli::print(&rendered(&done, verb))?;
    Ok(answer.exit_code())
}

fn rendered(done: &Done, verb: &str) -> String {
    let all = done.results.len() <= EACH_SHOWN;
    let shown = done
        .results
        .iter()
        .filter(|result| all || !result.went_well());
    let rows: Vec<_> = shown.map(Outcome::row).collect();
    let mut text = String::new();
    if !rows.is_empty() {
        let columns = [
            Column::Left("id"),
            Column::Left("outcome"),
            Column::Left("verdict"),
            Column::Left("dead letter again"),
        ];
        // Leave out columns that are empty in every row.
        let used = |place: usize| {
            rows.iter()
                .any(|row| row.get(place).is_some_and(|c| !c.is_empty()))
        };
        let columns: Vec<_> = (0..)
            .zip(columns)
            .filter(|(place, _)| used(*place))
            .collect();
        let (places, columns): (Vec<usize>, Vec<Column>) = columns.into_iter().unzip();
        let rows: Vec<Vec<String>> = rows
            .iter()
            .map(|row| {
                places
                    .iter()
                    .filter_map(|place| row.get(*place).cloned())
                    .collect()
            })
            .collect();
        text.push_str(&show::table(&columns, &rows));
    }
    let mut verdicts: BTreeMap<&str, u64> = BTreeMap::new();
    for verdict in done
        .results
        .iter()
        .filter_map(|result| result.verdict.as_deref())
    {
        *verdicts.entry(verdict).or_default() += 1;
    }
    let _ = write!(text, "{} of {} {verb}", done.successes, done.requested);
    if !verdicts.is_empty() {
        let _ = write!(text, ": {}", show::counts(verdicts));
    }
    text.push('\n');
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(id: u64, word: &str, verdict: Option<&str>) -> Outcome {
        Outcome {
            id: format!("a~b~{id}"),
            word: word.to_owned(),
            verdict: verdict.map(str::to_owned),
            reason: None,
            dead_letter: None,
            whereabouts: None,
        }
    }

    #[test]
    fn if_there_are_many_results_only_failures_have_a_line() {
        let mut results: Vec<_> = (1..=150).map(|id| outcome(id, "moved", None)).collect();
        results.push(outcome(151, "queue_full", None));
        results.push(outcome(152, "moved", Some("refused")));
        let done = Done {
            requested: 152,
            successes: 151,
            results,
        };
        assert_eq!(
            rendered(&done, "moved"),
            "  id       outcome     verdict\n  a~b~151  queue_full\n  a~b~152  moved       refused\n\
             151 of 152 moved: refused 1\n"
        );
    }

    #[test]
    fn empty_columns_are_left_out() {
        let done = Done {
            requested: 1,
            successes: 1,
            results: vec![outcome(1, "deleted", None)],
        };
        assert_eq!(
            rendered(&done, "deleted"),
            "  id     outcome\n  a~b~1  deleted\n1 of 1 deleted\n"
        );
    }
}
