//! Reads a file that contains a sequence of JSON values, usually one per line.
//!
//! Invariant: each value keeps its original text. An error message must never quote a value.

use std::path::Path;

use oncesink::internal::read_text;
use serde_json::value::RawValue;

use crate::exit::CliError;

/// A JSON value from a file, and the location at which it begins, as `file:line`.
pub(crate) struct JsonFileEntry {
    pub(crate) location: String,
    pub(crate) json: Box<RawValue>,
}

/// Reads the text of a file. `flag` is the command-line flag that named the file, for error messages.
pub(crate) fn text(path: &Path, flag: &str) -> Result<String, CliError> {
    read_text(path).map_err(|error| {
        let name = path.display();
        CliError::configuration(format!("{name}: cannot be read: {error}. The flag {flag} names this file"))
    })
}

/// Reads all JSON values of a file. Fails if there are none.
pub(crate) fn read(path: &Path, flag: &str) -> Result<Vec<JsonFileEntry>, CliError> {
    let (text, name) = (text(path, flag)?, path.display());
    let (mut entries, mut line, mut rest) = (Vec::new(), 1, text.as_str());
    loop {
        // Concatenated files can have a byte order mark at the start of each part.
        let start = rest.trim_start_matches([' ', '\t', '\r', '\n', '\u{feff}']);
        line += rest[..rest.len() - start.len()].matches('\n').count();
        let Some(value) = serde_json::Deserializer::from_str(start).into_iter::<&RawValue>().next() else {
            break;
        };

        let json = value.map_err(|error| {
            let cause = error.to_string();
            let cause = cause.split(" at line ").next().unwrap_or_default();
            let at = format!("line {} column {}", line + error.line().saturating_sub(1), error.column());
            CliError::configuration(format!(
                "{name}:{line}: invalid JSON: {cause} at {at}. Write one JSON value per line, without \
                 comments, NaN, or commas between lines"
            ))
        })?;

        entries.push(JsonFileEntry { location: format!("{name}:{line}"), json: json.to_owned() });
        line += json.get().matches('\n').count();
        rest = &start[json.get().len()..];
    }

    if entries.is_empty() {
        return Err(CliError::configuration(format!("{name} is empty; write one JSON value per line")));
    }
    Ok(entries)
}
