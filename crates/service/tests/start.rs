//! A start that fails leaves nothing behind.
#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::sync::Arc;
use std::time::Duration;

use bridge_config::{Cursor, Schema};
use bridge_core::{BoxFuture, Permission, PluginSettings, StoreError, SystemClock};
use bridge_lease::{FileLease, LeaseClaim, LeaseOwner, LeaseStore as _};
use bridge_service::{
    Environment, OpenStore, Registry, Service, ServiceError, StoreContext, StoreProvider,
};

/// Asks for the lease while it opens, like the shared queue, and fails when it has the lease.
#[derive(Debug)]
struct Failing;

#[derive(serde::Deserialize, schemars::JsonSchema)]
struct NoSettings {}

impl StoreProvider for Failing {
    fn name(&self) -> &'static str {
        "journal"
    }

    fn schema(&self) -> Schema {
        Schema::of::<NoSettings>()
    }

    fn read(&self, _: &Cursor<'_>) -> Option<PluginSettings> {
        Some(PluginSettings::default())
    }

    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>> {
        Box::pin(async {
            (context.lease)()
                .unwrap()
                .changed(Permission::Withheld)
                .await;
            Err(StoreError::Closed.into())
        })
    }
}

#[tokio::test]
async fn i18_a_start_that_fails_gives_the_lease_back() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("bridge.yaml");
    let yaml = "
bridge: { id: pair }
data_dir: .
lease: { store: file, path: lease }
sessions:
  plant: { url: 'mqtt://127.0.0.1:1', client_id: plant, session_mode: exclusive }
  cloud: { url: 'mqtt://127.0.0.1:2', client_id: cloud }
routes:
  up: { from: { session: plant, topics: [a] }, bindings: { cloud: { session: cloud } } }
";
    std::fs::write(&file, yaml).unwrap();
    let (config, _) = Registry::default().load(&file).unwrap();
    let environment = Environment {
        registry: Registry::default().with_store(Arc::new(Failing)),
        ..Environment::default()
    };
    Service::start(config, environment).await.unwrap_err();

    let other = LeaseClaim {
        name: "pair".parse().unwrap(),
        owner: LeaseOwner::new("other").unwrap(),
        ttl: Duration::from_secs(15),
    };
    let lease = FileLease::new(folder.path().join("lease"), Arc::new(SystemClock::new()));
    lease.acquire(&other).await.unwrap();
}
