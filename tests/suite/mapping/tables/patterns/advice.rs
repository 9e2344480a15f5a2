//! The advice for one table of a pattern halts no other, and the commands know all its tables.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::{Sqlite, on_all, on_both};

on_all!(
    #[slow_on(mysql, sqlite)]
    entry_for_numbers_applies_only_where_it_can,
    #[slow_on(mysql, sqlite)]
    printed_mapping_for_one_table_needs_no_reset,
    #[slow_on(mysql, sqlite)]
    guessed_types_come_with_their_guards,
);

mod servers {
    use super::*;

    on_both!(
        #[ignore = "slow"]
        nothing_is_guessed_for_a_second_tenant,
        #[slow_on(mysql)]
        tenants_and_their_template_get_one_type_for_a_promoted_field,
    );
}

async fn entry_for_numbers_applies_only_where_it_can<H: TestDatabase>() {
    let lines = "table = { table = 'ev_${value.type}', columns.mrr.round = true, columns.zip.as = 'number', \
                 columns.typo.round = true }";
    let pipeline = with_tables::<H>(1, lines, &["ev_none"]).await;
    let tables = "CREATE TABLE ev_plan (mrr bigint, zip integer); CREATE TABLE ev_other (mrr text, zip date)";
    pipeline.schema.execute(tables).await;
    send_values(
        &pipeline,
        [
            json!({ "type": "plan", "mrr": 9.6, "zip": "0042" }),
            json!({ "type": "other", "mrr": "9.6", "zip": "2026-11-30" }),
            json!({ "type": "none", "id": 1 }),
        ],
    )
    .await;

    pipeline.run_until_end().await;
    for (table, columns, expected) in
        [("ev_plan", "mrr, zip", "10|42"), ("ev_other", "mrr, zip", "9.6|2026-11-30")]
    {
        assert_eq!(rows(&pipeline, table, columns).await, expected);
    }

    // Only a table without these columns has a waiting record, and a new table gets none of them.
    send(&pipeline, [event(0, "none", 2), event(0, "new", 3)]).await;
    let report = pipeline.cli("check").await.out;
    assert!(report.contains("columns.typo has no effect") && !report.contains("columns.mrr has"), "{report}");
    run_sql_of(&pipeline, "check --ddl").await;
    assert_eq!(columns(&pipeline, "ev_none").await, "id note");
    assert_eq!(columns(&pipeline, "ev_new").await, "id type");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_with_a_further_option_must_fit_every_table() {
    let lines = "table = { table = 'ev_${value.type}', columns.mrr = { from = 'value.id', round = true } }";
    let pipeline = with_tables::<Sqlite>(1, lines, &["ev_a"]).await;
    send(&pipeline, [event(0, "a", 1)]).await;
    assert_waits(&pipeline, 0, "ev_a has no column").await;
}

async fn printed_mapping_for_one_table_needs_no_reset<H: TestDatabase>() {
    let pattern = "{ table = 'ev_${value.type|snake-case}' }";
    let mut pipeline = with_tables::<H>(1, &format!("table = {pattern}"), &["ev_a"]).await;
    pipeline.schema.execute("CREATE TABLE ev_fee_paid (id integer, paid date)").await;
    let paid = |id, day| json!({ "type": "FeePaid", "id": id, "paid": day });
    send_values(&pipeline, [paid(1, json!(null)), paid(2, json!(20_000)), json!({ "type": "a", "id": 3 })])
        .await;

    let log = pipeline.cli("run --until-end").await.err.replace("\\\"", "\"");
    let options = log.split_once("a copy of the mapping that has ").expect(&log).1;
    let options = &options[..options.find("\"FeePaid\"").expect(&log) + "\"FeePaid\"".len()];
    pipeline.sink_lines = format!("table = [{pattern}, {{ {options}, columns.paid.as = 'epoch-days' }}]");

    pipeline.cli("check").await.assert_success();
    assert!(pipeline.cli("verify").await.out.contains("ev_fee_paid: equal (1 row"));
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline, "ev_fee_paid", "id, paid").await, "1 2|2024-10-04");
    assert_eq!(ids(&pipeline, "ev_a").await, "3");
    pipeline.cli("verify").await.assert_success();
}

