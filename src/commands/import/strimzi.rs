//! Reads settings from Strimzi's `KafkaConnector` and `KafkaConnect` resources, in YAML or JSON.

use yaml_rust2::{Yaml, YamlLoader};

use super::read::ConnectFileRole;
use super::settings::ConnectorSettings;

/// The prefix of the consumer properties that stand for the login sections of a `KafkaConnect`.
pub(super) const LOGIN: &str = "spec.";

pub(super) fn settings(text: &str, name: &str, role: ConnectFileRole) -> Result<ConnectorSettings, String> {
    let documents =
        YamlLoader::load_from_str(text).map_err(|error| format!("{name}: this is not YAML: {error}"))?;
    let kind = if role == ConnectFileRole::Connector { "KafkaConnector" } else { "KafkaConnect" };
    let resources = documents.iter().flat_map(|document| {
        document["items"].as_vec().map_or(std::slice::from_ref(document), Vec::as_slice)
    });
    let mut found: Vec<&Yaml> = resources.filter(|one| one["kind"].as_str() == Some(kind)).collect();
    // A file often has the source connector too.
    let is_sink = |one: &&Yaml| one["spec"]["class"].as_str().is_some_and(|class| class.contains("JdbcSink"));
    if found.iter().any(is_sink) {
        found.retain(is_sink);
    }
    let [resource] = found[..] else {
        return Err(format!("{name}: expected one resource of kind {kind}, but found {}", found.len()));
    };
    let (spec, mut settings) = (&resource["spec"], ConnectorSettings::new(name));
    for (key, value) in spec["config"].as_hash().into_iter().flatten() {
        let key = scalar(key).ok_or_else(|| format!("{name}: spec.config has a key that is not a string"))?;
        match scalar(value) {
            Some(value) => settings.add(&key, &value, name),
            None if value.is_null() => {}
            None => return Err(format!("{name}: {key}: expected a string; lists are written with commas")),
        }
    }
    let outer = match role {
        ConnectFileRole::Connector => vec![
            ("name", &resource["metadata"]["name"]),
            ("connector.class", &spec["class"]),
            ("tasks.max", &spec["tasksMax"]),
        ],
        ConnectFileRole::Worker => vec![("bootstrap.servers", &spec["bootstrapServers"])],
    };
    for (key, value) in outer.into_iter().filter_map(|(key, value)| Some((key, scalar(value)?))) {
        settings.add(key, &value, name);
    }
    for section in ["tls", "authentication"].into_iter().filter(|section| !spec[*section].is_badvalue()) {
        settings.add(&format!("consumer.{LOGIN}{section}"), "set", name);
    }
    Ok(settings)
}

fn scalar(value: &Yaml) -> Option<String> {
    match value {
        Yaml::String(text) | Yaml::Real(text) => Some(text.clone()),
        Yaml::Integer(number) => Some(number.to_string()),
        Yaml::Boolean(flag) => Some(flag.to_string()),
        _ => None,
    }
}
