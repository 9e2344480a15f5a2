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
    /// Runs the two workloads in turns. Each round gives one ratio, after a first round that warms up.
    pub(crate) async fn measure(
        &self,
        kafka: &Kafka,
        postgres: &Postgres,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {} partitions ...", self.name, FLAT.partitions);
        let mut turns = Vec::new();
        for workload in &self.workloads {
            let topic = kafka.topic("bench_shapes", FLAT.partitions).await;
            kafka.fill_with_keys(&topic, FLAT.partitions, rows, workload.record).await;
            turns.push((workload, topic, Vec::new()));
        }

        for round in 0..=rounds {
            for (workload, topic, runs) in &mut turns {
                let run = workload.run(kafka, postgres, topic, rows).await;
                runs.extend((round > 0).then_some(run));
            }
        }

        let (measured, baseline) = (&turns[0].2, &turns[1].2);
        Figure {
            name: self.name,
            against: self.against,
            ratios: measured.iter().zip(baseline).map(|(one, other)| one.cpu / other.cpu).collect(),
            target: self.target,
            base: false,
            note: format!("{}; baseline {}", summarize(measured), summarize(baseline)),
        }
    }
}

impl Workload {
    async fn run(&self, kafka: &Kafka, postgres: &Postgres, topic: &str, rows: u64) -> Run {
        let url = postgres.schema("bench").await.url().to_owned();
        let database = Database::connect(&url).await;
        let key = if self.has_primary_key { ", PRIMARY KEY (order_id)" } else { "" };
        database.execute(&format!("CREATE TABLE orders ({}{key})", FLAT.columns)).await;
        let config = format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.orders]\ntopics = [{topic:?}]\n\
             group = {:?}\nwriters = 1\ntarget = {{ kind = \"postgres\", url = {url:?} }}\n\
             [sinks.orders.table]\ntable = \"orders\"\n{}\n",
            kafka.bootstrap(),
            unique("bench"),
            self.options
        );

        let stored = async || database.integers("SELECT last_offset FROM kafka_offsets").await.iter().sum();
        let run = timed::run(&config, rows, stored).await;
        assert_eq!(database.integers("SELECT count(status) FROM orders").await, [rows.cast_signed()]);
        run
    }
}
