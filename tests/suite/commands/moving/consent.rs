//! No move duplicates or overwrites data unless the operator has accepted that.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::scrape::Http;

use super::{INSERTS, MOVE, REFUSED, RUN, RUN_OLD, TwoClusters};
use crate::harness::{Sqlite, TIMEOUT, TestDatabase, on_all};

on_all!(
    #[ignore = "slow"]
    reused_offsets_overwrite_neither_rows_nor_dead_letters,
    #[ignore = "slow"]
    event_ids_do_not_protect_a_return_to_the_original,
);

const FAILOVER: &str = "reset shop --to copy --reason test";
const START_OVER: &str = "reset @ --to earliest --reason test";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn another_cluster_is_named_and_a_failover_repeats_records_only_with_consent() {
    let clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.write_half().await;

    for line in ["check", "status", RUN] {
        let output = clusters.cli(line).await;
        let text = output.out + &output.err;
        assert!(
            text.contains("another Kafka cluster") && text.contains("reset shop --to copy --from"),
            "{text}"
        );
        assert!(!text.contains("created again"), "{text}");
    }

    let monitor = clusters.command("monitor --listen 127.0.0.1:0").start();
    let http = Http::of(&monitor).await;
    eventually_within(TIMEOUT, || http.get("/status"), |(_, body)| body.contains("other_cluster")).await;
    drop(monitor);

    clusters.cli(START_OVER).await.assert_failure(REFUSED, "18 copied records");
    clusters.cli(&format!("{FAILOVER} --same-offsets")).await.assert_failure(REFUSED, "Its offsets differ");
    clusters.cli(FAILOVER).await.assert_failure(REFUSED, "--write-again");

    assert!(clusters.succeed(&format!("{FAILOVER} --write-again")).await.contains("unproven"));
    clusters.succeed(RUN).await;
    clusters.assert_rows(44, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_transaction_markers_of_a_mirror_do_not_count_as_new_records() {
    let clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.new.produce_committed(&clusters.copy, clusters.records(4..6)).await;
    clusters.new.wait_decided(&clusters.copy).await;
    clusters.write_half().await;

    clusters.cli(START_OVER).await.assert_failure(REFUSED, "up to 22 copied records");
    clusters.succeed(&format!("{FAILOVER} --write-again")).await;
    clusters.succeed(RUN).await;
    clusters.assert_rows(44, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_failover_with_dedupe_needs_no_consent() {
    let clusters = TwoClusters::<Schema>::new("old.", &format!("dedupe = 'value.id'\n{INSERTS}")).await;
    clusters.write_half().await;

    clusters.succeed(FAILOVER).await;
    clusters.succeed(RUN).await;
    clusters.assert_rows(40, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_is_not_read_from_the_start_after_a_reset_has_cleared_the_stored_times() {
    let clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.write_half().await;
    clusters.succeed("--config old.toml reset @ --to latest --reason test").await;

    clusters.cli(START_OVER).await.assert_failure(REFUSED, "up to 34 copied records");
}

/// `dedupe` drops a copy of a written record, but writes the record itself again.
async fn event_ids_do_not_protect_a_return_to_the_original<P: TestDatabase>() {
    let clusters = TwoClusters::<P>::new("", &format!("dedupe = 'value.id'\n{INSERTS}")).await;

    // An earlier reset does not prevent a failover to a topic that the sink has never read.
    clusters.succeed(&format!("--config old.toml {START_OVER}")).await;
    clusters.write_half().await;
    clusters.succeed(&format!("{FAILOVER} --dry-run")).await;
    clusters.succeed(MOVE).await;

    for line in [FAILOVER, START_OVER] {
        clusters.cli(&format!("--config old.toml {line}")).await.assert_failure(REFUSED, "a second time");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn event_ids_that_contain_the_topic_do_not_protect_a_renamed_copy() {
    let lines = format!("dedupe = ['topic', 'value.id']\n{INSERTS}");
    let clusters = TwoClusters::<Schema>::new("old.", &lines).await;
    clusters.write_half().await;

    clusters.cli(FAILOVER).await.assert_failure(REFUSED, "--write-again");
    let refusal = clusters.refusal(START_OVER, "a second time").await;
    clusters.follow(&refusal.replace("OLD_CONFIG", "old.toml"), "--to copy").await.assert_success();
    clusters.succeed(RUN).await;
    clusters.assert_rows(40, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_timestamps_of_the_brokers_decide_neither_a_failover_nor_a_reset() {
    for prefix in ["", "old."] {
        let mut clusters = TwoClusters::<Sqlite>::new("unused.", INSERTS).await;
        clusters.copy = format!("{prefix}{}", clusters.topic);
        clusters.new.create_topic(&clusters.copy, 3, &[("message.timestamp.type", "LogAppendTime")]).await;
        clusters.write_half().await;

        clusters.cli(START_OVER).await.assert_failure(REFUSED, "up to 34 copied records");
        let refusal = clusters.refusal(&format!("{FAILOVER} --write-again"), "LogAppendTime").await;
        clusters.follow(&refusal, "--to earliest").await.assert_success();
        clusters.succeed(RUN).await;
        clusters.assert_rows(54, 40).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_topic_that_only_looks_like_a_copy_starts_with_the_printed_command() {
    for (name, options) in [("backdated", ""), ("shared", "into_rows = 'accept'\n")] {
        let mut clusters = TwoClusters::<Sqlite>::new("unused.", &format!("{options}{INSERTS}")).await;
        clusters.old.produce(&clusters.topic, clusters.records(20..40)).await;
        clusters.succeed(RUN_OLD).await;
        clusters.copy = name.to_owned();
        clusters.new.create_topic(name, 3, &[]).await;
        clusters.new.produce(name, clusters.records(0..20)).await;

        let log = clusters.cli(RUN).await.err;
        assert!(log.contains("may have copies"), "{log}");
        clusters.follow(&log, "--to earliest").await.assert_success();
        clusters.succeed(RUN).await;
        clusters.assert_rows(40, 40).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_topic_with_only_new_records_is_reset_without_consent() {
    let clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.old.produce(&clusters.topic, clusters.records(0..16)).await;
    clusters.succeed(RUN_OLD).await;
    clusters.new.produce(&clusters.copy, clusters.records(16..40)).await;

    clusters.succeed(START_OVER).await;
    clusters.succeed(RUN).await;
    clusters.assert_rows(40, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_copy_that_matches_a_pattern_waits_for_the_move() {
    let mut clusters = TwoClusters::<Schema>::new("old.", INSERTS).await;
    clusters.pattern = Some(format!("^.*{}$", clusters.topic));
    clusters.write_half().await;
    let TwoClusters { new, db, topic, copy, .. } = &clusters;
    new.create_topic(topic, 3, &[]).await;
    new.produce(topic, clusters.records(40..50)).await;

    let process =
        clusters.command("run").env("ONCESINK_KAFKA__TOPIC__METADATA__REFRESH__INTERVAL__MS", "1000").start();
    let held_back = async |topic: &str| {
        let message = format!("topic {topic} may have copies");
        process.wait_for_line(move |line| line.text.contains(&message), TIMEOUT).await
    };
    held_back(copy).await;
    let later_copy = format!("later.{topic}");
    new.create_topic(&later_copy, 3, &[]).await;
    held_back(&later_copy).await;
    new.delete_topic(&later_copy).await;

    let start_own_topic = format!("reset {topic} --to earliest --reason test");
    clusters.cli(&start_own_topic).await.assert_failure(REFUSED, "which may be its copy");
    clusters.cli(MOVE).await.assert_failure(REFUSED, "could be the copy of");
    clusters.assert_rows(20, 20).await;

    let output = clusters.succeed("reset shop @ --to copy --from old.toml --reason test").await;
    assert!(output.contains("--to earliest --write-again"), "{output}");
    clusters.succeed(&format!("{start_own_topic} --write-again")).await;
    eventually_within(TIMEOUT, || db.count("t"), |count| *count >= 50).await;
    clusters.assert_rows(50, 50).await;
}

async fn reused_offsets_overwrite_neither_rows_nor_dead_letters<P: TestDatabase>() {
    let lines = format!(
        "on_bad_record = 'dead-letter'\n{INSERTS}\nmode = 'upsert'\ndelete = 'none'\n\
         columns = {{ p = 'partition', o = 'offset' }}"
    );
    let clusters = TwoClusters::<P>::new("", &lines).await;
    let TwoClusters { old, db, topic, .. } = &clusters;
    db.execute("DROP TABLE t; CREATE TABLE t (id integer, p integer, o bigint, PRIMARY KEY (p, o))").await;
    old.produce(topic, [Record::to(0).timestamp(clusters.began).value(r#"{"id":99,"late":1}"#)]).await;
    clusters.write_half().await;

    let start_over = format!("{START_OVER} --write-again");
    for line in [MOVE, &start_over] {
        clusters.cli(line).await.assert_failure(REFUSED, "/0 has pending dead letters");
    }
    clusters.succeed(&format!("{MOVE} --reuse-offsets --dry-run")).await;
    db.execute("ALTER TABLE t ADD COLUMN late integer").await;
    clusters.succeed("--config old.toml dead-letters replay").await;

    clusters.cli(&start_over).await.assert_failure(REFUSED, "t.o is a key");
    let refusal = clusters.cli(MOVE).await.err;
    let (_, advice) = refusal.split_once("as in: ").expect(&refusal);
    db.execute(advice.split_once(". ").unwrap().0).await;
    clusters.succeed(MOVE).await;
    clusters.succeed(RUN).await;
    clusters.assert_rows(41, 41).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_offset_that_serves_as_a_version_is_protected_in_a_recreated_topic() {
    let lines = format!(
        "{INSERTS}\nmode = 'upsert'\ndelete = 'none'\nkey_from = 'value'\nnewer = 'o'\ncolumns.o = 'offset'"
    );
    let clusters = TwoClusters::<Sqlite>::new("", &lines).await;
    let TwoClusters { old, db, topic, .. } = &clusters;
    db.execute("DROP TABLE t; CREATE TABLE t (id integer PRIMARY KEY, o bigint)").await;
    clusters.write_half().await;
    old.delete_topic(topic).await;
    old.create_topic(topic, 3, &[]).await;

    let reset = format!("--config old.toml {START_OVER}");
    clusters.cli(&reset).await.assert_failure(REFUSED, "t.o is a key or a version");
    clusters.succeed(&format!("{reset} --reuse-offsets")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_key_with_the_timestamp_causes_only_a_warning_in_a_recreated_topic() {
    let lines = format!("{INSERTS}\ncolumns = {{ at = 'timestamp', p = 'partition', o = 'offset' }}");
    let clusters = TwoClusters::<Schema>::new("", &lines).await;
    let TwoClusters { old, db, topic, .. } = &clusters;
    db.execute(
        "DROP TABLE t; CREATE TABLE t (id int, at timestamptz, p int, o bigint, PRIMARY KEY (at, p, o))",
    )
    .await;
    clusters.write_half().await;
    clusters.cli(MOVE).await.assert_failure(REFUSED, "t.o is a key");

    old.delete_topic(topic).await;
    old.create_topic(topic, 3, &[]).await;
    let output = clusters.cli(&format!("--config old.toml {START_OVER}")).await;
    assert!(output.err.contains("both its offset and its timestamp"), "{}", output.err);
    output.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offsets_that_have_a_successor_do_not_hold_back_new_topics() {
    let mut clusters = TwoClusters::<Sqlite>::new("us-", INSERTS).await;
    clusters.pattern = Some(format!("^.*{}$", clusters.topic));
    let TwoClusters { old, new, topic, copy, .. } = &clusters;
    old.produce(topic, clusters.records(0..16)).await;
    clusters.succeed(RUN_OLD).await;
    // This clears the time of the last record.
    clusters.succeed(&format!("--config old.toml reset {topic} --to latest --reason test")).await;

    new.produce(copy, [Record::to(0).value(r#"{"id":98}"#)]).await;
    clusters
        .cli(START_OVER)
        .await
        .assert_failure(REFUSED, "If the records are not copies, add --write-again");
    let output = clusters.cli(&format!("{START_OVER} --write-again")).await;
    assert!(output.err.contains("Stop every such process"), "{}", output.err);
    output.assert_success();

    let sibling = format!("eu-{topic}");
    new.create_topic(&sibling, 1, &[]).await;
    new.produce(&sibling, [Record::to(0).value(r#"{"id":99}"#)]).await;
    clusters.succeed(RUN).await;
    clusters.assert_rows(18, 18).await;
}
