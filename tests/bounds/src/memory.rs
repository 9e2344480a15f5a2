//! The peak memory of a process with many sinks, and of a sink with a highly compressed topic. Both use three
//! brokers, because a consumer holds a response from each.

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions};
use oncesink_test_support::process::{Launch, program};

use crate::Bound;
use crate::testbed::{TIMEOUT, Testbed};

const BACKLOGS_LIMIT_MIB: f64 = 384.0;
const COMPRESSED_LIMIT_MIB: f64 = 320.0;
/// The limit in the Kubernetes manifest.
const POD_LIMIT_MIB: f64 = 512.0;
const SINKS: usize = 12;
const OPTIONAL_FIELDS: usize = 39;

/// With the default of `--rows`, the backlogs have 100,000 and 300,000 records.
pub(crate) async fn measure(testbed: &Testbed, rows: u64) -> Vec<Bound> {
    let plain_records = rows / 100;
    let compressed_records = 3 * plain_records;
    let kafka = KafkaCluster::start(KafkaOptions::three()).await;
    let plain = kafka.topic("plain", 6).await;
    kafka
        .fill_as(&[], &plain, 6, plain_records, |id| (None, format!(r#"{{"id":{id},"note":"{id:0748}"}}"#)))
        .await;
    let many = peak_mib(testbed, &kafka, &plain, 6, SINKS, plain_records).await;

    let compressed = kafka.topic("compressed", 24).await;
    let producer = [("compression.type", "zstd"), ("linger.ms", "100"), ("batch.size", "200000")];
    kafka.fill_as(&producer, &compressed, 24, compressed_records, connect_json()).await;
    let one = peak_mib(testbed, &kafka, &compressed, 24, 1, compressed_records).await;
    let many_compressed = peak_mib(testbed, &kafka, &compressed, 24, SINKS, compressed_records).await;

    vec![
        Bound::at_most(BACKLOGS_LIMIT_MIB, "MiB", many, format!("memory: {SINKS} sinks with backlogs")),
        Bound::at_most(COMPRESSED_LIMIT_MIB, "MiB", one, "memory: one sink with a compressed backlog"),
        Bound::at_most(POD_LIMIT_MIB, "MiB", many_compressed, format!("memory: {SINKS} compressed backlogs")),
    ]
}

fn for_optional_fields(text: impl Fn(String) -> String) -> String {
    (0..OPTIONAL_FIELDS).map(|number| text(format!("field_{number}"))).collect()
}

/// Returns a generator of records that each carry their schema, and in which most fields are null.
fn connect_json() -> impl Fn(u64) -> (Option<String>, String) {
    let optional =
        for_optional_fields(|name| format!(r#",{{"type":"string","optional":true,"field":"{name}"}}"#));
    let required = r#"{"type":"int64","field":"id"},{"type":"string","field":"note"}"#;
    let schema = format!(r#"{{"type":"struct","fields":[{required}{optional}]}}"#);
    let nulls = for_optional_fields(|name| format!(r#","{name}":null"#));
    move |id| {
        let note = id.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (None, format!(r#"{{"schema":{schema},"payload":{{"id":{id},"note":"{note:x}"{nulls}}}}}"#))
    }
}

/// Runs a process in which each sink copies the whole topic into its own table.
async fn peak_mib(
    testbed: &Testbed,
    kafka: &KafkaCluster,
    topic: &str,
    partitions: i32,
    sinks: usize,
    records: u64,
) -> f64 {
    // The producer is not idempotent, so a retry can leave a record in the log twice.
    let mut in_log = 0;
    for partition in 0..partitions {
        in_log += kafka.high_watermark(topic, partition).await;
    }
    eprintln!("memory: {records} records were sent, and {topic} has {in_log}");
    let schema = testbed.postgres.schema("memory").await;
    let columns = for_optional_fields(|name| format!(", {name} text"));
    let mut config = format!("kafka.brokers = '{}'\nhttp.listen = '127.0.0.1:0'\n", kafka.bootstrap());
    for number in 0..sinks {
        schema.execute(&format!("CREATE TABLE t{number} (id bigint, note text{columns})")).await;
        config += &format!(
            "[sinks.s{number}]\ntopics = ['{topic}']\ngroup = '{topic}-{number}'\ntable.table = 't{number}'\n\
             target = {{ kind = 'postgres', url = '{}' }}\n",
            schema.url()
        );
    }
    let command = || Launch::new(program()).file("oncesink.toml", &config);
    let (code, lines) = command().arg("migrate").run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    let process = command().arg("run").start();
    for number in 0..sinks {
        let caught_up = format!("s{number}: caught up");
        process.wait_for_line(move |line| line.text.contains(&caught_up), TIMEOUT).await;
        let rows = schema.count(&format!("t{number}")).await;
        let ids: i64 = schema.value(&format!("SELECT count(DISTINCT id) FROM t{number}")).await;
        assert_eq!((rows, ids as u64), (in_log, records), "the rows and ids of sink {number}");
    }
    process.peak_mb().expect("a running process")
}
