//! The common edits of `docs/src/changes.md`, with a backlog and new traffic (I33).
//!
//! Each edit has its own route and stream, so one bridge goes through all of them at once.

use std::ops::Range;

use bridge_testkit::Postgres;

use super::editing::{Brokers, By, File, Replica};
use super::logins::Logins;
use super::traffic::Traffic;

/// How many numbers each phase of a test publishes.
const BATCH: u64 = 30;
const LEFT_BEHIND: &[&str] = &["queue_orphaned", "session_left_behind", "messages_unrouted"];

/// The route `probe` never waits. It shows how far the session `plant` has read.
const COMMON: &str = "sessions.plant.url: SOURCE
    sessions.cloud.url: CLOUD
    sessions.direct.url: DIRECT
    routes.probe.from: { session: plant, topics: [probe/event] }
    routes.probe.bindings.out.session: direct";

/// One edit. The texts are for [`File::edit`].
struct Edit {
    /// The stream, and the route whose binding `out` takes it from `plant` to `cloud`.
    name: &'static str,
    /// How the first file differs from such a route.
    first: &'static str,
    /// Where messages go with the first file, and after the edit.
    places: [&'static [&'static str]; 2],
    backlog: Backlog,
    /// The lines that the declared and the undeclared form have in common.
    change: &'static str,
    declared: &'static str,
    /// What becomes `removable`, and the edit that removes it.
    removable: &'static [&'static str],
    removal: &'static str,
    /// The words that refuse the undeclared form, which is `change` and `removal` at once.
    refusal: &'static [&'static str],
    /// The conditions after the undeclared form.
    left: &'static [(&'static str, &'static str)],
    /// The binding to which the orphaned queue is reassigned. Otherwise the declared form claims it.
    reassign_to: Option<&'static str>,
    /// The conditions after a plain revert, and the edit that declares a revert, after `change`.
    left_by_revert: &'static [(&'static str, &'static str)],
    revert: &'static str,
}

/// What happens to the messages that wait.
#[derive(PartialEq, Eq)]
enum Backlog {
    Kept,
    /// Also those at the source broker, though no route takes new messages.
    Drained,
    Redirected,
    Dropped,
}

const NOTHING: Edit = Edit {
    name: "",
    first: "",
    places: [&[]; 2],
    backlog: Backlog::Kept,
    change: "",
    declared: "",
    removable: &[],
    removal: "",
    refusal: &[],
    left: &[],
    reassign_to: None,
    left_by_revert: &[],
    revert: "",
};

