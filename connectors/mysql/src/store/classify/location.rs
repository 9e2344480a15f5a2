//! Finds the table, column and constraint in the message of a server error.

/// The prefixes of messages that name an index on a JSON document, and quote no value.
const OF_INDEXES: [&str; 5] = [
    "Exceeded max ",
    "Cannot store an array or an object ",
    "Invalid JSON value for CAST ",
    "Out of range JSON value for CAST ",
    "Data too long for functional ",
];

/// The table, column and constraint that a server error refers to.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ErrorLocation {
    pub(super) table: Option<String>,
    pub(super) column: Option<String>,
    pub(super) constraint: Option<String>,
}

impl ErrorLocation {
    /// Parses the location from the server's message. A quoted value comes before the location, so the last
    /// match is used. A message in any other form gives an empty location.
    pub(super) fn parse(text: &str) -> Self {
        if let Some((_, rest)) = text.rsplit_once(" for column ")
            && let Some((names, _)) = rest.rsplit_once(" at row ")
        {
            return Self::column(names);
        }
        if let Some(names) =
            text.strip_prefix("Column ").and_then(|rest| rest.strip_suffix(" cannot be null"))
        {
            return Self::column(names);
        }
        if let Some(names) =
            text.strip_prefix("Field ").and_then(|rest| rest.strip_suffix(" doesn't have a default value"))
        {
            return Self::column(names);
        }

        if let Some((_, rest)) = text.rsplit_once(" for key ") {
            return Self::key(rest);
        }
        if let Some((_, rest)) = text.split_once("a foreign key constraint fails (")
            && let Some((table, rest)) = rest.split_once(", CONSTRAINT ")
        {
            let constraint = rest.split_once(" FOREIGN KEY").map(|(name, _)| unquoted(name));
            return Self { table: Self::dotted(table), column: None, constraint };
        }

        if let Some((name, rest)) =
            text.strip_prefix("CONSTRAINT ").and_then(|rest| rest.split_once(" failed for "))
        {
            return Self { table: Self::dotted(rest), column: None, constraint: Some(unquoted(name)) };
        }
        if let Some(name) =
            text.strip_prefix("Check constraint ").and_then(|rest| rest.strip_suffix(" is violated."))
        {
            return Self { constraint: Some(unquoted(name)), ..Self::default() };
        }

        if OF_INDEXES.iter().any(|begin| text.starts_with(begin))
            && let Some((_, rest)) = text.split_once(" index '")
        {
            let constraint = rest.split_once('\'').map(|(name, _)| name.to_owned());
            return Self { constraint, ..Self::default() };
        }

        Self::default()
    }

    /// Parses a column in the form `'c'`, or a database, table and column in backticks.
    fn column(names: &str) -> Self {
        if let Some((table, column)) = names.rsplit_once(".`") {
            return Self {
                table: Self::dotted(table),
                column: column.strip_suffix('`').map(str::to_owned),
                constraint: None,
            };
        }
        Self { column: Some(unquoted(names)), ..Self::default() }
    }

    /// Parses an index name in the form `'PRIMARY'` or `'t.PRIMARY'`.
    fn key(name: &str) -> Self {
        let name = unquoted(name);
        match name.split_once('.') {
            Some((table, key)) => {
                Self { table: Some(table.to_owned()), column: None, constraint: Some(key.to_owned()) }
            }
            None => Self { constraint: Some(name), ..Self::default() },
        }
    }

    /// Converts a database and table in backticks to the form `db.t`.
    fn dotted(names: &str) -> Option<String> {
        let names = names.strip_prefix('`')?.strip_suffix('`')?;
        Some(names.replace("`.`", "."))
    }

    pub(super) fn describe(&self, condition: &str) -> String {
        let parts = [("table", &self.table), ("column", &self.column), ("constraint", &self.constraint)];
        let named =
            parts.iter().filter_map(|(what, name)| name.as_ref().map(|name| format!(", {what} {name}")));
        std::iter::once(condition.to_owned()).chain(named).collect()
    }
}

fn unquoted(name: &str) -> String {
    name.trim_matches(['\'', '`', '"']).to_owned()
}
