//! A release of the chart, and the servers that the examples name.

use std::fs;

use bridge_testkit::containers::{expose_to_pods, shell, try_shell};
use serde_json::Value;
use tempfile::NamedTempFile;

use super::TIMEOUT;
use bridge_testkit::{CertificateAuthority, Mosquitto, Postgres, ScrapedMetrics, wait_for};

pub(super) const ADMIN_TOKEN: &str = "only-for-this-test";
/// Lets the pods trust the authority of the test, as the book shows it.
const TRUST: &str = "
env: [{ name: SSL_CERT_FILE, value: /etc/authority/ca.crt }]
extraVolumes: [{ name: authority, configMap: { name: authority } }]
extraVolumeMounts: [{ name: authority, mountPath: /etc/authority }]
";

/// The release `bridge`.
pub(super) struct Release {
    /// The text of the file of values.
    pub(super) values: String,
    pub(super) replicas: usize,
    pub(super) plant: Mosquitto,
    pub(super) cloud: Mosquitto,
    _database: Postgres,
    _authority: CertificateAuthority,
}

impl Release {
    /// Starts the servers, creates the Secret, and installs the chart.
    pub(super) async fn install(values: String, replicas: usize) -> Self {
        let release = Self::prepare(values, replicas).await;
        release.upgrade().await;
        release
    }

    /// Starts the servers, and creates the Secret.
    pub(super) async fn prepare(values: String, replicas: usize) -> Self {
        let authority = CertificateAuthority::new();
        let identity = authority.server_named(&["cloud.example.com", "postgres.example.com"]);
        let plant = Mosquitto::builder().persistence(true).start().await;
        let cloud = Mosquitto::builder().persistence(true).terse();
        let cloud = cloud.tls(&identity).start().await;
        let database = Postgres::start_with_tls(&identity).await;
        expose_to_pods(1883, plant.port()).await;
        expose_to_pods(8883, cloud.tls_port()).await;
        expose_to_pods(5432, database.port()).await;
        shell(&format!(
            "kubectl create configmap authority --from-file=ca.crt={}
             kubectl create secret generic bridge --from-literal=admin-token={ADMIN_TOKEN} \
                 --from-literal=user=plant-7 --from-literal=cloud-password=swordfish \
                 --from-file=database-password={}",
            authority.certificate().display(),
            database.password_file().display(),
        ))
        .await;
        Self {
            values,
            replicas,
            plant,
            cloud,
            _database: database,
            _authority: authority,
        }
    }

    /// Applies the values and the number of replicas, and waits for the pods.
    pub(super) async fn upgrade(&self) {
        let result = self.try_upgrade(&self.values).await;
        result.unwrap_or_else(|said| panic!("{said}"));
    }

    /// Like [`Self::upgrade`], with other values, which may be refused.
    pub(super) async fn try_upgrade(&self, values: &str) -> Result<String, String> {
        let file = values_file(values);
        try_shell(&format!(
            "helm upgrade --install bridge config/helm/mqtt-bridge --wait --timeout 2m \
                 --values {} --set replicas={}",
            file.path().display(),
            self.replicas
        ))
        .await
    }

    /// Applies the output of `helm template`, which has no number of replicas. Waits for the pods.
    pub(super) async fn apply_manifests(&self) {
        let file = values_file(&self.values);
        shell(&format!(
            "helm template bridge config/helm/mqtt-bridge --no-hooks --values {} \
                 --set replicas=null | kubectl apply --filename -
             kubectl rollout status statefulset/bridge",
            file.path().display()
        ))
        .await;
    }

    /// Sets the number of pods as an autoscaler does. Waits until exactly these pods are ready.
    pub(super) async fn scale(&mut self, replicas: usize) {
        self.replicas = replicas;
        shell(&format!(
            "kubectl scale statefulset/bridge --replicas {replicas}"
        ))
        .await;
        let line = "kubectl get statefulset/bridge \
                    --output 'jsonpath={.status.replicas} {.status.readyReplicas}'";
        wait_for("the pods are scaled", TIMEOUT, async || {
            (shell(line).await == format!("{replicas} {replicas}")).then_some(())
        })
        .await;
    }

