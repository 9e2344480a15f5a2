//! The MySQL-specific SQL of the outbox relay.

use std::sync::Arc;

use async_trait::async_trait;
use futures_util::TryStreamExt;
use oncesink_engine::Failure;
use oncesink_engine::relay::{Event, EventPage, LedgerEntry};
use oncesink_sql::internal::offsets::{OwnTableNames, ResultRow};
use oncesink_sql::internal::outbox::{
    OutboxColumn, OutboxDescription, OutboxStore, OutboxTable, OutboxTemplates, TriggerFilledOutbox,
};
use sqlx::mysql::MySqlRow;
use sqlx::{AssertSqlSafe, Executor, Row as _};
use uuid::Uuid;

use super::names::{literal, quote};
use super::replication::ReplicationSettings;
use super::storage::storage_of;
use super::tables::row;
use super::{Mysql, Tx, check, classify};
use crate::error_numbers::ER_SPECIFIC_ACCESS_DENIED_ERROR;

/// The maximum number of rows in one DELETE. MariaDB turns a list of 1,000 values into a join.
const CHUNK: usize = 900;

/// Each column comes with an index that begins with it, preferably a unique index of this column alone. The
/// unique indexes of a partitioned table also contain the partition key.
const COLUMNS: &str = "
    SELECT c.COLUMN_NAME, LOWER(c.COLUMN_TYPE), c.IS_NULLABLE, LOWER(CONCAT_WS(' ', c.EXTRA, c.COLUMN_DEFAULT)),
           SUBSTRING(MIN(i.ranked), 3)
    FROM information_schema.COLUMNS AS c
    LEFT JOIN (SELECT CONCAT(MIN(NON_UNIQUE), COUNT(*) > 1, INDEX_NAME) AS ranked,
                      MIN(CASE WHEN SEQ_IN_INDEX = 1 THEN COLUMN_NAME END) AS first
               FROM information_schema.STATISTICS
               WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? GROUP BY INDEX_NAME) AS i ON i.first = c.COLUMN_NAME
    WHERE c.TABLE_SCHEMA = ? AND c.TABLE_NAME = ?
    GROUP BY 1, 2, 3, 4, c.ORDINAL_POSITION ORDER BY c.ORDINAL_POSITION";

const REFERRER: &str = "
    SELECT MIN(TABLE_NAME) FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE UNIQUE_CONSTRAINT_SCHEMA = ? AND REFERENCED_TABLE_NAME = ?";

const PARTITIONS: &str = "
    SELECT COUNT(PARTITION_NAME) FROM information_schema.PARTITIONS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?";

#[async_trait]
impl OutboxStore for Mysql {
    const TEMPLATES: OutboxTemplates = OutboxTemplates {
        kind: "mysql",
        templates: [
            include_str!("../../migrations/relays.sql"),
            include_str!("../../migrations/dead_events.sql"),
            include_str!("../../migrations/outbox.sql"),
        ],
        position: "ALTER TABLE @table@ ADD COLUMN @position@ bigint NOT NULL AUTO_INCREMENT UNIQUE",
        partitioned_position: "ALTER TABLE @table@ ADD COLUMN @position@ bigint NOT NULL AUTO_INCREMENT, ADD INDEX (@position@)",
        // MySQL refuses to add a column with a random default to a table.
        event_id: "ALTER TABLE @table@ ADD COLUMN event_id char(36); ALTER TABLE @table@ ALTER event_id SET DEFAULT (UUID()); \
                   UPDATE @table@ SET event_id = UUID() WHERE event_id IS NULL; ALTER TABLE @table@ MODIFY event_id char(36) NOT NULL DEFAULT (UUID())",
        renumber: "UPDATE @table@ AS o JOIN @numbers@ AS n ON o.@position@ = n.old SET o.@position@ = n.new",
    };

    fn names(tx: &Tx) -> Arc<OwnTableNames> {
        Arc::clone(&tx.names)
    }

