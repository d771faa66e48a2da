//! Measures for how long a value has not changed, by the monotonic clock of this process.

use std::time::Duration;

/// The last seen value, and when it was first seen.
///
/// With it, a process judges a lease without trusting any other clock. The holder changes the
/// record with every renewal, so a lease whose record has not changed for the `ttl` is free. This
/// means that a new process has to watch the record for a whole `ttl` first.
#[derive(Debug)]
pub(crate) struct ObservedValue<V>(Option<(V, Duration)>);

impl<V: PartialEq> ObservedValue<V> {
    /// No value has been seen yet.
    pub(crate) const fn new() -> Self {
        Self(None)
    }

    /// Remembers the value `seen`, and returns for how long it has been unchanged.
    ///
    /// Read `now` after reading the value, because the value may be written during the read.
    pub(crate) fn unchanged_for(&mut self, seen: V, now: Duration) -> Duration {
        match &self.0 {
            Some((before, since)) if *before == seen => now.saturating_sub(*since),
            _ => {
                self.0 = Some((seen, now));
                Duration::ZERO
            }
        }
    }

    /// Whether `seen` is the last value that was seen.
    #[cfg(feature = "postgres")]
    pub(crate) fn is(&self, seen: &V) -> bool {
        self.0.as_ref().is_some_and(|(before, _)| before == seen)
    }

    /// The last seen value, and how long ago it was first seen.
    #[cfg(any(feature = "postgres", test))]
    pub(crate) fn last(&self, now: Duration) -> Option<(&V, Duration)> {
        let (seen, since) = self.0.as_ref()?;
        Some((seen, now.saturating_sub(*since)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unchanged_time_restarts_with_each_change() {
        let second = Duration::from_secs(1);
        let mut observation = ObservedValue::new();
        assert_eq!(observation.last(second), None);
        assert_eq!(observation.unchanged_for(1, second), Duration::ZERO);
        assert_eq!(observation.unchanged_for(1, 5 * second), 4 * second);
        assert_eq!(observation.unchanged_for(2, 6 * second), Duration::ZERO);
        assert_eq!(observation.unchanged_for(1, 7 * second), Duration::ZERO);
        assert_eq!(observation.last(9 * second), Some((&1, 2 * second)));
    }
}
