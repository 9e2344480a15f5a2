//! Measures what the format of the records costs, for rows of 30 columns.
//!
//! Each figure is the CPU time of the whole process, divided by that for the same rows in flat JSON.
//!
//! Invariant: both sides are checked to write the same rows.

mod row;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::registry::{Registry, framed};
use oncesink_test_support::unique;

use self::row::Object;
use crate::data::order_id;
use crate::report::Figure;
use crate::shapes::{self, OrderSink};

const PARTITIONS: u64 = 6;
/// The number of records that are generated at a time.
const PRODUCE_CHUNK: u64 = 10_000;

/// One way to send the rows.
#[derive(Clone, Copy)]
enum Form {
    Inserts,
    OmittedNulls,
    NestedObjects,
    Csv,
    Upserts,
    JsonEvents,
    JsonEventsWithSchemas,
    AvroEvents,
    ProtobufEvents,
}

/// A form, and its goal relative to flat JSON.
pub(crate) struct WideBenchmark {
    pub(crate) name: &'static str,
    form: Form,
    target: &'static str,
}

pub(crate) const ALL: [WideBenchmark; 7] = [
    WideBenchmark { name: "wide_events_avro", form: Form::AvroEvents, target: "<= 1.8" },
    WideBenchmark { name: "wide_events_protobuf", form: Form::ProtobufEvents, target: "<= 1.8" },
    WideBenchmark { name: "wide_events_json", form: Form::JsonEvents, target: "<= 1.6" },
    WideBenchmark { name: "wide_events_schema", form: Form::JsonEventsWithSchemas, target: "<= 2.2" },
    WideBenchmark { name: "wide_omitted_nulls", form: Form::OmittedNulls, target: "<= 1.4" },
    WideBenchmark { name: "wide_flatten", form: Form::NestedObjects, target: "<= 1.6" },
    WideBenchmark { name: "wide_csv", form: Form::Csv, target: "<= 1.2" },
];

/// Encodes a key or a value.
type Encoder = Box<dyn Fn(&Object) -> Vec<u8>>;

impl WideBenchmark {
    pub(crate) async fn measure(
        &self,
        kafka: &Kafka,
        postgres: &Postgres,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {PARTITIONS} partitions ...", self.name);
        let (baseline, against) = match self.form.has_keys() {
            true => (Form::Upserts, "the same rows of 30 columns as flat upserts (CPU time per record)"),
            false => (Form::Inserts, "the same rows of 30 columns as flat inserts (CPU time per record)"),
        };

        let sinks = [self.form.sink(kafka, rows).await, baseline.sink(kafka, rows).await];
        let (ratios, note) = shapes::compare(&sinks, kafka, postgres, rows, rounds).await;
        Figure { name: self.name, against, ratios, target: self.target, base: false, note }
    }
}

impl Form {
    fn has_keys(self) -> bool {
        !matches!(self, Self::Inserts | Self::OmittedNulls | Self::NestedObjects | Self::Csv)
    }

    /// Fills a new topic, and returns the sink for it.
    async fn sink(self, kafka: &Kafka, rows: u64) -> OrderSink {
        let topic = kafka.topic("bench_wide", PARTITIONS as i32).await;
        let encode_key = self.encoder("Key", &Object::key(0)).await;
        let encode_value = self.encoder("Envelope", &self.value(0)).await;

        let record = |n| {
            let record = Record::to((n % PARTITIONS) as i32).value(encode_value(&self.value(n)));
            match self {
                Self::Upserts => record.key(order_id(n)),
                _ if self.has_keys() => record.key(encode_key(&Object::key(n))),
                _ => record,
            }
        };
        for first in (0..rows).step_by(PRODUCE_CHUNK as usize) {
            kafka.produce(&topic, (first..rows.min(first + PRODUCE_CHUNK)).map(record)).await;
        }

        let registry = match self {
            Self::AvroEvents | Self::ProtobufEvents => Some(Registry::shared().await.url()),
            _ => None,
        };
        let columns = Object::row(0).columns();
        OrderSink { topic, columns, has_primary_key: self.has_keys(), options: self.options(), registry }
    }

    fn options(self) -> String {
        match self {
            Self::Inserts | Self::OmittedNulls => String::new(),
            Self::NestedObjects => "flatten = \"_\"".to_owned(),
            Self::Csv => format!("format = \"csv\"\nfields = {:?}", Object::row(0).names()),
            Self::Upserts => "mode = \"upsert\"\ndelete = \"tombstone\"".to_owned(),
            _ => "format = \"debezium\"".to_owned(),
        }
    }

    fn value(self, n: u64) -> Object {
        match self {
            Self::Inserts | Self::Csv | Self::Upserts => Object::row(n),
            Self::OmittedNulls => Object::row(n).without_nulls(),
            Self::NestedObjects => Object::nested_row(n),
            _ => Object::event(n),
        }
    }

    /// Returns the encoder for objects with the fields of `sample`. It registers their schema if necessary.
    async fn encoder(self, name: &str, sample: &Object) -> Encoder {
        let register = async |language: &str, schema: String| {
            Registry::shared().await.register(&unique("bench_wide"), language, &schema, &[]).await
        };

        match self {
            Self::Csv => Box::new(|row| row.csv().into()),
            Self::JsonEventsWithSchemas => {
                let schema = sample.connect_schema().to_string();
                Box::new(move |object| format!(r#"{{"schema":{schema},"payload":{}}}"#, object.json()).into())
            }
            Self::AvroEvents => {
                let id = register("AVRO", sample.avro_schema(name).to_string()).await;
                Box::new(move |object| framed(id, &object.avro()))
            }
            Self::ProtobufEvents => {
                let id = register("PROTOBUF", sample.protobuf_schema(name)).await;
                // The zero selects the first message of the schema.
                Box::new(move |object| framed(id, &[vec![0], object.protobuf()].concat()))
            }
            _ => Box::new(|object| object.json().into()),
        }
    }
}
