//! Finds the members of a `$share` group that stay away, and lets one other member drain each
//! session. For the design see `docs/dev/design-replicas.md#members-that-come-and-go`.
//!
//! The other replicas mark the entry of a member as unused, and the member removes the mark every few
//! seconds. A member that drains the session changes the entry too. So an entry that stays the same
//! is one that nobody attends to. Each replica measures this time with its own monotonic clock.

use std::time::Duration;

use bridge_core::{Name, StoreError, TopicFilter};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::{ClientIdRecorder, DOCUMENT, INTERVAL, RecordedClient, filters_of};
use crate::config::Config;

/// A drained session is drained again after a wait that doubles each time: a member without its
/// database subscribes again, but cannot record that. After this many drains, the entry is removed.
const MAX_ATTEMPTS: u32 = 10;
/// The time between two attempts that fail is doubled at most this often.
const MAX_BACKOFF_STEPS: u32 = 3;

/// What other members have done with a session since its own member has last used it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct DrainProgress {
    /// Grows while a member drains the session.
    heartbeats: u64,
    /// How many attempts in a row have ended with the same `is_drained`.
    attempts: u32,
    /// Whether the latest of them has left the session without subscriptions and messages.
    is_drained: bool,
}

/// A member whose session is due to be drained, with its entry as this replica knows it.
#[derive(Debug)]
pub(crate) struct AbsentMember(RecordedClient);

impl AbsentMember {
    pub(crate) fn client_id(&self) -> &str {
        &self.0.client_id
    }

    pub(crate) fn filters(&self) -> Vec<TopicFilter> {
        let filters = self.0.filters.iter();
        filters.filter_map(|text| text.parse().ok()).collect()
    }

    /// Whether the latest attempt has drained the session.
    pub(crate) fn is_drained(&self) -> bool {
        self.0.is_drained()
    }
}

impl ClientIdRecorder {
    pub(super) fn observe(&self, all: Vec<RecordedClient>) {
        let mut seen = self.seen.lock();
        let since = |client| {
            let known = seen.iter().find(|(known, _)| *known == client);
            let since = known.map_or_else(Instant::now, |(_, since)| *since);
            (client, since)
        };
        let members = all.into_iter().filter(|it| !it.filters.is_empty());
        *seen = members.map(since).collect();
    }

    /// The entries of the group at the latest update.
    pub(super) fn known_members(&self) -> Vec<RecordedClient> {
        let seen = self.seen.lock();
        seen.iter().map(|(client, _)| client.clone()).collect()
    }

    /// The members whose sessions this replica may drain now, with the settings of its own `session`.
    pub(crate) fn absent_members(&self, config: &Config, session: &Name) -> Vec<AbsentMember> {
        let seen = self.seen.lock();
        let due = seen.iter();
        let due = due.filter(|(client, since)| client.is_due(since.elapsed(), config, session));
        due.map(|(client, _)| AbsentMember(client.clone()))
            .collect()
    }

    /// Records that this replica drains the session of `member`. Returns `false` if the member itself
    /// or another one has changed the entry.
    ///
    /// # Errors
    /// The store has failed, or does not answer.
    pub(crate) async fn claim(&self, member: &mut AbsentMember) -> Result<bool, StoreError> {
        let mut drain = member.0.drain.unwrap_or_default();
        drain.heartbeats += 1;
        self.replace(member, drain).await
    }

    /// Records the end of an attempt. If this fails, the next attempt only comes earlier.
    pub(crate) async fn record_result(&self, member: &mut AbsentMember, is_drained: bool) {
        let mut drain = member.0.drain.unwrap_or_default();
        let before = if drain.is_drained == is_drained {
            drain.attempts
        } else {
            0
        };
        (drain.attempts, drain.is_drained) = (before.saturating_add(1), is_drained);
        drop(self.replace(member, drain).await);
    }

