//! The example `event_types`, from which the guide to handlers quotes.

#[expect(dead_code, reason = "the test does not call its main function")]
#[path = "../../../examples/event_types.rs"]
mod program;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::registry::{Registry, framed};
use oncesink_test_support::{Servers, unique};

use crate::harness::TIMEOUT;

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}"#;

#[tokio::test(flavor = "multi_thread")]
async fn the_header_selects_the_type_and_unusable_events_become_dead_letters() {
    let servers = Servers::shared().await;
    let schema = servers.postgres().schema("event_types").await;
    schema.execute("CREATE TABLE orders (id bigint)").await;

    let registry = Registry::shared().await;
    let order_schema = registry.register(&unique("orders"), "AVRO", ORDER, &[]).await;

    let topic = servers.kafka().topic("event_types", 2).await;
    let event = |kind: &str, value: &str| Record::to(0).header("type", Some(kind.as_bytes())).value(value);
    let records = [
        event("placed", r#"{"id": 1}"#),
        event("placed", r#"{"id": 2}"#),
        event("cancelled", r#"{"order": "1"}"#),
        event("cancelled", r#"{"order": "two"}"#),
        event("shipped", r#"{"id": 2}"#),
        event("placed", r#"{"id": [3]}"#),
        // Avro doubles a positive number.
        Record::to(1).header("type", Some(b"placed")).value(framed(order_schema, &[8])),
    ];
    servers.kafka().produce(&topic, records).await;

    let consumer = program::consumer(servers.kafka().bootstrap(), schema.url(), &topic);
    let consumer = consumer.option("group", &topic).schema_registry("url", registry.url());
    tokio::time::timeout(TIMEOUT, consumer.run_to_end()).await.unwrap().unwrap();

    assert_eq!(schema.column::<i64>("SELECT id FROM orders ORDER BY id").await, [2, 4]);
    let reasons: Vec<String> =
        schema.column("SELECT reason FROM oncesink_dead_letters ORDER BY record_offset").await;
    assert_eq!(reasons, ["rejected:bad_id", "rejected:unknown_type", "wrong_type"]);
}
