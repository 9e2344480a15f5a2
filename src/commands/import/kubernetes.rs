//! Reads Kubernetes resources in YAML or JSON: Strimzi's `KafkaConnector` and `KafkaConnect`, and
//! the `Connector` of Confluent's operator.

use yaml_rust2::{Yaml, YamlLoader};

use super::read::{ConnectFileRole, EXPECTED_VALUE};
use super::settings::ConnectorSettings;
use super::strimzi;

pub(super) fn settings(text: &str, name: &str, role: ConnectFileRole) -> Result<ConnectorSettings, String> {
    let documents =
        YamlLoader::load_from_str(text).map_err(|error| format!("{name}: this is not YAML: {error}"))?;
    let kinds: &[&str] =
        if role == ConnectFileRole::Connector { &["KafkaConnector", "Connector"] } else { &["KafkaConnect"] };
    let resources = documents.iter().flat_map(|document| {
        document["items"].as_vec().map_or(std::slice::from_ref(document), Vec::as_slice)
    });
    let mut found: Vec<&Yaml> = resources
        .clone()
        .filter(|one| one["kind"].as_str().is_some_and(|kind| kinds.contains(&kind)))
        .collect();

    // A file often has the source connector too.
    let is_sink = |one: &&Yaml| one["spec"]["class"].as_str().is_some_and(|class| class.contains("JdbcSink"));
    if found.iter().any(is_sink) {
        found.retain(is_sink);
    }
    let [resource] = found[..] else {
        let all =
            Vec::from_iter(resources.map(|one| one["kind"].as_str().unwrap_or("a document without a kind")));
        let (kinds, count, all) = (kinds.join(" or "), found.len(), all.join(", "));
        return Err(format!(
            "{name}: expected one resource of kind {kinds}, but found {count}. The file has: {all}"
        ));
    };

    let (spec, mut settings) = (&resource["spec"], ConnectorSettings::new(name));
    for (key, value) in spec["config"].as_hash().or(spec["configs"].as_hash()).into_iter().flatten() {
        let key = scalar(key).ok_or_else(|| format!("{name}: spec.config has a key that is not a string"))?;
        let items = value.as_vec().map_or(std::slice::from_ref(value), Vec::as_slice);
        match items.iter().map(scalar).collect::<Option<Vec<_>>>() {
            Some(items) => settings.add(&key, &items.join(","), name),
            None if value.is_null() => {}
            None => return Err(format!("{name}: {key}: {EXPECTED_VALUE}")),
        }
    }

    let outer = match role {
        ConnectFileRole::Connector => vec![
            ("name", &resource["metadata"]["name"]),
            // In Confluent's resource, this overrides the name of the resource.
            ("name", &spec["name"]),
            ("tasks.max", &spec["taskMax"]),
            ("connector.class", &spec["class"]),
            ("tasks.max", &spec["tasksMax"]),
        ],
        ConnectFileRole::Worker => vec![("bootstrap.servers", &spec["bootstrapServers"])],
    };
    for (key, value) in outer.into_iter().filter_map(|(key, value)| Some((key, scalar(value)?))) {
        settings.add(key, &value, name);
    }
    if role == ConnectFileRole::Worker {
        strimzi::add_login(&mut settings, spec, name);
        strimzi::report_rack(&mut settings, spec);
    }
    Ok(settings)
}

pub(super) fn scalar(value: &Yaml) -> Option<String> {
    match value {
        Yaml::String(text) | Yaml::Real(text) => Some(text.clone()),
        Yaml::Integer(number) => Some(number.to_string()),
        Yaml::Boolean(flag) => Some(flag.to_string()),
        _ => None,
    }
}
