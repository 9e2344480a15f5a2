//! A handler that ends its transaction skips and repeats no record, on an adapter and on our own driver.

use std::task::Poll;

use anyhow::bail;
use oncesink::handler::standard::reject;
use oncesink::handler::{Consumer, HandlerDatabase};
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::{Connection, Executor, PgConnection};
use oncesink_test_support::kafka::Record;

use self::Outcome::{Applied, DeadLetter, NeedsReset, Stopped};
use crate::adapter::{Adapter, SqlxMysql, SqlxPostgres, on};
use crate::fixture::{Calls, DUPLICATE, Fixture, apply, in_time, record, wait_for_problem};

/// What becomes of the faulty record.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Applied,
    DeadLetter,
    /// The partition stops at the record, of which nothing is stored.
    Stopped,
    /// Rows may have been stored without their offsets.
    NeedsReset,
}

const STRAY: &str = "INSERT INTO applied VALUES (100)";

const PROCEDURES: &str = "
    CREATE PROCEDURE commits() BEGIN START TRANSACTION; INSERT INTO applied VALUES (100); COMMIT; END;
    CREATE PROCEDURE creates() CREATE TABLE IF NOT EXISTS other (id int);
    CREATE PROCEDURE rolls_back() ROLLBACK;
    CREATE PROCEDURE logs() BEGIN
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; INSERT INTO applied VALUES (100); COMMIT; RESIGNAL; END;
        INSERT INTO accounts VALUES (0, 0);
    END";

/// Returns the steps of each faulty handler, with their outcome.
fn faults(is_mysql: bool, is_own_driver: bool) -> Vec<(&'static [&'static str], Outcome)> {
    if !is_mysql {
        return vec![
            (&["BEGIN; INSERT INTO applied VALUES (100); COMMIT"], Stopped),
            (&["ignore: COMMIT", STRAY], NeedsReset),
            (&["ROLLBACK", STRAY], NeedsReset),
            (&["ROLLBACK; BEGIN"], NeedsReset),
            (&["ROLLBACK", "fail: reject"], DeadLetter),
            (&["ROLLBACK", DUPLICATE], DeadLetter),
            (&["ignore: COMMIT", "fail: reject"], DeadLetter),
            (&["CLOSE ALL"], Applied),
        ];
    }

    // Only our own driver sees a statement before it is sent.
    let obvious = if is_own_driver { Stopped } else { NeedsReset };
    vec![
        (&["COMMIT", DUPLICATE], obvious),
        (&["CREATE TABLE other (id int)"], obvious),
        (&["LOCK TABLES accounts WRITE"], obvious),
        (&["ROLLBACK; SET autocommit = 1", STRAY], obvious),
        (&["ROLLBACK", STRAY], Stopped),
        (&["CALL rolls_back()", STRAY], Stopped),
        (&["CALL commits()"], NeedsReset),
        (&["CALL commits()", "fail: reject"], NeedsReset),
        (&["CALL creates()"], NeedsReset),
        // Only an adapter's session is read-only after the rollback.
        (&["CALL logs()"], if is_own_driver { NeedsReset } else { Stopped }),
        (&["CREATE TEMPORARY TABLE brief (id int); DROP TEMPORARY TABLE brief"], Applied),
    ]
}

async fn new_fixture<A: Adapter>() -> Fixture<A> {
    let fixture = Fixture::new(1).await;
    if A::IS_MYSQL {
        fixture.database.execute(PROCEDURES).await;
    }
    fixture
}

