//! Restores the order of messages that their sender has numbered, as Sparkplug 3.0 §5.10 asks of a host.
//!
//! Messages change places only if they then form a run without a gap, in which the time never goes back. In every
//! other case they go on in the order of their arrival. So a step sees a gap whenever it would have
//! seen one without the swap (I38).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bridge_core::{SequencePosition, Timestamp};

/// How long a message waits for an earlier one.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// How long the first message of a sender waits, because nothing shows whether an earlier one is missing.
const FIRST_WAIT: Duration = Duration::from_millis(200);
/// The most messages of one sender that wait. This is far less than one round of the numbers.
const MAX_HELD: usize = 64;
/// The most bytes that wait. They are in addition to the memory for unsettled messages.
const MAX_HELD_BYTES: u64 = 1 << 20;
/// Beyond this many senders, all that do not wait are forgotten. Each is known again after its next message.
const MAX_SENDERS: usize = 50_000;

/// A message with what the order depends on.
#[derive(Debug)]
pub(super) struct SequencedMessage<T> {
    pub(super) message: T,
    pub(super) position: SequencePosition,
    /// A message that has waited gets the arrival of the message for which it has waited.
    pub(super) received: Timestamp,
    pub(super) bytes: u64,
}

/// Holds messages back until the messages before them have come.
#[derive(Debug)]
pub(super) struct Resequencer<T> {
    senders: BTreeMap<u64, SenderProgress>,
    /// The messages of each sender that waits, with the end of that wait.
    held: BTreeMap<u64, (Duration, Vec<SequencedMessage<T>>)>,
    /// The same senders, by the end of their wait.
    deadlines: BTreeSet<(Duration, u64)>,
    held_bytes: u64,
    released: VecDeque<SequencedMessage<T>>,
}

/// The last message of a sender that has gone on.
#[derive(Debug, Clone, Copy)]
struct SenderProgress {
    number: u8,
    time: Option<u64>,
    /// A message is missing since the sender has begun. More are likely to be, as when a route takes only a part of
    /// its topics, so no further message waits.
    has_gap: bool,
}

impl<T> Default for Resequencer<T> {
    fn default() -> Self {
        Self {
            senders: BTreeMap::new(),
            held: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            held_bytes: 0,
            released: VecDeque::new(),
        }
    }
}

impl<T> Resequencer<T> {
    /// Takes a message that has arrived at `now`, on the monotonic clock.
    pub(super) fn push(&mut self, new: SequencedMessage<T>, now: Duration) {
        let (position, sender) = (new.position, new.position.sender);
        let last = self.senders.get(&sender).copied();
        if position.number.is_none() || last.is_some_and(|it| it.has_gap) {
            self.end_wait(sender);
            return self.release(new);
        }
        if last.is_some_and(|it| it.has_passed(position)) {
            return self.released.push_back(new);
        }
        let expected = last.map(|it| it.number.wrapping_add(1));
        if !self.held.contains_key(&sender) && (position.begins || position.number == expected) {
            return self.release(new);
        }
        let deadline = now + last.map_or(FIRST_WAIT, |_| MAX_WAIT);
        self.held_bytes += new.bytes;
        let (deadline, held) = self.held.entry(sender).or_insert((deadline, Vec::new()));
        self.deadlines.insert((*deadline, sender));
        held.push(new);
        let knows_start = last.is_some() || held.iter().any(|it| it.position.begins);
        if (knows_start && start_of_run(last, held).is_some())
            || held.len() >= MAX_HELD
            || self.held_bytes > MAX_HELD_BYTES
        {
            self.end_wait(sender);
        }
    }

    /// The next message that may go on.
    pub(super) fn pop(&mut self) -> Option<SequencedMessage<T>> {
        self.released.pop_front()
    }

