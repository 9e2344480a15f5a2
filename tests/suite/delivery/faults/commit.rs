//! COMMIT requests and responses are lost repeatedly. Only the stored offset determines the outcome.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Cut, Point, Proxy};

use super::metric;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    lost_commit_response_is_resolved_by_the_stored_offset,
    lost_commit_retries_the_batch_instead_of_resending_commit,
    #[slow_on(mysql)]
    batch_is_split_by_partition_after_three_lost_commits,
    #[ignore = "slow"]
    many_lost_commits_neither_lose_nor_duplicate_rows,
    #[slow_on(mysql)]
    delayed_commit_has_no_effect_after_the_retry,
    next_claim_sees_delayed_commit_of_killed_process,
);

on_pooler!(
    #[ignore = "slow"]
    lost_commit_response_is_resolved_by_the_stored_offset,
    #[ignore = "slow"]
    many_lost_commits_neither_lose_nor_duplicate_rows,
    #[ignore = "slow"]
    delayed_commit_has_no_effect_after_the_retry,
    #[ignore = "slow"]
    next_claim_sees_delayed_commit_of_killed_process,
);

const LOST_COMMITS: i64 = 6;
const RECORDS: i64 = 40;

/// Creates a pipeline whose sink reaches the database through a proxy.
pub(super) async fn behind_proxy<P: TestDatabaseServer>(
    name: &str,
    partitions: i32,
) -> (TestPipeline<P>, Proxy) {
    let mut pipeline = TestPipeline::<P>::create(name, partitions).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    (pipeline, proxy)
}

/// The proxy cuts the connection alternately before and after the server has applied the COMMIT.
async fn lost_commit_response_is_resolved_by_the_stored_offset<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("doubt", 2).await;
    pipeline.sink_lines = "writers = 1".into();
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    for round in 0..LOST_COMMITS {
        let cut = if round % 2 == 0 { Action::CutBefore } else { Action::CutAfter };
        proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), cut);
        pipeline.produce(RECORDS).await;
        proxy.wait_for(move |seen| seen.cuts == round as u64 + 1).await;
        pipeline.wait_for_all_rows().await;
    }

    for verdict in ["applied", "not_applied"] {
        let label = format!("settled=\"{verdict}\"");
        metric::wait_for_sum(&address, "oncesink_in_doubt_total", &[&label], LOST_COMMITS as f64 / 2.0).await;
    }
    metric::wait_for_sum(&address, "oncesink_in_doubt_total", &[], LOST_COMMITS as f64).await;
    let in_doubt = metric::sum(&address, "oncesink_transactions_total", &["outcome=\"in_doubt\""]).await;
    assert_eq!(in_doubt, LOST_COMMITS as f64);
    for counter in ["oncesink_records_read_total", "oncesink_records_written_total"] {
        metric::wait_for_sum(&address, counter, &[], pipeline.expected_rows() as f64).await;
    }
    assert_eq!(metric::sum(&address, "oncesink_rewound_total", &[]).await, 0.0);
    assert_eq!(metric::sum(&address, "oncesink_fenced_total", &[]).await, 0.0, "{}", process.text());

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

/// A client that reconnected and repeated only the COMMIT would report success for an empty transaction.
async fn lost_commit_retries_the_batch_instead_of_resending_commit<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("resent", 1).await;
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let before = proxy.seen();
    proxy.arm_times(2, Point::CommitOf(P::writing(&pipeline.topic)), Action::CutBefore);
    pipeline.produce(RECORDS).await;
    pipeline.wait_for_all_rows().await;

    let after = proxy.seen();
    assert_eq!(after.cuts - before.cuts, 2, "the proxy must have cut both commits");
    // Two COMMITs never reached the server. All others belong to separate transactions on new connections.
    let lost = (after.commits - before.commits) - (after.commits_forwarded - before.commits_forwarded);
    assert_eq!(lost, 2, "{}", process.text());
}

/// After the third lost COMMIT, each of the two partitions is committed in a transaction of its own.
async fn batch_is_split_by_partition_after_three_lost_commits<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("apart", 2).await;
    pipeline.sink_lines = "writers = 1\nbatch = { linger = \"1 s\" }".into();
    let process = pipeline.run();
    let address = metric::address(&process).await;
    process.wait_for_line(|line| line.text.contains("2 partitions claimed"), TIMEOUT).await;

    proxy.arm_times(3, Point::CommitOf(P::writing(&pipeline.topic)), Action::CutBefore);
    pipeline.produce(RECORDS).await;
    pipeline.wait_for_all_rows().await;

    for (outcome, count) in [("in_doubt", 3.0), ("committed", 2.0)] {
        let label = format!("outcome=\"{outcome}\"");
        metric::wait_for_sum(&address, "oncesink_transactions_total", &[&label], count).await;
    }
}

async fn many_lost_commits_neither_lose_nor_duplicate_rows<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("storm", 3).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(1_000).await;

    for round in 0..6 {
        let cut = if round % 3 == 0 { Cut::Before } else { Cut::AfterApplied };
        // This cuts any COMMIT, including that of a claim or of the resolution of an in-doubt transaction.
        proxy.cut_next_commit(cut);
        proxy.arm(
            Point::CommitOf(P::writing(&pipeline.topic)),
            if round % 2 == 0 { Action::CutAfter } else { Action::CutBefore },
        );
    }

    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    assert_eq!(proxy.seen().cuts, 12, "{}", process.text());
}

