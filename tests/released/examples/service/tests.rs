//! Tests of the handler, which need a database but no Kafka.

use oncesink::testing::{HandlerOutcome, Kit};

use super::payments::consumer;

/// Expects a database in which account 7 has 100 cents.
pub(crate) async fn a_payment_needs_funds(url: &str) -> anyhow::Result<()> {
    let mut test = consumer("unused:9092", url).test().await?;
    let payment = r#"{"account": 7, "cents": 80}"#;
    assert_eq!(test.send("payments", payment).await?, HandlerOutcome::Applied);
    let second = test.send("payments", payment).await?;
    assert_eq!(second, HandlerOutcome::Rejected("rejected:insufficient_funds"));
    assert_eq!(test.emitted().await?[0].payload, "20");
    Ok(())
}

pub(crate) async fn each_payment_is_applied_once(url: &str) {
    let tables = "
        CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint NOT NULL);
        INSERT INTO accounts SELECT id, 1000000 FROM generate_series(0, 99) AS id;
        CREATE TABLE oncesink_outbox
            (aggregate_type text, aggregate_id text, event_type text, payload text)";
    let kit = Kit::postgres()
        .url(url)
        .schema(tables)
        .records(|n| format!(r#"{{"account": {}, "cents": 1}}"#, n % 100))
        .rows("SELECT id, cents FROM accounts WHERE cents < 1000000");
    kit.run_consumer(&consumer("unused:9092", url)).await.assert_all_passed();
}
