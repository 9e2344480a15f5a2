//! Locks the rows of a batch by their keys, and works out from that whether each upsert will find its row.
//!
//! Invariant: a row is locked through the index of its key before any statement uses its ID. An application's
//! statement takes its locks in the same order, so it cannot deadlock with ours. The keys of a table are locked
//! in ascending order, so that writers wait for each other too.
//!
//! No other transaction can change a locked row, but our own triggers and cascades can. The script therefore
//! [confirms](super::upsert) what it has relied on, and is otherwise repeated without a forecast.

use std::collections::{BTreeMap, HashMap};

use oncesink_sql::internal::sink::{Operation, StepRow};
use sqlx::Row;

use super::sql_builder::SqlBuilder;
use super::{locking_join, upsert};
use crate::catalog::unique;
use crate::changes::{Step, TableChanges};
use crate::store::ServerInfo;
use crate::store::script::{Command, Reply};

/// What a write is expected to find under its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expected {
    /// A row with this generated ID.
    RowWithId(i128),
    /// A row that has no generated ID, or that an earlier step creates.
    Row,
    NoRow,
    Unknown,
}

/// The expectations for the rows of a batch, by the address of their group and their index in it.
#[derive(Default)]
pub(super) struct Forecast(HashMap<(usize, usize), Expected>);

impl Forecast {
    pub(super) fn of(&self, row: &StepRow<'_>) -> Expected {
        self.0.get(&address(row)).copied().unwrap_or(Expected::Unknown)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

fn address(row: &StepRow<'_>) -> (usize, usize) {
    (std::ptr::from_ref(row.group).addr(), row.index)
}

/// The keys to lock. Mappings that have the same table and key columns share their entry.
#[derive(Default)]
pub(super) struct Lookup<'p> {
    tables: Vec<TableKeys<'p>>,
    /// For each query, the index of its table and the position of its first key.
    queries: Vec<(usize, usize)>,
}

struct TableKeys<'p> {
    table_changes: &'p TableChanges,
    /// The distinct keys in ascending order.
    keys: Vec<Vec<u8>>,
    /// For each key, a row that has it.
    rows: Vec<StepRow<'p>>,
    expected: Vec<Expected>,
}

impl<'p> Lookup<'p> {
    pub(super) fn new(steps: &[Step<'p>]) -> Self {
        let mut needed: Vec<&TableChanges> = Vec::new();
        for step in steps.iter().filter(|step| needs_forecast(step)) {
            if !needed.iter().any(|table_changes| have_same_rows(table_changes, step.table_changes)) {
                needed.push(step.table_changes);
            }
        }

        let mut lookup = Self::default();
        for step in steps {
            let is_needed = |table_changes: &&TableChanges| {
                have_same_rows(table_changes, step.table_changes)
                    || is_parent(step.table_changes, table_changes)
            };
            if !lookup.locks(step.table_changes) && needed.iter().any(is_needed) {
                lookup.tables.push(TableKeys::new(step.table_changes, steps));
            }
        }
        lookup
    }

    /// Returns whether the lookup locks all rows of these changes.
    pub(super) fn locks(&self, table_changes: &TableChanges) -> bool {
        self.index_of(table_changes).is_some()
    }

    fn index_of(&self, table_changes: &TableChanges) -> Option<usize> {
        self.tables.iter().position(|keys| have_same_rows(keys.table_changes, table_changes))
    }

    /// Returns the queries.
    pub(super) fn commands(&mut self, server: &ServerInfo) -> Vec<Command<'p>> {
        let mut commands = Vec::new();
        for (index, keys) in self.tables.iter_mut().enumerate() {
            for rows in keys.rows.chunks(locking_join::keys_max(keys.table_changes)) {
                let mut sql = SqlBuilder::new(keys.table_changes, false);
                sql.lock_in_order(rows, server.is_mariadb);

                let first = keys.expected.len();
                let fits = sql.command.fits(server.max_allowed_packet);
                keys.expected
                    .resize(first + rows.len(), if fits { Expected::NoRow } else { Expected::Unknown });
                if fits {
                    self.queries.push((index, first));
                    commands.push(sql.command);
                }
            }
        }
        commands
    }

