//! Reads the objects of a table that can make it a wrong copy of its source.

use oncesink_sql::internal::replica::TableObject;
use sqlx::AssertSqlSafe;

use super::{Table, partitions_of, with_user_triggers};
use crate::store::Tx;

pub(crate) async fn read_objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, sqlx::Error> {
    let sql =
        with_user_triggers(include_str!("objects.sql")).replace("@partitions", &partitions_of("$1::oid"));
    let query =
        sqlx::query_as(AssertSqlSafe(sql)).persistent(!tx.is_pooled()).bind(table.oid).bind(tx.is_replica());
    let rows: Vec<(String, String, String, Vec<String>)> = query.fetch_all(tx.sql()).await?;
    let objects = rows.into_iter().map(|(kind, name, detail, columns)| match kind.as_str() {
        "foreign key" => TableObject::ForeignKey { name, parent: detail },
        "disabled action" => TableObject::DisabledAction { name },
        "trigger" => TableObject::Trigger { name },
        "persistent trigger" => TableObject::PersistentTrigger { name, fix: detail },
        "unvalidated constraint" => TableObject::UnvalidatedConstraint { name, fix: detail },
        "unique index" => TableObject::UniqueIndex { name, columns, fix: Some(detail) },
        kind => TableObject::Ancestor { name, is_partitioned: kind == "partitioned table" },
    });
    Ok(objects.collect())
}
