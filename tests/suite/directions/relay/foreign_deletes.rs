//! Applications that delete their own events, as those written for Debezium do.

use super::*;
use crate::harness::{TestDatabaseServer, on_both};

on_both!(the_printed_trigger_publishes_events_that_the_application_deletes);

const COLUMNS: &str = "columns = { event_id = 'id', aggregate_type = 'aggregatetype', aggregate_id = 'aggregateid', event_type = 'type' }";

/// A relay that reads a copy of Debezium's table, set up with the statements that `check` prints.
async fn with_trigger<P: TestDatabase>(stem: &str) -> Shop<P> {
    let mut shop = Shop::<P>::new(stem).await;
    let (uuid, json) = if P::KIND == "mysql" { ("char(36)", "json") } else { ("uuid", "jsonb") };
    let table = format!(
        "CREATE TABLE outbox (id {uuid} PRIMARY KEY, aggregatetype varchar(255) NOT NULL,
             aggregateid varchar(255) NOT NULL, type varchar(255) NOT NULL, payload {json})"
    );
    shop.db.execute(&table).await;
    shop.lines = format!("outbox = 'outbox'\n{COLUMNS}").leak();
    let said = shop.says(&["check"], PREFLIGHT, "let a trigger copy").await;
    let advice = said.lines().find_map(|line| line.split_once(" Set ")).unwrap().1;
    let (option, statements) =
        (advice.split_once(" in [").unwrap().0, advice.split_once("and run: ").unwrap().1);
    shop.db.execute(statements).await;
    shop.lines = format!("{option}\n{COLUMNS}").leak();
    shop
}

fn insert_and_delete(id: oncesink::Uuid, payload: &str) -> String {
    format!(
        "INSERT INTO outbox VALUES ('{id}', 'order', '1', 'paid', {payload}); DELETE FROM outbox WHERE id = '{id}'"
    )
}

async fn the_printed_trigger_publishes_events_that_the_application_deletes<P: TestDatabase>() {
    let shop = with_trigger::<P>("trigger").await;
    let events = ["'1'", "'2'", "NULL"].map(|payload| (oncesink::Uuid::new_v4(), payload));
    for (id, payload) in events {
        shop.db.execute(&format!("BEGIN; {}; COMMIT", insert_and_delete(id, payload))).await;
    }
    shop.run_until_end().await;
    let published = shop.published().await;
    let ids: Vec<String> = published.iter().map(|read| read.header("id").unwrap().to_owned()).collect();
    assert_eq!(ids, events.map(|(id, _)| id.to_string()));
    let values: Vec<Option<&[u8]>> = published.iter().map(|read| read.value.as_deref()).collect();
    assert_eq!(values, [Some(&b"1"[..]), Some(b"2"), None]);
}

#[tokio::test(flavor = "multi_thread")]
async fn on_postgres_the_trigger_orders_events_by_their_commit() {
    let shop = with_trigger::<Schema>("deferred").await;
    let mut slow = shop.db.foreign().await;
    Schema::run(&mut slow, &format!("BEGIN; {}", insert_and_delete(oncesink::Uuid::new_v4(), "'2'"))).await;
    shop.db.execute(&insert_and_delete(oncesink::Uuid::new_v4(), "'1'")).await;
    Schema::run(&mut slow, "COMMIT").await;
    shop.run_until_end().await;
    shop.once(1..=2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_postgres_foreign_deletes_are_reported() {
    const WARNING: &str = "another program has deleted";
    let shop = <Shop>::new("deleted").await;
    // A session reports its statistics when it ends.
    let delete_five = async || {
        let statements =
            format!("{}; DELETE FROM oncesink_outbox WHERE payload::int > 100", events(101..=105));
        Schema::run(&mut shop.db.foreign().await, &statements).await;
    };
    delete_five().await;
    let warned = |said: &String| said.contains(&format!("{WARNING} 5 rows"));
    eventually_within(PATIENCE, || shop.says(&["check"], 0, ""), warned).await;

    let relay = shop.run();
    shop.write(1..=20).await;
    shop.once(1..=20).await;
    assert!(!relay.text().contains(WARNING), "{}", relay.text());
    let log_after_more = async || {
        delete_five().await;
        relay.text()
    };
    eventually_within(PATIENCE, log_after_more, |log| log.contains(WARNING)).await;
}
