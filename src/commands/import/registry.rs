//! Converts the settings of converters that use a schema registry.

use std::collections::BTreeMap;

use super::converters::NULL_DEFAULT;
use super::draft::{self, ConfigDraft};
use super::settings::ConnectorSettings;
use super::stores;

const CONVERTERS: [&str; 3] = [
    "io.confluent.connect.avro.AvroConverter",
    "io.confluent.connect.protobuf.ProtobufConverter",
    "io.confluent.connect.json.JsonSchemaConverter",
];

const GLUE_CONVERTERS: [&str; 2] = [
    "com.amazonaws.services.schemaregistry.kafkaconnect.AWSKafkaAvroConverter",
    "com.amazonaws.services.schemaregistry.kafkaconnect.jsonschema.JsonSchemaConverter",
];

/// The settings of Glue's converters that apply only to producers or do not affect any row.
const GLUE_UNNEEDED: [&str; 17] = [
    "avroRecordType",
    "cacheSize",
    "compatibility",
    "compatibilitySetting",
    "compression",
    "compressionType",
    "dataFormat",
    "decimal.format",
    "description",
    "enhanced.avro.schema.support",
    "registry.name",
    "registryName",
    "schemaAutoRegistrationEnabled",
    "schemaName",
    "schemaNameGenerationClass",
    "schemas.enable",
    "timeToLiveMillis",
];

/// The prefixes of settings that apply only to producers or do not affect any row.
const UNNEEDED: [&str; 11] = [
    "auto.register.",
    "decimal.format",
    "enhanced.",
    "http.",
    "key.subject.",
    "max.",
    "normalize.",
    "retries.",
    "schemas.",
    "ssl.protocol",
    "value.subject.",
];

/// The options of `[schema_registry]`.
type RegistryOptions = BTreeMap<String, String>;

pub(super) fn is_converter(class: &str) -> bool {
    CONVERTERS.contains(&class) || GLUE_CONVERTERS.contains(&class)
}

/// `converter` is `key.converter` or `value.converter`.
pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, converter: &str) {
    let (prefix, mut keys) = (format!("{converter}."), RegistryOptions::new());
    let is_glue = settings.get(converter).is_some_and(|class| GLUE_CONVERTERS.contains(&&*class));
    for key in settings.unhandled(&prefix) {
        let name = key.trim_start_matches(&prefix);
        if is_glue {
            glue_setting(settings, &mut keys, &key, name);
        } else {
            setting(settings, &mut keys, &key, name.trim_start_matches("schema.registry."));
        }
    }
    if let Some(region) = keys.get("glue_region").cloned() {
        let china = if region.starts_with("cn-") { ".cn" } else { "" };
        keys.entry("url".to_owned()).or_insert(format!("https://glue.{region}.amazonaws.com{china}"));
    }

    let (option, required) = if is_glue { ("glue_region", "region") } else { ("url", "schema.registry.url") };
    if !keys.contains_key(option) {
        settings.refuse(&format!("{prefix}{required}"), "is missing");
    } else if !draft.registry.is_empty() && draft.registry != keys {
        settings.refuse(converter, "keys and values must have the same registry and login");
    }
    settings.replace(
        converter,
        "the format is detected automatically; null is not replaced by the field's default",
    );
    draft.registry = keys;
}

fn glue_setting(settings: &mut ConnectorSettings, keys: &mut RegistryOptions, key: &str, name: &str) {
    let Some(value) = settings.get(key) else { return };
    let ours = match name {
        "region" => "glue_region",
        "endpoint" => "url",
        "assumeRoleArn" => "glue_role",
        "assumeRoleSessionName" => {
            return settings.replace(key, "set AWS_ROLE_SESSION_NAME if the role requires this name");
        }
        "connect.meta.data" if value.eq_ignore_ascii_case("true") => {
            return settings.replace(key, "logical types are always read");
        }
        // A name that comes from an environment variable is in lower case.
        _ if GLUE_UNNEEDED.iter().any(|known| known.eq_ignore_ascii_case(name)) => {
            return settings.replace(key, "not needed");
        }
        _ => return settings.refuse(key, "is not supported in [schema_registry]"),
    };
    keys.insert(ours.to_owned(), value);
    settings.take(key, format!("{ours} in [schema_registry]"));
}

