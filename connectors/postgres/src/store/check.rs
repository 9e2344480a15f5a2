//! The startup checks that oncesink's tables exist, have the right form, are durable and are accessible.

use oncesink_engine::Failure;
use oncesink_engine::internal::store::StoreCheckWithCause;
use oncesink_engine::store::operator_rules::StoreCheckReport;
use oncesink_sql::internal::bookkeeping::{self, needed};
use oncesink_sql::internal::offsets::{self, OwnTableNames};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{PgConnection, Row};

use super::control_transaction::ControlTransaction;
use super::names::quote;
use super::storage::storage;
use super::tables::{DIALECT, MIGRATIONS};
use super::{Postgres, unnamed, url};

/// A query for the current role and for the encryption of the connection.
const SESSION: &str = "
    SELECT current_user::text,
           CASE WHEN s.ssl THEN s.version WHEN inet_client_addr() IS NULL THEN 'local socket' ELSE 'not encrypted' END
    FROM (SELECT bool_or(ssl) AS ssl, max(version) AS version FROM pg_stat_ssl WHERE pid = pg_backend_pid()) AS s";

/// A query for those of some tables in which row-level security hides every row from the current role. The
/// role 0 is PUBLIC.
const WITHOUT_POLICY: &str = "
    SELECT c.relname::text
      FROM pg_catalog.pg_class AS c
      JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
     WHERE n.nspname = $1 AND c.relname = ANY ($2::text[]) AND c.relrowsecurity AND row_security_active(c.oid)
       AND NOT EXISTS (SELECT FROM pg_catalog.pg_policy AS p, UNNEST(p.polroles) AS r (oid)
                        WHERE p.polrelid = c.oid AND p.polpermissive
                          AND CASE WHEN r.oid = 0 THEN true ELSE pg_has_role(r.oid, 'USAGE') END)
     ORDER BY 1";

/// Returns the GRANT statements that give a role the privileges of a sink on oncesink's tables.
pub(super) fn grants(names: &OwnTableNames, role: &str) -> String {
    let role = quote(role);
    let grants = bookkeeping::granted(&names.table).map(|(table, needed)| {
        format!("GRANT {} ON {} TO {role};\n", needed.join(", "), DIALECT.qualified(&names.schema, table))
    });
    format!("GRANT USAGE ON SCHEMA {} TO {role};\n{}", quote(&names.schema), grants.collect::<String>())
}

impl Postgres {
    /// Checks oncesink's own tables without changing anything.
    ///
    /// # Errors
    /// Fails if connecting or a query fails. Problems that an operator must fix are listed in the result
    /// instead.
    pub async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        Ok(self.preflight_with_cause().await?.0)
    }

    /// Does the same as [`Self::preflight`], and also returns why the offsets table cannot be used.
    #[doc(hidden)]
    pub async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure> {
        let mut control = self.begin_control().await?;
        let names = control.names();
        let (role, encryption): (String, String) =
            unnamed::query_as(SESSION).fetch_one(control.sql()).await?;

        let mut found = StoreCheckReport {
            server_version: control.version().to_owned(),
            offsets: names.display(),
            role: Some(role),
            // The server sees only the pooler's connection, not ours.
            encryption: Some(if control.id().is_pooled() {
                let servers = url::servers(&self.config, self.group())?;
                let encryption = match servers.first().map(PgConnectOptions::get_ssl_mode) {
                    Some(PgSslMode::Require | PgSslMode::VerifyCa | PgSslMode::VerifyFull) => "TLS",
                    Some(PgSslMode::Prefer) => "TLS not required",
                    _ => "not encrypted",
                };
                format!("through a pooler; {encryption}")
            } else {
                encryption
            }),
            problems: Vec::new(),
        };

        // If a DBA has created the tables, they may be unreadable until the GRANTs reported below are run.
        let unreadable =
            !lacking(control.sql(), &names.schema, bookkeeping::VERSIONS, &["SELECT"]).await?.is_empty();
        let applied = if unreadable { Vec::new() } else { offsets::versions(&mut control).await? };
        let table = offsets::present(&mut control).await?;
        let hidden = hidden_rows_problem(control.sql(), &names, &found).await?;

        match hidden.or_else(|| table.problem(&found.offsets, &applied)) {
            Some(problem) => found.problems.push(problem),
            None if unreadable => {
                // The versions are unknown, but the GRANTs must also cover a table that a migration has added.
                let table = bookkeeping::COMPLETENESS;
                let needs_grant =
                    !lacking(control.sql(), &names.schema, table, &["INSERT"]).await?.is_empty();
                let assumed = Vec::from_iter(needs_grant.then_some(bookkeeping::COMPLETENESS_SINCE));
                check_tables(&mut control, &names, &assumed, &mut found).await?;
            }
            None => check_tables(&mut control, &names, &applied, &mut found).await?,
        }

        control.rollback().await?.close().await;
        Ok((found, table.absence(&applied)))
    }
}