async fn guessed_types_come_with_their_guards<H: TestDatabase>() {
    let options = "table = 'ev_${value.type}', unknown_fields = 'merge:rest', columns.o = 'offset'";
    let mut pipeline = with_tables::<H>(1, &format!("table = {{ {options} }}"), &[]).await;
    let signup = json!({ "type": "signup", "zip": 10115, "seen": "2026-01-05T10:00:00", "assignee": null });
    send_values(&pipeline, [signup.clone(), signup, json!({ "type": "sale", "n": 1 })]).await;

    let sql = run_sql_of(&pipeline, "check --ddl").await;
    assert!(sql.contains("ev_signup are guessed from 2 records") && sql.contains("from 1 record."), "{sql}");
    assert_eq!(columns(&pipeline, "ev_signup").await, "seen type zip o rest");

    let guards = sql.lines().filter_map(|line| line.strip_prefix("-- guessed_")?.split_once(" #"));
    let guards = Vec::from_iter(guards.map(|(option, _)| format!("guessed_{option}"))).join(", ");
    assert_eq!(guards, r#"guessed_numbers = ["n", "zip"], guessed_local_times = ["seen"]"#);

    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\ntable = {{ {options}, {guards} }}");
    let later =
        [json!({ "type": "signup", "zip": "01067" }), json!({ "type": "signup", "assignee": { "id": 1 } })];
    send_values(&pipeline, later).await;
    pipeline.cli("run --until-end").await;
    assert_eq!(
        (letters(&pipeline).await, pipeline.schema.count("ev_signup").await),
        ("3:ambiguous".into(), 3)
    );
}

async fn nothing_is_guessed_for_a_second_tenant<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, "", &[]).await;
    let prefix = schema_prefix(&pipeline).await;
    pipeline.sink_lines = format!("table = {{ table = '{prefix}${{header.tenant}}.orders' }}");
    let order = |tenant| of_tenant(tenant, Record::to(0).value(r#"{"id":1}"#));

    // The statements for the first tenant include its schema.
    send(&pipeline, [order("a")]).await;
    pipeline.schema.execute_as_root(&pipeline.cli("check --ddl").await.assert_success()).await;
    pipeline.run_until_end().await;

    send(&pipeline, [order("b")]).await;
    let sql = pipeline.cli("check --ddl").await.assert_success();
    assert!(sql.contains("set create_like") && sql.contains("a.orders") && !sql.contains("CREATE"), "{sql}");
}

async fn tenants_and_their_template_get_one_type_for_a_promoted_field<H: TestDatabase>() {
    let mut pipeline = with_tables::<H>(1, "", &[]).await;
    let prefix = schema_prefix(&pipeline).await;
    pipeline.schema.execute(&format!("CREATE TABLE model (id integer, rest {})", json_type::<H>())).await;
    pipeline.sink_lines = format!(
        "table = {{ table = '{prefix}${{header.tenant}}.orders', create_like = 'model', unknown_fields = 'merge:rest' }}"
    );
    let order = |(tenant, fee): (&str, Value)| {
        of_tenant(tenant, Record::to(0).value(json!({ "id": 1, "fee": fee }).to_string()))
    };
    send(&pipeline, [("a", json!(1)), ("b", json!(2.5))].map(order)).await;
    pipeline.run_until_end().await;

    let status = pipeline.cli("status").await.out;
    assert!(status.matches("\"fee\"").count() == 1 && status.contains("(tables "), "{status}");

    let sql = pipeline.cli("check --ddl --promote fee").await.assert_success();
    pipeline.schema.execute_as_root(&sql).await;
    send(&pipeline, [("a", json!(0.5)), ("c", json!(0.5))].map(order)).await;
    pipeline.run_until_end().await;

    for (tenant, expected) in [("a", 2), ("b", 1), ("c", 1)] {
        let moved = format!("SELECT count(*) FROM {prefix}{tenant}.orders WHERE fee > 0 AND rest IS NULL");
        assert_eq!(pipeline.schema.number(&moved).await, expected, "{sql}");
    }
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn one_missing_table_or_new_field_is_reported_once() {
    let lines = "table = { table = 'ev_${value.type}', unknown_fields = 'ignore' }";
    let pipeline = with_tables::<Schema>(3, lines, &["ev_a", "ev_b"]).await;
    send_values(&pipeline, ["a", "b"].map(|kind| json!({ "type": kind, "id": 1, "colour": "red" }))).await;
    let sink = pipeline.run();
    wait_until_consumed(&pipeline, 2).await;

    send(&pipeline, (0..3).map(|partition| event(partition, "new", partition))).await;
    let waiting = || pipeline.schema.number("SELECT count(*) FROM kafka_offsets WHERE state = 'blocked'");
    eventually_within(TIMEOUT, waiting, |waiting| *waiting == 3).await;

    let http = Http::of(&sink).await;
    let page = || async { http.get("/").await.1 };
    let is_complete =
        |page: &String| page.contains("3 partitions are blocked") && page.contains("and 1 more");
    let page = eventually_within(TIMEOUT, page, is_complete).await;
    assert_eq!((page.matches("card problem").count(), page.matches("<bdi>").count()), (1, 1), "{page}");

    let status = pipeline.cli("status").await.out;
    assert_eq!(
        (status.matches("does not exist").count(), status.matches(" skip ledger").count()),
        (1, 1),
        "{status}"
    );
    assert!(status.find("create_like").unwrap() < status.find(" skip ledger").unwrap(), "{status}");

    let check = pipeline.cli("check").await.out;
    assert!(check.contains("3 of them without a table") && !check.contains(" skip "), "{check}");
    for output in [&status, &check, &sink.text()] {
        assert!(!output.contains("bad record") && !output.contains("is bad"), "{output}");
    }

    let command = status.split_once("To see how to create the table, run: oncesink ").expect(&status).1;
    let command = command.lines().next().unwrap().replace("--config oncesink.toml ", "");
    run_sql_of(&pipeline, &command).await;
    wait_until_consumed(&pipeline, 5).await;
    assert_eq!(ids(&pipeline, "ev_new").await, "0 1 2");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_has_one_line_for_a_field_that_several_tables_lack() {
    let pipeline = with_tables::<Sqlite>(1, BY_TYPE, &["ev_a", "ev_b"]).await;
    send_values(&pipeline, ["a", "b"].map(|kind| json!({ "type": kind, "id": 1, "colour": "red" }))).await;

    let report = assert_command_output(&pipeline, "check", 3, "This concerns the tables ev_a, ev_b").await;
    assert_eq!(report.matches("has no column in").count(), 1, "{report}");
}
