//! Tests `start = "group:NAME"`, with which a sink takes over the offsets of another consumer group.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{RUN_UNTIL_END, assert_exit, command_with_config, join_as_connect, write_as_other_program};
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    takeover_continues_from_group_offsets_and_cannot_be_repeated
);

/// Creates a pipeline that takes over from an old group, and returns it with the name of that group. Each
/// partition has ten records, and the old group has written the first six of partition 0.
async fn takeover_pipeline<P: TestDatabase>(partitions: i32) -> (TestPipeline<P>, String) {
    let mut pipeline = TestPipeline::<P>::create("moving", partitions).await;
    let old_group = format!("connect-{}", pipeline.topic);
    pipeline.sink_lines = format!("start = \"group:{old_group}\"");
    pipeline.produce(10).await;
    write_as_other_program(&pipeline, &old_group, 0, 0..6).await;
    (pipeline, old_group)
}

async fn takeover_continues_from_group_offsets_and_cannot_be_repeated<P: TestDatabase>() {
    let (pipeline, old_group) = takeover_pipeline::<P>(2).await;
    write_as_other_program(&pipeline, &old_group, 1, 0..3).await;

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;

    let renamed = pipeline.config().replace("group = \"", "group = \"new_");
    assert_exit(command_with_config(&renamed, RUN_UNTIL_END), 3, &["was taken over before"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn errors_suggest_group_start_and_check_stores_no_offsets() {
    let (mut pipeline, _) = takeover_pipeline::<Schema>(1).await;
    assert_exit(pipeline.command(&["check"]), 0, &["begin where group", "lag of 4 offsets"]).await;
    assert_exit(pipeline.command(&["reset", &pipeline.topic, "--reason", "r"]), 2, &["--to"]).await;

    // Without the option, the error of `run` suggests it.
    pipeline.sink_lines.clear();
    assert_exit(pipeline.command(RUN_UNTIL_END), 3, &["start = \"group:connect-NAME\""]).await;
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn takeover_is_refused_if_offsets_are_invalid_or_missing() {
    let (pipeline, old_group) = takeover_pipeline::<Schema>(3).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 8).await;
    pipeline.kafka.commit_offsets(&old_group, &pipeline.topic, &[(1, 11)]).await;

    let expected = [
        "/0 is at 6 but its records before 8",
        "/1 is at 11 but its log ends at 10",
        "/2 has records but no committed offset",
    ];
    let misspelled = command_with_config(&pipeline.config().replace("connect-", "conect-"), RUN_UNTIL_END);
    tokio::join!(
        assert_exit(pipeline.command(RUN_UNTIL_END), 3, &expected),
        assert_exit(misspelled, 3, &["has no offset for any topic"])
    );
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_group_with_members_is_refused() {
    for protocol in ["consumer", "classic"] {
        let (mut pipeline, old_group) = takeover_pipeline::<Schema>(1).await;
        pipeline.kafka_lines = format!("group.protocol = \"{protocol}\"\ngroup.instance.id = \"one\"");
        let member = join_as_connect(&pipeline, &old_group, protocol).await;

        for args in [&["check"], RUN_UNTIL_END] {
            assert_exit(pipeline.command(args), 3, &["still has members (1)"]).await;
        }
        assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);

        drop(member);
        pipeline.run_until_end().await;
        pipeline.assert_exactly_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sink_exits_if_old_group_becomes_active_again() {
    let (mut pipeline, old_group) = takeover_pipeline::<Schema>(1).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let member = join_as_connect(&pipeline, &old_group, "classic").await;
    assert_eq!(process.wait_exit(TIMEOUT).await, 4);
    assert!(process.text().contains("has a member again"), "{}", process.text());

    // The old group has committed since the takeover, so the sink starts only without the option.
    drop(member);
    pipeline.kafka.commit_offsets(&old_group, &pipeline.topic, &[(0, 8)]).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 3, &["/0 at 8 (stored: 10)"]).await;
    pipeline.sink_lines.clear();
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partitions_and_topics_added_after_takeover_start_at_beginning() {
    let (pipeline, _) = takeover_pipeline::<Schema>(1).await;
    let topic = &pipeline.topic;
    let later = format!("{}_later", pipeline.topic);
    let config =
        pipeline.config().replace("topics = [\"", &format!("table.table = \"{topic}\"\ntopics = [\"^"));

    // Partition 1 is empty at the takeover, so the old group has no offset for it.
    pipeline.kafka.grow(topic, 2).await;
    tokio::join!(
        assert_exit(command_with_config(&config, RUN_UNTIL_END), 0, &[]),
        assert_exit(command_with_config(&config, RUN_UNTIL_END), 0, &[])
    );
    pipeline.assert_exactly_once().await;

    pipeline.kafka.grow(topic, 3).await;
    pipeline.kafka.create_topic(&later, 1, &[]).await;
    let record = |partition| Record::to(partition).value("{\"seq\":0}");
    pipeline.kafka.produce(topic, [record(1), record(2)]).await;
    pipeline.kafka.produce(&later, [record(0)]).await;
    assert_exit(command_with_config(&config, RUN_UNTIL_END), 0, &[]).await;
    assert_eq!(pipeline.schema.count(topic).await, 13);
}

/// The default time zone of the MySQL test server is +05:00.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_takeover_warns_if_the_mysql_server_is_not_in_utc() {
    const FIX: &str = "set zone = \"+05:00\"";
    let (mut pipeline, old_group) = takeover_pipeline::<Mysql>(1).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD built timestamp NULL", pipeline.topic)).await;

    let start = format!("start = 'group:{old_group}'");
    pipeline.sink_lines = format!("{start}\ntable.zone = 'UTC'");
    assert_exit(pipeline.command(&["check"]), 0, &["WARN", ".built: times without an offset", FIX]).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 0, &[FIX]).await;

    let imported = "convert_like = 'confluent-jdbc', zone = 'Asia/Bangkok', connector_zone = 'Asia/Bangkok'";
    pipeline.sink_lines = format!("{start}\ntable = {{ {imported} }}");
    assert_exit(pipeline.command(&["check"]), 0, &["WARN", FIX]).await;

    for lines in [format!("{start}\ntable.zone = '+05:00'"), "table.zone = 'UTC'".to_owned()] {
        pipeline.sink_lines = lines;
        let (code, output) = pipeline.command(&["check"]).run(TIMEOUT).await;
        assert!(
            code == 0 && output.iter().all(|line| !line.text.contains("set zone")),
            "{}",
            pipeline.sink_lines
        );
    }
}

/// Creates a pipeline with `create = true`, which writes the topic `TOPIC` to the table `copy_TOPIC`. It
/// produces two records to the topic with each of these suffixes.
async fn pipeline_that_creates_tables(suffixes: &[&str]) -> TestPipeline {
    let mut pipeline = TestPipeline::<Schema>::create("creating", 1).await;
    pipeline.sink_lines = "table = { table = 'copy_${topic}', create = true }".to_owned();
    let value = r#"{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":1}}"#;
    for suffix in suffixes {
        let topic = format!("{}{suffix}", pipeline.topic);
        if !suffix.is_empty() {
            pipeline.kafka.create_topic(&topic, 1, &[]).await;
        }
        pipeline.kafka.produce(&topic, [Record::to(0).value(value), Record::to(0).value(value)]).await;
    }
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_takeover_in_the_middle_of_a_topic_creates_no_table() {
    let pipeline = pipeline_that_creates_tables(&["", "_unread"]).await;
    let topic = &pipeline.topic;
    let old_group = format!("connect-{}", pipeline.topic);
    let config =
        pipeline.config().replace("topics = [\"", &format!("start = 'group:{old_group}'\ntopics = [\"^"));
    // The old group has read everything, so the sink writes no batch that would note the table as in use.
    pipeline.kafka.commit_offsets(&old_group, topic, &[(0, 2)]).await;
    pipeline.kafka.commit_offsets(&old_group, &format!("{topic}_unread"), &[(0, 0)]).await;

    let missing = format!("copy_{topic} does not exist, and is not created");
    let expected = [missing.as_str(), "in the middle"];
    tokio::join!(
        assert_exit(command_with_config(&config, &["check"]), 3, &expected),
        assert_exit(command_with_config(&config, RUN_UNTIL_END), 3, &expected)
    );
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);

    pipeline.schema.execute(&format!("CREATE TABLE copy_{topic} (id integer)")).await;
    assert_exit(command_with_config(&config, RUN_UNTIL_END), 0, &[]).await;
    assert_eq!(pipeline.schema.count(&format!("copy_{topic}_unread")).await, 2);

    pipeline.schema.execute(&format!("DROP TABLE copy_{topic}")).await;
    assert_exit(command_with_config(&config, &["check"]), 3, &["was in use and is gone"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn adopted_offsets_create_no_table() {
    let pipeline = pipeline_that_creates_tables(&[""]).await;
    let adopted = "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset)";
    pipeline.schema.execute(&format!("{adopted} VALUES ('{0}', '{0}', 0, 1)", pipeline.topic)).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 3, &["does not exist, and is not created"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_handover_options_are_rejected_with_line_number() {
    let sqlite_sink = "topics = ['t']\ntarget = { kind = 'sqlite', url = 'sqlite:s.db' }";
    let kafka_sink = "topics = ['t']\ntarget = { kind = 'kafka', topic = 'u' }";
    let relay = "topic = 't'\nsource = { kind = 'postgres', url = 'postgres://db/shop' }";

    for (section, option, rest, expected) in [
        ("sinks", "start = 'group:'", sqlite_sink, "after the colon"),
        ("sinks", "start = 'connect-s'", sqlite_sink, "or a group like"),
        ("sinks", "start = 'group:oncesink-s'", sqlite_sink, "own consumer group"),
        ("sinks", "on_expired = 'group:g'", sqlite_sink, "unknown value"),
        ("sinks", "start = 'group:g'", kafka_sink, "set group to that program's group"),
        ("sinks", "start = 'none'", &kafka_sink.replace("'t'", "'^t'"), "list the topics by name"),
        ("sinks", "mirror_offsets = true", kafka_sink, "always commits its offsets"),
        ("relays", "start = 'group:g'", relay, "unknown option"),
        ("relays", "mirror_offsets = true", relay, "unknown option"),
    ] {
        let config = format!("kafka.brokers = 'k:1'\n[{section}.s]\n{option}\n{rest}");
        assert_exit(
            command_with_config(&config, &["config", "--resolved"]),
            2,
            &["oncesink.toml:3", expected],
        )
        .await;
    }
}
