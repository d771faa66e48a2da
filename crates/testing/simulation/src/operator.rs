//! The operator of a world with changes. The operator edits the file, gives it to the replicas, and
//! follows the advice of their conditions. So a leftover without a condition stays, and the judge finds it.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bridge_runtime::{Condition, ConditionType};
use futures_util::future::select_all;
use tokio::time::{Instant, timeout_at};

use crate::bridge::{Bridge, ReloadAnswer, key};
use crate::plan::{
    Activation, Edit, Layout, LayoutBinding, LayoutRoute, LayoutSession, Plan, Rollout, SOURCE,
};
use crate::trace::Trace;

/// How often the operator looks at the conditions after the faults.
const INTERVAL: Duration = Duration::from_secs(15);
/// The work is done if the operator finds nothing to do so many times in a row.
const QUIET_LOOKS: usize = 3;
/// The operator gives up after so many looks.
const MOST_LOOKS: usize = 60;

/// The operator, with all files so far.
#[derive(Debug)]
pub struct Operator<'a> {
    plan: &'a Plan,
    trace: Arc<Trace>,
    /// The versions of the file. A world without changes has none.
    pub versions: Vec<FileVersion>,
    /// Each time that a replica has got a version after the first one.
    pub deployments: Vec<Deployment>,
}

/// A version of the file.
#[derive(Debug)]
pub struct FileVersion {
    /// Its contents.
    pub layout: Layout,
    /// Whether it declares how it differs from the version before.
    pub is_declared: bool,
    /// Whether parts were deleted because they were `removable`.
    pub is_cleaned_up: bool,
}

/// One replica gets one version.
#[derive(Debug)]
pub struct Deployment {
    /// The index of the replica.
    pub replica: usize,
    /// The index of the version.
    pub version: usize,
    /// The time in which the replica may have used this version or the one before.
    pub during: Range<Instant>,
    /// The first answer, if the process was asked to reload.
    pub reload: Option<ReloadAnswer>,
}

impl<'a> Operator<'a> {
    /// An operator who has written the first version.
    pub fn new(plan: &'a Plan, trace: Arc<Trace>) -> Self {
        let first = plan.changes.iter().map(|setup| FileVersion {
            layout: Layout::new(&setup.first),
            is_declared: true,
            is_cleaned_up: false,
        });
        Self {
            plan,
            trace,
            versions: first.collect(),
            deployments: Vec::new(),
        }
    }

    /// The newest file.
    pub fn layout(&self) -> &Layout {
        &self.versions[self.versions.len() - 1].layout
    }

    /// Edits the file, and gives it to the replica `first`.
    pub async fn begin(&mut self, rollout: Rollout, bridges: &mut [Bridge], first: usize) {
        let mut layout = self.layout().clone();
        let is_cleaned_up = rollout.cleans_up && clean_up(&mut layout, bridges);
        let previous = self.versions.iter().nth_back(1).map(|one| &one.layout);
        let is_edited = layout
            .edit(rollout, self.versions.len(), previous)
            .is_some();
        let is_declared = match rollout.edit {
            Edit::Add | Edit::Widen | Edit::SwapNames => true,
            Edit::Revert => layout == *self.layout() || !is_edited,
            _ => rollout.declared || !is_edited,
        };
        self.write(FileVersion {
            layout,
            is_declared,
            is_cleaned_up,
        });
        self.deploy(rollout.by, bridges, first).await;
    }

    /// Lets the replica `first` run again, and gives the file to the other one.
    pub async fn finish(&mut self, by: Activation, bridges: &mut [Bridge], first: usize) {
        bridges[first].start_unless_running().await;
        if bridges.len() > 1 {
            self.deploy(by, bridges, 1 - first).await;
            bridges[1 - first].start_unless_running().await;
        }
    }

    /// Follows the advice of the conditions until none is left, and nothing is retired or moves.
    pub async fn follow_advice(&mut self, bridges: &mut [Bridge]) {
        let mut quiet = 0;
        for _ in 0..MOST_LOOKS {
            attend(bridges, Instant::now() + INTERVAL).await;
            let mut layout = self.layout().clone();
            quiet = if layout.is_in_transition() {
                0
            } else {
                quiet + 1
            };
            let is_cleaned_up = clean_up(&mut layout, bridges);
            let mut unattended = None;
            for (replica, bridge) in bridges.iter().enumerate() {
                if self.versions.iter().any(|version| !version.is_declared) {
                    bridge.delete_unrouted().await;
                }
                for condition in bridge.present_conditions() {
                    self.trace.note(
                        "operator",
                        format_args!("reads at replica {replica}: {condition}"),
                    );
                    match condition.kind {
                        ConditionType::QueueOrphaned => {
                            self.claim(&condition, bridge, &mut layout).await;
                        }
                        ConditionType::SessionLeftBehind => self.fetch(&condition, &mut layout),
                        ConditionType::QueueUnattended => unattended = Some(replica),
                        // These are about the past.
                        ConditionType::MessagesUnrouted | ConditionType::SourceLoss => continue,
                        _ => {}
                    }
                    quiet = 0;
                }
            }
            if layout != *self.layout() {
                self.write(FileVersion {
                    layout,
                    is_declared: true,
                    is_cleaned_up,
                });
                self.deploy(Activation::Reload, bridges, 0).await;
                self.finish(Activation::Reload, bridges, 0).await;
            } else if let Some(standby) = unattended.filter(|_| self.plan.pair && !self.plan.shared)
            {
                // Only the standby can send what its journal has.
                bridges[1 - standby].stop().await;
                attend(bridges, Instant::now() + INTERVAL).await;
                bridges[1 - standby].start().await;
            } else if quiet == QUIET_LOOKS {
                return;
            }
        }
    }

