//! The connectors of `tests/connectors` are imported, and their records become the rows that their settings
//! ask for.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use oncesink_test_support::documents::root;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Launch;
use oncesink_test_support::{Servers, unique};

use super::{RUN_UNTIL_END, assert_exit, command_with_config};
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase};

/// Returns the contents of a file in `tests/connectors`.
fn read_connector(name: &str) -> String {
    fs::read_to_string(root().join("tests/connectors").join(name)).unwrap()
}

/// Runs `import` on a connector's configuration and asserts the exit code. Returns the configuration file, if
/// one was written.
async fn run_import(connector: &str, brokers: &str, code: i32) -> Option<String> {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("old", connector);
    let process = launch.args(["import", "old", "--brokers", brokers]).start();
    assert_eq!(process.wait_exit(TIMEOUT).await, code, "{connector}{}", process.text());

    let path = process.folder().join("oncesink.toml");
    assert_eq!(fs::metadata(&path).ok()?.permissions().mode() & 0o777, 0o600);
    fs::read_to_string(path).ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn import_ignores_byte_order_mark_and_windows_line_endings() {
    let files: Vec<_> = fs::read_dir(root().join("tests/connectors")).unwrap().collect();
    assert_eq!(files.len(), 11);

    for file in files {
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(run_import(&text, "k:1", 0).await.unwrap(), run_import(&windows, "k:1", 0).await.unwrap());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_import_writes_nothing_and_overwrites_nothing() {
    let text = read_connector("debezium-upsert.properties");
    assert_eq!(run_import(&format!("{text}hibernate.frobnicate=1"), "k:1", 2).await, None);
    assert_exit(
        command_with_config("", &["import", "old", "--brokers", "k:1"]).file("old", &text),
        1,
        &["already exists"],
    )
    .await;
    assert_exit(command_with_config("", &["import", "old"]).file("old", &text), 2, &["--brokers"]).await;
    assert_exit(command_with_config("", &["import", "old"]), 2, &["old: no such file"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_draft_is_valid_only_without_its_list() {
    let connector = read_connector("debezium-upsert.properties");
    let arguments = ["import", "old", "--brokers", "k:1", "--draft"];
    let launch = || Launch::new(env!("CARGO_BIN_EXE_oncesink")).args(arguments);
    assert_exit(launch().file("old", &connector), 0, &["wrote oncesink.toml\n"]).await;

    let process = launch().file("old", &format!("{connector}hibernate.frobnicate=1")).start();
    assert_eq!(process.wait_exit(TIMEOUT).await, 2, "{}", process.text());
    assert!(!process.folder().join("oncesink.toml").exists());

    let path = process.folder().join("oncesink.toml.draft");
    let draft = fs::read_to_string(&path).unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    assert_exit(command_with_config(&draft, &["run"]), 2, &["resolve_before_running"]).await;

    let (_, resolved) = draft.split_once("\n]\n").unwrap();
    assert!(resolved.contains(run_import(&connector, "k:1", 0).await.unwrap().split_once("\n\n").unwrap().1));
}

/// The key and the value of a record. An empty string stands for null.
type KeyValue<'s> = (&'s str, &'s str);

/// Imports a connector, runs the sink on these records in a new test database, and returns the result of
/// `query`. The name `shop` is replaced everywhere with a unique name, so that tests do not share topics.
async fn run_imported_sink<P: TestDatabase>(
    name: &str,
    tables: &str,
    topics: &[(&str, &[KeyValue<'_>])],
    query: &str,
) -> Vec<String> {
    let kafka = Servers::shared().await.kafka();
    let database = P::make("import").await;
    let shop = unique("shop");
    let with_unique_name = |text: &str| text.replace("shop", &shop);

    let mut file: toml::Table = run_import(&with_unique_name(&read_connector(name)), kafka.bootstrap(), 0)
        .await
        .unwrap()
        .parse()
        .unwrap();
    let (_, sink) = file["sinks"].as_table_mut().unwrap().iter_mut().next().unwrap();
    sink["target"]["url"] = database.url().into();
    sink["target"].as_table_mut().unwrap().remove("password");
    let group = sink["start"].as_str().unwrap().replace("group:", "");

    database.execute(&with_unique_name(tables)).await;
    for (topic, records) in topics {
        let record = |(key, value): &KeyValue<'_>| {
            let record = if key.is_empty() { Record::to(0) } else { Record::to(0).key(*key) };
            if value.is_empty() { record } else { record.value(*value) }
        };
        kafka.create_topic(&with_unique_name(topic), 1, &[]).await;
        kafka.produce(&with_unique_name(topic), records.iter().map(record)).await;
        kafka.commit_offsets(&group, &with_unique_name(topic), &[(0, 0)]).await;
    }

    for args in [&["migrate"], &["check"], RUN_UNTIL_END] {
        assert_exit(command_with_config(&format!("http.listen = '127.0.0.1:0'\n{file}"), args), 0, &[]).await;
    }
    database.texts(&with_unique_name(&format!("{query} ORDER BY 1"))).await
}

/// Change events that create boats 1 and 2, rename boat 2, and delete boat 1.
const BOATS: &[(&str, &[KeyValue<'_>])] = &[(
    "shop.public.boats",
    &[
        (r#"{"id":1}"#, r#"{"op":"c","after":{"id":1,"name":"Alma"},"source":{"table":"boats"}}"#),
        (r#"{"id":2}"#, r#"{"op":"c","after":{"id":2,"name":"Bo"},"source":{"table":"boats"}}"#),
        (r#"{"id":2}"#, r#"{"op":"u","after":{"id":2,"name":"Cy"},"source":{"table":"boats"}}"#),
        (r#"{"id":1}"#, r#"{"op":"d","before":{"id":1},"after":null,"source":{"table":"boats"}}"#),
        (r#"{"id":1}"#, ""),
    ],
)];

/// Sends [`BOATS`] with schemas to a connector that creates its table, and returns the names in the table.
async fn boats_in_created_table(name: &str, table: &str) -> Vec<String> {
    let id = r#"{"field":"id","type":"int32"}"#;
    let after =
        format!(r#"{{"field":"after","type":"struct","fields":[{id},{{"field":"name","type":"string"}}]}}"#);
    let wrap = |fields: &str, payload: &str| match payload {
        "" => String::new(),
        _ => format!(r#"{{"schema":{{"type":"struct","fields":[{fields}]}},"payload":{payload}}}"#),
    };
    let events = Vec::from_iter(BOATS[0].1.iter().map(|(key, value)| (wrap(id, key), wrap(&after, value))));
    let sent = Vec::from_iter(events.iter().map(|(key, value)| (key.as_str(), value.as_str())));
    run_imported_sink::<Schema>(
        name,
        "SELECT 1",
        &[(BOATS[0].0, &sent)],
        &format!("SELECT name FROM {table}"),
    )
    .await
}

/// Creates the table, sends [`BOATS`] without schemas, and returns the names in the table.
async fn boats_in_existing_table(name: &str, table: &str) -> Vec<String> {
    let create = format!("CREATE TABLE {table} (id integer PRIMARY KEY, name text)");
    run_imported_sink::<Schema>(name, &create, BOATS, &format!("SELECT name FROM {table}")).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_debezium_upsert_creates_table_and_applies_changes() {
    assert_eq!(boats_in_created_table("debezium-upsert.properties", "shop_public_boats").await, ["Cy"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_debezium_all_tables_upserts_without_deleting() {
    assert_eq!(boats_in_existing_table("debezium-all-tables.json", "boats").await, ["Alma", "Cy"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_debezium_insert_appends_rows_and_ignores_tombstones() {
    let value =
        r#"{"schema":{"type":"struct","fields":[{"field":"page","type":"string"}]},"payload":{"page":"a"}}"#;
    let sent = [("", value), ("k", ""), ("", value)];
    let table = "CREATE TABLE visits (page text)";
    let query = "SELECT page FROM visits";
    assert_eq!(
        run_imported_sink::<Mysql>("debezium-insert.properties", table, &[("shop.visits", &sent)], query)
            .await,
        ["a", "a"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_confluent_unwrapped_creates_table_and_applies_changes() {
    assert_eq!(boats_in_created_table("confluent-unwrapped.json", "boats_copy").await, ["Cy"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_confluent_history_appends_creates_and_updates() {
    let table = "CREATE TABLE history (id integer, name text, __op text, __table text)";
    let rows =
        run_imported_sink::<Schema>("confluent-history.json", table, BOATS, "SELECT h::text FROM history h")
            .await;
    assert_eq!(rows, ["(1,Alma,c,boats)", "(2,Bo,c,boats)", "(2,Cy,u,boats)"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_confluent_coordinates_keys_rows_by_kafka_offset() {
    let table = "CREATE TABLE shop_clicks (__connect_topic text, __connect_partition integer, __connect_offset integer, page text,
                 PRIMARY KEY (__connect_topic, __connect_partition, __connect_offset))";
    let sent = [("k", r#"{"page":"a"}"#); 2];
    let query = "SELECT page || __connect_offset FROM shop_clicks";
    assert_eq!(
        run_imported_sink::<Sqlite>(
            "confluent-coordinates.properties",
            table,
            &[("shop_clicks", &sent)],
            query
        )
        .await,
        ["a0", "a1"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_confluent_reshaped_applies_its_transforms() {
    let table = "CREATE TABLE readings (buoy text, height integer, taken timestamp, nr bigint, site text)";
    let sent = [("B7", r#"{"id":"e","data":{"height":3,"ts":86400000,"debug":true}}"#)];
    let query = "SELECT r::text FROM readings r";
    let rows = run_imported_sink::<Schema>(
        "confluent-reshaped.properties",
        table,
        &[("shop.readings", &sent)],
        query,
    )
    .await;
    assert_eq!(rows, ["(B7,3,\"1970-01-02 00:00:00\",0,north)"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_confluent_whitelist_writes_only_listed_fields() {
    let table = "CREATE TABLE kafka_shop_guests (id integer PRIMARY KEY, name text, pin text)";
    let guest = r#"{"name":"Ada","pin":"1234"}"#;
    let sent = [("\0\0\0\x01", guest), ("\0\0\0\x02", guest), ("\0\0\0\x01", "")];
    let query = "SELECT concat_ws(' ', id, name, pin) FROM kafka_shop_guests";
    assert_eq!(
        run_imported_sink::<Mysql>("confluent-whitelist.json", table, &[("shop_guests", &sent)], query).await,
        ["2 Ada"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_strimzi_string_keys_stores_keys_verbatim() {
    let table = "CREATE TABLE boats (k text PRIMARY KEY, boatname text, __deleted text)";
    let sent = [
        ("abc", r#"{"boatName":"Alma","__deleted":"false"}"#),
        ("abc", r#"{"boatName":"__debezium_unavailable_value","__deleted":"true"}"#),
        (r#""abc""#, r#"{"k":"other","boatName":"Bo","__deleted":"false"}"#),
        (r#"{"k":"x"}"#, r#"{"boatName":"Cy","__deleted":"false"}"#),
        ("abc", ""),
    ];
    let query = "SELECT concat_ws(' ', boatname, k, __deleted) FROM boats";
    assert_eq!(
        run_imported_sink::<Schema>("strimzi-string-keys.yaml", table, &[("cdc-shop-Boats", &sent)], query)
            .await,
        ["Alma abc true", r#"Bo "abc" false"#, r#"Cy {"k":"x"} false"#]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_aiven_mapped_routes_topics_and_saves_dead_letters() {
    let tables = "CREATE TABLE fees (what text); CREATE TABLE shop_late_fees (what text)";
    let fees = [("", r#"{"what":"a"}"#), ("", "bad")];
    let late = [("", r#"{"what":"b"}"#)];
    let query = "SELECT f.what || l.what FROM fees f, shop_late_fees l, oncesink_dead_letters";
    assert_eq!(
        run_imported_sink::<Schema>(
            "aiven-mapped.properties",
            tables,
            &[("shop.fees", &fees), ("shop.late-fees", &late)],
            query
        )
        .await,
        ["ab"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_aiven_update_changes_existing_row() {
    let table = "CREATE TABLE shop_berths (id integer PRIMARY KEY, boat text, fee integer); INSERT INTO shop_berths VALUES (4, NULL, 9)";
    let sent = [("other", r#"{"id":4,"boat":"Alma","fee":0}"#)];
    let query = "SELECT b::text FROM shop_berths b";
    assert_eq!(
        run_imported_sink::<Schema>("aiven-update.json", table, &[("shop_berths", &sent)], query).await,
        ["(4,Alma,9)"]
    );
}
