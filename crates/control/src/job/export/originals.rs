//! Exports the originals of a selection from the archive, and finds out which ones the archive lacks.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::iter::successors;
use std::time::Duration;

use bridge_core::{MessageId, Name, Timestamp};
use bridge_runtime::ArchivePolicy;
use bridge_trail::{
    ArchiveQuery, ArchivedMessage, GapCause, MessageOutcome, OutcomeKind, TrailGap, TrailQuery,
    TrailRecord,
};

use super::ExportWorker;
use super::rows::ExportedMessage;
use crate::find::{NamedRoutes, StepSubject, is_as_received, selects_original};
use crate::{ControlError, FoundMessage};

/// The most ids in memory, at about 40 bytes each. For more, the job reads the store and the trail again (I34).
const MAX_IDS: usize = 200_000;

/// The originals of the selected messages, for the next range of ids.
#[derive(Debug, Default)]
struct WantedOriginals {
    /// The range begins behind this id.
    after: Option<MessageId>,
    ids: BTreeMap<MessageId, WantedOriginal>,
    /// Whether the range ends with the last of `ids`, because later ones have not fitted.
    is_full: bool,
}

#[derive(Debug, Default)]
struct WantedOriginal {
    /// Whether the store has a message that was made from it.
    is_stored: bool,
    /// Whether such a message has left the bridge.
    has_left: bool,
    /// Whether the archive has it.
    is_archived: bool,
    has_row: bool,
    /// Whether a route with an archive has taken it.
    is_for_archive: bool,
    /// Whether a delete has erased messages of its time.
    may_be_erased: bool,
}

/// The id that each redriven dead letter had before. A message knows only its previous id, but the archive has its first.
#[derive(Debug, Default)]
struct EarlierIds(HashMap<MessageId, MessageId>);

// === impl ExportWorker ===

impl ExportWorker {
    /// With `end`, the job takes only the originals of messages that have left the bridge with this outcome.
    pub(super) fn export_originals(
        &mut self,
        end: Option<OutcomeKind>,
    ) -> Result<(), ControlError> {
        let (begins, earlier) = (self.open_archive()?, self.open_trail(end)?);
        let (started, clock) = (
            self.shared.ordered_time(self.job_id),
            self.filter.which.clock.clone(),
        );
        // Without `since`, the operator asks for what the archive has.
        let first = begins.filter(|_| self.filter.which.begins().is_none());
        let is_old = |id| clock.arrival_of(id).for_comparison() <= started;
        let which = TrailQuery {
            end,
            ..self.filter.which.clone()
        };
        let topology = self.shared.runtime.topology.current();
        let unarchived = topology
            .routes
            .iter()
            .filter(|it| it.archive == ArchivePolicy::Off);
        let unarchived: Vec<_> = unarchived.map(|route| &route.name).collect();
        let mut wanted = WantedOriginals::default();
        loop {
            // A message that leaves the store meanwhile is in the trail afterwards.
            if end.is_none() {
                self.visit_store(&mut |_, found| {
                    let id = earlier.original_of_found(found);
                    wanted.change(Some(id).filter(|id| is_old(*id)), |it| it.is_stored = true);
                    Ok(())
                })?;
            }
            let mut made_by_bridge = 0;
            self.visit_trail(&which, &mut |record| {
                let id = earlier.original_of(record.id, record.original, record.cause);
                if record.is_emitted() || self.is_event(&record.message_path.session) {
                    made_by_bridge += 1;
                } else if !matches!(record.outcome, MessageOutcome::DeadLetter(_)) {
                    let id = Some(id).filter(|id| is_old(*id) && Some(id.created_at()) >= first);
                    let binding = record.message_path.binding.as_ref();
                    let is_for_archive =
                        binding.is_none_or(|key| !unarchived.contains(&&key.route));
                    wanted.change(id, |it| {
                        it.has_left = true;
                        it.is_for_archive |= is_for_archive;
                    });
                }
            })?;
            self.export_archived(&mut wanted, end.is_none())?;
            self.export_without_original(&mut wanted, &earlier)?;
            self.report_missing(&wanted);
            let Some(last) = wanted.last() else {
                self.report_made_by_bridge(made_by_bridge, end.is_some());
                return Ok(());
            };
            wanted = WantedOriginals {
                after: Some(last),
                ..WantedOriginals::default()
            };
        }
    }

