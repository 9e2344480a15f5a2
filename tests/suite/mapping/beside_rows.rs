//! The data beside `rows` is written, or makes its record bad until the manual's remedy is applied.

use oncesink_test_support::kafka::Record;

use crate::harness::{Sqlite, TestDatabase, TestPipeline};

const PAID: &str = r#"{"paid":{"n":1}}"#;
const CART: &str = r#"{"id":1,"cart":{"lines":[{"n":1}],"coupon":"hunter2"}}"#;
const DEAD_LETTERS: &str = "SELECT concat(record_offset, ' ', reason, ' ', target_column) FROM oncesink_dead_letters ORDER BY record_offset";

async fn pipeline_with(values: &[&str]) -> TestPipeline<Sqlite> {
    let pipeline = TestPipeline::<Sqlite>::create("beside_rows", 1).await;
    pipeline.schema.execute("CREATE TABLE orders (id integer, rest json)").await;
    pipeline.schema.execute("CREATE TABLE lines (id integer, n integer, rest json)").await;
    pipeline
        .kafka
        .produce(&pipeline.topic, values.iter().map(|value| Record::to(0).value((*value).to_owned())))
        .await;
    pipeline
}

/// Runs a command that must succeed with these mappings, and returns all of its output.
async fn output(pipeline: &mut TestPipeline<Sqlite>, mappings: &str, line: &str) -> String {
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\ntable = [{mappings}]");
    let output = pipeline.cli(line).await;
    let text = format!("{}\n{}", output.out, output.err);
    assert_eq!(output.code, 0, "{mappings}: {text}");
    text
}

fn parent_and_child(parent: &str, child: &str) -> String {
    format!("{{ table = 'orders', {parent} }}, {{ table = 'lines', rows = 'value.cart.lines', {child} }}")
        .replace(",  }", " }")
}

