//! The time up to which a topic is complete. It counts only once the stored offsets confirm it, is withdrawn
//! by a reset, and needs version 2 of the internal tables.

use oncesink::TopicPartition;
use oncesink::store::operator_rules::{ResetRequest, ResetTarget};
use oncesink::store::{Mark, Store};

use super::{StoreFixture, starts, topic};

fn mark(ends: &[i64]) -> Mark {
    Mark::new("t".into(), Some("id of t".to_owned()), "cluster-1".into(), 1_700_000_000_000, ends.to_vec())
}

async fn is_complete(fixture: &StoreFixture) -> bool {
    fixture.schema.value::<i64>("SELECT count(complete_until) FROM oncesink_complete_until").await == 1
}

async fn reset(fixture: &StoreFixture) {
    let to = ResetTarget::One { partition: 0, expect: None, to: 7 };
    fixture
        .store()
        .reset(&ResetRequest { topic: &topic("t"), cluster_id: "cluster-1", to, reason: "again" })
        .await
        .unwrap();
}

#[tokio::test]
async fn only_ends_that_the_offsets_of_the_same_log_have_reached_count_and_only_until_a_reset() {
    let fixture = StoreFixture::registered("complete", 2).await;
    let store = fixture.store();
    let (mut other_topic, mut other_cluster) = (mark(&[10, 10]), mark(&[10, 10]));
    other_topic.topic_id = Some("another".to_owned());
    other_cluster.cluster_id = "another".into();
    for wrong in [mark(&[10, 11]), mark(&[10, 10, 0]), other_topic, other_cluster] {
        store.note_complete(std::slice::from_ref(&wrong)).await.unwrap();
        assert!(!is_complete(&fixture).await, "{wrong:?}");
    }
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
async fn tables_of_version_1_serve_as_they_are_and_are_upgraded_beside_a_sink() {
    let fixture = StoreFixture::new("version_1").await;
    let back = "DROP VIEW oncesink_complete_until; DROP TABLE oncesink_completeness;
                DELETE FROM oncesink_migrations WHERE version = 2";
    fixture.schema.execute(back).await;
    let store = fixture.store();
    store.verify().await.unwrap();
    store.register(&fixture.identity("a"), &starts("t", 1, 10)).await.unwrap();
    reset(&fixture).await;
    store.note_complete(&[mark(&[7])]).await.unwrap();

    let done = fixture.store().apply(None).await.unwrap();
    assert!(
        done.len() == 1 && done[0].starts_with("upgraded") && done[0].ends_with("(version 2)"),
        "{done:?}"
    );
    store.note_complete(&[mark(&[7])]).await.unwrap();
    assert!(is_complete(&fixture).await);

    fixture.schema.execute("DROP VIEW oncesink_complete_until").await;
    let done = store.apply(None).await.unwrap();
    assert!(
        done.len() == 1 && done[0].starts_with("recreated ") && done[0].ends_with("oncesink_complete_until"),
        "{done:?}"
    );
    assert!(is_complete(&fixture).await);
}
