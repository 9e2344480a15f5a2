//! Converts a JDBC URL into the sink's `target`. Only the parameters that have a special meaning in Java are
//! translated here. The target's own parser accepts or refuses the others.

use std::collections::BTreeMap;

use oncesink::config::SinkKind;
use oncesink::internal::config::address;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::draft::ConfigDraft;
use super::settings::{ConnectorSettings, is_reference};
use super::stores;
use super::times::java_zone;

const URL: &str = "connection.url";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-').remove(b'.');
/// Parameters that only tune Java's drivers.
const TUNING: [&str; 28] = [
    "allowMultiQueries",
    "allowPublicKeyRetrieval",
    "ApplicationName",
    "autoReconnect",
    "cachePrepStmts",
    "characterEncoding",
    "connectTimeout",
    "createDatabaseIfNotExist",
    "failOverReadOnly",
    "loginTimeout",
    "maxReconnects",
    "nullCatalogMeansCurrent",
    "prepareThreshold",
    "prepStmtCacheSize",
    "prepStmtCacheSqlLimit",
    "reWriteBatchedInserts",
    "rewriteBatchedStatements",
    "socketTimeout",
    "stringtype",
    "targetServerType",
    "tcpKeepAlive",
    "tinyInt1isBit",
    "useAffectedRows",
    "useCursorFetch",
    "useLegacyDatetimeCode",
    "useServerPrepStmts",
    "useUnicode",
    "zeroDateTimeBehavior",
];
/// Parameters of MySQL's driver, which the Postgres driver ignores.
const ONLY_MYSQL: [&str; 6] =
    [FORCE_ZONE, "connectionTimeZone", "requireSSL", "serverTimezone", "useSSL", "verifyServerCertificate"];
const FORCE_ZONE: &str = "forceConnectionTimeZoneToSession";
/// Parameters whose values are passed on unchanged, and can therefore refer to environment variables.
const VERBATIM: [&str; 4] = ["currentSchema", "sslcert", "sslkey", "sslrootcert"];

type JdbcParameters = BTreeMap<String, String>;

pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, kinds: &[SinkKind]) {
    let user = settings.either("connection.username", "connection.user");
    if let Err(why) = target(settings, draft, user, kinds) {
        settings.refuse(URL, why);
    }
    settings.take(user, "in the url of the target");
    settings.take("connection.password", "password of the target");
}

fn target(
    settings: &mut ConnectorSettings,
    draft: &mut ConfigDraft,
    user_key: &str,
    kinds: &[SinkKind],
) -> Result<(), String> {
    let url = settings.get(URL).ok_or("is missing")?;
    let (address, query) = url.split_once('?').unwrap_or((&url, ""));
    let (kind, address) = match address.strip_prefix("jdbc:").and_then(|rest| rest.split_once(':')) {
        Some(("postgresql", address)) if address.starts_with("//") => ("postgres", address),
        Some(("mysql" | "mariadb", address)) if address.starts_with("//") => ("mysql", address),
        Some(("sqlite", path)) => ("sqlite", path),
        _ if address.trim_start_matches("jdbc:").starts_with("${") => {
            return Err("refers to a config provider for the kind of database; write the beginning of the \
                            URL out, as in jdbc:postgresql://${env:HOST}/shop"
                .to_owned());
        }
        _ => {
            return Err(
                "the supported URLs are jdbc:postgresql://, jdbc:mysql://, jdbc:mariadb:// and jdbc:sqlite:"
                    .to_owned(),
            );
        }
    };
    draft.kind = kind;

    let mut given = parameters(query)?;
    if url.starts_with("jdbc:mariadb:") {
        name_mariadb_ssl_mode(&mut given);
    }
    let schema = match kind {
        "postgres" => given.get("currentSchema").and_then(|path| path.split(',').next()).unwrap_or("public"),
        "mysql" => address.trim_start_matches('/').split_once('/').map_or("", |(_, database)| database),
        _ => "main",
    };
    draft.schema = schema.trim().to_owned();

    // The JDBC drivers disagree on whether the URL or the separate setting takes precedence.
    let mut login = |name: &str, key| match (given.remove(name), settings.get(key)) {
        (Some(one), Some(other)) if one != other => {
            Err(format!("contains a {name} that differs from {key}; remove one of them"))
        }
        (in_url, beside) => Ok(beside.map(|value| (key, value)).or(in_url.map(|value| (URL, value)))),
    };
    let (user, password) = (login("user", user_key)?, login("password", "connection.password")?);

    let mut says = format!("url of the target, {}", draft.target.set("kind", kind));
    if kind == "mysql" {
        says += &translate_mysql_zone(&mut given, draft)?;
    }
    if let Some(key) = given.get_mut("sslkey").filter(|key| key.ends_with(".pk8") || key.ends_with(".der")) {
        *key = stores::convert_der_key(settings, key);
    }
    settings.take(URL, says);

    let mut url = match (user, address.strip_prefix("//")) {
        (Some((key, user)), Some(server)) if is_reference(&user) => {
            format!("{kind}://{}@{server}", settings.secret(key, &user, &draft.variable("DATABASE_USER")))
        }
        (Some((key, user)), Some(server)) => {
            settings.take(key, "in the url of the target");
            settings.keep_references(key, &user, "name");
            format!("{kind}://{}@{server}", escaped(&user))
        }
        _ => format!("{kind}:{address}"),
    };
    let query = valid_query(settings, kind, given, kinds);
    settings.keep_references(URL, &format!("{address}{query}"), "name");
    url += &query;

    draft.target.set("url", url);
    if let Some((key, password)) = password {
        let password = settings.secret(key, &password, &draft.variable("DATABASE_PASSWORD"));
        draft.target.set("password", password);
    }
    Ok(())
}

