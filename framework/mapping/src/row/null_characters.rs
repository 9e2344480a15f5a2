//! The option `null_characters = "remove"`.
//!
//! Invariant: a key is never changed, because two different keys could become equal.

use super::RowBuilder;
use crate::dialect::capability::Class;
use crate::map::mapping::Mapping;
use crate::value::Value;

/// The only way to write U+0000 in JSON.
const ESCAPE: &str = r"\u0000";

impl RowBuilder<'_> {
    /// Removes U+0000 from the strings of the current row, including those in arrays and documents.
    #[inline(never)]
    pub(super) fn remove_null_characters(&mut self, mapping: &Mapping) {
        for (column, cell) in self.cells.iter_mut().enumerate() {
            if mapping.key.contains(&column) || mapping.converters[column].class == Class::Bytes {
                continue;
            }
            match cell {
                Some(Value::Text(text)) if text.contains('\0') => {
                    *text = self.arena.keep(&text.replace('\0', ""))
                }
                Some(Value::Json(json) | Value::Formatted { json, .. }) if json.contains(ESCAPE) => {
                    *json = self.arena.keep(&remove_escapes(json));
                }
                _ => {}
            }
        }
    }
}

fn remove_escapes(json: &str) -> String {
    // The second half of an escaped backslash does not begin another escape.
    const BACKSLASH: &str = r"\\";
    Vec::from_iter(json.split(BACKSLASH).map(|piece| piece.replace(ESCAPE, ""))).join(BACKSLASH)
}
