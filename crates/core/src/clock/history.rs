//! What is known of the wall clock of this machine: when it was set, and whether it can be believed (I42).
//!
//! A gateway without a battery shows the same times again and again, so a time alone does not say how it has to
//! be corrected. Therefore the id of each message names the *period* in which it has arrived: a stretch of one
//! boot in which nobody has set the clock.
//!
//! ```text
//!  true time   06:00 ──── 07:00   no power   10:00 ──── 10:30 ──── 11:00
//!  the clock   06:00 ──── 07:00              04:00 ──── 04:30│10:30 ──── 11:00
//!  period            A                             B         │     C
//!                                       doubted, because it  │ set: B gets the offset 6 h
//!                                       is before the end of A
//! ```
//!
//! The wall clock minus the uptime is the boot time, which changes only when somebody sets the clock.

use std::sync::Arc;
use std::thread::Thread;
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{ClockJumps, Timestamp};
use crate::{BindingKey, EventTime, MessageId};

// All times and lengths in this file are milliseconds.

/// A smaller change of the boot time is no jump: the two clocks are not read at the same moment.
const TOLERANCE: u64 = 1_000;
/// A jump is noticed within this time, so a period may have times that are this far outside of it.
const DETECTION_DELAY: u64 = 2_000;
/// The end of the present period is moved this far ahead at once, so that it needs only one write a minute.
const RESERVE: u64 = 60_000;
/// The end is moved when less than this is left, so that the write is done in time.
const MIN_RESERVE: u64 = 5_000;
/// A smaller correction is taken for drift, which has built up slowly. It moves no time of arrival.
const MIN_OFFSET: u64 = 60_000;
/// While the clock is behind an earlier time, [`ArrivalTime::ordered`] runs this many times slower than the clock.
const SLOWDOWN: u64 = 1_000;
/// How long after its period a repair is advised. A window of a day and the next one have to be final first.
const REPAIR_ADVISED: u64 = 7 * 24 * 3_600_000;
/// How many periods are remembered. The oldest one is forgotten first.
const MAX_PERIODS: usize = 256;

/// The periods of the wall clock. A period has an offset only after a correction of a minute or more, and only for
/// messages with its id. [`ClockJumps`] has every forward jump, for the ages of all stored times.
///
/// Clones share them. The default knows none, and believes every time.
#[derive(Debug, Clone, Default)]
pub struct ClockHistory(Option<Arc<Mutex<ClockRecord>>>);

/// When a message has arrived, by all that is known of the clock now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ArrivalTime {
    /// The time that the clock has shown, plus the offset by which it was corrected later.
    pub time: Timestamp,
    /// Whether there is such an offset.
    pub is_corrected: bool,
    /// A time that does not fall when the clock is set back, and that no later correction changes. It is the time
    /// that the clock has shown, unless the clock had been further before.
    pub ordered: Timestamp,
    /// Set if the clock is known to be wrong: the time that it would show if it had gone on from its latest time.
    pub estimate: Option<Timestamp>,
}

/// A period in which the clock was wrong, and in which a binding has relied on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClockRepair {
    /// The binding.
    pub binding: BindingKey,
    /// The first time that the clock has shown in the period.
    pub shown_since: Timestamp,
    /// The last one.
    pub shown_until: Timestamp,
    /// The true time at which the period has begun.
    pub since: Timestamp,
    /// The true time at which the period has ended.
    pub until: Timestamp,
}

/// What is stored of the history.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct ClockRecord {
    boot_id: Option<String>,
    /// Negative if the clock was set to 1970 after the boot.
    boot_time: Option<i64>,
    /// The forward jumps of this boot. A jump backwards can take back only these.
    jumps: Vec<(u64, u64)>,
    jumps_of_earlier_boots: Vec<(u64, u64)>,
    /// The oldest one comes first.
    periods: Vec<ClockPeriod>,
    /// The latest reading of the clock; `None` before the first one of this process.
    #[serde(skip)]
    now: Option<u64>,
    /// Counts the changes of the stored fields.
    #[serde(skip)]
    changes: u64,
    /// The thread that saves them.
    #[serde(skip)]
    saver: Option<Thread>,
}

