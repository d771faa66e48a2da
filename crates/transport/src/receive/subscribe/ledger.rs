//! Compares the subscriptions that a broker has kept with the wanted ones. It says which have to end, which
//! need another No Local option, and which need the retained messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_core::{Subscription, TopicFilter};
use bridge_mqtt::Protocol;
use bridge_transport_kit::SkippedBy;

use super::known_filters::{FilterAudiences, NO_LOCAL, REPLAYING};
use crate::receive::values::replays::Receivers;
use crate::{DesiredSubscriptions, SessionConfig};

/// The saved audience of a filter whose retained messages have not been requested yet.
const UNSERVED: &str = "unserved";
/// The saved audience of a filter that only fetches retained messages.
const TEMPORARY: &str = "temporary";

/// What a SUBSCRIBE asks about retained messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::receive) enum ReplayPlan {
    /// The broker has the subscription, and sends no retained messages.
    Existing,
    /// The subscription may be new, and then all bindings get its retained messages.
    New,
    /// No binding wants the retained messages, or a fetch brings them.
    Never,
    /// The broker sends the retained messages on the regular subscription.
    Plain(Receivers),
}

/// The filters at the broker of one connection.
#[derive(Debug)]
pub(in crate::receive) struct FilterLedger {
    config: Arc<SessionConfig>,
    /// The broker has resumed the session.
    resumed: bool,
    /// The broker supports subscription identifiers and wildcards.
    can_fetch: bool,
    /// The broker has accepted the bridge bit of MQTT 3.1.1.
    pub(in crate::receive) has_bridge_bit: bool,
    wanted: Arc<DesiredSubscriptions>,
    /// The filters that the broker may have, as saved on this connection.
    saved: Option<FilterAudiences>,
    /// The filters that are no longer wanted.
    stale: Vec<String>,
    /// The record could not be read, so a resumed session may have any filter.
    is_incomplete: bool,
    /// Filters whose messages now go to more receivers than before, with their old audience. The
    /// new receivers have not received the retained messages yet.
    outdated: FilterAudiences,
    /// Filters that the broker does not have yet.
    new: BTreeSet<String>,
    /// The filters of a fetch that the broker may have.
    temporary: Vec<String>,
    /// Granted filters whose retained messages have to be fetched.
    to_fetch: BTreeSet<TopicFilter>,
    /// Filters whose fetched messages have not all settled.
    fetched: BTreeSet<TopicFilter>,
    /// The session is new or unknown, so a new filter does not mean new receivers.
    is_fresh: bool,
    /// The session was fresh, and its filters had to wait for their record.
    stays_fresh: bool,
    /// Filters that the broker may have with another No Local option than the wanted one.
    changed: BTreeSet<String>,
}

impl FilterLedger {
    pub(in crate::receive) fn new(
        config: Arc<SessionConfig>,
        resumed: bool,
        can_fetch: bool,
    ) -> Self {
        Self {
            config,
            resumed,
            can_fetch,
            has_bridge_bit: false,
            wanted: Arc::default(),
            saved: None,
            stale: Vec::new(),
            is_incomplete: false,
            outdated: FilterAudiences::new(),
            new: BTreeSet::new(),
            temporary: Vec::new(),
            to_fetch: BTreeSet::new(),
            fetched: BTreeSet::new(),
            is_fresh: false,
            stays_fresh: false,
            changed: BTreeSet::new(),
        }
    }

    pub(in crate::receive) const fn can_fetch(&self) -> bool {
        self.can_fetch
    }

    /// Whether [`Self::compare`] was called.
    pub(in crate::receive) const fn has_compared(&self) -> bool {
        self.saved.is_some()
    }

    /// The subscriptions of the latest [`Self::compare`].
    pub(in crate::receive) const fn wanted(&self) -> &Arc<DesiredSubscriptions> {
        &self.wanted
    }

