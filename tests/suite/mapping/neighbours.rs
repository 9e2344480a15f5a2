//! The result of a record does not depend on the other records of its batch, or on the type of a null.

use oncesink_test_support::SeededRandom;

use super::migrations::{connect, rows, write};
use crate::harness::{Mysql, TestDatabase, on_all};

on_all!(
    #[ignore = "slow"]
    records_of_mixed_types_give_the_same_rows_alone_and_in_one_batch,
    a_csv_field_can_be_passed_as_a_number,
);

/// The check makes the sink search the batch for rejected records.
const TABLE: &str = "CREATE TABLE t (id integer PRIMARY KEY, x varchar(99), y varchar(99), z varchar(99), CHECK (z <> 'A-1'))";

/// Writes the values in batches of this size. Returns the offsets of the bad records, and the rows.
async fn load<P: TestDatabase>(
    setup: &str,
    mapping: &str,
    values: &[impl AsRef<str>],
    batch_size: usize,
) -> (Vec<i64>, Vec<String>) {
    let database = P::make("neighbours").await;
    database.execute(setup).await;
    let mut writer = connect(database.url(), mapping).await.unwrap();

    let mut bad = Vec::new();
    for batch in values.chunks(batch_size) {
        let records = Vec::from_iter(batch.iter().map(|value| ("", value.as_ref())));
        bad.extend(write(&mut writer, &records).await.unwrap());
    }
    bad.sort_unstable();
    (bad, rows(&database).await)
}

fn optional(parameters: &str) -> String {
    parameters.chars().map(|name| format!("\ncolumns.{name}.optional = true")).collect()
}

