//! The documents that go with a lease, in an annotation of a second `Lease` object.
//!
//! In the object of the lease itself, each renewal would write them again, and each change of a
//! document would conflict with a renewal.

use std::collections::BTreeMap;

use bridge_core::{BoxFuture, Name, StateStore, StoreError};
use k8s_openapi::api::coordination::v1::Lease as LeaseObject;

use super::api::{LeaseApi, WriteMode, new_object, state_name};
use crate::LeaseStoreError;

/// Its value is a JSON object with all documents.
const ANNOTATION: &str = "mqtt-bridge/documents";
/// Kubernetes allows 256 KiB for all annotations of an object. The rest is for those of other tools.
const MAX_BYTES: usize = 250 * 1_024;

#[derive(Debug)]
pub(super) struct LeaseDocuments {
    api: LeaseApi,
    /// The name of the object.
    name: String,
}

impl LeaseDocuments {
    pub(super) fn new(api: LeaseApi, lease: &Name) -> Self {
        let name = state_name(lease);
        Self { api, name }
    }

    async fn read(&self) -> Result<(LeaseObject, BTreeMap<String, String>), StoreError> {
        let object = self.api.get(&self.name).await;
        let object = object.map_err(|error| self.failure("read", reason(error)))?;
        let object = object.unwrap_or_else(|| new_object(&self.name));
        let annotations = object.metadata.annotations.as_ref();
        let text = annotations.and_then(|all| all.get(ANNOTATION));
        let documents = serde_json::from_str(text.map_or("{}", String::as_str));
        let documents = documents.map_err(|error| {
            let name = &self.name;
            let why =
                format!("{ANNOTATION} is damaged: {error}; run `kubectl delete lease {name}`");
            self.failure("read", why)
        })?;
        Ok((object, documents))
    }

    fn failure(&self, action: &'static str, error: String) -> StoreError {
        StoreError::Io {
            action,
            place: format!("the state of the bridge in {}", self.api),
            error,
        }
    }
}

impl StateStore for LeaseDocuments {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        Box::pin(async move { Ok(self.read().await?.1.remove(name)) })
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        Box::pin(async move {
            // A conflict may come from a change of another document.
            loop {
                let (mut object, mut documents) = self.read().await?;
                if documents.remove(name).as_deref() != old {
                    return Ok(false);
                }
                documents.extend(new.map(|new| (name.to_owned(), new.to_owned())));
                let text = serde_json::Value::from_iter(documents).to_string();
                if text.len() > MAX_BYTES {
                    let why = format!(
                        "it has {} bytes, but the Lease {} has room for {MAX_BYTES}; use fewer \
                         topic filters, or a lease in PostgreSQL",
                        text.len(),
                        self.name
                    );
                    return Err(self.failure("write", why));
                }
                let annotations = object.metadata.annotations.get_or_insert_default();
                annotations.insert(ANNOTATION.to_owned(), text);
                let written = self.api.put(&object, WriteMode::Store).await;
                if written.map_err(|error| self.failure("write", reason(error)))? {
                    return Ok(true);
                }
            }
        })
    }
}

/// The text of an error without the name of the store.
fn reason(error: LeaseStoreError) -> String {
    match error {
        LeaseStoreError::Unreachable { why, .. } => why,
        LeaseStoreError::Unusable { why, remedy, .. } => format!("{why}; {remedy}"),
        LeaseStoreError::TimedOut { .. } => error.to_string(),
    }
}
