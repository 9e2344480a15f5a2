//! Two processes of each example apply every payment once, through kills and a freeze.

use oncesink_test_support::database::Database;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::process::{Launch, Process, sibling};
use oncesink_test_support::scrape::Http;

use crate::fixture::{TIMEOUT, new_database};

const ACCOUNTS: i64 = 8;
const FUNDS: i64 = 1_000_000;
const PAYMENTS_PER_ROUND: i64 = 600;
const ROUNDS: i64 = 4;

#[tokio::test(flavor = "multi_thread")]
async fn sqlx_on_postgres() {
    survives_kills_and_a_freeze("sqlx_service", false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sqlx_on_mysql() {
    survives_kills_and_a_freeze("sqlx_service", true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sea_orm_on_postgres() {
    survives_kills_and_a_freeze("sea_orm_service", false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sea_orm_on_mysql() {
    survives_kills_and_a_freeze("sea_orm_service", true).await;
}

/// One payment of each round exceeds the funds, and the others are one cent.
fn payments() -> Vec<Record> {
    let payment = |n: i64| {
        let cents = if n == 100 { 2 * FUNDS } else { 1 };
        Record::to((n % 4) as i32).value(format!(r#"{{"account": {}, "cents": {cents}}}"#, n % ACCOUNTS))
    };
    (0..=PAYMENTS_PER_ROUND).map(payment).collect()
}

async fn survives_kills_and_a_freeze(example: &str, is_mysql: bool) {
    // The topics of the examples have fixed names, so each test has its own broker.
    let kafka = KafkaCluster::start(KafkaOptions::one()).await;
    kafka.create_topic("payments", 4, &[]).await;
    kafka.create_topic("balances", 1, &[]).await;

    let url = new_database(is_mysql).await;
    let database = Database::connect(&url).await;
    let accounts = Vec::from_iter((0..ACCOUNTS).map(|id| format!("({id}, {FUNDS})"))).join(", ");
    database.execute("CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint NOT NULL)").await;
    database.execute(&format!("INSERT INTO accounts VALUES {accounts}")).await;

    let start = || {
        let launch = Launch::new(sibling("examples").join(example)).env("KAFKA", kafka.bootstrap());
        launch.env("DATABASE_URL", &url).env("LISTEN", "127.0.0.1:0").start()
    };
    let paid =
        async || ACCOUNTS * FUNDS - database.integers("SELECT cents FROM accounts").await.iter().sum::<i64>();
    let mut processes: [Process; 2] = [start(), start()];

    // Each fault happens as soon as the first payments of its round are committed.
    for round in 0..ROUNDS {
        kafka.produce("payments", payments()).await;
        eventually_within(TIMEOUT, &paid, |paid| *paid > round * PAYMENTS_PER_ROUND).await;

        let victim = &mut processes[round as usize % 2];
        let is_freeze = round == 2;
        if is_freeze {
            victim.freeze();
        } else {
            victim.kill9();
            *victim = start();
        }

        eventually_within(TIMEOUT, &paid, |paid| *paid >= (round + 1) * PAYMENTS_PER_ROUND).await;
        if is_freeze {
            kafka
                .produce("payments", (0..4).map(|to| Record::to(to).value(r#"{"account": 0, "cents": 0}"#)))
                .await;
            let stored =
                || database.integers("SELECT last_offset FROM kafka_offsets WHERE topic = 'payments'");
            let sent = 3 * (PAYMENTS_PER_ROUND + 1) + 4;
            eventually_within(TIMEOUT, stored, |offsets| offsets.iter().sum::<i64>() == sent).await;
            victim.thaw();
        }
    }

    let outbox = || database.integers("SELECT count(*) FROM oncesink_outbox");
    eventually_within(TIMEOUT, outbox, |count| count[0] == 0).await;
    assert_eq!(paid().await, ROUNDS * PAYMENTS_PER_ROUND);
    kafka.wait_decided("balances").await;
    assert_eq!(kafka.read_committed("balances").await.len() as i64, ROUNDS * PAYMENTS_PER_ROUND + 4);
    assert_eq!(database.integers("SELECT count(*) FROM oncesink_dead_letters").await, [ROUNDS]);

    // One route has the service's own metrics and our lag.
    let http = Http::of(&processes[1]).await;
    let has_lag = |scrape: &oncesink_test_support::scrape::Scrape| {
        scrape.of("oncesink_lag_records", &[("topic", "payments")]).any(|sample| sample.value == 0.0)
    };
    let scrape = http.scrape_until(TIMEOUT, has_lag).await;
    assert!(scrape.sum("shop_scrapes_total", &[]) >= 1.0);
}
