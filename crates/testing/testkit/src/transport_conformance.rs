//! The tests that every transport has to pass: the program runs between Mosquitto and a real
//! [`SystemUnderTest`](crate::systems::SystemUnderTest). Call
//! [`transport_conformance!`](crate::transport_conformance!) in a test file. With `--nocapture`,
//! each test prints its duplicates.

pub mod destination;
pub mod memory;
pub mod rotation;
pub mod round_trip;
pub mod source;

use std::pin::Pin;

use serde_json::Value;

use crate::systems::ServerMessage;
pub use crate::systems::TIMEOUT;
use crate::{
    BindingLedger, BridgeProcess, Installation, Mosquitto, PortLease, RawClient, RawPublish, http,
    wait_for,
};

/// A future that is compiled once. That of an `async fn` is compiled in each test program, and that of a generic
/// one for each call.
pub type BoxedFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

const TOKEN: &str = "conformance-0123456789";
/// After how many bytes a connection is cut: inside lengths, headers, payloads and answers.
const CUTS: [usize; 12] = [0, 1, 3, 17, 60, 131, 190, 223, 301, 420, 777, 1_500];

/// Defines all tests of the suite for a [`SystemUnderTest`](crate::systems::SystemUnderTest) and
/// the path of a program. With `destination` as a third argument, the system is not tested as a source.
/// A second call with `login` adds the tests for a [`SystemWithLogin`](crate::systems::SystemWithLogin).
/// One with `memory` adds the test for a [`SystemWithAnswers`](crate::systems::SystemWithAnswers); it starts no server.
/// One with `closing` adds the test with a message that ends the connection; the transport has to see that end.
/// One with `round_trip` adds the test for a system from which the bridge can read what it has sent.
///
/// An attribute before the system goes to the tests with faults, for example `#[ignore]` for a server
/// that is slow to start. A second attribute goes to the tests without faults.
#[macro_export]
macro_rules! transport_conformance {
    (@tests #[$attribute:meta] $system:ty, $program:expr, $side:ident: $($test:ident)*) => {$(
        #[tokio::test]
        #[$attribute]
        async fn $test() {
            Box::pin($crate::transport_conformance::$side::$test::<$system>($program)).await;
        }
    )*};
    (#[$faults:meta] $system:ty, $program:expr) => {
        $crate::transport_conformance!(#[$faults] #[cfg(test)] $system, $program);
    };
    (#[$faults:meta] $system:ty, $program:expr, destination) => {
        $crate::transport_conformance!(#[$faults] #[cfg(test)] $system, $program, destination);
    };
    (#[$faults:meta] #[$others:meta] $system:ty, $program:expr) => {
        $crate::transport_conformance!(#[$faults] #[$others] $system, $program, destination);
        $crate::transport_conformance!(@tests #[$others] $system, $program, source:
            i08_messages_are_received_in_order_and_once_across_a_stop
        );
        $crate::transport_conformance!(@tests #[$faults] $system, $program, source:
            i07_a_source_that_is_killed_loses_nothing
            i07_a_cut_at_any_byte_from_the_source_loses_nothing
            i07_a_bridge_that_is_killed_while_receiving_loses_nothing
        );
        $crate::transport_conformance!(@tests #[ignore = "long suite: it measures a time"] $system, $program, source:
            i37_everything_arrives_between_two_cuts_of_a_flapping_line
        );
    };
    (#[$faults:meta] #[$others:meta] $system:ty, $program:expr, destination) => {
        $crate::transport_conformance!(@tests #[$others] $system, $program, destination:
            i08_messages_are_sent_in_order_with_their_headers
            i02_a_refused_message_of_a_batch_costs_one_message
        );
        $crate::transport_conformance!(@tests #[$faults] $system, $program, destination:
            i07_a_destination_that_is_killed_loses_nothing
            i19_a_full_destination_spends_no_attempt
            i35_a_missing_address_holds_the_binding_and_makes_no_dead_letter
            i35_a_missing_address_of_a_message_delays_only_its_key
            i07_a_cut_at_any_byte_to_the_destination_loses_nothing
            i07_a_bridge_that_is_killed_while_sending_loses_nothing
        );
        $crate::transport_conformance!(@tests #[ignore = "long suite: it needs a line that is slow for seconds"] $system, $program, destination:
            i32_a_narrow_line_that_works_is_not_reported_as_stalled
        );
    };
    (#[$faults:meta] $system:ty, $program:expr, closing) => {
        $crate::transport_conformance!(@tests #[$faults] $system, $program, destination:
            i37_a_message_on_which_the_connection_ends_costs_one_message
        );
    };
    (#[$faults:meta] $system:ty, $program:expr, login) => {
        $crate::transport_conformance!(@tests #[$faults] $system, $program, destination:
            i35_a_failed_login_holds_the_binding_and_makes_no_dead_letter
        );
        $crate::transport_conformance!(@tests #[$faults] $system, $program, rotation:
            a_password_is_rotated_in_the_wrong_order_and_in_the_right_one
        );
    };
    (#[$attribute:meta] $system:ty, $program:expr, memory) => {
        $crate::transport_conformance!(@tests #[$attribute] $system, $program, memory:
            i34_an_answer_that_never_ends_stays_within_the_memory_budget
        );
    };
    (#[$attribute:meta] $system:ty, $program:expr, round_trip) => {
        $crate::transport_conformance!(@tests #[$attribute] $system, $program, round_trip:
            a_message_comes_back_unchanged_only_if_both_ends_ask_for_it
        );
    };
    ($system:ty, $program:expr $(, $part:ident)?) => {
        $crate::transport_conformance!(#[cfg(test)] $system, $program $(, $part)?);
    };
}

/// A bridge with the sessions `mqtt` and `other`, and the route `route` with the binding `out`.
#[derive(Debug)]
pub struct ConformanceSetup {
    /// The bridge.
    pub bridge: BridgeProcess,
    /// The broker of the session `mqtt`.
    pub broker: Mosquitto,
    /// The configuration and the data.
    pub installation: Installation,
    admin: PortLease,
}

impl ConformanceSetup {
    /// A bridge from all MQTT topics of one level to `other`, with these fields in YAML.
    pub async fn sending(program: &str, session: &str, binding: &str) -> Self {
        let route = format!(
            "from: {{ session: mqtt, topics: ['+'] }}, bindings: {{ out: {{ session: other, {binding} }} }}"
        );
        let site = Self::start(program, session, &route).await;
        site.subscribed().await;
        site
    }

    /// Starts a bridge with these fields of `other` and of the route. It may not be ready yet.
    pub async fn start(program: &str, session: &str, route: &str) -> Self {
        let (broker, admin) = (
            Mosquitto::builder()
                .terse()
                .max_queued_messages(1_000_000)
                .start()
                .await,
            PortLease::take(),
        );
        let installation = Installation::with(|monitor| {
            let reconnect = "reconnect: { min: 20ms, max: 200ms }";
            format!(
                "bridge: {{ id: test }}\n\
                 data_dir: data\n\
                 monitor: {{ listen: '127.0.0.1:{monitor}' }}\n\
                 admin: {{ listen: '127.0.0.1:{}', token: {TOKEN} }}\n\
                 sessions:\n  \
                   mqtt: {{ url: '{}', client_id: bridge, {reconnect} }}\n  \
                   other: {{ {reconnect}, {session} }}\n\
                 routes: {{ route: {{ {route} }} }}\n",
                admin.port(),
                broker.url(),
            )
        });
        let bridge = installation
            .bridge(program)
            .ready_path("/livez")
            .start()
            .await;
        Self {
            bridge,
            broker,
            installation,
            admin,
        }
    }

    /// Publishes messages to the broker.
    pub fn publish(&self, messages: impl IntoIterator<Item = RawPublish>) -> BoxedFuture<'_, ()> {
        self.publish_all(messages.into_iter().collect())
    }

    fn publish_all(&self, messages: Vec<RawPublish>) -> BoxedFuture<'_, ()> {
        Box::pin(async move {
            let mut client = RawClient::connect(self.broker.port(), "publisher")
                .await
                .unwrap();
            client.publish_all(messages, 20).await.expect_all_accepted();
        })
    }

    /// A client that receives all messages of the broker.
    pub async fn subscriber(&self) -> RawClient {
        let mut client = RawClient::connect(self.broker.port(), "subscriber")
            .await
            .unwrap();
        client.subscribe(&[("#", 0)]).await.unwrap();
        client
    }

    /// Calls the admin API at a path below `/api/v1/`.
    pub async fn api(&self, method: &str, path: &str) -> Value {
        let (bearer, path) = (format!("Bearer {TOKEN}"), format!("/api/v1/{path}"));
        let answer = http::request(
            self.admin.port(),
            method,
            &path,
            &[("authorization", &bearer)],
            "",
        )
        .await
        .unwrap();
        assert!(answer.status < 300, "{path}: {answer:?}");
        serde_json::from_str(&answer.body).unwrap_or_default()
    }

    /// Pauses the binding, or resumes it.
    pub async fn pause(&self, paused: bool) {
        self.api(
            "POST",
            if paused {
                "bindings/route/out/pause"
            } else {
                "bindings/route/out/resume"
            },
        )
        .await;
    }

    /// Waits until the binding is in one of these states.
    pub async fn is_in(&self, states: &[&str]) -> Value {
        wait_for(&format!("the binding is {states:?}"), TIMEOUT, async || {
            let binding = self.api("GET", "bindings").await["items"][0].take();
            states
                .iter()
                .any(|state| binding["state"] == *state)
                .then_some(binding)
        })
        .await
    }

    /// Waits until the bridge has all its subscriptions.
    pub async fn subscribed(&self) {
        wait_for("the bridge has subscribed", TIMEOUT, async || {
            self.bridge
                .get("/readyz?level=subscribed")
                .await
                .ok()
                .filter(|answer| answer.status == 200)
        })
        .await;
    }

    /// Waits until the ledger balances (I24) and meets a condition.
    pub fn until<'a>(
        &'a self,
        condition: impl Fn(&BindingLedger) -> bool + 'a,
    ) -> BoxedFuture<'a, BindingLedger> {
        self.until_boxed(Box::new(condition))
    }

    fn until_boxed<'a>(
        &'a self,
        condition: Box<dyn Fn(&BindingLedger) -> bool + 'a>,
    ) -> BoxedFuture<'a, BindingLedger> {
        Box::pin(BindingLedger::until(
            &self.bridge,
            ("route", "out"),
            "the condition of the test",
            TIMEOUT,
            condition,
        ))
    }

    /// Kills the bridge, and starts it again.
    pub async fn kill_and_start(&mut self) {
        self.bridge.kill().await;
        self.bridge.relaunch();
        self.subscribed().await;
    }
}

impl Drop for ConformanceSetup {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.bridge.output());
        }
    }
}

/// Checks that the numbers below `count` have arrived, each first in its order, and with at most
/// `allowed` duplicates.
fn judge(arrivals: &[ServerMessage], count: u64, allowed: u64) {
    let mut next = 0;
    for arrival in arrivals {
        let number: u64 = arrival.payload.parse().unwrap();
        assert!(
            number <= next,
            "{next} is lost, or {number} has overtaken it"
        );
        assert_eq!(arrival.headers["unit"], "K");
        next = next.max(number + 1);
    }
    assert_eq!(next, count, "the last messages are lost");
    let duplicates = arrivals.len() as u64 - count;
    println!(
        "{}: {count} messages, {duplicates} duplicates",
        std::thread::current().name().unwrap_or_default()
    );
    assert!(
        duplicates <= allowed,
        "{duplicates} duplicates, but the faults explain only {allowed}"
    );
}
