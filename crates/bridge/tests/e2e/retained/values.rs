//! A bridge with any sessions and routes, and helpers for many retained messages.

use std::collections::BTreeMap;

use bridge_testkit::{
    BindingLedger, BridgeProcess, Installation, PortLease, RawClient, RawPublish, wait_for,
};

use crate::admin::site::{Said, TOKEN, ask};
use crate::fixture::{BRIDGE, TIMEOUT, publish};

/// The ways to speak to a source: they differ in how a replay can be recognised.
pub(crate) const PROTOCOLS: [&str; 3] = [
    "protocol: 5",
    "protocol: 3.1.1",
    "protocol: 3.1.1, bridge_bit: true",
];

/// A running bridge with an admin API.
pub(crate) struct Rig {
    pub(crate) installation: Installation,
    pub(crate) bridge: BridgeProcess,
    admin: PortLease,
}

impl Rig {
    /// `sessions` has the name and the fields of each session, and `routes` a line for each route.
    pub(crate) async fn start(sessions: &[(&str, String)], routes: &[&str]) -> Self {
        let admin = PortLease::take();
        let session = |(name, fields): &(&str, String)| {
            format!("{name}: {{ {fields}, reconnect: {{ min: 20ms, max: 200ms }} }}")
        };
        let sessions: Vec<_> = sessions.iter().map(session).collect();
        let installation = Installation::with(|monitor| {
            format!(
                "bridge: {{ id: test }}\ndata_dir: data\n\
                 monitor: {{ listen: \"127.0.0.1:{monitor}\" }}\n\
                 admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}\n\
                 sessions:\n  {}\nroutes:\n  {}\n",
                admin.port(),
                sessions.join("\n  "),
                routes.join("\n  ")
            )
        });
        std::fs::write(installation.config_path().with_file_name("token"), TOKEN).unwrap();
        let process = installation.bridge(BRIDGE).ready_path("/readyz?level=full");
        Self {
            bridge: process.start().await,
            installation,
            admin,
        }
    }

    pub(crate) async fn ask(&self, words: &str) -> Said {
        ask(&self.admin, &self.installation, words).await
    }

    pub(crate) async fn stop(&mut self) {
        self.bridge.sigterm();
        assert!(self.bridge.wait().await.success());
    }

    pub(crate) async fn start_again(&mut self) {
        self.bridge.relaunch();
        self.bridge.ready().await;
    }

    /// Waits until the ledger of the binding `out` of `route` satisfies `condition`.
    pub(crate) async fn until(
        &self,
        route: &str,
        condition: impl Fn(&BindingLedger) -> bool,
    ) -> BindingLedger {
        let what = format!("the ledger of {route} is as expected");
        BindingLedger::until(&self.bridge, (route, "out"), &what, TIMEOUT, condition).await
    }

    /// Waits until `route` has delivered `count` messages in this run, and checks that it has not
    /// received more.
    pub(crate) async fn delivers(&self, route: &str, count: u64) {
        let ledger = self.until(route, |ledger| ledger.delivered >= count).await;
        assert_eq!(ledger.received, count, "{route}\n{}", self.bridge.stderr());
    }

    /// Waits until the log has this event `times` times, over all starts.
    pub(crate) async fn logs(&self, event: &str, times: usize) {
        let is_logged = || self.bridge.stderr().matches(event).count() >= times;
        bridge_testkit::wait_until(event, TIMEOUT, is_logged).await;
    }
}

/// The fields of an MQTT session.
pub(crate) fn mqtt(name: &'static str, url: &str, more: &str) -> (&'static str, String) {
    (name, format!("url: {url}, client_id: {name}, {more}"))
}

/// Publishes `count` retained messages below `prefix`. Every tenth has QoS 0.
pub(crate) async fn retain(port: u16, prefix: &str, count: usize, payload: &str) {
    let value = |number| RawPublish::new(format!("{prefix}/{number}"), payload.to_owned());
    let qos = |number| u8::from(number % 10 != 1);
    publish(port, (0..count).map(|n| value(n).qos(qos(n)).retained())).await;
}

/// The retained messages of a broker.
pub(crate) async fn values(port: u16) -> BTreeMap<String, String> {
    let mut late = RawClient::connect(port, "late").await.unwrap();
    late.subscribe(&[("#", 0)]).await.unwrap();
    // The broker sends the values before it reads the ping.
    late.ping().await.unwrap();
    let all = late.collect_until_quiet(std::time::Duration::from_millis(1));
    let all = all.await.unwrap().into_iter().filter(|it| it.retain);
    all.map(|it| (it.topic.clone(), it.text().to_owned()))
        .collect()
}

/// Waits until a broker has exactly the retained messages of another one.
pub(crate) async fn until_same_values(port: u16, as_at: u16) {
    wait_for("both have the same values", TIMEOUT, async || {
        (values(port).await == values(as_at).await).then_some(())
    })
    .await;
}
