//! Checks the order of the writes, as triggers and generated IDs show it.
//!
//! - Within a partition, the changes that triggers see must be a subsequence of the reference's changes, across
//!   keys and tables. Merging may leave changes out, but may neither move nor invent one.
//! - Within a partition, generated IDs must ascend in the order in which the reference created the rows. A row
//!   keeps its ID for as long as it exists.
//! - A table with running totals has an order only for each key, and its topic has no order across tables.

use std::collections::{BTreeMap, VecDeque};

use oncesink_test_support::database::Session;

use super::features::AUDITED_COLUMNS;
use super::reference::{Change, Operation, Row};
use super::scenario::{MAIN, Topic};

type Key = Vec<Option<String>>;

/// A set of changes that have an order among themselves.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Scope {
    partition: Option<i32>,
    table: Option<usize>,
    key: Option<Key>,
}

/// The origin of a row that a record has created.
struct Creation {
    partition: i32,
    /// The number of changes that the reference had made before.
    rank: usize,
    /// The generated ID, once it has been read.
    id: Option<String>,
}

/// The order that is expected of one topic.
pub(super) struct Order<'t> {
    topic: &'t Topic,
    /// The partition of each record key.
    partitions: BTreeMap<Key, i32>,
    /// The changes of the current batch.
    changes: BTreeMap<Scope, VecDeque<Change>>,
    change_count: usize,
    creations: BTreeMap<(usize, Key), Creation>,
}

impl<'t> Order<'t> {
    pub(super) fn new(topic: &'t Topic) -> Self {
        Self {
            topic,
            partitions: BTreeMap::new(),
            changes: BTreeMap::new(),
            change_count: 0,
            creations: BTreeMap::new(),
        }
    }

    /// Notes the changes of an accepted record.
    pub(super) fn expect(&mut self, partition: i32, changes: &[Change]) {
        for change in changes {
            let mut change = change.clone();
            change.row.retain(|column, _| AUDITED_COLUMNS.contains(column));
            self.partitions.insert(self.key(MAIN, &change.row), partition);
            if change.operation == Operation::Insert {
                let creation = Creation { partition, rank: self.change_count, id: None };
                self.creations.insert((change.table, self.key(change.table, &change.row)), creation);
            }
            self.change_count += 1;
            self.changes.entry(self.scope(&change)).or_default().push_back(change);
        }
    }

    /// Checks the batch that has just been written.
    pub(super) async fn check(&mut self, session: &mut Session) -> Result<(), String> {
        if let Some(audit) = self.topic.audit_table() {
            self.check_triggers(&take_audit(session, &audit).await)?;
        }
        self.changes.clear();
        for (position, table) in self.topic.tables.iter().enumerate() {
            if table.features.generated_id.is_some() {
                self.check_ids(session, position).await?;
            }
        }
        Ok(())
    }

    fn check_triggers(&mut self, seen: &[Change]) -> Result<(), String> {
        for (position, change) in seen.iter().enumerate() {
            let expected = self.changes.entry(self.scope(change)).or_default();
            let Some(merged) = expected.iter().position(|expected| explains(expected, change)) else {
                let latest = &seen[position.saturating_sub(5)..=position];
                let lines = Vec::from_iter(latest.iter().map(|change| format!("\n  {change:?}"))).concat();
                return Err(format!("a trigger fired out of order, for the last of these changes:{lines}"));
            };
            // A delete stays, because it can remove several rows.
            expected.drain(..merged + usize::from(change.operation != Operation::Delete));
        }
        Ok(())
    }

    async fn check_ids(&mut self, session: &mut Session, position: usize) -> Result<(), String> {
        let table = &self.topic.tables[position];
        let is_ordered = !self.has_totals(position);
        let query =
            format!("SELECT {}, serial_id FROM {} ORDER BY serial_id", table.key.join(", "), table.name);
        let mut latest_ranks = BTreeMap::new();
        for mut key in session.texts(&query).await {
            let id = key.pop().flatten().unwrap();
            let is_right = match self.creations.get_mut(&(position, key.clone())) {
                Some(creation) => {
                    let ascends =
                        latest_ranks.insert(creation.partition, creation.rank) < Some(creation.rank);
                    *creation.id.get_or_insert_with(|| id.clone()) == id && (ascends || !is_ordered)
                }
                // The row was there before the first record.
                None => latest_ranks.is_empty(),
            };
            if !is_right {
                return Err(format!("a generated ID is out of order: {id} for {key:?} in {}", table.name));
            }
        }
        Ok(())
    }

    fn scope(&self, change: &Change) -> Scope {
        let key = self.key(MAIN, &change.row);
        Scope {
            partition: self.partitions.get(&key).copied(),
            table: self.topic.mappings.iter().any(|mapping| mapping.adds).then_some(change.table),
            key: self.has_totals(change.table).then_some(key),
        }
    }

    fn has_totals(&self, table: usize) -> bool {
        self.topic.mappings.iter().any(|mapping| mapping.table == table && mapping.adds)
    }

    fn key(&self, table: usize, row: &Row) -> Key {
        self.topic.tables[table].key.iter().map(|column| row.get(column).cloned()).collect()
    }
}

/// Returns whether a change of the reference accounts for one that a trigger has seen.
fn explains(expected: &Change, seen: &Change) -> bool {
    expected.table == seen.table
        && match (expected.operation, seen.operation) {
            (Operation::Delete, Operation::Delete) => {
                expected.row.iter().all(|(column, value)| seen.row.get(column) == Some(value))
            }
            // An update that is merged with the insert of its row is seen as an insert.
            (Operation::Insert | Operation::Update, Operation::Insert)
            | (Operation::Update, Operation::Update) => expected.row == seen.row,
            _ => false,
        }
}

/// Reads and empties an audit table.
async fn take_audit(session: &mut Session, audit: &str) -> Vec<Change> {
    let columns = AUDITED_COLUMNS.join(", ");
    let rows = session
        .texts(&format!("SELECT table_nr, operation, {columns} FROM {audit} ORDER BY serial_id"))
        .await;
    session.execute(&format!("DELETE FROM {audit}")).await.unwrap();
    let change = |values: Vec<Option<String>>| Change {
        table: values[0].as_ref().unwrap().parse().unwrap(),
        operation: match values[1].as_deref() {
            Some("INSERT") => Operation::Insert,
            Some("UPDATE") => Operation::Update,
            _ => Operation::Delete,
        },
        row: std::iter::zip(AUDITED_COLUMNS, &values[2..])
            .filter_map(|(column, value)| Some((column, value.clone()?)))
            .collect(),
    };
    rows.into_iter().map(change).collect()
}
