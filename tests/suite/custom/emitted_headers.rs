//! The headers of the events that a handler emits.

use oncesink::handler::standard::emit_with_headers;
use oncesink::handler::{Consumer, Event, OutboxConnection};
use oncesink::testing::{HandlerOutcome, TestRecord};
use oncesink_test_support::postgres::Schema;

use crate::harness::{Mysql, TestDatabase};

/// Emits an event that has all headers of the record.
async fn forward<C: OutboxConnection + Send>(db: &mut C, event: Event<i64>) -> anyhow::Result<()> {
    let received = Vec::from_iter(event.headers().iter());
    let headers = Vec::from_iter(
        received.iter().map(|(name, value)| (&**name, str::from_utf8(value.unwrap()).unwrap())),
    );
    Ok(emit_with_headers(db, "order", event.value, "placed", &1, &headers).await?)
}

macro_rules! test_headers {
    ($name:ident, $database:ty, $consumer:path) => {
        #[tokio::test(flavor = "multi_thread")]
        async fn $name() {
            let database = <$database>::make("headers").await;
            let consumer = $consumer("shop", "unused:9092", &database.url()).on("t", forward).relay("events");
            let mut test = consumer.test().await.unwrap();

            let traced = TestRecord::from("1").header("traceparent", "00-ab-01").header("note", "\"é'\\");
            assert_eq!(test.send("t", traced).await.unwrap(), HandlerOutcome::Applied);
            assert_eq!(test.send("t", "2").await.unwrap(), HandlerOutcome::Applied);

            let stored = database.texts("SELECT concat(headers) FROM oncesink_outbox WHERE headers IS NOT NULL").await;
            let stored: serde_json::Value = serde_json::from_str(&stored.concat()).unwrap();
            assert_eq!(stored, serde_json::json!({ "traceparent": "00-ab-01", "note": "\"é'\\" }));

            for (second, problem) in [("id", "the relay sets itself"), ("note", "twice")] {
                let record = TestRecord::from("3").header("note", "a").header(second, "b");
                let error = test.send("t", record).await.unwrap_err().to_string();
                assert!(error.contains(problem), "{error}");
            }
            assert_eq!(test.emitted().await.unwrap().len(), 2);
        }
    };
}

test_headers!(headers_are_stored_and_checked_on_postgres, Schema, Consumer::postgres);
test_headers!(headers_are_stored_and_checked_on_mysql, Mysql, Consumer::mysql);
