//! Time and memory against the work: each size beside a smaller one of its kind, from the start of the command to its end.

use std::collections::BTreeMap;

use oncesink_test_support::kafka::Record;

use crate::Bound;
use crate::arena::Arena;

/// What the times of two equal runs may differ by.
pub(crate) const NOISE: f64 = 1.25;
/// Bytes that are produced at once.
const CHUNK: usize = 16 << 20;

#[derive(Clone, Copy)]
struct Work {
    /// Each with a table of its own, and all found by one pattern.
    topics: usize,
    /// Of each topic.
    partitions: usize,
    writers: usize,
    /// In each partition.
    records: usize,
    /// Beside the id, and the bytes in each.
    columns: usize,
    bytes: usize,
}

const USUAL: Work = Work { topics: 1, partitions: 6, writers: 2, records: 1000, columns: 1, bytes: 100 };

/// What is counted, its two sizes, and the work at a size.
type Kind = (&'static str, [usize; 2], fn(usize) -> Work);

const KINDS: [Kind; 6] = [
    ("columns", [30, 300], |columns| Work { columns: columns - 1, bytes: 8, records: 10_000, ..USUAL }),
    ("KB a record", [1, 10], |size| Work { bytes: size * 1000, records: 5_000, ..USUAL }),
    ("KB a record", [100, 1000], |size| Work { bytes: size * 1000, records: 50, ..USUAL }),
    ("writers", [8, 64], |writers| Work { writers, partitions: writers, records: 15_000, ..USUAL }),
    ("topics", [30, 300], |topics| Work { topics, partitions: 2, ..USUAL }),
    ("partitions", [100, 1000], |partitions| Work { partitions, ..USUAL }),
];

pub(crate) async fn measure(arena: &Arena) -> Vec<Bound> {
    // Warms the servers up.
    USUAL.cost(arena).await;
    let mut bounds = Vec::new();
    for (kind, [few, many], work) in KINDS {
        let (small, large) = (work(few).cost(arena).await, work(many).cost(arena).await);
        let times = (many / few) as f64;
        let what = |of: &str| format!("scale: {many} {kind} against {few}, {of}");
        let (time, memory) =
            (format!("{:.1} and {:.1} s", large.0, small.0), format!("{:.0} and {:.0} MB", large.1, small.1));
        bounds.push(Bound::at_most(times * NOISE, "times", large.0 / small.0, what(&time)));
        bounds.push(Bound::at_most(times, "times", large.1 / small.1, what(&memory)));
    }
    bounds
}

impl Work {
    /// Seconds and MB.
    async fn cost(self, arena: &Arena) -> (f64, f64) {
        let stem = oncesink_test_support::unique("scale");
        let topics: Vec<String> = (0..self.topics).map(|nth| format!("{stem}.t{nth}")).collect();
        self.fill(arena, &topics).await;
        let columns: String = (0..self.columns).map(|nth| format!(", c{nth} text")).collect();
        let (pattern, writers) = (
            format!("^{stem}[.].*"),
            format!("writers = {}\nmemory = \"{} MiB\"", self.writers, (4 * self.writers).max(64)),
        );
        let sink = arena.sink(&pattern, &format!("id bigint{columns}"), &writers, "").await;
        let sink = sink.with("table = \"orders\"", "table = \"${topic[1]}\"");
        for nth in 0..self.topics {
            sink.schema.execute(&format!("CREATE TABLE t{nth} (LIKE orders)")).await;
        }
        let cost = sink.finish(&sink.start(&["run", "--until-end"])).await;
        for nth in 0..self.topics {
            let found: Vec<i64> =
                sink.schema.value(&format!("SELECT ARRAY[count(*), count(DISTINCT id)] FROM t{nth}")).await;
            assert_eq!(found, [(self.partitions * self.records) as i64; 2], "rows, and different ones");
        }
        cost
    }

    async fn fill(self, arena: &Arena, topics: &[String]) {
        let sized: BTreeMap<_, _> =
            topics.iter().map(|topic| (topic.clone(), self.partitions as i32)).collect();
        arena.kafka.create_topics(&sized, &[("max.message.bytes", "5000000")]).await;
        let fields: String =
            (0..self.columns).map(|nth| format!(",\"c{nth}\":\"{}\"", "n".repeat(self.bytes))).collect();
        let record =
            |id: usize| Record::to((id / self.records) as i32).value(format!("{{\"id\":{id}{fields}}}"));
        let of_topic =
            |topic| (0..self.partitions * self.records).map(move |id| (String::clone(topic), record(id)));
        let mut records = topics.iter().flat_map(of_topic).peekable();
        while records.peek().is_some() {
            arena
                .kafka
                .produce_to_each(&Vec::from_iter(records.by_ref().take((CHUNK / fields.len()).min(50_000))))
                .await;
        }
    }
}
