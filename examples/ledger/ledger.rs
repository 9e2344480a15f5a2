//! Inserts each movement and adds it to the balance of its account. A duplicate would corrupt the balance.

use oncesink::postgres::{Postgres, Tx};
use oncesink::{Batch, Sink, SinkError, Written, async_trait, sqlx};

/// The connector's own options in `[sinks.<name>.target]`.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    largest_cents: u64,
}

#[derive(serde::Deserialize)]
struct Movement {
    account: i64,
    cents: i64,
}

pub(crate) struct Ledger {
    config: Config,
}

const WRITE: &str = "
    WITH moved AS (SELECT * FROM UNNEST($1::bigint[], $2::bigint[]) AS m (account, cents)),
    totals AS (
        INSERT INTO balances AS b (account, cents)
        SELECT account, sum(cents) FROM moved GROUP BY account ORDER BY account
        ON CONFLICT (account) DO UPDATE SET cents = b.cents + EXCLUDED.cents)
    INSERT INTO movements (account, cents) SELECT account, cents FROM moved";

#[async_trait]
impl Sink<Postgres> for Ledger {
    const KIND: &'static str = "ledger";
    type Config = Config;

    /// Checks that both tables exist. Runs at startup and on each new connection.
    async fn open(config: Config, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT FROM movements, balances WHERE false").execute(tx.sql()).await?;
        Ok(Self { config })
    }

    /// Names the table that a topic is written to. The name is stored with the offsets.
    fn target(&self, _topic: &str) -> String {
        "movements".to_owned()
    }

    /// Returns whether the table already has rows. If so, the first start needs `into_rows = "accept"`.
    async fn holds_rows(&self, tx: &mut Tx, _topic: &str) -> Result<bool, SinkError> {
        Ok(sqlx::query_scalar("SELECT EXISTS (SELECT FROM movements)").fetch_one(tx.sql()).await?)
    }

    /// Writes the rows of a batch. The framework may call this again with some or all of the same records in a
    /// new transaction, so it must not keep state outside `tx`.
    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let (mut accounts, mut cents) = (Vec::new(), Vec::new());
        for record in batch.records() {
            let movement: Movement = record.json()?; // An error marks only this record as bad.
            if movement.cents.unsigned_abs() > self.config.largest_cents {
                return Err(record.reject("more cents than largest_cents allows"));
            }
            accounts.push(movement.account);
            cents.push(movement.cents);
        }
        sqlx::query(WRITE).bind(&accounts).bind(&cents).execute(tx.sql()).await?;
        Ok(Written::records(accounts.len())) // Counts records, not rows.
    }
}
