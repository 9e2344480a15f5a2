//! On MySQL, a deadlock is retried, whatever the handler and its driver do afterwards.

use oncesink::handler::driver::DriverStore;
use oncesink::handler::{Consumer, ConsumerError, HandlerDatabase};
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::{AssertSqlSafe, Executor};
use oncesink_test_support::eventually_within;

use crate::adapter::{Adapter, SqlxMysql, on};
use crate::fixture::{CREDIT_0, Calls, Fixture, TIMEOUT, apply, in_time, record};

const CREDIT_1: &str = "UPDATE accounts SET cents = cents + 1 WHERE id = 1";

/// The steps of handlers that credit account 1 once. The first statement with `@` runs into the deadlock.
const HANDLERS: &[&[&str]] = &[
    &["@"],
    &["ignore: @"],
    &["or reject: @"],
    &["nested: @"],
    &["ignore: @", "DO 1"],
    &["ignore: @", "repeat nested: 3: DELETE FROM applied WHERE id = 9"],
    &["ignore nested: @"],
    &["ignore nested: @", "DO 1"],
    &["ignore nested: @", "nested: DO 1"],
    &["ignore nested: @", "ignore nested: DO 1"],
    &["repeat nested: 2: @"],
    &["repeat nested: 3: @"],
    &["repeat nested: 20: @"],
    &["within nested: nested: @"],
    &["within nested: nested: @ | nested: DO 1 | nested: DO 1"],
];

/// The steps of the records around the one with the deadlock. They hide errors, so that the batch continues.
fn neighbor(id: i64) -> Vec<String> {
    vec![format!("ignore nested: {}", apply(id))]
}

/// Begins a transaction that changes so many rows that the server chooses a handler as the victim.
fn lock_account_1() -> String {
    let rows: Vec<String> = (100..200).map(|id| format!("({id}, 0)")).collect();
    format!("BEGIN; INSERT INTO accounts VALUES {}; {CREDIT_1}", rows.join(", "))
}

/// Handles five records, of which the second has these steps, and is the victim of this many deadlocks.
async fn run_with_deadlocks<A: Adapter, D: HandlerDatabase>(
    fixture: &Fixture<A>,
    consumer: Consumer<D, Calls>,
    steps: &[&str],
    deadlocks: usize,
) -> Result<(), ConsumerError> {
    // The handler locks account 0 and waits at a named lock, which has no short timeout.
    let pass_gate = format!("DO GET_LOCK('{0}', 60), RELEASE_LOCK('{0}')", fixture.topic);
    let close_gate = format!("DO GET_LOCK('{}', 60)", fixture.topic);
    let open_gate = format!("DO RELEASE_LOCK('{}')", fixture.topic);

    let mut victim = vec![apply(1), CREDIT_0.to_owned(), pass_gate.clone()];
    victim.extend(steps.iter().map(|step| step.replace('@', CREDIT_1)));
    let records = [neighbor(0), victim, neighbor(2), neighbor(3), neighbor(4)]
        .map(|steps| record(0, &steps.iter().map(String::as_str).collect::<Vec<_>>()));
    fixture.kafka.produce(&fixture.topic, records).await;

    let mut gate = fixture.session().await;
    let mut other = fixture.session().await;
    gate.execute(&close_gate).await.unwrap();

    let cause_deadlocks = async {
        for remaining in (0..deadlocks).rev() {
            // Each transaction also begins by taking another named lock, so the name must match too.
            wait_for_statement(fixture, &pass_gate).await;
            other.execute(&lock_account_1()).await.unwrap();

            let let_handler_pass = async {
                wait_for_statement(fixture, CREDIT_0).await;
                gate.execute(&open_gate).await.unwrap();
            };
            let (locked, ()) = tokio::join!(other.execute(CREDIT_0), let_handler_pass);
            locked.unwrap();

            if remaining > 0 {
                gate.execute(&close_gate).await.unwrap();
            }
            other.execute("ROLLBACK").await.unwrap();
        }
    };

    let consumer = consumer.dead_letters();
    in_time(async { tokio::join!(consumer.run_to_end(), cause_deadlocks).0 }).await
}

async fn wait_for_statement<A: Adapter>(fixture: &Fixture<A>, statement: &str) {
    let literal = statement.replace('\'', "''");
    let query = format!(
        "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE '{literal}%'"
    );
    eventually_within(TIMEOUT, || fixture.database.integers(&query), |count| count[0] > 0).await;
}

async fn assert_retried<A: Adapter, D: HandlerDatabase>(
    fixture: &Fixture<A>,
    consumer: Consumer<D, Calls>,
    steps: &[&str],
    deadlocks: usize,
) {
    let ended = run_with_deadlocks(fixture, consumer, steps, deadlocks).await;

    assert!(ended.is_ok(), "{steps:?}: {ended:?}");
    assert_eq!(fixture.applied().await, [0, 1, 2, 3, 4], "{steps:?}");
    assert_eq!(fixture.database.integers("SELECT cents FROM accounts").await, [1, 1], "{steps:?}");
    assert!(fixture.dead_letters().await.is_empty(), "{steps:?}");
}

