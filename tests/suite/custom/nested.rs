//! Nested transactions and savepoints have the same effects on Postgres and MySQL.

use std::sync::atomic::Ordering;
use std::task::Poll;

use oncesink::Isolation;
use oncesink::handler::HandlerResult;
use oncesink::mysql::SqlExecutor;
use oncesink::sqlx::{Connection, PgConnection};
use oncesink::testing::{HandlerOutcome, HandlerTest};

use super::bank::{Bank, BankDatabase, Calls, Payment, Sql, in_time};
use super::faults::{reaches, send_ten_each};
use crate::harness::{Mysql, TestDatabase};

const DUPLICATE: &str = "INSERT INTO accounts VALUES (0, 0)";

/// The two connections have a method `begin`, but no common trait.
macro_rules! handler {
    ($name:ident, $connection:ty) => {
        async fn $name(db: &mut $connection, case: String) -> HandlerResult {
            db.run("DELETE FROM payments").await?;
            if case == "error before" {
                db.run(DUPLICATE).await.unwrap_err();
            }
            let mut nested = db.begin().await?;
            nested.run("INSERT INTO payments VALUES (1)").await?;
            if case == "statements" {
                nested.run("SAVEPOINT mine").await?;
                nested.run(DUPLICATE).await.unwrap_err();
                nested.run("ROLLBACK TO SAVEPOINT mine").await?;
                return Ok(nested.commit().await?);
            }
            if case == "inner" {
                nested.begin().await?.run(DUPLICATE).await.unwrap_err();
                return Ok(nested.commit().await?);
            }
            nested.run(DUPLICATE).await.unwrap_err();
            match &*case {
                "commit" => nested.commit().await?,
                "drop" => drop(nested),
                "drop last" => return Ok(()),
                _ => nested.rollback().await?,
            }
            Ok(db.run("INSERT INTO payments VALUES (2)").await?)
        }
    };
}

handler!(on_postgres, PgConnection);
handler!(on_mysql, SqlExecutor);

async fn check_cases<P: BankDatabase>(bank: &Bank<P>, mut test: HandlerTest<P::Store>) {
    for (case, expected) in
        [("rollback", "2"), ("statements", "1"), ("drop", "2"), ("inner", "1"), ("drop last", "")]
    {
        assert_eq!(test.send("t", format!("{case:?}")).await.unwrap(), HandlerOutcome::Applied, "{case}");
        let ids = bank.pipeline.schema.texts("SELECT concat(id, '') FROM payments").await;
        assert_eq!(ids.concat(), expected, "{case}");
    }
    for case in ["commit", "error before"] {
        let error = test.send("t", format!("{case:?}")).await.unwrap_err().to_string();
        assert!(error.contains("continued after a statement had failed"), "{case}: {error}");
        assert_eq!(bank.payments().await, 0, "{case}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_rollback_recovers_from_an_error_on_postgres() {
    let bank = <Bank>::new(1, 0).await;
    check_cases(&bank, bank.consumer().on("t", on_postgres).test().await.unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_rollback_recovers_from_an_error_on_mysql() {
    let bank = Bank::<Mysql>::new(1, 0).await;
    check_cases(&bank, bank.consumer().on("t", on_mysql).test().await.unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_savepoint_does_not_hide_an_earlier_error_in_a_procedure_on_mysql() {
    async fn call(db: &mut SqlExecutor, case: String) -> HandlerResult {
        db.run("CALL swallows()").await?;
        on_mysql(db, case).await
    }
    let bank = Bank::<Mysql>::new(1, 0).await;
    let procedure = format!(
        "CREATE PROCEDURE swallows() BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; {DUPLICATE}; END"
    );
    bank.pipeline.schema.execute(&procedure).await;
    let mut test = bank.consumer().on("t", call).test().await.unwrap();
    let error = test.send("t", "\"rollback\"").await.unwrap_err().to_string();
    assert!(error.contains("a procedure or a trigger"), "{error}");
}

/// Polls a future once, and then drops it. Returns false if it has completed nevertheless.
async fn cancel(work: impl Future) -> bool {
    let mut work = std::pin::pin!(work);
    std::future::poll_fn(|context| Poll::Ready(work.as_mut().poll(context).is_pending())).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_cancelled_commit_undoes_no_other_record_on_postgres() {
    async fn pay(db: &mut PgConnection, payment: Payment) -> HandlerResult {
        db.run(&format!("INSERT INTO payments VALUES ({})", payment.id)).await?;
        match payment.cents {
            1 => drop(db.begin().await?.run(DUPLICATE).await),
            8 => while !cancel(db.begin().await?.commit()).await {},
            _ => {}
        }
        Ok(())
    }

    for isolation in [Isolation::Serializable, Isolation::ReadCommitted] {
        let bank = <Bank>::new(1, 0).await;
        send_ten_each(&bank).await;
        let consumer = bank.consumer().isolation(isolation).on(&bank.topic, pay);

        consumer.run_until(reaches(&bank, 0, 8, "blocked", "commit() of a nested")).await.unwrap();

        assert_eq!(bank.payments().await, 8, "{isolation:?}");
    }
}

/// A row's `xmin` is the subtransaction that has inserted it, and each check of a call begins a new one.
#[tokio::test(flavor = "multi_thread")]
async fn calls_that_leave_no_savepoint_are_neither_checked_nor_repeated_on_postgres() {
    async fn pay(db: &mut PgConnection, payment: Payment, calls: &Calls) -> HandlerResult {
        calls.fetch_add(1, Ordering::Relaxed);
        db.begin().await?.commit().await?;
        Ok(db.run(&format!("INSERT INTO payments VALUES ({})", payment.id)).await?)
    }

    for isolation in [Isolation::Serializable, Isolation::ReadCommitted] {
        let bank = <Bank>::new(1, 0).await;
        send_ten_each(&bank).await;

        in_time(bank.consumer().isolation(isolation).on(&bank.topic, pay).run_to_end()).await.unwrap();

        let subtransactions = "SELECT count(DISTINCT xmin::text) FROM payments";
        assert!(bank.pipeline.schema.number(subtransactions).await < 10, "{isolation:?}");
        assert_eq!(bank.calls(), 10, "{isolation:?}");
    }
}