    /// The names of the pods.
    pub(super) fn pods(&self) -> impl Iterator<Item = String> + use<> {
        (0..self.replicas).map(|number| format!("bridge-{number}"))
    }

    /// The id of the container of each pod. It changes with each restart.
    pub(super) async fn containers(&self) -> Vec<String> {
        let mut ids = Vec::new();
        for pod in self.pods() {
            ids.push(container(&pod).await);
        }
        ids
    }

    /// Waits until a pod has subscribed with this session, and returns its name.
    pub(super) async fn subscriber(&self, session: &str) -> String {
        wait_for("a pod has subscribed", TIMEOUT, async || {
            for pod in self.pods() {
                if has_subscribed(&pod, session).await {
                    return Some(pod);
                }
            }
            None
        })
        .await
    }
}

/// How many messages wait at a pod; `None` if it does not answer.
pub(super) async fn waiting(pod: &str) -> Option<u64> {
    let path = format!("/api/v1/namespaces/default/pods/{pod}:9090/proxy/metrics?detail=full");
    let text = try_shell(&format!("kubectl get --raw '{path}'")).await;
    let metrics = ScrapedMetrics::parse(&text.ok()?).unwrap();
    metrics.whole("bridge_queue_depth", &[])
}

/// Kills the process without a warning, which `kubectl delete --force` does not do. Then replaces the
/// pod, so that its `emptyDir` is lost too.
pub(super) async fn kill(pod: &str) {
    let id = container(pod).await;
    let identify = format!("kubectl get pod {pod} -o jsonpath={{.metadata.uid}}");
    let old = shell(&identify).await;
    // If kubectl waits, it may take the new pod for the old one.
    shell(&format!(
        "ctr --namespace k8s.io task kill --signal KILL {id}
         kubectl delete pod {pod} --now --wait=false"
    ))
    .await;
    wait_for("the pod is replaced", TIMEOUT, async || {
        try_shell(&identify).await.ok().filter(|uid| *uid != old)
    })
    .await;
    until_ready(pod).await;
}

/// Ends a pod as the failure of its node does: its connections become silent, and no pod replaces
/// it. No other pod can start afterwards.
pub(super) async fn lose(pod: &str) {
    let id = container(pod).await;
    shell(&format!(
        "kubectl cordon node
         address=$(kubectl get pod {pod} --output 'jsonpath={{.status.podIP}}')
         iptables --insert INPUT --source $address --jump DROP
         ctr --namespace k8s.io task kill --signal KILL {id}
         kubectl delete pod {pod} --now --wait=false"
    ))
    .await;
}

/// Waits until a pod exists and is ready.
pub(super) async fn until_ready(pod: &str) {
    let line = format!("kubectl wait --for=condition=Ready --timeout=5s pod/{pod}");
    wait_for(&line, TIMEOUT, async || try_shell(&line).await.ok()).await;
}

fn values_file(values: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, format!("{values}{TRUST}")).unwrap();
    file
}

async fn container(pod: &str) -> String {
    let field = "jsonpath={.status.containerStatuses[0].containerID}";
    let id = shell(&format!("kubectl get pod {pod} --output '{field}'")).await;
    id.strip_prefix("containerd://").unwrap().to_owned()
}

async fn has_subscribed(pod: &str, session: &str) -> bool {
    // The exit status says whether a condition is critical, which does not matter here.
    let line = format!("kubectl exec {pod} -- mqtt-bridge status --json || true");
    let status: Value = serde_json::from_str(&shell(&line).await).unwrap_or_default();
    let mut sessions = status["sessions"].as_array().into_iter().flatten();
    sessions.any(|it| it["name"] == session && it["source"]["state"] == "subscribed")
}
