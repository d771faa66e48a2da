//! Decides when the trail records that a client has seen a [quotation](bridge_core::secrets) in a list or a status.
//!
//! The page asks for the status every few seconds, so a record for each answer would flood the trail.

use std::collections::BTreeMap;
use std::time::Duration;

/// One record covers the answers to its client for this long.
const PERIOD: Duration = Duration::from_secs(3_600);

/// The monotonic time of the latest record of each client, by name. The configuration limits their number.
#[derive(Debug, Default)]
pub(crate) struct QuotationReaders(BTreeMap<String, Duration>);

impl QuotationReaders {
    /// Notes that `client` sees a quotation. Returns whether that needs a record.
    pub(crate) fn add(&mut self, client: &str, now: Duration) -> bool {
        let latest = self.0.get(client);
        if latest.is_some_and(|at| now.saturating_sub(*at) < PERIOD) {
            return false;
        }
        self.0.insert(client.to_owned(), now);
        true
    }
}

/// Whether a viewer might get less of this answer. An answer can be large, so it is not parsed.
pub(crate) fn has_quotation(json: &str) -> bool {
    json.contains('“') || json.contains(r#""reason_string":""#)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_that_polls_gets_one_record_an_hour() {
        let mut readers = QuotationReaders::default();
        let recorded: Vec<u64> = (0..8_000)
            .filter(|second| readers.add("rita", Duration::from_secs(*second)))
            .collect();
        assert_eq!(recorded, [0, 3_600, 7_200]);
        assert!(readers.add("olga", Duration::from_secs(8_000)));
    }
}