#[derive(Debug, Serialize, Deserialize)]
struct ClockPeriod {
    /// See [`MessageId::clock_period`].
    id: u32,
    /// `None` if the period belongs to an earlier boot.
    boot_time: Option<i64>,
    /// The first time that the clock has shown in it.
    first: u64,
    /// No message has arrived at a later time.
    last: u64,
    /// No message of an earlier period has a later [`ArrivalTime::ordered`]; 0 if there is no earlier period.
    floor: u64,
    /// The times before this one are known to be wrong.
    doubted_until: u64,
    /// What has to be added to its times.
    offset: i64,
    /// The bindings that have relied on the clock, until they are repaired.
    bindings: Vec<ClockUse>,
}

#[derive(Debug, Serialize, Deserialize)]
struct ClockUse {
    route: String,
    binding: String,
    /// The binding needs a repair unless the offset of the period explains this lead of a device over the clock.
    /// It is the largest number if the binding has used a time of arrival.
    lead: u64,
}

// === impl ArrivalTime ===

impl ArrivalTime {
    /// Whether the clock is known to be behind, and has not been corrected yet.
    pub const fn is_clock_behind(&self) -> bool {
        self.estimate.is_some()
    }

    /// The time by which the message is compared with earlier and later ones at a destination.
    pub const fn for_comparison(&self) -> Timestamp {
        if self.is_corrected {
            self.time
        } else {
            self.ordered
        }
    }
}

impl From<Timestamp> for ArrivalTime {
    /// A time of a clock that nobody doubts.
    fn from(time: Timestamp) -> Self {
        Self {
            time,
            is_corrected: false,
            ordered: time,
            estimate: None,
        }
    }
}

// === impl ClockHistory ===

impl ClockHistory {
    /// Knows no period, and records none.
    pub const NONE: Self = Self(None);

    /// Begins a history. `boot_id` names the present boot of the machine. Call [`Self::observe`] before the first
    /// message.
    pub fn new(boot_id: Option<&str>) -> Self {
        Self::of_record(ClockRecord::default(), boot_id)
    }

    /// Like [`Self::new`], but continues the history that an earlier process has `saved`.
    ///
    /// # Errors
    /// `saved` is not what [`Self::serialize_if_changed`] has returned.
    pub fn resume(saved: &[u8], boot_id: Option<&str>) -> Result<Self, serde_json::Error> {
        Ok(Self::of_record(serde_json::from_slice(saved)?, boot_id))
    }

    fn of_record(mut record: ClockRecord, boot_id: Option<&str>) -> Self {
        if boot_id.is_none() || boot_id != record.boot_id.as_deref() {
            record.begin_boot(boot_id);
        }
        Self(Some(Arc::new(Mutex::new(record))))
    }

    fn with<T>(&self, act: impl FnOnce(&mut ClockRecord) -> Option<T>) -> Option<T> {
        act(&mut self.0.as_ref()?.lock())
    }

    /// Takes a reading of the wall clock and of the uptime from `read`. After a jump, returns the time that was
    /// expected and the time that the clock shows. `random` is called if a period begins.
    pub fn observe(
        &self,
        read: impl FnOnce() -> (Timestamp, Duration),
        random: impl FnOnce() -> u32,
    ) -> Option<(Timestamp, Timestamp)> {
        // The clocks are read under the lock. Otherwise a reading from before a jump could come after the jump.
        self.with(|record| {
            let (now, uptime) = read();
            let expected = record.observe(now.0, uptime.as_millis().try_into().ok()?, random)?;
            Some((Timestamp(expected), now))
        })
    }

    /// Says that this process takes no more messages.
    pub fn end(&self) {
        self.with(|record| {
            record.periods.last_mut()?.last = record.now?;
            record.note_change();
            Some(())
        });
    }

    /// Unparks `saver` after each change. A time that is used before the change is saved may be shown again after
    /// a power cut, and nothing would tell.
    pub fn wake_on_change(&self, saver: Thread) {
        self.with(|record| record.saver.replace(saver));
    }

    /// The history as JSON with the number of its version, unless it still has the `saved` version.
    pub fn serialize_if_changed(&self, saved: Option<u64>) -> Option<(Vec<u8>, u64)> {
        self.with(|record| {
            let changes = (saved != Some(record.changes)).then_some(record.changes)?;
            Some((serde_json::to_vec(record).ok()?, changes))
        })
    }

