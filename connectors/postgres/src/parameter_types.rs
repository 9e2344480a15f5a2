//! Checks that the server still infers the same types for the parameters of custom statements and expressions.
//!
//! Values are encoded for the types that the server reported when the sink was opened. After a migration of a
//! table, a view or a function, it would silently cast them, so that a `real` loses digits on its way into a
//! `numeric` column. No fingerprint can cover all objects that SQL refers to, so the SQL is prepared again.
//!
//! Invariant: only SQL that the batch runs is checked, because preparing it waits for locks on its tables.

use std::collections::BTreeSet;

use oncesink_engine::{Class, Failure};
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::sink::Run;
use crate::store::Tx;

/// The names of our prepared statements begin like those of the driver. If a cancelled check leaves one in a
/// pooler's session, the next transaction there deallocates it together with those.
const NAME_PREFIX: &str = "sqlx_s_oncesink_check_";

/// The types that the server has inferred for the parameters of a statement.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ParameterTypes {
    /// The column of the first parameter. A row has either all parameters of a statement or none.
    pub(crate) first_column: usize,
    /// The statement, with placeholders such as `$1`. It may end in a comment.
    pub(crate) sql: String,
    pub(crate) oids: Vec<u32>,
    /// The result of [`restoring_query`] when the types were inferred.
    pub(crate) settings: String,
}

/// Returns a query that restores the present role and search path. A trigger or a function may change these
/// for the rest of its transaction, and the statement could then no longer be prepared.
pub(crate) async fn restoring_query(tx: &mut Tx) -> Result<String, sqlx::Error> {
    const QUERY: &str = "
        SELECT format('SELECT FROM set_config(''role'', %L, true) AS r, set_config(''search_path'', %L, true) AS p',
                      current_setting('role'), current_setting('search_path'))";
    tx.sql().fetch_one(QUERY).await?.try_get(0)
}

/// Returns the distinct statements whose parameters these runs send.
pub(crate) fn used_by(runs: &[Run<'_>]) -> Vec<ParameterTypes> {
    let mut used = BTreeSet::new();
    for run in runs {
        let all = &run.step.table_changes.table.parameter_types;
        used.extend(all.iter().filter(|types| run.columns.contains(&types.first_column)));
    }
    used.into_iter().cloned().collect()
}

/// Fails with `StaleCatalog` if a statement has other parameter types now. It takes one round trip, unless
/// there are no statements.
pub(crate) async fn check(tx: &mut Tx, statements: &[ParameterTypes]) -> Result<(), Failure> {
    let Some(first) = statements.first() else { return Ok(()) };

    let rows =
        tx.sql().fetch_all(AssertSqlSafe(query(&first.settings, statements))).await.map_err(|error| {
            // A rollback does not deallocate the statements, so the session must not be used again.
            let mut failure = Failure::from(error).context("checking the types of parameters");
            failure.session_alive = false;
            failure
        })?;
    let found = rows
        .iter()
        .filter(|row| !row.is_empty())
        .map(|row| row.try_get(0))
        .collect::<Result<BTreeSet<String>, _>>()?;

    let is_unchanged = |(nth, statement): (usize, &ParameterTypes)| {
        let oids = Vec::from_iter(statement.oids.iter().map(u32::to_string));
        found.contains(&format!("{NAME_PREFIX}{nth}{{{}}}", oids.join(",")))
    };
    if statements.iter().enumerate().all(is_unchanged) {
        return Ok(());
    }
    Err(Failure::new(Class::StaleCatalog, "a parameter of the configured SQL has changed its type"))
}

/// Returns a query whose rows have the name and the types of each statement, as in `name{23,1700}`. It has no
/// DO block, which some roles may not run. Deferred triggers still see the settings that the writes have left.
fn query(settings: &str, statements: &[ParameterTypes]) -> String {
    let mut prepare = String::new();
    let mut deallocate = String::new();
    for (nth, statement) in statements.iter().enumerate() {
        prepare += &format!("PREPARE {NAME_PREFIX}{nth} AS {}\n;", statement.sql);
        deallocate += &format!("; DEALLOCATE {NAME_PREFIX}{nth}");
    }

    format!(
        "SAVEPOINT oncesink_check; {settings}; \
         {prepare} SELECT name || parameter_types::oid[]::text FROM pg_catalog.pg_prepared_statements \
         WHERE starts_with(name, '{NAME_PREFIX}'){deallocate}; ROLLBACK TO oncesink_check; RELEASE oncesink_check"
    )
}