/// Returns the problem if row-level security hides the offsets or the versions, which then seem to be
/// missing. A sink can run without the other tables for a long time, so they alone are no reason to refuse
/// it.
async fn hidden_rows_problem(
    connection: &mut PgConnection,
    names: &OwnTableNames,
    found: &StoreCheckReport,
) -> Result<Option<String>, Failure> {
    let tables: Vec<&str> = bookkeeping::granted(&names.table).map(|(table, _)| table).collect();
    let hidden: Vec<(String,)> =
        unnamed::query_as(WITHOUT_POLICY).bind(&names.schema).bind(tables).fetch_all(connection).await?;
    if !hidden.iter().any(|(table,)| *table == names.table || table == bookkeeping::VERSIONS) {
        return Ok(None);
    }

    let role = found.role.as_deref().unwrap_or_default();
    let policy = |(table,): &(String,)| full_policy(&DIALECT.qualified(&names.schema, table), role);
    let policies: Vec<String> = hidden.iter().map(policy).collect();
    Ok(Some(format!(
        "row-level security hides the rows of the internal tables from role {role}. Give the role BYPASSRLS, or \
         run: {}",
        policies.join(" ")
    )))
}

/// Returns the statement that lets a role access all rows of one of our tables, whose name is quoted.
pub(super) fn full_policy(table: &str, role: &str) -> String {
    format!(
        "CREATE POLICY {} ON {table} TO {} USING (true);",
        quote(&format!("oncesink_{role}")),
        quote(role)
    )
}

async fn check_tables(
    control: &mut ControlTransaction,
    names: &OwnTableNames,
    applied: &[i32],
    found: &mut StoreCheckReport,
) -> Result<(), Failure> {
    for (table, needed) in needed(&names.table, applied) {
        let stored_as = storage(control.sql(), &names.schema, table).await?;
        if let Some(problem) = stored_as.problem(&names.schema, table) {
            let missing = matches!(stored_as, super::storage::TableDurability::Missing);
            let fix =
                missing.then(|| format!(". Run: {}", oncesink_engine::command_hints::command("migrate")));
            found.problems.push(format!("{problem}{}", fix.unwrap_or_default()));
            continue;
        }

        let lacking = lacking(control.sql(), &names.schema, table, needed).await?;
        if !lacking.is_empty() {
            let role = found.role.as_deref().unwrap_or_default();
            found.problems.push(format!(
                "role {role} lacks a privilege. Run: GRANT {} ON {} TO {}",
                lacking.join(", "),
                DIALECT.qualified(&names.schema, table),
                quote(role),
            ));
        }
    }

    if found.problems.is_empty() {
        found.problems.extend(bookkeeping::version_problem(&found.offsets, applied, MIGRATIONS));
    }
    Ok(())
}

/// Returns the privileges in `needed` that the current role lacks on a table.
pub(super) async fn lacking(
    connection: &mut PgConnection,
    schema: &str,
    table: &str,
    needed: &[&'static str],
) -> Result<Vec<&'static str>, Failure> {
    let rows = unnamed::query(
        "SELECT has_table_privilege(c.oid, w.privilege) AND has_schema_privilege(n.oid, 'USAGE') AS granted
         FROM UNNEST($3::text[]) WITH ORDINALITY AS w (privilege, place)
         JOIN pg_catalog.pg_class AS c ON c.relname = $2
         JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace AND n.nspname = $1
         ORDER BY w.place",
    )
    .bind(schema)
    .bind(table)
    .bind(needed)
    .fetch_all(connection)
    .await?;

    let mut lacking = Vec::new();
    for (privilege, row) in needed.iter().zip(rows) {
        if !row.try_get::<bool, _>("granted")? {
            lacking.push(*privilege);
        }
    }
    Ok(lacking)
}
