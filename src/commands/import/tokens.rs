//! Converts the logins that use a token: OIDC, a token in a file, and Amazon MSK with IAM.

use std::collections::BTreeMap;

use super::draft::ConfigDraft;
use super::jaas::{self, JAAS, MECHANISM};
use super::settings::{ConnectorSettings, OVERRIDE, is_reference};
use super::stores;

const URL: &str = "token.endpoint.url";
const FILE: &str = "token.file";
const ASSERTION: &str = "client.assertion.file";
const REGION: &str = "aws.region";

/// Our options below `sasl.oauthbearer`, with their names in Apache's, Strimzi's and Amazon's login modules
/// and among the consumer's properties.
const OPTIONS: [(&str, &[&str]); 8] = [
    (URL, &["oauth.token.endpoint.uri", URL]),
    ("client.id", &["clientId", "oauth.client.id", "client.credentials.client.id"]),
    ("client.secret", &["clientSecret", "oauth.client.secret", "client.credentials.client.secret"]),
    (ASSERTION, &["oauth.client.assertion.location"]),
    ("scope", &["scope", "oauth.scope"]),
    (FILE, &["oauth.access.token.location"]),
    ("aws.role.arn", &["awsRoleArn"]),
    (REGION, &[REGION]),
];

/// Parts of the names of options that only tune a login module, or that belong to its trust store.
const UNNEEDED: [&str; 11] = [
    ".timeout.",
    "awsDebugCreds",
    "awsMax",
    "awsStsRegion",
    "header.urlencode",
    "oauth.access.token.is.jwt",
    "oauth.http.",
    "oauth.max.token.",
    "oauth.username.claim",
    "ssl.protocol",
    "ssl.truststore.",
];

/// The callback handlers whose behaviour is known.
const HANDLERS: [&str; 4] = [
    ".OAuthBearerLoginCallbackHandler",
    ".JaasClientOauthLoginCallbackHandler",
    ".IAMClientCallbackHandler",
    ".IAMOAuthBearerLoginCallbackHandler",
];

/// The value of each of our options, and the setting that it comes from.
type TokenOptions = BTreeMap<&'static str, (String, String)>;

pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, brokers: &str) {
    let mechanism = settings.get(MECHANISM).unwrap_or_default();
    // A file with a method already has our options in place of Java's.
    let has_method = settings.has(&format!("{OVERRIDE}sasl.oauthbearer.method"));
    if has_method || !["OAUTHBEARER", "AWS_MSK_IAM"].contains(&mechanism.as_str()) {
        return;
    }

    let Some(handlers) = known_handlers(settings) else {
        return settings.replace_all(&format!("{OVERRIDE}sasl."), "see the callback handler");
    };
    let is_msk = mechanism == "AWS_MSK_IAM" || handlers.contains(".IAM");

    let mut options = TokenOptions::new();
    if let Err(why) = read_login_module(settings, draft, &mut options) {
        settings.refuse(JAAS, why);
    }
    read_properties(settings, &mut options);

    if let Some((url, key)) = options.get(URL).cloned()
        && let Some(path) = url.strip_prefix("file:")
    {
        options.insert(FILE, (path.strip_prefix("//").unwrap_or(path).to_owned(), key));
    }
    if is_msk && !brokers.contains(".amazonaws.com") {
        options.entry(REGION).or_insert(("${env:AWS_REGION}".to_owned(), MECHANISM.to_owned()));
    }

    let method = if is_msk {
        "aws-msk-iam"
    } else if options.contains_key(FILE) {
        // Java does not ask an issuer if it has a token.
        options.retain(|name, _| [FILE, "extensions"].contains(name));
        "file"
    } else {
        "oidc"
    };
    if method == "oidc" && !options.contains_key(URL) {
        settings
            .refuse(MECHANISM, "OAUTHBEARER needs a token endpoint. Set sasl.oauthbearer.token.endpoint.url");
    }
    write(settings, draft, method, options);
}

/// Returns the names of the callback handlers, or `None` if one of them was refused.
fn known_handlers(settings: &mut ConnectorSettings) -> Option<String> {
    let mut classes = String::new();
    for stage in ["login", "client"] {
        let key = format!("{OVERRIDE}sasl.{stage}.callback.handler.class");
        let class = settings.get(&key).unwrap_or_default();
        if !class.is_empty() && !HANDLERS.iter().any(|end| class.ends_with(end)) {
            let fix =
                "Have another program write the token to a file, and use the sasl.oauthbearer.method file";
            settings.refuse(&key, format!("{class} gets its tokens in an unknown way. {fix}"));
            return None;
        }

        settings.replace(&key, "sasl.oauthbearer.method in [kafka]");
        classes += &class;
    }
    Some(classes)
}

