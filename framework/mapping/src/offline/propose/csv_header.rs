//! Proposes a table mapping that skips a CSV header whose names are not those in `fields`. The option `header`
//! takes such a line for data.
//!
//! Invariant: the mapping tests every field, so that it skips no other line.

use super::names::{place, toml_string};
use crate::decode::csv::CsvFormat;

/// Returns the options of the mapping, or `None` if none is needed or a field has no path.
pub(super) fn skipping_keys(csv: &CsvFormat) -> Option<String> {
    let mut keys = String::new();
    for (field, name) in csv.fields.iter().zip(csv.unlisted_header.as_ref()?) {
        let path = toml_string(&place("value", std::slice::from_ref(field))?);
        let accepted = match name {
            Some(name) => toml_string(&name.replace("${", "$${")),
            None => "{ exists = false }".to_owned(),
        };
        keys += &format!("when.{path} = {accepted}\n");
    }
    Some(keys + "mode = \"skip\"\n")
}
