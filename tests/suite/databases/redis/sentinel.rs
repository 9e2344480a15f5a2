//! A primary, a replica and real sentinels.

use std::collections::HashMap;

use oncesink_test_support::redis::RedisServer;
use oncesink_test_support::{eventually_within, free_port};

use super::{RedisPipeline, wait_for_log};
use crate::harness::TIMEOUT;

/// Starts a replica and three sentinels, and makes the sink use them.
async fn add_sentinels(pipeline: &mut RedisPipeline) -> (RedisServer, [RedisServer; 3]) {
    pipeline.redis.execute(&["CONFIG", "SET", "repl-diskless-sync-delay", "0"]);
    let replica = RedisServer::start_with(&[("replicaof", &format!("127.0.0.1 {}", pipeline.redis.port()))]);
    let replication = || async { replica.query::<String>(&["INFO", "replication"]) };
    eventually_within(TIMEOUT, replication, |info| info.contains("master_link_status:up")).await;
    let sentinels = [(); 3].map(|()| RedisServer::sentinel(&pipeline.redis, &[]));
    for sentinel in &sentinels {
        let state = || async { sentinel.query::<HashMap<String, String>>(&["SENTINEL", "MASTER", "main"]) };
        eventually_within(TIMEOUT, state, |state| {
            state["num-other-sentinels"] == "2" && state["num-slaves"] == "1"
        })
        .await;
    }
    let hosts = sentinels.each_ref().map(|sentinel| format!("127.0.0.1:{}", sentinel.port()));
    pipeline.url = format!("redis+sentinel://{}/main", hosts.join(","));
    (replica, sentinels)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_failover_from_a_frozen_primary_to_a_lagging_replica_counts_each_record_once() {
    let mut pipeline = RedisPipeline::new("redis_failover", "").await;
    let (replica, sentinels) = add_sentinels(&mut pipeline).await;
    sentinels[0].freeze();
    pipeline.produce("home", 0..1_000).await;
    let process = pipeline.command("run").start();
    let replicated = || async { replica.query::<Option<i64>>(&["GET", "views:home"]) };
    eventually_within(TIMEOUT, replicated, |views| *views == Some(1_000)).await;
    pipeline.redis.execute(&["ACL", "SETUSER", "default", "-psync", "-sync"]);
    pipeline.redis.execute(&["CLIENT", "KILL", "TYPE", "replica"]);
    pipeline.produce("home", 0..1_000).await;
    pipeline.wait_for_views("home", 2_000).await;
    assert_eq!(replicated().await, Some(1_000));

    let former = std::mem::replace(&mut pipeline.redis, replica);
    former.freeze();
    pipeline.produce("home", 0..1_000).await;
    // The promotion closes all connections to the replica, so the test must not query it before then.
    wait_for_log(&process, "the primary has moved").await;
    pipeline.wait_for_views("home", 3_000).await;
    wait_for_log(&process, "reading again from there").await;

    // Both come back in the belief that nothing has changed.
    former.thaw();
    sentinels[0].thaw();
    pipeline.produce("home", 0..1_000).await;
    pipeline.wait_for_views("home", 4_000).await;
    pipeline.wait_until_ready(&process).await;
    pipeline.expect("status", true, &["2000"]).await;
    assert_eq!(pipeline.views("home"), 4_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_planned_failover_is_followed_and_the_sink_outlasts_its_sentinels() {
    let mut pipeline = RedisPipeline::new("redis_switch", "").await;
    let (replica, sentinels) = add_sentinels(&mut pipeline).await;
    pipeline.produce("home", 0..100).await;
    let process = pipeline.command("run").start();
    pipeline.wait_for_views("home", 100).await;
    sentinels[2].execute(&["SENTINEL", "FAILOVER", "main"]);
    let _former = std::mem::replace(&mut pipeline.redis, replica);
    for _ in 0..10 {
        pipeline.produce("home", 0..100).await;
    }
    wait_for_log(&process, "the primary has moved").await;
    pipeline.wait_for_views("home", 1_100).await;
    drop(sentinels);
    wait_for_log(&process, "sentinel 127.0.0.1").await;
    pipeline.produce("home", 0..100).await;
    pipeline.wait_for_views("home", 1_200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sentinels_have_their_own_login_and_mistakes_are_explained() {
    let mut pipeline =
        RedisPipeline::with_settings("redis_sentinel_login", "", &[("user", "app on >hunter1 ~* +@all")])
            .await;
    let user = "finder on >hunter2 +sentinel|master +sentinel|get-master-addr-by-name";
    let sentinel = RedisServer::sentinel(&pipeline.redis, &[("user", user)]);
    let (port, closed) = (sentinel.port(), free_port());
    let url = |name: &str, password: &str| {
        format!(
            "redis+sentinel://app:hunter1@127.0.0.1:{closed},127.0.0.1:{port}/{name}/2?sentinel_user=finder&\
             sentinel_password={password}"
        )
    };
    for (url, succeeds, expected) in [
        (sentinel.url(), false, "this server is a sentinel"),
        (url("other", "hunter2"), false, "refuses to name the primary \"other\""),
        (url("main", "hunter3"), false, "sentinel_password"),
        (url("main", "hunter2"), true, &format!("sentinel 127.0.0.1:{closed}: cannot connect")),
    ] {
        pipeline.url = url;
        let printed = pipeline.expect("check", succeeds, &[expected]).await
            + &pipeline.expect("config", true, &[]).await;
        assert!(!printed.contains("hunter"), "{printed}");
    }
    pipeline.produce("home", 0..10).await;
    pipeline.expect("run --until-end", true, &[]).await;
    assert!(pipeline.redis.query::<String>(&["INFO", "keyspace"]).contains("db2:keys=4"));
}
