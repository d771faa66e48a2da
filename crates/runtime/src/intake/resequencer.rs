//! Restores the order of messages that their sender has numbered, as Sparkplug 3.0 §5.10 asks of a host.
//!
//! Messages change places only if they then form a run without a gap, in which the time never goes back. In every
//! other case they go on in the order of their arrival. So waiting never hides a gap from a step (I38).

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bridge_core::{SequencePosition, Timestamp};

/// How long a message waits for an earlier one.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// The most messages of one sender that wait. This is far less than one round of the numbers.
const MAX_HELD: usize = 64;
/// The most bytes that wait. They are in addition to the memory for unsettled messages.
const MAX_HELD_BYTES: u64 = 1 << 20;
/// The messages of further senders never wait.
const MAX_SENDERS: usize = 20_000;

/// A message with what the order depends on.
#[derive(Debug)]
pub(super) struct Numbered<T> {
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
    held: BTreeMap<u64, Vec<Numbered<T>>>,
    /// The senders in `held`, each with the end of its wait. The earliest is the first.
    deadlines: VecDeque<(Duration, u64)>,
    held_bytes: u64,
    released: VecDeque<Numbered<T>>,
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
            deadlines: VecDeque::new(),
            held_bytes: 0,
            released: VecDeque::new(),
        }
    }
}

impl<T> Resequencer<T> {
    /// Takes a message that has arrived at `now`, on the monotonic clock.
    pub(super) fn push(&mut self, new: Numbered<T>, now: Duration) {
        let (position, received) = (new.position, new.received);
        let sender = position.sender;
        let last = self.senders.get(&sender).filter(|last| !last.has_gap);
        let Some(last) = last.copied().filter(|_| position.number.is_some()) else {
            self.give_up(sender);
            return self.release(new);
        };
        if last.has_passed(position) {
            return self.released.push_back(new);
        }
        if !self.held.contains_key(&sender) {
            if position.begins || position.number == Some(last.number.wrapping_add(1)) {
                return self.release(new);
            }
            self.deadlines.push_back((now + MAX_WAIT, sender));
        }
        self.held_bytes += new.bytes;
        let held = self.held.entry(sender).or_default();
        held.push(new);
        if let Some(first) = start_of_run(last, held) {
            let mut run = self.take_held(sender);
            run.sort_by_key(|it| it.position.number.map(|it| it.wrapping_sub(first)));
            for message in run {
                self.release(Numbered {
                    received,
                    ..message
                });
            }
        } else if held.len() >= MAX_HELD || self.held_bytes > MAX_HELD_BYTES {
            self.give_up(sender);
        }
    }

    /// The next message that may go on.
    pub(super) fn pop(&mut self) -> Option<Numbered<T>> {
        self.released.pop_front()
    }

    /// When the next wait ends.
    pub(super) fn deadline(&self) -> Option<Duration> {
        self.deadlines.front().map(|(deadline, _)| *deadline)
    }

    /// Ends the waits whose deadline is not after `now`.
    pub(super) fn expire(&mut self, now: Duration) {
        while let Some((_, sender)) = self.deadlines.pop_front_if(|(end, _)| *end <= now) {
            self.give_up(sender);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.held.is_empty() && self.released.is_empty()
    }

    /// Lets the messages of `sender` go on in the order of their arrival.
    fn give_up(&mut self, sender: u64) {
        for message in self.take_held(sender) {
            self.release(message);
        }
    }

    fn take_held(&mut self, sender: u64) -> Vec<Numbered<T>> {
        let Some(held) = self.held.remove(&sender) else {
            return Vec::new();
        };
        self.deadlines.retain(|(_, other)| *other != sender);
        self.held_bytes -= held.iter().map(|it| it.bytes).sum::<u64>();
        held
    }

    fn release(&mut self, message: Numbered<T>) {
        let position = message.position;
        let last = self.senders.get(&position.sender);
        let has_room = last.is_some() || self.senders.len() < MAX_SENDERS;
        if let Some(number) = position.number.filter(|_| has_room) {
            let has_gap = last.is_some_and(|it| it.has_gap || it.number.wrapping_add(1) != number);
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
        let behind = position.number.map(|it| self.number.wrapping_sub(it));
        let is_older = position.time.zip(self.time).is_some_and(|(a, b)| a <= b);
        !position.begins && is_older && behind.is_some_and(|it| it < 128)
    }
}

/// The first number of `held`, if all of them form a run that follows `last` or begins anew.
fn start_of_run<T>(last: SenderProgress, held: &[Numbered<T>]) -> Option<u8> {
    let mut run: Vec<_> = held.iter().map(|it| it.position).collect();
    let beginning = run.iter().find(|it| it.begins).copied();
    let first = match beginning {
        // Only its time shows that a message belongs behind a beginning that has come after it.
        Some(beginning) => beginning.time.and(beginning.number)?,
        None => last.number.wrapping_add(1),
    };
    run.sort_by_key(|it| it.number.map(|it| it.wrapping_sub(first)));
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

    fn numbered<T>(message: T, number: Option<u8>, time: u64, begins: bool) -> Numbered<T> {
        Numbered {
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
            ("254@1 0@3 255@2", "254@1 255@2 0@3"),
            // A repeat does not wait, and ends no wait.
            ("B0 1 3 1 2", "B0 1 1 2 3"),
            // After a gap nothing waits, until the sender begins again.
            ("B0 2 4 | 6 5 B0@7 2@9 1@8", "B0 | 2 4 6 5 B0@7 1@8 2@9"),
            ("B0 2 end", "B0 2 end"),
            ("B0 1 2 1@6 B0@5", "B0 1 2 B0@5 1@6"),
            // The first of these is from before the beginning.
            ("255@1 1@3 B0@4 |", "255@1 | 1@3 B0@4"),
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
                let message = numbered((), Some(number), number.into(), false);
                resequencer.push(Numbered { bytes, ..message }, Duration::ZERO);
                waiting.push(resequencer.held.values().flatten().count());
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
                resequencer.push(numbered(count, number, count, false), Duration::ZERO);
            }
            let left = std::iter::from_fn(|| resequencer.pop()).map(|it| it.message);
            assert!(left.eq(0..1_000), "seed {seed}");
        }
    }
}
