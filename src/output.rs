//! Prints the result of a command to standard output, as text or as one JSON object. The log goes to standard
//! error.

use std::fmt::Display;
use std::io::{ErrorKind, Write};

use oncesink::internal::names;
use serde::Serialize;
use serde_json::json;

use crate::exit::{CliError, Exit};
use crate::logging;
use crate::terminal::{Colour, Terminal};

/// Prints the result of a command as text or as JSON.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ResultPrinter {
    pub(crate) json: bool,
}

impl ResultPrinter {
    /// Prints `value` in JSON mode, and `lines` otherwise. A closed pipe is not an error, because its reader
    /// wants no more output.
    ///
    /// # Errors
    /// Fails if the result cannot be written. The command itself has then already been carried out.
    pub(crate) fn print(self, value: &impl Serialize, lines: &str) -> Result<(), CliError> {
        let text = if self.json {
            serde_json::to_string(value)
                .unwrap_or_else(|error| json!({ "error": error.to_string() }).to_string())
        } else {
            lines.trim_end().to_owned()
        };
        write(&mut std::io::stdout().lock(), &text)
    }

    /// Joins the members of a list for a message. Text has only the first few, whereas JSON has all.
    pub(crate) fn list<T: Display>(self, members: impl IntoIterator<Item = T>, separator: &str) -> String {
        let mut members = Vec::from_iter(members.into_iter().map(|member| member.to_string()));
        if !self.json && members.len() > names::SHOWN {
            let more = members.drain(names::SHOWN..).count();
            members.push(format!("and {more} more"));
        }
        members.join(separator)
    }

    /// Prints an error and returns its exit code. In JSON mode the error goes to standard output, so that a
    /// script always gets one object. If that write fails, the error goes to standard error.
    pub(crate) fn fail(self, failed: &CliError) -> Exit {
        let object = failed.to_json();
        if !self.json || write(&mut std::io::stdout().lock(), &object.to_string()).is_err() {
            let terminal = Terminal::stderr();
            logging::print_line(
                &terminal.wrap(&format!("{}: {failed}", terminal.paint(Colour::Red, "error"))),
            );
        }
        failed.exit
    }
}

fn write(out: &mut impl Write, text: &str) -> Result<(), CliError> {
    match writeln!(out, "{text}").and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(CliError::preflight(format!(
            "the result could not be written to standard output: {error}. The command itself was \
             carried out"
        ))),
        _ => Ok(()),
    }
}

/// Returns a count with its noun, in the singular or with a plural `s`.
pub(crate) fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Separates thousands with commas.
pub(crate) fn grouped(number: i64) -> String {
    let digits = number.unsigned_abs().to_string();
    let mut text = String::from(if number < 0 { "-" } else { "" });
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats milliseconds since the epoch in RFC 3339, the form that `reset --to` accepts. A value outside the
/// years 1 to 9999 is returned as a number.
pub(crate) fn timestamp(millis: i64) -> String {
    let time = millis.checked_mul(1000).and_then(|micros| oncesink::value::written(micros, 3));
    time.map_or_else(|| millis.to_string(), |time| time + "Z")
}

/// Returns the current time in milliseconds since the epoch.
pub(crate) fn now_ms() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

/// Returns the bytes as text if they are valid UTF-8, and as hexadecimal digits otherwise.
pub(crate) fn bytes(bytes: &[u8]) -> String {
    match std::str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => format!("\\x{}", hex::encode(bytes)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_and_timestamps_are_readable() {
        assert_eq!([0, 1, 2].map(|count| counted(count, "row")), ["0 rows", "1 row", "2 rows"]);
        assert_eq!(timestamp(1_796_040_000_123), "2026-11-30T12:00:00.123Z");
        assert_eq!([0, 999, 1000, -1_234_567].map(grouped), ["0", "999", "1,000", "-1,234,567"]);
        assert_eq!(timestamp(i64::MAX), i64::MAX.to_string());
    }
}
