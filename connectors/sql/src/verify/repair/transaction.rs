//! Runs one transaction of a repair, while the sink may be running.
//!
//! Invariants: a transaction locks the sink's offsets and reads the records up to them before it changes a row.
//! It therefore knows every record that is newer than the comparison, and leaves what those have written. It
//! commits only if each statement has changed its row, so the reverse script matches what it has done.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::internal::store::pauses::PauseScope;
use oncesink_engine::store::Store;
use oncesink_engine::{Class, CommitFailure, Failure, Statements};

use super::RepairProgress;
use super::correction::{Correction, TablePlan};
use super::statements::StatementBuilder;
use crate::offsets::{EventQuery, Session, SqlStore, write_event_with_rows};
use crate::plan::Table;
use crate::verify::VerifiableDatabase;
use crate::verify::layout::Identity;
use crate::verify::model::cascading_keys;
use crate::verify::run::Verification;
use crate::verify::scratch::{ScratchTable, read_notes};
use crate::verify::values::number;

/// The approximate size of the statements that are sent together.
const SCRIPT_BYTES: usize = 1 << 20;

/// Returns the number of transactions in which tables of a consumer group have been repaired.
pub(crate) async fn count_repairs<S: SqlStore>(tx: &mut S::Tx, group: &str) -> Result<usize, Failure> {
    Ok(EventQuery::of(&[EventKind::Repaired])
        .group(group)
        .read_in(&mut Session::with_rows::<S>(tx))
        .await?
        .len())
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Writes some corrections of one table. Returns false if the comparison has become outdated.
    pub(super) async fn run_transaction(
        &mut self,
        plan: &TablePlan,
        corrections: &[Correction],
        progress: &mut RepairProgress<'_>,
    ) -> Result<bool, Failure> {
        if self.needs_records(plan) {
            self.approach().await?;
        }

        let mut tx = self.store.begin(self.store.connect().await?, Statements::Known).await?;
        let written = match self.write(&mut tx, plan, corrections, progress).await {
            Ok(Some(written)) if !written.is_empty() => written,
            other => {
                self.store.rollback(tx).await;
                return Ok(other?.is_some());
            }
        };

        match self.store.commit(tx).await {
            Ok(_) => {
                self.plan.earlier_repairs += 1;
                progress.note_committed(&written);
                Ok(true)
            }
            Err(CommitFailure::RolledBack(failure)) => {
                progress.reverse.remove_last()?;
                Err(failure)
            }
            Err(CommitFailure::InDoubt(failure)) => Err(Failure::fatal(format!(
                "{failure}. The last transaction may have been committed, so verify the sink again"
            ))),
        }
    }

    /// Appended rows do not depend on later records, unless one of those can truncate the table.
    fn needs_records(&self, plan: &TablePlan) -> bool {
        let model = &self.tables[plan.table];
        !model.key.is_empty() || !model.destination.only_creates
    }

    /// Makes the sink wait, and replays what it has written. Returns whether the comparison is still valid.
    async fn lock_offsets(&mut self, tx: &mut D::Tx, plan: &TablePlan) -> Result<bool, Failure> {
        let group = self.request.sink.group.as_str();
        let lock = "SELECT last_offset FROM @offsets@ WHERE consumer_group = $1 AND topic = $2 ORDER BY partition_id @lock@";
        for topic in &self.tables[plan.table].destination.topics {
            D::Store::fetch(tx, lock, &[group.into(), topic.as_str().into()]).await?;
        }
        let is_current = self.read_history(tx).await?
            && count_repairs::<D::Store>(tx, group).await? == self.plan.earlier_repairs;
        if is_current && self.needs_records(plan) {
            self.replay_rest(tx).await?;
        }
        Ok(is_current)
    }

    /// Returns the IDs of the corrections that were written, or `None` if the comparison has become outdated.
    async fn write(
        &mut self,
        tx: &mut D::Tx,
        plan: &TablePlan,
        corrections: &[Correction],
        progress: &mut RepairProgress<'_>,
    ) -> Result<Option<Vec<u64>>, Failure> {
        if !self.lock_offsets(tx, plan).await? {
            return Ok(None);
        }

        let builder = StatementBuilder::<D>::new(&self.tables[plan.table], &plan.layout);
        let table = builder.model.table().display();
        let Some(overwritten) = overwritten(tx, &builder, corrections).await? else {
            return Ok(None);
        };
        let referenced = referenced(tx, &builder, corrections).await?;
        if !referenced.is_empty() {
            self.plan.obstacles.insert(cascade_warning(&table));
        }

        let corrections = corrections.iter().enumerate().filter(|(nth, _)| !referenced.contains(nth));
        let (ids, statements): (Vec<_>, Vec<_>) = corrections
            .filter_map(|(nth, correction)| {
                Some((correction.id, builder.statement(correction, overwritten.get(&nth))?))
            })
            .unzip();

        let mut rows = 0;
        for script in scripts(statements.iter().map(|statement| statement.forward.clone())) {
            rows += D::execute(tx, &script).await?;
        }
        if rows != statements.len() as u64 {
            let message = "the row has changed since the comparison, or a trigger or a policy has ignored the statement";
            return Err(Failure::new(Class::BadRecord, message));
        }

        if rows > 0 {
            let event = Event::Repaired { rows, table, explanation: progress.reason.to_owned() };
            write_event_with_rows(self.store, tx, &PauseScope::Sink.stored(), &event).await?;
            self.store.guard(tx).await?;
            progress.reverse.append(statements.into_iter().map(|statement| statement.reverse).collect())?;
        }
        Ok(Some(ids))
    }
}

