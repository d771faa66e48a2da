//! Counts the messages that no route takes, for the condition `messages_unrouted`.

use std::collections::BTreeMap;

use bridge_core::secrets::quote;
use bridge_core::{Name, Topic};
use parking_lot::Mutex;

use crate::{ConditionType, Symptom};

/// For each source, the number of such messages and the topic of the latest one.
#[derive(Debug, Default)]
pub(crate) struct UnroutedMessages(Mutex<BTreeMap<Name, (u64, Topic)>>);

impl UnroutedMessages {
    pub(crate) fn add(&self, session: &Name, topic: &Topic) {
        let mut all = self.0.lock();
        let before = all.get(session).map_or(0, |(count, _)| *count);
        all.insert(session.clone(), (before + 1, topic.clone()));
    }

    pub(crate) fn symptoms(&self) -> Vec<Symptom> {
        let all = self.0.lock();
        let symptoms = all.iter().map(|(session, (count, topic))| {
            let summary = format!("no route takes the topics of some messages of source {session}");
            Symptom::new(ConditionType::MessagesUnrouted, summary)
                .because(format!(
                    "{count} since the start, the latest on {}",
                    quote(format_args!("{:.200}", topic.as_str()))
                ))
                .of_session(session)
                .counted(*count)
        });
        symptoms.collect()
    }
}
