//! Keeps track of the custom statements that a script has prepared.
//!
//! MySQL takes the type of a prepared parameter from a value, and converts later values to it. After the
//! number 7, it would store `"007"` as 7. A statement is therefore prepared once for each combination of the
//! kinds of its values. Literals would not do, because they change how the server rounds.
//!
//! Invariants: a script executes only what it has prepared itself. All scripts use the same [`NAMES_MAX`]
//! names, so a session never holds more custom statements than that.

use crate::value::any::ValueKind;

/// The server's `max_prepared_stmt_count` is shared with the user's applications.
const NAMES_MAX: usize = 16;

/// The prepared statements, beginning with the one that has been unused for the longest time.
#[derive(Default)]
pub(super) struct PreparedStatements(Vec<Prepared>);

struct Prepared {
    name: String,
    text: String,
    kinds: Vec<ValueKind>,
}

impl PreparedStatements {
    /// Returns the name of the statement for values of these kinds, if there is one.
    pub(super) fn find(&mut self, text: &str, kinds: &[ValueKind]) -> Option<String> {
        let position =
            self.0.iter().rposition(|prepared| prepared.kinds == kinds && prepared.text == text)?;
        self.0[position..].rotate_left(1);
        self.0.last().map(|prepared| prepared.name.clone())
    }

    /// Returns the name under which a new statement must be prepared. It may replace an earlier statement.
    pub(super) fn add(&mut self, text: &str, kinds: Vec<ValueKind>) -> String {
        let name = match self.0.len() {
            NAMES_MAX => self.0.remove(0).name,
            used => format!("oncesink_{used}"),
        };
        self.0.push(Prepared { name: name.clone(), text: text.to_owned(), kinds });
        name
    }
}
