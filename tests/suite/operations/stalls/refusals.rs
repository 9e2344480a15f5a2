//! Stalls that Kafka causes: rejected settings, missing permissions and missing topics.

use oncesink_test_support::scrape::Http;
use tokio::task::JoinSet;

use super::{RECORDS_PER_PARTITION, wait_for_readyz, wait_until_ready};
use crate::harness::{TIMEOUT, TestPipeline};

/// Only a configuration change fixes these errors. `check` detects the first one without joining the group.
#[tokio::test(flavor = "multi_thread")]
async fn a_setting_that_the_group_rejects_is_reported_with_its_option() {
    let mut pipeline = TestPipeline::new("still_settings", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 500".into();
    let expected = "session.timeout.ms = 500 in [kafka]. Set a value between";
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    assert!(code == 3 && lines.iter().any(|line| line.text.contains(expected)), "{code}: {lines:?}");

    let process = pipeline.run();
    let http = Http::of(&process).await;
    process.wait_for_line(move |line| line.text.contains(expected), TIMEOUT).await;
    wait_for_readyz(&http, 503, expected).await;
    process.terminate();
    process.wait_exit(TIMEOUT).await;

    pipeline.kafka_lines = "group.protocol = \"consumer\"\ngroup.remote.assignor = \"nope\"".into();
    let (code, lines) = pipeline.command(&["run"]).run(TIMEOUT).await;
    let expected = "Remove group.remote.assignor from [kafka]";
    assert!(code == 3 && lines.iter().any(|line| line.text.contains(expected)), "{code}: {lines:?}");
}

/// Revokes the group ACL while the sink runs, with both consumer group protocols.
#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_group_acl_is_reported_and_can_be_restored_without_a_restart() {
    let mut running = JoinSet::new();
    for (stem, lines) in
        [("still_taken", "session.timeout.ms = 2000"), ("still_taken_848", "group.protocol = \"consumer\"")]
    {
        running.spawn(async move {
            let mut pipeline = TestPipeline::new(stem, 2).await;
            pipeline.kafka_lines = lines.into();
            pipeline.produce(RECORDS_PER_PARTITION).await;
            let process = pipeline.run();
            let http = Http::of(&process).await;
            pipeline.wait_for_all_rows().await;

            let group = pipeline.topic.clone();
            let acl = |user| {
                ["--allow-principal", user, "--operation", "Read", "--group", &*group].map(str::to_owned)
            };
            let grant_to = async |user| {
                let acl = acl(user);
                pipeline.kafka.acls(&acl.each_ref().map(String::as_str)).await;
            };

            grant_to("User:other").await;
            let expected = "Grant READ on the group: kafka-acls.sh";
            wait_for_readyz(&http, 503, expected).await;
            let count_reports = || process.lines().iter().filter(|line| line.text.contains(expected)).count();
            assert_eq!(count_reports(), 1, "{stem}: {}", process.text());

            grant_to("User:ANONYMOUS").await;
            wait_until_ready(&http).await;
            pipeline.produce(RECORDS_PER_PARTITION).await;
            pipeline.wait_for_all_rows().await;
            assert_eq!(count_reports(), 1, "{stem}: {}", process.text());
        });
    }
    running.join_all().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_mistyped_topic_is_reported_and_makes_a_batch_job_exit_with_4() {
    let mut pipeline = TestPipeline::new("still_named", 1).await;
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let correct = pipeline.config();
    let wrong = correct
        .replace(&format!("topics = [\"{}\"", pipeline.topic), &format!("topics = [\"{}x\"", pipeline.topic));
    let wrong = format!("{wrong}\n[sinks.ledger.table]\ntable = \"{}\"\n", pipeline.topic);
    let launch = |subcommand: &[&str]| pipeline.command(subcommand).file("oncesink.toml", &wrong);
    let suggestion = format!("Did you mean {}?", pipeline.topic);

    for (subcommand, expected) in [(&["check"][..], 3), (&["run", "--until-end"], 4), (&["status"], 0)] {
        let (code, lines) = launch(subcommand).run(TIMEOUT).await;
        assert_eq!(code, expected, "{subcommand:?}: {lines:?}");
        assert!(lines.iter().any(|line| line.text.contains(&suggestion)), "{subcommand:?}: {lines:?}");
    }

    let process = launch(&["run"]).env("RUST_LOG", "info").start();
    let http = Http::of(&process).await;
    wait_for_readyz(&http, 503, &suggestion).await;
    assert_eq!(http.scrape().await.value("oncesink_standstills", &[("cause", "topic")]), Some(1.0));

    pipeline.kafka.create_topic(&format!("{}x", pipeline.topic), 1, &[]).await;
    wait_until_ready(&http).await;
}
