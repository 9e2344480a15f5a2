//! Types whose text the server parses. The tests that need pgvector or PostGIS are in `extensions`.

use oncesink::{Class, Reason, SinkError};
use oncesink_test_support::postgres::extension;

use crate::fixture::{Fixture, batch, failure, keyed};

/// A type, a value as JSON, and the literal that must be stored for it.
pub(super) type Case = (&'static str, &'static str, &'static str);

const TYPES: &str = "CREATE TYPE pair AS (label varchar(3), n integer);
    CREATE DOMAIN span AS int4range CHECK (NOT isempty(VALUE)); CREATE DOMAIN codes AS varchar(3)[]";

/// Debezium's structs for shapes, with WKB in both byte orders.
const LINE_STRING: &str = r#"{"wkb":"AQIAAAACAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAPg/AAAAAAAAAEA=","srid":null,
    "extensions":{"type":"path","closed":"true"}}"#;
const RECTANGLE: &str = r#"{"wkb":
    "AAAAAAMAAAABAAAABT/wAAAAAAAAQAAAAAAAAAA/8AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAQAAAAAAAAAA/8AAAAAAAAEAAAAAAAAAA"}"#;

const CASES: &[Case] = &[
    ("money", "-12.5", "'-12.50'"),
    ("money", r#""1234.56""#, "'1234.56'"),
    ("money", r#""$1,234.56""#, "'1234.56'"),
    ("xml", r#""<a b='1'>å</a>""#, "'<a b=''1''>å</a>'"),
    ("int4range", r#""[1,5]""#, "'[1,6)'"),
    ("tstzrange", r#""[\"2026-01-01 01:00+01\",)""#, "'[2026-01-01 00:00Z,)'"),
    ("span", r#""[1,2)""#, "'[1,2)'"),
    ("point", r#""(1,2)""#, "'(1,2)'"),
    ("point", r#"{"x":0.1,"y":-2e3}"#, "'(0.1,-2000)'"),
    ("line", r#"{"a":1.0,"b":-1.0,"c":0.5}"#, "'{1,-1,0.5}'"),
    ("circle", r#"{"center":{"x":1,"y":2},"radius":3}"#, "'<(1,2),3>'"),
    ("lseg", LINE_STRING, "'[(0,0),(1.5,2)]'"),
    ("path", LINE_STRING, "'((0,0),(1.5,2))'"),
    ("box", RECTANGLE, "'(1,2),(0,0)'"),
    ("polygon", RECTANGLE, "'((1,2),(1,0),(0,0),(0,2))'"),
    ("tsvector", r#""'fat':2 cat:3""#, "'cat:3 fat:2'"),
    ("tsquery", r#""cat & !dog""#, "'cat & !dog'"),
    ("pg_lsn", r#""16/B374D848""#, "'16/B374D848'"),
    ("pair", r#""(abc,7)""#, "'(abc,7)'"),
    ("public.ltree", r#""Top.Boats""#, "'Top.Boats'"),
    ("public.hstore", r#""a=>1""#, "'a=>1'"),
    ("public.hstore", r#"{"a\"\\":"NULL","b":null,"c":1.50}"#, r#"'"a\"\\"=>"NULL",b=>NULL,c=>1.50'"#),
    ("public.hstore", "{}", "''"),
    ("public.hstore[]", r#"[{"a":"\""},null]"#, r#"ARRAY['a=>"\""'::public.hstore,NULL]"#),
    ("int4range[]", r#"[["[1,2)"],["empty"]]"#, r#"'{{"[1,2)"},{empty}}'"#),
    ("span[]", r#""{\"[1,2)\"}""#, r#"'{"[1,2)"}'"#),
    ("box[]", r#"["(1,1),(0,0)","(2,2),(0,0)"]"#, "'{(1,1),(0,0);(2,2),(0,0)}'"),
    ("pair[]", r#"["(a,1)"]"#, r#"'{"(a,1)"}'"#),
    ("money[]", "[]", "'{}'"),
    ("xml", "null", "NULL"),
];

async fn fixture(stem: &str) -> Fixture {
    let fixture = Fixture::new(stem, TYPES).await;
    fixture.schema.execute(&format!("{}; {}", extension("hstore"), extension("ltree"))).await;
    fixture
}

fn joined(cases: &[Case], part: impl Fn(usize, &Case) -> String) -> String {
    cases.iter().enumerate().map(|(nth, case)| part(nth, case)).collect::<Vec<_>>().join(", ")
}

/// Creates the table `t` with a column for each case, and `expected` with one row of the literals.
async fn create(fixture: &Fixture, cases: &[Case]) {
    let columns = joined(cases, |nth, (sort, ..)| format!("c{nth} {sort}"));
    let literals = joined(cases, |_, (.., literal)| (*literal).to_owned());
    let sql = format!(
        "DROP TABLE IF EXISTS t, expected; CREATE TABLE t (id integer PRIMARY KEY, {columns}, list integer[],
             e1 integer, e2 integer, e3 integer, e4 integer, e5 integer);
         CREATE TABLE expected (LIKE t); INSERT INTO expected VALUES (0, {literals})"
    );
    fixture.schema.execute(&sql).await;
}

fn fields(cases: &[Case]) -> String {
    joined(cases, |nth, (_, value, _)| format!("\"c{nth}\":{value}"))
}

async fn assert_stored(fixture: &Fixture, cases: &[Case], rows: usize, context: &str) {
    let texts = joined(cases, |nth, _| format!("c{nth}::text"));
    let expected = fixture.rows(&format!("SELECT {texts} FROM expected")).await;
    assert_eq!(fixture.rows(&format!("SELECT DISTINCT {texts} FROM t")).await, expected, "{context}");
    assert_eq!(fixture.schema.count("t").await, rows as i64, "{context}");
}

/// Writes the cases with every kind of statement that the sink has.
pub(super) async fn write_in_every_way(fixture: &Fixture, cases: &[Case]) {
    type Extra = fn(usize) -> String;
    let plain: Extra = |_| String::new();
    // An array with a binary encoder needs VALUES, and more than 16 sets of fields need VALUES with DEFAULT.
    let with_array: Extra = |_| r#","list":[1]"#.to_owned();
    let shapes: Extra =
        |n| (1..=5).filter(|e| n >> (e - 1) & 1 == 1).map(|e| format!(r#","e{e}":1"#)).collect();
    create(fixture, cases).await;
    for (mode, rows, extra) in [
        ("insert", 2, plain),
        ("insert", 1001, plain),
        ("insert", 2, with_array),
        ("insert", 32, shapes),
        ("insert-ignore", 2, plain),
        ("upsert", 2, plain),
        ("upsert", 1001, plain),
        ("update", 2, plain),
        ("update", 2, with_array),
        ("update", 1001, plain),
    ] {
        let existing = if mode == "update" { rows } else { usize::from(mode == "upsert") };
        let reset = format!("DELETE FROM t; INSERT INTO t (id) SELECT generate_series(0, {existing} - 1)");
        fixture.schema.execute(&reset).await;
        let key = if mode == "insert" { "" } else { r#","key":["id"],"key_from":"value","delete":"none""# };
        let fields = fields(cases);
        let values: Vec<_> = (0..rows).map(|n| format!(r#"{{"id":{n},{fields}{}}}"#, extra(n))).collect();
        fixture.put_with(&format!(r#"{{"mode":"{mode}"{key}}}"#), batch(&values)).await.unwrap();
        assert_stored(fixture, cases, rows, &format!("{mode} of {rows} rows")).await;
    }
    fixture.schema.execute("DELETE FROM t").await;
    let parameters = joined(cases, |nth, _| format!(":c{nth}"));
    let optional = joined(cases, |nth, _| format!(r#""c{nth}":{{"optional":true}}"#));
    let statement =
        format!(r#"{{"sql":"INSERT INTO t VALUES (:id, {parameters})","columns":{{{optional}}}}}"#);
    fixture.put_with(&statement, batch(&[format!(r#"{{"id":1,{}}}"#, fields(cases))])).await.unwrap();
    assert_stored(fixture, cases, 1, "sql").await;
}

/// Writes the cases as a change event. `schemas` has the Kafka Connect schema of each case, or is empty.
pub(super) async fn write_as_event(fixture: &Fixture, cases: &[Case], schemas: &[&str]) {
    create(fixture, cases).await;
    let mut event = format!(r#"{{"op":"c","after":{{"id":1,{}}}}}"#, fields(cases));
    if !schemas.is_empty() {
        let columns = joined(cases, |nth, _| format!(r#"{{"field":"c{nth}",{}}}"#, schemas[nth]));
        let after = format!(
            r#"{{"field":"after","type":"struct","fields":[{{"field":"id","type":"int32"}},{columns}]}}"#
        );
        let schema = format!(r#"{{"type":"struct","fields":[{{"field":"op","type":"string"}},{after}]}}"#);
        event = format!(r#"{{"schema":{schema},"payload":{event}}}"#);
    }
    fixture.put_with(r#"{"format":"debezium"}"#, keyed(&[(r#"{"id":1}"#, Some(&event))])).await.unwrap();
    assert_stored(fixture, cases, 1, "change event").await;
}

/// Asserts that the server rejects each value, and that this is a data error that names only the column.
pub(super) async fn assert_rejected(fixture: &Fixture, cases: &[(&str, &str)]) {
    for (sort, value) in cases {
        fixture
            .schema
            .execute(&format!("DROP TABLE IF EXISTS t; CREATE TABLE t (id integer, c {sort})"))
            .await;
        let values = [r#"{"id":1,"c":null}"#.to_owned(), format!(r#"{{"id":2,"c":{value}}}"#)];
        for table in ["{}", r#"{"sql":"INSERT INTO t VALUES (:id, :c)","columns":{"c":{"optional":true}}}"#] {
            let bad = fixture.search(table, batch(&values)).await;
            assert_eq!((bad.len(), bad[0].offset), (1, 1), "{sort}");
            assert!(!format!("{bad:?}").contains("hush"), "{bad:?}");
            let column = &bad[0].column;
            assert!(table != "{}" || column.as_deref() == Some("c"), "{sort}: {column:?}");
        }
    }
}

#[tokio::test]
async fn values_are_written_by_every_kind_of_statement() {
    write_in_every_way(&fixture("parsed").await, CASES).await;
}

#[tokio::test]
async fn a_value_that_the_server_cannot_parse_is_a_data_error_and_is_not_quoted() {
    let cases = [
        ("int4range", r#""[hush,2)""#),
        ("xml", r#""<hush""#),
        ("tsquery", r#""hush hush""#),
        ("public.ltree", r#""hush..a""#),
        ("public.hstore", r#""hush""#),
        ("regclass", r#""hush""#),
        ("int4range[]", r#"[["empty"],"empty"]"#),
        // An explicit cast to varchar(3) would truncate these.
        ("pair", r#""(hush,1)""#),
        ("codes[]", r#"["{hush}"]"#),
    ];
    assert_rejected(&fixture("unparsable").await, &cases).await;
}

#[tokio::test]
async fn an_error_that_no_value_causes_is_not_a_data_error() {
    let sql = "CREATE TABLE t (c int4range);
        CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE internal_error; END $$;
        CREATE TRIGGER fail BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION fail()";
    let fixture = Fixture::new("not_parsing", sql).await;
    let mut last_attempt = batch(&[r#"{"c":"[1,2)"}"#]);
    last_attempt.suspect();
    let failure = failure(fixture.put_with("{}", last_attempt).await.unwrap_err());
    assert_eq!((failure.class, failure.sql_state.as_deref()), (Class::Transient, Some("XX000")));
}

#[tokio::test]
async fn the_forms_of_debezium_are_understood() {
    const STRING: &str = r#""type":"string""#;
    let cases = [
        ("money", r#""BNI=""#, "'12.34'"),
        ("point", r#"{"x":1.5,"y":2.0,"wkb":"AQEAAAAAAAAAAAD4PwAAAAAAAABA","srid":null}"#, "'(1.5,2)'"),
        ("public.hstore", r#""{\"a\":\"b=>c\",\"d\":null}""#, r#"'a=>"b=>c",d=>NULL'"#),
        ("public.hstore", r#"[["a","b"]]"#, "'a=>b'"),
        ("public.ltree", r#""USA1""#, "'USA1'"),
        ("tsvector", r#""'cat':3""#, "'cat:3'"),
        ("tsquery", r#""J2EnICYgJ2In""#, "'a & b'"),
    ];
    let schemas = [
        r#""type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}"#,
        r#""type":"struct","name":"io.debezium.data.geometry.Point","fields":[{"field":"x","type":"double"},
            {"field":"y","type":"double"},{"field":"wkb","type":"bytes"},{"field":"srid","type":"int32"}]"#,
        r#""type":"string","name":"io.debezium.data.Json""#,
        r#""type":"map","keys":{"type":"string"},"values":{"type":"string"}"#,
        STRING,
        STRING,
        r#""type":"bytes""#,
    ];
    let fixture = fixture("parsed_events").await;
    write_as_event(&fixture, &cases, &schemas).await;
    write_as_event(
        &fixture,
        &[cases[1], cases[2], cases[4], cases[5], ("money", r#""12.34""#, "'12.34'")],
        &[],
    )
    .await;

    // Without a schema, these two could be read in two ways.
    for (case, option) in [(cases[0], "decimal:2"), (cases[6], "base64")] {
        create(&fixture, &[case]).await;
        let event = format!(r#"{{"op":"c","after":{{"id":1,{}}}}}"#, fields(&[case]));
        let event = || keyed(&[(r#"{"id":1}"#, Some(&event))]);
        let Err(SinkError::Bad(bad)) = fixture.put_with(r#"{"format":"debezium"}"#, event()).await else {
            panic!("{case:?} was not rejected")
        };
        assert!(bad[0].reason == Reason::WrongType && bad[0].message.contains(option), "{bad:?}");
        let table = format!(r#"{{"format":"debezium","columns":{{"c0":{{"as":"{option}"}}}}}}"#);
        fixture.put_with(&table, event()).await.unwrap();
        assert_stored(&fixture, &[case], 1, option).await;
    }
}

#[tokio::test]
async fn an_ltree_can_be_a_key() {
    let fixture = fixture("ltree_key").await;
    fixture.schema.execute("CREATE TABLE t (path public.ltree PRIMARY KEY, n integer)").await;
    let table = |mode| format!(r#"{{"mode":"{mode}","key":["path"],"delete":"tombstone"}}"#);
    let (a, b) = (r#"{"path":"a.b"}"#, r#"{"path":"a.B"}"#);
    let records = keyed(&[(a, Some(r#"{"n":1}"#)), (b, Some(r#"{"n":2}"#)), (a, Some(r#"{"n":3}"#))]);
    fixture.put_with(&table("upsert"), records).await.unwrap();
    assert_eq!(fixture.rows("SELECT n FROM t").await, [r#"{"n":2}"#, r#"{"n":3}"#]);
    fixture.put_with(&table("update"), keyed(&[(a, None), (b, Some(r#"{"n":4}"#))])).await.unwrap();
    assert_eq!(fixture.rows("SELECT path::text, n FROM t").await, [r#"{"path":"a.B","n":4}"#]);
}