    /// Changes the entry of `member` if it is still as this replica knows it. Returns whether it was.
    async fn replace(
        &self,
        member: &mut AbsentMember,
        drain: DrainProgress,
    ) -> Result<bool, StoreError> {
        let next = RecordedClient {
            drain: Some(drain),
            ..member.0.clone()
        };
        let is_last = drain.is_drained && drain.attempts >= MAX_ATTEMPTS;
        let update = DOCUMENT.update(&*self.state, |stored| {
            let mut all = stored.or_if_unreadable(|| self.known_members());
            let found = all.iter().position(|it| *it == member.0);
            if let Some(at) = found {
                all.splice(at..=at, (!is_last).then(|| next.clone()));
            }
            ((!all.is_empty()).then_some(all), found.is_some())
        });
        let is_recorded = timeout(INTERVAL, update).await;
        let is_recorded = is_recorded.unwrap_or(Err(StoreError::Unanswered { after: INTERVAL }))?;
        if is_recorded {
            member.0 = next;
        }
        Ok(is_recorded)
    }
}

impl RecordedClient {
    pub(super) fn is_drained(&self) -> bool {
        self.drain.is_some_and(|drain| drain.is_drained)
    }

    /// Whether this is an absent member of the group of `session`, if its entry has been the same for
    /// the time `unchanged`.
    fn is_due(&self, unchanged: Duration, config: &Config, session: &Name) -> bool {
        let steps = self.drain.map_or(0, |drain| {
            let most = if drain.is_drained {
                MAX_ATTEMPTS
            } else {
                MAX_BACKOFF_STEPS
            };
            drain.attempts.min(most)
        });
        let wait = config
            .shared_queue()
            .map(|it| it.member_timeout * (1 << steps));
        self.unused_since.is_some()
            && wait.is_some_and(|wait| unchanged >= wait)
            && self.is_in_group_of(config, session)
    }

    /// Whether this is the session of another member, all of whose messages the routes of `session` take.
    pub(super) fn is_in_group_of(&self, config: &Config, session: &Name) -> bool {
        let Some(own) = Self::of(config, session) else {
            return false;
        };
        let is_covered = |filter: TopicFilter| {
            filters_of(config, session)
                .any(|it| it.share_group() == filter.share_group() && it.covers(&filter))
        };
        let mut own_ids = config.identities.values().map(|it| &it.client_id);
        let mut other_filters = self.filters.difference(&own.filters);
        // With a variable in `client_id`, the members have only the id of the session in common.
        (own.session == self.session || own.is_like(self))
            && !(self.is_exclusive || self.filters.is_empty())
            && !own_ids.any(|id| *id == self.client_id)
            && other_filters.all(|text| text.parse().is_ok_and(is_covered))
    }
}

#[cfg(test)]
#[cfg(feature = "postgres")]
mod tests {
    use super::*;
    use crate::sessions::client_ids::tests::{SHARED, group};

    /// After how many seconds the changed entry of another member is due, if within an hour.
    fn due_after(change: impl FnOnce(&mut RecordedClient)) -> Option<u64> {
        let (config, mut all) = group(SHARED);
        let (mut other, session) = (all.remove(1), Name::parse("plant").unwrap());
        other.unused_since = Some(0);
        change(&mut other);
        (0..3_600)
            .step_by(30)
            .find(|it| other.is_due(Duration::from_secs(*it), &config, &session))
    }

    #[test]
    fn a_session_is_drained_less_and_less_often() {
        let after = |attempts, is_drained| {
            let heartbeats = 1;
            due_after(|it| {
                it.drain = Some(DrainProgress {
                    heartbeats,
                    attempts,
                    is_drained,
                });
            })
        };
        assert_eq!(due_after(|_| {}), Some(30));
        assert_eq!([after(1, true), after(5, true)], [Some(60), Some(960)]);
        assert_eq!([after(1, false), after(5, false)], [Some(60), Some(240)]);
    }

    #[test]
    fn i33_only_the_session_of_an_absent_member_whose_messages_have_routes_is_drained() {
        assert_eq!(
            due_after(|it| it.base_client_id = "member-2".into()),
            Some(30)
        );
        assert_eq!(due_after(|it| it.unused_since = None), None);
        assert_eq!(due_after(|it| it.client_id = "member".into()), None);
        assert_eq!(due_after(|it| it.is_exclusive = true), None);
        assert_eq!(
            due_after(|it| it.filters.extend(["commands/2".into()])),
            None
        );
        assert_eq!(
            due_after(|it| it.filters = ["$share/other/a".into()].into()),
            None
        );
    }
}
