//! A sink that has moved to a prefixed copy also reads the new cluster's own topic, and then moves back.

use oncesink_test_support::redis::RedisServer;

use super::{INSERTS, MOVE, REFUSED, RUN, RUN_OLD, TwoClusters};
use crate::harness::{Sqlite, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, postgres)]
    a_move_back_before_the_producers_have_moved_writes_nothing_twice
);

const MOVE_BACK: &str = "--config old.toml reset shop --to copy --from oncesink.toml --reason test";
const PROVEN: &str = "The positions are proven";

/// Moves the sink to the copy, and writes its records. The new cluster's own topic is empty and has no
/// offsets.
async fn move_sink<P: TestDatabase>(clusters: &mut TwoClusters<P>) {
    clusters.write_half().await;
    clusters.succeed(MOVE).await;
    clusters.succeed(RUN).await;

    clusters.new.create_topic(&clusters.topic, 3, &[]).await;
    clusters.pattern = Some(format!("^.*{}$", clusters.topic));
}

/// Starts the new cluster's own topic with the command in the manual. `check` cannot tell a move from a loss,
/// so it does not print that command.
async fn start_own_topic<P: TestDatabase>(clusters: &TwoClusters<P>) {
    let check = clusters.cli("check").await;
    assert!(check.code == 3 && check.out.contains("were moved to a copy"), "{}", check.out);
    assert!(!check.out.contains("--to earliest"), "{}", check.out);

    let start = format!("reset shop {} --to earliest --write-again --reason test", clusters.topic);
    clusters.succeed(&start).await;
    clusters.succeed(RUN).await;
}

/// Moves back with the command that the refusal prints for the copy, and writes ten more records.
async fn return_from_copy<P: TestDatabase>(clusters: &TwoClusters<P>) {
    let refusal = clusters.refusal(MOVE_BACK, "could be the copy of several topics").await;
    let output = clusters.follow(&refusal, "--old-topic old.").await.assert_success();
    assert!(output.contains(PROVEN) && output.contains("from which the sink has read nothing"), "{output}");

    clusters.old.produce(&clusters.topic, clusters.records(40..50)).await;
    clusters.succeed(RUN_OLD).await;
}

async fn a_move_back_before_the_producers_have_moved_writes_nothing_twice<P: TestDatabase>() {
    let mut clusters = TwoClusters::<P>::new("old.", INSERTS).await;
    move_sink(&mut clusters).await;
    start_own_topic(&clusters).await;

    // Every way to take the empty topic for the original is refused.
    let topic = &clusters.topic;
    let failover = "--config old.toml reset shop --to copy --dry-run";
    for (line, message) in [
        (failover.to_owned(), "could be the copy of several topics"),
        (format!("{failover} --old-topic {topic}"), "--write-again"),
        (format!("{MOVE_BACK} --old-topic {topic}"), "the original has no records"),
        (format!("--config old.toml reset {topic} --to earliest --dry-run"), "up to 40 copied records"),
    ] {
        clusters.cli(&line).await.assert_failure(REFUSED, message);
    }

    return_from_copy(&clusters).await;
    clusters.assert_rows(50, 50).await;
    clusters.succeed("--config old.toml verify --allow-unverified").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_redis_counter_moves_back_before_the_producers_have_moved() {
    let redis = RedisServer::start_with(&[]);
    let mut clusters = TwoClusters::<Sqlite>::new("old.", INSERTS).await;
    clusters.target = format!("kind = 'redis', url = '{}'", redis.url());
    clusters.lines = "[[sinks.shop.operations]]\ncommand = 'incrby'\nkey = 'count'".to_owned();

    move_sink(&mut clusters).await;
    start_own_topic(&clusters).await;
    return_from_copy(&clusters).await;
    assert_eq!(redis.query::<i64>(&["GET", "count"]), 50);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_printed_commands_follow_the_producers_and_lead_back() {
    let mut clusters = TwoClusters::<Sqlite>::new("old.", INSERTS).await;
    move_sink(&mut clusters).await;
    let TwoClusters { old, new, topic, .. } = &clusters;
    new.produce(topic, clusters.records(40..50)).await;

    // The log and a needless move have compared the topics, and name the command. The status has not.
    let start = format!("oncesink reset shop {topic} --to earliest --write-again");
    let status = clusters.cli("status").await.out;
    assert!(status.contains("#recovering-lost-offsets") && !status.contains(&start), "{status}");
    let log = clusters.cli(RUN).await.err;
    assert!(log.contains(&start), "{log}");
    clusters.refusal(MOVE, &start).await;
    start_own_topic(&clusters).await;
    clusters.assert_rows(50, 50).await;

    // Without a mirror in the other direction, the offsets of the new cluster's own topic have nowhere to go.
    let from_copy = format!("{MOVE_BACK} --old-topic {}", clusters.copy);
    clusters.refusal(&from_copy, "Mirror that topic to this cluster").await;
    let reverse_copy = format!("new.{topic}");
    old.create_topic(&reverse_copy, 3, &[]).await;
    old.produce(&reverse_copy, clusters.records(40..60)).await;

    let refusal = clusters.refusal(MOVE_BACK, "could be the copy of several topics").await;
    let refusal = clusters.follow(&refusal, "--old-topic old.").await.err;
    let output = clusters.follow(&refusal, &reverse_copy).await.assert_success();
    assert!(!output.contains("--write-again"), "{output}");
    clusters.follow(&output, "--old-topic old.").await.assert_success();

    clusters.succeed(RUN_OLD).await;
    clusters.assert_rows(60, 60).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_move_back_replaces_the_offsets_that_a_plain_reset_has_left_behind() {
    let clusters = TwoClusters::<Sqlite>::new("old.", INSERTS).await;
    let TwoClusters { old, new, topic, copy, .. } = &clusters;
    old.produce(topic, clusters.records(0..20)).await;
    new.produce(copy, clusters.records(0..10)).await;
    clusters.succeed(RUN_OLD).await;
    clusters.succeed("reset @ --to latest --reason test").await;

    // The position in the copy precedes the one that was left behind.
    let line = format!("{MOVE_BACK} --old-topic {copy}");
    clusters.refusal(&line, "beyond its position").await;

    new.produce(copy, clusters.records(10..20)).await;
    clusters.succeed("reset @ --to latest --reason test").await;
    new.produce(copy, clusters.records(20..30)).await;
    old.produce(topic, clusters.records(20..40)).await;
    clusters.succeed(RUN).await;

    let refusal = clusters.refusal(MOVE_BACK, "there are no offsets to move").await;
    clusters.follow(&refusal, "--old-topic").await.assert_success();
    clusters.succeed(RUN_OLD).await;
    clusters.assert_rows(40, 40).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn topics_with_similar_names_that_keep_their_names_need_no_decision() {
    let mut clusters = TwoClusters::<Sqlite>::new("", INSERTS).await;
    clusters.pattern = Some(format!("^.*{}$", clusters.topic));
    let similar = format!("failed_{}", clusters.topic);
    for kafka in [clusters.old, &*clusters.new] {
        kafka.create_topic(&similar, 2, &[]).await;
        kafka.produce(&similar, clusters.records(100..110)).await;
    }
    clusters.write_half().await;

    assert!(clusters.succeed(MOVE).await.contains(PROVEN));
    clusters.succeed(RUN).await;
    clusters.assert_rows(50, 50).await;
}
