//! The check at the end of the demo: compares the published messages, the received messages and the
//! metrics of the bridge.

use super::arrivals::Counts;
use super::ledger::Ledger;
use super::text::{counted, grouped};
use super::traffic::Count;

/// The numbers of the sensors, the observer and the bridge, after everything has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Reconciliation {
    /// The messages that the source broker has acknowledged to the sensors.
    pub(crate) published: Count,
    /// The messages that the observer at the destination has received.
    pub(crate) arrived: Counts,
    /// How many readings the observer has not received.
    pub(crate) missing: u64,
    /// The numbers of the bridge.
    pub(crate) ledger: Ledger,
    /// How many messages had not settled when the bridge stopped.
    pub(crate) unsettled: u64,
    /// The greatest length of the queue.
    pub(crate) waited: u64,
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
            ledger.refused() == published.audits,
            format!(
                "the destination refuses {}, but there are {} and {} deferred",
                counted(published.audits, "message"),
                counted(ledger.dead_lettered, "dead letter"),
                grouped(ledger.deferred)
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
                distinct: 100,
                duplicates: 2,
                ..Counts::default()
            },
            missing: 0,
            ledger: Ledger {
                received: 105,
                delivered: 100,
                dead_lettered: 5,
                unanswered: 3,
                ..Ledger::default()
            },
            unsettled: 0,
            waited: 40,
        }
    }

    #[test]
    fn if_all_numbers_agree_there_are_no_findings() {
        assert_eq!(good().findings(), Vec::<String>::new());
    }

    #[test]
    fn each_number_that_disagrees_is_found() {
        type Spoil = fn(&mut Reconciliation);
        let spoilt: [(Spoil, &str); 10] = [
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
            (
                |sums| sums.ledger.dead_lettered = 1,
                "but there are 1 dead letter",
            ),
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
