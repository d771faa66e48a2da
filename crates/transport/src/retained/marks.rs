//! `ordered_by`: this broker decides the order of the retained messages of a two-way route. For the
//! design see `docs/dev/design-mqtt.md#two-way-routes`.
//!
//! The broker also sends the session's own messages back to it. The session recognises these echoes by a
//! user property, the mark.

use bridge_core::{FilterTrie, Message, digest_of};

use crate::DesiredSubscriptions;

/// The name of the user property with the mark.
const MARK: &str = "bridge-echo";

/// Adds and removes the marks of one session.
#[derive(Debug, Default)]
pub(super) struct EchoMarks {
    /// The client id of the session.
    identity: String,
    /// Whether each subscription is two-way. Empty if the session has never had an ordered one.
    two_way: FilterTrie<bool>,
    /// Stays set when `ordered_by` is removed, because the broker gets No Local a little later.
    marks: bool,
}

impl EchoMarks {
    pub(super) fn new(identity: String) -> Self {
        Self {
            identity,
            ..Self::default()
        }
    }

    pub(super) fn set_wanted(&mut self, wanted: &DesiredSubscriptions) {
        self.marks |= !wanted.ordered.is_empty();
        let all = wanted.subscriptions.iter().filter(|_| self.marks);
        let all = all.map(|it| (&it.filter, wanted.is_two_way(it)));
        // The broker may still have the subscription of a retired route.
        let retired = wanted.retired.iter().filter(|_| self.marks);
        let retired = retired
            .filter(|it| self.two_way.overlapping(it).contains(&true))
            .map(|it| (it, true));
        self.two_way = all.chain(retired).collect();
    }

    /// Marks a message that is to be published, unless a route wants to get it back.
    pub(super) fn mark(&self, message: &mut Message) {
        if self.marks && self.two_way.matching(&message.topic).iter().min() == Some(&true) {
            let mark = self.mark_of(message);
            message.properties.user_properties.push(MARK, &mark);
        }
    }

    /// Removes the mark of any bridge from a received message. Returns whether it was that of this session.
    pub(super) fn unmark(&self, message: &mut Message) -> bool {
        let mark = message.properties.user_properties.get(MARK);
        let is_own = mark.is_some_and(|mark| mark == self.mark_of(message));
        message
            .properties
            .user_properties
            .remove(|name| name == MARK);
        is_own
    }

    /// The mark covers the content, because a client may copy the properties into its response.
    fn mark_of(&self, message: &Message) -> String {
        let (topic, payload) = (message.topic.as_str(), digest_of(&message.payload));
        let text = format!("{}\0{topic}\0{payload}", self.identity);
        format!("{:016x}", digest_of(text.as_bytes()))
    }
}
