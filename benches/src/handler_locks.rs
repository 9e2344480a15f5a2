//! Measures how long an application waits for the rows that a record handler locks during a backlog.
//!
//! The database is 2 ms away from the handler. The application connects directly, so that its update times
//! consist almost entirely of waiting.

use std::time::{Duration, Instant};

use oncesink::Isolation;
use oncesink::handler::{Consumer, HandlerResult};
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::{self, AssertSqlSafe, PgConnection};
use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::proxy::DelayProxy;
use oncesink_test_support::unique;

use crate::report::Figure;

pub(crate) const NAMES: [&str; 2] = ["handler_locks_postgres", MYSQL];
const MYSQL: &str = "handler_locks_mysql";

const PARTITIONS: i32 = 4;
const PRODUCTS: u64 = 100;
/// The backlog outlasts the measurement.
const ORDERS: u64 = 50_000;
const UPDATES: usize = 500;
const PAUSE: Duration = Duration::from_millis(10);
const DELAY: Duration = Duration::from_millis(2);
const LIMIT: Duration = Duration::from_millis(300);
const START_WITHIN: Duration = Duration::from_secs(120);

const STATEMENTS: [&str; 3] = [
    "SELECT units FROM stock WHERE id = ? FOR UPDATE",
    "UPDATE stock SET units = units - 1 WHERE id = ?",
    "INSERT INTO orders (product) VALUES (?)",
];

async fn order_on_postgres(db: &mut PgConnection, product: i64) -> HandlerResult {
    for statement in STATEMENTS {
        sqlx::query(AssertSqlSafe(statement.replace('?', "$1"))).bind(product).execute(&mut *db).await?;
    }
    Ok(())
}

async fn order_on_mysql(db: &mut SqlExecutor, product: i64) -> HandlerResult {
    for statement in STATEMENTS {
        sqlx::query(AssertSqlSafe(statement)).bind(product).execute(&mut *db).await?;
    }
    Ok(())
}

pub(crate) async fn measure(name: &'static str, kafka: &Kafka, postgres: &Postgres, rounds: usize) -> Figure {
    eprintln!("{name}: {UPDATES} updates during a backlog ...");
    let mysql =
        if name == MYSQL { Some(MysqlServer::start_with(&crate::loads::MYSQL_SETTINGS).await) } else { None };
    let topic = kafka.topic("bench_locks", PARTITIONS).await;
    kafka.fill(&topic, PARTITIONS, ORDERS, |number| product(number).to_string()).await;

    let mut percentiles = Vec::new();
    for _ in 0..rounds {
        percentiles.push(match &mysql {
            Some(mysql) => run(name, kafka, &topic, mysql.database("bench").await.url()).await,
            None => run(name, kafka, &topic, postgres.schema("bench").await.url()).await,
        });
    }

    Figure {
        name,
        against: "300 ms (99th percentile of the application's updates)",
        ratios: percentiles.iter().map(|percentile| percentile.div_duration_f64(LIMIT)).collect(),
        target: "<= 1",
        base: false,
        note: format!("{percentiles:.0?}"),
    }
}

/// Spreads consecutive numbers over all products.
fn product(number: u64) -> u64 {
    (number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) % PRODUCTS
}

/// Returns the 99th percentile of the application's update times.
async fn run(name: &str, kafka: &Kafka, topic: &str, url: &str) -> Duration {
    let mut session = Session::open(url).await.expect("connecting");
    let stock = Vec::from_iter((0..PRODUCTS).map(|id| format!("({id}, {ORDERS})"))).join(", ");
    let tables = format!(
        "CREATE TABLE stock (id bigint PRIMARY KEY, units bigint); INSERT INTO stock VALUES {stock};
         CREATE TABLE orders (id serial PRIMARY KEY, product bigint)"
    );
    session.execute(&tables).await.expect("creating the tables");

    let proxy = DelayProxy::start(url, DELAY);
    let mut times = Vec::new();
    let application = async { times = update_stock(&mut session).await };
    let ended = if name == MYSQL {
        let consumer = Consumer::mysql(&unique("bench"), kafka.bootstrap(), proxy.url());
        consumer.on(topic, order_on_mysql).migrate().run_until(application).await
    } else {
        // A serializable handler would give way to the application, and so hide long transactions.
        let consumer = Consumer::postgres(&unique("bench"), kafka.bootstrap(), proxy.url());
        consumer
            .isolation(Isolation::ReadCommitted)
            .on(topic, order_on_postgres)
            .migrate()
            .run_until(application)
            .await
    };
    ended.expect("running the consumer");

    times.sort();
    times[UPDATES * 99 / 100]
}

async fn update_stock(session: &mut Session) -> Vec<Duration> {
    let started = Instant::now();
    while orders(session).await == 0 {
        assert!(started.elapsed() < START_WITHIN, "the handler has committed nothing");
        tokio::time::sleep(PAUSE).await;
    }

    let before = orders(session).await;
    let mut times = Vec::new();
    for number in 0..UPDATES as u64 {
        let update = format!("UPDATE stock SET units = units + 1 WHERE id = {}", number * 37 % PRODUCTS);
        let began = Instant::now();
        session.execute(&update).await.expect("updating the stock");
        times.push(began.elapsed());
        tokio::time::sleep(PAUSE).await;
    }

    let after = orders(session).await;
    assert!(before < after && after < ORDERS, "the handler was not busy: {before} and then {after} orders");
    eprintln!("  the handler has applied {} orders meanwhile", after - before);
    times
}

async fn orders(session: &mut Session) -> u64 {
    let rows = session.texts("SELECT count(*) FROM orders").await;
    rows[0][0].as_deref().and_then(|count| count.parse().ok()).expect("a count")
}
