//! The comparisons that follow the two-way topics of one session.

use std::sync::{Arc, Weak};

use bridge_core::{
    BindingKey, Message, REPAIR_PROPERTY, RetainedKey, Topic, TwoWayEvent, TwoWayObserver,
};
use bridge_retained::TwoWayValue;

/// One observer for each other broker.
#[derive(Debug, Default)]
pub(crate) struct Observers(Vec<Weak<dyn TwoWayObserver>>);

/// The comparison that has chosen a message as a repair.
#[derive(Debug)]
pub(crate) struct Repair(Box<str>);

impl Repair {
    /// Removes the property of a repair from `message`.
    pub(crate) fn take_from(message: &mut Message) -> Option<Self> {
        let pairs = &mut message.properties.user_properties;
        let comparison = Self(pairs.get(REPAIR_PROPERTY)?.into());
        pairs.remove(|name| name == REPAIR_PROPERTY);
        Some(comparison)
    }
}

impl Observers {
    pub(crate) fn add(&mut self, observer: Weak<dyn TwoWayObserver>) {
        self.0.retain(|it| it.strong_count() > 0);
        self.0.push(observer);
    }

    pub(crate) fn notify(&self, event: TwoWayEvent) {
        for observer in self.all() {
            observer.notify(event);
        }
    }

    /// The bindings for which a replay is a repair. Only one comparison fetches at a time.
    pub(super) fn replayed(
        &self,
        message: &mut Message,
        value: TwoWayValue,
    ) -> Option<Arc<[BindingKey]>> {
        (self.all()).find_map(|it| it.replayed(message, value.key, value.payload))
    }

    pub(super) fn written(&self, topic: &Topic, key: RetainedKey, follows_bridge: bool) {
        for observer in self.all() {
            observer.written(topic, key, follows_bridge);
        }
    }

    pub(super) fn permit(&self, Repair(comparison): &Repair, key: RetainedKey) -> bool {
        self.all().any(|it| it.permits(comparison, key))
    }

    fn all(&self) -> impl Iterator<Item = Arc<dyn TwoWayObserver>> {
        self.0.iter().filter_map(Weak::upgrade)
    }
}
