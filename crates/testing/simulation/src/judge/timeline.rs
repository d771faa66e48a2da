//! Which file was in force at which time.

use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;

use crate::network::LIVES;
use crate::operator::Operator;
use crate::plan::Layout;

/// How long a broker may still get packets that the bridge has sent with the file before.
const IN_TRANSIT: Duration = Duration::from_millis(250);

/// The files of the active replica. Two periods overlap during a reload.
pub(super) struct Timeline<'a>(Vec<Period<'a>>);

struct Period<'a> {
    during: Range<Instant>,
    version: usize,
    layout: &'a Layout,
    /// Whether the change from the period before was declared. A takeover by a replica with an older
    /// file is not.
    is_declared: bool,
    /// The files since the period before, with which the bridge has never connected.
    skipped: Vec<&'a Layout>,
}

impl<'a> Timeline<'a> {
    /// `connects` says when each process has opened a connection. Only an active replica does so.
    pub(super) fn new(operator: &'a Operator<'_>, connects: &[(Instant, u32)]) -> Self {
        let replica_of = |life| (life / LIVES) as usize;
        let starts = connects.iter().map(|&(at, life)| {
            let mut all = operator.deployments.iter();
            let last = all.rfind(|one| one.replica == replica_of(life) && one.during.start <= at);
            (at..at, last.map_or(0, |one| one.version))
        });
        let reloads = operator.deployments.iter().filter(|one| {
            let last = connects.iter().rfind(|(at, _)| *at <= one.during.start);
            one.reload.is_some() && last.is_some_and(|(_, life)| replica_of(*life) == one.replica)
        });
        let reloads = reloads.flat_map(|one| {
            // A process that connects during a reload may still use the file before. If it has just
            // started with that file, no earlier connection shows that the file is in force.
            let has_connected = connects
                .iter()
                .any(|(at, life)| replica_of(*life) == one.replica && one.during.contains(at));
            let mut all = operator.deployments.iter();
            let before = all
                .rfind(|it| it.replica == one.replica && it.version < one.version)
                .filter(|_| has_connected)
                .map(|it| (one.during.start..one.during.start, it.version));
            let after = (one.during.clone(), one.version);
            before.into_iter().chain([after])
        });
        let mut changes: Vec<_> = reloads.chain(starts).collect();
        changes.sort_by_key(|(during, _)| during.start);
        changes.dedup_by_key(|(_, version)| *version);
        let mut periods: Vec<Period<'_>> = Vec::new();
        for (change, version) in changes {
            let (mut is_declared, mut skipped) = (true, Vec::new());
            if let Some(last) = periods.last_mut() {
                last.during.end = change.end + IN_TRANSIT;
                let edits = operator.versions.get(last.version + 1..=version);
                is_declared = edits.is_some_and(|all| all.iter().all(|one| one.is_declared));
                let between = operator.versions.get(last.version + 1..version);
                skipped.extend(between.into_iter().flatten().map(|one| &one.layout));
            }
            periods.push(Period {
                during: change.start..Instant::now(),
                version,
                layout: &operator.versions[version].layout,
                is_declared,
                skipped,
            });
        }
        Self(periods)
    }

    /// The files that were in force at some moment of this time.
    pub(super) fn files(&self, time: Range<Instant>) -> impl Iterator<Item = &'a Layout> {
        let periods = self.0.iter();
        let periods =
            periods.filter(move |one| one.during.start <= time.end && time.start <= one.during.end);
        periods.map(|period| period.layout)
    }

    /// The files that were deployed in this time, and were replaced before the bridge could connect.
    pub(super) fn skipped_files(&self, time: Range<Instant>) -> impl Iterator<Item = &'a Layout> {
        let changes = self.0.windows(2).filter(move |pair| {
            pair[1].during.start <= time.end && time.start <= pair[0].during.end
        });
        changes.flat_map(|pair| pair[1].skipped.iter().copied())
    }

    /// Whether a change without a declaration took effect in this time.
    pub(super) fn has_undeclared(&self, time: Range<Instant>) -> bool {
        self.0.windows(2).any(|pair| {
            !pair[1].is_declared
                && pair[1].during.start <= time.end
                && time.start <= pair[0].during.end
        })
    }
}
