//! Stalls that Kafka causes: rejected settings, missing permissions and missing topics.

use oncesink_test_support::scrape::Http;
use tokio::task::JoinSet;

use super::{EACH, ready, readyz_says};
use crate::harness::{TIMEOUT, TestPipeline};

/// Refusals that only a key of the file mends: `check` sees the first without joining.
#[tokio::test(flavor = "multi_thread")]
async fn a_group_that_refuses_our_settings_is_told_with_the_key() {
    let mut pipeline = TestPipeline::new("still_settings", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 500".into();
    let says = "session.timeout.ms = 500 in [kafka]. Set a value between";
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    assert!(code == 3 && lines.iter().any(|line| line.text.contains(says)), "{code}: {lines:?}");
    let process = pipeline.run();
    let http = Http::of(&process).await;
    process.wait_for_line(move |line| line.text.contains(says), TIMEOUT).await;
    readyz_says(&http, 503, says).await;
    process.terminate();
    process.wait_exit(TIMEOUT).await;

    pipeline.kafka_lines = "group.protocol = \"consumer\"\ngroup.remote.assignor = \"nope\"".into();
    let (code, lines) = pipeline.command(&["run"]).run(TIMEOUT).await;
    let says = "Remove group.remote.assignor from [kafka]";
    assert!(code == 3 && lines.iter().any(|line| line.text.contains(says)), "{code}: {lines:?}");
}

/// The right to the group is taken away from a sink that runs, under both protocols.
#[tokio::test(flavor = "multi_thread")]
async fn a_right_that_is_taken_away_is_told_and_given_back_without_a_restart() {
    let mut running = JoinSet::new();
    for (stem, lines) in
        [("still_taken", "session.timeout.ms = 2000"), ("still_taken_848", "group.protocol = \"consumer\"")]
    {
        running.spawn(async move {
            let mut pipeline = TestPipeline::new(stem, 2).await;
            pipeline.kafka_lines = lines.into();
            pipeline.produce(EACH).await;
            let process = pipeline.run();
            let http = Http::of(&process).await;
            pipeline.wait_for_all_rows().await;
            let group = pipeline.topic.clone();
            let right = |user| {
                ["--allow-principal", user, "--operation", "Read", "--group", &*group].map(str::to_owned)
            };
            let give = async |user| {
                let right = right(user);
                pipeline.kafka.acls(&right.each_ref().map(String::as_str)).await;
            };
            give("User:other").await;
            let says = "Grant READ on the group: kafka-acls.sh";
            readyz_says(&http, 503, says).await;
            let told = || process.lines().iter().filter(|line| line.text.contains(says)).count();
            assert_eq!(told(), 1, "{stem}: {}", process.text());
            give("User:ANONYMOUS").await;
            ready(&http).await;
            pipeline.produce(EACH).await;
            pipeline.wait_for_all_rows().await;
            assert_eq!(told(), 1, "{stem}: {}", process.text());
        });
    }
    running.join_all().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_by_a_mistyped_name_is_told_by_check_and_run_and_ends_a_run_until_the_end_with_4() {
    let mut pipeline = TestPipeline::new("still_named", 1).await;
    pipeline.produce(EACH).await;
    let right = pipeline.config();
    let wrong = right
        .replace(&format!("topics = [\"{}\"", pipeline.topic), &format!("topics = [\"{}x\"", pipeline.topic));
    let wrong = format!("{wrong}\n[sinks.ledger.table]\ntable = \"{}\"\n", pipeline.topic);
    let launch = |subcommand: &[&str]| pipeline.command(subcommand).file("oncesink.toml", &wrong);
    let meant = format!("Did you mean {}?", pipeline.topic);
    for (subcommand, expected) in [(&["check"][..], 3), (&["run", "--until-end"], 4), (&["status"], 0)] {
        let (code, lines) = launch(subcommand).run(TIMEOUT).await;
        assert_eq!(code, expected, "{subcommand:?}: {lines:?}");
        assert!(lines.iter().any(|line| line.text.contains(&meant)), "{subcommand:?}: {lines:?}");
    }
    let process = launch(&["run"]).env("RUST_LOG", "info").start();
    let http = Http::of(&process).await;
    readyz_says(&http, 503, &meant).await;
    assert_eq!(http.scrape().await.value("oncesink_standstills", &[("cause", "topic")]), Some(1.0));
    pipeline.kafka.create_topic(&format!("{}x", pipeline.topic), 1, &[]).await;
    ready(&http).await;
}
