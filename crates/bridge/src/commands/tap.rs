//! `mqtt-bridge tap`: shows messages as they pass through the bridge.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use bridge_core::{Name, TopicFilter};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{TapEvent, TapLine};
use clap::Args;

use crate::args::ConnectionArgs;
use crate::client::{AdminClient, remote};
use crate::output::{self, format};

/// The arguments of `mqtt-bridge tap`.
#[derive(Debug, Args)]
pub(crate) struct TapArgs {
    /// The name of a route, or a topic, which may have wildcards. The default is all messages
    #[arg(value_name = "ROUTE|TOPIC")]
    route_or_topic: Option<String>,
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
    connection: ConnectionArgs,
}

/// Shows messages until the bridge stops, the reader closes the pipe, or `--count` is reached.
pub(super) fn run(args: &TapArgs) -> anyhow::Result<ExitCode> {
    remote::connect(&args.connection, async |client| {
        let call = api::tap(&query(client, args).await?);
        let mut shown = 0;
        let mut print = |line: &[u8]| {
            // An empty line says that the tap is open.
            if line == b"\n" {
                return Ok(true);
            }
            let parsed: TapLine = client.decode(&serde_json::from_slice(line)?)?;
            shown += u64::from(matches!(parsed, TapLine::Event(_)));
            let text = match parsed {
                _ if args.json => output::escape_json(&String::from_utf8_lossy(line)),
                TapLine::Event(event) => render_skipped(event.left_out) + &render(&event),
                TapLine::LeftOut { left_out } => render_skipped(left_out),
            };
            let is_read = output::write_stdout(&text)?;
            Ok(is_read && args.count.is_none_or(|count| shown < count))
        };
        // The bridge ends each response after some minutes, so that it can check the token again.
        while client.for_each_line(&call, &mut print).await? {}
        Ok(ExitCode::SUCCESS)
    })
}

/// The query for the arguments. Asks the bridge whether the argument is the name of a route.
async fn query(client: &AdminClient, args: &TapArgs) -> anyhow::Result<api::TapQuery> {
    let mut query = api::TapQuery {
        payload: args.payload,
        rate: Some(args.rate),
        ..api::TapQuery::default()
    };
    let Some(text) = &args.route_or_topic else {
        return Ok(query);
    };
    if let Ok(name) = Name::parse(text) {
        let routes = client.call(api::routes()).await?.items;
        if routes.iter().any(|route| route.name == *text) {
            query.route = Some(name);
            return Ok(query);
        }
        output::eprint(format!("there is no route {text}, so this is a topic\n"))?;
    }
    let topic = TopicFilter::parse(text);
    query.topic = Some(
        topic.with_context(|| format!("`{text}` is neither a route of the bridge nor a topic"))?,
    );
    Ok(query)
}

fn render(event: &TapEvent) -> String {
    let TapEvent {
        at,
        route,
        binding,
        outcome,
        ..
    } = event;
    let topic = format::topics(&event.topic, Some(&event.destination_topic));
    let took = Duration::from_micros(event.took_microseconds).as_secs_f64() * 1_000.0;
    let payload = match (&event.payload_text, &event.payload) {
        (Some(text), _) => text.clone(),
        (None, Some(base64)) => format!("base64 {base64}"),
        (None, None) => format::size(event.payload_bytes),
    };
    let line = format!("{at}  {route}/{binding}  {topic}  {outcome} after {took:.1} ms  {payload}");
    output::escape(&line) + "\n"
}

fn render_skipped(count: u64) -> String {
    match count {
        0 => String::new(),
        count => format!("… {} left out\n", format::count(count, "message")),
    }
}
