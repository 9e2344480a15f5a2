//! Converts Java's trust stores and key stores. If a store has a format that oncesink cannot read, the new
//! file names a PEM file beside it, and the report has the commands that create this file.
//!
//! Invariant: the commands contain no password. They ask for it.

use super::draft::ConfigDraft;
use super::settings::{ConnectorSettings, MOUNTED, OVERRIDE, is_reference};

/// Returns whether a property belongs to a store.
pub(super) fn is_property(name: &str) -> bool {
    name.starts_with("ssl.truststore.") || name.starts_with("ssl.keystore.") || name == "ssl.key.password"
}

/// Converts one property of the consumer's stores.
pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str) {
    let name = key.trim_start_matches(OVERRIDE);
    let Some(value) = settings.get(key) else { return settings.replace(key, "ignored, because it is empty") };

    let sibling = |name: &str| settings.get(&format!("{OVERRIDE}ssl.keystore.{name}"));
    let format = sibling("type").unwrap_or_default().to_uppercase();
    let is_pkcs12 = format == "PKCS12" && sibling("password").is_some() && sibling("location").is_some();
    let has_pem_key = format == "PEM" || sibling("key").is_some();

    let (options, value): (&[&str], String) = match name {
        "ssl.truststore.location" => (&["ssl.ca.location"], pem_file(settings, key, &value)),
        "ssl.keystore.location" if is_pkcs12 => (&["ssl.keystore.location"], value),
        "ssl.keystore.location" => {
            (&["ssl.certificate.location", "ssl.key.location"], pem_file(settings, key, &value))
        }
        "ssl.keystore.password" if is_pkcs12 => {
            return password(settings, draft, key, "KAFKA_KEYSTORE_PASSWORD");
        }
        "ssl.key.password" if has_pem_key => return password(settings, draft, key, "KAFKA_KEY_PASSWORD"),
        "ssl.truststore.certificates" => return inline(settings, draft, key, "ca"),
        "ssl.keystore.certificate.chain" => return inline(settings, draft, key, "certificate"),
        "ssl.keystore.key" => return inline(settings, draft, key, "key"),
        "ssl.truststore.type" if value == "PEM" => {
            return settings.replace(key, "certificates are always PEM");
        }
        _ => return settings.replace(key, "not needed"),
    };

    let lines = Vec::from_iter(options.iter().map(|option| draft.kafka.set(option, value.as_str())));
    settings.take(key, lines.join(", "));
    settings.keep_references(key, &value, "name");
}

fn password(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str, variable: &str) {
    let name = key.trim_start_matches(OVERRIDE);
    let value = settings.get(key).unwrap_or_default();

    draft.kafka.set(name, settings.secret(key, &value, variable));
    settings.take(key, format!("{name} in [kafka]"));
}

/// Converts a property whose value is the PEM text itself. `part` is `ca`, `certificate` or `key`.
fn inline(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, key: &str, part: &str) {
    let store = if part == "ca" { "truststore" } else { "keystore" };
    if settings.has(&format!("{OVERRIDE}ssl.{store}.location")) {
        return settings
            .refuse(key, format!("cannot be combined with ssl.{store}.location. Remove one of them"));
    }

    let value = settings.get(key).unwrap_or_default();
    if let Some(path) = value.strip_prefix(MOUNTED).filter(|_| is_reference(&value)) {
        return settings
            .take(key, draft.kafka.set(&format!("ssl.{part}.location"), path.trim_end_matches('}')));
    }

    let text = if value.contains("${") { value } else { with_line_breaks(&value) };
    let option = format!("ssl.{part}.pem");
    draft.kafka.set(&option, settings.secret(key, &text, &format!("KAFKA_{}_PEM", part.to_uppercase())));
    settings.take(key, format!("{option} in [kafka]"));
}

/// Restores the line breaks of a PEM text. A properties file removes them, and only Java can do without.
fn with_line_breaks(pem: &str) -> String {
    let mut text = String::new();
    for part in pem.split("-----") {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            text += &format!("-----{part}-----\n");
        } else {
            let base64 = Vec::from_iter(part.chars().filter(|c| !c.is_whitespace()));
            text.extend(base64.chunks(64).flat_map(|line| line.iter().chain(&['\n'])));
        }
    }
    text
}

/// Returns the PEM file for the store whose location is the setting `key`.
pub(super) fn pem_file(settings: &mut ConnectorSettings, key: &str, location: &str) -> String {
    let format = settings.get(&key.replace(".location", ".type")).unwrap_or_default();
    if format.eq_ignore_ascii_case("PEM") {
        return location.to_owned();
    }

    let pem = if key.ends_with("truststore.location") {
        convert_trust_store(settings, location)
    } else {
        convert_key_store(settings, location)
    };
    settings.replace(key, format!("{pem}, which you must create with the commands below"));
    pem
}

pub(super) fn convert_trust_store(settings: &mut ConnectorSettings, location: &str) -> String {
    let store = shell_word(location);
    settings.add_command(format!("keytool -list -rfc -keystore {store} > {store}.pem"));
    format!("{location}.pem")
}

/// Converts a private key in the binary format of the JDBC driver for Postgres.
pub(super) fn convert_der_key(settings: &mut ConnectorSettings, location: &str) -> String {
    let key = shell_word(location);
    settings.add_command(format!("openssl pkey -inform DER -in {key} -out {key}.pem"));
    format!("{location}.pem")
}

fn convert_key_store(settings: &mut ConnectorSettings, location: &str) -> String {
    let store = shell_word(location);
    settings.add_command(format!(
        "keytool -importkeystore -srckeystore {store} -destkeystore {store}.p12 -deststoretype PKCS12"
    ));
    settings.add_command(format!("openssl pkcs12 -nodes -in {store}.p12 -out {store}.pem"));
    format!("{location}.pem")
}

/// Quotes a path for a shell, which then expands only its references to environment variables.
fn shell_word(path: &str) -> String {
    if path.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c)) {
        return path.to_owned();
    }

    let escape =
        |part: &str| part.replace('\\', "\\\\").replace('"', "\\\"").replace('`', "\\`").replace('$', "\\$");
    format!("\"{}\"", Vec::from_iter(path.split("${env:").map(escape)).join("${"))
}