#[tokio::test(flavor = "multi_thread")]
async fn an_explicit_error_rejects_the_data_of_a_record_without_rows() {
    let mut pipeline = pipeline_with(&[
        PAID,
        r#"{"paid":null,"refunded":{"n":2}}"#,
        r#"{"paid":[],"note":0}"#,
        r#"{"paid":[ ],"note":""}"#,
        r#"{"refunded":null}"#,
        r#"{"paid":null,"refunded":null,"tags":[],"labels":{}}"#,
        r#"{"paid":[],"id":7}"#,
        r#"{"schema":{"type":"struct","fields":[{"field":"cancelled","type":"struct","fields":[]}]},
            "payload":{"paid":null,"cancelled":{}}}"#,
    ])
    .await;

    let mapping =
        "{ table = 'lines', rows = 'value.paid', columns.id = 'value.id', unknown_fields = 'error' }";
    output(&mut pipeline, mapping, "run --until-end").await;

    let bad = ["1 refunded", "2 note", "3 note", "4 refunded", "7 cancelled"];
    assert_eq!(pipeline.schema.texts(DEAD_LETTERS).await, bad.map(|bad| bad.replace(' ', " unknown_field ")));
    assert_eq!(pipeline.schema.count("lines").await, 1);
    output(&mut pipeline, mapping, "verify").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn other_policies_reject_a_record_without_rows_until_it_is_skipped() {
    let values = [PAID, r#"{"paid":null,"refunded":"hunter2"}"#, r#"{"paid":[],"note":"hunter2"}"#];
    let mut pipeline = pipeline_with(&values).await;
    let mapping = |options: &str| format!("{{ table = 'lines', {options} rows = 'value.paid' }}");
    let condition = r#"when."value.paid" = { exists = true }"#;

    for policy in ["", "unknown_fields = 'column:rest',", "unknown_fields = 'error', columns.rest = 'value',"]
    {
        let text = output(&mut pipeline, &mapping(policy), "check").await;
        assert!(
            text.contains("2 of them bad") && text.contains("nothing reads \"refunded\""),
            "{policy}: {text}"
        );
        assert!(!text.contains("hunter2"), "{text}");

        // An empty array meets the condition.
        let skipping = mapping(&format!("{policy} {condition},")) + ", { mode = 'skip' }";
        let text = output(&mut pipeline, &skipping, "check").await;
        assert!(
            text.contains("1 of them bad") && text.contains("nothing reads \"note\""),
            "{policy}: {text}"
        );
    }

    let text = output(&mut pipeline, &mapping("unknown_fields = 'ignore',"), "check").await;
    assert!(!text.contains("of them bad"), "{text}");

    output(&mut pipeline, &mapping(""), "run --until-end").await;
    assert_eq!(pipeline.schema.texts(DEAD_LETTERS).await, ["1 unread_field refunded", "2 unread_field note"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_column_for_the_whole_value_does_not_hide_a_record_that_lacks_its_rows() {
    let mut pipeline = pipeline_with(&[PAID, r#"{"name":"x"}"#]).await;

    let text =
        output(&mut pipeline, "{ table = 'lines', rows = 'value.paid', columns.rest = 'value' }", "check")
            .await;
    assert!(text.contains("is missing, so nothing reads \"name\""), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_replaces_its_rows_with_none_has_unread_fields_too() {
    let mut pipeline = pipeline_with(&[r#"{"id":1,"lines":[]}"#, r#"{"id":1,"lines":[],"note":"x"}"#]).await;
    let mapping = "{ table = 'lines', rows = 'value.lines', mode = 'replace', key = ['id'], key_from = 'value', \
                   delete = 'none' }";

    let text = output(&mut pipeline, mapping, "check").await;
    assert!(text.contains("nothing reads \"note\""), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn skip_is_not_advised_for_an_event_of_canal() {
    let event =
        r#"{"database":"shop","table":"t","isDdl":false,"type":"UPDATE","sql":"UPDATE t","data":null}"#;
    let mut pipeline = pipeline_with(&[event]).await;

    let text = output(&mut pipeline, "{ table = 'lines', rows = 'value.data' }", "check").await;
    assert!(text.contains("that record writes nothing") && !text.contains("\"skip\""), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_siblings_of_a_nested_path_follow_the_policy() {
    const BAD: &str = "no column is mapped to \"cart.coupon\"";
    const UNREAD: &str = "nothing reads \"cart.coupon\"";
    let mut pipeline = pipeline_with(&[r#"{"id":1,"cart":{"lines":[{"n":1}],"coupon":null}}"#, CART]).await;
    let [error, ignore, column] =
        ["error", "ignore", "column:rest"].map(|word| format!("unknown_fields = '{word}'"));

    for (parent, child, expected) in [
        (error.as_str(), "", Some(BAD)),
        ("", &error, Some(BAD)),
        (&error, &ignore, Some(BAD)),
        (&error, "when.'value.cart'.exists = true", Some(BAD)),
        ("", "", Some(UNREAD)),
        (&column, &column, Some(UNREAD)),
        (&ignore, &error, None),
        ("", &ignore, None),
        (&format!("{error}, exclude = ['cart']"), &error, None),
        (&format!("{error}, columns.rest = 'value.cart.coupon'"), &error, None),
        ("columns.rest = 'value'", &error, None),
    ] {
        let text = output(&mut pipeline, &parent_and_child(parent, child), "check").await;
        let found = Vec::from_iter([BAD, UNREAD].into_iter().filter(|message| text.contains(message)));
        assert_eq!(found, Vec::from_iter(expected), "{parent}; {child}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_explicit_error_of_either_mapping_rejects_the_rest_of_an_object_that_the_child_reads() {
    const ERROR: &str = "unknown_fields = 'error'";
    let value = r#"{"id":1,"customer":{"id":5,"name":"Ada"},"cart":{"lines":[{"n":1}]}}"#;
    let mut pipeline = pipeline_with(&[r#"{"id":1,"customer":{"id":5},"cart":{"lines":[]}}"#, value]).await;

    for (parent, child, expected) in [
        ("", "", "nothing reads \"customer.name\""),
        ("unknown_fields = 'column:rest'", "", "nothing reads \"customer.name\""),
        ("", ERROR, "no column is mapped to \"customer.name\""),
        (ERROR, "", "no column is mapped to \"customer.name\""),
    ] {
        let child = format!("columns.id = 'value.customer.id', by_name = true, {child}");
        let text = output(&mut pipeline, &parent_and_child(parent, &child), "check").await;
        assert!(text.contains(expected), "{parent}; {child}: {text}");
    }
}

/// `verify` must still compare a record that was written before its mapping rejected it.
#[tokio::test(flavor = "multi_thread")]
async fn a_record_whose_siblings_were_dropped_keeps_its_rows_and_can_be_verified() {
    let mut pipeline = pipeline_with(&[CART, r#"{"id":2,"cart":{"items":[{"n":2}]}}"#]).await;

    output(&mut pipeline, &parent_and_child("", "unknown_fields = 'ignore'"), "run --until-end").await;
    assert_eq!((pipeline.schema.count("orders").await, pipeline.schema.count("lines").await), (2, 1));

    for parent in ["", "unknown_fields = 'error'"] {
        let text = output(&mut pipeline, &parent_and_child(parent, ""), "verify").await;
        assert!(text.contains("2 records replayed"), "{parent}: {text}");
    }
}
