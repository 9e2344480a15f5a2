//! The offsets and dead letters of a custom sink belong to its name and its connector.

use super::bank::{Bank, in_time, pay};
use crate::harness::{TIMEOUT, TestDatabase, command_output};

#[tokio::test(flavor = "multi_thread")]
async fn a_renamed_sink_is_refused() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 10)]).await;
    bank.run_sink(bank.settings()).await.unwrap();
    let mut renamed = bank.settings();
    renamed.name = "renamed".into();
    renamed.group = format!("{}_2", bank.topic).into();
    let refusal = bank.run_sink(renamed.clone()).await.unwrap_err().message;
    assert!(refusal.contains(&format!("group {:?} already writes", bank.topic)), "{refusal}");
    assert_eq!(bank.calls(), 1);
    renamed.into_rows = true;
    bank.run_sink(renamed).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["0 unique"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_consumer_of_a_topic_needs_its_own_target() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 10)]).await;
    let consumer = bank.consumer().on(&bank.topic, pay);
    in_time(consumer.run_to_end()).await.unwrap();
    let second = consumer.option("group", format!("{}_2", bank.topic));
    let refusal = in_time(second.run_to_end()).await.unwrap_err().to_string();
    assert!(refusal.contains("give it another target"), "{refusal}");
    in_time(second.target("audit").run_to_end()).await.unwrap();
}

/// All handlers have the same default target, although they write different tables.
#[tokio::test(flavor = "multi_thread")]
async fn a_running_consumer_may_add_the_topic_of_another_one() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 10)]).await;
    in_time(bank.consumer().on(&bank.topic, pay).run_to_end()).await.unwrap();

    let own_topic = bank.pipeline.kafka.topic("own", 1).await;
    let second = bank.consumer().option("group", format!("{}_2", bank.topic)).on(&own_topic, pay);
    in_time(second.run_to_end()).await.unwrap();

    in_time(second.on(&bank.topic, pay).run_to_end()).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["0 unique"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_built_in_connector_can_neither_replay_nor_run_for_a_custom_one() {
    let mut bank = <Bank>::new(1, 100).await;
    let columns = format!("ALTER TABLE {} ADD id bigint, ADD account bigint, ADD cents bigint", bank.topic);
    bank.pipeline.schema.execute(&columns).await;
    bank.send([(1, 0, 500)]).await;
    bank.run_sink(bank.settings()).await.unwrap();
    for command in ["dead-letters replay", "run --until-end"] {
        let output = bank.pipeline.cli(command).await;
        let text = output.out + &output.err;
        assert!(output.code != 0 && text.contains("by the custom connector payments"), "{text}");
        bank.cli(command).await.assert_failure(2, "payments");
    }
    assert_eq!(bank.pipeline.count().await, 0);

    bank.pipeline.sink_lines = "into_rows = 'accept'".to_owned();
    bank.pipeline.run_until_end().await;
    bank.pipeline.cli("dead-letters replay").await.assert_success();
    assert_eq!(bank.pipeline.count().await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_commands_work_for_an_unknown_kind() {
    let bank = <Bank>::new(1, 100).await;
    bank.send([(1, 0, 500), (2, 0, 10)]).await;
    let consumer = bank.consumer().on(&bank.topic, pay);
    in_time(consumer.run_to_end()).await.unwrap();
    assert!(bank.cli("status").await.assert_success().contains(&bank.topic));
    assert!(bank.cli("events").await.assert_success().contains("custom connector handler"));
    assert!(bank.cli("dead-letters list --code rejected:no_funds").await.assert_success().contains("/0@0"));
    let misspelled =
        bank.pipeline.command(&["status"]).env("ONCESINK_SINKS__LEDGER__TARGET__KIND", "postgress");
    command_output(misspelled.run(TIMEOUT).await).assert_failure(2, "did you mean");
    bank.cli("pause @ --reason test").await.assert_success();
    bank.cli("resume @").await.assert_success();
    let refused = bank.cli("reset @ --to earliest --reason test").await;
    assert!(refused.code != 0 && refused.err.contains("--write-again"), "{}", refused.err);
    bank.cli("reset @ --to earliest --write-again --reason test").await.assert_success();
    assert_eq!(bank.pipeline.schema.texts("SELECT sink FROM kafka_offsets").await, ["ledger: handler"]);
    in_time(consumer.run_to_end()).await.unwrap();
    assert_eq!(bank.dead_letters().await, ["0 rejected:no_funds", "1 unique"]);
}
