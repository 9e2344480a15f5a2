//! Checks that a table's rows survive a crash and roll back together with the offsets.
//!
//! Engines such as MyISAM, Aria and MEMORY have no transactions, so their rows remain when the offsets are
//! rolled back.

use oncesink_engine::Failure;
use sqlx::{MySqlConnection, Row};

use super::tx::Tx;

/// Whether a table stores its rows as durably and transactionally as the offsets table does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TableDurability {
    /// A permanent InnoDB table.
    Permanent,
    /// There is no such table, or the account has no privilege on it.
    Missing,
    /// The table cannot keep rows consistent with the offsets. The text gives the reason and the fix.
    Unfit(String),
}

impl TableDurability {
    /// Describes the problem, or returns `None` for a permanent table.
    pub fn problem(&self, database: &str, table: &str) -> Option<String> {
        match self {
            Self::Permanent => None,
            Self::Missing => Some(format!("{database}.{table}: no such table")),
            Self::Unfit(why) => Some(format!("{database}.{table} {why}")),
        }
    }
}

/// Checks how a target table is stored. The names must be spelled as in the catalog.
///
/// # Errors
/// Returns the classified database error.
pub async fn storage_of(tx: &mut Tx, database: &str, table: &str) -> Result<TableDurability, Failure> {
    storage(tx.connection(), database, table).await
}

/// Checks how a table is stored, using any connection.
pub(super) async fn storage(
    connection: &mut MySqlConnection,
    database: &str,
    table: &str,
) -> Result<TableDurability, Failure> {
    let found = sqlx::query(
        "SELECT TABLE_TYPE, ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?",
    )
    .bind(database)
    .bind(table)
    .fetch_optional(connection)
    .await?;
    let Some(row) = found else { return Ok(TableDurability::Missing) };
    let kind: String = row.try_get_unchecked(0)?;
    let engine: Option<String> = row.try_get_unchecked(1)?;
    Ok(match unfit(&kind, engine.as_deref()) {
        None => TableDurability::Permanent,
        Some(why) => TableDurability::Unfit(why),
    })
}

fn unfit(kind: &str, engine: Option<&str>) -> Option<String> {
    match (kind, engine) {
        ("BASE TABLE" | "SYSTEM VERSIONED", Some(engine)) if engine.eq_ignore_ascii_case("InnoDB") => None,
        ("BASE TABLE" | "SYSTEM VERSIONED", Some(engine)) => Some(format!(
            "is stored by {engine}, which does not roll back together with the offsets. Run: ALTER TABLE .. \
             ENGINE = InnoDB"
        )),
        ("BASE TABLE" | "SYSTEM VERSIONED", None) => {
            Some("cannot be read by the server (CHECK TABLE says why)".to_owned())
        }
        ("VIEW", _) => Some("is a view; name the table itself".to_owned()),
        ("TEMPORARY", _) => Some("is a temporary table, which is dropped when its session ends".to_owned()),
        _ => Some("is not a table".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_innodb_rolls_back_together_with_the_offsets() {
        assert_eq!(unfit("BASE TABLE", Some("InnoDB")), None);
        assert_eq!(unfit("BASE TABLE", Some("INNODB")), None);
        for (kind, engine) in [
            ("BASE TABLE", Some("MyISAM")),
            ("BASE TABLE", Some("MEMORY")),
            ("BASE TABLE", None),
            ("VIEW", None),
            ("TEMPORARY", Some("InnoDB")),
            ("SEQUENCE", Some("InnoDB")),
        ] {
            assert!(unfit(kind, engine).is_some(), "{kind} {engine:?}");
        }
    }
}
