//! Tests the `dead-letters` subcommands as an operator uses them.

use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{
    DEAD_LETTER_POLICY, good_record, new_dead_letter_count, pipeline_with_columns, ready_for_replay,
    record_with_extra, replay, run_json, start_command, table_contents,
};
use crate::harness::{Sqlite, TIMEOUT, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    list_show_replay_and_discard_select_the_right_dead_letters
);

async fn list_show_replay_and_discard_select_the_right_dead_letters<P: TestDatabase>() {
    let binary = Record::to(0).key([0xff, 0]).value("").header("a", None).header("b", Some(b"\xfe"));
    let secret = Record::to(0).value(r#"{"id":2,"v":"secret"}"#);
    let with_header = record_with_extra(5, 1).header("via", Some(b"web"));
    let records = [
        good_record(0, 1),
        binary.timestamp(1_790_000_000_123),
        secret,
        record_with_extra(3, 1),
        record_with_extra(4, -1),
        with_header,
    ];
    let mut pipeline = ready_for_replay::<P>("letter_verbs", "", records).await;

    let listed = run_json(&pipeline, "dead-letters list --limit 2", 0).await;
    assert_eq!((&listed["total"], listed["letters"].as_array().unwrap().len()), (&json!(5), 2));
    let by_column = run_json(&pipeline, "dead-letters list ledger T --column v", 0).await;
    assert_eq!([&by_column["total"], &by_column["letters"][0]["offset"]], [1, 2]);
    let shown = run_json(&pipeline, "dead-letters show ledger T/0@1", 0).await;
    assert_eq!(
        json!([shown["key"], shown["value"], shown["headers"], shown["timestamp"]]),
        json!(["\\xff00", "", [["a", null], ["b", "\\xfe"]], 1_790_000_000_123_i64])
    );
    for (invalid_args, code) in
        [("show T/0@0", 1), ("replay Ts", 1), ("show T/0", 2), ("discard T@1 --why x", 2)]
    {
        run_json(&pipeline, &format!("dead-letters {invalid_args}"), code).await;
    }

    // A replay uses the current configuration file, but writes only to the table of the stored offset.
    let alter =
        format!("ALTER TABLE \"{}\" ADD COLUMN via text; CREATE TABLE other (id bigint)", pipeline.topic);
    pipeline.schema.execute(&alter).await;
    pipeline.sink_lines = format!("{DEAD_LETTER_POLICY}table.table = \"other\"");
    assert_eq!(replay(&pipeline, "T/0@3", 1).await, "0 replayed, 3 other_sink");
    pipeline.sink_lines = format!("{DEAD_LETTER_POLICY}table.columns.via = \"header.via\"");
    assert_eq!(replay(&pipeline, "--reason unknown_field", 4).await, "2 replayed, 4 still_bad");
    assert_eq!(
        pipeline.schema.number(&format!("SELECT id FROM \"{}\" WHERE via = 'web'", pipeline.topic)).await,
        5
    );
    let not_replayed = run_json(&pipeline, "dead-letters replay --column v", 1).await;
    assert!(!format!("{listed}{not_replayed}").contains("secret"), "{listed}{not_replayed}");
    assert_eq!(new_dead_letter_count(&pipeline).await, 3);

    assert_eq!(run_json(&pipeline, "dead-letters discard T --why hopeless", 0).await["discarded"], 3);
    assert_eq!(run_json(&pipeline, "dead-letters list --status replayed", 0).await["total"], 2);
    assert_eq!(
        pipeline.schema.count("oncesink_events WHERE kind = 'discarded' AND reason LIKE '%hopeless'").await,
        1
    );
    assert_eq!(
        (new_dead_letter_count(&pipeline).await, &*table_contents(&pipeline).await),
        (0, "0=1 3=1 5=1")
    );
}

/// `--reason` is the explanation and `--code` is the filter. Together with `--why`, `--reason` is the filter
/// instead. Ambiguous combinations are usage errors.
#[tokio::test(flavor = "multi_thread")]
async fn discard_takes_explanation_from_reason_and_filter_from_code() {
    let bad = |value: &str| Record::to(0).value(value);
    let records = [good_record(0, 1), bad("{"), bad(r#"{"id":2,"v":"x"}"#), record_with_extra(3, 1)];
    let pipeline = ready_for_replay::<Sqlite>("discard_flags", "", records).await;

    for ambiguous in
        ["--reason invalid_json", "--reason a --why b", "--code no_key --reason invalid_json --why b"]
    {
        run_json(&pipeline, &format!("dead-letters discard {ambiguous}"), 2).await;
    }
    assert_eq!(run_json(&pipeline, "dead-letters list --code invalid_json", 0).await["total"], 1);

    for flags in
        ["--code invalid_json --reason first", "--reason unknown_field --why second", "--reason third"]
    {
        assert_eq!(
            run_json(&pipeline, &format!("dead-letters discard {flags}"), 0).await["discarded"],
            1,
            "{flags}"
        );
    }

    for text in ["first", "second", "third"] {
        assert_eq!(pipeline.schema.count(&format!("oncesink_events WHERE reason LIKE '%{text}'")).await, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn example_session_in_the_docs_matches_the_output() {
    let pipeline = pipeline_with_columns::<Sqlite>("manual", 1, "id bigint, amount bigint", "").await;
    let values =
        [r#"{"id":1,"amount":5}"#, r#"{"id":2,"amount":7,"coupon":"X"}"#, r#"{"id":3,"amount":"much"}"#];
    let records = values.map(|value| Record::to(0).value(value).timestamp(1_796_040_000_000));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;

    let page = Page::read("docs/operations/bad-records.md");
    // The time at which a dead letter was saved differs from run to run. The record's own timestamp does not.
    let normalize = |text: &str| {
        let varies =
            |word: &str| word.len() == 24 && word.ends_with('Z') && word != "2026-11-30T12:00:00.000Z";
        text.split_whitespace()
            .map(|word| if varies(word) { "TIME" } else { word })
            .collect::<Vec<_>>()
            .join(" ")
    };

    let session = page.blocks("console").into_iter().find(|block| block.contains("dead-letters list"));
    let steps: Vec<&str> = session.expect("the session").split("$ ").skip(1).collect();
    assert_eq!(steps.len(), 5);

    for step in steps {
        let (line, expected) = step.split_once('\n').unwrap();
        let Some(line) = line.strip_prefix("oncesink ") else {
            let sql = line.split('\'').nth(1).expect("a statement");
            pipeline.schema.execute(&sql.replace("orders", &pipeline.topic)).await;
            continue;
        };

        let process = start_command(&pipeline, &line.replace("orders", "T"));
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());

        // Without a terminal, the progress is logged. The manual shows only the result.
        let text = process.text();
        let result: Vec<&str> =
            text.lines().filter(|line| !line.contains("oncesink_cli::progress")).collect();
        let printed = result.join("\n").replace(&pipeline.topic, "orders").replace("ledger", "orders");
        assert_eq!(normalize(&printed), normalize(expected), "{line}");
    }
}
