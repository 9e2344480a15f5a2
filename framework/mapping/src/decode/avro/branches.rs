//! Finds the records in a union that JSON would not tell apart, and gives each the field [`BRANCH_FIELD`].
//!
//! Invariant: two records of one union never have the same JSON. Records that differ in the names of their
//! fields get no such field, and neither do those of the outermost union, whose names the field path `schema`
//! gives.

use std::collections::HashMap;
use std::sync::Arc;

use super::{AvroLayout, AvroType};
use crate::decode::json;

/// The field that holds the full name of a branch. No Avro field can have this name.
pub(crate) const BRANCH_FIELD: &str = "#type";

/// Replaces each such branch with a type that also writes its name. `top` is the outermost type.
pub(super) fn name_similar_branches(nodes: &mut Vec<AvroType>, top: usize) {
    let groups = groups_by_field_names(nodes);

    for union in (0..nodes.len()).filter(|union| *union != top) {
        let AvroLayout::Union(branches) = &nodes[union].shape else { continue };
        let mut branches = branches.clone();

        let mut sizes = HashMap::<usize, usize>::new();
        for group in branches.iter().filter_map(|branch| groups[record_of(nodes, *branch)]) {
            *sizes.entry(group).or_default() += 1;
        }

        for branch in &mut branches {
            let record = record_of(nodes, *branch);
            let AvroType { shape: AvroLayout::Record(fields), schema } = &nodes[record] else { continue };
            if groups[record].is_none_or(|group| sizes[&group] == 1) {
                continue;
            }

            let name = json::string(schema.name.as_deref().unwrap_or_default());
            let member = format!("{}:{name},", json::string(BRANCH_FIELD));
            let shape = AvroLayout::NamedBranch { member, fields: Arc::clone(fields) };
            let named = AvroType { shape, schema: Arc::clone(schema) };

            *branch = nodes.len();
            nodes.push(named);
        }
        nodes[union].shape = AvroLayout::Union(branches);
    }
}

/// Returns, for each record, the index of the first record whose fields have the same names. A record that
/// encodes a single value, such as a decimal, has none.
fn groups_by_field_names(nodes: &[AvroType]) -> Vec<Option<usize>> {
    let mut first = HashMap::new();
    let mut groups = vec![None; nodes.len()];

    for (index, node) in nodes.iter().enumerate() {
        if let (AvroLayout::Record(fields), Some(_)) = (&node.shape, node.schema.fields()) {
            let mut names = Vec::from_iter(fields.iter().map(|field| field.name.as_str()));
            names.sort_unstable();
            groups[index] = Some(*first.entry(names).or_insert(index));
        }
    }
    groups
}

/// Follows the reference of a record to itself.
fn record_of(nodes: &[AvroType], of: usize) -> usize {
    if let AvroLayout::Again(record) = nodes[of].shape { record } else { of }
}
