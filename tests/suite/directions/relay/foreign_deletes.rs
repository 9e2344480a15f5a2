//! Applications that delete their own events, as those written for Debezium do.

use super::*;
use crate::harness::{TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    the_printed_trigger_publishes_events_that_the_application_deletes,
);

const COLUMNS: &str = "columns = { event_id = 'id', aggregate_type = 'aggregatetype', aggregate_id = 'aggregateid', event_type = 'type' }";

/// Creates a relay that reads a copy of Debezium's table, using the statements that `check` prints.
async fn with_trigger<P: TestDatabase>(prefix: &str) -> RelayPipeline<P> {
    let mut pipeline = RelayPipeline::<P>::new(prefix).await;
    let (uuid, json) = if P::KIND == "mysql" { ("char(36)", "json") } else { ("uuid", "jsonb") };
    let table = format!(
        "CREATE TABLE outbox (id {uuid} PRIMARY KEY, aggregatetype varchar(255) NOT NULL,
             aggregateid varchar(255) NOT NULL, type varchar(255) NOT NULL, payload {json})"
    );
    pipeline.db.execute(&table).await;

    pipeline.lines = format!("outbox = 'outbox'\n{COLUMNS}").leak();
    let output = pipeline.assert_command_output(&["check"], PREFLIGHT, "let a trigger copy").await;
    let advice = output.lines().find_map(|line| line.split_once(" Set ")).unwrap().1;
    let (option, statements) =
        (advice.split_once(" in [").unwrap().0, advice.split_once("and run: ").unwrap().1);
    pipeline.db.execute(statements).await;
    pipeline.lines = format!("{option}\n{COLUMNS}").leak();
    pipeline
}

fn insert_and_delete(id: oncesink::Uuid, payload: &str) -> String {
    format!(
        "INSERT INTO outbox VALUES ('{id}', 'order', '1', 'paid', {payload}); DELETE FROM outbox WHERE id = '{id}'"
    )
}

async fn the_printed_trigger_publishes_events_that_the_application_deletes<P: TestDatabase>() {
    let pipeline = with_trigger::<P>("trigger").await;
    let events = ["'1'", "'2'", "NULL"].map(|payload| (oncesink::Uuid::new_v4(), payload));
    for (id, payload) in events {
        pipeline.db.execute(&format!("BEGIN; {}; COMMIT", insert_and_delete(id, payload))).await;
    }

    pipeline.run_until_end().await;
    let published = pipeline.published().await;
    let ids: Vec<String> = published.iter().map(|read| read.header("id").unwrap().to_owned()).collect();
    assert_eq!(ids, events.map(|(id, _)| id.to_string()));
    let values: Vec<Option<&[u8]>> = published.iter().map(|read| read.value.as_deref()).collect();
    assert_eq!(values, [Some(&b"1"[..]), Some(b"2"), None]);
}

#[tokio::test(flavor = "multi_thread")]
async fn on_postgres_the_trigger_orders_events_by_their_commit() {
    let pipeline = with_trigger::<Schema>("deferred").await;
    let mut slow = pipeline.db.foreign().await;
    Schema::run(&mut slow, &format!("BEGIN; {}", insert_and_delete(oncesink::Uuid::new_v4(), "'2'"))).await;
    pipeline.db.execute(&insert_and_delete(oncesink::Uuid::new_v4(), "'1'")).await;
    Schema::run(&mut slow, "COMMIT").await;

    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_postgres_foreign_deletes_are_reported() {
    const WARNING: &str = "another program has deleted";
    let pipeline = <RelayPipeline>::new("deleted").await;
    // A session reports its statistics when it ends.
    let delete_five = async || {
        let statements =
            format!("{}; DELETE FROM oncesink_outbox WHERE payload::int > 100", events(101..=105));
        Schema::run(&mut pipeline.db.foreign().await, &statements).await;
    };
    delete_five().await;
    let warned = |output: &String| output.contains(&format!("{WARNING} 5 rows"));
    eventually_within(TIMEOUT, || pipeline.assert_command_output(&["check"], 0, ""), warned).await;

    let relay = pipeline.run();
    pipeline.write(1..=20).await;
    pipeline.assert_published_once(1..=20).await;
    assert!(!relay.text().contains(WARNING), "{}", relay.text());
    let log_after_more = async || {
        delete_five().await;
        relay.text()
    };
    eventually_within(TIMEOUT, log_after_more, |log| log.contains(WARNING)).await;
}
