//! Checks that a table's rows survive a crash together with the offsets.
//!
//! For example, a server crash empties an UNLOGGED target table but leaves the offsets unchanged.

use oncesink_engine::Failure;
use sqlx::{PgConnection, Row};

use super::tx::Tx;
use super::unnamed;
use crate::partitions::partitions_of;

/// Whether a relation stores its rows as durably as the offsets table does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TableDurability {
    /// A permanent, local, logged table. For a partitioned table, this holds for all partitions.
    Permanent,
    /// There is no such relation.
    Missing,
    /// The relation or one of its partitions cannot keep rows consistent with the offsets.
    Unfit {
        /// The name of the unsuitable relation or partition, with its schema.
        relation: String,
        /// The problem and its fix.
        why: &'static str,
    },
}

impl TableDurability {
    /// Describes the problem, or returns `None` for a permanent table.
    pub fn problem(&self, schema: &str, table: &str) -> Option<String> {
        match self {
            Self::Permanent => None,
            Self::Missing => Some(format!("{schema}.{table}: no such table")),
            Self::Unfit { relation, why } => Some(format!("{relation} {why}")),
        }
    }
}

/// Checks how a target table is stored. The names must be spelled as in the catalog.
///
/// # Errors
/// Returns the classified database error.
pub async fn storage_of(tx: &mut Tx, schema: &str, table: &str) -> Result<TableDurability, Failure> {
    storage(tx.sql(), schema, table).await
}

/// Checks how a table is stored, using any connection.
pub(super) async fn storage(
    connection: &mut PgConnection,
    schema: &str,
    table: &str,
) -> Result<TableDurability, Failure> {
    let query = format!(
        "WITH root AS (
             SELECT c.oid
             FROM pg_catalog.pg_class AS c
             JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
             WHERE n.nspname = $1 AND c.relname = $2)
         SELECT n.nspname || '.' || c.relname AS relation, c.relkind::text AS kind, c.relpersistence::text AS persistence
         FROM pg_catalog.pg_class AS c
         JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
         WHERE c.oid = ANY ((SELECT root.oid || {} FROM root)::oid[])
         ORDER BY relation",
        partitions_of("root.oid")
    );

    let rows = unnamed::query(&query).bind(schema).bind(table).fetch_all(connection).await?;
    if rows.is_empty() {
        return Ok(TableDurability::Missing);
    }

    for row in rows {
        let (kind, persistence): (String, String) = (row.try_get("kind")?, row.try_get("persistence")?);
        if let Some(why) = unfit(&kind, &persistence) {
            return Ok(TableDurability::Unfit { relation: row.try_get("relation")?, why });
        }
    }
    Ok(TableDurability::Permanent)
}

fn unfit(kind: &str, persistence: &str) -> Option<&'static str> {
    match (kind, persistence) {
        ("r" | "p", "p") => None,
        ("r" | "p", "u") => Some(
            "is UNLOGGED: a crash of the server empties it while the offsets remain. Run: ALTER TABLE .. \
             SET LOGGED",
        ),
        ("r" | "p", _) => Some("is a temporary table, which is dropped when its session ends"),
        ("f", _) => Some("is a foreign table: its rows do not commit together with the offsets"),
        ("v" | "m", _) => Some("is a view; name the table itself"),
        _ => Some("is not a table"),
    }
}
