//! The `keys` of a case as lines of a sink's section.
//!
//! The broker is shared, so every topic gets a last part of its own. `${topic[n]}` does not notice; what stands for the whole name is mended here.

use serde_json::{Map, Value};

/// `suffix` is what stands behind the name of each topic, with its dot.
pub(super) fn lines(mut keys: Map<String, Value>, suffix: &str) -> String {
    if let Some(sections) = keys.get_mut("table") {
        name_tables(sections);
    }
    if let Some(Value::Object(topics)) = keys.get_mut("tables") {
        for (topic, mut sections) in std::mem::take(topics) {
            name_tables(&mut sections);
            topics.insert(topic + suffix, sections);
        }
    }
    keys.iter().map(|(key, value)| format!("{key} = {}\n", toml(value))).collect()
}

fn name_tables(sections: &mut Value) {
    if let Value::Array(sections) = sections {
        return sections.iter_mut().for_each(name_tables);
    }
    let has_table = sections.get("sql").is_none() && sections.get("mode").is_none_or(|mode| mode != "skip");
    if let Some(template) = sections.get("table").and_then(Value::as_str).or(has_table.then_some("${topic}"))
    {
        sections["table"] = template.replace("${topic}", "${topic[0]}").into();
    }
}

/// Strings, numbers and booleans are written alike in both.
fn toml(value: &Value) -> String {
    match value {
        Value::Array(elements) => format!("[{}]", elements.iter().map(toml).collect::<Vec<_>>().join(", ")),
        Value::Object(members) => {
            let members = members.iter().map(|(key, value)| format!("{key:?} = {}", toml(value)));
            format!("{{ {} }}", members.collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}
