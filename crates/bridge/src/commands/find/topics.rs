//! `mqtt-bridge find --by-topic`: shows which topics have been silent for the longest time.

use std::process::ExitCode;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{MessageQuery, TopicView};

use super::FindArgs;
use crate::client::AdminClient;
use crate::exit;
use crate::output::{self, Column, Text, format};

pub(super) async fn find(
    client: &AdminClient,
    args: &FindArgs,
    query: &MessageQuery,
) -> anyhow::Result<ExitCode> {
    let found = client.call(api::topics(query, args.limit)).await?;
    if args.json {
        output::write_json(&serde_json::to_value(&found)?)?;
        return Ok(exit::status(found.total > 0));
    }
    let mut text = Text::default();
    let row = |it: &TopicView| {
        let last = output::local_times(&it.last_received);
        [last, it.count.to_string(), it.topic.clone()]
    };
    let columns = [
        Column::Left("last received"),
        Column::Right("messages"),
        Column::Left("topic"),
    ];
    text.table(columns, found.items.iter().map(row));
    let topics = format::count(found.total, "topic");
    text.line(match found.items.len() {
        0 => "no such message was found".to_owned(),
        shown if (shown as u64) < found.total => {
            format!("{topics}; these {shown} have been silent for the longest time")
        }
        _ => topics,
    });
    for line in &found.gaps {
        text.sentence(line);
    }
    output::write_stdout(text)?;
    Ok(exit::status(found.total > 0))
}
