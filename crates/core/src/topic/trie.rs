//! Finds the topic filters that match a topic, in a time that does not depend on their number.

use std::collections::HashMap;

use foldhash::fast::RandomState;

use super::{Topic, TopicFilter};

/// Values under topic filters, in a tree with one node for each level. Share groups are ignored.
///
/// ```
/// use bridge_core::{FilterTrie, Topic, TopicFilter};
///
/// let mut routes = FilterTrie::default();
/// routes.insert(&TopicFilter::parse("plant/+/alarm")?, "alarms");
/// routes.insert(&TopicFilter::parse("office/#")?, "office");
/// assert_eq!(routes.matching(&Topic::parse("plant/7/alarm")?), ["alarms"]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone)]
pub struct FilterTrie<T> {
    /// The first one is the root. A filter may have 32,768 levels, so nothing here is recursive.
    nodes: Vec<TrieNode<T>>,
}

#[derive(Debug, Clone)]
struct TrieNode<T> {
    /// The nodes of the next levels without a wildcard.
    children: HashMap<Box<str>, usize, RandomState>,
    /// The node of a next level `+`.
    single_level: Option<usize>,
    /// The values of the filters whose next level is `#`.
    multi_level: Vec<T>,
    /// The values of the filters that end here.
    values: Vec<T>,
}

impl<T> Default for TrieNode<T> {
    fn default() -> Self {
        Self {
            children: HashMap::default(),
            single_level: None,
            multi_level: Vec::new(),
            values: Vec::new(),
        }
    }
}

impl<T> Default for FilterTrie<T> {
    fn default() -> Self {
        let nodes = vec![TrieNode::default()];
        Self { nodes }
    }
}

impl<'a, T: Copy + Ord> FromIterator<(&'a TopicFilter, T)> for FilterTrie<T> {
    fn from_iter<I: IntoIterator<Item = (&'a TopicFilter, T)>>(all: I) -> Self {
        let mut trie = Self::default();
        for (filter, value) in all {
            trie.insert(filter, value);
        }
        trie
    }
}

#[expect(
    clippy::indexing_slicing,
    reason = "`insert` makes each index together with its node"
)]
impl<T: Copy + Ord> FilterTrie<T> {
    /// Adds a value. A filter may have several values, and a value several filters.
    pub fn insert(&mut self, filter: &TopicFilter, value: T) {
        let mut at = 0;
        for level in filter.levels() {
            let (new, node) = (self.nodes.len(), &mut self.nodes[at]);
            at = match level {
                "#" => return node.multi_level.push(value),
                "+" => *node.single_level.get_or_insert(new),
                _ => *node.children.entry(level.into()).or_insert(new),
            };
            if at == new {
                self.nodes.push(TrieNode::default());
            }
        }
        self.nodes[at].values.push(value);
    }

    /// The values of the filters that [match](TopicFilter::matches) `topic`: sorted, and each once.
    pub fn matching(&self, topic: &Topic) -> Vec<T> {
        self.search(topic.as_str())
    }

    /// The values of the filters that [overlap](TopicFilter::overlaps) `filter`: sorted, and each
    /// once. `+` and `/#` count as overlapping, although no topic is empty.
    pub fn overlapping(&self, filter: &TopicFilter) -> Vec<T> {
        self.search(filter.pattern())
    }

    /// A topic is a pattern without wildcards.
    fn search(&self, pattern: &str) -> Vec<T> {
        // A wildcard in the first level does not match a level that begins with `$`, MQTT 5 §4.7.2.
        let is_reserved = |at, level: &str| at == 0 && level.starts_with('$');
        let (mut found, mut branches) = (Vec::new(), Vec::new());
        // A node, and the levels that are left below it.
        let mut next = Some((0, Some(pattern)));
        while let Some((at, levels)) = next.take().or_else(|| branches.pop()) {
            let node = &self.nodes[at];
            let Some(levels) = levels else {
                found.extend(node.values.iter().chain(&node.multi_level));
                continue;
            };
            let (level, rest) = match levels.split_once('/') {
                // `#` matches all further levels, and also the level above it.
                _ if levels == "#" => {
                    found.extend(&node.values);
                    (levels, Some(levels))
                }
                Some((level, rest)) => (level, Some(rest)),
                None => (levels, None),
            };
            if !is_reserved(at, level) {
                found.extend(&node.multi_level);
                branches.extend(node.single_level.map(|child| (child, rest)));
            }
            if level == "+" || level == "#" {
                let children = node.children.iter();
                let matched = children.filter(|(name, _)| !is_reserved(at, name));
                branches.extend(matched.map(|(_, &child)| (child, rest)));
            } else {
                next = node.children.get(level).map(|&child| (child, rest));
            }
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn filter() -> impl Strategy<Value = TopicFilter> {
        r"(\$share/g/)?(([ab+]|\$a|)/){0,3}([ab+#]|\$a|)"
            .prop_filter_map("a filter", |text| TopicFilter::parse(&text).ok())
    }

    proptest! {
        #[test]
        fn the_trie_finds_what_a_comparison_with_each_filter_finds(
            filters in prop::collection::vec(filter(), 0..40),
            topic in r"(([ab]|\$a|)/){0,3}([ab]|\$a|/)",
            other in filter(),
        ) {
            let trie: FilterTrie<usize> = filters.iter().zip(0..).collect();
            let those = |test: &dyn Fn(&TopicFilter) -> bool| -> Vec<usize> {
                (0..filters.len()).filter(|at| test(&filters[*at])).collect()
            };
            let topic = Topic::parse(&topic).unwrap();
            prop_assert_eq!(trie.matching(&topic), those(&|filter| filter.matches(&topic)));
            let found = trie.overlapping(&other);
            // The only common "topic" of `+` and `/#` would be empty.
            let is_empty = |a: &TopicFilter, b: &TopicFilter| {
                a.pattern() == "/#" && b.pattern() == "+"
            };
            let overlap = |filter: &TopicFilter| {
                filter.overlaps(&other) || is_empty(filter, &other) || is_empty(&other, filter)
            };
            prop_assert_eq!(found, those(&overlap));
        }
    }

    #[test]
    fn i25_the_deepest_filter_needs_no_stack_and_a_value_is_found_once() {
        let deep = vec!["+"; 32_768].join("/");
        let filters = [deep.as_str(), "#"].map(|text| TopicFilter::parse(text).unwrap());
        let trie: FilterTrie<u8> = filters.iter().map(|filter| (filter, 7)).collect();
        assert_eq!(
            trie.matching(&Topic::parse(&deep.replace('+', "a")).unwrap()),
            [7]
        );
    }
}
