//! The document that says which filters the brokers keep for a client id. A reader writes it, and a connection
//! learns from it which brokers have its session.

use std::collections::BTreeMap;

use bridge_core::{Document, StateStore, Stored};

use crate::SessionConfig;

/// Its name ends with a digest of the client id.
static DOCUMENT: Document<FiltersByBroker> = Document::json("filters-", 1);

/// For each broker, its filters with their audiences.
pub(crate) type FiltersByBroker = BTreeMap<String, BTreeMap<String, String>>;

pub(crate) fn document_of(config: &SessionConfig) -> Document<FiltersByBroker> {
    let digest = blake3::hash(config.client_id.as_bytes());
    DOCUMENT.with_suffix(format_args!("{:.16}", digest.to_hex().as_str()))
}

/// The brokers that have filters in the record. The reader loads it too, and reports if that fails.
pub(crate) async fn recorded_brokers(
    config: &SessionConfig,
    store: &dyn StateStore,
) -> Vec<String> {
    match document_of(config).read(store).await {
        Ok(Stored::Found(mut by_broker)) => {
            by_broker.retain(|_, filters| !filters.is_empty());
            by_broker.into_keys().collect()
        }
        _ => Vec::new(),
    }
}