    async fn query(tx: &mut Tx, sql: &str) -> Result<Vec<ResultRow>, Failure> {
        Ok(tx.connection().fetch_all(AssertSqlSafe(sql)).await?.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn account(tx: &mut Tx) -> Result<String, Failure> {
        Ok(check::quoted(&tx.server().account))
    }

    async fn describe(tx: &mut Tx, schema: &str, table: &str) -> Result<OutboxDescription, Failure> {
        // Deleting an event may fire a trigger, and the relay would not notice a new one.
        tx.sql().stop_sharing_sessions();

        let columns = sqlx::query(COLUMNS).bind(schema).bind(table).bind(schema).bind(table);
        let columns =
            columns.fetch_all(tx.connection()).await?.iter().map(column).collect::<Result<_, _>>()?;
        let hidden_writers = hidden_writers(tx).await?;
        let referrer = sqlx::query(REFERRER)
            .bind(schema)
            .bind(table)
            .fetch_one(tx.connection())
            .await?
            .try_get_unchecked(0)?;
        let partitions = sqlx::query(PARTITIONS).bind(schema).bind(table).fetch_one(tx.connection()).await?;
        Ok(OutboxDescription {
            is_partitioned: partitions.try_get_unchecked::<i64, _>(0)? > 0,
            referrer,
            columns,
            problem: storage_of(tx, schema, table).await?.problem(schema, table),
            hidden_writers,
        })
    }

    fn definition(schema: &str, table: &str) -> String {
        format!(
            "SELECT COLUMN_NAME, COLUMN_TYPE, IS_NULLABLE, EXTRA, COLUMN_DEFAULT FROM information_schema.COLUMNS
             WHERE TABLE_SCHEMA = _utf8mb4 {} AND TABLE_NAME = _utf8mb4 {} ORDER BY ORDINAL_POSITION",
            literal(schema),
            literal(table)
        )
    }

    /// MySQL counts deleted rows only in the performance schema, which a relay's account cannot usually read.
    async fn deleted_rows(_: &mut Tx, _: &OutboxTable) -> Result<Option<i64>, Failure> {
        Ok(None)
    }

    fn copy_statements(copy: &TriggerFilledOutbox) -> String {
        let TriggerFilledOutbox { original, table, position, columns, insert, .. } = copy;
        format!(
            "CREATE TABLE {table} ({position} bigint NOT NULL AUTO_INCREMENT PRIMARY KEY) ENGINE = InnoDB \
             SELECT {columns} FROM {original} WHERE 1 = 0; \
             CREATE TRIGGER {table} AFTER INSERT ON {original} FOR EACH ROW {insert}"
        )
    }

    async fn read(tx: &mut Tx, table: &OutboxTable, floor: i64, page: &mut EventPage) -> Result<(), Failure> {
        let poll = table.poll_query(&format!("FORCE INDEX ({})", table.index), floor, page.limit());
        let mut rows = tx.connection().fetch(AssertSqlSafe(poll));
        while !page.overflows()
            && let Some(row) = rows.try_next().await?
        {
            page.push(event(&row)?);
        }
        Ok(())
    }

    /// Deletes through the index. The optimizer prefers a table scan when most rows match, but a scan would
    /// wait for every uncommitted insert.
    async fn delete(tx: &mut Tx, table: &OutboxTable, entries: &[LedgerEntry<'_>]) -> Result<u64, Failure> {
        let OutboxTable { name, position, index, id, .. } = table;
        let mut deleted = 0;
        for entries in entries.chunks(CHUNK) {
            let named = |entry: &LedgerEntry<'_>| {
                (entry.position.to_string(), literal(&format!("{} {}", entry.position, entry.id)))
            };
            let (positions, rows): (Vec<String>, Vec<String>) = entries.iter().map(named).unzip();
            let (positions, rows) = (positions.join(","), rows.join(","));
            let delete = format!(
                "DELETE {name} FROM {name} FORCE INDEX ({index})
                 WHERE {position} IN ({positions}) AND CAST(CONCAT({position}, ' ', {id}) AS BINARY) IN ({rows})"
            );
            deleted += tx.connection().execute(AssertSqlSafe(delete)).await?.rows_affected();
        }
        Ok(deleted)
    }

    /// `INNODB_TRX` is a cache that the server refreshes only after nobody has read it for 0.1 s. The result
    /// is known to be current only if it includes this very query.
    async fn writers(tx: &mut Tx, _: &OutboxTable) -> Result<Option<Vec<String>>, Failure> {
        let query = format!(
            "SELECT trx_id, COALESCE(trx_query LIKE '%{}%', 0) FROM information_schema.INNODB_TRX
             WHERE trx_rows_modified > 0 OR trx_lock_structs > 0 OR trx_mysql_thread_id = CONNECTION_ID()",
            Uuid::new_v4()
        );
        let (mut writers, mut is_new) = (Vec::new(), false);
        for row in tx.connection().fetch_all(AssertSqlSafe(query.as_str())).await? {
            match row.try_get_unchecked::<i64, _>(1)? {
                0 => writers.push(row.try_get_unchecked(0)?),
                _ => is_new = true,
            }
        }
        Ok(is_new.then_some(writers))
    }
}

/// Explains why `INNODB_TRX` does not show every transaction that may write to the outbox, if it does not.
async fn hidden_writers(tx: &mut Tx) -> Result<Option<String>, Failure> {
    const SLOWER: &str =
        "while another session holds an old snapshot, as a dump does, each poll of the outbox gets slower";
    if let Some(reason) = ReplicationSettings::read(tx).await?.other_writers() {
        return Ok(Some(format!(
            "the server {reason}, so the relay always reads the outbox from its beginning; {SLOWER}. Take \
             dumps on another node"
        )));
    }
    match tx.connection().execute("SELECT count(*) FROM information_schema.INNODB_TRX").await {
        Ok(_) => Ok(None),
        Err(error) if classify::number(&error) == Some(ER_SPECIFIC_ACCESS_DENIED_ERROR) => {
            let account = Mysql::account(tx).await?;
            Ok(Some(format!("{SLOWER}. To avoid that, run: GRANT PROCESS ON *.* TO {account}")))
        }
        Err(error) => Err(error.into()),
    }
}

fn column(row: &MySqlRow) -> Result<OutboxColumn, sqlx::Error> {
    let text = |nth: usize| row.try_get_unchecked::<String, _>(nth);
    let (name, kind, is_nullable, made) = (text(0)?, text(1)?, text(2)? == "YES", text(3)?);
    let (quoted, base) = (quote(&name), kind.split(['(', ' ']).next().unwrap_or_default());

    let hex = format!("LOWER(HEX({quoted}))");
    let is_bytes = base.ends_with("binary") || base.ends_with("blob") || base == "bit";
    let text = match kind.as_str() {
        "binary(16)" => [21, 17, 13, 9].iter().fold(hex, |text, at| format!("INSERT({text}, {at}, 0, '-')")),
        _ if is_bytes => hex,
        _ => format!("CAST({quoted} AS CHAR)"),
    };

    let is_utc = base == "timestamp" || (base == "datetime" && made.contains("utc_timestamp"));
    Ok(OutboxColumn {
        bytes: if is_bytes { quoted.clone() } else { text.clone() },
        from_text: if is_bytes { "UNHEX(REPLACE(@value@, '-', ''))" } else { "@value@" }.to_owned(),
        from_bytes: if is_bytes { "@value@" } else { "CONVERT(@value@ USING utf8mb4)" }.to_owned(),
        age: is_utc.then(|| format!("TIMESTAMPDIFF(MICROSECOND, {quoted}, UTC_TIMESTAMP(6)) DIV 1000")),
        is_counter: made.starts_with("auto_increment") && base.ends_with("int"),
        index: row.try_get_unchecked(4)?,
        problem: None,
        name,
        text,
        is_nullable,
    })
}

fn event(row: &MySqlRow) -> Result<Event, sqlx::Error> {
    Ok(Event {
        position: row.try_get_unchecked(0)?,
        id: row.try_get_unchecked(1)?,
        aggregate_type: row.try_get_unchecked(2)?,
        aggregate_id: row.try_get_unchecked(3)?,
        event_type: row.try_get_unchecked(4)?,
        payload: row.try_get_unchecked(5)?,
        headers: row.try_get_unchecked(6)?,
    })
}