/// Returns the query without its invalid parameters, which a draft leaves out. Refuses the URL for each
/// of them.
fn valid_query(
    settings: &mut ConnectorSettings,
    kind: &str,
    mut given: JdbcParameters,
    kinds: &[SinkKind],
) -> String {
    let check = |given: &JdbcParameters, without: Option<&String>| -> Result<String, String> {
        let mut given = given.clone();
        given.retain(|name, _| Some(name) != without);
        let query = translated_query(kind, given)?;

        // The real address may refer to a variable, and is checked with the whole file.
        if let Some(known) = kinds.iter().find(|known| known.name == kind) {
            (known.check_url)(&format!("{}{query}", known.example))?;
        }
        Ok(query)
    };

    let mut causes = Vec::new();
    let query = loop {
        let cause = match check(&given, None) {
            Ok(query) => break query,
            Err(cause) => cause,
        };
        let culprit = given.keys().find(|name| check(&given, Some(name)).as_ref() != Err(&cause)).cloned();
        causes.push(cause);

        let Some(name) = culprit else { break String::new() };
        given.remove(&name);
    };

    if !causes.is_empty() {
        settings.refuse(URL, causes.join(". Also: "));
    }
    query
}

/// Escapes a text for a URL, except for its references.
fn escaped(text: &str) -> String {
    let escape_part = |part: &str| {
        let (literal, reference) = part.split_at(part.find("${").unwrap_or(part.len()));
        format!("{}{reference}", utf8_percent_encode(literal, ESCAPED))
    };
    text.split_inclusive('}').map(escape_part).collect()
}

/// Refuses a parameter whose value has to be known for the import.
fn refuse_reference(name: &str, value: &str) -> Result<(), String> {
    if value.contains("${") {
        return Err(format!(
            "the parameter {name} refers to a config provider; replace the reference with its value"
        ));
    }
    Ok(())
}

fn parameters(query: &str) -> Result<JdbcParameters, String> {
    if query.split('&').any(|pair| !pair.is_empty() && !pair.contains('=')) {
        return Err("has a parameter without =; & in a value is written %26".to_owned());
    }
    // A JDBC URL has no fragment.
    Ok(address::parameters(&query.replace('#', "%23")).into_iter().collect())
}

