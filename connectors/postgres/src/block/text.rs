//! Writes the PL/pgSQL text of a block.
//!
//! The block returns the subscripts of the steps whose rows are missing. Only a search catches errors, and
//! returns them too. One handler surrounds its loop, because a handler for each row would cost a transaction
//! ID for each. Variables survive the rollback, so the search knows the failed step. It repeats the steps
//! since the previous error, and continues in a new subtransaction.

use std::ops::Range;

use super::values::{OMITTED, Storage};
use super::{Block, Input, StepStatement};
use crate::catalog::Table;
use crate::statement::replanning;
use crate::statement::single_row::{self, RowCommands};
use crate::store::classify::without_wrapper;

/// [`without_wrapper`] recognizes a block by the first line.
const VARIABLES: &str = "#variable_conflict use_column
DECLARE oncesink_values refcursor := 'oncesink_values'; oncesink_arrays refcursor := 'oncesink_arrays';
oncesink_report refcursor := 'oncesink_report'; oncesink_missing int[] := '{}'; oncesink_array record;
oncesink_program int[]; oncesink_at int := 1; oncesink_end int;";

const SEARCH_VARIABLES: &str = "oncesink_start int; oncesink_failures int[];
oncesink_failed int[] := '{}'; oncesink_errors text[] := '{}'; oncesink_raised text[] := '{}';";

const SEARCH_BEGINNING: &str = "oncesink_failures := array_fill(0, ARRAY[oncesink_end]);
WHILE oncesink_at <= cardinality(oncesink_program) LOOP oncesink_start := oncesink_at; BEGIN";

/// Errors of the connection, the transaction, locks and the server end the search. The server does not log a
/// caught error, so this logs the messages that a dead letter withholds.
const SEARCH_END: &str = "oncesink_end := cardinality(oncesink_program);
EXCEPTION WHEN OTHERS OR assert_failure THEN DECLARE s text; t text; c text; k text; context text; raised boolean; BEGIN
IF left(SQLSTATE, 2) IN ('08', '0A', '25', '40', '53', '55', '57', '58') THEN RAISE; END IF;
GET STACKED DIAGNOSTICS s = SCHEMA_NAME, t = TABLE_NAME, c = COLUMN_NAME, k = CONSTRAINT_NAME, context = PG_EXCEPTION_CONTEXT;
raised := split_part(context, chr(10), 1) LIKE '%PL/pgSQL%RAISE%';
IF raised OR SQLSTATE LIKE 'P0%' THEN oncesink_raised := array_append(oncesink_raised, SQLERRM); END IF;
oncesink_failed := array_append(oncesink_failed, oncesink_at);
oncesink_errors := array_append(oncesink_errors,
json_build_array(SQLSTATE, SQLERRM, raised, NULLIF(s, ''), NULLIF(t, ''), NULLIF(c, ''), NULLIF(k, ''))::text);
oncesink_failures[oncesink_at] := oncesink_failures[oncesink_at] + 1;
oncesink_end := oncesink_at - 1; oncesink_at := oncesink_start;
END; END; END LOOP;
IF oncesink_raised <> '{}' THEN RAISE LOG 'oncesink: rows were rejected with these messages: %', oncesink_raised; END IF;
OPEN oncesink_report FOR SELECT * FROM unnest(oncesink_failed || oncesink_missing, oncesink_errors);";

/// The text of a block.
pub(super) struct BlockText {
    body: String,
    is_search: bool,
    /// The range of each statement in the body.
    statements: Vec<Range<usize>>,
}

impl BlockText {
    pub(super) fn new(block: &Block, is_search: bool) -> Self {
        let mut text = Self { body: VARIABLES.to_owned(), is_search, statements: Vec::new() };
        text.line(replanning::VARIABLES);
        if is_search {
            text.line(SEARCH_VARIABLES);
        }
        let mut pools = String::new();
        for (pool, element) in block.pools.iter().enumerate() {
            text.line(&format!("oncesink_pool_{pool} {element}[];"));
            pools += &format!(", oncesink_pool_{pool}");
        }
        text.line(&format!("BEGIN FETCH oncesink_values INTO oncesink_program{pools};"));
        text.line("CLOSE oncesink_values; oncesink_end := cardinality(oncesink_program);");
        text.line(&replanning::choice(&block.partitioned_lookups()));

        if is_search {
            text.line(SEARCH_BEGINNING);
        }
        text.line("WHILE oncesink_at <= oncesink_end LOOP");
        text.choose(block, 0..block.statements.len());
        text.line("END LOOP;");
        text.line(if is_search {
            SEARCH_END
        } else {
            "OPEN oncesink_report FOR SELECT unnest(oncesink_missing), NULL::text;"
        });

        if block.cursors.len() > 1 {
            text.line("CLOSE oncesink_arrays;");
        }
        text.line("END");
        text
    }

