//! The cases in which an imported connection does worse than Mosquitto's bridge, although its options
//! are translated. Most follow from this: ours is a client of the local broker, and not a part of it.

use crate::conf::ConnectionBlock;
use crate::directive::Directives;
use crate::notes::ImportNotes;
use crate::routes::ImportedRoute;
use crate::topic::TopicDirection::{In, Out};

/// Notes the limits that concern this connection.
pub(crate) fn note(
    block: &ConnectionBlock,
    broker: &Directives,
    routes: &[ImportedRoute<'_>],
    notes: &mut ImportNotes,
) {
    let [outgoing, incoming] =
        [In, Out].map(|other| routes.iter().filter(|it| it.direction != other).count());
    let is_persistent = ["persistence", "retained_persistence"]
        .into_iter()
        .any(|name| broker.enabled(name, notes).is_some());
    let is_clean = block.options.enabled("cleansession", notes).is_some();
    let has_size_limit = ["max_packet_size", "message_size_limit"]
        .into_iter()
        .any(|name| broker.limit(name, notes).is_some());
    let limits = [
        (
            true,
            "while the bridge is stopped, and for a second after the local broker has started, messages of \
             QoS 0 are lost; after a crash, others can arrive twice, unless \
             `mqtt-bridge check` says \"exactly once\" for their route",
        ),
        (
            outgoing > 0,
            "while the bridge is stopped or behind, the local broker keeps only `max_queued_messages` for it \
             (1000 by default); raise that",
        ),
        (
            outgoing > 0 && !is_persistent,
            "without `persistence true`, a restart of the local broker ends the subscriptions of the bridge, \
             and messages of any QoS are lost until it has reconnected; set it in Mosquitto",
        ),
        (
            incoming > 0 && is_clean,
            "with `cleansession true`, a restart of the bridge also loses incoming messages of QoS 1 and 2; \
             remove `session_mode` if the remote broker keeps sessions",
        ),
        (
            outgoing > 0,
            "an outage can fill the disk budget in `data_dir`, with every retained message and not \
             only the newest, and new messages wait behind these; limit that with `queue` at the bindings",
        ),
        (
            outgoing > 0,
            "a reconnect does not send all retained messages out again, unless the remote broker has lost the \
             session; if one was changed or deleted there, run `mqtt-bridge resync`",
        ),
        (
            incoming > 0,
            "an incoming message that matches no `topic` line becomes a dead letter, and Mosquitto passed it on; if the \
             remote broker sends such messages, add their topics to a route",
        ),
        (
            outgoing > 1 || incoming > 1,
            "messages keep their order only within a route, and Mosquitto kept it across `topic` lines; put \
             topics whose order matters into one route",
        ),
        (
            outgoing > 0,
            "retained messages of QoS 0 are sent with QoS 1, so only `max_in_flight` of them pass in one round trip; \
             `qos: 0` at the binding is faster, but a cut can then lose a value",
        ),
        (
            !has_size_limit,
            "a message above 1/32 of the memory budget is dropped and reported; for larger ones, raise `max_packet_size` of both sessions",
        ),
        (
            true,
            "the bridge gives up a silent connection sooner than Mosquitto: after `keep_alive`, or after 7 s \
             while many messages come down; on a line with long gaps, raise `keep_alive` and `answer_timeout`",
        ),
        (
            block.options.word("bridge_protocol_version") == Some("mqttv50"),
            "the bridge does not fall back from MQTT 5 to 3.1.1; `mqtt-bridge check --connect` shows whether \
             the remote broker needs another `protocol`",
        ),
    ];
    for (_, text) in limits.into_iter().filter(|(applies, _)| *applies) {
        notes.limit(&block.head.line, text);
    }
    for route in routes {
        route.note_limits(is_clean, notes);
    }
}
