//! A map with byte-string keys, which are all stored in one buffer.
//!
//! Inserting a key must not allocate, except when a buffer has to grow.

use std::hash::{BuildHasher, RandomState};
use std::ops::Range;

use hashbrown::HashTable;

#[derive(Debug, Default)]
pub(crate) struct BytesMap<V> {
    bytes: Vec<u8>,
    /// The entries in insertion order, each with the range of its key in `bytes`.
    entries: Vec<(Range<usize>, V)>,
    /// The hash of each key, and the index of its entry.
    index: HashTable<(u64, usize)>,
    /// A randomly seeded hasher, because producers choose the keys and could otherwise force collisions.
    hasher: RandomState,
}

impl<V: Default> BytesMap<V> {
    pub(crate) fn has(&self, key: &[u8]) -> bool {
        self.find(self.hasher.hash_one(key), key).is_some()
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&V> {
        self.find(self.hasher.hash_one(key), key).map(|nth| &self.entries[nth].1)
    }

    /// Returns the value of a key. A new key gets the default value.
    pub(crate) fn entry(&mut self, key: &[u8]) -> &mut V {
        let hash = self.hasher.hash_one(key);
        let nth = self.find(hash, key).unwrap_or_else(|| {
            let (nth, start) = (self.entries.len(), self.bytes.len());
            self.bytes.extend_from_slice(key);
            self.entries.push((start..self.bytes.len(), V::default()));
            self.index.insert_unique(hash, (hash, nth), |(hash, _)| *hash);
            nth
        });
        &mut self.entries[nth].1
    }

    /// Returns the values, sorted by key.
    pub(crate) fn into_sorted(mut self) -> impl Iterator<Item = V> {
        self.order().into_iter().map(move |nth| std::mem::take(&mut self.entries[nth].1))
    }

    fn order(&self) -> Vec<usize> {
        let mut order = Vec::from_iter(0..self.entries.len());
        // The stable sort merges runs, and keys often ascend within a partition.
        order.sort_by_key(|nth| self.key(*nth));
        order
    }

    fn find(&self, hash: u64, key: &[u8]) -> Option<usize> {
        self.index.find(hash, |(_, nth)| self.key(*nth) == key).map(|(_, nth)| *nth)
    }

    fn key(&self, nth: usize) -> &[u8] {
        &self.bytes[self.entries[nth].0.clone()]
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { cases: 50, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn it_is_a_sorted_map(keys in prop::collection::vec(prop::collection::vec(0..4_u8, 0..5), 0..300)) {
            let (mut ours, mut sorted) = (BytesMap::<Vec<usize>>::default(), BTreeMap::<_, Vec<usize>>::new());
            for (nth, key) in keys.iter().enumerate() {
                prop_assert_eq!(ours.has(key), sorted.contains_key(key));
                ours.entry(key).push(nth);
                sorted.entry(key).or_default().push(nth);
            }
            prop_assert!(ours.into_sorted().eq(sorted.into_values()));
        }
    }
}
