//! Encodes the steps of a batch as requests. This needs no connection, and happens before the transaction
//! begins.
//!
//! Each run of rows gets its own statements, or goes into a [`Block`] with the runs beside it. [`cost`] says
//! which is cheaper. A role that cannot run a block sends a statement for each run, or for each row.
//!
//! Invariant: the steps, their order and the rows that result do not depend on the distance to the server.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError};

use oncesink_engine::{Batch, SinkError};
use oncesink_sql::internal::sink::{BatchChanges, BatchSummary, Operation, add_lock_steps, share_upserts};
use oncesink_sql::plan::{EqualKeys, RecordPosition, TopicMappings};

use crate::block::{Block, BlockBuilder};
use crate::catalog::{Table, may_run_queries};
use crate::changes::{Run, Step};
use crate::cost::{self, IMPOSSIBLE, Prices};
use crate::parameter_types::ParameterTypes;
use crate::parsing;
use crate::statement::{self, StatementReuse, WriteStatement};

/// This many runs can have statements at any distance, so their rows stay in the order of their keys.
const SHORT_BATCH_RUNS: usize = 4;
/// This many rows with the same columns are brought together in one run, and may always have a statement.
const LARGE_GROUP_ROWS: usize = 500;
/// The number of different column lists for which the short runs of a table get their own statements.
const COLUMN_LISTS_MAX: usize = 6;

/// A batch that is encoded as Postgres statements.
#[derive(Debug)]
pub struct EncodedBatch {
    pub(crate) requests: Vec<Request>,
    /// The tables that are written, by their OIDs. Custom statements are not included.
    pub(crate) tables: BTreeMap<u32, Arc<Table>>,
    /// The tables for which some request relies on [`Table::omissions`].
    pub(crate) with_omissions: BTreeMap<u32, Arc<Table>>,
    /// The OIDs of the tables in which a statement that stays prepared finds rows by key.
    pub(crate) with_kept_lookups: BTreeSet<u32>,
    /// The types for which the parameters of custom statements and expressions were encoded.
    pub(crate) parameter_types: Vec<ParameterTypes>,
    pub(crate) truncates: Vec<(Arc<Table>, RecordPosition)>,
    /// Whether a statement can fail because the server cannot parse the text of a value.
    pub(crate) may_fail_to_parse: bool,
    /// Whether some rows may exist already, and would then have to be found in the heirs of their table.
    pub(crate) has_upserts: bool,
    pub(crate) summary: BatchSummary<Table>,
}

/// A part of a batch that is sent on its own.
#[derive(Debug)]
pub(crate) enum Request {
    Statement(Arc<Table>, Operation, WriteStatement),
    Block(Block),
}

/// How often the records of a batch have been tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Attempt {
    First,
    /// Some of the records were rejected before.
    Repeated,
    /// The batch is a single record that becomes a bad record if the server rejects it.
    Last,
}

impl EncodedBatch {
    pub(crate) fn of(mappings: &TopicMappings<Table>, batch: &Batch) -> Result<Self, SinkError> {
        let attempt = match batch.len() {
            1 if batch.is_suspected() => Attempt::Last,
            _ if batch.has_failed_before() => Attempt::Repeated,
            _ => Attempt::First,
        };
        let changes = BatchChanges::new(mappings, batch, &EqualKeys::default())?;
        Ok(Self::new(&changes, attempt, mappings.targets().len()))
    }

