//! Writes the options that mark the columns whose types were guessed from values without a schema.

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
