//! `/startedz` passes only if the new process could take over from the old ones.

use std::time::Duration;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, Consumer};
use tokio::task::block_in_place;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

const PROTOCOLS: [&str; 2] = ["", "group.protocol = 'consumer'"];

/// Waits for this reason, and asserts that the probe does not pass before it appears.
async fn wait_until_halted(process: &Process, reason: &str) {
    let http = Http::of(process).await;
    let is_final = |(status, text): &(u16, String)| *status == 200 || text.contains(reason);
    let (status, text) = eventually_within(TIMEOUT, || http.get("/startedz"), is_final).await;
    assert_eq!(status, 503, "{text}");
}

async fn wait_until_started(process: &Process) {
    let http = Http::of(process).await;
    eventually_within(TIMEOUT, || http.get("/startedz"), |(status, _)| *status == 200).await;
}

/// Joins a group with the client id and the assignor of a connector's task.
async fn connector(pipeline: &TestPipeline, group: &str) -> BaseConsumer {
    let mut config = pipeline.kafka.client_config();
    config.set("group.id", group).set("client.id", "connector-consumer-orders-0");
    let consumer: BaseConsumer = config.create().unwrap();
    consumer.subscribe(&[&pipeline.topic]).unwrap();

    let has_joined = async || {
        consumer.poll(Duration::ZERO);
        (consumer.assignment().unwrap().count() > 0).then_some(())
    };
    eventually(TIMEOUT, has_joined).await;
    consumer
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_with_another_table_halts() {
    let mut pipeline = TestPipeline::new("rollout_table", 1).await;
    pipeline.produce(1).await;
    let _old = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute(&format!("CREATE TABLE orders_v2 (LIKE \"{}\")", pipeline.topic)).await;
    pipeline.sink_lines = "table.table = 'orders_v2'".to_owned();
    let new = pipeline.run();
    wait_until_halted(&new, "orders_v2").await;

    pipeline.cli("reset @ --to stored --reason renamed").await.assert_success();
    wait_until_started(&new).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_halted_process_takes_only_the_partitions_that_it_can_write() {
    let mut pipeline = TestPipeline::new("rollout_harmless", 4).await;
    pipeline.produce(1).await;
    let _old = pipeline.run();
    pipeline.wait_for_all_rows().await;

    // The new process has another table for the old topic, and one more topic.
    let added = pipeline.kafka.topic("rollout_added", 1).await;
    for table in [format!("{}_v2", pipeline.topic), format!("{added}_v2")] {
        pipeline.schema.execute(&format!("CREATE TABLE \"{table}\" (LIKE \"{}\")", pipeline.topic)).await;
    }
    pipeline.kafka.produce(&added, [Record::to(0).value(crate::harness::row(0, 0))]).await;
    let config = pipeline
        .config()
        .replace("topics = [", &format!("table.table = '${{topic}}_v2'\ntopics = [\"{added}\", "));
    let with_new_file = |arguments: &[&str]| pipeline.command(arguments).file("oncesink.toml", &config);
    let new = with_new_file(&["run"]).start();
    let confirm = with_new_file(&["reset", &pipeline.topic, "--to", "stored", "--reason", "renamed"]);
    wait_until_halted(&new, "sink differs").await;

    // It has joined the group, and the old process still writes all four partitions.
    let added_rows = format!("\"{added}_v2\"");
    eventually_within(TIMEOUT, || pipeline.schema.count(&added_rows), |rows| *rows == 1).await;
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
    pipeline.cli("status --check").await.assert_success();

    let (code, lines) = confirm.run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    wait_until_started(&new).await;

    // The old process is refused now, and gives up all partitions although it keeps running.
    pipeline.produce(1).await;
    let renamed_rows = format!("\"{}_v2\"", pipeline.topic);
    eventually_within(TIMEOUT, || pipeline.schema.count(&renamed_rows), |rows| *rows == 4).await;
    assert_eq!(pipeline.count().await, 24);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_process_that_gives_up_a_topic_waits_for_an_unreadable_secret() {
    let mut pipeline = TestPipeline::new("rollout_secret", 1).await;
    pipeline.produce(1).await;
    let launch = pipeline.command(&["run"]).env("ONCESINK_KAFKA__CLIENT__ID", "${file:secret}");
    let old = launch.file("secret", "ledger").start();
    pipeline.wait_for_all_rows().await;

    let secret = old.folder().join("secret");
    std::fs::remove_file(&secret).unwrap();
    pipeline.schema.execute(&format!("CREATE TABLE orders_v2 (LIKE \"{}\")", pipeline.topic)).await;
    pipeline.sink_lines = "table.table = 'orders_v2'".to_owned();
    pipeline.cli("reset @ --to stored --reason renamed").await.assert_success();
    let is_retry = |text: &str| text.contains("client.id") && text.contains("trying again");
    old.wait_for_line(move |line| is_retry(&line.text), TIMEOUT).await;

    std::fs::write(&secret, "ledger").unwrap();
    pipeline.sink_lines.clear();
    pipeline.cli("reset @ --to stored --reason undone").await.assert_success();
    pipeline.produce(1).await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_halted_process_reports_the_partitions_that_nobody_reads_as_refused() {
    let mut pipeline = TestPipeline::new("rollout_alone", 2).await;
    pipeline.produce(1).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute(&format!("CREATE TABLE orders_v2 (LIKE \"{}\")", pipeline.topic)).await;
    pipeline.sink_lines = "table.table = 'orders_v2'".to_owned();
    let new = pipeline.run();
    let http = Http::of(&new).await;
    let refused = |(_, text): &(u16, String)| text.matches("state=\"refused\"} 1").count() == 2;
    eventually_within(TIMEOUT, || http.get("/metrics"), refused).await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |(status, _)| *status == 503).await;

    let (_, refusal) = http.get("/startedz").await;
    assert_eq!(refusal.matches("sink differs").count(), 1, "{refusal}");

    let status = async || pipeline.cli("status").await.assert_success();
    eventually_within(TIMEOUT, status, |text| text.contains("sink differs") && text.contains("--to stored"))
        .await;

    pipeline.cli("reset @ --to stored --reason renamed").await.assert_success();
    pipeline.produce(3).await;
    eventually_within(TIMEOUT, || pipeline.schema.count("orders_v2"), |rows| *rows == 6).await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |(status, _)| *status == 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_halted_process_does_not_take_a_rebalance_for_a_group_without_readers() {
    let mut pipeline = TestPipeline::new("rollout_rebalance", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 120000".to_owned();
    pipeline.produce(1).await;
    let old = pipeline.run();
    pipeline.wait_for_all_rows().await;

    // When the owner leaves, the rebalance lasts as long as the standby does not answer.
    let standby = pipeline.run();
    wait_until_started(&standby).await;
    standby.freeze();
    old.terminate();
    assert_eq!(old.wait_exit(TIMEOUT).await, 0);

    let client: BaseConsumer = pipeline.kafka.client_config().create().unwrap();
    let is_rebalancing = async || {
        let list = block_in_place(|| client.fetch_group_list(Some(&pipeline.topic), TIMEOUT)).ok()?;
        list.groups().iter().any(|group| group.state() == "PreparingRebalance").then_some(())
    };
    eventually(TIMEOUT, is_rebalancing).await;

    pipeline.schema.execute(&format!("CREATE TABLE orders_v2 (LIKE \"{}\")", pipeline.topic)).await;
    pipeline.sink_lines = "table.table = 'orders_v2'".to_owned();
    let new = pipeline.run();
    wait_until_halted(&new, "sink differs").await;

    let (_, metrics) = Http::of(&new).await.get("/metrics").await;
    assert!(!metrics.contains("state=\"refused\"} 1"), "{metrics}");
}

async fn a_renamed_sink_halts_until_its_reset<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("rollout_name", 1).await;
    pipeline.produce(1).await;
    pipeline.run_until_end().await;

    let config = pipeline.config().replace("sinks.ledger", "sinks.journal");
    let renamed = |arguments: &[&str]| pipeline.command(arguments).file("oncesink.toml", &config);
    let new = renamed(&["run"]).start();
    wait_until_halted(&new, &format!("reset journal {} --to stored", pipeline.topic)).await;

    let reset = renamed(&["reset", &pipeline.topic, "--to", "stored", "--reason", "renamed"]);
    let (code, lines) = reset.run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    wait_until_started(&new).await;
}

on_all!(
    #[slow_on(mysql, sqlite)]
    a_renamed_sink_halts_until_its_reset
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_forbidden_group_halts_until_it_is_granted() {
    for protocol in PROTOCOLS {
        let mut pipeline = TestPipeline::new("rollout_group", 1).await;
        pipeline.kafka_lines = protocol.to_owned();
        let allow = |user| ["--allow-principal", user, "--operation", "Read", "--group", &pipeline.topic];
        pipeline.kafka.acls(&allow("User:other")).await;

        let new = pipeline.run();
        wait_until_halted(&new, "Grant READ on the group").await;

        pipeline.kafka.acls(&allow("User:ANONYMOUS")).await;
        wait_until_started(&new).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_without_partitions_passes() {
    for protocol in PROTOCOLS {
        let mut pipeline = TestPipeline::new("rollout_standby", 1).await;
        pipeline.kafka_lines = protocol.to_owned();
        pipeline.produce(1).await;
        let _old = pipeline.run();
        pipeline.wait_for_all_rows().await;

        wait_until_started(&pipeline.run()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_and_stopped_partitions_pass() {
    let pipeline = TestPipeline::new("rollout_halted", 2).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no JSON")]).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "stopped");
    pipeline.cli("pause @/1 --reason maintenance").await.assert_success();

    wait_until_started(&pipeline.run()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_whose_topic_does_not_exist_yet_passes() {
    let pipeline = TestPipeline::new("rollout_no_topic", 1).await;
    pipeline.kafka.delete_topic(&pipeline.topic).await;

    wait_until_started(&pipeline.run()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sinks_that_wait_for_kafka_connect_pass() {
    let pipeline = TestPipeline::new("rollout_connect", 1).await;
    let _connector = connector(&pipeline, &pipeline.topic).await;

    // One sink has the connector's group, and the other one is going to take over its offsets.
    let TestPipeline { topic, url, .. } = &pipeline;
    pipeline.schema.execute(&format!("CREATE TABLE copy (LIKE \"{topic}\")")).await;
    let successor = format!(
        "[sinks.successor]\ntopics = ['{topic}']\ngroup = '{topic}_new'\nstart = 'group:{topic}'\n\
         table.table = 'copy'\ntarget = {{ kind = 'postgres', url = '{url}' }}\n"
    );
    let new = pipeline.command(&["run"]).file("oncesink.toml", &(pipeline.config() + &successor)).start();

    wait_until_started(&new).await;
    let (status, reason) = Http::of(&new).await.get("/readyz").await;
    assert!(status == 503 && reason.contains("still has members"), "{status}: {reason}");
}
