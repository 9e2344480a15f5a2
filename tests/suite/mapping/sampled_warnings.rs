//! `check` and the log warn about cleared columns and misleading conditions, and find unread fields.

use oncesink_test_support::kafka::Record;

use crate::harness::{Sqlite, TestDatabase, TestPipeline};

const TABLES: &str = "
    CREATE TABLE t (id integer PRIMARY KEY, a integer, b integer, c integer DEFAULT 0, deleted boolean, rest json);
    CREATE TABLE other (id integer, n integer)";
const UPSERT: &str = "table = 't', mode = 'upsert', delete = 'tombstone'";

/// Returns a pipeline whose topic has these values, all with the key 1.
async fn pipeline_with(values: &[&str]) -> TestPipeline<Sqlite> {
    let pipeline = TestPipeline::<Sqlite>::create("warnings", 1).await;
    pipeline.schema.execute(TABLES).await;

    let records = values.iter().map(|value| Record::to(0).key("1").value((*value).to_owned()));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline
}

/// Runs a command with these mappings, and returns its exit code and all of its output.
async fn run(pipeline: &mut TestPipeline<Sqlite>, mappings: &str, command: &str) -> (i32, String) {
    pipeline.sink_lines = format!("table = [{mappings}]");
    let output = pipeline.cli(command).await;
    (output.code, output.out + &output.err)
}

