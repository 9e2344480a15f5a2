//! The rules for the names of tables and columns.

use super::SqlDialect;

/// How a database quotes, compares and limits names.
#[derive(Debug)]
#[non_exhaustive]
pub struct NameRules {
    /// The characters before and after a quoted name. The second one is doubled within the name.
    pub quotes: [char; 2],
    /// Returns the name that an unquoted word stands for.
    pub unquoted: fn(&str) -> String,
    /// Returns the form in which the database compares quoted names.
    pub comparison_form: fn(&str) -> String,
    /// Returns what is wrong with a name, as in `is longer than 63 bytes`.
    pub error: fn(&str) -> Option<&'static str>,
    /// The column names that the database keeps for itself, in their comparison form.
    pub system_columns: &'static [&'static str],
    /// Other column names that are allowed, but are never proposed.
    pub avoided_columns: &'static [&'static str],
    /// The prefix of the database's own tables, in lower case. No proposed name has it.
    pub system_prefix: Option<&'static str>,
    /// Whether the database refuses to create a table with that prefix.
    pub reserves_system_prefix: bool,
    /// The schemas in which the database keeps its own tables, in lower case.
    pub system_schemas: &'static [&'static str],
}

impl NameRules {
    pub(super) const STANDARD: Self = Self {
        quotes: ['"', '"'],
        unquoted: str::to_owned,
        comparison_form: str::to_owned,
        error: |_| None,
        system_columns: &[],
        avoided_columns: &[],
        system_prefix: None,
        reserves_system_prefix: false,
        system_schemas: &["information_schema"],
    };
}

impl SqlDialect {
    /// Quotes an identifier, which may contain any characters.
    pub fn identifier(&self, name: &str) -> String {
        let [open, close] = self.names.quotes;
        format!("{open}{}{close}", name.replace(close, &format!("{close}{close}")))
    }

    pub(crate) fn comparison_form(&self, name: &str) -> String {
        (self.names.comparison_form)(name)
    }
}
