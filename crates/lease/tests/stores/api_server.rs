//! Tests of the lease in Kubernetes, with a real API server and only the rights that the Helm chart
//! grants. `cargo xtask containers` runs them.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{Clock, Document, Name, StateStore, Stored, SystemClock};
use bridge_lease::{
    AcquireError, FencingToken, KubernetesLease, LeaseStore, LeaseStoreError, RenewError,
};
use bridge_testkit::{ApiServer, wait_for, wait_until};
use serde_json::{Value, json};

use super::contract::{self, LONG, LeaseBackend, LeaseCandidate, TTL, requirements};
use super::rivals::{Rivals, settings};

const TIMEOUT: Duration = Duration::from_secs(60);
const LEASE: &str = "plant-7";

/// The kubeconfig of a replica.
struct KubernetesBackend(PathBuf);

impl LeaseBackend for KubernetesBackend {
    fn open(&self, clock: Arc<dyn Clock>) -> Arc<dyn LeaseStore> {
        Arc::new(KubernetesLease::new(None, Some(self.0.clone()), clock))
    }
}

impl KubernetesBackend {
    /// Installs the chart into a new namespace.
    async fn install(server: &ApiServer, namespace: &str) -> Self {
        let place = Self(server.install_pair(namespace, LEASE).await);
        place.until_allowed().await;
        place
    }

    /// The API server learns of a new Role a moment after it was stored.
    async fn until_allowed(&self) {
        wait_for("the Role is in effect", TIMEOUT, async || {
            self.probe(LEASE).await.ok()
        })
        .await;
    }

    /// Leaves a released lease. A new one is not free before a `ttl` has passed.
    async fn release_new_lease(&self) {
        let mut first = LeaseCandidate::new(self, LEASE);
        first.claim.ttl = Duration::from_millis(50);
        let token = acquire_new(&first).await;
        first.store.release(&first.claim, token).await.unwrap();
    }

    async fn probe(&self, lease: &str) -> Result<(), LeaseStoreError> {
        let store = self.open(Arc::new(SystemClock::new()));
        store.probe(&Name::parse(lease).unwrap()).unwrap().await
    }

    fn state(&self) -> Arc<dyn StateStore> {
        let store = self.open(Arc::new(SystemClock::new()));
        store.state(&Name::parse(LEASE).unwrap()).unwrap()
    }
}

async fn acquire_new(party: &LeaseCandidate) -> FencingToken {
    wait_for("the new Lease is free", TIMEOUT, async || {
        match party.acquire().await {
            Ok(token) => Some(token),
            Err(error) if error.to_string().contains("is new") => None,
            Err(error) => panic!("{error}"),
        }
    })
    .await
}

async fn object(server: &ApiServer, namespace: &str) -> Value {
    let get = format!("get lease {LEASE} -n {namespace} -o json");
    serde_json::from_str(&server.kubectl(&get, "").await).unwrap()
}

/// A server needs many seconds to start, so several tests share one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs the API server that `cargo xtask containers` installs"]
async fn it_passes_the_contract_tests_and_those_of_its_own() {
    let server = ApiServer::start().await;
    tokio::join!(
        the_contract_tests_pass(&server),
        a_token_that_was_replaced_is_read_again(&server),
        async {
            i18_a_deleted_lease_is_not_taken_under_its_holder_and_tokens_keep_rising(&server).await;
            i18_a_copy_from_a_backup_is_not_free_and_no_time_in_it_counts(&server).await;
        },
        async {
            documents_are_replaced_atomically_and_apart_from_the_lease(&server).await;
            errors_name_the_missing_right_and_the_remedy(&server).await;
        },
    );
}

async fn the_contract_tests_pass(server: &ApiServer) {
    let place = KubernetesBackend::install(server, "contract").await;
    macro_rules! conforms {
        ($($requirement:ident),* $(,)?) => {
            $(println!("{}", stringify!($requirement));
            place.release_new_lease().await;
            contract::$requirement(&place, LEASE).await;
            server.kubectl("delete lease plant-7 -n contract", "").await;)*
        };
    }
    requirements!(conforms);
}

