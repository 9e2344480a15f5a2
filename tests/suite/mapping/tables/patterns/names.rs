//! The names that a record can and cannot choose.

use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::{Sqlite, on_all};

on_all!(a_producer_cannot_choose_an_arbitrary_table, a_name_that_fits_no_file_stalls_nothing);

async fn a_name_that_fits_no_file_stalls_nothing<H: TestDatabase>() {
    let lines = "on_bad_record = 'dead-letter'\ntable = { table = 'ev_${header.kind}', create = true }";
    let pipeline = with_tables::<H>(1, lines, &[]).await;
    let record = |(id, kind): (i32, &str)| typed(id, &[]).header("kind", Some(kind.as_bytes()));
    send(&pipeline, [(1, "a"), (2, "中".repeat(58).as_str()), (3, "a")].map(record)).await;

    pipeline.cli("run --until-end").await;
    assert_eq!(ids(&pipeline, "ev_a").await, "1 3");
}

async fn a_producer_cannot_choose_an_arbitrary_table<H: TestDatabase>() {
    let lines = "on_bad_record = 'dead-letter'\nbad_records_max = 'none'
                 table = [{ table = 'o${value.type}' },
                          { table = 'own', when.'value.id' = 1, columns.note = { constant = 'fixed' } }]";
    let pipeline = with_tables::<H>(1, lines, &["own", "o.b; x"]).await;

    let unnamed =
        [json!(null), json!(""), json!({ "a": 1 }), json!(["a"]), json!("a\nb"), json!("x".repeat(300))];
    let forbidden = [json!("ncesink_events"), json!("wn")];
    let bad = unnamed.into_iter().chain(forbidden).map(|kind| json!({ "type": kind, "id": 2 }));
    let bad = bad.chain([json!({ "id": 2 })]).map(|value| Record::to(0).value(value.to_string()));
    send(&pipeline, bad.chain([event(0, "wn", 1), event(0, ".b; x", 3)])).await;
    pipeline.cli("run --until-end").await;

    let expected = Vec::from_iter((0..9).map(|offset| format!("{offset}:unknown_record")));
    assert_eq!(letters(&pipeline).await, expected.join(" "));
    assert_eq!(
        (rows(&pipeline, "own", "id, note").await, ids(&pipeline, "o.b; x").await),
        ("1|fixed".into(), "3".into())
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_writes_to_no_partition_and_shortens_no_name() {
    let shortened = format!("ev_{}", "x".repeat(60));
    let lines = format!("on_bad_record = 'dead-letter'\n{BY_TYPE}");
    let pipeline = with_tables::<Schema>(1, &lines, &[&shortened]).await;
    pipeline
        .schema
        .execute(
            "CREATE TABLE ev_a (id integer) PARTITION BY LIST (id);
             CREATE TABLE ev_a_rest PARTITION OF ev_a DEFAULT",
        )
        .await;
    send(&pipeline, [event(0, "a_rest", 1), event(0, &"x".repeat(61), 2), event(0, "a", 3)]).await;
    pipeline.cli("run --until-end").await;

    assert_eq!(letters(&pipeline).await, "0:unknown_record 1:unknown_record");
    assert_eq!((ids(&pipeline, "ev_a").await, ids(&pipeline, &shortened).await), ("3".into(), "".into()));
}

#[tokio::test(flavor = "multi_thread")]
async fn sqlite_does_not_fold_two_names_into_one_table() {
    let lines = "on_bad_record = 'dead-letter'\ntable = { table = 'main.${header.kind}', create = true }";
    let pipeline = with_tables::<Sqlite>(1, lines, &[]).await;
    let record = |(id, kind): (i32, &str)| typed(id, &[]).header("kind", Some(kind.as_bytes()));
    send(&pipeline, [(1, "acme"), (2, "ACME"), (3, "sqlite_schema"), (4, "kafka_offsets")].map(record)).await;
    pipeline.cli("run --until-end").await;

    assert_eq!(ids(&pipeline, "acme").await, "1");
    assert_eq!(letters(&pipeline).await, "1:unknown_record 2:unknown_record 3:unknown_record");
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_tenant_has_its_schema_and_its_bytes() {
    let mut pipeline = with_tables::<Schema>(1, "", &[]).await;
    let prefix = pipeline.schema.name().to_owned();
    pipeline.sink_lines =
        format!("table = {{ table = '{prefix}_${{header.tenant}}.files', columns.content = 'value' }}");

    let record = |tenant: &str| Record::to(0).header("tenant", Some(tenant.as_bytes())).value([0xff, b'{']);
    let create = |tenant| {
        format!("CREATE SCHEMA {prefix}_{tenant}; CREATE TABLE {prefix}_{tenant}.files (content bytea)")
    };
    pipeline.schema.execute(&create("a")).await;
    send(&pipeline, ["a", "b", "a"].map(record)).await;
    assert_waits(&pipeline, 1, "_b.files does not exist").await;

    pipeline.schema.execute(&create("b")).await;
    pipeline.run_until_end().await;
    for (tenant, expected) in [("a", "ff7b ff7b"), ("b", "ff7b")] {
        assert_eq!(
            rows(&pipeline, &format!("{prefix}_{tenant}.files"), "encode(content, 'hex')").await,
            expected
        );
    }
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_value_of_a_record_names_its_own_table() {
    for (options, values) in [
        ("", [r#"[{"type":"a","id":1},{"type":"b","id":2}]"#, r#"{"type":"c","id":3}{"type":"a","id":4}"#]),
        (", format = 'csv', fields = ['type', 'id']", ["a,1\nb,2", "c,3\na,4"]),
    ] {
        let lines = format!("table = {{ table = 'ev_${{value.type}}'{options} }}");
        let pipeline = with_tables::<Sqlite>(1, &lines, &["ev_a", "ev_b", "ev_c"]).await;
        send(&pipeline, values.map(|value| Record::to(0).value(value))).await;
        pipeline.run_until_end().await;

        for (table, expected) in [("ev_a", "1 4"), ("ev_b", "2"), ("ev_c", "3")] {
            assert_eq!(ids(&pipeline, table).await, expected, "{options}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_of_the_name_of_the_schema_names_the_table() {
    let lines =
        "on_bad_record = 'dead-letter'\ntable = { table = 'ev_${schema[-1]|snake-case}', create = true }";
    let pipeline = with_tables::<Sqlite>(1, lines, &[]).await;
    let named = |name: &str, id: i32| {
        let mut schema = structure(&[("id", json!("int32"))]);
        schema["name"] = json!(name);
        json!({ "schema": schema, "payload": { "id": id } })
    };
    send_values(&pipeline, [named("harbour.FeePaid", 1), named("Left", 2), json!({ "id": 3 })]).await;
    pipeline.cli("run --until-end").await;

    assert_eq!(
        (ids(&pipeline, "ev_fee_paid").await, ids(&pipeline, "ev_left").await),
        ("1".into(), "2".into())
    );
    assert_eq!(letters(&pipeline).await, "2:unknown_record");
    pipeline.cli("verify").await.assert_success();
}