    /// `open_tables` is the number of tables that compete for the prepared statements of a session.
    pub(crate) fn new(changes: &BatchChanges<Table>, attempt: Attempt, open_tables: usize) -> Self {
        let mut steps = changes.steps();
        for step in &mut steps {
            // Rows that need few statements anyway stay in the order of their keys.
            if !has_few_shared_runs(step) {
                step.gather_groups(LARGE_GROUP_ROWS);
            }
        }
        add_lock_steps(&mut steps, statement::locks_in_order);

        // Locking in advance only makes deadlocks rarer, which is not worth a scan.
        steps.retain(|step| {
            step.operation != Operation::Lock || !step.table_changes.table.scans_for(&step.table_changes.key)
        });
        let runs =
            Vec::from_iter(steps.iter().flat_map(|step| runs_of(step, &statement::kept_columns(step))));

        let tables = changes
            .table_changes
            .iter()
            .map(|table_changes| &table_changes.table)
            .filter(|table| table.statement.is_none());
        let truncates = changes.table_changes.iter().filter_map(|table_changes| {
            Some((Arc::clone(&table_changes.table), table_changes.changes.truncate()?))
        });
        let mut plan = Self {
            requests: Vec::new(),
            tables: tables.map(|table| (table.oid.0, Arc::clone(table))).collect(),
            with_omissions: BTreeMap::new(),
            with_kept_lookups: BTreeSet::new(),
            parameter_types: parameter_types_of(&runs),
            truncates: truncates.collect(),
            may_fail_to_parse: attempt != Attempt::Last && runs.iter().any(statement::has_parsed_values),
            has_upserts: steps.iter().any(statement::is_upsert),
            summary: changes.summary(),
        };

        if attempt == Attempt::Last {
            runs.iter().for_each(|run| plan.add_statements(run.step, parsing::checks(run)));
        }
        plan.add_runs(&runs, choose_statements(&runs, attempt, open_tables));
        plan
    }

