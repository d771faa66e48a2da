//! `mqtt-bridge tap`: shows messages as they pass through the bridge.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use bridge_core::{Name, TopicFilter};
use clap::Args;
use serde::Deserialize;
use serde_json::Value;

use crate::cli;
use crate::dead_letters::{Lines, path_with};
use crate::running::{self, Client, Running};
use crate::show;

/// The arguments of `mqtt-bridge tap`.
#[derive(Debug, Args)]
pub(crate) struct TapArgs {
    /// The name of a route, or a topic, which may have wildcards. The default is all messages
    #[arg(value_name = "ROUTE|TOPIC")]
    what: Option<String>,
    /// Also show the payloads. The audit log records this
    #[arg(long)]
    payload: bool,
    /// Show at most this many messages a second. The others are only counted
    #[arg(long, value_name = "COUNT", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rate: u32,
    /// Stop after this many messages
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    /// Print one JSON object on each line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    running: Running,
}

/// A message, with the fields that are used here.
#[derive(Debug, Deserialize)]
struct Passed {
    at: String,
    route: String,
    binding: String,
    topic: String,
    destination_topic: String,
    payload_bytes: u64,
    outcome: String,
    took_microseconds: u64,
    left_out: u64,
    payload: Option<String>,
    payload_text: Option<String>,
}

impl Passed {
    fn render(&self) -> String {
        let left_out = left_out(self.left_out);
        let took = Duration::from_micros(self.took_microseconds).as_secs_f64() * 1_000.0;
        let topic = if self.topic == self.destination_topic {
            self.topic.clone()
        } else {
            format!("{} → {}", self.topic, self.destination_topic)
        };
        let words = format!(
            "{}  {}/{}  {}  {} after {took:.1} ms",
            self.at, self.route, self.binding, topic, self.outcome
        );
        let payload = match (&self.payload_text, &self.payload) {
            (Some(payload), _) => format!("  {}", show::text(payload)),
            (None, Some(payload)) => format!("  base64 {}", show::text(payload)),
            (None, None) => format!("  {}", show::size(self.payload_bytes)),
        };
        format!("{left_out}{}{payload}\n", show::text(&words))
    }
}

fn left_out(count: u64) -> String {
    match count {
        0 => String::new(),
        count => format!("… {} left out\n", show::count(count, "message")),
    }
}

/// Shows messages until the bridge stops, the reader closes the pipe, or `--count` is reached.
pub(crate) fn run(args: &TapArgs) -> anyhow::Result<ExitCode> {
    running::asking(&args.running, async |client| tap(&client, args).await)
}

async fn tap(client: &Client, args: &TapArgs) -> anyhow::Result<ExitCode> {
    let mut fields = vec![("rate", args.rate.to_string())];
    if args.payload {
        fields.push(("payload", "true".to_owned()));
    }
    if let Some(what) = &args.what {
        fields.push(route_or_topic(client, what).await?);
    }
    let path = path_with("/api/v1/tap", &fields);
    let mut shown = 0;
    // The bridge ends each answer after some minutes, so that it can check the token again.
    loop {
        let mut stream = client.stream(&path).await?;
        let mut lines = Lines::default();
        while let Some(piece) = stream.next().await? {
            let go_on = lines.take(&piece, |line| {
                // An empty line says that the tap is open.
                if line == b"\n" {
                    return Ok(true);
                }
                let text = if args.json {
                    show::harmless(&String::from_utf8_lossy(line))
                } else {
                    let line: Value = serde_json::from_slice(line)?;
                    if line.get("at").is_some() {
                        client.understood::<Passed, _>(&line)?.render()
                    } else {
                        left_out(line.get("left_out").and_then(Value::as_u64).unwrap_or(0))
                    }
                };
                shown += u64::from(!line.starts_with(b"{\"left_out\""));
                let is_read = cli::print(&text).is_ok();
                Ok(is_read && args.count.is_none_or(|count| shown < count))
            })?;
            if !go_on {
                return Ok(ExitCode::SUCCESS);
            }
        }
    }
}

/// Finds out whether `what` is the name of a route or a topic, and returns it as a query field.
async fn route_or_topic(client: &Client, what: &str) -> anyhow::Result<(&'static str, String)> {
    let may_be_route = Name::parse(what).is_ok();
    if may_be_route {
        let routes = client.get("/api/v1/routes").await?.body;
        let items = routes.get("items").and_then(Value::as_array);
        let mut names = items
            .into_iter()
            .flatten()
            .filter_map(|route| route.get("name"));
        if names.any(|name| name == what) {
            return Ok(("route", what.to_owned()));
        }
    }
    match TopicFilter::parse(what) {
        Ok(filter) => {
            if may_be_route {
                cli::eprint(&format!("there is no route {what}, so this is a topic\n"))?;
            }
            Ok(("topic", filter.to_string()))
        }
        Err(error) => bail!("`{what}` is neither a route of the bridge nor a topic: {error}"),
    }
}
