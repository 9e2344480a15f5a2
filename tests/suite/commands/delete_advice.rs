//! Follows the advice for keys and tombstones with each kind of delete, and compares what the records then do.

use std::collections::BTreeMap;

use regex::Regex;
use serde_json::{Value, json};

use super::conversion_advice::{PRINT, folder_with};

const TABLE: &str = "id integer PRIMARY KEY, gone boolean, version bigint";
const TABLE_WITH_TWO_KEYS: &str = "id integer, line integer, gone boolean, PRIMARY KEY (id, line)";

const HARD: &str = "mode = 'upsert'\ndelete = 'tombstone'\nexclude = ['op']";
const SOFT: &str = "mode = 'upsert'\ndelete = 'soft:gone'\nexclude = ['op']";
const HARD_BY_FIELD: &str = "delete = 'tombstone'\ndelete_when = { 'value.op' = 'd' }\nexclude = ['op']";
const SOFT_BY_FIELD: &str = "delete = 'soft:gone'\ndelete_when = { 'value.op' = 'd' }\nexclude = ['op']";
const HARD_EVENTS: &str = "format = 'debezium'";
const SOFT_EVENTS: &str = "format = 'debezium'\ndelete = 'soft:gone'";

const ROWS_STAY: &str = "with which deleted rows stay in the table";
const ONLY_BY_FIELD: &str = "with which only delete_when deletes rows";
const ENDS_MARKS: &str = "which ends the soft delete, so that rows are no longer marked or unmarked";

/// A table, the options of its mapping, and some records.
struct Attempt {
    table: &'static str,
    options: BTreeMap<String, String>,
    records: Vec<Value>,
}

impl Attempt {
    /// The records write a row, delete it by the field `op`, and end with a tombstone.
    fn new(table: &'static str, options: &str, key: Option<&str>, row: &Value) -> Self {
        let value = |op: &str| match op {
            "c" if options.contains("debezium") => {
                json!({ "op": op, "before": null, "after": row, "source": {} })
            }
            _ if options.contains("debezium") => {
                json!({ "op": op, "before": row, "after": null, "source": {} })
            }
            _ => {
                let mut value = row.clone();
                value["op"] = op.into();
                value
            }
        };
        let records =
            [value("c"), value("d"), Value::Null].map(|value| json!({ "key": key, "value": value }));

        let options = options.lines().filter_map(|line| line.split_once(" = "));
        let options = options.map(|(name, value)| (name.to_owned(), value.to_owned()));
        Self { table, options: options.collect(), records: records.into() }
    }

    async fn output(&self) -> String {
        let options =
            String::from_iter(self.options.iter().map(|(name, value)| format!("{name} = {value}\n")));
        let records = String::from_iter(self.records.iter().map(|record| format!("{record}\n")));
        folder_with(self.table, &options, &records).run(&format!("{PRINT} --whole")).await.1
    }