    /// Finds the differences between `wanted` and the filters that the broker has. These are the `recorded`
    /// ones, and those that were saved on this connection.
    pub(in crate::receive) fn compare(
        &mut self,
        wanted: Arc<DesiredSubscriptions>,
        recorded: FilterAudiences,
        is_complete: bool,
    ) {
        (self.wanted, self.is_incomplete) = (wanted, !is_complete);
        let is_first = self.saved.is_none();
        let saved = self.saved.replace(FilterAudiences::new());
        let mut known: FilterAudiences = recorded
            .into_iter()
            .chain(saved.into_iter().flatten())
            .collect();
        let temporary = known.extract_if(.., |_, audience| audience == TEMPORARY);
        self.temporary.extend(temporary.map(|(filter, _)| filter));
        self.is_fresh = is_first && known.is_empty();
        let is_unknown = self.is_fresh && self.resumed;
        self.is_fresh |= self.stays_fresh;
        self.not_served();
        self.changed.clear();
        for asked in &self.wanted.subscriptions {
            let filter = asked.filter.as_str();
            // In MQTT 5, the broker itself knows whether an unknown session has the filter.
            let is_v5 = self.config.protocol == Protocol::V5;
            if !(known.contains_key(filter) || (is_unknown && is_v5)) {
                self.new.insert(filter.to_owned());
            }
            let had_no_local = known.get_mut(filter).map(|audience| {
                remove_suffix(audience, REPLAYING);
                remove_suffix(audience, NO_LOCAL)
            });
            if had_no_local.or(is_unknown.then_some(false)) == Some(!self.has_no_local(asked)) {
                self.changed.insert(filter.to_owned());
            }
        }
        let wanted = self.wanted.subscriptions.iter();
        let wanted: BTreeSet<_> = wanted.map(|it| it.filter.as_str()).collect();
        let (mut still, left): (FilterAudiences, FilterAudiences) =
            (known.into_iter()).partition(|(filter, _)| wanted.contains(filter.as_str()));
        let mut stale: BTreeSet<_> = left.into_keys().collect();
        if is_first && self.resumed {
            // An earlier process may have subscribed while it could not write the record.
            let retired = self.wanted.retired.iter().map(ToString::to_string);
            stale.extend(retired.filter(|filter| !wanted.contains(filter.as_str())));
        }
        still.retain(|filter, saved| self.wanted.has_new_audience(filter, saved));
        (self.stale, self.outdated) = (stale.into_iter().collect(), still);
    }

    /// The wanted subscriptions that the reader may make now. If some cannot begin or end because they
    /// are `unrecorded`, the old ones stay.
    pub(in crate::receive) fn permitted(
        &mut self,
        unrecorded: &[TopicFilter],
    ) -> Arc<DesiredSubscriptions> {
        self.stays_fresh = self.is_fresh && !unrecorded.is_empty();
        if unrecorded.is_empty() {
            return Arc::clone(&self.wanted);
        }
        let mut part = DesiredSubscriptions::clone(&self.wanted);
        (part.subscriptions).retain(|asked| !unrecorded.contains(&asked.filter));
        part.keeps_others = true;
        Arc::new(part)
    }

    /// The filters to save: all that the broker may have from now on.
    pub(in crate::receive) fn record(&mut self, is_replaying: bool) -> FilterAudiences {
        let wanted = self.wanted.subscriptions.iter().map(|subscription| {
            let filter = subscription.filter.as_str();
            let unserved = self.is_unserved(subscription);
            let audience = self.outdated.get(filter).cloned();
            let audience = audience.or_else(|| unserved.then(|| UNSERVED.to_owned()));
            let mut audience = audience.unwrap_or_else(|| self.wanted.audience(filter));
            if self.has_no_local(subscription) != self.changed.contains(filter) {
                audience.push_str(NO_LOCAL);
            }
            if is_replaying && self.wanted.is_two_way(subscription) {
                audience.push_str(REPLAYING);
            }
            (filter.to_owned(), audience)
        });
        let stale = self.stale.iter().map(|it| (it.clone(), String::new()));
        let temporary = (self.temporary.iter()).map(|it| (it.clone(), TEMPORARY.to_owned()));
        let filters: FilterAudiences = wanted.chain(stale).chain(temporary).collect();
        self.saved = Some(filters.clone());
        filters
    }

