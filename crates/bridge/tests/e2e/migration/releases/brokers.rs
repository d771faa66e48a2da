//! Two brokers whose state is kept beside the data of a release.

use std::fs;
use std::path::Path;

use bridge_testkit::{Mosquitto, Proxy, TunnelProxy};

/// Stored subscriptions, client ids and exchanges belong to the URL of a broker. So these brokers have the same
/// URLs in each run: only a tunnel knows their host names.
pub(super) struct Brokers {
    pub(super) plant: Mosquitto,
    pub(super) cloud: Mosquitto,
    pub(super) to_plant: Proxy,
    pub(super) to_cloud: Proxy,
    tunnel: TunnelProxy,
}

impl Brokers {
    pub(super) const ALLOW_ALL: &str = "topic readwrite #\n";

    pub(super) async fn start() -> Self {
        let broker = || Mosquitto::builder().persistence(true);
        let cloud = broker().acl(Self::ALLOW_ALL);
        let (plant, cloud) = tokio::join!(broker().start(), cloud.start());
        let to_plant = Proxy::start(plant.port()).await;
        let to_cloud = Proxy::start(cloud.port()).await;
        let tunnel = TunnelProxy::start().await;
        tunnel.lead("plant.test:1883", to_plant.port());
        tunnel.lead("cloud.test:1883", to_cloud.port());
        Self {
            plant,
            cloud,
            to_plant,
            to_cloud,
            tunnel,
        }
    }

    /// Starts the brokers with the state that [`Self::keep`] has written to `folder`.
    pub(super) async fn restore(folder: &Path) -> Self {
        let mut brokers = Self::start().await;
        for (file, broker) in brokers.with_files() {
            broker.stop().await;
            fs::copy(folder.join(file), broker.saved_data()).unwrap();
            broker.restart().await;
        }
        brokers
    }

    /// Stops the brokers, and writes their sessions and retained messages to `folder`.
    pub(super) async fn keep(mut self, folder: &Path) {
        for (file, broker) in self.with_files() {
            broker.stop().await;
            fs::copy(broker.saved_data(), folder.join(file)).unwrap();
        }
    }

    /// The section `sessions`. The brokers keep these sessions for a hundred years.
    pub(super) fn sessions(&self, client_id: &str, mode: &str) -> String {
        let port = self.tunnel.port();
        let fields = format!(
            "client_id: {client_id}, session_mode: {mode}, session_expiry: 36500d, \
             proxy: {{ url: 'http://127.0.0.1:{port}' }}"
        );
        format!(
            "sessions:
  plant: {{ url: 'mqtt://plant.test:1883', {fields} }}
  cloud: {{ url: 'mqtt://cloud.test:1883', {fields} }}"
        )
    }

    fn with_files(&mut self) -> [(&str, &mut Mosquitto); 2] {
        [("plant.db", &mut self.plant), ("cloud.db", &mut self.cloud)]
    }
}
