//! Says which stored queues each binding has.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use bridge_core::{BindingKey, Name, QueueId};

use super::QueueRecord;
use crate::RouteSpec;

/// The names of the bindings, and the keys of their queues in the store.
#[derive(Debug, PartialEq, Eq, Default)]
pub struct QueueNames {
    /// The queue for each name and each id of a binding.
    queues: BTreeMap<BindingKey, BindingKey>,
    /// The name of the binding of each queue.
    bindings: BTreeMap<BindingKey, BindingKey>,
    /// The queue to which each reassigned one belongs.
    reassigned: BTreeMap<BindingKey, BindingKey>,
    /// For each queue to which others were reassigned: its own key, followed by their keys.
    parts: BTreeMap<BindingKey, Vec<BindingKey>>,
    /// The name of the route of each queue of step state.
    pub(super) states: BTreeMap<BindingKey, Name>,
    /// The queues that write to the same place as another one: a session, or a topic for bundles at a session.
    pub(super) shares_destination: BTreeSet<BindingKey>,
}

impl QueueNames {
    /// The names in `routes`, with the queues that operators have reassigned.
    pub fn new(routes: &[RouteSpec], record: &QueueRecord) -> Self {
        let mut names = Self::default();
        let mut of_destination = BTreeMap::<_, Vec<&BindingKey>>::new();
        for route in routes {
            names
                .states
                .extend(route.state_queue().map(|queue| (queue, route.name.clone())));
            for (key, spec) in route.keys().zip(&route.bindings) {
                let queue = &spec.queue_key;
                names.add_former_name(queue, queue);
                names.queues.insert(key.clone(), queue.clone());
                names.bindings.insert(queue.clone(), key);
                let bundle_topic = spec.bundling().map(|(topic, _)| topic.to_string());
                of_destination
                    .entry((&spec.sink, bundle_topic))
                    .or_default()
                    .push(queue);
            }
        }
        let shared = of_destination
            .into_values()
            .filter(|queues| queues.len() > 1);
        names.shares_destination = shared.flatten().cloned().collect();
        for (from, to) in record.reassigned() {
            if !names.bindings.contains_key(&from) {
                names.add_former_name(&from, &to);
                let parts = names.parts.entry(to.clone());
                parts.or_insert_with(|| vec![to.clone()]).push(from.clone());
                names.reassigned.insert(from, to);
            }
        }
        names
    }

    /// Lets the binding id in `stored` resolve to `queue`, because the trail and running jobs may
    /// still use that id as a name.
    fn add_former_name(&mut self, stored: &BindingKey, queue: &BindingKey) {
        let entry = self.queues.entry(QueueId::binding_of(stored));
        entry.or_insert_with(|| queue.clone());
    }

    /// The queue of the binding that has this name, id or queue.
    pub(crate) fn queue<'a>(&'a self, key: &'a BindingKey) -> Option<&'a BindingKey> {
        let itself = self.bindings.contains_key(key).then_some(key);
        itself.or_else(|| self.queues.get(key).or(self.reassigned.get(key)))
    }

    /// The queue that has the messages that are stored under this key.
    pub fn whole<'a>(&'a self, stored: &'a BindingKey) -> &'a BindingKey {
        self.reassigned.get(stored).unwrap_or(stored)
    }

    /// The name of the binding that sends the messages that are stored under this key.
    pub fn owner(&self, stored: &BindingKey) -> Option<&BindingKey> {
        self.bindings.get(self.whole(stored))
    }

    /// The name of the route that uses what is stored under this key.
    pub fn route<'a>(&'a self, stored: &'a BindingKey) -> &'a Name {
        let of_state = self.states.get(stored);
        of_state.unwrap_or_else(|| &self.owner(stored).unwrap_or(stored).route)
    }

    /// The keys under which the messages of a queue are stored. New messages get the first one.
    pub fn parts<'a>(&'a self, queue: &'a BindingKey) -> &'a [BindingKey] {
        self.parts
            .get(queue)
            .map_or(slice::from_ref(queue), Vec::as_slice)
    }
}
