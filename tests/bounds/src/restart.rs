//! The time until the first row is written after a restart with a backlog in many Debezium topics.

use crate::Bound;
use crate::backlog::order;
use crate::start::now;
use crate::testbed::Testbed;

const TOPICS: usize = 50;
const PARTITIONS: i32 = 4;
/// The number of events in each topic. Every partition then holds more than the queue of a sample.
const EVENTS: u64 = 8_000;
const LIMIT_SECONDS: f64 = 5.0;

/// Returns the key and the value of an insert, as Kafka Connect's JSON converter writes them with schemas.
fn event(id: u64) -> (Option<String>, String) {
    let field =
        |(name, kind): (&str, &str)| format!(r#"{{"type":"{kind}","optional":true,"field":"{name}"}}"#);
    let columns = [
        ("id", "int64"),
        ("customer_id", "int64"),
        ("amount", "double"),
        ("status", "string"),
        ("note", "string"),
    ];
    let columns = columns.map(field);
    let object = |name: &str, fields: &[String]| {
        format!(r#"{{"type":"struct","fields":[{}],"optional":true,"field":"{name}"}}"#, fields.join(","))
    };
    let source = [("connector", "string"), ("lsn", "int64")].map(field);
    let envelope = [
        object("before", &columns),
        object("after", &columns),
        object("source", &source),
        field(("op", "string")),
    ];
    let with_schema = |fields: &[String], payload: String| {
        format!(r#"{{"schema":{{"type":"struct","fields":[{}]}},"payload":{payload}}}"#, fields.join(","))
    };
    let change = format!(
        r#"{{"before":null,"after":{},"source":{{"connector":"postgresql","lsn":{id}}},"op":"c"}}"#,
        order(id)
    );
    (Some(with_schema(&columns[..1], format!(r#"{{"id":{id}}}"#))), with_schema(&envelope, change))
}

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let tables: Vec<String> = (0..TOPICS).map(|n| format!("orders_{n}")).collect();
    let topics: Vec<String> = tables.iter().map(|table| format!("shop.public.{table}")).collect();
    for topic in &topics {
        testbed.kafka.create_topic(topic, PARTITIONS, &[]).await;
        testbed.kafka.fill_with_keys(topic, PARTITIONS, 1, event).await;
    }
    let sink = testbed.sink("^shop[.]public[.].+", "id bigint", "", "").await;
    let sink = sink
        .with_replacement("table = \"orders\"", "table = '${topic[2]}', format = 'debezium', create = true");
    sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;
    for topic in &topics {
        testbed.kafka.fill_with_keys(topic, PARTITIONS, EVENTS, |n| event(n + 1)).await;
    }

    let began = now();
    sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;
    let mut first_row = f64::INFINITY;
    for table in &tables {
        assert_eq!(sink.schema.count(table).await as u64, EVENTS + 1, "the rows of {table}");
        let committed = format!(
            "SELECT extract(epoch FROM min(pg_xact_commit_timestamp(xmin)))::float8 FROM {table} WHERE id > 0"
        );
        first_row = first_row.min(sink.schema.value(&committed).await);
    }
    let what = format!("restart: time to the first row with a backlog in {TOPICS} Debezium topics");
    vec![Bound::at_most(LIMIT_SECONDS, "s", first_row - began, what)]
}
