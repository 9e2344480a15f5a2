//! The examples, built by `cargo test` and run on real servers.

mod decoding;
mod docs;
mod file_store;
mod handlers;
mod hook;
mod kits;
mod ledger;

use std::path::{Path, PathBuf};

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use crate::harness::{PATIENCE, TestPipeline};

/// The example of this name, beside the command.
fn example(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_BIN_EXE_oncesink")).parent().expect("the folder of the command");
    let path = folder.join("examples").join(name);
    assert!(path.exists(), "{} is not built: cargo build --examples", path.display());
    path
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn embedded_moves_each_balance_once_through_kills() {
    let pipeline = TestPipeline::new("embedded", 2).await;
    pipeline.schema.execute("CREATE TABLE movements (account bigint, cents bigint)").await;
    pipeline.schema.execute("CREATE TABLE balances (account bigint PRIMARY KEY, cents bigint)").await;
    let movement = |seq: i32| format!("{{\"account\":{},\"cents\":{}}}", seq % 7, seq);
    pipeline
        .kafka
        .produce(&pipeline.topic, (0..4_000).map(|seq| Record::to(seq % 2).value(movement(seq))))
        .await;
    let launch = || {
        Launch::new(example("embedded"))
            .env("KAFKA", pipeline.kafka.bootstrap())
            .env("DATABASE_URL", pipeline.schema.url())
            .env("TOPIC", &pipeline.topic)
            .env("GROUP", &pipeline.topic)
            .env("UNTIL_END", "1")
    };
    let first = launch().start();
    pipeline.rows_reach_in("movements", 1).await;
    first.kill9();
    let (code, lines) = launch().run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
    assert!(lines.iter().any(|line| line.text == "ledger: Reached"), "{lines:?}");
    assert_eq!(pipeline.schema.count("movements").await, 4_000);
    let apart: i64 = pipeline
        .schema
        .value(
            "SELECT count(*) FROM balances b FULL JOIN (SELECT account, sum(cents) cents FROM movements GROUP BY account) m USING (account)
             WHERE b.cents IS DISTINCT FROM m.cents",
        )
        .await;
    assert_eq!(apart, 0, "balances and movements differ");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_connector_of_ones_own_on_sqlite_needs_no_server_and_survives_a_cut() {
    let source = std::fs::read_to_string("examples/custom_connector.rs").expect("the example");
    assert!(source.lines().count() < 100, "it should stay short: {} lines", source.lines().count());
    let (code, lines) = Launch::new(example("custom_connector")).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
    let said: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    let whole = "60000 movements of Some(1799970000) cents, balances of Some(1799970000)";
    assert!(said.iter().any(|line| line.starts_with("ledger: Stopped: ")), "{said:?}");
    assert!(said.contains(&&*format!("ledger: Reached: {whole}")), "{said:?}");
}
