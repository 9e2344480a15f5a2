//! Detects the format of a file, and reads Java properties and the JSON of Connect's REST API.

use std::path::Path;

use oncesink::config::Config;
use serde_json::Value;

use super::settings::ConnectorSettings;
use super::{environment, kubernetes};
use crate::exit::CliError;

pub(super) const EXPECTED_VALUE: &str = "expected a string, a number, a boolean or a list of these";

/// The beginnings of the settings by which a worker's file is recognized.
const WORKER_SETTINGS: [&str; 9] = [
    "bootstrap.servers",
    "config.providers",
    "config.storage.",
    "consumer.",
    "group.id",
    "key.converter",
    "offset.",
    "plugin.path",
    "value.converter",
];

/// What a file configures. One YAML file can have both.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectFileRole {
    Connector,
    Worker,
}

pub(super) fn file(path: &Path, role: ConnectFileRole) -> Result<ConnectorSettings, CliError> {
    let name = path.display().to_string();
    if !path.exists() || path.is_dir() {
        return Err(CliError::configuration(format!("{name}: no such file")));
    }
    text(&Config::text(path)?, &name, role).map_err(CliError::configuration)
}

pub(super) fn text(text: &str, name: &str, role: ConnectFileRole) -> Result<ConnectorSettings, String> {
    if role == ConnectFileRole::Connector {
        return document(text, name, role);
    }

    let is_compose = text.lines().any(|line| line.trim_end() == "services:");
    let settings = if environment::is_environment(text) {
        environment::settings(text, name)?
    } else {
        document(text, name, role)?
    };
    let is_worker = WORKER_SETTINGS.iter().any(|begin| !settings.unhandled(begin).is_empty());
    if !is_worker || (is_compose && !text.contains("apiVersion:")) {
        let cause =
            if is_compose { "Compose files are not read" } else { "this file has no setting of a worker" };
        return Err(format!(
            "{name}: {cause}. Pass the worker's properties file, its Strimzi KafkaConnect, or the output \
             of env in its container"
        ));
    }
    Ok(settings)
}

fn document(text: &str, name: &str, role: ConnectFileRole) -> Result<ConnectorSettings, String> {
    // JSON that was copied from a web page often has a Markdown fence or comment lines.
    let bare = without_lines(text, &["```", "//", "#"]);
    if bare.trim_start().starts_with(['{', '[']) {
        json(&bare, name, role)
    } else if text.lines().any(|line| line.trim_start().starts_with("apiVersion:")) {
        kubernetes::settings(&without_lines(text, &["```"]), name, role)
    } else {
        properties(text, name)
    }
}

/// Empties the lines that begin with one of these, so that the others keep their numbers.
fn without_lines(text: &str, beginnings: &[&str]) -> String {
    let is_left_out = |line: &str| beginnings.iter().any(|begin| line.trim_start().starts_with(begin));
    text.lines().flat_map(|line| [if is_left_out(line) { "" } else { line }, "\n"]).collect()
}

/// Reads JSON of the form `{"name": ..., "config": {...}}`, or an object that has only the settings.
fn json(text: &str, name: &str, role: ConnectFileRole) -> Result<ConnectorSettings, String> {
    let whole: Value =
        serde_json::from_str(text).map_err(|error| format!("{name}: this is not JSON: {error}"))?;
    if whole.get("apiVersion").is_some() {
        return kubernetes::settings(&whole.to_string(), name, role);
    }
    let config = whole.get("config").unwrap_or(&whole).as_object();
    let config = config.ok_or_else(|| {
        format!("{name}: expected the JSON object of one connector, as returned by GET /connectors/NAME")
    })?;
    let mut settings = ConnectorSettings::new(name);
    let outer = whole.get("name").map(|value| ("name", value));
    for (key, value) in outer.into_iter().chain(config.iter().map(|(key, value)| (key.as_str(), value))) {
        let text = match value {
            Value::Null => continue,
            Value::Array(items) => {
                items.iter().map(scalar).collect::<Option<Vec<_>>>().map(|items| items.join(","))
            }
            _ => scalar(value),
        };
        settings.add(key, &text.ok_or_else(|| format!("{name}: {key}: {EXPECTED_VALUE}"))?, name);
    }
    Ok(settings)
}

fn scalar(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        _ => None,
    }
}

pub(super) fn properties(text: &str, name: &str) -> Result<ConnectorSettings, String> {
    let mut settings = ConnectorSettings::new(name);
    let text = text.replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']).map(str::trim_start).zip(1..);
    while let Some((line, number)) = lines.next() {
        if line.is_empty() || line.starts_with(['#', '!']) {
            continue;
        }

        let (mut line, at) = (line.to_owned(), format!("{name}:{number}"));
        while ends_in_escape(&line) {
            line.pop();
            line.push_str(lines.next().map_or("", |(next, _)| next));
        }

        let ends = line
            .match_indices(['=', ':', ' ', '\t'])
            .map(|(end, _)| end)
            .find(|end| !ends_in_escape(&line[..*end]));
        let (key, rest) = line.split_at(ends.unwrap_or(line.len()));
        let value = rest.trim_start().strip_prefix(['=', ':']).unwrap_or(rest);
        let (key, value) = unescaped(key).zip(unescaped(value)).ok_or_else(|| {
            format!("{at}: \\u must be followed by four hexadecimal digits. Write a literal backslash twice")
        })?;
        settings.add(&key, &value, &at);
    }
    Ok(settings)
}

pub(super) fn ends_in_escape(text: &str) -> bool {
    text.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

/// Resolves the escapes of a properties file. It goes through UTF-16, because two escapes can form one
/// character.
fn unescaped(text: &str) -> Option<String> {
    let (mut units, mut rest) = (Vec::new(), text.chars());
    while let Some(character) = rest.next() {
        let character = match character {
            '\\' => match rest.next()? {
                'u' => {
                    let (digits, behind) = rest.as_str().split_at_checked(4)?;
                    units.push(u16::from_str_radix(digits, 16).ok()?);
                    rest = behind.chars();
                    continue;
                }
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\u{c}',
                other => other,
            },
            plain => plain,
        };
        units.extend_from_slice(character.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16(&units).ok()
}
