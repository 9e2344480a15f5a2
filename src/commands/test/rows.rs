//! Formats the result of a record as a line of the `--rows` file, and compares it with the expected line.
//!
//! Invariant: numbers are compared by all of their digits, and never as floats.

use std::collections::BTreeMap;

use oncesink::SinkError;
use oncesink::internal::offline::RowEffect;
use oncesink::value::{self, Decimal};
use serde_json::json;
use serde_json::value::RawValue;

use crate::exit::CliError;
use crate::json_file::JsonFileEntry;

/// JSON that is nested deeper than this is compared as text, which limits the recursion.
const DEPTH_MAX: usize = 64;

/// The result of mapping one record, in the JSON format of the `--rows` file.
pub(super) struct MappedRecord {
    pub(super) json: Box<RawValue>,
    /// The error message, if the record is bad.
    pub(super) why: Option<String>,
}

impl MappedRecord {
    pub(super) fn new(effects: Result<Vec<RowEffect>, SinkError>) -> Result<Self, CliError> {
        let (text, why) = match effects.as_deref() {
            Ok([one]) => (effect_json(one), None),
            Ok(all) => (format!("[{}]", all.iter().map(effect_json).collect::<Vec<_>>().join(",")), None),
            Err(SinkError::Bad(bad)) if !bad.is_empty() => {
                let column = bad[0]
                    .column
                    .as_ref()
                    .map(|name| format!(",\"column\":{}", json!(name)))
                    .unwrap_or_default();
                (format!("{{\"bad\":\"{}\"{column}}}", bad[0].code()), Some(bad[0].message.clone()))
            }
            Err(other) => return Err(CliError::preflight(other.to_string())),
        };
        let json = RawValue::from_string(text.replace(['\r', '\n'], ""));
        Ok(Self {
            json: json
                .map_err(|error| CliError::preflight(format!("a row cannot be shown as JSON: {error}")))?,
            why,
        })
    }

    /// Describes how the result differs from the expected line. Returns `None` if they are equal.
    pub(super) fn difference(&self, record: &JsonFileEntry, expected: &JsonFileEntry) -> Option<String> {
        let path = first_difference(expected.json.get(), self.json.get(), 0)?;
        let path = path.strip_prefix('.').map(|path| format!(" in {path}")).unwrap_or_default();
        let why = self.why.as_ref().map(|why| format!("\n  because   {why}")).unwrap_or_default();
        Some(format!(
            "{} differs from {}{path}\n  expected  {}\n  found     {}{why}",
            record.location, expected.location, expected.json, self.json
        ))
    }
}

fn effect_json(effect: &RowEffect) -> String {
    let members = |cells: &[(String, String)]| {
        cells.iter().map(|(name, value)| format!("{}:{value}", json!(name))).collect::<Vec<_>>().join(",")
    };
    let adds = if effect.adds.is_empty() {
        String::new()
    } else {
        format!(",\"add\":{{{}}}", members(&effect.adds))
    };
    format!("{{\"table\":{},\"{}\":{{{}}}{adds}}}", json!(effect.table), effect.verb, members(&effect.cells))
}

/// Returns the path of the first difference between two JSON values, or `None` if they are equal.
fn first_difference(one: &str, other: &str, depth: usize) -> Option<String> {
    if depth < DEPTH_MAX
        && one.get(..1) == other.get(..1)
        && let (Some(one), Some(other)) = (parts(one), parts(other))
    {
        let only_other = other.keys().filter(|name| !one.contains_key(*name));
        return one.keys().chain(only_other).find_map(|name| match one.get(name).zip(other.get(name)) {
            Some((one, other)) => {
                first_difference(one.get(), other.get(), depth + 1).map(|below| format!(".{name}{below}"))
            }
            None => Some(format!(".{name}")),
        });
    }
    let same_number = Decimal::parse(one).is_some_and(|one| Some(one) == Decimal::parse(other));
    let same_text = value::text(one).is_ok_and(|one| Ok(one) == value::text(other));
    (one != other && !same_number && !same_text).then(String::new)
}

/// Returns the members of a JSON object by name, or the elements of an array by index.
fn parts(json: &str) -> Option<BTreeMap<String, &RawValue>> {
    match serde_json::from_str::<Vec<&RawValue>>(json) {
        Ok(elements) => {
            Some(elements.into_iter().enumerate().map(|(nth, element)| (nth.to_string(), element)).collect())
        }
        Err(_) => serde_json::from_str(json).ok(),
    }
}