/// The old session keeps its row locks until the delayed COMMIT arrives or the session ends. The sink must
/// wait for these locks before it decides that the transaction was not applied.
async fn delayed_commit_has_no_effect_after_the_retry<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("late", 2).await;
    pipeline.sink_lines = "writers = 1\ntimeout = \"1 s\"".into();
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), Action::Hold);
    pipeline.produce(RECORDS).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    let commits = proxy.seen().commits_applied;
    let rows = pipeline.schema.count(&pipeline.topic).await;
    pipeline.wait_for_all_rows().await;
    assert!(rows < pipeline.expected_rows(), "the delayed COMMIT must not have written the rows");
    proxy.wait_for(move |seen| seen.commits_applied > commits).await;

    let settled = metric::sum(&address, "oncesink_in_doubt_total", &["settled=\"not_applied\""]).await;
    assert_eq!(settled, 1.0, "{}", process.text());

    proxy.release();
    proxy.wait_for(|seen| seen.held == 0).await;
    pipeline.produce(RECORDS).await;
    pipeline.wait_for_all_rows().await;
}

/// A process is killed while its COMMIT is in transit. The next process starts its claim before the COMMIT
/// arrives, and must read the offset only afterwards.
async fn next_claim_sees_delayed_commit_of_killed_process<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("outlives", 1).await;
    // The consumer group must evict the killed member before the server ends its idle transaction.
    pipeline.kafka_lines = "\"session.timeout.ms\" = 6000".into();
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), Action::Hold);
    pipeline.produce(RECORDS).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    process.kill9();
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, RECORDS);

    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("exactly once into"), TIMEOUT).await;
    // On a very busy machine the old session may have ended already, so that the claim never waits.
    let claim_waits_or_rows_arrived = async || {
        pipeline.schema.transactions(&pipeline.topic).await.iter().any(|open| open.state == "waiting")
            || pipeline.schema.count(&pipeline.topic).await > RECORDS
    };
    eventually_within(TIMEOUT, claim_waits_or_rows_arrived, |met| *met).await;

    proxy.release();
    pipeline.wait_for_all_rows().await;

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

/// Resolving an in-doubt transaction increments the epoch. The sink polls the offset row while the trigger
/// delays the retry, and must recognize this change as its own.
#[tokio::test(flavor = "multi_thread")]
async fn resolving_own_commit_is_not_an_external_change() {
    let (mut pipeline, proxy) = behind_proxy::<Schema>("ours", 1).await;
    pipeline.schema
        .execute(&format!(
            "CREATE SEQUENCE tries;
             CREATE FUNCTION slow_down() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN IF nextval('tries') = 2 THEN PERFORM pg_sleep(4); END IF; RETURN NULL; END $$;
             CREATE TRIGGER slow_down AFTER INSERT ON \"{}\" FOR EACH ROW WHEN (NEW.seq = 50) EXECUTE FUNCTION slow_down()",
            pipeline.topic
        ))
        .await;
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    proxy.arm(Point::CommitOf(pipeline.write_statement_text()), Action::CutBefore);
    pipeline.produce(RECORDS).await;
    pipeline.wait_for_all_rows().await;

    let settled = metric::sum(&address, "oncesink_in_doubt_total", &["settled=\"not_applied\""]).await;
    let tries: i64 = pipeline.schema.value("SELECT last_value FROM tries").await;
    assert_eq!((settled, tries), (1.0, 2), "{}", process.text());
    assert!(!process.text().contains("changed from outside"), "{}", process.text());
}

/// Runs `sql`, which changes the offset row, while a transaction is in doubt. The proxy delays the resolution
/// until the change is made. The resolution must then end with `verdict`.
async fn change_row_while_in_doubt(name: &str, sql: &str, verdict: &str) {
    let (mut pipeline, proxy) = behind_proxy::<Schema>(name, 1).await;
    pipeline.produce(RECORDS).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    proxy.arm(Point::Statement("FOR UPDATE OF o".into()), Action::Hold);
    proxy.arm(Point::CommitOf(pipeline.write_statement_text()), Action::CutBefore);
    pipeline.produce(RECORDS).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    pipeline.schema.execute_unguarded(&sql.replace("@topic@", &pipeline.topic)).await;

    proxy.release();
    pipeline.wait_for_all_rows().await;

    let line = process.wait_for_line(|line| line.text.contains("unanswered commit: "), TIMEOUT).await;
    // If the sink polls the row first, it claims the partition again, and that claim may fence the
    // resolution.
    let overtaken =
        line.text.contains("unanswered commit: fenced") && process.text().contains("changed from outside");
    let verdict = if overtaken { "fenced" } else { verdict };
    let settled =
        metric::sum(&address, "oncesink_in_doubt_total", &[&format!("settled=\"{verdict}\"")]).await;
    assert_eq!(settled, 1.0, "{}", process.text());
    assert_eq!(metric::sum(&address, "oncesink_in_doubt_total", &[]).await, 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn in_doubt_transaction_is_fenced_when_the_owner_changes() {
    let sql = "UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1, owner_token = gen_random_uuid()";
    change_row_while_in_doubt("taken", sql, "fenced").await;
}

/// This imitates a failover that loses the last commits. The rows and the offset are lost together, so the
/// records are written again.
#[tokio::test(flavor = "multi_thread")]
async fn in_doubt_transaction_restarts_from_a_rewound_offset() {
    let sql = "UPDATE kafka_offsets SET last_offset = 10; DELETE FROM \"@topic@\" WHERE seq >= 10";
    change_row_while_in_doubt("went_back", sql, "rewound").await;
}