/// Returns the columns that newer records may have set, for each correction whose key has such records.
/// Returns `None` if it is not known which rows the newer records have changed.
async fn overwritten<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    builder: &StatementBuilder<'_, D>,
    corrections: &[Correction],
) -> Result<Option<BTreeMap<usize, BTreeSet<usize>>>, Failure> {
    let model = builder.model;
    let Some(recent) = model.recent.as_ref().filter(|recent| !recent.is_unbounded) else { return Ok(None) };
    let mut overwritten = BTreeMap::<_, BTreeSet<usize>>::new();
    if recent.keys.is_empty() {
        return Ok(Some(overwritten));
    }
    if builder.layout.identity != Identity::Key {
        return Ok(None);
    }

    // Only the database can compare the key of a record with that of a stored row.
    let mut scratch = ScratchTable::<D>::create(tx, model, &model.key).await?;
    let rows = recent
        .keys
        .values()
        .map(|(key, columns)| scratch.row(key, columns))
        .collect::<Result<Vec<_>, _>>()?;
    if !scratch.insert(tx, &rows).await? {
        return Ok(None);
    }

    let (notes, table) = (D::text(&scratch.table, model.table().columns().len()), scratch.table.sql());
    let query =
        |(nth, correction)| format!("SELECT {nth}, {notes} FROM {table} WHERE {}", builder.key(correction));
    let mut found = Vec::new();
    for script in scripts(corrections.iter().enumerate().map(query)) {
        D::scan(tx, &script, &mut |row| {
            found.extend(number::<usize>(row[0]).zip(row[1].map(read_notes::<Vec<usize>>)))
        })
        .await?;
    }
    scratch.remove(tx).await?;

    for (nth, columns) in found {
        overwritten.entry(nth).or_default().extend(columns?);
    }
    Ok(Some(overwritten))
}

/// Returns the deletes that a foreign key would pass on to other rows.
pub(super) async fn referenced<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    builder: &StatementBuilder<'_, D>,
    corrections: &[Correction],
) -> Result<BTreeSet<usize>, Failure> {
    let table = builder.model.table();
    let mut referenced = BTreeSet::new();
    let deletes = corrections.iter().enumerate().filter(|(_, correction)| correction.action.is_delete());

    for key in cascading_keys::<D::Store>(tx, &table.display()).await? {
        let ours = Vec::from_iter(key.columns.keys().map(|name| table.quoted(name))).join(", ");
        let theirs = Vec::from_iter(key.columns.values().map(|name| table.quoted(name))).join(", ");
        let has_children = format!("({ours}) IN (SELECT {theirs} FROM {} AS child)", key.child_sql);
        let query = |(nth, one): (usize, &Correction)| {
            format!(
                "SELECT {nth} FROM {} WHERE {} AND {has_children}",
                table.sql(),
                builder.stored_row(&one.stored, &[])
            )
        };
        for script in scripts(deletes.clone().map(query)) {
            D::scan(tx, &script, &mut |row| referenced.extend(number::<usize>(row[0]))).await?;
        }
    }
    Ok(referenced)
}

pub(super) fn cascade_warning(table: &str) -> String {
    format!(
        "some extra rows in {table} were not deleted, because a foreign key would delete or change the rows \
         that refer to them"
    )
}

/// Joins statements, so that they take few round trips.
fn scripts(statements: impl Iterator<Item = String>) -> Vec<String> {
    let mut scripts: Vec<String> = Vec::new();
    for statement in statements {
        match scripts.last_mut().filter(|script| script.len() + statement.len() < SCRIPT_BYTES) {
            Some(script) => script.extend([";", &statement]),
            None => scripts.push(statement),
        }
    }
    scripts
}
