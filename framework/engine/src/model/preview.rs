//! What a sink can report about records before it writes them: where they go, which rows they become, and
//! which of their fields are not stored.
//!
//! These reports contain field names. They contain values only if the user asks for a preview.

use std::any::Any;
use std::sync::Arc;

use crate::model::diagnostic::{Diagnostic, Severity, Shown};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::util::names;

/// The result of comparing a sample of a topic's records with the field paths in the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Account {
    /// How often each field path in `columns.<column>` occurs in the sample.
    pub places: Vec<FieldPathMatch>,
    /// The nested fields next to a mapped field path that are dropped although no option says so.
    pub left_out: Vec<String>,
    /// The number of the rows' fields that are stored, and the total number of their fields. It is `None` if
    /// the rows are simply the record values.
    pub fields: Option<(usize, usize)>,
    /// The column that keeps the fields that have no column of their own.
    pub unknown_fields_column: Option<String>,
    /// Whether any table mapping has `when` or `delete_when`.
    pub has_conditions: bool,
    /// The table mappings whose `when` filter matches none of the records.
    pub unmet: Vec<String>,
    /// Whether the values of some column can be read in two ways, which only a sample can tell apart.
    pub has_ambiguous_columns: bool,
    /// Whether a sample can show that a mapping needs a decision, so that every start must wait for one.
    #[doc(hidden)]
    pub may_need_decision: bool,
    /// The other findings about the mappings, such as values that are probably misread.
    pub diagnostics: Vec<Diagnostic>,
}

/// How many sampled records have a configured field path.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FieldPathMatch {
    /// The column that the path fills. It is empty for the path in the option `rows`.
    pub column: String,
    /// The field path, as written in the configuration.
    pub path: String,
    /// The number of records that have the path.
    pub found: usize,
    /// The number of records that could have the path. A tombstone cannot have a path within the value.
    pub of: usize,
    /// A description of what the records have instead, if none has the path.
    pub instead: String,
    /// The option that has the path, if that is neither `rows` nor an entry of `columns`.
    pub option: Option<String>,
}

impl Account {
    /// Creates a report from the counts of the field paths and the dropped fields.
    pub fn new(places: Vec<FieldPathMatch>, left_out: Vec<String>) -> Self {
        Self { places, left_out, ..Self::default() }
    }

    /// Returns the warnings for the user, such as field paths that no record has and fields that are dropped.
    /// Each warning is paired with a name that identifies it, so that it can be logged only once.
    pub fn remarks(&self) -> Vec<(String, String)> {
        self.about_sample().iter().map(|diagnostic| (diagnostic.name(), diagnostic.to_string())).collect()
    }

    /// Returns all findings about the sample, including those that the other fields imply.
    #[doc(hidden)]
    pub fn about_sample(&self) -> Vec<Diagnostic> {
        let missing = self.places.iter().filter(|met| met.is_missing());
        let mut found = Vec::from_iter(missing.map(FieldPathMatch::warning));
        found.extend(self.diagnostics.iter().filter(|one| one.shown != Shown::AtTakeover).cloned());

        if !self.unmet.is_empty() {
            let sections = names::list(self.unmet.iter().map(String::as_str));
            let message = format!(
                "when: no sampled record matches {sections}; unless such records are rare, compare the field \
                 path and the value in the condition with the records"
            );
            let warning = Diagnostic::warning("unmatched_mapping", message).about("when");
            found.push(warning.with_shown(Shown::WithLargeSample));
        }

        if !self.left_out.is_empty() {
            let names = names::list(self.left_out.iter().map(String::as_str));
            let message = format!(
                "no column is mapped to {names}: set unknown_fields = \"column:<json column>\" to keep these \
                 fields, \"error\" to reject such records, or \"ignore\" to drop the fields without this \
                 warning"
            );
            found.push(Diagnostic::warning("unmapped_fields", message).about(names));
        }

        found
    }

    /// Returns those of the [`diagnostics`](Self::diagnostics) that have this rule for when they are shown.
    pub fn shown(&self, shown: Shown) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(move |one| one.shown == shown)
    }

    /// Returns the first finding about the sample that fails `check`.
    pub fn failure(&self) -> Option<&Diagnostic> {
        self.diagnostics
            .iter()
            .find(|one| one.severity == Severity::FailsCheck && one.shown != Shown::AtTakeover)
    }
}

impl FieldPathMatch {
    /// Creates the count for one field path: `found` out of `of` records have it.
    pub fn new(column: String, path: String, found: usize, of: usize, instead: String) -> Self {
        Self { column, path, found, of, instead, option: None }
    }

    /// Returns whether some records could have the path, but none does.
    pub fn is_missing(&self) -> bool {
        self.found == 0 && self.of > 0
    }

    /// Returns the warning for a path that is missing.
    fn warning(&self) -> Diagnostic {
        let key = match &self.option {
            Some(option) => option.clone(),
            None if self.column.is_empty() => "rows".to_owned(),
            None => format!("columns.{}", self.column),
        };
        Diagnostic::warning("missing_path", format!("{key}: {self}"))
            .about(key)
            .with_shown(Shown::WithLargeSample)
    }
}

impl std::fmt::Display for FieldPathMatch {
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

/// A summary of how a topic's mapping treats the fields of its records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MappingSummary {
    /// How many of the given fields are stored.
    pub known: usize,
    /// A description of the write mode and the key.
    pub way: String,
}

/// The row or the delete that a record would produce.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Preview {
    /// A row that is written in the sink's mode. Each column name is paired with its value as JSON, or as
    /// hexadecimal digits for binary data.
    Row(Vec<(String, String)>),
    /// The row with this key is deleted.
    Delete(Vec<(String, String)>),
}

