//! The startup checks that oncesink's tables exist, have the right form, are transactional and are
//! accessible.

use oncesink_engine::Failure;
use oncesink_engine::entries::TargetCheck;
use oncesink_engine::internal::store::{OffsetsTableProblem, StoreCheckWithCause};
use oncesink_engine::store::operator_rules::StoreCheckReport;
use oncesink_sql::internal::bookkeeping::{self, needed};
use oncesink_sql::internal::offsets::{self, OwnTableNames};
use oncesink_sql::internal::url_parameters::unused_note;
use sqlx::{AssertSqlSafe, Executor, MySqlConnection};

use super::control_transaction::ControlTransaction;
use super::storage::storage;
use super::tables::{DIALECT, MIGRATIONS};
use super::{Mysql, classify, encryption, url};
use crate::error_numbers::{
    ER_COLUMNACCESS_DENIED_ERROR, ER_DBACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR,
};

/// Returns the GRANT statements that give an account the privileges of a sink on oncesink's tables.
pub(super) fn grants(names: &OwnTableNames, account: &str) -> String {
    let grants = bookkeeping::granted(&names.table).map(|(table, needed)| {
        let table = DIALECT.qualified(&names.schema, table);
        format!("GRANT {} ON {table} TO {};\n", needed.join(", "), quoted(account))
    });
    grants.collect::<String>()
}

impl Mysql {
    /// Returns the warnings and notes that `check` prints. A sink logs the warnings when it starts.
    #[doc(hidden)]
    pub async fn advice(&self) -> Result<TargetCheck, Failure> {
        let mut found = TargetCheck::default();
        found.notes.extend(unused_note(&url::parameters(&self.config)?.unused));
        if let Some(server) = url::servers(&self.config)?.first() {
            encryption::report_limits(server, &mut found);
        }

        let mut control = self.begin_control().await?;
        found.warnings.extend(lost_identities(control.sql(), &self.names).await?);
        control.rollback().await?.close().await;
        Ok(found)
    }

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
        let server = control.session().server().clone();
        let mut found = StoreCheckReport {
            server_version: server.version,
            offsets: self.names.display(),
            role: Some(server.account),
            encryption: Some(server.encryption),
            problems: Vec::new(),
        };

        let applied = offsets::versions(&mut control).await?;
        let mut cause = None;
        if let Some(interrupted) = offsets::interrupted_adoption(&self.names, &applied) {
            found.problems.push(interrupted);
            cause = Some(OffsetsTableProblem::AdoptionInterrupted);
        } else {
            let table = offsets::present(&mut control).await?;
            match table.problem(&found.offsets, &applied) {
                Some(problem) => {
                    // A table looks missing to an account that has no privileges on it.
                    let hidden = lacking(control.sql(), &self.names.offsets, &["SELECT"]).await?;
                    found.problems.push(if hidden.is_empty() {
                        cause = table.absence(&applied);
                        problem
                    } else {
                        grant(&found, &self.names.offsets, &["SELECT", "INSERT", "UPDATE"])
                    });
                }
                None => check_tables(&mut control, &self.names, &applied, &mut found).await?,
            }
        }

        control.rollback().await?.close().await;
        Ok((found, cause))
    }
}

/// This is only a warning, because a sink can run for a long time without inserting into these tables.
async fn lost_identities(
    connection: &mut MySqlConnection,
    names: &OwnTableNames,
) -> Result<Vec<String>, Failure> {
    const IS_LOST: &str = "
        SELECT 1 FROM information_schema.COLUMNS
        WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND COLUMN_NAME = ?
          AND IS_NULLABLE = 'NO' AND EXTRA NOT LIKE '%auto_increment%'";

    let mut warnings = Vec::new();
    for (table, column) in bookkeeping::IDENTITY_COLUMNS {
        let query = sqlx::query(IS_LOST).bind(&names.schema).bind(table).bind(column);
        if query.fetch_optional(&mut *connection).await?.is_some() {
            let qualified = DIALECT.qualified(&names.schema, table);
            let repair = format!("ALTER TABLE {qualified} MODIFY {column} bigint NOT NULL AUTO_INCREMENT");
            let shown = format!("{}.{column}", names.shown(table));
            warnings.push(bookkeeping::lost_identity_warning(&shown, &repair));
        }
    }
    Ok(warnings)
}

async fn check_tables(
    control: &mut ControlTransaction,
    names: &OwnTableNames,
    applied: &[i32],
    found: &mut StoreCheckReport,
) -> Result<(), Failure> {
    for (table, needed) in needed(&names.table, applied) {
        let qualified = DIALECT.qualified(&names.schema, table);
        let lacking = lacking(control.sql(), &qualified, needed).await?;
        if !lacking.is_empty() {
            found.problems.push(grant(found, &qualified, &lacking));
            continue;
        }

        let stored_as = storage(control.sql(), &names.schema, table).await?;
        if let Some(problem) = stored_as.problem(&names.schema, table) {
            let missing = matches!(stored_as, super::storage::TableDurability::Missing);
            let fix =
                missing.then(|| format!(". Run: {}", oncesink_engine::command_hints::command("migrate")));
            found.problems.push(format!("{problem}{}", fix.unwrap_or_default()));
        }
    }

    if found.problems.is_empty() {
        found.problems.extend(bookkeeping::version_problem(&found.offsets, applied, MIGRATIONS));
    }
    Ok(())
}

fn grant(found: &StoreCheckReport, table: &str, lacking: &[&str]) -> String {
    let account = found.role.as_deref().unwrap_or_default();
    format!(
        "account {account} lacks a privilege. Run: GRANT {} ON {table} TO {}",
        lacking.join(", "),
        quoted(account)
    )
}

/// Quotes `user@host` for a GRANT statement.
pub(super) fn quoted(account: &str) -> String {
    let (user, host) = account.rsplit_once('@').unwrap_or((account, "%"));
    format!("'{}'@'{}'", user.replace('\'', "''"), host.replace('\'', "''"))
}

/// Returns the privileges in `needed` that the account lacks on a table. It tries statements that affect no
/// rows, because privileges can be granted in many ways, including through roles.
pub(super) async fn lacking(
    connection: &mut MySqlConnection,
    table: &str,
    needed: &[&'static str],
) -> Result<Vec<&'static str>, Failure> {
    let mut lacking = Vec::new();
    for privilege in needed {
        let query = match *privilege {
            "SELECT" => format!("SELECT 1 FROM {table} LIMIT 0"),
            "INSERT" => format!("INSERT INTO {table} (consumer_group) SELECT '' FROM DUAL WHERE 1 = 0"),
            "DELETE" => format!("DELETE FROM {table} WHERE 1 = 0"),
            _ => format!("UPDATE {table} SET consumer_group = consumer_group WHERE 1 = 0"),
        };

        match connection.execute(AssertSqlSafe(query)).await {
            Ok(_) => {}
            Err(error) => match classify::number(&error) {
                Some(
                    ER_TABLEACCESS_DENIED_ERROR | ER_COLUMNACCESS_DENIED_ERROR | ER_DBACCESS_DENIED_ERROR,
                ) => lacking.push(*privilege),
                // The statement was allowed, and failed for another reason such as a missing default or
                // table.
                Some(_) => {}
                None => return Err(error.into()),
            },
        }
    }
    Ok(lacking)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_are_quoted_for_grant_statements() {
        assert_eq!(quoted("app@%"), "'app'@'%'");
        assert_eq!(quoted("o'b@a@10.0.0.%"), "'o''b@a'@'10.0.0.%'");
    }
}
