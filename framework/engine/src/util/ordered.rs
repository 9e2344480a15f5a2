//! Collects ordered maps in code that runs rarely.

use std::collections::BTreeMap;

/// Returns the same map as `BTreeMap::from_iter`. That function sorts first, and the compiler generates its
/// sort, about 10 KB of code, again for each type of iterator.
pub fn ordered_map<K: Ord, V>(entries: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    map.extend(entries);
    map
}
