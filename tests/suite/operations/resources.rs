//! The memory, Kafka clients and open files of a process.

use std::fs;

use oncesink_test_support::kafka::{ApiKey, Network};
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use crate::harness::{PATIENCE, TestDatabase, TestPipeline, row};

/// Produces records that are padded to about this many bytes, to the only partition.
async fn fill(pipeline: &mut TestPipeline, records: u64, bytes: usize, producer: &[(&str, &str)]) {
    let first = pipeline.expected();
    let record = move |number| (None, row(0, first + number as i64) + &" ".repeat(bytes));
    pipeline.kafka.fill_as(producer, &pipeline.topic, 1, records, record).await;
    pipeline.add_produced(records as i64);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compressed_backlog_is_not_decompressed_at_once() {
    let mut pipeline = TestPipeline::new("memory_compressed", 1).await;
    pipeline.sink_lines = "memory = '16 MiB'".into();
    pipeline.produce(1).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let before = process.peak_mb().unwrap();
    pipeline.cli("pause @ --reason test").await.done();
    process.wait_for_line(|line| line.text.contains("paused"), PATIENCE).await;
    // These 80 MB fit into a single response of the largest size.
    fill(&mut pipeline, 20_000, 4000, &[("compression.type", "zstd"), ("batch.size", "200000")]).await;
    pipeline.cli("resume @").await.done();
    pipeline.all_once().await;
    let growth = process.peak_mb().unwrap() - before;
    assert!(growth < 40.0, "the process has grown by {growth} MiB");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_uncompressed_backlog_is_read_with_large_fetches() {
    let mut pipeline = TestPipeline::new("memory_plain", 1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    fill(&mut pipeline, 20_000, 2000, &[("batch.size", "16384")]).await;
    pipeline.run_until_end().await;
    pipeline.each_once().await;
    // Fetches of the initial size would need more than 700 requests.
    let fetches = network.requests("oncesink", ApiKey::Fetch);
    assert!(fetches < 450, "{fetches} fetches");
}

#[tokio::test(flavor = "multi_thread")]
async fn sinks_share_memory_and_one_monitoring_client_and_can_open_enough_files() {
    const SINKS: usize = 4;
    let mut pipeline = TestPipeline::new("memory_shared", 1).await;
    fill(&mut pipeline, 300, 10_000, &[]).await;
    let TestPipeline { topic, url, brokers, .. } = &pipeline;
    let mut config = format!("kafka.brokers = '{brokers}'\nhttp.listen = '127.0.0.1:0'\n");
    for number in 0..=SINKS {
        pipeline.schema.execute(&format!("CREATE TABLE t{number} (LIKE \"{topic}\")")).await;
        config += &format!(
            "[sinks.s{number}]\ntopics = ['{topic}']\ngroup = '{topic}-{number}'\ntable.table = 't{number}'\n\
             batch.linger = '2 s'\ntarget = {{ kind = 'postgres', url = '{url}' }}\n"
        );
    }
    config += "memory = '64 MiB'\n";
    let script = ["-c", "ulimit -Sn 64; exec \"$0\" run", env!("CARGO_BIN_EXE_oncesink")];
    let process = Launch::new("/bin/sh").file("oncesink.toml", &config).args(script).start();
    Http::of(&process).await;
    for number in 0..=SINKS {
        pipeline.rows_reach_in(&format!("t{number}"), 300).await;
        let query = format!("SELECT count(*) FROM t{number} GROUP BY xmin::text ORDER BY 1 DESC LIMIT 1");
        // A quarter of the budget allows batches of 1 MiB. The last sink has its own memory.
        let largest_batch = pipeline.schema.number(&query).await;
        assert_eq!(largest_batch <= 105, number < SINKS, "sink {number}: {largest_batch} rows");
    }
    let threads = fs::read_dir(format!("/proc/{}/task", process.pid())).unwrap().flatten();
    let names = threads.filter_map(|thread| fs::read_to_string(thread.path().join("comm")).ok());
    assert_eq!(
        names.filter(|name| name.trim() == "rdk:main").count(),
        SINKS + 2,
        "the consumers and a monitor"
    );
}