/// Three parameters have more combinations of kinds than MySQL gets prepared statements. No mapping computes
/// text from a string in arithmetic, which is the documented exception.
async fn records_of_mixed_types_give_the_same_rows_alone_and_in_one_batch<P: TestDatabase>() {
    const RECORDS: usize = 48;
    const VALUES: [&str; 12] = [
        "7",
        "10",
        "10.5",
        "0.125",
        "12345678901234567890",
        "true",
        "null",
        "null",
        r#""007""#,
        r#""+4930""#,
        r#""1e3""#,
        r#""A-1""#,
    ];
    let by_id = "key_from = 'value'\ndelete = 'none'";
    let computed = "columns.x.sql = 'COALESCE(:a, :b)'\ncolumns.y.sql = ':c'";
    let mappings = [
        "sql = 'INSERT INTO t VALUES (:n, :a, :b, :c)'".to_owned(),
        "sql = 'UPDATE t SET x = COALESCE(:a, :b), y = :c WHERE id = :id'".to_owned(),
        "sql = \"INSERT INTO t VALUES (:n, :a, NULLIF(:b, 'x'), COALESCE(:c, 'none'))\"".to_owned(),
        format!("{computed}\ncolumns.id = 'value.n'\nby_name = true"),
        format!("{computed}\nmode = 'upsert'\n{by_id}"),
        format!("{computed}\nmode = 'update'\n{by_id}"),
    ];
    let existing = Vec::from_iter((0..RECORDS).map(|id| format!("({id})")));
    let setup = format!("{TABLE}; INSERT INTO t (id) VALUES {}", existing.join(", "));

    for (seed, mapping) in (0..).zip(mappings) {
        let mut random = SeededRandom::new(seed);
        let values = Vec::from_iter((RECORDS..2 * RECORDS).map(|n| {
            let [a, b, c] = [(); 3].map(|()| random.choose(&VALUES));
            format!(r#"{{"n":{n},"id":{},"a":{a},"b":{b},"c":{c}}}"#, random.index(RECORDS))
        }));
        let mapping = format!("unknown_fields = 'ignore'\n{mapping}{}", optional("abc"));

        let alone = load::<P>(&setup, &mapping, &values, 1).await;
        let together = load::<P>(&setup, &mapping, &values, RECORDS).await;
        assert_eq!(together, alone, "{mapping}\n{values:#?}");
        assert!(alone.1.iter().any(|row| row.contains("007")), "{mapping}: {alone:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parameter_does_not_keep_the_type_of_an_earlier_value_on_mysql() {
    let texts = "CREATE TABLE t (v varchar(99))";
    let keys = format!("{texts}; INSERT INTO t VALUES ('1'), ('7'), ('007')");
    let procedure = format!("{texts}; CREATE PROCEDURE keep(v varchar(99)) INSERT INTO t VALUES (v)");
    let cases: [(&str, &str, &[&str], &[&str]); 5] = [
        (texts, "INSERT INTO t VALUES (:a)", &["7", r#""+4930""#, r#""1e3""#], &["+4930", "1e3", "7"]),
        (&keys, "DELETE FROM t WHERE v = :a", &["1", r#""007""#], &["7"]),
        (
            texts,
            "INSERT INTO t VALUES (IFNULL(:a, :id))",
            &["null", r#""007""#, r#""A-1""#],
            &["007", "5", "A-1"],
        ),
        (texts, "INSERT INTO t VALUES (LEFT(COALESCE(:a, 0), 4))", &["10.5", "10"], &["10", "10.5"]),
        (&procedure, "CALL keep(:a)", &["7", r#""007""#], &["007", "7"]),
    ];

    for (setup, sql, values, expected) in cases {
        let mapping = format!("sql = {sql:?}\nunknown_fields = 'ignore'{}", optional("a"));
        let values = Vec::from_iter(values.iter().map(|a| format!(r#"{{"id":5,"a":{a}}}"#)));
        let (bad, rows) = load::<Mysql>(setup, &mapping, &values, values.len()).await;
        assert!(bad.is_empty() && rows == expected, "{sql}: {bad:?} {rows:?}");
    }
}

/// As a literal, the string would be converted to a double, and the result would be 0.28. MariaDB does that
/// for a parameter too.
#[tokio::test(flavor = "multi_thread")]
async fn a_string_in_the_arithmetic_of_custom_sql_is_a_parameter_and_no_literal_on_mysql() {
    let database = Mysql::make("rounding").await;
    let expected = database
        .texts("SELECT IF(VERSION() LIKE '%MariaDB%', CONCAT(ROUND('1.50' * 19 / 100, 2)), '0.29')")
        .await;

    let mapping = "sql = 'INSERT INTO t VALUES (ROUND(:net * 19 / 100, 2))'";
    let (_, rows) =
        load::<Mysql>("CREATE TABLE t (v decimal(9,2))", mapping, &[r#"{"net":"1.50"}"#], 1).await;
    assert_eq!(rows, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_null_with_a_numeric_default_stays_a_number_on_mysql() {
    for (sql, expected) in [
        ("ROUND(:net * 1.19 - COALESCE(:a, 0), 2)", "1.79"),
        ("LEAST(ifnull(:a, 100), :n)", "20"),
        ("JSON_OBJECT('n', COALESCE(:a, 0))", r#"{"n": 0}"#),
        // The manual advises this for other defaults.
        ("ROUND(:net * 1.19 - COALESCE(CAST(:a AS DECIMAL(9,2)), :n - 20), 2)", "1.79"),
        // These need the null to be text.
        ("COALESCE(REGEXP_REPLACE(TRIM(:a), '[^0-9]', ''), 'none')", "none"),
        ("CONCAT(COALESCE(:a, 0), COALESCE(:a COLLATE utf8mb4_bin, 'x'))", "0x"),
    ] {
        let column = format!("columns.v.sql = {sql:?}");
        let statement = format!("sql = \"INSERT INTO t VALUES ({sql})\"");
        for mapping in [column, statement] {
            let mapping = format!("{mapping}\nunknown_fields = 'ignore'{}", optional("a"));
            let values = [r#"{"net":1.5,"n":20,"a":null}"#, r#"{"net":1.5,"n":20}"#];
            let (bad, rows) = load::<Mysql>("CREATE TABLE t (v varchar(99))", &mapping, &values, 2).await;
            assert!(bad.is_empty() && rows == [expected; 2], "{mapping}: {bad:?} {rows:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_numeric_default_stays_text_for_an_enum_and_a_whole_document_on_mysql() {
    for (column, sql, expected) in [
        ("enum('0','1','2')", "COALESCE(:a, 1)", "1"),
        ("json", "COALESCE(:a, 0)", "0"),
        ("json", "JSON_ARRAY(COALESCE(:a, 0))", "[0]"),
    ] {
        let setup = format!("CREATE TABLE t (v {column})");
        let (bad, rows) =
            load::<Mysql>(&setup, &format!("columns.v.sql = {sql:?}"), &[r#"{"a":null}"#], 1).await;
        assert!(bad.is_empty() && rows == [expected], "{column} from {sql}: {bad:?} {rows:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_padded_string_finds_its_char_key_once_it_is_trimmed_on_mysql() {
    let setup = "CREATE TABLE t (k char(5) PRIMARY KEY); INSERT INTO t VALUES ('a'), ('b')";
    let mapping = "sql = 'DELETE FROM t WHERE k = RTRIM(:k)'";
    let (_, rows) = load::<Mysql>(setup, mapping, &[r#"{"k":"a    "}"#], 1).await;
    assert_eq!(rows, ["b"]);
}

async fn a_csv_field_can_be_passed_as_a_number<P: TestDatabase>() {
    let greatest = match P::KIND {
        "postgres" => "greatest(:a, :b, 0)",
        "mysql" => "greatest(:a, :b)",
        _ => "max(:a, :b)",
    };
    let mapping = format!("format = 'csv'\nfields = ['a', 'b']\ncolumns.v.sql = '{greatest}'");
    let as_numbers = format!("{mapping}\ncolumns.a.as = 'number'\ncolumns.b.as = 'number'");
    let table = "CREATE TABLE t (v integer)";

    assert_eq!(load::<P>(table, &as_numbers, &["9,10"], 1).await.1, ["10"]);

    // Only Postgres gives the parameters a type. Elsewhere, the record is bad.
    let without_as: &[&str] = if P::KIND == "postgres" { &["10"] } else { &[] };
    assert_eq!(load::<P>(table, &mapping, &["9,10"], 1).await.1, without_as);
}
