//! A column whose type `init` has guessed never stores a changed value.

use serde_json::{Value, json};

use super::{GeneratedPipeline, RUN};
use crate::commands::proposed_tables::statements;
use crate::commands::test::configuration;
use crate::harness::{Folder, Sqlite, TestDatabase, on_all};

on_all!(
    #[ignore = "slow"]
    a_late_code_is_never_skipped_and_both_remedies_work,
    #[slow_on(postgres, sqlite)]
    a_late_offset_is_a_dead_letter_until_the_zone_is_set,
    #[slow_on(postgres, mysql)]
    fractions_that_no_decimal_holds_get_a_guarded_double,
    only_marked_columns_reject_what_they_would_change,
);

const MARKS: &str = "guessed_numbers = ['n', 'd', 'dropped'], guessed_local_times = ['seen']";

impl<H: TestDatabase> GeneratedPipeline<H> {
    /// Gives a column the text type that a message names.
    async fn convert_to_text(&self, column: &str, message: &str) {
        let (_, rest) = message.split_once("give the column the type ").expect(message);
        let (text_type, _) = rest.split_once('.').expect(message);

        let table = &self.topic;
        let statements = format!(
            "ALTER TABLE {table} RENAME COLUMN {column} TO replaced; ALTER TABLE {table} ADD {column} {text_type}; \
             UPDATE {table} SET {column} = replaced; ALTER TABLE {table} DROP COLUMN replaced"
        );
        self.database.execute(&statements).await;
    }
}

async fn a_late_code_is_never_skipped_and_both_remedies_work<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &["zip,month,part", "12345,12,12E3"]).await;
    let folder = &pipeline.folder;
    pipeline.edit("= \"stop\"", "= \"skip\"");
    // The first line has a definite fault too, so it is skipped.
    pipeline.produce(&["00124,May,1", "00123,11,007", "+49,01,2"]).await;

    let (_, checked) = folder.run("oncesink check").await;
    assert!(checked.contains(".zip: init has guessed") && !checked.contains("00123"), "{checked}");
    let log = folder.assert_output(RUN, 4, ".zip: init has guessed").await;
    assert_eq!(pipeline.database.count(&pipeline.topic).await, 1);

    pipeline.convert_to_text("zip", &log).await;
    let resume = format!("oncesink resume && {RUN}");
    folder.assert_output(&resume, 4, " in columns.month").await;
    pipeline.add_option("columns.month = { as = \"number\" }");
    folder.assert_output(&format!("{resume} && oncesink verify"), 0, "").await;

    let query = format!("SELECT concat(zip, ' ', month, ' ', part) FROM {} ORDER BY month", pipeline.topic);
    assert_eq!(pipeline.database.texts(&query).await, ["+49 1 2", "00123 11 007", "12345 12 12E3"]);

    // Without the option, the row of the last record is unknown, so a repair must not delete it.
    pipeline.edit("columns.month = { as = \"number\" }", "");
    folder.run("oncesink verify --repair --yes --reason test").await;
    assert_eq!(pipeline.database.count(&pipeline.topic).await, 3);
}

