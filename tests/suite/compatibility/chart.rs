//! The Helm chart still accepts the values in `chart/`, and still has their defaults.

use std::fs;
use std::path::Path;

use oncesink_test_support::documents::root;
use serde_json::{Value, json};
use yaml_rust2::{Yaml, YamlLoader};

use super::recorded;
use super::schema::violations;

fn current_schema() -> Value {
    let text = fs::read_to_string(root().join("deploy/values.schema.json")).expect("the schema");
    serde_json::from_str(&text).expect("JSON")
}

fn current_defaults() -> Value {
    read_yaml(&root().join("deploy/values.yaml"))
}

fn read_yaml(file: &Path) -> Value {
    let text = fs::read_to_string(file).expect("a file of values");
    to_json(&YamlLoader::load_from_str(&text).expect("YAML")[0])
}

fn to_json(yaml: &Yaml) -> Value {
    match yaml {
        Yaml::Null => Value::Null,
        Yaml::Boolean(boolean) => json!(boolean),
        Yaml::Integer(integer) => json!(integer),
        Yaml::Real(_) => json!(yaml.as_f64()),
        Yaml::String(text) => json!(text),
        Yaml::Array(items) => items.iter().map(to_json).collect(),
        Yaml::Hash(members) => {
            members.iter().map(|(name, value)| (name.as_str().expect("a name"), to_json(value))).collect()
        }
        Yaml::Alias(_) | Yaml::BadValue => panic!("{yaml:?} is not a value"),
    }
}

/// Applies a user's values to the defaults, as Helm does before it validates them.
fn merged(defaults: &Value, values: &Value) -> Value {
    let (Value::Object(all), Value::Object(members)) = (defaults, values) else { return values.clone() };

    let mut all = all.clone();
    all.extend(members.iter().map(|(name, value)| (name.clone(), merged(&defaults[name], value))));
    Value::Object(all)
}

/// Describes each recorded default that is different now. An object may gain members, unless it was empty.
fn changed_defaults(recorded: &Value, now: &Value, path: &str) -> Vec<String> {
    match recorded {
        Value::Object(members) if !members.is_empty() => members
            .iter()
            .flat_map(|(name, value)| changed_defaults(value, &now[name], &format!("{path}/{name}")))
            .collect(),
        _ if recorded == now => Vec::new(),
        _ => vec![format!("{path} was {recorded}, and is {now}")],
    }
}

#[test]
fn every_released_value_is_accepted() {
    let (schema, defaults) = (current_schema(), current_defaults());
    let files = ["chart/values.yaml", "chart/defaults.yaml"].map(|name| read_yaml(&recorded(name)));
    let image_as_text = json!({ "image": "registry.example.com/oncesink:1" });

    for values in files.iter().chain([&image_as_text]) {
        let found = violations(&schema, &merged(&defaults, values));
        assert!(found.is_empty(), "{found:#?}");
    }
}

#[test]
fn every_released_value_keeps_its_default() {
    let changed = changed_defaults(&read_yaml(&recorded("chart/defaults.yaml")), &current_defaults(), "");
    assert!(changed.is_empty(), "{changed:#?}");
}

#[test]
fn a_break_of_the_chart_is_noticed() {
    let schema = current_schema();
    for values in [
        json!({ "replica": 3 }),
        json!({ "replicas": "two" }),
        json!({ "replicas": -1 }),
        json!({ "env": [{ "value": "x" }] }),
        json!({ "secrets": ["a", "a"] }),
        json!({ "secrets": ["A"] }),
        json!({ "files": { "a/b": "x" } }),
        json!({ "monitor": { "resources": { "limits": { "cpu": true } } } }),
    ] {
        assert_eq!(violations(&schema, &values).len(), 1, "{values}");
    }

    let recorded = json!({ "changed": { "a": 1 }, "empty": {}, "extended": { "a": 1 }, "removed": 1 });
    let now = json!({ "changed": { "a": 2 }, "empty": { "a": 1 }, "extended": { "a": 1, "b": 2 } });
    assert_eq!(changed_defaults(&recorded, &now, "").len(), 3);
}
