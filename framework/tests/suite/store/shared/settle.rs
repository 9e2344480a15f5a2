//! Settling a commit in doubt reports the stored offset of each partition that is still ours, and can be
//! repeated.

use oncesink::store::{Settled, Store};
use uuid::Uuid;

use super::{StoreFixture, step};

#[tokio::test]
async fn settling_reports_each_outcome_and_is_idempotent() {
    let fixture = StoreFixture::registered("settle_all", 4).await;
    let store = fixture.store();
    let mut steps = Vec::new();

    for partition in 0..4 {
        steps.push(step(partition, fixture.claim(&store, partition).await.fence, 10, 15));
    }

    // The commit was applied for partition 0 and not for partition 1. Partition 2 has a new owner, and the
    // row of partition 3 is deleted.
    fixture.schema.execute("UPDATE kafka_offsets SET last_offset = 15 WHERE partition_id = 0").await;
    fixture.claim(&fixture.store(), 2).await;
    fixture.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 3").await;

    let token = Uuid::new_v4();
    let outcomes = store.settle(&steps, token).await.unwrap();
    let still_owned = |offset| Settled::Mine { offset, fence: oncesink::store::Fence { epoch: 2, token } };
    assert_eq!(outcomes, [still_owned(15), still_owned(10), Settled::Fenced, Settled::Fenced]);
    assert_eq!(store.settle(&steps, token).await.unwrap(), outcomes);
    assert_eq!(fixture.epoch_and_offset(0).await, (2, 15));

    // Only the new fence can advance an offset.
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    let fence = oncesink::store::Fence { epoch: 2, token };
    let next_steps = [step(0, fence, 15, 16), steps[1].clone()];
    assert_eq!(store.advance(&mut tx, &next_steps).await.unwrap(), [true, false]);
}

#[tokio::test]
async fn settling_reports_a_rewound_offset_unchanged() {
    let fixture = StoreFixture::registered("settle_rewound", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    fixture
        .schema
        .execute(&format!(
            "BEGIN;
             INSERT INTO oncesink_events (who, consumer_group, topic, partition_id, kind, new_offset, reason)
             VALUES ('test', '{}', 't', 0, 'rewound', 4, 'as after a failover');
             UPDATE kafka_offsets SET last_offset = 4;
             COMMIT",
            fixture.group
        ))
        .await;

    let outcomes = store.settle(&[step(0, fence, 10, 15)], Uuid::new_v4()).await.unwrap();
    assert!(matches!(outcomes[0], Settled::Mine { offset: 4, .. }), "{outcomes:?}");
}
