//! Finds records with different times that get the same key, because a key column cuts off their fractions of
//! a second.

use std::collections::BTreeMap;

use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::row::RowBuilder;
use crate::route::step::RowStep;
use crate::table::column::Table;
use crate::value::{self, wall_time};

const MERGED: &str = "sampled records with different times get the same key, and so share one row, because this \
    column cuts off their fractions of a second. Use a wider column, with a precision of up to 6, or an integer \
    or text column for more digits. Existing rows keep their shortened keys, which later records do not match";

/// Returns the key columns that have a time of day. Totals are left out, because merging is their purpose.
pub(super) fn columns<T: Table>(mapping: &Mapping<T>) -> impl Iterator<Item = usize> {
    mapping.key.iter().copied().filter(move |column| {
        let class = mapping.converters[*column].class;
        mapping.merge.sums.is_empty()
            && matches!(class, Class::Instant | Class::WallTime | Class::TimeOfDay | Class::TimeWithOffset)
    })
}

/// The fraction that the first row of each key had, by table mapping, key column and key.
#[derive(Default)]
pub(super) struct SampledKeys(BTreeMap<(usize, usize, Vec<u8>), i64>);

impl SampledKeys {
    /// Adds a row. Returns a column and its warning if an earlier row with this key had another time there.
    pub(super) fn add<T: Table>(
        &mut self,
        step: &RowStep<'_, '_, T>,
        row: &RowBuilder<'_>,
    ) -> Option<(usize, &'static str)> {
        columns(step.mapping).find_map(|column| {
            let fraction = fraction_in_nanos(step.mapping, row, column)?;
            let first = self.0.entry((step.section, column, row.key(step).ok()?)).or_insert(fraction);
            (*first != fraction).then_some((column, MERGED))
        })
    }
}

/// Returns the fraction of a second that a cell has before the connector cuts it off.
fn fraction_in_nanos<T: Table>(mapping: &Mapping<T>, row: &RowBuilder<'_>, column: usize) -> Option<i64> {
    let (raw, form) = mapping.converters[column].json_and_form(row.cells[column]?, row.arena)?;
    let Some(unit) = form.unit() else { return Some(wall_time::fraction_nanos(raw)) };

    let micros = value::micros(raw, unit).ok()?.rem_euclid(1_000_000);
    Some(micros * 1000 + i64::from(value::dropped_nanos(raw, unit)?))
}
