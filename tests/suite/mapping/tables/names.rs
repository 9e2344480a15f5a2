//! The names of the tables and columns that the sink creates.

use super::*;
use crate::harness::on_all;

on_all!(
    capture_groups_name_the_table_and_names_decides_the_columns,
    no_column_is_added_beside_one_that_differs_only_by_case
);

/// Returns a record of one shard, whose key has the field that Debezium's router adds.
fn of_shard(shard: &str, texts: &[&str]) -> Record {
    const SHARD: &str = "__dbz__physicalTableIdentifier";
    let (mut fields, mut payload) = (vec![("boatID", json!("int32"))], json!({ "boatID": 1 }));
    let key = envelope(&[fields[0].clone(), (SHARD, json!("string"))], json!({ "boatID": 1, SHARD: shard }));
    for name in texts {
        fields.push((name, json!("string")));
        payload[name] = json!(shard);
    }
    Record::to(0).key(key).value(envelope(&fields, payload))
}

async fn capture_groups_name_the_table_and_names_decides_the_columns<H: Home>() {
    let mut rig = rig::<H>("").await;
    let stem = rig.topic.clone();
    let topic = format!("{stem}.Shop.Boats");
    rig.kafka.create_topics(&[(topic.clone(), 1)].into(), &[]).await;
    rig.more_topics = format!(", '^{stem}[.](?<db>[^.]+)[.](.*)'");
    let mapping = |table: &str, names: &str| {
        format!("{{ table = '{table}', names = '{names}', format = 'debezium', {BOTH} }}")
    };
    rig.sink_lines = format!(
        "tables.{stem}.mode = 'skip'\ntable = [{}, {}]",
        mapping("${db|lower}_${2|lower}", "snake-case"),
        mapping("${2|lower}", "ignore-case")
    );
    rig.kafka.produce(&topic, [of_shard("a", &["boatName"]), of_shard("b", &["boatName", "HomePort"])]).await;
    rig.run_until_end().await;
    assert_eq!(
        columns(&rig, "shop_boats").await,
        "boat_id __dbz__physical_table_identifier boat_name home_port"
    );
    assert_eq!(columns(&rig, "boats").await, "boatid __dbz__physicaltableidentifier boatname homeport");
    assert_eq!(rows(&rig, "shop_boats", "boat_id, boat_name, home_port").await, "1|a 1|b|b");
    assert_eq!(rows(&rig, "boats", "boatid, boatname, homeport").await, "1|a 1|b|b");
}

async fn no_column_is_added_beside_one_that_differs_only_by_case<H: Home>() {
    let mut rig = rig::<H>("unknown_fields = 'add'").await;
    rig.schema.execute("CREATE TABLE made (id integer, boatname text)").await;
    rig.kafka.produce(&rig.topic, [typed(1, &["boatName", "colour"])]).await;
    let sink = rig.run();
    logs(&sink, "differs only by case from column").await;
    drop(sink);
    assert_eq!(columns(&rig, "made").await, "id boatname");

    rig.sink_lines = section("unknown_fields = 'add', names = 'ignore-case'");
    rig.run_until_end().await;
    assert_eq!(columns(&rig, "made").await, "id boatname colour");
    assert_eq!(rows(&rig, "made", "id, boatname, colour").await, "1|x|x");
}
