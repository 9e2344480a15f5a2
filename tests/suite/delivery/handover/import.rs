//! The connectors of `tests/connectors` are imported, and their records become the rows that their settings
//! ask for.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use oncesink_test_support::documents::root;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Launch;
use oncesink_test_support::{Servers, unique};

use super::{RUN, ends, with_file};
use crate::harness::{Mysql, PATIENCE, Sqlite, TestDatabase};

fn connector(name: &str) -> String {
    fs::read_to_string(root().join("tests/connectors").join(name)).unwrap()
}

/// The file that is written, if any.
async fn imported(connector: &str, brokers: &str, code: i32) -> Option<String> {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("old", connector);
    let process = launch.args(["import", "old", "--brokers", brokers]).start();
    assert_eq!(process.wait_exit(PATIENCE).await, code, "{connector}{}", process.text());
    let path = process.folder().join("oncesink.toml");
    assert_eq!(fs::metadata(&path).ok()?.permissions().mode() & 0o777, 0o600);
    fs::read_to_string(path).ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_connector_is_read_also_as_windows_saves_it() {
    let files: Vec<_> = fs::read_dir(root().join("tests/connectors")).unwrap().collect();
    assert_eq!(files.len(), 11);
    for file in files {
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(imported(&text, "k:1", 0).await.unwrap(), imported(&windows, "k:1", 0).await.unwrap());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_writes_nothing_and_no_file_is_written_over() {
    let text = connector("debezium-upsert.properties");
    assert_eq!(imported(&format!("{text}hibernate.frobnicate=1"), "k:1", 2).await, None);
    ends(with_file("", &["import", "old", "--brokers", "k:1"]).file("old", &text), 1, &["already exists"])
        .await;
    ends(with_file("", &["import", "old"]).file("old", &text), 2, &["--brokers"]).await;
    ends(with_file("", &["import", "old"]), 2, &["old: no such file"]).await;
}

/// Key and value; an empty one is none.
type Sent<'s> = (&'s str, &'s str);

/// Runs the imported file in a place of the test's own. `shop` is made a name of its own everywhere.
async fn rows<P: TestDatabase>(
    name: &str,
    tables: &str,
    topics: &[(&str, &[Sent<'_>])],
    query: &str,
) -> Vec<String> {
    let (kafka, home, shop) = (Servers::shared().await.kafka(), P::make("import").await, unique("shop"));
    let own = |text: &str| text.replace("shop", &shop);
    let mut file: toml::Table =
        imported(&own(&connector(name)), kafka.bootstrap(), 0).await.unwrap().parse().unwrap();
    let (_, sink) = file["sinks"].as_table_mut().unwrap().iter_mut().next().unwrap();
    sink["target"]["url"] = home.url().into();
    sink["target"].as_table_mut().unwrap().remove("password");
    let group = sink["start"].as_str().unwrap().replace("group:", "");
    home.execute(&own(tables)).await;
    for (topic, records) in topics {
        let record = |(key, value): &Sent<'_>| {
            let record = if key.is_empty() { Record::to(0) } else { Record::to(0).key(*key) };
            if value.is_empty() { record } else { record.value(*value) }
        };
        kafka.create_topic(&own(topic), 1, &[]).await;
        kafka.produce(&own(topic), records.iter().map(record)).await;
        kafka.commit_offsets(&group, &own(topic), &[(0, 0)]).await;
    }
    for verb in [&["migrate"], &["check"], RUN] {
        ends(with_file(&format!("http.listen = '127.0.0.1:0'\n{file}"), verb), 0, &[]).await;
    }
    home.texts(&own(&format!("{query} ORDER BY 1"))).await
}

const BOATS: &[(&str, &[Sent<'_>])] = &[(
    "shop.public.boats",
    &[
        (r#"{"id":1}"#, r#"{"op":"c","after":{"id":1,"name":"Alma"},"source":{"table":"boats"}}"#),
        (r#"{"id":2}"#, r#"{"op":"c","after":{"id":2,"name":"Bo"},"source":{"table":"boats"}}"#),
        (r#"{"id":2}"#, r#"{"op":"u","after":{"id":2,"name":"Cy"},"source":{"table":"boats"}}"#),
        (r#"{"id":1}"#, r#"{"op":"d","before":{"id":1},"after":null,"source":{"table":"boats"}}"#),
        (r#"{"id":1}"#, ""),
    ],
)];

/// For connectors that make their tables: the same events with their schemas.
async fn made(name: &str, table: &str) -> Vec<String> {
    let id = r#"{"field":"id","type":"int32"}"#;
    let after =
        format!(r#"{{"field":"after","type":"struct","fields":[{id},{{"field":"name","type":"string"}}]}}"#);
    let wrap = |fields: &str, payload: &str| match payload {
        "" => String::new(),
        _ => format!(r#"{{"schema":{{"type":"struct","fields":[{fields}]}},"payload":{payload}}}"#),
    };
    let events = Vec::from_iter(BOATS[0].1.iter().map(|(key, value)| (wrap(id, key), wrap(&after, value))));
    let sent = Vec::from_iter(events.iter().map(|(key, value)| (key.as_str(), value.as_str())));
    rows::<Schema>(name, "SELECT 1", &[(BOATS[0].0, &sent)], &format!("SELECT name FROM {table}")).await
}

async fn boats(name: &str, table: &str) -> Vec<String> {
    let create = format!("CREATE TABLE {table} (id integer PRIMARY KEY, name text)");
    rows::<Schema>(name, &create, BOATS, &format!("SELECT name FROM {table}")).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_debezium_upsert() {
    assert_eq!(made("debezium-upsert.properties", "shop_public_boats").await, ["Cy"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_debezium_all_tables() {
    assert_eq!(boats("debezium-all-tables.json", "boats").await, ["Alma", "Cy"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_debezium_insert() {
    let value =
        r#"{"schema":{"type":"struct","fields":[{"field":"page","type":"string"}]},"payload":{"page":"a"}}"#;
    let sent = [("", value), ("k", ""), ("", value)];
    let (table, query) = ("CREATE TABLE visits (page text)", "SELECT page FROM visits");
    assert_eq!(
        rows::<Mysql>("debezium-insert.properties", table, &[("shop.visits", &sent)], query).await,
        ["a", "a"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_confluent_unwrapped() {
    assert_eq!(made("confluent-unwrapped.json", "boats_copy").await, ["Cy"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_confluent_history() {
    let table = "CREATE TABLE history (id integer, name text, __op text, __table text)";
    let rows = rows::<Schema>("confluent-history.json", table, BOATS, "SELECT h::text FROM history h").await;
    assert_eq!(rows, ["(1,Alma,c,boats)", "(2,Bo,c,boats)", "(2,Cy,u,boats)"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_confluent_coordinates() {
    let table = "CREATE TABLE shop_clicks (__connect_topic text, __connect_partition integer, __connect_offset integer, page text,
                 PRIMARY KEY (__connect_topic, __connect_partition, __connect_offset))";
    let (sent, query) = ([("k", r#"{"page":"a"}"#); 2], "SELECT page || __connect_offset FROM shop_clicks");
    assert_eq!(
        rows::<Sqlite>("confluent-coordinates.properties", table, &[("shop_clicks", &sent)], query).await,
        ["a0", "a1"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_confluent_reshaped() {
    let table = "CREATE TABLE readings (buoy text, height integer, taken timestamp, nr bigint, site text)";
    let sent = [("B7", r#"{"id":"e","data":{"height":3,"ts":86400000,"debug":true}}"#)];
    let query = "SELECT r::text FROM readings r";
    let rows =
        rows::<Schema>("confluent-reshaped.properties", table, &[("shop.readings", &sent)], query).await;
    assert_eq!(rows, ["(B7,3,\"1970-01-02 00:00:00\",0,north)"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_confluent_whitelist() {
    let table = "CREATE TABLE kafka_shop_guests (id integer PRIMARY KEY, name text, pin text)";
    let guest = r#"{"name":"Ada","pin":"1234"}"#;
    let sent = [("\0\0\0\x01", guest), ("\0\0\0\x02", guest), ("\0\0\0\x01", "")];
    let query = "SELECT concat_ws(' ', id, name, pin) FROM kafka_shop_guests";
    assert_eq!(
        rows::<Mysql>("confluent-whitelist.json", table, &[("shop_guests", &sent)], query).await,
        ["2 Ada"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_strimzi_string_keys() {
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
        rows::<Schema>("strimzi-string-keys.yaml", table, &[("cdc-shop-Boats", &sent)], query).await,
        ["Alma abc true", r#"Bo "abc" false"#, r#"Cy {"k":"x"} false"#]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_aiven_mapped() {
    let tables = "CREATE TABLE fees (what text); CREATE TABLE shop_late_fees (what text)";
    let (fees, late) = ([("", r#"{"what":"a"}"#), ("", "bad")], [("", r#"{"what":"b"}"#)]);
    let query = "SELECT f.what || l.what FROM fees f, shop_late_fees l, oncesink_dead_letters";
    assert_eq!(
        rows::<Schema>(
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
async fn rows_of_aiven_update() {
    let table = "CREATE TABLE shop_berths (id integer PRIMARY KEY, boat text, fee integer); INSERT INTO shop_berths VALUES (4, NULL, 9)";
    let (sent, query) =
        ([("other", r#"{"id":4,"boat":"Alma","fee":0}"#)], "SELECT b::text FROM shop_berths b");
    assert_eq!(
        rows::<Schema>("aiven-update.json", table, &[("shop_berths", &sent)], query).await,
        ["(4,Alma,9)"]
    );
}
