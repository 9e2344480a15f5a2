//! Templates for statements that work on every database. They have placeholders for oncesink's table names,
//! for dialect-specific syntax and for numbered parameters.
//!
//! Invariant: external text enters a statement only as a parameter.

use oncesink_engine::{Class, Failure, TopicPartition};
use uuid::Uuid;

use crate::bookkeeping;

/// The SQL syntax and error checks that differ between databases.
#[derive(Debug)]
pub struct Dialect {
    /// Quotes an identifier.
    pub quote: fn(&str) -> String,
    /// Quotes a string literal.
    pub text: fn(&str) -> String,
    /// Returns whether the database accepts a table name without truncating it.
    pub fits: fn(&str) -> bool,
    /// Whether the database has a single schema, which is left out of displayed names.
    pub one_schema: bool,
    /// The syntax of a table name in the configuration file, for error messages.
    pub form: &'static str,
    /// An expression for the current time, in the form that the time columns store.
    pub now: &'static str,
    /// The clause that makes a SELECT lock its rows. It is empty if a write transaction locks the whole
    /// database.
    pub lock: &'static str,
    /// Returns the clause that makes an INSERT keep an existing row. The argument is any column of the table.
    pub on_conflict_keep: fn(&str) -> String,
    /// Returns an expression that converts a time column to milliseconds since the Unix epoch.
    pub milliseconds: fn(&str) -> String,
    /// The condition that the column `offsets_table` names the table `$1`.
    pub same_table: &'static str,
    /// The select list that converts the topic, partition and offset of a plain offsets table to oncesink's
    /// column types.
    pub plain_columns: &'static str,
    /// Returns whether a failure is a conflict with a concurrent transaction, such as a duplicate key or a
    /// deadlock, so that a retry may succeed.
    pub lost_race: fn(&Failure) -> bool,
    /// Returns whether a failure means that the account may not create tables.
    pub may_not_create: fn(&Failure) -> bool,
    /// A query for the foreign keys through which a DELETE from the table `$1` changes other rows. The name
    /// has the form that messages use. For each column of such a key, the query returns the schema and the
    /// name of the referencing table, the name of the key, the referencing column and the referenced column.
    pub cascading_keys: Option<&'static str>,
}

/// The names of oncesink's own tables, both for SQL statements and for messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnTableNames {
    /// The schema or database that contains the tables.
    pub schema: String,
    /// The unqualified name of the offsets table.
    pub table: String,
    /// The offsets table, qualified and quoted.
    pub offsets: String,
    /// The table `oncesink_topics`, qualified and quoted.
    pub topics: String,
    /// The table `oncesink_events`, qualified and quoted.
    pub events: String,
    /// The table `oncesink_dead_letters`, qualified and quoted.
    pub dead_letters: String,
    /// The table `oncesink_migrations`, qualified and quoted.
    pub migrations: String,
    /// The name to which an adopted offsets table is renamed, or `None` if it would be too long.
    pub(super) before: Option<String>,
    /// The renamed adopted table, qualified and quoted.
    adopted: String,
    completeness: String,
    complete_until: String,
    seen: String,
    is_shown: bool,
}

impl OwnTableNames {
    /// Builds the names from a schema and a table name that are valid in the database.
    pub fn new(dialect: &Dialect, schema: &str, table: &str) -> Self {
        let qualified = |table: &str| dialect.qualified(schema, table);
        let before = format!("{table}_before_oncesink");
        Self {
            schema: schema.to_owned(),
            table: table.to_owned(),
            offsets: qualified(table),
            topics: qualified(bookkeeping::TOPICS),
            events: qualified(bookkeeping::EVENTS),
            dead_letters: qualified(bookkeeping::DEAD_LETTERS),
            migrations: qualified(bookkeeping::VERSIONS),
            adopted: qualified(&before),
            completeness: qualified(bookkeeping::COMPLETENESS),
            complete_until: qualified(bookkeeping::COMPLETE_UNTIL),
            seen: qualified(super::inbox::TABLE),
            before: Some(before).filter(|name| (dialect.fits)(name)),
            is_shown: !dialect.one_schema,
        }
    }

    /// Returns the name of one of oncesink's tables for messages, with its schema if there can be several.
    pub fn shown(&self, table: &str) -> String {
        if self.is_shown { format!("{}.{table}", self.schema) } else { table.to_owned() }
    }

    /// Returns the name of the offsets table for messages.
    pub fn display(&self) -> String {
        self.shown(&self.table)
    }

    /// Returns whether one of oncesink's tables has this name. Another sink may keep them in another schema.
    pub fn has(&self, table: &str) -> bool {
        use bookkeeping::{COMPLETE_UNTIL, COMPLETENESS, DEAD_LETTERS, EVENTS, TOPICS, VERSIONS};

        let fixed =
            [TOPICS, EVENTS, DEAD_LETTERS, VERSIONS, COMPLETENESS, COMPLETE_UNTIL, super::inbox::TABLE];
        let mut all = fixed.into_iter().chain(["kafka_offsets", &self.table]).chain(self.before.as_deref());
        all.any(|own| own.eq_ignore_ascii_case(table))
    }

