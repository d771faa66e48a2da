//! What the configuration and the counters of the sessions say is wrong.

use bridge_core::Name;
use bridge_runtime::{ConditionType, Symptom};
use bridge_transport_kit::SessionStats;

use crate::config::Config;
use crate::promise::Promise;

/// The choices that the file in use has left open (I43).
pub(crate) fn open_choices(config: &Config) -> Option<Symptom> {
    if config.open_choices.is_empty() {
        return None;
    }
    let summary = "the configuration file leaves a choice open that has no safe default";
    let problems: Vec<_> = config.open_choices.iter().map(|it| &*it.problem).collect();
    Some(Symptom::new(ConditionType::ChoiceMissing, summary).because(problems.join("; ")))
}

/// The messages that a source has lost, as far as the bridge can see it (I29).
pub(crate) fn losses(session: &Name, stats: &SessionStats) -> impl Iterator<Item = Symptom> {
    let causes = [
        (
            stats.sessions_lost,
            "the broker no longer had the session, so all its messages until the bridge subscribed again are lost; lost sessions",
        ),
        (
            stats.deleted_unread,
            "messages that the server deleted before the bridge had read them",
        ),
        (
            stats.too_large,
            "messages larger than max_packet_size, which by default is 1/32 of limits.memory",
        ),
        (
            stats.dropped_qos0,
            "messages of QoS 0 without room in the bridge",
        ),
        (
            stats.dropped_overflow,
            "messages of an ephemeral session without room in the bridge",
        ),
    ];
    let occurred = causes.into_iter().filter(|(count, _)| *count > 0);
    let certain = occurred.map(move |(count, what)| {
        let summary =
            format!("messages of source {session} were lost before the bridge could take them");
        Symptom::new(ConditionType::SourceLoss, summary)
            .because(format!("{what}: {count}"))
            .of_session(session)
            .counted(count)
    });
    let (dropped, gaps) = (stats.broker_dropped, stats.possible_gaps);
    let possible = [
        (dropped > 0).then(|| {
            (
                dropped,
                format!("up to {dropped} may be lost; its counter includes other clients"),
            )
        }),
        (gaps > 0).then(|| {
            (
                gaps,
                "a stream has deleted messages while the bridge was away or behind; some may have been for the bridge".to_owned(),
            )
        }),
    ];
    certain.chain(possible.into_iter().flatten().map(move |(count, cause)| {
        let summary = format!("source {session} has dropped messages");
        Symptom::new(ConditionType::SourceLoss, summary)
            .because(cause)
            .of_session(session)
            .counted(count)
    }))
}

/// The messages that a destination has dropped while it got a backlog, by its own count.
pub(crate) fn destination_loss(session: &Name, stats: &SessionStats) -> Option<Symptom> {
    let dropped = stats.destination_dropped;
    (dropped > 0).then(|| {
        let summary = format!("destination {session} has dropped messages during a backlog");
        Symptom::new(ConditionType::DestinationLoss, summary)
            .because(format!("up to {dropped} may be lost for its subscribers; its counter includes other publishers"))
            .of_session(session)
            .counted(dropped)
    })
}

/// A broker without QoS 2, although a binding promises exactly once with it (I39).
pub(crate) fn lowered_qos(config: &Config, session: &Name, cause: &str) -> Option<Symptom> {
    Promise::relying_on(config, session).next()?;
    let summary = format!("messages can arrive twice, because session {session} lacks QoS 2");
    let symptom = Symptom::new(ConditionType::QosLowered, summary);
    Some(symptom.because(cause).of_session(session))
}

/// Other clients that have used the client id of a connection, as its broker reports (I17).
pub(crate) fn takeovers(session: &Name, stats: &SessionStats) -> Option<Symptom> {
    (stats.takeovers > 0).then(|| {
        let summary = format!("another client has used the client id of session {session}");
        Symptom::new(ConditionType::ClientIdTaken, summary)
            .because("session_taken_over (0x8e)")
            .of_session(session)
            .counted(stats.takeovers)
    })
}

/// Repeated closes without a reason. They are no evidence of another client (I36).
pub(crate) fn unexplained_closes(session: &Name, stats: &SessionStats) -> Option<Symptom> {
    (stats.suspected_collisions > 0).then(|| {
        let summary = format!("new connections of session {session} have ended again and again");
        Symptom::new(ConditionType::ConnectionUnstable, summary)
            .because("a guess: the line breaks, or another client uses the same client id")
            .of_session(session)
            .counted(stats.suspected_collisions)
    })
}
