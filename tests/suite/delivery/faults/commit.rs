//! COMMIT requests and responses are lost repeatedly. Only the stored offset determines the outcome.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Cut, Point, Proxy};

use super::metric;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    c131_an_answer_to_commit_that_is_lost_is_settled_by_the_stored_offset,
    c031_commit_is_never_sent_again_and_the_whole_batch_runs_again,
    #[slow_on(mysql)]
    a_transaction_found_not_applied_three_times_is_tried_apart,
    #[ignore = "slow"]
    a_stream_of_lost_commits_neither_loses_nor_doubles,
    #[slow_on(mysql)]
    c131_an_old_backend_that_still_runs_is_waited_out_and_its_commit_comes_too_late,
    c131_a_commit_that_outlives_its_sender_is_seen_by_the_next_claim,
);

on_pooler!(
    #[ignore = "slow"]
    c131_an_answer_to_commit_that_is_lost_is_settled_by_the_stored_offset,
    #[ignore = "slow"]
    a_stream_of_lost_commits_neither_loses_nor_doubles,
    #[ignore = "slow"]
    c131_an_old_backend_that_still_runs_is_waited_out_and_its_commit_comes_too_late,
    #[ignore = "slow"]
    c131_a_commit_that_outlives_its_sender_is_seen_by_the_next_claim,
);

const DOUBTS: i64 = 6;
const EACH: i64 = 40;

/// A pipeline whose sink reaches the database by way of a proxy.
pub(super) async fn behind_proxy<P: TestDatabaseServer>(
    stem: &str,
    partitions: i32,
) -> (TestPipeline<P>, Proxy) {
    let mut pipeline = TestPipeline::<P>::of(stem, partitions).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    (pipeline, proxy)
}

async fn c131_an_answer_to_commit_that_is_lost_is_settled_by_the_stored_offset<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("doubt", 2).await;
    pipeline.sink_lines = "writers = 1".into();
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;
    for doubt in 0..DOUBTS {
        let cut = if doubt % 2 == 0 { Action::CutBefore } else { Action::CutAfter };
        proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), cut);
        pipeline.produce(EACH).await;
        proxy.wait_for(move |seen| seen.cuts == doubt as u64 + 1).await;
        pipeline.all_once().await;
    }
    for verdict in ["applied", "not_applied"] {
        let label = format!("settled=\"{verdict}\"");
        metric::becomes(&address, "oncesink_in_doubt_total", &[&label], DOUBTS as f64 / 2.0).await;
    }
    metric::becomes(&address, "oncesink_in_doubt_total", &[], DOUBTS as f64).await;
    let in_doubt = metric::sum(&address, "oncesink_transactions_total", &["outcome=\"in_doubt\""]).await;
    assert_eq!(in_doubt, DOUBTS as f64);
    for books in ["oncesink_records_read_total", "oncesink_records_written_total"] {
        metric::becomes(&address, books, &[], pipeline.expected() as f64).await;
    }
    assert_eq!(metric::sum(&address, "oncesink_rewound_total", &[]).await, 0.0);
    assert_eq!(metric::sum(&address, "oncesink_fenced_total", &[]).await, 0.0, "{}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

/// A layer that connects again and repeats COMMIT there reports success for an empty transaction.
async fn c031_commit_is_never_sent_again_and_the_whole_batch_runs_again<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("resent", 1).await;
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let before = proxy.seen();
    proxy.arm_times(2, Point::CommitOf(P::writing(&pipeline.topic)), Action::CutBefore);
    pipeline.produce(EACH).await;
    pipeline.all_once().await;
    let after = proxy.seen();
    assert_eq!(after.cuts - before.cuts, 2, "the faults took place");
    // Two never arrived. What did arrive, on other connections, were settles and transactions of their own.
    let lost = (after.commits - before.commits) - (after.commits_forwarded - before.commits_forwarded);
    assert_eq!(lost, 2, "{}", process.text());
}

async fn a_transaction_found_not_applied_three_times_is_tried_apart<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("apart", 2).await;
    pipeline.sink_lines = "writers = 1\nbatch = { linger = \"1 s\" }".into();
    let process = pipeline.run();
    let address = metric::address(&process).await;
    process.wait_for_line(|line| line.text.contains("2 partitions claimed"), PATIENCE).await;
    proxy.arm_times(3, Point::CommitOf(P::writing(&pipeline.topic)), Action::CutBefore);
    pipeline.produce(EACH).await;
    pipeline.all_once().await;
    for (outcome, count) in [("in_doubt", 3.0), ("committed", 2.0)] {
        let label = format!("outcome=\"{outcome}\"");
        metric::becomes(&address, "oncesink_transactions_total", &[&label], count).await;
    }
}

async fn a_stream_of_lost_commits_neither_loses_nor_doubles<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("storm", 3).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(1_000).await;
    for round in 0..6 {
        let cut = if round % 3 == 0 { Cut::Before } else { Cut::AfterApplied };
        // Any COMMIT: those of claims and settles as well.
        proxy.cut_next_commit(cut);
        proxy.arm(
            Point::CommitOf(P::writing(&pipeline.topic)),
            if round % 2 == 0 { Action::CutAfter } else { Action::CutBefore },
        );
    }
    let process = pipeline.run();
    pipeline.all_once().await;
    assert_eq!(proxy.seen().cuts, 12, "{}", process.text());
}