    /// When the next wait ends.
    pub(super) fn deadline(&self) -> Option<Duration> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    /// Ends the waits whose deadline is not after `now`.
    pub(super) fn expire(&mut self, now: Duration) {
        while let Some(&(_, sender)) = self.deadlines.first().filter(|(end, _)| *end <= now) {
            self.end_wait(sender);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.held.is_empty() && self.released.is_empty()
    }

    /// Lets the messages of `sender` go on: as a run if they form one, and otherwise in the order of their arrival.
    fn end_wait(&mut self, sender: u64) {
        let Some((deadline, mut held)) = self.held.remove(&sender) else {
            return;
        };
        self.deadlines.remove(&(deadline, sender));
        self.held_bytes -= held.iter().map(|it| it.bytes).sum::<u64>();
        if let Some(first) = start_of_run(self.senders.get(&sender).copied(), &held) {
            let latest = held.last().map_or_default(|it| it.received);
            held.sort_by_key(|it| it.position.number.map(|it| it.wrapping_sub(first)));
            for message in &mut held {
                message.received = latest;
            }
        }
        for message in held {
            self.release(message);
        }
    }

    fn release(&mut self, message: SequencedMessage<T>) {
        let position = message.position;
        if self.senders.len() >= MAX_SENDERS + self.held.len() {
            self.senders
                .retain(|sender, _| self.held.contains_key(sender));
        }
        let last = self.senders.get(&position.sender);
        if let Some(number) = position.number {
            let has_gap = last.is_some_and(|it| it.has_gap || number.wrapping_sub(it.number) > 1);
            let progress = SenderProgress {
                number,
                time: position.time,
                has_gap: has_gap && !position.begins,
            };
            self.senders.insert(position.sender, progress);
        }
        self.released.push_back(message);
    }
}

impl SenderProgress {
    /// Whether a message at `position` is a repeat of this one or of an earlier one.
    fn has_passed(self, position: SequencePosition) -> bool {
        let (Some(number), Some(time), Some(last)) = (position.number, position.time, self.time)
        else {
            return false;
        };
        if position.begins || number == self.number.wrapping_add(1) {
            return false;
        }
        time < last || (time == last && self.number.wrapping_sub(number) < 128)
    }