/// Handles three records, of which the second has these steps, and then restarts the consumer.
async fn assert_outcome<A: Adapter, D: HandlerDatabase>(
    fixture: &Fixture<A>,
    consumer: Consumer<D, Calls>,
    steps: &[&str],
    expected: Outcome,
) {
    let faulty = record(0, &[&[&*apply(1)], steps].concat());
    fixture.kafka.produce(&fixture.topic, [record(0, &[&apply(0)]), faulty, record(0, &[&apply(2)])]).await;
    let consumer = consumer.dead_letters();

    let ended = in_time(consumer.run_to_end()).await;

    let stored = fixture.lines("SELECT last_offset, state, state_reason FROM kafka_offsets").await.concat();
    let applied = fixture.applied().await;
    let found = format!("{steps:?}: {ended:?}, {stored}, {applied:?}");
    assert_eq!(ended.is_ok(), matches!(expected, Applied | DeadLetter), "{found}");
    assert_eq!(fixture.dead_letters().await.len(), usize::from(expected == DeadLetter), "{found}");

    match expected {
        Applied => assert_eq!(applied, [0, 1, 2], "{found}"),
        DeadLetter => assert_eq!(applied, [0, 2], "{found}"),
        Stopped => assert!(applied == [0] && stored.starts_with("1 stopped"), "{found}"),
        NeedsReset => {
            let stopped_at =
                |offset| stored.starts_with(&format!("{offset} paused custom code may have committed"));
            assert!(stopped_at(0) || stopped_at(1) && applied.contains(&0), "{found}");
            assert!(applied.windows(2).all(|pair| pair[0] != pair[1]), "{found}");

            in_time(consumer.run_to_end()).await.unwrap_err();
            assert_eq!(fixture.applied().await, applied, "{found}");
        }
    }
}

on!(a_faulty_handler_skips_and_repeats_no_record: all, uncoded_mysql);
async fn a_faulty_handler_skips_and_repeats_no_record<A: Adapter>() {
    for (steps, expected) in faults(A::IS_MYSQL, false) {
        let fixture = new_fixture::<A>().await;
        assert_outcome(&fixture, fixture.consumer().await, steps, expected).await;
    }
}

on!(an_ended_transaction_is_found_without_error_codes: uncoded_postgres);
async fn an_ended_transaction_is_found_without_error_codes<A: Adapter>() {
    for (steps, expected) in faults(false, false).into_iter().filter(|(_, outcome)| *outcome == NeedsReset) {
        let fixture = new_fixture::<A>().await;
        assert_outcome(&fixture, fixture.consumer().await, steps, expected).await;
    }
}

/// Polls a future once, and then drops it. Returns false if it has completed nevertheless, which happens when
/// the server replies while this thread is preempted.
async fn cancel(work: impl Future) -> bool {
    let mut work = std::pin::pin!(work);
    std::future::poll_fn(|context| Poll::Ready(work.as_mut().poll(context).is_pending())).await
}

macro_rules! own_driver {
    ($database:ident, $adapter:ty, $connection:ty) => {
        mod $database {
            use super::*;

            async fn run_steps(db: &mut $connection, steps: Vec<String>) -> anyhow::Result<()> {
                for step in steps {
                    match step.split_once(": ") {
                        Some(("ignore", sql)) => drop(db.execute(sql).await),
                        Some(("cancel", _)) => while !cancel(db.begin()).await {},
                        Some(("fail", _)) => bail!(reject("refused")),
                        _ => _ = db.execute(&*step).await?,
                    }
                }
                Ok(())
            }

            pub(super) fn consumer(fixture: &Fixture<$adapter>) -> Consumer<impl HandlerDatabase, Calls> {
                let consumer = Consumer::$database(&fixture.topic, fixture.kafka.bootstrap(), &fixture.url);
                consumer.state(Calls::default()).on(&fixture.topic, run_steps).migrate()
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn a_faulty_handler_skips_and_repeats_no_record_on_our_own_driver() {
                for (steps, expected) in faults(<$adapter>::IS_MYSQL, true) {
                    let fixture = new_fixture().await;
                    assert_outcome(&fixture, consumer(&fixture), steps, expected).await;
                }
            }
        }
    };
}

own_driver!(postgres, SqlxPostgres, PgConnection);
own_driver!(mysql, SqlxMysql, SqlExecutor);

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_cancelled_begin_affects_only_its_own_record() {
    async fn on_adapter(
        tx: &mut sqlx::Transaction<'_, sqlx::Postgres>,
        steps: Vec<String>,
    ) -> anyhow::Result<()> {
        for step in steps {
            match step.split_once(": ") {
                Some(_) => while !cancel(sqlx::Connection::begin(&mut **tx)).await {},
                None => _ = sqlx::raw_sql(sqlx::AssertSqlSafe(step)).execute(&mut **tx).await?,
            }
        }
        Ok(())
    }
    let steps = ["cancel: begin", STRAY];

    let fixture = new_fixture().await;
    assert_outcome(&fixture, postgres::consumer(&fixture), &steps, NeedsReset).await;
    assert!(!fixture.applied().await.contains(&2));

    let fixture = new_fixture::<SqlxPostgres>().await;
    let (driver, _) = SqlxPostgres::connect(&fixture.url, 1).await;
    let consumer = Consumer::with_driver(&fixture.topic, fixture.kafka.bootstrap(), &fixture.url, driver);
    let consumer = consumer.state(Calls::default()).on(&fixture.topic, on_adapter).migrate();
    assert_outcome(&fixture, consumer, &steps, NeedsReset).await;
    assert!(!fixture.applied().await.contains(&2));
}

on!(a_rollback_is_found_when_a_dead_letter_follows_it: sqlx_mysql, sea_orm_mysql);
async fn a_rollback_is_found_when_a_dead_letter_follows_it<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    let records = [record(0, &["ROLLBACK"]), Record::to(0).value("not JSON")];
    fixture.kafka.produce(&fixture.topic, records).await;

    in_time(fixture.consumer().await.dead_letters().run_to_end()).await.unwrap_err();

    assert_eq!(fixture.lines("SELECT last_offset, state FROM kafka_offsets").await, ["0 stopped"]);
}