    fn of(&self, placeholder: &str) -> Option<&str> {
        Some(match placeholder {
            "offsets" => &self.offsets,
            "topics" => &self.topics,
            "events" => &self.events,
            "dead_letters" => &self.dead_letters,
            "migrations" => &self.migrations,
            "completeness" => &self.completeness,
            "complete_until" => &self.complete_until,
            "adopted" => &self.adopted,
            "seen" => &self.seen,
            _ => return None,
        })
    }

    /// Replaces the table placeholders in a migration: `@offsets@`, `@topics@`, `@events@`, `@dead_letters@`,
    /// `@completeness@`, `@complete_until@` and `@migrations@`.
    pub fn fill(&self, template: &str) -> String {
        placeholders(template, |word| self.of(word), str::to_owned)
    }
}

impl Dialect {
    /// Returns the qualified and quoted name of a table.
    pub fn qualified(&self, schema: &str, table: &str) -> String {
        format!("{}.{}", (self.quote)(schema), (self.quote)(table))
    }
}

/// Replaces the placeholders in a statement: the table names, `@now@` and `@lock@`. Each parameter `$1`, `$2`
/// and so on is replaced by what `value` returns for its number.
pub fn fill(
    template: &str,
    names: &OwnTableNames,
    dialect: &Dialect,
    value: impl Fn(usize) -> String,
) -> String {
    let word = |word: &str| match word {
        "now" => Some(dialect.now),
        "lock" => Some(dialect.lock),
        "at" => Some("@"),
        "dollar" => Some("$"),
        _ => names.of(word),
    };

    placeholders(template, word, |text| {
        let mut parts = text.split('$');
        let mut filled = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let digits = part.len() - part.trim_start_matches(|c: char| c.is_ascii_digit()).len();
            let (number, rest) = part.split_at(digits);
            filled.push_str(&number.parse().map_or_else(|_| "$".to_owned(), &value));
            filled.push_str(rest);
        }
        filled
    })
}

/// Escapes a quoted identifier, so that [`fill`] does not take a part of it for a placeholder.
pub(super) fn verbatim(identifier: &str) -> String {
    identifier.replace('@', "@at@").replace('$', "@dollar@")
}

/// Replaces each `@word@` in a template. A replacement is not scanned again, because a table name may itself
/// contain `@` or `$`.
fn placeholders<'w>(
    template: &str,
    word: impl Fn(&str) -> Option<&'w str>,
    between: impl Fn(&str) -> String,
) -> String {
    let pieces = template.split('@').enumerate();
    pieces
        .map(
            |(nth, piece)| {
                if nth % 2 == 0 { between(piece) } else { word(piece).unwrap_or(piece).to_owned() }
            },
        )
        .collect()
}

/// A parameter of a statement on oncesink's own tables.
#[derive(Clone, Copy, Debug)]
pub enum QueryParameter<'v> {
    /// A string or NULL. Strings are compared byte by byte.
    Text(Option<&'v str>),
    /// An integer or NULL.
    Int(Option<i64>),
    /// The random token of a fence.
    Token(Uuid),
}

impl<'v> QueryParameter<'v> {
    /// Returns a text parameter that is NULL if the string is empty.
    pub(super) fn filled(text: &'v str) -> Self {
        Self::Text(Some(text).filter(|text| !text.is_empty()))
    }
}

impl<'v> From<&'v str> for QueryParameter<'v> {
    fn from(text: &'v str) -> Self {
        Self::Text(Some(text))
    }
}

impl From<i64> for QueryParameter<'_> {
    fn from(number: i64) -> Self {
        Self::Int(Some(number))
    }
}

impl From<i32> for QueryParameter<'_> {
    fn from(number: i32) -> Self {
        Self::Int(Some(number.into()))
    }
}

impl From<Uuid> for QueryParameter<'_> {
    fn from(token: Uuid) -> Self {
        Self::Token(token)
    }
}

/// One value in the result of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResultValue {
    /// SQL NULL.
    Null,
    /// An integer.
    Int(i64),
    /// Binary data.
    Bytes(Vec<u8>),
    /// A value of any other type, as text.
    Text(String),
    /// A number or a text that the application's driver has returned as text.
    Untyped(String),
}

/// One row in the result of a query.
#[derive(Clone, Debug)]
pub struct ResultRow(pub Vec<ResultValue>);

