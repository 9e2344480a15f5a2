//! Writes the PL/pgSQL text of a block.
//!
//! The block reports each problem as a JSON array: the subscript of the step, and either the caught error or
//! null for a missing row.

use std::ops::Range;

use super::values::{OMITTED, Storage};
use super::{Block, Input, StepStatement};
use crate::statement::{Action, single_row};

const VARIABLES: &str = "#variable_conflict use_column
DECLARE oncesink_values refcursor := 'oncesink_values'; oncesink_arrays refcursor := 'oncesink_arrays';
oncesink_report refcursor := 'oncesink_report'; oncesink_problems text[] := '{}'; oncesink_array record;
oncesink_program int[]; oncesink_ends int[]; oncesink_at int := 1; oncesink_end int;
oncesink_parsing int; oncesink_missing boolean;";

const REPORT_MISSING: &str =
    "oncesink_problems := array_append(oncesink_problems, json_build_array(oncesink_at, NULL)::text);";

/// Reports an error that may be a record's fault, and raises any other again. A check violation without a
/// constraint may mean that a partition is missing. The server does not log a caught error, so this logs the
/// messages that oncesink withholds.
const REPORT_ERROR: &str = r"DECLARE s text; t text; c text; k text; context text; raised boolean; BEGIN
GET STACKED DIAGNOSTICS s = SCHEMA_NAME, t = TABLE_NAME, c = COLUMN_NAME, k = CONSTRAINT_NAME, context = PG_EXCEPTION_CONTEXT;
raised := split_part(context, E'\n', 1) LIKE '%PL/pgSQL%RAISE%';
IF raised OR oncesink_parsing IS NOT NULL OR SQLSTATE LIKE 'P0%' THEN RAISE LOG 'oncesink: a record was rejected: %', SQLERRM;
ELSIF left(SQLSTATE, 2) NOT IN ('21', '22', '23', '27', '44', '54') OR (SQLSTATE = '23514' AND k = '') THEN RAISE;
END IF;
oncesink_problems := array_append(oncesink_problems, json_build_array(oncesink_at, json_build_array(oncesink_parsing,
json_build_array(SQLSTATE, SQLERRM, raised, NULLIF(s, ''), NULLIF(t, ''), NULLIF(c, ''), NULLIF(k, ''))))::text);
END;";

/// The text of a block.
pub(super) struct BlockText {
    body: String,
    /// The range of each statement in the body.
    statements: Vec<Range<usize>>,
}

impl BlockText {
    pub(super) fn new(block: &Block) -> Self {
        let mut text = Self { body: VARIABLES.to_owned(), statements: Vec::new() };
        let mut pools = String::new();
        for (pool, element) in block.pools.iter().enumerate() {
            text.line(&format!("oncesink_pool_{pool} {element}[];"));
            pools += &format!(", oncesink_pool_{pool}");
        }
        text.line(&format!("BEGIN FETCH oncesink_values INTO oncesink_program, oncesink_ends{pools};"));
        text.line("CLOSE oncesink_values;");
        text.line("FOREACH oncesink_end IN ARRAY oncesink_ends LOOP BEGIN");
        text.line("WHILE oncesink_at < oncesink_end LOOP");
        text.choose(block, 0..block.statements.len());
        text.line("END LOOP;");
        if block.is_by_record {
            text.line("EXCEPTION WHEN OTHERS OR assert_failure THEN");
            text.line(&format!("IF oncesink_missing THEN {REPORT_MISSING} ELSE {REPORT_ERROR} END IF;"));
            text.line("oncesink_at := oncesink_end; oncesink_parsing := NULL; oncesink_missing := false;");
        }
        text.line("END; END LOOP;");
        if block.cursors.len() > 1 {
            text.line("CLOSE oncesink_arrays;");
        }
        text.line("OPEN oncesink_report FOR SELECT unnest(oncesink_problems); END");
        text
    }

    /// Returns the commands that run the block and return its problems.
    pub(super) fn sql(&self) -> String {
        format!("DO '{}'; FETCH ALL oncesink_report; CLOSE oncesink_report", self.body.replace('\'', "''"))
    }

    /// Returns the number of the statement that failed, given the context of the error. Its last line reads
    /// like `PL/pgSQL function inline_code_block line 12 at SQL statement`, in the language of the server.
    pub(super) fn failed_statement(&self, context: &str) -> Option<usize> {
        let last = context.lines().next_back().filter(|line| line.contains("inline_code_block"))?;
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
            return self.statement(&block.statements[numbers.start], block.is_by_record);
        }
        let middle = numbers.start + numbers.len() / 2;
        self.line(&format!("IF oncesink_program[oncesink_at] < {middle} THEN"));
        self.choose(block, numbers.start..middle);
        self.line("ELSE");
        self.choose(block, middle..numbers.end);
        self.line("END IF;");
    }

    fn statement(&mut self, statement: &StepStatement, is_by_record: bool) {
        let StepStatement { table, action, inputs, sql } = statement;
        let start = self.body.len();
        self.line("DECLARE");
        let loads: String = inputs
            .iter()
            .zip(1..)
            .filter_map(|(input, nth)| self.declare(statement, input, nth, is_by_record))
            .collect();
        let lock = if *action == Action::Probe { table.row_lock() } else { "" };
        // A custom statement may end with a comment.
        self.line(&format!("BEGIN {loads}\n{sql}{lock}\n; END;"));
        if action.needs_row(table) {
            let report =
                if is_by_record { "oncesink_missing := true; RAISE no_data_found;" } else { REPORT_MISSING };
            self.line(&format!("IF NOT FOUND THEN {report} END IF;"));
        }
        self.line(&format!("oncesink_at := oncesink_at + {};", inputs.len() + 1));
        self.statements.push(start..self.body.len());
    }

    /// Declares the variables of the `nth` input, and returns the commands that load its value.
    fn declare(
        &mut self,
        statement: &StepStatement,
        input: &Input,
        nth: usize,
        is_by_record: bool,
    ) -> Option<String> {
        let (table, column) = (&*statement.table, input.column);
        let (variable, type_sql) =
            (single_row::value(table, column), table.column_type(column)?.stored_sql());
        let place = format!("oncesink_program[oncesink_at + {nth}]");
        self.line(&format!("{variable} {type_sql};"));
        let is_present = single_row::is_present(column);
        if input.is_optional && statement.sql.contains(&is_present) {
            self.line(&format!("{is_present} boolean := {place} <> {OMITTED};"));
        }
        let load = match input.storage {
            Storage::Pool(pool) => format!("{variable} := oncesink_pool_{pool}[{place}]::{type_sql}; "),
            Storage::Arrays(index) => format!(
                "IF {place} > 0 THEN FETCH ABSOLUTE {place} FROM oncesink_arrays INTO oncesink_array; \
                 {variable} := oncesink_array.column{}; END IF; ",
                index + 1
            ),
        };
        if !is_by_record || table.cast(column).is_none() {
            return Some(load);
        }
        // The modifier of a column is part of parsing too, such as the dimensions of a vector.
        let name = &table.columns[column].type_name;
        let has_modifier = column < table.omissions.len() && name.contains('(');
        let check = if has_modifier { format!("PERFORM {variable}::{name}; ") } else { String::new() };
        Some(format!("oncesink_parsing := {column}; {load}{check}oncesink_parsing := NULL; "))
    }
}
