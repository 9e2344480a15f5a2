//! Checks how time and memory grow with the workload. Each run is compared with a smaller run of the same
//! kind, and is measured from the start of the command to its exit.

use std::collections::BTreeMap;

use oncesink_test_support::kafka::Record;

use crate::Bound;
use crate::testbed::Testbed;

/// The factor by which the durations of two identical runs may differ.
pub(crate) const NOISE: f64 = 1.25;
/// The number of bytes that are produced at once.
const CHUNK: usize = 16 << 20;

#[derive(Clone, Copy)]
struct Workload {
    /// The number of topics. Each has its own table, and one pattern matches all of them.
    topics: usize,
    /// The number of partitions in each topic.
    partitions: usize,
    writers: usize,
    /// The number of records in each partition.
    records: usize,
    /// The number of columns besides the ID.
    columns: usize,
    /// The size of each column's value.
    bytes: usize,
}

const BASELINE: Workload =
    Workload { topics: 1, partitions: 6, writers: 2, records: 1000, columns: 1, bytes: 100 };

/// The quantity that is varied, its two values, and a function that returns the workload for a value.
type Dimension = (&'static str, [usize; 2], fn(usize) -> Workload);

const DIMENSIONS: [Dimension; 6] = [
    ("columns", [30, 300], |columns| Workload {
        columns: columns - 1,
        bytes: 8,
        records: 10_000,
        ..BASELINE
    }),
    ("KB a record", [1, 10], |size| Workload { bytes: size * 1000, records: 5_000, ..BASELINE }),
    ("KB a record", [100, 1000], |size| Workload { bytes: size * 1000, records: 50, ..BASELINE }),
    ("writers", [8, 64], |writers| Workload { writers, partitions: writers, records: 15_000, ..BASELINE }),
    ("topics", [30, 300], |topics| Workload { topics, partitions: 2, ..BASELINE }),
    ("partitions", [100, 1000], |partitions| Workload { partitions, ..BASELINE }),
];

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    // This run warms up the servers.
    BASELINE.cost(testbed).await;
    let mut bounds = Vec::new();
    for (dimension, [few, many], workload) in DIMENSIONS {
        let small = workload(few).cost(testbed).await;
        let large = workload(many).cost(testbed).await;
        let times = (many / few) as f64;
        let what = |details: &str| format!("scale: {many} {dimension} against {few}, {details}");
        let time = format!("{:.1} and {:.1} s", large.0, small.0);
        let memory = format!("{:.0} and {:.0} MB", large.1, small.1);
        bounds.push(Bound::at_most(times * NOISE, "times", large.0 / small.0, what(&time)));
        bounds.push(Bound::at_most(times, "times", large.1 / small.1, what(&memory)));
    }
    bounds
}

impl Workload {
    /// Runs the workload, and returns its duration in seconds and its peak memory in MB.
    async fn cost(self, testbed: &Testbed) -> (f64, f64) {
        let stem = oncesink_test_support::unique("scale");
        let topics: Vec<String> = (0..self.topics).map(|nth| format!("{stem}.t{nth}")).collect();
        self.fill(testbed, &topics).await;

        let columns: String = (0..self.columns).map(|nth| format!(", c{nth} text")).collect();
        let pattern = format!("^{stem}[.].*");
        let writers = format!("writers = {}\nmemory = \"{} MiB\"", self.writers, (4 * self.writers).max(64));
        let sink = testbed.sink(&pattern, &format!("id bigint{columns}"), &writers, "").await;
        let sink = sink.with_replacement("table = \"orders\"", "table = \"${topic[1]}\"");
        for nth in 0..self.topics {
            sink.schema.execute(&format!("CREATE TABLE t{nth} (LIKE orders)")).await;
        }

        let cost = sink.wait_for_success(&sink.start(&["run", "--until-end"])).await;
        for nth in 0..self.topics {
            let found: Vec<i64> =
                sink.schema.value(&format!("SELECT ARRAY[count(*), count(DISTINCT id)] FROM t{nth}")).await;
            assert_eq!(
                found,
                [(self.partitions * self.records) as i64; 2],
                "the numbers of rows and of distinct IDs"
            );
        }
        cost
    }

    async fn fill(self, testbed: &Testbed, topics: &[String]) {
        let partition_counts: BTreeMap<_, _> =
            topics.iter().map(|topic| (topic.clone(), self.partitions as i32)).collect();
        testbed.kafka.create_topics(&partition_counts, &[("max.message.bytes", "5000000")]).await;

        let fields: String =
            (0..self.columns).map(|nth| format!(",\"c{nth}\":\"{}\"", "n".repeat(self.bytes))).collect();
        let record =
            |id: usize| Record::to((id / self.records) as i32).value(format!("{{\"id\":{id}{fields}}}"));
        let records_of =
            |topic| (0..self.partitions * self.records).map(move |id| (String::clone(topic), record(id)));
        let mut records = topics.iter().flat_map(records_of).peekable();
        while records.peek().is_some() {
            testbed
                .kafka
                .produce_to_each(&Vec::from_iter(records.by_ref().take((CHUNK / fields.len()).min(50_000))))
                .await;
        }
    }
}
