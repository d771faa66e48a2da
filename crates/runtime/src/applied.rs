//! The record of the bindings that were applied, and its reconciliation with a configuration. A
//! start, a reload and a takeover all use [`AppliedConfig::reconcile`] (decision 37).
//!
//! The record has no secrets. It is JSON, and a reader ignores the fields that it does not know, so
//! that replicas of different versions can share it.

mod recorder;
mod removal;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use bridge_core::{BindingKey, Name, Timestamp, TopicFilter};
use serde::{Deserialize, Serialize};

pub use self::recorder::ConfigRecorder;
pub(crate) use self::removal::RemovalSettings;
use crate::queues::QueueNames;
use crate::{BindingSpec, OnRemoved, RouteSpec};

/// The sessions and bindings of a configuration, and what is left of earlier ones.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AppliedConfig {
    /// The URLs of each session that a route uses.
    pub sessions: BTreeMap<String, Vec<String>>,
    /// The bindings by `route/binding`, also the removed ones.
    pub bindings: BTreeMap<String, AppliedBinding>,
    /// When this process began to apply the configuration, in milliseconds since 1970.
    #[serde(skip)]
    applied_at: u64,
}

/// One binding of an [`AppliedConfig`].
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AppliedBinding {
    /// The session that its route reads from.
    pub source: String,
    /// The topic filters of its route.
    pub filters: Vec<String>,
    /// The filters of the topics that its route leaves out.
    pub except: Vec<String>,
    /// The session that it publishes to.
    pub destination: String,
    /// The template of its topic; `None` if this may be a secret.
    pub topic: Option<String>,
    /// The configuration does not have the binding any more.
    pub is_removed: bool,
    /// An operator has paused it. A store that replicas share keeps the pauses by itself.
    is_paused: bool,
    /// The names under which the store has its messages. New messages get the first one.
    queues: Vec<String>,
    /// It has got a queue that existed beside its own, and may have sent newer values before that.
    is_merged: bool,
    /// The bindings from which it has taken topics, each with the time of the last such change.
    predecessors: BTreeMap<String, u64>,
    /// For each predecessor, the time of the first such change. Times are milliseconds since 1970.
    first_taken: BTreeMap<String, u64>,
    /// The settings for its removal. With `None`, its messages are kept.
    #[serde(deserialize_with = "removal::or_none")]
    removal: Option<RemovalSettings>,
    /// The former name that the configuration gives.
    #[serde(skip)]
    renamed_from: Option<String>,
    /// The name under which this process already stores its messages.
    #[serde(skip)]
    queue_in_use: Option<String>,
}

impl AppliedConfig {
    /// The name of the record in a [`StateStore`](bridge_core::StateStore).
    pub const DOCUMENT: &str = "applied.json";

    /// Adds a binding of a configuration. `has_secret` says that its topic or its parameters may
    /// contain a secret.
    pub fn add(
        &mut self,
        (route, spec): (&RouteSpec, &BindingSpec),
        renamed_from: Option<&BindingKey>,
        has_secret: bool,
    ) {
        let filters = route.subscriptions.iter();
        let binding = AppliedBinding {
            source: route.source.to_string(),
            filters: filters.map(|asked| asked.filter.to_string()).collect(),
            except: route.except.iter().map(ToString::to_string).collect(),
            destination: spec.sink.to_string(),
            topic: (!has_secret).then(|| spec.topic.to_string()),
            removal: Some(RemovalSettings::of(spec, has_secret)),
            renamed_from: renamed_from.map(ToString::to_string),
            ..AppliedBinding::default()
        };
        let key = BindingKey::new(route.name.clone(), spec.name.clone());
        self.bindings.insert(key.to_string(), binding);
    }

