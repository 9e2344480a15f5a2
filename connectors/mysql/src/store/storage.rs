//! Whether a table keeps its rows through a crash, and rolls them back together with the offsets.
//!
//! Why: MyISAM, Aria, MEMORY and their like know no transaction: their rows stay when the offsets are rolled back.

use oncesink_engine::Failure;
use sqlx::{MySqlConnection, Row};

use super::tx::Tx;

/// How a table is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Storage {
    /// A permanent table of InnoDB.
    Permanent,
    /// There is no such table, or the account has no privilege on it.
    Missing,
    /// Anything else: why it cannot hold rows that belong to offsets, and what helps.
    Unfit(String),
}

impl Storage {
    /// What is wrong, for people; none for a permanent table.
    pub fn problem(&self, database: &str, table: &str) -> Option<String> {
        match self {
            Self::Permanent => None,
            Self::Missing => Some(format!("{database}.{table}: no such table")),
            Self::Unfit(why) => Some(format!("{database}.{table} {why}")),
        }
    }
}

/// How a target is stored. Names as the catalog spells them.
///
/// # Errors
/// As the driver's, by class.
pub async fn storage_of(tx: &mut Tx, database: &str, table: &str) -> Result<Storage, Failure> {
    storage(tx.connection(), database, table).await
}

/// The same on any connection.
pub(super) async fn storage(
    connection: &mut MySqlConnection,
    database: &str,
    table: &str,
) -> Result<Storage, Failure> {
    let found = sqlx::query(
        "SELECT TABLE_TYPE, ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?",
    )
    .bind(database)
    .bind(table)
    .fetch_optional(connection)
    .await?;
    let Some(row) = found else { return Ok(Storage::Missing) };
    let kind: String = row.try_get_unchecked(0)?;
    let engine: Option<String> = row.try_get_unchecked(1)?;
    Ok(match unfit(&kind, engine.as_deref()) {
        None => Storage::Permanent,
        Some(why) => Storage::Unfit(why),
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
