//! A relay must not share its ledger, its name or its `transactional.id`.

use oncesink_test_support::kafka::Record;

use super::*;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn deleted_ledger_stops_the_relay_until_a_reset() {
    let pipeline = <RelayPipeline>::new("gone").await;
    let relay = pipeline.run();
    pipeline.write(1..=3).await;
    pipeline.assert_published_once(1..=3).await;

    pipeline.kafka.delete_topic(&pipeline.ledger()).await;
    wait_for_log(&relay, "does not exist. Run: oncesink migrate").await;
    // These events are written only now, because a busy broker may still accept a record for a deleted topic.
    pipeline.write(4..=6).await;
    pipeline.assert_command_output(&["migrate"], 0, "created topic").await;
    wait_for_log(&relay, "deleted and created again").await;
    pipeline.assert_command_output(&["check"], PREFLIGHT, "oncesink reset").await;

    // Events 4 to 6 may have been published before the relay noticed the new topic id, and a reset needs no
    // confirmation if the outbox is empty. The following events are certain to wait.
    pipeline.write(7..=9).await;
    let reset =
        ["reset", &pipeline.name, &pipeline.ledger(), "--to", "earliest", "--reason", "x", "--write-again"];
    pipeline.assert_command_output(&reset[..7], REFUSED, "could not determine whether the first rows").await;
    pipeline.assert_command_output(&reset, 0, "to 0").await;
    pipeline.assert_published_once(1..=9).await;
    stop(&relay).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn after_a_loss_of_its_tables_a_relay_continues_with_a_new_ledger() {
    let pipeline = <RelayPipeline>::new("lost").await;
    pipeline.write(1..=3).await;
    pipeline.run_until_end().await;

    crate::harness::drop_internal_tables(&pipeline.db).await;
    pipeline.db.execute("DROP TABLE oncesink_outbox, oncesink_relays, oncesink_dead_events").await;
    pipeline.command(&["migrate"]).run(TIMEOUT).await;
    pipeline.write(4..=6).await;
    pipeline.assert_command_output(&["run", "--until-end"], PREFLIGHT, "on another database").await;

    pipeline.kafka.delete_topic(&pipeline.ledger()).await;
    pipeline.assert_command_output(&["migrate"], 0, "created topic").await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=6).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_relays_cannot_share_a_name_or_an_outbox() {
    let mut pipeline = <RelayPipeline>::new("twice").await;
    pipeline.write(1..=1).await;
    pipeline.run_until_end().await;

    let other = RelayPipeline { name: pipeline.name.clone(), ..<RelayPipeline>::new("other").await };
    other.write(2..=2).await;
    for command in ["run", "check"] {
        other
            .assert_command_output(&[command], PREFLIGHT, "a relay of the same name on another database")
            .await;
    }
    assert_eq!(other.db.count("oncesink_outbox").await, 1);

    pipeline.name = unique("second");
    pipeline.assert_command_output(&["migrate"], 0, "created topic").await;
    pipeline
        .assert_command_output(
            &["run", "--until-end"],
            PREFLIGHT,
            "two relays would publish its events twice",
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn relay_reports_foreign_producer_and_foreign_ledger_record() {
    let pipeline = <RelayPipeline>::new("foreign").await;
    let relay = pipeline.run();
    pipeline.write(1..=1).await;
    pipeline.assert_published_once([1]).await;

    // This is repeated if the relay happens to open its producer after the foreign one.
    let mut last = 1;
    while !relay.text().contains("another program is using the transactional.id oncesink-relay-") {
        assert!(last < 10, "{}", relay.text());
        let _foreign_producer = pipeline.producer().await;
        last += 1;
        pipeline.write(last..=last).await;
        pipeline.assert_published_once(1..=last).await;
    }

    let place = format!("{}/0", pipeline.ledger());
    pipeline
        .assert_command_output(
            &["skip", &place, "--expect", "0", "--reason", "x"],
            REFUSED,
            "is not stopped at a bad record",
        )
        .await;
    let offset = pipeline.kafka.produce(&pipeline.ledger(), [Record::to(0).value("x")]).await[0];
    wait_for_log(&relay, "no relay wrote it").await;
    pipeline.write(last + 1..=last + 1).await;
    eventually_within(
        TIMEOUT,
        || pipeline.db.texts("SELECT state FROM kafka_offsets"),
        |state| state == &["stopped"],
    )
    .await;

    pipeline
        .assert_command_output(
            &["skip", &place, "--expect", &offset.to_string(), "--reason", "x"],
            0,
            "skipped",
        )
        .await;
    pipeline.assert_published_once(1..=last + 1).await;
}

/// These are the steps in the manual's page on moving.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_relay_moves_to_another_cluster() {
    let mut pipeline = <RelayPipeline>::new("moved").await;
    pipeline.write(1..=3).await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=3).await;
    pipeline.write(4..=6).await;

    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    cluster.create_topic(&pipeline.topic(), 2, &[]).await;
    pipeline.brokers = cluster.bootstrap().to_owned();
    pipeline.kafka = Kafka::connect(cluster.bootstrap());
    pipeline.assert_command_output(&["migrate"], 0, "created topic").await;
    let advice = pipeline.assert_command_output(&["check"], PREFLIGHT, "another Kafka cluster").await;
    assert!(advice.contains("--to earliest") && !advice.contains("--to copy"), "{advice}");

    let reset =
        ["reset", &pipeline.name, &pipeline.ledger(), "--to", "earliest", "--reason", "x", "--write-again"];
    pipeline.assert_command_output(&reset[..7], REFUSED, "already published").await;
    pipeline.assert_command_output(&reset, 0, "to 0").await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(4..=6).await;
}
