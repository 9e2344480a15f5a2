//! `check` foresees the tables and columns that the database would refuse, and names the fix.

use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::{Mysql, on_all};

on_all!(
    #[slow_on(mysql)]
    check_names_the_fix_for_a_refused_column,
);

async fn check_names_the_fix_for_a_refused_column<H: TestDatabase>() {
    let (fields, why) = match H::KIND {
        "postgres" => (["label", "xmin"], "belongs to a system column"),
        _ => (["XMIN", "xmin"], "differ only in case"),
    };
    let mut pipeline = pipeline::<H>(BOTH).await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &fields)]).await;
    assert_command_output(&pipeline, "check", 3, why).await;
    assert_command_output(&pipeline, "preview --ddl", 0, "columns.<column> = \"row.xmin\"").await;
    pipeline.sink_lines = section(&format!("{BOTH}, columns.left_edge = 'row.xmin'"));
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "made", "id, left_edge").await, "1|x");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn check_foresees_a_row_that_is_too_large_for_innodb() {
    let pipeline = pipeline::<Mysql>(BOTH).await;
    let names: Vec<String> = (0..400).map(|nth| format!("f{nth}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let is_mariadb = pipeline.schema.texts("SELECT VERSION()").await[0].contains("MariaDB");
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &names)]).await;
    assert_command_output(&pipeline, "check", 3, "InnoDB needs fewer than").await;
    let sink = pipeline.run();
    wait_for_log(&sink, "unknown_fields = ").await;
    drop(sink);

    // The widest table that the server accepts is accepted, and MySQL cannot extend it.
    let pipeline = self::pipeline::<Mysql>(BOTH).await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &names[..if is_mariadb { 383 } else { 196 }])]).await;
    assert_command_output(&pipeline, "check", 0, "will run").await;
    pipeline.run_until_end().await;
    if !is_mariadb {
        pipeline.kafka.produce(&pipeline.topic, [typed(2, &names[..199])]).await;
        assert_command_output(&pipeline, "check", 3, "InnoDB needs fewer than").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn check_foresees_a_type_with_the_name_of_the_table() {
    let pipeline = pipeline::<Schema>(BOTH).await;
    pipeline.schema.execute("CREATE TYPE made AS ENUM ('a')").await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[])]).await;
    assert_command_output(&pipeline, "check", 3, "a type named made already exists").await;
}