async fn i18_a_deleted_lease_is_not_taken_under_its_holder_and_tokens_keep_rising(
    server: &ApiServer,
) {
    let place = KubernetesBackend::install(server, "deleted").await;
    let [a, b, c] = [(); 3].map(|()| LeaseCandidate::new(&place, LEASE));
    // This replica sees the lease missing now and after the deletion, but never in between.
    c.acquire().await.unwrap_err();
    let token = acquire_new(&a).await;
    let renewed = Instant::now();
    a.store.renew(&a.claim, token).await.unwrap();
    server.kubectl("delete lease plant-7 -n deleted", "").await;
    assert_eq!(a.store.renew(&a.claim, token).await, Err(RenewError::Lost));
    c.acquire().await.unwrap_err();
    assert!(acquire_new(&b).await > token);
    assert!(renewed.elapsed() >= TTL, "after {:?}", renewed.elapsed());
}

async fn i18_a_copy_from_a_backup_is_not_free_and_no_time_in_it_counts(server: &ApiServer) {
    let place = KubernetesBackend::install(server, "restored").await;
    place.release_new_lease().await;
    let mut backup = object(server, "restored").await;
    assert_eq!(backup["spec"]["holderIdentity"], Value::Null);
    let (a, b) = (
        LeaseCandidate::for_long(&place, LEASE),
        LeaseCandidate::new(&place, LEASE),
    );
    let token = a.acquire().await.unwrap();
    let spec = &object(server, "restored").await["spec"];
    assert_eq!(spec["holderIdentity"], "copied");
    assert_eq!(spec["leaseDurationSeconds"], LONG.as_secs());

    let long_ago = r#"{"spec":{"renewTime":"2001-01-01T00:00:00.000000Z"}}"#;
    let patch = format!("patch lease plant-7 -n restored --type merge -p {long_ago}");
    server.kubectl(&patch, "").await;
    assert_eq!(b.refused().await.token, token);

    let annotations = backup["metadata"]["annotations"].take();
    backup["metadata"] = json!({ "name": LEASE, "annotations": annotations });
    let restored = Instant::now();
    let replace = "replace --force -n restored -f -";
    server.kubectl(replace, &backup.to_string()).await;
    assert!(acquire_new(&b).await > token);
    assert!(restored.elapsed() >= TTL, "after {:?}", restored.elapsed());
}

async fn documents_are_replaced_atomically_and_apart_from_the_lease(server: &ApiServer) {
    let place = KubernetesBackend::install(server, "state").await;
    place.release_new_lease().await;
    let lease = object(server, "state").await;
    // The writers also compete for the creation of the object.
    let writers = ["count", "count", "count", "_other."].map(|name| {
        let state = place.state();
        tokio::spawn(async move {
            let decode = |text: &str| Some(text.to_owned());
            let document = Document::text(name, 1, decode, |text: &String| Some(text.clone()));
            for _ in 0..5 {
                let next = |old: Stored<String>| {
                    let old = old.or_if_unreadable(|| panic!("{name} is unreadable"));
                    (Some(old + "ä\""), ())
                };
                document.update(&*state, next).await.unwrap();
            }
        })
    });
    for writer in writers {
        writer.await.unwrap();
    }
    assert_eq!(object(server, "state").await, lease);
    server.kubectl("delete lease plant-7 -n state", "").await;
    let (state, other) = (place.state(), "ä\"".repeat(5));
    assert_eq!(state.load("count").await.unwrap(), Some("ä\"".repeat(15)));
    assert!(!state.replace("_other.", None, Some("")).await.unwrap());
    assert!(state.replace("_other.", Some(&other), None).await.unwrap());
    assert_eq!(state.load("_other.").await.unwrap(), None);

    let large = "x".repeat(249 * 1_024);
    assert!(state.replace("large", None, Some(&large)).await.unwrap());
    let error = state.replace("more", None, Some(&large[..2_048])).await;
    let error = error.unwrap_err().to_string();
    assert!(error.contains("has room for 256000"), "{error}");
    assert_eq!(state.load("large").await.unwrap(), Some(large));
}

