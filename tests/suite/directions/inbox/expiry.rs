//! Only expired event ids are deleted.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use super::{KEYLESS_COLUMNS, event, pipeline, rows, rows_after, run_command, wait_until_consumed};
use crate::harness::{TIMEOUT, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    expired_ids_of_the_group_are_deleted_in_chunks
);

const BACKDATE_IDS: &str = "UPDATE oncesink_seen SET seen_at = '2001-01-01 00:00:00'";

async fn expired_ids_of_the_group_are_deleted_in_chunks<P: TestDatabase>() {
    let pipeline = pipeline::<P>("pieces", KEYLESS_COLUMNS, "dedupe_for = \"1 day\"").await;
    rows_after(&pipeline, (0..10_010).map(|id| event(0, id, 1))).await;
    let move_to_other_group = "UPDATE oncesink_seen SET consumer_group = 'another' WHERE record_offset = 1";
    pipeline.schema.execute(&format!("{BACKDATE_IDS} WHERE record_offset > 0; {move_to_other_group}")).await;

    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("oncesink_seen").await, 2);
    assert_eq!(pipeline.schema.count("oncesink_seen WHERE record_offset < 2").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_id_is_kept_while_its_duplicate_is_unread() {
    let mut pipeline = pipeline::<Schema>("waits", KEYLESS_COLUMNS, "dedupe_for = \"1 s\"").await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1), event(0, 2, -1), event(0, 1, 2)]).await;

    // Both runs stop at the bad record. For the second run, the stored id is years old.
    for _ in 0..2 {
        pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
        assert_eq!(pipeline.schema.count("oncesink_seen").await, 1);
        pipeline.schema.execute(BACKDATE_IDS).await;
    }

    run_command(&pipeline, "skip @/0 --expect 1 --reason bad", 0).await;
    // A missing topic does not delay the expiry.
    pipeline.more_topics = format!(", \"absent_{}\"", pipeline.topic);
    pipeline.sink_lines.push_str(&format!("\ntable.table = \"{}\"", pipeline.topic));
    let _sink = pipeline.run();
    eventually_within(TIMEOUT, || pipeline.schema.count("oncesink_seen"), |ids| *ids == 0).await;

    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 3)]).await;
    wait_until_consumed(&pipeline, 4).await;
    assert_eq!(rows(&pipeline).await, "1=1 1=3");
}
