//! The SQL that turns a nullable column of numbers since 1970 into a column of instants.
//!
//! Invariant: each row gets the value that the sink would write, in any time zone of the session.

/// The column to convert. All names are quoted.
pub(crate) struct EpochColumn<'c> {
    pub(crate) table: &'c str,
    pub(crate) column: &'c str,
    /// A name that no column of the table has.
    pub(crate) spare: &'c str,
    /// The number of units in a second.
    pub(crate) per_second: i64,
}

impl EpochColumn<'_> {
    /// Returns the expression for the microseconds, given the operator that divides integers.
    fn micros(&self, divide: &str) -> String {
        match self.per_second {
            1_000_000 => self.column.to_owned(),
            ..1_000_000 => format!("{} * {}", self.column, 1_000_000 / self.per_second),
            _ => format!("{} {divide} {}", self.column, self.per_second / 1_000_000),
        }
    }
}

pub(super) fn postgres(change: &EpochColumn<'_>) -> String {
    let (EpochColumn { table, column, .. }, micros) = (change, change.micros("/"));
    format!(
        "ALTER TABLE {table} ALTER COLUMN {column} TYPE timestamptz \
         USING to_timestamp(0) + {micros} * interval '1 microsecond';"
    )
}

/// These statements cannot share a transaction. A generated column exists only if it was filled, so the numbers
/// are not dropped if a client continues after an error.
pub(super) fn mysql(change: &EpochColumn<'_>) -> String {
    let (EpochColumn { table, column, spare, .. }, micros) = (change, change.micros("DIV"));
    format!(
        "ALTER TABLE {table} ADD {spare} datetime(6) \
         AS (DATE '1970-01-01' + INTERVAL ({micros}) MICROSECOND) STORED AFTER {column}; \
         ALTER TABLE {table} MODIFY {spare} datetime(6); \
         ALTER TABLE {table} DROP {column}, CHANGE {spare} {column} datetime(6);"
    )
}

/// SQLite's own functions keep only milliseconds. A number that is too large for a time stays as it is.
pub(super) fn sqlite(change: &EpochColumn<'_>) -> String {
    let (EpochColumn { table, column, spare, .. }, micros) = (change, change.micros("/"));
    // The remainder of a time before 1970 is negative.
    let fraction = format!("({micros} % 1000000 + 1000000) % 1000000");
    let seconds = format!("strftime('%Y-%m-%dT%H:%M:%S', ({micros} - {fraction}) / 1000000, 'unixepoch')");
    format!(
        "BEGIN; ALTER TABLE {table} ADD {spare} TIMESTAMPTZ; \
         UPDATE {table} SET {spare} = coalesce({seconds} || printf('.%06dZ', {fraction}), {column}); \
         ALTER TABLE {table} DROP {column}; ALTER TABLE {table} RENAME {spare} TO {column}; COMMIT;"
    )
}