const EDITS: [Edit; 10] = [
    Edit {
        name: "add",
        places: [&["cloud/add"], &["cloud/add", "cloud/copy/add"]],
        change: "routes.add.bindings.copy.session: cloud
            routes.add.bindings.copy.add_prefix: copy/",
        left_by_revert: &[("queue_orphaned", "add/copy")],
        revert: "routes.add.bindings.copy.retired: true",
        ..NOTHING
    },
    Edit {
        name: "correct",
        first: "sessions.typo.url: CLOUD
            routes.correct.bindings.out.session: typo",
        places: [&["cloud/correct"], &["partner/right/correct"]],
        backlog: Backlog::Redirected,
        change: "sessions.typo.url: PARTNER
            sessions.typo.username: right
            routes.correct.bindings.out.add_prefix: right/",
        ..NOTHING
    },
    Edit {
        name: "rename-route",
        places: [&["cloud/rename-route"]; 2],
        change: "rename routes.rename-route routes.renamed
            rename routes.renamed.bindings.out routes.renamed.bindings.up",
        declared: "routes.renamed.bindings.up.id: rename-route/out",
        refusal: &["id: rename-route/out"],
        left: &[("queue_orphaned", "rename-route/out")],
        reassign_to: Some("renamed/up"),
        ..NOTHING
    },
    Edit {
        name: "rename-session",
        first: "sessions.uplink.url: CLOUD
            sessions.uplink.client_id: uplink
            sessions.uplink.username: uplink
            routes.rename-session.bindings.out.session: uplink",
        places: [&["cloud/rename-session"]; 2],
        change: "rename sessions.uplink sessions.renamed
            routes.rename-session.bindings.out.session: renamed",
        declared: "sessions.renamed.id: uplink",
        refusal: &["id: uplink"],
        left: &[("queue_orphaned", "rename-session/out@uplink@test")],
        reassign_to: Some("rename-session/out"),
        ..NOTHING
    },
    Edit {
        name: "remove-binding",
        first: "routes.remove-binding.bindings.copy: { session: cloud, add_prefix: copy/ }",
        places: [
            &["cloud/remove-binding", "cloud/copy/remove-binding"],
            &["cloud/copy/remove-binding"],
        ],
        declared: "routes.remove-binding.bindings.out.retired: true",
        removable: &["binding remove-binding/out"],
        removal: "delete routes.remove-binding.bindings.out",
        refusal: &["remove-binding/out", "retired: true"],
        left: &[("queue_orphaned", "remove-binding/out")],
        ..NOTHING
    },
    Edit {
        name: "remove-route",
        first: "sessions.closing.url: GATE
            routes.remove-route.from.session: closing",
        places: [&["cloud/remove-route"], &[]],
        backlog: Backlog::Drained,
        declared: "sessions.closing.retired: true",
        removable: &["binding remove-route/out", "source closing"],
        removal: "delete routes.remove-route
            delete sessions.closing",
        refusal: &["remove-route/out", "closing", "retired: true"],
        left: &[
            ("queue_orphaned", "remove-route/out"),
            ("session_left_behind", "closing"),
        ],
        ..NOTHING
    },
    Edit {
        name: "recipient",
        places: [&["cloud/recipient"], &["partner/recipient"]],
        change: "sessions.partner.url: PARTNER
            routes.recipient.bindings.next.session: partner",
        declared: "routes.recipient.bindings.out.retired: true",
        removable: &["binding recipient/out"],
        removal: "delete routes.recipient.bindings.out",
        refusal: &["recipient/out", "retired: true"],
        left: &[("queue_orphaned", "recipient/out")],
        left_by_revert: &[("queue_orphaned", "recipient/next")],
        revert: "routes.recipient.bindings.next.retired: true",
        ..NOTHING
    },
    Edit {
        name: "split",
        first: "sessions.hall.url: GATE
            routes.split.from.session: hall",
        places: [&["cloud/split"]; 2],
        change: "routes.events.from: { session: hall, topics: [split/event] }
            routes.events.bindings.out.session: cloud
            routes.values.from: { session: hall, topics: [split/0, split/1, split/2] }
            routes.values.bindings.out.session: cloud",
        declared: "routes.split.retired: true",
        removable: &["binding split/out"],
        removal: "delete routes.split",
        refusal: &["split/out", "retired: true"],
        left: &[("queue_orphaned", "split/out")],
        left_by_revert: &[
            ("queue_orphaned", "events/out"),
            ("queue_orphaned", "values/out"),
        ],
        revert: "routes.events.retired: true
            routes.values.retired: true",
        ..NOTHING
    },
    Edit {
        name: "move",
        first: "sessions.former.url: GATE
            routes.move.from.session: former",
        places: [&["cloud/move"]; 2],
        change: "sessions.latter.url: SOURCE
            routes.move.from.session: latter
            routes.move.from.moved_from: former",
        removable: &["source former"],
        removal: "delete sessions.former
            delete routes.move.from.moved_from",
        refusal: &["moved_from: former"],
        left: &[("session_left_behind", "former")],
        left_by_revert: &[("session_left_behind", "latter")],
        revert: "routes.move.from.session: former
            routes.move.from.moved_from: latter",
        ..NOTHING
    },
    Edit {
        name: "limit",
        places: [&["cloud/limit"]; 2],
        backlog: Backlog::Dropped,
        change: "routes.limit.bindings.out.queue: { max_entries: 10, on_full: drop_oldest }",
        declared: "removed: [limit/out]",
        refusal: &["drop 50 ", "removed: [limit/out]"],
        ..NOTHING
    },
];

/// A bridge with the routes of all edits.
struct Trial {
    bridge: Replica,
    brokers: Brokers,
    traffic: Traffic,
    first: File,
    /// The numbers that were published and taken while the edits were in force.
    edited: Range<u64>,
}

// === impl Edit ===

impl Edit {
    fn add_route(&self, file: &File) -> File {
        let name = self.name;
        let route = format!(
            "routes.{name}.from.session: plant
             routes.{name}.from.topics: [{name}/#]
             routes.{name}.bindings.out.session: cloud"
        );
        file.edit(&route).edit(self.first)
    }

    fn declare(&self, file: &File) -> File {
        file.edit(self.change).edit(self.declared)
    }

    fn make_undeclared(&self, file: &File) -> File {
        file.edit(self.change).edit(self.removal)
    }

    fn declare_revert(&self, file: &File) -> File {
        match self.revert {
            "" => file.clone(),
            revert => file.edit(self.change).edit(revert),
        }
    }
}

// === impl Trial ===

impl Trial {
    /// Starts with closed lines, and one batch in each queue.
    async fn start(base: File, logins: Logins) -> Self {
        let first = for_all(&base.with_own_logins().edit(COMMON), Edit::add_route);
        let (mut brokers, bridge, _) = Brokers::running_with(logins, &first).await;
        let streams = [&EDITS.map(|edit| edit.name)[..], &["probe"]].concat();
        let mut traffic = Traffic::to(&brokers.source, &streams).await;
        brokers.close_lines().await;
        traffic.send(BATCH).await;
        for edit in &EDITS {
            bridge.until_queued(edit.name, 2 * BATCH).await;
        }
        traffic.changing = 2;
        Self {
            bridge,
            brokers,
            traffic,
            first,
            edited: 0..0,
        }
    }

