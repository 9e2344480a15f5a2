//! Outbox tables that the application has created.

use super::*;
use crate::harness::{Mysql, TestDatabaseServer, on_both};

on_both!(
    #[ignore = "slow"]
    preview_prints_the_statement_that_adds_event_ids,
    #[ignore = "slow"]
    check_prints_the_statements_that_add_a_position_column,
    #[ignore = "slow"]
    check_prints_the_options_for_other_column_names,
    #[ignore = "slow"]
    partitioned_table_can_be_an_outbox,
);

/// Returns the first statement in `text` that starts with `prefix`.
fn statement<'t>(text: &'t str, prefix: &str) -> &'t str {
    text[text.find(prefix).unwrap_or_else(|| panic!("{prefix}: {text}"))..].split(';').next().unwrap()
}

async fn check_prints_the_statements_that_add_a_position_column<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("usual").await;
    pipeline.lines = "outbox = 'outbox'";
    pipeline.assert_command_output(&["check"], PREFLIGHT, "outbox: no such table").await;

    let (uuid, json) = if P::KIND == "mysql" { ("char(36)", "json") } else { ("uuid", "jsonb") };
    let table = format!(
        "CREATE TABLE outbox (event_id {uuid} PRIMARY KEY, aggregate_type text, aggregate_id text, event_type text, payload {json}, created_at timestamp)"
    );
    pipeline.db.execute(&table).await;

    let write = async |number: i64| {
        let row =
            format!("'{}', 'order', '1', 'paid', '{number}', '2026-01-0{number}'", oncesink::Uuid::new_v4());
        pipeline.db.execute(&format!("INSERT INTO outbox (event_id, aggregate_type, aggregate_id, event_type, payload, created_at) VALUES ({row})")).await;
    };
    for number in [3, 1, 4, 5, 2] {
        write(number).await;
    }

    let output = pipeline.assert_command_output(&["check"], PREFLIGHT, "has no column \"position\"").await;
    pipeline.db.execute(statement(&output, "ALTER TABLE")).await;
    pipeline.assert_command_output(&["check"], 0, "5 waiting").await;
    pipeline.db.execute(statement(&output, "UPDATE ")).await;

    write(6).await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=6).await;
    assert_eq!(pipeline.db.count("outbox").await, 0);
}

async fn partitioned_table_can_be_an_outbox<P: TestDatabaseServer>() {
    let pipeline = RelayPipeline::<P>::new("partitioned").await;
    let (id, partitions) = match P::KIND {
        "mysql" => (
            "char(36) NOT NULL DEFAULT (UUID())",
            "(PARTITION early VALUES LESS THAN (5), PARTITION late VALUES LESS THAN MAXVALUE)",
        ),
        _ => (
            "uuid NOT NULL DEFAULT gen_random_uuid()",
            "; CREATE TABLE early PARTITION OF oncesink_outbox FOR VALUES FROM (0) TO (5);
               CREATE TABLE late PARTITION OF oncesink_outbox DEFAULT",
        ),
    };
    let table = format!(
        "DROP TABLE oncesink_outbox;
         CREATE TABLE oncesink_outbox (event_id {id}, aggregate_type text, aggregate_id text, event_type text,
             payload integer NOT NULL) PARTITION BY RANGE (payload) {partitions}"
    );
    pipeline.db.execute(&table).await;

    let output = pipeline.assert_command_output(&["check"], PREFLIGHT, "has no column \"position\"").await;
    let fix = output.split_once("order of events. Run: ").unwrap().1;
    pipeline.db.execute(fix.split_once(" If the application").unwrap().0).await;
    pipeline.write(1..=6).await;
    pipeline.run_until_end().await;

    // With the usual key of such a table, deleting a row must not wait for the uncommitted one next to it.
    let index = if P::KIND == "mysql" { "DROP INDEX position, " } else { "" };
    pipeline
        .db
        .execute(&format!("ALTER TABLE oncesink_outbox {index}ADD PRIMARY KEY (position, payload)"))
        .await;
    pipeline.write(7..=8).await;
    let mut slow = pipeline.db.foreign().await;
    P::run(&mut slow, &format!("BEGIN; {}", events(9..=9))).await;
    pipeline.run_until_end().await;
    P::run(&mut slow, "COMMIT").await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=9).await;
}

