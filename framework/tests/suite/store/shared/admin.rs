//! Operator commands check the stored state, fence the owner and record an event.

use oncesink::TopicPartition;
use oncesink::position::StartPolicy;
use oncesink::store::operator_rules::{CommandError, ResetRequest, ResetTarget};
use oncesink::store::{EventRow, Fence, Row, Store};

use super::{StoreFixture, claimed, names, step, topic, wanted};

#[track_caller]
fn refusal<T: std::fmt::Debug>(answer: Result<T, CommandError>) -> String {
    match answer {
        Err(CommandError::Refused(why)) => why,
        other => panic!("not refused: {other:?}"),
    }
}

#[tokio::test]
async fn skip_leaves_out_one_record_and_fences_the_owner() {
    let fixture = StoreFixture::registered("admin_skip", 2).await;
    let store = fixture.store().acting_as("ann@host");
    let owner = fixture.claim(&store, 0).await;
    let place = TopicPartition::new("t", 0);
    let why = refusal(store.skip(&place, 11, "broken").await);
    assert!(why.contains("t/0 is at offset 10, not at 11"), "{why}");
    let why = refusal(store.skip(&place, 10, "broken").await);
    assert!(
        why.contains("t/0 has not stopped at a bad record: it is running, at offset 10"),
        "a good record: {why}"
    );
    store.note_state(&place, owner.fence, "stopped", Some("bad record"), None).await.unwrap();
    assert_eq!((fixture.stands(0).await, fixture.events().await.len()), ((1, 10), 0));

    let moved = store.skip(&place, 10, "broken").await.unwrap();
    assert_eq!((moved.old, moved.new), (Some(10), Some(11)));
    assert_eq!(fixture.stands(0).await, (2, 11));
    let told: String = fixture
        .schema
        .value("SELECT concat_ws(' ', who, topic, partition_id, kind, old_offset, new_offset, reason) FROM oncesink_events WHERE kind <> 'started'")
        .await;
    assert_eq!(told, "ann@host t 0 skipped 10 11 broken");
    // The running owner is fenced, also when it had passed the record itself.
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    let steps = [step(0, owner.fence, 10, 11), step(0, owner.fence, 11, 12)];
    for step in steps {
        assert_eq!(store.advance(&mut tx, &[step]).await.unwrap(), [false]);
    }
    store.rollback(tx).await.unwrap();
    let why = refusal(store.skip(&place, 11, "once more").await);
    assert!(why.contains("it is waiting, at offset 11"), "{why}");
    refusal(store.skip(&TopicPartition::new("t", 9), 0, "no such place").await);
}

#[tokio::test]
async fn behind_a_record_that_stopped_its_partition_the_epoch_of_that_record_stays_beside_the_offset() {
    let fixture = StoreFixture::registered("admin_skip_epoch", 1).await;
    let store = fixture.store();
    let place = TopicPartition::new("t", 0);
    let owner = fixture.claim(&store, 0).await;
    store.note_state(&place, owner.fence, "stopped", Some("bad record"), Some(7)).await.unwrap();
    store.skip(&place, 10, "broken").await.unwrap();
    let claimed = fixture.claim(&store, 0).await;
    assert_eq!((claimed.offset, claimed.leader_epoch), (11, Some(7)));
}

#[tokio::test]
async fn a_leader_epoch_is_stored_where_the_offset_has_none_and_is_still_the_one_that_was_seen() {
    let fixture = StoreFixture::registered("admin_epoch", 1).await;
    let store = fixture.store();
    let places = [TopicPartition::new("t", 0)];
    let Fence { epoch, token } = fixture.claim(&store, 0).await.fence;
    let seen = store.rows(&places).await.unwrap().remove(0);
    let other = Fence { epoch: epoch + 1, token };
    for (row, told, expected) in [
        (Row { offset: seen.offset - 1, ..seen.clone() }, 5, None),
        (Row { fence: other, ..seen.clone() }, 6, None),
        (seen.clone(), 7, Some(7)),
        (seen, 8, Some(7)),
    ] {
        store.note_epoch(&row, told).await.unwrap();
        assert_eq!(store.rows(&places).await.unwrap()[0].leader_epoch, expected, "{told}");
    }
    assert_eq!(fixture.claim(&store, 0).await.leader_epoch, Some(7));
}

