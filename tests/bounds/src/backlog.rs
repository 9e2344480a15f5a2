//! Measures memory and time while the command writes a backlog of millions of records.

use std::time::Duration;

use crate::Bound;
use crate::scale::NOISE;
use crate::testbed::Testbed;

const PARTITIONS: i32 = 6;
/// The limit for anonymous memory, if the allocator retains no large blocks. The resident part of the program's
/// code depends on the build and on the page cache, and says nothing about buffering.
const LIMIT_MB: f64 = 52.0;
/// Makes glibc return large blocks to the system. What it retains by default varies by a quarter between runs.
const FIXED_THRESHOLD: (&str, &str) = ("MALLOC_MMAP_THRESHOLD_", "131072");
pub(crate) const COLUMNS: &str =
    "id bigint, customer_id bigint, amount numeric(12,2), status text, note text";

/// Returns the nth order. It has about 150 bytes, and compresses to less than half of that.
pub(crate) fn order(n: u64) -> String {
    let noise = n.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let status = ["created", "confirmed", "shipped", "delivered"][(noise >> 60) as usize % 4];
    format!(
        "{{\"id\":{n},\"customer_id\":{},\"amount\":{}.{:02},\"status\":\"{status}\",\"note\":\"{noise:016x}{:016x} left at the door\"}}",
        noise % 500_000,
        noise % 9973,
        noise % 100,
        noise.rotate_left(23).wrapping_mul(noise | 1),
    )
}

pub(crate) async fn measure(testbed: &Testbed, rows: u64) -> Vec<Bound> {
    let small_topic = fill_topic(testbed, rows / 10).await;
    let tenth = write_backlog(testbed, &small_topic, rows / 10, &[]).await.seconds;

    let topic = fill_topic(testbed, rows).await;
    let by_default = write_backlog(testbed, &topic, rows, &[]).await;
    let anonymous_mb = write_backlog(testbed, &topic, rows, &[FIXED_THRESHOLD]).await.anonymous_mb;

    let seconds = by_default.seconds;
    let memory = format!(
        "backlog: peak anonymous memory with {rows} records and a fixed mmap threshold (by default {:.0} MB, and \
         {:.0} MB with code)",
        by_default.anonymous_mb, by_default.resident_mb
    );
    let time =
        format!("backlog: time of {rows} records ({seconds:.1} s) against a tenth of them ({tenth:.1} s)");
    vec![
        Bound::at_most(LIMIT_MB, "MB", anonymous_mb, memory),
        Bound::at_most(10.0 * NOISE, "times", seconds / tenth, time),
    ]
}

/// The duration and the peak memory of a run.
struct Cost {
    seconds: f64,
    resident_mb: f64,
    anonymous_mb: f64,
}

async fn fill_topic(testbed: &Testbed, rows: u64) -> String {
    let topic = testbed.kafka.topic("backlog", PARTITIONS).await;
    testbed.kafka.fill(&topic, PARTITIONS, rows, order).await;
    topic
}

async fn write_backlog(testbed: &Testbed, topic: &str, rows: u64, environment: &[(&str, &str)]) -> Cost {
    let sink = testbed.sink(topic, COLUMNS, "", "").await;

    let launch = sink.launch(&["run", "--until-end"]);
    let process = environment.iter().fold(launch, |launch, (name, value)| launch.env(name, value)).start();
    // The kernel records no peak for anonymous memory alone.
    let sample = async {
        let mut peak = 0.0_f64;
        while let Some(current) = process.anonymous_mb() {
            peak = peak.max(current);
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        peak
    };
    let ((seconds, resident_mb), anonymous_mb) = tokio::join!(sink.wait_for_success(&process), sample);

    let found: (i64, i64) =
        (sink.schema.count("orders").await, sink.schema.value("SELECT sum(id)::bigint FROM orders").await);
    assert_eq!(found, (rows as i64, (rows * (rows - 1) / 2) as i64), "the row count and the sum of the IDs");
    Cost { seconds, resident_mb, anonymous_mb }
}
