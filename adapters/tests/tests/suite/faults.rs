//! Each record is applied once if a COMMIT is lost, a handler is cancelled or an owner freezes.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::adapter::{Adapter, on};
use crate::fixture::{Fixture, TIMEOUT, apply, in_time, wait_for_problem};

fn commit<A: Adapter>() -> Point {
    Point::Statement(if A::IS_MYSQL { "COMMIT AND NO CHAIN" } else { "COMMIT; BEGIN" }.to_owned())
}

on!(a_lost_commit_is_settled: all, uncoded_postgres, uncoded_mysql);
async fn a_lost_commit_is_settled<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let proxy = Proxy::start(&fixture.url);
    let (driver, _) = A::connect(proxy.url(), 1).await;
    let consumer = fixture.consumer_with(driver).option("timeout", "3 s");

    // A stalled connection never fails, so the pool of one works again only if it was really discarded.
    let steps = async {
        let actions = [Action::CutBefore, Action::CutAfter, Action::StallBefore, Action::StallAfter];
        for (round, action) in (0..).zip(actions) {
            proxy.arm(commit::<A>(), action);
            fixture.send_numbers(0, round * 10..round * 10 + 10).await;
            fixture.wait_for_applied(0..round * 10 + 10).await;
        }
        fixture.send_numbers(0, 40..50).await;
        fixture.wait_for_applied(0..50).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert_eq!(proxy.seen().cuts, 2);
    assert_eq!(proxy.seen().stalls, 2);
}

on!(a_cancelled_handler_leaves_no_statement_and_no_lock: all);
async fn a_cancelled_handler_leaves_no_statement_and_no_lock<A: Adapter>() {
    let fixture = Fixture::<A>::new(2).await;
    let sleep = if A::IS_MYSQL { "SLEEP" } else { "pg_sleep" };
    let hang = format!("SELECT {sleep}(600) FROM accounts WHERE id = 1");
    fixture.send(0, &[&apply(0), "UPDATE accounts SET cents = cents + 1 WHERE id = 0", &hang]).await;
    let consumer = fixture.consumer().await.option("timeout", "2 s");

    let steps = async {
        wait_for_problem(&consumer.health(), "did not finish in time").await;
        fixture.send_numbers(1, 1..5).await;
        fixture.wait_for_applied(1..5).await;

        // The retry needs the lock on account 0, which the earlier calls had.
        in_time(fixture.database.execute("DELETE FROM accounts WHERE id = 1")).await;
        fixture.wait_for_applied(0..5).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert_eq!(fixture.database.integers("SELECT cents FROM accounts").await, [1]);
}

on!(a_delayed_commit_of_an_earlier_owner_changes_nothing: all);
async fn a_delayed_commit_of_an_earlier_owner_changes_nothing<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    fixture.send_numbers(0, 0..10).await;
    let proxy = Proxy::start(&fixture.url);
    proxy.arm(commit::<A>(), Action::Hold);

    // The first owner leaves while its transaction still locks the offset row.
    let (driver, _) = A::connect(proxy.url(), 1).await;
    let first = fixture.consumer_with(driver).option("drain", "0 s");
    let held = eventually_within(TIMEOUT, || async { proxy.seen().held }, |held| *held == 1);
    tokio::select! {
        _ = held => {}
        ended = first.run_until(std::future::pending()) => panic!("{ended:?}"),
    }

    in_time(fixture.consumer().await.run_to_end()).await.unwrap();
    proxy.release();
    proxy.wait_for(|seen| seen.held == 0).await;

    fixture.send_numbers(0, 10..20).await;
    in_time(fixture.consumer().await.run_to_end()).await.unwrap();
    assert_eq!(fixture.applied().await, Vec::from_iter(0..20));
}

on!(concurrent_writers_lose_no_update: all);
async fn concurrent_writers_lose_no_update<A: Adapter>() {
    let fixture = Fixture::<A>::new(4).await;
    let credit = |id| format!("UPDATE accounts SET cents = cents + 1 WHERE id = {id}");
    let records = (0..200).map(|n| crate::fixture::record(n % 4, &[&credit(n % 2), &credit(1 - n % 2)]));
    fixture.kafka.produce(&fixture.topic, Vec::from_iter(records)).await;

    let (driver, _) = A::connect(&fixture.url, 2).await;
    in_time(fixture.consumer_with(driver).option("writers", 2).run_to_end()).await.unwrap();

    assert_eq!(fixture.database.integers("SELECT cents FROM accounts").await, [200, 200]);
}
