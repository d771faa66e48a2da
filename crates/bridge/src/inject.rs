//! `mqtt-bridge inject`: sends a test message to a route of a running bridge, and shows what became of
//! it.

use std::fmt::Write as _;
use std::io::Read as _;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bridge_core::{Name, Topic};
use clap::Args;
use serde::Deserialize;
use serde_json::json;

use crate::cli;
use crate::dead_letters::wait;
use crate::running::{self, Answer, Client, Running};
use crate::show::{self, Column};

/// The largest payload, in bytes. In base64 it still fits into a request of the API.
const LARGEST: u64 = 700 << 10;
/// How much longer than usual an answer may take, because the store has to write the message.
const LONGER: Duration = Duration::from_secs(15);

/// The arguments of `mqtt-bridge inject`.
#[derive(Debug, Args)]
pub(crate) struct InjectArgs {
    /// The route that gets the message
    route: Name,
    /// The topic of the message, as at the source
    topic: Topic,
    /// The payload; `-` reads it from standard input
    #[arg(default_value = "", hide_default_value = true)]
    payload: String,
    /// Send the message only to this binding, with any topic. By default, all bindings of the route
    /// get it, and its topic must match the route
    #[arg(long, value_name = "NAME")]
    binding: Option<Name>,
    /// The QoS of the message
    #[arg(long, value_name = "0-2", default_value_t = 1, value_parser = clap::value_parser!(u8).range(0..=2))]
    qos: u8,
    /// Set the retain flag
    #[arg(long)]
    retain: bool,
    /// Wait at most this long, such as 10s, for what becomes of the message. The limit is 60s
    #[arg(long, value_name = "DURATION", value_parser = wait)]
    wait: Option<Duration>,
    #[command(flatten)]
    running: Running,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// The answer of the bridge.
#[derive(Debug, Deserialize)]
struct Injected {
    message_id: String,
    stored: bool,
    bindings: Vec<BindingResult>,
}

/// What became of the message at one binding.
#[derive(Debug, Deserialize)]
struct BindingResult {
    route: String,
    binding: String,
    verdict: Option<String>,
    reason: Option<String>,
    dead_letter: Option<String>,
}

/// Runs the command.
pub(crate) fn run(args: &InjectArgs) -> anyhow::Result<ExitCode> {
    running::asking(&args.running, async |client| {
        let mut body = json!({
            "topic": args.topic.as_str(),
            "payload_base64": STANDARD.encode(payload(&args.payload)?),
            "qos": args.qos,
            "retain": args.retain,
        });
        if let (Some(binding), Some(fields)) = (&args.binding, body.as_object_mut()) {
            fields.insert("binding".to_owned(), binding.as_str().into());
        }
        let mut path = format!("/api/v1/routes/{}/inject", args.route);
        if let Some(wait) = args.wait {
            let _ = write!(path, "?wait={}", running::whole_seconds(wait));
        }
        let longer = LONGER + args.wait.unwrap_or_default();
        let answer = match client.post(&path, &body, longer).await {
            Err(failure) if failure.status() == Some(404) => {
                return running::not_done(&show::text(&failure.to_string()));
            }
            answer => answer?,
        };
        print_result(&client, &answer, args.json)
    })
}

/// The payload from the argument, or from standard input if `text` is `-`.
fn payload(text: &str) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if text == "-" {
        let mut input = std::io::stdin().lock().take(LARGEST + 1);
        let read = input.read_to_end(&mut bytes);
        read.context("cannot read the payload from standard input")?;
    } else {
        bytes.extend_from_slice(text.as_bytes());
    }
    let most = show::size(LARGEST);
    anyhow::ensure!(
        bytes.len() as u64 <= LARGEST,
        "a test message can have at most {most}"
    );
    Ok(bytes)
}

fn print_result(client: &Client, answer: &Answer, json: bool) -> anyhow::Result<ExitCode> {
    if json {
        cli::print(&show::json(&answer.body))?;
        return Ok(answer.exit_code());
    }
    let injected: Injected = client.understood(&answer.body)?;
    let rows: Vec<_> = injected.bindings.iter().map(BindingResult::row).collect();
    let columns = [Column::Left("binding"), Column::Left("verdict")];
    let mut text = show::table(&columns, &rows);
    let id = show::text(&injected.message_id);
    let state = if injected.stored {
        "stored"
    } else {
        "not stored yet: the disk is slow or fails, see the log of the bridge"
    };
    let _ = writeln!(text, "message {id} is {state}");
    cli::print(&text)?;
    Ok(answer.exit_code())
}

impl BindingResult {
    fn row(&self) -> Vec<String> {
        let mut became = show::text(self.verdict.as_deref().unwrap_or("-"));
        if let Some(reason) = &self.reason {
            let _ = write!(became, ": {}", show::text(reason));
        }
        if let Some(id) = &self.dead_letter {
            let _ = write!(became, ", dead letter {}", show::text(id));
        }
        vec![
            show::text(&format!("{}/{}", self.route, self.binding)),
            became,
        ]
    }
}