    /// The forward jumps of all boots, for times that have no message id.
    pub fn jumps(&self) -> ClockJumps {
        self.with(|record| Some(record.jumps())).unwrap_or_default()
    }

    /// Writes the period into the id of a message that has just arrived.
    pub fn stamp(&self, id: MessageId) -> MessageId {
        let period = self.with(|record| Some(record.period_in_use(id.created_at().0)?.id));
        period.map_or(id, |period| id.with_clock_period(period))
    }

    /// The [period](MessageId::clock_period) in which the clock has just shown `now`.
    pub fn period_at(&self, now: Timestamp) -> u32 {
        self.stamp(MessageId::new(now, [0; 10])).clock_period()
    }

    /// The [ordered time](ArrivalTime::ordered) for `now`, which the clock has just shown.
    pub fn ordered(&self, now: Timestamp) -> Timestamp {
        let ordered = self.with(|record| Some(record.period_in_use(now.0)?.ordered(now.0)));
        ordered.map_or(now, Timestamp)
    }

    /// What is known of the time `shown`, which is stored with the message `id`.
    pub fn arrival(&self, id: MessageId, shown: Timestamp) -> ArrivalTime {
        let arrival = self.with(|record| Some(record.period_of(id, shown.0)?.arrival(shown.0)));
        arrival.unwrap_or(shown.into())
    }

    /// The same for the time in `id` itself.
    pub fn arrival_of(&self, id: MessageId) -> ArrivalTime {
        self.arrival(id, id.created_at())
    }

    /// Names the present boot of the machine.
    pub fn boot_id(&self) -> Option<String> {
        self.with(|record| record.boot_id.clone())
    }

    /// Whether any time of arrival is corrected.
    pub fn has_corrections(&self) -> bool {
        self.with(|record| record.periods.iter().find(|it| it.offset != 0).map(drop))
            .is_some()
    }

    /// What is known of the present moment; `None` if this history records nothing.
    pub fn now(&self) -> Option<ArrivalTime> {
        self.with(|record| Some(record.periods.last()?.arrival(record.now?)))
    }

    /// A stored span of times, and then its corrected form for each period in which the clock may have shown it.
    pub fn possible_spans(
        &self,
        (from, to): (Timestamp, Timestamp),
    ) -> Vec<(Timestamp, Timestamp)> {
        let mut all = vec![(from, to)];
        self.with(|record| {
            for period in record.periods.iter().filter(|it| it.offset != 0) {
                let first = from.0.max(period.first.saturating_sub(DETECTION_DELAY));
                let last = to.0.min(period.last.saturating_add(DETECTION_DELAY));
                all.extend((first <= last).then(|| (period.correct(first), period.correct(last))));
            }
            Some(())
        });
        all
    }

    /// Records that `binding` has relied on the time of arrival of the message `id`.
    pub fn note_use(&self, id: MessageId, binding: &BindingKey) {
        self.note_lead(id, binding, Duration::MAX);
    }

    /// Records that `binding` has believed an own time that was `lead` ahead of the doubted clock. The correction of
    /// the clock will show whether that time was plausible.
    pub fn note_lead(&self, id: MessageId, binding: &BindingKey, lead: Duration) {
        // Whole minutes need few writes.
        let lead = u64::try_from(lead.as_millis()).map_or(u64::MAX, |it| it - it % RESERVE);
        self.with(|record| {
            let uses = &mut record.period_of(id, id.created_at().0)?.bindings;
            match uses.iter_mut().find(|it| it.is_of(binding)) {
                Some(known) if known.lead >= lead => return None,
                Some(known) => known.lead = lead,
                None => uses.push(ClockUse {
                    route: binding.route.to_string(),
                    binding: binding.binding.to_string(),
                    lead,
                }),
            }
            record.note_change();
            Some(())
        });
    }

    /// The recent periods that were corrected after the steps of a binding had relied on them.
    pub fn repairs(&self) -> Vec<ClockRepair> {
        let repairs = self.with(|record| {
            let oldest = Timestamp(record.now?.saturating_sub(REPAIR_ADVISED));
            let corrected = record.periods.iter().filter(|it| it.offset != 0);
            let repairs = corrected.flat_map(ClockPeriod::repairs);
            Some(repairs.filter(|it| it.until > oldest).collect())
        });
        repairs.unwrap_or_default()
    }

