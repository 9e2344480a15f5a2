//! A column with its type in each database. It writes SQL literals, and normalizes the values that the
//! databases print.
//!
//! Normalization must remove only differences in formatting, because the comparison cannot see anything that
//! is removed here.

use crate::place::Kind;

pub(crate) struct Column {
    pub(crate) name: &'static str,
    postgres: &'static str,
    mysql: &'static str,
    /// A `#` stands for six digits that differ for each change. Bytes are written in hexadecimal, and arrays
    /// as JSON.
    values: Vec<String>,
    is_verbatim: bool,
}

pub(crate) fn column(
    name: &'static str,
    postgres: &'static str,
    mysql: &'static str,
    values: &[&str],
) -> Column {
    let values = values.iter().map(|value| (*value).to_owned()).collect();
    Column { name, postgres, mysql, values, is_verbatim: false }
}

/// Returns a column that only Postgres has. Its values are written and compared as text.
pub(crate) fn postgres_only(name: &'static str, postgres: &'static str, values: &[&str]) -> Column {
    Column { is_verbatim: true, ..column(name, postgres, "", values) }
}

impl Column {
    pub(crate) fn definition(&self, kind: Kind) -> String {
        format!("{} {}", self.name, if kind == Kind::Postgres { self.postgres } else { self.mysql })
    }

    /// Returns the Postgres type without its length or precision.
    fn family(&self) -> &str {
        if self.is_verbatim {
            "verbatim"
        } else if self.postgres.ends_with("[]") {
            "array"
        } else {
            self.postgres.split('(').next().unwrap_or_default()
        }
    }

    /// Returns the literal of the value that `choice` selects, which may be NULL.
    pub(crate) fn literal(&self, kind: Kind, choice: usize, change: u32) -> String {
        let Some(value) = self.values.get(choice % (self.values.len() + 1)) else { return "NULL".to_owned() };
        let value = value.replace('#', &(100_000 + change % 900_000).to_string()).replace('\'', "''");
        match (self.family(), kind) {
            ("bytea", Kind::Postgres) => format!("'\\x{value}'"),
            ("bytea", Kind::Mysql) => format!("x'{value}'"),
            ("bit", _) => format!("b'{value}'"),
            ("array", Kind::Postgres) => format!("'{}'", value.replace('[', "{").replace(']', "}")),
            _ => format!("'{value}'"),
        }
    }

    /// Returns the expression to select in an EXCEPT query. Some Postgres types, such as `json`, have no
    /// equality operator.
    pub(crate) fn comparable(&self, kind: Kind) -> String {
        match (self.family(), kind) {
            ("json" | "verbatim", Kind::Postgres) => format!("{}::text", self.name),
            _ => self.name.to_owned(),
        }
    }

    /// Returns the expression whose result is passed to [`Self::text`].
    pub(crate) fn printable(&self, kind: Kind) -> String {
        match (self.family(), kind) {
            ("array", Kind::Postgres) => format!("to_json({})", self.name),
            _ => self.name.to_owned(),
        }
    }

    /// Normalizes a printed value, so that equal values have the same text in both databases.
    pub(crate) fn text(&self, printed: &[u8]) -> String {
        let text = String::from_utf8_lossy(printed);
        match self.family() {
            "bytea" => printed.escape_ascii().to_string(),
            "boolean" => text.replace('t', "1").replace('f', "0"),
            "bit" => text.trim_start_matches('0').to_owned(),
            "char" => text.trim_end_matches(' ').to_owned(),
            "real" | "float8" => format!("{:e}", text.parse::<f64>().expect("a float")),
            "json" | "jsonb" | "array" => text.parse::<serde_json::Value>().expect("a document").to_string(),
            "numeric" | "time" | "timetz" | "timestamp" | "timestamptz" => {
                let text =
                    ["+00:00", "+00", "Z"].iter().find_map(|utc| text.strip_suffix(utc)).unwrap_or(&text);
                if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text }
                    .to_owned()
            }
            _ => text.into_owned(),
        }
    }
}
