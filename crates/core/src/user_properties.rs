//! The user properties of a message, MQTT 5 §3.3.2.3.7.

use std::fmt;
use std::sync::Arc;

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Pairs of a name and a value, in order. A name may occur more than once. Cheap to clone.
///
/// All texts are in one buffer. A packet of 4 MiB can have 800,000 pairs, and two `String`s for each
/// would take ten times the size of the packet.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct UserProperties(Option<Arc<PackedPairs>>);

/// At least one pair.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct PackedPairs {
    text: String,
    /// The lengths of each name and its value.
    lengths: Vec<[u32; 2]>,
}

impl UserProperties {
    /// The bytes that a pair takes beside its texts, in memory and in the stores.
    pub const PAIR_OVERHEAD: u64 = 8;

    /// The names with their values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> + Clone {
        let (text, lengths) = match &self.0 {
            Some(pairs) => (pairs.text.as_str(), pairs.lengths.as_slice()),
            None => ("", [].as_slice()),
        };
        lengths.iter().scan(text, |rest, &[name, value]| {
            let (name, after) = rest.split_at_checked(name as usize)?;
            let (value, after) = after.split_at_checked(value as usize)?;
            *rest = after;
            Some((name, value))
        })
    }

    /// The value of the first pair with this name.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter()
            .find_map(|(known, value)| (known == name).then_some(value))
    }

    /// The number of pairs.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |pairs| pairs.lengths.len())
    }

    /// Whether there is no pair.
    pub const fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// The size in bytes, with [`Self::PAIR_OVERHEAD`].
    pub(crate) fn size(&self) -> u64 {
        let text = self.0.as_ref().map_or(0, |pairs| pairs.text.len());
        text as u64 + self.len() as u64 * Self::PAIR_OVERHEAD
    }

    /// Adds a pair at the end.
    pub fn push(&mut self, name: &str, value: &str) {
        let pairs = Arc::make_mut(self.0.get_or_insert_default());
        pairs.text.reserve(name.len() + value.len());
        pairs.text.extend([name, value]);
        // No protocol has texts of 4 GiB.
        let length = |text: &str| u32::try_from(text.len()).unwrap_or(u32::MAX);
        pairs.lengths.push([length(name), length(value)]);
    }

    /// Removes the pairs whose name `is_removed` selects.
    pub fn remove(&mut self, is_removed: impl Fn(&str) -> bool) {
        if self.iter().any(|(name, _)| is_removed(name)) {
            *self = self.iter().filter(|(name, _)| !is_removed(name)).collect();
        }
    }

    /// A copy of each pair.
    pub fn to_vec(&self) -> Vec<(String, String)> {
        let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
        self.iter().map(owned).collect()
    }
}

impl<N: AsRef<str>, V: AsRef<str>> FromIterator<(N, V)> for UserProperties {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(pairs: I) -> Self {
        let mut all = Self::default();
        for (name, value) in pairs {
            all.push(name.as_ref(), value.as_ref());
        }
        all
    }
}

impl From<Vec<(String, String)>> for UserProperties {
    fn from(pairs: Vec<(String, String)>) -> Self {
        pairs.into_iter().collect()
    }
}

/// A list of pairs.
impl Serialize for UserProperties {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de> Deserialize<'de> for UserProperties {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(PairsVisitor)
    }
}

/// Packs each pair as soon as it is read.
struct PairsVisitor;

impl<'de> Visitor<'de> for PairsVisitor {
    type Value = UserProperties;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of pairs")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut pairs: A) -> Result<Self::Value, A::Error> {
        let mut all = UserProperties::default();
        while let Some((name, value)) = pairs.next_element::<(String, String)>()? {
            all.push(&name, &value);
        }
        Ok(all)
    }
}

impl fmt::Debug for UserProperties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_keep_their_order_and_a_clone_does_not_see_later_changes() {
        let pairs = [("a", "1"), ("", ""), ("ü", "2"), ("a", "3")];
        let before = UserProperties::from_iter(pairs);
        let mut after = before.clone();
        after.push("b", "4");
        after.remove(|name| name == "a");
        assert!(before.iter().eq(pairs) && before.get("a") == Some("1"));
        assert!(after.iter().eq([("", ""), ("ü", "2"), ("b", "4")]));
        after.remove(|_| true);
        assert_eq!(after, UserProperties::default());
    }

    #[test]
    fn an_empty_pair_has_a_size() {
        let pairs = UserProperties::from_iter([("", ""), ("ab", "c")]);
        assert_eq!(pairs.size(), 2 * size_of::<[u32; 2]>() as u64 + 3);
    }
}
