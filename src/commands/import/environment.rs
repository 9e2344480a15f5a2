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
    !has_property && text.lines().map(without_export).any(is_variable)
}

/// Removes the indentation and the word `export`, which an env file may have before a variable.
fn without_export(line: &str) -> &str {
    let line = line.trim_start();
    line.strip_prefix("export").filter(|rest| rest.starts_with([' ', '\t'])).map_or(line, str::trim_start)
}

/// Refuses an exported variable whose value only a shell can work out.
fn refuse_expansions(text: &str, name: &str) -> Result<(), String> {
    for (line, number) in text.lines().zip(1..) {
        let variable = without_export(line);
        let is_exported = variable != line.trim_start() && is_variable(variable);
        let value = variable.split_once('=').map_or("", |(_, value)| value);

        if is_exported && !value.starts_with('\'') && value.contains(['$', '`']) {
            return Err(format!(
                "{name}:{number}: a shell would expand this value. Pass the output of env in the worker's container"
            ));
        }
    }
    Ok(())
}

fn is_variable(line: &str) -> bool {
    let Some((name, _)) = line.split_once('=') else { return false };
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
    is_name && (name.starts_with(PREFIX) || DEBEZIUM.iter().any(|(known, _)| *known == name))
}

pub(super) fn settings(text: &str, name: &str) -> Result<ConnectorSettings, String> {
    refuse_expansions(text, name)?;
    let text = &Vec::from_iter(text.lines().map(without_export)).join("\n");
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

/// Removes the quotes that an env file may have around a value, and a comment after them.
fn without_quotes(line: &str) -> String {
    let bare = line.split_once('=').filter(|_| is_variable(line)).and_then(|(name, value)| {
        let quote = value.chars().next().filter(|first| ['"', '\''].contains(first))?;
        let is_end = |end: &usize| {
            let rest = &value[end + 1..];
            rest.trim().is_empty() || (rest.starts_with([' ', '\t']) && rest.trim_start().starts_with('#'))
        };

        let end = value.match_indices(quote).map(|(end, _)| end).skip(1).find(is_end)?;
        Some(format!("{name}={}", &value[1..end]))
    });
    bare.unwrap_or_else(|| line.to_owned())
}

/// One underscore stands for a dot, two for an underscore, and three for a hyphen.
fn property_name(variable: &str) -> String {
    variable.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_")
}
