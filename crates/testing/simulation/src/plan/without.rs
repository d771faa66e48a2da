//! Omitting parts of a plan.

use std::fmt;
use std::str::FromStr;

/// The parts that are omitted from a plan, so that a failure has fewer possible causes.
///
/// It is written as `faults=0,2/messages=3-180/bindings=1`. The numbers are indexes in the plan,
/// beginning with 0.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Without {
    /// The indexes of the omitted faults.
    pub faults: Vec<usize>,
    /// The numbers of the omitted messages.
    pub messages: Vec<usize>,
    /// The indexes of the omitted bindings.
    pub bindings: Vec<usize>,
}

/// The text does not say what to omit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not like faults=0,2/messages=3-180/bindings=1")]
pub struct InvalidWithout(String);

impl fmt::Display for Without {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            ("faults", &self.faults),
            ("messages", &self.messages),
            ("bindings", &self.bindings),
        ];
        let mut between = "";
        for (what, places) in parts {
            if !places.is_empty() {
                write!(f, "{between}{what}={}", ranges(places))?;
                between = "/";
            }
        }
        Ok(())
    }
}

fn ranges(places: &[usize]) -> String {
    let mut places = places.to_vec();
    places.sort_unstable();
    places.dedup();
    let runs = places.chunk_by(|one, next| one + 1 == *next);
    let runs = runs.filter_map(|run| match run {
        [] => None,
        [one] => Some(one.to_string()),
        [first, .., last] => Some(format!("{first}-{last}")),
    });
    runs.collect::<Vec<_>>().join(",")
}

impl FromStr for Without {
    type Err = InvalidWithout;

    fn from_str(text: &str) -> Result<Self, InvalidWithout> {
        let invalid = || InvalidWithout(text.to_owned());
        let mut without = Self::default();
        for part in text.split('/').filter(|part| !part.is_empty()) {
            let (what, runs) = part.split_once('=').ok_or_else(invalid)?;
            let places = match what {
                "faults" => &mut without.faults,
                "messages" => &mut without.messages,
                "bindings" => &mut without.bindings,
                _ => return Err(invalid()),
            };
            for run in runs.split(',') {
                let (first, last) = run.split_once('-').unwrap_or((run, run));
                let number = |text: &str| text.parse::<usize>().map_err(|_| invalid());
                places.extend(number(first)?..=number(last)?);
            }
        }
        Ok(without)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_read_as_it_is_written() {
        let without = Without {
            faults: vec![0, 2],
            messages: vec![3, 4, 5, 9],
            bindings: Vec::new(),
        };
        let text = without.to_string();
        assert_eq!(text, "faults=0,2/messages=3-5,9");
        assert_eq!(text.parse(), Ok(without));
        assert_eq!("".parse(), Ok(Without::default()));
        for wrong in ["faults", "faults=x", "sessions=1", "messages=1-"] {
            assert!(wrong.parse::<Without>().is_err(), "{wrong}");
        }
    }
}
