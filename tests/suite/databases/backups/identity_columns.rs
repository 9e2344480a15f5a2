//! `check` finds the internal tables that have lost their identity columns, and its repair works.

use crate::harness::{TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    repair_numbers_new_rows_after_the_existing_ones,
);

const COLUMNS: [(&str, &str); 3] =
    [("oncesink_events", "id"), ("oncesink_dead_events", "id"), ("oncesink_outbox", "position")];
const INSERT: &str = "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload) VALUES";

async fn repair_numbers_new_rows_after_the_existing_ones<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::unmigrated("identity", 1).await;
    let events = pipeline.kafka.topic("identity_events", 1).await;
    pipeline.kafka_lines = format!(
        "[relays.{events}]\ntopic = '{events}'\nsource = {{ kind = '{}', url = '{}' }}",
        P::KIND,
        pipeline.url
    );
    pipeline.migrate().await;

    // The event log and the outbox have rows, and the table of dead events has none.
    pipeline.cli("reset ledger @ --to earliest --reason start").await.assert_success();
    pipeline.schema.execute(&format!("{INSERT} ('order', '1', 'e', '1'), ('order', '1', 'e', '2')")).await;
    for (table, column) in COLUMNS {
        let change = match P::KIND {
            "postgres" => format!("ALTER {column} DROP IDENTITY"),
            _ => format!("MODIFY {column} bigint NOT NULL"),
        };
        pipeline.schema.execute(&format!("ALTER TABLE {table} {change}")).await;
    }
    assert_ne!(pipeline.cli("pause ledger --reason test").await.code, 0);

    let checked = pipeline.cli("check").await.out;
    for (table, column) in COLUMNS {
        let problem = format!("{table}.{column} is not an identity");
        let warning = checked.lines().find(|line| line.contains(&problem)).expect(&checked);
        assert!(warning.contains("WARN"), "{warning}");
        pipeline.schema.execute(warning.split_once("run: ").expect(warning).1).await;
    }

    let checked = pipeline.cli("check").await.assert_success();
    assert!(!checked.contains("is not an identity"), "{checked}");
    pipeline.cli("pause ledger --reason test").await.assert_success();
    pipeline.cli("resume ledger").await.assert_success();

    pipeline.schema.execute(&format!("{INSERT} ('order', '1', 'e', '3')")).await;
    pipeline.run_until_end().await;
    let published = pipeline.kafka.read_committed(&events).await;
    assert_eq!(Vec::from_iter(published.iter().map(|event| event.value_text())), ["1", "2", "3"]);
}
