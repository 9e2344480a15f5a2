//! The advice for a missing unique index works when it is followed.

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_advised_index_can_be_created_beside_a_primary_key
);

/// Replaces the pipeline's table with one of this definition.
async fn with_table<P: TestDatabase>(definition: &str) -> TestPipeline<P> {
    let pipeline = TestPipeline::<P>::create("index_advice", 1).await;
    pipeline.schema.execute(&format!("DROP TABLE {0}; CREATE TABLE {0} {definition}", pipeline.topic)).await;
    pipeline
}

/// Runs `check` for an upsert by this key. Returns what it says about the target, or `None` if all is well.
async fn problem<P: TestDatabase>(pipeline: &mut TestPipeline<P>, key: &str) -> Option<String> {
    pipeline.sink_lines =
        format!("table = {{ mode = 'upsert', key = {key}, key_from = 'value', delete = 'none' }}");
    let (code, lines) = pipeline.command(&["check", "--json"]).run(TIMEOUT).await;
    let text: String = lines.into_iter().map(|line| line.text).collect();
    let report: serde_json::Value = serde_json::from_str(&text).expect(&text);
    let failed = report["checks"].as_array().unwrap().iter().find(|check| check["ok"] == false);
    assert_eq!(code, if failed.is_some() { 3 } else { 0 }, "{text}");
    Some(failed?["says"].as_str().unwrap().to_owned())
}

async fn follow<P: TestDatabase>(pipeline: &TestPipeline<P>, advice: &str) {
    pipeline.schema.execute(advice.rsplit_once("run: ").expect(advice).1).await;
}

async fn the_advised_index_can_be_created_beside_a_primary_key<P: TestDatabase>() {
    let mut pipeline = with_table::<P>("(id integer PRIMARY KEY, code varchar(20) NOT NULL)").await;
    let advice = problem(&mut pipeline, "['code']").await.unwrap();
    follow(&pipeline, &advice).await;
    assert_eq!(problem(&mut pipeline, "['code']").await, None);
}

async fn the_advised_key_works<P: TestDatabase>(partitioning: &str) {
    let mut pipeline =
        with_table::<P>(&format!("(code varchar(20) NOT NULL, made date NOT NULL) {partitioning}")).await;
    let advice = problem(&mut pipeline, "['code']").await.unwrap();
    assert!(advice.contains(r#"set key = ["code", "made"]"#), "{advice}");
    follow(&pipeline, &advice).await;
    assert_eq!(problem(&mut pipeline, "['code', 'made']").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partitioned_table_on_postgres_gets_a_key_that_works() {
    use oncesink_test_support::postgres::Schema;

    the_advised_key_works::<Schema>("PARTITION BY RANGE (made)").await;
    let mut pipeline = with_table::<Schema>("(code text NOT NULL) PARTITION BY LIST (lower(code))").await;
    let advice = problem(&mut pipeline, "['code']").await.unwrap();
    assert!(advice.contains("partitioned by an expression") && !advice.contains("CREATE"), "{advice}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_partitioned_table_on_mysql_gets_a_key_that_works() {
    for by in ["RANGE (year(made))", "RANGE COLUMNS (made)"] {
        let partitioning = format!("PARTITION BY {by} (PARTITION p VALUES LESS THAN (MAXVALUE))");
        the_advised_key_works::<crate::harness::Mysql>(&partitioning).await;
    }
}
