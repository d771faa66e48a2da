//! One side of a session over time: it connects, uses the connection until it ends, and connects
//! again.
//!
//! ```text
//!   Gate ─► Approach ─► Connection ─► keep ─► Reconnect ─┐
//!    ▲   lease   which broker,   bytes    until it ends   how long to wait
//!    └───────────────────────────────────────────────────┘
//! ```
//!
//! A [`Side`] contains the differences between receiving and publishing.

pub(crate) mod approach;
mod failover;
pub(crate) mod gate;
pub(crate) mod lifecycle;
pub(crate) mod reconnect;
pub(crate) mod status;
pub(crate) mod task;

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Clock, Limits, Permit, ReasonCode};
use bridge_mqtt::ConnAck;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::approach::{Approach, Renewal};
use self::gate::Gate;
use self::lifecycle::Lifecycle;
use self::reconnect::Clue;
use crate::connection::{Connection, Course, Ending, Greeting, Line, Opening, Receive, WITH_WILL};
use crate::stats::Counters;
use crate::{Endpoint, SessionConfig};

/// How long the session waits for missing answers before it disconnects.
const LAST_ANSWERS: Duration = Duration::from_secs(5);
/// The same when the session is closed. Its bindings have waited before, and during a stop no source
/// is read.
const LAST_ANSWERS_AT_CLOSE: Duration = Duration::from_secs(2);

/// The differences between a side that receives and a side that publishes.
pub(crate) trait Side: Send + Sync {
    /// Receives the messages of a connection.
    type Receive: Receive;

    /// How many seconds the broker keeps the session, and whether the next connection resumes it.
    /// `follows` says that no other client can have used the session since the last connection.
    fn keeps(&self, follows: bool) -> (u32, bool);

    /// Creates the receiver for the next connection.
    fn receive(&self) -> Self::Receive;

    /// Completes when the session must not connect again.
    fn over(&self, cancel: &CancellationToken) -> impl Future<Output = ()> + Send {
        async { cancel.cancelled().await }
    }

    /// Completes when the session may connect.
    fn ready(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Uses an open connection. Completes only when the connection has to be closed.
    fn work(&self, broker: Broker<'_>) -> impl Future<Output = Parting> + Send {
        let _ = broker;
        pending()
    }

    /// Prepares an open connection for a planned reconnect, so that as few messages as
    /// possible are lost.
    fn before_reconnect(&self, connack: &ConnAck) -> impl Future<Output = ()> + Send {
        let _ = connack;
        async {}
    }

    /// Stops accepting new work for the connection.
    fn retire(&self);

    /// Completes when all work in progress is done.
    fn settled(&self) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Forgets the state of the session, because another client may have used it.
    fn forget(&self) {}
}

/// The broker of an open connection.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Broker<'a> {
    /// The address of the broker.
    pub(crate) endpoint: &'a str,
    /// The client id of the connection.
    pub(crate) client_id: &'a str,
    /// The CONNACK.
    pub(crate) connack: &'a ConnAck,
    /// The limits of the broker.
    pub(crate) limits: Limits,
    /// The free places in the window.
    pub(crate) places: &'a Arc<Semaphore>,
    /// The number of this connection within the session.
    pub(crate) epoch: u64,
    /// The broker closed the last connection because it refused something.
    pub(crate) after_refusal: bool,
}

/// Why the session closes an open connection.
#[derive(Debug)]
pub(crate) enum Parting {
    /// The connection can no longer be used.
    Useless(Ending),
    /// The session will reconnect to the same broker immediately: to use changed keys, or to
    /// receive again the messages that were left.
    Reconnect,
    /// The session is no longer permitted to connect.
    SteppingDown,
    /// The session stops, or changes to another broker.
    Closing,
}

/// One side of a session, with the state that outlives its connections.
#[derive(Debug)]
pub(crate) struct Session {
    config: Arc<SessionConfig>,
    line: Arc<Line>,
    lifecycle: Lifecycle,
    approach: Approach,
    gate: Gate,
    /// The broker of the last connection, as long as no other client can have used the session
    /// since.
    known: Option<Endpoint>,
    after_refusal: bool,
}

