//! Writes the options that mark the columns whose types were guessed from values without a schema.

use super::sql::comment;
use crate::config::TableMappingSection;
use crate::config::quoting::literal_string;
use crate::dialect::types::ColumnType::{self, Decimal, Double, Integer, LocalTimestamp, WideDecimal};

/// Each option, with the types that it guards and its comment.
const MARKS: [(&str, &[ColumnType], &str); 2] = [
    ("guessed_numbers", &[Integer, Decimal, WideDecimal, Double], "rejects codes such as 007"),
    ("guessed_local_times", &[LocalTimestamp], "rejects times with an offset"),
];

/// Returns a line for each of the options that these columns need. `existing` has the entries that the
/// options already have, which a line repeats.
pub(crate) fn guess_marks(guessed: &[(String, ColumnType)], existing: [&[String]; 2]) -> String {
    let mut lines = String::new();
    for ((option, types, comment), existing) in MARKS.into_iter().zip(existing) {
        let mut names = Vec::from_iter(existing);
        for (name, _) in guessed.iter().filter(|(_, of)| types.contains(of)) {
            names.extend(Some(name).filter(|name| !names.contains(name)));
        }

        if names.len() > existing.len() {
            let names = Vec::from_iter(names.into_iter().map(|name| literal_string(name)));
            lines += &format!("{option} = [{}] # {comment}\n", names.join(", "));
        }
    }
    lines
}

/// Returns a SQL comment with the options that guard these columns, unless the mapping has them.
pub(super) fn guard_comment(
    section: &TableMappingSection,
    columns: &[(String, ColumnType)],
) -> Option<String> {
    let marks = guess_marks(columns, [&section.guessed_numbers, &section.guessed_local_times]);

    let table = section.table.as_deref().unwrap_or("${topic}");
    let advice = format!(
        "So that no guessed type changes a later value, set this in the mapping with table = {table:?}, \
             and restart the sink. It applies to the columns with these names in all tables of that mapping:"
    );
    (!marks.is_empty()).then(|| [advice.as_str()].into_iter().chain(marks.lines()).map(comment).collect())
}
