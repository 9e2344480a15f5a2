//! Upserts, updates and deletes awkward values of every type that can be a key, each step in its own batch.
//!
//! A value may be refused. If it is accepted, each later record must find its row, whatever the database has
//! made of the value.

use std::collections::BTreeSet;

use oncesink::plan::capability::{self, Class, Target};
use oncesink_test_support::kafka::Record;

use super::sample::Sample;
use super::types::{each, indexed_in_part};
use crate::harness::{TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    an_accepted_key_is_found_again,
);

/// Returns JSON values for a class. No two of them are the same key in any of its types.
fn values(class: Class) -> &'static [&'static str] {
    match class {
        Class::Integer | Class::Unsigned | Class::Domain => &[
            "-0",
            "-1",
            "7.0",
            r#""008""#,
            "1e1",
            "255",
            "9007199254740992",
            "9007199254740993",
            "-9223372036854775808",
            "18446744073709551615",
        ],
        Class::Decimal | Class::Float => &[
            "-0.0",
            "0.1",
            "1.10",
            r#""2.500""#,
            "3.005",
            "1e2",
            "16777217",
            "0.7000000000000001",
            "12345678901234567.01",
            "12345678901234599.02",
            "1e-40",
            r#""NaN""#,
        ],
        Class::Boolean => &["true", "0", "2"],
        Class::Text | Class::Untyped => &[
            r#""  ""#,
            r#""x""#,
            r#""AB  ""#,
            r#""CD\u0020""#,
            r#"" E""#,
            r#""F\t""#,
            r#""G\t ""#,
            r#""H\u00a0""#,
            r#""I\u0000""#,
            r#""J       ""#,
            r#""é ""#,
            r#""😀 ""#,
            r#""'\\%_""#,
            r#""007""#,
            "8.0",
        ],
        Class::Enum | Class::Set => &[r#""a ""#, r#""B""#, r#""c""#, r#""""#, r#""e,d""#, r#""1""#],
        Class::Uuid => &[
            r#""9F1C7C5E-0000-4000-8000-00000000000A""#,
            r#""9f1c7c5e00004000800000000000000b""#,
            r#""6ccd780c-baba-1026-9564-5b8c656024db""#,
            r#""00000000-0000-0000-0000-000000000000""#,
        ],
        Class::Bytes => &[
            r#""""#,
            r#""00""#,
            r#""41""#,
            r#""4120""#,
            r#""41000000""#,
            r#""41202020""#,
            r#""00000000""#,
            r#""ff275cfe""#,
            r#""4100000000""#,
        ],
        Class::Bits => &[r#""0000""#, r#""0001""#, r#""10""#, r#""11111""#, "9"],
        Class::Date => {
            &[r#""0001-01-01""#, r#""1582-10-10""#, r#""9999-12-31""#, r#""0000-00-00""#, r#""infinity""#]
        }
        Class::TimeOfDay => &[
            r#""00:00:00""#,
            r#""01:02:03.9999999""#,
            r#""12:30:00.500""#,
            r#""24:00:00""#,
            r#""-838:59:59""#,
        ],
        Class::TimeWithOffset => &[r#""12:00:00+01:00""#, r#""11:00:00Z""#, r#""01:02:03.9999999-09:30""#],
        Class::WallTime | Class::Instant => &[
            r#""1970-01-01T00:00:00Z""#,
            r#""1969-12-31T23:59:58.5Z""#,
            r#""2026-10-25T02:30:00+02:00""#,
            r#""2026-10-25T02:30:01+01:00""#,
            r#""2026-11-30T23:59:59.9999999Z""#,
            r#""2026-03-29 02:30:00.9999999""#,
            r#""9999-12-31T23:59:59""#,
            r#""infinity""#,
        ],
        Class::Year => &["0", "69", "1901", r#""2155""#],
        Class::Interval => &[r#""P1M""#, r#""PT24H""#, r#""-PT0.5S""#, r#""PT2.0000005S""#],
        Class::Network => &[
            r#""192.0.2.1""#,
            r#""192.0.2.2/32""#,
            r#""192.0.2.3/24""#,
            r#""2001:DB8:0::1""#,
            r#""::ffff:192.0.2.4""#,
            r#""08-00-2B-01-02-03""#,
            r#""08:00:2B:01:02:03:04:05""#,
        ],
        other => panic!("the class {other:?} needs awkward values"),
    }
}

/// Returns the declarations to try for a type, if its sample does not suffice. `@` stands for a NO PAD
/// collation.
fn declarations(target: Target, name: &str) -> &'static [&'static str] {
    match (target, name) {
        (Target::Mysql, "char") => &[
            "char(4)",
            "char(4) COLLATE @_bin",
            "char(4) COLLATE @_ai_ci",
            "char(4) COLLATE utf8mb4_bin",
            "char(4) CHARACTER SET latin1",
            "char(4) CHARACTER SET utf16",
        ],
        (Target::Mysql, "varchar") => &["varchar(4) COLLATE @_ai_ci", "varchar(4) COLLATE utf8mb4_bin"],
        (Target::Mysql, "enum") => &["enum('a','b','c','d','e','')"],
        (Target::Mysql, "set") => &["set('a','b','c','d','e')"],
        (Target::Mysql, "float") => &["float", "float(7,2)"],
        (Target::Mysql, "double") => &["double", "double(10,2)"],
        (Target::Mysql, "datetime") => &["datetime", "datetime(3)"],
        (Target::Mysql, "timestamp") => &["timestamp NULL", "timestamp(3) NULL"],
        (Target::Postgres, "an enum") => &["letter"],
        (Target::Postgres, "timestamp") => &["timestamp", "timestamp(0)"],
        (Target::Postgres, "timestamptz") => &["timestamptz", "timestamptz(0)"],
        (Target::Postgres, "interval") => &["interval", "interval(0)", "interval day"],
        (Target::Postgres, "varchar") => &["varchar(4)"],
        (_, "numeric" | "decimal" | "DECIMAL") => &["decimal", "decimal(20,2)"],
        (_, "char" | "CHAR") => &["char(4)"],
        (_, "binary" | "BINARY") => &["binary(4)"],
        (_, "varbinary" | "VARBINARY") => &["varbinary(4)"],
        (_, "bit") => &["bit(4)"],
        (_, "time" | "TIME") => &["time", "time(3)"],
        _ => &[],
    }
}

/// A key column with the values to try.
struct KeyColumn {
    declaration: String,
    sample: Sample,
    values: &'static [&'static str],
}

/// Returns a column for each declaration of each type that can be a key on this server.
async fn key_columns<P: TestDatabase>(database: &P) -> Vec<KeyColumn> {
    let target = match P::KIND {
        "postgres" => Target::Postgres,
        "mysql" => Target::Mysql,
        _ => Target::Sqlite,
    };
    let is_mysql = target == Target::Mysql;
    let is_mariadb = is_mysql && database.texts("SELECT version()").await[0].contains("MariaDB");
    let for_server = |declaration: &str| match is_mariadb {
        true => {
            declaration.replace("@_bin", "utf8mb4_nopad_bin").replace("@_ai_ci", "utf8mb4_general_nopad_ci")
        }
        false => declaration.replace('@', "utf8mb4_0900"),
    };

    let mut columns = Vec::new();
    for (class, name) in each(target).filter(|(class, _)| capability::as_key(*class).on(target).holds()) {
        let needs_mariadb = matches!(class, Class::Uuid | Class::Network);
        if is_mysql && (indexed_in_part(name) || (needs_mariadb && !is_mariadb)) {
            continue;
        }

        let sample = || Sample::of(target, class, name);
        let mut all = Vec::from_iter(declarations(target, name).iter().map(|sql| for_server(sql)));
        if all.is_empty() {
            all.push(sample().column);
        }
        for declaration in all {
            columns.push(KeyColumn { declaration, sample: sample(), values: values(class) });
        }
    }
    columns
}

/// Creates the table `t0`, `t1` and so on for each column.
async fn create_tables<P: TestDatabase>(database: &P, columns: &[KeyColumn]) {
    if P::KIND == "postgres" {
        database.execute("CREATE TYPE letter AS ENUM ('a', 'b', 'c', '')").await;
    }

    for (nth, KeyColumn { declaration, sample, .. }) in columns.iter().enumerate() {
        let table =
            format!("t{nth} (k {declaration} UNIQUE, id integer, step text) {}", sample.table_options);
        if !sample.before.is_empty() {
            database.execute(&sample.before).await;
        }
        database.execute(&format!("CREATE TABLE {table}")).await;
    }
}

/// Returns the options of a sink that writes each record to the table that it names.
fn sink_lines(columns: &[KeyColumn], mode: &str) -> String {
    let mapping = |(nth, column): (usize, &KeyColumn)| {
        let reading = column.sample.reading.map(|reading| format!(", columns.k.as = '{reading}'"));
        format!(
            "{{ when = {{ 'value.table' = 't{nth}' }}, table = 't{nth}', mode = '{mode}', key = ['k'], \
             key_from = 'value', delete_when = {{ 'value.step' = 'delete' }}, exclude = ['table']{} }}",
            reading.unwrap_or_default()
        )
    };

    let mappings = Vec::from_iter(columns.iter().enumerate().map(mapping)).join(",\n");
    format!("on_bad_record = 'dead-letter'\ntable = [{mappings}]")
}

async fn an_accepted_key_is_found_again<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("awkward_keys", 1).await;
    let columns = key_columns(&pipeline.schema).await;
    create_tables(&pipeline.schema, &columns).await;

    // Each key is the index of its table and a value. Its position in this list is the ID of its row.
    let mut keys = Vec::new();
    for (table, column) in columns.iter().enumerate() {
        keys.extend(column.values.iter().map(|value| (table, *value)));
    }
    let mut accepted = BTreeSet::from_iter(0..keys.len());

    for (step, mode) in
        [("insert", "upsert"), ("upsert", "upsert"), ("update", "update"), ("delete", "upsert")]
    {
        let record = |id: &usize| {
            let (table, key) = keys[*id];
            Record::to(0).value(format!(r#"{{"table":"t{table}","k":{key},"id":{id},"step":"{step}"}}"#))
        };
        pipeline.send_idempotently(accepted.iter().map(record).collect()).await;
        pipeline.sink_lines = sink_lines(&columns, mode);
        pipeline.run_until_end().await;

        if step == "insert" {
            let refused =
                pipeline.schema.texts("SELECT concat(record_offset, '') FROM oncesink_dead_letters").await;
            accepted.retain(|id| !refused.contains(&id.to_string()));
        }

        let mut faults = Vec::new();
        for (table, column) in columns.iter().enumerate() {
            let ids = Vec::from_iter(accepted.iter().filter(|id| keys[**id].0 == table));
            assert!(!ids.is_empty(), "{} has refused every value", column.declaration);

            let expected = ids.iter().filter(|_| step != "delete").map(|id| format!("{id} {step}"));
            let expected = Vec::from_iter(expected);
            let rows = pipeline
                .schema
                .texts(&format!("SELECT concat(id, ' ', step) FROM t{table} ORDER BY id"))
                .await;
            if rows != expected {
                faults.push(format!("{}: {rows:?} instead of {expected:?}", column.declaration));
            }
        }
        assert!(faults.is_empty(), "after the step {step}: {faults:#?}");
    }

    let refused = keys.len() - accepted.len();
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, refused as i64);
}
