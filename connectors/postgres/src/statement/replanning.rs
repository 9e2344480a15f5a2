//! Keeps the single-row statements of a block from waiting for partitions that they do not need.
//!
//! After five executions of a prepared statement, the server builds a plan for all values. That locks every
//! partition, and takes time for each. A statement that is run with EXECUTE avoids this, but it is parsed
//! again for each row. A block therefore uses EXECUTE, unless it has many rows and no partition is locked.

use std::collections::BTreeMap;

use oncesink_sql::internal::dialect::POSTGRES;

use crate::catalog::Table;

/// Planning a statement for one more partition takes about as long as parsing it this many times.
const ROWS_PER_PARTITION: usize = 3;

/// The declarations of the variables that this module's commands use.
pub(crate) const VARIABLES: &str = "oncesink_replans boolean := true; oncesink_rows bigint;";

/// Returns the commands with which a block chooses prepared statements if they are cheaper. `rows` has the
/// table of each row that the block finds by its key.
pub(crate) fn choice(rows: &[&Table]) -> String {
    let tables = BTreeMap::from_iter(rows.iter().map(|table| (table.oid.0, *table)));
    let partition_count: usize = tables.values().map(|table| table.partition_count).sum();
    if rows.len() <= partition_count * ROWS_PER_PARTITION {
        return String::new();
    }

    // The RAISE releases the locks again, because the statements may need fewer or weaker ones.
    let lock = |table: &&Table| format!("LOCK TABLE {} IN ROW EXCLUSIVE MODE NOWAIT; ", table.sql());
    let locks = String::from_iter(tables.values().filter(|table| table.may_lock).map(lock));
    format!("BEGIN {locks}oncesink_replans := false; RAISE SQLSTATE 'OSINK'; EXCEPTION WHEN OTHERS THEN END;")
}

/// Returns a command that runs a statement in the way that the block has chosen, and sets FOUND.
pub(crate) fn command(statement: &str) -> String {
    format!(
        "IF oncesink_replans THEN {}; GET DIAGNOSTICS oncesink_rows = ROW_COUNT; FOUND := oncesink_rows > 0; \
         ELSE {statement}; END IF",
        execute(statement)
    )
}

/// Returns an EXECUTE that passes the variables of a statement as parameters.
fn execute(statement: &str) -> String {
    let mut variables = Vec::new();
    let mut text = String::new();
    for token in POSTGRES.tokens(statement) {
        if ["\"oncesink value ", "\"oncesink has "].iter().any(|prefix| token.text.starts_with(prefix)) {
            variables.push(token.text);
            text += &format!("${}", variables.len());
        } else {
            text += token.text;
        }
    }

    if let Some(query) = text.strip_prefix("PERFORM") {
        text = format!("SELECT{query}");
    }
    format!("EXECUTE '{}' USING {}", text.replace('\'', "''"), variables.join(", "))
}
