//! Operator commands check the stored state, fence the owner and record an event.

use oncesink::TopicPartition;
use oncesink::position::StartPolicy;
use oncesink::store::operator_rules::{CommandError, ResetRequest, ResetTarget};
use oncesink::store::{EventRow, Fence, Row, Store};

use super::{StoreFixture, expect_claimed, step, topic, topic_names, wanted};

/// Returns the message of a refused command, and panics for any other result.
#[track_caller]
fn expect_refusal<T: std::fmt::Debug>(result: Result<T, CommandError>) -> String {
    match result {
        Err(CommandError::Refused(message)) => message,
        other => panic!("the command was not refused: {other:?}"),
    }
}

#[tokio::test]
async fn skip_leaves_out_one_record_and_fences_the_owner() {
    let fixture = StoreFixture::registered("admin_skip", 2).await;
    let store = fixture.store().acting_as("ann@host");
    let owner = fixture.claim(&store, 0).await;
    let partition = TopicPartition::new("t", 0);

    let message = expect_refusal(store.skip(&partition, 11, "broken").await);
    assert!(message.contains("t/0 is at offset 10, not at 11"), "{message}");

    let message = expect_refusal(store.skip(&partition, 10, "broken").await);
    assert!(
        message.contains("t/0 has not stopped at a bad record: it is running, at offset 10"),
        "a valid record must not be skipped: {message}"
    );

    store.note_state(&partition, owner.fence, "stopped", Some("bad record"), None).await.unwrap();
    assert_eq!((fixture.epoch_and_offset(0).await, fixture.events().await.len()), ((1, 10), 0));

    let moved = store.skip(&partition, 10, "broken").await.unwrap();
    assert_eq!((moved.old, moved.new), (Some(10), Some(11)));
    assert_eq!(fixture.epoch_and_offset(0).await, (2, 11));

    let event: String = fixture
        .schema
        .value("SELECT concat_ws(' ', who, topic, partition_id, kind, old_offset, new_offset, reason) FROM oncesink_events WHERE kind <> 'started'")
        .await;
    assert_eq!(event, "ann@host t 0 skipped 10 11 broken");

    // The running owner is fenced, whether it expects the old offset or the new one.
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    let steps = [step(0, owner.fence, 10, 11), step(0, owner.fence, 11, 12)];

    for step in steps {
        assert_eq!(store.advance(&mut tx, &[step]).await.unwrap(), [false]);
    }

    store.rollback(tx).await.unwrap();
    let message = expect_refusal(store.skip(&partition, 11, "once more").await);
    assert!(message.contains("it is waiting, at offset 11"), "{message}");

    expect_refusal(store.skip(&TopicPartition::new("t", 9), 0, "no such place").await);
}

#[tokio::test]
async fn skip_keeps_the_leader_epoch_of_the_skipped_record() {
    let fixture = StoreFixture::registered("admin_skip_epoch", 1).await;
    let store = fixture.store();
    let partition = TopicPartition::new("t", 0);
    let owner = fixture.claim(&store, 0).await;

    store.note_state(&partition, owner.fence, "stopped", Some("bad record"), Some(7)).await.unwrap();
    store.skip(&partition, 10, "broken").await.unwrap();
    let claimed = fixture.claim(&store, 0).await;
    assert_eq!((claimed.offset, claimed.leader_epoch), (11, Some(7)));
}

/// The state of a waiting record is stored in the background, and a commit can overtake it.
#[tokio::test]
async fn a_late_state_does_not_lower_the_leader_epoch() {
    let fixture = StoreFixture::registered("admin_late_epoch", 1).await;
    let store = fixture.store();
    let partitions = [TopicPartition::new("t", 0)];
    let owner = fixture.claim(&store, 0).await;

    for (noted, expected) in [(Some(7), 7), (Some(6), 7), (None, 7), (Some(8), 8)] {
        store.note_state(&partitions[0], owner.fence, "blocked", Some("waiting"), noted).await.unwrap();
        assert_eq!(store.rows(&partitions).await.unwrap()[0].leader_epoch, Some(expected), "{noted:?}");
    }
}

#[tokio::test]
async fn leader_epochs_of_many_rows_are_added_at_once() {
    let fixture = StoreFixture::registered("admin_epochs", 3).await;
    let store = fixture.store();
    let partitions = [0, 1, 2].map(|partition| TopicPartition::new("t", partition));
    for partition in 0..3 {
        fixture.claim(&store, partition).await;
    }

    let mut seen = store.rows(&partitions).await.unwrap();
    seen.sort_by_key(|row| row.place.partition);
    seen[1].fence.token = seen[0].fence.token;
    oncesink::internal::store::note_epochs(&store, &Vec::from_iter(seen.into_iter().rev().zip([6, 5, 4])))
        .await
        .unwrap();

    let mut rows = store.rows(&partitions).await.unwrap();
    rows.sort_by_key(|row| row.place.partition);
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row.leader_epoch)), [Some(4), None, Some(6)]);
}

