//! Searching for records, the latest ones first, and finding out what could not be searched.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::io;
use std::time::{Duration, Instant};

use bridge_core::Timestamp;

use crate::block::BlockContent;
use crate::chain::ChainHash;
use crate::gap::{GapCause, TrailGap};
use crate::key_filter;
use crate::query::{TrailPosition, TrailQuery};
use crate::record::TrailRecord;
use crate::segment::{BlockReader, HEADER, NextBlock};
use crate::storage::{ReplicaProgress, TrailCatalog, TrailSegment, TrailStorage};
use crate::summary::SegmentSummary;

/// When this time is over, a search ends after the current segment. But a search for an id
/// continues: a record in an older segment may name another id, which then has to be searched in
/// newer ones too.
const TIME_BUDGET: Duration = Duration::from_secs(5);
/// A running replica reports its progress once a second. After this time it counts as silent.
const SILENCE: Duration = Duration::from_secs(3);

/// The result of a search.
#[derive(Debug, Clone, Default)]
pub struct SearchResult {
    /// The records, latest first.
    pub records: Vec<(TrailPosition, TrailRecord)>,
    /// If there may be more records: the position at which the search has stopped. Pass it as
    /// [`TrailQuery::before`] to continue.
    pub next: Option<TrailPosition>,
    /// The number of damaged blocks that the search has skipped.
    pub damaged: u64,
    /// Records that are written from now on have this position or a later one.
    pub end: TrailPosition,
    /// The periods without records that the query may be about, the latest first.
    pub gaps: Vec<TrailGap>,
    /// Whether records are missing because they could not be written.
    pub is_incomplete: bool,
    /// When the trail begins, if it has a segment.
    pub begins: Option<Timestamp>,
}

/// A segment with its neighbours in its chain.
#[derive(Clone, Copy)]
struct ChainLink<'a> {
    previous: Option<&'a TrailSegment>,
    segment: &'a TrailSegment,
    next: Option<&'a TrailSegment>,
}

/// One search while it runs.
struct TrailSearch<'a> {
    storage: &'a dyn TrailStorage,
    query: &'a TrailQuery,
    /// 0 if the search is only for the gaps.
    limit: usize,
    /// Whether a bridge is writing the trail.
    is_written: bool,
    found: SearchResult,
    /// The chain before each segment whose header was read.
    headers: HashMap<u64, ChainHash>,
    /// The summaries of the segments that were read completely.
    scanned: HashMap<u64, SegmentSummary>,
}

/// Searches for at most `limit` records; with 0, only for the gaps. `is_written` says whether a
/// bridge is writing the trail.
pub(crate) fn search(
    storage: &dyn TrailStorage,
    query: &TrailQuery,
    limit: usize,
    is_written: bool,
) -> io::Result<SearchResult> {
    let (began, catalog) = (Instant::now(), storage.catalog()?);
    let mut search = TrailSearch {
        storage,
        query,
        limit,
        is_written,
        found: SearchResult::default(),
        headers: HashMap::new(),
        scanned: HashMap::new(),
    };
    let mut links = links(&catalog);
    links.sort_by_key(|link| Reverse(link.upper_bound()));
    let mut has_progress = false;
    for link in &links {
        let bound = link.upper_bound();
        let first = position(link.segment.number, link.segment.number, 0);
        if bound < query.from || query.before.is_some_and(|before| first >= before) {
            continue;
        }
        if search.last_of_page().is_some_and(|last| last > bound) {
            break;
        }
        // The next page must begin before this one, and not before a segment that still grows.
        if has_progress
            && limit > 0
            && query.ids.is_empty()
            && began.elapsed() >= TIME_BUDGET
            && query
                .before
                .map_or(bound.stamp < u64::MAX, |before| bound < before)
        {
            search.found.records.retain(|(at, _)| *at > bound);
            search.found.next = Some(bound);
            break;
        }
        match search.search_segment(*link) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => search.vanished(*link)?,
            searched => searched?,
        }
        has_progress = true;
    }
    search.found.next = search.last_of_page().or(search.found.next);
    search.found.begins = earliest(storage, &catalog);
    for link in links {
        search.check_link(link);
    }
    Ok(search.finish(&catalog))
}

