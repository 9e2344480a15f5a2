//! Statements as they are written once: templates with our tables' names, a few words of the database, and numbered values.
//!
//! Must not: let a text of anybody's into a statement but as a value.

use oncesink_engine::{Class, Failure, TopicPartition};
use uuid::Uuid;

use crate::bookkeeping;

/// What databases say in different ways.
#[derive(Debug)]
pub struct Dialect {
    /// Quotes an identifier.
    pub quote: fn(&str) -> String,
    /// Writes a text as a literal.
    pub text: fn(&str) -> String,
    /// Whether the database takes a table's name as it is, neither cut nor refused.
    pub fits: fn(&str) -> bool,
    /// Whether there is one schema only, which people do not name.
    pub one_schema: bool,
    /// How a table is named in the configuration.
    pub form: &'static str,
    /// The present time, as it stands in columns.
    pub now: &'static str,
    /// Behind a question whose rows are about to be changed; empty where the transaction shuts everybody out.
    pub lock: &'static str,
    /// Behind an INSERT: a row that is there stays as it is. Given any of the table's columns.
    pub or_keep: fn(&str) -> String,
    /// A column with a time, in milliseconds since the epoch.
    pub milliseconds: fn(&str) -> String,
    /// Whether the column `offsets_table` names the table `$1`.
    pub same_table: &'static str,
    /// Topic, partition and offset of a table of the three-column recipe, as columns of ours.
    pub recipe: &'static str,
    /// Whether a failure is a row that another transaction has just written, or a lock that got into the way of another: the same again may do.
    pub lost_race: fn(&Failure) -> bool,
    /// Whether a failure says that the account may not make tables.
    pub may_not_create: fn(&Failure) -> bool,
}

/// Our tables, as statements name them and as people do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Names {
    /// The schema or database that they stand in.
    pub schema: String,
    /// The bare name of the offsets table.
    pub table: String,
    /// These are qualified and quoted.
    pub offsets: String,
    /// How many partitions of a topic have rows.
    pub topics: String,
    /// What moved or stopped a partition.
    pub events: String,
    /// Bad records.
    pub dead_letters: String,
    /// Versions applied.
    pub migrations: String,
    /// What the offsets table of the old recipe is renamed to; none when the database does not take the name.
    pub(super) before: Option<String>,
    /// The same table, qualified and quoted.
    adopted: String,
    completeness: String,
    complete_until: String,
    seen: String,
    is_shown: bool,
}

impl Names {
    /// Of names that the database takes.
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
            seen: qualified(super::seen::TABLE),
            before: Some(before).filter(|name| (dialect.fits)(name)),
            is_shown: !dialect.one_schema,
        }
    }

    /// A table of ours for people, with its schema.
    pub fn shown(&self, table: &str) -> String {
        if self.is_shown { format!("{}.{table}", self.schema) } else { table.to_owned() }
    }

    /// The offsets table for people.
    pub fn display(&self) -> String {
        self.shown(&self.table)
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

    /// Fills the tables' placeholders of a migration: `@offsets@`, `@topics@`, `@events@`, `@dead_letters@`, `@completeness@`, `@complete_until@`, `@migrations@`.
    pub fn fill(&self, template: &str) -> String {
        placeholders(template, |word| self.of(word), str::to_owned)
    }
}

impl Dialect {
    /// A table's name for a statement.
    pub fn qualified(&self, schema: &str, table: &str) -> String {
        format!("{}.{}", (self.quote)(schema), (self.quote)(table))
    }
}

/// Fills a statement: the tables' placeholders, `@now@`, `@lock@`, and the values `$1`, `$2`, .. by what `value` makes of their numbers.
pub fn fill(template: &str, names: &Names, dialect: &Dialect, value: impl Fn(usize) -> String) -> String {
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

/// Every other piece between `@` is a placeholder. What is put in is not looked at again: a table may have such signs in its name.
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

/// A value of a statement.
#[derive(Clone, Copy, Debug)]
pub enum Value<'v> {
    /// Text, compared byte by byte.
    Text(Option<&'v str>),
    /// A number.
    Int(Option<i64>),
    /// The random half of a fence.
    Token(Uuid),
}

impl<'v> Value<'v> {
    /// Text, or NULL for none.
    pub(super) fn filled(text: &'v str) -> Self {
        Self::Text(Some(text).filter(|text| !text.is_empty()))
    }
}

impl<'v> From<&'v str> for Value<'v> {
    fn from(text: &'v str) -> Self {
        Self::Text(Some(text))
    }
}