async fn errors_name_the_missing_right_and_the_remedy(server: &ApiServer) {
    let place = KubernetesBackend::install(server, "rights").await;
    let refused = async |lease: &str, expected: &str| {
        let failure = wait_for(expected, TIMEOUT, async || {
            let failure = place.probe(lease).await.err()?;
            failure.to_string().contains(expected).then_some(failure)
        });
        match failure.await {
            LeaseStoreError::Unusable { remedy, .. } => remedy,
            other => panic!("{other:?}"),
        }
    };
    let allow = async |verbs: [&str; 2]| {
        let patch = json!([{ "op": "replace", "path": "/rules/0/verbs", "value": verbs }]);
        let patch = format!("patch role bridge -n rights --type json -p {patch}");
        server.kubectl(&patch, "").await;
    };
    let leases = server.kubectl("get leases -n rights -o name", "").await;
    assert_eq!(leases, "", "a probe changes nothing");
    let remedy = refused("other", "cannot get the Lease rights/other").await;
    assert!(
        remedy.contains("other and other.state in the namespace rights"),
        "{remedy}"
    );

    allow(["get", "update"]).await;
    refused(LEASE, "cannot create the Lease rights/plant-7").await;
    let foreign = json!({
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": { "name": LEASE },
        "spec": { "holderIdentity": "an-operator" },
    });
    server
        .kubectl("create -n rights -f -", &foreign.to_string())
        .await;
    let remedy = refused(LEASE, "is held by \"an-operator\"").await;
    assert!(remedy.contains("lease.name"), "{remedy}");

    let patch = r#"patch lease plant-7 -n rights --type merge -p {"spec":null}"#;
    server.kubectl(patch, "").await;
    allow(["get", "create"]).await;
    refused(LEASE, "cannot update the Lease rights/plant-7").await;
}

async fn a_token_that_was_replaced_is_read_again(server: &ApiServer) {
    let place = KubernetesBackend::install(server, "token").await;
    let file = place.0.with_extension("token");
    let valid = fs::read(&file).unwrap();
    // This token is valid as long as the Secret exists, like that of a pod.
    server
        .kubectl("create secret generic bound -n token", "")
        .await;
    let bound = "--bound-object-kind Secret --bound-object-name bound";
    let create = format!("create token bridge -n token {bound}");
    fs::write(&file, server.kubectl(&create, "").await.trim()).unwrap();
    place.release_new_lease().await;
    let a = LeaseCandidate::for_long(&place, LEASE);
    let token = a.acquire().await.unwrap();
    server.kubectl("delete secret bound -n token", "").await;
    let failure = wait_for("the token is refused", TIMEOUT, async || {
        a.store.renew(&a.claim, token).await.err()
    });
    let failure = failure.await.to_string();
    assert!(
        failure.contains("HTTP 401") && failure.contains("KUBECONFIG"),
        "{failure}"
    );
    fs::write(&file, valid).unwrap();
    a.store.renew(&a.claim, token).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it needs the API server that `cargo xtask containers` installs"]
async fn i18_a_server_that_is_halted_or_restarted_never_makes_two_active() {
    let mut server = ApiServer::start().await;
    let place = KubernetesBackend::install(&server, "rivals").await;
    let rivals = Rivals::start(&place, 3, settings());
    // In another namespace, a lease lasts longer than the server is away.
    let lasting = KubernetesBackend::install(&server, "lasting").await;
    lasting.release_new_lease().await;
    let [mut a, b] = [(); 2].map(|()| LeaseCandidate::new(&lasting, LEASE));
    a.claim.ttl = 10 * LONG;
    let token = a.acquire().await.unwrap();
    for restarts in [false, true, false] {
        rivals.one_is_active().await;
        if restarts {
            server.kill().await;
            let failure = b.acquire().await.unwrap_err();
            let is_away = matches!(
                failure,
                AcquireError::Store(LeaseStoreError::Unreachable { .. })
            );
            assert!(is_away, "{failure:?}");
        } else {
            server.pause();
            let renewal = a.store.renew(&a.claim, token);
            tokio::time::timeout(settings().lease_ttl(), renewal)
                .await
                .unwrap_err();
        }
        wait_until("all step down", TIMEOUT, || rivals.active().is_none()).await;
        if restarts {
            server.restart().await;
        } else {
            server.resume();
        }
        wait_for("the term goes on", TIMEOUT, async || {
            let renewed = a.store.renew(&a.claim, token).await;
            assert_ne!(renewed, Err(RenewError::Lost));
            renewed.ok()
        })
        .await;
        assert_eq!(b.refused().await.token, token);
    }
    rivals.one_is_active().await;
    assert!(rivals.end().await > 100);
}
