//! The tests of a source. Each fault may double the messages whose acknowledgement had not reached
//! the server.
#![expect(missing_docs, reason = "the name of a test says what it checks")]

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{CUTS, ConformanceSetup, TIMEOUT, judge};
use crate::systems::{ServerMessage, SystemUnderTest};
use crate::{CutMode, RawClient, RawProperty, wait_for};

/// The number of messages around each fault.
const ROUND: u64 = 100;
/// The queue has room for one message, so only the source can save the others.
const ROUTE: &str = "from: { session: other, topics: [numbers] }, bindings: { out: { session: mqtt, forward_headers: ['*'], queue: { max_entries: 1 } } }";

struct SourceRun<S> {
    site: ConformanceSetup,
    system: S,
    subscriber: RawClient,
    fed: u64,
    arrivals: Vec<ServerMessage>,
}

impl<S: SystemUnderTest> SourceRun<S> {
    async fn start(program: &str) -> Self {
        Self::start_with(program, S::session).await
    }

    /// `session` makes the fields of the session from the URL of the server.
    async fn start_with(program: &str, session: fn(&str) -> String) -> Self {
        let system = S::start().await;
        let site = ConformanceSetup::start(
            program,
            &format!("{}, receive_maximum: 20", session(&system.source().0)),
            ROUTE,
        )
        .await;
        site.subscribed().await;
        let mut run = Self {
            subscriber: site.subscriber().await,
            site,
            system,
            fed: 0,
            arrivals: Vec::new(),
        };
        run.feed(ROUND).await;
        run.receive_all().await;
        run
    }

    async fn feed(&mut self, count: u64) {
        self.system.feed(self.fed..self.fed + count).await;
        self.fed += count;
    }

    /// Feeds a round, and returns when the paused bridge holds some of its messages.
    async fn hold_a_round(&mut self) {
        let before = self.site.until(|_| true).await.received;
        self.site.pause(true).await;
        self.feed(ROUND).await;
        wait_for("the bridge holds a message", TIMEOUT, async || {
            (crate::BindingLedger::of(&self.site.bridge.metrics().await, "route", "out").received
                > before + 1)
                .then_some(())
        })
        .await;
    }

    /// Resumes the bridge, and returns when its first message arrives.
    async fn let_it_flow(&mut self) {
        self.site.pause(false).await;
        self.receive_one().await;
    }

    async fn receive_one(&mut self) {
        let message = self.subscriber.recv(TIMEOUT).await;
        self.arrivals.push(message.expect("a message").into());
    }

    /// Receives until each message has arrived, and sorts them.
    async fn receive_in_any_order(&mut self) {
        let number = |arrival: &ServerMessage| arrival.payload.parse::<u64>().unwrap();
        for expected in 0..self.fed {
            while !self.arrivals.iter().any(|it| number(it) == expected) {
                self.receive_one().await;
            }
        }
        self.arrivals.sort_by_key(number);
    }

    /// Receives until the last message has arrived.
    async fn receive_all(&mut self) {
        let last = (self.fed - 1).to_string();
        while self
            .arrivals
            .last()
            .is_none_or(|arrival| arrival.payload != last)
        {
            self.receive_one().await;
        }
    }

    /// One more message shows that the source still works, and comes after all duplicates.
    async fn finish(mut self, allowed: u64) {
        self.receive_all().await;
        self.feed(1).await;
        self.receive_all().await;
        judge(&self.arrivals, self.fed, allowed);
    }
}

impl From<crate::RawPublish> for ServerMessage {
    fn from(message: crate::RawPublish) -> Self {
        let headers = message
            .properties
            .into_iter()
            .filter_map(|property| match property {
                // The bridge adds this one to each message on MQTT 5.
                RawProperty::User((name, _)) if name == "bridge-via" => None,
                RawProperty::User(pair) => Some(pair),
                _ => None,
            });
        Self {
            payload: String::from_utf8_lossy(&message.payload).into_owned(),
            headers: headers.collect(),
        }
    }
}

pub async fn i08_messages_are_received_in_order_and_once_across_a_stop<S: SystemUnderTest>(
    program: &str,
) {
    let mut run = SourceRun::<S>::start(program).await;
    run.hold_a_round().await;
    run.site.bridge.sigterm();
    assert!(run.site.bridge.wait().await.success());
    run.site.bridge.relaunch();
    run.site.bridge.ready().await;
    run.site.pause(false).await;
    run.finish(0).await;
}

pub async fn i07_a_source_that_is_killed_loses_nothing<S: SystemUnderTest>(program: &str) {
    let mut run = SourceRun::<S>::start(program).await;
    run.hold_a_round().await;
    run.let_it_flow().await;
    run.system.kill().await;
    run.system.restart().await;
    if !S::KEEPS_ORDER_AFTER_KILL {
        run.receive_in_any_order().await;
    }
    // The whole round may have been delivered just before the kill.
    let allowed = if S::FORGETS_ACKNOWLEDGEMENTS {
        ROUND
    } else {
        S::UNACKNOWLEDGED
    };
    run.finish(allowed).await;
}

pub async fn i07_a_cut_at_any_byte_from_the_source_loses_nothing<S: SystemUnderTest>(
    program: &str,
) {
    let mut run = SourceRun::<S>::start(program).await;
    for bytes in CUTS {
        run.feed(25).await;
        run.system.source().1.cut_after(bytes);
        run.receive_all().await;
        while run.system.source().1.will_cut() {
            run.feed(10).await;
            run.receive_all().await;
        }
    }
    run.finish(S::UNACKNOWLEDGED).await;
}

pub async fn i07_a_bridge_that_is_killed_while_receiving_loses_nothing<S: SystemUnderTest>(
    program: &str,
) {
    let mut run = SourceRun::<S>::start(program).await;
    run.hold_a_round().await;
    run.site.kill_and_start().await;
    run.site.pause(false).await;
    run.receive_all().await;
    run.hold_a_round().await;
    run.let_it_flow().await;
    run.site.kill_and_start().await;
    run.finish(2 * S::UNACKNOWLEDGED).await;
}

/// Each cut follows half a second in which the bytes of the server are lost. The test asks for all messages,
/// so it needs no plain client to compare with.
pub async fn i37_everything_arrives_between_two_cuts_of_a_flapping_line<S: SystemUnderTest>(
    program: &str,
) {
    const CUT_COUNT: u64 = 4;
    const BETWEEN_CUTS: Duration = Duration::from_secs(8);
    let mut run = SourceRun::<S>::start_with(program, |url| format!("url: '{url}'")).await;
    for _ in 0..CUT_COUNT {
        run.hold_a_round().await;
        run.system.source().1.stall_answers();
        run.site.pause(false).await;
        sleep(Duration::from_millis(500)).await;
        run.system.source().1.cut(CutMode::Reset);
        run.system.source().1.resume();
        let received = timeout(BETWEEN_CUTS, run.receive_all()).await;
        received.expect("the round arrives before the next cut");
    }
    run.finish(CUT_COUNT * ROUND).await;
}
