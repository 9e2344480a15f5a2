//! Compares the option `labels` with the definition of the source's column, which each event from Canal has.
//!
//! A label that the source lacks is no evidence, because it may be a translation.

use super::notations::source_type;
use crate::dialect::SqlDialect;
use crate::map::mapping::Mapping;
use crate::route::step::RowStep;
use crate::table::column::Table;

const MOVED: &str = "an entry of labels has another position in the mysqlType of a sampled event, so such events \
    get wrong labels. Once the events from before the source's change are written, set labels to the new order. The \
    stored rows keep their values until you repair them";

/// Returns the columns that have the option `labels`.
pub(super) fn columns<T: Table>(mapping: &Mapping<T>) -> impl Iterator<Item = usize> {
    (0..mapping.converters.len()).filter(move |column| !mapping.converters[*column].labels.is_empty())
}

/// Returns the columns whose labels contradict the event of a step, each with its warning.
pub(super) fn findings<T: Table>(step: &RowStep<'_, '_, T>) -> impl Iterator<Item = (usize, &'static str)> {
    columns(step.mapping).filter(move |_| step.is_first_row()).filter_map(move |column| {
        let definition = source_type(step, column)?;
        let labels = &step.mapping.converters[column].labels;
        has_moved_label(labels, &definition, step.mapping.table.dialect()?).then_some((column, MOVED))
    })
}

/// Returns whether a definition in lower case, such as `enum('a','b')`, has one of the labels elsewhere. Its
/// strings are standard SQL, so any dialect can split it.
fn has_moved_label(labels: &[String], definition: &str, dialect: &SqlDialect) -> bool {
    let members =
        dialect.tokens(definition).filter_map(|token| token.text.strip_prefix('\'')?.strip_suffix('\''));

    members.enumerate().any(|(position, member)| {
        let member = member.replace("''", "'");
        let is_member = |label: &String| label.eq_ignore_ascii_case(&member);
        labels.iter().any(is_member) && !labels.get(position).is_some_and(is_member)
    })
}