    /// Waits for the latest messages, and reports what the archive lacks. Returns when the archive begins.
    fn open_archive(&self) -> Result<Option<Timestamp>, ControlError> {
        let archive = self.shared.runtime.trail.archive();
        if archive.is_off() {
            return archive
                .problem()
                .map_or(Ok(None), |it| Err(ControlError::Archive(it)));
        }
        if !self.wait(self.shared.flush_archive())? {
            self.add_gap("the messages of the last seconds may be missing, because they are not in the archive yet");
        }
        let coverage = self.shared.archive_gaps(&self.filter.archive_query());
        let (begins, gaps) = coverage.map_err(|error| unreadable(&error))?;
        self.add_periods(&gaps, TrailGap::in_archive);
        Ok(begins)
    }

    /// Reports what the trail lacks, if the job needs it to know the messages, and reads the ids of redriven messages.
    fn open_trail(&self, end: Option<OutcomeKind>) -> Result<EarlierIds, ControlError> {
        let (runtime, which) = (&self.shared.runtime, &self.filter.which);
        let topology = runtime.topology.current();
        let routes = NamedRoutes::of(&topology.routes, which).all;
        let archives_all = !runtime.trail.archive().is_off()
            && routes.iter().all(|it| it.archive != ArchivePolicy::Off);
        if end.is_some() || !archives_all {
            if runtime.trail.is_off() {
                self.add_gap(
                    "messages that have left the bridge may be missing, because the trail is off",
                );
            }
            let missing = runtime.trail.gaps(which.since, which.until);
            self.add_periods(
                &missing.map_err(|it| unreadable_trail(&it))?.gaps,
                TrailGap::to_string,
            );
        }
        let dead_letters = TrailQuery {
            end: Some(OutcomeKind::DeadLetter),
            ..TrailQuery::default()
        };
        let mut earlier = EarlierIds::default();
        self.visit_trail(&dead_letters, &mut |record| {
            let cause = record.cause.filter(|_| earlier.0.len() < MAX_IDS);
            earlier.0.extend(cause.map(|cause| (record.id, cause)));
        })?;
        Ok(earlier)
    }

    fn add_periods(&self, gaps: &[TrailGap], describe: fn(&TrailGap) -> String) {
        for gap in gaps.iter().filter(|gap| gap.cause != GapCause::Stopped) {
            // Old messages are always deleted, so that is only a gap if the selection begins before.
            let is_beginning = matches!(gap.cause, GapCause::Retention | GapCause::BeforeBeginning);
            if is_beginning && self.filter.which.begins().is_none() {
                self.shared.note_job(self.job_id, describe(gap));
            } else {
                self.add_gap(&describe(gap));
            }
        }
    }

    fn visit_trail(
        &self,
        query: &TrailQuery,
        each: &mut dyn FnMut(TrailRecord),
    ) -> Result<(), ControlError> {
        let trail = &self.shared.runtime.trail;
        if !self.wait(self.shared.flush_trail())? && !trail.is_off() {
            self.add_gap("the messages of the last seconds may be missing, because they are not in the trail yet");
        }
        let damaged = trail.visit(query, |record| {
            each(record);
            self.require_client().is_ok()
        });
        if damaged.map_err(|error| unreadable_trail(&error))? > 0 {
            self.add_gap("a part of the trail is damaged; `mqtt-bridge trail verify` names it");
        }
        self.require_client()
    }