impl TrailSearch<'_> {
    /// The position of the last record, if the page is full.
    fn last_of_page(&self) -> Option<TrailPosition> {
        let last = self.limit.checked_sub(1)?;
        self.found.records.get(last).map(|(at, _)| *at)
    }

    /// Searches one segment: first finds the blocks and the paths, then reads the blocks backwards.
    fn search_segment(&mut self, link: ChainLink<'_>) -> io::Result<()> {
        let (query, segment) = (self.query, link.segment);
        let is_last_file = link.next.is_none() && !self.is_written && segment.writer.is_none();
        let summary = segment.summary;
        let is_excluded =
            summary.is_some_and(|summary| self.limit == 0 || excludes(query, &summary));
        // The header says what happened before the segment.
        let is_earlier = query
            .begins()
            .is_some_and(|since| since.as_millis() > segment.number);
        if segment.is_missing || (is_excluded && is_earlier && !is_last_file) {
            return Ok(());
        }
        let mut blocks = BlockReader::open(self.storage, segment)?;
        if let Some(header) = &blocks.header {
            self.headers.insert(segment.number, header.before);
            self.found.gaps.extend(header.gap.clone());
        }
        let mut end = (Timestamp::from_millis(segment.number), false);
        let close = summary.map(|summary| summary.close).filter(|at| *at > 0);
        let needs_close = is_last_file || (query.key.is_some() && !is_excluded);
        let mut lacks_key = false;
        if let Some(at) = close.filter(|_| needs_close)
            && let Some(block) = blocks.block_at(at)?
            && let BlockContent::Close { key_filter, .. } = block.content
        {
            end = (block.written, block.ends_run());
            let key = query.wanted_key();
            lacks_key = key.is_some_and(|key| !key_filter::may_contain(key_filter, key));
        }
        if !(is_excluded || lacks_key) {
            end = self
                .search_blocks(&mut blocks, segment.number)?
                .unwrap_or(end);
        }
        if is_last_file {
            let (from, ends_run) = end;
            let cause = if ends_run {
                GapCause::Stopped
            } else {
                GapCause::Killed
            };
            let to = None;
            self.found.gaps.push(TrailGap { from, to, cause });
        }
        Ok(())
    }

    /// Returns when the last block was written, and whether it ends its run.
    fn search_blocks(
        &mut self,
        blocks: &mut BlockReader<'_>,
        number: u64,
    ) -> io::Result<Option<(Timestamp, bool)>> {
        let query = self.query;
        let (mut paths, mut places, mut end) = (Vec::new(), Vec::new(), None);
        let summary = blocks.scan(|at, block| {
            end = Some((block.written, block.ends_run()));
            if let BlockContent::Records(records) = &block.content {
                records.add_paths(&mut paths, |path| query.matches_path(path))?;
                let first = position(block.stamp, number, at);
                if first >= query.from
                    && query.before.is_none_or(|before| first < before)
                    && query.may_be_in(records)?
                {
                    places.push(first);
                }
            }
            Ok(())
        })?;
        self.found.damaged += summary.damaged;
        self.scanned.insert(number, summary);
        if paths.iter().all(Option::is_none) {
            return Ok(end);
        }
        let (lowest, earlier) = (self.last_of_page(), self.found.records.len());
        for first in places.into_iter().rev() {
            let last = TrailPosition {
                record: usize::MAX,
                ..first
            };
            if self.found.records.len() - earlier >= self.limit || Some(last) < lowest {
                break;
            }
            let records = match blocks.block_at(first.block)?.map(|block| block.content) {
                Some(BlockContent::Records(records)) => records.records(&paths).ok(),
                _ => None,
            };
            self.found.damaged += u64::from(records.is_none());
            for (record, content) in records.into_iter().flatten() {
                let at = TrailPosition { record, ..first };
                if query.before.is_none_or(|before| at < before) && query.matches(&content) {
                    self.found.records.push((at, content));
                }
            }
        }
        self.found.records.sort_by_key(|(at, _)| Reverse(*at));
        self.found.records.truncate(self.limit);
        Ok(end)
    }

    /// A segment of the catalog cannot be opened. Without a summary, it has no complete header yet.
    fn vanished(&mut self, link: ChainLink<'_>) -> io::Result<()> {
        let now = self.storage.catalog()?;
        let mut listed = now.segments.iter();
        match listed.find(|listed| listed.number == link.segment.number) {
            Some(listed) if listed.is_missing || listed.summary.is_some() => {
                self.found.gaps.push(self.deleted(link));
            }
            Some(_) => {}
            None => self.found.gaps.extend(retention_gap(&now)),
        }
        Ok(())
    }

    /// The gap that a deleted or shortened segment leaves.
    fn deleted(&self, link: ChainLink<'_>) -> TrailGap {
        let ChainLink { segment, next, .. } = link;
        let begun = Timestamp::from_millis(segment.number);
        let span = segment.summary.and_then(|summary| summary.span);
        let next = next.map(|next| Timestamp::from_millis(next.number));
        TrailGap {
            from: span.map_or(begun, |(from, _)| from),
            to: segment.summary.map(|summary| summary.end()).or(next),
            cause: GapCause::Deleted(self.storage.describe(segment.number)),
        }
    }

    fn summary_of(&self, segment: &TrailSegment) -> Option<SegmentSummary> {
        segment
            .summary
            .or(self.scanned.get(&segment.number).copied())
    }

    /// Notes what is missing in a segment, before it and after it.
    fn check_link(&mut self, link: ChainLink<'_>) {
        let segment = link.segment;
        let scanned = self.scanned.get(&segment.number);
        let length = scanned
            .filter(|scanned| scanned.damaged == 0)
            .map_or(segment.length, |scanned| scanned.length);
        if segment.is_missing || segment.summary.is_some_and(|it| length < it.length) {
            self.found.gaps.push(self.deleted(link));
        }
        if let Some(summary) = self.summary_of(segment) {
            let end = position(summary.stamp, segment.number, summary.length);
            self.found.end = self.found.end.max(end);
            let is_asked = self
                .query
                .begins()
                .is_none_or(|since| since <= summary.end());
            self.found.is_incomplete |= summary.lost > 0 && is_asked;
        }
        if segment.precedes_trail_off {
            let begun = Timestamp::from_millis(segment.number);
            self.found.gaps.push(TrailGap {
                from: self.summary_of(segment).map_or(begun, |it| it.end()),
                to: link.next.map(|next| Timestamp::from_millis(next.number)),
                cause: GapCause::Off,
            });
        }
        // The chain also shows a deleted segment that the catalog does not list.
        if let Some(previous) = link.previous.and_then(|it| self.summary_of(it))
            && let Some(before) = self.headers.get(&segment.number)
            && previous.damaged == 0
            && previous.chain != *before
        {
            let name = self.storage.describe(segment.number);
            self.found.gaps.push(TrailGap {
                from: previous.end(),
                to: Some(Timestamp::from_millis(segment.number)),
                cause: GapCause::Deleted(format!("the part of the trail before {name}")),
            });
        }
        if let (None, Some(writer)) = (link.next, &segment.writer)
            && !writer.has_ended
            && !is_running(writer)
        {
            self.found.gaps.push(TrailGap {
                from: writer.written,
                to: writer.gone,
                cause: GapCause::SilentReplica(writer.replica.clone()),
            });
        }
    }

    /// Adds the gaps at the beginning of the trail, and keeps those that the query is about.
    fn finish(self, catalog: &TrailCatalog) -> SearchResult {
        let (query, mut found) = (self.query, self.found);
        // While there are more pages, the search has not come to the beginning.
        if found.next.is_none() {
            found.gaps.extend(retention_gap(catalog));
            let asked = query.begins().or(query.until);
            if let Some((asked, begins)) = asked.zip(found.begins)
                && asked < begins
                && catalog.deleted_until.is_none()
            {
                let cause = GapCause::BeforeBeginning;
                found.gaps.push(TrailGap::until(begins, cause));
            }
        }
        if let Some(until) = catalog.local_until
            && Some(until) > catalog.deleted_until
        {
            found.gaps.push(TrailGap::until(until, GapCause::NotShared));
        }
        found.gaps.retain(|gap| query.overlaps_gap(gap));
        found.gaps.sort_by_key(|gap| Reverse(gap.from));
        found.gaps.dedup();
        found
    }
}

