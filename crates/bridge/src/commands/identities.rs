//! Shows the client ids of the sessions in the answer of `mqtt-bridge check`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use bridge_core::Name;
use bridge_service::{Identity, Suffix};
use serde_json::{Value, json};

/// One line for each session whose client id has a suffix, and so is not in the configuration file.
pub(crate) fn render(identities: &BTreeMap<Name, Identity>) -> String {
    let mut text = String::new();
    for (session, identity) in identities {
        let Some(suffix) = identity.suffix else {
            continue;
        };
        let mode = identity.mode.as_str();
        // Writing into a String cannot fail.
        let _ = write!(
            text,
            "    session {session}, {mode}: connects as {}",
            identity.client_id
        );
        if let Some(publisher) = &identity.publisher_client_id {
            let _ = write!(text, ", publishes as {publisher}");
        }
        text.push_str(match suffix {
            Suffix::Hostname => " on this host\n",
            Suffix::Nonce => " or the like: the nonce is new at each start\n",
        });
    }
    text
}

/// All sessions, as JSON.
pub(crate) fn to_json(identities: &BTreeMap<Name, Identity>) -> Value {
    let one = |(session, identity): (&Name, &Identity)| {
        json!({
            "session": session.as_str(),
            "session_mode": identity.mode.as_str(),
            "client_id_suffix": identity.suffix.map(Suffix::as_str),
            "client_id": identity.client_id,
            "publisher_client_id": identity.publisher_client_id,
        })
    };
    identities.iter().map(one).collect()
}
