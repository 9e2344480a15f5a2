//! Compares a batch handler with the same logic written as a `Sink`. Both run in this process with one
//! writer and their default isolation levels.

use std::sync::{Arc, Mutex};
use std::time::Instant;

use oncesink::decode::Decode;
use oncesink::handler::{Consumer, HandlerResult};
use oncesink::postgres::{PostgresConfig, Tx};
use oncesink::sqlx::{self, PgConnection};
use oncesink::{Batch, Encoded, Sink, SinkError, SinkSettings, SinkTask, Written, async_trait};
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::unique;

use crate::report::{Figure, span};

pub(crate) const NAME: &str = "handler_batch";
const PARTITIONS: i32 = 4;

#[derive(serde::Deserialize)]
struct Movement {
    account: i64,
    cents: i64,
}

/// Inserts movements, and keeps the end time and the size of each insert.
#[derive(Clone, Default, serde::Deserialize)]
struct Ledger {
    #[serde(skip)]
    inserts: Arc<Mutex<Vec<(Instant, usize)>>>,
}

impl Ledger {
    async fn insert(&self, db: &mut PgConnection, movements: &[Movement]) -> sqlx::Result<()> {
        let (accounts, cents): (Vec<i64>, Vec<i64>) =
            movements.iter().map(|movement| (movement.account, movement.cents)).unzip();
        let insert = sqlx::query("INSERT INTO movements SELECT * FROM UNNEST($1::bigint[], $2::bigint[])");
        insert.bind(accounts).bind(cents).execute(db).await?;
        self.inserts.lock().unwrap().push((Instant::now(), movements.len()));
        Ok(())
    }

    /// Measures from the first insert to the last, so that joining the group does not count.
    fn rows_per_second(&self, rows: u64) -> f64 {
        let inserts = self.inserts.lock().unwrap();
        let [(began, first), .., (ended, _)] = inserts[..] else { panic!("too few transactions") };
        (rows - first as u64) as f64 / (ended - began).as_secs_f64()
    }
}

async fn handle(db: &mut PgConnection, movements: Vec<Movement>, ledger: &Ledger) -> HandlerResult {
    Ok(ledger.insert(db, &movements).await?)
}

#[async_trait]
impl Sink<oncesink::postgres::Postgres> for Ledger {
    const KIND: &'static str = "ledger";
    type Config = Self;

    async fn open(config: Self, _: &[String], _: &mut Tx) -> Result<Self, SinkError> {
        Ok(config)
    }

    fn target(&self, _: &str) -> String {
        "movements".to_owned()
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        batch.records().map(|record| record.decode()).collect::<Result<Vec<Movement>, _>>().map(Encoded::new)
    }

    async fn write(&self, tx: &mut Tx, batch: &Batch) -> Result<Written, SinkError> {
        self.insert(tx.sql(), batch.encoded::<Vec<Movement>>().expect("an encoded batch")).await?;
        Ok(Written::records(batch.len()))
    }
}

pub(crate) async fn measure(kafka: &Kafka, postgres: &Postgres, rows: u64, rounds: usize) -> Figure {
    eprintln!("{NAME}: {rows} records ...");
    let topic = kafka.topic("bench_handler", PARTITIONS).await;
    let record = |n: &u64| {
        Record::to((n % PARTITIONS as u64) as i32)
            .value(format!(r#"{{"account":{},"cents":{n}}}"#, n % 12_000))
    };
    for chunk in Vec::from_iter(0..rows).chunks(50_000) {
        kafka.produce(&topic, chunk.iter().map(record)).await;
    }

    let (mut handler, mut sink) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        sink.push(run(kafka, postgres, &topic, rows, false).await);
        handler.push(run(kafka, postgres, &topic, rows, true).await);
    }

    Figure {
        name: NAME,
        against: "the same logic written as a Sink (rows/s)",
        ratios: handler.iter().zip(&sink).map(|(handler, sink)| handler / sink).collect(),
        target: ">= 0.9",
        base: false,
        note: format!("handler {}; Sink {}", span(&handler), span(&sink)),
    }
}

/// Writes the topic into a new schema, and returns the rows per second.
async fn run(kafka: &Kafka, postgres: &Postgres, topic: &str, rows: u64, as_handler: bool) -> f64 {
    let (schema, name, ledger) = (postgres.schema("bench").await, unique("bench"), Ledger::default());
    schema
        .execute("CREATE TABLE movements (account bigint, cents bigint) WITH (autovacuum_enabled = off)")
        .await;
    schema.execute("CHECKPOINT").await;

    let shared = ledger.clone();
    if as_handler {
        let consumer = Consumer::postgres(&name, kafka.bootstrap(), schema.url()).state(shared);
        consumer.on_batch(topic, handle).migrate().run_to_end().await.unwrap();
    } else {
        let mut settings = SinkSettings::of(&name, kafka.bootstrap(), &[topic]);
        settings.writers = 1;
        settings.until_end = true;
        let store =
            oncesink::postgres::Postgres::new(PostgresConfig::new(schema.url()), &settings.group).unwrap();
        store.apply(None).await.unwrap();
        let task =
            SinkTask::new::<_, Ledger>(settings, Arc::new(store), Arc::new(move || Ok(shared.clone())));
        oncesink::run(vec![task], std::future::pending()).await.remove(0).1.into_result().unwrap();
    }

    assert_eq!(schema.count("movements").await as u64, rows);
    schema.execute("DROP TABLE movements").await;
    ledger.rows_per_second(rows)
}
