//! Runs the SQL statements of the control consumers.
//!
//! Sessions keep the driver's default settings, as those of a typical program do.

use std::collections::BTreeMap;

use sqlx::{AssertSqlSafe, QueryBuilder, Row};

use super::{Fetched, Rows, TOPIC};
use crate::database::Session;

/// What an upsert adds to its INSERT.
const ON_CONFLICT: &str =
    " ON CONFLICT (partition_id, seq) DO UPDATE SET amount = EXCLUDED.amount, note = EXCLUDED.note";
const ON_DUPLICATE: &str = " ON DUPLICATE KEY UPDATE amount = VALUES(amount), note = VALUES(note)";

/// The corresponding clause for sums. `seq` never decreases, because harnesses read a partition's progress
/// from it.
const ADD_ON_CONFLICT: &str = "ON CONFLICT (partition_id, customer) DO UPDATE
    SET total = orders.total + EXCLUDED.total, times = orders.times + EXCLUDED.times,
        seq = CASE WHEN orders.seq > EXCLUDED.seq THEN orders.seq ELSE EXCLUDED.seq END";
const ADD_ON_DUPLICATE: &str = "ON DUPLICATE KEY UPDATE
    total = total + VALUES(total), times = times + VALUES(times), seq = GREATEST(seq, VALUES(seq))";

impl Session {
    /// Records the owner of a partition, and returns its stored offset.
    pub(super) async fn take_partition(&mut self, partition: i32, owner: &str) -> sqlx::Result<i64> {
        let upsert = "INSERT INTO kafka_offsets (topic, partition_id, owner) VALUES ($1, $2, $3)
                    ON CONFLICT (topic, partition_id) DO UPDATE SET owner = EXCLUDED.owner RETURNING last_offset";
        match self {
            Self::Postgres(connection) => {
                let upsert = sqlx::query(AssertSqlSafe(upsert)).bind(TOPIC).bind(partition).bind(owner);
                upsert.fetch_one(connection).await?.try_get(0)
            }
            Self::Sqlite(connection) => {
                let upsert = sqlx::query(AssertSqlSafe(upsert)).bind(TOPIC).bind(partition).bind(owner);
                upsert.fetch_one(connection).await?.try_get(0)
            }
            Self::Mysql(connection) => {
                let upsert = "INSERT INTO kafka_offsets (topic, partition_id, owner) VALUES (?, ?, ?)
                            ON DUPLICATE KEY UPDATE owner = VALUES(owner)";
                sqlx::query(upsert).bind(TOPIC).bind(partition).bind(owner).execute(&mut *connection).await?;
                let stored = "SELECT last_offset FROM kafka_offsets WHERE topic = ? AND partition_id = ?";
                sqlx::query(stored).bind(TOPIC).bind(partition).fetch_one(connection).await?.try_get(0)
            }
        }
    }

    /// Writes the rows in one transaction, together with the offsets if this control stores them.
    pub(super) async fn write(
        &mut self,
        chunk: &[Fetched],
        rows: Rows,
        offsets: Option<BTreeMap<i32, i64>>,
    ) -> sqlx::Result<()> {
        self.execute(if matches!(self, Self::Sqlite(_)) { "BEGIN IMMEDIATE" } else { "BEGIN" }).await?;
        match rows {
            Rows::Orders { upsert } => self.insert(chunk, upsert).await?,
            Rows::Sums => self.add_to_sums(chunk).await?,
        }
        for (partition, offset) in offsets.into_iter().flatten() {
            self.store_offset(partition, offset).await?;
        }
        self.execute("COMMIT").await
    }

    /// Adds to the sums. Postgres requires one row per account, and sorting makes all owners lock in the same
    /// order.
    async fn add_to_sums(&mut self, chunk: &[Fetched]) -> sqlx::Result<()> {
        let mut accounts = BTreeMap::<_, (i64, Vec<String>)>::new();
        for (_, order) in chunk {
            let (last, amounts) = accounts.entry((order.partition_id, order.customer)).or_default();
            *last = order.seq;
            amounts.push(order.amount.to_string());
        }

        let rows = accounts.iter().map(|((partition, customer), (last, amounts))| {
            format!("({partition}, {customer}, {last}, {}, {})", amounts.join(" + "), amounts.len())
        });
        let rows = rows.collect::<Vec<_>>().join(", ");

        let add = if matches!(self, Self::Mysql(_)) { ADD_ON_DUPLICATE } else { ADD_ON_CONFLICT };
        self.execute(&format!(
            "INSERT INTO orders (partition_id, customer, seq, total, times) VALUES {rows} {add}"
        ))
        .await
    }