    /// Applies a file under new traffic, while a second batch waits behind the gate.
    async fn apply(&mut self, by: By, file: &File) {
        self.brokers.close_gate().await;
        self.traffic.send(BATCH).await;
        let change = async || {
            self.bridge.apply(by, file).await;
            self.brokers.gate.accept().await;
            self.bridge.until_ready("subscribed").await;
        };
        self.traffic.during(change).await;
    }

    /// Stops the active replica under new traffic, while a batch waits behind the gate.
    async fn hand_over_to(&mut self, standby: Replica) {
        self.brokers.close_gate().await;
        self.traffic.send(BATCH).await;
        let change = async || {
            self.bridge.stop().await;
            self.bridge = standby;
            self.brokers.gate.accept().await;
            self.bridge.until_ready("subscribed").await;
        };
        self.traffic.during(change).await;
    }

    /// Publishes a batch as soon as the old subscriptions have ended.
    async fn send_edited(&mut self) {
        let unsubscribed = async || {
            for (client_id, filter) in [
                ("closing", "remove-route/#"),
                ("hall", "split/#"),
                ("former", "move/#"),
            ] {
                self.brokers
                    .until_subscribed(client_id, filter, false)
                    .await;
            }
        };
        self.traffic.during(unsubscribed).await;
        self.edited = self.send().await;
    }

    async fn send(&mut self) -> Range<u64> {
        let numbers = self.traffic.send(BATCH).await;
        self.brokers
            .until_arrived(&["cloud/probe"], 0..numbers.end)
            .await;
        numbers
    }

    /// Opens the lines, and waits until a route that no edit holds up has delivered its queue.
    async fn open_lines(&mut self) {
        self.traffic.changing = 1;
        let sent = 0..self.traffic.sent;
        let delivery = async || {
            self.brokers.open_lines().await;
            self.brokers.until_arrived(&["cloud/add"], sent).await;
        };
        self.traffic.during(delivery).await;
    }

    /// Waits for these conditions. Each has to give the advice that the tests follow.
    async fn until_left(&self, conditions: &[(&str, &str)]) {
        for (kind, words) in conditions {
            let condition = self.bridge.until_condition(kind, words).await.to_string();
            let advice = match *kind {
                "queue_orphaned" => ["retired: true", "queue reassign"],
                _ => ["moved_from", "removed"],
            };
            assert!(
                advice.iter().all(|it| condition.contains(it)),
                "{condition}"
            );
        }
    }

    /// Waits until all that is retired is `removable`, and removes it from `file`.
    async fn remove_retired(&mut self, file: &File) {
        let removal = async || {
            for words in EDITS.iter().flat_map(|edit| edit.removable) {
                self.bridge.until_condition("removable", words).await;
            }
            let last = for_all(file, |edit, file| file.edit(edit.removal));
            self.bridge.apply(By::Reload, &last).await;
        };
        self.traffic.during(removal).await;
    }