    /// Sets each option that the first message names between `start` and the end of its sentence. Returns the
    /// cost that it states for `delete = "none"`.
    async fn follow(&mut self, start: &str) -> Option<String> {
        let output = self.output().await;
        let advice = Regex::new(&format!(r"(?m)(?:{start}) (.*?)(?:\. |; |$)")).expect("a pattern");
        let advice = advice.captures(&output).expect(&output)[1].to_owned();

        let option = Regex::new(r#"(columns\."[^"]+"|\S+) = ("(?:\\.|[^"])*")"#).expect("a pattern");
        for option in option.captures_iter(&advice) {
            self.options.insert(option[1].to_owned(), option[2].to_owned());
        }
        advice.split_once("delete = \"none\", ").map(|(_, cost)| cost.to_owned())
    }

    /// Asserts what each record does, such as `upsert`, `skip` or `bad`.
    async fn assert_effects(&self, expected: &str) {
        let output = self.output().await;
        let effect = |printed: Value| {
            let effects = ["upsert", "delete", "soft-delete", "bad"];
            effects.into_iter().find(|effect| printed.get(effect).is_some()).unwrap_or("skip")
        };
        let effects = output.lines().filter_map(|line| serde_json::from_str(line).ok()).map(effect);
        assert_eq!(Vec::from_iter(effects).join(" "), expected, "{:?}: {output}", self.options);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn the_advice_for_a_key_keeps_the_deletes_or_says_what_becomes_of_them() {
    for (deletes, cost, effects) in [
        (SOFT_BY_FIELD, None, "upsert soft-delete bad"),
        (SOFT, Some(ENDS_MARKS), "upsert upsert skip"),
        (HARD_BY_FIELD, Some(ONLY_BY_FIELD), "upsert delete skip"),
        (HARD, Some(ROWS_STAY), "upsert upsert skip"),
        (SOFT_EVENTS, None, "upsert soft-delete skip"),
        (HARD_EVENTS, None, "upsert delete skip"),
    ] {
        let row = json!({ "id": 1 });
        let row_with_two_keys = json!({ "id": 1, "line": 2 });
        for mut attempt in [
            Attempt::new(TABLE, deletes, None, &row),
            Attempt::new(TABLE, deletes, Some("user-1"), &row),
            Attempt::new(TABLE, deletes, Some("7"), &row),
            Attempt::new(TABLE, &format!("{deletes}\ncolumns.id = 'key'"), Some("7"), &row),
            Attempt::new(TABLE_WITH_TWO_KEYS, deletes, Some("1"), &row_with_two_keys),
            Attempt::new(TABLE_WITH_TWO_KEYS, deletes, Some(r#"{"id":1}"#), &row_with_two_keys),
        ] {
            let stated = attempt.follow("(?:the row|row's key|the value has), set").await;
            attempt.assert_effects(effects).await;
            assert_eq!(stated.as_deref(), cost, "{:?}", attempt.options);
        }
    }
}

#[tokio::test]
async fn the_refusal_of_a_key_from_the_value_says_what_becomes_of_the_deletes() {
    for (deletes, cost, effects) in [
        (SOFT, ENDS_MARKS, "upsert upsert skip"),
        (HARD_BY_FIELD, ONLY_BY_FIELD, "upsert delete skip"),
        (HARD, ROWS_STAY, "upsert upsert skip"),
    ] {
        let mut attempt =
            Attempt::new(TABLE, &format!("{deletes}\nkey_from = 'value'"), None, &json!({ "id": 1 }));
        let option = format!("delete = {}: key column", attempt.options["delete"].replace('\'', "\""));
        assert!(attempt.output().await.contains(&option), "{option}");

        assert_eq!(attempt.follow("row's key, set").await.as_deref(), Some(cost));
        attempt.assert_effects(effects).await;
    }
}

#[tokio::test]
async fn the_advice_for_a_tombstone_says_that_it_ends_a_soft_delete() {
    let options = format!("{SOFT_BY_FIELD}\nkey_from = 'value'");
    let mut attempt = Attempt::new(TABLE, &options, Some("1"), &json!({ "id": 1 }));
    assert!(!attempt.output().await.contains("delete = \"tombstone\""));

    let cost = attempt.follow("To skip them instead, set").await;
    assert_eq!(cost.as_deref(), Some("which ends the soft delete, so that delete_when removes rows"));
    attempt.assert_effects("upsert delete skip").await;
}

#[tokio::test]
async fn skipping_tombstones_keeps_the_other_deletes_of_a_mapping() {
    for (options, effects) in [
        ("delete_when = { 'value.op' = 'd' }\nexclude = ['op']", "upsert delete skip"),
        ("exclude = ['op']\nnewer = 'offset'\ncolumns.version = 'offset'", "upsert upsert skip"),
    ] {
        let mut attempt = Attempt::new(TABLE, options, Some("1"), &json!({ "id": 1 }));
        attempt.follow("If it should delete nothing, set").await;
        attempt.assert_effects(effects).await;
    }
}

#[tokio::test]
async fn the_advice_for_change_events_says_that_it_ends_a_soft_delete() {
    let row = json!({ "id": 1 });
    for (deletes, cost) in [(SOFT_EVENTS, ENDS_MARKS), (HARD_EVENTS, ROWS_STAY)] {
        let mut flattened = Attempt::new(TABLE, &format!("{deletes}\nkey_from = 'value'"), Some("1"), &row);
        flattened.records.splice(..2, [json!({ "key": "1", "value": row })]);
        assert_eq!(flattened.follow("do not matter, set").await.as_deref(), Some(cost));
        flattened.assert_effects("upsert skip").await;

        let condition = "when = { 'value.after.id' = 1 }";
        let mut filtered = Attempt::new(TABLE, &format!("{deletes}\n{condition}"), Some("1"), &row);
        filtered.records.remove(1);
        let cost = filtered.follow("do not matter, set").await;
        assert_eq!(cost, Some(format!("{ROWS_STAY}, and a soft delete no longer marks them")));
        filtered.assert_effects("upsert skip").await;
    }
}

#[tokio::test]
async fn the_advice_quotes_the_name_of_a_key_column() {
    for (table, name) in
        [(r#""Order No" integer PRIMARY KEY"#, "Order No"), (r#""a.b" integer PRIMARY KEY"#, "a.b")]
    {
        let row = json!({ name: 1 });

        let mut by_key = Attempt::new(table, HARD, Some(&json!({ name: 7 }).to_string()), &row);
        by_key.follow("Otherwise, set").await;
        by_key.options.insert("exclude".to_owned(), json!(["op", name]).to_string());
        by_key.assert_effects("upsert upsert delete").await;

        let mut by_value = Attempt::new(table, &format!("{HARD}\ncolumns.{name:?} = 'key'"), Some("7"), &row);
        by_value.follow("row's key, set").await;
        by_value.assert_effects("upsert upsert skip").await;
    }
}
