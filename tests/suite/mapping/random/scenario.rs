//! A scenario consists of tables, their earlier rows, table mappings and batches of records.

use std::collections::BTreeMap;

use super::features::Features;
use super::values::Type;

/// The highest number of partitions in a topic.
pub(crate) const PARTITIONS: i32 = 3;

/// The positions of a topic's tables.
pub(crate) const MAIN: usize = 0;
pub(crate) const CHILD: usize = 1;

#[derive(Clone, Debug)]
pub(crate) struct Scenario {
    pub(crate) topics: Vec<Topic>,
    pub(crate) batches: Vec<Vec<Record>>,
    /// Whether to use pooled mode, if the database is Postgres.
    pub(crate) is_pooled: bool,
    /// Whether the account lacks the TRIGGER privilege, if the database is MySQL.
    pub(crate) hides_triggers: bool,
}

/// A topic with the tables that only it writes to.
#[derive(Clone, Debug)]
pub(crate) struct Topic {
    pub(crate) name: String,
    pub(crate) tables: Vec<Table>,
    /// The inserts that run before the first record, each with the position of its table.
    pub(crate) earlier_rows: Vec<(usize, Fields)>,
    pub(crate) mappings: Vec<Mapping>,
    pub(crate) is_debezium: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Table {
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    /// The columns that identify a row, if there are any.
    pub(crate) key: Vec<&'static str>,
    pub(crate) has_generated_column: bool,
    pub(crate) features: Features,
}

#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) name: &'static str,
    pub(crate) kind: Type,
    pub(crate) is_not_null: bool,
    pub(crate) default: Option<ColumnDefault>,
    pub(crate) constraint: Option<Constraint>,
}

impl Column {
    pub(super) fn new(name: &'static str, kind: Type) -> Self {
        Self { name, kind, is_not_null: false, default: None, constraint: None }
    }

    pub(super) fn is_required(&self) -> bool {
        self.is_not_null && self.default.is_none()
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ColumnDefault {
    Constant(String),
    /// An expression and its result.
    Computed(&'static str, &'static str),
    /// The current time.
    Now,
    /// Text that begins with `~` and is different in every row.
    Random,
}

impl ColumnDefault {
    /// Returns the value, or a placeholder if it cannot be predicted.
    pub(super) fn value(&self) -> &str {
        match self {
            Self::Constant(value) => value,
            Self::Computed(_, value) => value,
            Self::Now => "(now)",
            Self::Random => "(random)",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Constraint {
    NotNegative,
    Unique,
    /// A foreign key to the column `id` of the main table.
    References(OnDelete),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum OnDelete {
    NoAction,
    Cascade,
    SetNull,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Mapping {
    pub(crate) table: usize,
    pub(crate) mode: Mode,
    /// The value that the field `type` must have.
    pub(crate) when: Option<&'static str>,
    pub(crate) delete: Option<Delete>,
    /// Where the column `version` comes from.
    pub(crate) newer: Option<VersionSource>,
    /// Whether the column `n` is a running total.
    pub(crate) adds: bool,
}

impl Mapping {
    pub(super) fn new(table: usize, mode: Mode) -> Self {
        Self { table, mode, when: None, delete: None, newer: None, adds: false }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Mode {
    Insert,
    InsertIgnore {
        has_key: bool,
    },
    Upsert,
    Update,
    /// The field `lines` replaces the rows that have the record's key.
    Replace,
    /// A statement sets the column `n` to the field `n` minus the stored value, so its order matters.
    UpdateStatement {
        ignores_missing_row: bool,
    },
    /// A statement inserts the field `note` together with the current `n` of the row in the main table.
    InsertStatement,
}

impl Mode {
    pub(crate) fn is_statement(self) -> bool {
        matches!(self, Self::UpdateStatement { .. } | Self::InsertStatement)
    }

    pub(crate) fn updates(self) -> bool {
        matches!(self, Self::Upsert | Self::Update)
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Delete {
    Skip,
    Hard,
    /// Sets the column `deleted`.
    Soft,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum VersionSource {
    /// A field of the value, or the log position of a Debezium event. A tombstone has neither.
    Value,
    Header,
}

#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) topic: usize,
    pub(crate) partition: i32,
    pub(crate) key: Fields,
    pub(crate) version: u64,
    pub(crate) body: Body,
}

#[derive(Clone, Debug)]
pub(crate) enum Body {
    /// A row. `kind` is the field `type`, and `fields` includes those of the key.
    Row {
        kind: Option<&'static str>,
        fields: Fields,
        lines: Option<Vec<Fields>>,
    },
    Tombstone,
    DeleteEvent,
    Malformed,
}

pub(crate) type Fields = BTreeMap<&'static str, Field>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Field {
    Value(Type, String),
    Null,
    /// Debezium's placeholder for an unchanged TOAST value.
    Unchanged,
    /// JSON that makes the record bad, and the reason code.
    Invalid(&'static str, &'static str),
}

impl Field {
    pub(super) fn integer(value: impl ToString) -> Self {
        Self::Value(Type::Integer, value.to_string())
    }

    pub(crate) fn value(&self) -> Option<&String> {
        if let Self::Value(_, value) = self { Some(value) } else { None }
    }
}
