//! SQLite divides two integers without a remainder, so SQL with a division gets `10.00` as a real.

use oncesink_test_support::kafka::Record;

use crate::harness::{Sqlite, TestDatabase, TestPipeline};

async fn load(tables: &str, mappings: &str, values: impl Iterator<Item = String>) -> Sqlite {
    let mut pipeline = TestPipeline::<Sqlite>::create("division", 1).await;
    pipeline.schema.execute(tables).await;
    pipeline.sink_lines = format!("into_rows = 'accept'\n{mappings}");

    pipeline.send_idempotently(values.map(|value| Record::to(0).value(value)).collect()).await;
    pipeline.run_until_end().await;
    pipeline.schema
}

#[tokio::test(flavor = "multi_thread")]
async fn a_whole_amount_with_a_decimal_point_is_not_divided_as_an_integer() {
    const CASES: [(&str, &str); 9] = [
        ("10.01", "real 1.9"),
        ("10.00", "real 1.9"),
        ("-5.0", "real -0.95"),
        ("1e1", "real 1.9"),
        ("0.00", "real 0.0"),
        ("10", "integer 1.0"),
        ("true", "integer 0.0"),
        ("100000000000000.00", "real 19000000000000.0"),
        ("1000000000000000.00", "integer 190000000000000.0"),
    ];
    let tax = "typeof(:net) || ' ' || round(:net * 19 / 100, 2)";
    let mappings = format!(
        r#"table = [
            {{ table = "computed", columns.tax = {{ sql = "{tax}" }} }},
            {{ sql = "INSERT INTO custom VALUES ({tax})" }},
        ]"#
    );

    let values = CASES.iter().map(|(net, _)| format!(r#"{{"net":{net}}}"#));
    let database =
        load("CREATE TABLE computed (tax text); CREATE TABLE custom (tax text)", &mappings, values).await;

    for table in ["computed", "custom"] {
        let rows = database.texts(&format!("SELECT tax FROM {table} ORDER BY rowid")).await;
        assert_eq!(rows, CASES.map(|(_, tax)| tax), "{table}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_division_a_whole_number_stays_an_integer() {
    let tables =
        "CREATE TABLE accounts (id text PRIMARY KEY, n integer); INSERT INTO accounts VALUES ('7', 0);
                  CREATE TABLE t (id, copy text, half real)";
    let upsert = "ON CONFLICT DO UPDATE SET n = n + 1";
    // The second statement has a division, so it needs the cast that the upgrade notes show.
    let mappings = format!(
        r#"table = [
            {{ sql = "INSERT INTO accounts /* a / b */ VALUES (:id, length('/')) {upsert}" }},
            {{ sql = "INSERT INTO accounts VALUES (CAST(:id AS INTEGER), 2 / 2) {upsert}" }},
            {{ table = "t", columns.copy = {{ sql = ":id" }}, columns.half = {{ sql = ":id / 2" }} }},
        ]"#
    );

    let database = load(tables, &mappings, std::iter::once(r#"{"id":7.0}"#.to_owned())).await;

    assert_eq!(database.texts("SELECT concat(id, ' ', n) FROM accounts").await, ["7 2"]);
    assert_eq!(database.texts("SELECT concat(id, ' ', copy, ' ', half) FROM t").await, ["7 7 3.5"]);
}
