//! Finds the instants that the option `zone` turns into local times, where that can change a result.

use oncesink_engine::Diagnostic;
use oncesink_engine::internal::manual::INSTANTS_AS_LOCAL_TIMES;

use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::map::time_zone::is_shifted_instant;
use crate::route::step::RowStep;
use crate::row::RowBuilder;
use crate::table::object::TableObject;

const VERSION: &str = "newer compares instants as local times of zone, so a record in the hour that repeats \
    when the clocks go back is bad, or can be ignored if the column has round = true";
const EXPRESSION: &str = "zone turns this instant into a local time, but the sink's sessions use UTC, so the \
    TIMESTAMP is shifted. Set session_time_zone to the same zone, which also applies to defaults and triggers. If \
    the expression corrects the shift, remove that conversion at the same time";

/// Returns the columns in which an instant can cause a warning, each with that warning.
pub(super) fn columns(mapping: &Mapping) -> impl Iterator<Item = (usize, Diagnostic)> {
    mapping.converters.iter().enumerate().filter_map(move |(column, converter)| {
        let zone = converter.form.zone.as_ref().filter(|zone| zone.fixed_offset() != Some(0))?;
        if converter.class != Class::WallTime {
            return None;
        }

        if mapping.merge.version == Some(column) {
            let warning = || mapping.column_warning("local_time_version", column, VERSION);
            return zone
                .has_daylight_saving()
                .then(|| (column, warning().with_manual(INSTANTS_AS_LOCAL_TIMES)));
        }
        Some((
            column,
            mapping.column_warning("shifted_parameter", column, parameter_warning(mapping, column)?),
        ))
    })
}

/// Returns the warning for a local time that computes an instant, in a session for which UTC was chosen.
fn parameter_warning(mapping: &Mapping, column: usize) -> Option<&'static str> {
    let is_utc = |object: &&TableObject| matches!(object, TableObject::UtcSession { is_configured: true });
    mapping.table.objects().iter().find(is_utc)?;

    let expression = mapping.merge.expressions.iter().find(|one| one.parameters.contains(&column))?;
    (mapping.converters[expression.column].class == Class::Instant).then_some(EXPRESSION)
}

/// Returns those of the [`columns`] for which a row has an instant.
pub(super) fn findings(
    step: &RowStep<'_, '_>,
    row: &RowBuilder<'_>,
) -> impl Iterator<Item = (usize, Diagnostic)> {
    columns(step.mapping).filter(move |(column, _)| {
        let time = row.cells[*column]
            .and_then(|cell| step.mapping.converters[*column].json_and_form(cell, row.arena));
        time.is_some_and(|(raw, form)| is_shifted_instant(raw, &form))
    })
}
