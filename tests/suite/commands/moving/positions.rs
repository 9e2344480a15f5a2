//! `reset --to copy` finds the position, moves a whole topic or nothing, and fences the old process.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::redis::RedisServer;
use serde_json::{Value, json};

use super::{INSERTS, MOVE, REFUSED, RUN, RUN_OLD, TwoClusters};
use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestDatabaseServer, command_output, on_all};

on_all!(
    #[ignore = "slow"]
    a_sink_moves_to_a_prefixed_copy_and_its_old_process_is_fenced,
    #[ignore = "slow"]
    a_repair_after_a_move_keeps_the_older_rows_and_totals,
);

async fn a_sink_moves_to_a_prefixed_copy_and_its_old_process_is_fenced<P: TestDatabase>() {
    let clusters = TwoClusters::<P>::new("old.", INSERTS).await;
    let TwoClusters { old, new, db, topic, copy, .. } = &clusters;
    old.produce(topic, clusters.records(0..20)).await;
    let old_process = clusters.command("--config old.toml run").start();
    eventually_within(TIMEOUT, || db.count("t"), |count| *count == 20).await;

    // One partition that is behind keeps the others from moving.
    new.produce(copy, clusters.records(6..19)).await;
    clusters.cli("check").await.assert_failure(3, "was filled from another Kafka cluster");
    clusters.cli(MOVE).await.assert_failure(REFUSED, "/1: the copy has neither the last written record");

    new.produce(copy, clusters.records(19..40).into_iter().map(|record| record.header("mirror", None))).await;
    let plan: Value = clusters.succeed(&format!("{MOVE} --dry-run --json")).await.parse().unwrap();
    let expected =
        json!({ "topic": copy, "old_topic": topic, "partition": 1, "old_offset": 10, "new_offset": 7 });
    assert_eq!((&plan["reset"][1], &plan["proven"]), (&expected, &json!(true)));
    assert_eq!(db.texts("SELECT DISTINCT topic FROM kafka_offsets").await, [topic.as_str()]);

    // The variable must not redirect the old configuration.
    let launch = clusters.command(MOVE).env("ONCESINK_KAFKA__BROKERS", new.bootstrap());
    assert!(command_output(launch.run(TIMEOUT).await).assert_success().contains("/0: from offset 10 to 7"));
    old.produce(topic, clusters.records(20..40)).await;
    old_process.wait_for_line(|line| line.text.contains("moved to a copy"), TIMEOUT).await;
    old_process.terminate();
    old_process.wait_exit(TIMEOUT).await;
    clusters.assert_rows(20, 20).await;

    let status: Vec<Value> = serde_json::from_str(&clusters.succeed("status --json").await).unwrap();
    assert_eq!(Vec::from_iter(status.iter().map(|row| row["lag_records"].as_i64().unwrap())), [10, 10, 0]);
    assert!(clusters.succeed("events").await.contains("proven by comparing"));
    clusters.succeed(RUN).await;
    clusters.assert_rows(40, 40).await;
    clusters.cli(MOVE).await.assert_failure(REFUSED, "there are no offsets to move");
}

