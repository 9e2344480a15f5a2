//! Converts a JDBC URL into the sink's `target`. An unknown parameter is refused, because it might be the one
//! that requires TLS.

use std::collections::BTreeMap;

use oncesink::plan::time_zone::SessionZone;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::draft::ConfigDraft;
use super::settings::{ConnectorSettings, is_reference};

const URL: &str = "connection.url";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'_').remove(b'-').remove(b'.');
/// Parameters that only tune Java's drivers.
const TUNING: [&str; 24] = [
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
    "useServerPrepStmts",
    "useUnicode",
    "zeroDateTimeBehavior",
];
/// Parameters of MySQL's driver, which the Postgres driver ignores.
const ONLY_MYSQL: [&str; 5] =
    ["connectionTimeZone", "requireSSL", "serverTimezone", "useSSL", "verifyServerCertificate"];

type JdbcParameters = BTreeMap<String, String>;

pub(super) fn translate(settings: &mut ConnectorSettings, draft: &mut ConfigDraft) {
    let user = settings.either("connection.username", "connection.user");
    if let Err(why) = target(settings, draft, user) {
        settings.refuse(URL, why);
    }
    settings.take(URL, format!("url of the target, kind = {:?}", draft.kind));
    settings.take(user, "in the url of the target");
    settings.take("connection.password", "password of the target");
}

fn target(settings: &mut ConnectorSettings, draft: &mut ConfigDraft, user_key: &str) -> Result<(), String> {
    let url = settings.get(URL).ok_or("is missing")?;
    let (address, query) = url.split_once('?').unwrap_or((&url, ""));
    let (kind, address) =
        match address.strip_prefix("jdbc:").and_then(|rest| rest.split_once(':')) {
            _ if address.contains("${") => {
                return Err("refers to a config provider; replace the reference with its value".to_owned());
            }
            Some(("postgresql", address)) if address.starts_with("//") => ("postgres", address),
            Some(("mysql" | "mariadb", address)) if address.starts_with("//") => ("mysql", address),
            Some(("sqlite", path)) => ("sqlite", path),
            _ => return Err(
                "the supported URLs are jdbc:postgresql://, jdbc:mysql://, jdbc:mariadb:// and jdbc:sqlite:"
                    .to_owned(),
            ),
        };
    let mut given = parameters(query)?;
    // The JDBC drivers disagree on whether the URL or the separate setting takes precedence.
    let mut login = |name: &str, key| match (given.remove(name), settings.get(key)) {
        (Some(one), Some(other)) if one != other => {
            Err(format!("contains a {name} that differs from {key}; remove one of them"))
        }
        (in_url, beside) => Ok(beside.map(|value| (key, value)).or(in_url.map(|value| (URL, value)))),
    };
    let (user, password) = (login("user", user_key)?, login("password", "connection.password")?);
    let mut url = match (user, address.strip_prefix("//")) {
        (Some((key, user)), Some(server)) if is_reference(&user) => {
            format!("{kind}://{}@{server}", settings.secret(key, &user, "DATABASE_USER"))
        }
        (Some((_, user)), Some(server)) => {
            format!("{kind}://{}@{server}", utf8_percent_encode(&user, ESCAPED))
        }
        _ => format!("{kind}:{address}"),
    };
    let zone = if kind == "mysql" { mysql_time_zone(&mut given)? } else { None };
    for (nth, (name, value)) in translated(kind, given)?.iter().enumerate() {
        url += &format!("{}{name}={}", if nth == 0 { '?' } else { '&' }, utf8_percent_encode(value, ESCAPED));
    }
    draft.kind = kind;
    draft.target.set("kind", kind);
    draft.target.set("url", url);
    if let Some(zone) = zone {
        let line = draft.target.set("session_time_zone", zone.name());
        settings.take(URL, format!("url of the target, kind = {kind:?}, {line}"));
    }
    if let Some((key, password)) = password {
        draft.target.set("password", settings.secret(key, &password, "DATABASE_PASSWORD"));
    }
    Ok(())
}

fn parameters(query: &str) -> Result<JdbcParameters, String> {
    let parameter = |pair: &str| {
        let (name, value) =
            pair.split_once('=').ok_or("has a parameter without =; & in a value is written %26")?;
        Ok((name.to_owned(), percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().into_owned()))
    };
    query.split('&').filter(|pair| !pair.is_empty()).map(parameter).collect()
}

fn translated(kind: &str, mut given: JdbcParameters) -> Result<Vec<(&'static str, String)>, String> {
    let ours = match kind {
        "postgres" => postgres(&mut given),
        "mysql" => mysql(&mut given),
        _ => Vec::new(),
    };
    let left: Vec<&str> = given.keys().map(String::as_str).filter(|name| !TUNING.contains(name)).collect();
    if left.is_empty() {
        Ok(ours)
    } else {
        Err(format!("these parameters are not supported: {}", left.join(", ")))
    }
}

fn flag(given: &mut JdbcParameters, name: &str) -> Option<bool> {
    given.remove(name).map(|value| !["false", "no"].contains(&value.to_lowercase().as_str()))
}

fn postgres(given: &mut JdbcParameters) -> Vec<(&'static str, String)> {
    given.retain(|name, _| !ONLY_MYSQL.contains(&name.as_str()));
    if flag(given, "ssl") == Some(true) {
        given.entry("sslmode".to_owned()).or_insert_with(|| "verify-full".to_owned());
    }
    let same = ["sslmode", "sslrootcert", "sslcert", "sslkey", "options"].map(|name| (name, name));
    let names = same.into_iter().chain([("currentSchema", "options[search_path]")]);
    names.filter_map(|(theirs, ours)| Some((ours, given.remove(theirs)?))).collect()
}

/// Returns the time zone that the URL declares for the server's sessions. URLs often declare UTC whatever the
/// server has, so that zone is left out, and `check` compares it with the server's.
fn mysql_time_zone(given: &mut JdbcParameters) -> Result<Option<SessionZone>, String> {
    let alias = given.remove("serverTimezone");
    let Some(name) = given.remove("connectionTimeZone").or(alias) else { return Ok(None) };
    // Java writes an offset as GMT+8 or GMT+08:00.
    let offset =
        name.strip_prefix("GMT").and_then(|offset| offset.split_at_checked(1)).map(|(sign, time)| {
            let (hours, minutes) = time.split_once(':').unwrap_or((time, "00"));
            format!("{sign}{hours:0>2}:{minutes}")
        });
    let zone = SessionZone::parse(offset.as_ref().unwrap_or(&name))
        .map_err(|error| format!("serverTimezone or connectionTimeZone is {name:?}: {error}"))?;
    Ok(Some(zone).filter(|zone| !zone.is_utc()))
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
