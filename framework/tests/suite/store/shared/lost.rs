//! Dropped internal tables are detected at startup and can be recreated. No partition silently starts over.

use oncesink::store::operator_rules::{ResetRequest, ResetTarget};
use oncesink::store::{Claim, Store};

use super::{StoreFixture, claimed, names, starts, topic, wanted};

/// What `migrate` says that it did; everything is well afterwards.
async fn drop_and_migrate(fixture: &StoreFixture, dropped: &[&str]) -> Vec<String> {
    for table in dropped {
        fixture.schema.execute(&format!("DROP TABLE {table}")).await;
    }
    let store = fixture.store();
    let problems = store.preflight().await.unwrap().problems;
    assert!(problems.iter().any(|problem| problem.contains("oncesink migrate")), "{dropped:?}: {problems:?}");
    let done = store.apply(None).await.unwrap();
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new(), "{dropped:?}");
    assert_eq!(store.apply(None).await.unwrap(), Vec::<String>::new(), "{dropped:?}");
    done
}

#[tokio::test]
async fn dropped_offsets_are_made_again_and_what_was_begun_waits_for_a_word() {
    let fixture = StoreFixture::registered("lost_offsets", 2).await;
    let done = drop_and_migrate(&fixture, &["kafka_offsets"]).await;
    assert_eq!(done.len(), 1, "{done:?}");
    for part in ["recreated ", "kafka_offsets, empty", "the stored offsets are lost", "oncesink reset"] {
        assert!(done[0].contains(part), "{part} in {done:?}");
    }
    // A start resolves the policy and registers, as ever: no row comes of it.
    let (store, identity) = (fixture.store(), fixture.identity("a"));
    store.register(&identity, &starts("t", 2, 100)).await.unwrap();
    let both = [wanted("t", 0), wanted("t", 1)];
    assert_eq!(store.claim(&identity, &both).await.unwrap(), [Claim::Missing, Claim::Missing]);

    let to = ResetTarget::One { partition: 1, expect: None, to: 7 };
    let reset = ResetRequest { topic: &topic("t"), cluster_id: "cluster-1", to, reason: "its rows end at 6" };
    store.reset(&reset).await.unwrap();
    let claims = store.claim(&identity, &both).await.unwrap();
    assert_eq!((&claims[0], claimed(&claims[1]).offset), (&Claim::Missing, 7));
}

#[tokio::test]
async fn a_dropped_record_of_topics_is_counted_from_the_offsets() {
    let fixture = StoreFixture::registered("lost_topics", 2).await;
    let done = drop_and_migrate(&fixture, &["oncesink_topics"]).await;
    assert!(done.len() == 1 && done[0].contains("rebuilt from the stored offsets"), "{done:?}");
    let (store, identity) = (fixture.store(), fixture.identity("a"));
    assert_eq!(store.recorded(&names(&["t"])).await.unwrap(), [Some(2)]);
    // A partition that came meanwhile begins at its beginning, not where the policy says now.
    store.register(&identity, &starts("t", 3, 100)).await.unwrap();
    let claims = store.claim(&identity, &[0, 1, 2].map(|partition| wanted("t", partition))).await.unwrap();
    let offsets: Vec<i64> = claims.iter().map(|claim| claimed(claim).offset).collect();
    assert_eq!(offsets, [10, 10, 0]);
}

#[tokio::test]
async fn whichever_is_dropped_is_made_again_and_said() {
    let fixture = StoreFixture::registered("lost_any", 1).await;
    for (dropped, says) in [
        ("oncesink_events", "oncesink_events, empty: its previous contents are lost"),
        ("oncesink_dead_letters", "oncesink_dead_letters, empty: its previous contents are lost"),
        ("oncesink_migrations", "and recorded its version (2)"),
    ] {
        let done = drop_and_migrate(&fixture, &[dropped]).await;
        assert!(done.len() == 1 && done[0].contains(says), "{dropped}: {done:?}");
        assert_eq!(fixture.offset(0).await, 10, "{dropped}");
    }
    // With both of them nothing is left that could tell what was begun: said before the next start.
    let done = drop_and_migrate(&fixture, &["kafka_offsets", "oncesink_topics"]).await;
    assert!(done.len() == 2 && done[0].contains("as on a first run"), "{done:?}");
    assert_eq!(fixture.store().recorded(&names(&["t"])).await.unwrap(), [None]);
}
