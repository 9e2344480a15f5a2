//! `start = "group:NAME"`.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{RUN, ends, member, with_file, written_by};
use crate::harness::{Mysql, PATIENCE, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    it_goes_on_where_the_group_stopped_and_only_once
);

/// Ten records in each partition, of which the old group has written six of the first.
async fn moving<P: TestDatabase>(partitions: i32) -> (TestPipeline<P>, String) {
    let mut pipeline = TestPipeline::<P>::of("moving", partitions).await;
    let old = format!("connect-{}", pipeline.topic);
    pipeline.sink_lines = format!("start = \"group:{old}\"");
    pipeline.produce(10).await;
    written_by(&pipeline, &old, 0, 0..6).await;
    (pipeline, old)
}

async fn it_goes_on_where_the_group_stopped_and_only_once<P: TestDatabase>() {
    let (pipeline, old) = moving::<P>(2).await;
    written_by(&pipeline, &old, 1, 0..3).await;
    pipeline.run_until_end().await;
    pipeline.each_once().await;
    let renamed = pipeline.config().replace("group = \"", "group = \"new_");
    ends(with_file(&renamed, RUN), 3, &["was taken over before"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn refusals_name_it_and_check_takes_nothing() {
    let (mut pipeline, _) = moving::<Schema>(1).await;
    ends(pipeline.command(&["check"]), 0, &["begin where group", "lag of 4 offsets"]).await;
    ends(pipeline.command(&["reset", &pipeline.topic, "--reason", "r"]), 2, &["--to"]).await;
    pipeline.sink_lines.clear();
    ends(pipeline.command(RUN), 3, &["start = \"group:connect-NAME\""]).await;
    let place = format!("{}/0", pipeline.topic);
    ends(pipeline.command(&["reset", &place, "--to", "6", "--reason", "r"]), 1, &["start = \"group:NAME\""])
        .await;
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_offset_is_guessed() {
    let (pipeline, old) = moving::<Schema>(3).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 8).await;
    pipeline.kafka.commit_offsets(&old, &pipeline.topic, &[(1, 11)]).await;
    let says = [
        "/0 is at 6 but its records before 8",
        "/1 is at 11 but its log ends at 10",
        "/2 has records but no committed offset",
    ];
    let misspelled = with_file(&pipeline.config().replace("connect-", "conect-"), RUN);
    tokio::join!(
        ends(pipeline.command(RUN), 3, &says),
        ends(misspelled, 3, &["has no offset for any topic"])
    );
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_group_with_members_is_refused() {
    for protocol in ["consumer", "classic"] {
        let (mut pipeline, old) = moving::<Schema>(1).await;
        pipeline.kafka_lines = format!("group.protocol = \"{protocol}\"\ngroup.instance.id = \"one\"");
        let member = member(&pipeline, &old, protocol).await;
        for verb in [&["check"], RUN] {
            ends(pipeline.command(verb), 3, &["still has members (1)"]).await;
        }
        assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);
        drop(member);
        pipeline.run_until_end().await;
        pipeline.each_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_group_that_comes_back_ends_the_sink() {
    let (mut pipeline, old) = moving::<Schema>(1).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let member = member(&pipeline, &old, "classic").await;
    assert_eq!(process.wait_exit(PATIENCE).await, 4);
    assert!(process.text().contains("has a member again"), "{}", process.text());
    drop(member);
    pipeline.kafka.commit_offsets(&old, &pipeline.topic, &[(0, 8)]).await;
    ends(pipeline.command(RUN), 3, &["/0 at 8 (stored: 10)"]).await;
    pipeline.sink_lines.clear();
    pipeline.run_until_end().await;
    pipeline.each_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partitions_and_matches_that_come_later_begin_at_their_beginning() {
    let (pipeline, _) = moving::<Schema>(1).await;
    let (topic, later) = (&pipeline.topic, format!("{}_later", pipeline.topic));
    let file =
        pipeline.config().replace("topics = [\"", &format!("table.table = \"{topic}\"\ntopics = [\"^"));
    // Empty at the move, and so never committed.
    pipeline.kafka.grow(topic, 2).await;
    tokio::join!(ends(with_file(&file, RUN), 0, &[]), ends(with_file(&file, RUN), 0, &[]));
    pipeline.each_once().await;
    pipeline.kafka.grow(topic, 3).await;
    pipeline.kafka.create_topic(&later, 1, &[]).await;
    let record = |partition| Record::to(partition).value("{\"seq\":0}");
    pipeline.kafka.produce(topic, [record(1), record(2)]).await;
    pipeline.kafka.produce(&later, [record(0)]).await;
    ends(with_file(&file, RUN), 0, &[]).await;
    assert_eq!(pipeline.schema.count(topic).await, 13);
}

/// The default time zone of the MySQL test server is +05:00.
#[tokio::test(flavor = "multi_thread")]
async fn a_takeover_warns_if_the_mysql_server_is_not_in_utc() {
    const FIX: &str = "set zone = \"+05:00\"";
    let (mut pipeline, old) = moving::<Mysql>(1).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD built timestamp NULL", pipeline.topic)).await;
    let start = format!("start = 'group:{old}'");
    pipeline.sink_lines = format!("{start}\ntable.zone = 'UTC'");
    ends(pipeline.command(&["check"]), 0, &["WARN", ".built: times without an offset", FIX]).await;
    ends(pipeline.command(RUN), 0, &[FIX]).await;
    let imported = "convert_like = 'confluent-jdbc', zone = 'Asia/Bangkok', connector_zone = 'Asia/Bangkok'";
    pipeline.sink_lines = format!("{start}\ntable = {{ {imported} }}");
    ends(pipeline.command(&["check"]), 0, &["WARN", FIX]).await;

    for lines in [format!("{start}\ntable.zone = '+05:00'"), "table.zone = 'UTC'".to_owned()] {
        pipeline.sink_lines = lines;
        let (code, output) = pipeline.command(&["check"]).run(PATIENCE).await;
        assert!(
            code == 0 && output.iter().all(|line| !line.text.contains("set zone")),
            "{}",
            pipeline.sink_lines
        );
    }
}

/// A sink with `create = true`, whose table for the topic `TOPIC` is `copy_TOPIC`, and two records in the
/// topics with these suffixes.
async fn creating(topics: &[&str]) -> TestPipeline {
    let mut pipeline = TestPipeline::<Schema>::of("creating", 1).await;
    pipeline.sink_lines = "table = { table = 'copy_${topic}', create = true }".to_owned();
    let value = r#"{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":1}}"#;
    for suffix in topics {
        let topic = format!("{}{suffix}", pipeline.topic);
        if !suffix.is_empty() {
            pipeline.kafka.create_topic(&topic, 1, &[]).await;
        }
        pipeline.kafka.produce(&topic, [Record::to(0).value(value), Record::to(0).value(value)]).await;
    }
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn a_takeover_in_the_middle_of_a_topic_creates_no_table() {
    let pipeline = creating(&["", "_unread"]).await;
    let (topic, old) = (&pipeline.topic, format!("connect-{}", pipeline.topic));
    let file = pipeline.config().replace("topics = [\"", &format!("start = 'group:{old}'\ntopics = [\"^"));
    // The old group has read everything, so the sink writes no batch that would note the table as in use.
    pipeline.kafka.commit_offsets(&old, topic, &[(0, 2)]).await;
    pipeline.kafka.commit_offsets(&old, &format!("{topic}_unread"), &[(0, 0)]).await;
    let missing = format!("copy_{topic} does not exist, and is not created");
    let says = [missing.as_str(), "in the middle"];
    tokio::join!(ends(with_file(&file, &["check"]), 3, &says), ends(with_file(&file, RUN), 3, &says));
    assert_eq!(pipeline.schema.count("kafka_offsets").await, 0);

    pipeline.schema.execute(&format!("CREATE TABLE copy_{topic} (id integer)")).await;
    ends(with_file(&file, RUN), 0, &[]).await;
    assert_eq!(pipeline.schema.count(&format!("copy_{topic}_unread")).await, 2);
    pipeline.schema.execute(&format!("DROP TABLE copy_{topic}")).await;
    ends(with_file(&file, &["check"]), 3, &["was in use and is gone"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn adopted_offsets_create_no_table() {
    let pipeline = creating(&[""]).await;
    let adopted = "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset)";
    pipeline.schema.execute(&format!("{adopted} VALUES ('{0}', '{0}', 0, 1)", pipeline.topic)).await;
    ends(pipeline.command(RUN), 3, &["does not exist, and is not created"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_that_cannot_be_followed_are_refused_with_their_line() {
    let (table, topic) = (
        "topics = ['t']\ntarget = { kind = 'sqlite', url = 'sqlite:s.db' }",
        "topics = ['t']\ntarget = { kind = 'kafka', topic = 'u' }",
    );
    let relay = "topic = 't'\nsource = { kind = 'postgres', url = 'postgres://db/shop' }";
    for (top, key, rest, says) in [
        ("sinks", "start = 'group:'", table, "after the colon"),
        ("sinks", "start = 'connect-s'", table, "or a group like"),
        ("sinks", "start = 'group:oncesink-s'", table, "own consumer group"),
        ("sinks", "on_expired = 'group:g'", table, "unknown value"),
        ("sinks", "start = 'group:g'", topic, "set group to that program's group"),
        ("sinks", "mirror_offsets = true", topic, "always commits its offsets"),
        ("relays", "start = 'group:g'", relay, "unknown option"),
        ("relays", "mirror_offsets = true", relay, "unknown option"),
    ] {
        let file = format!("kafka.brokers = 'k:1'\n[{top}.s]\n{key}\n{rest}");
        ends(with_file(&file, &["config", "--resolved"]), 2, &["oncesink.toml:3", says]).await;
    }
}