async fn preview_prints_the_statement_that_adds_event_ids<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("counter").await;
    pipeline.lines = "outbox = 'outbox'\ncolumns = { position = 'id', event_type = '' }";
    let table = "CREATE TABLE outbox (id serial UNIQUE, aggregate_type text, aggregate_id text, payload text, sent char(1));
                 INSERT INTO outbox VALUES (1, 'order', '1', '1', 'N'), (2, 'order', '1', '2', 'N');
                 CREATE TABLE child (id serial, FOREIGN KEY (id) REFERENCES outbox (id) ON DELETE CASCADE)";
    pipeline.db.execute(table).await;

    pipeline.assert_command_output(&["preview"], PREFLIGHT, "a foreign key of child").await;
    pipeline.db.execute("DROP TABLE child").await;
    let output = pipeline.assert_command_output(&["preview"], PREFLIGHT, "or run: ").await;
    pipeline.db.execute(output.split("or run: ").nth(1).unwrap()).await;

    pipeline.run_until_end().await;
    let [first, second] = <[Read; 2]>::try_from(pipeline.published().await).unwrap();
    assert_ne!(first.header("id"), second.header("id"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_outbox_of_a_relay_in_another_schema_is_refused() {
    let on_postgres = async {
        assert_outbox_is_taken(<RelayPipeline>::new("mine").await, RelayPipeline::new("theirs").await).await
    };
    let on_mysql = async {
        let (first, second) =
            (RelayPipeline::<Mysql>::new("mine").await, RelayPipeline::<Mysql>::new("theirs").await);
        assert_outbox_is_taken(first, RelayPipeline { url: second.db.database.root_url(), ..second }).await;
    };
    tokio::join!(on_postgres, on_mysql);
}

async fn assert_outbox_is_taken<P: TestDatabase>(first: RelayPipeline<P>, mut second: RelayPipeline<P>) {
    first.run_until_end().await;
    let outbox = first.db.texts("SELECT outbox FROM oncesink_relays").await.remove(0);
    second.lines = format!("outbox = '{outbox}'").leak();
    second
        .assert_command_output(
            &["run", "--until-end"],
            PREFLIGHT,
            &format!("is the outbox of relay {}", first.name),
        )
        .await;
}

async fn check_prints_the_options_for_other_column_names<P: TestDatabase>() {
    let mut pipeline = RelayPipeline::<P>::new("named").await;
    let id = "0a1b2c3d-4e5f-4a6a-8a6a-6a6a6a6a6a6f";
    let (types, values) = match P::KIND {
        "mysql" => {
            ("id binary(16) PRIMARY KEY, payload blob", format!("X'{}', X'00ff'", id.replace('-', "")))
        }
        _ => ("id uuid PRIMARY KEY, payload bytea", format!("'{id}', '\\x00ff'")),
    };
    let table = format!(
        r#"CREATE TABLE "o'@$1" (nr serial UNIQUE, aggregatetype text, aggregateid integer, type text, {types}, published boolean DEFAULT true);
           INSERT INTO "o'@$1" (aggregatetype, aggregateid, type, id, payload) VALUES ('order', 7, 'paid', {values})"#
    );
    pipeline.db.execute(&table).await;

    pipeline.lines = "outbox = \"o'@$1\"";
    let output = pipeline.assert_command_output(&["check"], PREFLIGHT, "has no column").await;
    let options = output
        .split("set columns.")
        .skip(1)
        .map(|rest| format!("\ncolumns.{}", rest.split(" in [").next().unwrap()));
    pipeline.lines = format!("{}{}", pipeline.lines, options.collect::<String>()).leak();

    let output = pipeline.assert_command_output(&["check"], PREFLIGHT, "seems to mark as published").await;
    pipeline.db.execute(statement(&output, "INSERT INTO")).await;
    pipeline
        .assert_command_output(&["run", "--until-end"], 0, "whose values are not published: published")
        .await;
    let [read] = <[Read; 1]>::try_from(pipeline.published().await).unwrap();
    assert_eq!((read.key_text(), read.header("id"), read.header("type")), ("7", Some(id), Some("paid")));
    assert_eq!(read.value, Some(vec![0, 255]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_row_that_survives_its_delete_is_not_published_again() {
    let pipeline = <RelayPipeline>::new("kept").await;
    pipeline.db.execute("CREATE RULE keep AS ON DELETE TO oncesink_outbox DO INSTEAD NOTHING").await;
    pipeline.write(1..=3).await;
    let relay = pipeline.run();
    wait_for_log(&relay, "remain after they are deleted").await;
    eventually_within(
        TIMEOUT,
        || pipeline.assert_command_output(&["status"], 0, ""),
        |text| text.contains("remain after"),
    )
    .await;

    pipeline.db.execute("DROP RULE keep ON oncesink_outbox").await;
    pipeline.assert_published_once(1..=3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_that_would_lose_or_reorder_events_are_refused() {
    let pipeline = <RelayPipeline>::new("unfit").await;
    for (change, expected) in [
        ("ALTER position SET CACHE 20", "INCREMENT 1 CACHE 1"),
        ("ALTER event_id DROP NOT NULL", "allows events without an id"),
        ("ALTER payload TYPE oid USING 0", "large object"),
        ("DROP CONSTRAINT oncesink_outbox_pkey", "CREATE INDEX ON"),
        ("ALTER position DROP IDENTITY", "cannot order events by"),
        ("SET UNLOGGED", "SET LOGGED"),
    ] {
        pipeline.db.execute(&format!("ALTER TABLE oncesink_outbox {change}")).await;
        pipeline.assert_command_output(&["preview"], PREFLIGHT, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn printed_migration_is_sufficient_on_postgres() {
    let mut pipeline = RelayPipeline { db: Schema::make("dba").await, ..<RelayPipeline>::new("dba").await };
    pipeline.url = TestDatabaseServer::account(&pipeline.db, "ordinary").await;
    pipeline
        .db
        .execute(&pipeline.assert_command_output(&["migrate", "--print"], 0, "kafka-topics.sh").await)
        .await;

    pipeline.write(1..=3).await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=3).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn printed_migration_is_sufficient_on_mysql() {
    let mut pipeline = RelayPipeline::<Mysql>::new("dba").await;
    let account;
    (pipeline.url, account) = pipeline.db.database.unprivileged_account().await;
    pipeline
        .db
        .database
        .execute_as_root(&format!(
            "GRANT SELECT ON {}.kafka_offsets TO {account}",
            pipeline.db.database.name()
        ))
        .await;
    pipeline.assert_command_output(&["check"], PREFLIGHT, "GRANT SELECT, DELETE").await;

    pipeline
        .db
        .database
        .execute_as_root(&pipeline.assert_command_output(&["migrate", "--print"], 0, "kafka-topics.sh").await)
        .await;
    pipeline.write(1..=3).await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=3).await;
}
