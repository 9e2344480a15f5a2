//! Encodes the steps of a batch as requests. This needs no connection, and happens before the transaction
//! begins.
//!
//! A statement for a whole run of rows costs the server least, but it costs round trips. So if a batch has many
//! runs, only the long ones get their own statements, and all other rows go into a [`Block`]. The order of the
//! rows is the same either way.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};

use oncesink_sql::internal::sink::{BatchChanges, BatchSummary, Operation};
use oncesink_sql::plan::RecordPosition;

use crate::block::{Block, BlockBuilder};
use crate::catalog::Table;
use crate::parsing;
use crate::sink::{Run, Step};
use crate::statement::{self, WriteStatement};

/// This many runs take about as many round trips as a block.
const FEW_RUNS: usize = 4;
/// A run of this many rows is worth its own statement, even if that splits a block in two.
const LONG_RUN_ROWS: usize = 500;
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
    pub(crate) truncates: Vec<(Arc<Table>, RecordPosition)>,
    /// Whether a statement can fail because the server cannot parse the text of a value.
    pub(crate) may_fail_to_parse: bool,
    /// Whether some request uses [`Table::row_lock`].
    pub(crate) locks_rows: bool,
    pub(crate) summary: BatchSummary<Table>,
}

/// A part of a batch that is sent on its own.
#[derive(Debug)]
pub(crate) enum Request {
    Statement(Arc<Table>, Operation, WriteStatement),
    Block(Block),
}

impl EncodedBatch {
    pub(crate) fn new(changes: &BatchChanges<Table>) -> Self {
        let mut steps = changes.steps();
        steps.iter_mut().for_each(|step| step.gather_groups(LONG_RUN_ROWS));
        let runs = Vec::from_iter(
            steps.iter().flat_map(|step| step.runs(|column| step.work.table.defaults_to_null(column))),
        );
        let tables = changes.work.iter().map(|work| &work.table).filter(|table| table.statement.is_none());
        let truncates =
            changes.work.iter().filter_map(|work| Some((Arc::clone(&work.table), work.changes.truncate()?)));
        let mut plan = Self {
            requests: Vec::new(),
            tables: tables.map(|table| (table.oid.0, Arc::clone(table))).collect(),
            with_omissions: BTreeMap::new(),
            truncates: truncates.collect(),
            may_fail_to_parse: !changes.is_last_attempt && runs.iter().any(parsing::has_parsed_values),
            locks_rows: steps.iter().any(statement::locks_rows),
            summary: changes.summary(),
        };
        if changes.is_last_attempt {
            runs.iter().for_each(|run| plan.add_statements(run.step, parsing::checks(run)));
        }
        plan.add_runs(&runs);
        plan
    }

    fn add_runs(&mut self, runs: &[Run<'_>]) {
        let mut block = BlockBuilder::default();
        for run in runs {
            let is_worth_it =
                run.rows.len() >= LONG_RUN_ROWS || (runs.len() <= FEW_RUNS && admit_columns(run));
            if is_worth_it && let Some(statements) = statement::for_run(run) {
                self.end_block(&mut block);
                self.add_statements(run.step, statements);
                if run.rows.iter().any(|row| row.group.columns.len() < run.columns.len()) {
                    self.rely_on_omissions(&run.step.work.table);
                }
                continue;
            }
            for row in run.rows {
                if block.is_full() {
                    self.end_block(&mut block);
                }
                block.add(run.step, *row);
            }
        }
        self.end_block(&mut block);
    }

    fn add_statements(&mut self, step: &Step<'_>, statements: Vec<WriteStatement>) {
        let request = |statement| Request::Statement(Arc::clone(&step.work.table), step.operation, statement);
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

/// Returns whether a statement may name the columns of this run. Each list of columns is a new entry in the
/// server's statement statistics, and a few optional fields make thousands of lists.
fn admit_columns(run: &Run<'_>) -> bool {
    let mut lists = run.step.work.table.column_lists.lock().unwrap_or_else(PoisonError::into_inner);
    if lists.len() < COLUMN_LISTS_MAX && !lists.contains(&run.columns) {
        lists.push(run.columns.clone());
    }
    lists.contains(&run.columns)
}
