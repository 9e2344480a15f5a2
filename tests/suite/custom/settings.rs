//! Settings that are made in code get the checks of the configuration file.

use std::sync::Arc;
use std::time::Duration;

use oncesink::SinkTask;
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::sqlx::{self, PgConnection};

use super::bank::{Bank, PaymentSink, in_time, pay, run};

#[tokio::test(flavor = "multi_thread")]
async fn invalid_settings_are_refused_without_showing_a_password() {
    let bank = <Bank>::new(1, 100).await;
    let mut settings = bank.settings();
    settings.writers = 0;
    settings.timeout = Duration::ZERO;
    settings.batch.rows = 0;
    for (key, value) in [
        ("sasl.pasword", "hunter2"),
        ("auto.offset.reset", "latest"),
        ("group.id", "other"),
        ("group.protocol", "consumer"),
    ] {
        settings.kafka.insert(key.to_owned(), value.into());
    }
    let refusal = bank.run_sink(settings).await.unwrap_err().message;
    for expected in [
        "did you mean \"sasl.password\"",
        "\"auto.offset.reset\" cannot be set",
        "\"group.id\" cannot be set",
        "SinkSettings::protocol",
        "sinks.ledger.writers: 0 is out of range",
        "sinks.ledger.batch.rows: 0 is out of range",
        "sinks.ledger.timeout",
    ] {
        assert!(refusal.contains(expected), "{expected}: {refusal}");
    }
    assert!(!refusal.contains("hunter2"), "{refusal}");

    let mut settings = bank.settings();
    settings.memory = 1 << 20;
    let refusal = bank.run_sink(settings).await.unwrap_err();
    assert!(refusal.message.contains("too small for 2 writers"), "{refusal}");
}

#[test]
fn a_client_that_cannot_be_created_does_not_show_the_value() {
    let properties = [("sasl.pasword".to_owned(), "hunter2".to_owned())].into();
    let error = oncesink::internal::kafka::Monitor::new(&properties).map(drop).unwrap_err().to_string();
    assert!(error.contains("sasl.pasword") && !error.contains("hunter2"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_store_of_another_group_is_refused() {
    let bank = <Bank>::new(1, 100).await;
    let store = Arc::new(Postgres::new(PostgresConfig::new(&bank.pipeline.url), "other").unwrap());
    let task =
        SinkTask::new::<_, PaymentSink>(bank.settings(), store, Arc::new(|| Ok(PaymentSink::default())));
    let refusal = run(task).await.unwrap_err();
    assert!(refusal.message.contains("created for group \"other\""), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_timeout_of_the_settings_becomes_the_statement_timeout() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 1)]).await;
    let mut settings = bank.settings();
    settings.timeout = Duration::from_secs(120);
    let note = "CREATE TABLE seen AS SELECT current_setting('statement_timeout') AS timeout";
    run(bank.task(settings, Some(note))).await.unwrap();
    assert_eq!(bank.pipeline.schema.value::<String>("SELECT timeout FROM seen").await, "2min");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_options_of_a_consumer_are_checked() {
    let bank = <Bank>::new(1, 100).await;
    let valid = || bank.consumer().on(&bank.topic, pay);
    for (consumer, expected) in [
        (bank.consumer(), "register each topic with Consumer::on"),
        (valid().on(&bank.topic, pay), "sinks.ledger.topics"),
        (valid().kafka("sasl.pasword", "hunter2"), "did you mean \"sasl.password\""),
        (valid().option("batch.row", 5), "did you mean \"rows\""),
        (valid().option("target.pasword", "hunter2"), "did you mean \"password\""),
        (valid().option("writers", 0), "out of range"),
        (valid().option("target.url", "${env:NO_SUCH_URL}"), "NO_SUCH_URL is not set"),
    ] {
        let error = in_time(consumer.run_to_end()).await.unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{expected}: {error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_default_timeout_does_not_replace_a_shorter_one_of_the_database() {
    async fn expect(db: &mut PgConnection, expected: String) -> sqlx::Result<()> {
        let actual: String = sqlx::query_scalar("SHOW statement_timeout").fetch_one(db).await?;
        assert_eq!(actual, expected);
        Ok(())
    }
    let bank = <Bank>::new(1, 100).await;
    for (of_session, of_sink, expected) in
        [("8s", "30 s", "8s"), ("0", "30 s", "30s"), ("1h", "30 s", "30s"), ("8s", "2 min", "2min")]
    {
        let option = format!("options=-c%20statement_timeout%3D{of_session}%20");
        let url = bank.pipeline.url.replace("options=", &option);
        let consumer = bank.consumer().option("target.url", url).option("timeout", of_sink).on("t", expect);
        consumer.test().await.unwrap().send("t", format!("{expected:?}")).await.unwrap();
    }
}
