//! The work that a handler registers runs once after its commit, and cannot hold up the writer.

use std::sync::{Arc, Mutex};

use anyhow::{bail, ensure};
use oncesink::handler::standard::{after_commit, reject};
use oncesink::sqlx::PgConnection;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::bank::{Bank, Payment, Sql, debit, in_time};
use super::faults::reaches;

type Done = Arc<Mutex<Vec<i64>>>;

/// Registers its work before it knows whether the payment is rejected.
async fn pay(db: &mut PgConnection, payment: Payment, done: &Done) -> anyhow::Result<()> {
    let done = Arc::clone(done);
    let id = payment.id;
    after_commit(async move {
        done.lock().unwrap().push(id);
        Ok(())
    });

    ensure!(debit(db, &payment).await?, reject("no_funds"));
    Ok(())
}

fn sorted(done: &Done) -> Vec<i64> {
    let mut ids = done.lock().unwrap().clone();
    ids.sort_unstable();
    ids
}

#[tokio::test(flavor = "multi_thread")]
async fn work_runs_once_for_each_committed_call_and_for_a_replay() {
    let bank: Bank = Bank::new(2, 100).await;
    bank.send((0..40).map(|id| (id, 0, if id % 10 == 7 { 1000 } else { 1 }))).await;
    let done = Done::default();
    let consumer = bank.consumer().state(Arc::clone(&done)).on(&bank.topic, pay);

    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(sorted(&done), Vec::from_iter((0..40).filter(|id| id % 10 != 7)));

    bank.pipeline.schema.execute("UPDATE accounts SET cents = 4000").await;
    let mut risks = oncesink::letters::AcceptedRisks::default();
    (risks.force, risks.except_superseded) = (true, true);
    consumer.replay(&Default::default(), risks).await.unwrap();
    assert_eq!(sorted(&done), Vec::from_iter(0..40));
}

#[tokio::test(flavor = "multi_thread")]
async fn work_runs_once_if_a_commit_or_its_answer_is_lost() {
    let mut bank: Bank = Bank::new(1, 100).await;
    let proxy = Proxy::start(&bank.pipeline.url);
    bank.pipeline.url = proxy.url().to_owned();
    let done = Done::default();

    let steps = async {
        for (id, action) in (0..).zip([Action::CutBefore, Action::CutAfter]) {
            proxy.arm(Point::CommitOf("UPDATE accounts".to_owned()), action);
            bank.send([(id, 0, 1)]).await;
            reaches(&bank, 0, id + 1, "", "").await;
        }
        bank.send([(2, 0, 1)]).await;
        reaches(&bank, 0, 3, "", "").await;
    };
    bank.consumer().state(Arc::clone(&done)).on(&bank.topic, pay).run_until(steps).await.unwrap();

    assert_eq!(proxy.seen().cuts, 2);
    assert_eq!(sorted(&done), [0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn work_that_fails_or_hangs_affects_neither_records_nor_other_work() {
    async fn careless(db: &mut PgConnection, Payment { id, .. }: Payment, done: &Done) -> anyhow::Result<()> {
        let done = Arc::clone(done);
        after_commit(async move {
            match id {
                0 => std::future::pending().await,
                1 => panic!("on purpose"),
                2 => bail!("on purpose"),
                _ => done.lock().unwrap().push(id),
            }
            Ok(())
        });
        Ok(db.run(&format!("INSERT INTO payments VALUES ({id})")).await?)
    }
    let bank: Bank = Bank::new(1, 0).await;
    bank.send((0..6).map(|id| (id, 0, 0))).await;
    let done = Done::default();

    let consumer = bank.consumer().option("batch.rows", 1).state(Arc::clone(&done));
    in_time(consumer.on(&bank.topic, careless).run_to_end()).await.unwrap();

    assert_eq!(bank.payments().await, 6);
    assert_eq!(sorted(&done), [3, 4, 5]);
}
