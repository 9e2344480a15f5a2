//! What a program learns about the sinks that it embeds.

use oncesink::metrics::LiveMetricsSource;
use oncesink::sqlx::Executor;
use oncesink_test_support::eventually_within;

use super::bank::{Bank, pay};
use crate::harness::{Sqlite, TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_whose_future_is_dropped_is_not_ready_and_releases_its_partitions() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 1)]).await;
    let mut settings = bank.settings();
    settings.until_end = false;
    let task = bank.task(settings, None);
    let live = task.live();
    let running = tokio::spawn(oncesink::run(vec![task], std::future::pending()));
    bank.pipeline.wait_for_rows_in("payments", 1).await;
    eventually_within(TIMEOUT, || async { live.ready() }, Result::is_ok).await.unwrap();
    running.abort();
    running.await.unwrap_err();
    assert!(live.ready().unwrap_err().contains("dropped"));
    bank.pipeline.wait_for_rows_in("kafka_offsets WHERE state = 'ended'", 1).await;
    assert!(live.ready().is_err() && !live.sink_series()[0].up);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_spawned_consumer_is_ready_only_while_it_runs() {
    let bank = <Bank>::new(1, 100).await;
    let consumer = bank.consumer().on(&bank.topic, pay);
    let (health, (stop, stopped)) = (consumer.health(), tokio::sync::oneshot::channel());
    assert!(health.ready().is_err());
    let running = tokio::spawn(async move {
        consumer.run_until(async { stopped.await.unwrap() }).await?;
        consumer.replay(&Default::default(), Default::default()).await
    });
    eventually_within(TIMEOUT, || async { health.ready() }, Result::is_ok).await.unwrap();
    stop.send(()).unwrap();
    assert_eq!(running.await.unwrap().unwrap().replayed, 0);
    assert!(health.ready().is_err() && health.healthy().is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_leaves_its_file_complete_without_the_log_on_sqlite() {
    let bank = Bank::<Sqlite>::new(1, 100).await;
    let file = &bank.pipeline.schema.file;
    // After this statement, the idle connection keeps SQLite from running a checkpoint when ours close.
    let mut idle = file.connection().await;
    idle.execute("SELECT * FROM payments").await.unwrap();
    let consumer = bank.consumer().on(&bank.topic, pay);

    bank.send([(1, 0, 60), (2, 0, 60)]).await;
    consumer.run_to_end().await.unwrap();
    assert_eq!(file.copy_without_log().count("payments").await, 1);

    file.execute("UPDATE accounts SET cents = 100").await;
    consumer.replay(&Default::default(), Default::default()).await.unwrap();
    assert_eq!(file.copy_without_log().count("payments").await, 2);

    bank.send([(3, 1, 1)]).await;
    consumer.run_until(bank.pipeline.wait_for_rows_in("payments", 3)).await.unwrap();
    assert_eq!(file.copy_without_log().count("payments").await, 3);
}
