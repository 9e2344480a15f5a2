//! What the records of a topic can do to a table.

use std::fmt;

const INSERTS: &str = "inserts into ";
const CHANGES: &str = "changes rows of ";
const SQL_NAMING: &str = "runs SQL that names ";
const ANY_TABLE: &str = "may change any table";

/// The effect of one table mapping. Its printed form is stored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum TableAccess {
    /// The mapping only adds rows to this table.
    Inserts(String),
    /// The mapping can also update or delete rows of this table.
    Changes(String),
    /// The mapping runs a statement whose targets are among these unqualified names, in lower case.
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
