//! The term of a lease, as an annotation of its `Lease` object.

use std::time::Duration;

use bridge_core::Timestamp;
use k8s_openapi::api::coordination::v1::Lease as LeaseObject;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff;
use serde::Deserialize;
use serde_json::json;

use crate::{AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseOwner};

const ANNOTATION: &str = "mqtt-bridge/term";

/// The latest term.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StoredTerm {
    pub(super) owner: LeaseOwner,
    pub(super) token: FencingToken,
    /// Increases with each renewal, so that other processes notice the renewal.
    pub(super) renewals: u64,
    pub(super) ttl: Duration,
    pub(super) held: bool,
}

/// Why the bridge may not use a `Lease` object.
#[derive(Debug, thiserror::Error)]
pub(super) enum ForeignLease {
    #[error("is held by {0:?}, which is not a bridge")]
    Holder(String),
    #[error("has a damaged annotation {ANNOTATION}: {0}")]
    Damaged(String),
    #[error("was written by a newer program, in version {0}")]
    Newer(u64),
}

/// The JSON in the annotation.
#[derive(Deserialize)]
struct TermAnnotation {
    /// The object for which the term was written.
    uid: Option<String>,
    owner: String,
    boot: String,
    token: FencingToken,
    renewals: u64,
    ttl_ms: u64,
    held: bool,
}

impl StoredTerm {
    /// A term that has just begun.
    pub(super) fn first(claim: &LeaseClaim, token: FencingToken) -> Self {
        Self {
            owner: claim.owner.clone(),
            token,
            renewals: 0,
            ttl: claim.ttl,
            held: true,
        }
    }

    /// The term of `object`. A copy of another object, for example from a backup, has none: its
    /// annotation may be out of date.
    pub(super) fn read_from(object: &LeaseObject) -> Result<Option<Self>, ForeignLease> {
        let annotations = object.metadata.annotations.as_ref();
        let Some(text) = annotations.and_then(|all| all.get(ANNOTATION)) else {
            let spec = object.spec.as_ref();
            return match spec.and_then(|spec| spec.holder_identity.as_deref()) {
                None | Some("") => Ok(None),
                Some(holder) => Err(ForeignLease::Holder(holder.to_owned())),
            };
        };
        let term: serde_json::Value = serde_json::from_str(text).map_err(damaged)?;
        // Version 1 has no such field.
        if let Some(version @ 2..) = term.get("version").and_then(serde_json::Value::as_u64) {
            return Err(ForeignLease::Newer(version));
        }
        let term = TermAnnotation::deserialize(term).map_err(damaged)?;
        if term.uid != object.metadata.uid {
            return Ok(None);
        }
        let boot = term.boot.parse().map_err(damaged)?;
        Ok(Some(Self {
            owner: LeaseOwner::of(term.owner, boot).map_err(damaged)?,
            token: term.token,
            renewals: term.renewals,
            ttl: Duration::from_millis(term.ttl_ms),
            held: term.held,
        }))
    }

    /// Writes the annotation. Also fills the standard fields, which only people and tools read.
    pub(super) fn write_to(&self, object: &mut LeaseObject, now: Timestamp) {
        let ttl_ms = u64::try_from(self.ttl.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
        let term = json!({
            "uid": object.metadata.uid,
            "owner": self.owner.instance(),
            "boot": self.owner.boot().to_string(),
            "token": self.token,
            "renewals": self.renewals,
            "ttl_ms": ttl_ms,
            "held": self.held,
        });
        let annotations = object.metadata.annotations.get_or_insert_default();
        annotations.insert(ANNOTATION.to_owned(), term.to_string());

        let now = i64::try_from(now.as_millis()).ok();
        let now = now.and_then(|now| jiff::Timestamp::from_millisecond(now).ok());
        let seconds = i32::try_from(ttl_ms.div_ceil(1_000)).unwrap_or(i32::MAX);
        let spec = object.spec.get_or_insert_default();
        spec.holder_identity = self.held.then(|| self.owner.instance().to_owned());
        spec.lease_duration_seconds = Some(seconds.max(1));
        spec.renew_time = now.map(MicroTime);
        if self.renewals == 0 {
            spec.acquire_time = now.map(MicroTime);
            let before = spec.lease_transitions;
            spec.lease_transitions = Some(before.map_or(0, |count| count.saturating_add(1)));
        }
    }

    /// Whether `owner` may begin the next term, if this one has been `unchanged` for so long.
    pub(super) fn check_free(
        &self,
        owner: &LeaseOwner,
        unchanged: Duration,
    ) -> Result<(), AcquireError> {
        let remaining = self.ttl.saturating_sub(unchanged);
        if self.held && self.owner != *owner && !remaining.is_zero() {
            return Err(AcquireError::Held(CurrentHolder {
                owner: self.owner.clone(),
                token: self.token,
                remaining,
            }));
        }
        Ok(())
    }
}

fn damaged(error: impl std::error::Error) -> ForeignLease {
    ForeignLease::Damaged(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_term_of_a_later_version_is_refused() {
        let mut object = LeaseObject::default();
        let annotations = object.metadata.annotations.get_or_insert_default();
        annotations.insert(ANNOTATION.to_owned(), r#"{"version":2}"#.to_owned());
        let read = StoredTerm::read_from(&object);
        assert!(matches!(read, Err(ForeignLease::Newer(2))), "{read:?}");
    }
}
