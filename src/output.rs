//! What a verb prints: lines for people, or one JSON object for machines. Logs go to the other stream.

use std::io::{ErrorKind, Write};

use serde::Serialize;
use serde_json::json;

use crate::exit::{Exit, Failed};
use crate::logging;

/// How to print.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Output {
    pub(crate) json: bool,
}

impl Output {
    /// A result: `value` for machines, `lines` for people. Whoever closed the pipe has read enough.
    ///
    /// # Errors
    /// It could not be written; what the verb was to do is done.
    pub(crate) fn print(self, value: &impl Serialize, lines: &str) -> Result<(), Failed> {
        let text = if self.json {
            serde_json::to_string(value)
                .unwrap_or_else(|error| json!({ "error": error.to_string() }).to_string())
        } else {
            lines.trim_end().to_owned()
        };
        write(&mut std::io::stdout().lock(), &text)
    }

    /// A failure: for machines on standard output too, so that there is always one object to read, unless nothing can be written there.
    pub(crate) fn fail(self, failed: &Failed) -> Exit {
        let object = json!({ "error": failed.message, "exit": failed.exit as u8 });
        if !self.json || write(&mut std::io::stdout().lock(), &object.to_string()).is_err() {
            logging::say(&format!("error: {failed}"));
        }
        failed.exit
    }
}

fn write(out: &mut impl Write, text: &str) -> Result<(), Failed> {
    match writeln!(out, "{text}").and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(Failed::preflight(format!(
            "the result could not be written to standard output: {error}. The command itself was \
             carried out"
        ))),
        _ => Ok(()),
    }
}

/// Columns side by side, each as wide as its widest cell.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let widths: Vec<usize> = (0..columns)
        .map(|column| {
            rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max().unwrap_or(0)
        })
        .collect();
    let mut text = String::new();
    for row in rows {
        let mut line = String::new();
        for (cell, width) in row.iter().zip(&widths) {
            line.push_str(&format!("{cell:<width$}  "));
        }
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up() {
        let rows = [["orders/0", "12", "running"], ["o/1", "1", ""]];
        let rows: Vec<Vec<String>> = rows.map(|row| row.map(ToOwned::to_owned).to_vec()).into();
        assert_eq!(table(&rows), "orders/0  12  running\no/1       1\n");
    }
}