#[tokio::test]
async fn resume_ends_a_stop_and_nothing_else() {
    let fixture = StoreFixture::registered("admin_resume", 1).await;
    let store = fixture.store();
    let place = TopicPartition::new("t", 0);
    let why = refusal(store.resume(&place, None).await);
    assert!(why.contains("never claimed"), "{why}");
    let owner = fixture.claim(&store, 0).await;
    let why = refusal(store.resume(&place, None).await);
    assert!(why.contains("it is running, at offset 10"), "{why}");

    store.note_state(&place, owner.fence, "stopped", Some("bad record"), None).await.unwrap();
    let status = store.status(None).await.unwrap();
    assert_eq!(
        (status[0].state.as_deref(), status[0].state_reason.as_deref()),
        (Some("stopped"), Some("bad record"))
    );
    assert!(status[0].state_since.is_some());
    store.resume(&place, None).await.unwrap();
    assert_eq!((fixture.stands(0).await, fixture.events().await), ((2, 10), vec!["resumed".to_owned()]));
    let rows = store.rows(std::slice::from_ref(&place)).await.unwrap();
    assert_ne!(rows[0].fence.token, owner.fence.token);

    // A note with an old fence is not written.
    store.note_state(&place, owner.fence, "stopped", None, None).await.unwrap();
    assert_eq!(store.status(None).await.unwrap()[0].state.as_deref(), Some("waiting"));
    fixture.schema.execute("UPDATE kafka_offsets SET state = 'paused'").await;
    store.resume(&place, Some("enough")).await.unwrap();
}

#[tokio::test]
async fn an_end_is_noted_where_mine_and_running_only() {
    let fixture = StoreFixture::registered("admin_ended", 4).await;
    let store = fixture.store();
    let mut held = Vec::new();
    for partition in 0..4 {
        held.push((TopicPartition::new("t", partition), fixture.claim(&store, partition).await.fence));
    }
    fixture.claim(&store, 1).await;
    store.note_state(&held[2].0, held[2].1, "stopped", Some("bad record"), None).await.unwrap();
    fixture.schema.execute("UPDATE kafka_offsets SET state = 'paused' WHERE partition_id = 3").await;
    let stands = async || -> Vec<(Option<String>, Option<String>)> {
        let rows = store.status(None).await.unwrap();
        rows.into_iter().map(|row| (row.state, row.state_reason)).collect()
    };
    let is = |state: &str, reason: Option<&str>| (Some(state.to_owned()), reason.map(str::to_owned));
    let others = [is("running", None), is("stopped", Some("bad record")), is("paused", None)];

    store.let_go(&held, Some("a bug")).await.unwrap();
    let found = stands().await;
    assert_eq!((&found[0], &found[1..]), (&is("ended", Some("a bug")), &others[..]));
    let why = refusal(store.resume(&held[0].0, None).await);
    assert!(why.contains("it is ended, at offset 10"), "{why}");

    // Whoever comes next is not held up, and nothing of the end is left.
    held[0].1 = fixture.claim(&store, 0).await.fence;
    assert_eq!(stands().await[0], is("running", None));
    store.let_go(&held, None).await.unwrap();
    let found = stands().await;
    assert_eq!((&found[0], &found[1..]), (&is("ended", None), &others[..]));
}

