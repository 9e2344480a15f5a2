//! Compares the throughput of one handler on oncesink's own driver and on each adapter.
//! `scripts/adapters --bench` runs it.
//!
//! Each run handles the same backlog. Its time starts at the first call of the handler and ends at the last
//! one, so it leaves out joining and leaving the consumer group.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use oncesink::handler::{Consumer, HandlerDatabase};
use oncesink::mysql::SqlExecutor;
use oncesink_sea_orm::SeaOrm;
use oncesink_sqlx::Sqlx;
use oncesink_test_support::database::Database;
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::{Servers, unique};
use sea_orm::{ConnectionTrait, DatabaseTransaction, DbBackend, Statement};
use sqlx::{AssertSqlSafe, MySqlPool, PgPool, Transaction};

const ROUNDS: usize = 3;
const TARGET: f64 = 0.8;
const DRIVERS: [&str; 3] = ["own", "sqlx 0.9", "SeaORM"];

/// The times of the first and the last call.
#[derive(Default)]
struct Clock(Mutex<Option<(Instant, Instant)>>);

type State = std::sync::Arc<Clock>;

impl Clock {
    fn note_call(&self) {
        let now = Instant::now();
        self.0.lock().unwrap().get_or_insert((now, now)).1 = now;
    }
}

const ON_POSTGRES: &str = "INSERT INTO numbers VALUES ($1)";
const ON_MYSQL: &str = "INSERT INTO numbers VALUES (?)";

fn insert_all(numbers: &[i64]) -> String {
    format!("INSERT INTO numbers VALUES ({})", Vec::from_iter(numbers.iter().map(i64::to_string)).join("),("))
}

/// Declares a module with a handler for one record and one for a batch.
macro_rules! handlers {
    ($module:ident, $db:ident: $connection:ty, $number:ident => $one:expr, $sql:ident => $all:expr) => {
        mod $module {
            use super::*;

            pub(super) async fn one(
                $db: &mut $connection,
                $number: i64,
                clock: &State,
            ) -> anyhow::Result<()> {
                clock.note_call();
                $one.await?;
                clock.note_call();
                Ok(())
            }

            pub(super) async fn all(
                $db: &mut $connection,
                all: Vec<i64>,
                clock: &State,
            ) -> anyhow::Result<()> {
                clock.note_call();
                let $sql = insert_all(&all);
                $all.await?;
                clock.note_call();
                Ok(())
            }
        }
    };
}

handlers!(own_postgres, db: oncesink::sqlx::PgConnection,
    n => oncesink::sqlx::query(ON_POSTGRES).bind(n).execute(db),
    sql => oncesink::sqlx::Executor::execute(db, sqlx::AssertSqlSafe(sql)));
handlers!(own_mysql, db: SqlExecutor,
    n => oncesink::sqlx::query(ON_MYSQL).bind(n).execute(db),
    sql => oncesink::sqlx::Executor::execute(db, sqlx::AssertSqlSafe(sql)));
handlers!(sqlx_postgres, tx: Transaction<'_, sqlx::Postgres>,
    n => sqlx::query(ON_POSTGRES).bind(n).execute(&mut **tx),
    sql => sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut **tx));
handlers!(sqlx_mysql, tx: Transaction<'_, sqlx::MySql>,
    n => sqlx::query(ON_MYSQL).bind(n).execute(&mut **tx),
    sql => sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut **tx));
handlers!(orm, tx: DatabaseTransaction,
    n => tx.execute_raw(orm_insert(tx.get_database_backend(), n)),
    sql => tx.execute_unprepared(&sql));

fn orm_insert(backend: DbBackend, number: i64) -> Statement {
    let sql = if backend == DbBackend::MySql { ON_MYSQL } else { ON_POSTGRES };
    Statement::from_sql_and_values(backend, sql, [number.into()])
}

struct Workload {
    is_mysql: bool,
    is_batch: bool,
    /// The time of a round trip to the database.
    latency: Duration,
    records: u64,
    topic: String,
}

