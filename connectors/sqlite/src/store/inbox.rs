//! The SQLite-specific SQL for the inbox table. See [`oncesink_sql::internal::offsets::inbox`].

use oncesink_engine::Failure;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_sql::internal::offsets::inbox::{COLUMNS, InboxSql, TABLE};
use oncesink_sql::internal::offsets::optional_table::OptionalTable;
use sqlx::AssertSqlSafe;

use super::Sqlite;
use super::tables::DIALECT;
use super::tx::Tx;

/// The number of rows in one statement, which stays within the lowest possible limit of 999 parameters.
const CHUNK: usize = 199;

pub(super) const SQL: InboxSql = InboxSql {
    table: OptionalTable { table: TABLE, template: include_str!("../../migrations/seen.sql") },
    hex: "hex(seen)",
    literal_prefix: "X",
    primary_key: "SELECT lower(name) FROM pragma_table_info($2, $1) WHERE pk > 0",
    forget: "
        DELETE FROM @seen@ WHERE rowid IN (
            SELECT rowid FROM @seen@
            WHERE consumer_group = $1 AND seen_at < strftime('%Y-%m-%dT%H:%M:%fZ', $2 / 1000.0, 'unixepoch')
            LIMIT $3)",
};

pub(super) async fn insert(
    store: &Sqlite,
    tx: &mut Tx,
    rows: &[(&EventIdEntry, &str)],
) -> Result<u64, Failure> {
    let (table, mut took) = (SQL.table.qualified(&DIALECT, &store.names), 0);
    for rows in rows.chunks(CHUNK) {
        let values = vec!["(?,?,?,?,?)"; rows.len()].join(",");
        let statement = format!("INSERT INTO {table} ({COLUMNS}) VALUES {values}");
        // Do not cache the last chunk. Its varying lengths would evict the sink's own statements.
        let mut insert = sqlx::query(AssertSqlSafe(statement)).persistent(rows.len() == CHUNK);
        for (EventIdEntry { id, place, offset, .. }, topic) in rows {
            insert = insert.bind(&id.as_bytes()[..]).bind(&*store.group);
            insert = insert.bind(*topic).bind(place.partition).bind(offset);
        }
        took += insert.execute(tx.sql()).await?.rows_affected();
    }
    Ok(took)
}
