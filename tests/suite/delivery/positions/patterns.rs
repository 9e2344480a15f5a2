//! A topic pattern matches existing topics and those created later, under both group protocols.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;

use super::{FAST_METADATA_REFRESH, run_command, shut_down, wait_for_log, wait_for_offset};
use crate::harness::{TIMEOUT, TestPipeline, row};

const PROTOCOLS: [&str; 2] = ["classic", "consumer"];

/// Creates a pipeline that uses this group protocol and writes all topics to its one table.
async fn pattern_pipeline(name: &str, protocol: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(name, 1).await;
    pipeline.kafka_lines = format!("{FAST_METADATA_REFRESH}group.protocol = \"{protocol}\"\n");
    pipeline.sink_lines = format!("table = {{ table = \"{}\" }}", pipeline.topic);
    pipeline
}

/// Returns the pipeline's configuration file with this list of topics.
fn config_with_topics(pipeline: &TestPipeline, topics: &str) -> String {
    let named = format!("topics = [\"{}\"]", pipeline.topic);
    pipeline.config().replace(&named, &format!("topics = [{topics}]"))
}

/// Returns the pattern `^TOPIC\.in-` as a TOML string.
fn pattern(pipeline: &TestPipeline) -> String {
    format!("\"^{}\\\\.in-\"", pipeline.topic.replace('.', "\\\\."))
}

fn start_sink(pipeline: &TestPipeline, topics: &str) -> Process {
    super::command_with_config(&config_with_topics(pipeline, topics), &["run"]).start()
}

/// Creates the topic `TOPIC.SUFFIX`, and returns its name.
async fn create_topic(pipeline: &TestPipeline, suffix: &str, partitions: i32) -> String {
    let name = format!("{}.{suffix}", pipeline.topic);
    pipeline.kafka.create_topic(&name, partitions, &[]).await;
    name
}

/// Builds records for a partition. Their rows have `tag` as their `partition_id`, which distinguishes the
/// partitions of all topics in the shared table.
fn tagged_records(partition: i32, tag: i32, seqs: std::ops::Range<i64>) -> Vec<Record> {
    seqs.map(|seq| Record::to(partition).value(row(tag, seq))).collect()
}

/// Waits for the rows with this tag, and asserts that they have exactly these sequence numbers.
async fn wait_for_tagged_rows(pipeline: &TestPipeline, tag: i32, seqs: std::ops::Range<i64>) {
    let wanted: Vec<i64> = seqs.collect();
    let found = || super::sequence_numbers(pipeline, &pipeline.topic, tag);
    eventually_within(TIMEOUT, found, |found| found.len() >= wanted.len()).await;
    assert_eq!(super::sequence_numbers(pipeline, &pipeline.topic, tag).await, wanted, "tag {tag}");
}

/// Returns the name, partition count and start policy of each row in `oncesink_topics`.
async fn recorded_topics(pipeline: &TestPipeline) -> Vec<String> {
    let sql =
        "SELECT format('%s %s %s', topic, partition_count, start_policy) FROM oncesink_topics ORDER BY topic";
    let all: Vec<String> = pipeline.schema.column(sql).await;
    all.into_iter().map(|line| line.replace(&pipeline.topic, "T")).collect()
}

