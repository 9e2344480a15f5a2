//! Compares Avro and Protobuf with the same orders in JSON. It measures the encoding alone, and a complete
//! run from a topic into Postgres.
//!
//! Invariant: both sides are checked to produce the same rows.

mod order;

use std::hint::black_box;
use std::sync::Arc;

use oncesink::schemas::{Language, RegisteredSchema, SchemaId, Schemas};
use oncesink::{Batch, Part, SliceBuilder, TopicPartition};
use oncesink_test_support::database::Database;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::registry::{Registry, framed};
use oncesink_test_support::unique;

use self::order::Order;
use crate::encode::{RECORDS, TURNS, nanos};
use crate::pairs::summarize;
use crate::report::{Figure, NO_TARGET, least, span};
use crate::timed::{self, Run};
use crate::transaction::Bench;

const PARTITIONS: u64 = 6;
/// The number of records that are generated at a time.
const PRODUCE_CHUNK: u64 = 50_000;
const AGAINST: &str = "the same orders of ten fields in JSON (rows/s)";

/// A format, with the names of its two figures.
pub(crate) struct Format {
    pub(crate) encode: &'static str,
    pub(crate) insert: &'static str,
    language: Language,
    schema: &'static str,
    bytes: fn(&Order) -> Vec<u8>,
}

pub(crate) const ALL: [Format; 2] = [
    Format {
        encode: "avro_encode",
        insert: "avro_insert",
        language: Language::Avro,
        schema: order::AVRO,
        bytes: Order::avro,
    },
    Format {
        encode: "protobuf_encode",
        insert: "protobuf_insert",
        language: Language::Protobuf,
        schema: order::PROTOBUF,
        bytes: Order::protobuf,
    },
];

impl Format {
    pub(crate) async fn encode(&self, postgres: &PostgresServer, rounds: usize) -> Figure {
        eprintln!("{} ...", self.encode);
        let bench = Bench::with_columns(postgres, self.encode, order::COLUMNS).await;
        let batches = [batch(|order| framed(1, &(self.bytes)(order))), batch(Order::json)];
        Schemas::fixed([(
            SchemaId::Number(1),
            RegisteredSchema::new(self.language, self.schema, Vec::new()),
        )])
        .serve(batches[0].parts());

        let [one, other] = batches.each_ref().map(|batch| {
            let planned = bench.sink.mappings().encode(batch).expect("good records");
            planned.targets[0].1.groups().flat_map(|chosen| chosen.group.bytes()).copied().collect::<Vec<_>>()
        });
        assert!(one == other, "the rows differ from those for JSON");

        let turn = |batch| nanos(|| drop(black_box(bench.sink.encode(batch).expect("good records"))));
        let round = |_| {
            let (ours, json): (Vec<_>, Vec<_>) =
                (0..TURNS).map(|_| (turn(&batches[0]), turn(&batches[1]))).unzip();
            (least(&ours), least(&json))
        };
        let (ours, json): (Vec<_>, Vec<_>) = (0..rounds).map(round).unzip();

        let [bytes, json_bytes] = batches.each_ref().map(|batch| batch.bytes() / batch.len());
        let note = format!(
            "{} ns a record of {bytes} bytes, JSON {} ns and {json_bytes} bytes",
            span(&ours),
            span(&json)
        );
        let ratios = json.iter().zip(&ours).map(|(json, ours)| json / ours).collect();
        Figure { name: self.encode, against: AGAINST, ratios, target: NO_TARGET, base: false, note }
    }

    pub(crate) async fn insert(
        &self,
        kafka: &Kafka,
        postgres: &PostgresServer,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {PARTITIONS} partitions ...", self.insert);
        let language = self.language.to_string().to_uppercase();
        let number = Registry::shared().await.register(self.insert, &language, self.schema, &[]).await;
        let topics = [
            fill(kafka, rows, |order| framed(number, &(self.bytes)(order))).await,
            fill(kafka, rows, Order::json).await,
        ];

        let (mut runs, mut first) = ([Vec::new(), Vec::new()], None);
        for round in 0..=rounds {
            for (topic, runs) in topics.iter().zip(&mut runs) {
                let (run, digest) = run(kafka, postgres, topic, rows).await;
                assert_eq!(*first.get_or_insert(digest), digest, "the rows differ from those for JSON");
                // The first round only warms up.
                runs.extend((round > 0).then_some(run));
            }
        }

        let [ours, json] = runs;
        let ratios =
            ours.iter().zip(&json).map(|(ours, json)| ours.rows_per_second / json.rows_per_second).collect();
        let note = format!("{}; JSON {}", summarize(&ours), summarize(&json));
        Figure { name: self.insert, against: AGAINST, ratios, target: ">= 1.2", base: false, note }
    }
}

fn batch(value: impl Fn(&Order) -> Vec<u8>) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new("orders", 0), 0);
    for n in 0..RECORDS {
        slice.push(n as i64, None, None, None, Some(&value(&Order::new(n))), []);
    }
    Batch::new(vec![Part::whole(Arc::new(slice.build()))])
}

async fn fill(kafka: &Kafka, rows: u64, value: impl Fn(&Order) -> Vec<u8>) -> String {
    let topic = kafka.topic("bench_formats", PARTITIONS as i32).await;
    let record = |n| Record::to((n % PARTITIONS) as i32).value(value(&Order::new(n)));
    for first in (0..rows).step_by(PRODUCE_CHUNK as usize) {
        kafka.produce(&topic, (first..rows.min(first + PRODUCE_CHUNK)).map(record)).await;
    }
    topic
}

/// Runs the command, and returns its measurements and a digest of the rows.
async fn run(kafka: &Kafka, postgres: &PostgresServer, topic: &str, rows: u64) -> (Run, i64) {
    let schema = postgres.schema("bench").await;
    schema
        .execute(&format!("CREATE TABLE orders ({}) WITH (autovacuum_enabled = off)", order::COLUMNS))
        .await;
    schema.execute("CHECKPOINT").await;

    let config = format!(
        "[kafka]\nbrokers = {:?}\n[schema_registry]\nurl = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.orders]\ntopics = [{topic:?}]\ngroup = {:?}\n\
         writers = 2\ntarget = {{ kind = \"postgres\", url = {:?} }}\ntable = {{ table = \"orders\" }}\n",
        kafka.bootstrap(),
        Registry::shared().await.url(),
        unique("bench"),
        schema.url(),
    );

    let database = Database::connect(schema.url()).await;
    let stored = async || database.integers("SELECT last_offset FROM kafka_offsets").await.iter().sum();
    let run = timed::run(&config, rows, stored).await;

    assert_eq!(schema.count("orders").await as u64, rows);
    let digest = schema.value("SELECT sum(hashtext(orders::text)) FROM orders").await;
    schema.execute("DROP TABLE orders").await;
    (run, digest)
}
