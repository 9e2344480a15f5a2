//! Loads the expected rows of one table into the database, and compares them with the stored ones.

use oncesink_engine::Failure;

use super::compare::TableComparison;
use super::doubts::{Cause, Causes, Doubts, Evidence, Scope, list};
use super::layout::ComparisonLayout;
use super::model::{ExpectedRow, ExpectedRows, TableModel};
use super::repair::TablePlanner;
use super::report::{RecordCounts, TableReport, VerificationGap, VerifyOutcome};
use super::run::Verification;
use super::scratch::ScratchTable;
use super::tally::{Tally, Totals};
use super::topics::is_outage;
use super::{RowVisitor, VerifiableDatabase, query};

/// What was loaded into a scratch table.
#[derive(Default)]
struct Loaded {
    doubts: Doubts,
    has_absent_keys: bool,
    has_uncommitted_inserts: bool,
    /// The number of rows with a value that the database does not accept.
    rejected: u64,
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    pub(super) async fn compare_table(
        &mut self,
        tx: &mut D::Tx,
        index: usize,
        causes: &mut [Causes],
        records: &mut RecordCounts,
    ) -> Result<TableReport, Failure> {
        let (scratch, loaded) = self.load(tx, index, causes).await?;
        if loaded.rejected > 0 {
            let message = "the database rejects values of records that have no dead letter";
            causes[index].add(
                Cause::RejectedRecords,
                Scope::OtherRows,
                Evidence::Possible,
                Some(loaded.rejected),
                message,
            );
        }

        let model = &self.tables[index];
        let causes = &causes[index];
        let layout = ComparisonLayout::new::<D>(model, self.request.repair.is_some());
        let mut planner = self
            .request
            .repair
            .map(|options| TablePlanner::new(model, &self.sources, options, self.plan.room()));
        let tally = Tally::new(&layout, causes, &self.sources, self.request, planner.as_mut());
        let mut comparison = TableComparison::new(model, &layout, causes, &self.sources, tally);

        // Equal checksums would not show these rows.
        let has_unverified =
            !loaded.doubts.within(causes.select(|reach| reach.evidence >= Evidence::Certain)).is_empty();
        let needs_rows = has_unverified || loaded.has_absent_keys || loaded.has_uncommitted_inserts;

        let rows_if_equal = match needs_rows {
            true => None,
            false => {
                query::count_if_equal::<D>(tx, model.table().downcast(), &scratch.table, &layout).await?
            }
        };
        if rows_if_equal.is_none() {
            let mut failure = None;
            let visit: &mut RowVisitor<'_> =
                &mut |row| failure = comparison.push(row).err().or(failure.take());
            D::scan(tx, &query::sorted_rows::<D>(model, &scratch.table, &layout), visit).await?;
            failure.map_or(Ok(()), Err)?;
            comparison.end_group();
        }
        let rows = rows_if_equal.unwrap_or(comparison.stored_rows);

        let examined = self.columns_to_examine(model);
        // If the role cannot read these columns, removing the scratch table makes the transaction usable again.
        let empty =
            match query::empty_columns::<D>(tx, model.table().downcast(), &scratch.table, &examined).await {
                Err(failure) if is_outage(&failure) => return Err(failure),
                found => found.unwrap_or_default(),
            };
        scratch.remove(tx).await?;
        records.bad += comparison.rejected_rows;
        records.replayed = records.replayed.saturating_sub(comparison.rejected_rows);

        let Totals { counts, examples, unverified_examples, mut gaps } = comparison.tally.finish();
        let names = |is_wanted: &dyn Fn(usize) -> bool| {
            let columns = model.table().columns().iter().enumerate();
            Vec::from_iter(
                columns.filter(|(index, _)| is_wanted(*index)).map(|(_, column)| column.name.clone()),
            )
        };
        let is_computed = |column| model.destination.computed.contains(&column);
        for column in names(&is_computed) {
            let message = format!(
                "column {column} is computed by a SQL expression, which may have side effects. The expression \
                 was not run, so this column was not compared"
            );
            gaps.push(VerificationGap::new("column_expression", message));
        }
        let filled = names(&|column| examined.contains(&column) && !empty.contains(&column));
        if let Some(filled) = list(&filled).filter(|_| self.request.predecessor.is_some()) {
            let message = format!(
                "the table has values in {filled}, which the mappings do not write. If the connector wrote \
                 them, add them to the mapping"
            );
            gaps.push(VerificationGap::new("unwritten_column", message));
        }
        gaps.extend(self.sources.predecessor.as_ref().and_then(|group| group.repeated_triggers(model)));

        let uncommitted = comparison.uncommitted.unwrap_or_default();
        let has_other_effects = |topic: &str| self.has_several_targets(topic);
        let report = TableReport {
            table: model.table().display(),
            result: VerifyOutcome::from_counts(counts, &gaps),
            rows,
            counts,
            columns: names(&|column| model.is_compared(column)),
            unwritten_columns: names(&|column| !model.is_compared(column) && !is_computed(column)),
            empty_columns: names(&|column| empty.contains(&column)),
            uncommitted: uncommitted.finish(model, layout.identity, causes, &self.sources, has_other_effects),
            examples,
            unverified_examples,
            not_verified: gaps,
            repairable: planner.as_ref().map(TablePlanner::counts),
            not_repaired: planner.as_ref().map(TablePlanner::left_rows).unwrap_or_default(),
        };
        self.plan.tables.extend(planner.map(|planner| planner.into_plan(layout)));
        Ok(report)
    }

