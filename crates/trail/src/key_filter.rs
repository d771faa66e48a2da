//! A Bloom filter of the keys in a segment. A search by key reads only the filter of a segment that
//! does not have the key.

/// With these two numbers, the filter is wrong about one of 1,700 segments.
const BYTES_PER_KEY: usize = 2;
const PROBES: u64 = 8;

/// The hash of a key. It is a part of the format.
pub(crate) fn hash(key: &str) -> u64 {
    let digest = blake3::hash(key.as_bytes());
    u64::from_le_bytes(digest.as_bytes().first_chunk().copied().unwrap_or_default())
}

/// The filter of the keys with these hashes.
pub(crate) fn build(hashes: &mut Vec<u64>) -> Vec<u8> {
    // A message has the same key at each of its bindings.
    hashes.sort_unstable();
    hashes.dedup();
    let mut filter = vec![0; hashes.len() * BYTES_PER_KEY];
    for hash in hashes {
        for (at, bit) in probes(*hash, filter.len()) {
            if let Some(byte) = filter.get_mut(at) {
                *byte |= bit;
            }
        }
    }
    filter
}

/// Whether the segment may have the key. `false` is always right.
pub(crate) fn may_contain(filter: &[u8], key: &str) -> bool {
    probes(hash(key), filter.len())
        .all(|(at, bit)| filter.get(at).is_some_and(|byte| byte & bit != 0))
}

/// The bytes and bits of a key, by double hashing.
fn probes(hash: u64, length: usize) -> impl Iterator<Item = (usize, u8)> {
    let bits = (length as u64 * 8).max(1);
    (0..PROBES).map(move |probe| {
        let bit = ((hash >> 32) + probe * ((hash & 0xffff_ffff) | 1)) % bits;
        (usize::try_from(bit / 8).unwrap_or_default(), 1 << (bit % 8))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_has_all_its_keys_and_few_others() {
        let key = |n: u32| format!("ORDER-{n}");
        let filter = build(&mut (0..10_000).map(|n| hash(&key(n))).collect());
        assert_eq!(filter.len(), 20_000);
        assert!((0..10_000).all(|n| may_contain(&filter, &key(n))));
        let wrong = (10_000..30_000).filter(|n| may_contain(&filter, &key(*n)));
        assert!(wrong.count() < 40);
        assert!(!may_contain(&[], "ORDER-1"));
    }
}