impl Session {
    pub(crate) fn new(
        line: Arc<Line>,
        lifecycle: Lifecycle,
        clock: Arc<dyn Clock>,
        counters: Arc<Counters>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Self {
        let (config, role) = (Arc::clone(lifecycle.config()), lifecycle.role());
        let exclusive = permit.as_ref().is_some_and(|permit| permit.is_exclusive());
        let lifecycle = lifecycle.exclusive(exclusive);
        Self {
            gate: Gate::new(config.name.clone(), role, permit, Arc::clone(&clock)),
            approach: Approach::new(Arc::clone(&config), role, clock, counters),
            config,
            line,
            lifecycle,
            known: None,
            after_refusal: false,
        }
    }

    /// Connects and reconnects until `side` is over.
    pub(crate) async fn run<S: Side>(mut self, side: S, cancel: CancellationToken) {
        loop {
            let pass = tokio::select! {
                () = side.over(&cancel) => return,
                pass = self.gate.admitted(|| self.lifecycle.waits_for_its_lease()) => pass,
            };
            self.lifecycle.tries();
            if !pass.follows(self.approach.pass()) {
                self.known = None;
                side.forget();
            }
            self.approach.admitted(pass.clone());
            let opened = tokio::select! {
                () = side.over(&cancel) => return,
                () = pass.over() => continue,
                opened = self.open(&side) => opened,
            };
            let broker = self.approach.endpoint().clone();
            let has_failed = opened.is_err();
            let delay = match opened {
                Ok((connection, greeting)) => {
                    self.approach.connected();
                    self.lifecycle.connected(&broker, &greeting);
                    let (ending, course) = self.keep(&side, connection, greeting, &cancel).await;
                    self.part(&side, &broker, &ending, course)
                }
                Err(ending) => {
                    // The broker is not available, and may behave differently when it returns.
                    self.after_refusal = false;
                    let all = self.approach.failed();
                    self.lifecycle.failed(&broker, &ending, all)
                }
            };
            tokio::select! {
                biased;
                () = side.over(&cancel) => return,
                () = self.line.hurry.notified(), if has_failed => {}
                () = sleep(delay) => {}
            }
        }
    }

    async fn open<S: Side>(
        &mut self,
        side: &S,
    ) -> Result<(Connection<S::Receive>, Greeting), Ending> {
        side.ready().await;
        let follows = self.known.as_ref() == Some(self.approach.endpoint());
        let (session_expiry, resumes) = side.keeps(follows);
        let opening = Opening {
            client_id: self.lifecycle.client_id(),
            clean_start: !resumes,
            session_expiry,
            follows,
            status: self.lifecycle.status(),
        };
        Connection::open(&self.line, opening, &mut self.approach, side.receive()).await
    }

    /// Uses a connection until it has ended.
    async fn keep<S: Side>(
        &mut self,
        side: &S,
        mut connection: Connection<S::Receive>,
        greeting: Greeting,
        cancel: &CancellationToken,
    ) -> (Ending, Course) {
        let Greeting {
            connack,
            limits,
            birth,
        } = greeting;
        let Self {
            config,
            line,
            lifecycle,
            approach,
            after_refusal,
            ..
        } = self;
        let pass = approach.pass().clone();
        let status = lifecycle.status();
        let endpoint = approach.endpoint().to_string();
        let places = Arc::clone(connection.places());
        let broker = Broker {
            endpoint: &endpoint,
            client_id: lifecycle.client_id(),
            connack: &connack,
            limits,
            places: &places,
            epoch: lifecycle.epoch(),
            after_refusal: *after_refusal,
        };
        let born = AtomicBool::new(birth.is_none());
        let working = async {
            if let (Some(status), Some(birth)) = (status, birth) {
                // Wait for the answer to the birth message before other work begins. If the
                // connection ends now, the birth message is the reason.
                status.heard(config, birth).await;
                born.store(true, Ordering::Relaxed);
            }
            side.work(broker).await
        };
        let telling = async {
            if let Some(status) = status {
                status.say_again(config, line, &places, &limits).await;
            }
            pending::<()>().await;
        };
        let renewal = async {
            let due = async {
                let renewal = approach.due().await;
                side.before_reconnect(&connack).await;
                renewal
            };
            tokio::select! {
                biased;
                () = side.over(cancel) => pending().await,
                renewal = due => renewal,
            }
        };
        let parting = tokio::select! {
            ending = connection.run() => {
                // The replica that now holds the lease has taken over the session.
                let ending = if pass.is_over() { Ending::SteppedDown } else { ending };
                let mut course = connection.course();
                course.amid_birth = !born.load(Ordering::Relaxed);
                return (ending, course);
            }
            parting = working => parting,
            () = telling => Parting::Closing,
            () = pass.over() => Parting::SteppingDown,
            renewal = renewal => match renewal {
                Renewal::Keys => Parting::Reconnect,
                Renewal::FailBack => Parting::Closing,
            },
            () = cancel.cancelled() => Parting::Closing,
        };
        if let Parting::Useless(ending) = parting {
            return (ending, Course::default());
        }
        // Publishers should now wait for the next connection instead of trying this one again and
        // again.
        side.retire();
        let mut patience = config.answer_timeout.min(LAST_ANSWERS);
        if matches!(parting, Parting::SteppingDown) {
            patience = patience.min(pass.left() / 2);
        } else if matches!(parting, Parting::Closing) {
            patience = patience.min(LAST_ANSWERS_AT_CLOSE);
        }
        // Messages without an answer by then are reported as unanswered.
        let settled = timeout(patience, side.settled());
        if let Err(ending) = connection.run_during(settled).await {
            let ending = match parting {
                Parting::SteppingDown => Ending::SteppedDown,
                _ => ending,
            };
            return (ending, connection.course());
        }
        let farewell = status.map(|status| status.offline(&limits));
        match parting {
            Parting::SteppingDown => {
                connection.step_down(farewell).await;
                return (Ending::SteppedDown, Course::default());
            }
            Parting::Reconnect if status.is_some_and(|status| status.outlives().is_some()) => {
                // Keep the will, in case the next connection fails.
                connection.goodbye(None, WITH_WILL).await;
            }
            Parting::Reconnect | Parting::Closing | Parting::Useless(_) => {
                connection.goodbye(farewell, ReasonCode::SUCCESS).await;
            }
        }
        (Ending::Closed, Course::default())
    }

    /// Handles the end of a connection. Returns the delay before the next attempt.
    fn part<S: Side>(
        &mut self,
        side: &S,
        broker: &Endpoint,
        ending: &Ending,
        course: Course,
    ) -> Duration {
        let stepped_down = matches!(ending, Ending::SteppedDown);
        if stepped_down {
            side.forget();
        }
        if ending.is_takeover() {
            self.gate.doubt();
        }
        let lived = self.lifecycle.lived();
        self.approach.ended(ending, course.clue, lived);
        self.after_refusal = course.clue == Clue::Refusal;
        let delay = self.lifecycle.ended(broker, ending, course);
        let ours = !self.lifecycle.was_replaced() && !stepped_down;
        self.known = ours.then(|| broker.clone());
        delay
    }
}