    /// Returns the unwritten columns for which it matters whether they hold data. Before a takeover, data in any
    /// of them suggests that the mapping is incomplete.
    fn columns_to_examine(&self, model: &TableModel) -> Vec<usize> {
        let is_takeover = self.request.predecessor.is_some()
            && !model.destination.only_updates
            && model.seen.written.contains(&true);

        let mut columns = model.unwritten_columns();
        columns.retain(|column| is_takeover || model.destination.collecting.contains_key(column));
        columns
    }

    fn has_several_targets(&self, topic: &str) -> bool {
        let mappings = self.sink.mappings();
        let tables = self.tables.iter().filter(|model| model.destination.topics.contains(topic));
        tables.count() + mappings.custom_sql(topic).len() + mappings.absent_tables(topic).len() > 1
    }

    /// Creates the scratch table of a table, with its expected rows.
    async fn load(
        &mut self,
        tx: &mut D::Tx,
        index: usize,
        causes: &[Causes],
    ) -> Result<(ScratchTable<D>, Loaded), Failure> {
        // Many savepoints in one transaction slow down all sessions of Postgres, so the first attempt has none.
        let mut uses_savepoints = false;
        'attempts: loop {
            let (mut scratch, mut loaded) =
                (ScratchTable::create(tx, &self.tables[index], &[]).await?, Loaded::default());
            let mut expected = ExpectedRows::new(
                &self.tables,
                causes,
                index,
                &self.sources,
                &mut self.storage,
                self.request.repair.is_some(),
            )?;

            while let Some(chunk) = expected.next()? {
                let mut rows = Vec::with_capacity(chunk.len());
                for ExpectedRow { row, notes } in chunk {
                    loaded.doubts |= notes.doubts.all();
                    loaded.has_absent_keys |= notes.is_absent;
                    loaded.has_uncommitted_inserts |= notes.doubts.is_uncommitted_insert;
                    rows.push(scratch.row(&row, &notes)?);
                }

                if uses_savepoints {
                    loaded.rejected += scratch.insert_valid(tx, &rows).await?;
                } else if !scratch.insert(tx, &rows).await? {
                    scratch.remove(tx).await?;
                    uses_savepoints = true;
                    continue 'attempts;
                }
            }
            return Ok((scratch, loaded));
        }
    }
}
