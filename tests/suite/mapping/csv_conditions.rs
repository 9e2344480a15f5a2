//! Whether a blank CSV value exists for a condition depends on the columns that receive it.

use oncesink_test_support::kafka::Record;

use crate::harness::{TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(postgres, mysql)]
    a_blank_value_is_absent_unless_some_mapping_stores_it_as_text,
);

const CSV: &str = "format = 'csv', fields = ['id', 'Name', 'Left_On']";
const PEOPLE: &str = "table = 'people', names = 'ignore-case', key_from = 'value', \
                      delete_when.'value.Left_On'.exists = true";

/// Writes a person whose date is blank, and one who has left. Returns the stored IDs and the reasons of dead
/// letters.
async fn outcome<D: TestDatabase>(column_type: &str, other_mapping: Option<&str>) -> Vec<String> {
    let mut pipeline = TestPipeline::<D>::create("csv_conditions", 1).await;
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE people (id integer PRIMARY KEY, name text, left_on {column_type});
             CREATE TABLE copies (id integer, day date, note text, rest json)"
        ))
        .await;

    let lines = [r#""1","Ada","""#, r#""2","Bo","2026-11-30""#];
    pipeline.kafka.produce(&pipeline.topic, lines.map(|line| Record::to(0).value(line))).await;

    let other = other_mapping.map(|options| format!("{{ {CSV}, {options} }}")).unwrap_or_default();
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\ntable = [{{ {CSV}, {PEOPLE} }}, {other}]");
    pipeline.run_until_end().await;

    let verified = pipeline.cli("verify").await;
    assert!(
        verified.out.contains("equal") && !verified.out.contains("missing"),
        "{}{}",
        verified.out,
        verified.err
    );

    let ids = pipeline.schema.texts("SELECT concat(id, '') FROM people").await;
    [ids, pipeline.schema.texts("SELECT reason FROM oncesink_dead_letters").await].concat()
}

async fn a_blank_value_is_absent_unless_some_mapping_stores_it_as_text<D: TestDatabase>() {
    const STATEMENT: &str = "sql = 'INSERT INTO copies (id, note) VALUES (1, :day)', unknown_fields = 'ignore', \
                             columns.day = 'value.Left_On'";
    const DATE_STATEMENT: &str = "sql = 'INSERT INTO copies (id, day) VALUES (1, :day)', unknown_fields = 'ignore', \
                                  columns.day = { from = 'value.Left_On', as = 'date', optional = true }";
    const INFERRED_STATEMENT: &str = "sql = 'DELETE FROM copies WHERE day = :day', when.'value.id' = 0, \
                                      unknown_fields = 'ignore', columns.day = { from = 'value.Left_On', optional = true }";

    for (column_type, other_mapping, is_absent) in [
        ("date", None, true),
        ("text", None, false),
        ("date", Some("table = 'copies', columns.note = 'value.Left_On', when.'value.id' = 0"), false),
        (
            "date",
            Some("table = 'copies', columns.day = 'value.Left_On', unknown_fields = 'column:rest'"),
            true,
        ),
        ("date", Some(STATEMENT), false),
        ("date", Some(DATE_STATEMENT), true),
        // Only Postgres knows the type of a parameter.
        ("date", Some(INFERRED_STATEMENT), D::KIND == "postgres"),
    ] {
        // A blank text may be a placeholder too, so it does not delete either.
        let expected = if is_absent { ["1"] } else { ["ambiguous"] };
        assert_eq!(
            outcome::<D>(column_type, other_mapping).await,
            expected,
            "{column_type}, {other_mapping:?}"
        );
    }
}
