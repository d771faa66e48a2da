//! `InfluxDB` 1, as a real HTTP server that takes batches of lines.

use serde_json::Value;
use tempfile::TempDir;

use super::TIMEOUT;
use crate::program::{Server, installed};
use crate::{PortLease, http};

/// A running `InfluxDB` with the database `test`. It is killed on drop.
#[derive(Debug)]
pub struct InfluxDb {
    _server: Server,
    ports: [PortLease; 2],
    _folder: TempDir,
}

impl InfluxDb {
    /// Starts the server.
    pub async fn start() -> Self {
        let (ports, folder) = (
            [PortLease::take(), PortLease::take()],
            TempDir::new().unwrap(),
        );
        let [port, backup] = [ports[0].port(), ports[1].port()];
        let config = format!(
            "reporting-enabled = false\nbind-address = '127.0.0.1:{backup}'\n\
             [meta]\ndir = 'meta'\n[data]\ndir = 'data'\nwal-dir = 'wal'\n\
             [monitor]\nstore-enabled = false\n\
             [http]\nbind-address = '127.0.0.1:{port}'\nlog-enabled = false\n"
        );
        std::fs::write(folder.path().join("influxdb.conf"), config).unwrap();
        let mut command = installed("influxd");
        command
            .args(["-config", "influxdb.conf"])
            .current_dir(&folder);
        let influx = Self {
            _server: Server::listening(&mut command, &folder.path().join("log"), port).await,
            ports,
            _folder: folder,
        };
        influx.query("CREATE+DATABASE+test").await;
        influx
    }

    /// The port.
    pub const fn port(&self) -> u16 {
        self.ports[0].port()
    }

    /// The URL that takes lines.
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}/write?db=test", self.port())
    }

    /// How many points of a measurement have the field `value`.
    pub async fn count(&self, measurement: &str) -> u64 {
        let query = format!("SELECT+count(value)+FROM+{measurement}");
        let count = &self.query(&query).await["results"][0]["series"][0]["values"][0][1];
        count.as_u64().unwrap_or(0)
    }

    async fn query(&self, query: &str) -> Value {
        let path = format!("/query?db=test&q={query}");
        let response = http::request_within(TIMEOUT, self.port(), "POST", &path, &[], "").await;
        serde_json::from_str(&response.unwrap().body).unwrap()
    }
}
