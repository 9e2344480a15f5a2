//! A custom connector that runs on SQLite and an in-process Kafka: `cargo run --example custom_connector`.
//!
//! It inserts each movement and adds it to the balance of its account. A duplicate would corrupt the balance.

use std::sync::Arc;
use std::time::Duration;

use oncesink::kafka::MockCluster;
use oncesink::sqlite::{Sqlite, SqliteConfig, Tx};
use oncesink::sqlx::{self, Connection};
use oncesink::{Batch, Sink, SinkError, SinkSettings, SinkTask, Written, async_trait};

/// The connector's own options. The `oncesink` command would read them from `[sinks.<name>.target]`.
#[derive(Clone, serde::Deserialize)]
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

const MOVE: &str =
    "INSERT INTO movements (account, cents) SELECT value ->> 0, value ->> 1 FROM json_each(?1)";
const ADD_UP: &str = "
    INSERT INTO balances AS b (account, cents) SELECT value ->> 0, sum(value ->> 1) FROM json_each(?1) WHERE true GROUP BY 1
    ON CONFLICT (account) DO UPDATE SET cents = b.cents + excluded.cents";

#[async_trait]
impl Sink<Sqlite> for Ledger {
    const KIND: &'static str = "ledger";
    type Config = Config;

    /// Checks that both tables exist. Runs at startup and on each new connection.
    async fn open(config: Config, _topics: &[String], tx: &mut Tx) -> Result<Self, SinkError> {
        sqlx::query("SELECT 1 FROM movements, balances WHERE false").execute(tx.sql()).await?;
        Ok(Self { config })
    }

    fn target(&self, _topic: &str) -> String {
        "movements".to_owned()
    }

    /// Writes the rows. The framework handles offsets and COMMIT, and may retry all or part of the batch.
    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        let mut movements = Vec::new();
        for record in batch.records() {
            let movement: Movement = record.json()?; // An error marks only this record as bad.
            if movement.cents.unsigned_abs() > self.config.largest_cents {
                return Err(record.reject("more cents than largest_cents allows"));
            }
            movements.push([movement.account, movement.cents]);
        }
        let list = serde_json::json!(movements).to_string();
        sqlx::query(MOVE).bind(&list).execute(tx.sql()).await?; // Errors are classified by code.
        sqlx::query(ADD_UP).bind(&list).execute(tx.sql()).await?;
        Ok(Written::records(movements.len()))
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let kafka = MockCluster::start()?;
    kafka.create_topic("movements", 3)?;
    for n in 0..60_000 {
        let movement = format!(r#"{{"account":{},"cents":{n}}}"#, n % 7);
        kafka.produce("movements", n % 3, None, Some(movement.as_bytes()))?;
    }
    kafka.flush()?;
    let folder = tempfile::tempdir()?;
    let url = format!("sqlite:{}", folder.path().join("ledger.db").display());
    let store = Arc::new(Sqlite::new(SqliteConfig::new(&url), "ledger")?);
    store.apply(None).await?; // This is what `oncesink migrate` does.
    let mut database = sqlx::SqliteConnection::connect(&url).await?;
    let ddl = "CREATE TABLE movements (account, cents); CREATE TABLE balances (account PRIMARY KEY, cents)";
    sqlx::raw_sql(ddl).execute(&mut database).await?;

    // The first run is stopped after some rows. The second resumes at the offsets in the database.
    for (until_end, cut) in [(false, Duration::from_millis(400)), (true, Duration::from_secs(60))] {
        let mut settings = SinkSettings::of("ledger", kafka.brokers(), &["movements"]);
        (settings.group, settings.writers, settings.until_end) = ("ledger".into(), 1, until_end);
        settings.batch.rows = 100;
        let config = Arc::new(|| Ok(Config { largest_cents: 1_000_000 }));
        let ledger = SinkTask::new::<Sqlite, Ledger>(settings, Arc::clone(&store), config);
        let ledger = ledger.controlled_through(Arc::clone(&store)); // Enables `resume --dead-letter`.
        for (name, ended) in oncesink::run(vec![ledger], tokio::time::sleep(cut)).await {
            let sums = "SELECT count(*), sum(cents), (SELECT sum(cents) FROM balances) FROM movements";
            let (rows, moved, balances): (i64, Option<i64>, Option<i64>) =
                sqlx::query_as(sums).fetch_one(&mut database).await?;
            println!("{name}: {ended:?}: {rows} movements of {moved:?} cents, balances of {balances:?}");
        }
    }
    Ok(())
}
