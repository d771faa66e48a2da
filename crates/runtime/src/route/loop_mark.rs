//! Ends a loop across several bridges (I43).
//!
//! Each binding adds a mark to a user property of the messages that it sends. A message that already has the
//! mark of a binding has gone round in a circle. The mark stays the same across restarts, or an old
//! message could return behind a newer one.

use bridge_core::UserProperties;

/// The user property with the marks, separated by commas.
pub const LOOP_PROPERTY: &str = "bridge-via";

/// Whether a message with these user properties has passed the binding with `mark`.
pub(crate) fn has_mark(pairs: &UserProperties, mark: &str) -> bool {
    let marks = pairs.get(LOOP_PROPERTY).unwrap_or_default();
    marks.split(',').any(|it| it == mark)
}

pub(crate) fn add_mark(pairs: &mut UserProperties, mark: &str) {
    let Some(earlier) = pairs.get(LOOP_PROPERTY) else {
        return pairs.push(LOOP_PROPERTY, mark);
    };
    let marks = format!("{earlier},{mark}");
    remove_marks(pairs);
    pairs.push(LOOP_PROPERTY, &marks);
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
        let marks: Vec<_> = (0..300).map(|n: u32| n.to_string()).collect();
        let mut pairs = UserProperties::default();
        pairs.push("unit", "celsius");
        for mark in &marks {
            assert!(!has_mark(&pairs, mark));
            add_mark(&mut pairs, mark);
        }
        assert!(marks.iter().all(|mark| has_mark(&pairs, mark)));
        assert_eq!(pairs.len(), 2);
        remove_marks(&mut pairs);
        assert_eq!(pairs.iter().collect::<Vec<_>>(), [("unit", "celsius")]);
    }
}