    /// Exports the wanted originals. If `takes_others`, it also exports the other ones of their range that match.
    fn export_archived(
        &mut self,
        wanted: &mut WantedOriginals,
        takes_others: bool,
    ) -> Result<(), ControlError> {
        let (shared, before) = (self.shared.clone(), self.looked_at);
        let (archive, topology) = (
            shared.runtime.trail.archive(),
            shared.runtime.topology.current(),
        );
        if archive.is_off() {
            return Ok(());
        }
        let routes = NamedRoutes::of(&topology.routes, &self.filter.which);
        let query = wanted.period(self.filter.archive_query());
        let mut scan = archive.scan(&query).map_err(|error| unreadable(&error))?;
        while let Some(block) = scan.next_block().map_err(|error| unreadable(&error))? {
            if let Some(gap) = &block.gap {
                self.add_gap(&gap.in_archive());
            }
            if let Some(period) = block.erased {
                wanted.note_erased(period);
            }
            for (_, original) in &block.messages {
                self.require_client()?;
                let (filter, id) = (&self.filter, original.id);
                let is_selected = if let Some(known) = wanted.ids.get_mut(&id) {
                    let at = filter.which.clock.arrival(id, original.received);
                    (known.is_archived, known.has_row) =
                        (true, filter.content.matches_original(original, at));
                    known.has_row
                } else {
                    takes_others
                        && wanted.has_in_range(id)
                        && routes.may_take(original)
                        && selects_original(filter, routes.all.iter().copied(), original)
                };
                if is_selected {
                    self.add_original(original)?;
                }
            }
            self.looked_at += block.count;
            let all = ((self.looked_at - before) * 100).checked_div(scan.percent().into());
            // Nobody knows how many ranges follow this one.
            let ranges = 1 + u64::from(wanted.is_full);
            self.show_progress(all.map(|all| before + ranges * all));
        }
        self.require_client()
    }

    fn add_original(&mut self, original: &ArchivedMessage) -> Result<(), ControlError> {
        let which = &self.filter.which;
        let subject = StepSubject {
            message: &original.message,
            received: which.clock.arrival(original.id, original.received),
        };
        let place = TrailQuery {
            route: which.route.clone(),
            binding: which.binding.clone(),
            ..TrailQuery::default()
        };
        let message = ExportedMessage::new(original.id, subject);
        self.add(&message, &|route, key| {
            place.matches_binding(key) && route.takes_archived(original)
        })
    }

    /// Exports the stored messages whose originals have no row.
    fn export_without_original(
        &mut self,
        wanted: &mut WantedOriginals,
        earlier: &EarlierIds,
    ) -> Result<(), ControlError> {
        if !wanted.ids.values().any(|it| it.is_stored && !it.has_row) {
            return Ok(());
        }
        // If its original does not match, a result of the steps may still do so. But the expression may well fail on it.
        let (content, without_failures) = (
            self.filter.content.clone(),
            self.filter.content.with_own_failures(),
        );
        self.visit_store(&mut |worker, found| {
            let known = wanted.ids.get_mut(&earlier.original_of_found(found));
            let Some(known) = known.filter(|it| it.is_stored && !it.has_row) else {
                return Ok(());
            };
            worker.add_stored(
                found,
                if known.is_archived {
                    &without_failures
                } else {
                    &content
                },
            )?;
            // This payload is the original, so the other bindings have nothing to add.
            known.has_row = found.stored.as_deref().is_some_and(is_as_received);
            Ok(())
        })
    }

    fn report_missing(&self, wanted: &WantedOriginals) {
        let missing = wanted
            .ids
            .values()
            .filter(|it| it.has_left && !it.is_archived && !it.has_row);
        let (erased, lost): (Vec<_>, Vec<_>) =
            missing.partition(|it| it.may_be_erased && it.is_for_archive);
        if !erased.is_empty() {
            let note = format!(
                "a delete has erased the originals of some messages ({}), so only those parts of them that still wait have rows",
                erased.len()
            );
            self.shared.note_job(self.job_id, note);
        }
        let changed = wanted
            .ids
            .values()
            .filter(|it| it.is_stored && !it.is_archived && !it.has_row);
        if let (false, count @ 1..) = (self.filter.content.is_empty(), changed.count()) {
            let note = format!(
                "steps have changed some stored messages, and the archive lacks their originals ({count}); only what they \
                 contain now was searched"
            );
            self.shared.note_job(self.job_id, note);
        }
        let why = if self.shared.runtime.trail.archive().is_off() {
            "messages that have left the bridge have no payload, because there is no archive; \
             `archive: { keep: 24h }` keeps them from the next start on"
        } else {
            "the archive lacks the payloads of some messages that have left the bridge. Their route may have had no \
             archive, or they were injected"
        };
        self.fail("not_archived", lost.len() as u64, why);
    }

