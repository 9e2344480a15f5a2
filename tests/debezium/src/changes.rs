//! Changes the tables of a source as an application would. The changes are the same in every run.
//!
//! Invariant: each change is one statement that changes exactly one row, so there are at least as many events
//! as changes.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::place::Kind;
use crate::source::Source;
use crate::tables::{self, LARGE, TRUNCATED, Table};

/// The number of rows in each table before Debezium starts.
const SNAPSHOT_ROWS: u32 = 60;
/// This many of these rows are never changed, so that the final comparison also checks the snapshot.
const UNTOUCHED: usize = 20;
/// The number of changes in a transaction.
const CHANGES_PER_TRANSACTION: usize = 50;

pub(crate) struct Changes {
    tables: Vec<Rows>,
    /// The number of changes so far.
    count: u32,
}

/// The numbers of a table's existing and deleted rows.
struct Rows {
    table: Table,
    kind: Kind,
    existing: Vec<u32>,
    deleted: Vec<u32>,
    next: u32,
}

/// Returns a pseudorandom number that depends only on the arguments.
fn pseudorandom(change: u32, purpose: impl Hash) -> usize {
    let mut hasher = DefaultHasher::new();
    (change, purpose).hash(&mut hasher);
    hasher.finish() as usize
}

impl Changes {
    /// Writes the rows of the snapshot.
    pub(crate) async fn begin(source: &Source<'_>) -> Self {
        let mut all = Vec::new();
        for table in tables::of(source.stream, false) {
            let mut rows =
                Rows { table, kind: source.place.kind, existing: Vec::new(), deleted: Vec::new(), next: 0 };
            let inserts: Vec<String> = (0..SNAPSHOT_ROWS).map(|change| rows.insert(change)).collect();
            source.place.execute(&transactions(&inserts)).await;
            rows.existing.drain(..UNTOUCHED);
            all.push(rows);
        }
        Self { tables: all, count: SNAPSHOT_ROWS }
    }

    /// Changes the schema.
    pub(crate) async fn alter(&mut self, source: &Source<'_>) {
        source
            .place
            .execute(
                &[tables::shared_schema_change(source.place.kind), tables::source_schema_change()].concat(),
            )
            .await;
        for (rows, table) in self.tables.iter_mut().zip(tables::of(source.stream, true)) {
            rows.table = table;
        }
    }

    /// Makes the changes of one round. With `truncate`, a TRUNCATE runs halfway through them.
    pub(crate) async fn make(&mut self, source: &Source<'_>, truncate: bool) {
        let mut statements = self.next_transactions(source.round / 2);
        for rows in self.tables.iter_mut().filter(|rows| truncate && rows.table.name == TRUNCATED) {
            rows.deleted.append(&mut rows.existing);
            statements.push(format!("TRUNCATE TABLE {TRUNCATED}"));
        }
        statements.extend(self.next_transactions(source.round.div_ceil(2)));
        source.place.execute(&statements).await;
    }

    fn next_transactions(&mut self, count: u32) -> Vec<String> {
        let shares = self.tables.iter().enumerate().flat_map(|(index, rows)| vec![index; rows.table.share]);
        let shares: Vec<usize> = shares.collect();
        let changes = (self.count..self.count + count)
            .map(|change| self.tables[shares[pseudorandom(change, "table") % shares.len()]].change(change));
        let statements: Vec<String> = changes.collect();
        self.count += count;
        transactions(&statements)
    }
}

fn transactions(statements: &[String]) -> Vec<String> {
    statements
        .chunks(CHANGES_PER_TRANSACTION)
        .map(|chunk| format!("BEGIN; {}; COMMIT", chunk.join("; ")))
        .collect()
}

fn equations(pairs: &[(&str, String)], separator: &str) -> String {
    pairs.iter().map(|(name, value)| format!("{name} = {value}")).collect::<Vec<_>>().join(separator)
}

impl Rows {
    fn change(&mut self, change: u32) -> String {
        let percentile = pseudorandom(change, "what") % 100;
        if percentile < 35 || self.existing.is_empty() {
            return self.insert(change);
        }

        // Every second change affects one of the latest rows, so that a batch has several changes of one key.
        let candidates =
            if change.is_multiple_of(2) { self.existing.len() } else { self.existing.len().min(5) };
        let index = self.existing.len() - 1 - pseudorandom(change, "row") % candidates;
        let name = self.table.name;
        let key = equations(&self.table.key(self.existing[index]), " AND ");

        let set = match percentile {
            ..50 => {
                self.deleted.push(self.existing.swap_remove(index));
                return format!("DELETE FROM {name} WHERE {key}");
            }
            50..58 => {
                let row = self.unused_number(change);
                self.deleted.push(std::mem::replace(&mut self.existing[index], row));
                // Change the large values too. Otherwise, no event for the new key would contain them.
                [self.table.key(row), self.values(change, name == LARGE)].concat()
            }
            _ => self.values(change, false),
        };
        format!("UPDATE {name} SET {} WHERE {key}", equations(&set, ", "))
    }

    fn insert(&mut self, change: u32) -> String {
        let row = self.unused_number(change);
        self.existing.push(row);
        let (names, values): (Vec<_>, Vec<_>) =
            self.table.key(row).into_iter().chain(self.values(change, true)).unzip();
        format!("INSERT INTO {} ({}) VALUES ({})", self.table.name, names.join(", "), values.join(", "))
    }

    /// Returns an unused row number. Sometimes it is the number of a row that was just deleted.
    fn unused_number(&mut self, change: u32) -> u32 {
        self.deleted.pop_if(|_| pseudorandom(change, "again").is_multiple_of(4)).unwrap_or_else(|| {
            self.next += 1;
            self.next
        })
    }

    /// Returns new values for all columns, or for about a third of them.
    fn values(&self, change: u32, all: bool) -> Vec<(&'static str, String)> {
        let columns = self
            .table
            .columns
            .iter()
            .filter(|column| all || pseudorandom(change, ("set", column.name)).is_multiple_of(3));
        let values = columns.map(|column| {
            (column.name, column.literal(self.kind, pseudorandom(change, column.name), change))
        });
        values.chain([("version", change.to_string())]).collect()
    }
}
