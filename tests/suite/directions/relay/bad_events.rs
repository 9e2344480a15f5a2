//! Tests events that cannot be published.

use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::on_both;

on_both!(
    #[slow_on(mysql)]
    oversized_event_stops_the_relay_until_it_is_skipped,
    #[ignore = "slow"]
    bad_events_are_saved_completely_and_the_others_are_published,
);

async fn oversized_event_stops_the_relay_until_it_is_skipped<P: TestDatabase>() {
    let pipeline = RelayPipeline::<P>::new("large").await;
    pipeline.write(1..=2).await;
    pipeline.db.execute(&format!("{INSERT} VALUES ('order', '3', 'paid', repeat('secret', 200000))")).await;
    pipeline.write(4..=5).await;

    let relay = pipeline.run();
    let reason = "bytes are too large for topic";
    let line = wait_for_log(&relay, reason).await;
    assert!(line.contains(&format!("oncesink skip {} --expect 3", pipeline.name)), "{line}");

    let http = Http::of(&relay).await;
    eventually_within(
        TIMEOUT,
        || http.get("/readyz"),
        |(status, text)| *status == 503 && text.contains(reason),
    )
    .await;
    eventually_within(
        TIMEOUT,
        || pipeline.assert_command_output(&["status"], 0, "3 waiting"),
        |text| text.contains(reason),
    )
    .await;
    let scrape = http.scrape().await;
    assert_eq!(scrape.value("oncesink_standstills", &[("cause", "outbox")]), Some(1.0));
    assert!((1.0..600.0).contains(&scrape.sum("oncesink_relay_oldest_event_seconds", &[])));

    pipeline
        .assert_command_output(
            &["skip", &pipeline.name, "--expect", "4", "--reason", "x"],
            REFUSED,
            "position 3; nothing was changed",
        )
        .await;
    let dry_run = ["skip", &pipeline.name, "--expect", "3", "--reason", "x", "--dry-run"];
    pipeline.assert_command_output(&dry_run, 0, "would move the event at position 3").await;
    pipeline
        .assert_command_output(
            &["skip", &pipeline.name, "--expect", "3", "--reason", "it's \\ huge"],
            0,
            "oncesink_dead_events",
        )
        .await;
    pipeline.assert_published_once([1, 2, 4, 5]).await;

    let dead = pipeline
        .db
        .texts("SELECT concat(position, ' ', length(payload), ' ', reason) FROM oncesink_dead_events")
        .await;
    assert!(
        matches!(&*dead, [one] if one.starts_with("3 1200000 ") && one.ends_with("it's \\ huge")),
        "{dead:?}"
    );
    eventually_within(TIMEOUT, || http.get("/readyz"), |(status, _)| *status == 200).await;
    assert!(
        relay.text().matches(reason).count() == 2 && !relay.text().contains("secret"),
        "{}",
        relay.text()
    );
}

async fn bad_events_are_saved_completely_and_the_others_are_published<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("dead").await;
    let nullable =
        if P::KIND == "mysql" { "MODIFY aggregate_id text" } else { "ALTER aggregate_id DROP NOT NULL" };
    let rows = format!(
        r#"ALTER TABLE oncesink_outbox {nullable};
           {INSERT} VALUES ('order', '1', 'a', '1'), ('order', NULL, 'a', '2'), ('order', '1', 'a', '3'), ('a b', '1', 'a', '4'), ('order', '1', 'a', '5'),
               ('order', '1', 'a', '6'), ('order', '1', 'a', '7');
           UPDATE oncesink_outbox SET headers = '[1]' WHERE position = 5; UPDATE oncesink_outbox SET headers = '{{"id": "x"}}' WHERE position = 6"#
    );
    pipeline.db.execute(&rows).await;

    let output =
        pipeline.assert_command_output(&["check"], PREFLIGHT, "position 2 cannot be published").await;
    assert!(
        output.lines().any(|line| line.contains("FIX") && line.contains("position 2 cannot")),
        "{output}"
    );

    pipeline.lines = "on_bad_event = 'dead-letter'";
    let output = pipeline.assert_command_output(&["check"], 0, "it will be moved").await;
    assert!(
        output.lines().any(|line| line.contains("WARN") && line.contains("position 2 cannot")),
        "{output}"
    );
    pipeline.run_until_end().await;

    // Reading the ledger again must not save a dead event twice.
    pipeline
        .assert_command_output(
            &["reset", &pipeline.name, &pipeline.ledger(), "--to", "earliest", "--reason", "x"],
            0,
            "to 0",
        )
        .await;
    pipeline.write(8..=8).await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once([1, 3, 7, 8]).await;

    let dead = pipeline
        .db
        .texts("SELECT reason FROM oncesink_dead_events WHERE payload BETWEEN '2' AND '6' ORDER BY payload")
        .await;
    let reasons = ["aggregate_id is NULL", "topic name is invalid", "not a JSON object", "named \"id\""];
    assert!(
        dead.len() == 4 && dead.iter().zip(reasons).all(|(dead, reason)| dead.contains(reason)),
        "{dead:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn relay_waits_for_a_missing_or_forbidden_topic() {
    tokio::join!(waits_for_the_topic(""), waits_for_the_topic("on_bad_event = 'dead-letter'"));
}

async fn waits_for_the_topic(lines: &'static str) {
    let pipeline = RelayPipeline { lines, ..<RelayPipeline>::new("absent").await };
    let other = format!("{}.other", pipeline.name);
    pipeline.db.execute(&format!("{INSERT} VALUES ('other', '1', 'paid', '0')")).await;
    pipeline.write(1..=3).await;
    pipeline
        .assert_command_output(
            &["run", "--until-end"],
            FATAL,
            &format!("position 1: topic {other} does not exist"),
        )
        .await;

    pipeline.kafka.create_topic(&other, 1, &[]).await;
    let allow = async |operation| {
        pipeline
            .kafka
            .acls(&[
                "--add",
                "--allow-principal",
                "User:ANONYMOUS",
                "--operation",
                operation,
                "--topic",
                &other,
            ])
            .await;
    };

    allow("Read").await;
    let relay = pipeline.run();
    wait_for_log(&relay, &format!("position 1: the brokers deny WRITE on topic {other}")).await;
    assert_eq!(pipeline.db.count("oncesink_outbox").await, 4);

    allow("Write").await;
    pipeline.assert_published_once(1..=3).await;
    assert_eq!(pipeline.kafka.read_committed(&other).await.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn events_that_exceed_the_size_limit_only_together_are_published() {
    let mut pipeline = <RelayPipeline>::new("bundle").await;
    pipeline.lines = "on_bad_event = 'dead-letter'";
    let small = format!("{}.small", pipeline.name);
    pipeline.kafka.create_topic(&small, 1, &[("max.message.bytes", "1000")]).await;
    pipeline
        .db
        .execute(&format!("{INSERT} SELECT 'small', '1', 'a', repeat('x', 600) FROM generate_series(1, 3)"))
        .await;

    pipeline.run_until_end().await;
    pipeline.kafka.wait_decided(&small).await;
    assert_eq!(pipeline.kafka.read_committed(&small).await.len(), 3);
}