async fn a_repair_after_a_move_keeps_the_older_rows_and_totals<P: TestDatabase>() {
    let mappings = "[[sinks.shop.table]]\ntable = 't'\n[[sinks.shop.table]]\ntable = 'keyed'\n\
                    mode = 'upsert'\ndelete = 'none'\nkey_from = 'value'\n\
                    [[sinks.shop.table]]\ntable = 'totals'\ncolumns.p = 'partition'\n\
                    columns.n = { from = 'value.id', add = true }";
    for prefix in ["", "old."] {
        let clusters = TwoClusters::<P>::new(prefix, mappings).await;
        let db = &clusters.db;
        db.execute("CREATE TABLE keyed (id integer PRIMARY KEY)").await;
        db.execute("CREATE TABLE totals (p integer PRIMARY KEY, n bigint)").await;
        clusters.write_half().await;
        clusters.succeed(MOVE).await;
        clusters.succeed(RUN).await;
        clusters.succeed("verify --allow-unverified").await;

        db.execute("DELETE FROM keyed WHERE id = 30").await;
        let repair = clusters.cli("verify --repair --yes --allow-unverified --reason test").await;
        assert_eq!(db.count("keyed").await, 40, "{prefix}: {}{}", repair.out, repair.err);
        assert_eq!(db.number("SELECT n FROM totals WHERE p = 1").await, 400);
        clusters.assert_rows(40, 40).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_is_refused_if_a_batch_commits_during_the_search() {
    let clusters = TwoClusters::<Schema>::new("", INSERTS).await;
    let db = &clusters.db;
    clusters.write_half().await;
    let mut writer = db.foreign().await;
    Schema::run(&mut writer, "BEGIN; UPDATE kafka_offsets SET last_offset = 11 WHERE partition_id = 1").await;

    let reset = clusters.command(MOVE).start();
    let waiting =
        "SELECT count(*) FROM pg_locks WHERE locktype = 'tuple' AND relation = 'kafka_offsets'::regclass";
    eventually_within(TIMEOUT, || db.number(waiting), |count| *count > 0).await;
    Schema::run(&mut writer, "COMMIT").await;

    assert_eq!(reset.wait_exit(TIMEOUT).await, REFUSED);
    assert!(reset.text().contains("changed during the search"), "{}", reset.text());
    assert_eq!(db.number("SELECT last_offset FROM kafka_offsets WHERE partition_id = 0").await, 10);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_redis_counter_moves_to_a_copy_and_back() {
    for prefix in ["", "old."] {
        let redis = RedisServer::start_with(&[]);
        let mut clusters = TwoClusters::<Sqlite>::new(prefix, INSERTS).await;
        clusters.target = format!("kind = 'redis', url = '{}'", redis.url());
        clusters.lines = "[[sinks.shop.operations]]\ncommand = 'incrby'\nkey = 'count'".to_owned();
        clusters.write_half().await;
        clusters.cli("status").await.assert_failure(0, "--to copy");
        clusters.cli("reset @ --to earliest --dry-run").await.assert_failure(REFUSED, "copied records");

        clusters.succeed(MOVE).await;
        assert_ne!(clusters.cli(RUN_OLD).await.code, 0);
        clusters.succeed(RUN).await;
        assert_eq!(redis.query::<i64>(&["GET", "count"]), 40);

        clusters.old.produce(&clusters.topic, clusters.records(40..50)).await;
        clusters.succeed("--config old.toml reset shop --to copy --from oncesink.toml --reason back").await;
        clusters.succeed(RUN_OLD).await;
        assert_eq!(redis.query::<i64>(&["GET", "count"]), 50);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn all_topics_move_although_their_last_records_have_expired() {
    let mut clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.pattern = Some(format!("^{}.*", clusters.topic));
    let TwoClusters { old, new, topic, .. } = &clusters;
    let idle = format!("{topic}_idle");
    for kafka in [*old, &**new] {
        kafka.create_topic(&idle, 2, &[]).await;
    }
    old.produce(&idle, clusters.records(100..110)).await;
    new.produce_committed(&idle, clusters.records(104..110)).await;
    clusters.write_half().await;
    old.delete_records(topic, 0, 10).await;
    old.delete_records(&idle, 0, 5).await;

    assert!(clusters.succeed(MOVE).await.contains("The positions are unproven"));
    clusters.cli(RUN_OLD).await.assert_failure(4, "another Kafka cluster");
    clusters.succeed(RUN).await;
    clusters.assert_rows(50, 50).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_faulty_copy_is_reported_with_the_setting_of_the_mirror() {
    let mut clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.write_half().await;
    clusters.old.produce_aborted(&clusters.topic, clusters.records(40..44)).await;
    clusters.old.wait_decided(&clusters.topic).await;
    let wrong_cluster = "reset shop --to copy --from oncesink.toml --dry-run";
    clusters.cli(wrong_cluster).await.assert_failure(REFUSED, "do not belong to the cluster at");

    let line = format!("{MOVE} --old-topic {}", clusters.topic);
    for (name, partitions, timestamps, further, setting) in [
        ("aborted", 3, "CreateTime", 40..44, "consumer.isolation.level=read_committed"),
        ("narrow", 2, "CreateTime", 0..0, "refresh.topics.enabled"),
        ("restamped", 3, "LogAppendTime", 0..0, "message.timestamp.type=CreateTime"),
        ("repeated", 3, "CreateTime", 36..40, "exactly.once.source.support=enabled"),
    ] {
        clusters.copy = name.to_owned();
        clusters.new.create_topic(name, partitions, &[("message.timestamp.type", timestamps)]).await;
        clusters
            .new
            .produce(name, clusters.records(6..40).into_iter().chain(clusters.records(further)))
            .await;
        clusters.cli(&line).await.assert_failure(REFUSED, setting);
    }

    assert!(clusters.succeed(&format!("{line} --write-again")).await.contains("the copy repeats records"));
    clusters.succeed(RUN).await;
    clusters.assert_rows(44, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_operator_can_confirm_equal_offsets() {
    let clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.new.produce(&clusters.copy, clusters.records(0..6)).await;
    clusters.write_half().await;

    clusters.cli("reset @ --to stored --dry-run").await.assert_failure(REFUSED, "--to copy --same-offsets");
    let output = clusters.succeed("reset shop --to copy --same-offsets --reason test").await;
    assert!(output.contains("stays at offset 10"), "{output}");
    clusters.succeed(RUN).await;
    clusters.assert_rows(40, 40).await;
}
