//! The memory, Kafka clients and open files of a process.

use std::fs;

use oncesink_test_support::kafka::{ApiKey, Network};
use oncesink_test_support::process::Launch;
use oncesink_test_support::scrape::Http;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, row};

/// Produces records that are padded to about this many bytes, to the only partition.
async fn fill(pipeline: &mut TestPipeline, records: u64, bytes: usize, producer: &[(&str, &str)]) {
    let first = pipeline.expected_rows();
    let record = move |number| (None, row(0, first + number as i64) + &" ".repeat(bytes));
    pipeline.kafka.fill_as(producer, &pipeline.topic, 1, records, record).await;
    pipeline.add_produced(records as i64);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_compressed_backlog_is_not_decompressed_at_once() {
    let mut pipeline = TestPipeline::new("memory_compressed", 1).await;
    pipeline.sink_lines = "memory = '16 MiB'".into();
    pipeline.produce(1).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    let before = process.peak_mb().unwrap();
    pipeline.cli("pause @ --reason test").await.assert_success();
    process.wait_for_line(|line| line.text.contains("paused"), TIMEOUT).await;
    // These 80 MB fit into a single response of the largest size.
    fill(&mut pipeline, 20_000, 4000, &[("compression.type", "zstd"), ("batch.size", "200000")]).await;
    pipeline.cli("resume @").await.assert_success();
    pipeline.wait_for_all_rows().await;
    let growth = process.peak_mb().unwrap() - before;
    assert!(growth < 40.0, "the process has grown by {growth} MiB");
}

#[tokio::test(flavor = "multi_thread")]
async fn fixed_fetch_size_that_overflows_the_queue_is_reported_once() {
    let mut pipeline = TestPipeline::new("memory_fixed", 1).await;
    pipeline.kafka_lines = "fetch.max.bytes = 262144".into();
    fill(&mut pipeline, 500, 100_000, &[("compression.type", "zstd")]).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;

    let warnings = lines.iter().filter(|line| line.text.contains("Set a lower fetch.max.bytes")).count();
    assert_eq!((code, warnings), (0, 1), "{lines:#?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_uncompressed_backlog_is_read_with_large_fetches() {
    let mut pipeline = TestPipeline::new("memory_plain", 1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    fill(&mut pipeline, 20_000, 2000, &[("batch.size", "16384")]).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
    // Fetches of the initial size would need more than 700 requests.
    let fetches = network.requests("oncesink", ApiKey::Fetch);
    assert!(fetches < 450, "{fetches} fetches");
}

#[tokio::test(flavor = "multi_thread")]
async fn sinks_share_memory_and_one_monitoring_client_and_can_open_enough_files() {
    const SINKS: usize = 4;
    let mut pipeline = TestPipeline::new("memory_shared", 1).await;
    fill(&mut pipeline, 20, 10_000, &[]).await;
    let TestPipeline { topic, url, brokers, .. } = &pipeline;
    let mut config = format!("kafka.brokers = '{brokers}'\nhttp.listen = '127.0.0.1:0'\n");
    for number in 0..=SINKS {
        pipeline.schema.execute(&format!("CREATE TABLE t{number} (LIKE \"{topic}\")")).await;
        config += &format!(
            "[sinks.s{number}]\ntopics = ['{topic}']\ngroup = '{topic}-{number}'\ntable.table = 't{number}'\n\
             batch.linger = '10 s'\ntarget = {{ kind = 'postgres', url = '{url}' }}\n"
        );
    }
    config += "memory = '64 MiB'\n";
    let script = ["-c", "ulimit -Sn 64; exec \"$0\" run", env!("CARGO_BIN_EXE_oncesink")];
    let process = Launch::new("/bin/sh").file("oncesink.toml", &config).args(script).start();

    // The sinks are busy while they hold the first records.
    let http = Http::of(&process).await;
    http.scrape_until(TIMEOUT, |scrape| {
        let read = scrape.sum("oncesink_buffered_records", &[]) + scrape.sum("oncesink_stored_offset", &[]);
        read >= 20.0 * (SINKS + 1) as f64
    })
    .await;
    fill(&mut pipeline, 480, 10_000, &[]).await;

    for number in 0..=SINKS {
        pipeline.wait_for_rows_in(&format!("t{number}"), 300).await;
        let query = format!("SELECT count(*) FROM t{number} GROUP BY xmin::text ORDER BY 1 DESC LIMIT 1");
        // A quarter of the budget allows batches of 1 MiB. The last sink has its own memory.
        let largest_batch = pipeline.schema.number(&query).await;
        assert_eq!(largest_batch <= 105, number < SINKS, "sink {number}: {largest_batch} rows");
    }

    // Each sink has a consumer and a reader of its group's offsets, and all share one monitor. A lookup of
    // the lag can add a client for a moment.
    let clients = async || {
        let threads = fs::read_dir(format!("/proc/{}/task", process.pid())).unwrap().flatten();
        let names = threads.filter_map(|thread| fs::read_to_string(thread.path().join("comm")).ok());
        names.filter(|name| name.trim() == "rdk:main").count()
    };
    oncesink_test_support::eventually_within(TIMEOUT, clients, |clients| *clients == 2 * (SINKS + 1) + 1)
        .await;
}
