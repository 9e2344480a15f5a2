//! Measures how the shape of the records and the options of a mapping affect the CPU time per record.
//!
//! Each benchmark writes the same orders to Postgres in two ways. Its figure is the CPU time of the whole
//! process in the first way, divided by that in the second.

use oncesink_test_support::database::Database;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::unique;

use crate::data::{self, FLAT};
use crate::pairs::summarize;
use crate::report::Figure;
use crate::timed::{self, Run};

/// One way to write the orders.
struct Workload {
    /// The options of the table mapping, in TOML.
    options: &'static str,
    /// Returns the key and the value of the n-th record.
    record: fn(u64) -> (Option<String>, String),
    has_primary_key: bool,
}

const INSERT: Workload = Workload { options: "", record: |n| (None, data::flat(n)), has_primary_key: false };
const UPSERT: Workload = Workload {
    options: "mode = \"upsert\"\ndelete = \"tombstone\"",
    record: |n| (Some(data::order_id(n)), data::flat(n)),
    has_primary_key: true,
};
const EVENTS: Workload = Workload {
    options: "format = \"debezium\"",
    record: |n| (Some(data::event_key(n)), data::event(n)),
    has_primary_key: true,
};

/// A workload, and the simpler one that it is compared with.
pub(crate) struct ShapeBenchmark {
    pub(crate) name: &'static str,
    workloads: [Workload; 2],
    against: &'static str,
    target: &'static str,
}

const FLAT_INSERTS: &str = "the same orders as flat inserts (CPU time per record)";
const FLAT_UPSERTS: &str = "the same orders as flat upserts (CPU time per record)";

pub(crate) const ALL: [ShapeBenchmark; 5] = [
    ShapeBenchmark {
        name: "cpu_nested_field",
        workloads: [
            Workload { options: "columns.status = \"value.state.status\"", record: nested, ..INSERT },
            INSERT,
        ],
        against: FLAT_INSERTS,
        target: "<= 1.25",
    },
    ShapeBenchmark {
        name: "cpu_when",
        workloads: [
            Workload {
                options: r#"when = { "value.status" = ["created", "confirmed", "shipped", "delivered"] }"#,
                ..INSERT
            },
            INSERT,
        ],
        against: FLAT_INSERTS,
        target: "<= 1.25",
    },
    ShapeBenchmark {
        name: "cpu_newer",
        workloads: [
            Workload {
                options: "mode = \"upsert\"\ndelete = \"tombstone\"\nnewer = \"created_at\"",
                ..UPSERT
            },
            UPSERT,
        ],
        against: FLAT_UPSERTS,
        target: "<= 1.2",
    },
    ShapeBenchmark {
        name: "cpu_debezium",
        workloads: [EVENTS, UPSERT],
        against: FLAT_UPSERTS,
        target: "<= 1.5",
    },
    ShapeBenchmark {
        name: "cpu_debezium_schema",
        workloads: [Workload { record: data::event_with_schema, ..EVENTS }, UPSERT],
        against: FLAT_UPSERTS,
        target: "<= 2.5",
    },
];

/// Returns a flat order whose status has been moved into an object.
fn nested(n: u64) -> (Option<String>, String) {
    let order = data::flat(n).replacen("\"status\"", "\"state\":{\"status\"", 1);
    (None, order.replacen(",\"note\"", "},\"note\"", 1))
}

impl ShapeBenchmark {
    pub(crate) async fn measure(
        &self,
        kafka: &Kafka,
        postgres: &Postgres,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {} partitions ...", self.name, FLAT.partitions);
        let [measured, baseline] = &self.workloads;
        let sinks = [measured.sink(kafka, rows).await, baseline.sink(kafka, rows).await];

        let (ratios, note) = compare(&sinks, kafka, postgres, rows, rounds).await;
        Figure { name: self.name, against: self.against, ratios, target: self.target, base: false, note }
    }
}

impl Workload {
    /// Fills a new topic, and returns the sink for it.
    async fn sink(&self, kafka: &Kafka, rows: u64) -> OrderSink {
        let topic = kafka.topic("bench_shapes", FLAT.partitions).await;
        kafka.fill_with_keys(&topic, FLAT.partitions, rows, self.record).await;

        let (columns, options) = (FLAT.columns.to_owned(), self.options.to_owned());
        OrderSink { topic, columns, has_primary_key: self.has_primary_key, options, registry: None }
    }
}

/// A sink that writes a topic of orders into a new table.
pub(crate) struct OrderSink {
    pub(crate) topic: String,
    /// The definitions of the columns, which include `order_id` and `status`.
    pub(crate) columns: String,
    pub(crate) has_primary_key: bool,
    /// The options of the table mapping, in TOML.
    pub(crate) options: String,
    /// The URL of the schema registry, if the records need one.
    pub(crate) registry: Option<&'static str>,
}

/// Runs two sinks in turns, and checks that they write the same rows. Returns the ratio of their CPU times
/// for each round after one that warms up, and a note about the runs.
pub(crate) async fn compare(
    sinks: &[OrderSink; 2],
    kafka: &Kafka,
    postgres: &Postgres,
    rows: u64,
    rounds: usize,
) -> (Vec<f64>, String) {
    let (mut runs, mut first) = ([Vec::new(), Vec::new()], None);
    for round in 0..=rounds {
        for (sink, runs) in sinks.iter().zip(&mut runs) {
            let (run, digest) = sink.run(kafka, postgres, rows).await;
            assert_eq!(*first.get_or_insert(digest), digest, "the two sinks write different rows");
            runs.extend((round > 0).then_some(run));
        }
    }

    let [measured, baseline] = runs;
    let ratios = measured.iter().zip(&baseline).map(|(one, other)| one.cpu / other.cpu).collect();
    (ratios, format!("{}; baseline {}", summarize(&measured), summarize(&baseline)))
}

impl OrderSink {
    /// Runs the command, and returns its measurements and a digest of the rows.
    async fn run(&self, kafka: &Kafka, postgres: &Postgres, rows: u64) -> (Run, i64) {
        let url = postgres.schema("bench").await.url().to_owned();
        let database = Database::connect(&url).await;
        let key = if self.has_primary_key { ", PRIMARY KEY (order_id)" } else { "" };
        database.execute(&format!("CREATE TABLE orders ({}{key})", self.columns)).await;

        let registry = self.registry.map(|url| format!("[schema_registry]\nurl = {url:?}\n"));
        let config = format!(
            "[kafka]\nbrokers = {:?}\n{}[http]\nlisten = \"127.0.0.1:0\"\n[sinks.orders]\ntopics = [{:?}]\n\
             group = {:?}\nwriters = 1\ntarget = {{ kind = \"postgres\", url = {url:?} }}\n\
             [sinks.orders.table]\ntable = \"orders\"\n{}\n",
            kafka.bootstrap(),
            registry.unwrap_or_default(),
            self.topic,
            unique("bench"),
            self.options
        );

        let stored = async || database.integers("SELECT last_offset FROM kafka_offsets").await.iter().sum();
        let run = timed::run(&config, rows, stored).await;

        assert_eq!(database.integers("SELECT count(status) FROM orders").await, [rows.cast_signed()]);
        let digest = database.integers("SELECT sum(hashtext(orders::text)) FROM orders").await[0];
        database.execute("DROP TABLE orders").await;
        (run, digest)
    }
}
