//! The lease of the exclusive sessions: the bridge asks for it, renews it, shows it in metrics and
//! in the admin API, and gives it back when the sessions have closed.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use bridge_core::{Clock, Name, Permission, Permit, StateStore};
use bridge_dlq_admin::{LeaseHolder, LeaseStatus};
use bridge_lease::{
    InvalidOwner, LeaseKeeper, LeaseOwner, LeaseSettings, LeaseStats, LeaseStore, Role,
};
use bridge_runtime::{ConditionType, ServiceFacts, Symptom};
use parking_lot::{RwLock, RwLockReadGuard};
use tracing::info;

use crate::config::Config;
use crate::telemetry::metrics::{Metric, Samples};

/// The lease, and the sessions that need it.
pub(crate) struct Lease {
    store: Arc<dyn LeaseStore>,
    name: Name,
    owner: LeaseOwner,
    settings: LeaseSettings,
    clock: Arc<dyn Clock>,
    sessions: RwLock<BTreeSet<Name>>,
    keeper: OnceLock<Arc<LeaseKeeper>>,
}

impl Lease {
    /// Prepares the lease, in `store` or else in the store of the configuration. Returns `None` if
    /// the configuration has no lease.
    pub(crate) fn new(
        config: &Config,
        store: Option<Arc<dyn LeaseStore>>,
        clock: &Arc<dyn Clock>,
    ) -> Result<Option<Self>, InvalidOwner> {
        let Some(lease) = &config.lease else {
            return Ok(None);
        };
        let store = store.unwrap_or_else(|| lease.store.open(clock.clone()));
        Ok(Some(Self {
            store,
            name: lease.name.clone(),
            owner: LeaseOwner::new(lease.instance_id.as_str())?,
            settings: lease.settings,
            clock: clock.clone(),
            sessions: RwLock::new(exclusive(config)),
            keeper: OnceLock::new(),
        }))
    }

    /// Begins to ask for the lease, unless that has begun already, and returns its permit. If the
    /// store of the lease does not answer, this replica is on standby until it does.
    pub(crate) fn start(&self) -> Arc<dyn Permit> {
        self.keeper().clone()
    }

    /// The store for documents that the next holder of the lease needs, if there is one.
    pub(crate) fn state(&self) -> Option<Arc<dyn StateStore>> {
        self.store.state(&self.name)
    }

    fn keeper(&self) -> &Arc<LeaseKeeper> {
        self.keeper.get_or_init(|| {
            info!(
                event = "lease",
                lease = %self.name,
                store = %self.store,
                owner = %self.owner,
                sessions = self.sessions().iter().map(Name::as_str).collect::<Vec<_>>().join(","),
                lease_ttl_ms = millis(self.settings.lease_ttl()),
                "the exclusive sessions wait for the lease: this replica is on standby until it has it"
            );
            let (store, name, owner) = (self.store.clone(), self.name.clone(), self.owner.clone());
            LeaseKeeper::start(store, name, owner, self.settings, self.clock.clone())
        })
    }

    /// Called at a reload: the exclusive sessions of `config` need the lease from now on.
    pub(crate) fn reconfigure(&self, config: &Config) {
        *self.sessions.write() = exclusive(config);
    }

    fn sessions(&self) -> RwLockReadGuard<'_, BTreeSet<Name>> {
        self.sessions.read()
    }

    /// Whether the session is exclusive and this replica is on standby, so that the session is not
    /// expected to be connected.
    pub(crate) fn is_on_standby(&self, session: &Name) -> bool {
        self.sessions().contains(session) && !self.is_active()
    }

    /// Adds the sessions on standby, and says if no other replica is known to serve them.
    pub(crate) fn add_facts(&self, facts: &mut ServiceFacts) {
        let Role::Standby { holder } = self.keeper().role() else {
            return;
        };
        facts.standby.clone_from(&self.sessions());
        let cause = match (holder, self.keeper().failure()) {
            (Some(holder), _) if !self.settings.is_overdue(&holder) => return,
            (Some(holder), _) => format!("{} has not renewed the lease", holder.owner.instance()),
            (None, Some(failure)) => failure.to_string(),
            (None, None) => format!("{} has not answered yet", self.store),
        };
        let symptom = Symptom::new(
            ConditionType::NoActiveReplica,
            "no replica is known to be active",
        );
        let symptom = facts
            .standby
            .iter()
            .fold(symptom.because(cause), Symptom::of_session);
        facts.symptoms.push(symptom);
    }

    /// The state of the lease for the monitor and the admin API.
    pub(crate) fn status(&self) -> LeaseStatus {
        let held = |owner: &LeaseOwner, token| LeaseHolder {
            owner: owner.instance().to_owned(),
            token,
        };
        match self.keeper().role() {
            Role::Active { token } => LeaseStatus {
                active: true,
                holder: Some(held(&self.owner, token)),
            },
            Role::Standby { holder } => LeaseStatus {
                active: false,
                holder: holder.map(|holder| held(&holder.owner, holder.token)),
            },
        }
    }

    /// Whether the store of the lease has been usable at least once.
    pub(crate) fn has_answered(&self) -> bool {
        self.keeper().has_answered()
    }

    fn is_active(&self) -> bool {
        matches!(self.keeper().role(), Role::Active { .. })
    }

    pub(crate) fn metrics(&self, samples: &mut Samples) {
        let token = match self.keeper().role() {
            Role::Active { token } => Some(token),
            Role::Standby { .. } => None,
        };
        samples.gauge(
            "bridge_lease_held",
            "1 while this replica holds the lease of the exclusive sessions, and so is active.",
            &[],
            token.is_some().into(),
        );
        samples.gauge(
            "bridge_lease_token",
            "A number that increases each time that any replica gets the lease; 0 on standby.",
            &[],
            token.unwrap_or_default(),
        );
        let stats = self.keeper().stats();
        for (name, help, value) in COUNTERS {
            samples.counter(&format!("bridge_lease_{name}"), help, &[], value(&stats));
        }
    }

    /// Gives the lease back. Call this only after the exclusive sessions have closed.
    pub(crate) async fn release(&self) {
        if let Some(keeper) = self.keeper.get() {
            keeper.release().await;
        }
    }
}

/// The exclusive sessions of a configuration.
fn exclusive(config: &Config) -> BTreeSet<Name> {
    let sessions = config.sessions.keys();
    let exclusive = sessions.filter(|session| config.is_exclusive(session));
    exclusive.cloned().collect()
}

fn millis(duration: std::time::Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

const COUNTERS: [Metric<LeaseStats>; 3] = [
    (
        "acquired_total",
        "How often this replica got the lease.",
        |stats| stats.acquired,
    ),
    (
        "lost_total",
        "How often this replica lost the lease: not renewed in time, or taken by another replica.",
        |stats| stats.lost,
    ),
    (
        "renew_failures_total",
        "Failed renewals, for any reason.",
        |stats| stats.renew_failures,
    ),
];

/// The token of the term in which this replica has `permit` now.
pub(crate) fn term(permit: Option<&Arc<dyn Permit>>) -> Option<u64> {
    match permit?.now() {
        Permission::Granted { token, .. } => Some(token),
        Permission::Withheld => None,
    }
}

/// Completes when [`term`] is no longer `seen`.
pub(crate) async fn term_changed(permit: Option<&Arc<dyn Permit>>, seen: Option<u64>) {
    while let Some(held) = permit {
        let before = held.now();
        if term(permit) != seen {
            return;
        }
        if held.changed(before).await == before {
            // Nobody renews the permit any more.
            break;
        }
    }
    std::future::pending::<()>().await;
}
