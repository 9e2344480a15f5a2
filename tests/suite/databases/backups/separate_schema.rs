//! An existing deployment moves its internal tables to a separate schema.

use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Schema;

use super::{assert_continues_exactly, move_to_separate_schema};
use crate::harness::TestPipeline;

#[tokio::test(flavor = "multi_thread")]
async fn sink_and_relay_continue_after_their_tables_have_moved() {
    let servers = Servers::shared().await;
    let schema = Schema::in_new_database(servers.postgres(), "moved").await;
    let mut pipeline = TestPipeline::unmigrated_at(servers.kafka(), schema, "moved", 2).await;
    let topic = pipeline.topic.clone();
    let events = pipeline.kafka.topic("moved_events", 1).await;
    let relay = |options: &str, outbox: &str| {
        format!(
            "[relays.{topic}_relay]\ntopic = '{events}'\n{outbox}\nsource = {{ kind = 'postgres', url = '{}'{options} }}",
            pipeline.url
        )
    };
    let relay_before = relay("", "");
    let relay_after = relay(", offsets = 'oncesink.kafka_offsets'", "outbox = 'public.oncesink_outbox'");
    let insert = "INSERT INTO oncesink_outbox (aggregate_type, aggregate_id, event_type, payload) VALUES";

    pipeline.kafka_lines = relay_before;
    pipeline.sink_lines = "dedupe = ['value.partition_id', 'value.seq']".to_owned();
    pipeline.cli("migrate").await.assert_success();
    pipeline.schema.execute(&format!("{insert} ('order', '1', 'placed', 'published')")).await;
    assert_continues_exactly(&mut pipeline).await;
    pipeline.schema.execute(&format!("{insert} ('order', '1', 'paid', 'pending')")).await;

    move_to_separate_schema(&mut pipeline).await;
    pipeline.kafka_lines = relay_after;
    let left =
        "SELECT table_name::text FROM information_schema.tables WHERE table_schema = 'public' ORDER BY 1";
    assert_eq!(pipeline.schema.column::<String>(left).await, [&topic, "oncesink_outbox"]);

    let migrated = pipeline.cli("migrate").await.assert_success();
    assert!(!migrated.contains("created"), "{migrated}");
    assert_continues_exactly(&mut pipeline).await;

    let published = pipeline.kafka.read_committed(&events).await;
    assert_eq!(Vec::from_iter(published.iter().map(|event| event.value_text())), ["published", "pending"]);
}
