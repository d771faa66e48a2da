//! Gives a bridge the next version of its configuration.

use bridge_core::{BindingKey, QoS, Subscription, TopicFilter};
use bridge_runtime::{BindingSpec, OnExpired, OnFull, RouteSpec};
use bridge_transport::{Address, Brokers, Endpoint};
use tokio::time::{Instant, timeout_at};

use super::{Bridge, name, route, session, spec};
use crate::plan::{
    Activation, Binding, DESTINATIONS, Layout, LayoutBinding, LayoutName, Plan, ROUTES,
};

impl Bridge {
    /// Changes to the next version. If the process ends for that, the caller starts the next one.
    pub async fn change(&mut self, plan: &Plan, by: Activation) {
        // Every replica sees every version: `renamed_from` names only the one before.
        self.start_unless_running().await;
        let layout = &plan.layouts()[self.configured.len()];
        let number = self.configured.len();
        self.trace.note(
            "operator",
            format_args!("gives life {} version {number}", self.life),
        );
        self.configure(plan, layout);
        match by {
            Activation::Reload => self.reload().await,
            Activation::KilledReload(after) => {
                let end = Instant::now() + after;
                let _ = timeout_at(end, self.reload()).await;
                let _ = timeout_at(end, self.follow_store()).await;
                self.kill_now();
            }
            Activation::Stop => self.stop().await,
            Activation::Kill => self.kill_now(),
        }
        self.configured.push(Instant::now());
    }

    /// Starts a process if none runs.
    pub async fn start_unless_running(&mut self) {
        if !self.runs() {
            self.start().await;
        }
    }

    /// For each version of the configuration, the time from which no older one was in use here.
    pub fn configured(&self) -> &[Instant] {
        &self.configured
    }

    /// When processes have ended.
    pub fn ends(&self) -> &[Instant] {
        &self.ends
    }

    /// Sets the sessions and routes for the next reload or start.
    pub(super) fn configure(&mut self, plan: &Plan, layout: &Layout) {
        let sessions = layout.present_sessions().map(|one| {
            let destination = DESTINATIONS.iter().position(|host| *host == one.host);
            let speaks = destination.map_or(plan.source_protocol, |index| plan.protocols[index]);
            let mut config = session(one.host, &one.client_id, speaks);
            config.name = name(&one.name.now);
            let (host, port) = (one.host.to_owned(), one.port);
            config.brokers = Brokers::one(Endpoint::tcp(Address { host, port }));
            config.receive_maximum = plan.receive_maximum.try_into().unwrap();
            (config.name.clone(), config)
        });
        self.sessions = sessions.collect();
        let routes = layout.present().map(|one| {
            let subscriptions = one.filters.iter().map(|filter| Subscription {
                filter: TopicFilter::parse(filter).unwrap(),
                qos: QoS::AtLeastOnce,
                no_local: false,
            });
            let bindings = one.present().map(|one| binding(plan, layout, one));
            RouteSpec {
                source: name(&layout.sessions[one.source].name.now),
                ..route(
                    plan,
                    &one.name.now,
                    subscriptions.collect(),
                    bindings.collect(),
                )
            }
        });
        self.routes = routes.collect();
        let former = |one: &LayoutName| name(one.renamed_from().unwrap_or(&one.now));
        let keys = layout.present().flat_map(|route| {
            route.present().map(move |binding| {
                let key = BindingKey::new(name(&route.name.now), name(&binding.name.now));
                (
                    key,
                    BindingKey::new(former(&route.name), former(&binding.name)),
                )
            })
        });
        self.renamed_from = keys.filter(|(key, former)| key != former).collect();
    }
}

fn binding(plan: &Plan, layout: &Layout, binding: &LayoutBinding) -> BindingSpec {
    let sink = &layout.sessions[binding.sink];
    let settings = Binding {
        route: ROUTES[0],
        name: binding.receiver,
        host: sink.host,
        own_session: false,
        max_in_flight: plan.changes.as_ref().map_or(1, |setup| setup.max_in_flight),
        max_entries: 10_000,
        on_full: OnFull::Backpressure,
        qos: None,
        max_deferred: 10_000,
        max_dead_letters: 10_000,
        on_expired: OnExpired::Drop,
    };
    BindingSpec {
        name: name(&binding.name.now),
        sink: name(&sink.name.now),
        on_removed: binding.on_removed,
        ..spec(&settings)
    }
}
