//! The check at the end of the demo: compares the published messages, the received messages and the
//! metrics of the bridge.

use super::arrivals::Counts;
use super::ledger::Ledger;
use super::operator::FindAnswer;
use super::text::{counted, grouped};
use super::traffic::Count;

/// The numbers of the sensors, the observer and the bridge, after everything has stopped.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Reconciliation {
    /// The messages that the source broker has acknowledged to the sensors.
    pub(crate) published: Count,
    /// The messages that the observer at the destination has received.
    pub(crate) arrived: Counts,
    /// How many messages the observer has not received.
    pub(crate) missing: u64,
    /// The numbers of the bridge.
    pub(crate) ledger: Ledger,
    /// How many messages had not settled when the bridge stopped.
    pub(crate) unsettled: u64,
    /// The greatest length of the queue.
    pub(crate) waited: u64,
    /// How many refused messages the bridge had before the redrive.
    pub(crate) refused: u64,
    /// What `find` says about these messages at the end.
    pub(crate) found: FindAnswer,
}

impl Reconciliation {
    /// One sentence for each problem. Empty if there is none.
    pub(crate) fn findings(&self) -> Vec<String> {
        let Self {
            published,
            arrived,
            ledger,
            ..
        } = self;
        let mut findings = Vec::new();
        let mut expect = |holds: bool, finding: String| {
            if !holds {
                findings.push(finding);
            }
        };
        expect(
            published.readings > 0 && published.audits > 0 && self.waited > 0,
            format!(
                "the demo did not happen: {} readings and {} audit messages published, at most {} queued",
                published.readings, published.audits, self.waited
            ),
        );
        expect(
            ledger.received == published.all(),
            format!(
                "{} were published, but the bridge received {}",
                counted(published.all(), "message"),
                grouped(ledger.received)
            ),
        );
        expect(
            ledger.balances(),
            format!(
                "the ledger does not balance: {} received, {} accounted for",
                grouped(ledger.received),
                grouped(ledger.accounted())
            ),
        );
        expect(
            self.missing == 0,
            format!("{} never arrived", counted(self.missing, "message")),
        );
        expect(
            arrived.overtaken == 0,
            format!(
                "{} arrived out of order",
                counted(arrived.overtaken, "message")
            ),
        );
        expect(
            arrived.altered == 0,
            format!(
                "{} arrived with another topic or payload than published",
                counted(arrived.altered, "message")
            ),
        );
        expect(
            arrived.duplicates <= ledger.unanswered,
            format!(
                "{} arrived twice, but only {} had no answer",
                counted(arrived.duplicates, "message"),
                grouped(ledger.unanswered)
            ),
        );
        expect(
            ledger.delivered == arrived.distinct,
            format!(
                "the bridge counts {} delivered, the destination {}",
                grouped(ledger.delivered),
                grouped(arrived.distinct)
            ),
        );
        expect(
            self.refused == published.audits && self.found.delivered == published.audits,
            format!(
                "the destination refused {}; the bridge kept {}, and `find` shows {} as delivered",
                counted(published.audits, "message"),
                self.refused,
                self.found.delivered
            ),
        );
        expect(
            self.unsettled == 0,
            format!(
                "{} had not settled when the bridge stopped",
                counted(self.unsettled, "message")
            ),
        );
        findings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn good() -> Reconciliation {
        Reconciliation {
            published: Count {
                readings: 100,
                audits: 5,
            },
            arrived: Counts {
                distinct: 105,
                audits: 5,
                duplicates: 2,
                ..Counts::default()
            },
            missing: 0,
            ledger: Ledger {
                received: 105,
                delivered: 105,
                unanswered: 3,
                ..Ledger::default()
            },
            unsettled: 0,
            waited: 40,
            refused: 5,
            found: FindAnswer {
                delivered: 5,
                ..FindAnswer::default()
            },
        }
    }

    #[test]
    fn if_all_numbers_agree_there_are_no_findings() {
        assert_eq!(good().findings(), Vec::<String>::new());
    }

    #[test]
    fn each_number_that_disagrees_is_found() {
        type Spoil = fn(&mut Reconciliation);
        let spoilt: [(Spoil, &str); 11] = [
            (|sums| sums.waited = 0, "the demo did not happen"),
            (
                |sums| sums.published.readings += 1,
                "but the bridge received 105",
            ),
            (
                |sums| sums.ledger.queued = 1,
                "105 received, 106 accounted for",
            ),
            (|sums| sums.missing = 1, "1 message never arrived"),
            (
                |sums| sums.arrived.overtaken = 2,
                "2 messages arrived out of order",
            ),
            (
                |sums| sums.arrived.altered = 1,
                "1 message arrived with another topic",
            ),
            (|sums| sums.arrived.duplicates = 4, "only 3 had no answer"),
            (
                |sums| sums.arrived.distinct = 99,
                "delivered, the destination 99",
            ),
            (|sums| sums.refused = 1, "the bridge kept 1"),
            (|sums| sums.found.delivered = 4, "shows 4 as delivered"),
            (|sums| sums.unsettled = 1, "1 message had not settled"),
        ];
        for (spoil, expected) in spoilt {
            let mut sums = good();
            spoil(&mut sums);
            let findings = sums.findings();
            assert!(
                findings.iter().any(|finding| finding.contains(expected)),
                "{expected:?} is not in {findings:?}"
            );
        }
    }
}
