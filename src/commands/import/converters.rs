//! Converts the key and value converters. A setting of a converter passes only if it changes no row.

use super::draft::ConfigDraft;
use super::registry;
use super::settings::ConnectorSettings;

pub(super) const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
pub(super) const NULL_DEFAULT: &str = "replace.null.with.default";

/// The beginnings of settings that affect only how records are written or cached, or that the JSON, string
/// and number converters do not read.
const WITHOUT_EFFECT: [&str; 10] = [
    "auto.register.schemas",
    "basic.auth.",
    "converter.type",
    "decimal.format",
    "enhanced.avro.",
    "schema.enable",
    "schema.registry.",
    "schemas.cache.size",
    "schemas.enable",
    "serializer.encoding",
];

pub(super) fn is_string(class: &str) -> bool {
    class.ends_with(".StringConverter")
}

pub(super) fn is_number(class: &str) -> bool {
    [".LongConverter", ".IntegerConverter", ".ShortConverter"].iter().any(|end| class.ends_with(end))
}

/// `key` is `key.converter` or `value.converter`.
pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str) {
    let is_key = key == "key.converter";
    match settings.get(key).as_deref() {
        None => {
            let strings =
                if is_key { ", and the keys of StringConverter need an entry in columns" } else { "" };
            settings.remark(
                key,
                format!(
                    "set neither in the connector nor in a file for --worker. JSON is assumed; \
                     Avro and Protobuf need [schema_registry]{strings}"
                ),
            );
            // Connect uses the options of a converter only from the file that names the converter.
            return settings.replace_all(&format!("{key}."), &format!("ignored, because {key} is not set"));
        }
        Some(JSON) => settings.replace(key, "JSON is detected automatically, with or without a schema"),
        Some(class) if is_string(class) || (is_key && is_number(class)) => {
            settings.take(key, "a single value, which an entry in columns reads");
        }
        Some(class) if registry::is_converter(class) => registry::translate(settings, draft, key),
        Some(class) => {
            settings.refuse(
                key,
                format!(
                    "{class}: this converter is not supported. The supported converters are JsonConverter, \
                     StringConverter, Confluent's converters for Avro, Protobuf and JSON Schema, and AWS \
                     Glue's for Avro and JSON Schema"
                ),
            );
            return settings.replace_all(&format!("{key}."), &format!("see {key}"));
        }
    }

    let prefix = format!("{key}.");
    for setting in settings.unhandled(&prefix) {
        option(settings, &setting, &setting[prefix.len()..]);
    }
}

/// An option that is not handled here is refused later as unknown.
fn option(settings: &mut ConnectorSettings, key: &str, name: &str) {
    let Some(value) = settings.get(key) else { return };
    match name {
        NULL_DEFAULT => settings.replace(key, "no option is needed; a record with a null in its key is bad"),
        "schema.content" => settings.refuse(
            key,
            "oncesink cannot apply a schema to plain JSON. Import without this setting, and then set as in \
             columns for each decimal, date, time and bytes field",
        ),
        "converter.encoding"
        | "deserializer.encoding"
        | "key.deserializer.encoding"
        | "value.deserializer.encoding" => match value.to_lowercase().as_str() {
            "utf-8" | "utf8" => settings.take(key, "text is always UTF-8"),
            _ => settings.refuse(key, "only UTF-8 is supported"),
        },
        _ if WITHOUT_EFFECT.iter().any(|begin| name.starts_with(begin)) => {
            settings.replace(key, "does not affect the rows");
        }
        _ => {}
    }
}
