//! Collects steps, finds the statements that they can share, and encodes the program.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_sql::plan::{
    Changes, EncodedCellIter, MergeRules, Mode, RecordPosition, SelectedRows, WriteTarget,
};

use super::values::{NULL, OMITTED, Values};
use super::{Block, Input, StepSource, StepStatement};
use crate::catalog::Table;
use crate::statement::single_row::{self, Shape};
use crate::statement::{Action, VALUES_PARAMETERS_MAX};

/// The number of steps after which a block is full. The server plans the statements again for each block, so
/// a plan for a small table is not used for long while the table grows.
const STEPS_MAX: usize = 5000;

pub(crate) struct BlockBuilder<'c> {
    targets: &'c [WriteTarget<Table>],
    /// The kinds of step, by target and shape. They are sorted, so that similar batches give the same text.
    kinds: BTreeMap<(usize, Shape), StepKind<'c>>,
    steps: Vec<Step<'c>>,
    /// The number of values that need a parameter of their own.
    arrays: usize,
}

/// The steps that share a statement.
struct StepKind<'c> {
    id: usize,
    merge: &'c MergeRules,
    steps: usize,
    /// For each column of the table, the number of steps that have it.
    uses: Vec<usize>,
}

struct Step<'c> {
    kind: usize,
    columns: &'c [usize],
    cells: EncodedCellIter<'c>,
    /// The records that are bad if the step finds no row.
    sources: &'c [RecordPosition],
    /// The step's only record, if the batch is written record by record.
    record: Option<RecordPosition>,
}

impl<'c> BlockBuilder<'c> {
    pub(crate) fn new(targets: &'c [WriteTarget<Table>]) -> Self {
        Self { targets, kinds: BTreeMap::new(), steps: Vec::new(), arrays: 0 }
    }

    /// Returns whether a step of these changes belongs in a new block. The steps of one record stay together,
    /// so that they can be rolled back together.
    pub(crate) fn is_full(&self, changes: &Changes) -> bool {
        let continues_record = |step: &Step<'_>| step.record.is_some() && step.record == changes.record();
        (self.steps.len() >= STEPS_MAX || self.arrays >= VALUES_PARAMETERS_MAX)
            && !self.steps.last().is_some_and(continues_record)
    }

    /// Adds a step that applies an action to the `nth` chosen row.
    pub(crate) fn add(
        &mut self,
        index: usize,
        changes: &'c Changes,
        action: Action,
        chosen: SelectedRows<'c>,
        nth: usize,
    ) {
        let (target, merge, columns) =
            (&self.targets[index], changes.merge(), chosen.group.columns.as_slice());
        let used = match action {
            Action::Truncate => &[],
            Action::Probe => target.key.as_slice(),
            _ => columns,
        };
        let shape = Shape::new(target, merge, action, used);
        let sources = chosen.sources.get(nth).map(Vec::as_slice).unwrap_or_default();
        if (action == Action::Update && !shape.updates) || (action == Action::Probe && sources.is_empty()) {
            return;
        }
        let id = self.kinds.len();
        let new = || StepKind { id, merge, steps: 0, uses: vec![0; target.table.columns.len()] };
        let kind = self.kinds.entry((index, shape)).or_insert_with(new);
        kind.steps += 1;
        used.iter().for_each(|column| kind.uses[*column] += 1);
        self.arrays +=
            target.table.column_types(used).filter(|column_type| column_type.array_oid == 0).count();
        self.steps.push(Step {
            kind: kind.id,
            columns,
            cells: chosen.cells(nth),
            sources,
            record: changes.record(),
        });
    }

    /// Returns the block of the steps so far, if there are any, and begins a new one.
    pub(crate) fn take(&mut self) -> Option<Block> {
        let is_by_record = self.steps.first()?.record.is_some();
        let Self { targets, kinds, steps, .. } = std::mem::replace(self, Self::new(self.targets));
        let (mut values, mut statements, mut numbers) = (Values::default(), Vec::new(), vec![0; kinds.len()]);
        for ((target, shape), kind) in &kinds {
            numbers[kind.id] = statements.len();
            statements.push(kind.statement(&targets[*target], shape, is_by_record, &mut values));
        }
        let (mut program, mut ends, mut sources) = (Vec::new(), Vec::new(), Vec::new());
        for of_record in steps.chunk_by(|one, next| one.record == next.record) {
            for step in of_record {
                let (at, statement) = (program.len() + 1, numbers[step.kind]);
                let records = if is_by_record { step.record.as_slice() } else { step.sources };
                sources.extend(records.iter().map(|&record| StepSource { at, statement, record }));
                program.push(statement as i32);
                step.encode(&statements[statement].inputs, &mut values, &mut program);
            }
            ends.push(program.len() as i32 + 1);
        }
        let cursors = values.cursors(&program, &ends);
        Some(Block { cursors, pools: values.pool_types(), statements, sources, is_by_record })
    }
}

impl StepKind<'_> {
    fn statement<'c>(
        &self,
        target: &'c WriteTarget<Table>,
        shape: &Shape,
        is_by_record: bool,
        values: &mut Values<'c>,
    ) -> StepStatement {
        let columns: Vec<usize> = (0..self.uses.len()).filter(|column| self.uses[*column] > 0).collect();
        let optional: Vec<usize> =
            columns.iter().copied().filter(|column| self.uses[*column] < self.steps).collect();
        let input = |&column: &usize| {
            let storage = values.storage(target.table.column_type(column)?);
            Some(Input { column, storage, is_optional: optional.contains(&column) })
        };
        let action = shape.action;
        let is_upsert = action == Action::Insert && target.mode == Mode::Upsert;
        // Catching an error costs a subtransaction for each row, so the merged write tries without that.
        let sql = if is_by_record && is_upsert && target.table.may_require_more {
            single_row::upsert_or_update(target, self.merge, shape, &columns, &optional)
        } else {
            single_row::sql(target, self.merge, action, &columns, &optional)
        };
        StepStatement {
            table: Arc::clone(&target.table),
            action,
            inputs: columns.iter().filter_map(input).collect(),
            sql,
        }
    }
}

impl<'c> Step<'c> {
    /// Appends the place of each input to the program.
    fn encode(&self, inputs: &[Input], values: &mut Values<'c>, program: &mut Vec<i32>) {
        let mut cells = self.columns.iter().zip(self.cells.clone()).peekable();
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