/// The rows whose final state depends on whether a record is written before or after other records.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Touches {
    /// The record changes the rows with these keys. Records that refer to the same row have the same key
    /// bytes. The list is empty if the order does not matter, because the record is skipped or only inserts
    /// rows.
    Keys(Vec<Vec<u8>>),
    /// The record only adds to sums in the rows with these keys. Its order matters relative to records that
    /// overwrite or delete those rows, but not relative to others that add.
    Sums(Vec<Vec<u8>>),
    /// The record affects every row, as a truncate does.
    Everything,
    /// The sink cannot tell, so the record's Kafka key is used instead.
    Unknown,
    /// The record writes versions of rows, and the target keeps the highest one. Each item identifies a row
    /// and a version. The order matters only relative to a record with the same item, a truncate, or an
    /// unknown change with the same Kafka key.
    Versions(Vec<Vec<u8>>),
    /// The record writes these versions of the rows with these keys, and the target keeps the highest one.
    #[doc(hidden)]
    OrderedVersions(Vec<(Vec<u8>, Arc<dyn OrderedVersion>)>),
    /// The record has several of the effects of [`Self::Keys`], [`Self::Sums`] and [`Self::Unknown`].
    #[doc(hidden)]
    Mixed { overwritten: Vec<Vec<u8>>, added_to: Vec<Vec<u8>>, has_unknown: bool },
    /// The sink would reject the record now. If it was written earlier, it has changed at most the rows with
    /// these keys. With `None`, it may have changed any row.
    #[doc(hidden)]
    Unreadable(Option<Vec<Vec<u8>>>),
}

impl Touches {
    /// Describes a record that overwrites some rows, only adds to others, and may change unknown rows too.
    #[doc(hidden)]
    pub fn of_rows(overwritten: Vec<Vec<u8>>, added_to: Vec<Vec<u8>>, has_unknown: bool) -> Self {
        match (overwritten.is_empty(), added_to.is_empty(), has_unknown) {
            (_, true, false) => Self::Keys(overwritten),
            (true, false, false) => Self::Sums(added_to),
            (true, true, true) => Self::Unknown,
            _ => Self::Mixed { overwritten, added_to, has_unknown },
        }
    }
}

/// The version of a row, whose order only the sink knows.
pub trait OrderedVersion: Any + std::fmt::Debug + Send + Sync + std::panic::RefUnwindSafe {
    /// Returns whether this version is certainly lower than another.
    fn is_below(&self, other: &dyn OrderedVersion) -> bool;
}

impl<V: Any + std::fmt::Debug + PartialOrd + Send + Sync + std::panic::RefUnwindSafe> OrderedVersion for V {
    fn is_below(&self, other: &dyn OrderedVersion) -> bool {
        (other as &dyn Any).downcast_ref::<V>().is_some_and(|other| self < other)
    }
}

impl PartialEq for dyn OrderedVersion {
    fn eq(&self, other: &Self) -> bool {
        !self.is_below(other) && !other.is_below(self)
    }
}

impl Eq for dyn OrderedVersion {}

/// A topic's table, and the columns that identify the source record of each row. All names are quoted for use
/// in a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The outbox table and its columns.
    pub table: String,
    /// The column that stores the topic's name. If there is none, only this topic should write to the table.
    pub topic: Option<String>,
    /// The column that stores the partition number.
    pub partition: String,
    /// The column that stores the record's offset.
    pub offset: String,
}

impl Origin {
    /// Returns a query that selects the rows of the records at these offsets.
    pub fn query(&self, place: &TopicPartition, offsets: Interval) -> String {
        let Self { table, partition, offset, .. } = self;
        // A topic name cannot contain a character that would end a string literal.
        let topic =
            self.topic.as_ref().map_or(String::new(), |column| format!("{column} = '{}' AND ", place.topic));
        format!(
            "SELECT * FROM {table} WHERE {topic}{partition} = {} AND {offset} >= {} AND {offset} < {}",
            place.partition, offsets.from, offsets.to
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::manual::NULL_OBJECTS;

    #[test]
    fn a_sample_reports_everything_except_the_warnings_of_a_takeover() {
        let missing = FieldPathMatch::new("id".into(), "value.id".into(), 0, 3, String::new());
        let mut account = Account::new(vec![missing], vec!["key.a".into()]);
        account.unmet = vec!["table mapping 1".into()];
        account.diagnostics = vec![
            Diagnostic::warning("zone", "shifted").with_shown(Shown::AtTakeover),
            Diagnostic::warning("own", "found").about("id").with_advice("Fix it").with_manual(NULL_OBJECTS),
        ];

        let found = Vec::from_iter(account.about_sample().into_iter().map(|one| (one.code, one.shown)));
        let expected = [
            ("missing_path", Shown::WithLargeSample),
            ("own", Shown::Always),
            ("unmatched_mapping", Shown::WithLargeSample),
            ("unmapped_fields", Shown::Always),
        ];
        assert_eq!(found, expected);

        let text = "found. Fix it. See \"Null objects\" in docs/guides/json.md";
        assert_eq!(account.remarks()[1], ("own id".to_owned(), text.to_owned()));
    }

    #[test]
    fn only_a_diagnostic_of_the_highest_severity_is_a_failure() {
        let of = |severity| Diagnostic::warning("own", "found").with_severity(severity);
        let mut account =
            Account { diagnostics: vec![of(Severity::Note), of(Severity::Warning)], ..Account::default() };
        assert_eq!(account.failure(), None);

        account.diagnostics.push(of(Severity::FailsCheck));
        assert_eq!(account.failure(), Some(&of(Severity::FailsCheck)));
    }
}
