//! Ends a connection in an orderly way.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, ReasonCode};
use tokio::time::timeout;

use super::{Connection, Ending, GOODBYE, Receive, WITH_WILL};

impl<R: Receive> Connection<R> {
    /// Publishes `farewell`, sends a DISCONNECT, and waits until the broker has read everything.
    pub(crate) async fn goodbye(mut self, farewell: Option<Message>, code: ReasonCode) {
        self.say_goodbye(farewell, code, GOODBYE).await;
        let (held, pass) = (self.held.take(), self.pass.clone());
        drop(self);
        if let Some(held) = held {
            held.close_when_read(GOODBYE, &pass).await;
        }
    }

    /// Like [`Connection::goodbye`], but within the time that the pass allows. If there is no time
    /// left, the connection is cut.
    pub(crate) async fn step_down(mut self, farewell: Option<Message>) {
        // There are three steps, and closing takes some time as well.
        let each = (self.pass.left() / 5).min(GOODBYE);
        let said = !each.is_zero() && self.say_goodbye(farewell, ReasonCode::SUCCESS, each).await;
        let (held, pass) = (self.held.take(), self.pass.clone());
        drop(self);
        match held {
            Some(held) if said => held.close_when_read(each, &pass).await,
            Some(held) => held.cut(),
            None => {}
        }
    }

    /// Publishes `farewell` and sends the DISCONNECT. Returns whether both were written. `each` is
    /// the time limit for each step.
    async fn say_goodbye(
        &mut self,
        farewell: Option<Message>,
        mut code: ReasonCode,
        each: Duration,
    ) -> bool {
        if let Some(farewell) = farewell {
            match self.line.announce(&farewell, &Arc::clone(&self.places)) {
                // Ignore a timeout or a refusal: the answer to the birth message has already
                // reported such problems.
                Some(answer) => {
                    let line = Arc::clone(&self.line);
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
        self.leaving = true;
        matches!(timeout(each, self.run()).await, Ok(Ending::Closed))
    }
}