    /// Each message has arrived where the rules say and nowhere else, and the values are right.
    async fn check(&mut self, is_reverted: bool) {
        let last = self.send().await;
        let brokers = &self.brokers;
        for edit in &EDITS {
            let [old, new] = edit.places;
            let (present, all) = (if is_reverted { old } else { new }, [old, new].concat());
            let mut phases = vec![
                (0..BATCH, old),
                (self.edited.clone(), new),
                (last.clone(), present),
            ];
            match edit.backlog {
                Backlog::Kept => brokers.until_arrived(&all, 0..last.end).await,
                Backlog::Drained => phases.push((BATCH..2 * BATCH, old)),
                Backlog::Redirected => phases = vec![(0..last.end, present)],
                Backlog::Dropped => phases = vec![(last.end - 1..last.end, new), (0..BATCH, &[])],
            }
            if edit.backlog != Backlog::Dropped {
                for place in present {
                    if old.contains(place) && new.contains(place) {
                        brokers.until_arrived(&[place], 0..last.end).await;
                    }
                    brokers
                        .until_values(place, &self.bridge, &self.traffic)
                        .await;
                }
            }
            for (numbers, expected) in phases {
                for place in expected {
                    brokers.until_arrived(&[place], numbers.clone()).await;
                }
                for place in all.iter().filter(|place| !expected.contains(place)) {
                    brokers.assert_none_arrived(place, numbers.clone()).await;
                }
            }
        }
        self.bridge.until_no_condition(LEFT_BEHIND).await;
        self.bridge
            .until_no_condition(&["retiring", "removable", "reload_rejected"])
            .await;
    }
}

fn for_all(file: &File, step: impl Fn(&Edit, &File) -> File) -> File {
    EDITS
        .iter()
        .fold(file.clone(), |file, edit| step(edit, &file))
}

async fn declared(by: By, logins: Logins) {
    let mut trial = Trial::start(File::default(), logins).await;
    let file = for_all(&trial.first, Edit::declare);
    trial.apply(by, &file).await;
    trial.send_edited().await;
    trial
        .bridge
        .until_condition("retiring", "binding split/out")
        .await;
    trial.bridge.until_no_condition(LEFT_BEHIND).await;
    trial.open_lines().await;
    trial.remove_retired(&file).await;
    trial.check(false).await;
}

async fn undeclared(by: By, logins: Logins) {
    let mut trial = Trial::start(File::default(), logins).await;
    for edit in EDITS.iter().filter(|edit| !edit.refusal.is_empty()) {
        let file = edit.make_undeclared(&trial.first);
        trial.bridge.refuses(&file, edit.refusal).await;
    }
    let file = for_all(&trial.first, Edit::make_undeclared);
    trial.apply(by, &file).await;
    trial.send().await;
    trial.open_lines().await;
    for edit in &EDITS {
        trial.until_left(edit.left).await;
        if let Some(binding) = edit.reassign_to {
            trial
                .brokers
                .assert_none_arrived(edit.places[0][0], 0..BATCH)
                .await;
            let command = format!("queue reassign {} --to {binding} --yes", edit.left[0].1);
            trial.bridge.run(&command).await;
        }
    }
    let advised = for_all(&trial.first, |edit, file| match edit.reassign_to {
        Some(_) => edit.make_undeclared(file),
        None => edit.declare(file),
    });
    trial.bridge.apply(By::Reload, &advised).await;
    trial.send_edited().await;
    trial.remove_retired(&advised).await;
    trial.check(false).await;
}

/// A replica with the new file takes over from one with the first file, and is then replaced itself.
async fn reverted_rollout(is_declared: bool) {
    let database = Postgres::start().await;
    let mut trial = Trial::start(File::default().shared(&database), Logins::Unlimited).await;
    let first = trial.first.clone();
    let advised = for_all(&first, Edit::declare_revert);
    let standby = trial.brokers.replica(&for_all(&first, Edit::declare)).await;
    trial.hand_over_to(standby).await;
    let standby = trial
        .brokers
        .replica(if is_declared { &advised } else { &first })
        .await;
    trial.send_edited().await;
    for route in ["events", "values"] {
        trial.bridge.until_queued(route, BATCH).await;
    }
    trial.hand_over_to(standby).await;
    trial.open_lines().await;
    if !is_declared {
        for edit in &EDITS {
            trial.until_left(edit.left_by_revert).await;
        }
        trial.bridge.apply(By::Reload, &advised).await;
    }
    for (kind, name) in EDITS.iter().flat_map(|edit| edit.left_by_revert) {
        let part = if *kind == "queue_orphaned" {
            "binding"
        } else {
            "source"
        };
        trial
            .bridge
            .until_condition("removable", &format!("{part} {name}"))
            .await;
    }
    trial.bridge.apply(By::Reload, &first).await;
    trial.check(true).await;
}

#[tokio::test]
async fn i33_declared_edits_lose_nothing_by_restart() {
    declared(By::Restart, Logins::Unlimited).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: it waits 20 s for a condition of the shared queue"]
async fn i33_a_rollout_with_a_declared_revert_loses_nothing() {
    reverted_rollout(true).await;
}

#[tokio::test]
async fn i33_undeclared_edits_are_refused_and_after_force_the_advice_recovers_all() {
    undeclared(By::Force, Logins::Unlimited).await;
}

#[tokio::test]
async fn i33_undeclared_edits_are_refused_and_after_a_restart_the_advice_recovers_all() {
    undeclared(By::Restart, Logins::Unlimited).await;
}

#[cfg(feature = "postgres")]
#[tokio::test]
#[ignore = "long suite: it waits 20 s for a condition of the shared queue"]
async fn i33_after_the_plain_revert_of_a_rollout_the_advice_recovers_all() {
    reverted_rollout(false).await;
}

#[tokio::test]
async fn i33_declared_edits_lose_nothing_where_the_broker_goes_by_the_user_name() {
    declared(By::Reload, Logins::AreClientIds).await;
}

#[tokio::test]
#[ignore = "long suite: the gate has the same edits at other brokers"]
async fn i33_each_edit_and_its_advice_lose_nothing_where_the_broker_limits_each_login() {
    for logins in [Logins::AreClientIds, Logins::NewerWins, Logins::OlderWins] {
        for by in [By::Reload, By::Restart] {
            declared(by, logins).await;
        }
        undeclared(By::Force, logins).await;
    }
}
