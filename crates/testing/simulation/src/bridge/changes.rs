//! Gives a bridge the next version of its configuration.

use bridge_control::DeadLetterFilter;
use bridge_core::{BindingKey, QoS, Reason, Subscription, Template, TopicFilter};
use bridge_runtime::{BindingSpec, Condition, OnExpired, OnFull, RouteSpec};
use bridge_service::ReloadError;
use tokio::time::{Instant, timeout_at};

use super::{Bridge, key, name, queue_key, route, session, spec};
use crate::plan::{
    Activation, BINDINGS, Binding, DESTINATIONS, Layout, LayoutBinding, Plan, ROUTES,
};

/// What a process has answered to a reload without `--force`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReloadAnswer {
    /// It has applied the file.
    Applied,
    /// It has refused the file.
    Refused,
    /// It was killed first.
    Missing,
}

impl Bridge {
    /// Changes to another file, and forces a reload that is refused. If the process ends for the
    /// change, the caller starts the next one.
    pub async fn change(
        &mut self,
        plan: &Plan,
        layout: &Layout,
        by: Activation,
    ) -> Option<ReloadAnswer> {
        self.configure(plan, layout);
        match by {
            Activation::Reload => return Some(self.reload_or_force().await),
            Activation::KilledReload(after) => {
                let end = Instant::now() + after;
                let answer = timeout_at(end, self.reload_or_force()).await;
                let _ = timeout_at(end, self.follow_store()).await;
                self.kill_now();
                return Some(answer.unwrap_or(ReloadAnswer::Missing));
            }
            Activation::Stop => self.stop().await,
            Activation::Kill => self.kill_now(),
        }
        None
    }

    pub(super) async fn reload_or_force(&mut self) -> ReloadAnswer {
        match self.try_reload(false).await {
            Ok(()) => ReloadAnswer::Applied,
            Err(ReloadError::Refused(_)) => {
                self.try_reload(true).await.expect("a forced reload");
                ReloadAnswer::Refused
            }
            Err(error) => panic!("a reload has failed: {error}"),
        }
    }

    /// Starts a process if none runs.
    pub async fn start_unless_running(&mut self) {
        if !self.runs() {
            self.start().await;
        }
    }

    /// When processes have ended.
    pub fn ends(&self) -> &[Instant] {
        &self.ends
    }

    /// The conditions that `mqtt-bridge status` shows now.
    pub fn present_conditions(&self) -> Vec<Condition> {
        self.status()
            .map_or_else(Vec::new, |status| status.conditions)
    }

    /// Whether the shared queue of an ended process may still wait for its adoption.
    pub fn awaits_adoption(&self) -> bool {
        !self.pair && self.database.as_ref().is_some_and(|one| one.owners() > 1)
    }

    /// An operator has read the dead letters that no route takes, and deletes them.
    pub async fn delete_unrouted(&self) {
        let Some(control) = self.control() else {
            return;
        };
        let unrouted = DeadLetterFilter {
            reason: Some(Reason::Unrouted),
            ..DeadLetterFilter::default()
        };
        while let Ok(page) = control.list(&unrouted, 32, None).await
            && !page.entries.is_empty()
        {
            let ids = page
                .entries
                .into_iter()
                .map(|entry| entry.entry_id)
                .collect();
            let deleted = control.delete_dead_letters(ids).await;
            self.trace.note(
                "operator",
                format_args!("deletes unrouted messages: {deleted:?}"),
            );
            if deleted.is_err() || page.next.is_none() {
                break;
            }
        }
    }

    /// An operator gives an orphaned queue to a binding.
    pub async fn reassign(&self, orphan: &BindingKey, to: &BindingKey) {
        let done = self
            .control()
            .expect("a running process")
            .move_queue(orphan, to)
            .await;
        self.trace.note(
            "operator",
            format_args!("reassigns {orphan} to {to}: {done:?}"),
        );
    }

    /// Sets the sessions and routes for the next reload or start.
    pub(super) fn configure(&mut self, plan: &Plan, layout: &Layout) {
        let sessions = layout.sessions().map(|one| {
            let destination = DESTINATIONS.iter().position(|host| *host == one.host);
            let speaks = destination.map_or(plan.source_protocol, |index| plan.protocols[index]);
            let mut config = session(one.host, &one.client_id, speaks);
            config.name = name(&one.name);
            config.receive_maximum = plan.receive_maximum.try_into().unwrap();
            (config.name.clone(), config)
        });
        self.sessions = sessions.collect();
        let ids = layout
            .sessions()
            .map(|one| (name(&one.name), name(&one.session_id)));
        self.session_ids = ids.collect();
        self.removed.clone_from(&layout.removed);
        let routes = layout.routes.iter().map(|one| {
            let subscriptions = one.filters.iter().map(|filter| Subscription {
                filter: TopicFilter::parse(filter).unwrap(),
                qos: QoS::AtLeastOnce,
                no_local: false,
            });
            let bindings = one.bindings.iter().map(|one| binding(plan, one));
            RouteSpec {
                source: name(&one.source.name),
                moved_from: one.moved_from.as_ref().map(|old| name(&old.name)),
                retired: one.retired,
                ..route(plan, &one.name, subscriptions.collect(), bindings.collect())
            }
        });
        self.routes = routes.collect();
    }
}

fn binding(plan: &Plan, binding: &LayoutBinding) -> BindingSpec {
    let settings = Binding {
        route: ROUTES[0],
        name: BINDINGS[0],
        host: binding.sink.host,
        own_session: false,
        max_in_flight: plan.changes.as_ref().map_or(1, |setup| setup.max_in_flight),
        max_entries: 10_000,
        on_full: OnFull::Backpressure,
        qos: None,
        max_deferred: 10_000,
        max_dead_letters: 10_000,
        on_expired: OnExpired::Drop,
    };
    BindingSpec {
        name: name(&binding.name),
        sink: name(&binding.sink.name),
        queue_key: queue_key(key(&binding.id.0, &binding.id.1), &binding.sink.session_id),
        retired: binding.retired,
        topic: Template::parse_topic(&format!("{}/{{topic}}", binding.receiver)).unwrap(),
        ..spec(&settings)
    }
}