impl ChainLink<'_> {
    /// All records of the segment are before this position.
    fn upper_bound(&self) -> TrailPosition {
        let next = self.next.map_or(u64::MAX, |next| next.number);
        let stamp = self.segment.summary.map_or(next, |summary| summary.stamp);
        position(stamp, self.segment.number, u64::MAX)
    }
}

pub(crate) const fn position(stamp: u64, segment: u64, block: u64) -> TrailPosition {
    TrailPosition {
        stamp,
        segment,
        block,
        record: 0,
    }
}

fn links(catalog: &TrailCatalog) -> Vec<ChainLink<'_>> {
    let mut links = Vec::new();
    for chain in catalog.chains() {
        links.extend(chain.iter().enumerate().map(|(at, segment)| ChainLink {
            previous: at.checked_sub(1).and_then(|at| chain.get(at)).copied(),
            segment,
            next: chain.get(at + 1).copied(),
        }));
    }
    links
}

/// Whether the summary shows that its segment has no record for `query`. This goes by the times of
/// the records, so it does not matter how the clock was set when other segments were written.
fn excludes(query: &TrailQuery, summary: &SegmentSummary) -> bool {
    let may_match =
        |span| query.overlaps(span) && (query.may_have_id(span) || summary.redriven > 0);
    summary.damaged == 0
        && (!summary.span.is_some_and(may_match) || (query.key.is_some() && summary.keys == 0))
}

fn retention_gap(catalog: &TrailCatalog) -> Option<TrailGap> {
    Some(TrailGap::until(catalog.deleted_until?, GapCause::Retention))
}

