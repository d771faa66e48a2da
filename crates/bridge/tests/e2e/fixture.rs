//! The fixture of these tests: a bridge between a source and a destination. Tests call it `env`.
//!
//! - [`Fixture::start`] runs the bridge between two Mosquittos.
//! - [`Fixture::builder`] has the options, such as other brokers or an admin API.
//! - [`Bridge`] is the same without brokers, for a file that names the servers of its test.
//!
//! Hundreds of tests call these helpers. So a generic one only converts its argument, and leaves the
//! work to an async function that is compiled once.

mod admin;
mod bridge;
mod builder;
mod clients;
mod command;
mod destinations;

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use bridge_system_tests::deployment::Deployment;
use bridge_testkit::{
    CutMode, Mosquitto, MosquittoBuilder, Proxy, RawClient, RawPublish, TestConfig,
};

pub(crate) use self::admin::{AdminClient, TOKEN};
pub(crate) use self::bridge::Bridge;
pub(crate) use self::builder::{BridgeBuilder, DESTINATION, SOURCE};
pub(crate) use self::clients::{
    RETAIN_AS_PUBLISHED, acknowledgements, assert_no_more, messages, publish, subscriber,
    until_acknowledged, values, values_below,
};
pub(crate) use self::command::{
    CommandOutput, assert_says, json_of, on_a_terminal, run, stdout_of,
};
pub(crate) use self::destinations::{
    DENYING, GRANTING, Grant, SHORT_DEFERRAL, ScriptedFixture, Withholding, dead_letter_id,
    dead_letter_ids, refusing,
};

/// The binary under test.
pub(crate) const BRIDGE: &str = env!("CARGO_BIN_EXE_mqtt-bridge");
/// How long a test waits for something that has to happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

/// A running bridge between two brokers. It has the methods of [`Bridge`] too.
pub(crate) struct Fixture<S = Mosquitto, D = Mosquitto> {
    pub(crate) bridge: Bridge,
    pub(crate) source: S,
    pub(crate) destination: D,
    uplink: Option<Proxy>,
}

impl Fixture {
    /// The bridge has one route, which `config` may change.
    pub(crate) fn builder(config: impl FnOnce(TestConfig) -> TestConfig) -> BridgeBuilder {
        Bridge::builder(&config(TestConfig::between(SOURCE, DESTINATION)))
    }

    /// Starts the bridge between two Mosquittos that keep their messages on disk.
    pub(crate) fn start(
        config: impl FnOnce(TestConfig) -> TestConfig,
    ) -> impl Future<Output = Self> {
        Self::builder(config).between_persistent_brokers()
    }

    /// Like [`Self::start`], as one process or as replicas.
    pub(crate) fn start_in(
        deployment: Deployment,
        config: impl FnOnce(TestConfig) -> TestConfig,
    ) -> impl Future<Output = Self> {
        Self::builder(config)
            .deployed(deployment)
            .between_persistent_brokers()
    }

    /// Starts the bridge between a plain Mosquitto and this one.
    pub(crate) fn to(
        destination: MosquittoBuilder,
        config: impl FnOnce(TestConfig) -> TestConfig,
    ) -> impl Future<Output = Self> {
        Self::builder(config).to(destination)
    }

    /// A new subscriber at the destination.
    pub(crate) async fn subscriber(&self) -> RawClient {
        subscriber(self.destination.port()).await
    }
}

impl<D> Fixture<Mosquitto, D> {
    /// Publishes at the source. Every message must be accepted.
    pub(crate) fn publish<'a>(
        &'a self,
        messages: impl IntoIterator<Item = RawPublish, IntoIter: 'a>,
    ) -> impl Future<Output = ()> {
        publish(self.source.port(), messages)
    }
}

impl<S, D> Fixture<S, D> {
    /// The proxy of [`BridgeBuilder::with_uplink`].
    pub(crate) fn uplink(&self) -> &Proxy {
        self.uplink.as_ref().expect("start it with an uplink")
    }

    pub(crate) fn uplink_mut(&mut self) -> &mut Proxy {
        self.uplink.as_mut().expect("start it with an uplink")
    }
}

impl<S, D> Deref for Fixture<S, D> {
    type Target = Bridge;

    fn deref(&self) -> &Bridge {
        &self.bridge
    }
}

impl<S, D> DerefMut for Fixture<S, D> {
    fn deref_mut(&mut self) -> &mut Bridge {
        &mut self.bridge
    }
}

/// Waits until `condition` is true, for at most [`TIMEOUT`].
pub(crate) fn eventually<'a>(
    what: &'a str,
    condition: impl FnMut() -> bool + 'a,
) -> impl Future<Output = ()> {
    let condition: Box<dyn FnMut() -> bool + 'a> = Box::new(condition);
    bridge_testkit::wait_until(what, TIMEOUT, condition)
}

/// Ends the connections of a proxy, and refuses the next ones.
pub(crate) async fn take_down(proxy: &mut Proxy) {
    proxy.refuse().await;
    proxy.cut(CutMode::Reset);
}

/// The program that the fixture runs. `BRIDGE_PROGRAM` may name another build than [`BRIDGE`].
pub(crate) fn tested_program() -> String {
    std::env::var("BRIDGE_PROGRAM").unwrap_or_else(|_| BRIDGE.to_owned())
}
