//! A plain client for `cargo xtask transports`: `plain_amqp URL write|read COUNT` prints its seconds.
//! Like the bridge, it has 1,000 persistent messages of 256 bytes in flight, with the queue `plain`.

use std::error::Error;
use std::time::Instant;

use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, TryFutureExt as _};
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions,
    ConfirmSelectOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection, ConnectionProperties};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().collect();
    let [_, url, action, count] = &arguments[..] else {
        return Err("usage: URL write|read COUNT".into());
    };
    let connection = Connection::connect(url, ConnectionProperties::default()).await?;
    let (channel, count) = (connection.create_channel().await?, count.parse::<usize>()?);
    let began = Instant::now();
    if action == "write" {
        channel
            .confirm_select(ConfirmSelectOptions::default())
            .await?;
        let options = BasicPublishOptions {
            mandatory: true,
            immediate: false,
        };
        for _ in 0..count / 1_000 {
            let publish = |_| {
                let properties = BasicProperties::default().with_delivery_mode(2);
                (channel.basic_publish(
                    "".into(),
                    "plain".into(),
                    options,
                    &[b'1'; 256],
                    properties,
                ))
                .try_flatten()
            };
            try_join_all((0..1_000).map(publish)).await?;
        }
    } else {
        channel.basic_qos(1_000, BasicQosOptions::default()).await?;
        let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
        let consumer = channel
            .basic_consume("plain".into(), "".into(), options, arguments)
            .await?;
        let mut chunks = consumer.take(count).ready_chunks(1_000);
        while let Some(last) = chunks.next().await.and_then(|mut chunk| chunk.pop()) {
            last?.ack(BasicAckOptions { multiple: true }).await?;
        }
    }
    println!("{}", began.elapsed().as_secs_f64());
    Ok(())
}