    async fn insert(&mut self, chunk: &[Fetched], upsert: bool) -> sqlx::Result<()> {
        match self {
            Self::Postgres(connection) => {
                let insert = format!(
                    "INSERT INTO orders (partition_id, seq, customer, amount, note)
                     SELECT p, s, c, a::numeric, n
                     FROM UNNEST($1::int[], $2::bigint[], $3::bigint[], $4::text[], $5::text[]) AS r (p, s, c, a, n){}",
                    if upsert { ON_CONFLICT } else { "" }
                );
                sqlx::query(AssertSqlSafe(insert.as_str()))
                    .bind(chunk.iter().map(|(_, order)| order.partition_id).collect::<Vec<_>>())
                    .bind(chunk.iter().map(|(_, order)| order.seq).collect::<Vec<_>>())
                    .bind(chunk.iter().map(|(_, order)| order.customer).collect::<Vec<_>>())
                    .bind(chunk.iter().map(|(_, order)| order.amount.to_string()).collect::<Vec<_>>())
                    .bind(chunk.iter().map(|(_, order)| order.note.as_str()).collect::<Vec<_>>())
                    .execute(connection)
                    .await
                    .map(drop)
            }
            Self::Mysql(connection) => {
                let mut insert =
                    QueryBuilder::new("INSERT INTO orders (partition_id, seq, customer, amount, note) ");
                insert.push_values(chunk, |mut row, (_, order)| {
                    row.push_bind(order.partition_id)
                        .push_bind(order.seq)
                        .push_bind(order.customer)
                        .push_bind(order.amount.to_string())
                        .push_bind(&order.note);
                });
                insert.push(if upsert { ON_DUPLICATE } else { "" });
                insert.build().execute(connection).await.map(drop)
            }
            Self::Sqlite(connection) => {
                let mut insert =
                    QueryBuilder::new("INSERT INTO orders (partition_id, seq, customer, amount, note) ");
                insert.push_values(chunk, |mut row, (_, order)| {
                    row.push_bind(order.partition_id)
                        .push_bind(order.seq)
                        .push_bind(order.customer)
                        .push_bind(order.amount.to_string())
                        .push_bind(&order.note);
                });
                insert.push(if upsert { ON_CONFLICT } else { "" });
                insert.build().execute(connection).await.map(drop)
            }
        }
    }

    /// Stores the offset unconditionally.
    async fn store_offset(&mut self, partition: i32, offset: i64) -> sqlx::Result<()> {
        let upsert = "INSERT INTO kafka_offsets (topic, partition_id, last_offset) VALUES ($1, $2, $3)
                     ON CONFLICT (topic, partition_id) DO UPDATE SET last_offset = EXCLUDED.last_offset";
        match self {
            Self::Postgres(connection) => {
                let upsert = sqlx::query(AssertSqlSafe(upsert)).bind(TOPIC).bind(partition).bind(offset);
                upsert.execute(connection).await.map(drop)
            }
            Self::Sqlite(connection) => {
                let upsert = sqlx::query(AssertSqlSafe(upsert)).bind(TOPIC).bind(partition).bind(offset);
                upsert.execute(connection).await.map(drop)
            }
            Self::Mysql(connection) => {
                let upsert = "INSERT INTO kafka_offsets (topic, partition_id, last_offset) VALUES (?, ?, ?)
                             ON DUPLICATE KEY UPDATE last_offset = VALUES(last_offset)";
                let upsert = sqlx::query(AssertSqlSafe(upsert)).bind(TOPIC).bind(partition).bind(offset);
                upsert.execute(connection).await.map(drop)
            }
        }
    }
}