impl From<i64> for Value<'_> {
    fn from(number: i64) -> Self {
        Self::Int(Some(number))
    }
}

impl From<i32> for Value<'_> {
    fn from(number: i32) -> Self {
        Self::Int(Some(number.into()))
    }
}

impl From<Uuid> for Value<'_> {
    fn from(token: Uuid) -> Self {
        Self::Token(token)
    }
}

/// A field of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cell {
    /// NULL.
    Null,
    /// A whole number.
    Int(i64),
    /// Bytes that need not be text.
    Bytes(Vec<u8>),
    /// Anything else, as text.
    Text(String),
}

/// A row of an answer.
#[derive(Clone, Debug)]
pub struct Row(pub Vec<Cell>);

impl Row {
    pub(crate) fn maybe_int(&self, column: usize) -> Result<Option<i64>, Failure> {
        match self.0.get(column) {
            Some(Cell::Int(number)) => Ok(Some(*number)),
            Some(Cell::Null) => Ok(None),
            other => Err(unexpected(column, "a number", other)),
        }
    }

    pub(crate) fn int(&self, column: usize) -> Result<i64, Failure> {
        self.maybe_int(column)?.ok_or_else(|| unexpected(column, "a number", None))
    }

    /// A number of a partition, or of partitions, or a leader epoch.
    pub(super) fn maybe_small(&self, column: usize) -> Result<Option<i32>, Failure> {
        let number = self.maybe_int(column)?;
        number
            .map(|number| i32::try_from(number).map_err(|_| unexpected(column, "a number this large", None)))
            .transpose()
    }

    pub(super) fn small(&self, column: usize) -> Result<i32, Failure> {
        self.maybe_small(column)?.ok_or_else(|| unexpected(column, "a number", None))
    }

    pub(crate) fn maybe_text(&self, column: usize) -> Result<Option<String>, Failure> {
        match self.0.get(column) {
            Some(Cell::Text(text)) => Ok(Some(text.clone())),
            Some(Cell::Null) => Ok(None),
            other => Err(unexpected(column, "text", other)),
        }
    }

    pub(crate) fn text(&self, column: usize) -> Result<String, Failure> {
        self.maybe_text(column)?.ok_or_else(|| unexpected(column, "text", None))
    }

    pub(crate) fn maybe_bytes(&self, column: usize) -> Result<Option<Vec<u8>>, Failure> {
        match self.0.get(column) {
            Some(Cell::Bytes(bytes)) => Ok(Some(bytes.clone())),
            _ => Ok(self.maybe_text(column)?.map(String::into_bytes)),
        }
    }

    pub(crate) fn token(&self, column: usize) -> Result<Uuid, Failure> {
        self.text(column)?.parse().map_err(|_| unexpected(column, "a token", None))
    }

    /// Topic and partition, in two columns.
    pub(super) fn partition(&self, column: usize) -> Result<TopicPartition, Failure> {
        Ok(TopicPartition::new(self.text(column)?, self.small(column + 1)?))
    }
}

/// Somebody changed our tables. The content is not told.
fn unexpected(column: usize, wanted: &str, found: Option<&Cell>) -> Failure {
    let found = match found {
        Some(Cell::Int(_)) => "a number",
        Some(Cell::Text(_)) => "text",
        Some(Cell::Bytes(_)) => "bytes",
        Some(Cell::Null) | None => "nothing",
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
        quote: |name| format!("<{name}>"),
        text: str::to_owned,
        fits: |name| name.len() < 30,
        one_schema: false,
        now: "NOW",
        lock: "LOCK",
        or_keep: |_| String::new(),
        milliseconds: str::to_owned,
        same_table: "",
        recipe: "",
        form: "",
        lost_race: |_| false,
        may_not_create: |_| false,
    };

    #[test]
    fn placeholders_are_filled_once_whatever_names_hold() {
        let names = Names::new(&DIALECT, "s", "a$1@now@");
        let filled = fill("UPDATE @offsets@ SET at = @now@, x = $2, y = $10 @lock@", &names, &DIALECT, |n| {
            format!("({n})")
        });
        assert_eq!(filled, "UPDATE <s>.<a$1@now@> SET at = NOW, x = (2), y = (10) LOCK");
        assert_eq!(names.fill("DROP @offsets@; -- $1"), "DROP <s>.<a$1@now@>; -- $1");
    }

    #[test]
    fn what_is_not_as_expected_is_told_without_its_content() {
        let row = Row(vec![Cell::Text("secret".to_owned()), Cell::Null, Cell::Int(1 << 40)]);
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