#[tokio::test]
async fn leader_epoch_is_added_only_to_an_unchanged_row_without_one() {
    let fixture = StoreFixture::registered("admin_epoch", 1).await;
    let store = fixture.store();
    let partitions = [TopicPartition::new("t", 0)];

    let Fence { epoch, token } = fixture.claim(&store, 0).await.fence;
    let seen = store.rows(&partitions).await.unwrap().remove(0);
    let other = Fence { epoch: epoch + 1, token };

    // The first two rows differ from the stored one in offset or fence. The last call comes after an epoch
    // has been stored.
    for (row, leader_epoch, expected) in [
        (Row { offset: seen.offset - 1, ..seen.clone() }, 5, None),
        (Row { fence: other, ..seen.clone() }, 6, None),
        (seen.clone(), 7, Some(7)),
        (seen, 8, Some(7)),
    ] {
        store.note_epoch(&row, leader_epoch).await.unwrap();
        assert_eq!(store.rows(&partitions).await.unwrap()[0].leader_epoch, expected, "{leader_epoch}");
    }

    assert_eq!(fixture.claim(&store, 0).await.leader_epoch, Some(7));
}

#[tokio::test]
async fn resume_clears_a_stop_but_refuses_a_running_partition() {
    let fixture = StoreFixture::registered("admin_resume", 1).await;
    let store = fixture.store();
    let partition = TopicPartition::new("t", 0);

    let message = expect_refusal(store.resume(&partition, None).await);
    assert!(message.contains("never claimed"), "{message}");

    let owner = fixture.claim(&store, 0).await;
    let message = expect_refusal(store.resume(&partition, None).await);
    assert!(message.contains("it is running, at offset 10"), "{message}");

    store.note_state(&partition, owner.fence, "stopped", Some("bad record"), None).await.unwrap();
    let status = store.status(None).await.unwrap();
    assert_eq!(
        (status[0].state.as_deref(), status[0].state_reason.as_deref()),
        (Some("stopped"), Some("bad record"))
    );
    assert!(status[0].state_since.is_some());

    store.resume(&partition, None).await.unwrap();
    assert_eq!(
        (fixture.epoch_and_offset(0).await, fixture.events().await),
        ((2, 10), vec!["resumed".to_owned()])
    );

    let rows = store.rows(std::slice::from_ref(&partition)).await.unwrap();
    assert_ne!(rows[0].fence.token, owner.fence.token);

    // The previous owner can no longer store a state.
    store.note_state(&partition, owner.fence, "stopped", None, None).await.unwrap();
    assert_eq!(store.status(None).await.unwrap()[0].state.as_deref(), Some("waiting"));

    fixture.schema.execute("UPDATE kafka_offsets SET state = 'paused'").await;
    store.resume(&partition, Some("enough")).await.unwrap();
}

#[tokio::test]
async fn only_owned_running_partitions_are_marked_as_ended() {
    let fixture = StoreFixture::registered("admin_ended", 4).await;
    let store = fixture.store();

    let mut held = Vec::new();
    for partition in 0..4 {
        held.push((TopicPartition::new("t", partition), fixture.claim(&store, partition).await.fence));
    }

    // Partition 1 gets a new owner, partition 2 stops, and partition 3 is paused.
    fixture.claim(&store, 1).await;
    store.note_state(&held[2].0, held[2].1, "stopped", Some("bad record"), None).await.unwrap();
    fixture.schema.execute("UPDATE kafka_offsets SET state = 'paused' WHERE partition_id = 3").await;
    let states = async || -> Vec<(Option<String>, Option<String>)> {
        let rows = store.status(None).await.unwrap();
        rows.into_iter().map(|row| (row.state, row.state_reason)).collect()
    };
    let state_of = |state: &str, reason: Option<&str>| (Some(state.to_owned()), reason.map(str::to_owned));
    let others =
        [state_of("running", None), state_of("stopped", Some("bad record")), state_of("paused", None)];

    store.let_go(&held, Some("a bug")).await.unwrap();
    let found = states().await;
    assert_eq!((&found[0], &found[1..]), (&state_of("ended", Some("a bug")), &others[..]));

    let message = expect_refusal(store.resume(&held[0].0, None).await);
    assert!(message.contains("it is ended, at offset 10"), "{message}");

    // The next claim succeeds, and clears the state `ended` and its reason.
    held[0].1 = fixture.claim(&store, 0).await.fence;
    assert_eq!(states().await[0], state_of("running", None));

    store.let_go(&held, None).await.unwrap();
    let found = states().await;
    assert_eq!((&found[0], &found[1..]), (&state_of("ended", None), &others[..]));
}

