//! Checks that the server still infers the same types for the parameters of custom statements and expressions.
//!
//! Values are encoded for the types that the server reported when the sink was opened. After a migration of a
//! table, a view or a function, it would silently cast them, so that a `real` loses digits on its way into a
//! `numeric` column. No fingerprint can cover all objects that SQL refers to, so the SQL is prepared again.
//! PREPARE rejects a CALL, for which the signatures of the routines that it names are compared instead.
//!
//! Invariant: only SQL that the batch runs is checked, because preparing it waits for locks on its tables.

use std::collections::BTreeSet;

use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::dialect::{POSTGRES, SqlTokenKind};
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::quote::literal;
use crate::store::Tx;

/// The names of our prepared statements begin like those of the driver. If a cancelled check leaves one in a
/// pooler's session, the next transaction there deallocates it together with those.
const NAME_PREFIX: &str = "sqlx_s_oncesink_check_";

/// The types that the server has inferred for the parameters of a statement.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ParameterTypes {
    /// The column of the first parameter. A row has either all parameters of a statement or none.
    pub(crate) first_column: usize,
    pub(crate) evidence: Evidence,
    /// The result of [`restoring_query`] when the types were inferred.
    pub(crate) settings: String,
}

/// What must stay the same for the types to be valid.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Evidence {
    /// The types with which the server prepares `sql`. That has placeholders such as `$1`, and may end in a
    /// comment.
    Prepared { sql: String, oids: Vec<u32> },
    /// The text that the expression `sql` returns.
    Signatures { sql: String, text: String },
}

impl Evidence {
    /// Reads the signatures of the procedures and functions that a CALL can refer to.
    pub(crate) async fn of_call(tx: &mut Tx, call: &str) -> Result<Self, sqlx::Error> {
        let sql = signatures(call);
        let text = tx.sql().fetch_one(AssertSqlSafe(format!("SELECT {sql}"))).await?.try_get(0)?;
        Ok(Self::Signatures { sql, text })
    }

    fn expected(&self) -> String {
        match self {
            Self::Prepared { oids, .. } => {
                format!("{{{}}}", Vec::from_iter(oids.iter().map(u32::to_string)).join(","))
            }
            Self::Signatures { text, .. } => text.clone(),
        }
    }
}

/// Returns an expression for the signatures of all routines whose names precede a parenthesis in a statement.
fn signatures(statement: &str) -> String {
    let tokens = Vec::from_iter(POSTGRES.tokens(statement).filter(|token| !token.is_space_or_comment()));
    let name_at = |at: usize| {
        let token = &tokens[at];
        let name = match token.text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
            Some(quoted) => quoted.replace("\"\"", "\""),
            None if token.kind == SqlTokenKind::Word => token.text.to_ascii_lowercase(),
            None => return None,
        };
        Some(format!("{}::name", literal(&name)))
    };

    let mut conditions = vec!["false".to_owned()];
    for at in (3..=tokens.len()).filter(|end| tokens[end - 1].text == "(").map(|end| end - 2) {
        let Some(name) = name_at(at) else { continue };
        let schema = at.checked_sub(2).filter(|_| tokens[at - 1].text == ".").and_then(name_at);
        let schema = schema.unwrap_or_else(|| "ANY (pg_catalog.current_schemas(true))".to_owned());
        conditions.push(format!("(p.proname = {name} AND n.nspname = {schema})"));
    }

    format!(
        "ARRAY(SELECT ROW(n.nspname, p.proname, p.proargtypes, p.proallargtypes, p.proargmodes, p.proargnames,
                          p.pronargdefaults, p.prorettype)::text
                 FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
                WHERE {} ORDER BY 1)::text",
        conditions.join(" OR ")
    )
}

/// Returns a query that restores the present role and search path. A trigger or a function may change these
/// for the rest of its transaction, and the statement could then no longer be prepared.
pub(crate) async fn restoring_query(tx: &mut Tx) -> Result<String, sqlx::Error> {
    const QUERY: &str = "
        SELECT format('SELECT FROM set_config(''role'', %L, true) AS r, set_config(''search_path'', %L, true) AS p',
                      current_setting('role'), current_setting('search_path'))";
    tx.sql().fetch_one(QUERY).await?.try_get(0)
}

/// Fails with `StaleCatalog` if a statement has other parameter types now. It takes one round trip, unless
/// there are no statements.
pub(crate) async fn check(tx: &mut Tx, statements: &[ParameterTypes]) -> Result<(), Failure> {
    let Some(first) = statements.first() else { return Ok(()) };

    let query = query(&first.settings, statements, tx.is_pooled());
    let rows = tx.sql().fetch_all(AssertSqlSafe(query)).await.map_err(|error| {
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
        found.contains(&format!("{NAME_PREFIX}{nth}{}", statement.evidence.expected()))
    };
    if statements.iter().enumerate().all(is_unchanged) {
        return Ok(());
    }
    Err(Failure::new(Class::StaleCatalog, "a parameter of the configured SQL has changed its type"))
}

/// Returns a query whose rows have the name and the evidence of each statement, as in `name{23,1700}`.
/// Deferred triggers still see the settings that the writes have left.
fn query(settings: &str, statements: &[ParameterTypes], is_pooled: bool) -> String {
    // Some poolers reject PREPARE and DEALLOCATE outside of a DO block. Some roles may not run such a block,
    // but they cannot use a pooler either.
    let command = |sql: String| match is_pooled {
        true => format!("DO {};", literal(&format!("BEGIN EXECUTE {}; END", literal(&sql)))),
        false => format!("{sql}\n;"),
    };

    let mut before = String::new();
    let mut after = String::new();
    for (nth, statement) in statements.iter().enumerate() {
        match &statement.evidence {
            Evidence::Prepared { sql, .. } => {
                before += &command(format!("PREPARE {NAME_PREFIX}{nth} AS {sql}"));
                after += &command(format!("DEALLOCATE {NAME_PREFIX}{nth}"));
            }
            Evidence::Signatures { sql, .. } => before += &format!("SELECT '{NAME_PREFIX}{nth}' || {sql};"),
        }
    }

    format!(
        "SAVEPOINT oncesink_check; {settings}; \
         {before} SELECT name || parameter_types::oid[]::text FROM pg_catalog.pg_prepared_statements \
         WHERE starts_with(name, '{NAME_PREFIX}'); {after} ROLLBACK TO oncesink_check; RELEASE oncesink_check"
    )
}
