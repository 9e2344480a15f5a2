//! Handlers that read payments in any format, and Debezium change events.

use oncesink::decode::{Change, MaybeUnchanged};
use oncesink::handler::standard::reject;
use oncesink::sqlx::{self, PgConnection};
use serde::Deserialize;

#[derive(Deserialize)]
pub(crate) struct Payment {
    id: i64,
    /// All digits of the decimal, as in `42.50`.
    amount: String,
    /// A timestamp in ISO 8601.
    paid_at: String,
    note: Option<String>,
}

pub(crate) async fn insert_payment(db: &mut PgConnection, payment: Payment) -> anyhow::Result<()> {
    let Payment { id, amount, paid_at, note } = payment;
    let insert = sqlx::query("INSERT INTO payments VALUES ($1, $2::numeric, $3::timestamptz, $4)");
    insert.bind(id).bind(amount).bind(paid_at).bind(note).execute(db).await?;
    Ok(())
}

#[derive(Deserialize)]
pub(crate) struct Key {
    id: i64,
}

#[derive(Deserialize)]
pub(crate) struct Article {
    title: String,
    /// Postgres leaves a long text out of an update that does not change it.
    body: MaybeUnchanged<String>,
}

const UPSERT: &str = "
    INSERT INTO articles VALUES ($1, $2, coalesce($3, (SELECT body FROM articles WHERE id = $1)))
    ON CONFLICT (id) DO UPDATE SET title = EXCLUDED.title, body = EXCLUDED.body";

pub(crate) async fn copy_article(db: &mut PgConnection, change: Change<Key, Article>) -> anyhow::Result<()> {
    let statement = match change {
        Change::Upsert { key, after, .. } => {
            sqlx::query(UPSERT).bind(key.id).bind(after.title).bind(after.body.value)
        }
        Change::Delete { key, .. } | Change::Tombstone { key } => {
            sqlx::query("DELETE FROM articles WHERE id = $1").bind(key.id)
        }
        Change::Metadata => return Ok(()),
        _ => anyhow::bail!(reject("unsupported_change")),
    };
    statement.execute(db).await?;
    Ok(())
}
