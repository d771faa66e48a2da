//! What the counters and the certificates of the sessions say is wrong.

use std::path::PathBuf;
use std::time::Duration;

use bridge_core::{Name, Timestamp};
use bridge_net::keys::certificate_expiry;
use bridge_runtime::{ConditionType, Symptom};
use bridge_transport_kit::SessionStats;

use crate::config::Config;
use crate::promise::Promise;
use crate::sessions::roles;
use crate::telemetry::polled::Polled;

/// A certificate is a condition from this long before it expires.
const CERTIFICATE_NOTICE: Duration = Duration::from_secs(14 * 86_400);

/// How often the files of certificates are read.
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(4);

/// When the certificates in files expire, each with its owner.
pub(crate) type CertificateFiles = Polled<Vec<(String, Timestamp)>>;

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
        (stats.too_large, "messages larger than max_packet_size"),
        (
            stats.invalid_topics + stats.invalid_properties,
            "messages with an invalid topic or property",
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

/// Watches the certificates whose expiry no connection reports; `None` if there are none.
pub(crate) fn certificate_files(config: &Config) -> Option<CertificateFiles> {
    let sessions = config.sessions.iter().filter_map(|(name, session)| {
        Some((
            format!("session {name}"),
            session.info(roles(config, name)).certificate_file?,
        ))
    });
    let admin = config.admin.as_ref().and_then(|admin| admin.tls.as_ref());
    let admin = admin.map(|tls| ("the admin API".to_owned(), tls.certificate.clone()));
    let lease = config
        .lease
        .as_ref()
        .and_then(|lease| lease.store.database());
    let database = config.shared_queue().map(|queue| &queue.database).or(lease);
    let database = database.and_then(|database| database.client_certificate());
    let database = database.map(|files| {
        (
            "the bridge for PostgreSQL".to_owned(),
            files.certificate.clone(),
        )
    });
    let files: Vec<(String, PathBuf)> = sessions.chain(admin).chain(database).collect();
    (!files.is_empty()).then(|| {
        Polled::new(CERTIFICATE_POLL_INTERVAL, move || {
            let expiries = files
                .iter()
                .filter_map(|(owner, path)| Some((owner.clone(), certificate_expiry(path)?)));
            Some(expiries.collect())
        })
    })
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
