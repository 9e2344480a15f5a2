//! Finds the columns with a list of field paths in which a null hides the value of a later path. That happens
//! when a schema gains the new name of a field before the producers fill it.

use super::ambiguous::{find, slots};
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::table::column::Table;
use crate::value;

const HIDDEN: &str = "a sampled record has null at one of its field paths, which hides the value at a later one. \
    To take that value, write the list as { from = [...], coalesce = true }. If the null is meant, coalesce = \
    false ends this warning";

/// Returns the columns that have a list of field paths without the option `coalesce`, each with its sources.
pub(super) fn columns<T: Table>(mapping: &Mapping<T>) -> impl Iterator<Item = (usize, &[ColumnSource])> {
    mapping.sources.iter().enumerate().filter_map(|(column, source)| match source {
        Some(ColumnSource::First { sources, coalesce: None }) => Some((column, sources.as_slice())),
        _ => None,
    })
}

/// Returns the columns in which a null of this row hides a value, each with its warning.
pub(super) fn findings<'b, T: Table>(
    step: &RowStep<'_, 'b, T>,
    arena: &'b RecordArena,
) -> Vec<(usize, &'static str)> {
    if step.action != RowAction::Write || columns(step.mapping).next().is_none() {
        return Vec::new();
    }

    let slots = slots(step, arena).unwrap_or_default();
    let hides_value = |(column, sources): &(usize, &[ColumnSource])| {
        // This has an entry for each source that the record has.
        let mut are_null = sources.iter().filter_map(|source| match source {
            ColumnSource::Header(name) => step.input.record.headers().find(name).map(|bytes| bytes.is_none()),
            _ => find(step, &slots, *column, source).map(|node| value::is_null(node.raw)),
        });
        are_null.next() == Some(true) && are_null.any(|is_null| !is_null)
    };
    columns(step.mapping).filter(hides_value).map(|(column, _)| (column, HIDDEN)).collect()
}
