//! Large records. A record of 16 MB is written. A record above the configured limit stops its partition, and
//! the log names it. After the limit is raised, the remaining records are written.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;

use crate::Bound;
use crate::testbed::Testbed;

const MB: usize = 1_000_000;
const LARGE: usize = 16 * MB;
/// The configured limit, and the size of a record that exceeds it.
const ALLOWED: usize = 20 * MB;
const TOO_LARGE: usize = 24 * MB;
const LIMIT_MB: f64 = 250.0;
const LIMIT_SECONDS: f64 = 60.0;
const TIMEOUT: Duration = Duration::from_secs(120);

fn record(partition: i32, id: usize, bytes: usize) -> Record {
    let head = format!("{{\"id\":{id},\"note\":\"");
    let note = "n".repeat(bytes.saturating_sub(head.len() + 2));
    Record::to(partition).value(format!("{head}{note}\"}}"))
}

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let topic = oncesink_test_support::topic("message");
    testbed.kafka.create_topic(&topic, 2, &[("max.message.bytes", "50000000")]).await;
    let sizes = [(0, LARGE), (1, 100), (1, TOO_LARGE), (1, 100), (0, 100)];
    for (id, (partition, bytes)) in sizes.into_iter().enumerate() {
        testbed.kafka.produce(&topic, [record(partition, id, bytes)]).await;
    }

    let limit = |bytes: usize| format!("receive.message.max.bytes = {bytes}\n");
    let sink = testbed.sink(&topic, "id bigint, note text", "", &limit(ALLOWED)).await;
    let lengths = async || {
        let sql = "SELECT string_agg(id || ':' || length(note) / 1000000, ' ' ORDER BY id) FROM orders";
        sink.schema.value::<Option<String>>(sql).await.unwrap_or_default()
    };

    let started = Instant::now();
    let process = sink.start(&["run"]);
    eventually(TIMEOUT, async || (lengths().await == "0:15 1:0 4:0").then_some(())).await;

    // The log must name the record's offset, the option and its value.
    let position = format!("{topic}/1@1 ");
    let limit_value = ALLOWED.to_string();
    let is_reported = |text: &str| {
        text.lines().any(|line| {
            line.contains(&position)
                && line.contains("receive.message.max.bytes")
                && line.contains(&limit_value)
        })
    };
    while !is_reported(&process.text()) && started.elapsed() < TIMEOUT {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let seconds_until_rejected =
        if is_reported(&process.text()) { started.elapsed().as_secs_f64() } else { f64::INFINITY };

    let peak = process.peak_mb().expect("a running process");
    process.terminate();
    sink.wait_for_success(&process).await;

    let sink = sink.with_replacement(&limit(ALLOWED), &limit(2 * TOO_LARGE));
    sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;
    assert_eq!(
        lengths().await,
        "0:15 1:0 2:23 3:0 4:0",
        "the IDs and their lengths in millions of characters"
    );

    vec![
        Bound::at_most(
            LIMIT_MB,
            "MB",
            peak,
            format!("message: memory at its peak with a record of {} MB", LARGE / MB),
        ),
        Bound::at_most(
            LIMIT_SECONDS,
            "s",
            seconds_until_rejected,
            format!(
                "message: until a record of {} MB is refused by name where {} are allowed",
                TOO_LARGE / MB,
                ALLOWED / MB
            ),
        ),
    ]
}