/// The session that a COMMIT was sent on holds its rows until it hears it, or until it is ended: the settle waits it out.
async fn c131_an_old_backend_that_still_runs_is_waited_out_and_its_commit_comes_too_late<
    P: TestDatabaseServer,
>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("late", 2).await;
    pipeline.sink_lines = "writers = 1\ntimeout = \"1 s\"".into();
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;
    proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), Action::Hold);
    pipeline.produce(EACH).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    let (commits, rows) = (proxy.seen().commits_applied, pipeline.schema.count(&pipeline.topic).await);
    pipeline.all_once().await;
    assert!(rows < pipeline.expected(), "they came by another COMMIT");
    proxy.wait_for(move |seen| seen.commits_applied > commits).await;
    let settled = metric::sum(&address, "oncesink_in_doubt_total", &["settled=\"not_applied\""]).await;
    assert_eq!(settled, 1.0, "{}", process.text());
    proxy.release();
    proxy.wait_for(|seen| seen.held == 0).await;
    pipeline.produce(EACH).await;
    pipeline.all_once().await;
}

/// A process is killed with its COMMIT on the way; the next one claims before it arrives, and reads after it.
async fn c131_a_commit_that_outlives_its_sender_is_seen_by_the_next_claim<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("outlives", 1).await;
    // The group lets the dead member go before the server ends its session, which is idle in a transaction.
    pipeline.kafka_lines = "\"session.timeout.ms\" = 6000".into();
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), Action::Hold);
    pipeline.produce(EACH).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    process.kill9();
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, EACH);
    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("exactly once into"), PATIENCE).await;
    // On a machine too busy for that order there is nothing left to wait for.
    let look = async || {
        pipeline.schema.transactions(&pipeline.topic).await.iter().any(|open| open.state == "waiting")
            || pipeline.schema.count(&pipeline.topic).await > EACH
    };
    eventually_within(PATIENCE, look, |met| *met).await;
    proxy.release();
    pipeline.all_once().await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

/// The settle raises the epoch. Whoever looks at the row while the batch runs again must know that it was us.
#[tokio::test(flavor = "multi_thread")]
async fn a_settle_of_ours_is_no_word_from_outside() {
    let (mut pipeline, proxy) = behind_proxy::<Schema>("ours", 1).await;
    pipeline.schema
        .execute(&format!(
            "CREATE SEQUENCE tries;
             CREATE FUNCTION dawdle() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN IF nextval('tries') = 2 THEN PERFORM pg_sleep(4); END IF; RETURN NULL; END $$;
             CREATE TRIGGER dawdle AFTER INSERT ON \"{}\" FOR EACH ROW WHEN (NEW.seq = 50) EXECUTE FUNCTION dawdle()",
            pipeline.topic
        ))
        .await;
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;
    proxy.arm(Point::CommitOf(pipeline.writing()), Action::CutBefore);
    pipeline.produce(EACH).await;
    pipeline.all_once().await;
    let settled = metric::sum(&address, "oncesink_in_doubt_total", &["settled=\"not_applied\""]).await;
    let tries: i64 = pipeline.schema.value("SELECT last_value FROM tries").await;
    assert_eq!((settled, tries), (1.0, 2), "{}", process.text());
    assert!(!process.text().contains("changed from outside"), "{}", process.text());
}

/// While a transaction is in doubt somebody else has the last word on its row; the settle is held until they had it.
async fn meanwhile(stem: &str, order: &str, verdict: &str) {
    let (mut pipeline, proxy) = behind_proxy::<Schema>(stem, 1).await;
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;
    proxy.arm(Point::Statement("FOR UPDATE OF o".into()), Action::Hold);
    proxy.arm(Point::CommitOf(pipeline.writing()), Action::CutBefore);
    pipeline.produce(EACH).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    pipeline.schema.execute_unguarded(&order.replace("@topic@", &pipeline.topic)).await;
    proxy.release();
    pipeline.all_once().await;
    let said = process.wait_for_line(|line| line.text.contains("settled: "), PATIENCE).await;
    // Where a look at the row was first, our own next claim may have fenced the settle off.
    let overtaken = said.text.contains("settled: fenced") && process.text().contains("changed from outside");
    let verdict = if overtaken { "fenced" } else { verdict };
    let settled =
        metric::sum(&address, "oncesink_in_doubt_total", &[&format!("settled=\"{verdict}\"")]).await;
    assert_eq!(settled, 1.0, "{}", process.text());
    assert_eq!(metric::sum(&address, "oncesink_in_doubt_total", &[]).await, 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_in_doubt_whose_row_went_to_another_owner_is_left_to_the_next_claim() {
    let order = "UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1, owner_token = gen_random_uuid()";
    meanwhile("taken", order, "fenced").await;
}

/// A failover that lost the last commits: rows and offset went together, and come again together.
#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_in_doubt_whose_row_went_back_is_read_again_from_there() {
    let order = "UPDATE kafka_offsets SET last_offset = 10; DELETE FROM \"@topic@\" WHERE seq >= 10";
    meanwhile("went_back", order, "rewound").await;
}
