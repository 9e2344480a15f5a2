//! Runs many single-row steps in order on the server, in a fixed number of round trips.
//!
//! A PL/pgSQL block has one statement for each kind of step, and loops over a *program*, which is an array of
//! integers. Each step in it is the number of a statement, followed by the place of each of its values. A
//! block cannot have parameters, so the program and the values are bound to cursors, from which the block
//! reads them.
//!
//! Invariants: the values of records are only ever binary parameters or variables, never SQL text. Nothing
//! remains in the session, and no privileges on tables are needed beyond those of the steps.

mod build;
mod run;
mod text;
mod values;

use std::sync::Arc;

use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::RecordPosition;

pub(crate) use build::{BlockBuilder, STEPS_MAX};

use crate::catalog::Table;
use crate::statement::BoundStatement;
use crate::statement::single_row::RowCommands;

/// Steps that are sent together and run in order.
#[derive(Debug)]
pub(crate) struct Block {
    /// The statements that declare the cursors.
    cursors: Vec<BoundStatement>,
    /// The element type of each array of values.
    pools: Vec<String>,
    statements: Vec<StepStatement>,
    steps: Vec<ProgramStep>,
}

/// What is needed to understand the block's report about a step.
#[derive(Debug)]
struct ProgramStep {
    /// The subscript at which the step begins in the program.
    subscript: i32,
    statement: usize,
    changes_index: usize,
    /// The records that are bad if the row is missing.
    sources: Vec<RecordPosition>,
}

/// The statement for one kind of step.
#[derive(Debug)]
struct StepStatement {
    table: Arc<Table>,
    operation: Operation,
    /// The columns whose values follow the number of the statement in the program.
    inputs: Vec<Input>,
    /// The commands, and those of the fallback if there is one.
    attempts: Vec<RowCommands>,
}

/// A column that a statement reads from the program.
#[derive(Debug)]
struct Input {
    column: usize,
    storage: values::Storage,
    /// Whether some rows omit the column.
    is_optional: bool,
}

impl Block {
    /// Returns the tables for which the block relies on [`Table::omissions`].
    pub(crate) fn tables_with_omissions(&self) -> impl Iterator<Item = &Arc<Table>> {
        let omits = |statement: &&StepStatement| statement.inputs.iter().any(|input| input.is_optional);
        self.statements.iter().filter(omits).map(|statement| &statement.table)
    }

    /// Returns the table of each step that finds its row in a partitioned table.
    fn partitioned_lookups(&self) -> Vec<&Table> {
        let statements = self.steps.iter().map(|step| &self.statements[step.statement]);
        let lookups = statements.filter(|statement| statement.attempts[0].finds_partition);
        lookups.map(|statement| &*statement.table).collect()
    }
}
