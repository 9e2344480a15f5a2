//! A sink commits after `reset` has made its plan, and before the command locks the offsets.

use oncesink_test_support::proxy::{Action, Point, Proxy};
use serde_json::json;

use super::*;
use crate::harness::{Folder, Sqlite, TestDatabaseServer, on_both};

on_both!(
    #[ignore = "slow"]
    a_reset_that_was_planned_to_stay_or_advance_never_lowers_the_offset,
    #[slow_on(mysql)]
    a_reset_moves_back_only_from_the_offsets_that_it_has_judged,
);

pub(super) const OFFSET_COLUMNS: &str =
    "table.columns.part = \"partition\"\ntable.columns.off = \"offset\"\n";

/// Returns the point at which a reset has chosen its positions, and has read the definition of the table.
///
/// The tests hold a ROLLBACK, because the command does not mind if the server ends that idle session.
pub(super) fn after_plan<P: TestDatabase>() -> Point {
    Point::RollbackOf(
        if P::KIND == "mysql" { "SHOW CREATE TABLE" } else { "pg_catalog.pg_attribute" }.to_owned(),
    )
}

/// Returns the point at which a reset has looked for rows in the table.
fn after_row_check() -> Point {
    Point::RollbackOf("SELECT EXISTS (SELECT 1 FROM".to_owned())
}

/// Starts a command line that connects through a proxy, and waits until the proxy holds one of its messages.
pub(super) async fn start_through<P: TestDatabase>(
    pipeline: &mut TestPipeline<P>,
    proxy: &Proxy,
    line: &str,
) -> Process {
    let url = std::mem::replace(&mut pipeline.url, proxy.url().to_owned());
    let line = line.replace('@', &pipeline.topic);
    let process = pipeline.command(&Vec::from_iter(line.split(' '))).start();
    pipeline.url = url;

    let is_held = async || proxy.seen().held + proxy.seen().stalls > 0 || !process.is_running();
    eventually_within(TIMEOUT, is_held, |is_held| *is_held).await;
    assert!(process.is_running(), "{line} was not held: {}", process.text());
    process
}

/// Runs a reset, and holds it at `point` until the sink has written five more records of each
/// partition. `before_records` is another command that runs first.
async fn overtaken<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    arguments: &str,
    point: Point,
    before_records: Option<&str>,
) -> CommandOutput {
    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(point, Action::Hold);
    let reset = start_through(pipeline, &proxy, &format!("reset {arguments} --reason race")).await;

    // The command would continue if the server ended the held session, as it does after ten seconds.
    reset.freeze();
    if let Some(line) = before_records {
        output(pipeline, line).await;
    }
    pipeline.produce(5).await;
    wait_until_caught_up(pipeline).await;

    proxy.release();
    reset.thaw();
    command_output((reset.wait_exit(TIMEOUT).await, reset.lines()))
}

async fn wait_until_caught_up<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) {
    let stored = || pipeline.schema.number("SELECT COALESCE(sum(last_offset), 0) FROM kafka_offsets");
    eventually_within(TIMEOUT, stored, |stored| *stored == pipeline.expected_rows()).await;
}

/// Returns the old and the new offset of each reset event of partition 0.
async fn recorded_resets<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Vec<String> {
    let query = "SELECT concat(old_offset, ' to ', new_offset) FROM oncesink_events
                 WHERE kind = 'reset' AND partition_id = 0 ORDER BY id";
    pipeline.schema.texts(query).await
}