#[tokio::test]
async fn reset_of_one_partition_goes_back_with_an_event() {
    let fixture = StoreFixture::registered("admin_reset", 2).await;
    let store = fixture.store();
    let owner = fixture.claim(&store, 0).await;
    let new = oncesink::store::TopicIdentity { id: "new id".into(), ..topic("t") };
    let reset = |partition, expect| ResetRequest {
        topic: &new,
        cluster_id: "cluster-2",
        to: ResetTarget::One { partition, expect, to: 3 },
        reason: "again",
    };
    let why = refusal(store.reset(&reset(0, Some(11))).await);
    assert!(why.contains("is at offset 10"), "{why}");
    refusal(store.reset(&reset(2, None)).await);
    assert_eq!((fixture.stands(0).await, fixture.events().await.len()), ((1, 10), 0));

    let moves = store.reset(&reset(0, Some(10))).await.unwrap();
    assert_eq!((moves[0].old, moves[0].new), (Some(10), Some(3)));
    assert_eq!((fixture.stands(0).await, fixture.stands(1).await), ((2, 3), (0, 10)));
    assert_eq!(fixture.events().await, ["log_replaced", "reset"]);
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, owner.fence, 3, 4)]).await.unwrap(), [false]);
    store.rollback(tx).await.unwrap();
    // The identity is taken over, so that the new cluster's claim is welcome.
    let mut identity = fixture.identity("n");
    identity.cluster_id = "cluster-2".into();
    let want = oncesink::store::Wanted { topic: new.clone(), ..wanted("t", 0) };
    assert_eq!(claimed(&store.claim(&identity, &[want]).await.unwrap()[0]).offset, 3);
}

#[tokio::test]
async fn reset_of_a_topic_replaces_all_its_rows() {
    let fixture = StoreFixture::registered("admin_reset_all", 4).await;
    let store = fixture.store();
    fixture.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;
    let new = oncesink::store::TopicIdentity { id: "new id".into(), ..topic("t") };
    let reset = ResetRequest {
        topic: &new,
        cluster_id: "cluster-1",
        to: ResetTarget::All { to: &[1, 2, 30], policy: StartPolicy::Earliest },
        reason: "recreated",
    };
    let moves = store.reset(&reset).await.unwrap();
    let seen: Vec<_> = moves.iter().map(|moved| (moved.place.partition, moved.old, moved.new)).collect();
    assert_eq!(
        seen,
        [(0, Some(10), Some(1)), (1, None, Some(2)), (2, Some(10), Some(30)), (3, Some(10), None)]
    );
    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
    assert_eq!(offsets, [1, 2, 30]);
    assert_eq!(store.recorded(&names(&["t"])).await.unwrap(), [Some(3)]);
    // Three partitions had a stored offset in the old topic.
    assert_eq!(
        fixture.events().await,
        ["log_replaced", "log_replaced", "log_replaced", "reset", "reset", "reset", "reset"]
    );
    let want: Vec<_> = (0..3)
        .map(|partition| oncesink::store::Wanted { topic: new.clone(), ..wanted("t", partition) })
        .collect();
    let claims = store.claim(&fixture.identity("n"), &want).await.unwrap();
    assert!(claims.iter().all(|claim| claimed(claim).fence.epoch >= 1));
}

#[tokio::test]
async fn rows_events_and_status_tell_what_stands() {
    let fixture = StoreFixture::registered("admin_look", 2).await;
    let store = fixture.store().acting_as("sink");
    let owner = fixture.claim(&store, 1).await;
    let places = [1, 7, 0].map(|partition| TopicPartition::new("t", partition));
    let rows = store.rows(&places).await.unwrap();
    let seen: Vec<_> = rows.iter().map(|row| (row.place.partition, row.fence.epoch, row.offset)).collect();
    assert_eq!(seen, [(0, 0, 10), (1, 1, 10)]);
    assert_eq!(rows[1].fence, owner.fence);
    assert_eq!(rows[0].fence, Fence { epoch: 0, token: uuid::Uuid::nil() });

    let event = EventRow {
        place: places[0].clone(),
        kind: "rewound",
        old_offset: Some(10),
        new_offset: None,
        reason: "seen".into(),
    };
    store.record(&event).await.unwrap();
    assert_eq!(fixture.events().await, ["rewound"]);
    let status = store.status(Some(&fixture.group)).await.unwrap();
    let seen: Vec<_> =
        status.iter().map(|row| (row.place.partition, row.owner.as_deref(), row.epoch)).collect();
    assert_eq!(seen, [(0, None, 0), (1, Some("claimer"), 1)]);
    assert!(status[1].updated_at > 1_600_000_000_000);
    assert_eq!(store.status(Some("nobody")).await.unwrap(), []);
}
