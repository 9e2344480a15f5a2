//! What an application does to the tables of a source: the same in every run.
//!
//! Invariant: each change is one statement that changes exactly one row, so that there are at least as many events as changes.

use std::hash::{DefaultHasher, Hash, Hasher};

use crate::place::Kind;
use crate::source::Source;
use crate::tables::{self, LARGE, TRUNCATED, Table};

/// Rows of each table before Debezium starts.
const SNAPSHOT: u32 = 60;
/// So many of them are never changed, so that the end still shows what the snapshot brought.
const UNTOUCHED: usize = 20;
/// Changes of a transaction.
const TOGETHER: usize = 50;

pub(crate) struct Changes {
    tables: Vec<Rows>,
    /// Changes so far.
    count: u32,
}

/// The numbers of a table's rows.
struct Rows {
    table: Table,
    kind: Kind,
    there: Vec<u32>,
    gone: Vec<u32>,
    next: u32,
}

/// A number that looks random, and is the same for the same change and question.
fn dice(change: u32, question: impl Hash) -> usize {
    let mut hasher = DefaultHasher::new();
    (change, question).hash(&mut hasher);
    hasher.finish() as usize
}

impl Changes {
    /// Writes the rows of the snapshot.
    pub(crate) async fn begin(source: &Source<'_>) -> Self {
        let mut all = Vec::new();
        for table in tables::of(source.stream, false) {
            let mut rows =
                Rows { table, kind: source.place.kind, there: Vec::new(), gone: Vec::new(), next: 0 };
            let inserts: Vec<String> = (0..SNAPSHOT).map(|change| rows.insert(change)).collect();
            source.place.execute(&transactions(&inserts)).await;
            rows.there.drain(..UNTOUCHED);
            all.push(rows);
        }
        Self { tables: all, count: SNAPSHOT }
    }

    /// Changes the schema.
    pub(crate) async fn alter(&mut self, source: &Source<'_>) {
        source.place.execute(&[tables::extension(source.place.kind), tables::reduction()].concat()).await;
        for (rows, table) in self.tables.iter_mut().zip(tables::of(source.stream, true)) {
            rows.table = table;
        }
    }

    /// The changes of a round, with a TRUNCATE in their middle if asked.
    pub(crate) async fn make(&mut self, source: &Source<'_>, truncate: bool) {
        let mut statements = self.some(source.round / 2);
        for rows in self.tables.iter_mut().filter(|rows| truncate && rows.table.name == TRUNCATED) {
            rows.gone.append(&mut rows.there);
            statements.push(format!("TRUNCATE TABLE {TRUNCATED}"));
        }
        statements.extend(self.some(source.round.div_ceil(2)));
        source.place.execute(&statements).await;
    }

    fn some(&mut self, count: u32) -> Vec<String> {
        let shares = self.tables.iter().enumerate().flat_map(|(at, rows)| vec![at; rows.table.share]);
        let shares: Vec<usize> = shares.collect();
        let changes = (self.count..self.count + count)
            .map(|change| self.tables[shares[dice(change, "table") % shares.len()]].change(change));
        let statements: Vec<String> = changes.collect();
        self.count += count;
        transactions(&statements)
    }
}

fn transactions(statements: &[String]) -> Vec<String> {
    statements.chunks(TOGETHER).map(|chunk| format!("BEGIN; {}; COMMIT", chunk.join("; "))).collect()
}

fn equations(pairs: &[(&str, String)], between: &str) -> String {
    pairs.iter().map(|(name, value)| format!("{name} = {value}")).collect::<Vec<_>>().join(between)
}

impl Rows {
    fn change(&mut self, change: u32) -> String {
        let what = dice(change, "what") % 100;
        if what < 35 || self.there.is_empty() {
            return self.insert(change);
        }
        // Every other change is of one of the latest rows, so that a batch has several of one key.
        let among = if change.is_multiple_of(2) { self.there.len() } else { self.there.len().min(5) };
        let at = self.there.len() - 1 - dice(change, "row") % among;
        let (name, key) = (self.table.name, equations(&self.table.key(self.there[at]), " AND "));
        let set = match what {
            ..50 => {
                self.gone.push(self.there.swap_remove(at));
                return format!("DELETE FROM {name} WHERE {key}");
            }
            50..58 => {
                let row = self.free(change);
                self.gone.push(std::mem::replace(&mut self.there[at], row));
                // A large value that stays is in no event of the new key, and no sink could know it.
                [self.table.key(row), self.values(change, name == LARGE)].concat()
            }
            _ => self.values(change, false),
        };
        format!("UPDATE {name} SET {} WHERE {key}", equations(&set, ", "))
    }

    fn insert(&mut self, change: u32) -> String {
        let row = self.free(change);
        self.there.push(row);
        let (names, values): (Vec<_>, Vec<_>) =
            self.table.key(row).into_iter().chain(self.values(change, true)).unzip();
        format!("INSERT INTO {} ({}) VALUES ({})", self.table.name, names.join(", "), values.join(", "))
    }

    /// A number that no row has; now and then one that a row had a moment ago.
    fn free(&mut self, change: u32) -> u32 {
        self.gone.pop_if(|_| dice(change, "again").is_multiple_of(4)).unwrap_or_else(|| {
            self.next += 1;
            self.next
        })
    }

    /// For all columns, or for a third of them.
    fn values(&self, change: u32, all: bool) -> Vec<(&'static str, String)> {
        let columns = self
            .table
            .columns
            .iter()
            .filter(|column| all || dice(change, ("set", column.name)).is_multiple_of(3));
        let values =
            columns.map(|column| (column.name, column.literal(self.kind, dice(change, column.name), change)));
        values.chain([("version", change.to_string())]).collect()
    }
}
