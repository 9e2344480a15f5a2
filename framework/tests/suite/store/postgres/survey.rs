//! Tests what the status page reads from tables that are missing, large or being changed.

use oncesink::internal::offsets::{SqlOperatorControls, survey};
use oncesink::internal::store::controls::OperatorControls;
use oncesink::internal::store::pauses::PauseScope;
use oncesink_test_support::eventually_within;
use oncesink_test_support::production::TableStatistics;
use sqlx::Executor;

use super::{DEADLINE, StoreFixture};

#[tokio::test]
async fn a_missing_offsets_table_is_reported_with_the_command_that_creates_it() {
    let fixture = StoreFixture::empty("survey_missing").await;

    let failure = survey(&fixture.store(), None).await.unwrap_err();
    assert!(failure.message.ends_with("To create it, run: oncesink migrate"), "{failure}");
}

#[tokio::test]
async fn pause_during_a_survey_is_reported_for_row_and_topic() {
    let fixture = StoreFixture::registered("survey_pause", 1).await;
    let reader = fixture.store();
    let operator = fixture.store();
    let topic = [PauseScope::Topic("t".into())];

    // The lock blocks the survey just before it reads the rows.
    let mut holder = fixture.schema.connection().await;
    holder.execute("BEGIN; LOCK TABLE oncesink_topics").await.unwrap();
    let pausing = async {
        let waiting = "pg_locks WHERE relation = 'oncesink_topics'::regclass AND NOT granted";
        eventually_within(DEADLINE, || fixture.schema.count(waiting), |count| *count > 0).await;
        SqlOperatorControls(&operator).pause(&topic, &[], "migration").await.unwrap();
        holder.execute("COMMIT").await.unwrap();
    };

    // On a busy machine, an attempt can reach its lock timeout.
    let reading = eventually_within(DEADLINE, || survey(&reader, None), Result::is_ok);
    let found = tokio::join!(reading, pausing).0.unwrap();

    assert_eq!(found.rows[0].state.as_deref(), Some("paused"));

    let reason = found.pauses.get(&fixture.group).and_then(|pauses| pauses.reason(&topic[0]));
    assert_eq!(reason, found.rows[0].state_reason.as_deref());
}

#[tokio::test]
async fn twenty_polls_read_a_long_history_about_once() {
    let fixture = StoreFixture::registered("survey_history", 50).await;
    fixture.add_old_letters(0, 5).await;
    fixture.add_old_events(5).await;
    fixture.schema.execute("ANALYZE oncesink_dead_letters, oncesink_events").await;

    let store = fixture.store();
    for _ in 0..10 {
        assert_eq!(survey(&store, Some(&fixture.group)).await.unwrap().dead_letters[0].count, 1);
        assert_eq!(store.status(Some(&fixture.group)).await.unwrap()[0].new_dead_letters, 1);
    }
    drop(store);

    // The events are read once for the pauses and new fields, and once for the failed claims.
    for (table, reads) in [("oncesink_dead_letters", 100_000..150_000), ("oncesink_events", 190_000..350_000)]
    {
        let statistics = || TableStatistics::after_writes(fixture.schema.url(), table, 0);
        let found = eventually_within(DEADLINE, statistics, |found| found.rows_read >= reads.start).await;
        assert!(reads.contains(&found.rows_read), "{table}: {found:?}");
    }
}
