//! What the counters and the certificates of the sessions say is wrong.

use std::time::Duration;

use bridge_core::{Name, Timestamp};
use bridge_runtime::{ConditionType, Symptom};
use bridge_transport_kit::SessionStats;

/// A certificate is a condition from this long before it expires.
const CERTIFICATE_NOTICE: Duration = Duration::from_secs(14 * 86_400);

/// The messages that a source has lost, as far as the bridge can see it (I29).
pub(crate) fn losses(session: &Name, stats: &SessionStats) -> impl Iterator<Item = Symptom> {
    let causes = [
        (
            stats.sessions_lost,
            "times that the broker no longer had the session, with its waiting messages",
        ),
        (stats.too_large, "messages larger than max_packet_size"),
        (
            stats.invalid_topics + stats.invalid_properties,
            "messages with an invalid topic or property",
        ),
        (
            stats.dropped_qos0,
            "messages of QoS 0 without room in the bridge",
        ),
    ];
    let occurred = causes.into_iter().filter(|(count, _)| *count > 0);
    occurred.map(move |(count, what)| {
        let summary =
            format!("messages of source {session} were lost before the bridge could take them");
        Symptom::new(ConditionType::SourceLoss, summary)
            .because(format!("{what}: {count}"))
            .of_session(session)
            .counted(count)
    })
}

/// Other clients that have used the client id of a connection (I17).
pub(crate) fn collisions(session: &Name, stats: &SessionStats) -> Option<Symptom> {
    let cause = match (stats.takeovers, stats.suspected_collisions) {
        (0, 0) => return None,
        (0, _) => "suspected, because the broker has closed new connections again and again",
        _ => "session_taken_over (0x8e)",
    };
    let summary = format!("another client has used the client id of session {session}");
    let symptom = Symptom::new(ConditionType::ClientIdTaken, summary).because(cause);
    Some(
        symptom
            .of_session(session)
            .counted(stats.takeovers + stats.suspected_collisions),
    )
}

/// A certificate that expires soon. `owner` is for example `session cloud`.
pub(crate) fn certificate(owner: &str, expiry: Timestamp, now: Timestamp) -> Option<Symptom> {
    let state = if expiry <= now {
        "has expired"
    } else {
        "expires soon"
    };
    (expiry.since(now) < CERTIFICATE_NOTICE).then(|| {
        Symptom::new(
            ConditionType::CertificateExpiring,
            format!("the certificate of {owner} {state}"),
        )
        .because(format!("it is valid until {expiry}"))
    })
}
