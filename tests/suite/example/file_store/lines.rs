//! Reads the lines that the file store has written to its directory.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;

pub(super) fn lines(directory: &Path) -> Vec<String> {
    super::kit::read_lines(directory).expect("a readable directory")
}

/// Returns the offsets of the committed lines for each partition, in their order.
pub(super) fn offsets(directory: &Path) -> BTreeMap<i64, Vec<i64>> {
    let mut offsets = BTreeMap::<i64, Vec<i64>>::new();
    for line in lines(directory) {
        let line: Value = serde_json::from_str(&line).expect("a line of JSON");
        let (partition, offset) = (line["partition"].as_i64(), line["offset"].as_i64());
        offsets.entry(partition.expect("a partition")).or_default().push(offset.expect("an offset"));
    }
    offsets
}
