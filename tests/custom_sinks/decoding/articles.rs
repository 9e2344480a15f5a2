//! Keeps a copy of a table up to date from its Debezium change events.

use oncesink::decode::{Change, Decode, MaybeUnchanged};
use oncesink::postgres::{Postgres, Tx};
use oncesink::{Batch, Sink, SinkError, Written, async_trait, sqlx};
use serde::Deserialize;

#[derive(Deserialize)]
struct Key {
    id: i64,
}

#[derive(Deserialize)]
struct Article {
    title: String,
    /// Postgres leaves a long text out of an update that does not change it.
    body: MaybeUnchanged<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Articles {}

const UPSERT: &str = "
    INSERT INTO articles VALUES ($1, $2, coalesce($3, (SELECT body FROM articles WHERE id = $1)))
    ON CONFLICT (id) DO UPDATE SET title = EXCLUDED.title, body = EXCLUDED.body";

#[async_trait]
impl Sink<Postgres> for Articles {
    const KIND: &'static str = "articles";
    type Config = Self;

    async fn open(config: Self, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT FROM articles WHERE false").execute(tx.sql()).await?;
        Ok(config)
    }

    fn target(&self, _topic: &str) -> String {
        "articles".to_owned()
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let mut written = Written::default();
        for record in batch.records() {
            let counts = written.topic(record.topic());
            let change: Change<Key, Article> = record.decode_change()?;
            match change {
                Change::Upsert { key, after, .. } => {
                    let upsert = sqlx::query(UPSERT).bind(key.id).bind(after.title).bind(after.body.value);
                    upsert.execute(tx.sql()).await?;
                    counts.records += 1;
                }
                Change::Delete { key, .. } | Change::Tombstone { key } => {
                    sqlx::query("DELETE FROM articles WHERE id = $1").bind(key.id).execute(tx.sql()).await?;
                    counts.deleted += 1;
                }
                Change::Metadata => counts.skipped += 1,
                _ => return Err(record.reject("this connector does not apply a truncate")),
            }
        }
        Ok(written)
    }
}
