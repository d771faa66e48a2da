//! Ends a loop across several bridges (I43).
//!
//! Each binding adds a mark to a user property of the messages that it sends. A message that already has the
//! mark of a binding has gone round in a circle. The mark is random, because bridges in a chain may have
//! the same file. After a restart it differs, so a message makes one more round.

use bridge_core::UserProperties;

/// The user property with the marks, separated by commas.
pub const LOOP_PROPERTY: &str = "bridge-via";

/// The mark of one binding in this process.
#[derive(Debug)]
pub(crate) struct LoopMark(String);

impl LoopMark {
    pub(crate) fn new(random: u32) -> Self {
        Self(format!("{random:08x}"))
    }

    /// Whether a message with these user properties has passed the binding.
    pub(crate) fn is_in(&self, pairs: &UserProperties) -> bool {
        let marks = pairs.get(LOOP_PROPERTY).unwrap_or_default();
        marks.split(',').any(|mark| mark == self.0)
    }

    pub(crate) fn add_to(&self, pairs: &mut UserProperties) {
        let Some(earlier) = pairs.get(LOOP_PROPERTY) else {
            return pairs.push(LOOP_PROPERTY, &self.0);
        };
        let marks = format!("{earlier},{}", self.0);
        remove_marks(pairs);
        pairs.push(LOOP_PROPERTY, &marks);
    }
}

/// Forgets which bindings a message has passed.
pub(crate) fn remove_marks(pairs: &mut UserProperties) {
    if pairs.get(LOOP_PROPERTY).is_some() {
        pairs.remove(|name| name == LOOP_PROPERTY);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i43_a_chain_of_any_length_is_no_loop_and_each_binding_recognises_its_own_message() {
        let marks: Vec<_> = (0..300).map(LoopMark::new).collect();
        let mut pairs = UserProperties::default();
        pairs.push("unit", "celsius");
        for mark in &marks {
            assert!(!mark.is_in(&pairs));
            mark.add_to(&mut pairs);
        }
        assert!(marks.iter().all(|mark| mark.is_in(&pairs)));
        assert_eq!(pairs.len(), 2);
        remove_marks(&mut pairs);
        assert_eq!(pairs.iter().collect::<Vec<_>>(), [("unit", "celsius")]);
    }
}
