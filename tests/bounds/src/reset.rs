//! Deletes the rows of a long range with `reset --delete-rows`. Postgres ends a session that is idle in its
//! transaction for ten seconds, so the command must compare each window of rows within that time.

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::Testbed;

const ROWS: u64 = 600_000;

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let topic = testbed.kafka.topic("reset", 1).await;
    testbed.kafka.fill(&topic, 1, ROWS, order).await;

    let sink = testbed.sink(&topic, &format!("{COLUMNS}, p integer, o bigint"), "", "").await;
    let sink = sink.with_replacement(
        "table = \"orders\"",
        "table = \"orders\", columns = { p = \"partition\", o = \"offset\" }",
    );
    sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;

    let reset = sink.start(&["reset", &topic, "--to", "1", "--delete-rows", "--reason", "test"]);
    let (seconds, _) = sink.wait_for_success(&reset).await;

    let left = sink.schema.count("orders WHERE o > 0").await;
    assert_eq!(sink.schema.count("orders WHERE o = 0").await, 1, "the row before the range");
    let what = format!("reset: rows that are left of a range of {ROWS} ({seconds:.1} s)");
    vec![Bound::at_most(0.0, "rows", left as f64, what)]
}
