//! The steps of docs/operations/rebuilding.md, and the mistakes that oncesink reports.

use std::time::{Duration, SystemTime};

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;

use super::{launch, run, run_in};
use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, on_all};

on_all!(
    #[ignore = "slow"]
    a_rebuilt_table_continues_with_its_own_group_only,
);

mod running {
    use super::a_running_sink_does_not_write_to_a_swapped_table;

    crate::harness::on_both!(
        #[slow_on(mysql)]
        a_running_sink_does_not_write_to_a_swapped_table
    );
}

/// Returns the pipeline's configuration with another consumer group and this table.
fn second_group<P: TestDatabase>(pipeline: &TestPipeline<P>, table: &str) -> String {
    let group = format!("group = \"{}", pipeline.topic);
    pipeline.config().replace(&group, &format!("{group}-v2")) + &format!("table.table = \"{table}\"\n")
}

/// Fills the table `rebuilt` with a second consumer group.
async fn rebuild<P: TestDatabase>(pipeline: &TestPipeline<P>, created: SystemTime) {
    // MySQL identifies a table by the second in which it was created.
    eventually(TIMEOUT, || async { (created.elapsed().unwrap() > Duration::from_secs(1)).then_some(()) })
        .await;
    let columns = "partition_id integer, seq bigint, note text, amount numeric(12,2)";
    pipeline.schema.execute(&format!("CREATE TABLE rebuilt ({columns})")).await;
    run(&second_group(pipeline, "rebuilt"), "run --until-end").await.assert_success();
}

async fn swap<P: TestDatabase>(pipeline: &TestPipeline<P>, live: &str, retired: &str) {
    let topic = &pipeline.topic;
    let renames =
        format!("ALTER TABLE \"{topic}\" RENAME TO {retired}; ALTER TABLE {live} RENAME TO \"{topic}\"");
    pipeline.schema.execute(&renames).await;
}

async fn a_rebuilt_table_continues_with_its_own_group_only<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("rebuild", 2).await;
    let created = SystemTime::now();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    rebuild(&pipeline, created).await;
    // The old group gets ahead of the new one before the swap.
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    swap(&pipeline, "rebuilt", "retired").await;

    let replaced = "has been replaced by a table that consumer group";
    // A rename changes the creation time on MariaDB, so a swap shows only once the new group uses the name.
    let follows_renames =
        P::KIND != "mysql" || !pipeline.schema.texts("SELECT VERSION()").await[0].contains("MariaDB");
    if follows_renames {
        run_in(&pipeline, "check").await.assert_failure(3, replaced);
    }
    let new = second_group(&pipeline, &pipeline.topic);
    run(&new, &format!("reset {} --to stored --reason swapped", pipeline.topic)).await.assert_success();
    pipeline.produce(5).await;
    run(&new, "run --until-end").await.assert_success();
    pipeline.assert_exactly_once().await;

    run_in(&pipeline, "run --until-end").await.assert_failure(3, replaced);
    pipeline.assert_exactly_once().await;
    if !follows_renames {
        return;
    }

    // After the tables are renamed back, the old group is the right one again.
    swap(&pipeline, "retired", "rebuilt").await;
    run(&new, "run --until-end").await.assert_failure(3, replaced);
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_group_cannot_replay_into_the_new_table_or_delete_from_it() {
    let mut pipeline = TestPipeline::new("old_group", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline.produce(3).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("{")]).await;
    pipeline.run_until_end().await;
    rebuild(&pipeline, SystemTime::UNIX_EPOCH).await;
    swap(&pipeline, "rebuilt", "retired").await;
    let corrected = r#"UPDATE oncesink_dead_letters SET record_value = '{"partition_id":0,"seq":9}'"#;
    pipeline.schema.execute(corrected).await;

    let replaced = "has been replaced by a table that consumer group";
    run_in(&pipeline, "dead-letters replay").await.assert_failure(4, replaced);
    run_in(&pipeline, "reset % --to earliest --delete-rows --reason test").await.assert_failure(3, replaced);
    pipeline.assert_exactly_once().await;
}

async fn a_running_sink_does_not_write_to_a_swapped_table<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("swapped", 1).await;
    let created = SystemTime::now();
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    rebuild(&pipeline, created).await;
    swap(&pipeline, "rebuilt", "retired").await;

    // On MariaDB, a swap shows only once the new group uses the name.
    let is_mariadb = pipeline.schema.texts("SELECT VERSION()").await[0].contains("MariaDB");
    if is_mariadb {
        let new = second_group(&pipeline, &pipeline.topic);
        run(&new, &format!("reset {} --to stored --reason swapped", pipeline.topic)).await.assert_success();
    }

    pipeline.produce(5).await;
    pipeline.wait_for_rows_in("kafka_offsets WHERE state_reason LIKE '%has been replaced%'", 1).await;
    assert_eq!(pipeline.count().await, 10, "{}", process.text());

    if !is_mariadb {
        swap(&pipeline, "retired", "rebuilt").await;
        pipeline.wait_for_all_rows().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn two_groups_do_not_insert_one_topic_into_one_table() {
    let mut pipeline = TestPipeline::new("two_groups", 1).await;
    pipeline.produce(10).await;
    let first = pipeline.run();
    pipeline.wait_for_all_rows().await;
    let second = second_group(&pipeline, &pipeline.topic) + "start = \"latest\"\n";
    run(&second, "run --until-end").await.assert_failure(3, "also writes topic");

    // A group that has stopped can be replaced. It cannot return once its successor has written rows.
    first.terminate();
    assert_eq!(first.wait_exit(TIMEOUT).await, 0);
    let successor = launch(&second, "run").start();
    successor.wait_for_line(|line| line.text.contains("claimed"), TIMEOUT).await;
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    successor.terminate();
    assert_eq!(successor.wait_exit(TIMEOUT).await, 0);
    run_in(&pipeline, "run --until-end").await.assert_failure(3, "also writes topic");
    pipeline.assert_exactly_once().await;

    pipeline.sink_lines = "into_rows = \"accept\"".to_owned();
    run_in(&pipeline, "check").await.assert_success();
}
