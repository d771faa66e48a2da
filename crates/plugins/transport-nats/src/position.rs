//! How far a consumer has come in its stream, and what the stream has deleted before that (I29). No I/O.

use async_nats::jetstream::consumer::{DeliverPolicy, Info};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::mapping::covers;

/// The answer to `STREAM.INFO`.
#[derive(Debug, Deserialize)]
pub(crate) struct StreamInfo {
    created: String,
    config: StreamConfig,
    state: StreamSequences,
}

#[derive(Debug, Deserialize)]
struct StreamConfig {
    subjects: Option<Vec<String>>,
    retention: String,
    mirror: Option<IgnoredAny>,
    sources: Option<IgnoredAny>,
    subject_transform: Option<IgnoredAny>,
}

#[derive(Debug, Deserialize)]
struct StreamSequences {
    first_seq: u64,
    last_seq: u64,
}

/// A consumer at one moment. The numbers are sequence numbers of the stream.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StreamPosition {
    /// This time tells the stream from an earlier one with its name.
    stream_created: String,
    consumer: ConsumerIdentity,
    /// All messages up to this one are acknowledged.
    settled: u64,
    /// All messages up to this one are delivered, deleted, or of other subjects.
    passed: u64,
    /// Whether messages have waited for their delivery.
    is_behind: bool,
    has_unacknowledged: bool,
}

/// Tells a consumer from an earlier one with its name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ConsumerIdentity {
    /// In milliseconds since 1970.
    created: i64,
    /// How many messages it has delivered, with repeats.
    deliveries: u64,
}

/// Messages that a stream has deleted before it had delivered them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gap {
    /// At least so many.
    Certain(u64),
    /// At most so many. They may have had other subjects, or may have arrived.
    Possible(u64),
}

impl StreamInfo {
    /// Whether the stream can have messages of other subjects than its own.
    pub(crate) const fn has_other_inputs(&self) -> bool {
        let config = &self.config;
        config.mirror.is_some() || config.sources.is_some() || config.subject_transform.is_some()
    }

    /// Whether the stream keeps a message only while a consumer for it exists.
    pub(crate) fn needs_consumer(&self) -> bool {
        self.config.retention == "interest"
    }

    fn has_only(&self, subject: &str) -> bool {
        let mut own = self.config.subjects.iter().flatten();
        !self.has_other_inputs() && own.all(|pattern| covers(subject, pattern))
    }

    /// All messages up to this one are gone.
    const fn deleted(&self) -> u64 {
        self.state.first_seq.saturating_sub(1)
    }
}

impl ConsumerIdentity {
    pub(crate) fn of(consumer: &Info) -> Self {
        let created = consumer.created.unix_timestamp_nanos() / 1_000_000;
        Self {
            created: created.try_into().unwrap_or_default(),
            deliveries: consumer.delivered.consumer_sequence,
        }
    }

    /// After its first restart, a server reports the time at which it had stored the consumer.
    pub(crate) const fn is_same(self, later: Self) -> bool {
        self.created.abs_diff(later.created) < 1_000 && self.deliveries <= later.deliveries
    }
}

impl StreamPosition {
    /// `stream` has to be asked before `consumer`.
    pub(crate) fn of(stream: &StreamInfo, consumer: &Info) -> Self {
        let is_behind = consumer.num_pending > 0;
        let passed = consumer.delivered.stream_sequence.max(stream.deleted());
        Self {
            stream_created: stream.created.clone(),
            consumer: ConsumerIdentity::of(consumer),
            settled: match consumer.num_ack_pending {
                0 => passed,
                _ => consumer.ack_floor.stream_sequence,
            },
            passed,
            is_behind,
            has_unacknowledged: consumer.num_ack_pending > 0,
        }
    }

    /// Whether the sequence numbers of `stream` still mean the same messages.
    fn is_in(&self, stream: &StreamInfo) -> bool {
        self.stream_created == stream.created && self.settled <= stream.state.last_seq
    }

    /// Where a new consumer reads on; `None` if the stream is another one.
    pub(crate) fn resume(&self, stream: &StreamInfo) -> Option<DeliverPolicy> {
        // A work queue allows no other start, and has deleted the acknowledged messages.
        self.is_in(stream)
            .then(|| match stream.config.retention.as_str() {
                "workqueue" => DeliverPolicy::All,
                _ => DeliverPolicy::ByStartSequence {
                    start_sequence: self.settled.saturating_add(1),
                },
            })
    }

