//! Runs a command and notes the exit code and the JSON members of its answer, as lines for `lists/`.

use std::collections::BTreeSet;

use oncesink_test_support::process::{Launch, Stream};
use serde_json::Value;

use crate::harness::TIMEOUT;

/// Runs a command that must exit with `code`, and returns its standard output.
pub(super) async fn output(launch: Launch, line: &str, code: i32) -> String {
    let (ended, lines) = launch.run(TIMEOUT).await;
    assert_eq!(ended, code, "{line}: {lines:#?}");
    lines.iter().filter(|line| line.stream == Stream::Out).map(|line| format!("{}\n", line.text)).collect()
}

/// Runs a command with `--json`. It is noted under the words of `line` that come before the first placeholder.
pub(super) async fn ask(said: &mut BTreeSet<String>, launch: Launch, line: &str, code: i32) -> Value {
    let text = output(launch.arg("--json"), line, code).await;
    let answer: Value = serde_json::from_str(&text).unwrap_or_else(|error| panic!("{line}: {error}: {text}"));
    let command = Vec::from_iter(line.split(' ').take_while(|word| !word.contains('@'))).join(" ");
    said.insert(format!("{command}: exit {code}"));
    let mut found = Vec::new();
    members(&answer, "", &mut found);
    said.extend(found.iter().map(|member| format!("{command}: {member}")));
    answer
}

/// Collects the paths of a value's members, such as `checks[].ok`.
pub(super) fn members(value: &Value, path: &str, found: &mut Vec<String>) {
    match value {
        Value::Object(object) => {
            for (name, value) in object {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                members(value, &path, found);
                found.push(path);
            }
        }
        Value::Array(array) => array.iter().for_each(|value| members(value, &format!("{path}[]"), found)),
        _ => {}
    }
}
