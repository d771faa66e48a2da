//! The section `store`: which store of the registry the messages wait in, and its settings.

use std::sync::Arc;
use std::time::Duration;

use bridge_config::{Cursor, Schema, listed};
use bridge_core::PluginSettings;
use bridge_lease::LeaseSettings;
use bridge_postgres::PostgresSettings;

/// The name of the store of a configuration without `store`.
pub(crate) const JOURNAL: &str = "journal";

/// Reads the section of one kind of store. Each [`StoreProvider`](crate::StoreProvider) gives one.
#[derive(Clone)]
pub(crate) struct StoreKind {
    pub(crate) name: &'static str,
    pub(crate) schema: Schema,
    pub(crate) read: Arc<ReadSettings>,
}

type ReadSettings = dyn Fn(&Cursor<'_>) -> Option<PluginSettings>;

/// The store that a configuration names. The default is the journal.
#[derive(Debug, Clone, PartialEq)]
pub struct StoreConfig {
    /// The [name](crate::StoreProvider::name) of the store.
    pub name: &'static str,
    /// What the store has [read](crate::StoreProvider::read) from the file.
    pub settings: PluginSettings,
}

/// The queue that replicas share.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedQueue {
    /// The database with the queue and the leases.
    pub database: PostgresSettings,
    /// The name of this replica, for people.
    pub instance_id: String,
    /// The times of the leases.
    pub lease: LeaseSettings,
    /// How long a member of a `$share` group may be away before another one drains its session.
    pub member_timeout: Duration,
}

impl Default for StoreConfig {
    fn default() -> Self {
        Self {
            name: JOURNAL,
            settings: PluginSettings::default(),
        }
    }
}

/// The possible fields of `store`. Of two stores with one name, the first one is used.
pub(super) fn schema(stores: &[StoreKind]) -> Schema {
    Schema::of_named(
        stores
            .iter()
            .rev()
            .map(|store| (store.name, store.schema.clone())),
    )
}

/// Reads `store`.
pub(super) fn read(root: &Cursor<'_>, stores: &[StoreKind]) -> Option<StoreConfig> {
    let section = root.at("store");
    if !section.exists() {
        return Some(StoreConfig::default());
    }
    let schema = schema(stores);
    section.check_keys(&schema).then_some(())?;
    let names: Vec<_> = schema.fields().collect();
    let mut written = names.iter().filter(|name| section.has(name));
    let (Some(&name), None) = (written.next(), written.next()) else {
        let remedy = format!("choose one of {}", listed(&names));
        return section.reject("this section needs the name of exactly one store", &remedy);
    };
    let store = stores.iter().find(|store| store.name == name)?;
    let settings = (store.read)(&section.at(name))?;
    if settings.get::<SharedQueue>().is_some() {
        let why = format!(
            "with `store.{name}`, the leases and the waiting messages are in that database"
        );
        root.no_effect("lease", &why);
    }
    Some(StoreConfig {
        name: store.name,
        settings,
    })
}
