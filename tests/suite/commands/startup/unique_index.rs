//! The advice for a missing unique index works when it is followed.

use crate::harness::{Home, PATIENCE, Rig, on_all};

on_all!(the_advised_index_can_be_created_beside_a_primary_key);

/// Replaces the rig's table with one of this definition.
async fn with_table<P: Home>(definition: &str) -> Rig<P> {
    let rig = Rig::<P>::of("index_advice", 1).await;
    rig.schema.execute(&format!("DROP TABLE {0}; CREATE TABLE {0} {definition}", rig.topic)).await;
    rig
}

/// Runs `check` for an upsert by this key. Returns what it says about the target, or `None` if all is well.
async fn problem<P: Home>(rig: &mut Rig<P>, key: &str, more: &str) -> Option<String> {
    rig.sink_lines =
        format!("table = {{ mode = 'upsert', key = {key}, key_from = 'value', delete = 'none'{more} }}");
    let (code, lines) = rig.command(&["check", "--json"]).run(PATIENCE).await;
    let text: String = lines.into_iter().map(|line| line.text).collect();
    let report: serde_json::Value = serde_json::from_str(&text).expect(&text);
    let failed = report["checks"].as_array().unwrap().iter().find(|check| check["ok"] == false);
    assert_eq!(code, if failed.is_some() { 3 } else { 0 }, "{text}");
    Some(failed?["says"].as_str().unwrap().to_owned())
}

async fn follow<P: Home>(rig: &Rig<P>, advice: &str) {
    rig.schema.execute(advice.rsplit_once("run: ").expect(advice).1).await;
}

async fn the_advised_index_can_be_created_beside_a_primary_key<P: Home>() {
    let mut rig = with_table::<P>("(id integer PRIMARY KEY, code varchar(20) NOT NULL)").await;
    let advice = problem(&mut rig, "['code']", "").await.unwrap();
    follow(&rig, &advice).await;
    let accepted = if P::KIND == "mysql" { ", accept_unique_indexes = ['PRIMARY']" } else { "" };
    assert_eq!(problem(&mut rig, "['code']", accepted).await, None);
}

async fn the_advised_key_works<P: Home>(partitioning: &str) {
    let mut rig =
        with_table::<P>(&format!("(code varchar(20) NOT NULL, made date NOT NULL) {partitioning}")).await;
    let advice = problem(&mut rig, "['code']", "").await.unwrap();
    assert!(advice.contains(r#"set key = ["code", "made"]"#), "{advice}");
    follow(&rig, &advice).await;
    assert_eq!(problem(&mut rig, "['code', 'made']", "").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partitioned_table_on_postgres_gets_a_key_that_works() {
    use oncesink_test_support::postgres::Schema;

    the_advised_key_works::<Schema>("PARTITION BY RANGE (made)").await;
    let mut rig = with_table::<Schema>("(code text NOT NULL) PARTITION BY LIST (lower(code))").await;
    let advice = problem(&mut rig, "['code']", "").await.unwrap();
    assert!(advice.contains("partitioned by an expression") && !advice.contains("CREATE"), "{advice}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partitioned_table_on_mysql_gets_a_key_that_works() {
    for by in ["RANGE (year(made))", "RANGE COLUMNS (made)"] {
        let partitioning = format!("PARTITION BY {by} (PARTITION p VALUES LESS THAN (MAXVALUE))");
        the_advised_key_works::<crate::harness::Mysql>(&partitioning).await;
    }
}