    /// The record after a change to `wanted`. A binding keeps its queues, and gets those of its former
    /// names. `is_empty` says that the store certainly has nothing under a name.
    #[must_use]
    pub fn reconcile(&self, wanted: &Self, is_empty: &dyn Fn(&str) -> bool) -> Self {
        let (mut next, renames) = (wanted.clone(), self.renames(wanted));
        for (key, old) in &self.bindings {
            let present = renames.get(key).unwrap_or(key);
            if let Some(binding) = next.bindings.get_mut(present) {
                // The queue that already takes the new messages stays the first one.
                let at = if present == key {
                    0
                } else {
                    binding.queues.len()
                };
                binding.queues.splice(at..at, old.queues.iter().cloned());
                binding.is_paused |= old.is_paused;
                binding.is_merged |=
                    old.is_merged || present != key && self.bindings.contains_key(present);
                for (other, changes) in old.predecessors() {
                    binding.follow(other, changes);
                }
            } else if !old.is_removed || self.is_needed(old, is_empty) {
                let removed = AppliedBinding {
                    is_removed: true,
                    is_paused: false,
                    ..old.clone()
                };
                next.bindings.insert(key.clone(), removed);
            }
        }
        self.note_predecessors(&mut next, &renames);
        // These names are no recorded bindings: another binding has got their queues by mistake, or an
        // older version of the bridge has recorded nothing.
        for (old, new) in renames {
            if !self.bindings.contains_key(&old) {
                for binding in next.bindings.values_mut() {
                    binding.queues.retain(|queue| *queue != old);
                }
                let was_there = self.bindings.contains_key(&new);
                let binding = next.bindings.entry(new).or_default();
                binding.queues.push(old);
                binding.is_merged |= was_there;
            }
        }
        let queues = next.bindings.values().flat_map(|it| &it.queues);
        let mut queues: BTreeSet<_> = queues.cloned().collect();
        for key in wanted.bindings.keys() {
            next.choose_queue(key, &mut queues, is_empty);
        }
        next
    }

    /// Whether a removed binding has messages, or would have to wait for older ones if it returned (I08).
    fn is_needed(&self, removed: &AppliedBinding, is_empty: &dyn Fn(&str) -> bool) -> bool {
        let has_messages = |it: &AppliedBinding| !it.queues.iter().all(|name| is_empty(name));
        has_messages(removed)
            || self.bindings.iter().any(|(key, other)| {
                let mut names = other.queues.iter().chain([key]);
                names.any(|name| removed.predecessors.contains_key(name)) && has_messages(other)
            })
    }

    /// Notes in `next` which bindings take topics from another one to the same place, as in a split of
    /// a route. They must not pass the messages that wait there (I08).
    fn note_predecessors(&self, next: &mut Self, renames: &BTreeMap<String, String>) {
        let before = self.bindings.iter().filter(|(_, old)| !old.is_removed);
        let before: BTreeMap<_, _> = before
            .map(|(key, old)| (renames.get(key).unwrap_or(key), old))
            .collect();
        let changed = next.bindings.iter().filter(|(key, new)| {
            let is_same =
                |old: &&AppliedBinding| old.filters == new.filters && old.except == new.except;
            new.is_removed || !before.get(key).is_some_and(is_same)
        });
        let changed: Vec<_> = changed.collect();
        let mut found = Vec::new();
        for &(predecessor, _) in &changed {
            let Some(old) = before.get(predecessor) else {
                continue;
            };
            let successors = changed.iter().filter(|(successor, new)| {
                *successor != predecessor
                    && !new.is_removed
                    && self.is_like(old, (next, new), Likeness::Overlapping)
            });
            found.extend(
                successors.map(|(successor, _)| ((*successor).clone(), predecessor.clone())),
            );
        }
        for (key, predecessor) in found {
            // The predecessor may itself still wait for older messages of these topics.
            let earlier = before.get(&predecessor).into_iter();
            let earlier = earlier.flat_map(|it| it.predecessors());
            let successor = next.bindings.entry(key.clone()).or_default();
            for (other, changes) in earlier.filter(|(other, _)| **other != key) {
                successor.follow(other, changes);
            }
            successor.follow(&predecessor, next.applied_at..=next.applied_at);
            // Both configurations take these messages, so `on_removed` does not apply (I33).
            let destination = successor.destination.clone();
            if let Some(old) = next.bindings.get_mut(&predecessor)
                && old.is_removed
                && let Some(removal) = &mut old.removal
            {
                removal.supersede();
                // The session may have been renamed.
                old.destination = destination;
            }
        }
    }

