//! A store from outside the product passes the conformance suite, and a service uses it.

use std::sync::Arc;
use std::time::Duration;

use bridge_config::{Cursor, Schema};
use bridge_control::InjectTarget;
use bridge_core::{BoxFuture, DeliveryStore as _, Message, PluginSettings, Store, Topic};
use bridge_service::{
    Environment, OpenStore, Registry, Samples, Service, ServiceError, StoreContext, StoreProvider,
};
use bridge_testkit::store_conformance::StoreUnderTest;
use bridge_testkit::{MemoryStore, PortLease, wait_until};

/// Keeps the messages in memory.
#[derive(Debug, Clone, Default)]
struct InMemory(Arc<MemoryStore>);

/// The section `store.memory`.
#[derive(PartialEq, serde::Deserialize, schemars::JsonSchema)]
struct MemorySettings {
    /// The name of the store in the log.
    label: String,
}

impl StoreProvider for InMemory {
    fn name(&self) -> &'static str {
        "memory"
    }

    fn schema(&self) -> Schema {
        Schema::of::<MemorySettings>()
    }

    fn read(&self, section: &Cursor<'_>) -> Option<PluginSettings> {
        section.parse::<MemorySettings>().map(PluginSettings::new)
    }

    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>> {
        let settings = context.config.store.settings.get::<MemorySettings>();
        assert!(settings.is_some_and(|settings| settings.label == "test"));
        Box::pin(async { Ok(Arc::new(self.clone()) as _) })
    }
}

impl OpenStore for InMemory {
    fn store(&self) -> Arc<dyn Store> {
        self.0.clone()
    }

    fn metrics(&self, samples: &mut Samples) {
        let bindings = self.0.bindings().len() as u64;
        samples.gauge("memory_bindings", "Bindings with messages.", &[], bindings);
    }
}

impl StoreUnderTest for InMemory {
    fn store(&self) -> &dyn Store {
        &*self.0
    }
}

bridge_testkit::store_conformance_tests!(InMemory::default());

#[tokio::test]
async fn two_bridges_in_one_process_each_keep_their_messages_in_their_own_store() {
    let nobody = PortLease::take();
    let mut bridges = Vec::new();
    for messages in [1, 2] {
        let (folder, store) = (tempfile::tempdir().unwrap(), InMemory::default());
        let (file, port) = (folder.path().join("bridge.yaml"), nobody.port());
        let yaml = format!(
            "bridge: {{ id: test }}\n\
             data_dir: .\n\
             store: {{ memory: {{ label: test }} }}\n\
             sessions:\n  \
               plant: {{ url: 'mqtt://127.0.0.1:{port}', client_id: plant }}\n  \
               cloud: {{ url: 'mqtt://127.0.0.1:{port}', client_id: cloud }}\n\
             routes:\n  \
               up:\n    \
                 from: {{ session: plant, topics: ['in/#'] }}\n    \
                 bindings: {{ cloud: {{ session: cloud, topic: 'out/{{topic}}' }} }}\n"
        );
        std::fs::write(&file, yaml).unwrap();
        let refused = Registry::default().load(&file).unwrap_err().to_string();
        assert!(refused.contains("unknown field `memory`"), "{refused}");
        let environment = Environment {
            registry: Registry::default().with_store(Arc::new(store.clone())),
            ..Environment::default()
        };
        let (config, _) = environment.registry.load(&file).unwrap();
        let service = Service::start(config, environment).await.unwrap();
        for _ in 0..messages {
            let message = Message::new(Topic::parse("in/1").unwrap(), "21.5");
            let (control, route) = (service.control(), "up".parse().unwrap());
            let injected = control.inject(&route, message, InjectTarget::Pipeline, None);
            assert!(injected.await.unwrap().stored);
        }
        bridges.push((service, store, folder, messages));
    }
    for (service, store, folder, messages) in bridges {
        let binding = "up/cloud@cloud@test".parse().unwrap();
        wait_until("the messages wait", Duration::from_secs(30), || {
            store.0.usage(&binding).queue.entries == messages
        })
        .await;
        let metrics = service.observer().metrics();
        assert!(
            metrics
                .iter()
                .any(|family| family.name() == "memory_bindings")
        );
        assert_eq!(service.shutdown().await.unwrap().queued, messages);
        assert!(!folder.path().join("journal").exists());
    }
}