/// Returns the query of the target's URL, including its question mark.
fn translated_query(kind: &str, mut given: JdbcParameters) -> Result<String, String> {
    if let Some(name) = ["schema", "search_path"].into_iter().find(|name| given.contains_key(*name)) {
        return Err(format!(
            "the JDBC driver ignores the parameter {name}, but oncesink would write to that schema; remove it, or \
             write currentSchema"
        ));
    }

    given.retain(|name, _| !TUNING.contains(&name.as_str()));
    given.retain(|name, _| kind != "postgres" || !ONLY_MYSQL.contains(&name.as_str()));
    for (name, value) in given.iter().filter(|(name, _)| !VERBATIM.contains(&name.as_str())) {
        refuse_reference(name, value)?;
    }

    let ours = match kind {
        "postgres" => postgres(&mut given),
        "mysql" => mysql(&mut given),
        _ => Vec::new(),
    };
    let others = given.iter().map(|(name, value)| (utf8_percent_encode(name, ESCAPED).to_string(), value));
    let all = others.chain(ours.iter().map(|(name, value)| ((*name).to_owned(), value)));
    let pairs = Vec::from_iter(all.map(|(name, value)| format!("{name}={}", escaped(value))));
    Ok(if pairs.is_empty() { String::new() } else { format!("?{}", pairs.join("&")) })
}

fn flag(given: &mut JdbcParameters, name: &str) -> Option<bool> {
    given.remove(name).map(|value| !["false", "no"].contains(&value.to_lowercase().as_str()))
}

fn postgres(given: &mut JdbcParameters) -> Vec<(&'static str, String)> {
    if flag(given, "ssl") == Some(true) {
        given.entry("sslmode".to_owned()).or_insert_with(|| "verify-full".to_owned());
    }
    Vec::from_iter(given.remove("currentSchema").map(|schemas| ("options[search_path]", schemas)))
}

/// Sets `session_time_zone` if the driver changes the zone of its sessions. Unless it is forced to, it uses the
/// URL's zone only for its own conversions. Returns the text to append to the report.
fn translate_mysql_zone(given: &mut JdbcParameters, draft: &mut ConfigDraft) -> Result<String, String> {
    refuse_reference(FORCE_ZONE, given.get(FORCE_ZONE).map_or("", String::as_str))?;
    let is_forced = flag(given, FORCE_ZONE) == Some(true);
    let alias = given.remove("serverTimezone");

    match given.remove("connectionTimeZone").or(alias) {
        None if !is_forced => Ok(String::new()),
        Some(name) if !is_forced || name.eq_ignore_ascii_case("SERVER") => {
            Ok("; serverTimezone or connectionTimeZone is dropped, because it does not set the zone of the \
                sessions"
                .to_owned())
        }
        Some(name) if !name.eq_ignore_ascii_case("LOCAL") => {
            let zone = java_zone(&name)
                .map_err(|error| format!("serverTimezone or connectionTimeZone is {name:?}: {error}"))?;
            Ok(format!(", {}", draft.target.set("session_time_zone", zone.name())))
        }
        _ => Err(format!(
            "{FORCE_ZONE} gives the sessions the worker's time zone; name it in connectionTimeZone"
        )),
    }
}

/// Unlike MySQL's driver, MariaDB's verifies the server with `useSSL=true`, unless another parameter prevents
/// it.
fn name_mariadb_ssl_mode(given: &mut JdbcParameters) {
    let flags = ["useSSL", "trustServerCertificate", "disableSslHostnameVerification"];
    let mode = match flags.map(|name| flag(given, name)) {
        [None, ..] => return,
        [Some(false), ..] => "disable",
        [_, Some(true), _] => "trust",
        [_, _, Some(true)] => "verify-ca",
        _ => "verify-full",
    };
    given.entry("sslMode".to_owned()).or_insert_with(|| mode.to_owned());
}

fn mysql(given: &mut JdbcParameters) -> Vec<(&'static str, String)> {
    let older = match ["useSSL", "verifyServerCertificate", "requireSSL"].map(|name| flag(given, name)) {
        [Some(false), _, _] => Some("DISABLED"),
        [_, Some(true), _] => Some("VERIFY_CA"),
        [Some(true), _, _] | [_, _, Some(true)] => Some("REQUIRED"),
        _ => None,
    };
    let mode = given.remove("sslMode");
    let mode = mode.as_deref().or(older).map(|mode| match mode {
        // MariaDB's driver has its own names for these modes.
        "disable" => "DISABLED",
        "trust" => "REQUIRED",
        "verify-ca" => "VERIFY_CA",
        "verify-full" => "VERIFY_IDENTITY",
        mode => mode,
    });
    mode.map(|mode| ("ssl-mode", mode.to_uppercase())).into_iter().collect()
}