    // === subscriptions that have to end ===

    /// The filters that are no longer wanted.
    pub(in crate::receive) fn stale(&self) -> &[String] {
        &self.stale
    }

    /// Filters that cover the subscriptions that are no longer wanted, also unknown ones.
    pub(in crate::receive) fn stale_filters(&self) -> Vec<TopicFilter> {
        let unknown = (self.resumed && self.is_incomplete).then_some("#");
        let filters = self.stale.iter().map(String::as_str).chain(unknown);
        filters.filter_map(|text| text.parse().ok()).collect()
    }

    /// The broker gets a filter that has to end later.
    pub(in crate::receive) fn add_stale(&mut self, filter: String) {
        if !self.stale.contains(&filter) {
            self.stale.push(filter);
        }
    }

    /// The broker no longer has `filter`.
    pub(in crate::receive) fn ended(&mut self, filter: &str) {
        self.stale.retain(|stale| stale != filter);
    }

    /// The filters of a fetch that the broker may have.
    pub(in crate::receive) fn temporary(&self) -> &[String] {
        &self.temporary
    }

    pub(in crate::receive) fn set_temporary(&mut self, all: &[Subscription]) {
        self.temporary = all.iter().map(|it| it.filter.to_string()).collect();
    }

    /// The regular filters that the broker may have.
    pub(in crate::receive) fn all_filters(&self) -> BTreeSet<&str> {
        let wanted = (self.wanted.subscriptions.iter()).map(|it| it.filter.as_str());
        wanted
            .chain(self.stale.iter().map(String::as_str))
            .collect()
    }

    /// Whether the subscription has to end before it is made again, to change its No Local option.
    pub(in crate::receive) fn is_changed(&self, filter: &TopicFilter) -> bool {
        self.changed.contains(filter.as_str())
    }

    /// The broker says that it did not have `filter`.
    pub(in crate::receive) fn was_missing(&mut self, filter: &TopicFilter) {
        self.new.insert(filter.to_string());
    }

    // === retained messages ===

    /// The filters that the broker had before `filter`, if that one is new.
    pub(in crate::receive) fn earlier_than(
        &self,
        filter: &TopicFilter,
    ) -> Option<Arc<[TopicFilter]>> {
        if !self.new.contains(filter.as_str()) || (self.is_fresh && self.resumed) {
            return None;
        }
        let wanted = self.wanted.subscriptions.iter().map(|it| &it.filter);
        let kept = wanted.filter(|it| !self.new.contains(it.as_str())).cloned();
        Some(kept.chain(self.stale_filters()).collect())
    }

    /// Whether the broker has to send the retained messages for `filter` again, although it already
    /// has the subscription.
    pub(in crate::receive) fn wants_retained(&self, filter: &TopicFilter) -> bool {
        self.outdated.contains_key(filter.as_str())
    }

    /// Whether the receivers of `filter` have the retained messages that the bridge has forwarded before.
    pub(in crate::receive) fn has_same_receivers(&self, filter: &TopicFilter) -> bool {
        let saved = self.outdated.get(filter.as_str());
        self.is_fresh
            || !(self.new.contains(filter.as_str()) || saved.is_some_and(|it| it != UNSERVED))
    }

    /// What the SUBSCRIBE for `filter` asks about retained messages.
    pub(in crate::receive) fn replay_plan(&self, filter: &TopicFilter) -> ReplayPlan {
        let is_outdated =
            self.wants_retained(filter) || self.wanted.always_replayed.contains(filter);
        // The broker has the subscription, and all bindings have got its retained messages.
        let is_served = !is_outdated && !self.new.contains(filter.as_str());
        let skipped_by = self.wanted.skipped_by(filter);
        let receivers = (is_served || skipped_by == SkippedBy::All).then(Arc::default);
        match (self.config.protocol, skipped_by) {
            _ if filter.share_group().is_some() => ReplayPlan::Existing,
            _ if self.needs_fetch(filter) => ReplayPlan::Never,
            (Protocol::V5, SkippedBy::All) => ReplayPlan::Never,
            // After the UNSUBSCRIBE, the broker takes the subscription for a new one.
            (Protocol::V5, _) if is_served && self.is_changed(filter) => ReplayPlan::Never,
            (Protocol::V5, SkippedBy::None) if is_served && self.is_fresh => ReplayPlan::New,
            (Protocol::V5, _) if is_served => ReplayPlan::Existing,
            (Protocol::V5, _) if !is_outdated => ReplayPlan::New,
            _ => ReplayPlan::Plain(receivers),
        }
    }