    /// Returns the commands that run the block and return its result. The statement statistics keep each text
    /// of a DO, but leave out the literals of a SELECT. So the block is a literal, which a constant DO runs.
    pub(super) fn sql(&self) -> String {
        let block = format!("DO '{}'", self.body.replace('\'', "''"));
        format!(
            "SELECT WHERE set_config('oncesink.block', '{}', true) IS NULL; \
             DO 'BEGIN EXECUTE current_setting(''oncesink.block''); END'; \
             FETCH ALL oncesink_report; CLOSE oncesink_report",
            block.replace('\'', "''")
        )
    }

    /// Returns the number of the statement that failed, given the context of the error. Its last line reads
    /// like `PL/pgSQL function inline_code_block line 12 at SQL statement`, in the language of the server.
    pub(super) fn failed_statement(&self, context: &str) -> Option<usize> {
        let last =
            without_wrapper(context).lines().next_back().filter(|line| line.contains("inline_code_block"))?;
        let line: usize = last.split(|c: char| !c.is_ascii_digit()).find_map(|word| word.parse().ok())?;
        let (at, _) = self.body.match_indices('\n').nth(line.checked_sub(2)?)?;
        self.statements.iter().position(|range| range.contains(&at))
    }

    fn line(&mut self, line: &str) {
        self.body.extend(["\n", line]);
    }

    /// Writes a binary search for the statement of the current step.
    fn choose(&mut self, block: &Block, numbers: Range<usize>) {
        if numbers.len() == 1 {
            return self.statement(&block.statements[numbers.start]);
        }
        let middle = numbers.start + numbers.len() / 2;
        self.line(&format!("IF oncesink_program[oncesink_at] < {middle} THEN"));
        self.choose(block, numbers.start..middle);
        self.line("ELSE");
        self.choose(block, middle..numbers.end);
        self.line("END IF;");
    }

    fn statement(&mut self, statement: &StepStatement) {
        let start = self.body.len();
        if self.is_search {
            for (failures, commands) in statement.attempts.iter().enumerate() {
                self.line(&format!("IF oncesink_failures[oncesink_at] = {failures} THEN"));
                self.commands(statement, commands);
                self.line("END IF;");
            }
        } else {
            self.commands(statement, &statement.attempts[0]);
        }

        self.line(&format!("oncesink_at := oncesink_at + {};", statement.inputs.len() + 1));
        self.statements.push(start..self.body.len());
    }

    fn commands(&mut self, statement: &StepStatement, commands: &RowCommands) {
        let StepStatement { table, inputs, .. } = statement;
        let RowCommands { first, locks_row, finds_partition, if_found, if_missing } = commands;
        let lock = if *locks_row { table.row_lock() } else { "" };
        let first = format!("{first}{lock}");
        let mut sql = if *finds_partition {
            format!("{};", replanning::command(&first))
        } else {
            // A custom statement may end with a comment.
            format!("{first}\n;")
        };
        if if_found.is_some() || if_missing.is_some() {
            let [found, missing] = [if_found, if_missing].map(|command| command.as_deref().unwrap_or("NULL"));
            sql += &format!(" IF FOUND THEN {found}; ELSE {missing}; END IF;");
        }

        self.line("DECLARE");
        let loads: String =
            inputs.iter().zip(1..).filter_map(|(input, nth)| self.declare(table, &sql, input, nth)).collect();
        self.line(&format!("BEGIN {loads}\n{sql} END;"));
    }

    /// Declares the variables of the `nth` input, and returns the commands that load its value.
    fn declare(&mut self, table: &Table, sql: &str, input: &Input, nth: usize) -> Option<String> {
        let column = input.column;
        let variable = single_row::value(table, column);
        let type_sql = table.variable_type(column)?;
        let place = format!("oncesink_program[oncesink_at + {nth}]");
        self.line(&format!("{variable} {type_sql};"));
        let is_present = single_row::is_present(column);
        if input.is_optional && sql.contains(&is_present) {
            self.line(&format!("{is_present} boolean := {place} <> {OMITTED};"));
        }
        Some(match input.storage {
            Storage::Pool(pool) => format!("{variable} := oncesink_pool_{pool}[{place}]::{type_sql}; "),
            Storage::Arrays(index) => format!(
                "IF {place} > 0 THEN FETCH ABSOLUTE {place} FROM oncesink_arrays INTO oncesink_array; \
                 {variable} := oncesink_array.column{}; END IF; ",
                index + 1
            ),
        })
    }
}
