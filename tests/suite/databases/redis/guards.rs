//! A change of the consumer group must not count records twice.

use super::RedisRig;

#[tokio::test(flavor = "multi_thread")]
async fn a_new_group_finds_the_keys_of_every_topic() {
    let mut rig = RedisRig::new("redis_topic_b", "").await;
    let (empty, filled) = (rig.kafka.topic("redis_topic_a", 1).await, rig.topic.clone());
    (rig.topics, rig.operation) =
        (vec![empty.clone(), filled.clone()], "key = 'views:${topic}:${value.page}'");
    rig.produce("home", 0..10).await;
    rig.expect("run --until-end", true, &[]).await;
    rig.group += "-new";
    rig.expect("run --until-end", false, &["holds rows already"]).await;

    // The topic is also refused if it is added after the new group's first start.
    rig.topics = vec![empty];
    rig.expect("run --until-end", true, &[]).await;
    rig.topics.push(filled.clone());
    rig.expect("run --until-end", false, &["also writes topic"]).await;
    assert_eq!(rig.views(&format!("{filled}:home")), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_rebuild_only_the_group_that_wrote_last_may_start() {
    let mut rig = RedisRig::new("redis_rebuilt", "").await;
    let (old, new) = (rig.group.clone(), format!("{}-new", rig.group));
    rig.produce("home", 0..10).await;
    rig.expect("run --until-end", true, &[]).await;
    rig.redis.execute(&["DEL", "views:home"]);
    rig.produce("home", 0..10).await;
    rig.group.clone_from(&new);
    rig.expect("run --until-end", true, &[]).await;
    rig.group.clone_from(&old);
    for command in ["check", "run --until-end"] {
        rig.expect(command, false, &["also writes topic", &new]).await;
    }
    assert_eq!(rig.views("home"), 20);

    // The same holds while the new group is behind the old one, as in an interrupted rebuild.
    rig.group = new;
    rig.expect(&format!("reset views {}/0 --to 1 --write-again --reason test", rig.topic), true, &[]).await;
    rig.expect(&format!("reset views {}/1 --to 1 --write-again --reason test", rig.topic), true, &[]).await;
    rig.expect("check", true, &[]).await;
    rig.group = old;
    rig.expect("check", false, &["also writes topic"]).await;
}
