//! Measures the speed with bad records that become dead letters, relative to the speed without any.

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::Testbed;

const PARTITIONS: i32 = 6;
const ROWS: u64 = 1_200_000;
/// The median of five rounds tolerates two that other programs have disturbed.
const ROUNDS: usize = 5;

/// The kind of bad records in a topic.
#[derive(Clone, Copy, Debug)]
enum Fault {
    /// The ID is a fraction, which is detected when the record is encoded.
    Invalid,
    /// The customer ID is negative, which only the table's constraint rejects.
    Rejected,
}

impl Fault {
    /// One in this many records is bad. The benchmark `network_postgres` measures frequent rejections.
    fn period(self) -> u64 {
        match self {
            Self::Invalid => 100,
            Self::Rejected => 10_000,
        }
    }

    fn record(self, n: u64) -> String {
        match (n % self.period(), self) {
            (66, Self::Invalid) => order(n).replace("\"id\":", "\"id\":0."),
            (66, Self::Rejected) => order(n).replace("\"customer_id\":", "\"customer_id\":-1"),
            _ => order(n),
        }
    }
}

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let clean = testbed.kafka.topic("clean", PARTITIONS).await;
    testbed.kafka.fill(&clean, PARTITIONS, ROWS, order).await;
    // This run warms up the servers.
    run(testbed, &clean, 0).await;
    let mut bounds = Vec::new();
    for (fault, limit, finder) in
        [(Fault::Invalid, 0.5, "oncesink"), (Fault::Rejected, 0.05, "only the database")]
    {
        let topic = testbed.kafka.topic("bad", PARTITIONS).await;
        testbed.kafka.fill(&topic, PARTITIONS, ROWS, move |n| fault.record(n)).await;
        let mut ratios = Vec::new();
        for _ in 0..ROUNDS {
            let baseline = run(testbed, &clean, 0).await;
            ratios.push(run(testbed, &topic, ROWS / fault.period()).await / baseline);
        }
        ratios.sort_by(f64::total_cmp);
        let what = format!("bad: speed with one bad record in {} that {finder} detects", fault.period());
        bounds.push(Bound::at_least(limit, "of the speed without", ratios[ROUNDS / 2], what));
    }
    bounds
}

/// Writes a topic with this many bad records. Returns the rows per second between the first and the last
/// commit.
async fn run(testbed: &Testbed, topic: &str, bad: u64) -> f64 {
    let columns = format!("{COLUMNS}, CHECK (customer_id >= 0)");
    let sink = testbed.sink(topic, &columns, "on_bad_record = \"dead-letter\"", "").await;
    sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;
    let found = (sink.schema.count("orders").await, sink.schema.count("oncesink_dead_letters").await);
    assert_eq!(found, ((ROWS - bad) as i64, bad as i64), "rows and dead letters");
    let speed = sink.schema.value(SPEED).await;
    eprintln!("bad: {bad} bad records among {ROWS}: {speed:.0} rows/s");
    sink.schema.execute("DROP TABLE orders; DROP TABLE oncesink_dead_letters").await;
    speed
}

/// Neither the start of the process nor the join of the group counts.
const SPEED: &str = "SELECT (sum(rows) FILTER (WHERE at > first) / extract(epoch FROM max(at) - min(first)))::float8
    FROM (SELECT rows, at, min(at) OVER () AS first
          FROM (SELECT count(*) AS rows, pg_xact_commit_timestamp(xmin) AS at FROM orders GROUP BY xmin) AS t) AS u";
