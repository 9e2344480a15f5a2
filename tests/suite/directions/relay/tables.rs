//! Outbox tables that the application has created.

use super::*;
use crate::harness::{Mysql, TestDatabaseServer, on_both};

on_both!(
    #[ignore = "slow"]
    a_table_with_a_counter_alone_gets_event_ids,
    #[slow_on(mysql)]
    the_usual_table_gets_its_position_by_what_check_prints,
    #[ignore = "slow"]
    other_columns_are_named_in_the_file,
    #[slow_on(mysql)]
    a_partitioned_table_is_an_outbox
);

/// The statement in a text that begins so.
fn statement<'t>(text: &'t str, begin: &str) -> &'t str {
    text[text.find(begin).unwrap_or_else(|| panic!("{begin}: {text}"))..].split(';').next().unwrap()
}

async fn the_usual_table_gets_its_position_by_what_check_prints<P: TestDatabase>() {
    let mut shop = Shop::<P>::new("usual").await;
    shop.lines = "outbox = 'outbox'";
    shop.says(&["check"], PREFLIGHT, "outbox: no such table").await;
    let (uuid, json) = if P::KIND == "mysql" { ("char(36)", "json") } else { ("uuid", "jsonb") };
    let table = format!(
        "CREATE TABLE outbox (event_id {uuid} PRIMARY KEY, aggregate_type text, aggregate_id text, event_type text, payload {json}, created_at timestamp)"
    );
    shop.db.execute(&table).await;
    let write = async |number: i64| {
        let row =
            format!("'{}', 'order', '1', 'paid', '{number}', '2026-01-0{number}'", oncesink::Uuid::new_v4());
        shop.db.execute(&format!("INSERT INTO outbox (event_id, aggregate_type, aggregate_id, event_type, payload, created_at) VALUES ({row})")).await;
    };
    for number in [3, 1, 4, 5, 2] {
        write(number).await;
    }
    let said = shop.says(&["check"], PREFLIGHT, "has no column \"position\"").await;
    shop.db.execute(statement(&said, "ALTER TABLE")).await;
    shop.says(&["check"], 0, "5 waiting").await;
    shop.db.execute(statement(&said, "UPDATE ")).await;
    write(6).await;
    shop.run_until_end().await;
    shop.once(1..=6).await;
    assert_eq!(shop.db.count("outbox").await, 0);
}

async fn a_partitioned_table_is_an_outbox<P: TestDatabaseServer>() {
    let shop = Shop::<P>::new("partitioned").await;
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
    shop.db.execute(&table).await;
    let said = shop.says(&["check"], PREFLIGHT, "has no column \"position\"").await;
    let fix = said.split_once("order of events. Run: ").unwrap().1;
    shop.db.execute(fix.split_once(" If the application").unwrap().0).await;
    shop.write(1..=6).await;
    shop.run_until_end().await;

    // With the usual key of such a table, deleting a row must not wait for the uncommitted one next to it.
    let index = if P::KIND == "mysql" { "DROP INDEX position, " } else { "" };
    shop.db.execute(&format!("ALTER TABLE oncesink_outbox {index}ADD PRIMARY KEY (position, payload)")).await;
    shop.write(7..=8).await;
    let mut slow = shop.db.foreign().await;
    P::run(&mut slow, &format!("BEGIN; {}", events(9..=9))).await;
    shop.run_until_end().await;
    P::run(&mut slow, "COMMIT").await;
    shop.run_until_end().await;
    shop.once(1..=9).await;
}

