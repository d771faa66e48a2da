//! Reads the incidents and the counts of each minute from the chain.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::io;

use bridge_core::{ClockHistory, Timestamp};

use crate::chain_event::ChainEvent;
use crate::events;
use crate::gap::{GapCause, TrailGap};
use crate::search::is_running;
use crate::storage::{TrailCatalog, TrailSegment, TrailStorage};
use crate::timeline::{FoundIncidents, Incident, MessageCounts};

/// The latest `most` incidents that are wanted. `gaps` are those of the whole trail.
pub(crate) fn incidents(
    storage: &dyn TrailStorage,
    mut gaps: Vec<TrailGap>,
    clock: &ClockHistory,
    (is_wanted, most): (&dyn Fn(&Incident) -> bool, usize),
) -> io::Result<FoundIncidents> {
    let catalog = storage.catalog()?;
    gaps.extend(times_without_replica(&catalog));
    let mut downtimes: Vec<_> = gaps.iter().filter_map(Incident::of_gap).collect();
    let mut found = FoundIncidents::default();
    // The key sorts by the beginning. The latest record of each incident is read first.
    let mut latest = BTreeMap::new();
    // The incidents whose latest record is not wanted. Their earlier records must not stand in for it.
    let mut unwanted = HashSet::new();
    for segment in catalog.segments.iter().rev() {
        let (events, damaged) = events::of_segment(storage, segment, 0, |it| it.previous)?;
        found.is_damaged |= damaged > 0;
        let run_ended = end_of_run(segment, &catalog, &gaps);
        for event in events.iter().rev() {
            let Some(ChainEvent::Incident { id, incident }) = ChainEvent::from_bytes(&event.bytes)
            else {
                continue;
            };
            let mut incident = incident.corrected(clock, replica_of(segment));
            let key = (incident.since, segment.chain.as_str(), id);
            if latest.contains_key(&key) || unwanted.contains(&(key.1, id)) {
                continue;
            }
            // A kill has left no record of the end.
            incident.until = incident
                .until
                .or(run_ended.map(|it| it.max(incident.since)));
            if is_wanted(&incident) {
                latest.insert(key, incident);
            } else {
                unwanted.insert((key.1, id));
            }
            if latest.len() > most {
                found.has_more = latest.pop_first().is_some();
            }
        }
    }
    downtimes.retain(is_wanted);
    found.incidents = latest.into_values().chain(downtimes).collect();
    found.incidents.sort_by_key(|it| Reverse(it.since));
    found.has_more |= found.incidents.len() > most;
    found.incidents.truncate(most);
    Ok(found)
}

/// Calls `each` with the counts of every minute from `since` on, and with the replica that has made them.
pub(crate) fn visit_minutes(
    storage: &dyn TrailStorage,
    since: Timestamp,
    clock: &ClockHistory,
    each: &mut dyn FnMut(Timestamp, Option<String>, MessageCounts),
) -> io::Result<()> {
    // A block may have been written while the clock was behind.
    let first_stamp = if clock.has_corrections() {
        0
    } else {
        since.as_millis()
    };
    let next = |event: &events::TrailEvent| match ChainEvent::from_bytes(&event.bytes) {
        Some(ChainEvent::Minute { previous, .. }) => previous,
        _ => event.previous,
    };
    for segment in storage.catalog()?.segments {
        for event in events::of_segment(storage, &segment, first_stamp, next)?.0 {
            if let Some(ChainEvent::Minute { at, counts, .. }) =
                ChainEvent::from_bytes(&event.bytes)
                && at.corrected(clock) >= since
            {
                each(at.corrected(clock), replica_of(&segment), counts);
            }
        }
    }
    Ok(())
}

/// When the process that has written `segment` ended; `None` while it runs. This compares no times of a clock, which
/// may have been set back (I42).
fn end_of_run(
    segment: &TrailSegment,
    catalog: &TrailCatalog,
    gaps: &[TrailGap],
) -> Option<Timestamp> {
    let last = catalog
        .segments
        .iter()
        .rfind(|it| it.chain == segment.chain)?;
    if let Some(writer) = &last.writer {
        return (!is_running(writer)).then_some(writer.written);
    }
    // A gap ends with the number of the next segment, and these numbers always grow.
    let next_number = |gap: &&TrailGap| gap.to.map_or(u64::MAX, Timestamp::as_millis);
    let ends = gaps
        .iter()
        .filter(|it| matches!(it.cause, GapCause::Killed | GapCause::Stopped));
    let later = ends.filter(|gap| next_number(gap) > segment.number);
    later.min_by_key(next_number).map(|gap| gap.from)
}

fn replica_of(segment: &TrailSegment) -> Option<String> {
    segment.writer.as_ref().map(|it| it.replica.clone())
}

/// The times in which no replica has written to a shared trail. There, each process has a chain of its own.
fn times_without_replica(catalog: &TrailCatalog) -> Vec<TrailGap> {
    let run_of = |chain: &Vec<&TrailSegment>| {
        let writer = chain.last()?.writer.as_ref()?;
        let end = (!is_running(writer)).then_some(writer.written);
        Some((Timestamp::from_millis(chain.first()?.number), end))
    };
    let mut runs: Vec<_> = catalog.chains().iter().filter_map(run_of).collect();
    runs.sort_unstable();
    let stopped = |from, to| TrailGap {
        from,
        to,
        cause: GapCause::Stopped,
    };
    let (mut gaps, mut covered_until) = (Vec::new(), None);
    for (start, end) in runs {
        let from = covered_until.filter(|from| *from < start);
        gaps.extend(from.map(|from| stopped(from, Some(start))));
        let Some(end) = end else { return gaps };
        covered_until = covered_until.max(Some(end));
    }
    gaps.extend(covered_until.map(|from| stopped(from, None)));
    gaps
}
