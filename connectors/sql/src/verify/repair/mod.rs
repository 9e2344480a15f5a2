//! Writes the corrections for proven differences, while the sink may be running.
//!
//! Invariant: a transaction locks the sink's offsets and reads the records up to them before it changes a row.
//! It therefore knows every record that is newer than the comparison, and leaves what those have written.

mod plan;
mod statements;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use oncesink_engine::store::Store;
use oncesink_engine::store::controls::ALL_PARTITIONS;
use oncesink_engine::{Class, CommitFailure, Failure, Statements};

use self::plan::{Action, Correction};
pub(super) use self::plan::{CORRECTIONS_MAX, RepairPlan, TablePlan};
use self::statements::{StatementBuilder, is_unaddressable};
use super::VerifiableDatabase;
use super::model::{TableModel, cascading_keys};
use super::query::{ComparisonLayout, Identity};
use super::report::SinkReport;
use super::run::Verification;
use super::scratch::{ScratchTable, read_notes};
use super::values::number;
use crate::offsets::SqlStore;
use crate::plan::Table;

/// The kind of the event that each transaction of a repair records.
const REPAIRED: &str = "repaired";

/// The number of corrections in one transaction, during which the sink has to wait. It is lower if each of
/// them may scan the table.
const TRANSACTION_ROWS: usize = 1_000;
const TRANSACTION_SCANS: usize = 5;
/// The approximate size of the statements that are sent together.
const SCRIPT_BYTES: usize = 1 << 20;
/// A correction can depend on others, or be postponed because of a newer record, so there are several rounds.
const ROUNDS_MAX: usize = 5;
/// The number of corrections that the database may reject before a round gives up on their table.
const REJECTIONS_MAX: usize = 20;

/// Returns the number of transactions in which tables of a consumer group have been repaired.
pub(super) async fn count_repairs<S: SqlStore>(tx: &mut S::Tx, group: &str) -> Result<i64, Failure> {
    let query = format!("SELECT count(*) FROM @events@ WHERE consumer_group = $1 AND kind = '{REPAIRED}'");
    S::fetch(tx, &query, &[group.into()]).await?.first().map_or(Ok(0), |row| row.int(0))
}

