//! Ends a connection in an orderly way.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, ReasonCode};
use tokio::time::timeout;

use super::{DISCONNECT_TIMEOUT, DisconnectReason, MessageHandler, MqttConnection, WITH_WILL};

impl<R: MessageHandler> MqttConnection<R> {
    /// Publishes `offline_status`, sends a DISCONNECT, and waits until the broker has read
    /// everything.
    pub(crate) async fn disconnect(mut self, offline_status: Option<Message>, code: ReasonCode) {
        self.send_disconnect(offline_status, code, DISCONNECT_TIMEOUT)
            .await;
        let (held, pass) = (self.socket.take(), self.pass.clone());
        drop(self);
        if let Some(held) = held {
            held.close_when_read(DISCONNECT_TIMEOUT, &pass).await;
        }
    }

    /// Like [`MqttConnection::disconnect`], but within the time that the pass allows. If there is
    /// no time left, the connection is cut.
    pub(crate) async fn step_down(mut self, offline_status: Option<Message>) {
        // There are three steps, and closing takes some time as well. A wait for the rate is a
        // fourth one.
        let each = (self.pass.time_left() / 5).min(DISCONNECT_TIMEOUT);
        let is_sent = !each.is_zero()
            && self
                .send_disconnect(offline_status, ReasonCode::SUCCESS, each)
                .await;
        let (held, pass) = (self.socket.take(), self.pass.clone());
        drop(self);
        match held {
            Some(held) if is_sent => held.close_when_read(each, &pass).await,
            Some(held) => held.cut(),
            None => {}
        }
    }

    /// Publishes `offline_status` and sends the DISCONNECT. Returns whether both were written.
    /// `each` is the time limit for each step.
    async fn send_disconnect(
        &mut self,
        offline_status: Option<Message>,
        mut code: ReasonCode,
        each: Duration,
    ) -> bool {
        if let Some(offline_status) = offline_status {
            let line = Arc::clone(&self.line);
            let turn = self.run_during(line.limiter.publish_turn(&offline_status));
            if let Ok(Err(_)) = timeout(each, turn).await {
                return false;
            }
            match self
                .line
                .publish_status(&offline_status, &Arc::clone(&self.window_permits))
            {
                // Ignore a timeout or a refusal: the answer to the birth message has already
                // reported such problems.
                Some(answer) => {
                    let confirmed = async {
                        drop(answer.await);
                        line.confirm_qos0().await;
                    };
                    drop(timeout(each, self.run_during(confirmed)).await);
                }
                // The window is full, so the broker publishes the will instead.
                None => code = WITH_WILL,
            }
        }
        self.line
            .with_client(|client, now| client.disconnect(code, now));
        self.disconnecting = true;
        matches!(
            timeout(each, self.run()).await,
            Ok(DisconnectReason::Closed)
        )
    }
}
