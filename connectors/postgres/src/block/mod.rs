//! Runs many single-row steps in order on the server, in a fixed number of round trips.
//!
//! A PL/pgSQL block has one statement for each kind of step, and loops over a *program*, which is an array of
//! integers. Each step in it is the number of a statement, followed by the place of each of its values. A block
//! cannot have parameters, so the program and the values are bound to cursors, from which the block reads them.
//!
//! Invariants: the values of records are only ever binary parameters or variables, never SQL text. Nothing
//! remains in the session, and no privileges on tables are needed beyond those of the steps.

mod build;
mod run;
mod text;
mod values;

use std::sync::Arc;

use oncesink_sql::plan::RecordPosition;

pub(crate) use build::BlockBuilder;
pub(crate) use run::may_come_from_parsing;

use crate::catalog::Table;
use crate::statement::{Action, BoundStatement};

/// Steps that are sent together and run in order.
#[derive(Debug)]
pub(crate) struct Block {
    /// The statements that declare the cursors.
    cursors: Vec<BoundStatement>,
    /// The element type of each array of values.
    pools: Vec<String>,
    statements: Vec<StepStatement>,
    /// The steps that can make a record bad, in the order of the program. A step has one entry for each record.
    sources: Vec<StepSource>,
    /// Whether a rejected record is rolled back and reported, instead of failing the block.
    is_by_record: bool,
}

/// The statement for one kind of step.
#[derive(Debug)]
struct StepStatement {
    table: Arc<Table>,
    action: Action,
    /// The columns whose values follow the number of the statement in the program.
    inputs: Vec<Input>,
    sql: String,
}

/// A column that a statement reads from the program.
#[derive(Debug)]
struct Input {
    column: usize,
    storage: values::Storage,
    /// Whether some rows omit the column.
    is_optional: bool,
}

#[derive(Debug)]
struct StepSource {
    /// The subscript at which the step begins in the program.
    at: usize,
    statement: usize,
    record: RecordPosition,
}

impl Block {
    /// Returns the tables for which the block relies on [`Table::omissions`].
    pub(crate) fn tables_with_omissions(&self) -> impl Iterator<Item = &Table> {
        let omits = |statement: &&StepStatement| statement.inputs.iter().any(|input| input.is_optional);
        self.statements.iter().filter(omits).map(|statement| &*statement.table)
    }
}
