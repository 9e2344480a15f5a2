//! A file of JSON values, one behind the other: as a rule a line each.
//!
//! Invariant: a value stays as it is written. Must not: quote one in a message.

use std::path::Path;

use oncesink::config::Config;
use serde_json::value::RawValue;

use crate::exit::Failed;

/// A value, and where it begins: `file:line`.
pub(crate) struct Entry {
    pub(crate) place: String,
    pub(crate) json: Box<RawValue>,
}

/// The text of the file that a flag names.
pub(crate) fn text(path: &Path, flag: &str) -> Result<String, Failed> {
    let name = path.display().to_string();
    let bytes = std::fs::read(path).map_err(|error| {
        Failed::configuration(format!("{name}: cannot be read: {error}; specify another file with {flag}"))
    })?;
    Ok(Config::decoded(bytes, &name)?.trim_start_matches('\u{feff}').to_owned())
}

/// Its values; at least one.
pub(crate) fn read(path: &Path, flag: &str) -> Result<Vec<Entry>, Failed> {
    let (text, name) = (text(path, flag)?, path.display());
    let (mut entries, mut line, mut rest) = (Vec::new(), 1, text.as_str());
    loop {
        // Files that were joined have a mark in front of each.
        let start = rest.trim_start_matches([' ', '\t', '\r', '\n', '\u{feff}']);
        line += rest[..rest.len() - start.len()].matches('\n').count();
        let Some(value) = serde_json::Deserializer::from_str(start).into_iter::<&RawValue>().next() else {
            break;
        };
        let json = value.map_err(|error| {
            let cause = error.to_string();
            let cause = cause.split(" at line ").next().unwrap_or_default();
            let at = format!("line {} column {}", line + error.line().saturating_sub(1), error.column());
            Failed::configuration(format!(
                "{name}:{line}: invalid JSON: {cause} at {at}. Write one JSON value per line, without \
                 comments, NaN, or commas between lines"
            ))
        })?;
        entries.push(Entry { place: format!("{name}:{line}"), json: json.to_owned() });
        line += json.get().matches('\n').count();
        rest = &start[json.get().len()..];
    }
    if entries.is_empty() {
        return Err(Failed::configuration(format!("{name} is empty; write one JSON value per line")));
    }
    Ok(entries)
}
