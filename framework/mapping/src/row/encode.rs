//! Encodes the cells of a row in the format of its connector.

use oncesink_engine::{BadRecord, Reason, Record};

use super::RowBuilder;
use crate::convert::no_non_finite;
use crate::dialect::capability;
use crate::map::mapping::Mapping;
use crate::route::step::{RecordResult, RowStep};
use crate::row::append_key;
use crate::row::groups::{RowGroups, RowPosition};
use crate::table::column::AcceptedValueKind;
use crate::value::Value;

impl<'b> RowBuilder<'b> {
    /// Appends the current row to the group of the rows that have the same columns.
    // Inside its large caller, the compiler takes the encoders for cold code and does not inline their
    // appends.
    #[inline(never)]
    pub(crate) fn encode(
        &self,
        step: &RowStep<'_, '_>,
        groups: &mut RowGroups,
    ) -> Result<RowPosition, Box<BadRecord>> {
        let mapping = step.mapping;
        let record = step.input.record;
        let carried =
            self.cells.iter().enumerate().filter_map(|(column, cell)| cell.as_ref().map(|_| column));
        let at = groups.index_for(self.cells.len(), carried);
        let group = groups.group_mut(at);

        group.begin_row();
        for nth in 0..group.columns.len() {
            let column = group.columns[nth];
            match &self.cells[column] {
                Some(Value::Null) | None => group.null(),
                Some(cell) => group
                    .value(
                        #[inline(always)]
                        |out| self.encode_value(mapping, record, column, cell, out),
                    )
                    .inspect_err(|_| group.drop_row())?,
            }
        }

        Ok(RowPosition { group: at, row: group.len() - 1 })
    }

    /// Appends a value for a column in the connector's encoding. A null appends nothing.
    #[inline(always)]
    pub(crate) fn encode_value(
        &self,
        mapping: &Mapping,
        record: &Record<'_>,
        column: usize,
        value: &Value<'b>,
        out: &mut Vec<u8>,
    ) -> RecordResult {
        let converter = &mapping.converters[column];
        if !converter.takes_typed || matches!(value, Value::NonFinite(_)) {
            check_is_writable(mapping, record, column, value)?;
        }
        converter
            .encode(&*mapping.table, column, value, self.arena, out)
            .map_err(|fault| mapping.value_error(record, column, &fault))
    }

    /// Returns the encoded cell of a column, or `None` if it is null or absent.
    pub(crate) fn encoded(
        &self,
        step: &RowStep<'_, '_>,
        column: usize,
    ) -> Result<Option<Vec<u8>>, Box<BadRecord>> {
        let cell = self.cells[column].as_ref().filter(|cell| !cell.is_null());
        cell.map(|cell| self.encode_to_vec(step, column, cell)).transpose()
    }

    #[inline(never)]
    pub(super) fn encode_to_vec(
        &self,
        step: &RowStep<'_, '_>,
        column: usize,
        value: &Value<'b>,
    ) -> Result<Vec<u8>, Box<BadRecord>> {
        let mut bytes = Vec::new();
        self.encode_value(step.mapping, step.input.record, column, value, &mut bytes)?;
        Ok(bytes)
    }

    /// Returns the key of the current row in the form in which keys are compared.
    pub(crate) fn key(&self, step: &RowStep<'_, '_>) -> Result<Vec<u8>, Box<BadRecord>> {
        let mut key = Vec::new();
        for column in &step.mapping.key {
            append_key(
                &*step.mapping.table,
                *column,
                &self.encoded(step, *column)?.unwrap_or_default(),
                &mut key,
            );
        }
        Ok(key)
    }
}

/// Rejects a value for a column of an unsupported type, and a non-finite amount for a sum.
#[inline(never)]
fn check_is_writable(
    mapping: &Mapping,
    record: &Record<'_>,
    index: usize,
    value: &Value<'_>,
) -> RecordResult {
    let column = &mapping.table.columns()[index];
    if column.takes == AcceptedValueKind::Unsupported && !value.is_null() {
        let reason = capability::unwritten(mapping.table.dialect(), &column.type_name);
        return Err(Box::new(mapping.column_error(
            record,
            index,
            Reason::WrongType,
            &format!("is {reason}"),
        )));
    }
    // The sum would never be finite again.
    if matches!(value, Value::NonFinite(_)) && mapping.merge.sums.contains(&index) {
        return Err(mapping.value_error(record, index, &no_non_finite()));
    }
    Ok(())
}
