//! Tests that the connector writes each record exactly once. Needs a database, but no Kafka.

use oncesink::testing::{Kit, PostgresTarget};

/// Gives the kit the tables, the options, a generator of records, and a query that reads the rows back.
pub(crate) fn kit() -> Kit<PostgresTarget> {
    Kit::postgres()
        .schema(
            "CREATE TABLE movements (account bigint, cents bigint);
             CREATE TABLE balances (account bigint PRIMARY KEY, cents bigint)",
        )
        .config("largest_cents = 1000000")
        .records(|n| format!("{{\"account\":{},\"cents\":{n}}}", n % 7))
        .rows("SELECT 'movement', account, cents FROM movements UNION ALL SELECT 'balance', account, cents FROM balances")
}