async fn a_reset_that_was_planned_to_stay_or_advance_never_lowers_the_offset<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("overtaken", 2).await;
    let process = pipeline.run();
    wait_for_states(&pipeline, &["running", "running"]).await;

    let shown = overtaken(&mut pipeline, "@ --to earliest", after_plan::<P>(), None).await.assert_success();
    assert_eq!(shown.matches("stays at offset 5").count(), 2, "{shown}");

    let shown = overtaken(&mut pipeline, "@ --to latest --write-again --json", after_plan::<P>(), None)
        .await
        .assert_success();
    let moved = &serde_json::from_str::<Value>(&shown).unwrap()["reset"][1];
    assert_eq!(json!([moved["old_offset"], moved["new_offset"]]), json!([10, 10]));

    let shown = overtaken(&mut pipeline, "@ --to 2100-01-01T00:00:00Z", after_plan::<P>(), None)
        .await
        .assert_success();
    assert_eq!(shown.matches("stays at offset 15").count(), 2, "{shown}");

    // This reset is planned to skip three records.
    output(&pipeline, "pause @/0 --reason backlog").await;
    pipeline.produce(5).await;
    let shown =
        overtaken(&mut pipeline, "@/0 --to 18", after_plan::<P>(), Some("resume @/0")).await.assert_success();
    assert!(shown.ends_with("/0: stays at offset 25"), "{shown}");

    assert_eq!(recorded_resets(&pipeline).await, ["5 to 5", "10 to 10", "15 to 15", "25 to 25"]);
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
    end(process).await;
}

async fn a_reset_moves_back_only_from_the_offsets_that_it_has_judged<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("overtaken_back", 1).await;
    let empty = format!("DELETE FROM \"{}\"", pipeline.topic);
    let process = pipeline.run();
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;

    // The table is empty when the command checks it, but not when the command locks the offset.
    pipeline.schema.execute(&empty).await;
    overtaken(&mut pipeline, "@ --to earliest", after_row_check(), None)
        .await
        .assert_failure(1, "has moved to offset 10");
    assert_eq!((pipeline.stored_offset(0).await, pipeline.count().await), (10, 5));
    assert!(recorded_resets(&pipeline).await.is_empty());

    let shown =
        overtaken(&mut pipeline, "@ --to 8 --write-again", after_plan::<P>(), None).await.assert_success();
    assert!(shown.ends_with("from offset 15 to 8"), "{shown}");
    pipeline.wait_for_rows(10 + 7).await;
    end(process).await;

    // An upsert needs no consent, wherever the sink is.
    pipeline
        .schema
        .execute(&format!("{empty}; CREATE UNIQUE INDEX by_seq ON \"{}\" (seq)", pipeline.topic))
        .await;
    pipeline.sink_lines =
        "table = { mode = \"upsert\", key = [\"seq\"], key_from = \"value\", delete = \"none\" }".to_owned();
    let process = pipeline.run();
    let shown = overtaken(&mut pipeline, "@ --to earliest", after_plan::<P>(), None).await.assert_success();
    assert!(shown.ends_with("from offset 20 to 0"), "{shown}");
    pipeline.wait_for_all_rows().await;
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_follows_the_confirmed_plan_although_the_sink_has_continued() {
    let mut pipeline = TestPipeline::<Sqlite>::create("overtaken_prompt", 2).await;
    for column in ["part", "off"] {
        pipeline
            .schema
            .execute(&format!("ALTER TABLE \"{}\" ADD COLUMN {column} bigint", pipeline.topic))
            .await;
    }
    pipeline.sink_lines = OFFSET_COLUMNS.to_owned();
    let records = pipeline.records(0, 5);
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;

    let folder = Folder::new();
    folder.write("oncesink.toml", pipeline.config()).write("shown", "").write("answer", "");
    let reset = format!("oncesink reset {} --to earliest --delete-rows --reason race", pipeline.topic);
    let answer = "timeout 120 sh -c 'until grep yes answer; do sleep 0.05; done'";
    let line = format!("{answer} | script -qfec '{reset}' shown");
    let continue_and_confirm = async {
        eventually_within(TIMEOUT, async || folder.read("shown"), |shown| shown.contains("Type yes")).await;
        pipeline.produce(5).await;
        pipeline.run_until_end().await;
        folder.write("answer", "yes\n");
    };
    let (shown, ()) = tokio::join!(folder.assert_output(&line, 0, "deleted 10 rows"), continue_and_confirm);

    for expected in ["/1: stays at offset 0", "/0: from offset 10 to 0", "/1: stays at offset 5"] {
        assert!(shown.contains(expected), "{shown}");
    }
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}