    /// Records that all messages between two true times have gone through the steps of `binding` again.
    pub fn note_repair(&self, binding: &BindingKey, since: Timestamp, until: Timestamp) {
        self.with(|record| {
            for period in record.periods.iter_mut().filter(|it| it.offset != 0) {
                if since <= period.correct(period.first) && period.correct(period.last) <= until {
                    period.bindings.retain(|it| !it.is_of(binding));
                }
            }
            record.note_change();
            Some(())
        });
    }
}

// === impl ClockRecord ===

impl ClockRecord {
    fn note_change(&mut self) {
        self.changes += 1;
        self.saver.iter().for_each(Thread::unpark);
    }

    fn begin_boot(&mut self, boot_id: Option<&str>) {
        (self.boot_id, self.boot_time) = (boot_id.map(str::to_owned), None);
        self.jumps_of_earlier_boots = to_millis(&self.jumps());
        self.jumps.clear();
        let latest = self.periods.pop();
        (self.periods).retain(|it| it.offset != 0 || it.floor.max(it.doubted_until) > it.first);
        self.periods.extend(latest);
        for period in &mut self.periods {
            period.boot_time = None;
        }
    }

    fn jumps(&self) -> ClockJumps {
        from_millis(self.jumps_of_earlier_boots.iter().chain(&self.jumps))
    }

    /// After a jump, returns the time that was expected.
    fn observe(&mut self, now: u64, uptime: u64, random: impl FnOnce() -> u32) -> Option<u64> {
        let boot_time = now.wrapping_sub(uptime).cast_signed();
        let known = *self.boot_time.get_or_insert(boot_time);
        let expected =
            (known.abs_diff(boot_time) > TOLERANCE).then(|| uptime.saturating_add_signed(known));
        let is_start = self.now.replace(now).is_none();
        if let Some(expected) = expected {
            let mut jumps = from_millis(&self.jumps);
            jumps.record(Timestamp(expected), Timestamp(now));
            (self.jumps, self.boot_time) = (to_millis(&jumps), Some(boot_time));
            if let Some(ended) = self.periods.last_mut().filter(|_| !is_start) {
                ended.last = expected;
            }
        }
        // After a restart, the clock is trusted again if it has passed the latest recorded time.
        let goes_on = |it: &ClockPeriod| {
            it.boot_time.is_some() && (now >= it.doubted_until || is_behind(now, it.floor))
        };
        if expected.is_some() || (is_start && !self.periods.last().is_some_and(goes_on)) {
            self.begin_period((now, boot_time), expected.is_some(), random());
        }
        expected
    }

    fn begin_period(&mut self, (now, boot_time): (u64, i64), was_set: bool, random: u32) {
        let floor = self.periods.last().map_or(0, |ended| {
            if ended.was_ahead(now, boot_time) {
                ended.floor
            } else {
                ended.ordered(ended.last)
            }
        });
        let doubted_until = match is_behind(now, floor) {
            false => 0,
            // Somebody may have corrected a clock that was ahead. So this doubt ends by itself.
            true if was_set && now >= Timestamp::EARLIEST_VALID.0 => floor,
            // A clock that has started behind is still wrong when it passes its latest time.
            true => u64::MAX,
        };
        for period in self.periods.iter_mut().filter(|_| doubted_until == 0) {
            let offset = period.boot_time.map(|it| boot_time.saturating_sub(it));
            let offset = offset.map(|it| {
                if it.unsigned_abs() < MIN_OFFSET {
                    0
                } else {
                    it
                }
            });
            period.offset = offset.unwrap_or(period.offset);
        }
        if self.periods.len() >= MAX_PERIODS {
            self.periods.remove(0);
        }
        self.periods.push(ClockPeriod {
            id: 1 + random % MessageId::MAX_CLOCK_PERIOD,
            boot_time: Some(boot_time),
            first: now,
            last: now,
            floor,
            doubted_until,
            offset: 0,
            bindings: Vec::new(),
        });
        self.note_change();
    }

