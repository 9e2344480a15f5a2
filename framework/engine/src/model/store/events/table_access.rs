//! What the records of a topic can do to a table.

use std::fmt;

const INSERTS: &str = "inserts into ";
const CHANGES: &str = "changes rows of ";
const SQL_NAMING: &str = "runs SQL that names ";
const ANY_TABLE: &str = "may change any table";

/// The keywords that can directly precede a written table in a stored list of words.
const BEFORE_TABLE: [&str; 10] =
    ["insert", "update", "delete", "merge", "replace", "only", "ignore", "low_priority", "quick", "join"];

/// The effect of one table mapping. Its printed form is stored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum TableAccess {
    /// The mapping only adds rows to this table.
    Inserts(String),
    /// The mapping can also update or delete rows of this table.
    Changes(String),
    /// The mapping runs a statement that writes these tables, named as in messages but in lower case. A
    /// stored list can instead have all words up to the statement's last target, including schemas and
    /// aliases.
    SqlNaming(Vec<String>),
    /// The targets are unknown, for example because a procedure is called.
    AnyTable,
}

impl TableAccess {
    /// Returns whether a table may be written. The name has the form that messages use.
    pub fn may_write(&self, table: &str) -> bool {
        match self {
            Self::Inserts(name) | Self::Changes(name) => name == table,
            Self::SqlNaming(names) => {
                let table = table.to_lowercase();
                names.iter().any(|name| table == *name || table.ends_with(&format!(".{name}")))
            }
            Self::AnyTable => true,
        }
    }

    /// Returns whether a custom statement is known to write a table. The name has the form that messages use.
    pub(crate) fn is_sql_that_writes(&self, table: &str) -> bool {
        let Self::SqlNaming(names) = self else { return false };
        let table = table.to_lowercase();
        if names.iter().any(|name| name.contains('.')) {
            return names.contains(&table);
        }

        // In a list of words, a table is at the beginning or follows a keyword. Its schema may precede it.
        let (schema, name) = table.split_once('.').unwrap_or(("main", &table));
        let is_keyword = |word: &str| BEFORE_TABLE.contains(&word);
        (0..names.len()).filter(|at| *at == 0 || is_keyword(&names[at - 1])).any(|at| match &names[at..] {
            [first, second, ..] if first == schema && second == name => true,
            words => words[0] == name,
        })
    }

    /// Reads the stored form. A text that this version does not know rules out no table.
    pub(super) fn parse(text: &str) -> Self {
        if let Some(table) = text.strip_prefix(INSERTS) {
            return Self::Inserts(table.to_owned());
        }
        if let Some(table) = text.strip_prefix(CHANGES) {
            return Self::Changes(table.to_owned());
        }
        let names = text.strip_prefix(SQL_NAMING).and_then(|names| serde_json::from_str(names).ok());
        names.map_or(Self::AnyTable, Self::SqlNaming)
    }
}

impl fmt::Display for TableAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Inserts(table) => write!(f, "{INSERTS}{table}"),
            Self::Changes(table) => write!(f, "{CHANGES}{table}"),
            Self::SqlNaming(names) => write!(f, "{SQL_NAMING}{}", serde_json::json!(names)),
            Self::AnyTable => f.write_str(ANY_TABLE),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_writes_a_table_however_it_was_spelled() {
        for (names, writes) in [
            ("public.a public.t", true),
            ("archive.t", false),
            ("t", true),
            ("public t as a", true),
            ("only t a", true),
            ("moved as delete u returning insert t select moved", true),
            ("archive t", false),
            ("u as t", false),
            ("u using t", false),
            ("x as select t insert u", false),
        ] {
            let access = TableAccess::SqlNaming(names.split(' ').map(str::to_owned).collect());
            assert_eq!(access.is_sql_that_writes("public.T"), writes, "{names}");
        }
    }
}
