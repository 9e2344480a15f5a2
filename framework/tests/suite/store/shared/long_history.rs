//! A store that is polled stays right when it no longer reads its whole history.

use oncesink::TopicPartition;
use oncesink::internal::offsets::{SqlOperatorControls, survey};
use oncesink::internal::store::controls::OperatorControls;
use oncesink::internal::store::pauses::PauseScope;

use super::StoreFixture;

/// Returns a FROM item with the numbers `n` below this power of ten, in SQL that every database accepts.
fn numbers(digits: u32) -> String {
    let digit = Vec::from_iter((0..10).map(|digit| format!("SELECT {digit} AS d"))).join(" UNION ALL ");
    let sum = Vec::from_iter((0..digits).map(|nth| format!("d{nth}.d * {}", 10_u32.pow(nth)))).join(" + ");
    let tables = Vec::from_iter((0..digits).map(|nth| format!("({digit}) AS d{nth}"))).join(", ");
    format!("(SELECT {sum} AS n FROM {tables}) AS numbers")
}

impl StoreFixture {
    /// Adds events that change nothing.
    pub(super) async fn add_old_events(&self, digits: u32) {
        let insert = format!(
            "INSERT INTO oncesink_events (who, consumer_group, topic, partition_id, kind, reason)
             SELECT 'a test', '{}', 't', 0, 'stopped', 'old' FROM {}",
            self.group,
            numbers(digits)
        );
        self.schema.execute(&insert).await;
    }

    /// Adds dead letters to a partition. Only the one at offset 0 is pending.
    pub(super) async fn add_old_letters(&self, partition: i32, digits: u32) {
        let insert = format!(
            "INSERT INTO oncesink_dead_letters (consumer_group, topic, partition_id, record_offset, class, reason, status)
             SELECT '{}', 't', {partition}, n, 'value', 'too_long', CASE n WHEN 0 THEN 'new' ELSE 'replayed' END FROM {}",
            self.group,
            numbers(digits)
        );
        self.schema.execute(&insert).await;
    }
}

#[tokio::test]
async fn old_events_still_count_and_new_ones_show_at_the_next_poll() {
    let fixture = StoreFixture::registered("long_events", 2).await;
    let reader = fixture.store();
    let operator = fixture.store();
    let other_topic = [PauseScope::Topic("u".into())];

    let block = format!(
        "UPDATE kafka_offsets SET updated_at = '2001-01-01 00:00:00';
         INSERT INTO oncesink_events (who, consumer_group, topic, partition_id, kind, reason)
         VALUES ('a test', '{}', 't', 1, 'blocked', 'locked')",
        fixture.group
    );
    fixture.schema.execute(&block).await;
    SqlOperatorControls(&operator).pause(&other_topic, &[], "migration").await.unwrap();

    for _ in 0..3 {
        fixture.add_old_events(3).await;

        let found = survey(&reader, None).await.unwrap();
        assert_eq!(found.rows[1].state_reason.as_deref(), Some("locked"));
        assert!(found.pauses[&fixture.group].reason(&other_topic[0]).is_some());
        assert!(found.events.is_sorted_by(|newer, older| newer.id > older.id));
    }

    fixture.claim(&operator, 1).await;
    SqlOperatorControls(&operator).end_pauses(&other_topic, "done").await.unwrap();

    let found = survey(&reader, None).await.unwrap();
    assert_ne!(found.rows[1].state.as_deref(), Some("blocked"));
    assert_eq!(found.pauses[&fixture.group].reason(&other_topic[0]), None);
    assert_eq!((found.events.len(), found.events[0].kind.as_str()), (200, "resumed"));
}

#[tokio::test]
async fn few_dead_letters_are_counted_at_each_poll() {
    let fixture = StoreFixture::registered("few_letters", 2).await;
    let reader = fixture.store();

    for partition in [0, 1] {
        fixture.add_old_letters(partition, 3).await;

        let found = survey(&reader, None).await.unwrap();
        let row = found.rows.iter().find(|row| row.place == TopicPartition::new("t", partition)).unwrap();
        assert_eq!(row.new_dead_letters, 1);
        assert_eq!(
            Vec::from_iter(found.dead_letters.iter().map(|found| found.count)),
            [i64::from(partition) + 1]
        );
    }
}