/// Whether a replica still reports its progress.
pub(crate) fn is_running(writer: &ReplicaProgress) -> bool {
    !writer.has_ended && writer.age < SILENCE
}

/// Whether every other running replica has written the records that it had at the moment `since`.
pub(crate) fn replicas_have_written(
    storage: &dyn TrailStorage,
    since: Instant,
) -> io::Result<bool> {
    // Measured before the catalog is read, so that the time of the request counts against it.
    let age = since.elapsed();
    let catalog = storage.catalog()?;
    let chains = catalog.chains();
    let lasts = chains.iter().filter_map(|chain| chain.last());
    let others = lasts.filter(|segment| segment.chain != storage.chain());
    let mut writers = others.filter_map(|segment| segment.writer.as_ref());
    Ok(writers.all(|writer| !is_running(writer) || writer.age <= age))
}

/// When the trail begins: the start of its first segment, or the arrival of an earlier message in
/// its first block. Later blocks do not count: an imported dead letter or an old backlog has times
/// for which the trail has no other records.
pub(crate) fn earliest(storage: &dyn TrailStorage, catalog: &TrailCatalog) -> Option<Timestamp> {
    let first = catalog
        .segments
        .iter()
        .find(|it| it.length >= HEADER as u64)?;
    let begun = Timestamp::from_millis(first.number);
    let mut reader = BlockReader::open(storage, first).ok();
    let block = reader
        .as_mut()
        .and_then(|reader| reader.block_at(HEADER as u64).ok()?);
    let arrived = block.and_then(|block| match block.content {
        BlockContent::Records(records) => Some(records.summary.earliest),
        BlockContent::Messages(messages) => Some(messages.summary.earliest),
        _ => None,
    });
    Some(arrived.map_or(begun, |arrived| arrived.min(begun)))
}

/// Passes every record of the trail to `each`, until `each` returns `false`: segment by segment,
/// the oldest first. Returns the number of damaged blocks and deleted segments, whose records are
/// missing.
///
/// # Errors
///
/// Fails if the storage cannot be read. A segment that the retention deletes meanwhile is skipped.
pub fn visit(storage: &dyn TrailStorage, each: impl FnMut(TrailRecord) -> bool) -> io::Result<u64> {
    visit_matching(storage, &TrailQuery::default(), each)
}

/// Like [`visit`], for the records that match `query`. Its positions are ignored.
pub(crate) fn visit_matching(
    storage: &dyn TrailStorage,
    query: &TrailQuery,
    mut each: impl FnMut(TrailRecord) -> bool,
) -> io::Result<u64> {
    let has_period = query.since.or(query.until).is_some();
    let mut damaged = 0;
    for segment in storage.catalog()?.segments {
        let listed = segment.summary.map_or(0, |summary| summary.length);
        damaged += u64::from(segment.is_missing || segment.length < listed);
        if has_period && segment.summary.is_some_and(|it| excludes(query, &it)) {
            continue;
        }
        match visit_segment(storage, &segment, query, &mut damaged, &mut each) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Ok(true) => {}
            ended => return ended.map(|_| damaged),
        }
    }
    Ok(damaged)
}

/// Returns whether `each` wants more records.
fn visit_segment(
    storage: &dyn TrailStorage,
    segment: &TrailSegment,
    query: &TrailQuery,
    damaged: &mut u64,
    each: &mut impl FnMut(TrailRecord) -> bool,
) -> io::Result<bool> {
    let (mut blocks, mut paths) = (BlockReader::open(storage, segment)?, Vec::new());
    *damaged += u64::from(blocks.header.is_none());
    loop {
        match blocks.next()? {
            NextBlock::Block { .. } => {}
            NextBlock::Damaged { .. } => {
                *damaged += 1;
                continue;
            }
            NextBlock::Unfinished { at } => {
                let listed = segment.summary.map_or(0, |summary| summary.length);
                *damaged += u64::from(at < listed && segment.length >= listed);
                return Ok(true);
            }
            NextBlock::End => return Ok(true),
        }
        let records = blocks.block().and_then(|block| {
            let BlockContent::Records(block) = block.content else {
                return Ok(Vec::new());
            };
            block.add_paths(&mut paths, |_| true)?;
            if !query.may_be_in(&block)? {
                return Ok(Vec::new());
            }
            // Records whose path was in a damaged block are omitted.
            let records = block.records(&paths)?;
            *damaged += u64::from(records.len() < block.summary.records);
            Ok(records)
        });
        *damaged += u64::from(records.is_err());
        if !records
            .into_iter()
            .flatten()
            .filter(|(_, it)| query.matches_path(&it.message_path) && query.matches(it))
            .all(|(_, record)| each(record))
        {
            return Ok(false);
        }
    }
}
