//! The MySQL-specific SQL for the inbox table. See [`oncesink_sql::internal::offsets::inbox`].

use oncesink_engine::Failure;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_sql::internal::offsets::OwnTableNames;
use oncesink_sql::internal::offsets::inbox::{COLUMNS, InboxSql, PRIVILEGES, TABLE};
use oncesink_sql::internal::offsets::optional_table::OptionalTable;
use sqlx::{AssertSqlSafe, Executor};

use super::control_transaction::ControlTransaction;
use super::names::literal;
use super::storage::{TableDurability, storage};
use super::tables::DIALECT;
use super::tx::Tx;
use super::{Mysql, ServerInfo, check};

/// The maximum size of one row in an INSERT in bytes, not counting the group name.
const ROW_MAX: usize = 600;
/// The maximum number of rows in one statement, if `max_allowed_packet` permits that many.
const CHUNK: usize = 5_000;

pub(super) const SQL: InboxSql = InboxSql {
    table:
        OptionalTable { table: TABLE, template: include_str!("../../migrations/seen.sql") },
    hex: "HEX(seen)",
    literal_prefix: "X",
    primary_key: "
        SELECT LOWER(COLUMN_NAME) FROM information_schema.STATISTICS
        WHERE TABLE_SCHEMA = _utf8mb4 $1 AND TABLE_NAME = _utf8mb4 $2 AND INDEX_NAME = 'PRIMARY'",
    forget: "
        DELETE FROM @seen@
        WHERE consumer_group = $1 AND seen_at < CAST('1970-01-01' AS DATETIME(6)) + INTERVAL ($2 * 1000) MICROSECOND
        ORDER BY seen_at
        LIMIT $3",
};

/// Returns statements that each fit into a packet. They must run in UTC.
pub(super) fn insert_statements(
    store: &Mysql,
    server: &ServerInfo,
    rows: &[(&EventIdEntry, &str)],
) -> Vec<String> {
    let table = SQL.table.qualified(&DIALECT, &store.names);
    let group = literal(&store.group);
    let fit = server.max_allowed_packet / 2 / (ROW_MAX + group.len());

    let insert = |rows: &[(&EventIdEntry, &str)]| {
        let values = rows.iter().map(|(EventIdEntry { id, place, offset, .. }, topic)| {
            format!("(X'{}',{group},{},{},{offset})", id.simple(), literal(topic), place.partition)
        });
        format!("INSERT INTO {table} ({COLUMNS}) VALUES {}", Vec::from_iter(values).join(","))
    };
    rows.chunks(fit.clamp(1, CHUNK)).map(insert).collect()
}

pub(super) async fn insert(
    store: &Mysql,
    tx: &mut Tx,
    rows: &[(&EventIdEntry, &str)],
) -> Result<u64, Failure> {
    let mut took = 0;
    for insert in insert_statements(store, tx.server(), rows) {
        let insert = tx.server().in_utc(insert);
        took += tx.connection().execute(AssertSqlSafe(insert)).await?.rows_affected();
    }
    Ok(took)
}

pub(super) async fn problem(control: &mut ControlTransaction) -> Result<Option<String>, Failure> {
    let names = control.names();
    let stored = storage(control.sql(), &names.schema, TABLE).await?;
    if let TableDurability::Unfit(_) = stored {
        return Ok(stored.problem(&names.schema, TABLE));
    }
    let lacking = check::lacking(control.sql(), &SQL.table.qualified(&DIALECT, &names), PRIVILEGES).await?;
    if lacking.is_empty() {
        return Ok(None);
    }
    let account = &control.session().server().account;
    // A table looks missing to an account that has no privileges on it.
    Ok(Some(if stored == TableDurability::Missing {
        let print = oncesink_engine::command_hints::command("migrate --print");
        format!(
            "account {account} cannot see table {}. Have a DBA apply the SQL printed by: {print}",
            names.shown(TABLE)
        )
    } else {
        format!("account {account} lacks a privilege. Run: {}", grant(&names, &lacking, account))
    }))
}

pub(super) async fn migration_text(store: &Mysql) -> Result<String, Failure> {
    let grant = grant(&store.names, PRIVILEGES, &store.grantee().await?);
    Ok(format!("{}\n{grant};\n", SQL.table.text(&DIALECT, &store.names)))
}

fn grant(names: &OwnTableNames, privileges: &[&str], account: &str) -> String {
    let table = SQL.table.qualified(&DIALECT, names);
    format!("GRANT {} ON {table} TO {}", privileges.join(", "), check::quoted(account))
}
