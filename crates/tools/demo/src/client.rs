//! An ordinary MQTT client for the sensors and the observer. It uses another MQTT library than the
//! bridge.

use anyhow::Context as _;
use bytes::Bytes;
use rumqttc::{AsyncClient, Event, MqttOptions, Packet, Publish, PublishOptions, QoS};
use tokio::task::JoinHandle;

/// How many requests may wait for the connection.
const REQUESTS: usize = 16;

/// A connection to a broker on this machine. It ends at the first error, because no error is
/// expected here.
pub(crate) struct DemoClient {
    requests: AsyncClient,
    connection: JoinHandle<()>,
}

impl DemoClient {
    /// Connects in the background. Calls `arrived` with every message that arrives.
    pub(crate) fn start(
        client_id: &str,
        port: u16,
        mut arrived: impl FnMut(Publish) + Send + 'static,
    ) -> Self {
        let mut options = MqttOptions::new(client_id, ("127.0.0.1", port));
        // The cost of an acknowledgement grows with the window, which is 65,535 by default.
        options.set_outgoing_inflight_upper_limit(16);
        let (requests, mut events) = AsyncClient::builder(options).capacity(REQUESTS).build();
        // After an error this loop ends, and then calls that wait for an answer fail.
        let connection = tokio::spawn(async move {
            while let Ok(event) = events.poll().await {
                if let Event::Incoming(Packet::Publish(publish)) = event {
                    arrived(publish);
                }
            }
        });
        Self {
            requests,
            connection,
        }
    }

    /// Publishes with QoS 1, and waits until the broker has accepted the message.
    pub(crate) async fn publish(
        &self,
        topic: &str,
        payload: impl Into<Bytes>,
    ) -> anyhow::Result<()> {
        let options = PublishOptions::new(QoS::AtLeastOnce);
        let notice = self
            .requests
            .publish_tracked(topic, payload.into(), options)
            .await?;
        notice
            .wait_completion_async()
            .await
            .with_context(|| format!("cannot publish to {topic:?}"))
    }

    /// Subscribes with QoS 1, and waits until the broker has granted it.
    pub(crate) async fn subscribe(&self, filter: &str) -> anyhow::Result<()> {
        let notice = self
            .requests
            .subscribe_tracked(filter, QoS::AtLeastOnce)
            .await?;
        notice
            .wait_completion_async()
            .await
            .with_context(|| format!("cannot subscribe to {filter:?}"))
    }

    /// Disconnects.
    pub(crate) async fn stop(self) -> anyhow::Result<()> {
        self.requests.disconnect().await?;
        Ok(self.connection.await?)
    }
}