    /// Without a state, the selection is about received messages, so these are not missing.
    fn report_made_by_bridge(&self, count: u64, are_missing: bool) {
        let why = "events and results of `aggregate` or `alarm` have no row after they have left the bridge, because nothing \
                   keeps their payloads";
        if are_missing {
            self.fail("not_kept", count, why);
        } else if count > 0 {
            self.shared
                .note_job(self.job_id, format!("{why} ({count})"));
        }
    }

    fn is_event(&self, session: &Name) -> bool {
        self.shared.runtime.status.events().is_source(session)
    }
}

// === impl WantedOriginals ===

impl WantedOriginals {
    /// Adds `id` if it is in the range, and changes what is known about it.
    fn change(&mut self, id: Option<MessageId>, change: impl FnOnce(&mut WantedOriginal)) {
        if let Some(id) = id.filter(|id| self.has_in_range(*id)) {
            change(self.ids.entry(id).or_default());
        }
        if self.ids.len() > MAX_IDS {
            self.ids.pop_last();
            self.is_full = true;
        }
    }

    /// The last id of the range; `None` if the range has no end.
    fn last(&self) -> Option<MessageId> {
        self.ids
            .keys()
            .next_back()
            .copied()
            .filter(|_| self.is_full)
    }

    fn has_in_range(&self, id: MessageId) -> bool {
        Some(id) > self.after && self.last().is_none_or(|last| id <= last)
    }

    /// The part of the archive that has the range. `selected` is that of the whole selection; a message that was redriven
    /// in this period may have an earlier original.
    fn period(&self, selected: ArchiveQuery) -> ArchiveQuery {
        let end_of = |id: MessageId| id.created_at().after(Duration::from_millis(1));
        let first = self.ids.keys().next().map(|id| id.created_at());
        let last = self.ids.keys().next_back().map(|id| end_of(*id));
        let since = selected
            .since
            .map(|since| first.map_or(since, |it| it.min(since)));
        let until = selected
            .until
            .map(|until| last.map_or(until, |it| it.max(until)));
        ArchiveQuery {
            since: self.after.map(MessageId::created_at).or(since),
            until: self.last().map(end_of).or(until),
            clock: selected.clock,
            oldest_first: true,
            ..ArchiveQuery::default()
        }
    }

    fn note_erased(&mut self, (first, last): (Timestamp, Timestamp)) {
        let from = self.ids.range_mut(MessageId::new(first, [0; 10])..);
        for (_, wanted) in from.take_while(|(id, _)| id.created_at() <= last) {
            wanted.may_be_erased = true;
        }
    }
}

// === impl EarlierIds ===

impl EarlierIds {
    /// The id under which the archive has the original of a message.
    fn original_of(
        &self,
        id: MessageId,
        original: Option<MessageId>,
        cause: Option<MessageId>,
    ) -> MessageId {
        // An imported dead letter could name any cause, also itself.
        let earlier = successors(original.or(cause), |id| self.0.get(id).copied());
        earlier.take(self.0.len() + 1).last().unwrap_or(id)
    }

    fn original_of_found(&self, found: &FoundMessage) -> MessageId {
        self.original_of(found.id, found.original, found.cause)
    }
}

fn unreadable(error: &io::Error) -> ControlError {
    ControlError::Archive(error.to_string())
}

fn unreadable_trail(error: &io::Error) -> ControlError {
    ControlError::Failed(format!("the trail cannot be read: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ranges_of_many_ids_have_each_id_once_in_whatever_order_they_come() {
        const COUNT: u64 = 2 * MAX_IDS as u64 + 7;
        let id = |number: u64| MessageId::new(Timestamp::from_millis(number), [0; 10]);
        let (mut wanted, mut all) = (WantedOriginals::default(), Vec::new());
        loop {
            for number in 0..COUNT {
                wanted.change(Some(id(number * 7_919 % COUNT)), |it| it.has_left = true);
            }
            all.extend(wanted.ids.keys().copied());
            let Some(last) = wanted.last() else {
                break;
            };
            wanted = WantedOriginals {
                after: Some(last),
                ..WantedOriginals::default()
            };
        }
        assert!(all.into_iter().eq((0..COUNT).map(id)));
    }
}
