//! Runs `init` and `test` on the cases in `tests/payloads`, whose results on real databases are known.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_test_support::{Servers, unique};
use serde_json::{Value, json};

use super::proposed_tables::statements;
use super::test::configuration;
use crate::harness::{Folder, TestDatabase, on_all};
use crate::mapping::payloads::case::{self, Case, Sent};

on_all!(
    #[ignore = "slow"]
    init_creates_a_table_for_every_format,
    #[ignore = "slow"]
    test_command_rejects_the_same_records_as_the_database
);

async fn init_creates_a_table_for_every_format<H: TestDatabase>() {
    let (kafka, database) = (Servers::shared().await.kafka(), H::make("init").await);
    let (folder, stem) = (Folder::with_password_of(database.url()), unique("p"));
    let (mut topics, mut records) = (BTreeMap::new(), Vec::new());
    // Text and CSV are not detected, and must be configured.
    let is_text =
        |case: &Case| ["csv", "plain-text", "plain-bytes"].iter().any(|name| case.name.starts_with(name));
    for case in case::chosen().iter().filter(|case| case.schemas.is_empty() && !is_text(case)) {
        for (sent, record) in case.records.iter().zip(case.produced().await) {
            let topic = format!("{stem}-{}-{}", case.name, sent.topic.replace('.', "-"));
            let partitions = topics.entry(topic.clone()).or_insert(1);
            *partitions = (sent.partition + 1).max(*partitions);
            records.push((topic, record));
        }
    }

    kafka.create_topics(&topics, &[("retention.ms", "-1")]).await;
    kafka.produce_to_each(&records).await;

    let output = folder
        .assert_output(
            &format!(
                "oncesink init '^{stem}-.*' --brokers {} --target '{}' --create",
                kafka.bootstrap(),
                database.url()
            ),
            0,
            "",
        )
        .await;
    assert!(output.matches("-> table").count() > 35, "{output}");
    folder.write("oncesink.toml", folder.read("oncesink.toml").replace("= \"stop\"", "= \"dead-letter\""));
    for line in output.lines().filter(|line| line.contains("-> table")) {
        assert_eq!(line.contains("-debezium-"), line.contains(": change events"), "{line}");
    }

    let previewed = statements(&folder.assert_output("oncesink preview --ddl", 0, "").await);
    assert_eq!(previewed.len(), output.matches("-> table").count());
    let differing: Vec<_> = statements(&folder.read("oncesink.sql"))
        .into_iter()
        .zip(previewed)
        .filter(|(one, other)| one != other)
        .collect();

    // One case without a schema has both `guest.name` and `guest_name`, so `init` keeps `guest` in one
    // column. `preview` flattens it, except on MySQL, where `init` configures that column as `json-text`.
    assert_eq!(differing.len(), if H::KIND == "mysql" { 1 } else { 2 }, "the tables differ in {differing:?}");
    let tables = statements(&folder.read("oncesink.sql"));
    let nested = tables.iter().find(|table| table.contains("flatten_visits")).expect("the table of the case");
    assert!(!nested.contains("guest_home_town"), "{nested}");
    if let Some((kept, flattened)) = differing.get(1) {
        assert_eq!(kept, nested);
        assert!(flattened.contains("guest_home_town"), "{flattened}");
    }

    // One case has a field that its schema does not declare, and only `init` proposes a column for that.
    let (proposed, previewed) = &differing[0];
    assert!(proposed.contains("connect_omitted_fields"), "{proposed}");
    let is_declared = |column: &&str| !column.starts_with("\"d\"") && !column.starts_with("`d`");
    assert!(proposed.split(',').filter(is_declared).eq(previewed.split(',')), "{proposed}\n{previewed}");

    folder.assert_output("oncesink check", 0, "").await;
    folder.assert_output("oncesink run --until-end", 0, "").await;
    // No table could accept invalid JSON, a truncate, or an incomplete update of a missing row.
    let others = "SELECT concat(topic, '@', record_offset, ': ', reason) FROM oncesink_dead_letters WHERE reason NOT IN ('invalid_json', 'missing_row') AND topic NOT LIKE '%truncate%'";
    assert_eq!(database.texts(others).await, [""; 0], "{output}");
}

async fn test_command_rejects_the_same_records_as_the_database<H: TestDatabase>() {
    let mut differences = Vec::new();
    for case in case::chosen().iter().filter(|case| case.ddl.contains_key(H::KIND) && case.schemas.is_empty())
    {
        let bad: Vec<Value> = case.bad.as_ref().map(|bad| bad.on(H::KIND)).unwrap_or_default();
        // These errors depend on existing rows and on partitions, which `test` does not have.
        let bad = bad
            .iter()
            .filter(|bad| bad["reason"] != "missing_row" && !case.name.ends_with("of-two-partitions"));
        let expected: BTreeSet<_> = bad.map(|bad| format!("{} {}", bad["offset"], bad["reason"])).collect();
        let found = rejected_by_test(case, H::KIND).await;
        if found.as_ref() != Ok(&expected) {
            differences.push(format!("{}: {found:?}, not {expected:?}", case.name));
        }
    }

    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Returns the offset and the reason of each record that `test` rejects.
async fn rejected_by_test(case: &Case, kind: &str) -> Result<BTreeSet<String>, String> {
    let keys: toml::Table = case.keys.on(kind);
    let keys: String = keys.iter().map(|(key, value)| format!("{key} = {value}\n")).collect();
    let folder = Folder::new();
    folder
        .write("oncesink.toml", configuration(kind, "['^.*']", &keys))
        .write("oncesink.sql", case.ddl[kind].join(";\n"));
    folder.write("records.jsonl", case.records.iter().map(line).collect::<String>());
    let (code, output) =
        folder.run("oncesink test --records records.jsonl --whole --print > rows.jsonl").await;
    if code != 0 {
        return Err(output);
    }
    let (rows, mut offsets) = (folder.read("rows.jsonl"), BTreeMap::new());
    let bad = rows.lines().zip(&case.records).filter_map(|(row, sent)| {
        let offset =
            offsets.entry((&sent.topic, sent.partition)).and_modify(|offset| *offset += 1).or_insert(0);
        Some(format!("{offset} {}", serde_json::from_str::<Value>(row).expect(row).get("bad")?))
    });
    Ok(bad.collect())
}

fn line(sent: &Sent) -> String {
    let key =
        sent.key.as_ref().map(|key| key.bytes().iter().map(|byte| format!("{byte:02x}")).collect::<String>());
    let value = sent.value.as_ref().map(|value| String::from_utf8_lossy(&value.bytes()).into_owned());
    let headers: BTreeMap<_, _> = sent.headers.iter().cloned().collect();
    json!({ "topic": sent.topic, "key_hex": key, "value": value, "headers": headers }).to_string() + "\n"
}
