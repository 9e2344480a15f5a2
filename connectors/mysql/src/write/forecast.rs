//! Looks the keys of a batch up in bulk, and predicts whether each upsert will find its row.
//!
//! Invariant: no result depends on a forecast being right. The lookup takes no locks, so it shares the round
//! trip of the preflight and cannot cause a deadlock. Another transaction, a trigger or a cascade can
//! therefore outdate it. The script [confirms](super::upsert) whatever it has relied on, and is otherwise
//! repeated without a forecast.

use std::collections::HashMap;

use oncesink_sql::internal::sink::{Operation, StepRow};
use sqlx::Row;

use super::sql_builder::SqlBuilder;
use super::{by_key, upsert};
use crate::catalog::unique;
use crate::sink::{Step, TableChanges};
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

/// The keys to look up. Mappings that have the same table and key columns share their entry.
#[derive(Default)]
pub(super) struct Lookup<'p> {
    tables: Vec<TableKeys<'p>>,
    /// For each query, the index of its table and the position of its first key.
    queries: Vec<(usize, usize)>,
}

struct TableKeys<'p> {
    work: &'p TableChanges,
    positions: HashMap<Vec<u8>, usize>,
    /// For each distinct key, a row that has it.
    rows: Vec<StepRow<'p>>,
    expected: Vec<Expected>,
}

impl<'p> Lookup<'p> {
    pub(super) fn new(steps: &[Step<'p>]) -> Self {
        let mut lookup = Self::default();
        for step in steps.iter().filter(|step| needs_forecast(step)) {
            let work = step.work;
            let index = lookup.index_of(work).unwrap_or(lookup.tables.len());
            if index == lookup.tables.len() {
                lookup.tables.push(TableKeys {
                    work,
                    positions: HashMap::new(),
                    rows: Vec::new(),
                    expected: Vec::new(),
                });
            }

            let keys = &mut lookup.tables[index];
            for row in &step.rows {
                keys.positions.entry(row.key(work)).or_insert_with(|| {
                    keys.rows.push(*row);
                    keys.rows.len() - 1
                });
            }
        }
        lookup
    }

    fn index_of(&self, work: &TableChanges) -> Option<usize> {
        self.tables.iter().position(|TableKeys { work: other, .. }| {
            other.table.name == work.table.name
                && other.table.schema == work.table.schema
                && other.key == work.key
        })
    }

    /// Returns the queries. `limit` is the server's `max_allowed_packet`.
    pub(super) fn commands(&mut self, limit: usize) -> Vec<Command<'p>> {
        let mut commands = Vec::new();
        for (index, keys) in self.tables.iter_mut().enumerate() {
            for rows in keys.rows.chunks(by_key::looked_up_keys_max(keys.work)) {
                let mut sql = SqlBuilder::new(keys.work, false);
                sql.look_up(rows);

                let first = keys.expected.len();
                let fits = sql.command.fits(limit);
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
            if let Some(index) = self.index_of(step.work) {
                self.tables[index].follow(step, &mut forecast);
            }
        }
        Ok(forecast)
    }
}

impl TableKeys<'_> {
    fn follow(&mut self, step: &Step<'_>, forecast: &mut Forecast) {
        match step.operation {
            Operation::Truncate => return self.expected.fill(Expected::NoRow),
            Operation::Delete | Operation::Insert | Operation::UpdateOrInsert => {}
            Operation::Lock | Operation::Find | Operation::Update | Operation::Custom => return,
        }

        let has_version = step.work.changes.merge().version.is_some();
        for row in &step.rows {
            let Some(position) = self.positions.get(&row.key(step.work)) else { continue };
            let expected = &mut self.expected[*position];
            forecast.0.insert(address(row), *expected);

            *expected = match (step.operation, *expected) {
                // A row with a newer version survives the delete.
                (Operation::Delete, _) if has_version => Expected::Unknown,
                (Operation::Delete, _) => Expected::NoRow,
                (_, same @ Expected::RowWithId(_)) if upsert::id_to_spare(step.work, row).is_some() => same,
                _ => Expected::Row,
            };
        }
    }
}

fn needs_forecast(step: &Step<'_>) -> bool {
    match step.operation {
        Operation::Insert => upsert::spares_ids(step),
        Operation::UpdateOrInsert => unique::is_searchable(&step.work.table, &step.work.key),
        _ => false,
    }
}