    /// Returns the changes whose rows one of the [`Self::commands`] locks.
    pub(super) fn changes_of(&self, query: usize) -> Option<&'p TableChanges> {
        Some(self.tables[self.queries.get(query)?.0].table_changes)
    }

    /// Reads the replies to [`Self::commands`], and follows each key through the steps.
    pub(super) fn into_forecast(
        mut self,
        steps: &[Step<'p>],
        replies: &[Reply],
    ) -> Result<Forecast, sqlx::Error> {
        for ((index, first), reply) in self.queries.iter().zip(replies) {
            for row in &reply.rows {
                let position: u16 = row.try_get_unchecked(0)?;
                let id = row.try_get_unchecked::<Option<&str>, _>(1)?.and_then(|id| id.parse().ok());
                // The server would replace a proposed 0.
                let id = id.filter(|id| *id != 0);
                self.tables[*index].expected[first + usize::from(position)] =
                    id.map_or(Expected::Row, Expected::RowWithId);
            }
        }

        let mut forecast = Forecast::default();
        for step in steps {
            if let Some(index) = self.index_of(step.table_changes) {
                self.tables[index].follow(step, &mut forecast);
            }
        }
        Ok(forecast)
    }
}

impl<'p> TableKeys<'p> {
    /// Collects the keys that any step has for the table of `table_changes`.
    fn new(table_changes: &'p TableChanges, steps: &[Step<'p>]) -> Self {
        let has_keys = |step: &&Step<'p>| {
            have_same_rows(table_changes, step.table_changes)
                && !matches!(step.operation, Operation::Lock | Operation::Truncate)
        };
        let rows = steps.iter().filter(has_keys).flat_map(|step| &step.rows);

        let (keys, rows) =
            BTreeMap::from_iter(rows.map(|row| (row.key(table_changes), *row))).into_iter().unzip();
        Self { table_changes, keys, rows, expected: Vec::new() }
    }

    fn follow(&mut self, step: &Step<'_>, forecast: &mut Forecast) {
        match step.operation {
            Operation::Truncate => return self.expected.fill(Expected::NoRow),
            Operation::Delete | Operation::Insert | Operation::UpdateOrInsert => {}
            Operation::Lock | Operation::Find | Operation::Update | Operation::Custom => return,
        }

        let has_version = step.table_changes.changes.merge().version.is_some();
        for row in &step.rows {
            let Ok(position) = self.keys.binary_search(&row.key(step.table_changes)) else { continue };
            let expected = &mut self.expected[position];
            forecast.0.insert(address(row), *expected);

            *expected = match (step.operation, *expected) {
                // A row with a newer version survives the delete.
                (Operation::Delete, _) if has_version => Expected::Unknown,
                (Operation::Delete, _) => Expected::NoRow,
                (_, same @ Expected::RowWithId(_))
                    if upsert::id_to_spare(step.table_changes, row).is_some() =>
                {
                    same
                }
                _ => Expected::Row,
            };
        }
    }
}

fn have_same_rows(one: &TableChanges, other: &TableChanges) -> bool {
    one.table.name == other.table.name && one.table.schema == other.table.schema && one.key == other.key
}

/// A cascade locks a parent before its children, so a batch that changes both must keep that order too.
fn is_parent(parent: &TableChanges, child: &TableChanges) -> bool {
    parent.mode.folds()
        && child.table.behaviour.may_refer_to(&*parent.table)
        && unique::is_searchable(&parent.table, &parent.key)
}

fn needs_forecast(step: &Step<'_>) -> bool {
    match step.operation {
        Operation::Insert => upsert::spares_ids(step),
        Operation::UpdateOrInsert => {
            unique::is_searchable(&step.table_changes.table, &step.table_changes.key)
        }
        _ => false,
    }
}
