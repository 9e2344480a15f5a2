//! Tests who owns an offset row after a claim, and what a claim checks before it raises the epoch.

use oncesink::store::{Claim, Store, TopicIdentity, Wanted};

use super::{StoreFixture, expect_claimed, step, topic, wanted};

#[tokio::test]
async fn second_owner_continues_at_the_first_owners_offset() {
    let fixture = StoreFixture::registered("claim_two", 2).await;
    let first = fixture.store();
    let second = fixture.store();

    let first_claim = fixture.claim(&first, 0).await;
    assert_eq!(
        (first_claim.offset, first_claim.fence.epoch, first_claim.leader_epoch, first_claim.paused),
        (10, 1, None, false)
    );

    let mut tx = first.begin(first.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(first.advance(&mut tx, &[step(0, first_claim.fence, 10, 15)]).await.unwrap(), [true]);

    first.guard(&mut tx).await.unwrap();
    first.commit(tx).await.map_err(|_| "commit").unwrap();

    let second_claim = fixture.claim(&second, 0).await;
    assert_eq!((second_claim.offset, second_claim.fence.epoch, second_claim.leader_epoch), (15, 2, Some(7)));
    assert_eq!(second_claim.previous, first_claim.fence);
    assert_ne!(second_claim.fence.token, first_claim.fence.token);

    // The other partition is unchanged.
    assert_eq!(fixture.epoch_and_offset(1).await, (0, 10));
}

#[tokio::test]
async fn claims_are_returned_in_the_requested_order() {
    let fixture = StoreFixture::registered("claim_order", 4).await;
    let store = fixture.store();

    for partition in 0..4 {
        fixture
            .schema
            .execute(&format!(
                "UPDATE kafka_offsets SET last_offset = {} WHERE partition_id = {partition}",
                partition + 100
            ))
            .await;
    }

    let order = [3, 0, 2, 1];
    let all: Vec<_> = order.iter().map(|partition| wanted("t", *partition)).collect();
    let claims = store.claim(&fixture.identity("a"), &all).await.unwrap();
    let offsets: Vec<i64> = claims.iter().map(|claim| expect_claimed(claim).offset).collect();
    assert_eq!(offsets, order.map(|partition| i64::from(partition) + 100));
}

#[tokio::test]
async fn claim_with_another_identity_is_refused_without_fencing() {
    let fixture = StoreFixture::registered("claim_refused", 1).await;
    let store = fixture.store();
    let owner = fixture.claim(&store, 0).await;

    let mut cluster = fixture.identity("b");
    cluster.cluster_id = "cluster-2".into();
    let mut sink = wanted("t", 0);
    sink.topic.target = "other: public.rows".into();
    let mut recreated = wanted("t", 0);
    recreated.topic.id = "another id".into();
    let attempts = [
        ("cluster", cluster, wanted("t", 0)),
        ("sink", fixture.identity("b"), sink),
        ("topic id", fixture.identity("b"), recreated),
    ];

    for (what, identity, wanted) in attempts {
        for waiting in [false, true] {
            let claim = if waiting {
                store.claim_waiting(&identity, &wanted, true).await.unwrap()
            } else {
                store.claim(&identity, std::slice::from_ref(&wanted)).await.unwrap().remove(0)
            };
            let Claim::Refused(refusal) = claim else { panic!("{what}: {claim:?}") };
            assert_eq!(refusal.what, what);
            assert_ne!(refusal.stored, refusal.here);
        }
    }

    // The owner's fence is still valid.
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, owner.fence, 10, 11)]).await.unwrap(), [true]);
}

#[tokio::test]
async fn refused_partition_does_not_block_other_claims() {
    let fixture = StoreFixture::registered("claim_mixed", 2).await;
    fixture.schema.execute("UPDATE kafka_offsets SET sink = 'elsewhere' WHERE partition_id = 0").await;

    let claims =
        fixture.store().claim(&fixture.identity("a"), &[wanted("t", 0), wanted("t", 1)]).await.unwrap();
    assert!(matches!(&claims[0], Claim::Refused(refusal) if refusal.stored == "elsewhere"), "{claims:?}");
    assert_eq!(expect_claimed(&claims[1]).fence.epoch, 1);
    assert_eq!(fixture.epoch_and_offset(0).await, (0, 10));
}