async fn a_late_offset_is_a_dead_letter_until_the_zone_is_set<H: TestDatabase>() {
    let sample = r#"{"seen":"2026-01-05T09:00:00","sent":"2026-01-05T09:00:00Z"}"#;
    let pipeline = GeneratedPipeline::<H>::created(1, &[sample]).await;
    pipeline.edit("= \"stop\"", "= \"dead-letter\"");
    let late = [r#"{"sent":"2026-01-05T10:00:00+02:00"}"#, r#"{"seen":"2026-01-05T10:00:00+02:00"}"#];
    pipeline.produce(&late).await;

    pipeline.folder.assert_output("oncesink check", 0, "set the option zone").await;
    pipeline.folder.assert_output(&format!("{RUN} && oncesink verify"), 0, "").await;
    let letters = "SELECT concat(record_offset, ' ', reason) FROM oncesink_dead_letters";
    assert_eq!(pipeline.database.texts(letters).await, ["2 ambiguous"]);

    pipeline.add_option("zone = \"+02:00\"");
    let replay = format!("oncesink dead-letters replay {} && oncesink verify", pipeline.topic);
    // MySQL's column for `sent` has no time zone, so the option affects it too, as the advice has said.
    let (code, verdict) = if H::KIND == "mysql" { (1, "differs in sent") } else { (0, "equal") };
    pipeline.folder.assert_output(&replay, code, verdict).await;
    assert_eq!(pipeline.rows_where("concat(seen) LIKE '2026-01-05_10:00:00%'").await, 1);
}

async fn fractions_that_no_decimal_holds_get_a_guarded_double<H: TestDatabase>() {
    let sample = [
        r#"{"ratio":0.30000000000000004,"mixed":1.5e-40,"whole":1}"#,
        r#"{"ratio":9.5,"mixed":9007199254740993}"#,
        r#"{"ratio":10.25}"#,
        r#"{"ratio":1.5e-40}"#,
    ];
    let pipeline = GeneratedPipeline::<H>::created(1, &sample).await;
    let folder = &pipeline.folder;
    let sql = folder.read("oncesink.sql");
    assert_eq!(statements(&folder.assert_output("oncesink preview --ddl", 0, "").await), statements(&sql));

    folder.assert_output(&format!("{RUN} && oncesink verify"), 0, "").await;
    assert_eq!(pipeline.rows_where("ratio > 9.75").await, 1);
    assert_eq!(pipeline.rows_where("concat(mixed) = '9007199254740993'").await, 1);
    assert_eq!(sql.to_lowercase().matches("double").count(), usize::from(H::KIND != "postgres"), "{sql}");
    if H::KIND == "postgres" {
        return;
    }

    pipeline.produce(&[r#"{"ratio":9007199254740993}"#]).await;
    folder.assert_output(RUN, 4, "and round = true in columns.ratio").await;
    pipeline.add_option("columns.ratio = { as = \"number\", round = true }");
    folder.assert_output(&format!("oncesink resume && {RUN} && oncesink verify"), 0, "").await;
    assert_eq!(pipeline.rows_where("ratio = 9007199254740992").await, 1);

    // Nothing would guard the double of a mapping without marks.
    pipeline.edit("columns.ratio =", "# ");
    pipeline.edit("guessed_numbers =", "# ");
    let unmarked = folder.assert_output("oncesink preview --ddl", 0, "ratio").await;
    assert!(!unmarked.to_lowercase().contains("double"), "{unmarked}");
}

/// Runs `test` on records in the format of `--whole`. Returns the reason code of each, or `ok`.
async fn verdicts(kind: &str, options: &str, records: &[Value]) -> Vec<String> {
    let time = if kind == "mysql" { "datetime" } else { "timestamp" };
    let folder = Folder::new();
    folder
        .write("oncesink.toml", configuration(kind, "['t']", &format!("table = {{ {options} }}")))
        .write("oncesink.sql", format!("CREATE TABLE t (n bigint UNIQUE, d double precision, seen {time})"))
        .write("records.jsonl", records.iter().map(|record| record.to_string() + "\n").collect::<String>());
    folder.assert_output("oncesink test --records records.jsonl --whole --print > rows.jsonl", 0, "").await;

    let verdict = |line: &str| {
        let row: Value = serde_json::from_str(line).expect(line);
        row["bad"].as_str().unwrap_or("ok").to_owned()
    };
    folder.read("rows.jsonl").lines().map(verdict).collect()
}

async fn only_marked_columns_reject_what_they_would_change<H: TestDatabase>() {
    let cases = [
        (
            "n",
            ["\"007\"", "\"-07\"", "\"+49\"", "\"12E3\"", "\"12e3\"", r#""\u00307""#].as_slice(),
            "ambiguous",
        ),
        ("n", &["7", "12E3", "\"0\"", "\"-7\"", "\"700\"", "\"1e+05\"", "\"1.5E3\"", "null"], "ok"),
        ("n", &["\"00x\"", "\"+\""], "not_a_number"),
        ("d", &["\"01.5\"", "0.10000000000000001", "\"0.1234567890123456789012\""], "ambiguous"),
        (
            "d",
            &["0.30000000000000004", "\"0.5\"", "\"1e-05\"", "1.50", "-0.0", "2.9802322387695312e-8"],
            "ok",
        ),
        ("seen", &["\"2026-01-05T10:00Z\"", "\"2026-01-05 10:00:00-05\""], "ambiguous"),
        ("seen", &["\"2026-01-05T10:00:00.5\""], "ok"),
    ];
    let (mut records, mut expected) = (Vec::new(), Vec::new());
    for (column, values, verdict) in cases {
        records.extend(values.iter().map(|value| json!({ "value": format!("{{\"{column}\":{value}}}") })));
        expected.extend(values.iter().map(|_| verdict));
    }
    assert_eq!(verdicts(H::KIND, MARKS, &records).await, expected);

    let confirmed = format!("{MARKS}, zone = 'UTC', columns.n.as = 'number', columns.d.round = true");
    let accepted = Vec::from_iter(expected.iter().map(|verdict| verdict.replace("ambiguous", "ok")));
    for options in ["", &confirmed] {
        assert_eq!(verdicts(H::KIND, options, &records).await, accepted, "{options}");
    }
}

#[tokio::test]
async fn advice_names_the_columns_that_zone_shifts_and_the_limit_of_sqlite() {
    for (kind, others, cost) in [
        ("mysql", ", sent datetime, paid datetime", Some("sent, paid")),
        ("mysql", ", n bigint", None),
        ("sqlite", ", sent datetime", Some("sent")),
    ] {
        let folder = Folder::new();
        folder
            .write("oncesink.toml", configuration(kind, "['t']", &format!("table = {{ {MARKS} }}")))
            .write("oncesink.sql", format!("CREATE TABLE t (seen datetime{others})"))
            .write("records.jsonl", r#"{"seen":"2026-01-05T10:00:00+02:00"}"#);
        let test = "oncesink test --records records.jsonl --print 2>&1";
        let message = folder.assert_output(test, 0, "set the option zone").await;

        let (harmless, zone) = message.split_once("set the option zone").expect(&message);
        assert!(harmless.contains("give the column the type"), "{message}");
        assert_eq!(
            harmless.contains("cannot change a column's type in place"),
            kind == "sqlite",
            "{message}"
        );

        let named = zone.split_once("may change too: ").and_then(|(_, rest)| rest.split('.').next());
        assert_eq!(named, cost, "{message}");
    }
}

#[tokio::test]
async fn marks_cover_every_format_and_source_without_a_schema() {
    let envelope = |field: &str| {
        let schema =
            json!({ "type": "struct", "fields": [{ "field": field, "type": "string", "optional": true }] });
        json!({ "value": { "schema": schema, "payload": { "n": "007" } } })
    };
    let csv = "format = 'csv', fields = ['n', 'seen']";
    let upsert = "mode = 'upsert', key = ['n'], delete = 'tombstone'";

    for (options, record, expected) in [
        (csv, json!({ "value": " 007 ," }), "ambiguous"),
        (csv, json!({ "value": "7,2026-01-05T10:00:00+02:00" }), "ambiguous"),
        (csv, json!({ "value": "7,2026-01-05T10:00:00" }), "ok"),
        ("format = 'text', columns.n = 'value'", json!({ "value": "007" }), "ambiguous"),
        ("columns.n = 'value.a.b'", json!({ "value": { "a": { "b": "007" } } }), "ambiguous"),
        (
            "format = 'debezium', mode = 'insert'",
            json!({ "value": { "op": "c", "after": { "n": "007" } } }),
            "ambiguous",
        ),
        (upsert, json!({ "key": "007" }), "ambiguous"),
        ("times = 'epoch-ms'", json!({ "value": { "seen": 1_796_040_000_000_i64 } }), "ok"),
        ("flatten = '_'", envelope("n"), "ok"),
        ("flatten = '_'", envelope("d"), "ambiguous"),
    ] {
        let found = verdicts("postgres", &format!("{MARKS}, {options}"), std::slice::from_ref(&record)).await;
        assert_eq!(found, [expected], "{options}: {record}");
    }
}

#[tokio::test]
async fn only_a_new_table_gets_marks() {
    let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &[r#"{"id":1,"name":"Ada"}"#]).await;
    let GeneratedPipeline { folder, init, .. } = &pipeline;
    folder.assert_output(&format!("{init} && cat oncesink.toml"), 0, "guessed_numbers = [\"id\"]").await;

    // A field that has appeared during the review does not make the file count as edited.
    pipeline.produce(&[r#"{"id":2,"age":36}"#]).await;
    folder.assert_output(&format!("{init} --create"), 0, "kept oncesink.toml").await;

    folder.assert_output(&format!("rm oncesink.toml oncesink.sql && {init}"), 0, "wrote").await;
    assert!(!folder.read("oncesink.toml").contains("guessed_"));
}