on!(a_hidden_deadlock_is_retried: sqlx_mysql, sea_orm_mysql, uncoded_mysql);
async fn a_hidden_deadlock_is_retried<A: Adapter>() {
    for steps in HANDLERS {
        let fixture = Fixture::<A>::new(1).await;
        assert_retried(&fixture, fixture.consumer().await, steps, 1).await;
    }
}

on!(a_record_that_deadlocks_repeatedly_is_retried: sqlx_mysql, sea_orm_mysql);
async fn a_record_that_deadlocks_repeatedly_is_retried<A: Adapter>() {
    for steps in [&["ignore nested: @", "nested: DO 1"][..], &["repeat nested: 3: @"]] {
        let fixture = Fixture::<A>::new(1).await;
        assert_retried(&fixture, fixture.consumer().await, steps, 4).await;
    }
}

on!(a_repeated_nested_transaction_works_beside_an_application: sqlx_mysql, sea_orm_mysql);
async fn a_repeated_nested_transaction_works_beside_an_application<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let transfer = format!("repeat nested: 3: {CREDIT_0}; DO SLEEP(0.01); {CREDIT_1}");
    fixture.kafka.produce(&fixture.topic, (0..100).map(|id| record(0, &[&apply(id), &transfer]))).await;

    // It locks the accounts in the other order, until it has caused some retries.
    let mut other = fixture.session().await;
    let application = async {
        while fixture.calls() < fixture.applied().await.len() + 5 {
            drop(other.execute(&format!("{}; DO SLEEP(0.01); {CREDIT_0}", lock_account_1())).await);
            other.execute("ROLLBACK").await.unwrap();
        }
        std::future::pending().await
    };
    let consumer = fixture.consumer().await.option("batch.rows", 4);
    tokio::select! {
        ended = in_time(consumer.run_to_end()) => ended.unwrap(),
        never = application => never,
    }

    assert_eq!(fixture.applied().await, (0..100).collect::<Vec<_>>());
    assert_eq!(fixture.database.integers("SELECT cents FROM accounts").await, [100, 100]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_nested_transaction_is_retried_on_our_own_driver() {
    async fn run_nested(db: &mut SqlExecutor, sql: &str) -> anyhow::Result<()> {
        let mut nested = db.begin().await?;
        nested.execute(AssertSqlSafe(sql)).await?;
        Ok(nested.commit().await?)
    }

    async fn repeat_each_step(db: &mut SqlExecutor, steps: Vec<String>) -> anyhow::Result<()> {
        for step in &steps {
            let sql = step.trim_start_matches("ignore nested: ");
            if run_nested(db, sql).await.is_err() && run_nested(db, sql).await.is_err() {
                run_nested(db, sql).await?;
            }
        }
        Ok(())
    }

    let fixture = Fixture::<SqlxMysql>::new(1).await;
    let consumer = Consumer::mysql(&fixture.topic, fixture.kafka.bootstrap(), &fixture.url);
    let consumer = consumer.state(Calls::default()).on(&fixture.topic, repeat_each_step).migrate();

    assert_retried(&fixture, consumer, &["@"], 1).await;
}

/// Returns a consumer whose only connection has this setting, and a driver for that connection.
async fn consumer_with_setting<A: Adapter>(
    fixture: &Fixture<A>,
    setting: &str,
) -> (Consumer<DriverStore<A>, Calls>, A) {
    let (driver, application) = A::connect(&fixture.url, 1).await;
    let mut tx = application.begin().await.unwrap();
    A::run(&mut tx, setting).await.unwrap();
    A::release(tx).await.unwrap();
    (fixture.consumer_with(driver), application)
}

on!(a_pool_that_chains_transactions_repeats_no_row: sqlx_mysql);
async fn a_pool_that_chains_transactions_repeats_no_row<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let (consumer, application) = consumer_with_setting(&fixture, "SET completion_type = CHAIN").await;

    // The plain statement follows the driver's ROLLBACK, and the driver's next BEGIN would commit it.
    let steps = [
        "ignore nested: @",
        "ignore nested: DO 1",
        "ignore: INSERT INTO log VALUES (1)",
        "repeat nested: 2: DELETE FROM log WHERE id = 2",
    ];
    fixture.database.execute("CREATE TABLE log (id int)").await;
    assert_retried(&fixture, consumer, &steps, 1).await;
    assert_eq!(fixture.database.integers("SELECT count(*) FROM log").await, [1]);

    // The application can write again.
    let mut tx = application.begin().await.unwrap();
    A::run(&mut tx, &apply(5)).await.unwrap();
}

// The handler ignores three errors, after which its driver takes the outer nested transaction for a real one.
on!(a_real_commit_after_a_deadlock_repeats_no_row: sqlx_mysql, sea_orm_mysql);
async fn a_real_commit_after_a_deadlock_repeats_no_row<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let step = format!("within nested: nested: @ | nested: DO 1 | DO 1 | {}", apply(100));

    run_with_deadlocks(&fixture, fixture.consumer().await, &[&step], 1).await.unwrap_err();

    assert_eq!(fixture.lines("SELECT state FROM kafka_offsets").await, ["paused"]);
    assert_eq!(fixture.database.integers("SELECT count(*) FROM applied WHERE id = 100").await, [1]);
}