impl Workload {
    /// Runs the workload in a new database, and returns its records per second.
    async fn run(&self, driver: &str) -> anyhow::Result<f64> {
        let servers = Servers::shared().await;
        let direct = if self.is_mysql {
            servers.mysql().await.database("bench").await.url().to_owned()
        } else {
            servers.postgres().schema("bench").await.url().to_owned()
        };
        let database = Database::connect(&direct).await;
        database.execute("CREATE TABLE numbers (n bigint PRIMARY KEY)").await;

        let proxy = (!self.latency.is_zero()).then(|| DelayProxy::start(&direct, self.latency));
        let url = proxy.as_ref().map_or(direct.as_str(), DelayProxy::url);
        let name = &unique("bench");
        let brokers = servers.kafka().bootstrap();
        let clock = State::default();

        macro_rules! consume {
            ($consumer:expr, $module:ident) => {{
                let consumer = $consumer.state(State::clone(&clock));
                match self.is_batch {
                    true => run_to_end(consumer.on_batch(&self.topic, $module::all)).await?,
                    false => run_to_end(consumer.on(&self.topic, $module::one)).await?,
                }
            }};
        }
        macro_rules! with_driver {
            ($driver:expr, $module:ident) => {
                consume!(Consumer::with_driver(name, brokers, url, $driver), $module)
            };
        }
        match (driver, self.is_mysql) {
            ("own", false) => consume!(Consumer::postgres(name, brokers, url), own_postgres),
            ("own", true) => consume!(Consumer::mysql(name, brokers, url), own_mysql),
            ("SeaORM", false) => with_driver!(SeaOrm::postgres(sea_orm::Database::connect(url).await?), orm),
            ("SeaORM", true) => with_driver!(SeaOrm::mysql(sea_orm::Database::connect(url).await?), orm),
            (_, false) => with_driver!(Sqlx::new(PgPool::connect(url).await?), sqlx_postgres),
            (_, true) => with_driver!(Sqlx::new(MySqlPool::connect(url).await?), sqlx_mysql),
        }

        assert_eq!(database.integers("SELECT count(*) FROM numbers").await, [self.records as i64]);
        database.execute("DROP TABLE numbers").await;
        let (first, last) = clock.0.lock().unwrap().expect("the handler was called");
        Ok(self.records as f64 / (last - first).as_secs_f64())
    }
}

async fn run_to_end<D: HandlerDatabase>(consumer: Consumer<D, State>) -> anyhow::Result<()> {
    Ok(consumer.migrate().run_to_end().await?)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let kafka = Servers::shared().await.kafka();
    let sizes = [(false, 0, 30_000), (false, 2, 1_000), (true, 0, 600_000), (true, 2, 600_000)];
    println!("The ratios are to the own driver in the same round, and their target is {TARGET}.");

    for (is_batch, milliseconds, records) in sizes {
        let topic = kafka.topic("bench", 4).await;
        kafka.fill(&topic, 4, records, |n| n.to_string()).await;

        for is_mysql in [false, true] {
            let latency = Duration::from_millis(milliseconds);
            let workload = Workload { is_mysql, is_batch, latency, records, topic: topic.clone() };
            let mut rounds = [[0.0; DRIVERS.len()]; ROUNDS];
            for rates in &mut rounds {
                for (rate, driver) in rates.iter_mut().zip(DRIVERS) {
                    *rate = workload.run(driver).await?;
                }
            }

            let ratio = |index: usize| median(rounds.iter().map(|rates| rates[index] / rates[0]).collect());
            println!(
                "{}, {} handler, {milliseconds} ms: own {:.0} records/s, {} {:.2}, {} {:.2}",
                if is_mysql { "MySQL" } else { "Postgres" },
                if is_batch { "batch" } else { "record" },
                median(rounds.iter().map(|rates| rates[0]).collect()),
                DRIVERS[1],
                ratio(1),
                DRIVERS[2],
                ratio(2)
            );
        }
    }
    Ok(())
}
