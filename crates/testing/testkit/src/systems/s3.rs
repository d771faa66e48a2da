//! SeaweedFS with its S3 API, the client `boto3`, and DuckDB.

use std::fs;
use std::ops::Range;
use std::path::Path;

use bridge_test_programs::seaweedfs_folder;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use super::{
    EndlessAnswer, Nginx, PythonClient, ServerMessage, SystemUnderTest, SystemWithAnswers,
    SystemWithLogin,
};
use crate::program::{Server, provided, run_client};
use crate::{PortLease, Proxy, RawPublish};

const SCRIPT: &str = include_str!("s3.py");
/// Each of these has a port for HTTP and one for gRPC.
const SERVICES: [&str; 4] = ["s3", "master", "volume", "filer"];

/// A running SeaweedFS with the bucket `test`. It is killed on drop.
///
/// The key `bridge` has only the right to write.
#[derive(Debug)]
pub struct SeaweedFs {
    server: Server,
    command: Command,
    ports: [[PortLease; 2]; 4],
    proxy: Proxy,
    folder: TempDir,
}

impl SeaweedFs {
    /// The secret of the key `bridge`.
    pub const SECRET: &str = "bridge-secret";

    /// The port of the S3 API.
    pub const fn port(&self) -> u16 {
        self.ports[0][0].port()
    }

    /// See `s3.py`.
    pub const fn client(&self) -> PythonClient {
        PythonClient {
            script: SCRIPT,
            port: self.port(),
        }
    }

    /// The rows that DuckDB reads from the objects below a folder of this machine, sorted by file.
    pub async fn read_folder(folder: &Path) -> Vec<Value> {
        let client = PythonClient {
            script: SCRIPT,
            port: 0,
        };
        client.values(&format!("read {}", folder.display())).await
    }

    /// Halts the server (SIGSTOP), or resumes it.
    pub fn set_halted(&self, halted: bool) {
        self.server.set_halted(halted);
    }
}

impl SystemWithLogin for SeaweedFs {
    const LOGIN_REFUSAL: &str = "SignatureDoesNotMatch";

    fn rotating_login(&self, file: &str) -> String {
        let secret = format!("secret_access_key: {}", Self::SECRET);
        let session = Self::session(&self.destination().0);
        session.replace(&secret, &format!("secret_access_key_file: '{file}'"))
    }

    async fn set_password(&mut self, password: &str) {
        let identities = identities().to_string().replace(Self::SECRET, password);
        fs::write(self.folder.path().join("s3.json"), identities).unwrap();
        self.kill().await;
        self.restart().await;
    }

    fn wrong_login(url: &str) -> String {
        Self::session(url).replace(Self::SECRET, "wrong-secret")
    }
}

impl SystemWithAnswers for SeaweedFs {
    const URL: &str = "http://127.0.0.1:PORT";
    const ENDLESS_ANSWERS: &[EndlessAnswer] = Nginx::ENDLESS_ANSWERS;
}

impl SystemUnderTest for SeaweedFs {
    const BINDING: &str = "path: '{topic}', batch: { linger: 50ms }";
    const REFUSAL: (&str, &str) = ("rejected", "at most 1024 bytes");
    const WHEN_MISSING: &str = "forbidden";
    /// SeaweedFS answers with 500 if a bucket is read-only or over its quota.
    const WHEN_FULL: &[&str] = &["link_down"];
    const UNACKNOWLEDGED: u64 = 0;

    fn session(url: &str) -> String {
        let secret = Self::SECRET;
        format!(
            "url: 's3://test', endpoint: '{url}', access_key_id: bridge, secret_access_key: {secret}"
        )
    }

    async fn start() -> Self {
        let folder = TempDir::new().unwrap();
        let ports = SERVICES.map(|_| [PortLease::take(), PortLease::take()]);
        fs::write(folder.path().join("s3.json"), identities().to_string()).unwrap();
        let mut command = weed("server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.peers=none");
        command.args([
            "-master.telemetry=false",
            "-master.volumeSizeLimitMB=64",
            "-volume.max=100",
        ]);
        command.args([
            "-s3",
            "-s3.config=s3.json",
            "-s3.port.iceberg=0",
            "-s3.iam=false",
        ]);
        for (service, [http, grpc]) in SERVICES.iter().zip(&ports) {
            command.arg(format!("-{service}.port={}", http.port()));
            command.arg(format!("-{service}.port.grpc={}", grpc.port()));
        }
        command.env("WEED_MASTER_VOLUME_GROWTH_COPY_1", "1");
        command.current_dir(&folder);
        let port = ports[0][0].port();
        let server = Self {
            server: Server::listening(&mut command, &folder.path().join("log"), port).await,
            command,
            proxy: Proxy::start(port).await,
            ports,
            folder,
        };
        server.client().run("create", "").await;
        server
    }

    fn destination(&self) -> (String, &Proxy) {
        let url = format!("http://127.0.0.1:{}", self.proxy.port());
        (url, &self.proxy)
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("a".repeat(1_000), "bad")
    }

    async fn kill(&mut self) {
        self.server.kill().await;
    }

    async fn restart(&mut self) {
        let (log, port) = (self.folder.path().join("log"), self.port());
        self.server = Server::listening(&mut self.command, &log, port).await;
    }

    async fn set_full(&self, full: bool) {
        let [http, grpc] = self.ports[1].each_ref().map(PortLease::port);
        let change = if full { "-readOnly" } else { "-delete" };
        let line = format!("fs.configure -locationPrefix=/buckets/test/ {change} -apply\n");
        let mut shell = weed(&format!("shell -master=127.0.0.1:{http}.{grpc}"));
        run_client(&mut shell, line.as_bytes()).await;
    }

    /// S3 has no missing folders, but the key may not write to every folder.
    async fn set_missing(&self, topic: &'static str, missing: bool) {
        let prefix = if missing { topic } else { "nothing" };
        self.client().run(&format!("deny {prefix}"), "").await;
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        self.client().show(topic).await
    }

    async fn stored(&self) -> usize {
        let count = self.client().run("count numbers", "").await;
        count.trim().parse().unwrap()
    }

    async fn feed(&mut self, _: Range<u64>) {
        unreachable!("S3 is no source");
    }
}

impl Drop for SeaweedFs {
    /// The server has sockets in `/tmp`, whatever its settings are.
    fn drop(&mut self) {
        for (service, [http, grpc]) in SERVICES.iter().zip(&self.ports) {
            for end in [http.port().to_string(), format!("grpc-{}", grpc.port())] {
                let _ = fs::remove_file(format!("/tmp/seaweedfs-{service}-{end}.sock"));
            }
        }
    }
}

fn weed(arguments: &str) -> Command {
    let mut command = Command::new(provided(seaweedfs_folder().join("bin/weed"), "SeaweedFS"));
    command.args(arguments.split(' '));
    command
}

fn identities() -> Value {
    let identity = |name: &str, actions: Value| {
        let key = json!({ "accessKey": name, "secretKey": format!("{name}-secret") });
        json!({ "name": name, "credentials": [key], "actions": actions })
    };
    let admin = identity("admin", json!(["Admin", "Read", "Write", "List"]));
    json!({ "identities": [admin, identity("bridge", json!(["Write:test"]))] })
}