/// Some corrections of one table, for one transaction.
#[derive(Clone, Copy)]
struct RepairBatch<'b> {
    table: usize,
    layout: &'b ComparisonLayout,
    corrections: &'b [Correction],
    reason: &'b str,
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Corrects the rows that the last comparison found repairable, and returns the result of a new one. If
    /// the command `has_waited` since that comparison, it first checks that the rows still differ.
    ///
    /// # Errors
    /// Fails if Kafka or the database fails. The transactions that were committed before remain.
    pub async fn repair(&mut self, reason: &str, has_waited: bool) -> Result<SinkReport, Failure> {
        let confirmed: HashSet<u64> = self.plan.corrections().map(|correction| correction.id).collect();
        if has_waited {
            self.compare().await?;
        }
        let (mut repaired, mut round) = (0, 1);
        loop {
            let before = repaired;
            for (layout, mut plan) in std::mem::take(&mut self.plan.tables) {
                plan.corrections.retain(|correction| confirmed.contains(&correction.id));
                plan.corrections.sort_by_key(|correction| correction.action);
                let batch = RepairBatch {
                    table: plan.table,
                    layout: &layout,
                    corrections: &plan.corrections,
                    reason,
                };
                repaired += self.repair_table(batch).await?;
            }
            let obstacles = std::mem::take(&mut self.plan.obstacles);
            let report = self.compare().await?;
            let is_done = !self.plan.corrections().any(|correction| confirmed.contains(&correction.id));
            if is_done || round == ROUNDS_MAX || (round > 1 && repaired == before) {
                obstacles.iter().for_each(|obstacle| tracing::warn!("{obstacle}"));
                return Ok(SinkReport { repaired: Some(repaired), ..report });
            }
            round += 1;
        }
    }

    async fn repair_table(&mut self, all: RepairBatch<'_>) -> Result<u64, Failure> {
        let scans = all
            .corrections
            .partition_point(|one| is_unaddressable(all.layout) && one.action != Action::Insert);
        let (scanning, others) = all.corrections.split_at(scans);
        let mut pending =
            Vec::from_iter(scanning.chunks(TRANSACTION_SCANS).chain(others.chunks(TRANSACTION_ROWS)).rev());
        let (name, mut repaired, mut rejections) = (self.tables[all.table].table().display(), 0, 0);
        while let Some(corrections) = pending.pop().filter(|_| rejections < REJECTIONS_MAX) {
            match self.run_transaction(RepairBatch { corrections, ..all }).await {
                Ok(Some(rows)) => repaired += rows,
                Ok(None) => break,
                Err(failure) if failure.class != Class::BadRecord => {
                    return Err(failure.context(&format!("repairing {name}")));
                }
                Err(_) if corrections.len() > 1 => {
                    pending.extend(corrections.chunks(corrections.len().div_ceil(2)).rev())
                }
                Err(failure) => {
                    self.plan
                        .obstacles
                        .insert(format!("the database rejected a correction in {name}: {failure}"));
                    rejections += 1;
                }
            }
        }
        Ok(repaired)
    }

    /// Returns the number of corrected rows, or `None` if the comparison has become outdated.
    async fn run_transaction(&mut self, batch: RepairBatch<'_>) -> Result<Option<u64>, Failure> {
        // Appended rows do not depend on later records, unless one of those can truncate the table.
        let needs_records =
            !self.tables[batch.table].key.is_empty() || !self.tables[batch.table].destination.only_creates;
        if needs_records {
            self.approach().await?;
        }
        let mut tx = self.store.begin(self.store.connect().await?, Statements::Known).await?;
        let written = self.write(&mut tx, batch, needs_records).await;
        if !matches!(written, Ok(Some(1..))) {
            self.store.rollback(tx).await;
            return written;
        }
        match self.store.commit(tx).await {
            Ok(_) => self.plan.earlier_repairs += 1,
            Err(CommitFailure::RolledBack(failure)) => return Err(failure),
            Err(CommitFailure::InDoubt(failure)) => {
                return Err(Failure::fatal(format!(
                    "{failure}. The corrections may have been committed, so run the command again"
                )));
            }
        }
        written
    }

    async fn write(
        &mut self,
        tx: &mut D::Tx,
        batch: RepairBatch<'_>,
        needs_records: bool,
    ) -> Result<Option<u64>, Failure> {
        let group = self.request.sink.group.as_str();
        let lock = "SELECT last_offset FROM @offsets@ WHERE consumer_group = $1 AND topic = $2 ORDER BY partition_id @lock@";
        for topic in &self.tables[batch.table].destination.topics {
            D::Store::fetch(tx, lock, &[group.into(), topic.as_str().into()]).await?;
        }
        if !self.read_history(tx).await?
            || count_repairs::<D::Store>(tx, group).await? != self.plan.earlier_repairs
        {
            return Ok(None);
        }
        if needs_records {
            self.replay_rest(tx).await?;
        }
        let model = &self.tables[batch.table];
        let builder = StatementBuilder::<D> { table: model.table(), layout: batch.layout };
        let Some(overwritten) = overwritten(tx, model, &builder, batch.corrections).await? else {
            return Ok(None);
        };
        let referenced = referenced(tx, &builder, batch.corrections).await?;
        if !referenced.is_empty() {
            self.plan.obstacles.insert(format!(
                "some extra rows in {} were not deleted, because a foreign key would delete or change the \
                 rows that refer to them",
                model.table().display()
            ));
        }
        let corrections = batch.corrections.iter().enumerate().filter(|(nth, _)| !referenced.contains(nth));
        let mut rows = 0;
        for script in
            scripts(corrections.filter_map(|(nth, one)| builder.statement(one, overwritten.get(&nth))))
        {
            rows += D::execute(tx, &script).await?;
        }
        let event = format!(
            "INSERT INTO @events@ (who, consumer_group, topic, partition_id, kind, reason)
             VALUES ($1, $2, '', {ALL_PARTITIONS}, '{REPAIRED}', $3)"
        );
        let reason = format!("{rows} of the rows in {}: {}", model.table().display(), batch.reason);
        D::Store::execute(tx, &event, &[self.store.who(), group, &reason].map(Into::into)).await?;
        self.store.guard(tx).await?;
        Ok(Some(rows))
    }
}

/// Returns the columns that newer records may have set, for each correction whose key has such records.
/// Returns `None` if it is not known which rows the newer records have changed.
async fn overwritten<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    model: &TableModel<D::Table>,
    builder: &StatementBuilder<'_, D>,
    corrections: &[Correction],
) -> Result<Option<BTreeMap<usize, BTreeSet<usize>>>, Failure> {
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

/// Returns the deletes that a foreign key would pass on to other rows, which are not proven to be wrong.
async fn referenced<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    builder: &StatementBuilder<'_, D>,
    corrections: &[Correction],
) -> Result<BTreeSet<usize>, Failure> {
    let (table, mut referenced) = (builder.table, BTreeSet::new());
    let deletes =
        corrections.iter().enumerate().filter(|(_, correction)| correction.action == Action::Delete);
    for key in cascading_keys::<D::Store>(tx, &table.display()).await? {
        let ours = Vec::from_iter(key.columns.keys().map(|name| table.quoted(name))).join(", ");
        let theirs = Vec::from_iter(key.columns.values().map(|name| table.quoted(name))).join(", ");
        let has_children = format!("({ours}) IN (SELECT {theirs} FROM {} AS child)", key.child_sql);
        let query = |(nth, one)| {
            format!(
                "SELECT {nth} FROM {} WHERE {} AND {has_children}",
                table.sql(),
                builder.row(one, &|_| false)
            )
        };
        for script in scripts(deletes.clone().map(query)) {
            D::scan(tx, &script, &mut |row| referenced.extend(number::<usize>(row[0]))).await?;
        }
    }
    Ok(referenced)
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
