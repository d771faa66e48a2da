//! Where messages wait, and the contract between the service and a store.

pub(crate) mod clock;
pub(crate) mod disk;
pub(crate) mod documents;
pub(crate) mod journal;
pub(crate) mod postgres;
pub(crate) mod shared;

use std::fmt;
use std::sync::Arc;

use bridge_config::{Cursor, Schema};
use bridge_core::{BoxFuture, Clock, Permit, PluginSettings, StateStore, Store};
use bridge_files::StateFolder;
use bridge_runtime::ServiceFacts;
use bridge_trail::Trail;

use self::shared::Replica;
use crate::config::Config;
use crate::config::store::StoreKind;
use crate::error::ServiceError;
use crate::telemetry::metrics::Samples;

/// The folder of the trail in the data folder.
pub const TRAIL: &str = "trail";
/// The folder of the archive in the data folder.
pub const ARCHIVE: &str = "archive";

/// A kind of store in the [`Registry`](crate::Registry).
pub trait StoreProvider: Send + Sync + fmt::Debug {
    /// The key that chooses this store under `store` in the configuration file.
    fn name(&self) -> &'static str;

    /// The fields of `store.<name>`. The default is none.
    fn schema(&self) -> Schema {
        Schema::of_named([])
    }

    /// Reads `store.<name>`; `None` after an error was reported. [`Self::open`] finds the result in
    /// [`Config::store`].
    fn read(&self, section: &Cursor<'_>) -> Option<PluginSettings> {
        section
            .check_keys(&self.schema())
            .then(PluginSettings::default)
    }

    /// Opens the store. A store that works with the data folder also locks it. The future may be
    /// dropped before its end.
    ///
    /// # Errors
    /// The service does not start. A store whose server is unavailable should open nevertheless, and let
    /// its requests wait.
    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>>;
}

/// What a store gets when it is opened.
pub struct StoreContext<'a> {
    /// The configuration.
    pub config: &'a Config,
    /// The clock of the service.
    pub clock: &'a Arc<dyn Clock>,
    /// A store with threads of its own calls this on each one that has become idle.
    pub on_idle: Option<fn()>,
    /// Begins to ask for the lease of the exclusive sessions, and returns its permit, or `None` if
    /// the configuration has no lease. Otherwise the service asks only when the store is open, so
    /// that a replica that still reads its journal does not become the active one.
    pub lease: &'a (dyn Fn() -> Option<Arc<dyn Permit>> + Sync),
}

/// An open store, as the service sees it. The defaults are right for a store that belongs to one
/// process.
pub trait OpenStore: Send + Sync + fmt::Debug {
    /// The queues.
    fn store(&self) -> Arc<dyn Store>;

    /// Where the bridge keeps its records, if not in the data folder.
    fn state(&self) -> Option<Arc<dyn StateStore>> {
        None
    }

    /// The part of this process in the store, if replicas share it.
    fn replica(&self) -> Option<&Replica> {
        None
    }

    /// Called once with the open trail and its archive, which may share a disk with this store.
    fn use_trail(&self, trail: &Trail) {
        let _ = trail;
    }

    /// Called at a reload, before the new sessions start.
    fn reconfigure(&self, config: &Config) {
        let _ = config;
    }

    /// Adds the metrics of the store. This must not wait for a disk or a server.
    fn metrics(&self, samples: &mut Samples) {
        let _ = samples;
    }

    /// Adds what is wrong with the store. The bindings report failed requests themselves. This must
    /// not wait for a disk or a server.
    fn add_facts(&self, facts: &mut ServiceFacts) {
        let _ = facts;
    }

    /// Closes files and gives up locks. This is the last step of a stop; the caller limits its time.
    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// Where a bridge with this configuration has its records, for commands that work without the bridge.
pub fn state_of(config: &Config) -> Arc<dyn StateStore> {
    let folder = || Arc::new(StateFolder::of_data_dir(&config.data_dir)) as _;
    postgres::shared_state(config).unwrap_or_else(folder)
}

/// The part of a store that reads its section of the file.
pub(crate) fn kind_of(store: Arc<dyn StoreProvider>) -> StoreKind {
    StoreKind {
        name: store.name(),
        schema: store.schema(),
        read: Arc::new(move |section| store.read(section)),
    }
}
