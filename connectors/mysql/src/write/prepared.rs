//! Keeps track of the custom statements that a script has prepared.
//!
//! MySQL takes the type of a prepared parameter from a value, and converts later values to it. After the
//! number 7, it would store `"007"` as 7. A statement is therefore prepared once for each combination of the
//! kinds of its values. Literals would not do, because they change how the server rounds.
//!
//! Invariants: a script executes only what it has prepared itself. All scripts use the same names,
//! so a session on MySQL never holds more than [`NAMES_MAX`] custom statements. MariaDB needs one for each
//! text.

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
    pub(super) fn add(&mut self, text: &str, kinds: Vec<ValueKind>, is_mariadb: bool) -> String {
        let name = match self.0.len() {
            NAMES_MAX if !is_mariadb => self.0.remove(0).name,
            used => format!("oncesink_{used}"),
        };
        self.0.push(Prepared { name: name.clone(), text: text.to_owned(), kinds });
        name
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_statement_beyond_the_limit_replaces_the_one_that_was_unused_for_longest() {
        let mut prepared = PreparedStatements::default();
        let frequent = prepared.add("frequent", vec![ValueKind::Null], false);

        let mut names = BTreeSet::from([frequent.clone()]);
        for nth in 0..100 {
            names.insert(prepared.add(&nth.to_string(), Vec::new(), false));
            assert_eq!(prepared.find("frequent", &[ValueKind::Null]).as_ref(), Some(&frequent));
        }

        assert_eq!(names.len(), 16);
        assert_eq!(prepared.find("0", &[]), None);
        assert_eq!(prepared.find("frequent", &[ValueKind::String]), None);
    }
}
