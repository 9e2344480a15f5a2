//! The JSON Schema of the configuration file, for editors.
//!
//! The schema must accept every valid file. It therefore requires no option, because any option can come
//! from the environment, and it accepts a `${...}` reference in place of any string.

use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};

use super::{OptionCatalog, OptionDescription, OptionSection, OptionValueType, anchor, paragraphs};
use crate::exit::CliError;

/// The first lines of a generated configuration. They tell an editor where the schema is.
pub(crate) const DIRECTIVE: &str = "#:schema ./oncesink.schema.json\n\n";
const FILE_NAME: &str = "oncesink.schema.json";
/// Matches a string that contains `${env:...}` or `${file:...}`.
const REFERENCE: &str = r"\$\{(env|file):";

/// Returns the JSON Schema of the configuration file.
pub(crate) fn schema() -> Result<Value, CliError> {
    let options = OptionCatalog::read()?;
    let mut sections = options.sections.iter();
    let mut root = sections.next().map_or_else(|| json!({}), section);
    root["definitions"] = sections.map(|one| (anchor(&one.title), section(one))).collect();
    root["definitions"]["sink-options"]["allOf"] = json!([bundled_connectors(&options)]);
    root["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    root["title"] = json!("oncesink configuration");
    root.sort_all_objects();
    Ok(root)
}

/// Writes the schema to the directory of a new configuration file, unless the directory already has one.
/// Returns the path if it wrote the file. A failure is only logged, because the configuration works without
/// the schema.
pub(crate) fn write_beside(config: &Path) -> Option<PathBuf> {
    let path = config.with_file_name(FILE_NAME);
    let written = match std::fs::File::create_new(&path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return None,
        Err(error) => Err(error.to_string()),
        Ok(mut file) => schema()
            .map_err(|failed| failed.message)
            .and_then(|schema| {
                file.write_all(format!("{schema:#}\n").as_bytes()).map_err(|error| error.to_string())
            })
            .inspect_err(|_| {
                // An incomplete file would never be replaced.
                let _ = std::fs::remove_file(&path);
            }),
    };
    if let Err(error) = &written {
        let command = oncesink::command_hints::command("config --schema");
        tracing::warn!("{} cannot be written: {error}. To print the schema, run: {command}", path.display());
    }
    written.ok().map(|()| path)
}

fn section(section: &OptionSection) -> Value {
    let mut table = json!({
        "type": "object",
        "description": paragraphs(&section.about).join("\n\n"),
        "additionalProperties": section.open,
    });
    for option in &section.options {
        // The first alternative of a connector's option is there for completion only.
        let mut schema =
            if option.connector { json!({ "anyOf": [constraint(option), {}] }) } else { constraint(option) };
        schema["description"] = json!(description(option));
        if let Some(default) = &option.default {
            schema["default"] = json!(default);
        }
        // In TOML, `"a.b" = 1` has one key, and `a.b = 1` has a nested table. Kafka properties can be either.
        table["properties"][&option.name] = schema.clone();
        *option.name.split('.').fold(&mut table, |table, part| &mut table["properties"][part]) = schema;
    }
    table
}

/// Checks the options that a connector reads, if the sink uses one of the bundled connectors.
fn bundled_connectors(options: &OptionCatalog) -> Value {
    let of = |title| options.section(title).into_iter().flat_map(|section| &section.options);
    let constraints = |title| -> Map<String, Value> {
        let own = of(title).filter(|option| option.connector);
        own.map(|option| (option.name.clone(), constraint(option))).collect()
    };
    let kinds: Vec<_> = of("Targets").filter(|option| option.name == "kind").flat_map(words).collect();
    let names: Vec<_> = of("Targets").map(|option| &option.name).collect();
    let mut properties = constraints("Sink options");
    let target = json!({ "propertyNames": { "enum": names }, "properties": constraints("Targets") });
    properties.insert("target".to_owned(), target);
    json!({
        "if": {
            "required": ["target"],
            "properties": { "target": { "required": ["kind"], "properties": { "kind": { "enum": kinds } } } },
        },
        "then": { "properties": properties },
    })
}

fn description(option: &OptionDescription) -> String {
    let mut parts = paragraphs(&option.about);
    parts.extend(option.values.iter().map(|(value, meaning)| format!("`{value}`: {meaning}")));
    parts.extend(option.omitted.iter().map(|omitted| format!("Default: {omitted}")));
    parts.extend(option.example.first().map(|example| format!("Example: `{example}`")));
    parts.join("\n\n")
}

/// Returns the allowed strings that have no variable part.
fn words(option: &OptionDescription) -> Vec<&str> {
    option.values.iter().map(|(value, _)| value.as_str()).filter(|value| !value.contains('<')).collect()
}

fn constraint(option: &OptionDescription) -> Value {
    any_of(option.types.iter().map(|kind| match (kind, option.range) {
        (OptionValueType::Integer, Some((least, most))) => json!({ "type": "integer", "minimum": least, "maximum": most }),
        (OptionValueType::String, _) if !option.values.is_empty() => {
            let prefixes = option.values.iter().filter_map(|(value, _)| value.split_once('<'));
            let mut patterns: Vec<_> = prefixes.map(|(prefix, _)| format!("^{prefix}")).collect();
            patterns.push(REFERENCE.to_owned());
            json!({ "anyOf": [{ "enum": words(option) }, { "type": "string", "pattern": patterns.join("|") }] })
        }
        _ => of_type(kind),
    }))
}

fn of_type(kind: &OptionValueType) -> Value {
    let with_unit =
        |units| json!({ "type": "string", "pattern": format!(r"^\s*[0-9_]+\s*({units})\s*$|{REFERENCE}") });
    match kind {
        OptionValueType::String => json!({ "type": "string" }),
        OptionValueType::Integer => json!({ "type": "integer" }),
        OptionValueType::Boolean => json!({ "type": "boolean" }),
        OptionValueType::Duration => with_unit("ms|s|min|h|day|days"),
        OptionValueType::Size => with_unit("B|kB|KiB|MB|MiB|GB|GiB"),
        OptionValueType::Scalar => json!({ "type": ["string", "number", "boolean"] }),
        OptionValueType::Any => json!({}),
        // Draft 7 ignores the members beside `$ref`, such as a description.
        OptionValueType::OptionSection(title) => {
            json!({ "allOf": [{ "$ref": format!("#/definitions/{}", anchor(title)) }] })
        }
        OptionValueType::List(item) => json!({ "type": "array", "items": of_type(item) }),
        OptionValueType::Map(values) => {
            json!({ "type": "object", "additionalProperties": any_of(values.iter().map(of_type)) })
        }
    }
}

fn any_of(schemas: impl Iterator<Item = Value>) -> Value {
    let schemas: Vec<Value> = schemas.collect();
    match schemas.as_slice() {
        [only] => only.clone(),
        _ => json!({ "anyOf": schemas }),
    }
}