async fn a_table_with_a_counter_alone_gets_event_ids<P: TestDatabase>() {
    let mut shop = Shop::<P>::new("counter").await;
    shop.lines = "outbox = 'outbox'\ncolumns = { position = 'id', event_type = '' }";
    let table = "CREATE TABLE outbox (id serial UNIQUE, aggregate_type text, aggregate_id text, payload text, sent char(1));
                 INSERT INTO outbox VALUES (1, 'order', '1', '1', 'N'), (2, 'order', '1', '2', 'N');
                 CREATE TABLE child (id serial, FOREIGN KEY (id) REFERENCES outbox (id) ON DELETE CASCADE)";
    shop.db.execute(table).await;
    shop.says(&["preview"], PREFLIGHT, "a foreign key of child").await;
    shop.db.execute("DROP TABLE child").await;
    let said = shop.says(&["preview"], PREFLIGHT, "or run: ").await;
    shop.db.execute(said.split("or run: ").nth(1).unwrap()).await;
    shop.run_until_end().await;
    let [first, second] = <[Read; 2]>::try_from(shop.published().await).unwrap();
    assert_ne!(first.header("id"), second.header("id"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_outbox_of_a_relay_in_another_schema_is_refused() {
    let on_postgres = async { is_taken(<Shop>::new("mine").await, Shop::new("theirs").await).await };
    let on_mysql = async {
        let (first, second) = (Shop::<Mysql>::new("mine").await, Shop::<Mysql>::new("theirs").await);
        is_taken(first, Shop { url: second.db.database.root_url(), ..second }).await;
    };
    tokio::join!(on_postgres, on_mysql);
}

async fn is_taken<P: TestDatabase>(first: Shop<P>, mut second: Shop<P>) {
    first.run_until_end().await;
    let outbox = first.db.texts("SELECT outbox FROM oncesink_relays").await.remove(0);
    second.lines = format!("outbox = '{outbox}'").leak();
    second.says(&["run", "--until-end"], PREFLIGHT, &format!("is the outbox of relay {}", first.name)).await;
}

async fn other_columns_are_named_in_the_file<P: TestDatabase>() {
    let mut shop = Shop::<P>::new("named").await;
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
    shop.db.execute(&table).await;
    shop.lines = "outbox = \"o'@$1\"";
    let said = shop.says(&["check"], PREFLIGHT, "has no column").await;
    let keys = said
        .split("set columns.")
        .skip(1)
        .map(|rest| format!("\ncolumns.{}", rest.split(" in [").next().unwrap()));
    shop.lines = format!("{}{}", shop.lines, keys.collect::<String>()).leak();
    let said = shop.says(&["check"], PREFLIGHT, "seems to mark as published").await;
    shop.db.execute(statement(&said, "INSERT INTO")).await;
    shop.says(&["run", "--until-end"], 0, "whose values are not published: published").await;
    let [read] = <[Read; 1]>::try_from(shop.published().await).unwrap();
    assert_eq!((read.key_text(), read.header("id"), read.header("type")), ("7", Some(id), Some("paid")));
    assert_eq!(read.value, Some(vec![0, 255]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_that_survives_its_delete_is_not_published_again() {
    let shop = <Shop>::new("kept").await;
    shop.db.execute("CREATE RULE keep AS ON DELETE TO oncesink_outbox DO INSTEAD NOTHING").await;
    shop.write(1..=3).await;
    let relay = shop.run();
    logs(&relay, "remain after they are deleted").await;
    eventually_within(PATIENCE, || shop.says(&["status"], 0, ""), |text| text.contains("remain after")).await;
    shop.db.execute("DROP RULE keep ON oncesink_outbox").await;
    shop.once(1..=3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_that_would_lose_or_reorder_events_are_refused() {
    let shop = <Shop>::new("unfit").await;
    for (change, words) in [
        ("ALTER position SET CACHE 20", "INCREMENT 1 CACHE 1"),
        ("ALTER event_id DROP NOT NULL", "allows events without an id"),
        ("ALTER payload TYPE oid USING 0", "large object"),
        ("DROP CONSTRAINT oncesink_outbox_pkey", "CREATE INDEX ON"),
        ("ALTER position DROP IDENTITY", "cannot order events by"),
        ("SET UNLOGGED", "SET LOGGED"),
    ] {
        shop.db.execute(&format!("ALTER TABLE oncesink_outbox {change}")).await;
        shop.says(&["preview"], PREFLIGHT, words).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_migrate_prints_is_all_that_a_dba_must_do_on_postgres() {
    let mut shop = Shop { db: Schema::make("dba").await, ..<Shop>::new("dba").await };
    shop.url = TestDatabaseServer::account(&shop.db, "ordinary").await;
    shop.db.execute(&shop.says(&["migrate", "--print"], 0, "kafka-topics.sh").await).await;
    shop.write(1..=3).await;
    shop.run_until_end().await;
    shop.once(1..=3).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_migrate_prints_is_all_that_a_dba_must_do_on_mysql() {
    let mut shop = Shop::<Mysql>::new("dba").await;
    let account;
    (shop.url, account) = shop.db.database.unprivileged_account().await;
    shop.db
        .database
        .execute_as_root(&format!("GRANT SELECT ON {}.kafka_offsets TO {account}", shop.db.database.name()))
        .await;
    shop.says(&["check"], PREFLIGHT, "GRANT SELECT, DELETE").await;
    shop.db.database.execute_as_root(&shop.says(&["migrate", "--print"], 0, "kafka-topics.sh").await).await;
    shop.write(1..=3).await;
    shop.run_until_end().await;
    shop.once(1..=3).await;
}
