//! A change of the consumer group must not count records twice.

use super::RedisPipeline;

#[tokio::test(flavor = "multi_thread")]
async fn a_new_group_finds_the_keys_of_every_topic() {
    let mut pipeline = RedisPipeline::new("redis_topic_b", "").await;
    let (empty, filled) = (pipeline.kafka.topic("redis_topic_a", 1).await, pipeline.topic.clone());
    (pipeline.topics, pipeline.operation) =
        (vec![empty.clone(), filled.clone()], "key = 'views:${topic}:${value.page}'");
    pipeline.produce("home", 0..10).await;
    pipeline.expect("run --until-end", true, &[]).await;
    pipeline.group += "-new";
    pipeline.expect("run --until-end", false, &["holds rows already"]).await;

    // The topic is also refused if it is added after the new group's first start.
    pipeline.topics = vec![empty];
    pipeline.expect("run --until-end", true, &[]).await;
    pipeline.topics.push(filled.clone());
    pipeline.expect("run --until-end", false, &["also writes topic"]).await;
    assert_eq!(pipeline.views(&format!("{filled}:home")), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_rebuild_only_the_group_that_wrote_last_may_start() {
    let mut pipeline = RedisPipeline::new("redis_rebuilt", "").await;
    let (old, new) = (pipeline.group.clone(), format!("{}-new", pipeline.group));
    pipeline.produce("home", 0..10).await;
    pipeline.expect("run --until-end", true, &[]).await;
    pipeline.redis.execute(&["DEL", "views:home"]);
    pipeline.produce("home", 0..10).await;
    pipeline.group.clone_from(&new);
    pipeline.expect("run --until-end", true, &[]).await;
    pipeline.group.clone_from(&old);
    for command in ["check", "run --until-end"] {
        pipeline.expect(command, false, &["also writes topic", &new]).await;
    }
    assert_eq!(pipeline.views("home"), 20);

    // The same holds while the new group is behind the old one, as in an interrupted rebuild.
    pipeline.group = new;
    pipeline
        .expect(&format!("reset views {}/0 --to 1 --write-again --reason test", pipeline.topic), true, &[])
        .await;
    pipeline
        .expect(&format!("reset views {}/1 --to 1 --write-again --reason test", pipeline.topic), true, &[])
        .await;
    pipeline.expect("check", true, &[]).await;
    pipeline.group = old;
    pipeline.expect("check", false, &["also writes topic"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_waits_for_its_position_once_another_has_one() {
    let pipeline = RedisPipeline::new("redis_position", "").await;
    let reset = |partition| format!("reset views {}/{partition} --to 3 --reason lost", pipeline.topic);
    pipeline.produce("home", 0..10).await;

    pipeline.expect(&reset(1), true, &[]).await;
    pipeline.expect("status", true, &["/0 --to OFFSET"]).await;
    pipeline.expect("check", true, &["are not read until they have one: 0. "]).await;
    pipeline.expect("run --until-end", false, &["/0 stopped"]).await;
    assert_eq!(pipeline.views("home"), 2);

    pipeline.expect(&reset(0), true, &[]).await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert_eq!(pipeline.views("home"), 4);
}
