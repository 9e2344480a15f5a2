//! A stall is reported in four places: once in the log with its fix, in `status`, in `/readyz` and as a
//! metric. When the cause is removed, the sink resumes by itself and the reports clear.

mod batch_jobs;
mod causes;
mod databases;
mod fixture;
mod others;
mod refusals;
mod two_databases;
mod unread;

use oncesink_test_support::eventually;
use oncesink_test_support::scrape::Http;

use crate::harness::TIMEOUT;

/// The number of records that each partition receives before and after a fault.
const RECORDS_PER_PARTITION: i64 = 10;

async fn wait_until_ready(http: &Http) {
    eventually(TIMEOUT, || async { (http.get("/readyz").await == (200, "ok\n".to_owned())).then_some(()) })
        .await;
}

async fn wait_for_readyz(http: &Http, expected_status: u16, expected: &str) {
    eventually(TIMEOUT, || async {
        let (status, text) = http.get("/readyz").await;
        (status == expected_status && text.contains(expected)).then_some(())
    })
    .await;
}
