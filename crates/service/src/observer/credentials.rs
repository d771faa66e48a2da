//! The credentials and the certificates that the bridge depends on.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::{Name, Timestamp};
use bridge_net::credentials::{CredentialStore, RenewalFault};
use bridge_net::keys::{CertificateExpiry, CertificateKind};
use bridge_runtime::{ConditionType, Symptom};
use bridge_transport_kit::{Roles, Session};

use crate::config::Config;
use crate::telemetry::metrics::Samples;
use crate::telemetry::polled::Polled;

/// How often the files of certificates are read.
const POLL_INTERVAL: Duration = Duration::from_secs(4);

/// When each certificate expires, by its place in the configuration and its kind.
type Expiries = BTreeMap<(String, CertificateKind), Timestamp>;

/// The one list of all certificates. The condition and the metric are both made from it.
pub(crate) struct Certificates {
    /// `None` if the configuration names no such file.
    files: Option<Polled<Expiries>>,
}

impl Certificates {
    pub(crate) fn new(config: &Config) -> Self {
        let files = config.files.iter().filter_map(|(field, path)| {
            let kind = CertificateKind::of_field(field.rsplit('.').next()?)?;
            Some((field.clone(), kind, path.clone()))
        });
        let files: Vec<_> = files.collect();
        let has_files = !files.is_empty();
        let read = move || {
            let mut all = Expiries::new();
            for (field, kind, path) in &files {
                add(&mut all, field, kind.read(path));
            }
            Some(all)
        };
        Self {
            files: has_files.then(|| Polled::new(POLL_INTERVAL, read)),
        }
    }

    pub(crate) fn symptoms(&self, config: &Config, now: Timestamp) -> Vec<Symptom> {
        let all = self.list(config).into_iter();
        let due = all.filter(|((_, kind), expiry)| expiry.since(now) < kind.notice());
        let symptom = |((field, kind), expiry): ((String, _), Timestamp)| {
            let what = match kind {
                CertificateKind::Own | CertificateKind::Pinned => "the certificate in",
                CertificateKind::Replaced => "the replaced certificate, which is still in use for",
                CertificateKind::Authority => "the authority in",
                CertificateKind::RevocationList => "a revocation list in",
                CertificateKind::Server => "the certificate of the server of",
                CertificateKind::TokenServer => "the certificate of the token server of",
            };
            let (state, verb) = if expiry <= now {
                ("has expired", "was")
            } else {
                ("expires soon", "is")
            };
            let summary = format!("{what} {field} {state}");
            let symptom = Symptom::new(ConditionType::CertificateExpiring, summary);
            of_field(
                symptom.because(format!("it {verb} valid until {expiry}")),
                &field,
            )
        };
        due.map(symptom).collect()
    }

    pub(crate) fn metrics(&self, config: &Config, samples: &mut Samples) {
        for ((field, kind), expiry) in self.list(config) {
            let session = session_of(&field);
            samples.gauge(
                "bridge_tls_certificate_expiry_timestamp_seconds",
                "When a certificate or a revocation list ends that the bridge depends on, in seconds since 1970.",
                &[
                    ("field", &field),
                    ("kind", kind.as_str()),
                    ("session", session.as_ref().map_or("", Name::as_str)),
                ],
                expiry.as_millis() / 1_000,
            );
        }
    }

    fn list(&self, config: &Config) -> Expiries {
        let mut all = self.files.as_ref().map_or_default(Polled::get);
        for (section, store) in stores(config) {
            add(&mut all, &section, store.certificates());
        }
        all
    }
}

/// The credentials that are not renewed.
pub(crate) fn renewal_faults(config: &Config) -> Vec<Symptom> {
    let mut found = Vec::new();
    for (section, store) in stores(config) {
        let owner = session_of(&section).map_or_else(
            || format!("the {section}"),
            |name| format!("session {name}"),
        );
        for fault in store.faults() {
            let (summary, cause) = match fault {
                RenewalFault::UnusableFile(error) => (
                    format!("{owner} cannot use one of its files"),
                    error.to_string(),
                ),
                RenewalFault::NoToken(error) => {
                    (format!("{owner} gets no new token"), error.to_string())
                }
                RenewalFault::Refused { what, reason } => (
                    format!(
                        "{owner} cannot log in with its new {what}, and goes on with what worked last"
                    ),
                    reason,
                ),
            };
            let symptom = Symptom::new(ConditionType::CredentialsNotRenewed, summary);
            found.push(of_field(symptom.because(cause), &section));
        }
    }
    found
}

/// Lets the settings after a reload go on with the credentials in use, where the servers are the same.
pub(crate) fn continue_after_reload(old: &Config, new: &Config) {
    for (name, session) in &new.sessions {
        let urls = |session: &dyn Session| session.info(Roles::SOURCE).urls;
        let mut earlier = old.sessions.iter();
        let earlier = earlier.find(|(other, _)| old.session_id(other) == new.session_id(name));
        let earlier = earlier.filter(|(_, earlier)| urls(&***earlier) == urls(&**session));
        if let Some((store, earlier)) = session
            .credentials()
            .zip(earlier.and_then(|it| it.1.credentials()))
        {
            store.continue_from(earlier);
        }
    }
    // A change of a database needs a restart.
    for ((_, store), (_, earlier)) in databases(new).zip(databases(old)) {
        store.continue_from(earlier);
    }
}

/// The credentials of each session and database, with the path of its section.
fn stores(config: &Config) -> impl Iterator<Item = (String, &CredentialStore)> {
    let sessions = config.sessions.iter();
    let sessions =
        sessions.filter_map(|(name, it)| Some((format!("sessions.{name}"), it.credentials()?)));
    sessions.chain(databases(config))
}

fn databases(config: &Config) -> impl Iterator<Item = (String, &CredentialStore)> {
    let queue = config.shared_queue().map(|queue| &queue.database);
    let lease = config
        .lease
        .as_ref()
        .and_then(|lease| lease.store.database());
    let all = [("store", queue), ("lease", lease)].into_iter();
    all.filter_map(|(section, database)| Some((section.to_owned(), database?.credentials())))
}

fn add(all: &mut Expiries, field: &str, found: Vec<CertificateExpiry>) {
    for CertificateExpiry { kind, at } in found {
        let earliest = all.entry((field.to_owned(), kind)).or_insert(at);
        *earliest = at.min(*earliest);
    }
}

fn session_of(field: &str) -> Option<Name> {
    field
        .strip_prefix("sessions.")?
        .split('.')
        .next()?
        .parse()
        .ok()
}

fn of_field(symptom: Symptom, field: &str) -> Symptom {
    match session_of(field) {
        Some(session) => symptom.of_session(&session),
        None => symptom,
    }
}
