//! A real API server of Kubernetes with its etcd. There are no nodes, so no pod runs.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use bridge_test_programs::{kubernetes_folder, root};
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Command;

use crate::certificates::{CertificateAuthority, CertifiedKeyFiles};
use crate::port::PortLease;
use crate::program::{Server, run_client};
use crate::signal::Signal;
use crate::wait::wait_for;

const TIMEOUT: Duration = Duration::from_secs(180);
const ADMIN_TOKEN: &str = "token-of-the-administrator";

/// A command for helm. It runs in the folder of the chart, so the name of the chart is `.`.
pub fn helm() -> Command {
    let mut helm = program("helm");
    helm.current_dir(root().join("config/helm/mqtt-bridge"));
    helm
}

/// A running API server that checks rights with RBAC. It is killed on drop.
#[derive(Debug)]
pub struct ApiServer {
    server: Option<Server>,
    _etcd: Server,
    /// The ports of the API server, of the clients of etcd, and of its peers.
    ports: [PortLease; 3],
    authority: CertificateAuthority,
    identity: CertifiedKeyFiles,
    folder: TempDir,
}

impl ApiServer {
    /// Starts etcd and the API server on free ports of 127.0.0.1.
    ///
    /// # Panics
    /// If they are not installed or do not start; the message contains the log.
    pub async fn start() -> Self {
        let folder = tempfile::Builder::new()
            .prefix("bridge-kubernetes-")
            .tempdir();
        let folder = folder.expect("a temporary folder");
        let ports = [(); 3].map(|()| PortLease::take());
        let [_, clients, peers] = ports.each_ref().map(PortLease::port);
        let mut etcd = program("etcd");
        etcd.current_dir(&folder).args([
            format!("--listen-client-urls=http://127.0.0.1:{clients}"),
            format!("--advertise-client-urls=http://127.0.0.1:{clients}"),
            format!("--listen-peer-urls=http://127.0.0.1:{peers}"),
            // No test cuts the power.
            "--unsafe-no-fsync".to_owned(),
        ]);
        let etcd = Server::listening(&mut etcd, &folder.path().join("etcd.log"), clients).await;
        let authority = CertificateAuthority::new();
        let mut server = Self {
            server: None,
            _etcd: etcd,
            ports,
            identity: authority.server(),
            authority,
            folder,
        };
        server.write("users", &format!("{ADMIN_TOKEN},admin,1,system:masters\n"));
        server.kubeconfig("admin", "default", ADMIN_TOKEN);
        server.restart().await;
        server
    }

    /// The port on 127.0.0.1.
    pub const fn port(&self) -> u16 {
        self.ports[0].port()
    }

    /// The file with the authority of the server's certificate.
    pub fn authority(&self) -> PathBuf {
        self.authority.certificate()
    }

    /// Starts the API server on the same port and with the same etcd. Kills it first if it runs.
    pub async fn restart(&mut self) {
        self.kill().await;
        let (certificate, key) = (
            self.identity.certificate.display(),
            self.identity.key.display(),
        );
        let mut command = program("kube-apiserver");
        command.current_dir(&self.folder).args([
            &format!("--etcd-servers=http://127.0.0.1:{}", self.ports[1].port()),
            &format!("--secure-port={}", self.port()),
            &format!("--tls-cert-file={certificate}"),
            &format!("--tls-private-key-file={key}"),
            &format!("--service-account-key-file={certificate}"),
            &format!("--service-account-signing-key-file={key}"),
            "--service-account-issuer=https://kubernetes.default.svc",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.0.0.0/24",
            "--authorization-mode=RBAC",
            "--token-auth-file=users",
        ]);
        let log = self.folder.path().join("apiserver.log");
        let mut server = Server::listening(&mut command, &log, self.port()).await;
        wait_for("the API server is ready", TIMEOUT, async || {
            assert!(!server.has_ended(), "it ended:\n{}", server.log());
            let mut ask = self.as_admin(program("kubectl"));
            let answer = ask.args(["get", "--raw=/readyz"]).stdin(Stdio::null());
            let answer = answer.output().await.expect("kubectl runs");
            answer.status.success().then_some(())
        })
        .await;
        self.server = Some(server);
    }

    /// Kills the API server. etcd keeps running.
    pub async fn kill(&mut self) {
        if let Some(mut server) = self.server.take() {
            server.kill().await;
        }
    }

    /// Halts the API server: connections stay open, and nothing answers.
    pub fn pause(&self) {
        self.server.as_ref().expect("it runs").signal(Signal::STOP);
    }

    /// Resumes a halted API server.
    pub fn resume(&self) {
        self.server.as_ref().expect("it runs").signal(Signal::CONT);
    }

    /// Runs kubectl as administrator. Spaces separate the arguments. A warning is a failure.
    pub async fn kubectl(&self, arguments: &str, input: &str) -> String {
        let mut kubectl = self.as_admin(program("kubectl"));
        kubectl
            .arg("--warnings-as-errors")
            .args(arguments.split(' '));
        run_client(&mut kubectl, input.as_bytes()).await
    }

    /// Runs [`helm`] as administrator. Spaces separate the arguments.
    pub async fn helm(&self, arguments: &str, input: &str) -> String {
        let mut helm = self.as_admin(helm());
        run_client(helm.args(arguments.split(' ')), input.as_bytes()).await
    }

    /// Installs the pair of the chart for the bridge `id` into a new namespace. Returns a kubeconfig
    /// with the service account of its pods, which has only the rights that the chart grants.
    pub async fn install_pair(&self, namespace: &str, id: &str) -> PathBuf {
        let config = json!({
        "bridge": { "id": id },
        "data_dir": "/var/lib/mqtt-bridge",
        "monitor": { "listen": "0.0.0.0:9090" },
        "lease": { "store": "kubernetes" },
        })
        .to_string();
        let values = json!({ "config": config }).to_string();
        // The hooks are pods, which need a node.
        let install = format!("install bridge . -n {namespace} --create-namespace --no-hooks -f -");
        self.helm(&install, &values).await;
        let account = "jsonpath={.spec.template.spec.serviceAccountName}";
        let get = format!("get statefulset bridge -n {namespace} -o {account}");
        let account = self.kubectl(&get, "").await;
        let create = format!("create token {account} -n {namespace}");
        let token = self.kubectl(&create, "").await;
        self.kubeconfig(namespace, namespace, token.trim())
    }

    /// Writes a kubeconfig. It reads the token from the file with the extension `token` beside it.
    pub fn kubeconfig(&self, name: &str, namespace: &str, token: &str) -> PathBuf {
        let token = self.write(&format!("{name}.token"), token);
        let config = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "contexts": [{
                "name": "test",
                "context": { "cluster": "test", "user": "test", "namespace": namespace },
            }],
            "clusters": [{
                "name": "test",
                "cluster": {
                    "server": format!("https://127.0.0.1:{}", self.port()),
                    "certificate-authority": self.authority(),
                },
            }],
            "users": [{ "name": "test", "user": { "tokenFile": token } }],
        });
        self.write(&format!("{name}.json"), &config.to_string())
    }

    fn as_admin(&self, mut client: Command) -> Command {
        let folder = self.folder.path();
        // The clients keep their caches in the home folder.
        client.env("HOME", folder);
        client.env("KUBECONFIG", folder.join("admin.json"));
        client
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        fs::write(&path, text).expect("the folder is writable");
        path
    }
}

fn program(name: &str) -> Command {
    let path = kubernetes_folder().join("bin").join(name);
    assert!(
        path.is_file(),
        "{name} is not installed: run `cargo xtask containers`"
    );
    Command::new(path)
}
