//! The tables of a contender, and the queries that differ between Postgres and MySQL.

pub(crate) mod mysql;
pub(crate) mod postgres;

use oncesink_test_support::database::Database;
use oncesink_test_support::driver::{Server, sql};

use crate::accounts;
use crate::contender::Kind;
use crate::orders::{Mode, TOPIC};

/// Returns the URL of an empty schema or database for a contender. On Postgres, the command gets the default
/// schema, so that its tables are easy to find after `--keep`.
pub(crate) async fn url_for(server: &Server, kind: Kind) -> String {
    match (server, kind) {
        (Server::Postgres(server), Kind::Oncesink) => server.url().to_owned(),
        _ => server.create(&format!("million_{kind}"), false).await.admin,
    }
}

/// Creates the table `orders`. Unless it holds sums, the view `written` shows how often each order was written.
pub(crate) async fn create_tables(database: &Database, mode: Mode) {
    let view = match mode {
        Mode::Add => return database.execute(accounts::TABLE).await,
        Mode::Upsert => "SELECT partition_id, seq, times, amount FROM orders",
        Mode::Insert => {
            "SELECT partition_id, seq, count(*) AS times, sum(amount) AS amount
             FROM orders GROUP BY partition_id, seq"
        }
    };
    let mut extras = vec!["CONSTRAINT known CHECK (customer >= 0)"];
    if mode == Mode::Insert && matches!(database, Database::Mysql(_)) {
        // `Dialect::written` relies on this index.
        extras.push("KEY place (partition_id, seq)");
    }
    sql::create_orders(database, TOPIC, mode == Mode::Upsert, &extras).await;
    database.execute(&format!("CREATE VIEW written AS {view}")).await;
}

/// Returns the type that makes a `CAST` return a 64-bit integer.
pub(crate) fn integer_type(database: &Database) -> &'static str {
    if matches!(database, Database::Mysql(_)) { "SIGNED" } else { "bigint" }
}

/// The SQL for one kind of database server.
pub(crate) struct Dialect {
    /// The command's `kind`.
    pub(crate) kind: &'static str,
    /// Creates a trigger that delays each transaction by the milliseconds that `set_delay` sets.
    pub(crate) throttle: &'static str,
    pub(crate) set_delay: fn(i64) -> String,
    /// Selects the sequence number that follows the last row of each partition.
    pub(crate) written: &'static str,
    /// Selects the sessions from these client ports that are writing rows.
    pub(crate) writing: fn(&[u16]) -> String,
    /// Counts the inserts that wait for a row lock.
    pub(crate) waiting: &'static str,
    /// Counts the dead letters, their attempts, the distinct bad orders, the valid orders, the invalid
    /// amounts and the check violations. `@bad` stands for the condition that selects bad orders.
    pub(crate) dead_letters: &'static str,
    /// Lists the offsets and the sessions, for the report of a failure.
    pub(crate) diagnostics: [&'static str; 2],
}

/// Returns the SQL for this database server.
pub(crate) fn dialect_of(database: &Database) -> &'static Dialect {
    match database {
        Database::Mysql(_) => &mysql::DIALECT,
        _ => &postgres::DIALECT,
    }
}
