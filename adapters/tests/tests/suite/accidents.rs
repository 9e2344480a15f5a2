//! A handler's own timeouts and oversized statements affect no other record.

use oncesink::handler::{Consumer, HandlerDatabase};

use crate::adapter::{Adapter, on};
use crate::fixture::{Calls, DUPLICATE, Fixture, apply, in_time, record, wait_for_problem};
use crate::own_driver::on_drivers;

on_drivers!(a_cancelled_commit_undoes_no_other_record: own_postgres, sqlx_postgres, sea_orm_postgres);
async fn a_cancelled_commit_undoes_no_other_record<A: Adapter, D: HandlerDatabase>(
    consumer: impl AsyncFn(&Fixture<A>) -> Consumer<D, Calls>,
) {
    let fixture = Fixture::<A>::new(1).await;
    let records = [
        record(0, &[&apply(0), &format!("ignore nested: {DUPLICATE}")]),
        record(0, &[&apply(1)]),
        record(0, &[&apply(2), "cancel: commit"]),
        record(0, &[&apply(3)]),
    ];
    fixture.kafka.produce(&fixture.topic, records).await;
    let consumer = consumer(&fixture).await;

    let steps = async {
        wait_for_problem(&consumer.health(), "commit() of a nested transaction").await;
        fixture.wait_for_applied([0, 1]).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert_eq!(fixture.database.integers("SELECT last_offset FROM kafka_offsets").await, [2]);
}

on_drivers!(
    a_query_that_times_out_makes_its_record_wait:
    own_postgres, own_mysql, sqlx_postgres, sqlx_mysql, sea_orm_postgres, sea_orm_mysql
);
async fn a_query_that_times_out_makes_its_record_wait<A: Adapter, D: HandlerDatabase>(
    consumer: impl AsyncFn(&Fixture<A>) -> Consumer<D, Calls>,
) {
    let fixture = Fixture::<A>::new(1).await;
    fixture.send_numbers(0, 0..3).await;
    fixture
        .send(0, &[if A::IS_MYSQL { "time out: DO SLEEP(6)" } else { "time out: SELECT pg_sleep(6)" }])
        .await;
    let consumer = consumer(&fixture).await;

    let steps = async {
        wait_for_problem(&consumer.health(), "deadline has elapsed").await;
        fixture.wait_for_applied(0..3).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert_eq!(fixture.database.integers("SELECT last_offset FROM kafka_offsets").await, [3]);
}

on!(a_batch_with_too_many_parameters_is_split: all);
async fn a_batch_with_too_many_parameters_is_split<A: Adapter>() {
    async fn apply_all<A: Adapter>(tx: &mut A::Transaction, records: Vec<Vec<String>>) -> anyhow::Result<()> {
        let parameters = 20_000 * records.len();
        let placeholder = |number| if A::IS_MYSQL { "?".to_owned() } else { format!("${number}") };
        let list = Vec::from_iter((1..=parameters).map(placeholder)).join(", ");
        A::run_with_zeros(tx, &format!("SELECT 1 WHERE 1 IN ({list})"), parameters).await?;

        A::run(tx, &records.concat().join("; ")).await
    }
    let fixture = Fixture::<A>::new(1).await;
    fixture.send_numbers(0, 0..4).await;
    let (driver, _) = A::connect(&fixture.url, 1).await;
    let consumer = Consumer::with_driver(&fixture.topic, fixture.kafka.bootstrap(), &fixture.url, driver);

    in_time(consumer.on_batch(&fixture.topic, apply_all::<A>).migrate().run_to_end()).await.unwrap();

    assert_eq!(fixture.applied().await, [0, 1, 2, 3]);
}