    /// Chooses the name under which the new messages of a binding are stored: its own one, unless
    /// another binding still has messages under this name. `queues` has the queue names of all
    /// bindings, and gets the chosen name.
    fn choose_queue(
        &mut self,
        key: &str,
        queues: &mut BTreeSet<String>,
        is_empty: &dyn Fn(&str) -> bool,
    ) {
        let Some(own) = self.bindings.get(key).map(|it| it.queues.clone()) else {
            return;
        };
        let in_use = self
            .bindings
            .get_mut(key)
            .and_then(|it| it.queue_in_use.take());
        if own
            .first()
            .is_some_and(|first| first == in_use.as_deref().unwrap_or(key))
        {
            return;
        }
        let is_free = |name: &String| {
            let is_unused = !queues.contains(name) || is_empty(name);
            own.contains(name) || (is_unused && (name == key || !self.bindings.contains_key(name)))
        };
        // A long name is cut, so that there is room for the number.
        let (route, binding) = key.split_once('/').unwrap_or_default();
        let numbered = (2_u32..).map(|number| format!("{route}/{binding:.48}-{number}"));
        let name = in_use.or_else(|| {
            std::iter::once(key.to_owned())
                .chain(numbered)
                .find(is_free)
        });
        let name = name.unwrap_or_default();
        if !queues.insert(name.clone()) {
            for binding in self.bindings.values_mut() {
                binding.queues.retain(|queue| *queue != name);
            }
        }
        if let Some(binding) = self.bindings.get_mut(key) {
            binding.queues.insert(0, name);
        }
    }

    /// Makes later reconciliations keep the names under which `applied` stores new messages. Only a
    /// change that is recorded may choose other names.
    fn keep_queues_of(&mut self, applied: &Self) {
        for (key, binding) in &mut self.bindings {
            let queue = applied.bindings.get(key).and_then(|it| it.queues.first());
            binding.queue_in_use = queue.cloned();
        }
    }

    /// Adds the predecessors of a change from `before` to `after` at this replica. The replica has
    /// filled its queues by its old file until now, also if another replica has recorded the change earlier.
    fn with_order_of(mut self, before: &Self, after: &Self) -> Self {
        let has_returned = |key: &String| {
            before
                .bindings
                .get(key)
                .is_some_and(AppliedBinding::is_superseded)
                && after.bindings.get(key).is_some_and(|it| !it.is_removed)
        };
        for (key, binding) in &mut self.bindings {
            let own = after.bindings.get(key).into_iter();
            for (other, changes) in own.flat_map(AppliedBinding::predecessors) {
                binding.follow(other, changes);
                if has_returned(other) {
                    binding.follow(other, after.applied_at..=after.applied_at);
                }
            }
        }
        self
    }

    /// Makes no dead letters for the bindings that only the file of another replica has.
    fn spare_bindings_of(&mut self, theirs: &Self) {
        for (key, binding) in &mut self.bindings {
            let is_theirs = theirs.bindings.get(key).is_some_and(|it| !it.is_removed);
            if is_theirs && binding.is_removed && binding.on_removed() == OnRemoved::DeadLetter {
                binding.removal = None;
            }
        }
    }

    /// Adds the bindings and former names of the record of another store, whose messages are moved to
    /// this one. Pauses are not moved.
    pub fn absorb(&mut self, other: &Self) {
        let names = self.queue_names();
        for (key, binding) in other.keyed() {
            let unknown = binding.queues.iter().filter(|name| !self.has_queue(name));
            let unknown: Vec<_> = unknown.cloned().collect();
            let present = self.bindings.entry(names.present(&key).to_string());
            let present = present.or_insert_with(|| AppliedBinding {
                is_paused: false,
                queues: Vec::new(),
                ..binding.clone()
            });
            present.queues.extend(unknown);
        }
        for (name, urls) in &other.sessions {
            self.sessions
                .entry(name.clone())
                .or_insert_with(|| urls.clone());
        }
    }

    /// Whether a binding has or had this name.
    pub fn knows(&self, name: &str) -> bool {
        self.bindings.contains_key(name) || self.has_queue(name)
    }

    fn has_queue(&self, name: &str) -> bool {
        let mut queues = self.bindings.values().flat_map(|it| &it.queues);
        queues.any(|queue| queue == name)
    }

