//! The counters for fencing, rewinds, unconfirmed commits and rollbacks.

use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Scrape;

use super::{is_caught_up, scrape_until, start_sink};
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    a_batch_for_a_partition_with_another_owner_is_counted_as_fenced,
    #[slow_on(mysql)]
    an_unconfirmed_commit_is_counted_as_in_doubt_and_settled_once,
);

async fn a_batch_for_a_partition_with_another_owner_is_counted_as_fenced<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("fenced", 1).await;
    pipeline.produce(10).await;
    let (_process, http) = start_sink(&pipeline).await;
    scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

    let token = P::SOME_TOKEN;
    let take_ownership =
        format!("UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1, owner_token = {token}");
    // The sink checks its ownership once per second, and may notice the new owner before it writes a batch.
    // Nothing is fenced in that case, so the test tries again.
    let mut fenced = 0.0;
    for _ in 0..20 {
        scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;
        pipeline.schema.execute(&take_ownership).await;
        pipeline.produce(10).await;
        pipeline.wait_for_all_rows().await;
        fenced = http.scrape().await.sum("oncesink_fenced_total", &[("topic", &pipeline.topic)]);
        if fenced > 0.0 {
            break;
        }
    }

    assert!(fenced > 0.0);
    let scrape = http.scrape().await;
    assert_eq!(scrape.sum("oncesink_rewound_total", &[]), 0.0);
    assert!(scrape.value("oncesink_transactions_total", &[("outcome", "rolled_back")]).unwrap() >= 1.0);
    assert!(scrape.sum("oncesink_claim_seconds_count", &[]) >= 2.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_offset_that_moves_backwards_is_counted_as_rewound() {
    let mut pipeline = TestPipeline::new("rewound", 1).await;
    pipeline.produce(100).await;
    let (_process, http) = start_sink(&pipeline).await;
    scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

    // Simulate restoring a backup that lacks the last 40 records. The rows and the offset move back together.
    pipeline
        .schema
        .execute_unguarded(&format!(
            "DELETE FROM \"{}\" WHERE seq >= 60; UPDATE kafka_offsets SET last_offset = 60",
            pipeline.topic
        ))
        .await;
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;

    let scrape = scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;
    assert_eq!(scrape.sum("oncesink_rewound_total", &[("topic", &pipeline.topic)]), 1.0);
    assert_eq!(pipeline.stored_offset(0).await, 105);
}

async fn an_unconfirmed_commit_is_counted_as_in_doubt_and_settled_once<P: TestDatabaseServer>() {
    for (action, settled) in [(Action::CutAfter, "applied"), (Action::CutBefore, "not_applied")] {
        let mut pipeline = TestPipeline::<P>::create("doubt", 1).await;
        pipeline.produce(10).await;
        let proxy = Proxy::start(&pipeline.url);
        pipeline.url = proxy.url().to_owned();
        let (process, http) = start_sink(&pipeline).await;
        scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

        proxy.arm(Point::CommitOf(pipeline.write_statement_text()), action);
        pipeline.produce(10).await;
        pipeline.wait_for_all_rows().await;
        proxy.wait_for(|seen| seen.cuts == 1).await;

        let is_settled = |scrape: &Scrape| scrape.sum("oncesink_in_doubt_total", &[]) > 0.0;
        let scrape =
            scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape) && is_settled(scrape)).await;
        let value_of = |name: &str, labels: &[(&str, &str)]| scrape.value(name, labels).unwrap();
        assert_eq!(value_of("oncesink_transactions_total", &[("outcome", "in_doubt")]), 1.0);
        for verdict in ["applied", "not_applied", "fenced", "rewound"] {
            let expected = f64::from(u8::from(verdict == settled));
            assert_eq!(value_of("oncesink_in_doubt_total", &[("settled", verdict)]), expected, "{verdict}");
        }

        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0);
        pipeline.assert_exactly_once().await;
    }
}
