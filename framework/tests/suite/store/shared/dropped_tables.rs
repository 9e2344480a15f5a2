//! Dropped internal tables are detected at startup and can be recreated. No partition silently starts over.

use oncesink::store::operator_rules::{ResetRequest, ResetTarget};
use oncesink::store::{Claim, Store};

use super::{StoreFixture, expect_claimed, starts, topic, topic_names, wanted};

/// Drops the tables and migrates, checks that no problem remains, and returns the actions that the migration
/// reported.
async fn drop_and_migrate(fixture: &StoreFixture, dropped: &[&str]) -> Vec<String> {
    for table in dropped {
        fixture.schema.execute(&format!("DROP TABLE {table}")).await;
    }

    let store = fixture.store();
    let problems = store.preflight().await.unwrap().problems;
    assert!(problems.iter().any(|problem| problem.contains("oncesink migrate")), "{dropped:?}: {problems:?}");

    let actions = store.apply(None).await.unwrap();
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new(), "{dropped:?}");
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new(), "{dropped:?}");

    actions
}

#[tokio::test]
async fn partitions_need_a_reset_after_offsets_table_is_dropped() {
    let fixture = StoreFixture::registered("lost_offsets", 2).await;

    let actions = drop_and_migrate(&fixture, &["kafka_offsets"]).await;
    assert_eq!(actions.len(), 1, "{actions:?}");

    for part in ["recreated ", "kafka_offsets, empty", "the stored offsets are lost", "oncesink reset"] {
        assert!(actions[0].contains(part), "{part} in {actions:?}");
    }

    // A starting sink registers the topic as usual, but this must not create offset rows.
    let store = fixture.store();
    let identity = fixture.identity("a");
    store.register(&identity, &starts("t", 2, 100)).await.unwrap();
    let both = [wanted("t", 0), wanted("t", 1)];
    assert_eq!(store.claim(&identity, &both).await.unwrap(), [Claim::Missing, Claim::Missing]);

    let to = ResetTarget::One { partition: 1, expect: None, to: 7 };
    let reset = ResetRequest { topic: &topic("t"), cluster_id: "cluster-1", to, reason: "its rows end at 6" };
    store.reset(&reset).await.unwrap();
    let claims = store.claim(&identity, &both).await.unwrap();
    assert_eq!((&claims[0], expect_claimed(&claims[1]).offset), (&Claim::Missing, 7));
}

#[tokio::test]
async fn dropped_topics_table_is_rebuilt_from_the_offsets() {
    let fixture = StoreFixture::registered("lost_topics", 2).await;

    let actions = drop_and_migrate(&fixture, &["oncesink_topics"]).await;
    assert!(actions.len() == 1 && actions[0].contains("rebuilt from the stored offsets"), "{actions:?}");

    let store = fixture.store();
    let identity = fixture.identity("a");
    assert_eq!(store.recorded(&topic_names(&["t"])).await.unwrap(), [Some(2)]);

    // A partition that was added in the meantime starts at the beginning of its log, whatever the start
    // policy gives now.
    store.register(&identity, &starts("t", 3, 100)).await.unwrap();
    let claims = store.claim(&identity, &[0, 1, 2].map(|partition| wanted("t", partition))).await.unwrap();
    let offsets: Vec<i64> = claims.iter().map(|claim| expect_claimed(claim).offset).collect();
    assert_eq!(offsets, [10, 10, 0]);
}

#[tokio::test]
async fn every_dropped_table_is_recreated_and_reported() {
    let fixture = StoreFixture::registered("lost_any", 1).await;

    for (dropped, expected_text) in [
        ("oncesink_events", "oncesink_events, empty: its previous contents are lost"),
        ("oncesink_dead_letters", "oncesink_dead_letters, empty: its previous contents are lost"),
        ("oncesink_migrations", "and recorded its version (2)"),
    ] {
        let actions = drop_and_migrate(&fixture, &[dropped]).await;
        assert!(actions.len() == 1 && actions[0].contains(expected_text), "{dropped}: {actions:?}");
        assert_eq!(fixture.offset(0).await, 10, "{dropped}");
    }

    // Without both tables, nothing shows which partitions were already read. The migration warns of this.
    let actions = drop_and_migrate(&fixture, &["kafka_offsets", "oncesink_topics"]).await;
    assert!(actions.len() == 2 && actions[0].contains("as on a first run"), "{actions:?}");
    assert_eq!(fixture.store().recorded(&topic_names(&["t"])).await.unwrap(), [None]);
}
