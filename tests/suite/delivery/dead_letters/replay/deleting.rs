//! Tests `dead-letters delete` on the SQL databases.

use super::{
    good_record, new_dead_letter_count, ready_for_replay, record_with_extra, replay, run_json, table_contents,
};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    only_selected_dead_letters_that_are_not_pending_are_deleted
);

async fn only_selected_dead_letters_that_are_not_pending_are_deleted<P: TestDatabase>() {
    let pipeline = ready_for_replay::<P>(
        "letter_delete",
        "",
        [good_record(0, 1)].into_iter().chain((1..7).map(|id| record_with_extra(id, 1))),
    )
    .await;

    // Offsets 1 and 2 are replayed, 3, 4 and 6 are discarded, and 5 stays pending. Offsets 1, 3 and 5 are
    // then made old, and 6 is moved to another consumer group.
    assert_eq!(replay(&pipeline, "T/0@1 T/0@2", 0).await, "2 replayed");
    run_json(&pipeline, "dead-letters discard T/0@3 T/0@4 T/0@6 --reason obsolete", 0).await;
    pipeline
        .schema
        .execute(
            "UPDATE oncesink_dead_letters SET last_seen = '2020-01-01' WHERE record_offset IN (1, 3, 5);
             UPDATE oncesink_dead_letters SET consumer_group = 'other' WHERE record_offset = 6",
        )
        .await;

    for (flags, deleted, pending, remaining) in [
        ("--dry-run", 4, 1, 6),
        ("--code invalid_json", 0, 0, 6),
        ("--older-than 30days --status discarded", 1, 0, 5),
        ("--older-than 30days", 1, 1, 4),
        ("T/0@2", 1, 0, 3),
        ("T", 1, 1, 2),
    ] {
        let output = run_json(&pipeline, &format!("dead-letters delete {flags} --reason cleanup"), 0).await;
        assert_eq!([&output["deleted"], &output["pending"]], [deleted, pending], "{flags}");
        assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, remaining, "{flags}");
    }

    assert_eq!(pipeline.schema.count("oncesink_events WHERE kind = 'dead_letters_deleted'").await, 4);
    assert_eq!(new_dead_letter_count(&pipeline).await, 1);
    assert_eq!(replay(&pipeline, "", 0).await, "1 replayed");
    assert_eq!(table_contents(&pipeline).await, "0=1 1=1 2=1 5=1");
}
