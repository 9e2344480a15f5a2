//! Finds the mappings that a record can concern although it does not meet their conditions.

use oncesink_engine::internal::path::Path;

use super::TableRoute;
use crate::change::{binlog, debezium};
use crate::config::{FieldPath, RecordFilter};
use crate::map::mapping::Mapping;

/// Returns whether a path is in the key or the row of an event of Debezium, which a truncate does not have.
pub(crate) fn is_in_key_or_row(path: &FieldPath) -> bool {
    path.is_in_key() || path.top_level_field().is_some_and(|name| !debezium::is_metadata(name))
}

/// Returns the indices of the copies whose filters may test the row, in ascending order.
pub(super) fn filtered_copies(sections: &[TableRoute]) -> Vec<usize> {
    let (mut copies, mut skips) = (Vec::new(), Vec::new());
    for (index, section) in sections.iter().enumerate() {
        let Some(mapping) = section.mapping() else {
            skips.push(section.when());
            continue;
        };

        let tests_row = |when: &RecordFilter| when.field_paths().any(|path| may_be_in_row(mapping, path));
        if mapping.watches_filter() && skips.iter().copied().chain([section.when()]).any(tests_row) {
            copies.push(index);
        }
    }
    copies
}

fn may_be_in_row(mapping: &Mapping, path: &FieldPath) -> bool {
    match path {
        _ if mapping.section.is_debezium => path.top_level_field().is_some_and(debezium::may_be_column),
        FieldPath::Record(Path::Value(names)) => names.len() > 1 && names[0] == binlog::ROWS,
        _ => false,
    }
}

/// Returns the indices of the mappings that need [lone tombstones](crate::route::tombstones). Each comes with
/// whether the value of a delete event decides if the mapping takes it.
pub(super) fn lone_tombstone_takers(sections: &[TableRoute]) -> Vec<(usize, bool)> {
    let mut takers = Vec::new();
    let mut follows_filtering_skip = false;

    for (index, section) in sections.iter().enumerate() {
        match section {
            TableRoute::Skip(when) => {
                follows_filtering_skip |= when.reads_value() && when.may_take_delete_events()
            }
            TableRoute::Write(mapping) if needs_lone_tombstones(mapping) => {
                takers.push((index, follows_filtering_skip || mapping.section.when.reads_value()));
            }
            TableRoute::Write(_) => {}
        }
    }
    takers
}

/// Returns whether a mapping ignores tombstones, but would miss a delete if it ignored a lone one.
fn needs_lone_tombstones(mapping: &Mapping) -> bool {
    let section = &mapping.section;
    mapping.applies_delete_events()
        && mapping.ignores_tombstones()
        && !section.events.skips_tombstones()
        && (mapping.is_open() || (mapping.is_stand_in() && section.names_table_by_value()))
        && section.when.may_take_delete_events()
}
