//! Warns when a column is added to a copy. The source sends no events for the values that existing rows get from
//! a default or keep through a rename.

use oncesink_engine::Diagnostic;
use oncesink_engine::internal::names;

use crate::ddl::sql::NewColumn;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::table::column::Table;

/// Returns the warning for the columns that the row of this step adds, if its table is a copy.
pub(crate) fn warning<T: Table>(step: &RowStep<'_, '_, T>, added: &[NewColumn]) -> Option<Diagnostic> {
    let (mapping, table) = (step.mapping, &step.mapping.table);
    let fields = step.row_schema().filter(|_| mapping.section.is_copy())?.fields()?;
    let slots = Vec::from_iter(fields.iter().filter_map(|(name, _)| mapping.slot_for(name)));
    let vanished: Vec<String> = table
        .columns()
        .iter()
        .zip(&mapping.sources)
        .filter(|(_, source)| matches!(source, Some(ColumnSource::Field(slot)) if !slots.contains(slot)))
        .map(|(column, _)| table.quoted(&column.name))
        .collect();

    let describe = |column: &NewColumn| {
        let name = table.quoted(&column.name);
        let update =
            |value: &str| format!("UPDATE {} SET {name} = {value} WHERE {name} IS NULL", table.sql());
        let rename = match &vanished[..] {
            [] => String::new(),
            [old] => format!(" If the source renamed {old}, which the events lack, run {}.", update(old)),
            several => format!(
                " If the source renamed one of {}, which the events lack, run {}.",
                names::list(several),
                update("<old column>")
            ),
        };
        format!(
            "column {name} is NULL in the existing rows.{rename} If the source added it with a default, run {}",
            update("<default>")
        )
    };

    let message =
        format!("table {}: {}", table.display(), Vec::from_iter(added.iter().map(describe)).join("; "));
    let advice = "If the source has since set such a column to NULL, copy the table again instead";
    Some(mapping.table_warning("null_in_new_columns", message).with_advice(advice))
}
