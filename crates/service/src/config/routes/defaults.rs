//! The defaults of a binding that depend on its route, its session or the store.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use bridge_core::{BindingKey, Name, QoS, digest_of};
use bridge_runtime::{BindingSpec, LOOP_PROPERTY};
use bridge_transport::{Protocol, SessionConfig};
use bridge_transport_kit::{BridgeContext, ConfiguredSession};

use super::PendingRoute;
use crate::events::EventSession;

/// The bytes of a queue in a database. The bridge cannot see the disk of the database, and a full disk would
/// stop the leases and the deliveries too.
const DATABASE_BYTES: u64 = 1 << 30;

pub(super) fn apply(
    route: &mut PendingRoute<'_>,
    sessions: &BTreeMap<Name, ConfiguredSession>,
    bridge: &BridgeContext<'_>,
) {
    let spec = &mut route.spec;
    let asks_for_qos_0 = spec
        .subscriptions
        .iter()
        .all(|it| it.qos == QoS::AtMostOnce);
    for (binding, section) in spec.bindings.iter_mut().zip(&route.bindings) {
        if asks_for_qos_0 && !section.has("qos") {
            binding.envelope.raises_qos_0 = false;
        }
        if bridge.has_shared_store {
            limit_bytes(binding);
        }
        let Some(session) = sessions.get(&binding.sink) else {
            continue;
        };
        if !section.has("max_in_flight") {
            binding.max_in_flight = max_in_flight(binding, session);
        }
        let source = sessions.get(&spec.source);
        binding.envelope.loop_mark = marks_loops(binding, source, session).then(|| {
            let ends = source.into_iter().chain([session]);
            loop_mark(bridge.instance, &binding.queue_key, ends)
        });
    }
}

/// Deferred messages and dead letters get the room of the queue, because a broker can refuse a whole backlog.
fn limit_bytes(binding: &mut BindingSpec) {
    if binding.queue.max_bytes == u64::MAX {
        binding.queue.max_bytes = DATABASE_BYTES;
    }
    for bytes in [
        &mut binding.deferral.max_bytes,
        &mut binding.dead_letters.max_bytes,
    ] {
        if *bytes == u64::MAX {
            *bytes = binding.queue.max_bytes.max(DATABASE_BYTES);
        }
    }
}

fn max_in_flight(binding: &BindingSpec, session: &ConfiguredSession) -> NonZeroU16 {
    // The next batch is collected while one is sent.
    let batch = binding.envelope.batch;
    let batches = batch.and_then(|it| NonZeroU16::new(it.max_messages.saturating_mul(2)));
    session
        .default_window
        .max(batches.unwrap_or(NonZeroU16::MIN))
}

/// One mark ends a loop. A loop through MQTT gets it at the binding to MQTT, so a binding to another system
/// adds one only if its source is another system too.
fn marks_loops(
    binding: &BindingSpec,
    source: Option<&ConfiguredSession>,
    destination: &ConfiguredSession,
) -> bool {
    // With `max_hops` or a header of that name, the file has decided.
    let mut headers = binding.envelope.headers.iter();
    if binding.max_hops.is_some()
        || headers.any(|(name, _)| name.eq_ignore_ascii_case(LOOP_PROPERTY))
    {
        return false;
    }
    match destination.session.downcast_ref::<SessionConfig>() {
        // A mark needs user properties, which MQTT 5 and bundles have.
        Some(mqtt) => mqtt.protocol == Protocol::V5 || binding.bundling().is_some(),
        None => is_other_system(destination) && source.is_some_and(is_other_system),
    }
}

/// Whether this session is not MQTT, and bridges can both write to its system and read from it.
fn is_other_system(configured: &ConfiguredSession) -> bool {
    let is_mqtt = configured.session.downcast_ref::<SessionConfig>().is_some();
    let is_events = configured.session.downcast_ref::<EventSession>().is_some();
    !is_mqtt && !is_events && !configured.servers.is_empty()
}

/// A mark that stays the same across restarts. The bridges of a chain may have the same names, but then they
/// differ in their brokers or run on different machines.
fn loop_mark<'a>(
    instance: &str,
    queue: &BindingKey,
    sessions: impl Iterator<Item = &'a ConfiguredSession>,
) -> String {
    let servers: Vec<_> = sessions.map(|it| it.servers.join(",")).collect();
    let digest = digest_of(format!("{instance} {queue} {}", servers.join(" ")).as_bytes());
    format!("{:08x}", digest >> 32)
}
