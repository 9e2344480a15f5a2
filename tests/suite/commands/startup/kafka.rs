//! `run` waits for brokers that do not answer, and `check` reports them.

use super::fixture::{Row, Run};

const fn silent(
    what: &'static str,
    file: &'static [(&'static str, &'static str)],
    expected: &'static [&'static str],
) -> Row {
    Row { what, sql: "", file, exit: 3, expected, run: Run::Waits }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unreachable_brokers_are_explained() {
    let rows = vec![
        silent(
            "nobody listens",
            &[("\"@kafka\"", "\"127.0.0.1:1\"")],
            &["127.0.0.1:1", "Kafka does not answer", "Check brokers = ", "security.protocol in [kafka]"],
        ),
        silent(
            "the database's port",
            &[("\"@kafka\"", "\"@postgres\"")],
            &["@postgres", "Kafka does not answer", "Check brokers = ", "security.protocol in [kafka]"],
        ),
        silent(
            "no such host",
            &[("\"@kafka\"", "\"broker.invalid:9092\"")],
            &["broker.invalid", "Kafka does not answer", "Check brokers = ", "security.protocol in [kafka]"],
        ),
    ];
    super::all("kafka", rows).await;
}
