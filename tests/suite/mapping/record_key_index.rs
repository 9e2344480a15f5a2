//! `check` prints the index without which a flattened update can double a row.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Mysql, Sqlite, TestDatabase, TestPipeline};

async fn the_printed_index_makes_a_moved_key_stop<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("record_key", 1).await;
    pipeline.schema.execute("CREATE TABLE visits (id integer, day integer, PRIMARY KEY (day, id))").await;
    pipeline.sink_lines = "table = { table = 'visits', format = 'debezium', key_from = 'value' }".to_owned();

    let event = |day: u8| {
        Record::to(0).key(r#"{"id":1}"#).value(format!(r#"{{"id":1,"day":{day},"__deleted":"false"}}"#))
    };
    pipeline.kafka.produce(&pipeline.topic, [event(5), event(6)]).await;

    let report = pipeline.cli("check").await.assert_success();
    let report = Vec::from_iter(report.split_whitespace()).join(" ");
    let statement = &report[report.find("CREATE INDEX").expect(&report)..];
    pipeline.schema.execute(statement.split(';').next().unwrap()).await;
    assert!(!pipeline.cli("check").await.assert_success().contains("CREATE INDEX"));

    let _process = pipeline.run();
    pipeline.wait_for_rows_in("kafka_offsets WHERE state_reason LIKE '%decision moved_key: %'", 1).await;
    assert_eq!(pipeline.schema.count("visits").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn on_postgres() {
    the_printed_index_makes_a_moved_key_stop::<Schema>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_mysql() {
    the_printed_index_makes_a_moved_key_stop::<Mysql>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_sqlite() {
    the_printed_index_makes_a_moved_key_stop::<Sqlite>().await;
}
