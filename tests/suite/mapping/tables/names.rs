//! The names of the tables and columns that the sink creates.

use super::*;
use crate::harness::on_all;

on_all!(
    #[slow_on(mysql, sqlite)]
    capture_groups_name_the_table_and_names_decides_the_columns,
    #[ignore = "slow"]
    no_column_is_added_beside_one_that_differs_only_by_case,
);

/// Returns a record of one shard, whose key has the field that Debezium's router adds.
fn of_shard(shard: &str, texts: &[&str]) -> Record {
    const SHARD: &str = "__dbz__physicalTableIdentifier";
    let (mut fields, mut payload) = (vec![("boatID", json!("int32"))], json!({ "boatID": 1 }));
    let key = envelope(&[fields[0].clone(), (SHARD, json!("string"))], json!({ "boatID": 1, SHARD: shard }));
    for name in texts {
        fields.push((name, optional_text()));
        payload[name] = json!(shard);
    }
    Record::to(0).key(key).value(envelope(&fields, payload))
}

async fn capture_groups_name_the_table_and_names_decides_the_columns<H: TestDatabase>() {
    let mut pipeline = pipeline::<H>("").await;
    let stem = pipeline.topic.clone();
    let topic = format!("{stem}.Shop.Boats");
    pipeline.kafka.create_topics(&[(topic.clone(), 1)].into(), &[]).await;
    pipeline.more_topics = format!(", '^{stem}[.](?<db>[^.]+)[.](.*)'");
    let mapping = |table: &str, names: &str| {
        format!("{{ table = '{table}', names = '{names}', format = 'debezium', {BOTH} }}")
    };
    pipeline.sink_lines = format!(
        "tables.{stem}.mode = 'skip'\ntable = [{}, {}]",
        mapping("${db|lower}_${2|lower}", "snake-case"),
        mapping("${2|lower}", "ignore-case")
    );
    pipeline
        .kafka
        .produce(&topic, [of_shard("a", &["boatName"]), of_shard("b", &["boatName", "HomePort"])])
        .await;
    pipeline.run_until_end().await;
    assert_eq!(
        columns(&pipeline, "shop_boats").await,
        "boat_id __dbz__physical_table_identifier boat_name home_port"
    );
    assert_eq!(columns(&pipeline, "boats").await, "boatid __dbz__physicaltableidentifier boatname homeport");
    assert_eq!(rows(&pipeline, "shop_boats", "boat_id, boat_name, home_port").await, "1|a 1|b|b");
    assert_eq!(rows(&pipeline, "boats", "boatid, boatname, homeport").await, "1|a 1|b|b");
}

async fn no_column_is_added_beside_one_that_differs_only_by_case<H: TestDatabase>() {
    let mut pipeline = pipeline::<H>("unknown_fields = 'add'").await;
    pipeline.schema.execute("CREATE TABLE made (id integer, boatname text)").await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &["boatName", "colour"])]).await;
    let sink = pipeline.run();
    wait_for_log(&sink, "differs only by case from column").await;
    drop(sink);
    assert_eq!(columns(&pipeline, "made").await, "id boatname");

    pipeline.sink_lines = section("unknown_fields = 'add', names = 'ignore-case'");
    pipeline.run_until_end().await;
    assert_eq!(columns(&pipeline, "made").await, "id boatname colour");
    assert_eq!(rows(&pipeline, "made", "id, boatname, colour").await, "1|x|x");
}