fn setting(settings: &mut ConnectorSettings, keys: &mut RegistryOptions, key: &str, name: &str) {
    let Some(value) = settings.get(key) else { return };
    if let Some(header) = header(name) {
        let variable = header.to_uppercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let ours = format!("headers.{}", draft::key(header));
        keys.insert(ours.clone(), settings.secret(key, &value, &format!("REGISTRY_HEADER_{variable}")));
        return settings.take(key, format!("{ours} in [schema_registry]"));
    }

    let is_pem = settings.get(&key.replace(".location", ".type")).is_some_and(|kind| kind == "PEM");
    let has_pem_key =
        settings.get(&key.replace("key.password", "keystore.type")).is_some_and(|kind| kind == "PEM");
    let taken: Vec<(&'static str, &str)> = match (name, value.as_str()) {
        ("url", url) if url.contains("${env:") => {
            keys.insert("url".to_owned(), url.to_owned());
            settings.take(key, "url in [schema_registry]");
            return settings.keep_references(key, url, "https://localhost");
        }
        ("url", url) => vec![("url", url)],
        ("bearer.auth.token", token) => vec![("token", token)],
        ("basic.auth.user.info", both) => match login(both) {
            Some((name, password)) => vec![("username", name), ("password", password)],
            None => {
                return settings.refuse(
                    key,
                    "expected NAME:PASSWORD. Each part may refer to a config provider, but one \
                     reference cannot supply both",
                );
            }
        },
        ("ssl.truststore.location", file) if is_pem => vec![("ca", file)],
        ("ssl.keystore.location", file) if is_pem => vec![("certificate", file), ("key", file)],
        ("ssl.truststore.location", file) => return java_store(settings, keys, key, file, &["ca"]),
        ("ssl.keystore.location", file) => {
            return java_store(settings, keys, key, file, &["certificate", "key"]);
        }

        // These settings need no option of ours.
        ("ssl.truststore.type" | "ssl.keystore.type", "PEM") => {
            return settings.replace(key, "certificates are always PEM");
        }
        (
            "ssl.truststore.type" | "ssl.truststore.password" | "ssl.keystore.type" | "ssl.keystore.password",
            _,
        ) => {
            return settings.replace(key, "not needed");
        }
        ("ssl.key.password", _) if !has_pem_key => return settings.replace(key, "not needed"),
        ("basic.auth.credentials.source", "USER_INFO")
        | ("bearer.auth.credentials.source", "STATIC_TOKEN") => {
            return settings.replace(key, "the login in [schema_registry]");
        }
        ("use.latest.version", "false") => {
            return settings.replace(key, "each record is read with the schema that it was written with");
        }
        ("connect.meta.data", "true") => return settings.replace(key, "logical types are always read"),
        ("ignore.default.for.nullables", "true") => {
            return settings.take(key, "the converter passes null on");
        }
        (NULL_DEFAULT, _) => return settings.replace(key, "ignored, because only JsonConverter has it"),
        _ if UNNEEDED.iter().any(|begin| name.starts_with(begin)) => {
            return settings.replace(key, "not needed");
        }

        // These messages do not quote the value, which may be a misplaced password.
        ("basic.auth.credentials.source", source) => {
            let cause = match source {
                "URL" => "a login in the registry's URL is not supported",
                "SASL_INHERIT" => "the registry cannot inherit the login of the brokers",
                _ => "the value is none of USER_INFO, URL and SASL_INHERIT",
            };
            let fix = "Use USER_INFO, and set basic.auth.user.info to NAME:PASSWORD";
            return settings.refuse(key, format!("{cause}. {fix}"));
        }
        ("bearer.auth.credentials.source", _) => {
            return settings
                .refuse(key, "only the value STATIC_TOKEN is supported. Use it, and set bearer.auth.token");
        }
        _ if name.starts_with("ssl.") => {
            return settings.refuse(
                key,
                "is not supported. Export PEM files without a password and, after the import, set ca, \
                 certificate and key in [schema_registry]",
            );
        }
        _ => return settings.refuse(key, "is not supported in [schema_registry]"),
    };

    for (ours, value) in &taken {
        keys.insert(
            (*ours).to_owned(),
            settings.secret(key, value, &format!("REGISTRY_{}", ours.to_uppercase())),
        );
    }
    let names: Vec<&str> = taken.iter().map(|(ours, _)| *ours).collect();
    settings.take(key, format!("{} in [schema_registry]", names.join(" and ")));
}

fn java_store(
    settings: &mut ConnectorSettings,
    keys: &mut RegistryOptions,
    key: &str,
    store: &str,
    options: &[&str],
) {
    let file = stores::pem_file(settings, key, store);
    keys.extend(options.iter().map(|option| ((*option).to_owned(), file.clone())));

    settings.take(key, format!("{} in [schema_registry]", options.join(" and ")));
    settings.keep_references(key, &file, "name");
}

/// Returns the HTTP header that Confluent's client sends for a setting.
fn header(name: &str) -> Option<&str> {
    match name {
        "bearer.auth.logical.cluster" => Some("target-sr-cluster"),
        "bearer.auth.identity.pool.id" => Some("Confluent-Identity-Pool-Id"),
        _ => name.strip_prefix("request.header."),
    }
}

/// Splits `NAME:PASSWORD`. The name can be a config provider reference, which contains colons itself.
fn login(both: &str) -> Option<(&str, &str)> {
    let colon = if both.starts_with("${") { both.find("}:")? + 1 } else { both.find(':')? };
    Some((&both[..colon], &both[colon + 1..]))
}