/// Returns whether a command, which must succeed, has this warning.
async fn warns(pipeline: &mut TestPipeline<Sqlite>, mappings: &str, command: &str, warning: &str) -> bool {
    let (code, text) = run(pipeline, mappings, command).await;
    assert_eq!(code, 0, "{mappings}: {text}");
    text.contains(warning)
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_that_clear_each_other_are_reported() {
    const WARNING: &str = "the objects paid, sent take turns";
    let paid = r#"{"paid":{"n":1},"sent":null}"#;
    let sent = r#"{"paid":null,"sent":{"n":2}}"#;
    let merging = format!("{{ {UPSERT}, columns.a = 'value.paid.n', columns.b = 'value.sent.n' }}");

    let mut pipeline = pipeline_with(&[paid, sent]).await;
    assert!(warns(&mut pipeline, &merging, "check", WARNING).await);

    let split =
        format!("{{ {UPSERT}, columns.a = 'value.paid.n' }}, {{ {UPSERT}, columns.b = 'value.sent.n' }}");
    assert!(warns(&mut pipeline, &split, "check", WARNING).await);

    let optional_columns = format!(
        "{{ {UPSERT}, columns.a = {{ from = 'value.paid.n', optional = true }}, \
         columns.b = {{ from = 'value.sent.n', optional = true }} }}"
    );
    for quiet in [optional_columns, merging.replace("mode", "optional = true, mode")] {
        assert!(!warns(&mut pipeline, &quiet, "check", "take turns").await, "{quiet}");
    }
    assert!(warns(&mut pipeline, &merging, "run --until-end", WARNING).await);

    // These objects are independent of each other.
    let mut pipeline = pipeline_with(&[paid, sent, r#"{"paid":{"n":1},"sent":{"n":2}}"#]).await;
    assert!(!warns(&mut pipeline, &merging, "check", "take turns").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn repair_clears_what_a_null_object_has_left_behind() {
    let mut pipeline = pipeline_with(&[r#"{"o":{"n":1}}"#, r#"{"o":null}"#]).await;
    let mapping = format!("{{ {UPSERT}, columns.a = 'value.o.n' }}");
    assert_eq!(run(&mut pipeline, &mapping, "run --until-end").await.0, 0);
    pipeline.schema.execute("UPDATE t SET a = 1").await;

    let (code, text) = run(&mut pipeline, &mapping, "verify").await;
    assert_eq!(code, 1, "{text}");

    let folder = tempfile::tempdir().unwrap();
    let repair = format!("verify --repair --yes --reverse-dir {}", folder.path().display());
    let (_, text) = run(&mut pipeline, &mapping, &repair).await;
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM t WHERE a IS NULL").await, 1, "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn optional_mapping_reports_columns_that_no_record_has() {
    let mut pipeline = pipeline_with(&[r#"{"a":1,"o":{"n":1}}"#, r#"{"deleted":null}"#]).await;
    let mapping = |options: &str| format!("{{ {UPSERT}, optional = true, {options} }}");

    let unprotected = mapping("exclude = ['o']");
    assert!(warns(&mut pipeline, &unprotected, "check", "no sampled record has a field for b, rest,").await);
    let protected = mapping("columns.b = 'value.o.n', columns.rest.optional = false");
    assert!(!warns(&mut pipeline, &protected, "check", "optional = true writes NULL").await);

    let (code, text) = run(&mut pipeline, &mapping("columns.b = 'value.o.m'"), "check").await;
    assert!(code == 3 && text.contains("value.o.m is in none of 2 records"), "{text}");
    let (code, text) =
        run(&mut pipeline, "{ sql = 'INSERT INTO other VALUES (:a, 1)', optional = true }", "check").await;
    assert!(code == 2 && text.contains("covers nullable columns"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn absence_that_every_record_meets_is_reported() {
    const WARNING: &str = "in every sampled record, so each of them meets exists";
    const VALUE: &str = r#"{"a":0,"b":7,"deleted":false,"rest":null}"#;
    let deleting = |test: &str| format!("{{ {UPSERT}, delete_when.{test} }}");
    let skipping = |test: &str| format!("{{ mode = 'skip', when.{test} }}, {{ {UPSERT} }}");

    let mut pipeline = pipeline_with(&[VALUE; 20]).await;
    for (test, is_reported) in [
        ("'value.misspelled'.exists = false", true),
        ("'value.b'.exists = true", false),
        ("'value.rest'.exists = false", false),
        ("'value.misspelled'.exists = true", false),
    ] {
        for mappings in [deleting(test), skipping(test)] {
            assert_eq!(warns(&mut pipeline, &mappings, "check", WARNING).await, is_reported, "{mappings}");
        }
    }
    assert!(
        warns(&mut pipeline, &skipping("'value.misspelled'.exists = false"), "run --until-end", WARNING)
            .await
    );

    for values in [vec![VALUE; 19], [vec![VALUE; 19], vec![r#"{"gone":1}"#]].concat()] {
        let mut pipeline = pipeline_with(&values).await;
        assert!(!warns(&mut pipeline, &deleting("'value.gone'.exists = false"), "check", WARNING).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rest_of_a_partly_read_object_is_rejected_until_it_is_excluded() {
    const UNREAD: &str = "nothing reads \"o.added\"";
    const BAD: &str = "no column is mapped to \"o.added\"";
    let mut pipeline = pipeline_with(&[r#"{"id":1,"o":{"n":1,"added":2,"unset":null}}"#]).await;

    for mappings in [
        "{ table = 'other', when.'value.o.n' = 1, OPTIONS }",
        "{ table = 'other', when.'value.o'.exists = true, columns.n = 'value.o.n', OPTIONS }",
        "{ mode = 'skip', when.'value.o.n' = 9 }, { table = 'other', OPTIONS }",
        "{ table = 't', columns.a = 'value.o.n', OPTIONS }, { table = 'other', columns.n = 'value.o.n' }",
    ] {
        for (options, expected) in [
            ("by_name = true", Some(UNREAD)),
            ("unknown_fields = 'error'", Some(BAD)),
            ("unknown_fields = 'error', exclude = ['o']", None),
        ] {
            let (_, text) = run(&mut pipeline, &mappings.replace("OPTIONS", options), "check").await;
            let found = Vec::from_iter([UNREAD, BAD].into_iter().filter(|message| text.contains(message)));
            assert_eq!(found, Vec::from_iter(expected), "{mappings} with {options}: {text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn skips_deletes_envelopes_and_tested_decimals_have_no_unread_fields() {
    const STRICT: &str = "unknown_fields = 'error'";
    let event = r#"{"op":"c","before":null,"after":{"id":1},"source":{"table":"t","lsn":7}}"#;
    let dms = r#"{"data":{"id":1},"metadata":{"record-type":"data","operation":"insert","table-name":"t"}}"#;
    let nested = r#"{"id":1,"o":{"n":1,"added":2}}"#;

    for (value, mappings) in [
        (nested, format!("{{ mode = 'skip', when.'value.o.n' = 1 }}, {{ table = 't', {STRICT} }}")),
        (nested, format!("{{ {UPSERT}, delete_when.'value.o.n' = 1, {STRICT} }}")),
        (event, format!("{{ table = 't', format = 'debezium', when.'value.source.table' = 't', {STRICT} }}")),
        (
            event,
            format!(
                "{{ table = 't', columns.id = 'value.after.id', when.'value.source.table' = 't', exclude = ['op', 'before'], {STRICT} }}"
            ),
        ),
        (
            r#"{"id":1,"p":{"scale":0,"value":"AQ=="}}"#,
            format!("{{ table = 't', when.'value.p'.exists = true, {STRICT} }}"),
        ),
        (dms, "{ table = 't', rows = 'value.data', when.'value.metadata'.exists = true }".to_owned()),
    ] {
        let mut pipeline = pipeline_with(&[value]).await;
        let (code, text) = run(&mut pipeline, &mappings, "run --until-end").await;
        assert!(
            code == 0 && !text.contains("is dropped") && !text.contains("no column"),
            "{mappings}: {text}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn exclude_also_covers_a_field_outside_the_rows() {
    let mut pipeline = pipeline_with(&[r#"{"note":"x","lines":[{"id":1}]}"#, r#"{"note":"y"}"#]).await;

    for policy in ["by_name = true", "unknown_fields = 'error'"] {
        let mapping =
            |options: &str| format!("{{ table = 'other', rows = 'value.lines', {policy}{options} }}");
        assert!(run(&mut pipeline, &mapping(""), "check").await.1.contains("2 of them bad"), "{policy}");
        assert!(
            !warns(&mut pipeline, &mapping(", exclude = ['note']"), "check", "of them bad").await,
            "{policy}"
        );
    }

    let collecting =
        "{ table = 't', rows = 'value.lines', unknown_fields = 'column:rest', exclude = ['note'] }";
    assert_eq!(run(&mut pipeline, collecting, "run --until-end").await.0, 0);
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM t WHERE rest IS NULL").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exclusion_that_misses_a_stored_field_needs_a_decision() {
    let mut pipeline =
        pipeline_with(&[r#"{"A":1,"user":[{"pin":2}],"text":"{\"ssn\":3}","o":{"b":4}}"#]).await;
    pipeline.schema.execute("CREATE TABLE flat (o_b integer)").await;
    let ignoring = "table = 'flat', flatten = '_', unknown_fields = 'ignore'";

    for (options, missed) in [
        ("table = 't', columns.rest = 'value', exclude = ['pin']", Some("row.user.pin")),
        ("table = 't', unknown_fields = 'column:rest', exclude = ['ssn']", Some("row.text.ssn")),
        ("table = 't', columns.rest = 'row', exclude = ['O.B']", Some("row.o.b")),
        (&format!("{ignoring}, exclude = ['b']"), Some("row.o.b")),
        (&format!("{ignoring}, exclude = ['pin']"), None),
        (&format!("{ignoring}, exclude = ['b'], columns.o_b = 'value.o.b'"), None),
        ("table = 't', columns.rest = 'value', exclude = ['row.pin']", None),
        ("table = 't', columns.rest = 'value', exclude = ['pin', 'user']", None),
        ("table = 't', columns.rest = { from = 'value', keep = ['pin'] }, exclude = ['pin']", None),
    ] {
        let (code, text) = run(&mut pipeline, &format!("{{ {options} }}"), "check").await;
        assert_eq!(text.contains("missed_exclusion"), missed.is_some(), "{options}: {text}");
        assert!(missed.is_none_or(|path| code == 3 && text.contains(path)), "{options}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_optional_field_beside_a_nested_one_of_its_name_needs_no_decision() {
    let (with_own, without) = (r#"{"nr":1,"customer":{"nr":7}}"#, r#"{"customer":{"nr":7}}"#);
    let mapping = "{ table = 't', columns.rest = 'value', exclude = ['nr'] }";

    let mut pipeline = pipeline_with(&[&[with_own][..], &[without; 30]].concat()).await;
    assert!(!warns(&mut pipeline, mapping, "check", "missed_exclusion").await);
    assert_eq!(run(&mut pipeline, mapping, "run --until-end").await.0, 0);

    // Neither the next nor the last records have the field.
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(without)]).await;
    assert!(!warns(&mut pipeline, mapping, "check", "missed_exclusion").await);
    assert_eq!(run(&mut pipeline, mapping, "run --until-end").await.0, 0);
    assert_eq!(pipeline.schema.texts("SELECT DISTINCT rest FROM t").await, [without]);
    assert_eq!(pipeline.schema.count("t").await, 32);
}
