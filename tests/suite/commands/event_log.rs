//! The stored form of events, and the manual's statement for pruning them.

use oncesink::internal::store::events::{
    Event, EventKind, EventPurpose, FieldOutcome, NewField, TableAccess, TableKeys,
};
use oncesink::position::Interval;
use oncesink_test_support::kafka::Record;

use crate::harness::{TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    pruning_keeps_what_commands_depend_on
);

#[test]
fn stored_texts_are_printed_and_parsed_unchanged() {
    let range = Interval { from: 2, to: 30 };
    let mut keys = TableKeys::default();
    (keys.table, keys.named) = ("s.t".into(), vec![vec!["a".into(), "b".into()]]);
    (keys.inferred, keys.replaced) = (Some(vec!["id".into()]), Some(vec!["nr".into()]));

    let cases = [
        ("skipped", "3 in t", EventKind::Skipped.with_reason("3 in t")),
        (
            "replayed",
            "1 of the dead letters in 2..30",
            Event::Replayed { count: 1, range, force: false, write_again: false },
        ),
        (
            "replayed",
            "7 of the dead letters in 2..30, --force, --write-again",
            Event::Replayed { count: 7, range, force: true, write_again: true },
        ),
        ("replayed", "edited 1..2", EventKind::Replayed.with_reason("edited 1..2")),
        (
            "discarded",
            "2 of the dead letters: a: b",
            Event::Discarded { count: 2, explanation: "a: b".into() },
        ),
        (
            "dead_letters_deleted",
            "2 of the dead letters: 4..5, --force",
            Event::DeadLettersDeleted { count: 2, explanation: "4..5, --force".into() },
        ),
        (
            "rows_deleted",
            "3 from t, later rows were kept",
            Event::RowsDeleted { summary: "3 from t".into(), keeps_later_rows: true },
        ),
        (
            "repaired",
            "4 of the rows in s.t: lost",
            Event::Repaired { rows: 4, table: "s.t".into(), explanation: "lost".into() },
        ),
        ("initial_rows", "5 in made in", Event::InitialRows { table: "made in".into(), count: Some(5) }),
        ("initial_rows", "many in t", Event::InitialRows { table: "t".into(), count: None }),
        ("table_filled", "t (id 1-a)", Event::TableFilled { table: "t".into(), table_id: "1-a".into() }),
        ("dedupe_paths", r#"["header:id"]"#, Event::DedupePaths(vec!["header:id".into()])),
        ("table_access", "inserts into s.t", Event::TableAccess(TableAccess::Inserts("s.t".into()))),
        ("table_access", "changes rows of s.t", Event::TableAccess(TableAccess::Changes("s.t".into()))),
        (
            "table_access",
            r#"runs SQL that names ["t"]"#,
            Event::TableAccess(TableAccess::SqlNaming(vec!["t".into()])),
        ),
        ("table_access", "may change any table", Event::TableAccess(TableAccess::AnyTable)),
        (
            "table_keys",
            r#"{"table":"s.t","inferred":["id"],"replaced":["nr"],"named":[["a","b"]]}"#,
            Event::TableKeys(keys),
        ),
        (
            "new_field",
            r#"{"table":"s.t","field":"a.\"\u00e4\ud83d\ude00","outcome":"collected"}"#,
            Event::NewField(NewField::new("s.t".into(), "a.\"ä😀", FieldOutcome::Collected)),
        ),
    ];
    for (kind, reason, event) in cases {
        assert_eq!(event.kind().name(), kind);
        assert_eq!(event.reason(), reason);
        assert_eq!(Event::parse(EventKind::parse(kind).unwrap(), reason), event);
    }
}

fn pruning_statement() -> &'static str {
    let manual = include_str!("../../../docs/reference/internal-tables.md");
    let (_, section) = manual.split_once("## Pruning the event log").unwrap();
    let (_, block) = section.split_once("```sql\n").unwrap();
    block.split_once(';').unwrap().0
}

#[test]
fn the_manual_prunes_exactly_the_kinds_that_only_inform() {
    let kinds = EventKind::ALL.iter().filter(|kind| kind.purpose() == EventPurpose::Information);
    let kinds = Vec::from_iter(kinds.map(|kind| format!("'{}'", kind.name()))).join(", ");
    assert!(pruning_statement().ends_with(&format!("AND kind IN ({kinds})")), "the list should be {kinds}");
}

async fn pruning_keeps_what_commands_depend_on<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("pruning", 1).await;
    pipeline.sink_lines = "start = 'latest'\non_bad_record = 'dead-letter'".to_owned();
    let topic = pipeline.topic.clone();
    pipeline.produce(3).await;
    pipeline.run_until_end().await;
    pipeline.produce(3).await;
    pipeline.cli(&format!("reset {topic} --to latest --reason test")).await.assert_success();
    pipeline.produce(3).await;
    pipeline.kafka.produce(&topic, [Record::to(0).value("not JSON")]).await;
    pipeline.run_until_end().await;
    pipeline.cli(&format!("dead-letters discard {topic} --reason test")).await.assert_success();
    pipeline.cli("pause --reason test").await.assert_success();
    let verdict = pipeline.cli("verify").await.assert_success();
    let events = pipeline.schema.count("oncesink_events").await;

    let everything_old = pruning_statement().replace("2026-01-01", "2999-01-01");
    pipeline.schema.execute(&everything_old).await;
    assert_eq!(pipeline.schema.count("oncesink_events").await, events - 1);
    assert_eq!(pipeline.cli("verify").await.assert_success(), verdict);
    // Only the event of the pause covers a topic's new partition.
    pipeline.kafka.grow(&topic, 2).await;
    pipeline.cli(&format!("reset {topic} --to latest --reason test")).await.assert_success();
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM kafka_offsets WHERE state = 'paused'").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_table_is_an_event_of_its_topic_and_not_of_a_partition() {
    let mut pipeline = TestPipeline::new("table_event", 2).await;
    pipeline.sink_lines = "table = { table = 'ev_${value.type}' }".to_owned();
    pipeline.schema.execute("CREATE TABLE ev_paid (type text)").await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value(r#"{"type":"paid"}"#)]).await;
    pipeline.run_until_end().await;

    let events = pipeline.cli("events --kind table_used").await.assert_success();
    assert!(events.contains(&format!(" {} ", pipeline.topic)) && !events.contains("/0"), "{events}");
}
