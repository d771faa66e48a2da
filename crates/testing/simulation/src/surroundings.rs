//! Everything around the bridges: brokers, network, database and clock.

use crate::broker::{Policy, SimBroker};
use crate::clock::SimClock;
use crate::database::SimDatabase;
use crate::network::SimNetwork;
use crate::network::lease::SimLeases;
use crate::plan::{DESTINATIONS, Plan, SOURCE, TwoWaySetup};
use crate::server::SimServer;
use crate::trace::Trace;
use bridge_testkit::codec::RawPublish;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::time::{Instant, sleep_until};

/// Everything around the bridge.
#[derive(Debug)]
pub struct Surroundings {
    /// The events.
    pub trace: Arc<Trace>,
    /// The network.
    pub network: Arc<SimNetwork>,
    /// The clocks.
    pub clock: Arc<SimClock>,
    /// The brokers by their hosts.
    pub brokers: BTreeMap<&'static str, Arc<SimBroker>>,
    /// The server that takes batches, if the plan has one.
    pub server: Option<Arc<SimServer>>,
    /// The leases.
    pub leases: Arc<SimLeases>,
    /// The database with the queue, if the plan has one.
    pub database: Arc<SimDatabase>,
}

impl Surroundings {
    pub(crate) fn new(plan: &Plan, shown: bool) -> Self {
        let trace = Arc::new(Trace::new(shown));
        let network = Arc::new(SimNetwork::new(Arc::clone(&trace), plan.seed));
        let hosts = [SOURCE].into_iter().chain(DESTINATIONS);
        let brokers = hosts.map(|host| {
            let mut policy = Policy {
                last_packet_id: plan.last_packet_id.unwrap_or(u16::MAX),
                ..Policy::default()
            };
            if host == SOURCE {
                policy.queue_limit = plan.source_limit;
                if let Some(setup) = &plan.changes {
                    policy.overlap = setup.overlap;
                }
            } else {
                policy.max_packet_size = plan.max_packet_size;
            }
            if let Some(setup) = plan.two_way {
                policy.overlap = setup.overlap;
            }
            let broker = SimBroker::new(host, Arc::clone(&trace), policy);
            network.add(host, broker.clone(), plan.link(host));
            (host, broker)
        });
        Self {
            brokers: brokers.collect(),
            server: (plan.server)
                .map(|setup| Arc::new(SimServer::new(setup, trace.clone(), plan.seed))),
            clock: Arc::default(),
            leases: Arc::default(),
            database: Arc::new(SimDatabase::new(
                Arc::clone(&trace),
                plan.seed,
                plan.longest_sync,
            )),
            network,
            trace,
        }
    }

    pub(crate) fn note(&self, what: std::fmt::Arguments<'_>) {
        self.trace.note("world", what);
    }

    /// Publishes every message when it is due: at the source, or else at the broker of its writer.
    pub(crate) async fn publish(&self, plan: &Plan, start: Instant) {
        for (at, publish) in &plan.messages {
            sleep_until(start + *at).await;
            let Some(setup) = plan.two_way else {
                self.publish_one(publish);
                continue;
            };
            let host = TwoWaySetup::writer_of(&publish.topic);
            let publish = RawPublish {
                topic: setup.topic_at(host, &publish.topic),
                ..publish.clone()
            };
            self.trace.note("publisher", format_args!("{publish:?}"));
            self.brokers[host].publish(&publish);
        }
    }

    /// Publishes every message of the way back when it is due.
    pub(crate) async fn publish_back(&self, plan: &Plan, start: Instant) {
        let Some(back) = &plan.way_back else { return };
        for (at, publish) in &back.messages {
            sleep_until(start + *at).await;
            self.trace.note("publisher", format_args!("{publish:?}"));
            self.brokers[back.host].publish(publish);
        }
    }

    pub(crate) fn publish_one(&self, publish: &RawPublish) {
        self.trace.note("publisher", format_args!("{publish:?}"));
        if let Some(source) = self.brokers.get(SOURCE) {
            source.publish(&crate::plan::meters::encode(publish));
        }
    }
}
