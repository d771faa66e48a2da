//! Secrets in files are read again while the bridge runs.

use std::time::Duration;

use bridge_core::Name;
use bridge_transport_kit::LinkFault;
use tracing::warn;

/// After this time, files with secrets are read again.
pub(crate) const READ_AGAIN: Duration = Duration::from_secs(10);

pub(crate) fn log_failed_renewal(session: &Name, fault: &LinkFault) {
    warn!(
        event = "credential_renewal_failed",
        %session,
        reason = %fault,
        "cannot renew a token, a password or a signing key; retrying, and using the old one while it is valid"
    );
}
