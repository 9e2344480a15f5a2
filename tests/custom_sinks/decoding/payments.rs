//! Inserts payments, whichever format their records have.

use oncesink::decode::Decode;
use oncesink::postgres::{Postgres, Tx};
use oncesink::{Batch, Sink, SinkError, Written, async_trait, sqlx};
use serde::Deserialize;

#[derive(Deserialize)]
struct Payment {
    id: i64,
    /// All digits of the decimal, as in `42.50`.
    amount: String,
    /// A timestamp in ISO 8601.
    paid_at: String,
    note: Option<String>,
}

/// The connector has no options, so it serves as its own configuration.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Payments {}

#[async_trait]
impl Sink<Postgres> for Payments {
    const KIND: &'static str = "payments";
    type Config = Self;

    async fn open(config: Self, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT FROM payments WHERE false").execute(tx.sql()).await?;
        Ok(config)
    }

    fn target(&self, _topic: &str) -> String {
        "payments".to_owned()
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        for record in batch.records() {
            let payment: Payment = record.decode()?;
            sqlx::query("INSERT INTO payments VALUES ($1, $2::numeric, $3::timestamptz, $4)")
                .bind(payment.id)
                .bind(payment.amount)
                .bind(payment.paid_at)
                .bind(payment.note)
                .execute(tx.sql())
                .await?;
        }
        Ok(Written::records(batch.len()))
    }
}