    /// The new name of each binding that `wanted` has renamed.
    pub fn renames(&self, wanted: &Self) -> BTreeMap<String, String> {
        let is_gone = |key: &String| !wanted.bindings.contains_key(key);
        let mut renames = BTreeMap::new();
        for (key, binding) in &wanted.bindings {
            let Some(old) = binding.renamed_from.as_ref().filter(|old| is_gone(old)) else {
                continue;
            };
            let owner = self.bindings.iter().find(|(_, it)| it.queues.contains(old));
            let old = match owner.filter(|_| !self.bindings.contains_key(old)) {
                Some((owner, _)) if is_gone(owner) => owner,
                Some((owner, it)) if owner == key || it.queues.first() == Some(old) => continue,
                _ => old,
            };
            renames.insert(old.clone(), key.clone());
        }
        let is_new = |key: &&String| !self.bindings.contains_key(*key);
        // The strictest comparison comes first, so that similar bindings can be renamed together.
        // Bindings that were removed earlier come last.
        let likenesses = [Likeness::SameFilters, Likeness::Overlapping];
        let passes = [false, true].map(|is_removed| likenesses.map(|it| (it, is_removed)));
        for (likeness, is_removed) in passes.into_iter().flatten() {
            // A `renamed_from` with a typing error does not turn the recognition off.
            let known = renames.iter().filter(|(old, _)| self.knows(old));
            let taken: BTreeSet<_> = known.map(|(_, new)| new).collect();
            let old = self
                .bindings
                .iter()
                .filter(|(_, old)| old.is_removed == is_removed);
            let old = old.filter(|(key, _)| is_gone(key) && !renames.contains_key(*key));
            let new = wanted.bindings.iter();
            let new: Vec<_> = new
                .filter(|(key, _)| is_new(key) && !taken.contains(key))
                .collect();
            let mut pairs = Vec::new();
            for (old_key, old) in old {
                let alike = new
                    .iter()
                    .filter(|(_, new)| self.is_like(old, (wanted, new), likeness));
                pairs.extend(alike.map(|(new_key, _)| (old_key, *new_key)));
            }
            let is_only = |(old, new): &&(&String, &String)| {
                let sharing = pairs.iter().filter(|pair| pair.0 == *old || pair.1 == *new);
                sharing.count() == 1
            };
            let found = pairs.iter().filter(is_only);
            renames.extend(found.map(|&(old, new)| (old.clone(), new.clone())));
        }
        // A former name returns with a rollback, and at a replica that still has the old file.
        for (key, old) in self.bindings.iter().filter(|(key, _)| is_gone(key)) {
            let is_open = |name: &&String| is_new(name) && renames.values().all(|it| it != *name);
            let mut former = old.queues.iter().filter(is_open);
            if let Some(name) = former.find(|name| !is_gone(name)) {
                renames.entry(key.clone()).or_insert_with(|| name.clone());
            }
        }
        renames
    }

    /// Whether `new` takes messages that `old` took, and sends them to the same place.
    fn is_like(
        &self,
        old: &AppliedBinding,
        (wanted, new): (&Self, &AppliedBinding),
        likeness: Likeness,
    ) -> bool {
        let is_same_session = |old: &String, new: &String| {
            let is_renamed = !wanted.sessions.contains_key(old) && !self.sessions.contains_key(new);
            let urls = self.sessions.get(old);
            // The path of such a URL may name the receiver, and is not recorded.
            let has_path = urls
                .into_iter()
                .flatten()
                .any(|url| url.starts_with("http"));
            old == new || (is_renamed && !has_path && urls == wanted.sessions.get(new))
        };
        let overlap = |old: &String| {
            let old = TopicFilter::parse(old).ok();
            let mut new = new.filters.iter().filter_map(|new| new.parse().ok());
            old.is_some_and(|old| new.any(|new| old.overlaps(&new)))
        };
        (old.topic.is_some() && old.topic == new.topic)
            && is_same_session(&old.destination, &new.destination)
            && match likeness {
                Likeness::SameFilters => {
                    old.filters == new.filters && is_same_session(&old.source, &new.source)
                }
                Likeness::Overlapping => old.filters.iter().any(overlap),
            }
    }

    /// Lets the binding `to` take over the queues of `from`, which the configuration does not have.
    pub(crate) fn move_queues(&mut self, from: &BindingKey, to: &BindingKey) {
        let (from, to) = (from.to_string(), to.to_string());
        let moved = match self.bindings.get(&from) {
            Some(binding) if binding.is_removed => binding.queues.clone(),
            None if !self.has_queue(&from) => vec![from.clone()],
            _ => return,
        };
        if let Some(binding) = self.bindings.get_mut(&to) {
            binding.queues.extend(moved);
            binding.is_merged = true;
            self.bindings.remove(&from);
        }
    }