    /// Reassigns an orphaned queue to a binding with the same recipient, or adds its binding again.
    /// Returns `None` if the condition does not say whose queue it is.
    async fn claim(
        &self,
        condition: &Condition,
        bridge: &Bridge,
        layout: &mut Layout,
    ) -> Option<()> {
        // One condition can be about several queues. The others have their turn at the next look.
        let cause = condition.cause.as_ref()?.split("waiting at ").nth(1)?;
        let mut orphans = condition.bindings.iter();
        let orphan = orphans.find(|one| cause.starts_with(&format!("{one}:")))?;
        let mut former = self.versions.iter().flat_map(|one| one.layout.bindings());
        let former = former.find(
            |LayoutBinding {
                 id: (route, binding),
                 sink,
                 ..
             }| {
                cause.contains(&format!(
                    "binding id {route}/{binding}, the session id {} ",
                    sink.session_id
                ))
            },
        )?;
        let successor = self.layout().active().find_map(|route| {
            let binding = route.binding_to(&former.receiver)?;
            Some(key(&route.name, &binding.name))
        });
        if layout.claims(former.queue()) {
            return Some(());
        }
        if let Some(to) = successor.filter(|_| self.plan.seed & 4 == 0) {
            bridge.reassign(orphan, &to).await;
            return Some(());
        }
        let name = format!("again{}-{}", self.versions.len(), layout.bindings().count());
        let sink = layout
            .sessions()
            .find(|one| one.session_id == former.sink.session_id)
            .cloned();
        let sink = sink.unwrap_or_else(|| LayoutSession {
            name: name.clone(),
            ..former.sink.clone()
        });
        let route = layout.routes.iter_mut().find(|route| !route.retired)?;
        route.bindings.push(LayoutBinding {
            name,
            sink,
            retired: true,
            ..former.clone()
        });
        Some(())
    }

    /// Names a session that was left behind in `moved_from` of the routes that send to its receivers
    /// now. Gives it up if there are none.
    fn fetch(&self, condition: &Condition, layout: &mut Layout) {
        let former = || self.versions.iter().flat_map(|one| &one.layout.routes);
        let client_ids = former().map(|route| &route.source.client_id);
        for client_id in client_ids.filter(|id| names(condition, id)) {
            if self
                .layout()
                .routes
                .iter()
                .any(|route| route.reads(client_id))
            {
                continue;
            }
            let successors = layout.routes.iter_mut().filter(|route| {
                !route.retired
                    && former().any(|old| old.reads(client_id) && old.shares_a_receiver(route))
            });
            let successors: Vec<_> = successors.collect();
            if successors.is_empty() {
                layout.removed.insert(client_id.clone());
            } else if successors.iter().all(|route| route.moved_from.is_none()) {
                for route in successors {
                    route.moved_from = Some(LayoutSession {
                        client_id: client_id.clone(),
                        ..LayoutSession::new(&format!("left-{client_id}"), SOURCE)
                    });
                }
            }
        }
    }

    fn write(&mut self, version: FileVersion) {
        let (number, layout) = (self.versions.len(), &version.layout);
        self.trace
            .note("operator", format_args!("writes version {number}:{layout}"));
        self.versions.push(version);
    }

    async fn deploy(&mut self, by: Activation, bridges: &mut [Bridge], replica: usize) {
        let version = self.versions.len() - 1;
        bridges[replica].start_unless_running().await;
        self.trace.note(
            "operator",
            format_args!("gives replica {replica} version {version}"),
        );
        let began = Instant::now();
        let reload = bridges[replica].change(self.plan, self.layout(), by).await;
        let during = reload.map_or(Instant::now(), |_| began)..Instant::now();
        self.deployments.push(Deployment {
            replica,
            version,
            during,
            reload,
        });
    }
}

/// Deletes the parts that all replicas call `removable`. Returns whether there were any.
fn clean_up(layout: &mut Layout, bridges: &[Bridge]) -> bool {
    if bridges.iter().any(Bridge::awaits_adoption) {
        // The ended process is a replica that has not reported anything.
        return false;
    }
    let shown: Vec<_> = bridges.iter().map(Bridge::present_conditions).collect();
    let is_removable = |subject: String| {
        let says_so = |one: &Condition| {
            one.kind == ConditionType::Removable && one.summary.starts_with(&subject)
        };
        // A standby adds a cause, which says to ask the active replica too.
        let is_standby = |one: &Condition| one.cause.iter().any(|it| it.contains("standby"));
        shown
            .iter()
            .all(|conditions| conditions.iter().any(says_so))
            && shown
                .iter()
                .flatten()
                .any(|one| says_so(one) && !is_standby(one))
    };
    let before = layout.clone();
    layout.routes.retain_mut(|route| {
        let LayoutRoute {
            name,
            bindings,
            moved_from,
            ..
        } = route;
        let is_done = |one: &LayoutBinding| is_removable(format!("binding {name}/{} ", one.name));
        moved_from.take_if(|old| is_removable(format!("source {} ", old.name)));
        bindings.retain(|binding| !(binding.retired && is_done(binding)));
        !(route.retired && moved_from.is_none() && bindings.iter().all(is_done))
    });
    *layout != before
}

/// Whether the summary of a condition has this word.
fn names(condition: &Condition, word: &str) -> bool {
    let mut words = condition.summary.split(|c: char| !c.is_alphanumeric());
    words.any(|one| one == word)
}

/// Waits until `end`, while the bridges follow their stores.
pub(crate) async fn attend(bridges: &mut [Bridge], end: Instant) {
    let following = bridges
        .iter_mut()
        .map(|bridge| Box::pin(bridge.follow_store()));
    drop(timeout_at(end, select_all(following)).await);
}