/// Topics that match on the first start follow the start policy. Later topics and added partitions are read
/// from the beginning, and topics that do not match are not read.
async fn assert_existing_and_later_matches_are_read(protocol: &str) {
    let pipeline = pattern_pipeline("pattern", protocol).await;
    let first = create_topic(&pipeline, "in-a", 2).await;
    let other = create_topic(&pipeline, "out", 1).await;
    pipeline.kafka.produce(&first, [tagged_records(0, 0, 0..10), tagged_records(1, 1, 0..10)].concat()).await;
    pipeline.kafka.produce(&other, tagged_records(0, 99, 0..10)).await;
    let mut latest = pipeline;
    latest.sink_lines.push_str("\nstart = \"latest\"");
    let pipeline = latest;

    let process = start_sink(&pipeline, &pattern(&pipeline));
    wait_for_offset(&pipeline, &first, 0, 10).await;
    wait_for_offset(&pipeline, &first, 1, 10).await;
    pipeline
        .kafka
        .produce(&first, [tagged_records(0, 0, 10..15), tagged_records(1, 1, 10..15)].concat())
        .await;
    wait_for_tagged_rows(&pipeline, 0, 10..15).await;
    wait_for_tagged_rows(&pipeline, 1, 10..15).await;

    // Several topics are created and filled in quick succession.
    for (index, name) in ["in-b", "in-c", "in-d"].iter().enumerate() {
        let topic = create_topic(&pipeline, name, 2).await;
        let tag = 10 * (index as i32 + 1);
        let records = [tagged_records(0, tag, 0..20), tagged_records(1, tag + 1, 0..20)].concat();
        pipeline.kafka.produce(&topic, records).await;
    }
    for tag in [10, 11, 20, 21, 30, 31] {
        wait_for_tagged_rows(&pipeline, tag, 0..20).await;
    }

    // A partition is added to a matching topic.
    pipeline.kafka.grow(&first, 3).await;
    pipeline.kafka.produce(&first, tagged_records(2, 2, 0..20)).await;
    wait_for_tagged_rows(&pipeline, 2, 0..20).await;
    wait_for_tagged_rows(&pipeline, 0, 10..15).await;
    assert!(
        super::sequence_numbers(&pipeline, &pipeline.topic, 99).await.is_empty(),
        "an unrelated topic was read"
    );
    assert_eq!(pipeline.schema.silent_rewinds().await, 0);
    shut_down(process).await;

    // `status` lists three partitions of `in-a` and two of each later topic.
    let status = pipeline.command(&["status"]).run(TIMEOUT).await.1;
    let listed = status.iter().filter(|line| line.text.contains(".in-")).count();
    assert_eq!(listed, 9, "{status:?}");
    assert_eq!(
        recorded_topics(&pipeline).await,
        [
            "^T\\.in- 0 latest",
            "T.in-a 3 latest",
            "T.in-b 2 earliest",
            "T.in-c 2 earliest",
            "T.in-d 2 earliest"
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn existing_and_later_matches_are_read_with_classic_protocol() {
    assert_existing_and_later_matches_are_read("classic").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn existing_and_later_matches_are_read_with_consumer_protocol() {
    assert_existing_and_later_matches_are_read("consumer").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn topic_created_between_runs_is_read_from_beginning() {
    let mut pipeline = pattern_pipeline("pattern_down", "classic").await;
    pipeline.sink_lines.push_str("\nstart = \"latest\"");

    // No topic matches on the first start. This is not an error, and the sink shuts down normally.
    let process = start_sink(&pipeline, &pattern(&pipeline));
    wait_for_log(&process, &["no topic matches", "in-"]).await;
    eventually_within(TIMEOUT, || recorded_topics(&pipeline), |all| *all == ["^T\\.in- 0 latest"]).await;
    shut_down(process).await;

    let topic = create_topic(&pipeline, "in-a", 1).await;
    pipeline.kafka.produce(&topic, tagged_records(0, 0, 0..10)).await;
    let process = start_sink(&pipeline, &pattern(&pipeline));
    wait_for_tagged_rows(&pipeline, 0, 0..10).await;
    shut_down(process).await;

    let (code, lines) = super::command_with_config(
        &config_with_topics(&pipeline, &pattern(&pipeline)),
        &["run", "--until-end"],
    )
    .run(TIMEOUT)
    .await;
    assert_eq!(code, 0, "{lines:?}");
    wait_for_tagged_rows(&pipeline, 0, 0..10).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn first_match_is_read_while_named_topic_is_missing() {
    for protocol in PROTOCOLS {
        let pipeline = pattern_pipeline("pattern_alone", protocol).await;
        let process =
            start_sink(&pipeline, &format!("\"{}.absent\", {}", pipeline.topic, pattern(&pipeline)));
        wait_for_log(&process, &["does not exist"]).await;

        let topic = create_topic(&pipeline, "in-a", 1).await;
        pipeline.kafka.produce(&topic, tagged_records(0, 0, 0..10)).await;
        wait_for_tagged_rows(&pipeline, 0, 0..10).await;

        let absent = create_topic(&pipeline, "absent", 1).await;
        pipeline.kafka.produce(&absent, tagged_records(0, 1, 0..10)).await;
        wait_for_tagged_rows(&pipeline, 1, 0..10).await;
        shut_down(process).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn match_without_table_is_logged_and_read_once_table_exists() {
    let mut pipeline = pattern_pipeline("pattern_table", "classic").await;
    pipeline.sink_lines = String::new();
    let first = create_topic(&pipeline, "in-a", 1).await;
    super::create_table(&pipeline, &first).await;
    pipeline.kafka.produce(&first, tagged_records(0, 0, 0..10)).await;
    let process = start_sink(&pipeline, &pattern(&pipeline));
    super::wait_for_rows(&pipeline, &first, 10).await;

    let second = create_topic(&pipeline, "in-b", 1).await;
    pipeline.kafka.produce(&second, tagged_records(0, 0, 0..10)).await;
    wait_for_log(&process, &[&second, "matches but is not read yet", "no table"]).await;
    pipeline.kafka.produce(&first, tagged_records(0, 0, 10..20)).await;
    super::wait_for_rows(&pipeline, &first, 20).await;

    super::create_table(&pipeline, &second).await;
    super::wait_for_rows(&pipeline, &second, 10).await;

    // A topic is not read if its table already has rows from another writer.
    let third = create_topic(&pipeline, "in-c", 1).await;
    super::create_table(&pipeline, &third).await;
    pipeline.schema.execute(&format!("INSERT INTO \"{third}\" VALUES (0, 0, 'of somebody else', 1)")).await;
    pipeline.kafka.produce(&third, tagged_records(0, 0, 0..10)).await;
    wait_for_log(&process, &[&third, "matches but is not read yet", "holds rows already"]).await;
    shut_down(process).await;
    assert_eq!(pipeline.schema.count(&format!("\"{third}\"")).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_matching_topic_stops_until_reset() {
    let pipeline = pattern_pipeline("pattern_again", "classic").await;
    let topic = create_topic(&pipeline, "in-a", 1).await;
    pipeline.kafka.produce(&topic, tagged_records(0, 0, 0..10)).await;
    let process = start_sink(&pipeline, &pattern(&pipeline));
    wait_for_tagged_rows(&pipeline, 0, 0..10).await;

    pipeline.kafka.delete_topic(&topic).await;
    pipeline.kafka.create_topic(&topic, 1, &[]).await;
    pipeline.kafka.produce(&topic, tagged_records(0, 0, 10..15)).await;
    // The sink detects this while it reads, or at the next claim if it first saw that the topic was deleted.
    // Such a claim leaves the offset row unchanged, so the test waits for the log instead.
    wait_for_log(&process, &["created again"]).await;

    let config = config_with_topics(&pipeline, &pattern(&pipeline));
    let reset = ["reset", &topic, "--to", "earliest", "--reason", "made again"];
    let (code, lines) = super::command_with_config(&config, &reset).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    wait_for_tagged_rows(&pipeline, 0, 0..15).await;
    shut_down(process).await;

    // A topic that does not match the pattern cannot be reset.
    let other = ["reset", &format!("{}.out", pipeline.topic), "--reason", "none of ours"];
    let (code, lines) = super::command_with_config(&config, &other).run(TIMEOUT).await;
    assert_eq!(code, 1, "{lines:?}");
    assert!(lines.iter().any(|line| line.text.contains("does not read topic")), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn check_reports_currently_matching_topics() {
    let pipeline = pattern_pipeline("pattern_check", "classic").await;
    let topic = create_topic(&pipeline, "in-a", 2).await;
    let config =
        config_with_topics(&pipeline, &format!("{}, \"^nothing\\\\.of\\\\.this\"", pattern(&pipeline)));

    let (code, lines) = super::command_with_config(&config, &["check"]).run(TIMEOUT).await;

    assert_eq!(code, 0, "{lines:?}");
    let text: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    let text = text.join("\n");
    for part in [
        &format!("topic {topic}: 2 partitions"),
        "no topic matches ^nothing\\.of\\.this yet",
        &format!("{topic} -> "),
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(recorded_topics(&pipeline).await.is_empty(), "`check` must not write anything");
    run_command(&pipeline, &["status"]).await;
}

/// Two instances read a steady stream from one topic while further matching topics are created. No row may be
/// missing or duplicated, and the partitions of the first topic must not pause for long.
async fn create_topics_under_load(protocol: &str) {
    const NEW_TOPICS: i32 = 4;
    let pipeline = pattern_pipeline("pattern_load", protocol).await;
    let steady = create_topic(&pipeline, "in-a", 4).await;
    pipeline
        .kafka
        .produce(&steady, (0..4).flat_map(|partition| tagged_records(partition, partition, 0..1)))
        .await;
    let one = start_sink(&pipeline, &pattern(&pipeline));
    let two = start_sink(&pipeline, &pattern(&pipeline));
    wait_for_log(&one, &[" claimed from "]).await;
    wait_for_log(&two, &[" claimed from "]).await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD at timestamptz DEFAULT clock_timestamp()", pipeline.topic))
        .await;

    let producing = async {
        for round in 0..60 {
            let next = 1 + round * 10..11 + round * 10;
            let records = (0..4).flat_map(|partition| tagged_records(partition, partition, next.clone()));
            pipeline.kafka.produce(&steady, records).await;
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
    };
    let creating = async {
        for index in 0..NEW_TOPICS {
            let topic = create_topic(&pipeline, &format!("in-new{index}"), 2).await;
            let tag = 100 + 10 * index;
            let records = [tagged_records(0, tag, 0..50), tagged_records(1, tag + 1, 0..50)].concat();
            pipeline.kafka.produce(&topic, records).await;
            wait_for_tagged_rows(&pipeline, tag, 0..50).await;
            wait_for_tagged_rows(&pipeline, tag + 1, 0..50).await;
        }
    };
    tokio::join!(producing, creating);

    for partition in 0..4 {
        wait_for_tagged_rows(&pipeline, partition, 0..601).await;
    }
    shut_down(one).await;
    shut_down(two).await;
    assert_eq!(pipeline.schema.silent_rewinds().await, 0);

    let gap: f64 = pipeline
        .schema
        .value(&format!(
            "SELECT COALESCE(max(extract(epoch FROM at - before)), 0)::float8 FROM (
                 SELECT at, lag(at) OVER (PARTITION BY partition_id ORDER BY seq) AS before FROM \"{}\" WHERE partition_id < 4 AND seq > 0) s",
            pipeline.topic
        ))
        .await;
    println!("{protocol}: the longest pause of an existing partition: {gap:.2} s");
    // A reassigned partition is claimed again, and the others keep running. The pause would be longer if the
    // new subscription revoked all partitions.
    assert!(gap < 5.0, "{protocol}: a partition paused for {gap} s");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn topics_created_under_load_are_read_once_with_classic_protocol() {
    create_topics_under_load("classic").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn topics_created_under_load_are_read_once_with_consumer_protocol() {
    create_topics_under_load("consumer").await;
}
