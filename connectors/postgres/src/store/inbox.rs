//! The Postgres-specific SQL for the inbox table. See [`oncesink_sql::internal::offsets::inbox`].

use oncesink_engine::Failure;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_sql::internal::offsets::OwnTableNames;
use oncesink_sql::internal::offsets::inbox::{COLUMNS, InboxSql, PRIVILEGES, TABLE};
use oncesink_sql::internal::offsets::optional_table::OptionalTable;
use sqlx::AssertSqlSafe;

use super::control_transaction::ControlTransaction;
use super::names::quote;
use super::storage::{TableDurability, storage};
use super::tables::DIALECT;
use super::tx::Tx;
use super::{Postgres, check, unnamed, url};

pub(super) const SQL: InboxSql = InboxSql {
    table: OptionalTable { table: TABLE, template: include_str!("../../migrations/seen.sql") },
    hex: "seen",
    literal_prefix: "",
    primary_key: "
        SELECT a.attname::text
        FROM pg_catalog.pg_index AS i
        JOIN pg_catalog.pg_attribute AS a ON a.attrelid = i.indrelid AND a.attnum = ANY (i.indkey)
        WHERE i.indisprimary AND i.indrelid = format('%I.%I', $1, $2)::regclass",
    forget: "
        DELETE FROM @seen@ WHERE seen = ANY (ARRAY(
            SELECT seen FROM @seen@
            WHERE consumer_group = $1 AND seen_at < TIMESTAMPTZ 'epoch' + $2 * INTERVAL '1 millisecond'
            ORDER BY seen_at
            LIMIT $3))",
};

pub(super) fn insert_statement(table: &str) -> String {
    format!(
        "INSERT INTO {table} ({COLUMNS})
         SELECT unnest($1::uuid[]), $2, unnest($3::text[]), unnest($4::integer[]), unnest($5::bigint[])"
    )
}

pub(super) async fn insert(
    store: &Postgres,
    tx: &mut Tx,
    rows: &[(&EventIdEntry, &str)],
) -> Result<u64, Failure> {
    let statement = insert_statement(&SQL.table.qualified(&DIALECT, &tx.names()));
    let insert = sqlx::query(AssertSqlSafe(statement))
        .persistent(!tx.is_pooled())
        .bind(rows.iter().map(|(record, _)| record.id).collect::<Vec<_>>())
        .bind(store.group())
        .bind(rows.iter().map(|(_, topic)| *topic).collect::<Vec<_>>())
        .bind(rows.iter().map(|(record, _)| record.place.partition).collect::<Vec<_>>())
        .bind(rows.iter().map(|(record, _)| record.offset).collect::<Vec<_>>());
    Ok(insert.execute(tx.sql()).await?.rows_affected())
}

pub(super) async fn problem(control: &mut ControlTransaction) -> Result<Option<String>, Failure> {
    let names = control.names();
    if let unfit @ TableDurability::Unfit { .. } = storage(control.sql(), &names.schema, TABLE).await? {
        return Ok(unfit.problem(&names.schema, TABLE));
    }
    let lacking = check::lacking(control.sql(), &names.schema, TABLE, PRIVILEGES).await?;
    let role: String = unnamed::query_scalar("SELECT current_user::text").fetch_one(control.sql()).await?;
    let grant = grant(&names, &lacking, &role);
    Ok((!lacking.is_empty()).then(|| format!("role {role} lacks a privilege. Run: {grant}")))
}

pub(super) async fn migration_text(store: &Postgres) -> Result<String, Failure> {
    let names = store.resolve_table_names().await?;
    let servers = url::servers(&store.config, store.group())?;
    let role = servers.first().map(|server| server.get_username()).unwrap_or_default();
    Ok(format!("{}\n{};\n", SQL.table.text(&DIALECT, &names), grant(&names, PRIVILEGES, role)))
}

fn grant(names: &OwnTableNames, privileges: &[&str], role: &str) -> String {
    let table = SQL.table.qualified(&DIALECT, names);
    format!("GRANT {} ON {table} TO {}", privileges.join(", "), quote(role))
}
