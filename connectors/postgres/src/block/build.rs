//! Collects steps, finds the statements that they can share, and encodes the program.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_sql::internal::sink::{Operation, StepRow};

use super::values::{NULL, OMITTED, Values};
use super::{Block, Input, ProgramStep, StepStatement};
use crate::changes::Step;
use crate::statement::PARAMETERS_MAX;
use crate::statement::single_row::{RowStatements, Shape};

/// The number of steps after which a block is full. The server plans the statements again for each block, so
/// a plan for a small table is not used for long while the table grows.
pub(crate) const STEPS_MAX: usize = 5000;

#[derive(Default)]
pub(crate) struct BlockBuilder<'c> {
    /// The kinds of step, by target and shape. They are sorted, so that similar batches give the same text.
    kinds: BTreeMap<(usize, Shape), StepKind<'c>>,
    steps: Vec<RowStep<'c>>,
    /// The number of values that need a parameter of their own.
    arrays: usize,
}

/// The steps that share a statement.
struct StepKind<'c> {
    id: usize,
    first: &'c Step<'c>,
    steps: usize,
    /// For each column of the table, the number of steps that have it.
    uses: Vec<usize>,
}

struct RowStep<'c> {
    kind: usize,
    changes_index: usize,
    row: StepRow<'c>,
}

impl<'c> BlockBuilder<'c> {
    pub(crate) fn is_full(&self) -> bool {
        self.steps.len() >= STEPS_MAX || self.arrays >= PARAMETERS_MAX
    }

    /// Adds one row of a step.
    pub(crate) fn add(&mut self, step: &'c Step<'c>, row: StepRow<'c>) {
        let table = &step.table_changes.table;
        let used = match step.operation {
            Operation::Lock | Operation::Find if step.table_changes.spared_columns().is_empty() => {
                &step.table_changes.key
            }
            _ => &row.group.columns,
        };
        let id = self.kinds.len();
        let new = || StepKind { id, first: step, steps: 0, uses: vec![0; table.columns.len()] };
        let kind = self.kinds.entry((step.table_changes.target, Shape::new(step, used))).or_insert_with(new);
        kind.steps += 1;
        used.iter().for_each(|column| kind.uses[*column] += 1);
        self.arrays += table.column_types(used).filter(|column_type| column_type.array_oid == 0).count();
        self.steps.push(RowStep { kind: kind.id, changes_index: step.changes_index, row });
    }

    /// Returns the block, unless it has no steps.
    pub(crate) fn finish(self) -> Option<Block> {
        self.steps.first()?;
        let mut values = Values::for_tables(self.kinds.values().map(|kind| &*kind.first.table_changes.table));
        let mut statements = Vec::new();
        let mut numbers = vec![0; self.kinds.len()];
        for ((_, shape), kind) in &self.kinds {
            numbers[kind.id] = statements.len();
            statements.push(kind.statement(shape, &mut values));
        }
        let mut program = Vec::new();
        let mut steps = Vec::with_capacity(self.steps.len());
        for step in &self.steps {
            let statement = numbers[step.kind];
            program.push(statement as i32);
            let subscript = program.len() as i32;
            let sources = step.row.sources.to_vec();
            steps.push(ProgramStep { subscript, statement, changes_index: step.changes_index, sources });
            step.encode(&statements[statement].inputs, &mut values, &mut program);
        }
        Some(Block { cursors: values.cursors(&program), pools: values.pool_types(), statements, steps })
    }
}

impl<'c> StepKind<'c> {
    fn statement(&self, shape: &Shape, values: &mut Values<'c>) -> StepStatement {
        let table_changes = self.first.table_changes;
        let columns: Vec<usize> = (0..self.uses.len()).filter(|column| self.uses[*column] > 0).collect();
        let optional: Vec<usize> =
            columns.iter().copied().filter(|column| self.uses[*column] < self.steps).collect();
        let input = |&column: &usize| {
            let storage = values.storage(table_changes.table.column_type(column)?);
            Some(Input { column, storage, is_optional: optional.contains(&column) })
        };
        StepStatement {
            table: Arc::clone(&table_changes.table),
            operation: self.first.operation,
            inputs: columns.iter().filter_map(input).collect(),
            attempts: RowStatements { step: self.first, shape, columns: &columns, optional: &optional }
                .attempts(),
        }
    }
}

impl<'c> RowStep<'c> {
    /// Appends the place of each input to the program.
    fn encode(&self, inputs: &[Input], values: &mut Values<'c>, program: &mut Vec<i32>) {
        let StepRow { group, index, .. } = self.row;
        let mut cells = group.columns.iter().zip(group.cells(index)).peekable();
        for input in inputs {
            while cells.next_if(|(column, _)| **column < input.column).is_some() {}
            program.push(match cells.next_if(|(column, _)| **column == input.column) {
                Some((_, Some(value))) => values.add(input.storage, value),
                Some((_, None)) => NULL,
                None => OMITTED,
            });
        }
    }
}