    /// The messages of a removed binding are kept from now on.
    pub(crate) fn end_drain(&mut self, key: &BindingKey) {
        let binding = self.bindings.get_mut(&key.to_string());
        if let Some(binding) = binding.filter(|binding| binding.is_removed) {
            binding.removal = None;
        }
    }

    pub(crate) fn set_paused(&mut self, key: &BindingKey, is_paused: bool) {
        if let Some(binding) = self.bindings.get_mut(&key.to_string()) {
            binding.is_paused = is_paused;
        }
    }

    /// The bindings that an operator has paused.
    pub fn paused(&self) -> Vec<BindingKey> {
        let paused = self.keyed().filter(|(_, binding)| binding.is_paused);
        paused.map(|(key, _)| key).collect()
    }

    /// The removed bindings whose messages are to be sent or to become dead letters.
    pub(crate) fn removals(&self) -> impl Iterator<Item = (BindingKey, BindingSpec)> {
        let removed = self.keyed().filter(|(_, binding)| binding.is_removed);
        let removed = removed.filter(|(_, binding)| binding.on_removed() != OnRemoved::Keep);
        removed.filter_map(|(key, binding)| {
            let destination = Name::parse(&binding.destination).ok()?;
            let spec = binding.removal.as_ref()?.spec(&key, destination)?;
            Some((key, spec))
        })
    }

    /// The names under which the store has the messages of each binding.
    pub fn queue_names(&self) -> QueueNames {
        let parsed = |names: &[String]| names.iter().filter_map(|name| name.parse().ok()).collect();
        let mut names = QueueNames::new(self.keyed().map(|(key, it)| (key, parsed(&it.queues))));
        for (key, binding) in self.keyed() {
            names.merged.extend(binding.is_merged.then(|| key.clone()));
            names
                .superseded
                .extend(binding.is_superseded().then(|| key.clone()));
            for (other, changes) in binding.predecessors() {
                let Ok(other) = other.parse() else { continue };
                let other = names.present(&other).clone();
                if other != key && self.is_sent(&other) {
                    let predecessors = names.predecessors.entry(key.clone()).or_default();
                    let [first, last] =
                        [*changes.start(), *changes.end()].map(Timestamp::from_millis);
                    predecessors.push((other, first..=last));
                }
            }
        }
        names
    }

    /// Whether the queue of a binding becomes shorter. Otherwise nobody may wait for it.
    fn is_sent(&self, key: &BindingKey) -> bool {
        self.bindings.get(&key.to_string()).is_some_and(|it| {
            let drains = it.removal.as_ref().is_some_and(RemovalSettings::can_drain);
            !it.is_removed || (drains && self.sessions.contains_key(&it.destination))
        })
    }

    fn keyed(&self) -> impl Iterator<Item = (BindingKey, &AppliedBinding)> {
        let bindings = self.bindings.iter();
        bindings.filter_map(|(key, binding)| Some((key.parse().ok()?, binding)))
    }
}

impl AppliedBinding {
    /// Its predecessors, each with the times of the first and the last change that gave it topics.
    fn predecessors(&self) -> impl Iterator<Item = (&String, RangeInclusive<u64>)> {
        let all = self.predecessors.iter();
        all.map(|(other, last)| (other, *self.first_taken.get(other).unwrap_or(last)..=*last))
    }

    /// Adds a predecessor, or widens the time span of its changes.
    fn follow(&mut self, other: &str, changes: RangeInclusive<u64>) {
        let (first, last) = changes.into_inner();
        let known = self.first_taken.entry(other.to_owned()).or_insert(first);
        *known = first.min(*known);
        let known = self.predecessors.entry(other.to_owned()).or_default();
        *known = last.max(*known);
    }

    /// Whether it is removed, and drains because other bindings have taken its topics.
    pub fn is_superseded(&self) -> bool {
        self.removal.as_ref().is_some_and(|it| it.is_superseded)
    }

    /// What happens to its waiting messages when it is removed.
    pub fn on_removed(&self) -> OnRemoved {
        let removal = self.removal.as_ref();
        removal.map_or(OnRemoved::Keep, |removal| removal.on_removed)
    }
}

/// How the routes of two bindings have to agree.
#[derive(Debug, Clone, Copy)]
enum Likeness {
    /// They read the same filters from the same session.
    SameFilters,
    /// Their filters overlap.
    Overlapping,
}

#[cfg(test)]
mod tests;