#[tokio::test]
async fn reset_rewinds_one_partition_and_records_an_event() {
    let fixture = StoreFixture::registered("admin_reset", 2).await;
    let store = fixture.store();
    let owner = fixture.claim(&store, 0).await;

    let new_topic = oncesink::store::TopicIdentity { id: "new id".into(), ..topic("t") };
    let reset = |partition, expect| ResetRequest {
        topic: &new_topic,
        cluster_id: "cluster-2",
        to: ResetTarget::One { partition, expect, to: 3 },
        reason: "again",
    };
    let message = expect_refusal(store.reset(&reset(0, Some(11))).await);
    assert!(message.contains("is at offset 10"), "{message}");

    expect_refusal(store.reset(&reset(2, None)).await);
    assert_eq!((fixture.epoch_and_offset(0).await, fixture.events().await.len()), ((1, 10), 0));

    let moves = store.reset(&reset(0, Some(10))).await.unwrap();
    assert_eq!((moves[0].old, moves[0].new), (Some(10), Some(3)));
    assert_eq!((fixture.epoch_and_offset(0).await, fixture.epoch_and_offset(1).await), ((2, 3), (0, 10)));
    assert_eq!(fixture.events().await, ["log_replaced", "reset"]);

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, owner.fence, 3, 4)]).await.unwrap(), [false]);
    store.rollback(tx).await.unwrap();

    // The reset has stored the new cluster and topic IDs, so a claim from the new cluster succeeds.
    let mut identity = fixture.identity("n");
    identity.cluster_id = "cluster-2".into();
    let request = oncesink::store::Wanted { topic: new_topic.clone(), ..wanted("t", 0) };
    assert_eq!(expect_claimed(&store.claim(&identity, &[request]).await.unwrap()[0]).offset, 3);
}

#[tokio::test]
async fn reset_of_a_topic_replaces_all_its_rows() {
    let fixture = StoreFixture::registered("admin_reset_all", 4).await;
    let store = fixture.store();
    fixture.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;

    let new_topic = oncesink::store::TopicIdentity { id: "new id".into(), ..topic("t") };
    let reset = ResetRequest {
        topic: &new_topic,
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
    assert_eq!(store.recorded(&topic_names(&["t"])).await.unwrap(), [Some(3)]);

    // Three partitions had a stored offset in the old topic.
    assert_eq!(
        fixture.events().await,
        ["log_replaced", "log_replaced", "log_replaced", "reset", "reset", "reset", "reset"]
    );

    let requests: Vec<_> = (0..3)
        .map(|partition| oncesink::store::Wanted { topic: new_topic.clone(), ..wanted("t", partition) })
        .collect();
    let claims = store.claim(&fixture.identity("n"), &requests).await.unwrap();
    assert!(claims.iter().all(|claim| expect_claimed(claim).fence.epoch >= 1));
}

#[tokio::test]
async fn rows_events_and_status_report_the_stored_state() {
    let fixture = StoreFixture::registered("admin_look", 2).await;
    let store = fixture.store().acting_as("sink");
    let owner = fixture.claim(&store, 1).await;
    let partitions = [1, 7, 0].map(|partition| TopicPartition::new("t", partition));

    let rows = store.rows(&partitions).await.unwrap();
    let seen: Vec<_> = rows.iter().map(|row| (row.place.partition, row.fence.epoch, row.offset)).collect();
    assert_eq!(seen, [(0, 0, 10), (1, 1, 10)]);
    assert_eq!(rows[1].fence, owner.fence);
    assert_eq!(rows[0].fence, Fence { epoch: 0, token: uuid::Uuid::nil() });

    let event = EventRow {
        place: partitions[0].clone(),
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

#[tokio::test]
async fn running_state_supersedes_an_earlier_blocked_event() {
    let fixture = StoreFixture::registered("admin_recovered", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    let place = TopicPartition::new("t", 0);
    let state = || async { store.status(Some(&fixture.group)).await.unwrap().remove(0).state.unwrap() };

    let reason = "Kafka does not answer".into();
    let event =
        EventRow { place: place.clone(), kind: "blocked", old_offset: None, new_offset: None, reason };
    store.record(&event).await.unwrap();
    assert_eq!(state().await, "blocked");

    // The times are compared in milliseconds, so the first report can be too early.
    let reported = || async {
        store.note_state(&place, fence, "running", None, None).await.unwrap();
        state().await
    };
    oncesink_test_support::eventually_within(std::time::Duration::from_secs(30), reported, |state| {
        state == "running"
    })
    .await;
}