    /// Whether a message at `position` is close enough ahead to have overtaken the next one.
    fn may_be_followed_by(self, position: SequencePosition) -> bool {
        let ahead = position.number.map(|it| it.wrapping_sub(self.number));
        ahead.is_some_and(|it| (1..=MAX_HELD).contains(&it.into()))
    }
}

/// The first number of `held`, if all of them form a run that follows `last` or begins anew.
fn start_of_run<T>(last: Option<SenderProgress>, held: &[SequencedMessage<T>]) -> Option<u8> {
    let mut run: Vec<_> = held.iter().map(|it| it.position).collect();
    let is_held = |number: u8| run.iter().any(|it| it.number == Some(number));
    let first = match (run.iter().position(|it| it.begins), last) {
        (Some(index), _) => {
            // A message that has come before a beginning belongs behind it only if it cannot be from the old count.
            let may_be_old = |it: &SequencePosition| {
                it.time.is_none() || last.is_none_or(|last| last.may_be_followed_by(*it))
            };
            let (earlier, later) = run.split_at(index);
            if earlier.iter().any(may_be_old) {
                return None;
            }
            later.first()?.number?
        }
        (None, Some(last)) => last.number.wrapping_add(1),
        (None, None) => run
            .iter()
            .filter_map(|it| it.number)
            .find(|it| !is_held(it.wrapping_sub(1)))?,
    };
    run.sort_by_key(|it| it.number.map(|it| it.wrapping_sub(first)));
    // A repeat stays beside its first copy.
    run.dedup();
    let follows = |[a, b]: &[SequencePosition; 2]| {
        a.number.map(|it| it.wrapping_add(1)) == b.number && a.time <= b.time && !b.begins
    };
    (run.first()?.number == Some(first) && run.array_windows().all(follows)).then_some(first)
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::seq::SliceRandom as _;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn numbered<T>(message: T, number: Option<u8>, time: u64, begins: bool) -> SequencedMessage<T> {
        SequencedMessage {
            message,
            position: SequencePosition {
                sender: 1,
                number,
                time: Some(time),
                begins,
            },
            received: Timestamp::from_millis(0),
            bytes: 100,
        }
    }

    /// `B0@5` begins with the number 0 at the time 5, and `end` has no number. The time is the number unless it is
    /// stated. `|` lets the wait end.
    fn order_of(arrivals: &str) -> String {
        let (mut resequencer, mut out) = (Resequencer::default(), Vec::new());
        for word in arrivals.split(' ') {
            let (number, time) = word.split_once('@').unwrap_or((word, word));
            let parse = |text: &str| text.trim_start_matches('B').parse::<u8>().ok();
            let (time, begins) = (parse(time).unwrap_or(0).into(), word.starts_with('B'));
            if word == "|" {
                out.push(word);
                resequencer.expire(MAX_WAIT);
            } else {
                resequencer.push(numbered(word, parse(number), time, begins), Duration::ZERO);
            }
            out.extend(std::iter::from_fn(|| resequencer.pop()).map(|it| it.message));
        }
        assert!(resequencer.is_empty() && resequencer.held_bytes == 0);
        out.join(" ")
    }

    #[test]
    fn messages_change_places_only_if_none_is_missing() {
        for (arrivals, expected) in [
            ("B0 2 1 3", "B0 1 2 3"),
            ("B0 3 2 4 1", "B0 1 2 3 4"),
            ("B254@1 0@3 255@2", "B254@1 255@2 0@3"),
            ("B0 2 2 1 3", "B0 1 2 2 3"),
            // The bridge has just started.
            ("3 2 4 | 6 5", "| 2 3 4 5 6"),
            ("4 2 | 5", "| 4 2 5"),
            // A repeat does not wait, and ends no wait.
            ("B0 1 3 1 2", "B0 1 1 2 3"),
            ("B200@9 3@2 202@11 201@10", "B200@9 3@2 201@10 202@11"),
            // After a gap nothing waits, until the sender begins again.
            ("B0 2 4 | 6 5 B0@7 2@9 1@8", "B0 | 2 4 6 5 B0@7 1@8 2@9"),
            ("B0 2 end", "B0 2 end"),
            ("B0 1 2 1@6 B0@5", "B0 1 2 B0@5 1@6"),
            // The first of these is from before the beginning.
            ("B9@1 1@3 B0@4 |", "B9@1 | 1@3 B0@4"),
            ("B0 2@4 B0@4 1@4 |", "B0 | 2@4 B0@4 1@4"),
            // A beginning is lost, and the second message behind it has the expected number.
            ("B0 1 1@8 2@9 |", "B0 1 | 1@8 2@9"),
            ("B0 2@3 1@9 |", "B0 | 2@3 1@9"),
        ] {
            assert_eq!(order_of(arrivals), expected, "{arrivals}");
        }
    }

    #[test]
    fn what_waits_is_limited() {
        for (bytes, most) in [(1, MAX_HELD - 1), (400 << 10, 2)] {
            let (mut resequencer, mut waiting) = (Resequencer::default(), Vec::new());
            for number in (0..200).filter(|it| *it != 1) {
                let message = numbered((), Some(number), number.into(), number == 0);
                resequencer.push(SequencedMessage { bytes, ..message }, Duration::ZERO);
                waiting.push(resequencer.held.values().map(|(_, it)| it.len()).sum());
            }
            assert_eq!(waiting.iter().max(), Some(&most));
            assert_eq!(resequencer.released.len(), 199);
        }
    }

    #[test]
    fn a_stream_that_is_shuffled_in_pieces_leaves_in_order() {
        for seed in 0..200 {
            let mut random = StdRng::seed_from_u64(seed);
            let mut arrivals: Vec<u64> = (0..1_000).collect();
            for piece in arrivals[1..].chunks_mut(random.random_range(2..MAX_HELD)) {
                piece.shuffle(&mut random);
            }
            let mut resequencer = Resequencer::default();
            for count in arrivals {
                let number = Some(count.to_le_bytes()[0]);
                resequencer.push(numbered(count, number, count, count == 0), Duration::ZERO);
            }
            let left = std::iter::from_fn(|| resequencer.pop()).map(|it| it.message);
            assert!(left.eq(0..1_000), "seed {seed}");
        }
    }
}