fn our_name(name: &str) -> Option<&'static str> {
    OPTIONS.iter().find(|(_, theirs)| theirs.contains(&name)).map(|(ours, _)| *ours)
}

fn is_unneeded(name: &str) -> bool {
    UNNEEDED.iter().any(|part| name.contains(part))
}

fn read_login_module(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    options: &mut TokenOptions,
) -> Result<(), String> {
    let text = settings.get(JAAS).unwrap_or_default();
    if is_reference(&text) {
        return Err("refers to a config provider as a whole. Write it out, with a reference for the secret"
            .to_owned());
    }

    let given = jaas::options(&text)?;
    let mut says = "sasl.oauthbearer in [kafka]".to_owned();
    let mut extensions = Vec::new();
    let mut unknown = Vec::new();
    let mut problems = Vec::new();
    for (name, value) in &given {
        if let Some(ours) = our_name(name) {
            options.insert(ours, (value.clone(), JAAS.to_owned()));
        } else if let Some(ours) = our_name(&format!("{name}.location")) {
            problems.push(format!(
                "{name} can be read only from a file. Put its value into one, and set {name}.location instead"
            ));
            // A draft gets the option without a path.
            options.entry(ours).or_insert((String::new(), JAAS.to_owned()));
        } else if let Some(extension) =
            name.strip_prefix("extension_").or(name.strip_prefix("oauth.sasl.extension."))
        {
            extensions.push(format!("{extension}={value}"));
        } else if name.ends_with("ssl.truststore.location") {
            let is_pem = given.get(&name.replace(".location", ".type")).is_some_and(|kind| kind == "PEM");
            let file = if is_pem { value.clone() } else { stores::convert_trust_store(settings, value) };
            draft.kafka.set("https.ca.location", file);
        } else if name == "awsProfileName" || name == "awsRoleSessionName" {
            let variable = if name == "awsProfileName" { "AWS_PROFILE" } else { "AWS_ROLE_SESSION_NAME" };
            says += &format!("; set the environment variable {variable} to the value of {name}");
        } else if !is_unneeded(name) || name.ends_with(".certificates") {
            unknown.push(name.as_str());
        }
    }

    if !extensions.is_empty() {
        options.insert("extensions", (extensions.join(","), JAAS.to_owned()));
    }
    if !unknown.is_empty() {
        problems.push(format!(
            "these options are not supported: {}. Remove those that the login does not need",
            unknown.join(", ")
        ));
    }
    if !problems.is_empty() {
        return Err(problems.join("; "));
    }

    settings.take(JAAS, says);
    Ok(())
}

fn read_properties(settings: &mut ConnectorSettings, options: &mut TokenOptions) {
    let prefix = format!("{OVERRIDE}sasl.oauthbearer.");
    for key in settings.unhandled(&prefix) {
        let name = key.trim_start_matches(&prefix);
        match (our_name(name), settings.get(&key)) {
            (Some(ours), Some(value)) => {
                settings.take(&key, "sasl.oauthbearer in [kafka]");
                options.insert(ours, (value, key));
            }
            (None, Some(class)) if class.ends_with(".ClientCredentialsJwtRetriever") => {
                settings.replace(&key, "sasl.oauthbearer.method in [kafka]");
            }
            (None, Some(_)) if !is_unneeded(name) => {
                settings.refuse(&key, "is not supported. Remove it if the login does not need it");
            }
            _ => settings.replace(&key, "not needed"),
        }
    }
}

fn write(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, method: &str, options: TokenOptions) {
    draft.kafka.set("sasl.mechanism", "OAUTHBEARER");
    settings.take(MECHANISM, draft.kafka.set("sasl.oauthbearer.method", method));

    for (name, (mut value, key)) in options {
        match name {
            "client.id" => value = settings.secret(&key, &value, "KAFKA_CLIENT_ID"),
            "client.secret" => value = settings.secret(&key, &value, "KAFKA_CLIENT_SECRET"),
            URL => settings.keep_references(&key, &value, "https://localhost"),
            REGION => settings.keep_references(&key, &value, "eu-central-1"),
            _ => settings.keep_references(&key, &value, "arn:example"),
        }
        draft.kafka.set(&format!("sasl.oauthbearer.{name}"), value);
    }
}
