//! A stall is reported in four places: once in the log with its fix, in `status`, in `/readyz` and as a
//! metric. When the cause is removed, the sink resumes by itself and the reports clear.

mod batch_jobs;
mod fixture;
mod others;
mod refusals;
mod site;
mod two_databases;
mod unread;
mod ways;

use oncesink_test_support::eventually;
use oncesink_test_support::scrape::Http;

use crate::harness::TIMEOUT;

/// Records of each partition before and behind what goes wrong.
const EACH: i64 = 10;

async fn ready(http: &Http) {
    eventually(TIMEOUT, || async { (http.get("/readyz").await == (200, "ok\n".to_owned())).then_some(()) })
        .await;
}

async fn readyz_says(http: &Http, expected: u16, says: &str) {
    eventually(TIMEOUT, || async {
        let (status, text) = http.get("/readyz").await;
        (status == expected && text.contains(says)).then_some(())
    })
    .await;
}