on!(a_later_rejection_does_not_hide_a_rollback: sqlx_postgres);
async fn a_later_rejection_does_not_hide_a_rollback<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    let records = [record(0, &["ROLLBACK"]), record(0, &[&apply(1)]), record(0, &["fail: reject"])];
    fixture.kafka.produce(&fixture.topic, records).await;

    in_time(fixture.consumer().await.dead_letters().run_to_end()).await.unwrap_err();

    assert_eq!(fixture.lines("SELECT last_offset, state FROM kafka_offsets").await, ["0 paused"]);
    assert!(fixture.applied().await.len() <= 1);
}

on!(a_commit_after_closing_all_cursors_stops_the_partition: sqlx_postgres);
async fn a_commit_after_closing_all_cursors_stops_the_partition<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    fixture.send(0, &["CLOSE ALL; COMMIT", DUPLICATE]).await;
    fixture.send_numbers(0, 1..3).await;
    let consumer = fixture.consumer().await.dead_letters();

    let reported = async { drop(wait_for_problem(&consumer.health(), "may have committed rows").await) };
    consumer.run_until(reported).await.unwrap();

    assert_eq!(fixture.lines("SELECT state FROM kafka_offsets").await, ["paused"]);
}

/// On MariaDB, reading an Aria table rules out further savepoints.
#[tokio::test(flavor = "multi_thread")]
async fn a_handler_can_reject_after_reading_a_table_without_transactions_on_mysql() {
    let fixture = new_fixture::<SqlxMysql>().await;
    let is_mariadb = fixture.lines("SELECT VERSION()").await.concat().contains("MariaDB");
    let engine = if is_mariadb { "Aria" } else { "MyISAM" };
    fixture.database.execute(&format!("CREATE TABLE rates ENGINE = {engine} SELECT 1 AS id")).await;

    assert_outcome(
        &fixture,
        mysql::consumer(&fixture),
        &["SELECT id FROM rates", "fail: reject"],
        DeadLetter,
    )
    .await;
}

on!(a_replay_that_commits_by_itself_is_not_repeated: sqlx_postgres, sqlx_mysql);
async fn a_replay_that_commits_by_itself_is_not_repeated<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    let end = if A::IS_MYSQL { [STRAY, "COMMIT"] } else { ["ROLLBACK", STRAY] };
    fixture.send(0, &[DUPLICATE, end[0], end[1]]).await;
    let consumer = fixture.consumer().await.dead_letters();
    in_time(consumer.run_to_end()).await.unwrap();

    for _ in 0..2 {
        fixture.database.execute("DELETE FROM accounts").await;
        let report = consumer.replay(&Default::default(), Default::default()).await;
        assert!(!report.is_ok_and(|report| report.replayed > 0));
    }

    assert_eq!(fixture.applied().await, [100]);
    assert_eq!(fixture.dead_letters().await, ["0 unique"]);
    assert_eq!(fixture.lines("SELECT last_offset, state FROM kafka_offsets").await, ["1 paused"]);
}
