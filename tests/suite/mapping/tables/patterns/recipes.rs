//! Follows the recipes of the routing guide.

use oncesink_test_support::documents::Page;
use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::on_both;

on_both!(
    #[slow_on(mysql)]
    tenants_are_added_and_removed
);

/// Returns the code blocks of a section of the guide, for the sink of a test pipeline.
fn recipe(heading: &str) -> Vec<String> {
    let page = Page::read("docs/guides/filtering-and-routing.md");
    let section =
        page.text.split_once(&format!("\n### {heading}\n")).unwrap().1.split("\n##").next().unwrap();
    let blocks = section.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap().1);
    blocks.map(str::to_owned).collect()
}

/// Converts the mappings of a recipe into one line, because a pipeline adds further options after them.
fn as_sink_lines(toml: &str) -> String {
    let file: toml::Table = toml.parse().unwrap();
    format!("table = {}", file["sinks"]["shop"]["table"])
}

#[tokio::test(flavor = "multi_thread")]
async fn event_types_get_their_tables_and_a_promoted_field_its_columns() {
    let [sql, toml, records, expected] = &recipe("New event types")[..] else { panic!("other blocks") };
    let pipeline = with_tables::<Schema>(1, &as_sink_lines(toml), &[]).await;
    pipeline.schema.execute(sql).await;
    let values = records.lines().skip(1).map(|line| Record::to(0).value(line.trim_start_matches("null  ")));
    send(&pipeline, values).await;

    pipeline.run_until_end().await;
    let found = pipeline.schema.texts("SELECT concat(boat, ' | ', other_fields) FROM ev_fee_paid").await;
    assert_eq!(found, Vec::from_iter(expected.lines().skip(1)));
    assert_command_output(&pipeline, "check", 0, "collects amount, berth;").await;
    assert_command_output(&pipeline, "check --ddl --promote berth", 0, "-- guessed_numbers = [\"berth\"]")
        .await;

    run_sql_of(&pipeline, "check --ddl --promote amount").await;
    assert_eq!(rows(&pipeline, "ev_fee_paid", "amount, other_fields").await, "31.5");
    assert_eq!(columns(&pipeline, "ev_boat_arrived").await, "boat other_fields");

    send_values(&pipeline, [json!({ "type": "FinePaid", "amount": 0.25 })]).await;
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "ev_fine_paid", "amount").await, "0.25");
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_for_a_nested_field_halts_no_other_table() {
    let mapping = "table = 'ev_${value.type}', create_like = 'model', unknown_fields = 'merge:rest'";
    let mut pipeline = with_tables::<Schema>(1, &format!("table = {{ {mapping} }}"), &[]).await;
    pipeline.schema.execute("CREATE TABLE model (id integer, rest jsonb)").await;
    let events =
        |email: &str| [json!({ "type": "a", "who": { "email": email } }), json!({ "type": "b", "id": 1 })];
    send_values(&pipeline, events("first")).await;
    pipeline.run_until_end().await;

    let advice = pipeline.cli("check --ddl --promote who.email").await;
    let advice = advice.out + &advice.err;
    assert!(advice.contains("flatten"), "{advice}");
    pipeline.sink_lines = format!("table = {{ {mapping}, flatten = '_' }}");
    pipeline.schema.execute(&pipeline.cli("check --ddl --promote who.email").await.assert_success()).await;

    send_values(&pipeline, events("second")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT who_email FROM ev_a ORDER BY 1").await, ["first", "second"]);
    assert_eq!(pipeline.schema.count("ev_b").await, 2);
}

async fn tenants_are_added_and_removed<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, "", &[]).await;
    let prefix = schema_prefix(&pipeline).await;
    let blocks = [recipe("New tenants"), recipe("Removing a tenant")].concat();
    let with_own_schemas = |block: &String| {
        block
            .replace("tenant_", &format!("{prefix}tenant_"))
            .replace("template", &format!("{prefix}template"))
    };
    let [template, mapping, with_skip, drop, reset] =
        &Vec::from_iter(blocks.iter().map(with_own_schemas))[..]
    else {
        panic!("other blocks")
    };
    let order = |(id, tenant): (i32, &str)| {
        of_tenant(tenant, Record::to(0).value(json!({ "id": id, "total": 2.5 }).to_string()))
    };

    pipeline.schema.execute_as_root(template).await;
    pipeline.sink_lines = as_sink_lines(mapping);
    send(&pipeline, [(1, "acme"), (2, "hooli")].map(order)).await;
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, &format!("{prefix}tenant_hooli.orders"), "id, total").await, "2|2.50");

    pipeline.sink_lines = as_sink_lines(with_skip);
    pipeline.schema.execute_as_root(drop).await;
    let reset = reset.trim().replace("$ oncesink reset orders", "reset @").replace("hooli has left", "r");
    pipeline.cli(&reset).await.assert_failure(0, "Unless a mapping skips its records");

    send(&pipeline, [(3, "hooli"), (4, "acme")].map(order)).await;
    pipeline.run_until_end().await;
    let schemas = format!(
        "SELECT count(*) FROM information_schema.schemata WHERE schema_name = '{prefix}tenant_hooli'"
    );
    assert_eq!((pipeline.schema.number(&schemas).await, letters(&pipeline).await), (0, String::new()));
    assert_eq!(rows(&pipeline, &format!("{prefix}tenant_acme.orders"), "id").await, "1 4");
    pipeline.cli("verify").await.assert_success();
}
