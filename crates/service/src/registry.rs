//! The transports and the stores that a program has.

use std::ops::Deref;
use std::sync::Arc;

use bridge_config::{Config, ConfigLoader};
use bridge_transport_kit::Transport;

use crate::storage::StoreProvider;
use crate::storage::journal::JournalProvider;
use crate::storage::postgres::PostgresProvider;

/// The transports other than MQTT that this build has.
const TRANSPORTS: &[&dyn Transport] = &[
    #[cfg(feature = "http")]
    &bridge_transport_http::Http,
    #[cfg(feature = "kafka")]
    &bridge_transport_kafka::Kafka,
    #[cfg(feature = "redis")]
    &bridge_transport_redis::Redis,
];

/// The transports and the stores of a program. It reads configuration files as a [`ConfigLoader`].
#[derive(Debug, Clone)]
pub struct Registry {
    loader: Arc<ConfigLoader>,
    stores: Vec<Arc<dyn StoreProvider>>,
}

impl Registry {
    /// The built-in transports and stores, and `transports`. These replace built-in ones that have
    /// the same scheme.
    pub fn new(transports: &[&'static dyn Transport]) -> Self {
        Self {
            loader: Arc::new(ConfigLoader::new([transports, TRANSPORTS].concat())),
            stores: vec![Arc::new(PostgresProvider), Arc::new(JournalProvider)],
        }
    }

    /// Adds a store. It is asked before the others whether it serves a configuration.
    pub fn with_store(mut self, store: Arc<dyn StoreProvider>) -> Self {
        self.stores.insert(0, store);
        self
    }

    /// The store for a configuration.
    pub(crate) fn store(&self, config: &Config) -> &dyn StoreProvider {
        let store = self.stores.iter().find(|store| store.serves(config));
        store.map_or(&JournalProvider, |store| &**store)
    }
}

impl Default for Registry {
    fn default() -> Self {
        Self::new(&[])
    }
}

impl Deref for Registry {
    type Target = ConfigLoader;

    fn deref(&self) -> &ConfigLoader {
        &self.loader
    }
}
