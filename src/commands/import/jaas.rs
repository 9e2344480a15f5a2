//! Parses `sasl.jaas.config`, and converts the logins that have a user name and a password.

use std::collections::BTreeMap;

use regex::Regex;

use super::draft::ConfigDraft;
use super::settings::{ConnectorSettings, OVERRIDE, is_reference};

pub(super) const JAAS: &str = "consumer.override.sasl.jaas.config";
pub(super) const MECHANISM: &str = "consumer.override.sasl.mechanism";

/// Matches a comment, or the semicolon that ends the login module with everything after it.
const IGNORED: &str = r"(?s:/\*.*?\*/)|//.*|(?s:;.*)";
const OPTION: &str = r#"([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;"']+))"#;

/// Returns the options of the login module.
pub(super) fn options(jaas: &str) -> Result<BTreeMap<String, String>, String> {
    let pattern = Regex::new(&format!("{IGNORED}|{OPTION}")).map_err(|error| error.to_string())?;

    let mut options = BTreeMap::new();
    for found in pattern.captures_iter(jaas) {
        let mut groups = found.iter().skip(1).flatten().map(|group| group.as_str());
        let Some((name, value)) = groups.next().zip(groups.next()) else { continue };

        let value =
            unescaped(value).ok_or("a backslash is supported only before a quote or another backslash")?;
        options.insert(name.to_owned(), value);
    }
    Ok(options)
}

fn unescaped(value: &str) -> Option<String> {
    let mut text = String::new();
    let mut rest = value.chars();
    while let Some(character) = rest.next() {
        text.push(if character == '\\' {
            rest.next().filter(|next| "\\\"'".contains(*next))?
        } else {
            character
        });
    }
    Some(text)
}

pub(super) fn translate_password(settings: &mut ConnectorSettings, draft: &mut ConfigDraft) {
    match credentials(settings) {
        Ok((user, password)) => {
            draft.kafka.set("sasl.username", settings.secret(JAAS, &user, "KAFKA_USER"));
            draft.kafka.set("sasl.password", settings.secret(JAAS, &password, "KAFKA_PASSWORD"));
            settings.take(JAAS, "sasl.username and sasl.password in [kafka]");
        }
        Err(why) => settings.refuse(JAAS, why),
    }
}

/// Reports a login whose user and password Java reads from a separate file.
pub(super) fn report_missing_password(settings: &mut ConnectorSettings) {
    let has_user = settings.has(JAAS) || settings.has(&format!("{OVERRIDE}sasl.username"));
    if needs_password(settings) && !has_user {
        settings.remark(
            "(login)",
            "sasl.jaas.config is missing, so add sasl.username and sasl.password to [kafka]",
        );
    }
}

fn needs_password(settings: &ConnectorSettings) -> bool {
    settings.get(MECHANISM).is_some_and(|mechanism| mechanism == "PLAIN" || mechanism.starts_with("SCRAM-"))
}

fn credentials(settings: &ConnectorSettings) -> Result<(String, String), String> {
    let jaas = settings.get(JAAS).unwrap_or_default();
    if is_reference(&jaas) && needs_password(settings) {
        // The provider supplies both in one text, but each needs a variable of its own.
        return Ok(("${jaas:username}".to_owned(), "${jaas:password}".to_owned()));
    }

    if !jaas.contains("PlainLoginModule") && !jaas.contains("ScramLoginModule") {
        return Err(
            "this login is not supported. Set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, \
                    OAUTHBEARER, GSSAPI or AWS_MSK_IAM, and use the login module of that mechanism"
                .to_owned(),
        );
    }

    let mut options = options(&jaas)?;
    if options.get("tokenauth").is_some_and(|value| value == "true") {
        return Err("delegation tokens are not supported. Use a user and a password".to_owned());
    }
    let both = options.remove("username").zip(options.remove("password"));
    both.ok_or_else(|| "expected the options username and password".to_owned())
}