    /// `statements` has an entry for each run. The rows of a run without statements are written one at a
    /// time.
    fn add_runs(&mut self, runs: &[Run<'_>], statements: Vec<Option<Vec<WriteStatement>>>) {
        let mut block = BlockBuilder::default();
        for (run, statements) in runs.iter().zip(statements) {
            if let Some(statements) = statements {
                self.add_whole_run(run, statements, &mut block);
                continue;
            }

            for (nth, row) in run.rows.iter().enumerate() {
                if run.step.table_changes.table.lacks_plpgsql
                    && let only = run.only(nth)
                    && let Some(statements) = statement::for_run(&only, true)
                {
                    self.add_whole_run(&only, statements, &mut block);
                    continue;
                }
                if block.is_full() {
                    self.end_block(&mut block);
                }
                block.add(run.step, *row);
            }
        }
        self.end_block(&mut block);
    }

    fn add_whole_run(
        &mut self,
        run: &Run<'_>,
        statements: Vec<WriteStatement>,
        block: &mut BlockBuilder<'_>,
    ) {
        let table = &run.step.table_changes.table;
        self.end_block(block);

        let mut bound = statements.iter().filter_map(WriteStatement::bound);
        if run.step.operation != Operation::Insert
            && bound.any(|bound| bound.prepared == StatementReuse::Named)
        {
            self.with_kept_lookups.insert(table.oid.0);
        }
        if run.rows.iter().any(|row| row.group.columns.len() < run.columns.len()) {
            self.rely_on_omissions(table);
        }
        self.add_statements(run.step, statements);
    }

    fn add_statements(&mut self, step: &Step<'_>, statements: Vec<WriteStatement>) {
        let request =
            |statement| Request::Statement(Arc::clone(&step.table_changes.table), step.operation, statement);
        self.requests.extend(statements.into_iter().map(request));
    }

    fn end_block(&mut self, builder: &mut BlockBuilder<'_>) {
        if let Some(block) = std::mem::take(builder).finish() {
            block.tables_with_omissions().for_each(|table| self.rely_on_omissions(table));
            self.requests.push(Request::Block(block));
        }
    }

    fn rely_on_omissions(&mut self, table: &Arc<Table>) {
        self.with_omissions.insert(table.oid.0, Arc::clone(table));
    }
}

/// Returns the statements of each run that should have its own.
///
/// Only building the statements of a run shows whether it can have any, and how many. They are built for the
/// runs that seem worth it, and the choice is repeated with their real costs until it needs no further ones.
fn choose_statements(
    runs: &[Run<'_>],
    attempt: Attempt,
    open_tables: usize,
) -> Vec<Option<Vec<WriteStatement>>> {
    let Some(first) = runs.first() else { return Vec::new() };
    let prices = Prices::new(&first.step.table_changes.table.link, open_tables);
    let mut costs = prices.of_runs(runs);

    let is_short_batch =
        runs.iter().filter(|run| run.step.operation != Operation::Lock).count() <= SHORT_BATCH_RUNS;
    let ways = Vec::from_iter(runs.iter().map(|run| required_way(run, attempt, is_short_batch)));
    for (cost, way) in costs.iter_mut().zip(&ways) {
        match way {
            Some(Way::Statements) => cost.in_block = IMPOSSIBLE,
            Some(Way::Block) => cost.alone = IMPOSSIBLE,
            None => {}
        }
    }

    let mut built = Vec::from_iter(runs.iter().map(|_| None));
    loop {
        let are_alone = cost::cheapest(&costs, prices.block);

        let mut has_new_cost = false;
        for (nth, run) in runs.iter().enumerate() {
            if !are_alone[nth] || built[nth].is_some() {
                continue;
            }

            let is_required = ways[nth] == Some(Way::Statements);
            if is_required || admit_columns(run) {
                built[nth] = statement::for_run(run, is_required);
            }
            let cost = &mut costs[nth];
            let estimate = cost.alone;
            match &built[nth] {
                Some(statements) => cost.alone = prices.of_statements(run, statements),
                None => (cost.alone, cost.in_block) = (IMPOSSIBLE, 0),
            }
            has_new_cost |= cost.alone > estimate;
        }

        if !has_new_cost {
            return built
                .into_iter()
                .zip(are_alone)
                .map(|(built, is_alone)| built.filter(|_| is_alone))
                .collect();
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Way {
    /// The run gets statements if it can have any.
    Statements,
    Block,
}

/// Returns how a run is written whatever that costs, if the way can change its result.
///
/// A statement can leave gaps in a sequence where a block would not, and a user's query sees other rows in
/// it. The distance must not change a row, so only the shape of the batch decides for such a run.
fn required_way(run: &Run<'_>, attempt: Attempt, is_short_batch: bool) -> Option<Way> {
    let table = &*run.step.table_changes.table;
    let suits_statements = || run.rows.len() >= LARGE_GROUP_ROWS || (is_short_batch && admit_columns(run));
    // Such rows can be valid together although each one alone is not.
    let is_checked_together =
        statement::is_self_referential(run) || (table.has_deferrable_index && run.rows.len() > 1);

    if table.lacks_plpgsql || (attempt != Attempt::First && is_checked_together) {
        Some(Way::Statements)
    } else if run.step.operation != Operation::Lock && (is_checked_together || may_run_queries(table)) {
        Some(if suits_statements() { Way::Statements } else { Way::Block })
    } else {
        (statement::has_sequences_to_spare(run) && suits_statements()).then_some(Way::Statements)
    }
}

/// Returns the distinct statements whose parameters these runs send.
fn parameter_types_of(runs: &[Run<'_>]) -> Vec<ParameterTypes> {
    let mut used = BTreeSet::new();
    for run in runs {
        let all = &run.step.table_changes.table.parameter_types;
        used.extend(all.iter().filter(|types| run.columns.contains(&types.first_column)));
    }
    used.into_iter().cloned().collect()
}

/// Splits a step into runs. Upserts that differ only in the `kept` columns share one.
fn runs_of<'s>(step: &'s Step<'s>, kept: &[usize]) -> Vec<Run<'s>> {
    share_upserts(step.runs(|column| step.table_changes.table.defaults_to_null(column)), kept)
}

fn has_few_shared_runs(step: &Step<'_>) -> bool {
    let kept = statement::kept_columns(step);
    !kept.is_empty() && !step.is_ordered && runs_of(step, &kept).len() <= SHORT_BATCH_RUNS
}

/// Returns whether a statement may name the columns of this run. Each list of columns is a new entry in the
/// server's statement statistics, and a few optional fields make thousands of lists.
fn admit_columns(run: &Run<'_>) -> bool {
    if run.rows.len() >= LARGE_GROUP_ROWS || !run.kept.is_empty() {
        return true;
    }

    let mut lists = run.step.table_changes.table.column_lists.lock().unwrap_or_else(PoisonError::into_inner);
    if lists.len() < COLUMN_LISTS_MAX && !lists.contains(&run.columns) {
        lists.push(run.columns.clone());
    }
    lists.contains(&run.columns)
}