    /// Whether the session is resumed, and the retain flag or the records will decide that messages for `filter` are
    /// dropped as replays.
    pub(in crate::receive) fn drops_replays(&self, filter: &TopicFilter) -> bool {
        self.resumed
            && self.config.protocol == Protocol::V311
            && (!self.has_bridge_bit || self.catches_up_by_renewal(filter))
            && matches!(self.replay_plan(filter), ReplayPlan::Plain(Some(_)))
    }

    /// Whether `filter` catches up with replays that look like new messages. All its bindings get the changed ones.
    pub(in crate::receive) fn catches_up_by_renewal(&self, filter: &TopicFilter) -> bool {
        self.has_bridge_bit
            && self.wanted.catching_up.contains(filter)
            && self.wanted.skipped_by(filter) == SkippedBy::None
    }

    /// Records that the broker has granted a subscription. Returns whether the record changes.
    pub(in crate::receive) fn granted(&mut self, filter: &TopicFilter) -> bool {
        let was_changed = self.changed.remove(filter.as_str());
        if self.needs_fetch(filter) {
            self.to_fetch.insert(filter.clone());
            return was_changed;
        }
        let was_outdated = self.outdated.remove(filter.as_str()).is_some();
        self.new.remove(filter.as_str()) || was_outdated || was_changed
    }

    /// The filters that were granted since the last call, and that need a fetch.
    pub(in crate::receive) fn take_to_fetch(&mut self) -> BTreeSet<TopicFilter> {
        self.fetched.extend(self.to_fetch.iter().cloned());
        std::mem::take(&mut self.to_fetch)
    }

    /// Records that the fetched messages have settled. No broker sends them again after a crash.
    pub(in crate::receive) fn served(&mut self) {
        for filter in std::mem::take(&mut self.fetched) {
            self.new.remove(filter.as_str());
            self.outdated.remove(filter.as_str());
        }
    }

    /// The record keeps saying that the fetched messages are needed.
    pub(in crate::receive) fn not_served(&mut self) {
        self.fetched.clear();
    }

    /// Whether a fetch has to follow the SUBSCRIBE for `filter`.
    fn needs_fetch(&self, filter: &TopicFilter) -> bool {
        (self.new.contains(filter.as_str())
            || self.wants_retained(filter)
            || self.wanted.always_replayed.contains(filter))
            && filter.share_group().is_none()
            && self.wanted.skipped_by(filter) != SkippedBy::All
            && self.can_fetch
    }

    /// Whether the record has to say that a filter is new. With MQTT 5 the broker knows that, but the reader has to
    /// know it too if it fetches, or if it has to recognise the replays of a two-way route.
    fn is_unserved(&self, asked: &Subscription) -> bool {
        self.new.contains(asked.filter.as_str())
            && (self.config.protocol == Protocol::V311
                || self.needs_fetch(&asked.filter)
                || self.wanted.is_two_way(asked))
    }

    /// Whether the broker leaves out the messages of this client for `subscription`.
    fn has_no_local(&self, subscription: &Subscription) -> bool {
        let is_requested = match self.config.protocol {
            Protocol::V5 => subscription.no_local,
            Protocol::V311 => self.has_bridge_bit,
        };
        is_requested && subscription.filter.share_group().is_none()
    }
}

/// Returns whether `text` had the suffix.
fn remove_suffix(text: &mut String, suffix: &str) -> bool {
    let length = text.strip_suffix(suffix).map(str::len);
    length.inspect(|length| text.truncate(*length)).is_some()
}
