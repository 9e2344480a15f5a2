//! Finds out whether a server belongs to a cluster, and what that requires of its tables.
//!
//! This module reads only system variables, which need no privilege.

use std::collections::HashMap;

use oncesink_engine::Failure;
use sqlx::{AssertSqlSafe, Executor, Row};

use super::{Tx, classify};
use crate::error_numbers::{
    ER_BEFORE_DML_VALIDATION_ERROR, ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION, ER_COLUMNACCESS_DENIED_ERROR,
    ER_OPTION_PREVENTS_STATEMENT, ER_TABLEACCESS_DENIED_ERROR,
};

/// Each server has only some of these variables, so they cannot be selected by name.
const VARIABLES: &str = "
    SHOW VARIABLES WHERE Variable_name IN ('wsrep_on', 'group_replication_group_name', 'auto_increment_increment',
        'sql_require_primary_key', 'innodb_force_primary_key')";

/// The server's variables that concern replication.
pub(super) struct ReplicationSettings(HashMap<String, String>);

impl ReplicationSettings {
    pub(super) async fn read(tx: &mut Tx) -> Result<Self, sqlx::Error> {
        let mut variables = HashMap::new();
        for row in tx.connection().fetch_all(VARIABLES).await? {
            let value: Option<String> = row.try_get_unchecked(1)?;
            variables.insert(row.try_get_unchecked(0)?, value.unwrap_or_default());
        }
        Ok(Self(variables))
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    fn has_group(&self) -> bool {
        !self.get("group_replication_group_name").is_empty()
    }

    /// Says why other servers may write to the same tables, if they may. A group with a single primary
    /// counts, because its primary and its mode can change while a session is open.
    pub(super) fn other_writers(&self) -> Option<&'static str> {
        if self.get("wsrep_on") == "ON" {
            Some("belongs to a Galera cluster")
        } else if self.has_group() {
            Some("uses Group Replication")
        } else {
            (self.get("auto_increment_increment") != "1")
                .then_some("has an auto_increment_increment for several primaries")
        }
    }
}

/// Returns whether a new table needs a primary key on this server.
///
/// # Errors
/// Returns the classified database error.
pub async fn requires_primary_key(tx: &mut Tx) -> Result<bool, Failure> {
    let settings = ReplicationSettings::read(tx).await?;
    let switches = ["sql_require_primary_key", "innodb_force_primary_key", "wsrep_on"];
    Ok(settings.has_group() || switches.iter().any(|name| settings.get(name) == "ON"))
}

/// Returns whether Group Replication rejects all writes to a table. `write` must be a statement on that table.
/// It is only explained, because the server applies the group's rules to an EXPLAIN too.
pub(crate) async fn is_rejected_by_group(tx: &mut Tx, write: &str) -> Result<bool, sqlx::Error> {
    if !ReplicationSettings::read(tx).await?.has_group() {
        return Ok(false);
    }
    match tx.connection().execute(AssertSqlSafe(format!("EXPLAIN {write}"))).await {
        Ok(_) => Ok(false),
        Err(error) => match classify::number(&error) {
            Some(ER_BEFORE_DML_VALIDATION_ERROR) => Ok(true),
            // A missing privilege and a read-only server are reported by their own checks.
            Some(
                ER_TABLEACCESS_DENIED_ERROR
                | ER_COLUMNACCESS_DENIED_ERROR
                | ER_OPTION_PREVENTS_STATEMENT
                | ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION,
            ) => Ok(false),
            _ => Err(error),
        },
    }
}
