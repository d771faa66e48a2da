//! `mqtt-bridge inject`: sends a test message to a route of a running bridge, and shows what became of
//! it.

use std::io::Read as _;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use bridge_core::{Name, Topic};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{InjectRequest, InjectResponse};
use clap::Args;
use data_encoding::BASE64;

use crate::args::{RemoteArgs, parse_wait};
use crate::client::remote;
use crate::output::{Column, Text, format};

/// The largest payload, in bytes. In base64 it still fits into a request of the API.
const MAX_PAYLOAD_BYTES: u64 = 700 << 10;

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
    binding: Option<String>,
    /// The QoS of the message
    #[arg(long, value_name = "0-2", default_value_t = 1, value_parser = clap::value_parser!(u8).range(0..=2))]
    qos: u8,
    /// Set the retain flag
    #[arg(long)]
    retain: bool,
    /// Wait at most this long, such as 10s, for what becomes of the message. The limit is 60s
    #[arg(long, value_name = "DURATION", value_parser = parse_wait)]
    wait: Option<Duration>,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// Runs the command.
pub(super) fn run(args: &InjectArgs) -> anyhow::Result<ExitCode> {
    remote::connect(&args.remote.connection, async |client| {
        let message = InjectRequest {
            topic: args.topic.to_string(),
            payload_base64: Some(BASE64.encode(&payload(&args.payload)?)),
            qos: Some(args.qos),
            retain: args.retain,
            binding: args.binding.clone(),
            ..InjectRequest::default()
        };
        let call = api::inject(&args.route, &message, args.wait);
        client.print(call, args.remote.json, render).await
    })
}

/// The payload from the argument, or from standard input if `text` is `-`.
fn payload(text: &str) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if text == "-" {
        let mut input = std::io::stdin().lock().take(MAX_PAYLOAD_BYTES + 1);
        let read = input.read_to_end(&mut bytes);
        read.context("cannot read the payload from standard input")?;
    } else {
        bytes.extend_from_slice(text.as_bytes());
    }
    let most = format::size(MAX_PAYLOAD_BYTES);
    anyhow::ensure!(
        bytes.len() as u64 <= MAX_PAYLOAD_BYTES,
        "a test message can have at most {most}"
    );
    Ok(bytes)
}

fn render(response: InjectResponse) -> Text {
    let rows = response.bindings.into_iter().map(|result| {
        let mut verdict = format::verdict(
            &format::or_dash(result.verdict),
            result.reason.as_ref(),
            result.reason_string.as_ref(),
        );
        verdict.extend(result.dead_letter.map(|id| format!(", dead letter {id}")));
        [format!("{}/{}", result.route, result.binding), verdict]
    });
    let mut text = Text::default();
    text.table(["binding", "verdict"].map(Column::Left), rows);
    let state = if response.stored {
        "stored"
    } else {
        "not stored yet: the disk is slow or fails, see the log of the bridge"
    };
    text.line(format!("message {} is {state}", response.message_id));
    text
}
