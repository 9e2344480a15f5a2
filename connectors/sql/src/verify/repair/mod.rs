//! Carries out the corrections that a comparison has planned, or saves them as SQL.
//!
//! Invariant: each confirmed correction is committed at most once, even if its difference remains.

mod correction;
mod options;
mod plan;
mod restraint;
mod scripts;
mod statements;
mod transaction;

use std::collections::HashMap;
use std::path::Path;

use oncesink_engine::store::Store;
use oncesink_engine::{Class, Failure};

use self::correction::TablePlan;
pub(super) use self::correction::{CORRECTIONS_MAX, LOOKALIKES_MAX, RepairPlan};
pub use self::options::{OffsetRange, RepairOptions};
pub(super) use self::plan::TablePlanner;
pub(super) use self::restraint::Restraint;
use self::scripts::{ReverseScript, save_repair};
use self::statements::{StatementBuilder, is_unaddressable};
pub(super) use self::transaction::count_repairs;
use self::transaction::{cascade_warning, referenced};
use super::VerifiableDatabase;
use super::report::SinkReport;
use super::run::Verification;
use oncesink_mapping::internal::replica::TableObject;

/// The number of corrections in one transaction, during which the sink has to wait. It is lower if each of
/// them may scan the table.
const TRANSACTION_ROWS: usize = 1_000;
const TRANSACTION_SCANS: usize = 5;
/// A correction can depend on others, or be postponed because of a newer record, so there are several rounds.
const ROUNDS_MAX: usize = 5;
/// The number of corrections that the database may reject before a round gives up on their table.
const REJECTIONS_MAX: usize = 100;

/// The state of a repair that is being carried out.
struct RepairProgress<'p> {
    reason: &'p str,
    /// For each ID, the number of confirmed corrections that have not been committed.
    pending: HashMap<u64, usize>,
    repaired: u64,
    reverse: ReverseScript,
}

