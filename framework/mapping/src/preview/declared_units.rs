//! Finds the columns whose option `as` overrides the unit of a schema, although that unit gives more plausible
//! times.
//!
//! Invariant: only the values that declare another unit are counted. The records of one changed producer are
//! thus not outvoted by those of the others.

use std::collections::BTreeMap;

use super::ambiguous::{find, slots};
use crate::convert::declared_unit::FOLLOW_THE_SCHEMA;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::value::ValueInterpretation;

/// Returns the columns whose option `as` names a unit.
pub(super) fn columns(mapping: &Mapping) -> impl Iterator<Item = usize> {
    (0..mapping.converters.len()).filter(|column| mapping.converters[*column].form.unit().is_some())
}

/// The number of values that favour a declared unit, less those that favour `as`. It is kept by table mapping,
/// column and the name of that unit.
#[derive(Default)]
pub(super) struct UnitVotes(BTreeMap<(usize, usize, &'static str), i64>);

impl UnitVotes {
    /// Adds the values of one row.
    pub(super) fn add<'b>(&mut self, step: &RowStep<'_, 'b>, arena: &'b RecordArena) {
        let mapping = step.mapping;
        if step.action != RowAction::Write || columns(mapping).next().is_none() {
            return;
        }

        let slots = slots(step, arena).unwrap_or_default();
        for column in columns(mapping) {
            let sources = mapping.sources[column].iter().flat_map(ColumnSource::each);
            let nodes = sources.filter_map(|source| find(step, &slots, column, source));

            for node in nodes.flat_map(|node| node.elements().unwrap_or_else(|_| vec![node])) {
                let conflict = mapping.converters[column].unit_conflict(node.schema);
                let Some(conflict) = conflict.filter(|conflict| !conflict.follows_schema) else { continue };

                let unit = ValueInterpretation::Epoch(conflict.declared).name();
                let votes = self.0.entry((step.section, column, unit)).or_default();
                *votes += conflict.compare_plausibility(node.raw) as i64;
            }
        }
    }

    /// Returns the table mapping, the column and the warning for each unit that most of its values favour.
    pub(super) fn findings(self) -> impl Iterator<Item = (usize, usize, String)> {
        self.0.into_iter().filter(|(_, votes)| *votes > 0).map(|((section, column, unit), _)| {
            let text = format!(
                "the option as overrides the unit {unit:?} that a schema declares, although that unit gives more \
                 plausible times. If the schema is right, {FOLLOW_THE_SCHEMA}"
            );
            (section, column, text)
        })
    }
}
