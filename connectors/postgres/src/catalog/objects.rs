//! Reads the objects of a table that can make it a wrong copy of its source.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::replica::TableObject;
use sqlx::AssertSqlSafe;

use super::{Table, partitions_of, with_user_triggers};
use crate::store::Tx;

pub(crate) async fn read_objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    let sql = with_user_triggers(include_str!("objects.sql"))
        .replace("@partitions", &partitions_of("$1::oid"))
        .replace("@parent_partitions", &partitions_of("k.confrelid"));
    let query =
        sqlx::query_as(AssertSqlSafe(sql)).persistent(!tx.is_pooled()).bind(table.oid).bind(tx.is_replica());
    let rows: Vec<(String, String, String, Vec<String>)> = query.fetch_all(tx.sql()).await?;
    let objects = rows.into_iter().map(|(kind, name, detail, columns)| match kind.as_str() {
        "foreign key" => TableObject::ForeignKey { name, parent: detail },
        "delete action" => TableObject::DeleteAction { name, parents: columns, fix: Some(detail) },
        "disabled delete action" => TableObject::DisabledAction { name, child: detail, is_on_delete: true },
        "disabled update action" => TableObject::DisabledAction { name, child: detail, is_on_delete: false },
        "trigger" => TableObject::Trigger { name, fix: Some(detail) },
        "disabled trigger" => TableObject::DisabledTrigger { name, fix: Some(detail) },
        "persistent trigger" => TableObject::PersistentTrigger { name, fix: detail, is_deliberate: true },
        "search trigger" => TableObject::SearchTrigger { name, column: detail },
        "unvalidated constraint" => TableObject::UnvalidatedConstraint { name, fix: detail },
        "unique index" => TableObject::UniqueIndex { name, columns, fix: Some(detail) },
        kind => TableObject::Ancestor { name, is_partitioned: kind == "partitioned table" },
    });
    Ok(objects.collect())
}

/// Fails if the table has a deferrable primary key, which the server's upsert cannot use.
pub(crate) async fn refuse_deferrable_key(
    tx: &mut Tx,
    table: &Table,
    section: &str,
) -> Result<(), SinkError> {
    const QUERY: &str = "SELECT EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = $1 AND indisprimary AND NOT indimmediate)";
    let query = sqlx::query_scalar(QUERY).persistent(false).bind(table.oid);
    let is_deferrable: bool = query.fetch_one(tx.sql()).await?;
    if !is_deferrable {
        return Ok(());
    }

    let message = format!(
        "{section}: the primary key of table {}.{} is deferrable, so rows cannot be written by it; create it \
         again as NOT DEFERRABLE, or set key to the columns of another unique index",
        table.schema, table.name
    );
    Err(Failure::configuration(message).into())
}