impl RepairProgress<'_> {
    fn note_committed(&mut self, ids: &[u64]) {
        self.repaired += ids.len() as u64;
        for id in ids {
            self.pending.entry(*id).and_modify(|count| *count -= 1);
        }
    }

    /// Removes the corrections that were not confirmed, or that have been committed before.
    fn retain_pending(&self, plan: &mut RepairPlan) {
        let mut pending = self.pending.clone();
        for table in &mut plan.tables {
            table.corrections.retain(|correction| match pending.get_mut(&correction.id) {
                Some(0) | None => false,
                Some(count) => {
                    *count -= 1;
                    true
                }
            });
        }
    }
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Corrects the rows that the last comparison found repairable, and returns the result of a new one. If
    /// the command `has_waited` since that comparison, it first checks that the rows still differ.
    ///
    /// # Errors
    /// Fails if Kafka or the database fails, or if the reverse script cannot be saved. The transactions that
    /// were committed before remain.
    pub async fn repair(&mut self, reason: &str, has_waited: bool) -> Result<SinkReport, Failure> {
        let mut pending = HashMap::new();
        self.plan.corrections().for_each(|correction| *pending.entry(correction.id).or_default() += 1);
        if has_waited {
            self.compare().await?;
        }
        let mut progress =
            RepairProgress { reason, pending, repaired: 0, reverse: self.reverse_script().await? };
        let result = self.run_rounds(&mut progress).await;
        let (report, reverse_script) = progress.reverse.finish(result)?;
        Ok(SinkReport { repaired: Some(progress.repaired), reverse_script, ..report })
    }

    /// Saves the corrections of the last comparison in a new file, and adds the paths of both scripts to the
    /// report of that comparison.
    ///
    /// # Errors
    /// Fails if the database fails, or if a file cannot be saved.
    pub async fn save_repair(&mut self, path: &Path, report: SinkReport) -> Result<SinkReport, Failure> {
        let mut tx = D::snapshot(self.store).await?;
        let mut deletes = Vec::new();
        let mut writes = Vec::new();
        for plan in self.take_plans() {
            let builder = StatementBuilder::<D>::for_saved_script(&self.tables[plan.table], &plan.layout);
            let referenced = referenced(&mut tx, &builder, &plan.corrections).await?;
            if !referenced.is_empty() {
                tracing::warn!("{}", cascade_warning(&builder.model.table().display()));
            }

            for (_, correction) in
                plan.corrections.iter().enumerate().filter(|(nth, _)| !referenced.contains(nth))
            {
                let Some(mut statement) = builder.statement(correction, None) else { continue };
                let place = &self.sources.partitions[correction.record.source].place;
                statement.forward.insert_str(0, &format!("-- {place}@{}\n", correction.record.offset));
                match correction.action.is_delete() {
                    true => deletes.push(statement),
                    false => writes.push(statement),
                }
            }
        }
        self.store.rollback(tx).await;

        // A row is deleted before its parent, and written after it.
        let statements = deletes.into_iter().rev().chain(writes);
        let (forward, reverse): (Vec<_>, Vec<_>) =
            statements.map(|statement| (statement.forward, statement.reverse)).unzip();

        let mut script = self.reverse_script().await?;
        let saved = save_repair(path, &script.start, &forward).and_then(|()| script.append(reverse));
        let ((), reverse_script) = script.finish(saved)?;
        Ok(SinkReport { repair_script: Some(path.display().to_string()), reverse_script, ..report })
    }

    async fn reverse_script(&self) -> Result<ReverseScript, Failure> {
        let mut tx = D::snapshot(self.store).await?;
        let start = D::script_start(&mut tx).await?;
        self.store.rollback(tx).await;
        ReverseScript::create(
            self.request.repair.and_then(|options| options.reverse_directory.as_deref()),
            start,
        )
    }

    /// Takes the plans that have corrections. A table follows those to which its foreign keys refer.
    fn take_plans(&mut self) -> Vec<TablePlan> {
        let mut plans = std::mem::take(&mut self.plan.tables);
        plans.retain(|plan| !plan.corrections.is_empty());
        let refers_to = |child: &TablePlan, other: &TablePlan| {
            let is_reference = |object: &TableObject| matches!(object, TableObject::ForeignKey { parent, .. } if *parent == self.tables[other.table].table().display());
            child.table != other.table && self.tables[child.table].objects.iter().any(is_reference)
        };
        let mut ordered = Vec::new();
        while !plans.is_empty() {
            let next = plans.iter().position(|plan| !plans.iter().any(|other| refers_to(plan, other)));
            ordered.push(plans.remove(next.unwrap_or(0)));
        }
        ordered
    }

    async fn run_rounds(&mut self, progress: &mut RepairProgress<'_>) -> Result<SinkReport, Failure> {
        progress.retain_pending(&mut self.plan);
        let mut round = 1;
        loop {
            let before = progress.repaired;
            for plan in self.take_plans() {
                self.repair_table(&plan, progress).await?;
            }
            let obstacles = std::mem::take(&mut self.plan.obstacles);
            let report = self.compare().await?;
            progress.retain_pending(&mut self.plan);
            if self.plan.corrections().next().is_none() {
                return Ok(report);
            }
            if round == ROUNDS_MAX || (round > 1 && progress.repaired == before) {
                obstacles.iter().for_each(|obstacle| tracing::warn!("{obstacle}"));
                return Ok(report);
            }
            round += 1;
        }
    }

    async fn repair_table(
        &mut self,
        plan: &TablePlan,
        progress: &mut RepairProgress<'_>,
    ) -> Result<(), Failure> {
        let scans =
            plan.corrections.partition_point(|one| is_unaddressable(&plan.layout) && !one.action.is_insert());
        let (scanning, others) = plan.corrections.split_at(scans);
        let mut batches =
            Vec::from_iter(scanning.chunks(TRANSACTION_SCANS).chain(others.chunks(TRANSACTION_ROWS)).rev());

        let name = self.tables[plan.table].table().display();
        let mut rejections = 0;
        while let Some(corrections) = batches.pop().filter(|_| rejections < REJECTIONS_MAX) {
            match self.run_transaction(plan, corrections, progress).await {
                Ok(true) => {}
                Ok(false) => break,
                Err(failure) if !is_rejection(&failure) => {
                    return Err(failure.context(&format!("repairing {name}")));
                }
                Err(_) if corrections.len() > 1 => {
                    batches.extend(corrections.chunks(corrections.len().div_ceil(2)).rev())
                }
                Err(failure) => {
                    self.plan.obstacles.insert(format!(
                        "a row of {name} was not repaired: {failure}. If the row was changed or removed on \
                         purpose, exclude it with --offsets"
                    ));
                    rejections += 1;
                }
            }
        }
        Ok(())
    }
}

/// Returns whether a failure is due to one row. The class of integrity violations includes a row for which the
/// table has no partition, although the sink would wait for that partition.
fn is_rejection(failure: &Failure) -> bool {
    failure.class == Class::BadRecord
        || failure.sql_state.as_deref().is_some_and(|state| state.starts_with("23"))
}
