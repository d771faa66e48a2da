//! A plain client for `cargo xtask transports`: `plain_nats URL write|read COUNT` prints its seconds.
//! Like the bridge, it has 1,000 messages of 256 bytes in flight, each with an id, in the stream `plain`.

use std::time::Instant;

use async_nats::jetstream::consumer::pull::Config;
use async_nats::jetstream::message::PublishMessage;
use futures_util::StreamExt as _;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), async_nats::Error> {
    let arguments: Vec<_> = std::env::args().collect();
    let [_, url, action, count] = &arguments[..] else {
        return Err("usage: URL write|read COUNT".into());
    };
    let streams = async_nats::jetstream::new(async_nats::connect(url).await?);
    let (count, began) = (count.parse::<usize>()?, Instant::now());
    if action == "write" {
        for first in (0..count).step_by(1_000) {
            let mut acks = Vec::new();
            for id in first..first + 1_000 {
                let message = PublishMessage::build().payload(vec![b'1'; 256].into());
                acks.push(
                    streams
                        .send_publish("plain", message.message_id(format!("{id:036}")))
                        .await?,
                );
            }
            for ack in acks {
                ack.await?;
            }
        }
    } else {
        let config = Config {
            durable_name: Some("plain".to_owned()),
            ..Config::default()
        };
        let consumer = streams.create_consumer_on_stream(config, "plain").await?;
        let messages = consumer
            .stream()
            .max_messages_per_batch(1_000)
            .messages()
            .await?;
        let mut messages = messages.take(count);
        while let Some(message) = messages.next().await {
            message?.ack().await?;
        }
    }
    println!("{}", began.elapsed().as_secs_f64());
    Ok(())
}
