//! Tests the time up to which a topic is complete. It is stored only when the stored offsets confirm it, is
//! cleared by a reset, and needs version 2 of the internal tables.

use oncesink::TopicPartition;
use oncesink::store::operator_rules::{ResetRequest, ResetTarget};
use oncesink::store::{Mark, Store};

use super::{StoreFixture, starts, topic};

/// Returns a mark that says that topic `t` is complete once its partitions have reached these end offsets.
fn mark(ends: &[i64]) -> Mark {
    Mark::new("t".into(), Some("id of t".to_owned()), "cluster-1".into(), 1_700_000_000_000, ends.to_vec())
}

async fn is_complete(fixture: &StoreFixture) -> bool {
    fixture.schema.value::<i64>("SELECT count(complete_until) FROM oncesink_complete_until").await == 1
}

/// Resets partition 0 to offset 7.
async fn reset(fixture: &StoreFixture) {
    let to = ResetTarget::One { partition: 0, expect: None, to: 7 };
    fixture
        .store()
        .reset(&ResetRequest { topic: &topic("t"), cluster_id: "cluster-1", to, reason: "again" })
        .await
        .unwrap();
}

#[tokio::test]
async fn completeness_needs_matching_offsets_and_is_cleared_by_reset() {
    let fixture = StoreFixture::registered("complete", 2).await;
    let store = fixture.store();

    let mut other_topic = mark(&[10, 10]);
    let mut other_cluster = mark(&[10, 10]);
    other_topic.topic_id = Some("another".to_owned());
    other_cluster.cluster_id = "another".into();

    // Both stored offsets are 10. These marks are ahead of them, have too many partitions, or belong to
    // another topic or cluster.
    for wrong in [mark(&[10, 11]), mark(&[10, 10, 0]), other_topic, other_cluster] {
        store.note_complete(std::slice::from_ref(&wrong)).await.unwrap();
        assert!(!is_complete(&fixture).await, "{wrong:?}");
    }

    // A mark that the offsets have reached counts only while no partition is stuck.
    let fence = fixture.claim(&store, 1).await.fence;

    for (state, expected) in [("stuck", false), ("running", true)] {
        store.note_state(&TopicPartition::new("t", 1), fence, state, None, None).await.unwrap();
        store.note_complete(&[mark(&[10, 9])]).await.unwrap();
        assert_eq!(is_complete(&fixture).await, expected, "{state}");
    }

    reset(&fixture).await;
    assert!(!is_complete(&fixture).await);
}

#[tokio::test]
async fn version_1_tables_work_and_can_be_upgraded_online() {
    let fixture = StoreFixture::new("version_1").await;

    let downgrade = "DROP VIEW oncesink_complete_until; DROP TABLE oncesink_completeness;
                DELETE FROM oncesink_migrations WHERE version = 2";
    fixture.schema.execute(downgrade).await;
    let store = fixture.store();
    store.verify().await.unwrap();
    store.register(&fixture.identity("a"), &starts("t", 1, 10)).await.unwrap();
    reset(&fixture).await;
    store.note_complete(&[mark(&[7])]).await.unwrap();

    // Another store upgrades the tables, and the first one starts to use the new ones.
    let actions = fixture.store().apply(None).await.unwrap();
    assert!(
        actions.len() == 1 && actions[0].starts_with("upgraded") && actions[0].contains("(version 2)"),
        "{actions:?}"
    );
    assert!(actions[0].ends_with("SELECT, INSERT and UPDATE on oncesink_completeness"), "{actions:?}");

    store.note_complete(&[mark(&[7])]).await.unwrap();
    assert!(is_complete(&fixture).await);

    // A dropped view is recreated, and shows the same time as before.
    fixture.schema.execute("DROP VIEW oncesink_complete_until").await;
    let actions = store.apply(None).await.unwrap();
    assert!(
        actions.len() == 1
            && actions[0].starts_with("recreated ")
            && actions[0].ends_with("oncesink_complete_until"),
        "{actions:?}"
    );
    assert!(is_complete(&fixture).await);
}