    /// The period in which the clock has recently shown `time`. A message may have waited since before a jump.
    fn period_in_use(&mut self, time: u64) -> Option<&ClockPeriod> {
        let (present, now) = (self.periods.last_mut()?, self.now?);
        let shown =
            present.first.saturating_sub(DETECTION_DELAY)..=now.saturating_add(DETECTION_DELAY);
        if !shown.contains(&time) {
            let has_it = |it: &&ClockPeriod| it.boot_time.is_some() && it.contains(time);
            return self.periods.iter().rfind(has_it).or(self.periods.last());
        }
        if time.saturating_add(MIN_RESERVE) > present.last {
            present.last = time.saturating_add(RESERVE);
            self.note_change();
        }
        self.periods.last()
    }

    fn period_of(&mut self, id: MessageId, time: u64) -> Option<&mut ClockPeriod> {
        let wanted = id.clock_period();
        (self.periods.iter_mut()).rfind(|it| it.id == wanted && it.contains(time))
    }
}

// === impl ClockPeriod ===

impl ClockPeriod {
    fn contains(&self, time: u64) -> bool {
        (self.first.saturating_sub(DETECTION_DELAY)..=self.last.saturating_add(DETECTION_DELAY))
            .contains(&time)
    }

    const fn correct(&self, time: u64) -> Timestamp {
        Timestamp(time.saturating_add_signed(self.offset))
    }

    fn ordered(&self, time: u64) -> u64 {
        let slow = (self.floor).saturating_add(time.saturating_sub(self.first) / SLOWDOWN);
        time.max(slow)
    }

    fn arrival(&self, time: u64) -> ArrivalTime {
        let estimate = time.saturating_add(self.floor.saturating_sub(self.first));
        ArrivalTime {
            time: self.correct(time),
            is_corrected: self.offset != 0,
            ordered: Timestamp(self.ordered(time)),
            estimate: (self.offset == 0 && time < self.doubted_until)
                .then_some(Timestamp(estimate)),
        }
    }

    /// Whether a jump back to `now` shows that this period was far ahead: the clock has returned to a time between
    /// the earlier periods and this one. Without an earlier period, nothing says which of its two times is right.
    fn was_ahead(&self, now: u64, boot_time: i64) -> bool {
        let jump = self.boot_time.map(|it| it.saturating_sub(boot_time));
        let jump = Duration::from_millis(jump.and_then(|it| it.try_into().ok()).unwrap_or(0));
        jump > EventTime::MAX_AHEAD
            && self.floor > 0
            && now < self.first
            && !is_behind(now, self.floor)
    }

    fn repairs(&self) -> impl Iterator<Item = ClockRepair> {
        let is_spoiled = |it: &&ClockUse| {
            let true_lead = i128::from(it.lead) - i128::from(self.offset);
            true_lead > EventTime::MAX_AHEAD.as_millis().cast_signed()
        };
        let spoiled = self.bindings.iter().filter(is_spoiled);
        spoiled.filter_map(|ClockUse { route, binding, .. }| {
            Some(ClockRepair {
                binding: BindingKey::new(route.parse().ok()?, binding.parse().ok()?),
                shown_since: Timestamp(self.first),
                shown_until: Timestamp(self.last),
                since: self.correct(self.first),
                until: self.correct(self.last),
            })
        })
    }
}

// === impl ClockUse ===

impl ClockUse {
    fn is_of(&self, key: &BindingKey) -> bool {
        self.route == key.route.as_str() && self.binding == key.binding.as_str()
    }
}

/// Whether the clock cannot be right at `now`, after periods that have ended at `floor` at the latest.
fn is_behind(now: u64, floor: u64) -> bool {
    now < Timestamp::EARLIEST_VALID.0 || now.saturating_add(RESERVE + MIN_RESERVE) < floor
}

fn from_millis<'a>(pairs: impl IntoIterator<Item = &'a (u64, u64)>) -> ClockJumps {
    let mut jumps = ClockJumps::default();
    for &(from, to) in pairs {
        jumps.record(Timestamp(from), Timestamp(to));
    }
    jumps
}

fn to_millis(jumps: &ClockJumps) -> Vec<(u64, u64)> {
    let millis = |(from, to): &(Timestamp, Timestamp)| (from.0, to.0);
    jumps.as_slice().iter().map(millis).collect()
}

#[cfg(test)]
mod tests;
