//! Tests the command `dead-letters` on a relay.

use super::*;
use crate::harness::on_both;

on_both!(
    #[ignore = "slow"]
    a_replay_keeps_order_ids_and_bytes,
    #[slow_on(mysql)]
    a_replay_restores_the_column_types_of_a_custom_table,
);

async fn a_replay_keeps_order_ids_and_bytes<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("replay").await;
    pipeline.lines = "on_bad_event = 'dead-letter'";
    let (name, small) = (pipeline.name.clone(), format!("{}.small", pipeline.name));
    pipeline.kafka.create_topic(&small, 1, &[("max.message.bytes", "500")]).await;

    // The reasons differ, so the table of dead events does not hold these rows in their order.
    let rows = format!(
        r#"{INSERT} VALUES ('small', '7', 'a', repeat('ä', 900)), ('small', '7', 'b', 'second'), ('small', '7', 'c', 'third'),
               ('no topic', '8', 'd', 'secret');
           UPDATE oncesink_outbox SET headers = '{{"type": "x"}}' WHERE position = 2;
           UPDATE oncesink_outbox SET headers = '[1]' WHERE position = 3"#
    );
    pipeline.db.execute(&rows).await;
    let ids = pipeline.db.texts("SELECT concat(event_id) FROM oncesink_outbox ORDER BY position").await;
    pipeline.run_until_end().await;

    let listed = pipeline.assert_command_output(&["dead-letters", "list"], 0, "4 dead").await;
    let lines: Vec<&str> = listed.lines().skip(1).take(4).collect();
    assert!(
        lines.iter().zip(&ids).all(|(line, id)| line.contains(id)) && !listed.contains("secret"),
        "{listed}"
    );
    pipeline
        .assert_command_output(&["dead-letters", "list", &name, &small, "--json"], 0, r#""total":3"#)
        .await;
    pipeline.assert_command_output(&["dead-letters", "show", &name, "4"], 0, "secret").await;
    pipeline
        .assert_command_output(
            &["dead-letters", "replay", &name, "9"],
            REFUSED,
            "neither the position nor the topic",
        )
        .await;
    pipeline
        .assert_command_output(&["dead-letters", "replay", "--column", "x"], REFUSED, "applies only to sinks")
        .await;
    pipeline.assert_command_output(&["dead-letters", "replay", &name, "2"], REFUSED, "Correct its row").await;

    pipeline
        .db
        .execute(r#"UPDATE oncesink_dead_events SET headers = '{"tenant": "a"}' WHERE headers IS NOT NULL"#)
        .await;
    pipeline
        .assert_command_output(&["dead-letters", "replay", &name, "3"], REFUSED, "at position 1 stays dead")
        .await;
    pipeline.kafka.delete_topic(&small).await;
    pipeline
        .assert_command_output(&["dead-letters", "replay", &name, "1", "--json"], REFUSED, "no_topic")
        .await;
    pipeline.kafka.create_topic(&small, 1, &[]).await;
    pipeline
        .assert_command_output(&["dead-letters", "replay"], FATAL, "3 moved back to the outbox, 1 left")
        .await;
    pipeline.assert_command_output(&["dead-letters", "replay"], REFUSED, "0 moved back").await;

    // The ledger still names the old positions as dead.
    pipeline
        .assert_command_output(
            &["reset", &name, &pipeline.ledger(), "--to", "earliest", "--reason", "x"],
            0,
            "to 0",
        )
        .await;
    pipeline.run_until_end().await;
    pipeline.kafka.wait_decided(&small).await;
    let published = pipeline.kafka.read_committed(&small).await;

    let found: Vec<_> = published
        .iter()
        .map(|read| {
            (read.header("id").unwrap(), read.header("type").unwrap(), read.key_text(), read.value_text())
        })
        .collect();
    let large = "ä".repeat(900);
    assert_eq!(
        found,
        [(&*ids[0], "a", "7", &*large), (&*ids[1], "b", "7", "second"), (&*ids[2], "c", "7", "third")]
    );
    assert_eq!(published[1].header("tenant"), Some("a"));
    assert_eq!(pipeline.db.count("oncesink_dead_events").await, 1);
}

async fn a_replay_restores_the_column_types_of_a_custom_table<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("types").await;
    pipeline.lines = "on_bad_event = 'dead-letter'\noutbox = 'outbox'\ncolumns.event_id = 'id'";
    let id = "0a1b2c3d-4e5f-4a6a-8a6a-6a6a6a6a6a6f";
    let (types, values) = match P::KIND {
        "mysql" => ("id binary(16) NOT NULL, payload blob", format!("X'{}', X'00ff'", id.replace('-', ""))),
        _ => ("id uuid NOT NULL, payload bytea", format!("'{id}', '\\x00ff'")),
    };
    let table = format!(
        "CREATE TABLE outbox (position serial UNIQUE, aggregate_type text, aggregate_id integer, event_type char(4), {types},
             region varchar(9) NOT NULL);
         INSERT INTO outbox (aggregate_type, aggregate_id, event_type, id, payload, region)
         VALUES ('no topic', 7, 'paid', {values}, 'eu')"
    );
    pipeline.db.execute(&table).await;
    pipeline.run_until_end().await;

    pipeline.db.execute("UPDATE oncesink_dead_events SET aggregate_type = 'order'").await;
    pipeline.assert_command_output(&["dead-letters", "replay"], PREFLIGHT, "need a default").await;
    pipeline.db.execute("ALTER TABLE outbox ALTER region SET DEFAULT 'eu'").await;
    pipeline.assert_command_output(&["dead-letters", "replay"], 0, "1 moved back").await;

    pipeline.run_until_end().await;
    let [read] = <[Read; 1]>::try_from(pipeline.published().await).unwrap();
    assert_eq!((read.key_text(), read.header("id"), read.header("type")), ("7", Some(id), Some("paid")));
    assert_eq!(read.value, Some(vec![0, 255]));
}
