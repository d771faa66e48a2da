//! Says in advance which sessions a change hands over, for `mqtt-bridge plan`.

use std::collections::BTreeSet;
use std::fmt;

use bridge_core::Name;
use bridge_runtime::AppliedConfig;

use super::record::SourceRecord;
use super::source::{present_records, sourced_routes};
use crate::applied;
use crate::config::Config;

/// Topics that move from one client id or consumer group to another one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PlannedHandover {
    pub(crate) from: Name,
    pub(crate) to: Name,
    /// The old session reads as a consumer group.
    pub(crate) is_group: bool,
}

impl PlannedHandover {
    /// The handovers of a change from `old` to `new`.
    pub(crate) fn between(old: &Config, new: &Config) -> BTreeSet<Self> {
        let before = present_records(old, &sourced_routes(old));
        Self::since(&before, &applied::wanted(old), new)
    }

    pub(super) fn since(
        before: &[SourceRecord],
        bindings: &AppliedConfig,
        new: &Config,
    ) -> BTreeSet<Self> {
        let bindings = bindings.reconcile(&applied::wanted(new), &|_| false);
        let names = bindings.queue_names();
        let mut renamed = before.to_vec();
        for record in &mut renamed {
            record.rename(|key| names.present(key).clone());
        }
        let (before, routes) = (&renamed, sourced_routes(new));
        let mut present = present_records(new, &routes);
        let planned = before.iter().flat_map(|old| {
            let found = old.take_from(&mut present, before);
            let is_abandoned =
                found.is_none() && new.reload.abandon_sessions.contains(&old.client_id);
            let targets = old.changed(found, before, &routes, &names).1.into_iter();
            targets.filter(move |_| !is_abandoned).map(|target| Self {
                from: old.session.clone(),
                to: target.route.spec.source.clone(),
                is_group: old.is_group,
            })
        });
        planned.collect()
    }
}

impl fmt::Display for PlannedHandover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, is_group } = self;
        write!(f, "session {from}: ")?;
        match (is_group, from == to) {
            (false, true) => write!(f, "hands topics over to its new client id or broker")?,
            (false, false) => write!(f, "hands topics over to session {to}")?,
            (true, true) => write!(f, "leaves its consumer group")?,
            (true, false) => write!(
                f,
                "loses topics to session {to}, outside of its consumer group"
            )?,
        }
        f.write_str(if *is_group {
            "; there is no handover, so messages may be repeated or skipped"
        } else {
            "; the messages that wait at the source are still forwarded"
        })
    }
}
