//! What a sink answers about records before they are written: where they go, what they become, and what of them goes nowhere.
//!
//! Names of fields are told, values only to people who ask for a preview.

use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::util::names;

/// What was found out about some records of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Account {
    /// Each place that `columns.<column>` names.
    pub places: Vec<Met>,
    /// Fields of objects that a path leads into, which go nowhere although the file has no word on them.
    pub left_out: Vec<String>,
    /// How many of the rows' fields go somewhere, and how many they have; none where rows are the values as they stand.
    pub fields: Option<(usize, usize)>,
    /// Whether a section has a `when`.
    pub has_conditions: bool,
    /// The sections whose `when` fits none of the records.
    pub unmet: Vec<String>,
    /// What to tell where the file asks for tables after a schema, and none of the records has one.
    pub without_schema: Option<String>,
    /// Whether the values of some column can be read in two ways, which only a sample can tell apart.
    pub has_ambiguous_columns: bool,
    /// The columns whose sampled values are probably misread, each with a warning that gives the fix.
    pub misread: Vec<(String, String)>,
    /// Warnings that apply only if the sink continues the tables of another program.
    pub takeover_warnings: Vec<String>,
}

/// In how many records a place is there.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Met {
    /// The column that takes it; empty for the place of the rows.
    pub column: String,
    /// The place, as in the file.
    pub path: String,
    /// Records that have it.
    pub found: usize,
    /// Records that could have it: one without a value has no place in it.
    pub of: usize,
    /// What stands there instead, when no record has it.
    pub instead: String,
}

impl Account {
    /// What was found out.
    pub fn new(places: Vec<Met>, left_out: Vec<String>) -> Self {
        Self { places, left_out, ..Self::default() }
    }

    /// What a person should hear of, each under a name by which it is told once: places that no record has, and fields that go nowhere.
    pub fn remarks(&self) -> Vec<(String, String)> {
        let missing = self.places.iter().filter(|met| met.is_missing());
        let mut remarks: Vec<(String, String)> = missing
            .map(|met| {
                let key =
                    if met.column.is_empty() { "rows".to_owned() } else { format!("columns.{}", met.column) };
                (key.clone(), format!("{key}: {met}"))
            })
            .collect();
        remarks.extend(self.without_schema.clone().map(|text| ("schema".to_owned(), text)));
        remarks.extend(self.misread.iter().cloned());
        if !self.unmet.is_empty() {
            let sections = names::list(self.unmet.iter().map(String::as_str));
            remarks.push((
                "when".to_owned(),
                format!(
                    "when: no sampled record matches {sections}; unless such records are rare, compare the \
                 field path and the value in the condition with the records"
                ),
            ));
        }
        if !self.left_out.is_empty() {
            let names = names::list(self.left_out.iter().map(String::as_str));
            let text = format!(
                "no column is mapped to {names}: set unknown_fields = \"error\" to reject such records, \
                 \"ignore\" to drop these fields without this warning, or \"column:<json column>\" to keep \
                 them"
            );
            remarks.push((format!("unknown_fields {names}"), text));
        }
        remarks
    }
}

impl Met {
    /// A place of the file that this column takes, and in how many records it is.
    pub fn new(column: String, path: String, found: usize, of: usize, instead: String) -> Self {
        Self { column, path, found, of, instead }
    }

    /// Whether records could have it, and none does.
    pub fn is_missing(&self) -> bool {
        self.found == 0 && self.of > 0
    }
}

impl std::fmt::Display for Met {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { path, found, of, instead, .. } = self;
        if !self.is_missing() {
            return write!(f, "{path} in {found} of {of}");
        }
        let records = if *of == 1 { "record" } else { "records" };
        write!(f, "{path} is in none of {of} {records}")?;
        if instead.is_empty() { Ok(()) } else { write!(f, "; {instead}") }
    }
}

/// What the mapping of a topic makes of the fields that its records have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outlook {
    /// Fields that go somewhere, out of those that were asked about.
    pub known: usize,
    /// The way of writing, in words.
    pub way: String,
}

/// What a record becomes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Preview {
    /// A row, by the sink's mode: column and value as JSON, or bytes as hexadecimal digits.
    Row(Vec<(String, String)>),
    /// The row with this key is deleted.
    Delete(Vec<(String, String)>),
}

/// The rows for which it matters whether a record is written before another one or behind it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Touches {
    /// The rows with these keys, each in a form that is the same for records that mean the same row. Empty where the order does not matter: for a record that
    /// is skipped, or only makes new rows.
    Keys(Vec<Vec<u8>>),
    /// It only adds to the sums of the rows with these keys: its order matters beside records that overwrite or delete them, not beside others that add.
    Sums(Vec<Vec<u8>>),
    /// Every row, as a truncate does.
    Everything,
    /// The sink cannot say: the record's key in Kafka stands in.
    Unknown,
}

/// The table of a topic and its columns that say which record a row comes from, as they stand in a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The table.
    pub table: String,
    /// Takes the topic's name; none where nothing does: then the table should be this topic's alone.
    pub topic: Option<String>,
    /// Takes the partition's number.
    pub partition: String,
    /// Takes the record's offset.
    pub offset: String,
}

impl Origin {
    /// A query for the rows of these offsets.
    pub fn query(&self, place: &TopicPartition, offsets: Interval) -> String {
        let Self { table, partition, offset, .. } = self;
        // Kafka allows nothing in a topic's name that would end a string.
        let topic =
            self.topic.as_ref().map_or(String::new(), |column| format!("{column} = '{}' AND ", place.topic));
        format!(
            "SELECT * FROM {table} WHERE {topic}{partition} = {} AND {offset} >= {} AND {offset} < {}",
            place.partition, offsets.from, offsets.to
        )
    }
}