impl ResultRow {
    /// Returns a column that holds an integer or is null.
    pub fn maybe_int(&self, column: usize) -> Result<Option<i64>, Failure> {
        match self.0.get(column) {
            Some(ResultValue::Int(number)) => Ok(Some(*number)),
            Some(ResultValue::Null) => Ok(None),
            found @ Some(ResultValue::Untyped(text)) => {
                text.parse().map(Some).map_err(|_| unexpected(column, "a number", found))
            }
            other => Err(unexpected(column, "a number", other)),
        }
    }

    /// Returns a column that holds an integer and is not null.
    pub fn int(&self, column: usize) -> Result<i64, Failure> {
        self.maybe_int(column)?.ok_or_else(|| unexpected(column, "a number", None))
    }

    /// Reads a nullable 32-bit integer, such as a partition number or a leader epoch.
    pub(super) fn maybe_small(&self, column: usize) -> Result<Option<i32>, Failure> {
        let number = self.maybe_int(column)?;
        number
            .map(|number| i32::try_from(number).map_err(|_| unexpected(column, "a number this large", None)))
            .transpose()
    }

    pub(super) fn small(&self, column: usize) -> Result<i32, Failure> {
        self.maybe_small(column)?.ok_or_else(|| unexpected(column, "a number", None))
    }

    /// Returns a column that holds text or is null.
    pub fn maybe_text(&self, column: usize) -> Result<Option<String>, Failure> {
        match self.0.get(column) {
            Some(ResultValue::Text(text) | ResultValue::Untyped(text)) => Ok(Some(text.clone())),
            Some(ResultValue::Null) => Ok(None),
            other => Err(unexpected(column, "text", other)),
        }
    }

    /// Returns a column that holds text and is not null.
    pub fn text(&self, column: usize) -> Result<String, Failure> {
        self.maybe_text(column)?.ok_or_else(|| unexpected(column, "text", None))
    }

    pub(crate) fn maybe_bytes(&self, column: usize) -> Result<Option<Vec<u8>>, Failure> {
        match self.0.get(column) {
            Some(ResultValue::Bytes(bytes)) => Ok(Some(bytes.clone())),
            _ => Ok(self.maybe_text(column)?.map(String::into_bytes)),
        }
    }

    pub(crate) fn token(&self, column: usize) -> Result<Uuid, Failure> {
        self.text(column)?.parse().map_err(|_| unexpected(column, "a token", None))
    }

    /// Reads a topic and a partition from two adjacent columns.
    pub fn partition(&self, column: usize) -> Result<TopicPartition, Failure> {
        Ok(TopicPartition::new(self.text(column)?, self.small(column + 1)?))
    }
}

/// Returns the error for a column of an unexpected type, which means that oncesink's tables were altered. The
/// message does not include the value.
fn unexpected(column: usize, wanted: &str, found: Option<&ResultValue>) -> Failure {
    let found = match found {
        Some(ResultValue::Int(_)) => "a number",
        Some(ResultValue::Text(_) | ResultValue::Untyped(_)) => "text",
        Some(ResultValue::Bytes(_)) => "bytes",
        Some(ResultValue::Null) | None => "nothing",
    };
    let number = column + 1;
    Failure::new(
        Class::SickObject,
        format!("a query on oncesink's own tables returned {found} in column {number}, instead of {wanted}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const DIALECT: Dialect = Dialect {
        cascading_keys: None,
        quote: |name| format!("<{name}>"),
        text: str::to_owned,
        fits: |name| name.len() < 30,
        one_schema: false,
        now: "NOW",
        lock: "LOCK",
        on_conflict_keep: |_| String::new(),
        milliseconds: str::to_owned,
        same_table: "",
        plain_columns: "",
        form: "",
        lost_race: |_| false,
        may_not_create: |_| false,
    };

    #[test]
    fn placeholders_inside_table_names_are_not_expanded() {
        let names = OwnTableNames::new(&DIALECT, "s", "a$1@now@");
        let filled = fill("UPDATE @offsets@ SET at = @now@, x = $2, y = $10 @lock@", &names, &DIALECT, |n| {
            format!("({n})")
        });
        assert_eq!(filled, "UPDATE <s>.<a$1@now@> SET at = NOW, x = (2), y = (10) LOCK");
        assert_eq!(names.fill("DROP @offsets@; -- $1"), "DROP <s>.<a$1@now@>; -- $1");
    }

    #[test]
    fn unexpected_result_is_reported_without_its_value() {
        let row = ResultRow(vec![
            ResultValue::Text("secret".to_owned()),
            ResultValue::Null,
            ResultValue::Int(1 << 40),
        ]);
        assert_eq!(row.maybe_text(1).unwrap(), None);
        for failure in [
            row.int(0).unwrap_err(),
            row.int(1).unwrap_err(),
            row.small(2).unwrap_err(),
            row.text(3).unwrap_err(),
        ] {
            assert!(!failure.message.contains("secret") && failure.class == Class::SickObject, "{failure}");
        }
    }
}