    /// Takes the present state of the consumer of `subject`. Returns what it has missed since the last one.
    /// `received` is set if the bridge has not asked for messages all the time: the newest one that it has got.
    pub(crate) fn advance(
        &mut self,
        (stream, consumer): (&StreamInfo, &Info),
        subject: &str,
        received: Option<u64>,
    ) -> Option<Gap> {
        let before = std::mem::replace(self, Self::of(stream, consumer));
        before.is_in(stream).then_some(())?;
        // Some servers have no ack floor until the first acknowledgement.
        self.settled = self.settled.max(before.settled);
        let is_same = before.consumer.is_same(self.consumer);
        // Other kinds of streams also delete what was acknowledged, perhaps by an earlier consumer.
        let deletes_only_by_limits = stream.config.retention == "limits";
        (is_same || deletes_only_by_limits).then_some(())?;
        let (passed, deliveries) = if is_same {
            (before.passed, before.consumer.deliveries)
        } else {
            (before.settled, 0)
        };
        // The server counts a message as delivered also if it was lost on the way.
        let had_messages_in_flight =
            self.consumer.deliveries > deliveries || before.has_unacknowledged;
        let lost_on_the_way = received
            .filter(|_| had_messages_in_flight && deletes_only_by_limits)
            .map(|received| {
                let sent = consumer.delivered.stream_sequence.min(stream.deleted());
                sent.saturating_sub(received.max(before.settled))
            })
            .filter(|count| *count > 0)
            .map(Gap::Possible);
        if stream.has_only(subject) {
            let delivered = self.consumer.deliveries.saturating_sub(deliveries);
            let missed = self.passed.saturating_sub(passed).saturating_sub(delivered);
            return (missed > 0)
                .then_some(Gap::Certain(missed))
                .or(lost_on_the_way);
        }
        self.passed = self.passed.max(passed);
        if !self.is_behind {
            self.passed = self.passed.max(stream.state.last_seq);
        }
        let delivered = if is_same {
            consumer.delivered.stream_sequence
        } else {
            0
        };
        let missed = stream.deleted().saturating_sub(passed.max(delivered));
        let may_be_ours = (received.is_some() || before.is_behind) && deletes_only_by_limits;
        (missed > 0 && may_be_ours)
            .then_some(Gap::Possible(missed))
            .or(lost_on_the_way)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    const TIME: &str = "2026-03-01T00:00:00Z";

    fn stream(first: u64, last: u64) -> StreamInfo {
        let config = json!({ "subjects": ["a.*", "a.b.>"], "retention": "limits" });
        let state = json!({ "first_seq": first, "last_seq": last });
        from_value(json!({ "created": TIME, "config": config, "state": state })).unwrap()
    }

    /// A consumer without unacknowledged messages, for which `waiting` ones are left.
    fn consumer(sequence: u64, deliveries: u64, waiting: u64) -> Info {
        let at = json!({ "consumer_seq": deliveries, "stream_seq": sequence });
        from_value(json!({
            "stream_name": "s", "name": "c", "created": TIME, "cluster": null,
            "config": async_nats::jetstream::consumer::Config::default(),
            "delivered": at, "ack_floor": at,
            "num_ack_pending": 0, "num_redelivered": 0, "num_waiting": 0, "num_pending": waiting,
        }))
        .unwrap()
    }

    /// The gap of a consumer that has read all 100 messages of its stream, and is then in this state.
    fn gap(subject: &str, now: (&StreamInfo, &Info), received: Option<u64>) -> Option<Gap> {
        let mut position = StreamPosition::of(&stream(1, 100), &consumer(100, 100, 0));
        let gap = position.advance(now, subject, received);
        assert_eq!(
            position.advance(now, subject, received),
            None,
            "reported twice"
        );
        gap
    }

    #[test]
    fn i29_deleted_messages_are_counted_before_or_after_the_consumer_has_skipped_them() {
        for now in [consumer(100, 100, 100), consumer(600, 200, 0)] {
            let gap = gap("a.>", (&stream(501, 600), &now), None);
            assert_eq!(gap, Some(Gap::Certain(400)));
        }
    }

    #[test]
    fn messages_that_are_deleted_after_their_delivery_are_no_gap() {
        for subject in ["a.>", "a.*"] {
            let now = (&stream(501, 600), &consumer(550, 560, 50));
            assert_eq!(gap(subject, now, Some(550)), None);
        }
    }

    #[test]
    fn i29_a_filter_for_a_part_of_a_stream_can_miss_messages_only_while_nobody_asks_for_them() {
        let now = (&stream(501, 600), &consumer(100, 100, 0));
        assert_eq!(gap("a.*", now, Some(100)), Some(Gap::Possible(400)));
        assert_eq!(gap("a.*", now, None), None);
    }

    #[test]
    fn i29_messages_that_were_lost_on_the_way_and_then_deleted_are_a_possible_gap() {
        let now = (&stream(111, 110), &consumer(110, 110, 0));
        assert_eq!(gap("a.>", now, Some(100)), Some(Gap::Possible(10)));
        assert_eq!(gap("a.>", now, Some(110)), None);
    }

    #[test]
    fn passed_messages_of_other_subjects_are_no_gap_when_they_are_deleted_later() {
        let mut position = StreamPosition::of(&stream(1, 100), &consumer(100, 100, 0));
        for (first, waiting) in [(1, 0), (1, 5), (400, 5)] {
            let now = (&stream(first, 600), &consumer(100, 100, waiting));
            assert_eq!(position.advance(now, "a.*", Some(100)), None);
        }
    }

    #[test]
    fn i37_a_position_counts_only_in_the_stream_in_which_it_was_taken() {
        let position = StreamPosition::of(&stream(1, 100), &consumer(70, 70, 30));
        let start_sequence = 71;
        let expected = DeliverPolicy::ByStartSequence { start_sequence };
        assert_eq!(position.resume(&stream(1, 100)), Some(expected));
        assert_eq!(position.resume(&stream(1, 50)), None);
        let created = String::new();
        let other = StreamInfo {
            created,
            ..stream(1, 100)
        };
        assert_eq!(position.resume(&other), None);
    }
}
