//! Decides whether each reading has reached each final receiver. No default is an excuse.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use super::{BrokerSetup, Phase};

/// The numbers of the readings. No time, port or count of a run is among them.
pub(super) const NUMBERS: Range<u64> = 7_300_000..7_310_000;

/// A reading that the source has taken.
#[derive(Debug, Clone, Copy)]
pub(super) struct PublishedReading {
    pub(super) number: u64,
    pub(super) qos: u8,
    pub(super) phase: Phase,
    /// These readings share one topic, so the last one is the state of that topic.
    pub(super) is_state: bool,
}

/// What a final receiver has.
#[derive(Debug)]
pub(super) struct ReceivedReadings {
    pub(super) receiver: &'static str,
    /// The numbers in its data. For a subscriber, they are in the order of their arrival.
    pub(super) numbers: Vec<u64>,
    pub(super) is_subscriber: bool,
    /// Whether the file has a setting that gives up readings for this receiver during a fault.
    pub(super) file_accepts_loss: bool,
}

/// What the bridge tells its operator.
#[derive(Debug, Default)]
pub(super) struct ReportedLosses {
    /// The numbers in its dead letters.
    pub(super) dead_letters: BTreeSet<u64>,
    /// How many messages the source has dropped.
    pub(super) dropped_by_source: u64,
}

/// The result of a run.
#[derive(Debug)]
pub struct RecipeJudgement {
    readings: usize,
    receivers: usize,
    dropped_by_source: u64,
    faults: Vec<String>,
}

impl RecipeJudgement {
    /// Whether nothing is lost, and each state is the newest.
    pub const fn passed(&self) -> bool {
        self.faults.is_empty()
    }
}

impl fmt::Display for RecipeJudgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} readings for {} receivers, and the bridge reports {} as dropped by the source",
            self.readings, self.receivers, self.dropped_by_source
        )?;
        self.faults.iter().try_for_each(|it| write!(f, "\n  {it}"))
    }
}

/// The numbers of readings in a text, in their order.
pub(super) fn numbers_in(text: &str) -> Vec<u64> {
    let numbers = text.split(|it: char| !it.is_ascii_digit());
    let numbers = numbers.filter_map(|it| it.parse().ok());
    numbers.filter(|it| NUMBERS.contains(it)).collect()
}

pub(super) fn judge(
    brokers: BrokerSetup,
    published: &[PublishedReading],
    receivers: &[ReceivedReadings],
    reported: &ReportedLosses,
) -> RecipeJudgement {
    let mut faults = Vec::new();
    for received in receivers {
        let receiver = received.receiver;
        for ((phase, qos), count) in missing(published, received, reported) {
            // Nothing can prevent that a stock broker drops messages. But the operator has to learn of it.
            let is_reported = phase == Phase::Overflow
                && brokers == BrokerSetup::Stock
                && count <= reported.dropped_by_source;
            if !is_reported {
                faults.push(format!(
                    "{receiver} lacks {count} readings of QoS {qos} from the phase {phase:?}"
                ));
            }
        }
        if has_old_state(published, received) {
            faults.push(format!("{receiver} ends with an old state"));
        }
    }
    RecipeJudgement {
        readings: published.len(),
        receivers: receivers.len(),
        dropped_by_source: reported.dropped_by_source,
        faults,
    }
}

/// How many readings of each phase and QoS a receiver lacks.
fn missing(
    published: &[PublishedReading],
    received: &ReceivedReadings,
    reported: &ReportedLosses,
) -> BTreeMap<(Phase, u8), u64> {
    let numbers: BTreeSet<_> = received.numbers.iter().collect();
    let mut missing = BTreeMap::new();
    for reading in published {
        let is_given_up = received.file_accepts_loss && reading.phase != Phase::Calm;
        // A server may have a lower limit than the bridge.
        let is_kept =
            reading.phase == Phase::Large && reported.dead_letters.contains(&reading.number);
        if !numbers.contains(&reading.number) && !is_given_up && !is_kept {
            *missing.entry((reading.phase, reading.qos)).or_default() += 1;
        }
    }
    missing
}

fn has_old_state(published: &[PublishedReading], received: &ReceivedReadings) -> bool {
    if !received.is_subscriber || received.file_accepts_loss {
        return false;
    }
    let states = published.iter().filter(|it| it.is_state);
    let states: Vec<_> = states.map(|it| it.number).collect();
    let last = received.numbers.iter().rfind(|it| states.contains(it));
    last != states.last()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: u64 = NUMBERS.start;

    fn passes(
        phase: Phase,
        brokers: BrokerSetup,
        numbers: &[u64],
        reported: &ReportedLosses,
    ) -> bool {
        let published = [FIRST, FIRST + 1].map(|number| PublishedReading {
            number,
            qos: 0,
            phase,
            is_state: phase == Phase::LostAnswers,
        });
        let received = ReceivedReadings {
            receiver: "cloud",
            numbers: numbers.to_vec(),
            is_subscriber: true,
            file_accepts_loss: false,
        };
        judge(brokers, &published, &[received], reported).passed()
    }

    #[test]
    fn a_missing_reading_needs_a_report_that_fits_its_phase() {
        let nothing = ReportedLosses::default();
        let both = ReportedLosses {
            dead_letters: BTreeSet::from([FIRST + 1]),
            dropped_by_source: 1,
        };
        for (phase, brokers, reported, expected) in [
            (Phase::Refusal, BrokerSetup::Stock, &both, false),
            (Phase::Large, BrokerSetup::Stock, &nothing, false),
            (Phase::Large, BrokerSetup::Stock, &both, true),
            (Phase::Overflow, BrokerSetup::Stock, &nothing, false),
            (Phase::Overflow, BrokerSetup::Stock, &both, true),
            (Phase::Overflow, BrokerSetup::Prepared, &both, false),
        ] {
            let passed = passes(phase, brokers, &[FIRST], reported);
            assert_eq!(passed, expected, "{phase:?} {brokers:?} {reported:?}");
        }
    }

    #[test]
    fn a_copy_of_an_old_state_may_not_be_the_last() {
        let passes = |numbers: &[u64]| {
            let nothing = ReportedLosses::default();
            passes(Phase::LostAnswers, BrokerSetup::Stock, numbers, &nothing)
        };
        assert!(passes(&[FIRST, FIRST + 1, FIRST, FIRST + 1]));
        assert!(!passes(&[FIRST, FIRST + 1, FIRST]));
    }

    #[test]
    fn a_number_is_found_in_a_topic_and_in_a_value_but_not_in_a_longer_number() {
        let text = r#"sensors/d7300001 {"value":7300002.0,"time":17300003000}"#;
        assert_eq!(numbers_in(text), [FIRST + 1, FIRST + 2]);
    }
}
