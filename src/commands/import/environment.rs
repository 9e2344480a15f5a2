//! Reads a worker's settings from the output of `env` in Confluent's or Debezium's container image.
//!
//! Both images copy their variables into a properties file unchanged, so the values have the escapes and the
//! continued lines of such a file.

use super::converters::JSON;
use super::read;
use super::settings::ConnectorSettings;

const PREFIX: &str = "CONNECT_";
const APICURIO: &str = "io.apicurio.registry.utils.converter.AvroConverter";
/// The variables that Debezium's image reads without the prefix, with their defaults.
const DEBEZIUM: [(&str, &str); 4] = [
    ("BOOTSTRAP_SERVERS", ""),
    ("CONFIG_STORAGE_TOPIC", ""),
    ("KEY_CONVERTER", JSON),
    ("VALUE_CONVERTER", JSON),
];

pub(super) fn is_environment(text: &str) -> bool {
    let has_property = text.lines().any(|line| line.trim_start().starts_with("bootstrap.servers"));
    !has_property && text.lines().any(is_variable)
}

fn is_variable(line: &str) -> bool {
    let Some((name, _)) = line.split_once('=') else { return false };
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
    is_name && (name.starts_with(PREFIX) || DEBEZIUM.iter().any(|(known, _)| *known == name))
}

pub(super) fn settings(text: &str, name: &str) -> Result<ConnectorSettings, String> {
    let mut settings = read::properties(&only_variables(text), name)?;

    let has_short_names = DEBEZIUM.iter().any(|(variable, _)| settings.has(variable));
    let is_debezium = settings.has("CONFIG_STORAGE_TOPIC")
        || (has_short_names && !settings.has("CONNECT_BOOTSTRAP_SERVERS"));
    if is_debezium && find_variable(text, "APICURIO_REGISTRY").is_some() {
        for converter in ["KEY_CONVERTER", "VALUE_CONVERTER"] {
            settings.add(converter, APICURIO, &format!("{name} (APICURIO_REGISTRY)"));
        }
    }
    if is_debezium {
        for (variable, default) in DEBEZIUM {
            if !settings.has(variable) && !default.is_empty() {
                settings.add(variable, default, name);
            }
            settings.replace(
                &format!("{PREFIX}{variable}"),
                format!("ignored, because Debezium's image overwrites it with {variable} or its default"),
            );
        }
    }

    for variable in ["KAFKA_OPTS", "JAVA_OPTS", "JAVA_TOOL_OPTIONS"] {
        if find_variable(text, variable).is_some_and(|options| options.contains("-Djavax.net.ssl.")) {
            settings.refuse(
                variable,
                "its javax.net.ssl options may apply to Kafka, the schema registry and the database. Remove \
                 them, and name the stores in the ssl options of those that need them",
            );
        }
    }

    settings.rename(|variable| match variable.strip_prefix(PREFIX) {
        Some(rest) if is_debezium && DEBEZIUM.iter().any(|(short, _)| *short == rest) => None,
        Some(rest) => Some(property_name(rest)),
        None => is_debezium.then(|| property_name(variable)),
    });
    Ok(settings)
}

/// Returns the value of a variable that is not a property, unless it is empty.
fn find_variable<'t>(text: &'t str, name: &str) -> Option<&'t str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).filter(|value| !value.is_empty())
}

/// Empties the lines of all other variables, so that the remaining lines keep their numbers.
fn only_variables(text: &str) -> String {
    let mut kept = String::new();
    let mut is_continued = false;
    for line in text.lines() {
        if is_continued || is_variable(line) {
            kept += without_quotes(line).as_str();
            is_continued = read::ends_in_escape(line);
        }
        kept.push('\n');
    }
    kept
}

/// Removes the quotes that an env file may have around a value.
fn without_quotes(line: &str) -> String {
    let bare = line.split_once('=').filter(|_| is_variable(line)).and_then(|(name, value)| {
        let value =
            ['"', '\''].into_iter().find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote))?;
        Some(format!("{name}={value}"))
    });
    bare.unwrap_or_else(|| line.to_owned())
}

/// One underscore stands for a dot, two for an underscore, and three for a hyphen.
fn property_name(variable: &str) -> String {
    variable.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_")
}
