//! The handlers of the example `shop`.

#[path = "../../../examples/shop/decoding.rs"]
mod decoding;
#[path = "../../../examples/shop/orders.rs"]
mod orders;

use oncesink::handler::Consumer;
use oncesink::postgres::Postgres;
use oncesink::testing::{HandlerOutcome, HandlerTest, TestRecord};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{TestDatabase, TestPipeline};

pub(super) const TABLES: &str = include_str!("../../../examples/shop/tables.sql");

async fn shop() -> (Schema, HandlerTest<Postgres>) {
    let schema = Schema::make("shop").await;
    schema.execute(TABLES).await;
    let consumer = Consumer::postgres("shop", "unused:9092", schema.url())
        .on("orders", orders::place)
        .on("payments", decoding::insert_payment)
        .on("articles", decoding::copy_article);
    (schema, consumer.test().await.unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_order_waits_for_its_product_and_a_refusal_is_stored() {
    let (schema, mut test) = shop().await;
    let mut order = async |id: i64, units: i32| {
        test.send("orders", format!(r#"{{"id":{id},"product":7,"units":{units}}}"#)).await.unwrap()
    };
    assert_eq!(order(1, 3).await, HandlerOutcome::Retry);
    schema.execute("INSERT INTO stock VALUES (7, 5)").await;
    assert_eq!(order(1, 3).await, HandlerOutcome::Applied);
    assert_eq!(order(2, 3).await, HandlerOutcome::Applied);
    assert_eq!(order(3, 0).await, HandlerOutcome::Rejected("rejected:no_units"));
    assert_eq!(schema.texts("SELECT status FROM orders ORDER BY id").await, ["accepted", "sold out"]);
    assert_eq!(schema.count("stock WHERE units = 2").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn payments_and_change_events_are_decoded() {
    let (schema, mut test) = shop().await;
    test.send("payments", r#"{"id":1,"amount":42.50,"paid_at":"2026-11-30T08:15:00Z"}"#).await.unwrap();
    assert_eq!(schema.count("payments WHERE amount = 42.5").await, 1);
    for (event, expected) in [
        (r#"{"op":"c","before":null,"after":{"title":"old","body":"long"}}"#, "old long"),
        (
            r#"{"op":"u","before":null,"after":{"title":"new","body":"__debezium_unavailable_value"}}"#,
            "new long",
        ),
        (r#"{"op":"d","before":{"id":1},"after":null}"#, ""),
    ] {
        test.send("articles", TestRecord::from(event).key(r#"{"id":1}"#)).await.unwrap();
        assert_eq!(schema.texts("SELECT title || ' ' || body FROM articles").await.concat(), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn lock_conflicts_are_never_stored_as_refusals() {
    let pipeline = TestPipeline::new("shop", 2).await;
    pipeline.schema.execute(&format!("{TABLES}; INSERT INTO stock VALUES (7, 1000)")).await;
    let order = |id: i32| Record::to(id % 2).value(format!(r#"{{"id":{id},"product":7,"units":1}}"#));
    pipeline.kafka.produce(&pipeline.topic, (0..200).map(order)).await;

    // Both writers and another program compete for the same row.
    let consumer = Consumer::postgres("shop", &pipeline.brokers, &pipeline.url)
        .option("group", &pipeline.topic)
        .option("writers", 2)
        .option("batch.rows", 10)
        .on(&pipeline.topic, orders::place);
    let lock_repeatedly = async {
        loop {
            pipeline.schema.execute("UPDATE stock SET units = units; SELECT pg_sleep(0.2)").await;
            pipeline.schema.execute("SELECT pg_sleep(0.2)").await;
        }
    };
    tokio::select! {
        ended = consumer.run_to_end() => ended.unwrap(),
        () = lock_repeatedly => {}
    }

    assert_eq!(pipeline.schema.count("orders WHERE status = 'accepted'").await, 200);
    assert_eq!(pipeline.schema.count("stock WHERE units = 800").await, 1);
}