#[tokio::test]
async fn claim_fills_in_missing_identity_columns() {
    let fixture = StoreFixture::registered("claim_fill", 1).await;
    fixture.schema.execute("UPDATE kafka_offsets SET cluster_id = NULL, topic_id = NULL, sink = NULL").await;

    fixture.claim(&fixture.store(), 0).await;
    let filled: String = fixture
        .schema
        .value("SELECT cluster_id || ' / ' || topic_id || ' / ' || sink || ' / ' || owner FROM kafka_offsets")
        .await;
    assert_eq!(filled, "cluster-1 / id of t / s: public.rows / claimer");
}

#[tokio::test]
async fn deleted_offset_row_is_reported_as_missing() {
    let fixture = StoreFixture::registered("claim_missing", 2).await;
    fixture.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;

    let claims =
        fixture.store().claim(&fixture.identity("a"), &[wanted("t", 1), wanted("t", 0)]).await.unwrap();
    assert_eq!(claims[0], Claim::Missing);
    assert_eq!(expect_claimed(&claims[1]).offset, 10);

    // A partition beyond the recorded count is not missing. It only has to be registered.
    let failure = fixture.store().claim(&fixture.identity("a"), &[wanted("t", 2)]).await.unwrap_err();
    assert!(failure.message.contains("t/2 is not registered yet"), "{failure}");
}

#[tokio::test]
async fn claim_keeps_a_pause_and_clears_a_stop() {
    let fixture = StoreFixture::registered("claim_paused", 2).await;
    fixture
        .schema
        .execute("UPDATE kafka_offsets SET state = 'paused', state_reason = 'by hand' WHERE partition_id = 0")
        .await;
    fixture
        .schema
        .execute("UPDATE kafka_offsets SET state = 'stopped', state_reason = 'bad' WHERE partition_id = 1")
        .await;

    let claims =
        fixture.store().claim(&fixture.identity("a"), &[wanted("t", 0), wanted("t", 1)]).await.unwrap();
    assert!(expect_claimed(&claims[0]).paused && !expect_claimed(&claims[1]).paused);

    let states: Vec<String> = fixture
        .schema
        .column("SELECT state || ' ' || COALESCE(state_reason, '-') FROM kafka_offsets ORDER BY partition_id")
        .await;
    assert_eq!(states, ["paused by hand", "running -"]);

    for (partition, reason) in [(0, Some("by hand")), (1, None), (2, None)] {
        let stored_reason = fixture.store().state_reason(&wanted("t", partition).place).await.unwrap();
        assert_eq!(stored_reason.as_deref(), reason, "{partition}");
    }
}

#[tokio::test]
async fn topic_names_are_case_sensitive() {
    let fixture = StoreFixture::registered("claim_case", 1).await;
    let store = fixture.store();

    store.register(&fixture.identity("a"), &super::starts("T", 1, 20)).await.unwrap();
    let upper = super::wanted("T", 0);
    let claims = store.claim(&fixture.identity("a"), &[wanted("t", 0), upper]).await.unwrap();
    assert_eq!((expect_claimed(&claims[0]).offset, expect_claimed(&claims[1]).offset), (10, 20));
    assert_eq!(topic("T").name.as_ref(), "T");
}

#[tokio::test]
async fn stored_topic_id_must_be_compared_and_missing_id_is_filled() {
    let fixture = StoreFixture::registered("claim_untold", 1).await;
    let store = fixture.store();

    let id = || fixture.schema.value::<Option<String>>("SELECT topic_id FROM kafka_offsets");
    let without_id = {
        let request = wanted("t", 0);
        Wanted { topic: TopicIdentity { id: "".into(), ..request.topic }, ..request }
    };

    // An ID is stored, but the brokers report none. The claim is refused because the ID is unknown, not
    // because it differs, and the row is unchanged.
    let claims = store.claim(&fixture.identity("a"), std::slice::from_ref(&without_id)).await.unwrap();
    assert!(matches!(&claims[0], Claim::Refused(refusal) if refusal.is_unknown()), "{claims:?}");
    assert_eq!((fixture.epoch_and_offset(0).await, id().await.as_deref()), ((0, 10), Some("id of t")));

    // If no ID is stored either, the claim succeeds. The first claim that knows the ID stores it.
    fixture.schema.execute("UPDATE kafka_offsets SET topic_id = NULL").await;
    let claims = store.claim(&fixture.identity("a"), &[without_id]).await.unwrap();
    assert_eq!(expect_claimed(&claims[0]).fence.epoch, 1);
    assert_eq!(id().await, None);

    fixture.claim(&store, 0).await;
    assert_eq!(id().await.as_deref(), Some("id of t"));
}
