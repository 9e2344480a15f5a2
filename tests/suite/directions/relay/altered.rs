//! An outbox table that is altered while the relay runs.

use super::*;
use crate::harness::on_both;

on_both!(
    #[slow_on(mysql)]
    a_new_column_and_a_new_type_apply_to_the_next_event,
);

async fn a_new_column_and_a_new_type_apply_to_the_next_event<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("altered").await;
    pipeline.lines = "on_bad_event = 'dead-letter'";
    let (to_bytes, bytes) = match P::KIND {
        "mysql" => ("MODIFY payload longblob", "X'08ff10'"),
        _ => ("ALTER payload TYPE bytea USING payload::bytea", "'\\x08ff10'"),
    };
    pipeline.db.execute("ALTER TABLE oncesink_outbox DROP COLUMN headers").await;

    let relay = pipeline.run();
    pipeline.write(1..=1).await;
    pipeline.wait_for_outbox_rows(0).await;

    let insert = "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload, headers)";
    pipeline.db.execute("ALTER TABLE oncesink_outbox ADD COLUMN headers json, ADD COLUMN region text").await;
    pipeline.db.execute(&format!(r#"{insert} VALUES ('order', '1', 'paid', '2', '{{"tenant":"a"}}')"#)).await;
    pipeline.wait_for_outbox_rows(0).await;

    // The connection that moves dead events has to notice the change too.
    pipeline.db.execute(&format!("ALTER TABLE oncesink_outbox {to_bytes}")).await;
    pipeline
        .db
        .execute(&format!(
            "{INSERT} VALUES ('order', '1', 'paid', {bytes}), ('no topic', '1', 'paid', {bytes})"
        ))
        .await;
    let [_, with_header, binary] = <[Read; 3]>::try_from(pipeline.published().await).unwrap();
    assert_eq!(with_header.header("tenant"), Some("a"));
    assert_eq!(binary.value, Some(vec![0x08, 0xff, 0x10]));
    assert_eq!(pipeline.db.count(&format!("oncesink_dead_events WHERE payload = {bytes}")).await, 1);
    wait_for_log(&relay, "oncesink_outbox was altered").await;
    wait_for_log(&relay, "whose values are not published: region").await;
}
